package results

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
	"strings"
	"time"
)

// The packet format of subunit v2.
const (
	signature = 0xb3
	maxPacket = 4 << 20

	hasID   = 0x0800
	hasTime = 0x0200
	hasTags = 0x0080
	hasFile = 0x0040
	hasMIME = 0x0020

	exists     = 1
	inProgress = 2
)

var subunitEnds = [8]Status{3: Passed, 4: Unexpected, 5: Skipped, 6: Failed, 7: Expected}

// fields decodes the fields of a packet. Reading past its end sets short.
type fields struct {
	rest  []byte
	short bool
}

func (f *fields) take(n int) []byte {
	if n > len(f.rest) {
		f.rest, f.short = nil, true
		return nil
	}
	out := f.rest[:n]
	f.rest = f.rest[n:]
	return out
}

func bigEndian(p []byte) (n int64) {
	for _, b := range p {
		n = n<<8 | int64(b)
	}
	return n
}

// number reads a number of one to four bytes. The top two bits of the first byte give the
// length.
func (f *fields) number() int {
	first := bigEndian(f.take(1))
	more := int(first >> 6)
	return int(first&0x3f<<(8*more) | bigEndian(f.take(more)))
}

func (f *fields) text() string { return string(f.take(f.number())) }

// packetSize returns the header size and total size of the packet at the start of p, or
// zeros if p does not start with a packet.
func packetSize(p []byte) (header, size int) {
	if len(p) < 4 || p[0] != signature || p[1]>>4 != 2 {
		return 0, 0
	}
	f := fields{rest: p[3:]}
	size = f.number()
	if header = len(p) - len(f.rest); f.short || size < header+crc32.Size || size > maxPacket {
		return 0, 0
	}
	return header, size
}

func intact(packet []byte) bool {
	n := len(packet) - crc32.Size
	return crc32.ChecksumIEEE(packet[:n]) == binary.BigEndian.Uint32(packet[n:])
}

func readSubunit(t *tally, in *bufio.Reader) error {
	defer t.blameSetups()
	var packet, text []byte // text is what a test printed since the last packet
	follow := 0             // remaining bytes of a UTF-8 character; one of them may be 0xb3
	for at := 0; !t.full; {
		head, err := in.Peek(1)
		if err != nil || head[0] == signature && follow == 0 || len(text) == maxPacket {
			if i := unsigned(text); i >= 0 {
				return fmt.Errorf("the packet at byte %d is damaged", at-len(text)+i)
			}
			text = text[:0]
		}
		if err == io.EOF {
			t.recognised = t.recognised || at == 0 // a run that selects no tests writes nothing
			return nil
		} else if err != nil {
			return err
		}
		if b := head[0]; b != signature || follow > 0 {
			text = append(text, b)
			if follow = max(0, follow-1); b&0xc0 != 0x80 {
				follow = [16]int{0xc: 1, 0xd: 1, 0xe: 2, 0xf: 3}[b>>4]
			}
			_, _ = in.Discard(1) // cannot fail after Peek
			at++
			continue
		}
		head, err = in.Peek(8) // the minimum packet size
		header, size := packetSize(head)
		if err == nil && size == 0 {
			return fmt.Errorf("the packet at byte %d is damaged", at)
		}
		if err == nil {
			packet = slices.Grow(packet[:0], size)[:size]
			_, err = io.ReadFull(in, packet)
		}
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return fmt.Errorf("the stream ends inside the packet at byte %d", at)
		case err != nil:
			return err
		case !intact(packet):
			return fmt.Errorf("the packet at byte %d has an incorrect checksum", at)
		case !t.packet(bigEndian(packet[1:3]), &fields{rest: packet[header : size-crc32.Size]}):
			return fmt.Errorf("the packet at byte %d is damaged", at)
		}
		at, t.recognised = at+size, true
	}
	return nil
}

// unsigned returns the offset of a packet at either end of text that has lost its signature,
// or -1. It overwrites text.
func unsigned(text []byte) int {
	for i := range text {
		text[i] = signature
		if _, size := packetSize(text[i:]); size > 0 && (i+size == len(text) || i == 0 && size < len(text)) && intact(text[i:i+size]) {
			return i
		}
	}
	return -1
}

// packet applies one packet, and reports whether it was well-formed.
func (t *tally) packet(flags int64, f *fields) bool {
	var at time.Time
	var id, file, content string
	if flags&hasTime != 0 {
		at = time.Unix(bigEndian(f.take(4)), int64(f.number()))
	}
	if flags&hasID != 0 {
		id = f.text()
	}
	if flags&hasTags != 0 {
		for n := f.number(); n > 0 && !f.short; n-- {
			f.text()
		}
	}
	if flags&hasMIME != 0 {
		f.text()
	}
	if flags&hasFile != 0 {
		file, content = f.text(), f.text()
	}
	if f.short || id == "" {
		return !f.short && subunitEnds[flags&7] != Failed // a failure must name its test
	}
	x := t.test(id)
	_, x.Setup = setUp(id)
	if file == "traceback" || file == "reason" || strings.HasPrefix(file, "traceback-") { // skip the logs, which would obscure the reason
		t.note(x, content)
	}
	switch status := flags & 7; status {
	case 0:
	case exists:
		t.Planned = true
	case inProgress:
		if x.began = at; x.Status == NotRun || !x.Status.Bad() {
			x.Status = Lost
		}
	default:
		if !x.began.IsZero() && at.After(x.began) {
			x.Seconds = at.Sub(x.began).Seconds()
		}
		t.end(x, subunitEnds[status])
	}
	return true
}

// blameSetups records a reason for the tests that never ran because their class was not set
// up. If the class was skipped, its tests count as skipped too.
func (t *tally) blameSetups() {
	setups := map[string]Test{}
	for _, x := range t.Tests {
		if scope, ok := setUp(x.ID); ok && strings.HasPrefix(x.ID, "setUp") {
			x = printable(x)
			if x.Why = x.Reason(); x.Status != Skipped {
				x.Why = strings.TrimSuffix("setup failed: "+x.Why, ": ")
			}
			setups[scope] = x
		}
	}
	for i := range t.Tests {
		x := &t.Tests[i]
		for end := range len(x.ID) {
			if x.Status != NotRun || x.ID[end] != '.' {
				continue
			}
			if s := setups[x.ID[:end]]; s.Status == Skipped {
				x.Status, x.Why = Skipped, s.Why
			} else if s.Status == Failed {
				x.Why = s.Why
			}
		}
	}
}
