package record

import (
	"encoding/json"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/docker"
)

// Claim tells the runs of all machines what a run is doing to an engine's data. It is stored like a
// History, but for no service, so earlier releases pass over it. Names in its JSON never change.
type Claim struct {
	Run      string           `json:"run"`
	Title    string           `json:"title"`
	By       string           `json:"by"`
	At       time.Time        `json:"at"` // by the clock of the run's machine
	Accesses []actions.Access `json:"accesses"`

	Volume string `json:"-"`
}

// A run renews its claim every ClaimRenewal. One that nobody has renewed for ClaimLife is void.
const (
	ClaimRenewal = 10 * time.Second
	ClaimLife    = 3 * ClaimRenewal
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
		c := Claim{Volume: r.Volume}
		if strings.HasPrefix(r.Volume, claimPrefix) && json.Unmarshal([]byte(r.Text), &c) == nil {
			claims = append(claims, c)
		}
	}
	return claims
}
