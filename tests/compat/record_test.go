package compat

import (
	"flag"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var (
	releaseBinary = flag.String("binary", "", "the absolute `path` of the last release's binary")
	rounds        = flag.Int("rounds", 3, "how often to run the scenarios; each round must show the same facts")
)

// TestRecord records the last release; see docs/development/development.md.
func TestRecord(t *testing.T) {
	if !filepath.IsAbs(*releaseBinary) {
		t.Skip("records a release: give -binary with an absolute path")
	}
	p, s := program(*releaseBinary), &surface{}
	t.Run("commands", func(t *testing.T) { recordCommands(t, p, nil, s) })
	observeSchema(t, p, s)
	observeDefaultKeys(t, p, s)
	for _, id := range listKeys(t, p) {
		s.add(keyIDs, "%s", id)
	}
	seen := make([]surface, *rounds)
	for i := range seen {
		t.Run("round", func(t *testing.T) {
			observeServe(t, p, nil, &seen[i])
			observeHooks(t, p, &seen[i])
			observeScenarios(t, p, func(subject string) bool { return knows(s, subject) }, &seen[i])
		})
	}
	count := map[fact]int{}
	for i := range seen {
		for _, f := range seen[i].all() {
			count[f]++
		}
	}
	varying := &surface{}
	for f, n := range count {
		if s.add(f.subject, "%s", f.text); n < *rounds {
			varying.add(f.subject, "%s", f.text)
		}
	}
	if varying.facts != nil {
		t.Errorf("these facts vary; change the scenario, or name the key after \" ~ \":\n%s", varying)
	}
	if t.Failed() {
		return
	}
	write(t, recordFile, "# Recorded from the release's binary by TestRecord. Do not edit; see ../exceptions.txt.\n"+s.String())
}

// knows reports whether a release has the command and the flags of a scenario.
func knows(s *surface, scenario string) bool {
	_, line, _ := strings.Cut(scenario, ": ")
	words, subject := strings.Fields(line), command
	if !s.has(subject + " " + words[0]) {
		return false
	}
	for len(words) > 0 && s.has(subject+" "+words[0]) {
		subject, words = subject+" "+words[0], words[1:]
	}
	namesSubcommand := len(words) > 0 && !strings.HasPrefix(words[0], "--")
	if namesSubcommand && slices.ContainsFunc(s.subjects(), func(other string) bool { return strings.HasPrefix(other, subject+" ") }) {
		return words[0] == "nonsense"
	}
	flags := strings.Join(sampleFlags(s, global, subject), " ")
	return !slices.ContainsFunc(words, func(w string) bool {
		return strings.HasPrefix(w, "--") && w != "--" && w != "--nonsense" && !strings.Contains(flags, w+"=")
	})
}
