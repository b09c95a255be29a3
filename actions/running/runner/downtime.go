package runner

import "ringside/actions"

// declareDowntime tells other machines what step i is about to take down. The step goes on if that fails.
func (x *run) declareDowntime(i int, effects []actions.Effect) {
	targets := actions.TargetsOf(effects, func(e actions.Effect) bool { return e.Verb == actions.TakesDown })
	if targets == nil || x.r.env.Declarations == nil {
		return
	}

	x.r.env.Declarations.DeclareDowntime(x.r.env, x.id, targets, func(err error) {
		(&progress{run: x, index: i, unrecorded: true}).Log("warning: %v", err)
	})
}

func (x *run) endDowntime() {
	if x.r.env.Declarations != nil {
		x.r.env.Declarations.EndDowntime(x.id)
	}
}
