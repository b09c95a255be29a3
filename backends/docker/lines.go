package docker

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"ringside/backends/base/bound"
	"ringside/backends/base/sanitize"
)

// The engine prefixes each log record with a timestamp. A record is a whole line, or 16 KiB
// of a longer one. In the latter case the next record continues the line, so its timestamp
// falls mid-line.
const (
	recordLen = 16 << 10
	longWord  = 4 << 10 // truncation may split words longer than this
	stampLen  = len("2006-01-02T15:04:05.000000000Z ")
)

// errFrame reports a stream that does not match its content type.
var errFrame = errors.New("the log stream is corrupt")

// demux reads a multiplexed log. Each frame holds one record after an 8-byte header {stream,
// 0, 0, 0, big-endian length}. Frames are never buffered whole.
func demux(r io.Reader, emit func(LogLine)) error { return frames(r, true, emit) }

// frames is like demux. Unless stamped is set, records have no timestamps.
func frames(r io.Reader, stamped bool, emit func(LogLine)) error {
	return splitFrames(r, stamped, nil, emit)
}

// splitFrames is like frames, but copies standard output unchanged to exact, unless that is nil.
func splitFrames(r io.Reader, stamped bool, exact io.Writer, emit func(LogLine)) error {
	lines := [3]*splitter{Stdout: newSplitter(Stdout, emit), Stderr: newSplitter(Stderr, emit)}
	defer lines[Stdout].end()
	defer lines[Stderr].end()
	var head [8]byte
	buf := make([]byte, 8<<10)
	if exact != nil {
		buf = make([]byte, 64<<10)
		r = bufio.NewReaderSize(r, len(buf)) // a dump comes in small frames, and over SSH each read switches goroutines
	}
	for {
		if _, err := io.ReadFull(r, head[:]); err != nil {
			return ended(err)
		}
		kind, n := head[0], int64(binary.BigEndian.Uint32(head[4:]))
		if kind > 3 || head[1]|head[2]|head[3] != 0 {
			return errFrame
		}
		if kind == 3 { // an error from the engine itself
			text := bound.Start(r, min(n, 4<<10))
			return fmt.Errorf("the engine ended the stream: %s", said(string(text)))
		}
		if kind == 0 {
			kind = uint8(Stdout)
		}
		s := lines[kind]
		if stamped {
			s.record()
		}
		for n > 0 {
			got, err := r.Read(buf[:min(n, int64(len(buf)))])
			if exact == nil || kind != uint8(Stdout) {
				s.write(buf[:got])
			} else if _, err := exact.Write(buf[:got]); err != nil {
				return localError{err}
			}
			if n -= int64(got); err == io.EOF && n > 0 {
				return io.ErrUnexpectedEOF
			} else if err != nil && n > 0 {
				return err
			}
		}
	}
}

// raw reads the log of a container with a TTY, which is a single unframed stream.
func raw(r io.Reader, emit func(LogLine)) error {
	s := newSplitter(Stdout, emit)
	s.unframed = true
	s.record()
	defer s.end()
	buf := make([]byte, 8<<10)
	for {
		n, err := r.Read(buf)
		s.write(buf[:n])
		if err != nil {
			return ended(err)
		}
	}
}

func ended(err error) error {
	if err == io.EOF {
		return nil
	}
	return err
}

// splitter assembles one stream's records into lines. It buffers at most MaxLogLine bytes
// per line.
type splitter struct {
	stream   Stream
	emit     func(LogLine)
	unframed bool   // record boundaries must be inferred from length
	head     []byte // buffers the start of a record until its timestamp is complete
	inHead   bool
	run      int // bytes since the record's timestamp
	at       time.Time
	line     []byte
	cut      int
	bytes    int // of the line, as it was written
	escapes  int
	cr       bool // the last byte was a carriage return
	open     bool // a line is in progress
}

func newSplitter(stream Stream, emit func(LogLine)) *splitter {
	return &splitter{stream: stream, emit: emit}
}

// record marks the next byte as the start of a record and its timestamp.
func (s *splitter) record() {
	s.flushHead()
	s.inHead, s.run = true, 0
}

func (s *splitter) write(p []byte) {
	for len(p) > 0 {
		if s.inHead && len(s.head) == 0 && p[0] == '\n' {
			s.inHead = false // a bare newline cannot start a timestamp
		}
		if s.inHead {
			n := min(stampLen-len(s.head), len(p))
			s.head = append(s.head, p[:n]...)
			p = p[n:]
			if len(s.head) == stampLen {
				s.flushHead()
			}
			continue
		}
		n := len(p)
		if s.unframed {
			n = min(n, recordLen-s.run)
		}
		p = p[s.text(p[:n]):]
		if s.unframed && s.run == recordLen {
			s.record()
		}
	}
}

// flushHead strips the timestamp from the start of a record. Anything else is kept as text.
func (s *splitter) flushHead() {
	if !s.inHead {
		return
	}
	s.inHead = false
	h := s.head
	s.head = s.head[:0]
	if len(h) == stampLen && h[stampLen-1] == ' ' {
		if at, err := time.Parse(time.RFC3339Nano, string(h[:stampLen-1])); err == nil {
			if !s.open {
				s.at = at
			}
			s.open = true
			return
		}
	}
	for len(h) > 0 {
		h = h[s.text(h):]
	}
}

// text consumes p up to and including the first newline and returns the byte count.
func (s *splitter) text(p []byte) int {
	n := len(p)
	end := false
	for i, c := range p {
		if c == '\n' {
			n, end = i+1, true
			break
		}
	}
	body := p[:n]
	if end {
		body = p[:n-1]
	}
	s.open = s.open || len(body) > 0
	room := min(len(body), MaxLogLine-len(s.line))
	s.line = append(s.line, body[:room]...)
	s.cut += len(body) - room
	s.run += len(body)
	s.bytes += len(body)
	s.escapes += countEscapes(body)
	if len(body) > 0 {
		s.cr = body[len(body)-1] == '\r'
	}
	if end {
		if s.cr && s.cut > 0 {
			s.cut-- // do not count the CR of a CRLF
		}
		s.open = true
		s.finish()
		if s.unframed {
			s.inHead, s.run = true, 0
		}
	}
	return n
}

// end emits any partial line at the end of the stream.
func (s *splitter) end() {
	s.flushHead()
	if s.open {
		s.finish()
	}
}

func (s *splitter) finish() {
	text, cut := logText(s.line)
	s.emit(LogLine{At: s.at, Stream: s.stream, Text: text, Cut: cut + s.cut, Bytes: s.bytes, Escapes: s.escapes})
	s.bytes, s.escapes = 0, 0
	s.line, s.cut, s.cr, s.open, s.at = s.line[:0], 0, false, false, time.Time{}
	if cap(s.line) > 4<<10 {
		s.line = nil // do not keep a large buffer because of one long line
	}
}

// logText prepares a raw line for display: it strips control sequences, expands tabs and
// turns carriage returns (progress bars) into spaces. cut is the number of bytes truncated.
// It truncates between words, because half a secret would not be masked.
func logText(line []byte) (text string, cut int) {
	s := strings.TrimRight(string(line), "\r")
	s = sanitize.Lines(strings.ReplaceAll(s, "\r", " "))
	if len(line) < MaxLogLine && len(s) <= MaxLogLine {
		return s, 0
	}
	n := min(len(s), MaxLogLine)
	n = max(0, n-longWord, strings.LastIndexByte(s[:n], ' '))
	for n > 0 && !utf8.RuneStart(s[n]) {
		n--
	}
	return s[:n], len(s) - n
}
