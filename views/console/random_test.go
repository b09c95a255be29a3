package console

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/containers"
	"ringside/views/home"
	"ringside/views/power"
	"ringside/views/registries"
	"ringside/views/runs"
	"ringside/views/screen"
	"ringside/views/services"
	"ringside/views/swift"
)

// Clipboard contents that would trigger many actions if their letters were treated as keys.
var clipboards = []string{
	"y\nyes\r\nenter\r", "X\ry\r", "/swap\r\r\r", "\x1b[201~y\r", "\x1b]52;c;ZXZpbA==\x07", "\x9b31m\u202egnol\u0000\ufffd",
	strings.Repeat("請求書\u200d🚀\t", 40_000), strings.Repeat("a* ~b !c d:e (", 40_000), "(((((", "sw[001-999999999]", `\`,
}

type noBMC struct{}

func (noBMC) Controller(string) (*bmc.Controller, bool) { return nil, false }

// TestRandomKeys types on the real screens without pausing, like a cat on the keyboard or a
// shell script pasted into the wrong window. Nothing crashes, and nothing is started.
func TestRandomKeys(t *testing.T) {
	const keys = 3000
	r := newRig(t, func(o *Options) {
		f := o.Fleet
		f.Services = []fleet.Service{{Name: "web", Environment: "development", Engines: []string{"tokyo-1"}}, {Name: "swap", Environment: "production"}}
		for i := range 30 {
			h := fleet.Host{Name: fmt.Sprintf("sw%03d", i), Site: "tokyo", BMC: &fleet.BMC{Address: "192.0.2.1"}}
			f.Hosts = append(f.Hosts, h)
			o.Store.Put(fleet.Reading{Source: "bmc/" + h.Name, At: noon, Facts: &bmcstate.Facts{Host: h.Name, Power: bmcstate.On, Health: bmcstate.Critical, Faults: []string{"fan"}}})
		}
		fill(o.Store, 50)
		for _, b := range keymap.Table {
			kind, verb, _ := strings.Cut(string(b.ID), ".")
			takes := map[string]string{"power": fleet.KindHost, "service": fleet.KindService}[kind]
			if _, have := o.Registry.Get(string(b.ID)); have || takes == "" {
				continue
			}
			o.Registry.Add(actions.Action{ID: string(b.ID), Verb: verb, Help: verb, Takes: takes, Many: true,
				Build: func(_ context.Context, _ *actions.Env, targets []fleet.Target, _ actions.Args) (*actions.Plan, error) {
					return &actions.Plan{Kind: string(b.ID), Title: verb, Targets: targets, Steps: []actions.Step{{Target: targets[0], Name: verb}}}, nil
				}})
		}
		o.Rooms = []*screen.Room{screen.NewRoom("home", home.New(o.Systems)), screen.NewRoom("machines", power.New(noBMC{})),
			screen.NewRoom("containers", containers.New(docker.NewSet(nil), o.Store.Touch)), screen.NewRoom("swift", swift.New()),
			screen.NewRoom("registries", registries.New()), screen.NewRoom("services", services.New()), screen.NewRoom("runs", runs.New())}
	})
	r.dialogs.reading.time = readTime
	r.runner.runs = []actions.RunRecord{{ID: "run-1", Title: "stop web", Status: actions.Running, Alive: true, Created: noon, Actor: actions.Actor{Session: "me"}}}
	r.tick()
	rnd := rand.New(rand.NewPCG(9, 1))
	often := []string{"enter", "enter", "y", "esc", "tab", "down", "space", "X", "s", "a", "/", "x"}
	questions := map[any]bool{}
	var last []string
	defer func() {
		if v := recover(); v != nil {
			t.Fatalf("%v after %q", v, last)
		}
	}()
	for range keys {
		key := often[rnd.IntN(len(often))]
		switch rnd.IntN(10) {
		case 0:
			key = string(rune(' ' + rnd.IntN(95)))
		case 1, 2, 3:
			if b := keymap.Table[rnd.IntN(len(keymap.Table))]; len(b.Keys) > 0 {
				key = b.Keys[0]
			}
		}
		last = append(last[max(0, len(last)-20):], key)
		switch rnd.IntN(50) {
		case 0:
			last[len(last)-1] = "a paste"
			r.send(tea.PasteMsg{Content: clipboards[rnd.IntN(len(clipboards))]})
		case 1:
			r.send(tea.WindowSizeMsg{Width: 50 + rnd.IntN(100), Height: 12 + rnd.IntN(30)})
		case 2:
			r.tick()
		default:
			r.now = r.now.Add(time.Duration(rnd.Int64N(int64(typeGap))))
			r.press(key)
		}
		r.View()
		if q := r.dialogs.reading.question; q != nil {
			questions[q] = true
		}
		if len(r.runner.started)+len(r.runner.cancelled) > 0 {
			t.Fatalf("started %v, cancelled %v after %q", r.runner.started, r.runner.cancelled, last)
		}
	}
	if len(questions) < 20 {
		t.Errorf("only %d questions were there to be answered", len(questions))
	}
}
