package services

import (
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/releases"
	"ringside/views/screen/summary"
)

// atHome shows one line per service: the live colour, the idle colour, errors and requests.
var atHome = screen.HomePane{
	Pane: summary.Pane{Good: 4,
		Columns: []kit.Column{{Min: 1, Want: 1}, {Min: 6, Want: 10}, {Min: 16, Want: 30}, {Min: 20, Want: 44, Flex: true, Clauses: true}, {Min: 16, Want: 18, Right: true}}},
	Looking: proxies,
	Read: func(s screen.Snapshot) summary.Content {
		if len(s.Services) == 0 {
			return summary.Content{None: true}
		}
		c := summary.Content{Census: summary.Census{Source: "service", All: len(s.Services), Counted: human.Count(len(s.Services), "service")}}
		of := &glimpse{s, releases.Going(s.Runs), releases.Gates(s.Runs), s.States()}
		for i := range s.Services {
			svc := &s.Services[i]
			c.Rows = append(c.Rows, of.row(svc))
			if slices.ContainsFunc(svc.Proxies, func(p deployed.ProxyState) bool { return p.At.IsZero() }) {
				c.Census.Unread++
				continue
			}
			for _, p := range svc.Proxies {
				c.Census.Oldest = max(c.Census.Oldest, s.Now.Sub(p.At))
			}
		}
		changed := 0
		for _, r := range of.going {
			if r.Alive {
				changed++
			}
		}
		if changed > 0 {
			c.Notes = summary.Says(fmt.Sprintf("%d changing", changed))
		}
		return c
	},
}

// glimpse is a snapshot plus per-service information from its runs.
type glimpse struct {
	screen.Snapshot
	going  map[string]*actions.RunRecord // by service key
	gates  releases.Results
	states screen.States
}

// row summarises a service in one line.
func (s *glimpse) row(svc *deployed.Service) summary.Row {
	t := svc.Target()
	r := summary.Row{Key: t.Key(), Target: t}
	seen := svc.LiveWhereRead()
	if svc.InFirstDeploy && s.states.SignOf(t) != summary.Bad {
		r.Sign, r.Cells = summary.Busy, []string{svc.Name, "first deploy", "running", ""}
		if run := s.going[t.Key()]; run != nil {
			r.Cells[2] = releases.InShort(run, s.Now)
		}
		return r
	}
	if seen == "" && s.states[t.Key()] != nil && servicerules.AwaitsFirstDeploy(svc) {
		r.Sign, r.Cells = summary.Warn, []string{svc.Name, "no release", s.states[t.Key()].Text, ""}
		return r
	}
	if seen == "" {
		r.Sign, r.Cells = summary.Bad, []string{svc.Name, "unclear", svc.Why, ""}
		for _, p := range svc.Proxies {
			if p.At.IsZero() && p.Err == nil {
				r.Sign, r.Cells[1] = summary.Unknown, "not read yet"
			}
		}
		return r
	}
	live := svc.Colour(seen)
	up, why := live.Up()
	known := true
	for _, p := range live.Engines {
		known = known && p.Known && p.Err == nil
	}
	rates := "? err  ? rps"
	if svc.Headless() {
		rates = ""
	} else if live.Rate.Known {
		rates = fmt.Sprintf("%s err  %s rps", rate(live.Rate.Errors), rate(live.Rate.Requests))
	}
	rel, _ := live.Release()
	r.Cells = []string{svc.Name, strings.TrimSpace(string(seen)+" "+rel.Name()) + " live", s.other(svc, seen.Other()), rates}
	r.Drawn = summary.Drawn{At: 1, Text: func(t *kit.Theme, _ int) string {
		return ink(t, seen).Paint(string(seen)) + strings.TrimPrefix(r.Cells[1], string(seen))
	}}
	switch worst := s.states[t.Key()]; {
	case worst != nil && (worst.IsFailingSite() || worst.ID.Has(problem.UsersGetErrors, problem.PartDown)):
		r.Sign, r.Cells[2] = screen.SignOf(*worst), worst.Text
	case svc.Live == "": // a proxy is silent
		r.Sign, r.Cells[2] = summary.Unknown, svc.Why
	case !known:
		r.Sign = summary.Unknown
	case !up:
		r.Sign, r.Cells[2] = summary.Bad, why
	case !svc.Settled():
		r.Sign, r.Cells[2] = summary.Warn, "a proxy restart would switch colours"
	}
	if run := s.going[t.Key()]; run != nil {
		if r.Cells[2] = releases.InShort(run, s.Now); r.Sign != summary.Bad {
			r.Sign = summary.Warn
			if run.Alive {
				r.Sign = summary.Busy
			}
		}
	}
	return r
}

// other describes the idle colour: "green 1.9.2 ready".
func (s *glimpse) other(svc *deployed.Service, c fleet.Colour) string {
	if svc.InPlace {
		return "in place"
	}

	other := svc.Colour(c)
	rel, _ := other.Release()
	name := strings.TrimSpace(string(other.Colour) + " " + rel.Name())
	for _, p := range other.Engines {
		if !p.Known || p.Err != nil {
			return name + " unknown"
		}
	}
	switch ready, _ := svc.Ready(other.Colour); {
	case other.Empty():
		return name + " empty"
	case hasFailedToStart(other, s.Runs):
		return name + " " + didNotStart
	case other.Failed != "":
		return name + " " + other.Failed.State()
	case !ready && !isAtRest(svc, other):
		return name + " not ready"
	}
	if h, ok := releases.Held(other, s.Holds, s.Now); ok && !h.Until.IsZero() {
		return name + " kept " + kit.Age(h.Until.Sub(s.Now)) + " for rollback"
	}
	if isAtRest(svc, other) {
		return name + " stopped"
	}
	if g := s.gates.Of(svc.Name, rel).String(); g != "" {
		return name + " ready, " + g
	}
	return name + " ready"
}

// rate formats a per-second rate, with one decimal for small values.
func rate(n float64) string {
	if n > 0 && n < 9.95 {
		return fmt.Sprintf("%.1f", n)
	}
	return fmt.Sprintf("%.0f", n)
}

// proxies lists the proxies of all services. They are read in more detail while the home
// screen shows them.
func proxies(f *fleet.Fleet) map[string][]string {
	out := map[string][]string{}
	for _, svc := range f.Services {
		for _, t := range svc.Traffic {
			out[traffic.SourceOf(svc.Name, t.Name)] = []string{svc.Name}
		}
	}
	return out
}

// withGraphs adds a graph of each service's requests, for large screens.
func withGraphs(g screen.HomePane) screen.HomePane {
	read := g.Read
	g.Read = func(s screen.Snapshot) summary.Content {
		c := read(s)
		for _, svc := range s.Services[:min(len(s.Services), graphsMost)] {
			if hour := readLastHour(&s, &svc); hour.hasTraffic() {
				c.Graphs = append(c.Graphs, summary.Graph{Title: svc.Name, Draw: func(t *kit.Theme, w, h int) []string {
					return hour.draw(t, w, h-graphFrame)
				}})
			}
		}
		return c
	}
	g.Small = newSmallPane(g.Read)
	return g
}

// graphsMost is the maximum number of services with a graph on the home screen.
const graphsMost = 8
