// Package containerrules finds the problems of engines and containers.
package containerrules

import (
	"cmp"
	"fmt"
	"strings"
	"sync"
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/bound"
	"ringside/backends/base/exits"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Problems returns the problems of all engines and containers, worst first.
func Problems(f *fleet.Fleet, s *watch.State, now time.Time) []problem.Problem {
	return new(Memo).Problems(f, s, now)
}

// Memo remembers which containers may have a problem, so that an unchanged engine costs next
// to nothing. The zero value is ready for use.
type Memo struct {
	engines sync.Map // of suspects, by the engine's name
}

type suspects struct {
	among *docker.Facts
	list  []*docker.Container
}

func (m *Memo) FindUnsteady(facts *docker.Facts) []*docker.Container {
	if known, ok := m.engines.Load(facts.Engine); ok && known.(suspects).among == facts {
		return known.(suspects).list
	}

	found := suspects{among: facts}
	for _, c := range facts.Containers {
		if !runsSteadily(c) {
			found.list = append(found.list, c)
		}
	}
	m.engines.Store(facts.Engine, found)
	return found.list
}

// runsSteadily reports whether no rule can apply to c, at any time.
func runsSteadily(c *docker.Container) bool {
	neverFailed := c.Restarts == 0 && !c.OOM
	return c.State == docker.Running && c.Health != docker.Unhealthy && neverFailed
}

// Problems is like Docker.
func (m *Memo) Problems(f *fleet.Fleet, s *watch.State, now time.Time) []problem.Problem {
	var out []problem.Problem
	for _, e := range f.Engines {
		facts, entry := docker.Latest(s, e.Name)
		if !entry.Heard {
			continue // not polled yet
		}
		out = engine(out, e, entry, facts, now)
		if facts == nil {
			continue
		}
		for _, c := range m.FindUnsteady(facts) {
			if p, bad := ProblemOf(c, now); bad {
				out = append(out, p)
			}
		}
	}
	problem.Sort(out)
	return out
}

func engine(out []problem.Problem, e fleet.Engine, entry watch.Entry, facts *docker.Facts, now time.Time) []problem.Problem {
	about := func(what string) problem.Problem {
		return problem.Problem{ID: "docker/" + what + "/" + e.Name, System: "docker", Subject: e.Target()}
	}
	age, ok := entry.Age(now)
	switch {
	case entry.Err != nil:
		p := about("unreachable")
		p.Severity, p.Text, p.Why, p.Since = problem.Critical, "no answer", entry.Err.Error(), entry.Since
		p.Advise("Ringside keeps retrying; run %s to test the connection", advice.Command("check"))
		if bound.Of(entry.Err) != nil {
			p.Text = "invalid responses"
		} else if e.LacksLogin() {
			p.Text = "its host has no SSH login in the inventory"
		}
		if facts != nil {
			p.Text += fmt.Sprintf("; data for its %d containers is stale", len(facts.Containers))
		}
		out = append(out, p)
	case ok && age > watch.StaleAfter:
		p := about("stale")
		p.Severity, p.Text, p.Since = problem.Warning, "no updates from the engine", entry.At
		p.Why = "the last update is older than " + human.Span(watch.StaleAfter) + ", but there was no error"
		p.Do = "press r to refresh"
		out = append(out, p)
	}
	if facts != nil && facts.Insecure != "" {
		p := about("insecure")
		p.Severity, p.Text, p.Why = problem.Warning, "connection is not verified", facts.Insecure
		p.Do = "set tls: {ca, cert, key} for the engine, or use ssh"
		out = append(out, p)
	}
	return out
}

// Thresholds for reporting a container's restarts and exits.
const (
	loopWindow  = 10 * time.Minute // a shorter uptime still triggers a warning
	endedWindow = 24 * time.Hour   // how long an unexpected exit is reported
)

// rule detects one kind of container problem. Rules are ordered by importance, and only the
// first match is reported.
type rule struct {
	name     string
	severity problem.Severity
	holds    func(*docker.Container, time.Time) bool
	text     func(*docker.Container) string
	why, do  string
	since    func(*docker.Container) time.Time
}

var rules = []rule{
	{"dead", problem.Critical,
		func(c *docker.Container, _ time.Time) bool { return c.State == docker.Dead },
		func(*docker.Container) string { return "dead: the engine could not remove it" },
		"state dead", "remove it; if that fails, check the engine's log", finished},
	{"loop", problem.Critical,
		(*docker.Container).IsInCrashLoop,
		func(c *docker.Container) string {
			if c.State == docker.Running {
				return fmt.Sprintf("crash loop: %d restarts, up now", c.Restarts)
			}
			if c.ExitCode == 0 && c.Started.After(c.Finished) { // inspected while it was up, and a start clears the code
				return fmt.Sprintf("crash loop: %d restarts", c.Restarts)
			}
			return fmt.Sprintf("crash loop: %d restarts, exit %s", c.Restarts, exit(c))
		},
		"it exits soon after every start", "check its log; stop it to break the loop", unknown},
	{"unhealthy", problem.Critical,
		func(c *docker.Container, _ time.Time) bool {
			return c.State == docker.Running && c.Health == docker.Unhealthy
		},
		func(*docker.Container) string { return "unhealthy" },
		"its health check is failing", "open it to see the check's output; read its log, or restart it", unknown},
	{"oom", problem.Critical,
		func(c *docker.Container, now time.Time) bool {
			return c.OOM && c.State != docker.Running && recent(c.Finished, now)
		},
		func(c *docker.Container) string { return "OOM-killed" + limit(c) },
		"it ran out of memory", "raise its memory limit, then start it", finished},
	{"restarting", problem.Warning,
		func(c *docker.Container, _ time.Time) bool { return c.State == docker.Restarting && !c.Recycles() },
		func(c *docker.Container) string { return "restarting after exit " + exit(c) },
		"state restarting", "check its log to see why it exited", finished},
	{"restarts", problem.Warning,
		func(c *docker.Container, now time.Time) bool {
			return c.Failures() >= exits.InLoop && upFor(c, now, loopWindow)
		},
		func(c *docker.Container) string {
			return fmt.Sprintf("restarted %d times", c.Restarts)
		},
		"it restarted recently", "check its log to see why it exited", started},
	{"oom", problem.Warning,
		func(c *docker.Container, now time.Time) bool {
			return c.OOM && c.State == docker.Running && recent(c.Started, now)
		},
		func(c *docker.Container) string { return "was OOM-killed" + limit(c) + "; up again" },
		"one of its processes ran out of memory", "raise its memory limit", started},
	{"exited", problem.Warning, cannotStart,
		func(c *docker.Container) string { return "cannot start: " + findStartCause(c.StartError) },
		"", "fix the cause, then start it; if it is not needed, remove it", finished},
	{"exited", problem.Warning, ended,
		func(c *docker.Container) string { return "exited with code " + exit(c) },
		"it has not been restarted", "check its log, then start it", finished},
}

func ProblemOf(c *docker.Container, now time.Time) (problem.Problem, bool) {
	if runsSteadily(c) {
		return problem.Problem{}, false // fast path for the common case
	}
	for _, r := range rules {
		if r.holds(c, now) {
			p := problem.Problem{ID: "docker/" + r.name + "/" + c.ID, Severity: r.severity, System: "docker",
				Subject: c.Target(), Text: r.text(c), Why: r.why, Do: r.do, Since: r.since(c), LacksMemory: c.OOM && (r.name == "oom" || r.name == "loop")}
			p.MayBeJob = c.State == docker.Exited && sharing.MayBeJob(c)
			if r.why == "" {
				p.Why = c.StartError
			}
			if r.name == "loop" && c.OOM {
				p.Why = "it was OOM-killed" + limit(c)
				p.Text = fmt.Sprintf("crash loop: out of memory, %d restarts", c.Restarts)
				p.Do = "raise its memory limit"
			}
			return p, true
		}
	}
	return problem.Problem{}, false
}

func cannotStart(c *docker.Container, _ time.Time) bool {
	isDown := c.State == docker.Exited || c.State == docker.Created
	return isDown && c.StartError != "" && c.IsKeptUp() && !IsManaged(c)
}

// findStartCause returns the end of an engine's error, which names each layer that it has passed first.
func findStartCause(message string) string {
	parts := strings.Split(strings.TrimSuffix(message, ": unknown"), ": ")
	return strings.Join(parts[max(0, len(parts)-2):], ": ")
}

// ended reports whether a container that should be running has exited on its own. Exits
// caused by a signal are ignored, because "docker stop" causes them without changing the
// restart policy.
func ended(c *docker.Container, now time.Time) bool {
	stopped := c.ExitCode == 130 || c.ExitCode == 137 || c.ExitCode == 143
	failed := c.State == docker.Exited && c.Known && c.ExitCode != 0 && !stopped
	restarts := c.Policy != "no" && c.Policy != ""

	// Whoever ran a one-off container has seen it fail, and a service reports its own parts.
	seenElsewhere := strings.EqualFold(c.Labels["com.docker.compose.oneoff"], "true") || c.TTY || c.Labels[fleet.LabelService] != ""
	matters := restarts || (fleet.IsProduction(c.Environment) && !seenElsewhere)
	return failed && matters && recent(c.Finished, now)
}

// upFor reports whether c is running and started less than limit ago.
func upFor(c *docker.Container, now time.Time, limit time.Duration) bool {
	return c.State == docker.Running && !c.Started.IsZero() && now.Sub(c.Started) < limit
}

func recent(t, now time.Time) bool { return !t.IsZero() && now.Sub(t) < endedWindow }

func finished(c *docker.Container) time.Time { return c.Finished }

func started(c *docker.Container) time.Time { return c.Started }

func unknown(*docker.Container) (t time.Time) { return t }

func exit(c *docker.Container) string {
	if !c.Known {
		return "unknown"
	}
	return fmt.Sprint(c.ExitCode)
}

func limit(c *docker.Container) string {
	if c.MemLimit <= 0 {
		return ""
	}
	return fmt.Sprintf(" (limit now %d MiB)", c.MemLimit>>20)
}

// StillDead returns the problem of a container that died too long ago to be reported as new. It is
// for a problem that is open: that ends when the container is started or removed.
func StillDead(s *watch.State, t fleet.Target) (problem.Problem, bool) {
	facts, _ := docker.Latest(s, t.Scope)
	if facts != nil {
		for _, c := range facts.Containers {
			if c.ID == t.ID && c.State == docker.Exited {
				return ProblemOf(c, c.Finished)
			}
		}
	}
	return problem.Problem{}, false
}

// IsManaged reports whether Ringside itself starts and stops c. Its service or sandbox reports on it.
func IsManaged(c *docker.Container) bool {
	_, isKept := c.Replaced()
	return isKept || c.IsScratch() || cmp.Or(c.Labels[fleet.LabelService], c.Labels[docker.LabelSandbox]) != ""
}
