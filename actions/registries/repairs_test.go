package registries_test

import (
	"encoding/json"
	"errors"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/registries"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
	"ringside/backends/watch"
)

func TestAMirrorIsRepairedWithinADay(t *testing.T) {
	t.Parallel()
	for _, part := range []string{"manifest", "layer"} {
		r := newRig(t, lab.Options{Name: "shanghai"}, nil)
		r.env.StateDir = t.TempDir()
		r.push("team/web", "1")
		r.run(r.plan("sync.run", nil, r.sync()))

		var parts struct{ Manifests, Layers []struct{ Digest string } }
		_ = json.Unmarshal(r.b.Raw("team/web", "1"), &parts)
		lost := parts.Manifests[0].Digest
		if part == "layer" {
			_ = json.Unmarshal(r.b.Raw("team/web", lost), &parts)
			lost = parts.Layers[0].Digest
		}
		r.b.Lose("team/web", lost)

		if _, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, nil); !errors.Is(err, actions.ErrNothingToDo) {
			t.Errorf("%s: got %v, want no look at the parts on the same day", part, err)
		}

		tomorrow := *r.env
		tomorrow.Now = func() time.Time { return time.Now().Add(23 * time.Hour) }
		r.env = &tomorrow
		if run := r.run(r.plan("sync.run", nil, r.sync())); run.Status != actions.Succeeded || r.b.Broken() != nil {
			t.Errorf("%s: got %s (%s) and %v broken, want it repaired", part, run.Status, run.Steps[0].Error, r.b.Broken())
		}
	}
}

func TestServeSkipsOnlyTheOverwriteOfANewerImage(t *testing.T) {
	t.Parallel()
	for accept, wantSkipped := range map[string]int{"other": 1, "overwrite/newer": 0} {
		r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) {
			s.Every = time.Hour
			s.Accept = []string{accept}
		})
		r.env.StateDir = t.TempDir()
		r.push("team/web", "1")
		r.push("team/web", "2")
		r.b.Push("team/web", "1", r.lib.Build(lab.Image{Name: "fix", Created: "2130-01-01T00:00:00Z", Platforms: []string{"linux/amd64"}, Layers: func(string) []lab.Layer { return nil }}))

		for range 2 { // the second time, only the skipped tag is left
			if _, err := registries.Jobs(r.set.Syncs())[0].Do(t.Context(), r.env, r.reg, nil, time.Minute); err != nil {
				t.Fatal(err)
			}
		}

		facts, err := r.set.Syncs()[0].Compare(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		store := watch.NewStore()
		store.Put(fleet.Reading{Source: "registry/tyo-sha", At: time.Now(), Facts: facts})
		problems := registries.AddSkipped(nil, (&schedule.Skipped{Dir: r.env.StateDir, Kind: fleet.KindSync}).Read(), store.State())
		if facts.Counts.Behind() != wantSkipped || len(problems) != wantSkipped {
			t.Errorf("accepting %s: got %+v and %v, want %d skipped", accept, facts.Counts, problems, wantSkipped)
		}
	}
}
