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
	begins time.Time // what was logged before may have been rotated away

	seen      map[uint64]bool // the lines of the events so far
	replaying bool            // the file was replaced, and has had no new event yet

	held []heldEvent // until it is clear that no refusal follows

	lines, known int  // how many have been read, and recognised
	undated      bool // an event from before the first read has no time
	strange      mentions
	unserved     time.Time // the latest request from a network without a range

	skipped bool      // a read began after lines that were never read
	resumed time.Time // of the first line with a time after those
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

// refuse gives its status to the latest request that a refusal can answer. The client's earlier requests are
// settled too, which keeps them in order.
func (t *tail) refuse(v Event) {
	isFound := false
	for i, h := range slices.Backward(t.held) {
		if h.IP != v.IP {
			continue
		}
		if !isFound && h.transfer == v.transfer {
			isFound = true
			t.held[i].Status = v.refuses
		}
		if isFound {
			t.held[i].until = time.Time{}
		}
	}
}

// count notes whether a line was recognised.
func (t *tail) count(line string, at time.Time, known bool) {
	if t.lines++; known {
		t.known++
	} else {
		t.strange.scan(line, at)
	}
	t.noteBegin(at)
	if t.resumed.IsZero() {
		t.resumed = at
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
		}
		count := fmt.Sprintf("%d of %s recognised", t.known, human.Count(t.lines, "line"))
		if t.skipped {
			count += fmt.Sprintf(" in its last %d MiB", maxBacklog>>20)
		}
		if t.known == 0 && t.lines > 0 {
			return "", fmt.Errorf("%s: %s; it is in an unknown format, or no DHCP, TFTP or web server has written to it", path, count)
		}
		text := filepath.Base(path) + ": " + count
		if t.undated {
			text += ", but without timestamps, which a resume needs"
		}
		said = append(said, text)
	}
	return cmp.Or(strings.Join(said, "; "), "its list of machines is valid"), nil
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
	t.noteBegin(now)
	t.noteBegin(info.ModTime())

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
	if from := info.Size() - maxBacklog; from > t.offset {
		t.offset, t.skipped, t.resumed = from, true, time.Time{}
	}
	t.file, t.parser.now = info, now
	in := bufio.NewReaderSize(io.NewSectionReader(f, t.offset, info.Size()-t.offset), maxLine)
	for {
		line, err := in.ReadSlice('\n')
		if err == io.EOF { // a partial line is reread next time
			return nil
		} else if err != nil && err != bufio.ErrBufferFull {
			return err
		}
		t.offset += int64(len(line))
		text := string(line)
		v, known := t.parser.parse(text)
		at := now
		if !live {
			at, t.undated = v.At, t.undated || v.Kind != 0 && v.At.IsZero()
		}
		if t.count(text, at, known); v.unserved {
			t.unserved = at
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
		} else if t.held = append(t.held, heldEvent{v, now.Add(refusalLag)}); now.Sub(v.At).Abs() > 2*refusalLag {
			t.held[len(t.held)-1].until = now
		}
	}
}
