package logs

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

//go:embed host.sh
var hostScript string

// Shell runs scripts on a host. *ssh.Host implements it.
type Shell interface {
	Spec() fleet.Host
	Run(context.Context, ssh.Script) (ssh.Result, error)
	Output(context.Context, ssh.Script) ([]byte, error)
	Check(ssh.Script, ssh.Result) error
}

// Bounds on what a host sends.
const (
	maxFileBytes = 16 << 20
	maxHostBytes = 128 << 20
	maxLineBytes = 1 << 20
)

// session is host.sh on one host. All times are read here, so the script needs no more than dd and grep.
type session struct {
	mark     string
	requests chan string
	answers  *bufio.Reader
	stop     func()

	hasBegun bool  // what the login shell has printed is skipped
	err      error // once it is set, requests do nothing
}

// call is a function of host.sh with its arguments, and what to do with each line of its answer.
type call struct {
	words []string
	each  func(line string, cut int) // may be nil

	// Of its answer.
	size    int
	failure string
}

func newCall(each func(line string, cut int), words ...any) *call {
	c := &call{each: each}
	for _, word := range words {
		c.words = append(c.words, fmt.Sprint(word))
	}
	return c
}

// collecting returns a call whose answer is appended to lines.
func collecting(lines *[]string, words ...any) *call {
	return newCall(func(line string, _ int) { *lines = append(*lines, line) }, words...)
}

func openSession(ctx context.Context, shell Shell, f *Filter) *session {
	fold := ""
	if f.needlesFold {
		fold = "-i"
	}
	from, to := io.Pipe()
	s := &session{mark: rand.Text(), requests: make(chan string, 1), answers: bufio.NewReaderSize(from, 32<<10)}
	script := ssh.Script{
		Name:    "logs",
		Text:    hostScript,
		Args:    []string{s.mark, strings.Join(f.needles, "\n"), fold},
		Private: true,
		Input:   &requestReader{requests: s.requests},
		Stream:  to,
		Limit:   maxHostBytes,
		Sudo:    shell.Spec().SSH.Sudo,
	}

	var running safe.Group
	running.Go("search the logs of "+shell.Spec().Name, func() {
		r, err := shell.Run(ctx, script)
		if err == nil && r.Cut {
			err = fmt.Errorf("it has sent %d MB, and the rest was not searched; narrow the search", maxHostBytes>>20)
		} else if err == nil {
			err = shell.Check(script, r)
		}
		to.CloseWithError(cmp.Or(err, errors.New("the host has ended the search")))
	})
	s.stop = func() {
		close(s.requests)
		from.Close()
		running.Wait()
	}
	return s
}

// ask sends some calls in one round trip, and returns once all have been answered.
func (s *session) ask(calls ...*call) {
	if s.err != nil || len(calls) == 0 {
		return
	}

	var request strings.Builder
	for _, c := range calls {
		request.WriteString(c.words[0])
		for _, word := range c.words[1:] {
			request.WriteString(" " + shellquote.Quote(word))
		}
		request.WriteString("; end; ")
	}
	s.requests <- request.String() + "\n"

	if !s.hasBegun {
		s.hasBegun = true
		s.readAnswer(&call{})
	}
	for _, c := range calls {
		s.readAnswer(c)
	}
}

func (s *session) readAnswer(c *call) {
	isAfterBlank := false // which may only be the line break before a mark
	for s.err == nil {
		line, cut := s.readLine()
		if note, isNote := strings.CutPrefix(line, s.mark+" "); isNote {
			if note == "end" {
				return
			}
			c.failure = cmp.Or(c.failure, strings.TrimPrefix(note, "failed "))
			isAfterBlank = false
			continue
		}

		c.size += len(line) + cut + 1
		if c.each != nil && isAfterBlank {
			c.each("", 0)
		}
		if isAfterBlank = line == ""; c.each != nil && !isAfterBlank && s.err == nil {
			c.each(line, cut)
		}
	}
}

// readLine drops what is beyond maxLineBytes, and says how much that was.
func (s *session) readLine() (_ string, cut int) {
	var line []byte
	for {
		part, err := s.answers.ReadSlice('\n')
		part = bytes.TrimSuffix(part, []byte("\n"))
		kept := min(len(part), maxLineBytes-len(line))
		line = append(line, part[:kept]...)
		cut += len(part) - kept
		if err != bufio.ErrBufferFull {
			s.err = err
			return string(line), cut
		}
	}
}

// requestReader is the script's input. While there is no request it sends empty lines, since only a write
// notices that the script has ended.
type requestReader struct {
	requests <-chan string
	rest     string
}

func (r *requestReader) Read(p []byte) (int, error) {
	if r.rest == "" {
		select {
		case request, isOpen := <-r.requests:
			if !isOpen {
				return 0, io.EOF
			}
			r.rest = request
		case <-time.After(time.Second):
			r.rest = "\n"
		}
	}
	n := copy(p, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
