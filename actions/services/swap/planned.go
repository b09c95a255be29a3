package swap

import (
	"context"
	"fmt"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/backends/fleet"
)

// plannedRelease identifies what one engine has in a colour. It is zero if the colour is empty there.
type plannedRelease struct {
	Run    string `json:"run,omitempty"`
	Digest string `json:"digest,omitempty"`
}

// deployedIn returns what each engine that answers has in a colour.
func deployedIn(c *deployed.ColourState) map[string]plannedRelease {
	out := map[string]plannedRelease{}
	for _, place := range c.Engines {
		if lead := place.LeadReplica(); lead != nil {
			r := lead.Release
			out[place.Engine] = plannedRelease{r.Run, r.Digest}
		} else if place.Known && place.Err == nil {
			out[place.Engine] = plannedRelease{}
		}
	}
	return out
}

// replaced returns an error if a deploy has replaced the release that the plan named.
func (p Params) replaced(to *deployed.ColourState) error {
	for _, place := range to.Engines {
		was, seen := p.Planned[place.Engine]
		if lead := place.LeadReplica(); seen && lead != nil {
			if now := lead.Release; now.Run != was.Run || now.Digest != was.Digest && now.Digest != "" && was.Digest != "" {
				return actions.Stale(fmt.Errorf("the service has been deployed again, and %s now has release %s; make a new plan", place.Engine, now.Name()))
			}
		}
	}
	return nil
}

// asPlanned keeps users from a release that was deployed while the plan waited for confirmation or
// a resume. It holds if they are already there, since a failure would then move them back. An engine
// that does not answer is left to the gate.
func asPlanned(w services.World, s fleet.Service, p Params) actions.Precondition {
	return actions.Precondition{Text: fmt.Sprintf("%s has the planned release", p.To), Holds: func(ctx context.Context) error {
		st := services.Look(ctx, services.Without{World: w, Silent: p.Proxies, Deaf: p.Deaf}, s)
		err := p.replaced(st.Colour(p.To))
		if err != nil && services.Look(ctx, services.Without{World: w, Deaf: p.Deaf}, s).Live == p.To {
			return nil
		}
		return err
	}}
}
