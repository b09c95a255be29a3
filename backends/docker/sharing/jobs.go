package sharing

import (
	"slices"
	"strings"

	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// IsDeclaredJob reports whether a container was made to do one thing: by a release, or by "compose run".
func IsDeclaredJob(c *docker.Container) bool {
	return c.IsOneOff() || c.Labels[fleet.LabelRoleKind] == string(fleet.Job)
}

// LabelAttempt is on the containers that each change in place needs new ones of. Its value is the run of the
// release and a number, as in "1mbwk27ykajvd-2".
const LabelAttempt = "ringside.attempt"

// ReleaseOfJob returns the run of the release in place that has created a job. It is "" for any other container.
func ReleaseOfJob(c *docker.Container) string {
	if c.Labels[fleet.LabelRoleKind] != string(fleet.Job) {
		return ""
	}
	run, _, _ := strings.Cut(c.Labels[LabelAttempt], "-")
	return run
}

// IsJobOfOtherRelease reports whether the project of a job in place runs another release now, as after a rollback.
func IsJobOfOtherRelease(job *docker.Container, all []*docker.Container) bool {
	run := ReleaseOfJob(job)
	return run != "" && slices.ContainsFunc(all, func(c *docker.Container) bool {
		isItsWeb := c.Project == job.Project && c.Labels[fleet.LabelColour] != ""
		return isItsWeb && c.State == docker.Running && c.Labels[fleet.LabelRun] != run
	})
}

// MayBeJob reports whether nothing shows that a container is meant to keep running. Its exit code
// shows nothing, since a job can be killed too.
func MayBeJob(c *docker.Container) bool {
	isKeptUp := c.Policy == "always" || c.Policy == "unless-stopped"
	isOfRelease := c.Labels[fleet.LabelColour] != "" || c.Labels[fleet.LabelRoleColour] != ""
	isMeantToRun := isKeptUp || isOfRelease || RunsServer(c)
	return IsDeclaredJob(c) || !isMeantToRun
}

// HasCompleted reports whether starting a container may repeat work that has succeeded.
func HasCompleted(c *docker.Container) bool {
	return c.State == docker.Exited && c.ExitCode == 0 && MayBeJob(c)
}

// longestJob tells an undeclared job from a server without a restart policy that somebody has stopped.
const longestJob = 10 * time.Minute

// IsJob reports whether a container is a declared job, or has behaved like one: nothing keeps it up, and
// it has succeeded soon after its start.
func IsJob(c *docker.Container) bool {
	hasCompletedSoon := c.Known && HasCompleted(c) && c.Finished.Sub(c.Started) < longestJob
	return IsDeclaredJob(c) || hasCompletedSoon
}

// IsFinishedTask reports whether c has ended by itself, and nothing in its project depends on it. A server
// without a restart policy can exit with 0 too. But a task ends before any stop of the project can have begun,
// and the others outlive it by more than it has run.
func IsFinishedTask(c *docker.Container, project []*docker.Container, now time.Time) bool {
	if !c.Known || !HasCompleted(c) || len(c.Ports) > 0 {
		return false
	}

	var lastAlive time.Time
	var longestStop time.Duration
	for _, other := range project {
		if _, depends := Dependency(other, c); depends {
			return false
		}

		longestStop += max(other.Grace, defaultGrace)
		if other.State == docker.Running {
			lastAlive = now
		} else if other.Finished.After(lastAlive) {
			lastAlive = other.Finished
		}
	}
	return lastAlive.Sub(c.Finished) > longestStop+c.Finished.Sub(c.Started)
}

// defaultGrace is how long Docker waits before it kills a container.
const defaultGrace = 10 * time.Second
