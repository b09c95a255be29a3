package containerrules

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"ringside/actions/problem"
	"ringside/backends/base/crashloop"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Thresholds for reporting a container's restarts and exits.
const (
	loopWindow  = 10 * time.Minute // a shorter uptime still triggers a warning
	endedWindow = 24 * time.Hour   // how long an unexpected exit is reported
)

// ProblemOf returns a container's most important problem.
func ProblemOf(c *docker.Container, now time.Time) (_ problem.Problem, found bool) {
	if runsSteadily(c) {
		return problem.Problem{}, false
	}

	p, found := findCriticalProblem(c, now)
	p.Severity = problem.Critical
	if !found {
		p, found = findWarning(c, now)
		p.Severity = problem.Warning
	}
	if !found {
		return problem.Problem{}, false
	}

	p.System = "docker"
	p.Subject = c.Target()
	if p.IsCrashLoop() {
		p.Advice = advice.Command("containers logs", c.Target().String())
	}
	p.MayBeJob = c.State == docker.Exited && sharing.MayBeJob(c)
	return p, true
}

func findCriticalProblem(c *docker.Container, now time.Time) (p problem.Problem, found bool) {
	switch {
	case c.State == docker.Dead:
		p = problem.Problem{
			ID:    problem.ContainerDead.Of(c.ID),
			Text:  "dead: the engine could not remove it",
			Why:   "state dead",
			Do:    "remove it; if that fails, check the engine's log",
			Since: c.Finished,
		}
	case c.IsInCrashLoop(now):
		p = describeCrashLoop(c)
	case c.State == docker.Running && c.Health == docker.Unhealthy:
		p = problem.Problem{
			ID:   problem.ContainerUnhealthy.Of(c.ID),
			Text: "unhealthy",
			Why:  "its health check is failing",
			Do:   "open it to see the check's output; read its log, or restart it",
		}
	case c.OOM && c.State != docker.Running && isRecent(c.Finished, now):
		p = problem.Problem{
			ID:          problem.ContainerOOM.Of(c.ID),
			Text:        "OOM-killed" + describeMemoryLimit(c),
			Why:         "it ran out of memory",
			Do:          "raise its memory limit, then start it",
			Since:       c.Finished,
			LacksMemory: true,
		}
	}
	return p, p.ID != ""
}

func describeCrashLoop(c *docker.Container) problem.Problem {
	p := problem.Problem{
		ID:          problem.CrashLoop.Of(c.ID),
		Text:        fmt.Sprintf("crash loop: %d restarts", c.Restarts),
		Why:         "it exits soon after every start",
		Do:          "check its log; stop it to break the loop",
		LacksMemory: c.OOM,
	}

	wasInspectedWhileUp := c.ExitCode == 0 && c.Started.After(c.Finished) // a start clears the code
	switch {
	case c.OOM:
		p.Text = fmt.Sprintf("crash loop: out of memory, %d restarts", c.Restarts)
		p.Why = "it was OOM-killed" + describeMemoryLimit(c)
		p.Do = "raise its memory limit"
	case c.State == docker.Running:
		p.Text += ", up now"
		p.Do = "check its log to see why it exited; this ends if it stays up"
	case !wasInspectedWhileUp:
		p.Text += ", exit " + describeExitCode(c)
	}
	return p
}

func findWarning(c *docker.Container, now time.Time) (p problem.Problem, found bool) {
	switch {
	case c.State == docker.Restarting && !c.Recycles():
		p = problem.Problem{
			ID:    problem.ContainerRestarting.Of(c.ID),
			Text:  "restarting after exit " + describeExitCode(c),
			Why:   "state restarting",
			Do:    "check its log to see why it exited",
			Since: c.Finished,
		}
	case c.Failures() >= crashloop.InLoop && isUpForLessThan(c, now, loopWindow):
		p = problem.Problem{
			ID:    problem.ContainerRestarted.Of(c.ID),
			Text:  fmt.Sprintf("restarted %d times", c.Restarts),
			Why:   "it restarted recently",
			Do:    "check its log to see why it exited",
			Since: c.Started,
		}
	case c.OOM && c.State == docker.Running && isRecent(c.Started, now):
		p = problem.Problem{
			ID:          problem.ContainerOOM.Of(c.ID),
			Text:        "was OOM-killed" + describeMemoryLimit(c) + "; up again",
			Why:         "one of its processes ran out of memory",
			Do:          "raise its memory limit",
			Since:       c.Started,
			LacksMemory: true,
		}
	case cannotStart(c):
		p = problem.Problem{
			ID:    problem.ContainerExited.Of(c.ID),
			Text:  "cannot start: " + findStartCause(c.StartError),
			Why:   c.StartError,
			Do:    "fix the cause, then start it; if it is not needed, remove it",
			Since: c.Finished,
		}
	case hasExitedByItself(c, now):
		p = problem.Problem{
			ID:           problem.ContainerExited.Of(c.ID),
			Text:         "exited with code " + describeExitCode(c),
			Why:          "it has not been restarted",
			Do:           "check its log, then start it",
			Since:        c.Finished,
			IsFalseStart: isFalseStart(c),
		}
	}
	return p, p.ID != ""
}

func isFalseStart(c *docker.Container) bool {
	const atOnce = 10 * time.Second
	isUnsupervised := c.Project == "" && (c.Policy == "no" || c.Policy == "")
	return isUnsupervised && c.Finished.Sub(c.Created) < atOnce
}

// isRolledBackJob reports a job in place whose release is gone. Its deploy has reported how it ended.
func isRolledBackJob(c *docker.Container, engine *docker.Facts) bool {
	return c.State == docker.Exited && sharing.IsJobOfOtherRelease(c, engine.Containers)
}

func cannotStart(c *docker.Container) bool {
	isDown := c.State == docker.Exited || c.State == docker.Created
	hasFailedToStart := isDown && c.StartError != ""
	return hasFailedToStart && c.IsKeptUp() && !IsManaged(c)
}

// findStartCause returns the end of an engine's error, which names each layer that it has passed first.
func findStartCause(message string) string {
	parts := strings.Split(strings.TrimSuffix(message, ": unknown"), ": ")
	return strings.Join(parts[max(0, len(parts)-2):], ": ")
}

// hasExitedByItself reports whether a container that should be running has exited on its own. Exits
// caused by a signal are ignored, because "docker stop" causes them without changing the
// restart policy.
func hasExitedByItself(c *docker.Container, now time.Time) bool {
	stopped := c.ExitCode == 130 || c.ExitCode == 137 || c.ExitCode == 143
	isErrorCode := c.ExitCode != 0 && !stopped
	failed := c.State == docker.Exited && c.Known && isErrorCode
	restarts := c.Policy != "no" && c.Policy != ""
	if c.IsKeptUp() && IsManaged(c) {
		return false // the engine would have restarted it, so it was stopped; its service reports it if it should run
	}

	// Whoever ran a one-off container has seen it fail, and a service reports its own parts.
	seenElsewhere := strings.EqualFold(c.Labels["com.docker.compose.oneoff"], "true") || c.TTY || c.Labels[fleet.LabelService] != ""
	matters := restarts || (fleet.IsProduction(c.Environment) && !seenElsewhere)
	return failed && matters && isRecent(c.Finished, now)
}

// isUpForLessThan reports whether c is running and started less than limit ago.
func isUpForLessThan(c *docker.Container, now time.Time, limit time.Duration) bool {
	return c.State == docker.Running && !c.Started.IsZero() && now.Sub(c.Started) < limit
}

func isRecent(t, now time.Time) bool { return !t.IsZero() && now.Sub(t) < endedWindow }

func describeExitCode(c *docker.Container) string {
	if !c.Known {
		return "unknown"
	}
	return fmt.Sprint(c.ExitCode)
}

func describeMemoryLimit(c *docker.Container) string {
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
			if c.ID == t.ID && c.State == docker.Exited && !isFalseStart(c) && !isRolledBackJob(c, facts) {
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
