package swap

import (
	"context"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services"
	"ringside/actions/services/gate"
	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
	"ringside/backends/traffic"
)

const (
	frontPagePace  = 100 * time.Millisecond
	frontPageLimit = 10 * time.Second
)

// NoteFrontPage records what "/" gives before the swap. A health page says little about the others, and a
// quiet site has too few users for the watch to judge by.
func (p *Params) NoteFrontPage(env *actions.Env, s fleet.Service, front gate.FrontPage) {
	p.ReportsFrontPage = !env.Fleet.NoProbes
	if !env.Fleet.NoProbes && !p.Headless && p.Was != (deployed.Release{}) {
		p.FrontPageTest = services.StepGate
		if len(services.Hooks(s, fleet.AfterDeploy, fleet.BeforeSwap)) > 0 { // the page may need what they do
			p.FrontPageTest = services.StepFrontPage
		}
	}
	if fleet.WantsLogin(front.Status) {
		p.Login = front.Status
	}

	p.FrontPageAt = front.WorksAt()
	if front.Status/100 != 4 || !front.Proxy.CountsProbes() {
		return
	}

	name := front.Proxy.Spec().Name
	if before, isCompared := p.Asked[name]; isCompared {
		before.Refused++ // it was no user's
		p.Asked[name] = before
	}
}

func listWorkingHomes(st deployed.Service) (colours []fleet.Colour) {
	for _, c := range []fleet.Colour{fleet.Blue, fleet.Green} {
		if st.Colour(c).Record().HomeWorked {
			colours = append(colours, c)
		}
	}
	return colours
}

// AfterGate returns what a swap adds to the gate of its new colour.
func (p Params) AfterGate(w services.World, s fleet.Service) func(context.Context, actions.Progress) error {
	return func(ctx context.Context, pr actions.Progress) error {
		if p.FrontPageTest == services.StepGate {
			if err := p.testFrontPage(ctx, w, s); err != nil {
				return err
			}
		}
		p.recordSwap(ctx, pr, w, s)
		return nil
	}
}

// frontPageSteps returns the test as a step of its own, if the plan has it so.
func (p Params) frontPageSteps(w services.World, s fleet.Service) []actions.Step {
	if p.FrontPageTest != services.StepFrontPage {
		return nil
	}
	step := actions.Step{Target: s.Target(), Key: services.StepFrontPage, Name: "test the home page of " + string(p.To)}
	return []actions.Step{services.Check(step, func(ctx context.Context, _ actions.Progress) error { return p.testFrontPage(ctx, w, s) })}
}

// testFrontPage keeps users from a release whose "/" gives a server error or hangs, while that of the live one works.
func (p Params) testFrontPage(ctx context.Context, w services.World, s fleet.Service) error {
	if actions.IsOverridden(ctx) || s.Gate.Path == "/" {
		return nil
	}

	w = services.Without{World: w, Silent: p.Silent, Deaf: p.Deaf}
	pages := newPageReader(ctx, w, s)
	if pages.view != nil && pages.view.Live == p.To { // a resumed run leaves it to the watch, which takes users back
		return nil
	}
	isSilent := false
	loss := confirmFault(ctx, func() string {
		own := pages.read(ctx, p.To, "/")
		isSilent = !slices.ContainsFunc(own, hasStatus)
		return findLoss(p.To, "/", own, func() []sitecheck.Response { return pages.read(ctx, p.From, "/") })
	})
	if isSilent && p.FrontPageAt != "" {
		loss = findHangingHome(ctx, s.Gate.Path, pages.release(p.To), pages.release(p.From))
	}
	if loss == "" {
		return ctx.Err()
	}
	return fmt.Errorf("%s, so users are not moved. Fix the release; --override skips this test, but not the watch", loss)
}

// findHangingHome follows a request for "/" that has got no answer. The page gets more time now, as a cold start needs.
// The other requests show that neither the way there nor something that both releases share is at fault.
func findHangingHome(ctx context.Context, gatePath string, newer, live gate.Release) string {
	answers := func(r gate.Release, path string) bool { return slices.ContainsFunc(r.Read(ctx, path), hasStatus) }
	if !answers(newer, gatePath) || answers(newer, "/") || !answers(live, "/") {
		return ""
	}
	return fmt.Sprintf("%s gives no answer to GET / within %s, and %s does", newer.Colour, human.Span(gate.SlowHomeLimit), live.Colour)
}

// confirmFault repeats a test, so that a page which fails now and then, or while it warms up, does not count.
// It returns the last fault, or "" as soon as there is none.
func confirmFault(ctx context.Context, test func() string) (fault string) {
	for tries, began := 0, time.Now(); tries < enough && time.Since(began) < frontPageLimit; tries++ {
		fault = test()
		if fault == "" || retry.Sleep(ctx, frontPagePace) != nil {
			return ""
		}
	}
	return fault
}

// describeFailingFrontPage returns a line for the verdict if "/" gives a server error, although the release stays.
func (v *verifying) describeFailingFrontPage(ctx context.Context) []string {
	at := slices.IndexFunc(v.proxies, (*traffic.Proxy).Asks)
	if at < 0 || !v.p.ReportsFrontPage || v.s.Gate.Path == "/" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pageLimit)
	defer cancel()

	var answer sitecheck.Response
	for range patience {
		answer, _ = v.proxies[at].Visit(ctx, "", "/") // silence is left to the watch's own requests
		if !sitecheck.Release.Fails(answer, nil) {
			v.homeWorks = hasStatus(answer)
			return nil
		}
	}
	return []string{describeHomeFailure(v.s, answer.Status)}
}

func describeHomeFailure(s fleet.Service, status int) string {
	return fmt.Sprintf("The home page of %s fails: GET / returns %d.", s.Name, status)
}

// judgeFrontPage fails if that page is lost, and users have not shown that the release works.
func (v *verifying) judgeFrontPage(ctx context.Context) error {
	at := slices.IndexFunc(v.proxies, func(x *traffic.Proxy) bool { return x.Spec().Name == v.p.FrontPageAt })
	if at < 0 || v.p.Back || v.s.Gate.Path == "/" || v.requests(v.p.FrontPageAt).Good >= enough {
		return nil
	}

	loss := confirmFault(ctx, func() string { return describeFrontPageFailure(v.proxies[at].Visit(ctx, "", "/")) })
	if loss == "" {
		return ctx.Err()
	}
	return fmt.Errorf("GET / through %s %s, but returned a page before; if that is intended, deploy once with \"no_probes: true\" in ringside.yaml", v.p.FrontPageAt, loss)
}

// describeFrontPageFailure says how "/" fails for users, or returns "".
func describeFrontPageFailure(response sitecheck.Response, err error) string {
	switch {
	case !sitecheck.SwappedFrontPage.Fails(response, err):
		return ""
	case err != nil:
		return err.Error()
	}
	return fmt.Sprint("returns ", response.Status)
}
