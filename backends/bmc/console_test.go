package bmc

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/backends/bmc/bmcstate"
	lab "ringside/backends/lab/bmc"
)

// Promise (strangers): Ringside never takes a serial console from a colleague unless you ask it to.
func TestConsole(t *testing.T) {
	t.Parallel()
	c, _ := one(t, 1, lab.Spec{})
	c.host.BMC.Timeout = time.Minute // avoid retransmissions if the machine stalls
	var seen Transcript
	keys, typed := io.Pipe()
	defer typed.Close()
	ctx, leave := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- c.Console(ctx, Serial{In: keys, Out: &seen}) }()
	go io.WriteString(typed, "a\r")
	until(t, "the echo", func() bool { return slices.Equal(seen.Lines(), []string{"a", "login:"}) })

	brief := func(take bool) error {
		return c.Console(t.Context(), Serial{In: strings.NewReader(""), Out: io.Discard, Take: take})
	}
	if e := trouble(t, brief(false)); e.Trouble != Taken {
		t.Errorf("a second console: %v", e)
	}
	go io.WriteString(typed, "b")
	until(t, "the first console still works", func() bool { return slices.Contains(seen.Lines(), "login: b") })
	must(t, brief(true))
	leave()
	<-ended
	must(t, brief(false)) // every console was freed
}

func TestConsoleOnlyListens(t *testing.T) {
	t.Parallel()
	c, l := one(t, 1, lab.Spec{})
	c.host.BMC.Timeout = time.Minute // avoid retransmissions if the machine stalls
	l.Unbox(func(int) []lab.Moment { return []lab.Moment{{Console: "no route to host"}} })
	var seen Transcript
	opened := make(chan struct{})
	ended := make(chan error, 1)
	ctx, leave := context.WithCancel(t.Context())
	defer leave()
	go func() { ended <- c.Console(ctx, Serial{Out: &seen, Opened: func() { close(opened) }}) }()
	select {
	case <-opened:
	case err := <-ended:
		t.Fatal(err)
	}
	_, err := c.SetBoot(ctx, Boot{Device: PXE})
	must(t, err)
	must(t, c.Switch(ctx, bmcstate.TurnOn))
	until(t, "the host's output", func() bool {
		_, _ = c.Status(ctx) // the simulated host starts when its status is read
		return slices.Contains(seen.Lines(), "no route to host")
	})
	leave()
	<-ended
}

func TestTranscript(t *testing.T) {
	t.Parallel()
	var seen Transcript
	io.WriteString(&seen, strings.Repeat("old\r\n", 2*keptLines)+strings.Repeat("x", 2*keptBytes)+"\n\x1b[2J\x1b]0;title\a\r\n\x1b[1m9%\b\bpanic")
	if lines := seen.Lines(); len(lines) != keptLines+1 || len(lines[keptLines-1]) != keptBytes || lines[keptLines] != "panic" {
		t.Errorf("%d lines, ending in %.20q", len(lines), lines[len(lines)-2:])
	}
}

// Debian's installer draws its questions like this, below a clock.
func TestTranscriptKeepsAnInstallersQuestion(t *testing.T) {
	t.Parallel()
	var seen Transcript
	expect := func(output, want string) {
		t.Helper()
		for _, b := range []byte(output) {
			seen.Write([]byte{b})
		}
		if got := strings.Join(seen.Lines(), "|"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}

	expect("booted\r\n\x1b[H\x1b[J\x1b[9;5HLoading components, please wait", "booted|Loading components, please wait")
	expect("\x1b[8;3H\x0elqqu\x0f Mirror ├──\x1b[9;5H\x1b[31mBad\x1b[K\x1b[2Carchive\r\n\x1b[4C<Continue>", "booted|Mirror|Bad archive|<Continue>")
	expect(strings.Repeat("\x1b[H[10:17]\r\x1b[23B", 2*keptLines), "booted|[10:17]|Mirror|Bad archive|<Continue>")
	expect("\r\n\r\nKernel panic\r\n\x1b[HBIOS\x1b[999;99999H.\x1b[2J", "booted|[10:17]|Mirror|Bad archive|<Continue>|Kernel panic|BIOS|.")
}
