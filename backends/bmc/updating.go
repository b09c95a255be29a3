package bmc

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/bougou/go-ipmi/pkg/types"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/bmc/bmcstate"
)

// An interrupted update of firmware can ruin a BMC or its host's board.

// stateUpdating is the Status.State of a Redfish resource during an update.
const stateUpdating = "Updating"

var (
	errUpdateRuns = errors.New("the BMC is updating firmware")
	errUpdating   = &reason{Trouble: bmcstate.Booting, Why: errUpdateRuns.Error(), Hint: "wait until it has finished", Err: errUpdateRuns}
)

// updateMessage matches the text or the ID of a Redfish error, such as Update.1.0.UpdateInProgress.
var updateMessage = lazyregexp.New(`(?i)(?:firmware|flash)\W*(?:\w+ )?(?:updat|upgrad)|(?:updat|upgrad)\w* ?(?:is )?(?:(?:the |its )?firmware|in ?progress)`)

// SaysUpdating reports whether an error of either protocol means that an update is running.
func SaysUpdating(err error) bool {
	if refused, isHTTP := errors.AsType[*httpError](err); isHTTP {
		return slices.ContainsFunc(refused.messages, func(m message) bool { return updateMessage.MatchString(m.ID + " " + m.Text) })
	}
	return errors.Is(err, errUpdateRuns) || answered(err, types.CodeCannotProvideResponseFirmwareUpdate)
}

func (c *Controller) noteUpdating(isUpdating bool) {
	if isUpdating {
		c.changeVisit(func(v *visit) { v.notes.IsUpdating = true })
	}
}

// AskIfUpdating has Notes say whether either protocol reports an update of firmware.
func (c *Controller) AskIfUpdating(ctx context.Context) {
	_ = c.call(ctx, "read the BMC's state", actLimit, func(ctx context.Context, main driver) error {
		if d, isIPMI := main.(*ipmi); isIPMI {
			isUpdating, _ := d.isUpdating(ctx) // the plan's steps report a BMC that does not answer
			c.noteUpdating(isUpdating)
		}

		return c.consultRedfish(ctx, main, "a firmware update", func(ctx context.Context, r *redfish) error {
			if time.Since(c.readVisit().pingedAt) >= answersLast {
				_, m, err := r.manager(ctx)
				if c.noteUpdating(m.Status.State == stateUpdating || SaysUpdating(err)); err != nil {
					return err
				}
			}
			c.noteUpdating(r.isUpdateServiceBusy(ctx))
			return nil
		})
	})
}

// isUpdating reads the bit that also covers an update of sensor records, and the BMC's own start (IPMI v2.0 section 20.1).
func (d *ipmi) isUpdating(ctx context.Context) (bool, error) {
	id, err := d.readDeviceID(ctx)
	return SaysUpdating(err) || (err == nil && !id.DeviceAvailable), err
}

// isUpdateServiceBusy is false if the service cannot be read: many BMCs lack it, or show it only to administrators.
func (d *redfish) isUpdateServiceBusy(ctx context.Context) bool {
	root, err := d.rootOf(ctx)
	if err != nil {
		return false
	}

	var service struct {
		Status statusOf
		Oem    struct{ Hpe struct{ State string } }
	}
	_, err = d.part(ctx, root.Updates.ID, &service)
	return SaysUpdating(err) || service.Status.State == stateUpdating || slices.Contains([]string{"Writing", stateUpdating}, service.Oem.Hpe.State)
}

type despiteUpdateKey struct{}

// DespiteUpdate returns a context under which a BMC that is updating firmware still gets a reset or a power cut.
// A BMC may be stuck in that state.
func DespiteUpdate(ctx context.Context) context.Context {
	return context.WithValue(ctx, despiteUpdateKey{}, true)
}

func mindsUpdate(ctx context.Context) bool { return ctx.Value(despiteUpdateKey{}) == nil }
