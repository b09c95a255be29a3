package bmc

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
)

// system reads the host's system resource, locating it on the first call.
func (d *redfish) system(ctx context.Context) (*computerSystem, error) {
	path, err := d.systemPath(ctx)
	if err != nil {
		return nil, err
	}
	var s computerSystem
	a, err := d.get(ctx, path, &s)
	if err != nil {
		if troubleOf(err) == bmcstate.Unsupported { // the system's path has changed
			d.known.Lock()
			d.self = ""
			d.known.Unlock()
		}
		return nil, err
	}
	s.ETag = cmp.Or(a.etag, s.ETag)
	d.known.Lock()
	d.last, d.read = &s, time.Now()
	d.known.Unlock()
	return &s, nil
}

// fresh is how long a cached system resource stays valid. Some BMCs take seconds per
// response.
const fresh = time.Second

// lately returns the cached system resource if it is fresh and nothing has changed since it
// was read.
func (d *redfish) lately(ctx context.Context) (*computerSystem, error) {
	d.known.Lock()
	s, read := d.last, d.read
	d.known.Unlock()
	if s != nil && time.Since(read) < fresh {
		return s, nil
	}
	return d.system(ctx)
}

// systemPath locates the system: the only one, the one with the configured ID, or the only
// physical one.
func (d *redfish) systemPath(ctx context.Context) (string, error) {
	d.known.Lock()
	self := d.self
	d.known.Unlock()
	if self != "" {
		return self, nil
	}
	var systems collection
	root, err := d.rootOf(ctx)
	if err != nil {
		return "", err
	}
	if root.Systems.ID == "" {
		return "", &reason{Trouble: bmcstate.Unsupported, Why: "this service has no systems: it is not a host's BMC"}
	}
	if _, err := d.get(ctx, root.Systems.ID, &systems); err != nil {
		return "", err
	}
	paths := systems.links()
	if len(paths) != 1 || d.wanted != "" {
		if paths, err = d.pickSystem(ctx, paths); err != nil {
			return "", err
		}
	}
	d.known.Lock()
	d.self = paths[0]
	d.known.Unlock()
	return paths[0], nil
}

// maxSystems limits how many systems are searched.
const maxSystems = 64

// gpuBoardPrefix begins the ID of NVIDIA's boards, which do not answer while their host is off.
const gpuBoardPrefix = "HGX_"

// pickSystem finds the host among several systems, and remembers which others are parts of it.
func (d *redfish) pickSystem(ctx context.Context, paths []string) ([]string, error) {
	var ids, named, physical, boards []string
	var unread error
	for _, p := range paths[:min(len(paths), maxSystems)] {
		var s computerSystem
		found, err := d.part(ctx, p, &s)
		isUnavailable := troubleOf(err) == bmcstate.Booting
		switch {
		case isUnavailable && strings.HasPrefix(path.Base(p), gpuBoardPrefix):
			boards = append(boards, trimPath(p))
		case isUnavailable: // it may be another host
			unread = err
		case err != nil:
			return nil, err
		}
		if !found {
			continue
		}

		ids = append(ids, sanitize.Line(s.ID))
		canBeSwitched := s.SystemType == "Physical" && s.Actions.Reset.Target != ""
		switch {
		case d.wanted != "" && s.ID == d.wanted:
			named = []string{p}
		case canBeSwitched:
			physical = append(physical, p)
		case s.SystemType != "Virtual" && s.SystemType != "OS":
			boards = append(boards, trimPath(p))
		}
	}

	hosts := slices.Concat(named, physical)
	isOnlyHost := len(hosts) == 1 && unread == nil
	switch {
	case isOnlyHost && (d.wanted == "" || named != nil): // nobody can switch the others, so they are parts of it
		d.known.Lock()
		d.boards = boards
		d.known.Unlock()
		return hosts, nil
	case named != nil:
		return named, nil
	case unread != nil:
		return nil, unread
	case len(ids) == 0:
		return nil, &reason{Trouble: bmcstate.Booting, Why: "the BMC lists no systems", Hint: "common while a BMC is starting"}
	case d.wanted != "":
		return nil, &reason{Trouble: bmcstate.Other, Why: "the BMC has no system " + d.wanted, Hint: "set bmc.system to one of: " + strings.Join(ids, ", ")}
	}
	return nil, &reason{Trouble: bmcstate.Other, Why: "the BMC manages several systems", Hint: "set bmc.system to one of: " + strings.Join(ids, ", ")}
}

// listBoards returns the machine's other systems. It is valid once systemPath has succeeded.
func (d *redfish) listBoards() []string {
	d.known.Lock()
	defer d.known.Unlock()
	return d.boards
}

func (d *redfish) rootOf(ctx context.Context) (*serviceRoot, error) {
	if err := d.turn.take(ctx); err != nil {
		return nil, err
	}
	defer d.turn.give()
	return d.service(ctx)
}

// powerStates maps PowerState values. Anything else is Unknown: "Paused", for example, is
// neither on nor off.
var powerStates = map[string]bmcstate.Power{"On": bmcstate.On, "Off": bmcstate.Off, "PoweringOn": bmcstate.TurningOn, "PoweringOff": bmcstate.TurningOff}

func powerOf(state string) bmcstate.Power {
	if p, ok := powerStates[state]; ok {
		return p
	}
	return bmcstate.Unknown
}

func healthOf(s string) bmcstate.Health {
	return map[string]bmcstate.Health{"OK": bmcstate.OK, "Warning": bmcstate.Warning, "Critical": bmcstate.Critical}[s]
}

func (d *redfish) status(ctx context.Context) (*bmcstate.Facts, error) {
	s, err := d.system(ctx)
	if err != nil {
		return nil, err
	}
	f := &bmcstate.Facts{Driver: d.name(), Insecure: d.insecure, Power: powerOf(s.PowerState), Health: healthOf(s.Status.Rollup)}
	if f.Health == "" {
		f.Health = healthOf(s.Status.Health)
	}
	for _, c := range s.Status.Conditions {
		if t := sanitize.Line(c.Message); t != "" {
			f.Faults = append(f.Faults, t)
		}
	}
	for _, part := range []struct {
		of    statusOf
		words string
	}{{s.Processors.Status, "processor"}, {s.Memory.Status, "memory"}} {
		if h := healthOf(part.of.Health); h == bmcstate.Warning || h == bmcstate.Critical {
			f.Faults = append(f.Faults, part.words+" "+string(h))
		}
	}
	f.Lights = s.Location != nil || s.Indicator != "" && s.Indicator != "Unknown"
	f.Identify = s.isIdentifying()
	return f, nil
}

// isIdentifying reports whether the identify light is on. An idle iDRAC reports "Lit".
func (s *computerSystem) isIdentifying() bool {
	if s.Location != nil {
		return *s.Location
	}
	isLit := s.Indicator == "Lit" && !s.isMadeBy("dell")
	return isLit || s.Indicator == "Blinking"
}

// resetTypes lists the reset types for each verb, best first (DSP2046, Resource.ResetType).
// Vendors support different ones. Only exact equivalents are listed: FullPowerCycle, for
// example, also takes down the BMC.
var resetTypes = map[bmcstate.Verb][]string{
	bmcstate.TurnOn:   {"On", "ForceOn"},
	bmcstate.SoftOff:  {"GracefulShutdown", "PushPowerButton"}, // HPE iLO 4 and old Dell BMCs support only the power button
	bmcstate.ForceOff: {"ForceOff"},
	bmcstate.Cycle:    {"PowerCycle", "ForcePowerCycle"}, // Huawei uses the second
	bmcstate.Reset:    {"ForceRestart"},
	bmcstate.Restart:  {"GracefulRestart"},
}

// resetType picks one of the allowed types; nil means that the BMC does not list them. It
// uses the power button only if the host is known to be on, since otherwise the button
// would turn the host on.
func resetType(v bmcstate.Verb, allowed []string, now bmcstate.Power) (string, error) {
	if allowed == nil {
		return resetTypes[v][0], nil
	}
	for _, t := range resetTypes[v] {
		if slices.Contains(allowed, t) && (t != "PushPowerButton" || now == bmcstate.On) {
			return t, nil
		}
	}
	return "", &reason{Trouble: bmcstate.Unsupported, Why: "this BMC does not support " + string(v), Hint: "it supports " + sanitize.Line(strings.Join(allowed, ", "))}
}

func (d *redfish) offers(ctx context.Context) (offer func(bmcstate.Verb) bool, told bool, err error) {
	s, err := d.lately(ctx)
	if err != nil {
		return nil, false, err
	}
	allowed, err := d.allowed(ctx, s)
	return func(v bmcstate.Verb) bool {
		_, err := resetType(v, allowed, bmcstate.On)
		return err == nil
	}, allowed != nil, err
}

func (d *redfish) power(ctx context.Context, v bmcstate.Verb) error {
	s, err := d.system(ctx) // also verifies the session and connection
	if err != nil {
		return unsentError{err}
	}
	if s.Status.State == stateUpdating && mindsUpdate(ctx) {
		return errUpdating
	}
	now := powerOf(s.PowerState)
	if now == bmcstate.Off && needsPower[v] {
		return errHostOff
	}
	allowed, err := d.allowed(ctx, s)
	if err != nil {
		return err
	}
	t, err := resetType(v, allowed, now)
	if err != nil {
		return err
	}
	_, err = d.ask(ctx, request{method: http.MethodPost, path: s.Actions.Reset.Target, body: map[string]string{"ResetType": t}}, nil)
	var refused *httpError
	if allowed == nil && errors.As(err, &refused) && refused.status == http.StatusBadRequest {
		return &reason{Trouble: bmcstate.Unsupported, Why: "this BMC does not support " + string(v) + ": " + refused.text(), Err: err}
	}
	return err
}

// allowed returns the reset types that the BMC supports, or nil if it does not list them.
// They are either inline in the system or in an ActionInfo (DSP0266 section 7.7), which may
// be missing.
func (d *redfish) allowed(ctx context.Context, s *computerSystem) ([]string, error) {
	reset := s.Actions.Reset
	switch {
	case reset.Target == "":
		return nil, &reason{Trouble: bmcstate.Unsupported, Why: "this BMC cannot switch power"}
	case reset.Allowed != nil || reset.Info == "":
		return reset.Allowed, nil
	}
	var info struct {
		Parameters []struct {
			Name   string   `json:"Name"`
			Values []string `json:"AllowableValues"`
		} `json:"Parameters"`
	}
	if _, err := d.part(ctx, reset.Info, &info); err != nil {
		return nil, err
	}
	for _, p := range info.Parameters {
		if p.Name == "ResetType" {
			return p.Values, nil
		}
	}
	return nil, nil
}
