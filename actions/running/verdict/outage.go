package verdict

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/base/human"
)

// Keys of the notes about a live site during its deploy.
const (
	NoteOutage  = "outage"   // an Outage in each value; it outlasts a resume and a rollback
	NoteJobRuns = "job-runs" // the name of a job that has not been seen to end, and the command that stops it
)

// Outage sums up how a live release has failed during one execution of a deploy, before users were moved.
type Outage struct {
	Service string    `json:"service"`
	Session string    `json:"session"` // of the process that has seen it
	Began   time.Time `json:"began"`   // the first failure; it tells two executions apart
	Updated time.Time `json:"updated"` // several steps may have a copy, and the latest counts

	Why    string        `json:"why"`           // "GET / returned 500"
	Job    string        `json:"job,omitempty"` // one that ran meanwhile
	Lasted time.Duration `json:"lasted"`        // without the times in between when it worked
	Errors int64         `json:"errors"`        // that users have got; 0 if the proxy does not count

	IsOver bool      `json:"over,omitempty"`
	Since  time.Time `json:"since"` // when it last began to fail or, if IsOver, to work
}

func (o Outage) isSameAs(other Outage) bool {
	return o.Service == other.Service && o.Began.Equal(other.Began)
}

// AddTo returns a step's notes with the outage, in place of its earlier state.
func (o Outage) AddTo(notes actions.Notes) actions.Notes {
	var values []string
	for _, outage := range append(slices.DeleteFunc(parseOutages(notes), o.isSameAs), o) {
		text, _ := json.Marshal(outage) // it has only plain values
		values = append(values, string(text))
	}
	return notes.With(NoteOutage, values...)
}

// KeepOutages returns new notes of a step, with the outages among its earlier ones.
func KeepOutages(notes, earlier actions.Notes) actions.Notes {
	if earlier[NoteOutage] == nil {
		return notes
	}
	return notes.With(NoteOutage, earlier[NoteOutage]...)
}

func parseOutages(notes actions.Notes) (outages []Outage) {
	for _, text := range notes[NoteOutage] {
		var o Outage
		if json.Unmarshal([]byte(text), &o) == nil {
			outages = append(outages, o)
		}
	}
	return outages
}

// listOutages returns the latest state of each.
func listOutages(r *actions.RunRecord) (outages []Outage) {
	for i := range r.Steps {
		for _, o := range parseOutages(r.Steps[i].Notes) {
			at := slices.IndexFunc(outages, o.isSameAs)
			if at < 0 {
				outages = append(outages, o)
			} else if o.Updated.After(outages[at].Updated) {
				outages[at] = o
			}
		}
	}
	return outages
}

func describeLiveSites(r *actions.RunRecord) []string {
	return slices.Concat(DescribeOutages(r), DescribeJobsLeft(r))
}

// DescribeOutages returns a line for each time that a deploy has seen the live release fail.
func DescribeOutages(r *actions.RunRecord) (lines []string) {
	for _, o := range listOutages(r) {
		during := "this deploy"
		if o.Job != "" {
			during = "the job " + o.Job
		}
		length := human.Span(max(o.Lasted.Round(time.Second), time.Second))
		if !o.IsOver {
			length = "at least " + length
		}

		line := fmt.Sprintf("Outage: %s failed for %s during %s: %s.", o.Service, length, during, o.Why)
		if o.Errors > 0 {
			line += " Users got " + human.Count(o.Errors, "server error") + "."
		}
		if !o.IsOver {
			line += " The old release was not seen to recover."
		}
		lines = append(lines, line)
	}
	return lines
}

// Alarms returns what a person must know at once about a run in progress: that a live site fails, and how
// to stop the job that runs meanwhile. The lines stay the same until the site recovers.
func Alarms(r *actions.RunRecord) (lines []string) {
	if !r.Alive || r.Back {
		return nil
	}

	for _, o := range listOutages(r) {
		isWatching := func(s actions.StepRecord) bool {
			isCurrent := func(own Outage) bool { return own.isSameAs(o) && own.Updated.After(s.Started) }
			return s.Status == actions.Running && slices.ContainsFunc(parseOutages(s.Notes), isCurrent)
		}
		if !o.IsOver && o.Session == r.Actor.Session && slices.ContainsFunc(r.Steps, isWatching) {
			lines = append(lines, fmt.Sprintf("The live site of %s has been failing since %s: %s.", o.Service, o.Since.Local().Format(time.TimeOnly), o.Why))
		}
	}
	if lines == nil {
		return nil
	}
	return append(lines, describeRunningJobs(r, "Ringside does not stop the job %s. To stop it, which may leave its work half done: %s")...)
}

// AllClears returns a line for each live site that works again.
func AllClears(r *actions.RunRecord) (lines []string) {
	for _, o := range listOutages(r) {
		if o.IsOver {
			lines = append(lines, fmt.Sprintf("The live site of %s works again since %s.", o.Service, o.Since.Local().Format(time.TimeOnly)))
		}
	}
	return lines
}

// DescribeJobsLeft returns a line for each job that goes on without the run.
func DescribeJobsLeft(r *actions.RunRecord) []string {
	return describeRunningJobs(r, "The job %s may still be running. To stop it, which may leave its work half done: %s")
}

// describeRunningJobs formats each job's name, and the command that stops it.
func describeRunningJobs(r *actions.RunRecord, format string) (lines []string) {
	for i := range r.Steps {
		if job := r.Steps[i].Notes[NoteJobRuns]; len(job) == 2 {
			lines = append(lines, fmt.Sprintf(format, job[0], job[1]))
		}
	}
	return lines
}
