package install

import (
	"bufio"
	"cmp"
	"fmt"
	"hash/maphash"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
)

var seed = maphash.MakeSeed()

// tail reads the lines appended to a log, across rotations.
type tail struct {
	path   string
	file   os.FileInfo // nil before the first read
	offset int64
	parser parser

	seen      map[uint64]bool // the lines of the events so far
	replaying bool            // the file was replaced, and has had no new event yet

	held []heldEvent // until it is clear that no refusal follows

	lines, known int     // how many have been read, and recognised
	undated      bool    // an event from before the first read has no time
	strange      []entry // the latest lines that were not recognised
}

type heldEvent struct {
	Event
	until time.Time
}

// refusalLag is how long after a request tftpd-hpa's refusal may arrive in the log.
const refusalLag = time.Second

// release passes on the held events that are settled.
func (t *tail) release(now time.Time, each func(Event)) {
	t.held = slices.DeleteFunc(t.held, func(h heldEvent) bool {
		if !now.Before(h.until) {
			each(h.Event)
		}
		return !now.Before(h.until)
	})
}

// refuse gives its status to the latest request that a refusal can answer.
func (t *tail) refuse(v Event) {
	for i, h := range slices.Backward(t.held) {
		if h.transfer == v.transfer && h.IP == v.IP {
			t.held[i].Status, t.held[i].until = v.refuses, time.Time{}
			return
		}
	}
}

// count notes whether a line was recognised.
func (t *tail) count(line []byte, at time.Time, known bool) {
	switch t.lines++; {
	case known:
		t.known++
	case len(t.strange) == maxStrange:
		t.strange = t.strange[1:]
		fallthrough
	default:
		t.strange = append(t.strange, entry{at: at, text: string(line[:min(len(line), 1024)])})
	}
}

// DescribeLogs says how many lines of each log are recognised. It returns an error for a log that
// has lines, but none of those.
func (p *Profile) DescribeLogs() (string, error) {
	var said []string
	for _, path := range p.Logs {
		if p.Serve != "" && path == p.ServedLog() {
			continue
		}
		t := tail{path: path}
		if err := t.read(time.Now(), func(Event) {}); err != nil {
			return "", err
		} else if t.known == 0 && t.lines > 0 {
			return "", fmt.Errorf("%s: 0 of %s recognised; it is in an unknown format, or no DHCP, TFTP or web server has written to it", path, human.Count(t.lines, "line"))
		}
		text := fmt.Sprintf("%s: %d of %s recognised", filepath.Base(path), t.known, human.Count(t.lines, "line"))
		if t.undated {
			text += ", but without timestamps, which a resume needs"
		}
		said = append(said, text)
	}
	return cmp.Or(strings.Join(said, "; "), "its machines can be read"), nil
}

// read calls the given function for every new event. Lines that arrive while Ringside is
// watching are stamped with the local time, so the server's clock and time zone do not
// matter. A file that is replaced by a copy of itself repeats no event.
func (t *tail) read(now time.Time, each func(Event)) error {
	defer t.release(now, each)
	info, err := os.Stat(t.path)
	switch {
	case err != nil:
		return err
	case !info.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file", t.path)
	}
	live := t.file != nil
	if live && (!os.SameFile(t.file, info) || info.Size() < t.offset) {
		t.offset, t.replaying = 0, true
	}
	if info.Size() == t.offset && live {
		t.file = info
		return nil
	}
	f, err := os.Open(t.path)
	if err != nil {
		return err
	}
	defer f.Close()
	t.file, t.offset, t.parser.now = info, max(t.offset, info.Size()-maxBacklog), now
	in := bufio.NewReaderSize(io.NewSectionReader(f, t.offset, info.Size()-t.offset), maxLine)
	for {
		line, err := in.ReadSlice('\n')
		if err == io.EOF { // a partial line is reread next time
			return nil
		} else if err != nil && err != bufio.ErrBufferFull {
			return err
		}
		t.offset += int64(len(line))
		v, known := t.parser.parse(string(line))
		if live {
			t.count(line, now, known)
		} else {
			t.count(line, v.At, known)
			t.undated = t.undated || v.Kind != 0 && v.At.IsZero()
		}
		if v.refuses != 0 {
			t.refuse(v)
		}
		if v.Kind == 0 {
			continue
		}
		v.line, v.logged = maphash.Bytes(seed, line), v.At
		if t.replaying = t.replaying && t.seen[v.line]; t.replaying {
			continue
		}
		if t.seen == nil || len(t.seen) == maxSeen {
			t.seen = map[uint64]bool{}
		}
		t.seen[v.line] = true
		if live {
			v.At = now
		}
		v.ahead = v.At.Sub(now) > 5*time.Second
		if !v.unsettled {
			each(v)
		} else if t.held = append(t.held, heldEvent{v, now.Add(refusalLag)}); now.Sub(v.At) > 2*refusalLag {
			t.held[len(t.held)-1].until = now
		}
	}
}
