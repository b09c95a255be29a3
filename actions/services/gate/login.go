package gate

import (
	"context"

	"ringside/actions/services"
	"ringside/backends/base/bound"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// Login says who has answered a test request with 401 or 403.
type Login int

// Sources of a login.
const (
	LoginUnknown   Login = iota // the release cannot be reached past the proxy
	LoginOfProxy                // the release itself answers well
	LoginOfSite                 // the other colour gives it too
	LoginOfRelease              // only this release fails the request
)

// TraceLogin asks both colours at their own ports, after a request for colour c has got a 401 or 403.
func TraceLogin(ctx context.Context, w services.World, s fleet.Service, c fleet.Colour) Login {
	switch own := AskDirectly(ctx, w, s, c, s.Gate.Path); {
	case own == 0:
		return LoginUnknown
	case s.Gate.Accepts(own):
		return LoginOfProxy
	case fleet.WantsLogin(own) && AskDirectly(ctx, w, s, c.Other(), s.Gate.Path) == own:
		return LoginOfSite
	}
	return LoginOfRelease
}

// AskDirectly returns the status of a page at a colour's own port on its first engine, or 0 for no answer.
func AskDirectly(ctx context.Context, w services.World, s fleet.Service, c fleet.Colour, path string) int {
	ctx, cancel := bound.Silence(ctx, services.ReadLimit)
	defer cancel()

	s.Gate.Path = path
	direct, err := firstWay(s, c).open(ctx, w, s, c)
	if err != nil {
		return 0
	}
	defer direct.close()

	answer, _ := direct.ask(ctx)
	return answer.Status
}

type askFunc = func(context.Context) (sitecheck.Response, error)

// excusingLogins makes a 401 or 403 count as a good response, unless the release has brought it about.
func (g Gate) excusingLogins(ask askFunc, way Way) askFunc {
	isExcused := false
	return func(ctx context.Context) (sitecheck.Response, error) {
		answer, err := ask(ctx)
		if err != nil || !fleet.WantsLogin(answer.Status) || g.Service.Gate.Accepts(answer.Status) {
			return answer, err
		}

		if !isExcused {
			source := TraceLogin(ctx, g.World, g.Service, g.Colour)
			isExcused = source == LoginOfSite || (source == LoginOfProxy && way.Proxy != "")
			if source == LoginOfSite {
				g.limits.Store(DescribeLogin(g.Service.Gate, answer.Status), true)
			}
		}
		if isExcused {
			answer.Status = g.Service.Gate.Status
		}
		return answer, nil
	}
}
