package record

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Claim tells all machines that a run is alive, and what it is doing to an engine's data. It is stored like a
// History, but for no service, so earlier releases pass over it. Names in its JSON never change.
type Claim struct {
	Run      string           `json:"run"`
	Title    string           `json:"title"`
	By       string           `json:"by"`
	At       time.Time        `json:"at"` // by the clock of the run's machine
	Accesses []actions.Access `json:"accesses"`

	Volume string    `json:"-"`
	Stored time.Time `json:"-"` // by the clock of the engine; zero if unknown
}

// A run renews its claim every ClaimRenewal. One that nobody has renewed for ClaimLife is void.
const (
	ClaimRenewal = 10 * time.Second
	ClaimLife    = 3 * ClaimRenewal

	// ClaimLapse is ClaimLife for a single reading of an engine, which may be a minute old.
	ClaimLapse = ClaimLife + time.Minute
)

const claimPrefix = "ringside-claim-"

// Record returns the claim as an engine stores it, under a new name.
func (c Claim) Record() docker.Record {
	text, _ := json.Marshal(c) // plain data
	return docker.Record{Volume: claimPrefix + actions.NewID(c.At), Text: string(text)}
}

// Claims returns those among an engine's records. A run that has renewed its claim has two.
func Claims(records []docker.Record) (claims []Claim) {
	for _, r := range records {
		c := Claim{Volume: r.Volume, Stored: r.Created}
		if strings.HasPrefix(r.Volume, claimPrefix) && json.Unmarshal([]byte(r.Text), &c) == nil {
			claims = append(claims, c)
		}
	}
	return claims
}

// ClaimsOf returns those of one run.
func ClaimsOf(run string, records []docker.Record) []Claim {
	return slices.DeleteFunc(Claims(records), func(c Claim) bool { return c.Run != run })
}

// IsAlive reports whether a run of any machine has lately renewed a claim.
func IsAlive(run string, records []docker.Record, now time.Time) bool {
	return slices.ContainsFunc(ClaimsOf(run, records), func(c Claim) bool { return now.Sub(cmp.Or(c.Stored, c.At)) < ClaimLapse })
}

// LabelRenewed is on the lock container of a run that renews a claim. A lock without it never lapses.
const LabelRenewed = "ringside.lock.renewed"

// IsRenewed reports whether a lock lasts for as long as its run's claim.
func IsRenewed(lock *docker.Container) bool { return lock != nil && lock.Labels[LabelRenewed] != "" }

// HasLapsed reports whether such a lock has outlived that. A new lock counts as the first claim, so a short run stores none.
func HasLapsed(lock *docker.Container, records []docker.Record, now time.Time) bool {
	return IsRenewed(lock) && now.Sub(lock.Created) >= ClaimLapse && !IsAlive(lock.Labels[fleet.LabelRun], records, now)
}
