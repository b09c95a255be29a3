package power

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/powerlog"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/hosts"
	"ringside/views/screen/summary"
)

// atHome is the home screen pane: a map of all hosts, followed by those that have problems
// or are changing state.
var atHome = screen.HomePane{
	Pane: summary.Pane{Half: true, Why: true, Good: 4,
		Columns: []kit.Column{{Min: 1, Want: 1}, {Min: 10, Want: 14}, {Min: 18, Want: 24, Flex: true, Clauses: true}, {Title: "PLACE", Min: 10, Want: 14, Priority: 2}, {Min: 4, Want: 4, Right: true, Priority: 1}}},
	Read:  readMap,
	Small: &hostRows,
}

func readMap(s screen.Snapshot) summary.Content {
	list := hosts.Read(s.Fleet, s.State, s.Now)
	if len(list) == 0 {
		return summary.Content{None: true}
	}

	asked, states := askedNow(s.Asked), s.States()
	rows := notable(list, asked, s.Now)
	for i, h := range list {
		list[i].Status = h.Status.With(states.SignOf(h.Spec.Target()))
	}
	return summary.Content{
		More:   rows,
		Notes:  hosts.CountAll(list).Notes,
		Chart:  newHostMap(list, asked, states),
		Census: countBMCs(list, s.Now),
	}
}

func countBMCs(list []hosts.Host, now time.Time) summary.Census {
	c := summary.Census{Source: "BMC", All: len(list), Counted: human.Count(len(list), "host")}
	for _, h := range list {
		c.Add(h.Entry, now)
	}
	return c
}

// hostMap adapts the host heat map to a home screen chart.
type hostMap struct {
	heat   *kit.HeatMap
	groups []kit.HeatGroup
}

func newHostMap(list []hosts.Host, asked map[string]powerlog.Request, states screen.States) hostMap {
	m := &kit.HeatMap{Cursor: -1, Whole: true}
	m.Sign = func(i int) kit.HeatSign {
		if _, changing := asked[list[i].Spec.Name]; changing {
			return hosts.Turning.Look(m.Theme)
		}
		return list[i].Status.LookWith(m.Theme, states.SignOf(list[i].Spec.Target()))
	}
	m.Count = func(g int) string { return hosts.Count(list, m.Items(g)).Text(m.Theme) }
	groups := hosts.Groups(list)
	m.SetGroups(groups)
	return hostMap{m, groups}
}

// WantWidth implements summary.WideChart. It asks for two racks in a line, unless there are few.
func (m hostMap) WantWidth() int {
	const fewRacks, margins = 4, 4
	racks, label, widest := 0, 0, 0
	for _, site := range m.groups {
		racks += len(site.Parts)
		label = max(label, kit.Width(site.Name))
		for _, rack := range site.Parts {
			widest = max(widest, len(rack.Items))
		}
	}

	if racks <= fewRacks {
		return 0
	}
	return label + 2*widest + margins
}

func (m hostMap) Need(w int) (least, want int) { return m.heat.Need(w) }

func (m hostMap) Draw(t *kit.Theme, w, most int) []string {
	m.heat.Theme = t
	m.heat.Lay(w, most)
	return m.heat.Lines()
}

// notableMost is the maximum number of hosts listed below the map.
const notableMost = 6

// askedNow returns the requests in progress, by host.
func askedNow(all []powerlog.Request) map[string]powerlog.Request {
	out := map[string]powerlog.Request{}
	for _, a := range all {
		if a.Until.IsZero() {
			out[a.Host] = a
		}
	}
	return out
}

// notable lists the hosts that need a row, starting with those changing state. Hosts that
// are off are omitted, because they are either meant to be off or already reported as a
// problem.
func notable(list []hosts.Host, asked map[string]powerlog.Request, now time.Time) []summary.Row {
	var out []summary.Row
	ranks := map[string]int{}
	for _, h := range list {
		a, changing := asked[h.Spec.Name]
		look, rank, what := judge(h)
		since := h.Entry.Since
		if changing {
			look, rank, since = summary.Busy, 0, a.At
			what = string(a.Want) + " requested by " + a.By
		}
		if what == "" {
			continue
		}
		r := summary.Row{Key: "host/" + h.Spec.Name, Target: h.Spec.Target(), Sign: look, Why: whyOf(h)}
		r.Cells = []string{h.Spec.Name, what, strings.TrimSpace(h.Spec.Site + " " + h.Spec.Rack), screen.Since(since, now)}
		ranks[r.Key] = rank
		out = append(out, r)
	}
	slices.SortStableFunc(out, func(a, b summary.Row) int { return cmp.Compare(ranks[a.Key], ranks[b.Key]) })
	return out[:min(len(out), notableMost)]
}

// judge returns the most important thing to report about a host, or "" if there is none.
func judge(h hosts.Host) (look summary.Sign, rank int, what string) {
	switch {
	case h.Status.Kind == hosts.Unreadable:
		return summary.Warn, 2, h.Status.Word
	case h.Status.Kind == hosts.Silent:
		return summary.Unknown, 3, h.Status.Word
	case h.Status.Health == bmcstate.Critical:
		return summary.Bad, 1, "health critical"
	case h.Status.Health != "":
		return summary.Warn, 1, "health " + string(h.Status.Health)
	case h.Status.Kind == hosts.Turning:
		return summary.Busy, 0, h.Status.Word
	}
	return summary.Good, 0, ""
}

// whyOf returns a host's read error, or else its faults.
func whyOf(h hosts.Host) string {
	switch {
	case h.Entry.Err != nil:
		return strings.Join(strings.Fields(h.Entry.Err.Error()), " ")
	case h.Facts != nil:
		return strings.Join(h.Facts.Faults, ", ")
	}
	return ""
}
