package whyview

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/graphs"
	"ringside/actions/search"
	"ringside/actions/store/series"
	"ringside/actions/why"
	"ringside/backends/fleet"
	"ringside/backends/logs"
	"ringside/keymap"
	"ringside/views/kit/kittest"
	"ringside/views/screen"
)

func at(hour, minute int) time.Time { return time.Date(2027, 1, 10, hour, minute, 0, 0, time.Local) }

var (
	shop = fleet.Target{Kind: fleet.KindService, Name: "shop"}
	web  = &logs.Log{Name: "shop web", Of: fleet.Target{Kind: fleet.KindContainer, Scope: "app1", Name: "shop-web-1"}}
)

// newOutage has more patterns than fit on a screen.
func newOutage() why.Report {
	errorRates := append(make(series.Values, 8), 5, 5)
	errors := graphs.Graph{Subject: "service:shop", Metric: series.MetricNamed(series.ServiceErrors), Parts: []series.Series{{Mean: errorRates, Peak: errorRates}}}
	r := why.Report{
		Period:   logs.Period{From: at(2, 11), Start: at(3, 11), Until: at(3, 19)},
		Troubles: []why.Trouble{{Subject: "shop", Text: "users get errors", IsCritical: true, IsOwn: true, Since: at(3, 12)}},
		Changes:  []why.Change{{At: at(3, 11), Text: "deploy shop 9be04d7", By: "ci", Result: "done", Run: "r1"}},
		News:     []logs.News{{Text: "ERROR timeout calling payments", Literal: "calling payments", Log: web, Count: 1102, First: at(3, 11), IsError: true}},
		Moves:    []why.Move{{Graph: errors, After: 5}},
		Columns:  series.Range{Since: at(3, 3), Step: time.Minute, Columns: 10},
		Unread:   []string{"db2: no answer"},
	}
	for i := range 30 {
		r.News = append(r.News, logs.News{Text: fmt.Sprint("chatter ", i), Literal: fmt.Sprint(i), Log: web, Count: 1, First: at(3, 12)})
	}
	return r
}

// testPage notes what its keys have asked for.
type testPage struct {
	*Page
	t     *testing.T
	asked []any
}

func newTestPage(t *testing.T) *testPage {
	q := why.Question{Subjects: []fleet.Target{shop}, Parts: []fleet.Target{shop}}
	q.Fleet = &fleet.Fleet{}
	q.Now = at(3, 19)

	p := &testPage{t: t}
	keys, _ := keymap.New(keymap.Table, nil)
	p.Page = NewPage(Options{
		Keys:       keys,
		Searcher:   func() search.Searcher { return search.Searcher{Fleet: q.Fleet} },
		SearchLogs: func(r search.Request) tea.Cmd { return screen.Send(r) },
		ShowGraphs: func(targets []graphs.Target, _ time.Time) tea.Cmd { return screen.Send(targets) },
	}, q)
	p.show(newOutage())
	return p
}

// after presses keys, and expects texts on the screen, in their order.
func (p *testPage) after(keys string, texts ...string) {
	p.t.Helper()
	for key := range strings.FieldsSeq(keys) {
		if cmd, _, _ := p.Update(kittest.Key(key)); cmd != nil {
			p.asked = append(p.asked, cmd())
		}
	}
	frame := kittest.Plain(p.View(80, 22))
	rest := frame
	for _, text := range texts {
		var hasText bool
		if _, rest, hasText = strings.Cut(rest, text); !hasText {
			p.t.Fatalf("after %q, the screen lacks %q at its place:\n%s", keys, text, frame)
		}
	}
}

func TestTheFirstScreenHasEveryPart(t *testing.T) {
	newTestPage(t).after("", "shop: users get errors, since 03:12", "deploy shop 9be04d7", "1102", "timeout calling payments", "shop errors", "not read: db2", "b roll back")
}

func TestEachEntryOpensWhatItIsAbout(t *testing.T) {
	p := newTestPage(t)
	p.after("enter down enter end enter b")

	run, _ := p.asked[0].(screen.Go)
	lines, _ := p.asked[1].(search.Request)
	graph, _ := p.asked[2].([]graphs.Target)
	back, _ := p.asked[3].(screen.Act)
	if run.Subject != "r1" || len(graph) != 1 || graph[0].Subject != "service:shop" {
		t.Errorf("got %+v and %+v, want the run r1 and the graphs of shop", run, graph)
	}
	if lines.Text != "calling payments" || !slices.Equal(lines.Targets, []string{"container:app1/shop-web-1"}) || !lines.Since.Equal(at(2, 11)) {
		t.Errorf("got %+v, want the pattern's lines in its container, from the time before on", lines)
	}
	if back.Action != "service.rollback" || back.Targets[0] != shop {
		t.Errorf("got %+v, want a rollback of shop", back)
	}
}

func TestTheCursorStaysOnItsEntry(t *testing.T) {
	p := newTestPage(t)
	p.after("end up", "chatter 29", "shop errors")

	grown := newOutage()
	slices.Reverse(grown.News)
	p.show(grown)
	if chosen, _ := p.chosen(); chosen.text != "shop web: chatter 29" {
		t.Errorf("the cursor is on %q, want it on the same pattern", chosen.text)
	}
}

func TestMarkdownKeepsOutsideTextAsText(t *testing.T) {
	p := newTestPage(t)
	p.sheet.Report.News[0].Text = "ERROR `![x](http://pixel.example/x)`"
	p.sheet.Report.Troubles[0].Detail = "cannot use postgres://shop:hunter22@db/shop"

	got := p.sheet.Markdown()
	const want = "- `` 03:11:00 1102 shop web: ERROR `![x](http://pixel.example/x)` ``\n"
	if !strings.Contains(got, want) || !strings.Contains(got, "db2: no answer") || strings.Contains(got, "hunter22") {
		t.Errorf("want %q, what was not read, and no password, in:\n%s", want, got)
	}
}

func TestSwiftsTimesAndBlamedDisksComeBeforeTheLogs(t *testing.T) {
	p := newTestPage(t)
	r := newOutage()
	r.Timings = []why.Timing{{Method: "PUT", Requests: 8, Before: 40 * time.Millisecond, Since: 20 * time.Second}}
	r.Blames = []why.Blame{{Node: "h005", Disks: []string{"d1", "d2"}, Errors: 16, First: at(3, 12)}}
	p.show(r)
	p.after("", "Swift's proxies", "PUT 20", " s (was 40 ms)", "h005, at d1", "16 errors", "New in the logs")
}

func TestALongLineIsShownWhole(t *testing.T) {
	p := newTestPage(t)
	r := newOutage()
	r.News[0].Text = strings.Repeat("connection to server failed ", 4) + "NOAUTH " + strings.Repeat("is the server running? ", 5)
	p.show(r)
	p.after("", "connection to server", "NOAUTH", "running?", "shop errors")
}

func TestWithoutAProblemTheFirstLinesSayHowSureThatIs(t *testing.T) {
	p := newTestPage(t)
	period := logs.Period{From: at(2, 4), Start: at(3, 4), Until: at(3, 19)}

	p.show(why.Report{Period: period, Traffic: logs.Traffic{Log: "access.log", Requests: 120, Failed: 2}})
	p.after("", "and nothing differs", "2 of 120 requests failed in the last minute, says access.log")
	p.show(why.Report{Period: period, Unread: []string{"db2: it has no SSH address"}})
	p.after("", "in what could be read", "not read: db2")
	p.show(why.Report{Period: period, Unread: []string{"a", "b", "c", strings.Repeat("long ", 10) + "reason" + strings.Repeat(" long", 10)}})
	p.after("", "not read: c", "reason")
	p.show(why.Report{Period: period, Young: []string{"shop web"}})
	p.after("", "nothing stands out", "too young to know what is usual: shop web")
}

func TestLocksAreShown(t *testing.T) {
	p := newTestPage(t)
	r := newOutage()
	r.Locks = []why.Lock{{Of: web.Of, Waiting: 12, Holders: []string{"idle in transaction"}}}
	p.show(r)
	p.after("", "12 sessions wait for a lock", "transaction", "New in the logs")
}
