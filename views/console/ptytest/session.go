//go:build unix

package ptytest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/creack/pty"

	"ringside/backends/lab/labtest"
)

// Session is a program running in a pseudo-terminal.
type Session struct {
	Cmd   *exec.Cmd
	Start time.Time

	tb      testing.TB
	tty     *os.File
	mu      sync.Mutex
	changed *sync.Cond
	vt      *vt
	writes  []Write
	total   int
	raw     []byte
	rate    int
	stalled bool
	gone    bool
	exit    error
}

// Write records one chunk of output: when it was read and its length.
type Write struct {
	At    time.Time
	Bytes int
}

// Options configures a session. The zero value gives 80x24 and xterm-256color.
type Options struct {
	Width, Height int
	Env           []string // NAME=value; a bare NAME unsets the variable
	Dir           string
	Rate          int // output read rate in bytes per second; 0 means unlimited
}

// Open starts a program. It is killed if it is still running when the test ends.
func Open(tb testing.TB, o Options, argv ...string) *Session {
	tb.Helper()
	w, h := o.Width, o.Height
	if w == 0 {
		w, h = 80, 24
	}
	s := &Session{Cmd: exec.Command(argv[0], argv[1:]...), vt: newVT(w, h), rate: o.Rate, tb: tb}
	s.changed = sync.NewCond(&s.mu)
	s.Cmd.Dir = o.Dir
	s.Cmd.Env = environment(append([]string{"TMUX", "SSH_TTY", "SSH_CONNECTION", "SSH_CLIENT", "NO_COLOR", "TERM_PROGRAM", "TERM=xterm-256color", "COLORTERM=truecolor"}, o.Env...))
	labtest.HeedSignals()
	s.Start = time.Now()
	tty, err := pty.StartWithSize(s.Cmd, &pty.Winsize{Rows: uint16(h), Cols: uint16(w)})
	if err != nil {
		tb.Fatalf("starting %s in a pty: %v", argv[0], err)
	}
	s.tty = tty
	go s.read()
	tb.Cleanup(func() {
		s.Stall(false)
		s.Cmd.Process.Kill()
		s.wait(60 * time.Second)
		s.tty.Close()
	})
	return s
}

func environment(changes []string) []string {
	drop := map[string]bool{}
	var set []string
	for _, c := range changes {
		k, _, ok := strings.Cut(c, "=")
		if ok {
			set = append(set, c)
		}
		drop[k] = true
	}
	var out []string
	for _, e := range os.Environ() {
		if k, _, _ := strings.Cut(e, "="); !drop[k] {
			out = append(out, e)
		}
	}
	return append(out, set...)
}

func (s *Session) read() {
	size := 64 << 10
	if s.rate > 0 {
		size = max(16, s.rate/50)
	}
	buf := make([]byte, size)
	for {
		s.mu.Lock()
		for s.stalled {
			s.changed.Wait()
		}
		s.mu.Unlock()
		n, err := s.tty.Read(buf)
		if n > 0 {
			s.mu.Lock()
			s.vt.write(buf[:n])
			s.raw = append(s.raw, buf[:n]...)
			s.writes = append(s.writes, Write{time.Now(), n})
			s.total += n
			reply := s.vt.replies
			s.vt.replies = nil
			s.changed.Broadcast()
			s.mu.Unlock()
			if len(reply) > 0 {
				s.tty.Write(reply)
			}
			if s.rate > 0 {
				time.Sleep(time.Duration(n) * time.Second / time.Duration(s.rate))
			}
		}
		if err != nil {
			break
		}
	}
	err := s.Cmd.Wait()
	s.mu.Lock()
	s.gone, s.exit = true, err
	s.changed.Broadcast()
	s.mu.Unlock()
}

// Screen returns the text on the screen, without trailing spaces on each line.
func (s *Session) Screen() string { s.mu.Lock(); defer s.mu.Unlock(); return s.vt.text() }

// Alt reports whether the alternate screen is on.
func (s *Session) Alt() bool { s.mu.Lock(); defer s.mu.Unlock(); return s.vt.alt }

// Strings returns the control strings (OSC, DCS and so on) received so far.
func (s *Session) Strings() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]string(nil), s.vt.osc...)
}

// Raw returns everything the program has written.
func (s *Session) Raw() string { s.mu.Lock(); defer s.mu.Unlock(); return string(s.raw) }

// Bytes returns the number of bytes the program has written.
func (s *Session) Bytes() int { s.mu.Lock(); defer s.mu.Unlock(); return s.total }

// Since returns the writes that were read at or after t.
func (s *Session) Since(t time.Time) []Write {
	s.mu.Lock()
	defer s.mu.Unlock()
	i := len(s.writes)
	for i > 0 && !s.writes[i-1].At.Before(t) {
		i--
	}
	return append([]Write(nil), s.writes[i:]...)
}

// Until waits until the screen satisfies ok and returns the time at which it did. If that
// takes longer than limit, or the program exits, the test fails and prints the screen. The
// session is locked while ok runs.
func (s *Session) Until(what string, limit time.Duration, ok func(screen string) bool) time.Time {
	s.tb.Helper()
	at, done := s.until(limit, ok)
	if !done {
		s.tb.Fatalf("no %s within %v; program exited: %v; screen:\n%s", what, limit, s.Gone(), s.Screen())
	}
	return at
}

func (s *Session) until(limit time.Duration, ok func(string) bool) (time.Time, bool) {
	timer := time.AfterFunc(limit, func() { s.mu.Lock(); s.changed.Broadcast(); s.mu.Unlock() })
	defer timer.Stop()
	end := time.Now().Add(limit)
	s.mu.Lock()
	defer s.mu.Unlock()
	for {
		if ok(s.vt.text()) {
			at := time.Now()
			if n := len(s.writes); n > 0 {
				at = s.writes[n-1].At
			}
			return at, true
		}
		if s.gone || !time.Now().Before(end) {
			return time.Time{}, false
		}
		s.changed.Wait()
	}
}

// See waits until all the texts are on the screen.
func (s *Session) See(texts ...string) time.Time {
	s.tb.Helper()
	return s.Until(fmt.Sprintf("%q on the screen", texts), 60*time.Second, func(screen string) bool {
		for _, t := range texts {
			if !strings.Contains(screen, t) {
				return false
			}
		}
		return true
	})
}

// Normal waits until the alternate screen is off and the text is on the screen.
func (s *Session) Normal(text string) time.Time {
	s.tb.Helper()
	return s.Until("normal screen with "+text, 60*time.Second, func(screen string) bool { return !s.vt.alt && strings.Contains(screen, text) })
}

// Unsee waits until the text is gone from the screen.
func (s *Session) Unsee(text string) time.Time {
	s.tb.Helper()
	return s.Until("screen without "+text, 60*time.Second, func(screen string) bool { return !strings.Contains(screen, text) })
}

var keys = map[string]string{"esc": "\x1b", "enter": "\r", "up": "\x1b[A", "down": "\x1b[B", "right": "\x1b[C", "left": "\x1b[D",
	"pgdown": "\x1b[6~", "pgup": "\x1b[5~", "home": "\x1b[H", "end": "\x1b[F", "tab": "\t", "shift+tab": "\x1b[Z", "space": " ",
	"backspace": "\x7f", "ctrl+c": "\x03", "ctrl+d": "\x04", "ctrl+l": "\x0c", "ctrl+p": "\x10", "ctrl+u": "\x15"}

// Press sends named keys one at a time. Any other string is written in one piece, like a
// paste on a terminal without bracketed paste.
func (s *Session) Press(names ...string) {
	for _, n := range names {
		if k, ok := keys[n]; ok {
			n = k
		}
		s.tty.WriteString(n)
		s.rest()
	}
}

// Resize changes the size of the terminal.
func (s *Session) Resize(w, h int) {
	s.mu.Lock()
	s.vt.resize(w, h)
	s.mu.Unlock()
	pty.Setsize(s.tty, &pty.Winsize{Rows: uint16(h), Cols: uint16(w)})
}

// Stall stops or resumes reading the output, to simulate a dead link or ctrl+s.
func (s *Session) Stall(on bool) {
	s.mu.Lock()
	s.stalled = on
	s.changed.Broadcast()
	s.mu.Unlock()
}

// Gone reports whether the program has exited.
func (s *Session) Gone() bool { s.mu.Lock(); defer s.mu.Unlock(); return s.gone }

// Exit waits for the program to exit and returns its exit code, or -1 if a signal killed it.
func (s *Session) Exit(limit time.Duration) int {
	s.tb.Helper()
	if !s.wait(limit) {
		s.tb.Fatalf("the program did not exit within %v; screen:\n%s", limit, s.Screen())
	}
	return s.Cmd.ProcessState.ExitCode()
}

func (s *Session) wait(limit time.Duration) bool {
	timer := time.AfterFunc(limit, func() { s.mu.Lock(); s.changed.Broadcast(); s.mu.Unlock() })
	defer timer.Stop()
	end := time.Now().Add(limit)
	s.mu.Lock()
	defer s.mu.Unlock()
	for !s.gone && time.Now().Before(end) {
		s.changed.Wait()
	}
	return s.gone
}

// HangUp closes the terminal, simulating a lost SSH session.
func (s *Session) HangUp() { s.Cmd.Process.Signal(syscall.SIGHUP); s.tty.Close() }

// CPU returns the CPU time used by the program's threads (Linux only).
func (s *Session) CPU() time.Duration {
	var sum time.Duration
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", s.Cmd.Process.Pid))
	for _, f := range files {
		b, _ := os.ReadFile(f)
		if fs := strings.Fields(string(b)); len(fs) > 0 {
			n, _ := strconv.ParseInt(fs[0], 10, 64)
			sum += time.Duration(n)
		}
	}
	return sum
}

// PeakMemory returns the peak resident size in bytes (Linux only, VmHWM).
func (s *Session) PeakMemory() int64 {
	b, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.Cmd.Process.Pid))
	for l := range strings.SplitSeq(string(b), "\n") {
		if rest, ok := strings.CutPrefix(l, "VmHWM:"); ok {
			n, _ := strconv.ParseInt(strings.Fields(rest)[0], 10, 64)
			return n << 10
		}
	}
	return 0
}
