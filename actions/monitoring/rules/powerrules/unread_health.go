package powerrules

import (
	"fmt"
	"maps"
	"slices"

	"ringside/actions/problem"
	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// GapWords says why hardware was not read, and what to do.
type GapWords struct {
	Why, Do string
	Advice  *advice.Advice // the command in Do
}

func (w GapWords) String() string { return w.Why + "; " + w.Do }

// DescribeGap words a gap in the same way for any host.
func DescribeGap(gap bmcstate.Gap) GapWords {
	advise := func(why, format string, command *advice.Advice) GapWords {
		return GapWords{why, fmt.Sprintf(format, command), command}
	}

	details := advice.Command("power status").WithFlag("health").WithFlag("each")

	switch gap {
	case bmcstate.GapUnpinned:
		return advise("Redfish's certificate is not trusted", "run %s", advice.Command("power pin").WithFlag("all"))
	case bmcstate.GapChanged:
		return advise("Redfish's certificate has changed since it was pinned", "see the new certificate with %s", advice.Command("power pin").WithFlag("all").WithFlag("dry-run"))
	case bmcstate.GapTLS:
		return advise("TLS to Redfish fails", "see why with %s", details)
	case bmcstate.GapLogin:
		return GapWords{Why: "Redfish refuses the login", Do: "check the password; if the account is for IPMI only, set driver: ipmi; to try again, run " + advice.Command("power status").WithFlag("retry-login").WithFlag("health").String()}
	case bmcstate.GapRedfish:
		return advise("Redfish is unavailable", "see why with %s", details)
	case bmcstate.GapTime:
		return advise("time ran out before all parts were read", "wait longer with %s", details)
	case bmcstate.GapOld:
		return advise("there is no recent health check", "run a check with %s", details)
	case bmcstate.GapOff:
		return GapWords{Why: "the host is off or starting, or its BMC is starting", Do: "check again when both are running"}
	case bmcstate.GapDrives:
		return GapWords{Why: "the BMC reports no health for any drive", Do: "watch the drives from the operating system"}
	case bmcstate.GapFirmware:
		return GapWords{Why: "the BMC does not list its firmware", Do: "check its licence and the account's role"}
	}
	return advise("some parts cannot be read", "see why with %s", details)
}

// unreadHealth collects the hosts whose parts were not all read.
type unreadHealth map[bmcstate.Gap][]fleet.Target

func (u unreadHealth) add(h *hostReading) {
	if !h.isFresh() || h.facts.Parts == nil {
		return
	}
	if gap := h.facts.Parts.Gap; gap.NeedsAttention() {
		u[gap] = append(u[gap], h.Target())
	}
}

// NameOrCount returns the hosts as a pattern, or their number if that would fill the line.
func NameOrCount(hosts []string) string {
	const room = 40
	if pattern := fleet.Fold(hosts); len(pattern) <= room || len(hosts) == 1 {
		return pattern
	}
	return human.Count(len(hosts), "host")
}

// problems returns one problem for each remedy, however many sites need it.
func (u unreadHealth) problems() (out []problem.Problem) {
	for _, gap := range slices.Sorted(maps.Keys(u)) {
		words := DescribeGap(gap)
		group := problem.Problem{
			ID:       problem.BMC.Symptom("unread-group").Of(string(gap)),
			Severity: problem.Warning,
			System:   "bmc",
			Text:     "health not fully read",
			Why:      words.Why,
			Do:       words.Do,
			Advice:   words.Advice,
		}

		if gap == bmcstate.GapUnpinned {
			group.Advise("run %s", advice.Action("power.pin", u[gap]...))
		}

		var names []string
		var members []problem.Problem
		for _, t := range u[gap] {
			member := group
			member.ID = problem.BMC.Symptom("unread").Of(t.Name)
			member.Subject = t
			members = append(members, member)
			names = append(names, t.Name)
		}

		if len(members) == 1 {
			out = append(out, members[0])
			continue
		}
		group.Subject = fleet.Target{Kind: fleet.KindSite, Name: NameOrCount(names)}
		group.Members = members
		out = append(out, group)
	}
	return out
}
