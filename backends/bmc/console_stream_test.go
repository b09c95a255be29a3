package bmc

import (
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/bmc/rmcp"
)

func TestStream(t *testing.T) {
	t.Parallel()
	output := func(number byte, text string) rmcp.Message {
		return rmcp.Message{Serial: true, Data: append([]byte{number, 0, 0, 0}, text...)}
	}
	ack := func(number, count, status byte) rmcp.Message {
		return rmcp.Message{Serial: true, Data: []byte{0, number, count, status}}
	}
	owner := func(id byte) rmcp.Message {
		return rmcp.Message{Data: []byte{0, 0, 0, 0, 0, types.CommandGetPayloadInstanceInfo.ID, 0, id, 0, 0, 0, 0}}
	}
	const nack = 0x40
	for _, c := range []struct {
		name          string
		script        []any // a message, typed keys, or elapsed time
		printed, sent string
		end           error
	}{
		{"output wraps around", []any{output(15, "a"), output(1, "bc")}, "abc", "ack 15:1, ack 1:2, ", errCutOff},
		{"repeats print once", []any{output(1, "a"), output(1, "ab"), output(2, "b"), output(1, "ab")}, "ab", "ack 1:1, ack 1:1, ack 2:1, ", errCutOff},
		{"a gap is shown", []any{output(1, "a"), output(3, "c")}, "a" + gapNote + "c", "ack 1:1, ack 3:1, ", errCutOff},
		{"keys are typed once", []any{"abc", time.Second, ack(1, 1, nack), ack(1, 1, nack), ack(2, 0, nack), time.Second, ack(3, 2, 0)}, "", "1:abc, 1:abc, 2:bc, 3:bc, ", errCutOff},
		{"taken, with notice", []any{ack(0, 0, deactivated)}, "", "", errTakenAway},
		{"taken silently", []any{owner(1), 15 * time.Second, owner(1), 15 * time.Second, output(1, "a"), owner(2)}, "a", "ack 1:1, ", errTakenAway},
	} {
		synctest.Test(t, func(t *testing.T) {
			var printed, sent strings.Builder
			s := &stream{out: &printed, send: func(r types.Request) {
				if p, ok := r.(*types.SOLPayloadRequest); ok && p.SequenceNumber == 0 {
					fmt.Fprintf(&sent, "ack %d:%d, ", p.AckedSequenceNumber, p.AcceptedCharacterCount)
				} else if ok {
					fmt.Fprintf(&sent, "%d:%s, ", p.SequenceNumber, p.CharacterData)
				}
			}}
			in, keyboard := io.Pipe()
			defer keyboard.Close()
			messages, ended := make(chan rmcp.Message, 1), make(chan error)
			go func() { ended <- s.run(t.Context(), messages, keysOf(t.Context(), in), time.Second) }()
			for _, step := range c.script {
				switch step := step.(type) {
				case rmcp.Message:
					messages <- step
				case string:
					io.WriteString(keyboard, step)
				case time.Duration:
					time.Sleep(step)
				}
				synctest.Wait()
			}
			if err := <-ended; err != c.end || printed.String() != c.printed || sent.String() != c.sent {
				t.Errorf("%s: printed %q, sent %q: %v", c.name, &printed, &sent, err)
			}
		})
	}
}
