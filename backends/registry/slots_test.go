package registry

import (
	"fmt"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
)

// eachConcurrency runs a test on two registries with the smallest limits of parallel requests,
// and with the default.
func eachConcurrency(t *testing.T, o lab.Options, test func(r *rig)) {
	t.Parallel()
	for _, concurrency := range []int{1, 2, 3, fleet.DefaultConcurrency} {
		t.Run(fmt.Sprint(concurrency), func(t *testing.T) {
			t.Parallel()
			r := newRig(t, o, o)
			from, to := r.spec(r.a), r.spec(r.b)
			from.Concurrency, to.Concurrency = concurrency, concurrency
			r.from, r.to = New(from, nil), New(to, nil)
			test(r)
		})
	}
}

// buildManyLayers returns an image with more layers than a registry has slots.
func (r *rig) buildManyLayers(name string) lab.Built {
	layers := make([]lab.Layer, 2*fleet.DefaultConcurrency)
	for i := range layers {
		layers[i] = lab.Layer{Name: fmt.Sprint(name, i), Size: 300 * kib}
	}
	return r.lib.Build(lab.Image{Name: name, Platforms: twoPlatforms[:1], Layers: func(string) []lab.Layer { return layers }})
}

// The uploads to each registry wait for downloads from the other.
func TestCopiesInBothDirectionsFinish(t *testing.T) {
	eachConcurrency(t, lab.Options{Latency: 5 * time.Millisecond}, func(r *rig) {
		r.a.Push("team/web", "1", r.buildManyLayers("web"))
		r.b.Push("team/api", "1", r.buildManyLayers("api"))

		var copies errgroup.Group
		copiers := map[string]*Copier{"team/web": NewCopier(r.from, r.to, Options{}), "team/api": NewCopier(r.to, r.from, Options{})}
		for repository, copier := range copiers {
			copies.Go(func() error {
				_, err := copier.Copy(r.ctx, Job{Repository: repository, Tag: "1"}, nil)
				return err
			})
		}
		if err := copies.Wait(); err != nil {
			r.Fatal(err)
		}

		r.same("team/web", "1")
		r.same("team/api", "1")
	})
}

// The uploads wait for downloads from their own registry.
func TestCopyWithinARegistryThatRefusesMountsFinishes(t *testing.T) {
	eachConcurrency(t, lab.Options{NoMount: true}, func(r *rig) {
		built := r.buildManyLayers("web")
		r.a.Push("team/web", "1", built)

		job := Job{Repository: "team/web", Tag: "1", TargetRepository: "live/web"}
		if _, err := NewCopier(r.from, r.from, Options{}).Copy(r.ctx, job, nil); err != nil {
			r.Fatal(err)
		}

		digest, _ := r.a.Digest("live/web", "1")
		wants(r.T, "the copy", digest, built.Digest)
		wants(r.T, "broken", r.a.Broken(), "[]")
	})
}

// After a refused mount, each upload waits for the question whether the target has its blob.
func TestCopyAfterRefusedMountsFinishes(t *testing.T) {
	eachConcurrency(t, lab.Options{Latency: 5 * time.Millisecond}, func(r *rig) {
		built := r.buildManyLayers("web")
		r.a.Push("team/web", "1", built)
		copier := r.copier(Options{})
		copier.sisters.learn("team/deleted", built.Layers()...)

		r.copy(copier, "team/web", "1")

		limit := max(2, r.to.spec.Concurrency)
		if peak := r.b.Counts().Peak; peak > limit {
			r.Errorf("the target had %d requests at a time, want at most %d", peak, limit)
		}
	})
}
