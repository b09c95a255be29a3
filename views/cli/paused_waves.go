package cli

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/backends/fleet/advice"
)

// isPausedAtHost reports whether a maintenance waits for a host's repair. It is stored as failed.
func isPausedAtHost(rec actions.RunRecord) bool {
	return rec.Status == actions.Failed && !rec.Back && len(rec.Steps) > 0 && recordsPause(rec.Steps[0])
}

// pausedAtHostError has a line for each way to go on.
func pausedAtHostError(rec actions.RunRecord) error {
	return Exitf(ExitFailed, "run %s %s\nto return its hosts to service in their current state: %s", rec.ID,
		strings.ReplaceAll(rec.Steps[0].Why(), ". To ", "\nto "), advice.Command("runs rollback", rec.ID))
}

// trimForTable leaves a paused maintenance only the errors of its hosts. Its last lines say the rest.
func (w *Output) trimForTable(rec actions.RunRecord) actions.RunRecord {
	if w.flags.Output != "table" || !isPausedAtHost(rec) {
		return rec
	}

	rec.Steps = slices.Clone(rec.Steps[1:])
	for i, s := range rec.Steps {
		if s.Status == actions.NotStarted {
			rec.Steps[i].Error = ""
		}
	}
	return rec
}

// recordsPause reports whether a step has failed only to say how a run can go on from its wave.
func recordsPause(s actions.StepRecord) bool {
	isInWave := s.Target == actions.Turns && len(s.Notes[unreverted.NoteWavesAhead]) > 0
	return isInWave && s.Status == actions.Failed && len(s.Advice) > 0
}
