package bmc

import (
	"context"
	"errors"
	"net/http"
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
func (c *Controller) AskIfUpdating(ctx context.Context) { c.noteUpdating(c.readIfUpdating(ctx)) }

// refuseIfUpdateHasBegun asks again if a plan's answer is old, as it is after a confirmation or an earlier wave.
// A resumed run has no answer at all.
func (c *Controller) refuseIfUpdateHasBegun(ctx context.Context, op string) error {
	c.mu.Lock()
	isOfPlan := !c.visit.began.IsZero() || !c.askedOfUpdate.IsZero()
	isOld := isOfPlan && time.Since(c.askedOfUpdate) > answersLast
	c.mu.Unlock()

	if isOld && mindsUpdate(ctx) && c.readIfUpdating(ctx) {
		return c.fail(op, errUpdating)
	}
	return nil
}

// readIfUpdating leaves it to Notes to name a question that got no answer.
func (c *Controller) readIfUpdating(ctx context.Context) (isUpdating bool) {
	const question = "a firmware update"
	_ = c.call(ctx, "read the BMC's state", actLimit, func(ctx context.Context, main driver) error {
		if d, isIPMI := main.(*ipmi); isIPMI {
			if isUpdating, _ = d.isUpdating(ctx); isUpdating { // the next request reports a BMC that does not answer
				return nil
			}
		}
		return c.consultRedfish(ctx, main, question, func(ctx context.Context, r *redfish) (err error) {
			hasReadManager := time.Since(c.readVisit().pingedAt) < answersLast
			isUpdating, err = r.isUpdating(ctx, hasReadManager)
			isUpdating = isUpdating || SaysUpdating(err)
			if r == main && err != nil && !isUpdating { // consultRedfish notes only a Redfish beside IPMI
				c.noteUnanswered(question, err)
			}
			return err
		})
	})

	c.mu.Lock()
	defer c.mu.Unlock()
	c.askedOfUpdate = time.Now()
	return isUpdating
}

// isUpdating reads the bit that also covers an update of sensor records, and the BMC's own start (IPMI v2.0 section 20.1).
func (d *ipmi) isUpdating(ctx context.Context) (bool, error) {
	id, err := d.readDeviceID(ctx)
	return SaysUpdating(err) || (err == nil && !id.DeviceAvailable), err
}

// isUpdating asks the manager and the update service. Many BMCs lack the service, or show it only to administrators.
func (d *redfish) isUpdating(ctx context.Context, hasReadManager bool) (bool, error) {
	if !hasReadManager {
		if _, m, err := d.manager(ctx); err != nil || m.Status.State == stateUpdating {
			return err == nil, err
		}
	}
	root, err := d.rootOf(ctx)
	if err != nil || root.Updates.ID == "" {
		return false, err
	}

	var service struct {
		Status statusOf
		Oem    struct{ Hpe struct{ State string } }
	}
	_, err = d.get(ctx, root.Updates.ID, &service)
	if refused, isHTTP := errors.AsType[*httpError](err); isHTTP && slices.Contains(statusesOfNoService, refused.status) {
		return false, nil
	}
	return service.Status.State == stateUpdating || slices.Contains([]string{"Writing", stateUpdating}, service.Oem.Hpe.State), err
}

var statusesOfNoService = []int{http.StatusForbidden, http.StatusNotFound, http.StatusMethodNotAllowed, http.StatusNotImplemented}

type despiteUpdateKey struct{}

// DespiteUpdate returns a context under which a BMC that is updating firmware still gets a reset or a power cut.
// A BMC may be stuck in that state.
func DespiteUpdate(ctx context.Context) context.Context {
	return context.WithValue(ctx, despiteUpdateKey{}, true)
}

func mindsUpdate(ctx context.Context) bool { return ctx.Value(despiteUpdateKey{}) == nil }
