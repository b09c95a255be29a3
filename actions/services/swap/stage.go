package swap

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// stagePace is the pause between two readings of the proxies. It limits how many users a bad
// release meets.
const stagePace = 200 * time.Millisecond

// stage compares both colours while one has a share of the users.
type stage struct {
	*moving
	share    traffic.Share
	old, new []meter // by proxy
	silent   []int   // failed readings in a row, by proxy
	checks   verifying
}

func (m *moving) stageStep(share traffic.Share) actions.Step {
	return services.Check(actions.Step{Target: m.s.Target(), Key: services.StepStage + "/" + strconv.Itoa(share.Percent), Together: together, Timeout: m.p.Canary.Timeout + time.Minute,
		Name: fmt.Sprintf("compare %s with %s at %d %%", m.p.To, m.p.From, share.Percent)},
		func(ctx context.Context, pr actions.Progress) error {
			n := len(m.proxies)
			s := &stage{m, share, make([]meter, n), make([]meter, n), make([]int, n), verifying{World: m.World, s: m.s, p: m.p, restarts: map[string]int{}}}
			return s.run(ctx, pr)
		})
}

// run returns nil once the next stage may begin. That takes enough responses, and at least the
// time of the watch.
func (s *stage) run(ctx context.Context, pr actions.Progress) error {
	c := s.p.Canary
	var checked time.Time
	for began := time.Now(); ; {
		raised, whole, err := s.read(ctx)
		if err != nil {
			return err
		}
		old, now := sum(s.old), sum(s.new)
		allowed := float64(s.s.Gate.Errors)
		if old.Requests >= enough {
			allowed += old.percent()
		}
		both := fmt.Sprintf("%s had %v, %s %v", s.p.To, now, s.p.From, old)
		past, worse := time.Since(began), now.exceeds(allowed, true)
		wasAsked, isAsked := s.requests(s.old), s.requests(s.new)
		doubtful, short := fallsShort(isAsked, wasAsked, max(canaryMargin, s.s.Gate.Errors))
		undecided := worse || doubtful && past < c.Timeout

		pr.Amount(min(now.Requests, c.Responses), c.Responses, "responses")
		switch {
		case worse && (now.asCounts().IsUnlikelyAtRate(allowed) || past >= c.Timeout):
			return fmt.Errorf("%s failed: %s; the limit is %s more", s.p.To, both, human.Count(s.s.Gate.Errors, "percentage point"))
		case short:
			return fmt.Errorf("%s failed: only %s", s.p.To, describeRequests(isAsked, wasAsked))
		case raised:
			pr.Detail("promoted: %s", both)
			return nil
		case whole && !undecided && now.Requests >= c.Responses && past >= s.p.Verify:
			pr.Detail("%s", both)
			return nil
		case past >= c.Timeout:
			return services.Inconclusive(fmt.Errorf("too little traffic to judge %s: %d of %d responses in %s; start with a larger share, or raise canary.timeout", s.p.To, now.Requests, c.Responses, human.Span(c.Timeout)))
		}
		if time.Since(checked) >= 2*verifyPace {
			if err := s.checks.health(ctx); err != nil {
				return err
			}
			checked = time.Now()
		}
		if err := retry.Sleep(ctx, stagePace); err != nil {
			return err
		}
	}
}

// read reads all proxies. raised is set if one of them is past this stage, and whole if all
// gave their counts.
func (s *stage) read(ctx context.Context) (raised, whole bool, err error) {
	whole = true
	for i, v := range livestate.ReadProxies(ctx, s.proxies) {
		name := s.proxies[i].Spec().Name
		switch {
		case ctx.Err() != nil:
			return false, false, ctx.Err()
		case v == nil || v.Unknown() || v.Uncounted() != "":
			if s.silent[i]++; s.silent[i] >= patience {
				return false, false, services.Inconclusive(advice.Errorf("cannot watch %s: %s does not report its responses; see %s", s.p.To, name, advice.Command("check")))
			}
			whole = false
			continue
		case v.Live == s.p.To || v.Canary.To == s.p.To && v.Canary.Percent > s.share.Percent:
			raised = true
		case v.Live != s.p.From || v.Canary != s.share:
			return false, false, services.Inconclusive(fmt.Errorf("%s: %w", name, traffic.ErrEnded))
		}
		s.silent[i] = 0
		for c, m := range map[fleet.Colour]*meter{s.p.From: &s.old[i], s.p.To: &s.new[i]} {
			m.read(countedBy(v.Side(c)))
			m.success.Read(v.Side(c), time.Now())
		}
		if err := s.checks.servers(v.Side(s.p.To)); err != nil {
			return false, false, err
		}
	}
	return raised, whole, nil
}

func sum(meters []meter) (all counted) {
	for _, m := range meters {
		all = counted{all.Requests + m.sum.Requests, all.Errors + m.sum.Errors}
	}
	return all
}

// requests adds up one colour's requests through all proxies.
func (s *stage) requests(meters []meter) (all gate.Requests) {
	for i := range meters {
		all = all.Plus(meters[i].success.Total(s.p.Open.At(s.proxies[i].Spec().Name)))
	}
	return all
}
