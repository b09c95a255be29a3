package registries

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/match"
	"ringside/backends/fleet"
	"ringside/backends/registry"
)

// runParams holds a sync run's parameters as stored in the ledger.
type runParams struct {
	Syncs []syncParams `json:"syncs"`
	Deep  bool         `json:"deep,omitempty"`
}

// syncParams lists what one sync will copy and delete.
type syncParams struct {
	fleet.Target
	Create []string `json:"create,omitempty"` // Harbor projects to create at the target
	New    []string `json:"new,omitempty"`    // target repositories that were empty
	Copy   []wanted `json:"copy,omitempty"`
	Delete []wanted `json:"delete,omitempty"`

	Unmatched string `json:"unmatched,omitempty"` // names the entries that find nothing at the source
}

// wanted is a tag and its digest at planning time.
type wanted struct {
	Repository string `json:"repository"` // at the source
	Tag        string `json:"tag"`
	Digest     string `json:"digest"`           // at the source, or at the target for a delete
	Was        string `json:"was,omitempty"`    // the target's previous digest; empty if absent
	Repair     bool   `json:"repair,omitempty"` // the target has the tag, but has lost parts of its image
}

func runAction(r Registries) actions.Action {
	return actions.Action{
		ID: "sync.run", Verb: "run", Title: "Sync now", Takes: fleet.KindSync, Many: true,
		Menu: actions.Menu{Spoken: "sync", Key: "registries.sync"},
		Help: "Copy missing and moved tags.",
		Args: []actions.Arg{
			{Name: "repository", Join: actions.JoinLines, Check: checkRepository, Help: "only these source repositories (name or wildcard); empty: all"},
			{Name: "image-tag", Join: actions.JoinLines, Check: checkTag, Help: "only these tags (name, wildcard or version range); empty: all"},
			{Name: "only", Join: actions.JoinWithCommas, Check: checkOnly, Help: "only these source tags: REPOSITORY:TAG, comma-separated; empty: all"},
			{Name: "deep", Flag: true, Default: "false", Help: "also check the images that are already there: repair missing blobs or manifests, and copy new signatures and other referrers"},
			{Name: "delete-extra", Flag: true, Default: "false", Help: "delete tags that the source no longer has, up to the sync's delete_extra limit"},
		},
		Why: func(env *actions.Env, targets []fleet.Target) string { return idle(env, r, targets) },
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			p := runParams{Deep: args["deep"] == "true"}
			only, err := newFilter(args)
			if err != nil {
				return nil, &actions.ArgumentError{Err: err}
			}
			var findings []actions.Finding
			var notes []string
			hasWork := false
			for _, t := range targets {
				s, ok := r.Sync(t.Name)
				if !ok {
					return nil, fmt.Errorf("unknown sync %q", t.Name)
				}
				one, found, note, err := look(ctx, s, t, audit{env, args, only})
				if err != nil {
					return nil, err
				}
				findings = append(findings, actions.Fold(one.skipRefused(actions.UnattendedIn(ctx), s, found))...)
				notes = append(notes, note)
				hasWork = hasWork || len(one.Copy)+len(one.Delete) > 0
				if len(one.Copy)+len(one.Delete) > 0 || one.Unmatched != "" {
					p.Syncs = append(p.Syncs, one)
				}
			}
			if !hasWork {
				return nil, explainNoSteps(ctx, findings, notes)
			}
			plan, err := p.plan(r)
			if err != nil {
				return nil, err
			}
			plan.Findings = findings
			return plan, nil
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, _ *actions.Env, p runParams) (*actions.Plan, error) {
			return p.plan(r)
		}),
	}
}

func explainNoSteps(ctx context.Context, findings []actions.Finding, notes []string) error {
	isRepeated := actions.UnattendedIn(ctx) != nil // then the list of problems has the entries that find nothing
	for _, f := range findings {
		if f.Level > actions.Note || (f.ID() == findingUnmatched && !isRepeated) {
			return fmt.Errorf("run: %s %s", f.Subject, f.Text)
		}
		notes = append(notes, f.Line())
	}
	return nothing("run", notes)
}

// idle returns a reason if the cached state shows that there is nothing to do.
func idle(env *actions.Env, r Registries, targets []fleet.Target) string {
	for _, t := range targets {
		f, e := registry.Latest(env.State(), t.Name)
		s, known := r.Sync(t.Name)
		if !e.Heard || f == nil || !known || e.Err != nil || f.Swept.IsZero() || !f.IsUpToDate() || s.Spec().Referrers {
			return ""
		}
	}
	return "the target is up to date"
}

// filter limits a sync to some repositories and tags.
type filter struct {
	repositories, tags match.Patterns
	only               map[string]map[string]bool // tags by repository; nil for all
}

func newFilter(args actions.Args) (f filter, err error) {
	if s := args["repository"]; s != "" {
		if f.repositories, err = match.ParseRepositories(strings.Split(s, "\n")); err != nil {
			return f, fmt.Errorf("repository: %w", err)
		}
	}
	if s := args["image-tag"]; s != "" {
		if f.tags, err = match.ParseTags(strings.Split(s, "\n")); err != nil {
			return f, fmt.Errorf("tag: %w", err)
		}
	}
	if f.only, err = parseOnly(args["only"]); err != nil {
		return f, fmt.Errorf("only: %w", err)
	}
	return f, nil
}

func (f filter) repository(name string) bool {
	return (f.repositories == nil || f.repositories.Match(name)) && (f.only == nil || f.only[name] != nil)
}

// ofRepositories returns nil if the filter selects them all.
func (f filter) ofRepositories() func(name string) bool {
	if f.repositories == nil && f.only == nil {
		return nil
	}
	return f.repository
}

func (f filter) tag(repository, name string) bool {
	return (f.tags == nil || f.tags.Match(name)) && (f.only == nil || f.only[repository][name])
}

// picks returns a repository's tags that match the filter, plus the tags that refer to their
// images.
func (f filter) picks(r *registry.Repository) map[string]bool {
	names, digests := map[string]bool{}, map[string]bool{}
	for more := true; more; {
		more = false
		for _, t := range r.Tags {
			if !names[t.Name] && (f.tag(r.Name, t.Name) || t.Subject != "" && digests[t.Subject]) {
				names[t.Name], digests[t.Source], more = true, true, true
			}
		}
	}
	return names
}

// parseOnly parses a list of literal tag names, without wildcards.
func parseOnly(text string) (map[string]map[string]bool, error) {
	if text == "" {
		return nil, nil
	}
	out := map[string]map[string]bool{}
	for name := range strings.SplitSeq(text, ",") {
		repository, tag, err := SplitTag(strings.TrimSpace(name))
		if err != nil {
			return nil, err
		}
		if out[repository] == nil {
			out[repository] = map[string]bool{}
		}
		out[repository][tag] = true
	}
	return out, nil
}

func checkOnly(s string) error { _, err := parseOnly(s); return err }

func checkRepository(s string) error {
	_, err := match.ParseRepositories(strings.Split(s, "\n"))
	return err
}
func checkTag(s string) error { _, err := match.ParseTags(strings.Split(s, "\n")); return err }

// look compares the current state of both registries. note explains an empty result.
func look(ctx context.Context, s *registry.Sync, t fleet.Target, a audit) (p syncParams, findings []actions.Finding, note string, err error) {
	p.Target = t
	only := a.only
	deep := a.args["deep"] == "true"
	extra := a.args["delete-extra"] == "true"

	ctx, cancel := context.WithTimeout(ctx, lookLimit)
	defer cancel()
	facts, err := s.Look(ctx, only.ofRepositories())
	if err != nil {
		return p, nil, "", err
	}
	tell := func(id string, level actions.Level, subject, text string) {
		findings = append(findings, actions.NewFinding(id, level, subject, text))
	}
	if p.Unmatched = facts.DescribeUnmatched(); p.Unmatched != "" {
		findings = append(findings, leadingNote(findingUnmatched, t.Name, "is incomplete: "+p.Unmatched+"; "+fixUnmatched))
	}

	copies := readLastCopies(a.env, s, t)
	equal := 0
	for _, repository := range facts.Repositories {
		var spared []string
		isMostlyGone := repository.LacksMostAtSource()
		picked := only.picks(repository)
		unknown := map[string][]string{} // tags, grouped by why they cannot be compared
		for _, y := range repository.Tags {
			if !picked[y.Name] {
				continue
			}
			w := wanted{Repository: repository.Name, Tag: y.Name, Digest: y.Source, Was: y.Target}
			switch y.State {
			case registry.Gone, registry.Moved:
				p.Copy = append(p.Copy, w)
			case registry.Equal:
				if equal++; deep {
					p.Copy = append(p.Copy, w)
				}
			case registry.Extra:
				if extra && repository.MayBeLost() {
					spared = append(spared, y.Name)
				} else if extra {
					w.Digest = y.Target
					p.Delete = append(p.Delete, w)
					findings = append(findings, copies.judge(w, isMostlyGone)...)
				}
			case registry.Unknown:
				unknown[y.Why] = append(unknown[y.Why], y.Name)
			}
		}
		if spared != nil {
			findings = append(findings, noteSpared(facts, repository, spared))
		}
		for _, why := range slices.Sorted(maps.Keys(unknown)) {
			tell("stale/uncompared", actions.Warn, t.Name+"/"+repository.Name, fmt.Sprintf("%s cannot be compared and will not be copied: %s: %s", human.Count(len(unknown[why]), "tag"), human.Few(unknown[why], 3), why))
		}
	}
	copies.keepUnsettled(actions.UnattendedIn(ctx), facts, p.Delete)

	refused := p.prepare(ctx, s, facts)
	for _, repository := range slices.Sorted(maps.Keys(refused)) {
		tell("repository/read-only", actions.Warn, s.To().Spec().Name+"/"+repository, "does not accept pushes; skipped: "+fleet.Reason(refused[repository]))
	}
	findings = append(findings, judgeOverwrites(ctx, s, p.Copy)...)

	repairs, unchecked := a.findRepairs(ctx, s, facts)
	p.Copy = append(repairs, p.Copy...)
	findings = append(findings, unchecked...)

	switch most := s.Spec().DeleteExtra; {
	case len(p.Delete) == 0:
	case most == 0:
		return p, nil, "", &actions.ArgumentError{Err: fmt.Errorf("sync %s cannot delete tags: its delete_extra is not set", t.Name)}
	case len(p.Delete) > most:
		tell("delete/too-many", actions.Block, t.String(), fmt.Sprintf("%d tags would be deleted, but delete_extra allows %d at a time: check that the source is complete", len(p.Delete), most))
	}
	return p, findings, fmt.Sprintf("%s: %s up to date", t.Name, human.Count(equal, "tag")), nil
}

// prepare finds the repositories that are new to the target. It skips those that the target
// would reject, unless the missing project can be created.
func (p *syncParams) prepare(ctx context.Context, s *registry.Sync, facts *registry.Facts) map[string]error {
	for _, r := range facts.Repositories {
		wanted := slices.ContainsFunc(p.Copy, func(w wanted) bool { return w.Repository == r.Name })
		if wanted && !slices.ContainsFunc(r.Tags, func(t registry.Tag) bool { return t.Target != "" }) {
			p.New = append(p.New, r.Target)
		}
	}
	refused := s.Refused(ctx, p.New)
	for repository, err := range refused {
		if registry.LacksProject(err) {
			p.Create = append(p.Create, registry.Project(repository))
			delete(refused, repository)
		}
	}
	slices.Sort(p.Create)
	p.Create = slices.Compact(p.Create)
	p.Copy = slices.DeleteFunc(p.Copy, func(w wanted) bool { return refused[s.Spec().TargetName(w.Repository)] != nil })
	return refused
}

// createStep creates a project in the target Harbor. A rollback leaves it in place.
func createStep(r *registry.Registry, sync fleet.Target, project string) actions.Step {
	return actions.Step{
		Target: sync, Stage: -1, Timeout: createLimit, Key: "project", Name: fmt.Sprintf("create project %s at %s", project, r.Spec().Name),
		Done: func(ctx context.Context) (bool, error) { return r.HasProject(ctx, project) },
		Do:   func(ctx context.Context, _ actions.Progress) error { return r.CreateProject(ctx, project) },
		Undo: stays, Undone: gone,
	}
}

// stays and gone implement a no-op undo, for copies that are harmless to keep.
func stays(context.Context, actions.Progress) error { return nil }
func gone(context.Context) (bool, error)            { return true, nil }

// plan builds the plan from its parameters alone. Deletes run after all copies.
func (p runParams) plan(r Registries) (*actions.Plan, error) {
	raw, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	plan := &actions.Plan{Kind: "sync.run", Params: raw, Parallel: tagsAtOnce, StopAt: 3}
	copies, deletes := 0, 0
	for _, one := range p.Syncs {
		s, ok := r.Sync(one.Name)
		if !ok {
			return nil, fmt.Errorf("sync %s is not in the fleet any more", one.Name)
		}
		plan.Targets = append(plan.Targets, one.Target)
		for _, project := range one.Create {
			plan.Steps = append(plan.Steps, createStep(s.To(), one.Target, project))
		}
		if one.Unmatched != "" {
			plan.Steps = append(plan.Steps, unmatchedStep(one))
		}
		copier := s.Copier(s.Latest())
		for _, repository := range one.New {
			copier.Fresh(repository)
		}
		for _, w := range one.Copy {
			if w.Repair {
				plan.Steps = append(plan.Steps, repairStep(s, w))
			} else {
				plan.Steps = append(plan.Steps, copyStep(s, copier, one.Target, w, p.Deep))
			}
		}
		for _, w := range one.Delete {
			step := deleteStep(s.To(), tagTarget(s.To(), s.Spec().TargetName(w.Repository), w.Tag), s.Spec().TargetName(w.Repository), w.Tag, w.Digest)
			step.Stage = 1
			step.Do = after(step.Do, func() { s.Touched(w.Repository) })
			plan.Steps = append(plan.Steps, step)
		}
		copies, deletes = copies+len(one.Copy), deletes+len(one.Delete)
	}
	plan.Title = title(plan.Targets, copies, deletes)
	return plan, nil
}

// title returns a title such as "sync tyo-sha: copy 3 tags, delete 1 tag".
func title(targets []fleet.Target, copies, deletes int) string {
	var names, what []string
	for _, t := range targets {
		names = append(names, t.Name)
	}
	if copies > 0 {
		what = append(what, "copy "+human.Count(copies, "tag"))
	}
	if deletes > 0 {
		what = append(what, "delete "+human.Count(deletes, "tag"))
	}
	return "sync " + strings.Join(names, ", ") + ": " + strings.Join(what, ", ")
}

func tagTarget(r *registry.Registry, repository, tag string) fleet.Target {
	spec := r.Spec()
	return fleet.Target{Kind: fleet.KindTag, Scope: spec.Name, Name: repository + ":" + tag, Site: spec.Site, Environment: spec.Environment}
}

// Keys of the steps that copy a tag for a sync, and that delete one.
const (
	StepCopy   = "copy"
	stepDelete = "delete"
)

// copyStep copies one tag. Undo deletes a new tag, or points an existing one back at its
// previous image.
func copyStep(s *registry.Sync, c *registry.Copier, sync fleet.Target, w wanted, deep bool) actions.Step {
	to, repository := s.To(), s.Spec().TargetName(w.Repository)
	deep = deep && w.Was == w.Digest
	there := digestIs(to, repository, w.Tag, w.Digest)
	looked, copied := false, false // used by a single lane, so no race
	step := actions.Step{
		Target: tagTarget(to, repository, w.Tag), Timeout: copyLimit, ShowsWithin: tagLimit,
		Key: StepCopy, Name: fmt.Sprintf("copy %s:%s to %s", w.Repository, w.Tag, to.Spec().Name),
		Done: func(ctx context.Context) (bool, error) {
			switch {
			case deep && !looked: // an image's digest does not cover its referrers
				return false, actions.Observed("signatures not checked")
			case copied: // the copy has just verified it
				copied = false
				return true, nil
			}
			ok, seen := there(ctx)
			if !ok && s.Lists(ctx, w.Repository, w.Tag) {
				return true, nil
			}
			return ok, seen
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			res, err := c.Copy(logWaits(ctx, pr), registry.Job{Repository: w.Repository, Tag: w.Tag, TargetRepository: repository, Digest: w.Digest, Behind: !deep, Deep: deep}, bytesOf(pr))
			s.Touched(w.Repository)
			switch {
			case err != nil && c.Alone(err):
				return actions.Alone(errors.New(why(err)))
			case err != nil:
				return errors.New(why(err))
			}
			looked, copied = true, !deep
			tell(pr, res)
			return nil
		},
	}
	if repository != w.Repository {
		step.Name = fmt.Sprintf("copy %s:%s to %s as %s", w.Repository, w.Tag, to.Spec().Name, repository)
	}
	if w.overwrites() {
		step.Name += fmt.Sprintf(" (replaces %.19s)", w.Was)
	}
	switch {
	case deep:
		step.Name = fmt.Sprintf("copy the signatures of %s:%s to %s", w.Repository, w.Tag, to.Spec().Name)
		step.Final = "copied signatures are not removed"
	case registry.Refers(w.Tag):
		step.Undo, step.Undone = stays, gone
	case w.Was == "":
		step.Undone = notAt(to, repository, w.Tag, w.Digest)
		step.Undo = func(ctx context.Context, pr actions.Progress) error {
			defer s.Touched(w.Repository)
			return deleted(ctx, pr, to, repository, w.Tag, w.Digest)
		}
	default:
		step.Undo = func(ctx context.Context, pr actions.Progress) error {
			defer s.Touched(w.Repository)
			return retag(ctx, pr, to, repository, w.Tag, w.Digest, w.Was)
		}
	}
	return step
}

// unmoved returns an error if a tag points to an image that the plan does not know: somebody has
// pushed it since.
func unmoved(ctx context.Context, r *registry.Registry, repository, tag string, known ...string) error {
	now, err := r.Digest(ctx, repository, tag)
	switch {
	case registry.IsMissing(err):
		return nil
	case err != nil:
		return actions.NothingDone(errors.New(why(err)))
	case slices.Contains(known, now), r.IsPlaceholder(ctx, repository, tag, now):
		return nil
	}
	return actions.NothingDone(fmt.Errorf("%s:%s now points to %s, which was pushed after the plan was made: check it, and start a new run", repository, tag, registry.Short(now)))
}

// retag points a tag back at an image that is still in the repository. left is what the run made of
// the tag.
func retag(ctx context.Context, pr actions.Progress, r *registry.Registry, repository, tag, left, digest string) error {
	if err := unmoved(ctx, r, repository, tag, left, digest); err != nil {
		return err
	}
	c := registry.NewCopier(r, r, registry.Options{})
	res, err := c.Copy(logWaits(ctx, pr), registry.Job{Repository: repository, Tag: digest, TargetTag: tag}, nil)
	if err != nil {
		return errors.New(why(err))
	}
	pr.Log("%s:%s restored to %s", repository, tag, registry.Short(res.Digest))
	return nil
}

// after wraps do so that f is called when it returns.
func after(do func(context.Context, actions.Progress) error, f func()) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		defer f()
		return do(ctx, pr)
	}
}
