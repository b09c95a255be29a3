package services

import (
	"testing"

	"ringside/actions/reading/deployed"
	stored "ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
)

func TestAJobInPlaceIsListedUnderItsOwnRelease(t *testing.T) {
	s := deployed.Service{Live: fleet.Blue}
	s.Blue.Engines = []deployed.EngineColour{{Record: &stored.Release{Run: "4", Version: "4"}}}
	s.History.Releases = []stored.Release{{Run: "5", Version: "5", Colour: fleet.Green}}
	labels := map[string]string{fleet.LabelRoleKind: string(fleet.Job), sharing.LabelAttempt: "5-1"}
	s.Members = []*docker.Container{{Service: "migrate", State: docker.Exited, Known: true, ExitCode: 2, Labels: labels}}

	job := memberParts(&s)[0]
	if job.Live || job.Release != "5" {
		t.Errorf("got %+v, want a job of release 5, which is not live", job)
	}
	if job.IsLeftover("4") || !job.IsLeftover("6") {
		t.Errorf("got leftover %v beside release 4 and %v beside 6, want only the latter", job.IsLeftover("4"), job.IsLeftover("6"))
	}
}
