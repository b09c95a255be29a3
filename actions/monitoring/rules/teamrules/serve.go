package teamrules

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/problem"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// OverdueAfter is how long a delivery may fail before that is a problem.
const OverdueAfter = time.Minute

func newServeProblem(f *fleet.Fleet, id problem.ID, bastion string, since time.Time) problem.Problem {
	return problem.Problem{
		ID:       id,
		System:   problem.ServeSystem,
		Severity: problem.Warning,
		Since:    since,
		Subject:  fleet.Target{Kind: problem.ServeSystem, Name: bastion, Environment: f.Environment},
	}
}

// BadConfiguration is the problem of a "ringside serve" that could not reload.
func BadConfiguration(f *fleet.Fleet, bastion string, err error, since time.Time) problem.Problem {
	p := newServeProblem(f, problem.Serve.Symptom("configuration").Of(bastion), bastion, since)
	p.Text = "serve could not reload, and keeps its old configuration"
	p.Why = sanitize.Line(err.Error())
	p.Advise("correct the file, test it with %s, and reload again", advice.Command("check"))
	return p
}

// Undelivered is the problem of a receiver, an Alertmanager or the heartbeat. to is its kind, and any name.
// The text has the cause, since other processes recall nothing else.
func Undelivered(f *fleet.Fleet, bastion string, to []string, err error, since time.Time) problem.Problem {
	p := newServeProblem(f, problem.Undelivered.Of(bastion, to...), bastion, since)
	p.Text = fmt.Sprintf("serve cannot deliver to %s: %.100s", strings.Join(to, " "), sanitize.Line(fleet.Reason(err)))
	p.Why = "alerts may reach nobody; serve keeps retrying"
	p.Advise("fix it, and test it on that machine with %s", advice.Command("serve test"))
	return p
}

// PartlyDelivered is the problem of a receiver, some of whose addresses have refused the last message.
func PartlyDelivered(f *fleet.Fleet, bastion string, to []string, err error, since time.Time) problem.Problem {
	p := newServeProblem(f, problem.Undelivered.Of(bastion, to...), bastion, since)
	p.Text = fmt.Sprintf("serve cannot deliver to all of %s: %.300s", strings.Join(to, " "), sanitize.Line(err.Error()))
	p.Why = "its other addresses get the messages"
	p.Advise("correct its to:, reload serve, and test it on that machine with %s", advice.Command("serve test"))
	return p
}

// FailedJob is the problem of a job whose last attempt has failed.
func FailedJob(f *fleet.Fleet, bastion, job string, err error, since time.Time) problem.Problem {
	p := newServeProblem(f, problem.Serve.Symptom("job").Of(bastion, job), bastion, since)
	p.Text = "the job " + job + " failed"
	p.Why = sanitize.Line(err.Error())
	p.Advise("see serve's log, and %s", advice.Command("runs list"))
	return p
}

// ServeSilentAfter is how old the last sign of life of a serve may be.
const ServeSilentAfter = time.Minute

// SilentServes takes the last sign of life of each. Without the team's database, none can arrive.
func SilentServes(f *fleet.Fleet, lastSeen map[string]time.Time, team actions.TeamState, now time.Time) (out []problem.Problem) {
	if team.Err != nil {
		return nil
	}

	for _, host := range slices.Sorted(maps.Keys(lastSeen)) {
		if now.Add(team.ClockAhead).Sub(lastSeen[host]) < ServeSilentAfter { // this machine's clock is fast
			continue
		}

		bastion := sanitize.Line(host)
		p := newServeProblem(f, problem.ServeSilent.Of(bastion), bastion, lastSeen[host])
		p.Text = "serve has stopped reporting, so alerts may reach nobody"
		p.Why = "it did not shut down cleanly; it may have been killed, or its machine may be down"
		p.Do = "start it again on " + bastion + "; if it is no longer needed, start it and then stop it with SIGTERM"
		out = append(out, p)
	}
	return out
}
