package swap

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// CanaryArg is the argument with which a swap or a deploy asks for a canary.
var CanaryArg = actions.Arg{Name: "canary", Help: "move users in stages, in percent: 5,25,100, or off (default: the service's canary.shares)",
	Check: func(text string) error { _, err := fleet.ParseShares(text); return err }}

// Stages holds the parameters of a canary.
type Stages struct {
	Shares    []int         `json:"shares"` // in percent, below 100
	Responses int64         `json:"responses"`
	Timeout   time.Duration `json:"timeout"`
}

// AddCanary gives a swap the stages that were asked for, or else the service's default. Call
// it after setting Contract.
func (p *Params) AddCanary(t *services.Findings, st services.Present, asked string) error {
	c := st.Canary.Limits()
	if asked != "" {
		c.Shares, _ = fleet.ParseShares(asked) // checked by CanaryArg
	}
	if len(c.Shares) == 0 {
		return nil
	}
	refuse := func(why, do string) error {
		err := fmt.Errorf("no canary for %s, and nothing was changed: %s; %s", st.Name, why, do)
		return &actions.ArgumentError{Err: advice.Offer(err, advice.Flag(CanaryArg.Name).To("off"))}
	}
	const without = "to move all users at once, use --canary off"
	pointless := ""
	switch {
	case p.Headless:
		pointless = "it has no proxy"
	case p.Contract:
		pointless = "the live release cannot run after a contract migration"
	case stopped(st.Colour(p.From)):
		pointless = fmt.Sprintf("live %s is not running", p.From)
	}
	if pointless != "" && asked != "" {
		return refuse(pointless, without)
	} else if pointless != "" {
		t.Add("canary/skipped", actions.Note, st.Name, "all users move at once, without the usual canary: %s", pointless)
		return nil
	}
	var lacks []string
	for _, x := range st.Proxies {
		switch {
		case x.View == nil:
			lacks = append(lacks, x.Name+" does not answer")
		case slices.Contains(st.Behind, x.Name):
			lacks = append(lacks, x.Name+" missed the last switch")
		case x.View.NoCanary != "":
			lacks = append(lacks, x.Name+" cannot split users: "+x.View.NoCanary)
		case x.View.Uncounted() != "":
			lacks = append(lacks, x.Name+": "+x.View.Uncounted())
		}
	}
	if lacks != nil {
		return refuse(strings.Join(lacks, "; "), "see docs/reference/canary.md; "+without)
	}
	p.Canary = &Stages{c.Shares, int64(c.Responses), max(c.Timeout, p.Verify)}
	t.Add("canary/stages", actions.Note, st.Name, "%s gets %s %% of users in stages; after errors or too few responses, Ringside moves them back to %s", p.To,
		strings.ReplaceAll(fleet.FormatShares(c.Shares), ",", ", "), p.From)
	for _, x := range st.Proxies {
		if x.Kind == "caddy" {
			t.Add("canary/hangs", actions.Note, st.Name+"/"+x.Name, "its log does not show which colour failed to answer a request, so the canary cannot count those requests; the watch after the swap does")
		}
	}
	if len(p.Roles) > 0 {
		t.Add("canary/roles", actions.Note, st.Name, "the workers and singletons of %s do all the work until the canary reaches 100 %%", p.From)
	}
	return nil
}

// canarySteps returns the stages before the switch.
func (m *moving) canarySteps() (steps []actions.Step) {
	if m.p.Canary == nil {
		return nil
	}
	for i, percent := range m.p.Canary.Shares {
		share := traffic.Share{To: m.p.To, Percent: percent}
		for _, x := range m.proxies {
			steps = append(steps, m.shareStep(x, share, i == 0))
		}
		steps = append(steps, m.stageStep(share))
	}
	return steps
}

// shareStep returns a step that raises the share on one proxy. It is undone like a switch.
func (m *moving) shareStep(x *traffic.Proxy, share traffic.Share, first bool) actions.Step {
	st := m.switchStep(x)
	st.Key = services.StepShare + "/" + strconv.Itoa(share.Percent)
	st.Name = fmt.Sprintf("send %d %% to %s on %s", share.Percent, share.To, x.Spec().Name)
	st.Done = reached(x, share)
	st.Do = func(ctx context.Context, _ actions.Progress) error { return raise(ctx, x, share, first) }
	return st
}

// reached returns a check that a proxy sends at least the given share.
func reached(x *traffic.Proxy, share traffic.Share) func(context.Context) (bool, error) {
	return func(ctx context.Context) (bool, error) {
		ctx, cancel := bound.Silence(ctx, x.Allow(livestate.AnswerLimit))
		defer cancel()
		v, err := x.Look(ctx)
		return err == nil && v.Reached(share), err
	}
}

func raise(ctx context.Context, x *traffic.Proxy, share traffic.Share, first bool) error {
	err := x.Raise(ctx, share, first)
	if errors.Is(err, traffic.ErrEnded) || errors.As(err, new(*traffic.MovedError)) {
		return actions.NothingDone(err)
	}
	return err
}

// unlessAborted makes a switch fail if the canary before it has ended since its last stage.
func (m *moving) unlessAborted(x *traffic.Proxy, st actions.Step) actions.Step {
	if do := st.Do; m.p.Canary != nil {
		st.Do = func(ctx context.Context, pr actions.Progress) error {
			if v := livestate.ReadProxies(ctx, []*traffic.Proxy{x})[0]; v != nil && v.Live == m.p.From && v.Canary.To != m.p.To {
				return actions.NothingDone(traffic.ErrEnded)
			}
			return do(ctx, pr)
		}
	}
	return st
}
