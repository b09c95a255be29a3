package survey

import (
	"context"
	_ "embed"
	"net/netip"
	"path"
	"strings"

	"ringside/backends/ssh"
)

// Equipment is what a configuration would say of a host. Unlike Facts, it is not polled.
type Equipment struct {
	Root, Sudo bool // the login is root, or may use sudo without a password

	Sockets         []Socket
	DockerInstalled bool

	Rings       map[string]string // the MD5 of each of Swift's ring files, by its path
	RingsDenied bool
	Builders    bool       // the rings are made here
	SwiftProxy  SwiftProxy // as configured; it may not run

	HasBMC     bool
	BMCAddress string
}

// Socket is where a Docker engine listens.
type Socket struct {
	Path     string
	Rootless bool
	Open     bool   // to the login, without sudo
	Inode    string // the same under every name of the host; "" if unknown
}

// SwiftProxy is where Swift's proxy would listen.
type SwiftProxy struct {
	IP   string
	Port int // 0 if unknown
	TLS  bool
}

// Depth says how far a search for equipment goes.
type Depth string

// Depths.
const (
	Quick    Depth = "quick"
	Thorough Depth = "thorough" // it tries sudo, which a host logs, and asks the BMC, which is slow
)

//go:embed equipment.sh
var equipmentScript string

// Equipment reads a host's equipment, as its login sees it.
func (h *Host) Equipment(ctx context.Context, depth Depth) (Equipment, error) {
	out, err := h.Answer(ctx, ssh.Script{Name: "equipment", Text: equipmentScript, Args: []string{string(depth)}})
	return parseEquipment(fields(string(out))), err
}

func parseEquipment(v values) Equipment {
	has := func(key string) bool { return v.one(key) != "" }
	e := Equipment{Root: has("root"), Sudo: has("sudo"), DockerInstalled: has("dockerd"), HasBMC: has("bmc"),
		Rings: map[string]string{}, RingsDenied: has("denied"), Builders: has("builders"),
		SwiftProxy: SwiftProxy{IP: v.one("bind_ip"), Port: int(decimal(v.one("bind_port"))), TLS: has("cert_file")}}

	for _, line := range v["socket"] {
		file, rest, _ := strings.Cut(short(line), " ")
		access, inode, _ := strings.Cut(rest, " ")
		e.Sockets = append(e.Sockets, Socket{Path: file, Rootless: strings.HasPrefix(file, "/run/user/"), Open: access == "open", Inode: inode})
	}
	for _, line := range v["ring"] {
		if sum, file, ok := strings.Cut(short(line), " "); ok {
			e.Rings[path.Clean(file)] = sum
		}
	}
	if ip, err := netip.ParseAddr(v.one("bmc_address")); err == nil && ip.Is4() && ip.IsGlobalUnicast() {
		e.BMCAddress = ip.String()
	}
	return e
}
