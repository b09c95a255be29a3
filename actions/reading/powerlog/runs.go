package powerlog

import (
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/bmc/bmcstate"
)

// Keys of the steps of a power plan that switch no power themselves.
const (
	KeyMount    = "mount"
	KeyBootOnce = "boot-once"
	KeyEject    = "eject"
	KeyNMI      = "nmi"
	KeyReturn   = "return" // waits for the host
)

// NotePowerCut marks the step of a restart once the host has lost its power.
const NotePowerCut = "power-cut"

// requestsByAction maps each kind of run to the request that it sends to a host, and to the request
// that its rollback sends.
var requestsByAction = map[string]struct {
	verb bmcstate.Verb
	want bmcstate.Power
	back bmcstate.Verb
}{
	"power.on":       {bmcstate.TurnOn, bmcstate.On, bmcstate.SoftOff},
	"power.off":      {bmcstate.SoftOff, bmcstate.Off, bmcstate.TurnOn},
	"power.force":    {bmcstate.ForceOff, bmcstate.Off, bmcstate.TurnOn},
	"power.cycle":    {bmcstate.Cycle, bmcstate.On, ""},
	"power.reset":    {bmcstate.Reset, bmcstate.On, ""},
	"power.restart":  {bmcstate.Restart, bmcstate.On, ""},
	"hosts.reboot":   {bmcstate.Restart, bmcstate.On, ""},
	"hosts.recover":  {bmcstate.Cycle, bmcstate.On, ""},
	"power.media":    {bmcstate.Cycle, bmcstate.On, ""},
	"hosts.maintain": {bmcstate.Restart, bmcstate.On, ""},
	"install.run":    {bmcstate.TurnOn, bmcstate.On, ""},
	"install.retry":  {bmcstate.TurnOn, bmcstate.On, ""},
}

// ListRequests returns the power changes that runs requested, whether or not they finished, in run
// order. A step whose process died has no known end time, so it is treated as having failed
// at its start time.
func ListRequests(runs []actions.RunRecord) []Request {
	var out []Request
	for i := range runs {
		out = append(out, listRequestsOf(&runs[i])...)
	}
	return out
}

func listRequestsOf(r *actions.RunRecord) []Request {
	w, ok := requestsByAction[r.Kind]
	if !ok {
		return nil
	}

	out := make([]Request, 0, len(r.Steps))
	latest := map[string]int{} // by host
	for i := range r.Steps {
		s := &r.Steps[i]
		if at, asked := latest[s.Target.Name]; asked && s.Key == KeyReturn && !s.Acted {
			noteReturn(&out[at], r, s)
		}

		isOtherMaintenance := r.Kind == "hosts.maintain" && (s.Key != "reboot" || s.Undoing)
		if !s.Acted || isOtherMaintenance {
			continue
		}
		if slices.Contains([]string{KeyNMI, KeyMount, KeyBootOnce, KeyEject}, s.Key) {
			continue
		}

		a := Request{
			Host:     s.Target.Name,
			Want:     w.want,
			Verb:     w.verb,
			By:       r.Actor.User,
			Run:      r.ID,
			At:       s.Started,
			Until:    s.Ended,
			Failed:   s.Status == actions.Failed,
			LeftOff:  s.Notes[NotePowerCut] != nil,
			Installs: strings.HasPrefix(r.Kind, "install."),
		}

		if s.Undoing {
			a.Verb = w.back
			a.Want = map[bmcstate.Power]bmcstate.Power{bmcstate.On: bmcstate.Off, bmcstate.Off: bmcstate.On}[w.want]
		}
		if s.Status == actions.Running {
			a.Deadline = s.Deadline()
		}
		if awaitsBoot := r.Kind == "hosts.reboot" || r.Kind == "hosts.maintain"; awaitsBoot || a.Failed {
			noteReturn(&a, r, s)
		}
		if s.Status == actions.Running && !r.Alive {
			a.Until = s.Started
			a.Failed = true
		}
		latest[a.Host] = len(out)
		out = append(out, a)
	}
	return out
}

// noteReturn adds how a step that waits for the host has ended.
func noteReturn(a *Request, r *actions.RunRecord, s *actions.StepRecord) {
	switch {
	case s.Status == actions.Succeeded:
		a.Back = s.Ended
	case s.Status == actions.Failed && r.Status == actions.Cancelled: // the boot goes on
		a.Deadline = s.Deadline()
	case s.Status == actions.Failed:
		a.Deadline = s.Ended
	}
}
