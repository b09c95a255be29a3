package livestate

import (
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func TestThePeersOfABusyHostAreRead(t *testing.T) {
	for trouble, want := range map[fleet.Trouble]bool{ssh.Slow: false, ssh.Unreachable: true} {
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: survey.Name + "/web1", At: time.Now(), Err: &fleet.Error{Trouble: trouble}})

		if got := new(PeerReader).isForHungHost([]string{"web1"}, store.State()); got != want {
			t.Errorf("%s: taken for hung: got %t, want %t", trouble, got, want)
		}
	}
}
