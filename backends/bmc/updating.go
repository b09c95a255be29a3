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

// AskIfUpdating has Notes say whether Redfish reports an update of the BMC. IPMI says that in any answer.
func (c *Controller) AskIfUpdating(ctx context.Context) {
	if time.Since(c.readVisit().pingedAt) < answersLast {
		return
	}
	_ = c.call(ctx, "read the BMC's state", actLimit, func(ctx context.Context, main driver) error {
		return c.consultRedfish(ctx, main, "a firmware update", func(ctx context.Context, r *redfish) error {
			_, m, err := r.manager(ctx)
			c.noteUpdating(m.Status.State == stateUpdating || SaysUpdating(err))
			return err
		})
	})
}

type despiteUpdateKey struct{}

// DespiteUpdate returns a context under which a BMC that is updating firmware still gets a reset or a power cut.
// A BMC may be stuck in that state.
func DespiteUpdate(ctx context.Context) context.Context {
	return context.WithValue(ctx, despiteUpdateKey{}, true)
}

func mindsUpdate(ctx context.Context) bool { return ctx.Value(despiteUpdateKey{}) == nil }
