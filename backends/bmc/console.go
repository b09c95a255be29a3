package bmc

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/command/transport"
	"github.com/bougou/go-ipmi/pkg/types"
)

// Taken means that another session has the serial console. A BMC has only one.
const Taken Trouble = "console in use"

// Serial describes one use of a host's serial console.
type Serial struct {
	Out    io.Writer // gets what the host prints from now on, raw
	In     io.Reader // the keyboard, whose end closes the console; nil only listens
	Take   bool      // disconnect whoever has the console
	Opened func()    // called once the console is open; may be nil
}

// How often the console is polled, with and without somebody at the keyboard.
const (
	typingPace    = 50 * time.Millisecond
	listeningPace = 400 * time.Millisecond
)

// activations explains the completion codes of Activate Payload (IPMI v2.0 table 24-2).
var activations = map[types.CompletionCode]reason{
	0x80: {trouble: Taken, why: "somebody else has the console"},
	0x81: {trouble: Unsupported, why: "serial over LAN is disabled", hint: "enable it on the BMC"},
	0x82: {trouble: Taken, why: "somebody else has the console"},
	0x83: {trouble: Unsupported, why: "the BMC cannot encrypt serial over LAN"},
}

// Console connects to the host's serial console by IPMI serial over LAN, until ctx or the input
// ends. It uses a session of its own, so power commands do not wait for it.
func (c *Controller) Console(ctx context.Context, s Serial) error {
	const op = "open the serial console"
	if c.host.BMC.Driver == "redfish" {
		return c.fail(op, &reason{trouble: Unsupported, why: "it needs IPMI, but the driver is redfish"})
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.closing, cancel)()
	d := newIPMI(c)
	// Closing the session frees the console. Deactivating it could disconnect a colleague who has
	// taken it in the meantime.
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), actLimit)
		defer cancel()
		_ = d.close(ctx) // otherwise the session expires
	}()

	limited, stop := context.WithTimeout(ctx, actLimit)
	defer stop()
	// Only the login may be interrupted: a console that we activate must be freed.
	err := d.read(limited, func(context.Context, *client.Client) error { return nil })
	if err == nil {
		err = d.activate(context.WithoutCancel(ctx), s.Take)
	}
	if err != nil {
		return c.fail(op, err)
	}
	if s.Opened != nil {
		s.Opened()
	}
	pace := typingPace
	if s.In == nil {
		silent, end := io.Pipe()
		defer end.Close()
		s.In, pace = silent, listeningPace
	}
	err = d.run(ctx, true, func(ctx context.Context, cl *client.Client) error {
		return cl.SOLStream(ctx, s.In, s.Out, &client.SOLStreamOptions{PollInterval: pace})
	})
	if err == nil || ctx.Err() != nil {
		return nil
	}
	return c.fail("read the serial console", &reason{trouble: Other, why: "the connection was lost", hint: "somebody may have taken the console", err: err})
}

func (d *ipmi) activate(ctx context.Context, take bool) error {
	ctx, cancel := context.WithTimeout(ctx, actLimit)
	defer cancel()
	err := d.change(ctx, func(ctx context.Context, cl *client.Client) error {
		if take {
			// This fails if the console is free, which is as good.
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
