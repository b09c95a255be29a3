package survey

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/network"
	"ringside/backends/base/safe"
	"ringside/backends/ssh"
)

// Readiness is whether a server is fit to run containers and to serve them. It is the one reading
// of that for init, check and plans.
type Readiness struct {
	Engine string // Docker or Podman, perhaps after "rootless"; "" if none is seen to run
	Boot   Boot
	Enable string // the command that makes a boot start the containers
	Busy   bool   // it runs containers that may count on their restart policy

	SELinux         bool // it is on, enforcing or not
	ConfinesProxies bool // it keeps nginx and Apache from connecting to most ports

	Filtered []int // those of the tried ports that this machine cannot reach
	Untried  bool  // ports could not be tried, since a jump host is in between
	firewall string
}

// Boot says whether a boot starts whatever enforces the restart policies of containers.
type Boot string

// Values of Boot.
const (
	BootUnknown    Boot = ""
	BootStarts     Boot = "yes"
	BootLeavesDown Boot = "no"
)

//go:embed readiness.sh
var readinessSource string

// ReadReadiness reads a server, and tries some of its TCP ports from this machine.
func ReadReadiness(ctx context.Context, h *ssh.Host, ports ...int) (Readiness, error) {
	text := `echo ringside:; cd "${RINGSIDE_ROOT-}/" || exit` + "\n" + compact(readinessSource) + "readiness"
	out, err := h.Answer(ctx, ssh.Script{Name: "readiness", Text: text, Repeatable: true})
	r := parseReadiness(string(out))
	if err != nil || len(ports) == 0 {
		return r, err
	}

	if r.Untried = h.Way().Via != ""; !r.Untried {
		r.Filtered = FindFiltered(ctx, h.Resolved(ctx), ports...)
	}
	return r, nil
}

func parseReadiness(text string) Readiness {
	v := fields(text)
	r := Readiness{
		Engine:          v.one("engine"),
		Boot:            Boot(v.one("boot")),
		Enable:          v.one("enable"),
		Busy:            v["busy"] != nil || slices.ContainsFunc(v["policy"], RestartsAtBoot),
		SELinux:         v["selinux"] != nil,
		ConfinesProxies: v.one("selinux") == "1" && strings.HasPrefix(v.one("proxies"), "0"),
		firewall:        v.one("firewall"),
	}

	// A socket alone starts Docker only once somebody asks it something. A Docker that runs outside
	// its unit may be started by anything.
	switch unit := parseSystemd(v["unit"]); {
	case unit.startsAtBoot():
		r.Boot = BootStarts
	case unit.get("UnitFileState") == "disabled" && (unit.up() || r.IsPodman()):
		r.Boot = BootLeavesDown
	}
	return r
}

// RestartsAtBoot reports whether a restart policy is meant to outlast a reboot.
func RestartsAtBoot(policy string) bool { return policy == "always" || policy == "unless-stopped" }

// IsPodman reports whether the engine is Podman, which only imitates Docker.
func (r Readiness) IsPodman() bool { return strings.HasSuffix(r.Engine, "Podman") }

// ConfinedProxy is for an nginx on a server with ConfinesProxies.
const ConfinedProxy = "SELinux may keep nginx from reaching the application; run there: sudo setsebool -P httpd_can_network_connect 1"

// connectLimit allows for one lost packet.
const connectLimit = 2 * time.Second

// FindFiltered returns the ports that a firewall seems to close. A refusal proves the way, since it
// comes from a port on which nothing listens yet.
func FindFiltered(ctx context.Context, host string, ports ...int) []int {
	filtered := make([]int, len(ports))
	safe.Each("try a port", ports, safe.AllAtOnce, func(i, port int) {
		limited, cancel := context.WithTimeout(ctx, connectLimit)
		defer cancel()

		c, err := (&network.Dialer{}).DialContext(limited, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
		if err == nil {
			c.Close()
		} else if isFiltered(err) && ctx.Err() == nil {
			filtered[i] = port
		}
	})
	bound.Progress(ctx)
	return slices.DeleteFunc(filtered, func(port int) bool { return port == 0 })
}

// isFiltered knows a dropped packet, as from ufw, and firewalld's "administratively prohibited".
func isFiltered(err error) bool {
	_, isLookup := errors.AsType[*net.DNSError](err)
	isProhibited := errors.Is(err, syscall.EHOSTUNREACH) || errors.Is(err, syscall.EACCES)
	return !isLookup && (os.IsTimeout(err) || isProhibited)
}

// Gap is something that a server lacks, or that could not be checked.
type Gap struct{ Key, Text string }

// Keys of gaps.
const (
	GapEngine       = "engine"
	GapBoot         = "boot"
	GapBootUnknown  = "boot-unknown"
	GapPorts        = "ports"
	GapPortsUnknown = "ports-unknown"
)

// Gaps lists them, each with its cure.
func (r Readiness) Gaps() (gaps []Gap) {
	if r.IsPodman() {
		gaps = append(gaps, Gap{GapEngine, "on Podman, Ringside refuses updates, limits, deploys and sandboxes"})
	}

	switch r.Boot {
	case BootLeavesDown:
		gaps = append(gaps, Gap{GapBoot, "containers stay down after a reboot: " + r.Engine + " is not enabled at boot; run there: " + r.Enable})
	case BootUnknown:
		gaps = append(gaps, Gap{GapBootUnknown, "not checked: whether a boot starts " + cmp.Or(r.Engine, "the engine")})
	}

	if r.Untried {
		gaps = append(gaps, Gap{GapPortsUnknown, "not checked: its ports from outside, since it is behind a jump host"})
	}
	if len(r.Filtered) > 0 {
		gaps = append(gaps, Gap{GapPorts, r.describeFirewall()})
	}
	return gaps
}

func (r Readiness) describeFirewall() string {
	var ports []string
	for _, port := range r.Filtered {
		ports = append(ports, strconv.Itoa(port))
	}

	text := "users may not reach it: no answer from outside on port " + strings.Join(ports, " or ")
	switch r.firewall {
	case "ufw":
		return text + "; check the provider's firewall, and run there: sudo ufw allow " + strings.Join(ports, ",") + "/tcp"
	case "firewalld":
		return text + "; check the provider's firewall, and run there: sudo firewall-cmd --permanent --add-port=" +
			strings.Join(ports, "/tcp --add-port=") + "/tcp && sudo firewall-cmd --reload"
	}
	return text + "; check the provider's firewall, and the server's: sudo nft list ruleset"
}
