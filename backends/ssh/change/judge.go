package change

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
)

// Fresh is how long a preview remains valid.
const Fresh = 15 * time.Minute

// State is the status of a change on one host.
type State string

// States. Only a Ready host can be part of a plan.
const (
	Ready      State = "ready"
	Current    State = "up to date"
	Owing      State = "restart owed"
	Held       State = "on hold"
	Refused    State = "refused"
	Failed     State = "failed"
	Unknown    State = "unknown" // the preview failed
	Previewing State = "previewing"
	Applying   State = "applying"
	Due        State = "not previewed"
)

// States lists the states in display order.
var States = []State{Ready, Current, Owing, Held, Refused, Failed, Unknown, Applying, Previewing, Due}

// Holds describes the holds on hosts and units. Keys are "HOST" or "HOST/UNIT", and values
// look like "on hold until 09:00 (disk swap)".
type Holds map[string]string

// Units returns the host's units that are on hold.
func (h Holds) Units(host string, units []fleet.Unit) (held []fleet.Unit, names []string) {
	for _, u := range h.WithUnlisted(host, units) {
		if h[host+"/"+u.Name] != "" {
			held, names = append(held, u), append(names, u.Name)
		}
	}
	return held, names
}

// WithUnlisted returns a host's listed units, and the other services that are on hold there.
func (h Holds) WithUnlisted(host string, listed []fleet.Unit) []fleet.Unit {
	var others []fleet.Unit
	for key := range h {
		name, here := strings.CutPrefix(key, host+"/")
		if here && !slices.ContainsFunc(listed, func(u fleet.Unit) bool { return u.Name == name }) {
			others = append(others, fleet.Unit{Name: name, Systemd: name})
		}
	}
	slices.SortStableFunc(others, func(a, b fleet.Unit) int { return cmp.Compare(a.Name, b.Name) })
	return slices.Concat(listed, others)
}

// Free returns those of the given units that are not on hold on the host.
func (h Holds) Free(host string, units []string) []string {
	return slices.DeleteFunc(slices.Clone(units), func(unit string) bool { return h[host]+h[host+"/"+unit] != "" })
}

// Situation holds the inputs to a verdict, other than the records.
type Situation struct {
	Holds Holds
	Alive map[string]bool // IDs of the runs in progress
	Now   time.Time

	Partial   bool // a dry run that stopped at a failed task counts as a preview
	Unchanged bool // a host is Ready although its preview shows nothing
}

// Group is a set of hosts with the same verdict.
type Group struct {
	Hosts    []string `json:"hosts"`
	State    State    `json:"state"`
	Says     string   `json:"says"`
	Warnings []string `json:"warnings"`
	Effects  []Effect `json:"effects"`

	onlyUnitsHeld bool // they are Held, but have all of the change that their units' holds allow
}

// IsLeftOut reports whether the hosts lack the change, and a run would not bring it to them.
func (g Group) IsLeftOut() bool {
	return !g.onlyUnitsHeld && !slices.Contains([]State{Ready, Current, Owing}, g.State)
}

// Text returns the group's line in a summary.
func (g Group) Text() string { return strings.Join(append([]string{g.Says}, g.Warnings...), "; ") }

// Valid reports whether the host's preview is still valid.
func (b *Store) Valid(f *Facts, host string, s Situation) bool {
	p := f.Records[host].Preview
	_, held := s.Holds.Units(host, b.Units[host])
	return p != nil && p.Key == f.Key() && s.Now.Sub(p.At) < Fresh && slices.Equal(p.Held, held)
}

// Judge evaluates the change for the given hosts and groups identical verdicts.
func (b *Store) Judge(f *Facts, hosts []fleet.Host, s Situation) (out []Group) {
	at := map[string]int{}
	for _, h := range hosts {
		g := b.judge(f, h.Name, s)
		general := g
		general.Effects = withoutOwnNames(g.Effects, h)

		key := fmt.Sprintf("%#v", general)
		if i, known := at[key]; !known {
			at[key], out = len(out), append(out, g)
		} else if !reflect.DeepEqual(out[i].Effects, g.Effects) {
			out[i].Effects = general.Effects
		}
		out[at[key]].Hosts = append(out[at[key]].Hosts, h.Name)
	}
	slices.SortStableFunc(out, func(a, b Group) int {
		return cmp.Or(slices.Index(States, a.State)-slices.Index(States, b.State), len(b.Hosts)-len(a.Hosts))
	})
	return out
}

var nameOrAddress = lazyregexp.New(`\w[\w.-]*`)

// withoutOwnNames replaces a host's name and addresses in diffs, so that those of several hosts fold.
func withoutOwnNames(effects []Effect, h fleet.Host) []Effect {
	names := aliases(h)
	replace := func(word string) string {
		switch {
		case word == h.Name:
			return "{name}"
		case slices.Contains(names, word):
			return "{address}"
		}
		return word
	}

	effects = slices.Clone(effects)
	for i, e := range effects {
		effects[i].Diff = slices.Clone(e.Diff)
		for j, line := range e.Diff {
			if slices.ContainsFunc(names, func(name string) bool { return strings.Contains(line, name) }) {
				effects[i].Diff[j] = nameOrAddress.ReplaceAllStringFunc(line, replace)
			}
		}
	}
	return effects
}

// Count returns the number of hosts in each state. It is much cheaper than Judge.
func (b *Store) Count(f *Facts, s Situation) map[State]int {
	out := map[State]int{}
	for _, h := range b.Hosts {
		out[b.judge(f, h.Name, s).State]++
	}
	return out
}

func (b *Store) judge(f *Facts, host string, s Situation) Group {
	r := f.Records[host]
	p, valid := r.Preview, b.Valid(f, host, s)
	g := Group{Warnings: []string{}, Effects: []Effect{}}
	switch {
	case f.Busy[host]:
		g.State, g.Says = Previewing, "previewing"
	case r.Open && s.Alive[r.Run]:
		g.State, g.Says = Applying, "applying"
	case s.Holds[host] != "":
		g.State, g.Says = Held, s.Holds[host]
	case len(r.Started) > 0:
		g.State, g.Says = Failed, r.Trouble(s)
	case valid && p.Hold != "":
		g.State, g.Says = Held, p.Hold
	case valid && p.Unmarked && p.Refused == NoMarker:
		g.Effects = append(g.Effects, p.Effects...)
		g.State, g.Says = Refused, cmp.Or(p.Error, human.Count(len(p.Effects), "change"))+"; no marker, so it cannot be applied yet (the marker is the file that identifies a host)"
	case valid && p.Refused != "":
		if g.State, g.Says = Refused, p.Refused; !p.Tried {
			g.Says += ", nothing was sent"
		}
	case valid && p.Partial && s.Partial:
		whole := *p
		whole.Effects = append(slices.Clip(p.Effects), Effect{Kind: Command, Name: "the rest of the playbook"})
		g = b.foresee(host, &whole, s.Holds)
		g.Warnings = append(g.Warnings, "the dry run stopped: "+p.Error)
	case valid && p.Partial:
		g.State, g.Says = Unknown, p.Error
		g.Warnings = append(g.Warnings, "if that task fails only in a dry run, apply with --partial")
	case valid && p.Error != "":
		g.State, g.Says = Unknown, p.Error
	case valid && len(p.Effects) > 0:
		g = b.foresee(host, p, s.Holds)
	case valid && s.Unchanged:
		whole := *p
		whole.Effects = []Effect{{Kind: Other, Name: b.Change.Entry(), Blind: true}}
		g = b.foresee(host, &whole, s.Holds)
	case r.Trouble(s) != "":
		g.State, g.Says = Failed, r.Trouble(s)
	case len(r.Owed) > 0:
		if g.State, g.Says = Owing, Owes(r.Owed); len(s.Holds.Free(host, r.Owed)) == 0 {
			g.Says += "; " + s.Holds[host+"/"+r.Owed[0]]
		}
	case r.Applied == f.Revision && !r.hasRun(f.Options):
		g.State, g.Says = Due, "applied only with "+human.Few(r.listSelections(), 3)
		if r.hasRun(Options{}) {
			g.Says = "not previewed with these tags"
		}
	case r.Applied == f.Revision && r.Values != nil:
		g.State, g.Says = Current, "up to date, with "+describeValues(r.Values)
	case r.Applied == f.Revision:
		g.State, g.Says = Current, "up to date"
	case p != nil && p.Refused+p.Error != "":
		g.State, g.Says = Due, "the preview is out of date; its result was: "+p.Refused+p.Error
	case p != nil:
		g.State, g.Says = Due, "the preview is out of date"
	default:
		g.State, g.Says = Due, "not previewed yet"
	}
	if valid && p.Ran != nil {
		g.Says += "; the preview actually ran " + human.Few(p.Ran, 10) + " (check_mode: false)"
	}
	if unsent := f.Files.UnsentData; unsent != nil && valid && p.Refused == "" {
		g.Warnings = append(g.Warnings, "not sent, because Git ignores them: "+human.Few(unsent, 3)+"; list them under include or exclude")
	}
	mayMend := r.Lost != "" && g.State == Ready // the plan names the loss
	if r.Trouble(s) != "" && g.State != Failed && g.State != Previewing && !mayMend {
		g.Warnings = append(g.Warnings, "the last run did not succeed here")
	}
	return g
}

// Owes describes pending restarts.
func Owes(units []string) string {
	return "needs a restart: the old configuration of " + strings.Join(units, " and ") + " is still in use"
}

// Trouble describes what went wrong in the last run on the host, or returns "".
func (r Record) Trouble(s Situation) string {
	switch {
	case len(r.Started) > 0:
		return "the change started " + strings.Join(r.Started, " and ") + " despite a hold"
	case r.Open && s.Alive[r.Run]:
		return ""
	case r.Open:
		return "run " + r.Run + " did not finish here; resume it"
	case r.Failed != "":
		return "failed: " + r.Failed
	case r.Lost != "":
		return "failed: " + r.Lost
	case r.OldBoot != "":
		return "still needs a reboot, which a failed run skipped"
	case len(r.Down) > 0:
		return strings.Join(r.Down, " and ") + " did not come back after the rollback"
	}
	return ""
}

// foresee evaluates a preview that predicts changes.
func (b *Store) foresee(host string, p *Preview, holds Holds) Group {
	g := Group{State: Ready, Warnings: []string{}, Effects: slices.Clone(p.Effects)}
	var spared []string
	for _, e := range p.Effects {
		if hold := b.heldElsewhere(e, holds); hold != "" {
			g.State, g.Says = Held, "skipped: it would change "+e.Label()+", which is "+hold
			return g
		}
	}
	if p.Unread != nil {
		g.Warnings = append(g.Warnings, "the facts of "+human.Few(p.Unread, 3)+" could not be read; templates that use them may produce wrong files")
	}
	for _, u := range holds.WithUnlisted(host, b.Units[host]) {
		has := func(kinds ...Kind) bool {
			return slices.ContainsFunc(p.Effects, func(e Effect) bool { return e.On(u, kinds...) })
		}
		switch hold, stopped := holds[host+"/"+u.Name], p.Units[u.Name] == survey.Stopped; {
		case hold != "" && has(Start, Restart, Stop) && b.Change.Puppet == "": // only Puppet can skip a unit on hold
			g.State, g.Says = Held, "skipped: it would "+string(p.Effects[slices.IndexFunc(p.Effects, func(e Effect) bool { return e.On(u, Start, Restart, Stop) })].Kind)+" "+u.Name+", which is "+hold
			g.Warnings, g.Effects = []string{}, p.Effects
			return g
		case hold != "":
			g.Effects = slices.DeleteFunc(g.Effects, func(e Effect) bool { return e.On(u, Start, Restart, Stop) })
			spared = append(spared, u.Name+map[bool]string{true: " stays stopped: ", false: " is not changed: "}[stopped]+hold)
		case slices.ContainsFunc(p.Effects, func(e Effect) bool { return e.New && e.On(u, Start, Restart) }): // nobody has stopped it
		case stopped && has(Start, Restart):
			g.Warnings = append(g.Warnings, "starts "+u.Name+", which is stopped and not on hold")
		case !stopped && !has(Restart, Stop) && has(File):
			g.Warnings = append(g.Warnings, u.Name+" is not restarted, so it keeps the old configuration")
		case b.Change.Puppet == "" && startsEarly(u, p.Effects): // Puppet's report does not include the order
			g.Warnings = append(g.Warnings, u.Name+" is restarted before its files change, so it keeps the old configuration")
		}
	}
	for _, e := range g.Effects {
		name := strings.TrimSuffix(e.Name, ".service")
		isListed := slices.ContainsFunc(b.Units[host], func(u fleet.Unit) bool { return u.Is(name) })
		if e.Reload && !isListed && p.Units[name] == survey.Stopped {
			spared = append(spared, "its reload starts "+name+", which is stopped")
		}
	}

	commands, blind := 0, 0
	for _, e := range g.Effects {
		if e.Kind == Command {
			commands++
		} else if e.Blind {
			blind++
		}
	}
	if asking := labels(g.Effects, func(e Effect) bool { return e.MayAsk }); asking != nil {
		g.Warnings = append(g.Warnings, "the run fails at "+human.Few(asking, 3)+" if its condition holds, because nobody can answer it")
	}
	if commands > 0 {
		g.Warnings = append(g.Warnings, "runs "+human.Count(commands, "command")+" that cannot be previewed")
	}
	if g.Says = human.Count(len(g.Effects), "change"); len(g.Effects) == 0 {
		g.State, g.Says = Held, "nothing else to change"
		g.onlyUnitsHeld = true
	}
	if unseen := human.Count(blind, "task") + " that a dry run cannot see"; blind > 0 && blind == len(g.Effects) {
		g.Says = unseen
	} else if blind > 0 {
		g.Says = human.Count(len(g.Effects)-blind, "change") + ", and " + unseen
	}
	if added := labels(g.Effects, func(e Effect) bool { return e.New }); added != nil {
		g.Says += "; adds " + human.Few(added, 3) + ", which a dry run cannot start"
	}
	g.Says = strings.Join(append([]string{g.Says}, spared...), "; ")
	return g
}

// heldElsewhere returns the hold that a delegated effect would break, or "".
func (b *Store) heldElsewhere(e Effect, holds Holds) string {
	if e.Host == "" {
		return ""
	}
	held, _ := holds.Units(e.Host, b.Units[e.Host])
	for _, u := range held {
		if (Effect{Kind: e.Kind, Name: e.Name}).On(u, Start, Restart, Stop) {
			return holds[e.Host+"/"+u.Name]
		}
	}
	return holds[e.Host]
}

// startsEarly reports whether one of a unit's files changes after the unit's last start.
func startsEarly(u fleet.Unit, effects []Effect) bool {
	written := false
	for _, e := range slices.Backward(effects) {
		if e.On(u, Start, Restart, Stop) {
			return written && e.Kind != Stop
		}
		written = written || e.On(u, File)
	}
	return false
}

// Verified reports whether the same files have been fully applied, in the same way, to at least
// one host in a verification environment, and no host there has problems.
func Verified(f *Facts, others []*Facts) bool {
	return slices.ContainsFunc(others, func(o *Facts) bool {
		if fleet.CareOf(o.Change.Environment) != fleet.Verification {
			return false
		}
		applied := false
		for _, r := range o.Records {
			if r.Trouble(Situation{}) != "" || len(r.Owed) > 0 {
				return false
			}
			applied = applied || r.hasSameAs(f, o.Change)
		}
		return applied
	})
}

// hasSameAs reports whether the change own has applied the files of f, with the arguments of f.
func (r Record) hasSameAs(f *Facts, own fleet.Change) bool {
	return r.Applied == f.Revision && cmp.Or(r.With, Behaviour(own)) == Behaviour(f.Change) && r.hasRun(f.Options)
}

// CompareWithTest names the values of -e that differ from those of the most similar test in a verification
// environment.
func CompareWithTest(f *Facts, others []*Facts) (differences []string) {
	for _, o := range others {
		for _, host := range slices.Sorted(maps.Keys(o.Records)) {
			r := o.Records[host]
			if fleet.CareOf(o.Change.Environment) != fleet.Verification || !r.hasSameAs(f, o.Change) {
				continue
			}

			found := compareValues(f.Options.Values, r.Values)
			if found == nil {
				return nil
			}
			if differences == nil || len(found) < len(differences) {
				differences = found
			}
		}
	}
	return differences
}

// DescribeOwing names a host in a verification environment that has the same files, but owes a restart.
// Another apply would not mend that. It returns "" if there is none.
func DescribeOwing(f *Facts, others []*Facts) string {
	for _, o := range others {
		for _, host := range slices.Sorted(maps.Keys(o.Records)) {
			r := o.Records[host]
			if fleet.CareOf(o.Change.Environment) == fleet.Verification && r.hasSameAs(f, o.Change) && len(r.Owed) > 0 {
				return host + " " + Owes(r.Owed)
			}
		}
	}
	return ""
}
