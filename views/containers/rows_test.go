package containers

import (
	"encoding/json"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/keymap"
)

func TestRowsSayWhatIsKnown(t *testing.T) {
	w := newWorld()
	rows := map[string]Row{}
	var names []string
	for _, r := range Rows(w.store.State(), w.fleet, w.now) {
		rows[r.Name] = r
		names = append(names, r.Name)
	}
	if names[len(names)-1] != "web-green" || len(names) != 9 {
		t.Errorf("rows are %q, want engines in the order of the fleet", names)
	}
	want := map[string]string{ // substrings of each row's JSON
		"web-blue": `"restarts":0,"policy":"always","cpu_percent":3.4,"memory_bytes":513802240,"memory_limit_bytes":536870912,` +
			`"ports":"127.0.0.1:9000->9000/tcp, 8080->80/tcp, 443/tcp","age_seconds":12,"stale":false,"error":""`,
		"api":     `"health":"unhealthy","exit_code":null,"created":"2026-11-21T12:00:00Z","started":"2026-11-23T09:00:00Z","finished":null,"uptime_seconds":10812,"restarts":3`,
		"migrate": `"state":"exited","health":"","exit_code":1,"created":"2026-11-21T12:00:00Z","started":"2026-11-23T09:00:00Z","finished":"2026-11-23T11:56:00Z","uptime_seconds":null`,
		"nobody-inspected-this-one-with-a-very-long-name": `"started":null,"finished":null,"uptime_seconds":null,"restarts":null,"policy":null,"cpu_percent":null,"memory_bytes":null,"memory_limit_bytes":null,"ports":""`,
		"web-green": `"cpu_percent":null,"memory_bytes":null,"memory_limit_bytes":null,"ports":"","age_seconds":12,"stale":true,"error":"engine shanghai-1: list containers: timed out (is the network cut?)"`,
	}
	for name, part := range want {
		if got := rows[name].JSON(); !json.Valid([]byte(got)) || !strings.Contains(got, part) {
			t.Errorf("%s is\n%s\nwithout\n%s", name, got, part)
		}
	}
}

func TestShortForms(t *testing.T) {
	for n, want := range map[int64]string{0: "0B", 1023: "1.0K", 1024: "1.0K", 10 << 10: "10K", 1023 << 10: "1.0M", 490 << 20: "490M", 1 << 40: "1.0T"} {
		if got := size(n); got != want || len(got) > 5 {
			t.Errorf("size(%d) = %q, want %q", n, got, want)
		}
	}
	for p, want := range map[float64]string{0: "0.0", 9.94: "9.9", 9.96: "10", 249.6: "250"} {
		if got := percent(p); got != want {
			t.Errorf("percent(%v) = %q, want %q", p, got, want)
		}
	}
}

func TestFilter(t *testing.T) {
	w := newWorld()
	l := listOf(w)
	for query, want := range map[string]string{
		"":                           "api cron migrate nobody-inspected-this-one-with-a-very-long-name web-blue web-green worker 注文-サービス 🚀-launcher",
		"web":                        "migrate web-blue web-green", // migrate uses web's image
		"web tokyo":                  "migrate web-blue",
		"WEB !green":                 "migrate web-blue",
		"~wbl":                       "web-blue",
		"!~e":                        "api cron 注文-サービス",
		"health:healthy":             "web-blue web-green",
		"health:un":                  "api",
		"health:none state:run":      "nobody-inspected-this-one-with-a-very-long-name 注文-サービス 🚀-launcher",
		"!state:running":             "cron migrate worker",
		"engine:tokyo-2":             "cron worker",
		"site:shang*":                "web-green",
		"env:prod image:api":         "api",
		"label:tier=front":           "web-blue",
		"label:tier=back":            "",
		"label:*example*":            "web-blue",
		"port:8080":                  "web-blue",
		"project:注文":                 "注文-サービス",
		"service:cron":               "cron",
		"web:1.9.2":                  "web-green", // an image, not a field
		"id:" + idOf("cron")[:8]:     "cron",
		"state:":                     "api cron migrate nobody-inspected-this-one-with-a-very-long-name web-blue web-green worker 注文-サービス 🚀-launcher",
		"digest:0123 tag: network:x": "",
	} {
		l.SetQuery("")
		l.SetQuery(query)
		if got := shownNames(l); got != want {
			t.Errorf("%q shows %q, want %q", query, got, want)
		}
	}
	if f := language.Parse("colour:blue web:1 x"); !slices.Equal(f.Unknown, []string{"colour", "web"}) {
		t.Errorf("unknown fields are %q", f.Unknown)
	}
}

func listOf(w *world) *list {
	s := newScreen(nil, nil)
	s.Resize(80, 100)
	s.Refresh(w.snapshot())
	s.list().SortBy("name")
	return s.list()
}

func (l *list) arrange(order string, reverse bool, group string) {
	l.GroupBy(group)
	l.SortBy(order)
	if reverse {
		l.Do(keymap.Reverse)
	}
}

func shownNames(l *list) string {
	var names []string
	for _, it := range l.Shown() {
		names = append(names, it.c.Name)
	}
	return strings.Join(names, " ")
}

func TestOrders(t *testing.T) {
	w := newWorld()
	l := listOf(w)
	for _, c := range []struct {
		order, group string
		reverse      bool
		want         string // the first names in the list
	}{
		{"attention", "none", false, "api migrate worker"},
		{"cpu", "none", false, "api web-blue cron"}, // unknown ones last
		{"cpu", "none", true, "web-blue api cron"},
		{"memory", "none", false, "web-blue api"},
		{"restarts", "none", false, "api cron migrate"},
		{"uptime", "none", false, "api web-blue web-green"},
		{"name", "none", true, "🚀-launcher 注文-サービス worker"},
		{"engine", "none", false, "web-green api migrate"},
		{"image", "none", false, "api nobody-inspected-this-one-with-a-very-long-name cron"},
		{"state", "none", false, "cron migrate worker"},
		{"health", "none", false, "api web-blue"},
		{"name", "engine", false, "web-green api migrate"},
		{"name", "project", true, "🚀-launcher worker web-green"}, // groups keep their order
		{"name", "site", false, "web-green api"},
	} {
		l.arrange(c.order, c.reverse, c.group)
		if got := shownNames(l); !strings.HasPrefix(got, c.want) {
			t.Errorf("by %s (reverse %v, groups by %s): %q, want %q first", c.order, c.reverse, c.group, got, c.want)
		}
	}
}

// Incremental updates give the same result as a full rebuild.
func TestModelGrowsAsItIsBuilt(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	w := newWorld()
	l := listOf(w)
	query, order, group, reverse := "", "name", "none", false
	random := func() []*docker.Container {
		var list []*docker.Container
		for range rnd.IntN(30) {
			list = append(list, container(string(rune('a'+rnd.IntN(26)))+string(rune('a'+rnd.IntN(26))), "x", "1", func(c *docker.Container) {
				c.Restarts = rnd.IntN(3)
				c.Project = []string{"", "p", "q"}[rnd.IntN(3)]
			}))
		}
		slices.SortFunc(list, func(a, b *docker.Container) int { return strings.Compare(a.Name, b.Name) })
		return slices.CompactFunc(list, func(a, b *docker.Container) bool { return a.Name == b.Name })
	}
	for i := range 300 {
		engines := w.fleet.Engines
		switch rnd.IntN(6) {
		case 0, 1, 2:
			w.put(engines[rnd.IntN(len(engines))].Name, random()...)
		case 3: // remove an engine from the fleet, or restore them all
			f := *w.fleet
			f.Engines = newWorld().fleet.Engines[rnd.IntN(3):]
			w.fleet = &f
		case 4:
			query = []string{"", "a", "ab", "!a", "!ab", "~a", "project:p", "label:x"}[rnd.IntN(8)]
			l.SetQuery(query)
		case 5:
			order, reverse, group = orders[rnd.IntN(len(orders))].ID, rnd.IntN(2) == 0, []string{"none", "project", "engine", "site"}[rnd.IntN(4)]
			l.arrange(order, reverse, group)
		}
		l.s.Refresh(w.snapshot())
		fresh := listOf(w)
		fresh.arrange(order, reverse, group)
		fresh.SetQuery(query)
		l.resize(l.s.w, l.s.h) // a list remembers which columns have varied
		l.Do(keymap.First)
		fresh.Do(keymap.First)
		if got, want := l.view(), fresh.view(); got != want || shownNames(l) != shownNames(fresh) {
			t.Fatalf("step %d, filter %q, by %s:\n%s\nwant\n%s", i, query, order, got, want)
		}
	}
}

func TestTargetKeepsItsIdentity(t *testing.T) {
	w := newWorld()
	l := listOf(w)
	it, _ := l.Find(idOf("api"))
	got := it.target()
	want := fleet.Target{Kind: "container", Scope: "tokyo-1", ID: idOf("api"), Name: "api", Site: "tokyo", Environment: "production"}
	if got != want {
		t.Errorf("target is %+v, want %+v", got, want)
	}
}
