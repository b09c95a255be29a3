package swap

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/lock"
	"ringside/actions/services/replicas"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// findingFutileSwitch marks a plan that drops a missed switch. Tend never starts it unasked.
const findingFutileSwitch = "proxy/late-stopped"

// settled holds everything needed to rebuild a settle plan.
type settled struct {
	Run      string       `json:"run,omitempty"`
	Service  string       `json:"service"`
	Proxies  []string     `json:"proxies"`
	Behind   []string     `json:"behind,omitempty"`  // proxies that missed a switch
	Unknown  []string     `json:"unknown,omitempty"` // proxies whose live colour is unknown
	Live     fleet.Colour `json:"live,omitempty"`    // the colour their users should be on
	Takeover []string     `json:"takeover,omitempty"`
	Roles    *Params      `json:"roles,omitempty"` // set if the work is settled too

	PutBack [][]replicas.Server `json:"put_back,omitempty"` // what restarts have left out, for each proxy
	Slots   []wrongSlots        `json:"slots,omitempty"`
}

// settle switches late proxies to the live colour and updates each proxy's saved config to
// match the running proxy, which is the source of truth. Otherwise the next reload would
// switch users unexpectedly. A proxy whose live colour is unknown is reloaded, which makes it
// known. It also puts back the replicas that an interrupted restart has left out.
func settle(w services.World) actions.Action {
	return actions.Action{
		ID: "service.settle", Completes: true, Verb: "settle", Title: "Save the live colour", Takes: fleet.KindService,
		Menu: actions.Menu{Group: actions.GroupRelease},
		Help: "Update proxies that missed a switch, and save the live colour in their config files so that a reload does not switch users.",
		Args: []actions.Arg{{Name: "roles", Flag: true, Default: "false", Help: "also recreate and start the live release's parts, and stop other releases' workers"}},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			s, err := services.Find(env, targets[0])
			if err != nil {
				return nil, err
			}
			st := services.Now(ctx, env, w, s)
			p := settled{Run: actions.NewID(env.Now()), Service: s.Name, Live: st.Meant}
			isFutile := st.Meant != "" && st.Live == st.Meant.Other() && isOnlyStoppedColour(&st.Service, st.Meant)
			if isFutile {
				p.Live = st.Live
			}

			var t services.Findings
			for _, x := range st.Proxies {
				if out := replicas.FindOut(x); out != nil {
					p.PutBack = append(p.PutBack, out)
					replicas.Describe(&t, s.Name, out)
				}
				switch {
				case x.View == nil:
					t.Unseen("proxy/unread", actions.Warn, s.Name+"/"+x.Name, "cannot be read; skipped: %v", x.Err)
				case slices.Contains(st.Behind, x.Name) && isFutile:
					p.Behind = append(p.Behind, x.Name)
					t.Add(findingFutileSwitch, actions.Note, s.Name+"/"+x.Name, "missed a switch to %s, which is not running: that switch is dropped, and users stay on %s", st.Meant, st.Live)
				case slices.Contains(st.Behind, x.Name) && st.Meant != "":
					p.Behind = append(p.Behind, x.Name)
					t.Add("proxy/late", actions.Note, s.Name+"/"+x.Name, "missed the last switch: its users move from %s to %s", x.View.LiveName, st.Meant)
				case x.View.Unknown():
					p.Unknown = append(p.Unknown, x.Name)
				case !x.View.Agrees():
					p.Proxies = append(p.Proxies, x.Name)
					t.Add("proxy/unsaved", actions.Note, s.Name+"/"+x.Name, "sends users to %s, but its saved config says %s: will save %[1]s", x.View.LiveName, x.View.KeptName)
				}
			}
			if len(p.Unknown) > 0 {
				if p.Live = reloadTo(ctx, env, &t, st); p.Live == "" {
					return nil, Undecided("settle", st, nil)
				}
			}
			p.Slots = findWrongSlots(&t, st)
			if args["roles"] == "true" {
				p.Roles = rolesToSettle(st)
			}

			idle := len(p.Proxies)+len(p.Behind)+len(p.Unknown)+len(p.PutBack)+len(p.Slots) == 0 && p.Roles == nil
			if idle && !servicerules.RolesInOrder(&st.Service) {
				return nil, advice.Errorf("settle: %w for the proxies; to fix the workers of %s, run: %s", actions.ErrNothingToDo, s.Name, deployed.SettleRoles(s))
			}
			if idle && len(t) > 0 {
				return nil, fmt.Errorf("settle: nothing was changed: %s %s", t[0].Subject, t[0].Text)
			}
			if idle {
				return nil, fmt.Errorf("settle: %w: all saved configs of %s match the live colour", actions.ErrNothingToDo, s.Name)
			}
			p.Takeover = lock.Check(ctx, &t, env, w, s)
			plan, err := p.plan(env, w, s)
			if err == nil {
				plan.Findings = t
			}
			return plan, err
		},
		Rebuild: services.Rebuilding(w, settled.plan),
	}
}

// PlanSettle returns the plan of `services settle`, for a deploy that has nothing else to do.
func PlanSettle(ctx context.Context, env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	return settle(w).Build(ctx, env, []fleet.Target{s.Target()}, nil)
}

func (p settled) plan(env *actions.Env, w services.World, s fleet.Service) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	steps, err := Follow(env, w, s, slices.Concat(p.Behind, p.Unknown), p.Live)
	if err != nil {
		return nil, err
	}
	for i, name := range p.Unknown {
		steps[len(p.Behind)+i].Name = fmt.Sprintf("reload %s with %s", name, p.Live)
	}
	plan := &actions.Plan{ID: p.Run, Kind: "service.settle", Params: raw, Targets: []fleet.Target{s.Target()}, Parallel: 1, Title: "save the live colour of " + s.Name, Steps: steps,
		Mutex: lock.Lock{World: w, Service: s, Takeover: p.Takeover, Back: true}}
	plan.Outcome = fmt.Sprintf("All users and workers of %s will be on its live colour, also after a restart.", s.Name)
	var last []actions.Step
	for _, servers := range p.PutBack {
		last = append(last, replicas.PutBackStep(w, s, servers))
	}
	if len(steps)+len(p.Proxies) == 0 && p.PutBack != nil {
		plan.Title = "put back the replicas of " + s.Name
		plan.Outcome = "Each replica that a restart has left out gets users again, once it answers."
	}
	if p.Slots != nil {
		refills, err := p.refillSteps(w, s)
		if err != nil {
			return nil, err
		}
		plan.Steps = append(refills, plan.Steps...) // before a late proxy's users move
		plan.Title = "give the proxies of " + s.Name + " the addresses of its machines"
		plan.Outcome = "Users reach each machine at its current address once it passes the proxy's health check, also after a restart."
	}
	if p.Roles != nil {
		plan.Title = fmt.Sprintf("give the work of %s to %s", s.Name, labelled(p.Roles.To, p.Roles.Will))
		last = append(last, roleSettling(env, w, s, *p.Roles)...)
	}
	if len(p.Proxies) == 0 {
		plan.Steps = append(plan.Steps, last...)
		return plan, nil
	}

	proxies, err := find(w, Params{Service: p.Service, Proxies: p.Proxies})
	if err != nil {
		return nil, err
	}
	for _, x := range proxies {
		plan.Steps = append(plan.Steps, actions.Step{
			Target: x.Target(s.Environment), Key: services.StepSettle, Name: fmt.Sprintf("settle %s", x.Spec().Name), Final: "the old file did not match the live colour",
			Done: func(ctx context.Context) (bool, error) {
				v, err := x.Look(ctx)
				if err == nil && !v.Agrees() {
					return false, actions.Observed(fmt.Sprintf("it sends users to %s, but its saved config says %s", v.LiveName, v.KeptName))
				}
				return err == nil, err
			},
			Do: func(ctx context.Context, _ actions.Progress) error { return x.Settle(ctx) },
		})
	}
	plan.Steps = append(plan.Steps, last...)
	return plan, nil
}

// findLeftOut returns the servers of a colour that restarts have left out, for each proxy.
func findLeftOut(t *services.Findings, st services.Present, c fleet.Colour) (found [][]replicas.Server) {
	for _, x := range st.Proxies {
		out := slices.DeleteFunc(replicas.FindOut(x), func(server replicas.Server) bool { return server.Colour != c })
		if len(out) > 0 {
			found = append(found, out)
			replicas.Describe(t, st.Name, out)
		}
	}
	return found
}

// appendPutBack ends a move of users with those servers. Only then is their colour live, so that each has to
// answer first. One that does not stays out, and delays no rollback.
func appendPutBack(steps []actions.Step, w services.World, s fleet.Service, leftOut [][]replicas.Server) []actions.Step {
	for _, servers := range leftOut {
		step := replicas.PutBackBeforeDeploy(w, s, servers)
		step.Stage = steps[len(steps)-1].Stage + 1
		steps = append(steps, step)
	}
	return steps
}

// rolesToSettle returns the parameters of a move of the work to the live colour, or nil if it is there.
func rolesToSettle(st services.Present) *Params {
	live := st.Colour(st.Live)
	lacksWeb := findLostWeb(live) != ""
	if st.Live == "" || servicerules.RolesInOrder(&st.Service) && !lacksWeb {
		return nil
	}

	live.Recall()
	p := &Params{Service: st.Name, From: st.Live.Other(), To: st.Live, Back: true, Roles: lasting(st.Service), Silent: st.Silent}
	p.Will, _ = live.Release()
	p.Was, _ = st.Colour(p.From).Release()
	if lacksWeb {
		p.LostWeb = someWeb
	}
	return p
}
