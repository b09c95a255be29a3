package images

import (
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

type unheard struct{ actions.Progress }

func (unheard) Log(string, ...any) {}

func TestPruneOfTheBuildCacheKeepsWhatIsRecent(t *testing.T) {
	t.Parallel()
	_, set := engineWith(t)
	p, err := PruneBuildCache(set).Build(t.Context(), &actions.Env{Now: time.Now}, []fleet.Target{{Kind: fleet.KindEngine, Name: "a"}}, actions.Args{"older-than": "7d"})
	if err != nil {
		t.Fatal(err)
	}
	if !p.SpansEnvironments {
		t.Error("got a plan that warns of a second environment, want a prune of all engines to pass")
	}
	if err := p.Steps[0].Do(t.Context(), unheard{}); err != nil {
		t.Fatal(err)
	}
	if left, err := set.All()[0].BuildCache(t.Context()); len(left) != 1 || left[0].ID != "sources" {
		t.Errorf("got %v, %v; want only yesterday's record", left, err)
	}
}
