package propose

import (
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// SetDomains takes the first as the site's own name. A name with or without www redirects there, if its
// twin is the site's own, or is served.
func (s *Site) SetDomains(domains []string) {
	s.Domain = domains[0]
	for i, name := range domains {
		bare, hasWWW := strings.CutPrefix(name, "www.")
		switch {
		case slices.Contains(domains[:i], name), i == 0:
		case "www."+name == s.Domain, hasWWW && slices.Contains(domains, bare):
			s.Redirects = append(s.Redirects, name)
		default:
			s.Names = append(s.Names, name)
		}
	}
}

// ListDomains returns all its names, its own first.
func (s *Site) ListDomains() []string { return slices.Concat([]string{s.Domain}, s.Names, s.Redirects) }

// leaveNamesToProxy is for a proxy whose files Ringside does not write.
func (s *Site) leaveNamesToProxy() {
	if further := s.ListDomains()[1:]; len(further) > 0 && s.RoutesDir == "" {
		s.note("add %s to your proxy yourself: Ringside sets further names only in the Traefik that it sets up", strings.Join(further, ", "))
		s.Names = nil
		s.Redirects = nil
	}
}

func (s *Site) noteWildcards() {
	for _, name := range s.Names {
		if fleet.IsWildcard(name) {
			s.note("%s gets a certificate only by a DNS challenge, or from a file of your own; see docs/guides/domains.md", name)
		}
	}
}

func (s *Site) writeNames(t *text) {
	if s.Names != nil {
		t.line("    names: %s", quoteAll(s.Names))
	}
	if s.Redirects != nil {
		t.line("    redirects: %s   # to %s", quoteAll(s.Redirects), s.Domain)
	}
}
