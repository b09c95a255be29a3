package alerts

import (
	"cmp"
	"strconv"
	"time"

	"ringside/actions/problem"
	"ringside/backends/alertmanager"
	"ringside/backends/fleet"
)

// labelSample returns the labels that a site's alert would have.
func labelSample(f *fleet.Fleet, to fleet.Alertmanager, name string, severity problem.Severity) alertmanager.Labels {
	sample := labels(f, problem.Problem{
		ID:       problem.Endpoints.Symptom("test").Of(name),
		System:   "endpoints",
		Severity: severity,
		Subject:  fleet.Target{Kind: fleet.KindEndpoint, Name: name, Environment: cmp.Or(f.Environment, "production")},
	})
	sample["fleet"] = to.Name
	return sample
}

// ListDelays says what in an Alertmanager's configuration would delay a dead site's page, or hide other problems.
func ListDelays(f *fleet.Fleet, to fleet.Alertmanager, status alertmanager.Status) []string {
	page := labelSample(f, to, "first", problem.Critical)
	return status.ListDelays(page, labelSample(f, to, "second", problem.Critical), labelSample(f, to, "third", problem.Warning))
}

// NewTestAlert returns an alert that takes the route of a dead site, and ends by itself.
func NewTestAlert(f *fleet.Fleet, to fleet.Alertmanager, summary string, now time.Time) alertmanager.Alert {
	name := "ringside-test-" + strconv.FormatInt(now.Unix(), 36) // the same labels would not notify again
	return alertmanager.Alert{
		Labels:      labelSample(f, to, name, problem.Critical),
		Annotations: map[string]string{"summary": summary},
		StartsAt:    now,
		EndsAt:      now.Add(6 * time.Minute), // longer than the usual group_interval
	}
}
