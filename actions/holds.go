package actions

import (
	"strings"
	"time"

	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

// UnitsHeldSince maps each unit on hold, as HOST/UNIT, to the time at which its hold began.
// Like Quiet, it ignores the holds of other accounts.
func UnitsHeldSince(holds []Hold, now time.Time) map[string]time.Time {
	out := map[string]time.Time{}
	for _, h := range holds {
		if h.Target.Kind == fleet.KindUnit && h.Account == "" && (h.Until.IsZero() || h.Until.After(now)) {
			out[h.Target.String()] = h.Since
		}
	}
	return out
}

// Quiet maps the name of each host on hold to the reason for the hold, which may be on the
// host, its rack or its site. Another account's hold blocks plans but does not silence
// alerts; otherwise anyone on the machine could hide an outage.
func Quiet(f *fleet.Fleet, holds []Hold, now time.Time) map[string]string {
	out := map[string]string{}
	env := &Env{Fleet: f}
	for _, h := range holds {
		if !h.Silences(now) {
			continue
		}
		if h.Target.Kind == fleet.KindUnit { // listed as HOST/UNIT
			out[h.Target.String()] = h.Why
			continue
		}
		for _, host := range f.Hosts {
			t := fleet.Target{Kind: fleet.KindHost, Name: host.Name, Site: host.Site, Environment: host.Environment}
			if h.Concerns(env, t) {
				out[host.Name] = h.Why
			}
		}
	}
	return out
}

// Hold is a request to leave a target alone: who made it, why, and until when.
type Hold struct {
	Target fleet.Target `json:"target"`
	By     string       `json:"by"`
	Why    string       `json:"why"`
	Since  time.Time    `json:"since"`
	Until  time.Time    `json:"until,omitzero"` // zero means until released

	Loud bool `json:"loud,omitempty"` // it blocks plans, but silences nothing

	// ID is what the ledgers store the hold under. It is empty in a new hold; see Key.
	ID   string `json:"id,omitempty"`
	Role string `json:"role,omitempty"` // in the team's database; it tells apart people with the same login

	// Purpose lets a plan recognise the holds that it places; see KeptBy and Replacing.
	Purpose string `json:"-"`

	Account string `json:"account,omitempty"` // the owning account, if not ours
	Keys    Keys   `json:"-"`                 // identifies the target regardless of its name; if nil, Target is used
	On      Keys   `json:"-"`                 // identifies what the target runs on
	Posted  bool   `json:"-"`                 // it is in another ledger on this machine
	PostOf  string `json:"-"`                 // its ID there
	Team    bool   `json:"-"`                 // it is from the team, whose bastions agree on names but not on addresses
}

// KeptBy is the Purpose of the holds that a swap puts on the old colour.
func KeptBy(run string) string { return "keep/" + run }

// Replacing is the Purpose of the hold on a host while one of its disks is replaced.
func Replacing(disk string) string { return "replace/" + disk }

// Concerns reports whether the hold applies to t, either directly or through its engine,
// host, rack or site.
func (h Hold) Concerns(env *Env, t fleet.Target) bool {
	return h.Account == "" && h.covers(env.Fleet, t) && !h.elsewhere(env) || h.Keys.Meet(KeysOf(env, t)) || h.Keys.Meet(CarriersOf(env, t))
}

// elsewhere reports whether this configuration uses the name of the hold's target for
// something else. Targets are identified by address, not name, except for sites and racks.
func (h Hold) elsewhere(env *Env) bool {
	place := h.Target.Kind == fleet.KindSite || h.Target.Kind == fleet.KindRack
	return h.Keys != nil && !h.Team && !place && Identified(env, h.Target) && !h.Keys.Meet(KeysOf(env, h.Target))
}

// covers reports whether the hold applies to t. It compares names, so both must come from
// the same configuration.
func (h Hold) covers(f *fleet.Fleet, t fleet.Target) bool {
	if t.Key() == h.Target.Key() {
		return true
	}
	at := placeOf(f, t)
	switch h.Target.Kind {
	case fleet.KindEngine:
		return at.engine == h.Target.Name
	case fleet.KindHost:
		return at.host.Name == h.Target.Name
	case fleet.KindRack:
		return at.host.Rack == h.Target.Name && at.host.Site == h.Target.Scope
	case fleet.KindSite:
		return at.site == h.Target.Name
	}
	return false
}

// place is a target's location according to the fleet. Unknown fields are empty.
type place struct {
	engine, site string
	host         fleet.Host
}

func placeOf(f *fleet.Fleet, t fleet.Target) place {
	at := place{engine: t.Engine(), site: t.Site}
	host := t.Name
	switch t.Kind {
	case fleet.KindUnit:
		host = t.Scope
	case fleet.KindEngine:
		at.engine = t.Name
		fallthrough
	case fleet.KindContainer, fleet.KindImage, fleet.KindVolume:
		host = ""
		if f != nil {
			e, _ := f.Engine(at.engine)
			host = e.Host
		}
	}
	if f != nil && host != "" {
		at.host, _ = f.Host(host)
	}
	return at
}

// Stands reports whether the hold has not expired.
func (h Hold) Stands(now time.Time) bool { return h.Until.IsZero() || h.Until.After(now) }

// Identity tells one hold from another, for Finding.Affects. Renewing a hold does not change it.
func (h Hold) Identity() string { return h.Target.Key() + " held by " + h.By + ": " + h.Why }

// KeepsColour reports whether a swap placed the hold.
func (h Hold) KeepsColour() bool { return strings.HasPrefix(h.Purpose, KeptBy("")) }

// Silences reports whether the hold keeps its target's problems quiet.
func (h Hold) Silences(now time.Time) bool {
	wantsQuiet := !h.Loud && !h.KeepsColour()
	return wantsQuiet && h.Account == "" && h.Stands(now)
}

// Key returns the hold's ID, or the one that it gets when it is stored. Earlier releases kept one
// hold for each target, so the ID of theirs is the target's key.
func (h Hold) Key() string {
	if h.ID != "" {
		return h.ID
	}
	return h.Target.Key() + "#" + hash(h.By, h.Role, secrets.Mask(h.Why))[:12]
}

// BelongsTo reports whether a person placed the hold. A role that is unknown counts as the same.
func (h Hold) BelongsTo(user, role string) bool {
	sameRole := h.Role == role || h.Role == "" || role == ""
	return h.Account == "" && h.By == user && sameRole
}

// Renewing returns the new hold with the ID of the one that it renews: the same person's, on the same
// target and for the same reason.
func (h Hold) Renewing(standing []Hold) Hold {
	for _, old := range standing {
		same := old.Target.Key() == h.Target.Key() && old.Why == secrets.Mask(h.Why)
		if same && !old.Posted && old.BelongsTo(h.By, h.Role) {
			h.ID, h.Purpose = old.Key(), old.Purpose
		}
	}
	return h
}
