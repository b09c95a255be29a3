package bmc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/records"
	"ringside/backends/bmc/bmcstate"
)

const (
	selfTestEvery = time.Minute              // how often Watch asks Redfish beside IPMI, while it has a reason to
	selfTestLasts = partsEvery + time.Minute // how long an answer counts
	sameStartFor  = time.Hour                // two sightings that are further apart belong to different starts
)

// selfTest is what Redfish last said about the host's self-test.
type selfTest struct {
	Since  time.Time `json:"since"` // zero if the host was not in it
	SeenAt time.Time `json:"seen_at"`

	// EndedReset is the LastResetTime of a start that has ended. Some BMCs keep it through the next one.
	EndedReset string `json:"ended_reset,omitempty"`
}

// isStarting reports whether the firmware still has the host: in its self-test, or in its setup.
func (s *computerSystem) isStarting() bool {
	return s.isInSelfTest() || s.Progress.Last == "SetupEntered" || s.Status.State == "Starting"
}

// isInSelfTest reports whether the firmware is still looking for the host's parts.
func (s *computerSystem) isInSelfTest() bool {
	stage := s.findStage()
	isEarly := stage > slices.Index(stages, "None") && stage < slices.Index(stages, "SystemHardwareInitializationComplete")
	return isEarly || postStages[s.postState()] == earlyPost
}

func (s *computerSystem) postState() string {
	return cmp.Or(s.OEM.HPE.PostState, s.OEM.HP.PostState, s.OEM.Lenovo.SystemStatus)
}

// StartingSince returns when the host's self-test began, or zero if the BMC reports none. Only Redfish can.
func (c *Controller) StartingSince(ctx context.Context) time.Time {
	_ = c.call(ctx, "read self-test", actLimit, func(ctx context.Context, main driver) error {
		_ = c.consultRedfish(ctx, main, "the self-test", func(ctx context.Context, r *redfish) error {
			c.noteSelfTest(ctx, r)
			return nil
		})
		return nil
	})

	c.mu.Lock()
	defer c.mu.Unlock()
	return c.selfTest.findStart(time.Now())
}

func (t selfTest) findStart(now time.Time) time.Time {
	if !isWithin(t.SeenAt, selfTestLasts, now) {
		return time.Time{}
	}
	return t.Since
}

// noteSelfTest keeps what the system resource says. A file carries the first sighting from one command to
// the next, since many BMCs do not say when they reset the host.
func (c *Controller) noteSelfTest(ctx context.Context, r *redfish) {
	s, err := r.lately(ctx)
	if err != nil {
		return
	}
	c.noteUpdating(s.Status.State == stateUpdating)
	c.mu.Lock()
	was := c.selfTest
	c.mu.Unlock()

	file := c.stateFile("bmc-restarts", ".self-test.json")
	if was.SeenAt.IsZero() && file != "" {
		_ = records.Load(file, &was) // without it, this is the first sighting
	}

	now := selfTest{SeenAt: time.Now(), EndedReset: s.LastReset}
	if s.isStarting() && powerOf(s.PowerState) != bmcstate.Off {
		var reported time.Time
		if s.LastReset != was.EndedReset {
			reported = r.findLastReset(ctx, s)
		}
		now.EndedReset = was.EndedReset
		now.Since = was.dateStart(reported, c.findOwnRestart(), now.SeenAt)
	}

	isUneventful := now.Since.IsZero() && was.Since.IsZero() && now.EndedReset == was.EndedReset
	if file != "" && !isUneventful {
		_ = records.Save(file, now)
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.selfTest = now
}

// dateStart returns when a self-test began that is running now. t is the previous sighting, and the
// times of the resets may be zero.
func (t selfTest) dateStart(reportedReset, ownReset, now time.Time) time.Time {
	began := now
	switch {
	case !reportedReset.IsZero():
		began = reportedReset
	case !t.Since.IsZero() && isWithin(t.SeenAt, sameStartFor, now):
		began = t.Since
	}

	if ownReset.After(began) {
		return ownReset
	}
	return began
}

// findLastReset returns the host's last reset by our clock, or zero.
func (d *redfish) findLastReset(ctx context.Context, s *computerSystem) time.Time {
	at := parseTime(s.LastReset)
	if at.IsZero() {
		return at
	}
	if clock := d.readClock(ctx); !clock.IsZero() {
		at = at.Add(time.Since(clock))
	}
	if at.After(time.Now()) {
		return time.Time{}
	}
	return at
}

// readClock returns zero if the BMC does not report its time.
func (d *redfish) readClock(ctx context.Context) time.Time {
	_, m, _ := d.manager(ctx)
	at, _ := time.Parse(time.RFC3339, m.DateTime)
	return at
}

// NoteSilentHost says that a host does not answer, so that Watch finds out whether it is starting.
func (s *Set) NoteSilentHost(host string) {
	c, hasBMC := s.Controller(host)
	if !hasBMC || !c.auto() {
		return
	}

	c.mu.Lock()
	isNews := time.Since(c.hostSilentAt) > selfTestLasts
	if isNews {
		c.fellSilentAt = time.Now()
	}
	c.hostSilentAt = time.Now()
	c.mu.Unlock()

	if isNews {
		c.Refresh()
	}
}

// takeSelfTestTurn reports whether Watch should ask Redfish about the self-test now.
func (c *Controller) takeSelfTestTurn(f *bmcstate.Facts) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	now := time.Now()
	hasReason := !f.StartingSince.IsZero() || isWithin(c.fellSilentAt, partsEvery, now) // later, the parts show it
	isUnreported := f.Driver == "ipmi" && c.auto() && f.Power == bmcstate.On
	if !hasReason || !isUnreported || now.Before(c.selfTestDue) {
		return false
	}
	c.selfTestDue = now.Add(selfTestEvery)
	return true
}

// updateSelfTest makes Watch report a self-test that has begun or ended since f.
func (c *Controller) updateSelfTest(ctx context.Context, f *bmcstate.Facts) {
	leave, err := bound.Turn(ctx, c.partLanes, consultLimit)
	if err != nil {
		return
	}
	defer leave()

	if c.StartingSince(ctx).IsZero() != f.StartingSince.IsZero() {
		c.Refresh()
	}
}
