package swap_test

import (
	"maps"
	"testing"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// imageNotes returns the marks of the console's picker.
func (r *rig) imageNotes(t *testing.T) map[string]string {
	store := watch.NewStore()
	for _, name := range r.s.Engines {
		e, _ := r.world.Engine(name)
		e.Read(t.Context(), store.Put)
	}
	deploy, _ := r.reg.Get("service.deploy")
	return deploy.Args[0].Failed(&actions.Env{Fleet: r.fleet, State: store.State}, services.Runs(t.Context(), r.env, r.s), []fleet.Target{r.s.Target()})
}

func TestARollbackIsRemembered(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(*fleet.Service){"with web": nil, "without web": headless} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			_, _, r := roleLab(t, roleOptions(shape{}), change)
			other := r.elsewhere(t)
			r.done(t, "service.deploy", release("2"))
			r.done(t, "service.deploy", release("3"))
			r.done(t, "service.rollback", nil)
			finds(t, other.build(t, "service.swap", nil), "rollback/repeated", actions.Warn)
			finds(t, other.build(t, "service.deploy", actions.Args{"image": "3"}), "rollback/repeated", actions.Note)

			want := map[string]string{"3": "was rolled back"}
			if got := other.imageNotes(t); !maps.Equal(got, want) {
				t.Errorf("a colleague's picker has %v, want %v", got, want)
			}
			r.act(t, "service.deploy", release("badjob"))
			want["badjob"] = "failed last time"
			if got := r.imageNotes(t); !maps.Equal(got, want) {
				t.Errorf("the picker has %v, want %v", got, want)
			}
		})
	}
}
