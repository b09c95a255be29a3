package impact

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestHostLossNamesSandboxes(t *testing.T) {
	part := func(name, sandbox string, state docker.State) *docker.Container {
		return &docker.Container{Name: name, State: state, Labels: map[string]string{"ringside.sandbox": sandbox, "ringside.sandbox.id": "0123456789ab",
			"ringside.sandbox.owner": "wang", "ringside.sandbox.part": name}}
	}
	f, store := &fleet.Fleet{Engines: []fleet.Engine{{Name: "dev", Host: "sw1"}}}, watch.NewStore()
	store.Put(fleet.Reading{Source: "docker/dev", At: time.Now(), Facts: &docker.Facts{Containers: []*docker.Container{
		part("a", "eval", docker.Running), part("b", "eval", docker.Running), part("c", "asleep", docker.Exited)}}})
	want := loss("sandboxes/down", "warn", "sw1", "takes down 1 sandbox: eval of wang").affecting([]string{"eval of wang"})
	if got := HostLoss(f, store.State(), []string{"sw1"}, time.Now()); !slices.ContainsFunc(got, func(l Loss) bool { return reflect.DeepEqual(l, want) }) {
		t.Error(got)
	}
	if got := HostLoss(f, store.State(), []string{"sw2"}, time.Now()); got != nil {
		t.Error(got)
	}
}
