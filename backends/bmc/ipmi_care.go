package bmc

import (
	"context"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/chassis"
	"github.com/bougou/go-ipmi/pkg/command/dcmi"
)

func (d *ipmi) restartBMC(ctx context.Context) error {
	if _, err := d.chassis(ctx); err != nil { // verifies the session
		return err
	}
	return d.change(ctx, func(ctx context.Context, c *client.Client) error { return c.ColdReset(ctx) })
}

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

// draw reads the power draw using DCMI (section 6.6.1).
func (d *ipmi) draw(ctx context.Context) (float64, error) {
	var got *dcmi.GetDCMIPowerReadingResponse
	err := d.read(ctx, func(ctx context.Context, c *client.Client) (err error) {
		got, err = c.GetDCMIPowerReading(ctx)
		return err
	})
	switch {
	case err != nil && troubleOf(err) == Rejected:
		return 0, errNoDraw
	case err != nil:
		return 0, err
	case !got.PowerMeasurementActive || got.CurrentPower == 0:
		return 0, errNoDraw
	}
	return float64(got.CurrentPower), nil
}

var errNoDraw = &reason{trouble: Unsupported, why: "this BMC does not report power draw"}
