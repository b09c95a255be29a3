package changes

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/change"
	"ringside/backends/ssh/sshtest"
	"ringside/backends/ssh/survey"
)

func TestHangingPreviewBlocksNobody(t *testing.T) {
	t.Parallel()
	farm, dir := sshtest.Start(t, "h1", "h2"), t.TempDir()
	farm.Write("h1", "etc/ringside/marker", "environment=development")
	farm.Write("h2", "etc/ringside/marker", "environment=development")
	// h1 responds only after h2 has started to hang.
	script := fmt.Sprintf("#!/bin/sh\ncase $HOME in\n*/h2) echo $$ >%s; exec sleep 9999 ;;\nesac\nuntil [ -s %[1]s ]; do sleep 0.01; done; echo something\n", farm.Path("h2", "pid"))
	if err := os.WriteFile(filepath.Join(dir, "run"), []byte(script), 0o700); err != nil {
		t.Fatal(err)
	}
	f := &fleet.Fleet{Hosts: farm.Hosts}
	fleet.Changes.Set(f, fleet.Change{Name: "c", Hosts: []string{"h[1-2]"}, Environment: "development", Directory: dir, Script: "run", DryRun: "-n"})
	pool := ssh.NewPool(f.Hosts, "")
	defer pool.Close()
	s := NewSet(f, survey.NewSource(f, pool), t.TempDir())
	s.patience = 0
	b, at := s.Stores[0], change.Situation{Now: time.Now()}
	facts, err := b.Facts(t.Context())
	if err == nil {
		err = s.previewAll(t.Context(), &actions.Env{}, b, lookParams{Revision: facts.Revision, Hosts: namesOf(b.Hosts)}, at, silent{})
	}
	if err == nil {
		facts, err = b.Facts(t.Context())
	}
	if err != nil {
		t.Fatal(err)
	}
	if g := b.Judge(facts, b.Hosts, at); len(g) != 2 || g[0].State != change.Ready || g[0].Hosts[0] != "h1" || g[1].Says != errStraggler.Error() {
		t.Errorf("got %v", g)
	}
	sshtest.Until(t, "the preview to be stopped", func() bool {
		command, _ := os.ReadFile("/proc/" + farm.Read("h2", "pid") + "/cmdline")
		return len(command) == 0
	})
}

func TestGraceEndsBeforeReportsExpire(t *testing.T) {
	s := &Set{patience: time.Minute}
	for _, c := range [][3]time.Duration{{time.Second, 0, time.Minute}, {time.Minute, 0, 3 * time.Minute}, {6 * time.Minute, 90 * time.Second, 6 * time.Minute}} {
		if got := s.grace(c[0], c[1]); got != c[2] {
			t.Errorf("grace(%v, %v) = %v, want %v", c[0], c[1], got, c[2])
		}
	}
}

func TestSplit(t *testing.T) {
	var hosts []fleet.Host
	for i, rack := range "aaaabab" {
		hosts = append(hosts, fleet.Host{Name: fmt.Sprint(rack-'a'+1, "-", i), Rack: string(rack)})
	}
	if got := fmt.Sprint(pace(nil, hosts, actions.Args{"wave": "2"}, false)); got != "[[1-0] [1-1 1-2] [1-3 1-5] [2-4 2-6]]" {
		t.Error(got)
	}
}

// A run that was killed never checked its host, so the next preview must do so.
func TestStartedByUnfinishedRun(t *testing.T) {
	t.Parallel()
	farm := sshtest.Start(t, "h1")
	farm.Write("h1", "d.pid", fmt.Sprintln(os.Getpid()))
	f := &fleet.Fleet{Hosts: farm.Hosts}
	f.Units = []fleet.Unit{{Name: "d", Hosts: []string{"h1"}, PIDFile: farm.Path("h1", "d.pid")}}
	pool := ssh.NewPool(f.Hosts, "")
	defer pool.Close()
	s := NewSet(f, survey.NewSource(f, pool), t.TempDir())
	p := &change.Preview{Held: []string{"d"}, Units: map[string]survey.UnitState{"d": survey.Running}}
	for _, c := range []struct {
		open      bool
		pid, want int
	}{{true, 0, 1}, {true, 7, 0}, {false, 0, 0}} {
		if got := s.started(t.Context(), "h1", nil, change.Record{Open: c.open, Before: map[string]int{"d": c.pid}}, p); len(got) != c.want {
			t.Errorf("%+v: got %v %s", c, got, p.Error)
		}
	}
}
