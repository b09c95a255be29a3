package screen

import (
	"cmp"
	"slices"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/views/kit"
)

// Suspect returns the step from the log of a target to the suspected cause of its trouble. Its Msg
// is nil if there is no suspect.
func (all Systems) Suspect(s *Snapshot, t fleet.Target) NextStep {
	if needed := findTroubledDependency(s, t); needed != nil {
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

// findTroubledDependency returns a container that is down or unwell, and that the target needs: by
// depends_on, by naming it in its settings, or as another part of its project or service.
func findTroubledDependency(s *Snapshot, t fleet.Target) (suspect *docker.Container) {
	facts, _ := docker.Latest(s.State, t.Scope)
	if facts == nil || t.Kind != fleet.KindContainer {
		return nil
	}
	at := slices.IndexFunc(facts.Containers, func(c *docker.Container) bool { return c.ID == t.ID })
	if at < 0 {
		return nil
	}

	own := facts.Containers[at]
	service := s.findServiceOf(own)
	if service.History.Restore.Unfinished {
		return nil // nothing may start on that data
	}
	for _, part := range service.Stopped { // on any engine
		if part.Container != nil {
			return part.Container
		}
	}

	hasTrouble := !isWell(own) || slices.ContainsFunc(s.Problems, func(p problem.Problem) bool { return p.Subject.Key() == t.Key() })
	caller := sharing.Of(facts).CallerOf(own)
	for _, other := range facts.Containers {
		if other == own || isWell(other) {
			continue
		}

		when, isDeclared := sharing.Dependency(own, other)
		_, isReplaced := other.Replaced()
		isSibling := other.IsProjectMember() && other.Project == own.Project && other.Service != own.Service || isLongLivedPart(service, other)
		isServer := sharing.RunsServer(other)
		isMeantToRun := !sharing.MayBeJob(other)
		isNews := other.State != docker.Exited || s.Now.Sub(other.Finished) < time.Hour
		mayBeNeeded := hasTrouble && isMeantToRun && (isNews || sharing.KeepsData(other))
		isRelease := cmp.Or(other.Labels[fleet.LabelColour], other.Labels[fleet.LabelRoleColour]) != ""

		switch {
		case when == "service_completed_successfully", isReplaced, isRelease, sharing.IsDeclaredJob(other): // these are meant to be down
		case isDeclared && (isMeantToRun || when == "service_healthy"), isMeantToRun && caller.NameFor(other) != "":
			return other
		case isSibling && isServer, isSibling && mayBeNeeded && suspect == nil:
			suspect = other
		}
	}
	return suspect
}

// findServiceOf returns the service that has deployed a container, or an empty one.
func (s *Snapshot) findServiceOf(c *docker.Container) *deployed.Service {
	for i := range s.Services {
		if s.Services[i].Name == c.Labels[fleet.LabelService] {
			return &s.Services[i]
		}
	}
	return &deployed.Service{}
}

// isLongLivedPart goes by the service's record, since a colour's containers have no Compose labels.
func isLongLivedPart(s *deployed.Service, c *docker.Container) bool {
	role, _ := s.Role(c.Service)
	return role.Kind == fleet.LongLived && c.IsProjectMember() && c.Project == s.History.ComposeProject()
}

func isWell(c *docker.Container) bool {
	return c.State == docker.Running && c.Health != docker.Unhealthy
}

// AskCommand asks for a command, and runs it on hosts as "hosts run" does.
func AskCommand(hosts []fleet.Target) tea.Cmd {
	field := kit.Field{Name: "command", Title: "$", Help: "asks first, unless the command only reads", Exact: true, History: "$"}
	run := advice.Advice{Command: "hosts run", Targets: hosts}.Argv()

	return Send(Overlay{Dialog: kit.NewForm("Run a command on "+run[len(run)-1], "", []kit.Field{field}), Answer: func(result any) tea.Msg {
		return Command(append(run, "--", result.(map[string]string)[field.Name]))
	}})
}
