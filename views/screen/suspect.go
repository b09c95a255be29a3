package screen

import (
	"cmp"
	"slices"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/monitoring/causes"
	"ringside/actions/problem"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/kit"
)

// Suspect returns the step from the log of a target to the suspected cause of its trouble. Its Msg
// is nil if there is no suspect.
func (all Systems) Suspect(s *Snapshot, t fleet.Target) NextStep {
	if needed := causes.FindTroubledDependency(s.Picture(), t, s.Now); needed.Container != nil {
		targets := []fleet.Target{needed.Target()}
		switch needed.State {
		case docker.Exited, docker.Created:
			return NextStep{"start " + needed.Name, Act{Action: "container.start", Targets: targets}}
		case docker.Paused:
			return NextStep{"resume " + needed.Name, Act{Action: "container.unpause", Targets: targets}}
		}
		return NextStep{"log of " + needed.Name, Logs(targets)}
	}

	for _, p := range s.problemsAround(t) {
		next := all.NextStep(s.Fleet, p)
		if _, showsLogs := next.Msg.(Logs); showsLogs || next.Does == Looks {
			continue
		}

		if act, isAction := next.Msg.(Act); isAction && len(act.Targets) == 1 && act.Targets[0].Key() != t.Key() {
			next.Does += " " + act.Targets[0].Name
		} else if isFullDisk(p) {
			next.Does = "full disk"
		}
		return next
	}
	return NextStep{}
}

func isFullDisk(p problem.Problem) bool {
	_, state := membersOf(p)[0].ID.Mount()
	return state.LacksRoom()
}

// problemsAround returns the causes of a target's problems, then the full disks of its host, and
// then its own problems.
func (s *Snapshot) problemsAround(t fleet.Target) []problem.Problem {
	host := cmp.Or(t.Scope, t.Name)
	if t.Kind == fleet.KindContainer {
		engine, _ := s.Fleet.Engine(t.Scope)
		host = engine.Host
	}

	var causes, disks, own []problem.Problem
	for _, group := range s.Problems {
		for _, p := range membersOf(group) {
			isOnHost := p.Subject.Kind == problem.KindHosts && p.Subject.Name == host
			unit, _ := p.ID.Unit()
			isOfDaemon := isOnHost && unit == t.Name

			switch {
			case isOnHost && isFullDisk(p):
				disks = append(disks, p)
			case isOfDaemon, isOnHost && t.Kind == fleet.KindHost, p.Subject.Key() == t.Key():
				own = append(own, p)
				if i := slices.IndexFunc(s.Problems, func(c problem.Problem) bool { return c.ID == group.Cause }); i >= 0 {
					causes = append(causes, s.Problems[i])
				}
			}
		}
	}
	return slices.Concat(causes, disks, own)
}

// AskCommand asks for a command, and runs it on hosts as "hosts run" does.
func AskCommand(hosts []fleet.Target) tea.Cmd {
	field := kit.Field{Name: "command", Title: "$", Help: "asks first, unless the command only reads", Exact: true, History: "$"}
	run := advice.Advice{Command: "hosts run", Targets: hosts}.Argv()

	return Send(Overlay{Dialog: kit.NewForm("Run a command on "+run[len(run)-1], "", []kit.Field{field}), Answer: func(result any) tea.Msg {
		return Command(append(run, "--", result.(map[string]string)[field.Name]))
	}})
}
