package bmc

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/transport"
	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/bmc/rmcp"
	"ringside/backends/fleet/safe"
)

// A stream counts time in ticks. One tick is the timeout for a datagram.
const (
	askEvery  = 5  // ticks between two questions about who has the console
	maxSilent = 20 // ticks without any message
	maxKeys   = 32 // bytes in one packet
)

const (
	deactivated = 1 << 4 // status bit, IPMI v2.0 table 15-2
	gapNote     = "\r\n[some output was lost]\r\n"
)

var (
	errTakenAway = &reason{trouble: Other, why: "someone else took over the console or closed it"}
	errCutOff    = &reason{trouble: Silent, why: "the BMC stopped answering"}
)

// stream is the data transfer of serial over LAN (IPMI v2.0 section 15.9). The BMC sends one
// packet at a time, and discards what the host prints once its small buffer is full. So each
// packet must be acknowledged at once, which the library's polling stream does not do.
type stream struct {
	send func(types.Request)
	out  io.Writer

	got, gotLength uint8 // the last packet of output; 0 before the first

	keys    []byte // typed, but not accepted yet
	sent    uint8  // sequence number of the last packet of keys
	waiting bool   // that packet is not acknowledged yet

	owner []byte // the session that had the console when we first asked
}

// after returns the next sequence number. 0 marks a packet that only acknowledges.
func after(n uint8) uint8 { return n%15 + 1 }

// run transfers data until ctx or the keyboard ends, or the console is lost.
func (s *stream) run(ctx context.Context, messages <-chan rmcp.Message, keyboard <-chan []byte, tick time.Duration) error {
	ticker := time.NewTicker(tick)
	defer ticker.Stop()
	s.ask()
	for silent := 0; ; {
		typed := keyboard
		if len(s.keys) > 0 {
			typed = nil
		}
		select {
		case <-ctx.Done():
			return nil
		case keys, open := <-typed:
			if !open {
				return nil
			}
			s.keys = keys
			s.sendKeys()
		case m, open := <-messages:
			if silent = 0; !open {
				return errCutOff
			}
			if err := s.receive(m); err != nil {
				return err
			}
		case <-ticker.C:
			if silent++; silent > maxSilent {
				return errCutOff
			} else if silent%askEvery == 0 {
				s.ask()
			}
			s.sendKeys()
		}
	}
}

// ask asks who has the console. Some BMCs do not tell a session that it has lost it.
func (s *stream) ask() {
	s.send(&transport.GetPayloadInstanceInfoRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: 1})
}

// sendKeys sends the keys. A repeated packet keeps its number, so that they are typed only once.
func (s *stream) sendKeys() {
	if len(s.keys) == 0 {
		return
	}
	if !s.waiting {
		s.sent, s.waiting = after(s.sent), true
	}
	s.send(&types.SOLPayloadRequest{SOLPayloadPacket: types.SOLPayloadPacket{SequenceNumber: s.sent, CharacterData: s.keys}})
}

func (s *stream) receive(m rmcp.Message) error {
	if !m.Serial {
		return s.checkOwner(m.Data)
	}
	var p types.SOLPayloadPacket
	if err := p.Unpack(m.Data); err != nil {
		return errNonsense
	}
	if err := s.print(p.SequenceNumber, p.CharacterData); err != nil {
		return err
	}
	if p.ControlByte&deactivated != 0 {
		return errTakenAway
	}
	if s.waiting && p.AckedSequenceNumber == s.sent {
		accepted := min(int(p.AcceptedCharacterCount), len(s.keys))
		if accepted == 0 && !p.NACK { // some BMCs do not count
			accepted = len(s.keys)
		}
		if s.keys, s.waiting = s.keys[accepted:], false; accepted > 0 { // a busy BMC gets a tick's rest
			s.sendKeys()
		}
	}
	return nil
}

// print passes on one packet of output. If a repeated packet has grown, only the old part is
// acknowledged, and the BMC sends the rest under a new number.
func (s *stream) print(number uint8, text []byte) (err error) {
	if number == 0 || after(number) == s.got { // nothing, or a late copy
		return nil
	}
	fresh, gap := number != s.got, s.got != 0 && number != after(s.got)
	if fresh {
		s.got, s.gotLength = number, uint8(min(len(text), 255))
	}
	s.send(&types.SOLPayloadRequest{SOLPayloadPacket: types.SOLPayloadPacket{AckedSequenceNumber: s.got, AcceptedCharacterCount: s.gotLength}})
	if !fresh {
		return nil
	}
	if gap {
		_, err = io.WriteString(s.out, gapNote)
	}
	_, failed := s.out.Write(text[:s.gotLength])
	return errors.Join(err, failed)
}

// checkOwner reads the answer to ask. Any other response only shows that the BMC is alive.
func (s *stream) checkOwner(response []byte) error {
	const command, code, session = 5, 6, 7 // offsets
	if len(response) < session+4 || response[command] != types.CommandGetPayloadInstanceInfo.ID || response[code] != 0 {
		return nil
	}
	if owner := response[session : session+4]; s.owner == nil {
		s.owner = owner
	} else if !bytes.Equal(owner, s.owner) {
		return errTakenAway
	}
	return nil
}

// keysOf reads a keyboard, and closes the channel at its end. Without one, it returns nil.
func keysOf(ctx context.Context, in io.Reader) <-chan []byte {
	if in == nil {
		return nil
	}
	keys := make(chan []byte)
	safe.Go("serial console input", func() {
		defer close(keys)
		for {
			p := make([]byte, maxKeys)
			n, err := in.Read(p)
			select {
			case keys <- p[:n]:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	})
	return keys
}
