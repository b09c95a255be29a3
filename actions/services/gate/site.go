package gate

import (
	"context"
	"errors"

	"ringside/actions/services"
	"ringside/backends/fleet"
	"ringside/backends/sitecheck"
)

// AwaitSite waits until the live release answers as its gate demands. If no request reaches it, that is no
// error, and the result says why.
func AwaitSite(ctx context.Context, w services.World, s fleet.Service, live fleet.Colour) (unchecked string, _ error) {
	wait := Wait{Within: s.Gate.Within, Ask: func(ctx context.Context) error {
		fault, unreached := askSite(ctx, w, s, live)
		if unreached != nil {
			unchecked = fleet.Reason(unreached)
		} else if fault != "" {
			return errors.New(fault)
		}
		return nil
	}}
	err := wait.UntilAnswered(ctx)
	return unchecked, err
}

// IsSiteUp reports whether the live release is seen to answer as its gate demands, or with a login.
func IsSiteUp(ctx context.Context, w services.World, s fleet.Service, live fleet.Colour) bool {
	s.Gate.ToleratesLogin = true
	fault, unreached := askSite(ctx, w, s, live)
	return fault == "" && unreached == nil
}

// askSite asks through the proxies. If they give no answer of the application's, as behind a login, it asks that itself.
func askSite(ctx context.Context, w services.World, s fleet.Service, live fleet.Colour) (fault string, unreached error) {
	ctx, cancel := context.WithTimeout(ctx, 3*sitecheck.Timeout)
	defer cancel()

	s.Gate.Latency = 0
	for _, x := range w.Proxies(s.Name) {
		if !x.Asks() {
			continue
		}
		x.Locate(ctx)
		a, err := x.Probe(ctx, s.Gate.Path)
		if fault := sitecheck.CheckGate(s.Gate, a, err); fault == "" || a.IsServerError() {
			return fault, nil
		}
	}

	direct, err := firstWay(s, live).open(ctx, w, s, live)
	if err != nil {
		return "", err
	}
	defer direct.close()

	a, err := direct.ask(ctx)
	if err != nil {
		return "", err
	}
	return sitecheck.CheckGate(s.Gate, a, nil), nil
}
