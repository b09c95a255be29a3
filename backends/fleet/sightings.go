package fleet

import (
	"net/url"
	"slices"
	"strings"
	"sync"
)

// Sightings knows the addresses that hosts were seen to have. It is safe for concurrent use.
type Sightings interface {
	AddressesOf(Host) []string
}

// IsLocalhost reports whether a name or address means "this machine" on every machine.
func IsLocalhost(address string) bool {
	return address == "localhost" || address == "127.0.0.1" || address == "::1"
}

// WithSightings returns a fleet whose Addresses include those that its hosts are seen to have, now
// or later.
func (f *Fleet) WithSightings(s Sightings) *Fleet {
	seeing := *f
	seeing.sightings = s
	return seeing.WithEnginesPlaced()
}

func (f *Fleet) seenAddresses(h Host) []string {
	if f.sightings == nil {
		return nil
	}
	return f.sightings.AddressesOf(h)
}

// WithEnginesPlaced returns the fleet with a host for each engine that names none, but is reached at
// a host's address. An address on this machine may be a tunnel to anywhere.
func (f *Fleet) WithEnginesPlaced() *Fleet {
	placed, hosts := f, sync.OnceValue(f.Addresses)
	for i, e := range f.Engines {
		if e.Host != "" {
			continue
		}
		u, err := url.Parse(e.Address)
		if err != nil || u.Hostname() == "" || IsLocalhost(u.Hostname()) {
			continue
		}

		host := hosts()[strings.ToLower(u.Hostname())]
		if host == "" {
			continue
		}
		if placed == f {
			placed = new(*f)
			placed.Engines = slices.Clone(f.Engines)
		}
		placed.Engines[i].Host = host
	}
	return placed
}
