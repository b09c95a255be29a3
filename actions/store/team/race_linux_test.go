package team

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/store/team/teamtest"
	"ringside/backends/fleet"
)

const (
	raceTries = 3000
	raceLease = 2 * time.Second
)

// TestThreeBastionsRace has three processes race for two targets. Each is in a network namespace of
// its own, whose only way out is a socket that the test can silence. They are killed, stopped and
// cut off, and the database crashes. What they did is judged from a log that they share.
func TestThreeBastionsRace(t *testing.T) {
	if os.Getenv("RINGSIDE_TEST_ALL") != "1" || os.Getenv("RINGSIDE_TEST_TEAM") == "" {
		t.Skip("needs RINGSIDE_TEST_ALL=1, and .ci/team")
	}
	dir := filepath.Join(t.TempDir(), "rig") // its own, since it restarts the database
	var turn sync.Mutex
	rig := func(verb string) string {
		turn.Lock()
		defer turn.Unlock()
		out, err := exec.Command("../../../.ci/team", verb, dir).Output()
		if err != nil {
			t.Errorf(".ci/team %s: %v", verb, err)
		}
		return string(out)
	}
	t.Cleanup(func() { rig("down") })
	for _, word := range strings.Fields(rig("up")) {
		if name, value, ok := strings.Cut(word, "="); ok {
			t.Setenv(name, value)
		}
	}
	direct, pooled := teamtest.New(t), teamtest.New(t)
	for _, role := range []string{"aoi", "ren", "mika"} {
		direct.Member(role, true)
		pooled.Member(role, true)
	}
	var wg sync.WaitGroup
	var raced sync.WaitGroup // no database is judged while the other race restarts it
	raced.Add(2)
	for name, d := range map[string]*teamtest.Database{"direct": direct, "pgbouncer": pooled} {
		wg.Go(func() {
			t.Run(name, func(t *testing.T) {
				racers, log := storm(t, d, map[string]string{"direct": d.Direct, "pgbouncer": d.Pooled}[name], func() { rig("restart") }, raced.Done)
				raced.Wait()
				judge(t, d, racers, log)
			})
		})
	}
	wg.Wait()
}

// racer is a bastion's process, as the test sees it.
type racer struct {
	role, dir string
	cmd       *exec.Cmd
	wire      sync.RWMutex // locked while it is cut off
}

func (r *racer) Write(p []byte) (int, error) {
	r.wire.RLock()
	defer r.wire.RUnlock()
	return len(p), nil
}

func (r *racer) relay(listener net.Listener, to string) {
	for {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		far, err := net.Dial("tcp", to)
		if err != nil {
			near.Close()
			continue
		}
		go func() { io.Copy(io.MultiWriter(r, far), near); far.Close() }()
		go func() { io.Copy(io.MultiWriter(r, near), far); near.Close() }()
	}
}

func storm(t *testing.T, d *teamtest.Database, address string, restart, done func()) (racers []*racer, log string) {
	defer done()
	log = filepath.Join(t.TempDir(), "log")
	start := func(r *racer) {
		r.cmd = exec.Command(os.Args[0], "-test.run=^TestRacer$", "-test.timeout=0")
		r.cmd.Env = append(os.Environ(), "RACER_DIR="+r.dir, "RACER_LOG="+log, "RACER_ROLE="+r.role, "RACER_URL="+d.URL(r.role, "")+"&port=5432&host="+r.dir)
		r.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET}
		r.cmd.Stdout, r.cmd.Stderr = os.Stderr, os.Stderr
		must(t, r.cmd.Start())
	}
	kill := func(r *racer) {
		r.cmd.Process.Kill()
		if r.cmd.Wait(); r.cmd.ProcessState.Exited() {
			t.Fatalf("%s failed", r.role)
		}
	}
	for _, role := range []string{"aoi", "ren", "mika"} {
		r := &racer{role: role, dir: t.TempDir()}
		listener, err := net.Listen("unix", filepath.Join(r.dir, ".s.PGSQL.5432"))
		must(t, err)
		defer listener.Close()
		go r.relay(listener, address)
		start(r)
		defer kill(r)
		racers = append(racers, r)
	}
	faults := map[string]int{}
	for n, tries := 0, 0; tries < raceTries || n < 9; n++ {
		time.Sleep(time.Second + rand.N(time.Second))
		r, fault := racers[rand.N(3)], []string{"kill", "stop", "cut"}[n%3]
		if tries > raceTries/3 && faults["restart"] == 0 {
			fault = "restart"
		}
		switch faults[fault]++; fault {
		case "kill":
			kill(r)
			start(r)
		case "stop":
			r.cmd.Process.Signal(syscall.SIGSTOP)
			time.Sleep(raceLease * 3 / 2)
			r.cmd.Process.Signal(syscall.SIGCONT)
		case "cut":
			r.wire.Lock()
			time.Sleep(raceLease * 2)
			r.wire.Unlock()
		case "restart":
			restart()
		}
		text, _ := os.ReadFile(log)
		tries = strings.Count(string(text), "try ")
	}
	t.Log("faults:", faults)
	return racers, log
}

func judge(t *testing.T, d *teamtest.Database, racers []*racer, log string) {
	text, err := os.ReadFile(log)
	must(t, err)
	count, acted, owner, ousted, late := map[string]int{}, map[string]bool{}, map[string]string{}, map[string]bool{}, map[string]bool{}
	for line := range strings.Lines(string(text)) {
		f := append(strings.Fields(line), "", "")
		what, run, target := f[0], f[1], f[2]
		switch count[what]++; {
		case what == "look": // a step begins; its run must still have the lock after this
			late[run] = ousted[run]
		case what == "act" && late[run]:
			count["double grants"]++
			t.Errorf("run %s began a step on %s after run %s had acted there", run, target, owner[target])
		case what == "act" && !acted[run]:
			ousted[owner[target]], owner[target], acted[run] = true, run, true
		case what == "stuck":
			t.Error(line)
		}
	}
	var all []*bastion
	for _, r := range racers {
		f := d.Join(&fleet.Fleet{}, r.role, d.Direct)
		b := open(t, f, r.dir, r.role, &world{})
		b.dir = filepath.Join(r.dir, "team", "race")
		must(t, b.flush(t.Context()))
		all = append(all, b)
	}
	shared := all[0].teamRuns(t.Context(), actions.RunQuery{}, nil)
	for _, b := range all {
		runs, err := b.journal.Runs(t.Context(), actions.RunQuery{})
		must(t, err)
		for _, run := range runs {
			count["recorded"]++
			if got := shared[run.ID]; body(got.Steps) != body(run.Steps) || run.Status.Final() && got.Status != run.Status {
				count["lost"]++
				t.Errorf("the journal has\n%s, and the team\n%s", body(run), body(got))
			}
		}
	}
	for run := range acted {
		if shared[run].ID == "" {
			t.Errorf("run %s acted, but is not on record", run)
		}
	}
	if t.Log(count); count["held"] == 0 || len(acted) == 0 || count["back"] == 0 {
		t.Error("there was no race")
	}
}

// TestRacer is a bastion of the race. It runs until it is killed.
func TestRacer(t *testing.T) {
	dir, role := os.Getenv("RACER_DIR"), os.Getenv("RACER_ROLE")
	if dir == "" {
		t.Skip("only for TestThreeBastionsRace")
	}
	log, err := os.OpenFile(os.Getenv("RACER_LOG"), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	must(t, err)
	ctx, w := t.Context(), &world{}
	b := open(t, &fleet.Fleet{Team: &fleet.Team{Database: os.Getenv("RACER_URL"), Timeout: 2 * time.Second, Lease: raceLease}}, dir, role, w)
	b.dir = filepath.Join(dir, "team", "race")
	for n, parent := 0, os.Getppid(); os.Getppid() == parent; n++ {
		if w.done = nil; b.State(ctx).Err != nil {
			time.Sleep(100 * time.Millisecond)
			continue
		}
		target := host(fmt.Sprint("h", rand.N(2)))
		p := b.plan("test.act", target)
		p.ID = actions.NewID(time.Now())
		for i, s := range p.Steps {
			p.Steps[i].Done = func(ctx context.Context) (bool, error) { fmt.Fprintln(log, "look", p.ID); return s.Done(ctx) }
			p.Steps[i].Do = func(ctx context.Context, pr actions.Progress) error {
				fmt.Fprintln(log, "act", p.ID, target.Name)
				return s.Do(ctx, pr)
			}
		}
		fmt.Fprintln(log, "try", p.ID)
		switch id, err := b.runner.Start(ctx, p, yes); {
		case err == nil:
			b.wait(id, nil)
		case errors.As(err, new(*actions.HeldError)):
			fmt.Fprintln(log, "held", p.ID)
		case errors.Is(err, actions.ErrBlocked):
			fmt.Fprintln(log, "blocked", p.ID)
			time.Sleep(10 * time.Millisecond)
		default:
			t.Fatal(err)
		}
		if n%20 != 1 {
			continue
		}
		own := host("own-" + role) // whatever has happened to a switch, its rollback must undo it
		if id, err := b.runner.Start(ctx, b.plan("test.act", own), yes); err == nil && new(b.wait(id, nil)).CanUndo() {
			if _, err = b.runner.Rollback(ctx, id, yes); err == nil {
				b.wait(id, nil)
			}
			if fmt.Fprintln(log, "back", id); err != nil || w.has("a "+own.Name) || w.has("b "+own.Name) {
				fmt.Fprintln(log, "stuck", id, err, b.wait(id, nil).Error)
			}
		}
	}
}
