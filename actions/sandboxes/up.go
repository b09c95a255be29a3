package sandboxes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/routes"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/sandbox"
)

// TemplateTarget returns the target for the up action.
func TemplateTarget(name string) fleet.Target {
	return fleet.Target{Kind: fleet.KindTemplate, Name: name}
}

// checkText rejects text that cannot be stored in a label or a cloud tag.
func checkText(text string) error {
	if text != sanitize.Line(text) || len(text) > 200 {
		return errors.New("use one line of plain text, up to 200 bytes")
	}
	return nil
}

func upAction(set func() *sandbox.Set) actions.Action {
	return actions.Action{ID: UpID, Verb: "up", Title: "Create a sandbox", Help: "Create a sandbox from a template, or update it.", Takes: fleet.KindTemplate,
		Args: []actions.Arg{
			{Name: "owner", Help: "who owns it; default: you, or ci if job is set", Check: checkText,
				Suggest: func(env *actions.Env, _ []fleet.Target) string { return env.Actor.User }},
			{Name: "keep", Help: "how long to keep it, such as 8h or 3d; default: the template's", Check: checkLifetime},
			{Name: "purpose", Help: "what it is for", Check: checkText},
			{Name: "set", Help: "variables for the template, as NAME=VALUE", Check: func(s string) error { return cmp.Or(checkText(s), sandbox.CheckSet(s)) }},
			{Name: "name", Help: "its name; default: derived from the template, the owner or job, and the variables", Check: sandbox.CheckName},
			{Name: "engine", Help: "where to create it; default: the engine with the most free memory"},
			{Name: "job", Help: "the CI job it is for; if set, the sandbox is deleted as soon as its lease ends", Check: checkText},
			{Name: "start-empty", Flag: true, Help: "leave mounted directories empty if you cannot read them"},
			{Name: "wait-healthy", Flag: true, Help: "wait until every service is healthy"},
		},
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			return (&planner{ctx: ctx, env: env, set: set(), args: args}).up(targets[0].Name)
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, _ *actions.Env, o order) (*actions.Plan, error) {
			return o.assemble(set())
		})}
}

// order holds the recorded parameters of a run of the up action. Its only item is the
// sandbox.
type order struct {
	params
	Lease  map[string]string `json:"lease"`
	Exists bool              `json:"exists,omitempty"`  // reserved by an earlier run of up
	Over   bool              `json:"over,omitempty"`    // the plan showed that it exceeds a limit
	Wait   bool              `json:"wait,omitempty"`    // wait until it is healthy
	Silent []string          `json:"silent,omitempty"`  // places that did not respond and are not queried again
	Makes  string            `json:"creates,omitempty"` // used in the step's name
	Shared []string          `json:"shared,omitempty"`  // paths that the plan showed another sandbox to write to
	Taken  []routes.Route    `json:"taken,omitempty"`   // routes that it gets its own names for
	Empty  []string          `json:"empty,omitempty"`   // directories that are not copied

	Revision *sandbox.Revision `json:"revision,omitempty"` // nil unless it updates the sandbox

	recipe *sandbox.Recipe // as shown in the plan; nil in a resumed run
}

// Ordered returns the sandbox created by a plan of the up action.
func Ordered(set *sandbox.Set, p *actions.Plan) (sandbox.Handle, error) {
	var o order
	if err := json.Unmarshal(p.Params, &o); err != nil {
		return sandbox.Handle{}, err
	}
	place, err := set.Provider(o.Items[0].Target.Scope)
	return sandbox.Handle{Set: set, Provider: place, ID: o.Items[0].ID}, err
}

// lease returns the lease specified by the arguments.
func (b *planner) lease(t fleet.Template) sandbox.Lease {
	l := sandbox.NewLease(t, b.set.Now())
	l.Owner, l.Purpose, l.Job = cmp.Or(b.args["owner"], b.env.Actor.User), b.args["purpose"], b.args["job"]
	l.By = b.env.Actor.User
	l.Repository = b.set.FindRepository(b.ctx, l.Job)
	if keep, err := fleet.ParseLifetime(b.args["keep"]); err == nil {
		l.Ends = l.Created.Add(keep)
	}
	if l.Job != "" { // a job has no one to warn, and no one needs its data
		l.Owner, l.Warn, l.Grace = cmp.Or(b.args["owner"], "ci"), 0, 0
	}
	vars, words := strings.Fields(b.args["set"]), []string{t.Name, cmp.Or(l.Job, l.Owner)}
	slices.Sort(vars)
	for _, v := range vars {
		_, value, _ := strings.Cut(v, "=")
		words = append(words, value)
	}
	l.Set, l.Name = strings.Join(vars, " "), cmp.Or(b.args["name"], sandbox.NameFrom(words...))
	return l
}

func (b *planner) up(template string) (*actions.Plan, error) {
	t, err := b.set.Template(template)
	if err != nil {
		return nil, &actions.ArgumentError{Err: err}
	}
	s := &sandbox.Sandbox{Lease: b.lease(t)}
	recipe, err := b.set.Recipe(b.ctx, &s.Lease)
	if err != nil {
		return nil, &actions.ArgumentError{Err: err}
	}
	s.Memory, s.Version = recipe.Limit, recipe.Version
	b.survey(b.set.Used())
	o := order{recipe: &recipe, Wait: b.args["wait-healthy"] == "true", Makes: strings.Join(recipe.Makes, ", ")}
	if earlier := namesake(b.Sandboxes, s); earlier != nil {
		if err := b.join(earlier, s); err != nil {
			return nil, err
		}
		if o.Revision, err = b.findRevision(earlier, s, recipe); err != nil {
			return nil, err
		}
		asked := s
		s, o.Exists = earlier, true
		recipe.Revision = o.Revision

		if o.Revision != nil {
			b.planUpdate(s, asked, *o.Revision)
			o.Shared = b.sharesAfterUpdate(s, recipe)
		} else {
			b.say("exists", actions.Note, s, "it already exists, and still ends at %s", stamp(s.Ends))
		}
		if o.Revision == nil && s.NeverRan() {
			o.Shared = b.shares(s, s.Sharing(recipe.Outlets(), b.Sandboxes))
		}
	} else {
		if s.RunsOn, err = b.choose(t); err != nil {
			return nil, err
		}
		if err := b.refuseTakenProject(s); err != nil {
			return nil, err
		}
		b.tooLong(s, s.Ends)
		o.Over = b.crowded(s)
		b.noteLaunch(s, recipe)
		b.say("terms", actions.Note, s, "%s", terms(&s.Lease))
		o.Shared = b.shares(s, s.Sharing(recipe.Outlets(), b.Sandboxes))
		for _, n := range recipe.Notes {
			b.say("mapped-"+n.Key, actions.Note, s, "%s", n.Text)
		}
	}
	if s.Built {
		b.noteCompleted(s, o.Revision)
	}
	if s.Built && o.Revision == nil {
		b.judgeBuilt(s)
	} else {
		b.judgeDatabases(s, findOutside(recipe))
		b.noteExposure(s, recipe)
		o.Taken = b.reroute(s, recipe)
		if o.Empty, err = b.skipUnreadable(s, recipe); err != nil {
			return nil, err
		}
	}
	for _, name := range b.set.Unused(recipe, &s.Lease) {
		b.say("unused-variable", actions.Note, s, "template %s does not use the variable %s; check its spelling", t.Name, name)
	}
	for _, p := range b.set.Used() {
		if name := p.Target().Name; b.Facts[name] == nil {
			o.Silent = append(o.Silent, name)
		}
	}
	b.uncounted(s)
	o.Lease, o.Items = s.Labels(), []item{{Target: s.Target(), ID: s.ID, Touches: []fleet.Target{s.RunsOn}}}
	if o.Revision != nil {
		o.Items[0].Touches = touches(s)
	}
	plan, err := o.assemble(b.set)
	if err == nil {
		plan.Findings = b.findings
		err = b.locate(plan, o.Items)
	}
	return plan, err
}

// skipUnreadable returns the directories that start empty, or an error if the user has not allowed that.
func (b *planner) skipUnreadable(s *sandbox.Sandbox, recipe sandbox.Recipe) (empty []string, err error) {
	for _, u := range recipe.FindUnreadable() {
		why := sanitize.Line(fmt.Sprintf("cannot copy the files for %s: %v", u.Target, u.Err))
		switch {
		case u.File:
			return nil, fmt.Errorf("%w: %s; make it readable", actions.ErrNoWay, why)
		case b.args["start-empty"] != "true":
			return nil, advice.Errorf("%w: %s; make them readable, or add %s", actions.ErrNoWay, why, advice.Flag("start-empty"))
		}
		b.say("starts-empty", actions.Note, s, "%s", sanitize.Line(u.Target+" starts empty instead, since you cannot read all of "+u.Source))
		empty = append(empty, u.Source)
	}
	recipe.StartEmpty(empty)
	return empty, nil
}

// shares reports what a new sandbox would use outside itself, and returns the paths that it warned of.
// checkRivals judges the containers that run.
func (b *planner) shares(s *sandbox.Sandbox, all []sandbox.Common) (warned []string) {
	for _, share := range all {
		others := strings.Join(share.With, ", ")
		switch {
		case share.With == nil:
			b.say("shares", actions.Note, s, "uses %s, which is outside the sandbox", share.Outlet)
		case share.Kind == docker.NamedVolume:
			b.say("shares", actions.Note, s, "shares %s", share)
		case share.Kind == docker.HostNetwork:
			b.say("shares", actions.Warn, s, "its ports may already be in use: %s also uses the host's network; remove network_mode from the template", others)
		case slices.ContainsFunc(b.Sandboxes, func(o *sandbox.Sandbox) bool { return o.Running() && slices.Contains(share.With, o.Name) }):
			warned = append(warned, share.Name)
		default:
			b.say("shares", actions.Warn, s, "may overwrite the data of %s: both write to %s; use a plain volume, or put ${COMPOSE_PROJECT_NAME} in the path", others, share.Name)
			warned = append(warned, share.Name)
		}
	}
	return warned
}

func terms(l *sandbox.Lease) string {
	text := fmt.Sprintf("it will be stopped in %s and deleted %s later", human.Span(l.Ends.Sub(l.Created)), human.Span(l.Grace))
	if l.Grace == 0 {
		text = "it will be deleted in " + human.Span(l.Ends.Sub(l.Created))
	}
	if l.Price > 0 {
		text += fmt.Sprintf("; price per hour: %g", l.Price)
	}
	return text
}

// namesake returns another sandbox with the same name as s. If there are several, it
// returns the one that is furthest along, so that all callers pick the same one.
func namesake(all []*sandbox.Sandbox, s *sandbox.Sandbox) (found *sandbox.Sandbox) {
	rank := func(o *sandbox.Sandbox) string {
		return fmt.Sprintf("%t %t %t %s", o.Deleting, !o.Built, len(o.Parts) == 0, o.ID)
	}
	for _, o := range all {
		if o.Name == s.Name && o.ID != s.ID && (found == nil || rank(o) < rank(found)) {
			found = o
		}
	}
	return found
}

// describeMismatch says why an existing sandbox is not the requested one, or returns "".
func describeMismatch(earlier, asked *sandbox.Sandbox) string {
	switch {
	case earlier.IsOfOther(asked.Repository):
		return "it belongs to the repository " + sanitize.Line(earlier.Repository)
	case earlier.Owner != asked.Owner:
		return "it belongs to " + earlier.Owner
	case earlier.Job != asked.Job:
		return "it belongs to " + earlier.Owner + " and was made for " + cmp.Or(earlier.Job, "no job")
	case earlier.Template != asked.Template:
		return "it uses the template " + earlier.Template
	case earlier.Set != asked.Set && earlier.RunsOn.Kind != fleet.KindEngine:
		return "it was created with the variables " + strconv.Quote(earlier.Set) + ", and an instance cannot be updated"
	}
	return ""
}

// join checks that the existing sandbox with this name is the requested one.
func (b *planner) join(earlier, asked *sandbox.Sandbox) error {
	err := earlier.Usable(b.set.Now())
	if why := describeMismatch(earlier, asked); err == nil && why != "" {
		err = advice.Errorf("%s; choose another %s", why, advice.Flag("name"))
	}
	if err != nil {
		return fmt.Errorf("%w: %s already exists: %w", actions.ErrNoWay, earlier.Target(), err)
	}
	if earlier.Awake.IsZero() {
		b.crowded(earlier)
	}
	return nil
}

// choose returns the place for a new sandbox.
func (b *planner) choose(t fleet.Template) (fleet.Target, error) {
	var able []sandbox.Provider
	var allowed []string
	problems := b.Silent
	for _, p := range b.set.Providers {
		name := p.Target().Name
		if !p.Takes(t) {
			continue
		}
		allowed = append(allowed, name)
		switch f := b.Facts[name]; {
		case f == nil || b.args["engine"] != "" && b.args["engine"] != name:
		case f.Skewed() != "":
			problems = append(problems, errors.New(f.Skewed()))
		default:
			able = append(able, p)
		}
	}
	switch {
	case allowed == nil:
		return fleet.Target{}, &actions.ArgumentError{Err: sandbox.Nowhere(t)}
	case b.args["engine"] != "" && !slices.Contains(allowed, b.args["engine"]):
		return fleet.Target{}, &actions.ArgumentError{Err: fmt.Errorf("template %s runs only on %s", t.Name, strings.Join(allowed, ", "))}
	case able == nil:
		return fleet.Target{}, fmt.Errorf("no engine or cloud is available for the sandbox: %w", errors.Join(problems...))
	}
	p, err := sandbox.Roomiest(b.ctx, able)
	if err != nil {
		return fleet.Target{}, err
	}
	return p.Target(), nil
}
