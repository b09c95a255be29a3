package bmc

import (
	"context"
	"errors"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// These limit what Redfish costs where IPMI does the work.
const (
	consultLimit = 30 * time.Second // for one question
	hurriedLimit = 5 * time.Second  // for all questions of a hurried plan
	slowFailure  = 2 * time.Second
	consultRest  = time.Minute // after a slow failure

	// answersLast is how long a plan goes by what it has read. After such a pause, as for a confirmation or an
	// earlier wave, it asks again, with a new limit.
	answersLast = 10 * time.Second
)

// consultRedfish asks Redfish for what it knows better than IPMI, and returns why that has failed. It leaves
// the caller time to go on without the answer. A plan's Notes name the question then.
func (c *Controller) consultRedfish(ctx context.Context, main driver, question string, use func(context.Context, *redfish) error) error {
	if r, isMain := main.(*redfish); isMain {
		return use(ctx, r)
	}
	if !c.auto() {
		return errNoRedfish
	}

	err := c.consultInTime(ctx, main, use)
	lacksFeature := errors.Is(err, errNoRedfish) || (troubleOf(err) == bmcstate.Unsupported && !errors.As(err, new(*SkippedError)))
	if lacksFeature {
		return errNoRedfish
	}
	if err != nil {
		c.noteUnanswered(question, err)
	}
	return err
}

func (c *Controller) noteUnanswered(question string, err error) {
	c.changeVisit(func(v *visit) {
		v.notes.Unanswered = appendNew(v.notes.Unanswered, question)
		v.notes.Why = explainConsult(c.fail("", err))
		v.notes.Gap = gapOf(err)
	})
}

func (c *Controller) consultInTime(ctx context.Context, main driver, use func(context.Context, *redfish) error) error {
	if c.hasRedfishRefused(ctx) {
		return &reason{Trouble: bmcstate.WrongPassword, Why: "Redfish refuses the login", Err: &SkippedError{bmcstate.GapLogin}}
	}
	whole, left, failure := c.findConsultLimit(ctx)
	if failure != nil {
		return failure
	}
	limited, cancel := context.WithTimeout(ctx, left)
	defer cancel()

	began := time.Now()
	err := c.useRedfish(limited, main, func(r *redfish) error { return use(limited, r) })
	isLate := err != nil && limited.Err() != nil && ctx.Err() == nil
	if isLate {
		err = &reason{Trouble: bmcstate.Silent, Why: "Redfish has not answered within " + human.Span(whole) + " (a larger bmc.timeout waits longer)", Err: &SkippedError{bmcstate.GapTime}}
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	c.visit.spent += time.Since(began)
	c.visit.lastConsult = time.Now()
	failsSlowly := err != nil && limited.Err() == nil && time.Since(began) > slowFailure
	if failsSlowly || (isLate && c.visit.isHurried) {
		c.consultAfter = time.Now().Add(consultRest)
		c.consultFailure = err
	}
	return err
}

// findConsultLimit returns a limit and what is left of it, or else the failure after which Redfish is not asked yet.
func (c *Controller) findConsultLimit(ctx context.Context) (whole, left time.Duration, failure error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Now().Before(c.consultAfter) {
		return 0, 0, c.consultFailure
	}
	if !c.visit.isHurried || time.Since(c.visit.lastConsult) > answersLast {
		c.visit.spent = 0
	}

	whole = consultLimit
	if c.visit.isHurried {
		whole = hurriedLimit
	}
	whole = max(whole, 2*c.host.BMC.Timeout) // the user has said that it is slow
	if deadline, isSet := ctx.Deadline(); isSet {
		whole = min(whole, time.Until(deadline)*2/3)
	}
	return whole, whole - c.visit.spent, nil
}

// needsRedfish begins the error of an operation that only Redfish has.
const needsRedfish = "it needs Redfish: "

func explainConsult(err error) string {
	why := err.(*fleet.Error).Why
	if rest, isOfRedfish := strings.CutPrefix(why, needsRedfish); isOfRedfish {
		return "Redfish fails: " + rest
	}
	return why
}
