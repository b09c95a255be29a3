package bmc

import (
	"context"
	"errors"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/command/dcmi"
	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/bmc/bmcstate"
)

func (d *ipmi) ping(ctx context.Context) error {
	_, err := d.readMaker(ctx)
	return err
}

func (d *ipmi) restartBMC(ctx context.Context) error {
	// This only verifies the session, so an error code will do.
	isUpdating, err := d.isUpdating(ctx)
	if err != nil && !hasErrorCode(err) {
		return unsentError{err}
	}
	if isUpdating && mindsUpdate(ctx) {
		return unsentError{errUpdating}
	}

	err = d.change(ctx, func(ctx context.Context, c *client.Client) error { return c.ColdReset(ctx) })
	if hasErrorCode(err) { // a BMC that was restarting would not have answered
		return unsentError{err}
	}
	return err
}

func hasErrorCode(err error) bool { return errors.As(err, new(*types.ResponseError)) }

// ipmiPolicies maps policies to their values in section 28.8.
var ipmiPolicies = map[Policy]chassis.PowerRestorePolicy{StayOff: chassis.PowerRestorePolicyAlwaysOff,
	AsBefore: chassis.PowerRestorePolicyPrevious, StartUp: chassis.PowerRestorePolicyAlwaysOn}

func (d *ipmi) policy(ctx context.Context) (Policy, error) {
	s, err := d.chassis(ctx)
	if err != nil {
		return NotTold, err
	}
	for p, theirs := range ipmiPolicies {
		if theirs == s.PowerRestorePolicy {
			return p, nil
		}
	}
	return NotTold, nil
}

func (d *ipmi) setPolicy(ctx context.Context, p Policy) error {
	return d.read(ctx, func(ctx context.Context, c *client.Client) error {
		_, err := c.SetPowerRestorePolicy(ctx, ipmiPolicies[p])
		return err
	})
}

// The names of sensors for a whole host's power draw, and for what one supply takes in. Others
// measure a processor or a limit.
var (
	totalDraw  = lazyregexp.New(`(?i)^((sys(tem)?|total|node|avg|input)[ _]*)*(pwr|power|level)[ _]*(consum\w*|meter|draw|usage|total|sys(tem)?|in(put)?)?$`)
	supplyDraw = lazyregexp.New(`(?i)^(psu?|power supply)[ _]*\d.*(\b|_)p?in(put)?(\b|_)`)
)

// draw falls back to the sensors if the BMC has no DCMI.
func (d *ipmi) draw(ctx context.Context) (float64, error) {
	if watts, err := d.drawByDCMI(ctx); err == nil || troubleOf(err) != bmcstate.Unsupported {
		return watts, err
	}

	cache, err := d.records(ctx)
	if err != nil {
		return 0, err
	}

	var supplies float64
	for _, r := range cache.sensors {
		if r.full == nil || unitOf(r.unit) != "W" {
			continue
		}
		switch s, err := d.sensor(ctx, r); {
		case err != nil:
			return 0, err
		case s.Value > 0 && totalDraw.MatchString(s.Name):
			return s.Value, nil
		case supplyDraw.MatchString(s.Name):
			supplies += s.Value
		}
	}
	if supplies == 0 {
		return 0, errNoDraw
	}
	return supplies, nil
}

// drawByDCMI follows DCMI section 6.6.1.
func (d *ipmi) drawByDCMI(ctx context.Context) (float64, error) {
	var got *dcmi.GetDCMIPowerReadingResponse
	err := d.read(ctx, func(ctx context.Context, c *client.Client) (err error) {
		got, err = c.GetDCMIPowerReading(ctx)
		return err
	})
	switch {
	case err != nil && troubleOf(err) == bmcstate.Rejected:
		return 0, errNoDraw
	case err != nil:
		return 0, err
	case !got.PowerMeasurementActive || got.CurrentPower == 0:
		return 0, errNoDraw
	}
	return float64(got.CurrentPower), nil
}

var errNoDraw = &reason{Trouble: bmcstate.Unsupported, Why: "this BMC does not report power draw"}
