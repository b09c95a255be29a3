package containers

import (
	"fmt"
	"slices"
	"strings"
	"time"

	tea "charm.land/bubbletea/v2"

	"ringside/actions/problem"
	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// AnswerFor says how a container is.
func AnswerFor(t *kit.Theme, snap *screen.Snapshot, c *docker.Container) screen.Answer {
	engine, _ := snap.Fleet.Engine(c.Engine)
	src := readSource(snap.State, engine)
	isKept := deployed.StandingsOf(snap.Services...).IsKept(c)
	return newItem(c, &src, state{isKept: isKept}).answer(t, snap)
}

func (it *item) answer(t *kit.Theme, snap *screen.Snapshot) screen.Answer {
	a := snap.AnswerFor(it.target())
	if err := it.src.entry.Err; err != nil {
		a.Say(summary.Unknown, "Its engine does not answer, so this may be outdated.", fleet.Reason(err))
	}
	if a.Points == nil {
		a.Say(signFor(it.c, it.trouble), it.describeState())
	}
	if first := &a.Points[0]; first.Sign == summary.Bad || first.Sign == summary.Warn {
		if suspect := (screen.Systems{}).Suspect(snap, it.target()); suspect.Msg != nil {
			first.Next = suspect
		}
	}

	a.AddVitals(t, it.listVitals(snap.Now)...)
	if it.shownName != "" {
		a.AddFact(screen.RealName, it.c.Name)
	}
	a.AddFact("Serves", human.Few(sharing.SitesOf(it.c), 4))
	a.AddFact("Needed by", it.src.nameDependents(snap.Fleet, it.c))
	return a
}

// dependents is who needs one container, according to one reading of its engine.
type dependents struct {
	facts *docker.Facts
	of    *docker.Container
	names string
}

// nameDependents remembers its last answer, which takes a pass over the whole engine.
func (s *source) nameDependents(f *fleet.Fleet, c *docker.Container) string {
	if s.facts == nil {
		return ""
	}

	if s.dependents.facts != s.facts || s.dependents.of != c {
		var names []string
		d := sharing.Of(s.facts).DependentsOf(c)
		for _, other := range slices.Concat(d.Declared, d.Callers, d.Routed) {
			names = append(names, f.NameParts(other.Name))
		}
		s.dependents = dependents{s.facts, c, human.Few(names, 4)}
	}
	return s.dependents.names
}

// describeState is for a container without a problem.
func (it *item) describeState() string {
	c := it.c
	name, isKept := c.Replaced()
	switch {
	case isKept && !alive(c.State):
		return "It is kept, so that " + name + " can be rolled back."
	case it.isKept && !sharing.MayBeJob(c):
		return "It is stopped, because its release is not live."
	case failed(c):
		return fmt.Sprintf("It exited with code %d.", c.ExitCode)
	case c.Known && sharing.HasCompleted(c):
		return "It has completed. Starting it runs its command again."
	case c.State == docker.Exited, c.State == docker.Created:
		return "It is not running."
	case c.State != docker.Running:
		return "It is " + string(c.State) + "."
	case c.Health == docker.Unhealthy:
		return "It fails its health check."
	case c.Health == docker.Starting:
		return "It has not passed its health check yet."
	case c.Health == docker.Healthy:
		return "It runs, and passes its health check."
	}
	return "It runs, and has no health check."
}

func (it *item) listVitals(now time.Time) []string {
	c := it.c
	vitals := []string{imageName(c)}
	if _, isUp := uptime(c, now); isUp {
		vitals = append(vitals, "up "+screen.Minutes(c.Started, now))
	} else if !c.Finished.IsZero() {
		vitals = append(vitals, fmt.Sprintf("exit %d, %s ago", c.ExitCode, screen.Minutes(c.Finished, now)))
	}
	if c.Restarts > 0 {
		vitals = append(vitals, human.Count(c.Restarts, "restart"))
	}

	if st := it.src.stat(c.ID); st != nil && alive(c.State) {
		memory := "memory " + size(st.Memory)
		if c.MemLimit > 0 {
			memory += " of " + size(c.MemLimit)
		}
		vitals = append(vitals, memory)
	}
	return append(vitals, portList(c.Ports))
}

// preview gives at least half of its rows to the log.
func preview(s *Screen, it *item, w, h int) lists.Preview {
	if _, isOnContainer := s.list().Current(); !isOnContainer {
		return lists.Preview{Title: "logs of the group", Lines: s.list().lastLines(w, h)}
	}

	lines := it.answer(s.look.Theme, &s.snap).Lines(s.look, s.now(), w, max(2, h/2))
	return lists.Preview{Title: it.title(), Note: it.src.spec.Name, Lines: append(lines, s.list().lastLines(w, h-len(lines))...)}
}

// overview is the first tab: the answer, a failing check's output, and the end of the log.
func (d *detail) overview() []string {
	const leastLog = 4
	t, w := d.s.look.Theme, d.w-2
	s := d.sheet()
	a := d.item.answer(t, &d.s.snap)
	for _, p := range d.s.snap.Problems {
		if advisesThisPage := p.ID == problem.ContainerUnhealthy.Of(d.item.c.ID); advisesThisPage {
			a.Points[0].Why = slices.DeleteFunc(a.Points[0].Why, func(why string) bool { return why == p.Do })
		}
	}
	s.Lines = a.Lines(d.s.look, d.s.now(), w, 0)

	if f := d.shown(); f != nil && len(f.HealthLog) > 0 {
		if last := f.HealthLog[len(f.HealthLog)-1]; last.ExitCode != 0 {
			s.Head("Health check  " + words(f.HealthTest))
			s.probe(last)
		}
	}

	s.Head("Last lines")
	used := len(kit.Wrap(strings.Join(s.Lines, "\n"), w))
	return append(s.Lines, d.s.list().lastLines(w, max(leastLog, d.h-3-used))...)
}

// takeNextStep goes by the container whose answer is shown, whatever is marked.
func (s *Screen) takeNextStep() tea.Cmd {
	it, ok := s.list().Current()
	if d, isOpen := s.top().(*detail); isOpen {
		it = d.item
	} else if !ok {
		return screen.Error(nothing)
	}
	return it.answer(s.look.Theme, &s.snap).TakeNextStep()
}
