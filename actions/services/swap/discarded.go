package swap

import (
	"cmp"
	"context"
	"slices"

	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// checkDiscarded begins to look for the data that users leave behind in the containers of their colour.
func (p Params) checkDiscarded(ctx context.Context, w services.World, st services.Present, usersAreOn fleet.Colour) (wait func() services.Findings) {
	mountsOf := func(engine, role string) []docker.Storage {
		at, _ := st.Colour(p.To).On(engine)
		if role == "" && at.Container != nil {
			return slices.Clone(at.Container.Storage)
		}
		for _, r := range at.Current() {
			if r.Called() == role {
				return slices.Clone(r.Storage)
			}
		}
		return nil
	}

	var replaced []data.Replaced
	if usersAreOn != p.To {
		replaced = data.ListReplaced(w, st.Service, mountsOf)
	}
	check := data.DiscardCheck{
		Service:   st.Service.Service,
		Project:   cmp.Or(st.Compose.Project, st.History.ComposeProject()),
		History:   st.History,
		IsWayBack: p.Back || newer(st) == st.Live,
	}
	return check.Begin(ctx, replaced)
}
