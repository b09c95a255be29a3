package database

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

type otherFleetError struct{ error }

func (e otherFleetError) Unwrap() error { return e.error }

// IsOtherFleet reports whether a call failed because the database belongs to another fleet.
func IsOtherFleet(err error) bool { return errors.As(err, new(otherFleetError)) }

func adoptFleet() *advice.Advice {
	a := advice.Command("team init")
	a.Flags = []string{"adopt"}
	return a
}

// describeFleet returns what the database recognises a fleet by.
func describeFleet(f *fleet.Fleet) map[string]any {
	var addresses, machines []string
	for _, h := range f.Hosts {
		if h.BMC != nil {
			machines = append(machines, h.Name)
			addresses = append(addresses, fmt.Sprint(actions.BMCAddress(h), " ", h.BMC.Port))
		}
		if h.SSH != nil && h.SSH.Address != h.Name { // a bare name may mean another machine on each bastion
			addresses = append(addresses, actions.ViaSSH(h))
		}
	}
	for _, e := range f.Engines {
		if e.Address != "" && !strings.HasPrefix(e.Address, "unix:") {
			addresses = append(addresses, e.Address)
		}
	}
	return map[string]any{"name": f.Team.Fleet, "environment": strings.ToLower(f.Environment), "addresses": sampleHashes(addresses), "machines": sampleHashes(machines)}
}

// sampleHashes returns the lowest hashes of the texts, so that similar lists give similar samples.
func sampleHashes(texts []string) []string {
	const most = 256
	hashes := make([]string, len(texts))
	for i, text := range texts {
		hashes[i] = fmt.Sprintf("%.6x", sha256.Sum256([]byte(text)))
	}
	slices.Sort(hashes)
	return hashes[:min(len(hashes), most)]
}

// ForgetFleet makes the database take the next caller's fleet for its own. Only its owner may.
func (d *DB) ForgetFleet(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bulkLimit)
	defer cancel()

	pool, err := d.open(ctx)
	if err == nil {
		_, err = pool.Exec(ctx, "UPDATE ringside.identity SET fleet = '', environment = '', addresses = '{}', machines = '{}'")
	}
	return unusable(err)
}

// Ping makes a call that does nothing but what every call does: check the schema, the fleet and the era.
func (d *DB) Ping(ctx context.Context) error { return d.Call(ctx, "texts", []string{}, nil) }
