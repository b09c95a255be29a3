package survey

import (
	"ringside/backends/base/crashloop"
	"ringside/backends/base/lazyregexp"
)

var exitMessage = lazyregexp.New(`(?m)^\[ *([\d.]+)\] .*?: (\S+)\.service: (Failed with result|Scheduled restart)`)

// parseExits returns, by unit, the exits that systemd has answered with a restart.
func parseExits(journal string) map[string][]crashloop.Exit {
	byUnit := map[string][]crashloop.Exit{}
	hasFailed := map[string]bool{}
	for _, match := range exitMessage.FindAllStringSubmatch(journal, -1) {
		unit, isFailure := match[2], match[3] == "Failed with result"
		if !isFailure {
			byUnit[unit] = append(byUnit[unit], crashloop.Exit{At: seconds(match[1]), Failed: hasFailed[unit]})
		}
		hasFailed[unit] = isFailure
	}
	return byUnit
}

// countFailures sets Failures from the journal.
func countFailures(services []Service, journal string) {
	byUnit := parseExits(journal)
	for i, s := range services {
		services[i].Failures = crashloop.CountFailures(s.Restarts, byUnit[s.Name])
	}
}
