package rmcp

import (
	"context"
	"net"
	"time"
)

// question is a sessionless Get Channel Authentication Capabilities request in IPMI 1.5
// format (sections 13.6 and 22.13), for the current channel, with IPMI 2.0 data, at
// administrator level. It does not identify the sender.
var question = []byte{
	0x06, 0x00, 0xff, classIPMI, // RMCP
	0x00, 0, 0, 0, 0, 0, 0, 0, 0, // no authentication, sequence number or session
	9, 0x20, 0x18, 0xc8, 0x81, 0x00, 0x38, 0x8e, 0x04, 0xb5,
}

// Present probes address for IPMI. tries is the maximum number of attempts, and wait is the
// timeout for each. It returns an error if there is no response.
func Present(ctx context.Context, address string, wait time.Duration, tries int) (Told, error) {
	c, err := Dial(ctx, address, Account{})
	if err != nil {
		return Told{}, err
	}
	defer c.Close()
	defer c.Follow(ctx)()
	buf := make([]byte, 1500)
	for range tries {
		if _, err = c.Write(question); err != nil {
			break
		}
		if err = c.SetReadDeadline(time.Now().Add(wait)); err != nil {
			break
		}
		if _, err = c.Read(buf); err == nil {
			break
		}
		if n, ok := err.(net.Error); !ok || !n.Timeout() || ctx.Err() != nil {
			break
		}
	}
	return c.Told(), err
}
