package bmc

import (
	"context"
	"errors"
	"time"

	"github.com/bougou/go-ipmi/pkg/client"
	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/sanitize"
)

// Identity is what a BMC reports about the machine that it controls. Either part may be missing.
type Identity struct {
	UUID string
	MACs []string // of the host's own ports, not the BMC's; Redfish only

	// IsGUID means that UUID is IPMI's GUID, since Redfish has not answered.
	IsGUID bool
	// GUID is IPMI's, if UUID is from Redfish.
	GUID string
	// MakesUpGUID means that the BMC's maker is known to report a GUID that is not the host's UUID.
	MakesUpGUID bool
	// Unanswered says why a Redfish that should have given the UUID has not.
	Unanswered string
}

// maxPorts limits how many network ports are read.
const maxPorts = 32

// Identity reads which machine the BMC controls, over both protocols. The guards of a hurried plan share one answer.
func (c *Controller) Identity(ctx context.Context) (id Identity, err error) {
	if v := c.readVisit(); v.isHurried && time.Since(v.identityAt) < answersLast {
		return v.identity, nil
	}

	err = c.ask(ctx, "read identity", actLimit, func(ctx context.Context, d driver) (err error) {
		if id, err = d.identity(ctx); err == nil && id.IsGUID {
			id = c.addRedfishIdentity(ctx, d, id)
		}
		return err
	})
	if err == nil {
		c.changeVisit(func(v *visit) {
			v.identity = id
			v.identityAt = time.Now()
		})
	}
	return id, err
}

func (c *Controller) addRedfishIdentity(ctx context.Context, main driver, id Identity) Identity {
	err := c.consultRedfish(ctx, main, "the machine's identity", func(ctx context.Context, r *redfish) error {
		better, err := r.identity(ctx)
		if better.UUID != "" || better.MACs != nil {
			better.GUID = id.UUID
			better.MakesUpGUID = id.MakesUpGUID
			id = better
		}
		return err
	})
	if id.IsGUID && err != nil && !errors.Is(err, errNoRedfish) && !gapOf(err).IsBySetup() {
		id.Unanswered = explainConsult(c.fail("", err))
	}
	return id
}

func (d *ipmi) identity(ctx context.Context) (Identity, error) {
	var info Info
	err := d.read(ctx, func(ctx context.Context, c *client.Client) error { return guid(ctx, c, &info) })
	if err != nil && !errors.As(err, new(*types.ResponseError)) { // the command is optional
		return Identity{}, err
	}

	maker, _ := d.readMaker(ctx) // an unknown maker gets no benefit of the doubt
	isSupermicro := maker == types.OEM_SUPERMICRO || maker == types.OEM_SUPERMICRO_47488
	return Identity{UUID: info.GUID, IsGUID: true, MakesUpGUID: isSupermicro}, nil
}

func (d *redfish) identity(ctx context.Context) (Identity, error) {
	s, err := d.lately(ctx)
	if err != nil {
		return Identity{}, err
	}

	id := Identity{UUID: sanitize.Line(s.UUID)}
	id.MACs, err = d.readMACs(ctx, s)
	if id.UUID != "" { // which tells a wrong machine, also if a port cannot be read
		return id, nil
	}
	return id, err
}

func (d *redfish) readMACs(ctx context.Context, s *computerSystem) (macs []string, _ error) {
	ports, err := d.members(ctx, nil, s.Ports)
	if err != nil {
		return nil, err
	}
	for _, p := range ports[:min(len(ports), maxPorts)] {
		var port struct {
			ID, MACAddress, PermanentMACAddress string
			Links                               struct{ HostInterface any }
		}
		if _, err := d.part(ctx, p, &port); err != nil {
			return macs, err
		}
		if port.Links.HostInterface != nil || port.ID == "ToManager" {
			continue // the USB port that leads to the BMC often has the same address on every board
		}
		for _, mac := range []string{port.MACAddress, port.PermanentMACAddress} {
			if mac != "" {
				macs = append(macs, sanitize.Line(mac))
			}
		}
	}
	return macs, nil
}
