package changes

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/running/runner"
	"ringside/backends/base/human"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
)

// lookParams holds everything needed to rebuild a preview.
type lookParams struct {
	Change   string   `json:"change"`
	Revision string   `json:"revision"`
	Hosts    []string `json:"hosts"`
	Unmarked bool     `json:"unmarked,omitempty"` // no apply follows, so it also looks at hosts without a marker

	Options change.Options `json:"options,omitzero"`
}

// previewAction records a preview as a run. The run has one step for all hosts and takes no
// locks, so a host that hangs during the preview never blocks a change to the other hosts.
func previewAction(set func() *Set) actions.Action {
	return actions.Action{
		ID: PreviewID, Verb: "preview", Title: "Preview a change", Help: "Show what a change would do on its hosts.", Takes: fleet.KindChange, Looks: true,
		Args: append([]actions.Arg{hostsArg, {Name: "reuse", Flag: true, Help: "skip hosts whose preview is still valid"}}, optionArgs...),
		Menu: optionsMenu,
		Build: func(ctx context.Context, env *actions.Env, targets []fleet.Target, args actions.Args) (*actions.Plan, error) {
			b, hosts, err := set().choose(targets[0].Name, args)
			if err != nil {
				return nil, err
			}
			options, err := ParseOptions(b, args)
			if err != nil {
				return nil, err
			}
			f, at, err := current(ctx, env, b, options)
			if err != nil {
				return nil, err
			}

			reuse := args["reuse"] == "true"
			p := lookParams{Change: b.Change.Name, Revision: f.Revision, Unmarked: !reuse, Options: options}
			p.Hosts = slices.DeleteFunc(namesOf(hosts), func(host string) bool { return taken(f, host, at) })
			if reuse {
				p.Hosts = needPreview(b, f, p.Hosts, at)
			}
			if len(p.Hosts) == 0 {
				return nil, fmt.Errorf("%w: the hosts are on hold or busy", actions.ErrNothingToDo)
			}
			return set().lookPlan(env, p)
		},
		Rebuild: actions.Rebuilding(func(_ context.Context, env *actions.Env, p lookParams) (*actions.Plan, error) {
			return set().lookPlan(env, p)
		}),
	}
}

// needPreview returns the hosts whose previews cannot be reused. Those of a playbook serve only together.
func needPreview(b *change.Store, f *change.Facts, hosts []string, at change.Situation) []string {
	isSound := func(host string) bool {
		r := f.Records[host]
		return b.Valid(f, host, at) && r.Preview.Error+r.Preview.Refused == "" && len(r.Started) == 0
	}
	isReady := func(host string) bool { return isSound(host) && len(f.Records[host].Preview.Effects) > 0 }
	if b.Change.Playbook == "" {
		return slices.DeleteFunc(hosts, isReady)
	}

	first := slices.IndexFunc(hosts, isReady)
	if first < 0 {
		return hosts
	}
	id := f.Records[hosts[first]].Preview.Outline
	isApart := func(host string) bool { return !isSound(host) || f.Records[host].Preview.Outline != id }
	if outline, err := b.Outline(id); err != nil || !slices.Equal(outline.Hosts, hosts) || slices.ContainsFunc(hosts, isApart) {
		return hosts
	}
	return nil
}

// ErrPreviewCancelled is the error of a Preview whose context ended.
var ErrPreviewCancelled = errors.New("the preview was cancelled; nothing was applied")

// Preview runs the preview that an apply with these arguments needs, and waits for it. With reuse, it skips hosts whose
// preview is still valid. The errors of single hosts are in their records.
func Preview(ctx context.Context, env *actions.Env, reg *actions.Registry, runner *runner.Runner, c fleet.Target, apply actions.Args, reuse bool, reason string, say func(string, ...any)) error {
	args := actions.Args{"hosts": apply["hosts"], "reuse": strconv.FormatBool(reuse)}
	for _, arg := range optionArgs {
		if value, isGiven := apply[arg.Name]; isGiven {
			args[arg.Name] = value
		}
	}

	plan, err := reg.Build(ctx, env, PreviewID, []fleet.Target{c}, args)
	if errors.Is(err, actions.ErrNothingToDo) {
		return nil
	} else if err != nil {
		return err
	}
	id, err := runner.Start(ctx, plan, actions.Approval{Confirmed: true, Reason: reason})
	if err != nil {
		return err
	}
	say("run %s: %s", id, plan.Title)
	rec, err := runner.Wait(ctx, id)
	if err != nil {
		runner.Cancel(id) // a preview is never resumed, whichever signal it was
		_, _ = runner.Wait(context.WithoutCancel(ctx), id)
		return ErrPreviewCancelled
	}
	if step := rec.Steps[0]; rec.Status != actions.Succeeded && len(step.Output) == 0 {
		return fmt.Errorf("run %s failed: %s", id, cmp.Or(step.Error, rec.Error))
	}
	return nil
}

// taken reports whether a host is on hold, or busy with another preview or run.
func taken(f *change.Facts, host string, at change.Situation) bool {
	r := f.Records[host]
	return at.Holds[host] != "" || f.Busy[host] || r.Open && at.Alive[r.Run]
}

func (s *Set) lookPlan(env *actions.Env, p lookParams) (*actions.Plan, error) {
	b, err := s.Store(p.Change)
	if err != nil {
		return nil, err
	}
	on := human.Count(len(p.Hosts), "host")
	if len(p.Hosts) == 1 {
		on = p.Hosts[0]
	}
	plan := &actions.Plan{Kind: PreviewID, Title: fmt.Sprintf("preview %s %s on %s", p.Change, change.Short(p.Revision), on), Steps: []actions.Step{{
		Target: b.Target(), Name: "preview " + p.Change, Looks: true, Detached: true, Final: "a preview does not change the live system",
		Timeout: limit(b.Change) + 5*time.Minute, // each host reaches its own timeout first
		Done:    func(context.Context) (bool, error) { return false, nil },
		Do: func(ctx context.Context, progress actions.Progress) error {
			return s.look(ctx, env, b, p, progress)
		},
	}}}
	if options := p.Options.String(); options != "" {
		plan.Title += ", with " + options
	}
	plan.Params, err = json.Marshal(p)
	return plan, err
}

// look previews the change on the hosts and logs the result, one line per group. The result
// includes hosts whose preview failed. look fails only if the preview failed on every host,
// or if a unit on hold was started.
func (s *Set) look(ctx context.Context, env *actions.Env, b *change.Store, p lookParams, progress actions.Progress) error {
	at, err := Present(ctx, env, b)
	if err != nil {
		return err
	}
	hosts := among(b.Hosts, p.Hosts)
	if err := s.previewAll(ctx, env, b, p, at, progress); err != nil {
		return err
	}
	f, at, err := current(ctx, env, b, p.Options)
	if err != nil {
		return err
	}
	groups := b.Judge(f, hosts, at)
	for _, g := range groups {
		progress.Log("%s: %s", fleet.Fold(g.Hosts), g.Text())
	}
	switch {
	case slices.ContainsFunc(hosts, func(h fleet.Host) bool { return len(f.Records[h.Name].Started) > 0 }):
		return errors.New("a unit is running despite its hold")
	case !slices.ContainsFunc(groups, func(g change.Group) bool { return g.State != change.Unknown }):
		return errors.New("the preview failed on every host")
	}
	return nil
}
