package screen

import (
	"slices"
	"strings"

	tea "charm.land/bubbletea/v2"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/actions/running/verdict"
	"ringside/actions/store/timeline"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// NextStep is a problem's cure or, where Ringside has none, the next thing to look at.
type NextStep struct {
	Does string  // a word or two
	Msg  tea.Msg // what the console is asked for
}

// Looks is what a NextStep does that only shows the subject.
const Looks = "look"

// cures are the actions on a problem's own subject.
var cures = map[problem.Symptom]struct{ does, action string }{
	problem.ContainerDead:      {"remove", "container.remove"},
	problem.ContainerUnhealthy: {"restart", "container.restart"},
	problem.ContainerExited:    {"start", "container.start"},
	problem.SyncLag:            {"sync", "sync.run"},
}

// NextStep returns what one key does about a problem.
func (all Systems) NextStep(f *fleet.Fleet, p problem.Problem) NextStep {
	if p.Suspect != nil {
		return all.NextStep(f, *p.Suspect)
	}
	if evidence, isFirst := all.evidenceFor(f, p); isFirst {
		return evidence
	}
	if _, state := brokenUnit(p); unitCures[state] != "" {
		return NextStep{unitCures[state], Act{Action: "units." + unitCures[state], Targets: Concerned(f, p)}}
	}
	if a := p.Advice; a != nil && (!IsForOneKey(a) || changesFixedRings(f, a)) {
		return NextStep{Looks, all.Inspect(p)}
	}
	if view := findLogView(f, p.Advice); view != nil {
		return NextStep{"logs", view}
	}
	if a := p.Advice; a != nil && (a.Action != "" || a.Needs == nil) {
		does := a.Command[strings.LastIndex(a.Command, " ")+1:]
		if a.Action == "" {
			return NextStep{does, Command(a.Argv())}
		}
		switch a.Action {
		case "rings.drain":
			does = "lower its weight"
		case "rings.add":
			does = "deliver the rings"
		}
		return NextStep{does, ActOn(a)}
	}

	if cure, has := cures[p.ID.Parse().Symptom]; has && !p.MayBeJob && !p.IsOfIdleRelease {
		return NextStep{cure.does, Act{Action: cure.action, Targets: []fleet.Target{p.Subject}}}
	}

	lacksChange := p.ID.Has(problem.ChangeFailed, problem.ChangeBehind)
	cluster, disk := p.ID.FailedDisk()
	switch dark := HostsNamed(f, poweredOff(p)); {
	case dark != nil:
		return NextStep{"power on", Act{Action: "power.on", Targets: dark}}
	case p.ID.Has(problem.RebootDue):
		return NextStep{"reboot in waves", Act{Action: "hosts.maintain", Targets: Concerned(f, p), Args: actions.Args{}}}
	case lacksChange && p.Affects != nil:
		return NextStep{"apply", Command{"apply", p.Subject.Name, fleet.Fold(p.Affects)}}
	case disk != "":
		device := p.Subject
		device.Kind, device.Scope, device.Name, device.ID = fleet.KindDevice, cluster, p.Subject.Name+"/"+disk, ""
		return NextStep{"replace", Act{Action: "swift.replace", Targets: []fleet.Target{device}}}
	case p.LacksMemory:
		return NextStep{"raise limit", Act{Action: "container.limits", Targets: []fleet.Target{p.Subject}}}
	case p.Subject.Kind == fleet.KindContainer:
		return NextStep{"logs", Logs{p.Subject}}
	}
	return NextStep{Looks, all.Inspect(p)}
}

// findLogView returns the message that opens the log which some advice would print, or nil.
func findLogView(f *fleet.Fleet, a *actions.Advice) any {
	if a == nil || len(a.Words) != 1 || len(a.Argv()) != len(strings.Fields(a.Command))+1 { // with a flag, the command opens it
		return nil
	}
	scope, name, _ := strings.Cut(a.Words[0], "/")
	switch a.Command {
	case "services logs":
		if s, isKnown := f.Service(a.Words[0]); isKnown {
			return Logs{s.Target()}
		}
	case "containers logs":
		return Logs{{Kind: fleet.KindContainer, Scope: scope, Name: name}}
	case "units logs":
		return Logs{{Kind: fleet.KindUnit, Scope: scope, Name: name}}
	}
	return nil
}

// evidenceFor returns what to look at, for a problem whose cure depends on an unknown cause.
func (all Systems) evidenceFor(f *fleet.Fleet, p problem.Problem) (NextStep, bool) {
	id := membersOf(p)[0].ID
	switch path, state := id.Mount(); {
	case state.LacksRoom():
		measure := []string{"du", "-xah", "-d", "4", path}
		if state == problem.MountLacksInodes {
			measure = append(measure, "--inodes")
		}
		command := advice.Advice{Command: "hosts run", Targets: Concerned(f, p)}.Argv()
		return NextStep{"what fills it", Command(append(command, "--", shellquote.Join(measure...)+" | sort -rh | head -n 20"))}, true
	case id.Has(problem.HostMarker), // the marker may be right, and the configuration wrong
		id.Has(problem.ImageRejected), // its advice would bring the bad image back
		id.Has(problem.OnlyCopyKept),  // its advice deletes data that must be fetched first
		id.Has(problem.TeamRestored),  // its advice is for other bastions
		id.Parse().System == problem.BMC && p.Advice != nil && p.Advice.Command == "check":
		return NextStep{Looks, all.Inspect(p)}, true
	}
	return NextStep{}, false
}

// EvidenceOf returns the step to the log of what has failed in a run: the saved one, or else the container's
// own. Its Msg is nil if there is neither.
func EvidenceOf(r *actions.RunRecord) NextStep {
	if container, isUnread := verdict.FindUnreadLog(r); isUnread {
		return NextStep{"its log", Logs{container}}
	}
	if verdict.HasLog(r) {
		return NextStep{"whole log", Go{Screen: "runs", Subject: r.ID, Open: "logs"}}
	}
	return NextStep{}
}

// IsForOneKey is false for advice that a person must type: a Swift node that is silent may come back.
func IsForOneKey(a *actions.Advice) bool { return a.Action != "rings.remove" }

// changesFixedRings reports whether advice could only end in a refusal.
func changesFixedRings(f *fleet.Fleet, a *actions.Advice) bool {
	if !strings.HasPrefix(a.Action, "rings.") || len(a.Targets) == 0 {
		return false
	}
	return slices.ContainsFunc(f.Clusters, func(c fleet.Cluster) bool { return c.FixedRings && c.Name == a.Targets[0].Scope })
}

// Inspect returns the request that shows more about a problem.
func (all Systems) Inspect(p problem.Problem) tea.Msg {
	if p.Subject.Kind == fleet.KindRun {
		return Go{Screen: "runs", Subject: p.Subject.ID, Open: "detail"}
	}
	if page := all.Locate(p.Subject); page.Screen != "" {
		if p.Subject.Kind == fleet.KindHost && p.ID.Has(problem.HardwareFault) {
			page.Open = "part"
		}
		return page
	}
	return Command{"check"}
}

// Concerned returns the daemons or hosts of a problem that hosts report over SSH, and nil for any other.
func Concerned(f *fleet.Fleet, p problem.Problem) []fleet.Target {
	if p.Subject.Kind != problem.KindHosts {
		return nil
	}
	if a := p.Advice; a != nil && len(a.Targets) > 0 && a.Targets[0].Kind == fleet.KindUnit {
		return a.Targets
	}

	var names []string
	for _, host := range timeline.Unfold(p.Subject) {
		names = append(names, host.Name)
	}

	targets := HostsNamed(f, names)
	if unit, _ := brokenUnit(p); unit != "" {
		for i, host := range targets {
			targets[i].Kind, targets[i].Scope, targets[i].Name = fleet.KindUnit, host.Name, unit
		}
	}
	return targets
}

var unitCures = map[problem.UnitState]string{problem.UnitFailed: "start", problem.UnitFrozen: "restart"}

// brokenUnit returns the daemon that a problem is about, and its state, or "".
func brokenUnit(p problem.Problem) (string, problem.UnitState) {
	switch unit, state := membersOf(p)[0].ID.Unit(); state {
	case problem.UnitFailed, problem.UnitFrozen, problem.UnitJobFailed:
		return unit, state
	}
	return "", ""
}

func membersOf(p problem.Problem) []problem.Problem {
	if len(p.Members) == 0 {
		return []problem.Problem{p}
	}
	return p.Members
}

// poweredOff names the hosts that a problem reports as off.
func poweredOff(p problem.Problem) (names []string) {
	if !p.ID.Has(problem.HostOff) {
		return p.DarkHosts
	}
	for _, member := range membersOf(p) {
		names = append(names, member.Subject.Name)
	}
	return names
}

// HostsNamed returns those of the hosts that are in the fleet.
func HostsNamed(f *fleet.Fleet, names []string) (hosts []fleet.Target) {
	if len(names) == 0 {
		return nil
	}

	wanted := map[string]bool{}
	for _, name := range names {
		wanted[name] = true
	}
	for i := range f.Hosts {
		if wanted[f.Hosts[i].Name] {
			hosts = append(hosts, f.Hosts[i].Target())
		}
	}
	return hosts
}
