package cli

import (
	"slices"
	"strings"
	"testing"
)

func TestRowsEndBetweenWords(t *testing.T) {
	const width = 20
	for line, want := range map[string]string{
		"it fits":                                 "it fits",
		"run ringside deploy web --dry-run":       "run ringside deploy |  web --dry-run",
		"exactly twenty chars and more":           "exactly twenty chars|  and more",
		"  the host's disk isn't mounted":         "  the host's disk   |    isn't mounted",
		"hosts run -- 'rm -r a b'":                "hosts run --        |  'rm -r a b'",
		`hold a --reason="x y z"`:                 `hold a              |  --reason="x y z"`,
		"see 0123456789012345678901234567 for it": "see 0123456789012345|678901234567 for it",
	} {
		var rows []string
		for row := range slices.Chunk([]byte(padToEdge(line, width)), width) {
			rows = append(rows, string(row))
		}
		if got := strings.Join(rows, "|"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
