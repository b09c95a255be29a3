package peers

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/ssh/survey"
)

// agents matches the daemons that watch, protect or manage their own host.
var agents = lazyregexp.New(`(?i)exporter|^prometheus-node|(^|[-_])agent[d2]?(\.socket)?$|^(file|metric|audit)beat$|^(serial-)?getty@|^user@|nrpe|` +
	`^(telegraf|collectd|netdata|munin-node|snmpd|promtail|alloy|fluent-bit|monit|puppet|salt-minion|bacula-fd|kubelet|tailscaled|` +
	`rpcbind(\.socket)?|ntpd?|ntpsec|avahi-daemon|cockpit\.socket|fail2ban|firewalld|smartd|smartmontools|snapd|fwupd|multipathd|tuned)$`)

// agentPorts are those of rpcbind, NTP, SNMP, Munin, LLMNR, NRPE, Checkmk, the node exporter and Zabbix.
var agentPorts = []int{111, 123, 161, 4949, 5355, 5666, 6556, 9100, 10050}

func isAgent(daemon string) bool { return survey.IsPlumbing(daemon) || agents.MatchString(daemon) }

// MayServe reports whether a unit may be a part of the job that its host shares with others.
func MayServe(unit string) bool { return !isAgent(strings.TrimSuffix(unit, ".service")) }

// dropCommonAgents forgets the agents that have no known name: all hosts run them, whatever their jobs are.
// If the hosts are alike, what they all run is their job.
func (v *View) dropCommonAgents() {
	var read []*member
	count := map[string]int{}
	for _, m := range v.hosts {
		if !m.hasKnownPorts() {
			continue
		}
		read = append(read, m)
		for service := range m.offers {
			count[service]++
		}
	}

	isCommon := func(service string) bool { return count[service] == len(read) }
	if !haveDifferentJobs(read, isCommon) {
		return
	}
	for _, m := range read {
		for service, o := range m.offers {
			isForUsers := slices.Contains([]int{0, 80, 443}, o.port)
			if isCommon(service) && !isForUsers {
				delete(m.offers, service)
				m.running[o.daemon] = m.running[o.daemon] && o.daemon == "docker"
			}
		}
	}
}

// haveDifferentJobs reports whether two hosts have daemons of their own, and share none of those.
func haveDifferentJobs(hosts []*member, isCommon func(service string) bool) bool {
	kinds := map[string][]string{}
	for _, m := range hosts {
		own := slices.DeleteFunc(slices.Sorted(maps.Keys(m.offers)), isCommon)
		if len(own) == 0 {
			continue
		}

		for _, other := range kinds {
			if !slices.ContainsFunc(other, m.isOffering) {
				return true
			}
		}
		kinds[fmt.Sprint(own)] = own
	}
	return false
}
