package hosts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/hosts"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
	"ringside/keymap"
	"ringside/views/power"
	"ringside/views/screen"
	"ringside/views/screen/screentest"
	"ringside/views/screen/summary"
)

type robot struct {
	screentest.Robot[*robot]
	screen *Screen
}

type noBMCs struct{}

func (noBMCs) Controller(string) (*bmc.Controller, bool) { return nil, false }

// TestDemo reads the demo's hosts once over SSH, and checks several views of the page.
func TestDemo(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	l, err := lab.Start(lab.Options{Seed: 1, Now: func() time.Time { return now }})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	f, store := l.Fleet(), watch.NewStore()
	f.Hosts = append(f.Hosts[16:40:40], append(f.Hosts[100:120:120], f.Hosts[200:202]...)...)
	f.Hosts[4].BMC.Port = 16230 // the lab picks one at random, and a frame shows it
	f.Hosts[23].BMC = nil
	pool := ssh.NewPool(f.Hosts, "")
	defer pool.Close()
	source := survey.NewSource(f, pool)
	survey.ReadAll(t.Context(), source.Hosts, func(r fleet.Reading) {
		if facts, ok := r.Facts.(*survey.Facts); ok && len(facts.Findings) > 0 && facts.Findings[len(facts.Findings)-1].Kind == survey.KindSlow {
			facts.Findings = facts.Findings[:len(facts.Findings)-1] // caused by the slow test machine
		}
		r.At = now
		store.Put(r)
	})
	for _, h := range f.Hosts {
		store.Put(fleet.Reading{Source: "bmc/" + h.Name, At: now, Facts: &bmcstate.Facts{Power: bmcstate.On, Driver: "ipmi"}})
	}
	store.Put(fleet.Reading{Source: "bmc/sw017", At: now, Facts: &bmcstate.Facts{Power: bmcstate.Off}})
	system, runs := System(source, false), []actions.RunRecord(nil)
	snapshot := func() screen.Snapshot {
		return screen.NewPainter(f, screen.Systems{system}).Paint(store.State(), screen.Ledger{Runs: runs}, now)
	}
	start := func(t *testing.T, w, h int) *robot {
		r := &robot{screen: New(power.New(noBMCs{}), source.Hosts, false, func() {})}
		r.Start(t, r, r.screen, snapshot, w, h)
		return r
	}

	t.Run("problems", func(t *testing.T) {
		var got []string
		for _, p := range snapshot().Problems {
			got = append(got, p.Subject.String()+": "+p.Text)
		}
		if want := `sw[101-114]: 14 hosts in rack t06 lost the same link: check its switch
sw[021-024]: swiftd is using an old configuration: restart due
sw033: marker says verification, should be production`; strings.Join(got, "\n") != want {
			t.Error(strings.Join(got, "\n"))
		}
	})
	for name, visit := range map[string]func(*robot){
		"summary":  func(r *robot) { r.screen.Show("hosts//" + "sw[101-114]") },
		"all":      func(r *robot) { r.Press("down", "space") },
		"host":     func(r *robot) { r.screen.Show("hosts//sw021") },
		"findings": func(r *robot) { r.Press("z", "home") },
		"no-bmc":   func(r *robot) { r.screen.Show("host//sw040"); r.Press("enter") },
		"output": func(r *robot) {
			r.Press("*", "$").Text("cat /etc/swiftd.conf").Press("enter")
			r.Await("the output", "46 of 46 done")
		},
	} {
		for _, size := range [][2]int{{80, 20}, {140, 36}} {
			t.Run(fmt.Sprint(name, size[0]), func(t *testing.T) {
				r := start(t, size[0], size[1])
				visit(r)
				r.Looks(name).ASCII()
			})
		}
	}
	t.Run("a host's page selects among its daemons", func(t *testing.T) {
		r := start(t, 80, 20)
		r.screen.Show("hosts//sw021")
		for _, c := range [][2]string{{"left left left", "[sw021/swiftd]"}, {"down", "[sw021/ssh]"}, {"/ s w i enter", "[sw021/swiftd]"}, {"tab", "[sw021]"}} {
			if r.Press(strings.Fields(c[0])...); fmt.Sprint(r.screen.Selection()) != c[1] {
				t.Errorf("after %s: got %v, want %s", c[0], r.screen.Selection(), c[1])
			}
		}
	})
	t.Run("W plans maintenance of the marked hosts", func(t *testing.T) {
		if act, _ := start(t, 80, 20).Press("space", "space", "W").Last().(screen.Act); act.Action != "hosts.maintain" || len(act.Targets) != 2 {
			t.Errorf("W sends %+v", act)
		}
	})
	t.Run("unwatched hosts are read only on request", func(t *testing.T) {
		r := start(t, 80, 20)
		for _, c := range []struct {
			keys []string
			read bool
		}{{nil, false}, {[]string{"enter"}, false}, {[]string{"tab", "tab", "tab"}, true}, {[]string{"esc"}, false}, {[]string{"z"}, true}, {[]string{"z"}, false}} {
			if got := r.Press(c.keys...).screen.Looking(); (got != nil) != c.read {
				t.Errorf("after %v: %v", c.keys, got)
			}
		}
	})
	t.Run("tiny", func(t *testing.T) {
		for _, size := range [][2]int{{1, 1}, {20, 3}, {40, 6}} {
			r := start(t, size[0], size[1])
			for _, key := range []string{"z", "down", "enter", "tab", "$"} {
				r.Press(key).Frame()
			}
		}
	})
	t.Run("retry", func(t *testing.T) {
		r := start(t, 80, 20)
		r.Press("/").Text("sw01").Press("enter", "*", "$").Text("true").Press("enter")
		r.Await("the output", "3 of 3 done, 1 failed")
		r.Press("u").Await("the retry", "1 of 1 done, 1 failed", "sw017")
		r.Press("esc").See("3 marked")
	})
	t.Run("a command that changes something is a plan", func(t *testing.T) {
		r := start(t, 80, 20)
		act, ok := r.Press("z", "home", "$").Text("reboot").Press("enter").Last().(screen.Act)
		if !ok || act.Action != hosts.RunID || act.Args["command"] != "reboot" || len(act.Targets) != 14 {
			t.Fatalf("%+v", act)
		}
		r.See("FINDING")
		runs = []actions.RunRecord{{Kind: hosts.RunID, Params: []byte(`{"command":"reboot"}`), Created: now.Add(time.Second),
			Steps: []actions.StepRecord{{Target: f.Hosts[4].Target(), Status: actions.Succeeded, Output: []string{"going down"}}}}}
		r.Await("its run", "$ reboot", "going down")
	})
	t.Run("ssh", func(t *testing.T) {
		r := start(t, 80, 20)
		borrow := r.Press("/").Text("sw022").Press("enter").screen.Do(keymap.Login)().(screen.Borrow)
		if args := strings.Join(borrow.Run.(*login).Args, " "); !strings.Contains(args, " -l sw022 ") || !strings.HasSuffix(args, " -- 127.0.0.1") {
			t.Error(args)
		}
		r.screen.readOnly = true
		if _, refused := r.Press("e").Last().(screen.Toast); !refused {
			t.Error("a read-only console opened a shell")
		}
	})
}

func TestHomeNamesUnitsThatHadFailedBefore(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "web1", SSH: &fleet.SSH{}}}}
	pool := ssh.NewPool(f.Hosts, "")
	defer pool.Close()
	watched, store, now := survey.NewSource(f, pool).Hosts, watch.NewStore(), time.Now()
	legacy := survey.Finding{Kind: survey.KindUnit, Key: "legacy/failed-before", Level: survey.Note}
	store.Put(fleet.Reading{Source: watched[0].Source, At: now, Facts: &survey.Facts{Findings: []survey.Finding{legacy}}})

	row, _, _ := homeLine(watched, &screen.Snapshot{Fleet: f, State: store.State(), Now: now})
	if want := "ssh  failed: web1/legacy"; row.Line != want {
		t.Errorf("got %q, want %q", row.Line, want)
	}
	if row.Sign != summary.Off || len(row.Targets) != 1 || row.Targets[0].Kind != fleet.KindUnit {
		t.Errorf("got sign %v and targets %v, want no alarm, and the keys of the unit", row.Sign, row.Targets)
	}
}
