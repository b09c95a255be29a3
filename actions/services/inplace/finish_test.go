package inplace

import (
	"strings"
	"testing"

	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestTheVerdictNamesAPartThatDoesNotStayUp(t *testing.T) {
	lines := describeRestarting(fleet.Service{Name: "shop"}, []*docker.Container{
		{Service: "web", State: docker.Running, Restarts: 2},
		{Service: "setup", State: docker.Exited},
		{Service: "pooler", State: docker.Restarting},
	})

	if len(lines) != 1 || !strings.HasSuffix(lines[0], "services logs shop --part pooler") {
		t.Errorf("got %q, want one line, which leads to the log of pooler", lines)
	}
}

func TestFailedReleasesPushNoGoodLayoutOut(t *testing.T) {
	h := record.History{Releases: []record.Release{{Run: "7"}, {Run: "6"}, {Run: "5"}, {Run: "4"}, {Run: "3"}, {Run: "2"}, {Run: "1"}}}
	for i, r := range h.Releases {
		h.Releases[i].Layout = &record.Layout{Previous: "3"}
		h.Outcomes = append(h.Outcomes, record.Outcome{Release: r.Run, Run: r.Run, Trial: record.Watch, Failed: strings.Contains("456", r.Run)})
	}

	_, r := afterRepeat(liveWeb)
	r.finisher.service.KeepImages = 3
	r.finisher.forgetOld(&h, "7")

	got := ""
	for _, release := range h.Releases {
		if release.Layout != nil {
			got += release.Run
		}
	}
	if want := "76532"; got != want {
		t.Errorf("got the layouts of %s, want %s", got, want)
	}
}
