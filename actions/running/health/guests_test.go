package health

import (
	"fmt"
	"testing"
	"time"

	"ringside/backends/cloud"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func TestGuestsMustComeBackWithTheirHost(t *testing.T) {
	f := &fleet.Fleet{Hosts: []fleet.Host{{Name: "hv1"}}}
	fleet.Clouds.Set(f, fleet.Cloud{Name: "kvm", Host: "hv1"})
	read := func(boot string, states map[string]cloud.State) snapshot {
		facts := &cloud.Facts{}
		for name, state := range states {
			facts.Instances.Items = append(facts.Instances.Items, cloud.Instance{ID: name, Name: name, State: state})
		}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "cloud/kvm", At: time.Now(), Facts: facts})

		s := newSnapshot()
		s.Boot = boot
		(&dependents{fleet: f, clouds: store.State()}).addGuests(&s, &snapshot{}, "hv1")
		return s
	}

	w := newPlaceWatch(&expectation{isGlance: true}, nil)
	w.want.before = read("first", map[string]cloud.State{"back": cloud.Running, "off": cloud.Running, "moved": cloud.Running, "spare": cloud.Stopped})
	w.judge(read("second", map[string]cloud.State{"back": cloud.Running, "off": cloud.Stopped, "spare": cloud.Stopped}))
	if got, want := fmt.Sprint(w.result().Err(), w.latest.remarks), "guest off is stopped [guest moved is gone]"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
