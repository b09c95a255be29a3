package setup

import (
	"cmp"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ringside/backends/fleet"
)

var (
	notProduction = regexp.MustCompile(`(pre|non|not)[-_.]?(production|prod|prd)`)
	word          = regexp.MustCompile(`[a-z]+`)
)

// environmentIn returns the environment that is a word in the names, or "" if there is none or
// more than one.
func environmentIn(names ...string) (found string) {
	text := notProduction.ReplaceAllString(strings.ToLower(strings.Join(names, " ")), "${1}prod")
	for _, w := range word.FindAllString(text, -1) {
		if !fleet.IsEnvironment(w) && !slices.Contains([]string{"test", "testing", "uat", "preprod", "nonprod"}, w) {
			continue
		}
		if found != "" && !fleet.SameEnvironment(found, w) {
			return ""
		}
		found = fleet.EnvironmentNames(w)[0]
	}
	return found
}

// environmentOfPath leaves out the directories above a project, such as ~/dev.
func environmentOfPath(project, inventory string) string {
	if contains(project, inventory) {
		return environmentIn(Relative(project, inventory))
	}
	return environmentIn(filepath.Base(inventory))
}

// guessEnvironment goes by a host's name and groups, but not by the ending of a domain such as shop.dev.
func guessEnvironment(h fleet.Host) string {
	labels := strings.Split(h.Name, ".")
	return environmentIn(slices.Concat(labels[:max(1, len(labels)-1)], h.Tags)...)
}

// proposeEnvironments gives each host that has none the environment of its marker, of the command
// line or of its name.
func (p *Proposal) proposeEnvironments(given string) {
	for _, r := range p.readings {
		h, marked := &r.Host, r.Facts.Marker.Get("environment")
		if marked != fleet.PlainName(marked) {
			marked = ""
		}

		if name := r.Facts.Marker.Get("host"); name != "" && name != h.Name {
			p.leave(r, "its marker has the host name "+name+", which blocks plans. Check its name and address")
		}

		stated := cmp.Or(h.Environment, given)
		h.Environment = cmp.Or(h.Environment, marked, given, guessEnvironment(*h))
		switch {
		case marked != "" && stated != "" && !fleet.SameEnvironment(marked, stated):
			p.leave(r, "the marker says "+marked+", not "+stated+". Check environment:")
			if fleet.IsProduction(stated) {
				h.Environment = stated
			} else if fleet.IsProduction(marked) {
				h.Environment = marked
			}
		case h.Environment == "":
			p.leave(r, "the environment is unknown. Start the file with a line such as environment: production")
		case stated == "" && marked == "":
			p.leave(r, "the environment "+h.Environment+" is a guess from names. Check it")
		case marked == "" && fleet.IsProduction(guessEnvironment(*h)) && !fleet.IsProduction(stated):
			p.leave(r, "its name or a group looks like production, but its environment is "+stated+". Check environment:")
		}
	}

	// A default would also apply to the hosts that an inventory lists later.
	p.Fleet.Environment = given
	if all := p.byEnvironment(); len(all) == 1 && p.Fleet.HostsFrom == nil {
		p.Fleet.Environment = all[0][0].Host.Environment
	}
}

func (p *Proposal) byEnvironment() [][]*Reading {
	return fleet.GroupBy(p.readings, func(r *Reading) string { return r.Host.Environment })
}
