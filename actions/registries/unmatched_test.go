package registries_test

import (
	"fmt"
	"strings"
	"testing"

	"ringside/actions"
	"ringside/actions/running/schedule"
	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
)

func TestAnEntryThatFindsNothingHoldsUpNoOther(t *testing.T) {
	for _, c := range []struct {
		repositories, tags []string
		want               string
	}{
		{[]string{"team/web", "team/payment"}, nil, "team/payment"},
		{[]string{"team/web", "team/payment"}, []string{"1"}, "team/payment"},
		{[]string{"team/*", "teem/*", "!team/old"}, nil, "teem/*"},
	} {
		r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.Repositories, s.Tags = c.repositories, c.tags })
		web := r.push("team/web", "1")
		want := "tokyo has nothing for " + c.want + ";"

		p := r.plan("sync.run", nil, r.sync())
		if got := findings(p); !strings.Contains(got, want) {
			t.Errorf("%v: got the findings %q, want %q", c.repositories, got, want)
		}
		run := r.run(p)
		r.is(r.b, "team/web:1", web.Digest)
		if first := run.Steps[0]; first.Status != actions.Skipped || !strings.Contains(first.Error, want) {
			t.Errorf("%v: got the step %+v, want it left out", c.repositories, first)
		}

		_, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, nil)
		if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "up to date") {
			t.Errorf("%v, again: got %q, want an error with %q", c.repositories, got, want)
		}

		s, _ := r.set.Sync("tyo-sha")
		source, err := s.ReadSource(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		wants(t, "the source alone", source.Unmatched, []string{c.want})
	}
}

func TestNothingIsDeletedForARepositoryThatTheSourceLacks(t *testing.T) {
	for _, tags := range [][]string{nil, {"1", "old"}} {
		r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.DeleteExtra, s.Tags = 9, tags })
		r.b.Push("team/web", "old", r.push("team/web", "1"))
		r.b.Push("team/lost", "1", r.build("team/lost", "1"))
		r.b.Push("team/emptied", "1", r.push("team/emptied", "1"))
		r.a.Untag("team/emptied", "1")
		if tags != nil {
			r.push("team/emptied", "unselected")
		}

		r.run(r.plan("sync.run", actions.Args{"delete-extra": "true"}, r.sync()))
		for _, repository := range []string{"team/web", "team/lost", "team/emptied"} {
			wants(t, repository, r.b.Tags(repository), "[1]")
		}
	}
}

func TestDeletingMostOfARepositorysTagsWarns(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.DeleteExtra = 9 })
	current := r.push("team/web", "1")
	r.b.Push("team/web", "1", current)
	r.b.Push("team/web", "old", current)
	r.b.Push("team/lost", "1", r.build("team/lost", "1"))
	r.b.Push("team/lost", "2", r.build("team/lost", "2"))
	r.b.Push("team/lost", "dev", r.push("team/lost", "dev"))

	var warned []string
	for _, f := range r.plan("sync.run", actions.Args{"delete-extra": "true"}, r.sync()).Findings {
		if f.Level == actions.Warn {
			warned = append(warned, f.Subject)
		}
	}
	wants(t, "the warnings", warned, "[shanghai/team/lost:[1-2]]")

	r.env.StateDir = t.TempDir()
	for i, deletes := range []string{"true", "false", "true"} { // after the first round, the source has half of the tags
		r.push("team/lost", fmt.Sprint("new", i))
		order := actions.Order{Action: "sync.run", Targets: []fleet.Target{r.sync()}, Args: actions.Args{"delete-extra": deletes}}
		p, err := schedule.PlanAndRemember(t.Context(), r.env, r.reg, order, &actions.Unattended{})
		if err != nil {
			t.Fatal(err)
		}
		r.run(p)
	}
	wants(t, "the tags after runs with nobody there", [][]string{r.b.Tags("team/web"), r.b.Tags("team/lost")}, "[[1] [1 2 dev new0 new1 new2]]")
}

func TestTagsThatSelectNothingAreNoSuccess(t *testing.T) {
	r := newRig(t, lab.Options{Name: "shanghai"}, func(s *fleet.Sync) { s.DeleteExtra, s.Tags = 9, []string{"v*"} })
	r.b.Push("team/web", "v1", r.push("team/web", "main"))

	_, err := r.reg.Build(t.Context(), r.env, "sync.run", []fleet.Target{r.sync()}, actions.Args{"delete-extra": "true"})
	if got := fmt.Sprint(err); !strings.Contains(got, "nothing for the tags v*") {
		t.Errorf("got %q, want no plan, and the tags named", got)
	}
}
