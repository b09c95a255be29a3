package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/peers"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
)

// fate is what a plan does to one object, all its steps taken together.
type fate int

// From the gravest down. An object with several effects has the first that applies.
const (
	erased fate = iota
	deleted
	overwritten
	replaced
	restarted
	interrupted
	stopped
	frozen
	signalled
	reloaded
	started
	putBack
	rebalanced
	commanded
	unremarkable
)

// lasts reports whether an outage may remain when the run is over.
func (f fate) lasts() bool {
	return slices.Contains([]fate{erased, deleted, stopped, frozen, signalled}, f)
}

// predicates has each fate's words for one object, and for several.
var predicates = [unremarkable][2]string{
	erased:      {"is erased and replaced", "are erased and replaced"},
	deleted:     {"is deleted", "are deleted"},
	overwritten: {"has its data replaced", "have their data replaced"},
	replaced:    {"is down while it is replaced", "are down while they are replaced"},
	restarted:   {"is down while it restarts", "are down while they restart"},
	interrupted: {"is down meanwhile, and then starts again", "are down meanwhile, and then start again"},
	stopped:     {"goes down, and stays down", "go down, and stay down"},
	frozen:      {"is frozen, and does not answer", "are frozen, and do not answer"},
	signalled:   {"gets a signal, and may stop", "get a signal, and may stop"},
	reloaded:    {"is reloaded", "are reloaded"},
	started:     {"starts", "start"},
	putBack:     {"gets users again", "get users again"},
	rebalanced:  {"moves data between its disks", "move data between their disks"},
	commanded:   {"runs a command, and Ringside cannot predict its effects", "run a command, and Ringside cannot predict its effects"},
}

func fateOf(e actions.Effect) fate {
	switch {
	case e.Verb == actions.Uses, e.Manner == actions.WhileIdle, e.Manner == actions.FromPools:
		return unremarkable
	case e.Manner == actions.ByReplacement && e.Target.Kind == fleet.KindContainer:
		return replaced
	case e.Manner == actions.ByReplacement:
		return erased
	case e.Verb == actions.Destroys, e.Manner == actions.ByRemoval:
		return deleted
	case e.Manner == actions.ByOverwrite:
		return overwritten
	case e.Manner == actions.ByRebalance:
		return rebalanced
	case e.Detail == peers.Reload{}:
		return reloaded
	case e.Manner == actions.ByRestart, e.Verb == actions.TakesDown && e.Awaited:
		return restarted
	case e.Manner == actions.ByPause:
		return frozen
	case e.Manner == actions.BySignal:
		return signalled
	case e.Verb == actions.TakesDown:
		return stopped
	case e.Verb == actions.Starts:
		return started
	case e.Verb == actions.PutsBack:
		return putBack
	case e.Verb == actions.RunsCommand:
		return commanded
	}
	return unremarkable
}

// object is something that a plan affects.
type object struct {
	fleet.Target
	fate fate

	// turn is shared by the objects that are down together, and back before the next ones go. It
	// is "" if the plan does not wait for the object.
	turn string
}

// Turn, as the Detail of an effect, names the objects that are down together, where those are only a part
// of an all-or-nothing group.
type Turn string

func findObjects(p *actions.Plan, steps []actions.Step) (objects []*object) {
	byName := map[string]*object{}
	for _, s := range steps {
		for _, e := range s.Effects {
			next := fateOf(e)
			if next == unremarkable {
				continue
			}

			name := e.Target.Kind + " " + e.Target.String()
			o := byName[name]
			if o == nil {
				o = &object{Target: e.Target, fate: next}
				byName[name] = o
				objects = append(objects, o)
			}

			if o.fate == stopped && next == started {
				next = interrupted
			}
			o.fate = min(o.fate, next)
			if e.Verb == actions.TakesDown && e.Awaited {
				o.turn = fmt.Sprint("wave ", s.Stage)
			} else if e.Verb == actions.TakesDown && p.Parallel <= 1 {
				turn, _ := e.Detail.(Turn)
				o.turn = cmp.Or(string(turn), s.Together)
			}
		}
	}
	return objects
}

// describeEffects has a sentence for each fate of each kind of object, the outages first.
func describeEffects(p *actions.Plan, steps []actions.Step) (lines []string) {
	var groups [][]*object
	for _, o := range findObjects(p, steps) {
		i := slices.IndexFunc(groups, func(g []*object) bool { return g[0].fate == o.fate && g[0].Kind == o.Kind })
		if i < 0 {
			groups = append(groups, []*object{o})
		} else {
			groups[i] = append(groups[i], o)
		}
	}
	slices.SortStableFunc(groups, func(a, b []*object) int { return int(a[0].fate - b[0].fate) })

	var others []string
	for _, group := range groups {
		fate := group[0].fate
		text := nameGroup(group) + " " + predicates[fate][min(1, len(group)-1)]
		if isOutage := replaced <= fate && fate <= stopped; !isOutage {
			others = append(others, text+".")
			continue
		}

		if fate != stopped {
			text += describePace(p, group)
		}
		lines = append(lines, text+".")
		if roles := describeRoles(p.Fleet, group); roles != "" && !slices.Contains(lines, roles) {
			lines = append(lines, roles)
		}
	}

	if others != nil {
		lines = append(lines, strings.Join(others, " "))
	}
	return lines
}

// nameGroup returns "Host web1" or "3 hosts (web[1-3])". It leaves long lists to the outline.
func nameGroup(group []*object) string {
	const room = 32
	kind := cmp.Or(group[0].Kind, "target")
	if len(group) == 1 {
		return strings.ToUpper(kind[:1]) + kind[1:] + " " + group[0].String()
	}

	var names []string
	scopes := map[string]bool{}
	for _, o := range group {
		names = append(names, o.Name)
		scopes[o.Scope] = true
	}
	slices.Sort(names)

	text := human.Count(len(group), strings.TrimSuffix(kind, "s"))
	if folded := fleet.Fold(slices.Compact(names)); len(folded) <= room {
		text += " (" + folded + ")"
	}
	if kind == fleet.KindUnit {
		text += " on " + human.Count(len(scopes), "host")
	}
	return text
}

// countTogether returns how many of the objects may be down at one time.
func countTogether(objects []*object) int {
	unawaited, most := 0, 0
	perTurn := map[string]int{}
	for _, o := range objects {
		if o.turn == "" || o.fate == stopped {
			unawaited++
			continue
		}
		perTurn[o.turn]++
		most = max(most, perTurn[o.turn])
	}
	return unawaited + most
}

func describePace(p *actions.Plan, group []*object) string {
	switch together := countTogether(group); {
	case len(group) == 1, p.Pace != "":
		return ""
	case together == 1:
		return ", one at a time"
	case together < len(group):
		return fmt.Sprintf(", at most %d at a time", together)
	case group[0].turn == "" && p.Waves && len(p.EffectsByWave()) > 1:
		return ". Waves do not wait until they are back, so all may be down at once"
	case group[0].turn == "" && p.Parallel < len(group):
		return ", possibly all at once"
	}
	return ", all at once"
}

// describeRoles says how much of each role is affected at one time, for hosts and their units.
func describeRoles(f *fleet.Fleet, group []*object) string {
	byHost := map[string]*object{}
	for _, o := range group {
		switch o.Kind {
		case fleet.KindHost:
			byHost[o.Name] = o
		case fleet.KindUnit:
			byHost[o.Scope] = o
		}
	}
	if f == nil || len(byHost) == 0 {
		return ""
	}

	type role struct{ name, environment string } // staging cannot stand in for production
	var roles []role
	size, affected := map[role]int{}, map[role][]*object{}
	for _, h := range f.Hosts {
		r := role{h.Role, h.Environment}
		size[r]++
		if o := byHost[h.Name]; o != nil && h.Role != "" {
			if affected[r] == nil {
				roles = append(roles, r)
			}
			affected[r] = append(affected[r], o)
		}
	}

	var whole, partial []string
	for _, r := range roles {
		name := r.name
		if slices.ContainsFunc(roles, func(other role) bool { return other.environment != r.environment }) {
			name = strings.TrimSpace(r.environment + " " + name)
		}

		switch together := countTogether(affected[r]); {
		case size[r] == 1:
			whole = append(whole, "the only "+name+" host")
		case together == size[r]:
			whole = append(whole, fmt.Sprintf("ALL %d %s hosts", together, name))
		default:
			partial = append(partial, fmt.Sprintf("%d of %d %s hosts", together, size[r], name))
		}
	}

	switch {
	case roles == nil:
		return ""
	case len(byHost) == 1:
		return "That affects " + append(whole, partial...)[0] + "."
	}
	return "Affected at one time: " + human.Few(append(whole, partial...), 4) + "."
}
