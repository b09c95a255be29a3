package containers

import (
	"cmp"
	"fmt"
	"maps"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// item is one container in the list.
type item struct {
	c    *docker.Container
	src  *source
	name string // in lower case, as is item.text
	text string // the text that plain filter words are matched against
	role string // see nameByRole
	rank uint8  // as returned by attention

	trouble trouble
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

// troubles returns the containers' problems, by engine and ID.
func troubles(problems []problem.Problem) map[string]map[string]trouble {
	out := map[string]map[string]trouble{}
	for _, p := range problems {
		if on := p.Subject; on.Kind == fleet.KindContainer {
			if out[on.Scope] == nil {
				out[on.Scope] = map[string]trouble{}
			}
			if out[on.Scope][on.ID].sign != summary.Bad {
				out[on.Scope][on.ID] = troubleOf(p)
			}
		}
	}
	return out
}

func newItem(c *docker.Container, src *source, p trouble) *item {
	text := searchText(c)
	return &item{c: c, src: src, text: text, name: text[:strings.IndexByte(text, 0)], rank: uint8(attention(c, p)), trouble: p}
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
func (l *list) read(f *fleet.Fleet, state *watch.State, problems []problem.Problem) {
	troubled := troubles(problems)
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
		p.source = readSource(state, e)
		p.dependents = was.dependents
		silenced := (was.entry.Err != nil) != (p.entry.Err != nil)
		switch {
		case p.facts != was.facts || !maps.Equal(p.troubles, troubled[e.Name]):
			p.troubles = troubled[e.Name]
			p.items = p.read()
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
func (p *part) read() []*item {
	if p.facts == nil {
		return nil
	}
	old, items := p.items, make([]*item, 0, len(p.facts.Containers))
	for _, c := range p.facts.Containers { // both are sorted by name, then ID
		if c.IsLease() {
			continue
		}
		for len(old) > 0 && old[0].c != c && cmp.Or(strings.Compare(old[0].c.Name, c.Name), strings.Compare(old[0].c.ID, c.ID)) < 0 {
			old = old[1:]
		}
		if len(old) > 0 && old[0].c == c && old[0].trouble == p.troubles[c.ID] {
			items = append(items, old[0])
		} else {
			items = append(items, newItem(c, &p.source, p.troubles[c.ID]))
		}
	}
	nameByRole(items)
	return items
}

// tally counts containers by status.
type tally [len(tallyWords)]int

var tallyWords = [...]string{"up", "unhealthy", "restarting", "failed", "paused", "exited", "stale"}

// tallyOf maps an attention rank to its index in a tally.
var tallyOf = [...]int{2, 3, 1, 3, 4, 0, 0, 5}

const (
	tallyUp     = 0
	tallyExited = 5
	tallyStale  = 6
)

func count(items []*item) (t tally) {
	for _, it := range items {
		switch {
		case it.src.entry.Err != nil:
			t[tallyStale]++
		case it.c.State == docker.Exited && !it.trouble.known: // the header counts only problems too
			t[tallyExited]++
		default:
			t[tallyOf[it.rank]]++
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
