package simulation

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"ringside/actions"
	"ringside/actions/maintenance"
	"ringside/backends/lab/bmc"
	"ringside/views/cli"
)

var accounts = []string{"aoi", "ben"}

// firstDay is later than the dates of real files.
var firstDay = time.Date(2040, 3, 1, 9, 0, 0, 0, time.UTC)

// outcome is what came of a sequence.
type outcome struct {
	broken []string // each begins with the name of an invariant
	log    []string
	kinds  []string // of the runs that started
}

// beats counts the steps of the simulated clock.
var beats atomic.Int64

// watchForStall ends the process if the simulated clock stands still. A busy machine only slows it.
func watchForStall(events []string) (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for last := beats.Load(); ; last = beats.Load() {
			select {
			case <-stopped:
				return
			case <-time.After(5 * time.Minute):
			}
			if beats.Load() == last {
				debug.SetTraceback("all")
				panic("the simulated clock stands still; is a sync.Mutex held while time passes?\n" + strings.Join(events, "\n"))
			}
		}
	}()
	return func() { close(stopped) }
}

// play lets a sequence of events happen to a new fleet, and then ends all faults and tidies up.
func play(t *testing.T, events []string, adjust ...func(*world)) (o outcome) {
	defer watchForStall(events)()
	synctest.Test(t, func(*testing.T) {
		time.Sleep(time.Until(firstDay))
		w := newWorld()
		defer w.close()
		for _, f := range adjust {
			f(w)
		}
		w.pass(0)
		for _, event := range events {
			if !w.failed() {
				w.happen(event)
			}
		}
		if !w.failed() {
			w.recover()
		}
		w.search()
		w.verdict.Lock()
		defer w.verdict.Unlock()
		o = outcome{broken: slices.Clone(w.broken), log: slices.Clone(w.log)}
		for _, r := range w.runs {
			o.kinds = append(o.kinds, r.kind)
		}
	})
	return o
}

// until lets time pass, and judges after every change, until done reports true.
func (w *world) until(done func() bool) {
	for limit := time.Now().Add(2 * time.Hour); ; {
		for _, b := range w.bmcs {
			b.Running() // a BMC catches up with the clock when it is asked
		}
		w.rest()
		w.mu.Lock()
		w.look()
		pause := time.Second
		for _, p := range w.processes {
			if p.dead.Load() && !p.buried {
				w.restless, w.looked = time.Now().Add(12*time.Second), map[string]time.Time{}
				w.look()
				p.bury()
				w.note("    %s: exit %d", filepath.Base(p.link), p.code)
				w.restored = append(w.restored, w.reported(p))
			}
			if !p.dead.Load() && p.run != nil && p.family() == "service" && !p.run.copiesData() {
				pause = 100 * time.Millisecond
			}
			if !p.dead.Load() && p.run != nil && p.run.kind == maintenance.ID && time.Since(p.confirmed) > 75*time.Second {
				p.signal(os.Interrupt) // it waits for ever for a host that is down, but the operator does not
			}
		}
		beats.Add(1)
		over := done()
		w.mu.Unlock()
		if time.Now().After(limit) {
			w.fail("stuck", "a command has run for two hours")
		}
		if over || w.failed() {
			return
		}
		if pause < time.Second && time.Since(w.visited) >= pause { // the watch after a swap needs users
			w.visited = time.Now()
			for _, name := range proxies {
				go w.visit(name)
			}
		}
		select {
		case <-w.poke:
		case <-time.After(pause):
		}
	}
}

// rest waits until nothing moves and no proxy is busy. One that checks a paused container holds its
// lock while time passes, which the judge must not wait for.
func (w *world) rest() {
	for at := (time.Time{}); !at.Equal(time.Now()); {
		synctest.Wait()
		at = time.Now()
		for _, name := range proxies {
			w.proxy(name).Live("web.example")
		}
	}
}

func (w *world) pass(d time.Duration) {
	end := time.Now().Add(d)
	w.until(func() bool { return !time.Now().Before(end) })
}

// finish confirms the plans that wait, and lets every command end.
func (w *world) finish() {
	w.confirm()
	w.until(func() bool { return !slices.ContainsFunc(w.processes, func(p *process) bool { return !p.buried }) })
}

func (w *world) confirm() {
	time.Sleep(time.Millisecond)
	for _, p := range w.processes {
		select {
		case <-p.answer:
		default:
			close(p.answer)
		}
	}
}

// happen carries out one event; draw_test.go lists them.
func (w *world) happen(event string) {
	w.note("%s", event)
	if line, ok := strings.CutPrefix(event, "aoi$ "); ok {
		w.command("aoi", line)
		return
	} else if line, ok := strings.CutPrefix(event, "ben$ "); ok {
		w.command("ben", line)
		return
	}
	verb, object, _ := strings.Cut(event, " ")
	switch verb {
	case "add":
		w.annexes = append(w.annexes, annexes[object](w))
		w.configure()
		w.pass(0)
		if d, ok := w.annexes[len(w.annexes)-1].(interface{ deploy() }); ok {
			d.deploy()
		}
	case "it": // "it succeeded", "it says TEXT" or "it omits TEXT", in written sequences only
		p := w.processes[len(w.processes)-1]
		if text, omits := strings.CutPrefix(object, "omits "); omits && strings.Contains(p.output.String(), text) {
			w.fail("untrue", "%v said %q", p, text)
		} else if text, says := strings.CutPrefix(object, "says "); says && !strings.Contains(p.output.String(), text) {
			w.fail("untrue", "%v did not say %q", p, text)
		} else if !says && !omits && p.code != 0 {
			w.fail("stuck", "%v ended with exit code %d", p, p.code)
		}
	case "confirm":
		w.confirm()
		w.pass(time.Second)
	case "wait":
		d, err := time.ParseDuration(object)
		must(err)
		if d > 5*time.Minute {
			w.finish()
			w.pass(15 * time.Second)
			time.Sleep(d)
			d = 0
		}
		w.pass(d)
	default:
		w.accident(verb, object)
		w.pass(0)
	}
}

func (w *world) accident(verb, object string) {
	w.rest()
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, p := range w.processes {
		p.disturbed = p.disturbed || !p.dead.Load()
	}
	w.restless, w.looked = time.Now().Add(12*time.Second), map[string]time.Time{}
	blameless := func(object string) { w.touches[object] = append(w.touches[object], nil) }
	switch verb {
	case "silent", "slow":
		w.trouble[object], w.troubled = verb, true
	case "heal":
		clear(w.trouble)
	case "reload":
		blameless(object)
		must(w.proxy(object).Reload())
	case "crash":
		engine, name, _ := strings.Cut(w.resolve("", object), "/")
		if c := w.container(engine, name); c != nil {
			blameless(c.ID)
			w.lab.Engine(engine).Crash(name)
			w.stops[nil] = time.Now()
		}
	case "cut":
		blameless(object)
		w.bmcs[object].Cut()
	case "press":
		blameless(object)
		delete(w.booting, object)
		w.bmcs[object].Press()
		w.stops[nil] = time.Now()
	case "set-variable":
		w.editCompose("environment: {", "environment: {"+object+": x, ")
	case "clocks-jump":
		w.skew.Add(int64(2 * time.Hour))
	case "swap-addresses":
		w.swapped = !w.swapped
		w.miswired = true
		w.configure()
	case "untag":
		if w.untagged[object].IsZero() {
			w.untagged[object] = time.Now()
		}
		w.configure()
	case "keep-old":
		w.keepsOld = true
		w.configure()
	case "no-health-checks":
		for _, name := range proxies {
			w.proxy(name).HideChecks()
		}
	case "legacy-only":
		must(w.bmcs[object].Set(bmc.LegacyOnly, true))
	case "hangs", "dawdles", "loops":
		w.inRack(func() { w.rack.machines[object].next = verb })
	case "delay-log":
		w.inRack(func() { w.rack.lag = 30 * time.Second })
	case "rotate-log":
		w.inRack(func() { w.write("boot.log", "") })
	case "copy-log": // as rsync does
		w.inRack(func() {
			text, _ := os.ReadFile(w.file("boot.log"))
			w.write("boot.log", string(text)+time.Now().Format(time.Stamp)+" cron[1]: nothing to do\n")
		})
	default:
		if !slices.ContainsFunc(w.annexes, func(a annex) bool { return a.accident(verb, object) }) {
			panic("unknown event " + verb)
		}
	}
}

var advice = regexp.MustCompile(`(?m)(?::|^ ) ringside ([a-z][^;\n"(]*)`)

// resolve fills in the words that depend on what has happened so far. It returns "" if one has no value.
func (w *world) resolve(account, word string) string {
	switch engine, name, _ := strings.Cut(word, "/"); {
	case word == "LAST", word == "EARLIER":
		mine := slices.DeleteFunc(slices.Clone(w.runs), func(r *run) bool { return r.first.account != account })
		if i := len(mine) - map[string]int{"LAST": 1, "EARLIER": 2}[word]; i >= 0 {
			return mine[i].id
		}
		return ""
	case word == "BACKUP":
		return w.firstBackup()
	case word == "ADVICE":
		for _, p := range slices.Backward(w.processes) {
			if found := advice.FindStringSubmatch(p.output.String()); found != nil && p.account == account {
				return strings.ReplaceAll(found[1], "'", "")
			}
		}
		return ""
	case name == "KEPT":
		var found []string
		for _, t := range w.things {
			if t.engine == engine && t.kind == "container" && strings.Contains(t.Name, "-old-") {
				found = append(found, engine+"/"+t.Name)
			}
		}
		if found == nil {
			return ""
		}
		return slices.Min(found)
	case name == "BLUE", name == "GREEN":
		var found []string
		for _, t := range w.things {
			if t.engine == engine && t.kind == "container" && t.Labels["ringside.colour"] == strings.ToLower(name) {
				found = append(found, fmt.Sprint(t.State == "running", " ", engine, "/", t.Name))
			}
		}
		if found == nil {
			return ""
		}
		return strings.Fields(slices.Max(found))[1]
	}
	return word
}

// command runs a line such as "ringside swap web # kill 3", until it ends or leaves the stage to
// the next event.
func (w *world) command(account, line string) *process {
	line, mishap, _ := strings.Cut(strings.TrimPrefix(line, "ringside "), " # ")
	fault, number, _ := strings.Cut(mishap, " ")
	at, _ := strconv.Atoi(number)
	var args []string
	w.mu.Lock()
	for word := range strings.FieldsSeq(line) {
		if word = w.resolve(account, word); word == "" {
			w.mu.Unlock()
			return nil
		}
		args = append(args, strings.Fields(word)...)
	}
	w.foresee(args)
	w.mu.Unlock()
	time.Sleep(time.Millisecond)
	p := w.start(account, args, fault, at)
	w.until(func() bool { return p.buried || p.struck && (fault == "meanwhile" || fault == "hesitate") })
	restored := slices.DeleteFunc(w.restored, func(id string) bool { return id == "" })
	if w.restored = nil; len(restored) > 0 && !p.disturbed {
		w.pass(15 * time.Second) // a stop may still be in progress
		for _, t := range w.things {
			if slices.Contains(restored, t.ID) && t.State == "exited" {
				w.fail("untrue", "%v reported %s as restored, but it is down", p, t.Name)
			}
		}
	}
	return p
}

// foresee drops the expectations that a command may end, whether or not it succeeds.
func (w *world) foresee(args []string) {
	if args[0] == "swap" || args[0] == "deploy" {
		w.badBefore = slices.ContainsFunc(proxies, func(name string) bool { return !w.good(w.live[name]) })
	}
	if len(args) < 3 {
		return
	}
	switch args[0] + " " + args[1] {
	case "hold remove":
		maps.DeleteFunc(w.holds, func(held string, _ time.Time) bool {
			return held == args[2] || "instance:"+held == args[2] || len(held) == 64 && strings.Contains(args[2], "/")
		})
	case "sandbox done", "sandbox drop", "runs rollback", "runs resume":
		clear(w.leases)
	}
}

// recover checks the way back, ends the faults, and then has every unfinished run finished.
func (w *world) recover() {
	w.note("the faults end")
	for _, a := range w.annexes {
		a.repair()
	}
	if w.finish(); w.failed() {
		return
	}
	w.pass(12 * time.Second)
	w.mu.Lock()
	maps.DeleteFunc(w.trouble, func(server, _ string) bool { return !slices.Contains(engines, server) })
	w.mu.Unlock()
	old := map[string]string{"blue": "green", "green": "blue"}[w.live[proxies[0]]]
	held := slices.ContainsFunc(w.processes, func(p *process) bool { return p.args[0] == "hold" })
	if w.back != nil && slices.Equal(w.back, slices.Sorted(slices.Values(w.serving[old]))) && !held {
		w.command(w.swapper.account, "rollback web")
		if slices.ContainsFunc(proxies, func(name string) bool { return w.live[name] != old }) {
			w.fail("no way back", "%s is alive, but the rollback did not reach it", old)
		}
	}
	w.accident("heal", "")
	if w.swapped {
		w.accident("swap-addresses", "")
	}
	for _, host := range hosts[:len(engines)] {
		if w.lab.BMC(host).Power() == "Off" && len(w.unfinished()) > 0 {
			w.accident("press", host)
			w.pass(20 * time.Second)
		}
	}
	for _, r := range w.unfinished() {
		var last *process
		for _, line := range []string{"runs resume %s", "runs rollback %s", "runs resume %s --override tidy", "runs rollback %s --override tidy"} {
			if slices.Contains(w.unfinished(), r) && !w.failed() {
				w.note("%s$ ringside "+line, r.first.account, r.id)
				last = w.command(r.first.account, fmt.Sprintf(line, r.id))
			}
		}
		if slices.Contains(w.unfinished(), r) && !w.failed() {
			w.fail("stuck", "the run of %v can be neither resumed nor rolled back: exit %d", r.first, last.code)
		}
	}
}

// unfinished returns the runs that the ledgers show as such, newest first.
func (w *world) unfinished() (out []*run) {
	for _, r := range slices.Backward(w.runs) {
		if !slices.ContainsFunc(w.processes, func(p *process) bool { return p.run == r && (!p.ended || p.code == cli.ExitCancelled) }) {
			continue
		}
		var status actions.Status
		db := w.ledger(r.first.account)
		must(db.QueryRow("SELECT status FROM runs WHERE id = ?", r.id).Scan(&status))
		if db.Close(); !status.Final() {
			out = append(out, r)
		}
	}
	return out
}
