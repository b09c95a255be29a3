package graphview

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/graphs"
	"ringside/actions/search"
	"ringside/actions/store/ledger"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/fleet"
	"ringside/keymap"
	"ringside/views/kit"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

var now = time.Date(2026, 3, 10, 4, 0, 30, 0, time.Local)

func at(hour, minute int) time.Time { return time.Date(2026, 3, 10, hour, minute, 0, 0, time.Local) }

// testPage shows the hour to 04:00 of four hosts. web1 has a gap until 03:05, and a peak at 03:12.
type testPage struct {
	*Page
	t        *testing.T
	sent     []tea.Msg
	searches []search.Request
}

func newTestPage(t *testing.T, targets ...graphs.Target) *testPage {
	dir, f := t.TempDir(), &fleet.Fleet{}
	for i := range 4 {
		f.Hosts = append(f.Hosts, fleet.Host{Name: fmt.Sprint("web", i+1), Rack: "r1"})
	}
	store := series.NewStore(filepath.Join(dir, "graphs.db"))
	events, err := ledger.Open(t.Context(), filepath.Join(dir, "ledger.db"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { events.Close() })

	for _, minute := range []int{5, 6, 7, 8, 9, 10, 11, 12, 13, 59} {
		var samples []series.Sample
		add := func(host, metric, part string, value float64) {
			samples = append(samples, series.Sample{Key: series.Key{Subject: "host:" + host, Metric: metric, Part: part}, Value: value})
		}
		add("web1", series.HostCPU, "", map[int]float64{12: 91, 59: 30}[minute])
		for _, h := range f.Hosts {
			add(h.Name, series.DiskLatency, "sdb", 0.004+map[string]float64{"web3": 0.04}[h.Name])
		}
		err = errors.Join(err, store.Append(t.Context(), at(3, minute), samples))
	}

	web1 := []fleet.Target{f.Hosts[0].Target()}
	run := actions.RunRecord{ID: "r1", Title: "restart nginx", Targets: web1}
	problem := timeline.Event{ID: "p", At: at(3, 12), Kind: timeline.Problem, Verb: timeline.Opened, Targets: web1, Text: "is almost out of memory", Key: "p", Value: "open"}
	if err := errors.Join(err, events.Record(t.Context(), problem, timeline.RunBegan(run, at(3, 30), "", ""))); err != nil {
		t.Fatal(err)
	}

	p := &testPage{t: t}
	keys, _ := keymap.New(keymap.Table, nil)
	o := Options{Life: context.Background(), Keys: keys, Reader: func() graphs.Reader { return graphs.Reader{Fleet: f, Source: store, Timeline: events} }}
	o.SearchLogs = func(r search.Request) tea.Cmd {
		p.searches = append(p.searches, r)
		return nil
	}
	p.Page = NewPage(o, targets, screen.Snapshot{Fleet: f, Now: now}, 80)
	p.run(p.Open())
	return p
}

func (p *testPage) run(cmd tea.Cmd) {
	if cmd == nil {
		return
	}
	switch msg := cmd().(type) {
	case tea.BatchMsg:
		for _, each := range msg {
			p.run(each)
		}
	default:
		p.sent = append(p.sent, msg)
		next, _, _ := p.Update(msg)
		p.run(next)
	}
}

// after presses keys, and expects texts on the screen.
func (p *testPage) after(keys string, texts ...string) {
	p.t.Helper()
	for key := range strings.FieldsSeq(keys) {
		cmd, _, _ := p.Update(kittest.Key(key))
		p.run(cmd)
	}
	frame := kittest.Plain(p.View(80, 22))
	for _, text := range texts {
		if !strings.Contains(frame, text) {
			p.t.Errorf("after %q, the screen lacks %q:\n%s", keys, text, frame)
		}
	}
}

func TestTheCursorLeadsToValuesRunsAndLogs(t *testing.T) {
	p := newTestPage(t, graphs.Target{Subject: "host:web1"})
	p.after("", "last 24 h", "peak of 30 min from 03:30", "30 %")
	p.after("left", "91 %", "mean", "web1: is almost out of memory")
	p.after("end + + + +", "last 1 h", "at 03:59", "│·····▁▁▁▁▁▁▁█▁····")

	p.after("[ enter", "03:30 restart nginx")
	if got, want := p.sent[len(p.sent)-1], (screen.Go{Screen: "runs", Subject: "r1", Open: "detail"}); got != want {
		t.Errorf("enter has sent %+v, want %+v", got, want)
	}

	p.after("[ l", "at 03:12", "91 %")
	if len(p.searches) != 1 || !p.searches[0].Since.Equal(at(3, 11)) || !p.searches[0].Until.Equal(at(3, 13)) || p.searches[0].Targets[0] != "host:web1" {
		t.Errorf("the searches are %+v, want one of web1 from 03:11 to 03:13", p.searches)
	}
	p.after("- - - - - - - - -", "last 14 d", "91 %")
	p.after("+ + + + + + + home left", "1 h to 03:11", "at 02:41")
	p.after("home left", "web1: CPU, memory, disks and links need a login")
}

func TestTheRankingLeadsToGraphsAndBack(t *testing.T) {
	p := newTestPage(t)
	p.after("", "Of 4 numbers, 1 differs", "▌█ web3 sdb", "9.0", "▁▁█▁")
	p.after("enter", "web3 sdb · last 24 h", "44 ms")
	p.after("esc down", "Unlike their peers", "▌▁ web1 sdb")
	if _, _, isClosed := p.Update(kittest.Key("esc")); !isClosed {
		t.Error("esc does not close the ranking")
	}
}

func TestEverySizeIsFilledExactly(t *testing.T) {
	var all []graphs.Target
	for i := range 4 {
		all = append(all, graphs.Target{Subject: fmt.Sprint("host:web", i+1)})
	}
	p := newTestPage(t, all...)
	for _, keys := range []string{"", "down down down down down down", "p", "?"} {
		p.after(keys)
		for _, size := range [][2]int{{40, 6}, {60, 12}, {80, 22}, {140, 38}} {
			p.Restyle(kit.NewTheme(true, size[0] == 60))
			kittest.Check(t, p.View(size[0], size[1]), size[0], size[1])
		}
	}
}
