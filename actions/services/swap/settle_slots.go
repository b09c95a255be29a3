package swap

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// wrongSlots is a colour whose servers in one proxy, or in its state file, are not its machines.
type wrongSlots struct {
	Proxy  string       `json:"proxy"`
	Colour fleet.Colour `json:"colour"`
	Group  string       `json:"group"`
}

// findWrongSlots never gives a colour that may have users a group that no gate has admitted.
func findWrongSlots(t *services.Findings, st services.Present) (all []wrongSlots) {
	if st.Machines != nil && st.Deaf != nil {
		t.Unseen("machines/unread", actions.Warn, st.Deaf[0], "cannot be read, so the addresses of the machines stay as they are: %v", st.EngineErr(st.Deaf[0]))
		return nil
	}

	for _, p := range st.Proxies {
		for _, c := range fleet.Colours {
			group := st.Colour(c).Group()
			if p.View == nil || group == nil || (group.SwappedBy == "" && !p.View.Only(c.Other())) {
				continue
			}
			if why := cmp.Or(deployed.DescribeWrongSlots(p.View.Side(c), group), p.View.Side(c).Unsaved); why != "" {
				t.Add("proxy/address", actions.Note, st.Name+"/"+p.Name, "%s", why)
				all = append(all, wrongSlots{p.Name, c, group.Run})
			}
		}
	}
	return all
}

func (p settled) refillSteps(w services.World, s fleet.Service) (steps []actions.Step, _ error) {
	for _, wrong := range p.Slots {
		proxies, err := find(w, Params{Service: s.Name, Proxies: []string{wrong.Proxy}})
		if err != nil {
			return nil, err
		}

		x := proxies[0]
		save := services.Repeatable(s, "save-slots/"+string(wrong.Colour), fmt.Sprintf("wait for the health checks of %s on %s", wrong.Colour, wrong.Proxy),
			func(ctx context.Context, pr actions.Progress) error { return saveOnceUp(ctx, pr, x, s, wrong.Colour) })
		save.Target = x.Target(s.Environment)
		steps = append(steps, services.Stays(services.FillSlots(w, s, x, wrong.Colour, wrong.Group)), save)
	}
	return steps, nil
}

// saveOnceUp saves the slots again, since a new process would take them for down until its own checks pass.
func saveOnceUp(ctx context.Context, pr actions.Progress, x *traffic.Proxy, s fleet.Service, c fleet.Colour) error {
	isUp := func(ctx context.Context) error {
		v, err := x.LookAtRoute(ctx)
		if err != nil {
			return err
		}
		if isReady, why := v.Side(c).Ready(); !isReady {
			return errors.New(why)
		}
		return nil
	}

	if err := (gate.Wait{Ask: isUp, Within: s.Gate.Within}).UntilAnswered(ctx); err != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: {fmt.Sprintf("Not all machines of %s are ready: %v.", c, err)}})
	}
	return x.SaveSlots(ctx, c)
}
