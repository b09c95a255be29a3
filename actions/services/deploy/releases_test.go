package deploy

import (
	"slices"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func serviceWithReleases() deployed.Service {
	st := deployed.Service{Service: fleet.Service{Name: "shop"}, Live: fleet.Blue}
	for _, run := range []string{"5", "4", "3", "2", "1"} {
		st.History.Releases = append(st.History.Releases, record.Release{Run: run, Version: "20270104-15100" + run, Digest: "sha256:" + run, Origin: record.Origin{Commit: strings.Repeat(run, 40)}})
	}
	st.History.Outcomes = []record.Outcome{
		{Release: "4", Run: "4", Trial: record.Gate, Failed: true},
		{Release: "3", Run: "3", Trial: record.Watch},
		{Release: "2", Run: "2b", Trial: record.Rollback, Failed: true},
		{Release: "1", Run: "1", Trial: record.Watch},
	}
	live := &docker.Container{Digest: "sha256:3", Labels: map[string]string{fleet.LabelRun: "3", fleet.LabelImage: "shop:20270104-151003"}}
	st.Blue.Engines = []deployed.EngineColour{{Container: live}}
	return st
}

func TestEachReleaseSaysHowItEnded(t *testing.T) {
	var got []string
	for _, r := range ListReleases(serviceWithReleases(), []actions.RunRecord{{ID: "5", Status: actions.Failed}}) {
		got = append(got, r.Ending)
		if r.Again != r.Version {
			t.Errorf("release %s is deployed again as %q, want its tag", r.Run, r.Again)
		}
	}
	if want := []string{"failed", "gate failed", "live", "rolled back", "replaced"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAReleaseThatWasBuiltInPlaceIsDeployedAgainWhileItIsStored(t *testing.T) {
	st := serviceWithReleases()
	st.InPlace = true
	st.History.Release("2").Layout = &record.Layout{}
	all := ListReleases(st, nil)
	if stored := all[3]; stored.Again != "2" {
		t.Errorf("a stored release is deployed again as %q, want its run", stored.Again)
	}
	if live := all[2]; live.Again != deployed.LiveImage {
		t.Errorf("the live release is deployed again as %q, want %s", live.Again, deployed.LiveImage)
	}
	if first := all[4]; first.Again != "" || !strings.Contains(first.WhyOnce, "git checkout 1111111") {
		t.Errorf("got %q because %q, want no image, and its commit", first.Again, first.WhyOnce)
	}
}
