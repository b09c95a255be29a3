package power

import (
	"context"
	"time"

	"ringside/actions"
)

// identify controls the front-panel identify light. Not all BMCs report its state.
var identify = act{
	verb: "identify", title: "Identify light", does: "turn the identify light of", blind: true, onlyBMC: true, harmless: true,
	help:  "Turn the identify light on or off, to find hosts in the rack.",
	args:  []actions.Arg{{Name: "off", Flag: true, Default: "false", Check: checkBool, Help: "turn it off"}},
	parse: func(a actions.Args, p *params) error { p.Dark = a["off"] == "true"; return nil },
	text: func(p params) string {
		if p.Dark {
			return " off"
		}
		return " on"
	},
	done: func(ctx context.Context, j *job) (bool, error) {
		if j.sent.IsZero() { // some BMCs misreport the light, and some lights time out
			return false, nil
		}
		return j.shines(ctx, !j.params.Dark)
	},
	undone: func(ctx context.Context, j *job) (bool, error) { return j.shines(ctx, false) },
	do:     func(ctx context.Context, j *job) error { return j.light(ctx, !j.params.Dark) },
	undo:   func(ctx context.Context, j *job) error { return j.light(ctx, false) },
	keep:   func(p params) bool { return p.Dark },
	final:  "Ringside does not turn a light on again, because it cannot tell who had turned it on",
}

// shines reports whether the light is in the desired state. If the BMC does not report it,
// shines assumes that the last request worked and returns an Unconfirmed error.
func (j *job) shines(ctx context.Context, want bool) (bool, error) {
	f, err := j.Status(ctx)
	switch {
	case err != nil && !answersWithError(err):
		return false, err
	case err == nil && f.Lights:
		return f.Identify == want, map[bool]actions.Observed{true: "lit", false: "not lit"}[f.Identify]
	case j.sent.IsZero() || j.lit != want:
		return false, actions.Observed("not reported")
	}
	return true, actions.Unconfirmed("the BMC accepted the request but does not report the light's state: check the rack")
}

// light turns the light on or off.
func (j *job) light(ctx context.Context, on bool) error {
	if err := j.Identify(ctx, on); err != nil {
		return err
	}
	j.sent, j.lit = time.Now(), on
	j.pr.Detail("requested: %s", map[bool]string{true: "light on", false: "light off"}[on])
	return nil
}
