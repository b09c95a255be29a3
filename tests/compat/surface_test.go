package compat

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// A fact is one thing that a script can rely on, such as "exit 0" about a command line.
type fact struct{ subject, text string }

// A surface is a set of facts. It can be added to in parallel.
type surface struct {
	mu    sync.Mutex
	facts map[string]map[string]bool // by subject
	notes map[string]string          // what the program printed, to explain a failure

}

func (s *surface) add(subject, format string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.facts == nil {
		s.facts = map[string]map[string]bool{}
	}
	if s.facts[subject] == nil {
		s.facts[subject] = map[string]bool{}
	}
	s.facts[subject][fmt.Sprintf(format, args...)] = true
}

func (s *surface) note(subject string, r result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.notes == nil {
		s.notes = map[string]string{}
	}
	s.notes[subject] = fmt.Sprintf("it exits with %d and prints:\n%.600s\n%.600s", r.code, r.out, r.err)
}

func (s *surface) has(subject string) bool    { return s.facts[subject] != nil }
func (s *surface) subjects() []string         { return slices.Sorted(maps.Keys(s.facts)) }
func (s *surface) of(subject string) []string { return slices.Sorted(maps.Keys(s.facts[subject])) }

func (s *surface) all() (out []fact) {
	for _, subject := range s.subjects() {
		for _, text := range s.of(subject) {
			out = append(out, fact{subject, text})
		}
	}
	return out
}

// requires begins the fact that lists an object's required keys. It is the only list that
// may shrink but not grow.
const requires = "requires at most:"

func (s *surface) holds(f fact) bool {
	then, ok := strings.CutPrefix(f.text, requires)
	if !ok {
		return s.facts[f.subject][f.text]
	}
	for text := range s.facts[f.subject] {
		now, ok := strings.CutPrefix(text, requires)
		if ok && !slices.ContainsFunc(strings.Fields(now), func(key string) bool { return !slices.Contains(strings.Fields(then), key) }) {
			return true
		}
	}
	return false
}

func (s *surface) String() string {
	var b strings.Builder
	for _, subject := range s.subjects() {
		fmt.Fprintf(&b, "[%s]\n%s\n", subject, strings.Join(s.of(subject), "\n"))
	}
	return b.String()
}

func parseSurface(text string) *surface {
	s, subject := &surface{}, ""
	for line := range strings.SplitSeq(text, "\n") {
		switch {
		case line == "" || line[0] == '#':
		case line[0] == '[':
			subject = line[1 : len(line)-1]
		default:
			s.add(subject, "%s", line)
		}
	}
	return s
}

// A program is the path of a ringside binary.
type program string

type result struct {
	code     int
	out, err string
}

// turns keeps the programs from starving each other into their deadlines.
var turns = make(chan struct{}, 4)

// command prepares the program for a home directory that holds its configuration and state.
func (p program) command(ctx context.Context, home string, args ...string) *exec.Cmd {
	c := exec.CommandContext(ctx, string(p), args...)
	c.Dir = home
	c.Env = []string{"HOME=" + home, "USERPROFILE=" + home, "RINGSIDE_SHARED=" + home, "RINGSIDE_BOOT_WAIT=0s", "PATH=" + os.Getenv("PATH"), "SystemRoot=" + os.Getenv("SystemRoot"),
		"RINGSIDE_CONFIG=" + filepath.Join(home, "ringside.yaml")} // so that it never discovers this machine's own engines
	return c
}

// run runs the program to its end.
func (p program) run(t *testing.T, home string, args ...string) result {
	t.Helper()
	turns <- struct{}{}
	defer func() { <-turns }()
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	defer cancel()
	c := p.command(ctx, home, args...)
	var out, said bytes.Buffer
	c.Stdout, c.Stderr = &out, &said
	if err := c.Run(); c.ProcessState == nil || ctx.Err() != nil {
		t.Fatalf("ringside %q: %v\n%s", args, err, &said)
	}
	return result{c.ProcessState.ExitCode(), out.String(), said.String()}
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}
