package apply

import (
	"context"
	"errors"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh/change"
)

// One previews a change on a host that was just installed, and applies it as a step of the
// install run. The checks are the same as for any other apply, and cannot be overridden.
func (s *Set) One(ctx context.Context, env *actions.Env, name string, h fleet.Host, progress actions.Progress) error {
	b, err := s.Book(name)
	if err != nil {
		return err
	}
	hosts := []fleet.Host{h}
	f, at, err := current(ctx, env, b)
	if err == nil {
		err = s.previewAll(ctx, b, f.Revision, hosts, at, progress)
	}
	if err == nil {
		f, at, err = current(ctx, env, b)
	}
	if err != nil {
		return err
	}
	if g := b.Judge(f, hosts, at)[0]; g.State == change.Current {
		return nil
	} else if g.State != change.Ready {
		return errors.New(g.Says)
	}
	plan, err := s.build(ctx, env, name, actions.Args{"hosts": h.Name})
	if err != nil {
		return err
	}
	for _, f := range plan.Findings {
		if f.Level == actions.Block {
			return errors.New(f.Text)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, plan.Steps[0].Timeout)
	defer cancel()
	return plan.Steps[0].Do(ctx, progress)
}
