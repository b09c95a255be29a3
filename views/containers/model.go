package containers

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// item is one container in the list.
type item struct {
	c    *docker.Container
	src  *source
	name string // its title in lower case
	text string // see searchText
	state
}

// state is what an item takes from the whole snapshot.
type state struct {
	shownName string // "" if it goes by its real name
	isKept    bool   // see deployed.Standings
	trouble   trouble
}

// trouble is what Attention reports about a container. Its state alone does not show it: a
// container in a crash loop is running most of the time.
type trouble struct {
	known, loop bool
	sign        summary.Sign
}

const looping = "crash loop"

func troubleOf(p problem.Problem) trouble {
	return trouble{known: true, loop: p.ID.Has(problem.CrashLoop), sign: screen.SignOf(p)}
}

// troubles returns the containers' problems, by engine and ID. A service reports its own parts, so a
// stopped one has the problem of its service.
func troubles(snap *screen.Snapshot) map[string]map[string]trouble {
	out := map[string]map[string]trouble{}
	add := func(on fleet.Target, p problem.Problem) {
		if out[on.Scope] == nil {
			out[on.Scope] = map[string]trouble{}
		}
		if out[on.Scope][on.ID].sign != summary.Bad {
			out[on.Scope][on.ID] = troubleOf(p)
		}
	}

	for _, p := range snap.Problems {
		switch {
		case p.Subject.Kind == fleet.KindContainer:
			add(p.Subject, p)
		case p.IsServiceFailure(), p.ID.Has(problem.RoleDown):
			for _, c := range findStoppedParts(snap.Services, p.Subject.Name) {
				add(c.Target(), p)
			}
		}
	}
	return out
}

// findStoppedParts returns the containers that a service's live release needs, and that do not run.
func findStoppedParts(services []deployed.Service, name string) []*docker.Container {
	at := slices.IndexFunc(services, func(s deployed.Service) bool { return s.Name == name })
	if at < 0 {
		return nil
	}

	parts := services[at].LiveContainers("")
	for _, part := range services[at].Stopped {
		parts = append(parts, part.Container)
	}
	return slices.DeleteFunc(parts, func(c *docker.Container) bool { return c == nil || c.State == docker.Running })
}

func newItem(c *docker.Container, src *source, st state) *item {
	it := &item{c: c, src: src, text: searchText(c) + spellOtherNames(c, st.shownName), state: st}
	it.name = strings.ToLower(it.title())
	return it
}

// target returns the container as an action target.
func (it *item) target() fleet.Target {
	return fleet.Target{Kind: fleet.KindContainer, Scope: it.src.spec.Name, ID: it.c.ID, Name: it.c.Name,
		Site: it.c.Site, Environment: it.c.Environment}
}

// part is a source and its items. It exists as long as the engine is in the fleet, so items
// can keep pointing to it when its entry and facts are replaced.
type part struct {
	source
	lists.Part[*item]
	items    []*item
	troubles map[string]trouble // by container ID
}

// read loads a new snapshot. It rebuilds and sorts items only for engines with new facts.
func (l *list) read(snap *screen.Snapshot) {
	f := snap.Fleet
	troubled := troubles(snap)
	standings := deployed.StandingsOf(snap.Services...)
	haveReleasesMoved := !maps.Equal(standings, l.standings)
	l.standings = standings

	old := map[string]*part{}
	for _, p := range l.parts {
		old[p.spec.Name] = p
	}
	l.parts = l.parts[:0]
	parts := make([]*lists.Part[*item], 0, len(f.Engines))
	recount := false
	for _, e := range f.Engines {
		p := old[e.Name]
		if p == nil {
			p = &part{}
		}
		delete(old, e.Name)
		was := p.source
		p.source = readSource(snap.State, e)
		p.dependents = was.dependents
		silenced := (was.entry.Err != nil) != (p.entry.Err != nil)
		switch {
		case p.facts != was.facts, haveReleasesMoved, !maps.Equal(p.troubles, troubled[e.Name]):
			p.troubles = troubled[e.Name]
			p.items = p.read(f, standings)
			fallthrough
		case live[l.SortedBy()] && (silenced || p.stats != was.stats):
			p.Set(p.items)
		}
		recount = recount || silenced
		l.parts, parts = append(l.parts, p), append(parts, &p.Part)
	}
	l.Merge(parts...)
	if recount {
		l.Recount()
	}
}

// read builds items from new facts, reusing those whose container is unchanged. Leases are
// left out: the Sandboxes page shows what they hold.
func (p *part) read(f *fleet.Fleet, standings deployed.Standings) []*item {
	if p.facts == nil {
		return nil
	}
	names := standings.NameContainers(f, p.facts.Containers)
	old, items := p.items, make([]*item, 0, len(p.facts.Containers))
	for _, c := range p.facts.Containers { // both are sorted by name, then ID
		if c.IsLease() {
			continue
		}
		for len(old) > 0 && old[0].c != c && cmp.Or(strings.Compare(old[0].c.Name, c.Name), strings.Compare(old[0].c.ID, c.ID)) < 0 {
			old = old[1:]
		}
		st := state{shownName: names[c.ID], isKept: standings.IsKept(c), trouble: p.troubles[c.ID]}
		if len(old) > 0 && old[0].c == c && old[0].state == st {
			items = append(items, old[0])
		} else {
			items = append(items, newItem(c, &p.source, st))
		}
	}
	return items
}

// tally counts containers by status.
type tally [len(tallyWords)]int

var tallyWords = [...]string{"up", "unhealthy", "restarting", "failed", "paused", "exited", "stale"}

// The indexes of tallyWords.
const (
	tallyUp = iota
	tallyUnhealthy
	tallyRestarting
	tallyFailed
	tallyPaused
	tallyExited
	tallyStale
)

func count(items []*item) (t tally) {
	for _, it := range items {
		switch c := it.c; {
		case it.src.entry.Err != nil:
			t[tallyStale]++
		case c.State == docker.Restarting, it.trouble.loop:
			t[tallyRestarting]++
		case c.State == docker.Running && c.Health == docker.Unhealthy:
			t[tallyUnhealthy]++
		case c.State == docker.Running:
			t[tallyUp]++
		case c.State == docker.Paused:
			t[tallyPaused]++
		case it.trouble.known: // the header counts only problems too
			t[tallyFailed]++
		default:
			t[tallyExited]++
		}
	}
	return t
}

// text returns a summary such as "3 up · 1 unhealthy".
func (t tally) text(bullet string) string {
	var parts []string
	for i, n := range t {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, tallyWords[i]))
		}
	}
	return strings.Join(parts, " "+bullet+" ")
}

// silent lists the unreachable engines and their errors.
func (l *list) silent(now time.Time) (out []string) {
	for _, p := range l.parts {
		age, stale := p.stale(now)
		if !stale {
			continue
		}
		word := "stale"
		if p.facts == nil {
			word = "unreachable for"
		}
		out = append(out, fmt.Sprintf("%s %s %s: %s", p.spec.Name, word, kit.Age(age), fleet.Reason(p.entry.Err)))
	}
	return out
}
