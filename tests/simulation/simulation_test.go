// Package simulation draws sequences of commands and accidents from a seed, runs them through the
// real command line against the lab on a simulated clock, and lets the lab judge the result. It
// consists of tests only. README.md states the invariants.
package simulation

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"os/signal"
	"runtime/debug"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"ringside/backends/base/network"
	"ringside/backends/lab/labtest"
	"ringside/views/cli"
	"ringside/views/command"
)

var (
	duration = flag.Duration("for", 0, "draw sequences from fresh seeds for this long")
	seed     = flag.Int("seed", 0, "play this seed and show all that happens; with -for or -seeds, the first seed")
	count    = flag.Int("seeds", 0, "play this many seeds")
	only     = flag.String("annex", "", "with -seeds, play only the sequences that add this annex")
	script   = flag.String("play", "", "play the events in this `file` and show all that happens")
)

func TestMain(m *testing.M) {
	network.Simulated = sockets{}
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) // starts the goroutines of os/signal outside any bubble
	os.Setenv("DOCKER_CONFIG", os.DevNull+".d")
	os.Unsetenv("SSH_AUTH_SOCK")
	debug.SetGCPercent(400)
	os.Exit(m.Run())
}

func TestSimulation(t *testing.T) {
	switch {
	case *script != "":
		text, err := os.ReadFile(*script)
		must(err)
		show(t, play(t, lines(string(text))))
	case *duration > 0:
		explore(t, cmp.Or(*seed, int(time.Now().Unix()%1e5)*1e4))
	case *count > 0:
		try(t, *seed, *count)
	case *seed != 0:
		show(t, play(t, sequences.Example(*seed)))
	case labtest.Exhaustive():
		try(t, 1, 40)
	default:
		try(t, 1, 4)
	}
}

// try plays n seeds, and stops at the first that breaks an invariant.
func try(t *testing.T, first, n int) {
	runs := map[string]int{}
	for seed := first; seed < first+n; seed++ {
		events := sequences.Example(seed)
		if *only != "" && events[0] != "add "+*only {
			continue
		}
		o := play(t, events)
		if len(o.broken) > 0 {
			t.Errorf("seed %d: %s", seed, o.broken[0])
			events, o = shrink(t, events, o)
			t.Fatalf("shortest sequence:\n%s\n\n%s\n\n%s", strings.Join(events, "\n"), o.broken[0], strings.Join(o.log, "\n"))
		}
		for _, kind := range o.kinds {
			runs[kind]++
		}
	}
	if t.Logf("runs: %v", runs); len(runs) == 0 && n > 10 {
		t.Error("no command started a run")
	}
}

// explore tries seeds until the time is up, and reports failures as it goes.
// Each batch has a process of its own, because cobra
// never frees a command that has completions.
func explore(t *testing.T, first int) {
	const batch = 40
	began, next, events := time.Now(), first, 0
	for ; time.Since(began) < *duration; next += batch {
		if out, err := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestSimulation$", fmt.Sprint("-seed=", next), fmt.Sprint("-seeds=", batch)).CombinedOutput(); err != nil {
			t.Errorf("%v:\n%s", err, out)
		}
		for seed := next; seed < next+batch; seed++ {
			events += len(sequences.Example(seed))
		}
	}
	t.Logf("seeds %d to %d: %d sequences and %d events in %v", first, next-1, next-first, events, time.Since(began).Round(time.Second))
}

func show(t *testing.T, o outcome) {
	t.Log(strings.Join(o.log, "\n"))
	for _, text := range o.broken {
		t.Error(text)
	}
}

func lines(text string) (out []string) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" {
			out = append(out, line)
		}
	}
	return out
}

// shrink drops events and mishaps for as long as the same invariant breaks. It works on whole
// lines, since each attempt costs a fleet. Goroutines are not seeded, so it goes round until a
// whole round gains nothing.
func shrink(t *testing.T, events []string, o outcome) ([]string, outcome) {
	invariant, _, _ := strings.Cut(o.broken[0], ":")
	for shorter := true; shorter; {
		shorter = false
		for i := len(events) - 1; i >= 0 && !strings.HasPrefix(events[i], "add "); i-- {
			tries := [][]string{slices.Delete(slices.Clone(events), i, i+1)}
			if plain, _, ok := strings.Cut(events[i], " # "); ok {
				tries = append(tries, slices.Replace(slices.Clone(events), i, i+1, plain))
			}
			for _, fewer := range tries {
				if got := play(t, fewer); len(got.broken) > 0 && strings.HasPrefix(got.broken[0], invariant) {
					events, o, shorter = fewer, got, true
					break
				}
			}
		}
	}
	return events, o
}

func registeredActions(t *testing.T) (registered []string) {
	command.Main(t.Context(), cli.Options{Args: []string{"--help"}, Out: io.Discard, Extra: func(a *cli.App, _ func(*cli.App) *cobra.Command) *cobra.Command {
		for _, x := range a.Actions.All("") {
			registered = append(registered, x.ID)
		}
		return &cobra.Command{Use: "simulation"}
	}})
	return registered
}

// A new action has to join the simulation, or be listed as outside it.
func TestEveryActionIsDrawn(t *testing.T) {
	registered := registeredActions(t)
	known := slices.Clone(outside)
	for key := range commands {
		known = append(known, actionOf(key))
	}
	for _, id := range slices.Concat(registered, known) {
		if slices.Contains(registered, id) != slices.Contains(known, id) {
			t.Errorf("%s must be both registered and in commands or outside", id)
		}
	}

	undrawn := maps.Clone(commands)
	for seed := 0; seed < 5000 && len(undrawn) > 0; seed++ {
		drawn := fmt.Sprint(sequences.Example(seed))
		maps.DeleteFunc(undrawn, func(_, line string) bool {
			start, _, _ := strings.Cut(line, "{")
			return strings.Contains(drawn, "ringside "+start)
		})
	}
	for id := range undrawn {
		t.Errorf("no theme draws %s", id)
	}
}

func TestTheSameSeedGivesTheSameEvents(t *testing.T) {
	if one := sequences.Example(7); !slices.Equal(one, sequences.Example(7)) || slices.Equal(one, sequences.Example(8)) {
		t.Errorf("seed 7 gave %q", one)
	}
}
