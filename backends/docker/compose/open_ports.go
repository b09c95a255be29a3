package compose

import (
	"net/netip"
	"slices"
	"strconv"

	"ringside/backends/base/databases"
	"ringside/backends/base/lazyregexp"

	"github.com/compose-spec/compose-go/v2/types"
)

// databasePorts are the usual ones, for images with other names.
var databasePorts = []int{1433, 3306, 5432, 5984, 6379, 6432, 9042, 9200, 11211, 26257, 27017}

// Well-known pages on which a visitor can read or change an application's data, often without a login.
var (
	consoleImage = lazyregexp.New(`(^|/)(adminer|phpmyadmin|pgadmin4|pgweb|cloudbeaver|mongo-express|redis-commander|redisinsight|kibana|kafka-ui|` +
		`flower|mailhog|mailpit|maildev|mailcatcher|smtp4dev|dozzle|portainer(-ce)?)([:@]|$)`)
	consolePorts = []int{2375, 8025, 15672} // Docker, mail catchers, RabbitMQ
)

// What an OpenPort may serve.
const (
	ServesDatabase = "database"
	ServesConsole  = "console"
)

// OpenPort is a port of a container that anyone who can reach the server can connect to.
type OpenPort struct {
	Number int    // in the container
	Public int    // on the server; 0 if the engine chooses it
	Serves string // "" if it is neither a known database nor a known console
}

// findOpenPorts leaves out 80 and 443, on which a proxy takes visitors.
func findOpenPorts(s types.ServiceConfig) (ports []OpenPort) {
	for _, p := range s.Ports {
		port := OpenPort{Number: int(p.Target)}
		port.Public, _ = strconv.Atoi(p.Published)
		switch {
		case isDatabasePort(s, p):
			port.Serves = ServesDatabase
		case consoleImage.MatchString(s.Image), slices.Contains(consolePorts, port.Number):
			port.Serves = ServesConsole
		}

		address, _ := netip.ParseAddr(p.HostIP)
		isForVisitors := port.Serves == "" && (port.Public == 80 || port.Public == 443)
		if IsOpenAddress(address) && !isForVisitors && !slices.Contains(ports, port) {
			ports = append(ports, port)
		}
	}
	return ports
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
