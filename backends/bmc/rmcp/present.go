package rmcp

import (
	"bytes"
	"context"
	"net"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"
)

// question is a sessionless Get Channel Authentication Capabilities request in IPMI 1.5
// format (sections 13.6 and 22.13), for the current channel, with IPMI 2.0 data, at
// administrator level. It does not identify the sender.
var question = []byte{
	0x06, 0x00, 0xff, classIPMI, // RMCP
	0x00, 0, 0, 0, 0, 0, 0, 0, 0, // no authentication, sequence number or session
	9, 0x20, 0x18, 0xc8, 0x81, 0x00, 0x38, 0x8e, 0x04, 0xb5,
}

// MaxDatagram has room for the longest response, 255 bytes of data, with its headers and signature.
const MaxDatagram = 512

// Present probes address for IPMI. tries is the maximum number of attempts, and wait is the
// timeout for each. It returns an error if there is no response.
func Present(ctx context.Context, address string, wait time.Duration, tries int) (Told, error) {
	c, err := Dial(ctx, address, Account{})
	if err != nil {
		return Told{}, err
	}
	defer c.Close()
	defer c.Follow(ctx)()

	err = c.AskCapabilities(ctx, types.PrivilegeLevelAdministrator, wait, tries)
	return c.Told(), err
}

// AskCapabilities is the first exchange of a login. Told has the answer.
func (c *Conn) AskCapabilities(ctx context.Context, level types.PrivilegeLevel, wait time.Duration, tries int) (err error) {
	request, last := bytes.Clone(question), len(question)-1
	request[last-1] = byte(level)
	request[last] = -sum(request[header15+3 : last])

	buf := make([]byte, MaxDatagram)
	for range tries {
		if _, err = c.Write(request); err != nil {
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
	return err
}
