package bmc

import (
	"bytes"
	"context"
	"errors"
	"io"
	"time"

	"github.com/bougou/go-ipmi/pkg/command/transport"
	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/safe"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/bmc/rmcp"
)

// A stream counts time in ticks. One tick is the timeout for a datagram.
const (
	askEvery  = 5  // ticks between console ownership checks
	maxSilent = 20 // maximum ticks without any message
	maxKeys   = 32 // maximum bytes per packet
)

const (
	deactivated = 1 << 4 // status bit, IPMI v2.0 table 15-2
	gapNote     = "\r\n[some output was lost]\r\n"
)

var (
	errTakenAway = &reason{Trouble: bmcstate.Other, Why: "someone else took over the console or closed it"}
	errCutOff    = &reason{Trouble: bmcstate.Silent, Why: "the BMC stopped answering"}
)

// stream transfers serial over LAN data (IPMI v2.0 section 15.9). The BMC sends one packet
// at a time, and discards the host's output once its small buffer is full. Each packet must
// therefore be acknowledged immediately, which the library's polling stream does not do.
type stream struct {
	send func(types.Request)
	out  io.Writer

	got, gotLength uint8 // the last output packet; 0 before the first

	keys    []byte // typed, but not yet accepted
	sent    uint8  // sequence number of the last input packet
	waiting bool   // that packet has not been acknowledged yet

	owner []byte // the session that owned the console at the first check
}

// after returns the next sequence number. 0 marks an acknowledgement-only packet.
func after(n uint8) uint8 { return n%15 + 1 }

// run transfers data until ctx is done, the input ends, or the console is lost.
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

// ask queries which session owns the console. Some BMCs do not notify a session that has
// lost it.
func (s *stream) ask() {
	s.send(&transport.GetPayloadInstanceInfoRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: 1})
}

// sendKeys sends the pending keystrokes. A retransmitted packet keeps its sequence number,
// so that the keys are typed only once.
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
		if accepted == 0 && !p.NACK { // some BMCs do not report a count
			accepted = len(s.keys)
		}
		if s.keys, s.waiting = s.keys[accepted:], false; accepted > 0 { // if the BMC is busy, wait a tick
			s.sendKeys()
		}
	}
	return nil
}

// print forwards one packet of output. If a retransmitted packet has grown, only the old
// part is acknowledged, and the BMC sends the rest under a new sequence number.
func (s *stream) print(number uint8, text []byte) (err error) {
	if number == 0 || after(number) == s.got { // no data, or a late duplicate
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

// checkOwner parses the response to the query sent by ask. Any other response only shows
// that the BMC is alive.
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

// keysOf sends keyboard input to a channel, and closes the channel at EOF. If in is nil, it
// returns nil.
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
