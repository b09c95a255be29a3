package images

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

func engineWith(t *testing.T, images ...string) (*lab.Lab, *docker.Set) {
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "a", Images: images}}})
	if err != nil {
		t.Fatal(err)
	}
	set := docker.NewSet(l.Fleet().Engines)
	t.Cleanup(func() { set.Close(); l.Close() })
	return l, set
}

// Promise (data): A prune warns of an only copy unless a registry confirms that it has the image.
func TestOnlyARegistryProvesACopy(t *testing.T) {
	t.Parallel()
	l, set := engineWith(t, "team/app:1")
	plan := func() (p *actions.Plan, warns bool) {
		p, err := Images(set)[1].Build(t.Context(), &actions.Env{Now: time.Now}, []fleet.Target{{Kind: fleet.KindImage, Scope: "a", Name: "team/app:1"}}, nil)
		if err != nil {
			t.Fatal(err)
		}
		return p, slices.ContainsFunc(p.Findings, func(f actions.Finding) bool { return f.Guard == "data" && f.Level == actions.Warn })
	}
	prove := func(p *actions.Plan) (err error) {
		for _, c := range p.Steps[0].Requires {
			err = errors.Join(err, c.Holds(t.Context()))
		}
		return err
	}
	confirmed, warns := plan()
	if err := prove(confirmed); warns || err != nil {
		t.Fatalf("although the registry has it: %v, %v", confirmed.Findings, err)
	}
	for _, status := range []int{http.StatusNotFound, http.StatusForbidden, http.StatusInternalServerError} {
		end := l.Engine("a").Refuse("GET /distribution/*", status, "no", 100)
		if p, warns := plan(); !warns || prove(p) != nil {
			t.Errorf("%d: %v, %v", status, p.Findings, prove(p))
		}
		if prove(confirmed) == nil {
			t.Errorf("%d: the plan without a warning still removes it", status)
		}
		end()
	}
}

func TestEveryNameOfAnImageIsAsked(t *testing.T) {
	got := namesToAsk(&docker.Image{ID: "sha256:1", Tags: []string{"app:dev", "r.example:5000/app:1"}, Digests: []string{"app@sha256:1"}})
	if want := []string{"r.example:5000/app@sha256:1", "app@sha256:1"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAPruneKeepsOurEmptyImagesWithoutAWarning(t *testing.T) {
	t.Parallel()
	for _, image := range []string{docker.LeaseImage, docker.LockImage} {
		l, set := engineWith(t, image)
		l.Lack(image)
		p, err := Images(set)[1].Build(t.Context(), &actions.Env{Now: time.Now}, []fleet.Target{{Kind: fleet.KindImage, Scope: "a", Name: image}}, nil)
		if !errors.Is(err, actions.ErrNothingToDo) {
			t.Errorf("%s: got %v, %v; want nothing to do", image, p, err)
		}
	}
}
