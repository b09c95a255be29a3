package compose

import (
	"net/netip"
	"slices"

	"ringside/backends/base/databases"

	"github.com/compose-spec/compose-go/v2/types"
)

// databasePorts are the usual ones, for images with other names.
var databasePorts = []int{1433, 3306, 5432, 5984, 6379, 6432, 9042, 9200, 11211, 26257, 27017}

// findOpenDatabasePorts returns the ports, in its container, on which anyone can reach a database.
func findOpenDatabasePorts(s types.ServiceConfig) (ports []int) {
	for _, p := range s.Ports {
		address, _ := netip.ParseAddr(p.HostIP)
		isDatabase := databases.IsImage(s.Image) || slices.Contains(databasePorts, int(p.Target))
		if isDatabase && IsOpenAddress(address) {
			ports = append(ports, int(p.Target))
		}
	}
	return slices.Compact(ports)
}

// IsOpenAddress reports whether a port that is published on an address may be open to the world.
func IsOpenAddress(a netip.Addr) bool {
	isOfVPN := netip.MustParsePrefix("100.64.0.0/10").Contains(a)
	return !a.IsLoopback() && !a.IsPrivate() && !isOfVPN
}
