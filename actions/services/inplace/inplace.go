// Package inplace releases a whole Compose project with Docker Compose on its server.
//
// Colours still take turns, though only one exists at a time. The new web container gets the port
// that the proxy does not use, so the site stays closed until the usual switch opens it.
package inplace

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/actions/services/gate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/ssh"
)

// Strategy extends the actions of blue-green to the services that are deployed in place.
type Strategy struct {
	World services.World
	// Reach returns a shell beside an engine, or nil if there is none; see LoginOf.
	Reach func(fleet.Engine) *ssh.Host
}

// IDs of the actions.
const (
	deployID   = "service.deploy"
	swapID     = "service.swap"
	rollbackID = "service.rollback"
)

var withDataArg = actions.Arg{Name: "with-data", Flag: true, OnlyIfGiven: true, Default: "false", Help: "for a service deployed in place: also restore the data from before the release"}

var withoutSavingArg = actions.Arg{Name: "without-saving", Flag: true, OnlyIfGiven: true, Default: "false", Help: "for a service deployed in place: do not copy the data on the server first"}

// Extend returns the actions, of which deploy, swap and rollback now go by a service's strategy.
func (strategy Strategy) Extend(all []actions.Action) []actions.Action {
	planners := map[string]func(*planner, context.Context) error{
		deployID:   (*planner).planDeploy,
		swapID:     (*planner).planSwap,
		rollbackID: (*planner).planRollback,
	}
	for i, plain := range all {
		if plan := planners[plain.ID]; plan != nil {
			all[i] = strategy.extend(plain, plan)
		}
		all[i].AdaptMenu = adaptMenu(plain)
	}
	return all
}

func (strategy Strategy) extend(plain actions.Action, plan func(*planner, context.Context) error) actions.Action {
	extended := plain
	if plain.ID == rollbackID {
		extended.Args = append(slices.Clip(plain.Args), withDataArg)
	} else {
		extended.Args = append(slices.Clip(plain.Args), withoutSavingArg)
	}

	extended.Why = func(env *actions.Env, targets []fleet.Target) string {
		for _, t := range targets {
			if s, _ := services.Find(env, t); s.InPlace {
				return ""
			}
		}
		return plain.Why(env, targets)
	}

	extended.Build = func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
		s, _ := services.Find(env, targets[0])
		if !s.InPlace && args[withDataArg.Name] == "true" {
			return nil, refuseArgument("rollback: --with-data is only for a service that is deployed in place; for %s, use %s", s.Name, advice.Command("services restore"))
		} else if !s.InPlace {
			return plain.Build(ctx, env, targets, args)
		}

		planning, err := strategy.newPlanner(ctx, env, s, plain.ID, args)
		if err == nil {
			err = plan(planning, ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", plain.Verb, err)
		}
		planning.planWithoutSaving()
		return planning.finish(ctx)
	}

	extended.Rebuild = func(ctx context.Context, env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
		var p params
		if json.Unmarshal(raw, &p) != nil || p.Strategy != fleet.InPlace {
			return plain.Rebuild(ctx, env, raw)
		}
		s, err := services.Find(env, fleet.Target{Name: p.Service})
		if err != nil {
			return nil, err
		}
		srv, err := strategy.findServer(s)
		if err != nil {
			return nil, err
		}
		return newRun(srv, p).buildPlan(env)
	}
	return extended
}

func refuseArgument(format string, args ...any) error {
	return &actions.ArgumentError{Err: fmt.Errorf(format, args...)}
}

// move is what the readers of any service's runs expect of one that moves users.
type move struct {
	From fleet.Colour     `json:"from"`
	To   fleet.Colour     `json:"to"`
	Was  deployed.Release `json:"was"`
	Will deployed.Release `json:"will"`
}

// params holds everything needed to rebuild a plan.
type params struct {
	Strategy  string `json:"strategy"`
	Kind      string `json:"kind"`
	Run       string `json:"run"`
	Service   string `json:"service"`
	Project   string `json:"project"`
	Directory string `json:"directory"`
	move

	Serial     int         `json:"serial,omitempty"` // of the Change that the plan saw
	Unfinished *unfinished `json:"unfinished,omitempty"`
	AsksFront  bool        `json:"asks_front,omitempty"` // "/" must not fail before the site opens
	Logins     logins      `json:"logins,omitzero"`

	Live      gate.Result `json:"live,omitzero"`        // what the release that it leaves has answered
	Open      gate.Open   `json:"open,omitempty"`       // its open requests, if it has served users
	SkipsHome bool        `json:"skips_home,omitempty"` // no way back requests "/"

	Counters  map[string]counters      `json:"counters,omitempty"` // by proxy, if that release has served users
	baselines map[string]gate.Baseline // see takeBaseline

	Routes []fleet.FurtherRoute `json:"routes,omitempty"` // those that must answer

	Hooks     []fleet.Hook       `json:"hooks,omitempty"`
	Setups    deploy.ProxySetups `json:"setups,omitempty"`
	Takeover  []string           `json:"takeover,omitempty"`
	Ways      []gate.Way         `json:"ways,omitempty"`
	FrontAt   string             `json:"front_page_at,omitempty"` // see swap.Params
	Stops     []string           `json:"stops,omitempty"`         // names of containers
	Databases []string           `json:"databases,omitempty"`     // those that keep running
	Colours   map[string]string  `json:"colours,omitempty"`       // the restart policies of blue-green's containers, by ID

	// Of a deploy.
	Colour    fleet.Colour     `json:"colour,omitempty"`
	Release   deployed.Release `json:"release,omitzero"`
	Swap      *move            `json:"swap,omitempty"`
	Migration bool             `json:"migration,omitempty"`
	SkipJobs  bool             `json:"skip_jobs,omitempty"`
	Image     string           `json:"image,omitempty"` // the tag or digest that the user has named
	Layout    record.Layout    `json:"layout,omitzero"` // a member without an Image has yet to get one
	Origin    record.Origin    `json:"origin,omitzero"`
	Backup    string           `json:"backup,omitempty"`
	Expired   []string         `json:"expired,omitempty"` // the backups that are deleted after it
	SkipSave  bool             `json:"skip_save,omitempty"`
	Rebuilds  bool             `json:"rebuilds,omitempty"`   // every build must get fresh bases
	Repeats   bool             `json:"repeats,omitempty"`    // the user has asked for the live release again
	KeptBases []string         `json:"kept_bases,omitempty"` // the databases whose builds use the engine's copies
	CopyOf    string           `json:"copy_of,omitempty"`    // the earlier release that is deployed again
	Adopts    bool             `json:"adopts,omitempty"`     // Was is what "docker compose up" has started

	// Of a rollback.
	Rival    string `json:"rival,omitempty"`
	Ends     bool   `json:"ends,omitempty"`      // it undoes an unfinished change
	Restore  string `json:"restore,omitempty"`   // the saved data that the user wants back
	KeepsJob bool   `json:"keeps_job,omitempty"` // that copy was made after a job whose release went back

	WasNeverLive bool `json:"was_never_live,omitempty"` // the release that it leaves is no way back
}

func (p params) isRollback() bool { return p.Kind == rollbackID }

// isUrgent is true of a rollback that leaves the data alone. Nothing that it can do without may stop it.
func (p params) isUrgent() bool { return p.isRollback() && p.Restore == "" }

// onlyAccepts reports whether a swap finds its release open already.
func (p params) onlyAccepts() bool { return p.Kind == swapID && p.Was.Run == p.Will.Run }

func (p params) movesUsers() bool { return (p.Kind != deployID || p.Swap != nil) && !p.onlyAccepts() }
