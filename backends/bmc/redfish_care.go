package bmc

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"ringside/backends/bmc/bmcstate"
)

func (d *redfish) ping(ctx context.Context) error {
	_, isUpdating, err := d.findManagerReset(ctx)
	d.logins.c.noteUpdating(isUpdating)
	d.logins.c.changeVisit(func(v *visit) { v.pingedAt = time.Now() })
	return err
}

func (d *redfish) restartBMC(ctx context.Context) error {
	reset, isUpdating, err := d.findManagerReset(ctx)
	if err != nil {
		return unsentError{err}
	}
	if isUpdating && mindsUpdate(ctx) {
		return errUpdating
	}

	kind := "GracefulRestart"
	if reset.Allowed != nil && !slices.Contains(reset.Allowed, kind) {
		kind = "ForceRestart"
	}
	_, err = d.ask(ctx, request{method: http.MethodPost, path: reset.Target, body: map[string]string{"ResetType": kind}}, nil)
	var refused *httpError
	if errors.As(err, &refused) && refused.status == http.StatusBadRequest { // old BMCs take no parameter
		_, err = d.ask(ctx, request{method: http.MethodPost, path: reset.Target, body: struct{}{}}, nil)
	}
	if errors.As(err, &refused) {
		return unsentError{err}
	}
	return err
}

// findManagerReset returns the action that restarts the BMC.
func (d *redfish) findManagerReset(ctx context.Context) (_ resetAction, isUpdating bool, _ error) {
	paths, err := d.listOwnManagers(ctx)
	if err != nil {
		return resetAction{}, false, err
	}

	var failure error = &reason{Trouble: bmcstate.Unsupported, Why: "this BMC cannot be restarted over Redfish"}
	for _, p := range paths {
		var m struct {
			Status  statusOf
			Actions struct {
				Reset resetAction `json:"#Manager.Reset"`
			} `json:"Actions"`
		}
		switch _, err := d.get(ctx, p, &m); {
		case err != nil && spoilt(err): // another manager may do
			failure = err
		case err != nil, m.Actions.Reset.Target != "":
			return m.Actions.Reset, m.Status.State == stateUpdating, err
		}
	}
	return resetAction{}, false, failure
}

// listOwnManagers reads the system only to choose among several managers, since a sick BMC often cannot
// serve it. Failing that, the service's root may name its own.
func (d *redfish) listOwnManagers(ctx context.Context) ([]string, error) {
	root, err := d.rootOf(ctx)
	if err != nil {
		return nil, err
	}
	all, err := d.members(ctx, nil, root.Managers)
	if err != nil || len(all) == 1 {
		return all, err
	}

	s, err := d.system(ctx)
	if err == nil {
		return d.members(ctx, s.Links.ManagedBy, root.Managers)
	}
	if own := root.Links.OwnManager.ID; own != "" && d.wanted == "" {
		return []string{own}, nil
	}
	return nil, err
}

// redfishPolicies maps policies to values of PowerRestorePolicy and of HPE's PowerAutoOn.
var redfishPolicies = map[Policy][2]string{StayOff: {"AlwaysOff", "RemainOff"}, AsBefore: {"LastState", "Restore"}, StartUp: {"AlwaysOn", "PowerOn"}}

func (d *redfish) policy(ctx context.Context) (Policy, error) {
	s, err := d.system(ctx)
	if err != nil {
		return NotTold, err
	}
	if p := policyOf(s); p != NotTold {
		return p, nil
	}
	return NotTold, errNoPolicy
}

var errNoPolicy = &reason{Trouble: bmcstate.Unsupported, Why: "this BMC has no power restore policy", Hint: "some vendors provide it as a BIOS setting"}

func policyOf(s *computerSystem) Policy {
	for p, names := range redfishPolicies {
		if s.Restore == names[0] || s.Restore == "" && s.OEM.HPE.AutoOn == names[1] {
			return p
		}
	}
	return NotTold
}

func (d *redfish) setPolicy(ctx context.Context, p Policy) error {
	s, err := d.system(ctx)
	if err != nil {
		return err
	}
	path, err := d.systemPath(ctx)
	switch names := redfishPolicies[p]; {
	case err != nil:
		return err
	case s.Restore != "":
		return d.change(ctx, path, s.ETag, map[string]any{"PowerRestorePolicy": names[0]})
	case s.OEM.HPE.AutoOn != "":
		return d.change(ctx, path, s.ETag, map[string]any{"Oem": map[string]any{"Hpe": map[string]any{"PowerAutoOn": names[1]}}})
	}
	return errNoPolicy
}
