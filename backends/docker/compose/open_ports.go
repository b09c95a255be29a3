package compose

import (
	"net/netip"
	"slices"
	"strconv"

	"ringside/backends/base/databases"

	"github.com/compose-spec/compose-go/v2/types"
)

// databasePorts are the usual ones, for images with other names.
var databasePorts = []int{1433, 3306, 5432, 5984, 6379, 6432, 9042, 9200, 11211, 26257, 27017}

// findOpenDatabasePorts returns the ports, in its container, on which anyone can reach a database.
func findOpenDatabasePorts(s types.ServiceConfig) (ports []int) {
	for _, p := range s.Ports {
		address, _ := netip.ParseAddr(p.HostIP)
		if isDatabasePort(s, p) && IsOpenAddress(address) {
			ports = append(ports, int(p.Target))
		}
	}
	return slices.Compact(ports)
}

func isDatabasePort(s types.ServiceConfig, p types.ServicePortConfig) bool {
	return databases.IsImage(s.Image) || slices.Contains(databasePorts, int(p.Target))
}

// withDatabasesOnLoopback returns a sandbox's service with that address for each database port that names none.
func withDatabasesOnLoopback(s types.ServiceConfig) (_ types.ServiceConfig, moved []string) {
	s.Ports = slices.Clone(s.Ports)
	for i, p := range s.Ports {
		if p.HostIP == "" && isDatabasePort(s, p) {
			s.Ports[i].HostIP = "127.0.0.1"
			moved = append(moved, strconv.Itoa(int(p.Target)))
		}
	}
	return s, moved
}

// IsOpenAddress reports whether a port that is published on an address may be open to the world.
func IsOpenAddress(a netip.Addr) bool {
	isOfVPN := netip.MustParsePrefix("100.64.0.0/10").Contains(a)
	return !a.IsLoopback() && !a.IsPrivate() && !isOfVPN
}
