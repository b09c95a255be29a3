package results

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
)

// Format is a test result format.
type Format string

// Formats lists the formats that Read supports.
var Formats = []string{"subunit", "tap", "junit", "go"}

var readers = map[Format]func(*tally, *bufio.Reader) error{"subunit": readSubunit, "tap": readTAP, "junit": readJUnit, "go": readGo}

// Options describes what a stream is expected to contain.
type Options struct {
	Format  Format     // "" means detect it from the first lines
	Expect  []string   // names of required tests, as printed by "go test -list"
	AtLeast int        // minimum number of tests
	Empty   bool       // allow a run with no tests
	Ended   func(Test) // called as each result arrives; may be nil
}

// Limits on a stream. Exceeding one either makes the report red or drops detail; the stream
// is never trusted blindly.
const (
	maxTests  = 1 << 20
	maxNames  = 128 << 20 // total bytes across all tests
	maxName   = 1 << 10
	maxWhy    = 4 << 10
	maxWhys   = 16 << 20
	maxLine   = 1 << 20
	lookAhead = 64 << 10
)

// Read reads results until the stream ends. Any error is recorded as a problem in the
// report.
func Read(r io.Reader, o Options) *Report {
	t := &tally{Report: Report{Format: o.Format}, options: o, index: map[string]int{}}
	in := bufio.NewReaderSize(ownfile.TextReader(r), lookAhead)
	var err error
	if t.Format == "" {
		t.Format, err = guess(in)
	}
	if read := readers[t.Format]; read != nil {
		if err = read(t, in); err == nil && !t.recognised {
			err = fmt.Errorf("no test results in the format %q", t.Format)
		}
	} else if err == nil {
		err = fmt.Errorf("unknown format %q", t.Format)
	}
	if t.full {
		err = errors.New("too many tests; the rest was not read")
	}
	if err != nil {
		t.problem("%s", sanitize.Line(err.Error()))
	}
	return t.finish()
}

// guess detects the format as soon as enough input has arrived. Other text may precede the
// results.
func guess(in *bufio.Reader) (Format, error) {
	for n := 1; ; n = in.Buffered() + 1 {
		_, err := in.Peek(n)
		head, _ := in.Peek(in.Buffered())
		if bytes.HasPrefix(bytes.TrimSpace(head), []byte("<")) {
			return "junit", nil
		}
		for i := range head {
			if _, size := packetSize(head[i:]); size > 0 && size <= len(head)-i && intact(head[i:i+size]) {
				return "subunit", nil
			}
		}
		for line := range bytes.Lines(head) {
			switch {
			case bytes.Contains(line, []byte("?>"+suiteTag)), bytes.HasPrefix(line, []byte(suiteTag)):
				return "junit", nil
			case line[len(line)-1] != '\n' && err == nil:
			case line[0] == '{' && bytes.Contains(line, []byte(`"Action"`)):
				return "go", nil
			case isTAP(strings.TrimRight(string(line), "\r\n")):
				return "tap", nil
			}
		}
		switch first, _, _ := bytes.Cut(bytes.TrimSpace(head), []byte("\n")); {
		case err == nil:
		case err != io.EOF && err != bufio.ErrBufferFull:
			return "", err
		case len(first) == 0:
			return "", errors.New("no test results: the output is empty")
		default:
			unknown := fmt.Errorf("not a test result; it begins with: %.80s", first)
			if err == bufio.ErrBufferFull && bytes.Contains(head, []byte(" test session starts ")) && skipToSuite(in) == nil { // pytest reports last
				return "junit", nil
			}
			return "", unknown
		}
	}
}

// lines passes every line, truncated to maxLine, to the callback until the callback returns
// false.
func (t *tally) lines(in *bufio.Reader, each func(line []byte) bool) error {
	var line []byte
	for !t.full {
		part, more, err := in.ReadLine()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		if line = append(line, part[:min(len(part), maxLine-len(line))]...); more {
			continue
		}
		if !each(line) {
			break
		}
		line = line[:0]
	}
	return nil
}
