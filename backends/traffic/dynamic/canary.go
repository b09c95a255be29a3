package dynamic

import (
	"fmt"
	"strings"

	"ringside/backends/fleet"
)

// Weighted names the services of the site's canary.
func (s Site) Weighted() fleet.Weighted {
	name := s.Service + "-canary"
	return fleet.Weighted{File: s.CanaryFile(), Service: name, Blue: name + "-blue", Green: name + "-green"}
}

const canaryHead = "# Ringside writes this file for a canary, and replaces it at each stage.\n"

// Canary returns the file that gives a colour its share. It has a copy of each router of the site, which
// outranks that router. So no other file changes, and users get no cookie between canaries. A share of 0
// leaves only the services, whose counts of responses the watch still reads.
func (s Site) Canary(dir Directory, servers map[fleet.Colour][]string, to fleet.Colour, percent int) (string, error) {
	names := s.Weighted()
	site, _ := parse(dir[s.File]) // the copies then get Traefik's defaults

	var b strings.Builder
	b.WriteString(canaryHead + "http:\n  services:\n")
	fmt.Fprintf(&b, "    %q:\n      weighted:\n", names.Service)
	b.WriteString("        sticky: {cookie: {name: ringside-canary, httpOnly: true, maxAge: 3600}}\n        services:\n")
	fmt.Fprintf(&b, "          - {name: %q, weight: %d}\n", s.Service, 100-percent)
	for _, c := range fleet.Colours {
		weight := 0
		if c == to {
			weight = percent
		}
		fmt.Fprintf(&b, "          - {name: %q, weight: %d}\n", names.Member(c), weight)
	}

	for _, c := range fleet.Colours {
		var urls []any
		for _, server := range servers[c] {
			urls = append(urls, Object{"url": server})
		}
		balancer := clone(child(site.entry(services, s.Service), "loadBalancer")).(Object)
		setField(balancer, "servers", urls)
		if percent == 0 { // the idle colour may be gone
			setField(balancer, "healthCheck", nil)
		}
		b.WriteString(strings.Join(render(names.Member(c), Object{"loadBalancer": balancer}, 4, entryDepth), ""))
	}
	if percent == 0 {
		return b.String(), nil
	}

	copies := s.copyRouters(dir)
	if len(copies) == 0 {
		return "", fmt.Errorf("no router that Ringside can read leads to the service %s", s.Service)
	}
	return b.String() + strings.Join(render(routers, copies, 2, 1), ""), nil
}

// copyRouters includes those that people have written in other files.
func (s Site) copyRouters(dir Directory) Object {
	all := map[string]Object{}
	for name, text := range dir {
		f, _ := parse(text) // nothing is known of an opaque file
		for router := range f.section(routers) {
			if name != s.CanaryFile() {
				all[router] = f.entry(routers, router)
			}
		}
	}

	copies := Object{}
	for name, router := range all {
		if s.isOwnService(router) {
			copied := clone(router).(Object)
			setField(copied, "service", s.Weighted().Service)
			setField(copied, "priority", priorityOf(router)+1)
			copies[name+"-canary"] = copied
		}
	}
	return copies
}
