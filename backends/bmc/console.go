package bmc

import (
	"context"
	"errors"
	"io"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/transport"
	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/bmc/bmcstate"
)

// Taken means that another session is using the serial console. A BMC has only one.
const Taken bmcstate.Trouble = "console in use"

// Serial describes one use of a host's serial console.
type Serial struct {
	Out    io.Writer // receives the host's raw output from now on
	In     io.Reader // keyboard input; EOF closes the console; nil means read-only
	Take   bool      // disconnect whoever is using the console
	Opened func()    // called once the console is open; may be nil
}

// activations explains the completion codes of Activate Payload (IPMI v2.0 table 24-2).
var activations = map[types.CompletionCode]reason{
	0x80: {Trouble: Taken, Why: "someone else is using the console"},
	0x81: {Trouble: bmcstate.Unsupported, Why: "serial over LAN is disabled", Hint: "enable it on the BMC"},
	0x82: {Trouble: Taken, Why: "someone else is using the console"},
	0x83: {Trouble: bmcstate.Unsupported, Why: "the BMC cannot encrypt serial over LAN"},
}

// Console connects to the host's serial console using IPMI serial over LAN, until ctx is
// done or the input ends. It uses its own session, so power commands do not wait for it.
func (c *Controller) Console(ctx context.Context, s Serial) error {
	const op = "open the serial console"
	d, err := c.consoleDriver(ctx, op)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.closing, cancel)()
	// Closing the session frees the console. Deactivating the console could disconnect a
	// colleague who has taken it over in the meantime.
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), actLimit)
		defer cancel()
		_ = d.close(ctx) // otherwise the session expires
	}()

	limited, stop := context.WithTimeout(ctx, actLimit)
	defer stop()
	// Only the login may be interrupted: once activated, the console must be freed.
	err = d.read(limited, func(context.Context, *client.Client) error { return nil })
	if err == nil {
		err = d.activate(context.WithoutCancel(ctx), s.Take)
	}
	if err != nil {
		return c.fail(op, err)
	}
	conn, cl := d.session.conn, d.session.client
	messages, stopListening := conn.Listen()
	defer stopListening()
	if s.Opened != nil {
		s.Opened()
	}
	transfer := stream{out: s.Out, send: func(r types.Request) {
		if packet, err := cl.BuildRmcpRequest(ctx, r); err == nil {
			_, _ = conn.Write(packet.Pack()) // treat a write error as packet loss
		}
	}}
	if err := transfer.run(ctx, messages, keysOf(ctx, s.In), min(d.wait, ipmiIdle/askEvery)); err != nil {
		d.stale = err == errCutOff
		return c.fail("read the serial console", err)
	}
	return nil
}

func (d *ipmi) activate(ctx context.Context, take bool) error {
	ctx, cancel := context.WithTimeout(ctx, actLimit)
	defer cancel()
	err := d.change(ctx, func(ctx context.Context, cl *client.Client) error {
		if take {
			// This fails if the console is already free, which is fine.
			_, _ = cl.DeactivatePayload(ctx, &transport.DeactivatePayloadRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: 1})
		}
		_, err := cl.ActivatePayload(ctx, &transport.ActivatePayloadRequest{PayloadType: types.PayloadTypeSOL, PayloadInstance: 1, EnableEncryption: true, EnableAuthentication: true})
		return err
	})
	if answer := (*types.ResponseError)(nil); errors.As(err, &answer) {
		if r, known := activations[answer.CompletionCode()]; known {
			return &r
		}
	}
	return err
}
