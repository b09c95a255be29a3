package proxyconf

import (
	"strings"
	"testing"
)

func TestHosts(t *testing.T) {
	for rule, want := range map[string]string{
		"Host(`A.example`)":                                   "a.example",
		"host(\"a\", \"b\") || HostHeader(`c`)":               "a b c",
		"(Host (`a`) || Host(`b`)) && PathPrefix(`/(x)`)":     "a b",
		"Host(`a`) && !Host(`b`) && ! (Path(`/`)||Host(`c`))": "a",
		"!Path(`/`) && Host(`a`)":                             "a",
		"HostRegexp(`^a$`) || HostSNI(`b`)":                   "",
		"Header(`X`, `Host(\"a\")`)":                          "",
		")) Host(`a`":                                         "a",
	} {
		if got := strings.Join(RuleHosts(rule), " "); got != want {
			t.Errorf("%s: got %q, want %q", rule, got, want)
		}
	}
}
