package containers

import (
	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
)

// RunsAgain is the ID of the note that a plan repeats a task.
const RunsAgain = "task/again"

// noteRepeatedTask gives no warning, since scripts start such containers on purpose.
func noteRepeatedTask(c *docker.Container, _ params) []actions.Finding {
	if !sharing.HasCompleted(c) {
		return nil
	}

	note := actions.NewFinding(RunsAgain, actions.Note, "", "it has completed with exit code 0; this runs its command again")
	note.Leads = true
	return []actions.Finding{note}
}
