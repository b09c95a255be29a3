package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/planning/guards"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/lock"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// restoring holds the parameters of a restore.
type restoring struct {
	Run      string         `json:"run"`
	Service  string         `json:"service"`
	Dir      string         `json:"dir"`
	Sum      string         `json:"sum"` // of its manifest
	Loads    []load         `json:"loads"`
	Safety   string         `json:"safety,omitempty"` // where the present data is saved; "" if it is not
	Takeover []string       `json:"takeover,omitempty"`
	Verify   bool           `json:"verify,omitempty"`
	Earlier  record.Restore `json:"earlier,omitzero"`   // the restore before this one
	Snapshot string         `json:"snapshot,omitempty"` // which is fetched into Dir first
	Size     int64          `json:"size,omitempty"`     // of that snapshot
	Passed   []string       `json:"passed,omitempty"`   // the newer backups that "latest" has passed over, and why
	Outside  []string       `json:"outside,omitempty"`  // see describeOutside
	downtime

	IsCopy bool              `json:"copy,omitempty"` // the backup is another service's or environment's
	Fits   bool              `json:"fits,omitempty"` // the live release is known to fit it
	Kept   []string          `json:"kept,omitempty"` // what the backup has and the restore leaves alone, and why
	Jobs   map[string]string `json:"jobs,omitempty"` // those that have run on the backup's data
}

// load says what an item of the backup replaces.
type load struct {
	Item int         `json:"item"`
	To   data.Source `json:"to"`

	Objects []fleet.Target `json:"objects,omitempty"` // the container and volumes of To
	Only    []string       `json:"only,omitempty"`    // the paths that it replaces, if the item has no other files
}

func (p restoring) places() (sources []data.Source) {
	for _, l := range p.Loads {
		sources = append(sources, l.To)
	}
	return sources
}

func buildRestore(ctx context.Context, env *actions.Env, w services.World, s fleet.Service, args actions.Args) (*actions.Plan, error) {
	now, unreadClock := readServerTime(ctx, w, s)
	if unreadClock != nil { // a wrong argument is reported first
		now = env.Now()
	}
	chosen, err := findSource(ctx, env.Fleet, s, args, now)
	if err != nil {
		return nil, &actions.ArgumentError{Err: fmt.Errorf("restore: %w", err)}
	}
	from := chosen.folder

	found, err := data.Read(ctx, w, s)
	if err == nil {
		err = cmp.Or(unreadClock, checkDeployed(found), checkPartsExist(found))
	}
	needsDeploy := errors.Is(err, data.ErrNotDeployed) || found != nil && found.Absent != nil
	if needsDeploy && from.Release != (Release{}) {
		err = fmt.Errorf("%w. The backup was made under release %s", err, from.Release.withCommit())
	}
	if err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}

	var t services.Findings
	p := restoring{Run: actions.NewID(env.Now()), Service: s.Name, Dir: from.dir, Sum: from.sums[manifestFile], Earlier: found.History.Restore}
	if from.Missing == nil {
		p.Jobs = from.Jobs
	}
	p.Snapshot = chosen.snapshot
	p.Size = chosen.size
	p.Passed = chosen.passedOver
	chosen.judgeChoice(&t, s, found.History, now)
	p.judgeOrigin(&t, from, s, args)
	if err := p.matchItems(ctx, &t, from, found); err != nil {
		return nil, fmt.Errorf("restore: %w", err)
	}
	if p.Loads == nil && p.Kept != nil {
		return nil, fmt.Errorf("restore: %w: it would not change %s", actions.ErrNoWay, strings.Join(p.Kept, "; "))
	}
	if p.Loads == nil {
		return nil, fmt.Errorf("restore: %s has none of the backup's databases and volumes; first deploy it, with --swap --start-missing", s.Name)
	}

	live, _ := readLiveRelease(ctx, w, s)
	p.judgeFit(&t, env.Fleet, s, live, from.Manifest)
	p.refuseOtherEnvironments(&t, env.Fleet, found, from)
	p.chooseWriters(&t, env.Fleet, found, p.places())
	p.inheritWriters(&t, found)
	p.Verify = args["without-verifying"] != "true" && slices.ContainsFunc(p.places(), data.Source.IsServer)

	t.Add("restore/replaces", actions.Warn, s.Name, "is down while the backup of %s (%s) replaces %s",
		from.Began.Local().Format("2006-01-02 15:04"), human.Relative(from.Began, now), data.Describe(p.places()))
	p.Outside = describeOutside(ctx, found)
	for _, text := range slices.Concat(dropOutside(from.LeftOut), p.Outside, p.Kept) {
		if named, isInDoubt := strings.CutPrefix(text, doubtfulDatabase); isInDoubt {
			t.Lead("restore/left-out", s.Name, "may also replace the database %s", named)
		} else if p.replacesDespite(text, from.Items) {
			t.Lead("restore/left-out", s.Name, "gets an incomplete copy of %s", sanitize.Line(text))
		} else {
			t.Add("restore/left-out", actions.Note, s.Name, "stays as it is: %s", sanitize.Line(text))
		}
	}

	if args["without-saving"] == "true" {
		t.Add("restore/unsaved", actions.Block, s.Name, "its current data is not saved, and is lost permanently")
	} else {
		dir, err := NewDir(s, p.Run, now)
		if err != nil {
			return nil, err
		}
		p.Safety = dir + "-before-restore"
		t.Add("restore/saved", actions.Note, s.Name, "its current data is saved first, in %s", p.Safety)
	}

	p.judgeRoom(ctx, &t, w, s, chosen, p.planSpares(&t, env.Fleet, found, now))
	p.Takeover = lock.Check(ctx, &t, env, w, s)
	plan, err := p.plan(env, w, s)
	if err != nil {
		return nil, err
	}

	// Scripts rely on this refusal. For the backup of another machine, the run waits. So it does where the
	// lock may be that of an off-site copy, which needs no data.
	if l, isLocked := guards.LockOn(ctx, env, plan, dataOf(s)); isLocked && s.Backups.Offsite == nil {
		t.Refuse("restore/backing-up", s.Name, "is being backed up by run %s; wait for it, or cancel it", l.Run)
	}
	return t.Into(plan, nil)
}

// replacesDespite reports whether a gap of the backup is in something that is loaded all the same,
// as in "Redis in cache: its writes since the database's last snapshot".
func (p *restoring) replacesDespite(gap string, items []Item) bool {
	return slices.ContainsFunc(p.Loads, func(l load) bool {
		it := items[l.Item]
		return len(it.Files) > 0 && strings.HasPrefix(gap, it.Source.String()+": ")
	})
}

// judgeOrigin decides whether the backup is restored whole, fills a copy, or is refused.
func (p *restoring) judgeOrigin(t *services.Findings, from *folder, s fleet.Service, args actions.Args) {
	recorded := Origin{Service: from.Service, Environment: from.Environment, Site: fleet.SiteKey(from.Site), Alias: from.Alias}
	if recorded.hasNamesOf(s) && !recorded.isElsewhere(s) {
		return
	}

	if recorded.predatesEnvironment(s) && args[argFrom] == "" {
		t.Add("restore/no-environment", actions.Warn, s.Name, "is in %s, but this backup of %s has no environment. That is expected if you set the environment after the backup was made", s.Environment, recorded)
		return
	}

	sameEnvironment := isSameEnvironment(from.Environment, s.Environment)
	if sameEnvironment && recorded.wasAt(args[argMovedFrom]) {
		t.Lead("restore/moved", s.Name, "gets all the data of %s, also its passwords and queues", recorded)
		return
	}

	p.IsCopy = true
	t.Lead("restore/copy", s.Name, "keeps its own passwords and queues. Pending jobs in the application's tables are copied, and will run")

	origin := sanitize.Line(from.Service + " in " + cmp.Or(from.Environment, "no environment"))
	asCopy := advice.Flag(argFrom).To(sanitize.Line(from.Service))
	switch isRequested := args[argFrom] == from.Service; {
	case !isRequested && sameEnvironment && recorded.isElsewhere(s):
		t.Refuse("restore/other", s.Name, "this is a backup of another site, %s. If your site has moved from there, add %s; to copy that site's data, add %s", recorded, advice.Flag(argMovedFrom).To(recorded.String()), asCopy)
	case !isRequested:
		t.Refuse("restore/other", s.Name, "this is a backup of %s; to restore it into this service, add %s", origin, asCopy)
	case fleet.IsProduction(s.Environment) && !sameEnvironment:
		t.Add("restore/into-production", actions.Block, s.Name, "is in production, and would get the data of %s", origin)
	}
}

// inheritWriters adds the containers that an unfinished restore has stopped, so that this one starts them.
func (p *restoring) inheritWriters(t *services.Findings, found *data.List) {
	if !p.Earlier.Unfinished {
		return
	}
	t.Add("restore/again", actions.Note, p.Service, "its current data may be incomplete: the restore in run %s has not finished", p.Earlier.Run)
	p.Always = append(p.Always, p.Earlier.Always...)

	for _, on := range found.Engines {
		for _, c := range on.Picture.Containers {
			if slices.Contains(p.Earlier.Stopped, c.ID) && !services.IsActive(c) {
				p.Writers = append(p.Writers, services.ContainerTarget(found.Service, c.Engine, c.ID, c.Name))
			}
		}
	}
}

// checkDeployed fails for a project that only Compose has run so far, since its writers are no release.
func checkDeployed(found *data.List) error {
	hasRelease := func(on services.EngineEstate) bool { return len(on.Releases) > 0 }
	runsItself := func(on services.EngineEstate) bool {
		return slices.ContainsFunc(on.LongLived, func(c *docker.Container) bool { return c.Service == found.Compose.Service })
	}
	if !slices.ContainsFunc(found.Engines, hasRelease) && slices.ContainsFunc(found.Engines, runsItself) {
		return fmt.Errorf("%s %w", found.Name, data.ErrNotDeployed)
	}
	return nil
}
