package problem

import (
	"slices"
	"testing"
	"time"
)

func TestProblemsOfOneSeverityAreRankedByHarm(t *testing.T) {
	want := []Problem{
		{ID: ContainerDead.Of("c"), Severity: Critical},
		{ID: HostOff.Of("web1")},
		{ID: SiteSlow.Of("shop"), Cause: HostOff.Of("web1")},
		{ID: NodeSilent.Of("objects", "sw017")},
		{ID: SSH.Symptom("lost leg").Of("db1", "bond0")},
		{ID: Instances.Symptom("unowned").Of("cloud")},
	}
	want[1].Since = time.Unix(1, 0)
	want[5].Since = time.Unix(9, 0)

	got := slices.Clone(want)
	slices.Reverse(got)
	Sort(got)
	for i := range want {
		if got[i].ID != want[i].ID {
			t.Errorf("place %d: got %s, want %s", i+1, got[i].ID, want[i].ID)
		}
	}
}
