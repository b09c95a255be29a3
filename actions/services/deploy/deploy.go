// Package deploy implements the deploy action. It deploys a release to a service's idle
// colour on every engine, runs the gate, and optionally swaps.
package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	syncs "ringside/actions/registries"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/actions/services/lock"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// params holds everything needed to rebuild a deploy plan.
type params struct {
	Run       string           `json:"run"`
	Service   string           `json:"service"`
	Colour    fleet.Colour     `json:"colour"`
	Release   deployed.Release `json:"release"`
	Migration bool             `json:"migration,omitempty"` // the release contains a contract migration
	Stamp     string           `json:"stamp,omitempty"`     // the image's environment label at planning time; empty if absent or not read
	Sync      []syncs.Bring    `json:"sync,omitempty"`      // tags to copy to registries first
	Places    []place          `json:"places"`
	Rivals    []fleet.Target   `json:"rivals,omitempty"` // replaced containers of the live colour that would start at boot
	Ways      []gate.Way       `json:"ways,omitempty"`   // how the gate reaches the release
	Swap      *swap.Params     `json:"swap,omitempty"`   // nil to deploy without swapping
	Takeover  []string         `json:"takeover,omitempty"`
	Silent    []string         `json:"silent,omitempty"` // proxies unreachable at planning time
	Behind    []string         `json:"behind,omitempty"` // proxies that missed a switch; their users are moved off the idle colour first

	Count    int              `json:"count,omitempty"`    // web containers per engine; 0 means 1
	Headless bool             `json:"headless,omitempty"` // there are none
	Roles    []place          `json:"roles,omitempty"`    // containers of jobs, workers and singletons
	Needs    []need           `json:"needs,omitempty"`    // long-lived parts to start, in order
	Stores   []fleet.Target   `json:"stores,omitempty"`   // the long-lived containers and the volumes that it may migrate
	Hooks    []fleet.Hook     `json:"hooks,omitempty"`
	Was      deployed.Release `json:"was,omitzero"` // the live release
	Origin   record.Origin    `json:"origin,omitzero"`
	Enlist   []enlistment     `json:"enlist,omitempty"`

	Adoptions map[string]*record.Adoption `json:"adoptions,omitempty"` // by engine
	Local     map[string]string           `json:"local,omitempty"`     // image IDs by engine, for a release without a digest
	Without   []string                    `json:"without,omitempty"`   // engines that the deploy leaves alone
	TakeOut   []record.Server             `json:"take_out,omitempty"`  // their servers
	PutBack   []record.Server             `json:"put_back,omitempty"`  // servers that an earlier deploy took out

	Build  string      `json:"build,omitempty"`  // the build that makes the image, earlier in the run
	Source string      `json:"source,omitempty"` // the engine that has an image which is in no registry
	Setups ProxySetups `json:"setups,omitempty"`

	Carries bool `json:"carries,omitempty"` // the web containers have copies that they write to

	Backup     string   `json:"backup,omitempty"`  // the directory for the one before the jobs
	Expired    []string `json:"expired,omitempty"` // the backups that are deleted after it
	Assets     *assets  `json:"assets,omitempty"`
	KeepImages int      `json:"keep_images,omitempty"`

	Unapplied  []string `json:"unapplied,omitempty"`  // for the verdict, since --yes shows no notes
	Unsearched []string `json:"unsearched,omitempty"` // paths of shared volumes that may hold a database
	Unreadable []string `json:"unreadable,omitempty"` // likewise, where the search has failed

	drafts map[string]*record.History // by engine; see on.draft
}

// place holds the deploy's parameters for the web role on one engine, or for one container of
// another role.
type place struct {
	Role fleet.Role `json:"role,omitzero"`
	Nth  int        `json:"nth,omitempty"` // among the role's containers on the engine, from 2 on

	Engine     string         `json:"engine"`
	Repository string         `json:"repository"`
	Sum        string         `json:"sum"`                 // checksum of the container spec from the Compose file
	Stop       []fleet.Target `json:"stop,omitempty"`      // containers currently running in the colour
	Leftovers  []fleet.Target `json:"leftovers,omitempty"` // stopped containers from earlier deploys

	Policies map[string]string `json:"policies,omitempty"` // restart policies of the containers in Stop, by ID
	Restart  string            `json:"restart,omitempty"`  // restart policy of the new container
	Platform string            `json:"platform,omitempty"` // of the image; "" is the engine's own
	Hostname string            `json:"hostname,omitempty"` // replaces one that both colours would have
	Files    bool              `json:"files,omitempty"`    // files are copied into the new container

	Volumes map[int]map[string]string `json:"volumes,omitempty"` // unnamed volumes to carry over, by Nth and path
	Lasting map[string]string         `json:"lasting,omitempty"` // where its relative directories have their data, by path

	OwnImage bool   `json:"own_image,omitempty"` // a job that does not run the release's image
	FilesSum string `json:"files_sum,omitempty"` // of a job
}

// Actions returns the deploy action. It uses r to copy the release to registries that lack
// it.
func Actions(w services.World, r syncs.Registries) []actions.Action {
	d := &deployment{w, r}
	return []actions.Action{{
		ID: "service.deploy", Verb: "deploy", Title: "Deploy a release", Takes: fleet.KindService,
		Menu: actions.Menu{Group: actions.GroupRelease},
		Help: "Deploy a release to a service's idle colour and test it. With --swap, also switch users to it.",
		Args: []actions.Arg{
			{Name: "image", Required: true, Check: checkImage, Choices: choices, More: d.tags, Failed: failed, Help: "image to deploy: TAG, REPOSITORY:TAG, REPOSITORY@DIGEST, @live or @compose"},
			{Name: "sync", Flag: true, Default: "false", Check: checkBool, Help: "first copy it to registries that lack it, using the configured syncs"},
			{Name: "swap", Flag: true, Default: "false", Check: checkBool, Help: "swap if the gate passes"},
			swap.CanaryArg,
			{Name: "contract-migration", Flag: true, Default: "false", Check: checkBool, Help: "the release includes a contract migration: older releases will not work after it"},
			{Name: "skip-jobs", Flag: true, Default: "false", Check: checkBool, Help: "do not run the release's jobs, such as its migration"},
			{Name: "start-missing", Flag: true, Default: "false", Check: checkBool, Help: "first start the long-lived parts that are not running, such as a database"},
			{Name: "without", Join: actions.JoinWithCommas, Help: "skip these engines, separated by commas; they get no users until a later deploy"},
		},
		Why:   func(*actions.Env, []fleet.Target) string { return "" },
		Build: d.build, Rebuild: d.rebuild,
	}}
}

func checkBool(text string) error { _, err := strconv.ParseBool(text); return err }

type deployment struct {
	services.World
	registries syncs.Registries
}

func (d *deployment) rebuild(_ context.Context, env *actions.Env, raw json.RawMessage) (*actions.Plan, error) {
	var p params
	if err := json.Unmarshal(raw, &p); err != nil {
		return nil, fmt.Errorf("cannot read its parameters: %w", err)
	}
	s, err := services.Find(env, fleet.Target{Name: p.Service})
	if err != nil {
		return nil, err
	}
	return d.plan(env, s, p)
}

// plan builds the plan from its parameters alone. It syncs the registries, then pulls the
// image and creates a container on every engine, so that nothing running is touched until
// all engines are ready. It then replaces the old container, runs the gate, and switches
// users.
func (d *deployment) plan(env *actions.Env, s fleet.Service, p params) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	s = services.Narrowed(s, p.Without)
	s.Compose.Project = p.Origin.Project
	s.Compose.CopiesAll = !p.Origin.Lasting
	isNewSite := p.Was.Run == "" && slices.ContainsFunc(p.Setups, func(x proxySetup) bool { return x.Routes })
	s.Gate.ToleratesLogin = isNewSite && p.Swap != nil
	p.drafts = map[string]*record.History{}
	for _, pl := range p.Places {
		p.drafts[pl.Engine] = &record.History{}
	}
	mutex := lock.Lock{World: d.World, Service: s, Takeover: p.Takeover, To: p.Colour, Deploys: true, Moves: p.Swap != nil}
	mutex.CheckLive = func(ctx context.Context, run actions.RunRecord) error { return p.checkLive(ctx, d.World, s, run) }

	verb := "deploy"
	if p.Swap != nil {
		verb = "deploy and swap to"
	}
	plan := &actions.Plan{ID: p.Run, Kind: "service.deploy", Params: raw, Targets: []fleet.Target{s.Target()}, Parallel: max(len(p.Places), len(p.Sync)),
		Title: fmt.Sprintf("%s %s %s in %s", verb, s.Name, named(p.Release), p.Colour),
		Mutex: mutex, Compare: &actions.Comparing{}}
	for _, b := range p.Sync {
		st, err := b.Step(d.registries)
		if err != nil {
			return nil, err
		}
		st.Stage = stageSync
		st.Effects = append(st.Effects, actions.Changes.On(b.Sync)...)
		plan.Steps = append(plan.Steps, st)
	}
	behind, err := swap.Follow(env, d.World, s, p.Behind, p.Colour.Other())
	if err != nil {
		return nil, err
	}
	for _, st := range behind {
		st.Stage = stagePrepare
		plan.Steps = append(plan.Steps, st)
	}
	plan.Steps = append(plan.Steps, on{deployment: d, s: s, p: p}.adoptElsewhere()...)
	for _, t := range p.Rivals {
		e, ok := d.Engine(t.Scope)
		if !ok {
			return nil, fmt.Errorf("engine %s is not in the fleet any more", t.Scope)
		}
		st := services.Disarm(e, t)
		st.Stage = stagePrepare
		plan.Steps = append(plan.Steps, st)
	}
	for _, pl := range p.Places {
		e, ok := d.Engine(pl.Engine)
		if !ok {
			return nil, fmt.Errorf("engine %s is not in the fleet any more", pl.Engine)
		}
		o := on{Engine: e, deployment: d, env: env, s: s, p: p, place: pl}
		plan.Steps = append(plan.Steps, o.steps()...)
	}
	for _, st := range slices.Concat(services.TakeOut(d.World, s, p.Colour, p.TakeOut), services.PutBack(d.World, s, p.Colour, p.PutBack), d.enlistSteps(s, p)) {
		st.Stage = stageStart
		plan.Steps = append(plan.Steps, st)
	}
	test := gate.Gate{World: services.Without{World: d.World, Silent: p.Silent}, Service: s, Colour: p.Colour, Digest: p.Release.Digest, Times: s.Gate.Times, Ways: p.Ways, Fresh: true, Partial: p.TakeOut != nil}
	if !p.Headless {
		plan.Steps = append(plan.Steps, test.Step(stageGate))
	}
	p.declareMigrationAtStart(s, plan.Steps)
	next, err := d.addRoles(env, s, p, plan)
	if err != nil {
		return nil, err
	}
	setups, err := p.Setups.Steps(d.World, s, p.Run)
	if err != nil {
		return nil, err
	}
	afterHook := stageSync
	if slices.Contains(p.Hooks, fleet.BeforeDeploy) {
		afterHook++
	}
	next += insert(plan, afterHook, setups)

	if p.Swap != nil {
		more, err := swap.Steps(env, d.World, s, p.Swap.AfterDeploy(), next)
		if err != nil {
			return nil, err
		}
		plan.Steps, plan.Sides, plan.Restored = append(plan.Steps, more...), swap.Sides(*p.Swap), swap.Restored(*p.Swap)
	}

	if p.KeepImages > 0 {
		last := slices.MaxFunc(plan.Steps, func(a, b actions.Step) int { return a.Stage - b.Stage })
		insert(plan, last.Stage+1, []actions.Step{swap.PruneImages(env, d.World, s, p.KeepImages)})
	}

	if p.Swap != nil && p.Migration {
		swap.NeverPauseAfterJobs(plan.Steps)
	}
	swap.DeclareWorkOn(env, s, plan.Steps)
	if p.Swap == nil {
		for i := range plan.Steps {
			plan.Steps[i].AddEffectsBothWays(actions.Effect{Verb: actions.Changes, Target: s.Target(), Detail: &p})
		}
	}
	services.Outline(plan, p.move(s))
	p.addVerdict(s, plan.Steps)
	mutex.Yield(p.Run, plan.Steps)
	return plan, nil
}

// checkLive refuses a plan that a colleague's release has overtaken. A resume may have moved the users itself, and
// is left to the guards; what cannot be read is left to the steps.
func (p params) checkLive(ctx context.Context, w services.World, s fleet.Service, run actions.RunRecord) error {
	if run.Earlier != nil {
		return nil
	}
	if p.Swap != nil {
		w = services.Without{World: w, Silent: p.Swap.Silent, Deaf: p.Swap.Deaf}
	}
	st := services.Look(traffic.WithoutCounts(ctx), w, s)
	if st.Live == "" {
		return nil
	}

	live, isUniform := st.Colour(st.Live).Release()
	if isUniform && live.Run != "" && live.Run != p.Was.Run {
		return lock.ChangedSincePlan(s, live.Run)
	}
	return nil
}

func (p params) move(s fleet.Service) actions.Move {
	if p.Swap != nil {
		return p.Swap.Move()
	}
	m := services.NewMove(s.Name, p.Was, p.Release)
	m.Headless = p.Headless
	return m
}

// Stages of a deploy.
const (
	stageSync    = iota // copy the image to registries that lack it
	stagePrepare        // pull the image and create the container
	stageStart          // stop the old container, start the new one and check its health
	stageGate
)

func named(r deployed.Release) string {
	if r.Version != "" {
		return r.Version
	}
	return services.Short(r.Digest)
}

// addVerdict makes the deploy's last test say what is left to do.
func (p params) addVerdict(s fleet.Service, steps []actions.Step) {
	if p.Unsearched != nil {
		steps[0].Unchecked = "whether " + strings.Join(slices.Compact(p.Unsearched), ", ") + " holds a database"
	}
	if p.Unreadable != nil {
		steps[0].Unread = "whether " + strings.Join(slices.Compact(p.Unreadable), ", ") + " holds a database, since it could not be read"
	}

	var lines []string
	for _, text := range p.Unapplied {
		lines = append(lines, text+".")
	}
	if p.Swap == nil {
		lines = append(lines, fmt.Sprintf("Ready: %s %s. Still live: %s. To switch, run: %s", p.Colour, named(p.Release),
			strings.TrimSpace(string(p.Colour.Other())+" "+named(p.Was)), advice.Action("service.swap", s.Target())))
	}
	if p.Without != nil {
		lines = append(lines, fmt.Sprintf("Not deployed to %s. To catch up later, run: %s", strings.Join(p.Without, ", "), deployed.CatchUp(s)))
	}

	for i, st := range slices.Backward(steps) {
		if lines != nil && (st.Key == services.StepGate || st.Key == services.StepCreate) {
			steps[i].Do = func(ctx context.Context, pr actions.Progress) error {
				pr.Note(actions.Notes{actions.NoteVerdict: lines}) // shown only if the step succeeds
				return st.Do(ctx, pr)
			}
			return
		}
	}
}
