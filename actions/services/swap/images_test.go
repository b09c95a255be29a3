//go:build unix

package swap_test

import (
	"strings"
	"testing"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/lab"
)

func TestAnImageThatOnlyTheEnginesHave(t *testing.T) {
	t.Parallel()
	for _, followsCompose := range []bool{true, false} {
		l, r := newLabOf(t, shape{}, func(f *fleet.Fleet) { f.Services[0].FromCompose = followsCompose })
		l.Lack("team/web:2")
		for _, name := range r.s.Engines {
			l.Engine(name).AddImage(lab.ImageSpec{Ref: "team/web:2"})
		}

		if !followsCompose {
			_, err := r.reg.Build(t.Context(), r.env, "service.deploy", []fleet.Target{r.s.Target()}, release("2"))
			if err == nil || !strings.Contains(err.Error(), "no engine can pull") {
				t.Errorf("got %v, want that no engine can pull it", err)
			}
			continue
		}

		finds(t, r.build(t, "service.deploy", release("2")), "image/unpushed", actions.Note)
		r.done(t, "service.deploy", release("2"))
		r.done(t, "service.deploy", release("@live"))
		st := r.look(t)
		if live, _ := st.Blue.Release(); live.Version != "2" {
			t.Errorf("blue runs %+v, want 2", live)
		}
	}
}

func TestOldJobsDoNotKeepTheirImages(t *testing.T) {
	t.Parallel()
	_, _, r := roleLab(t, roleOptions(shape{}), nil)
	r.done(t, "service.deploy", release("2"))
	r.done(t, "service.deploy", release("3"))

	keepOne := actions.Args{"keep-images": "1"}
	if removed := steps(r.done(t, "service.retire", keepOne)); strings.Count(removed, "remove the image of 2") != 2 {
		t.Errorf("want 2 to go from both engines:\n%s", removed)
	}

	r.done(t, "service.deploy", release("4", "skip-jobs"))
	finds(t, r.build(t, "service.retire", keepOne), "image/used", actions.Note) // by the job's last run
}
