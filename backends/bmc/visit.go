package bmc

import (
	"slices"
	"time"

	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
)

// visitLasts is how long a watched BMC keeps a plan's session. A command keeps it until it ends.
const visitLasts = 5 * time.Minute

// PlanNeeds says how a plan wants to use a BMC.
type PlanNeeds struct {
	// IsHurried gives all questions to Redfish beside IPMI one short limit, until the power is switched.
	IsHurried    bool
	RetriesLogin bool
	// MayOwePower retries a login too, except over a protocol that the account is not for.
	MayOwePower bool
}

// Notes is what has gone wrong while a plan read a BMC, without failing the reading.
type Notes struct {
	WorkedAround []string // errors of one protocol, for which the other has stood in
	IsUpdating   bool     // the BMC says that it is updating firmware

	Unanswered []string     // the questions to Redfish beside IPMI, such as "the self-test"
	Why        string       // of Unanswered
	Gap        bmcstate.Gap // the kind of Why
}

// visit is one plan's use of a BMC. Controller.mu guards it.
type visit struct {
	began     time.Time // zero if there is none
	isHurried bool
	notes     Notes

	spent       time.Duration // on Redfish, since the last pause
	lastConsult time.Time
	pingedAt    time.Time // over Redfish, which reads the BMC's own state

	identity   Identity
	identityAt time.Time
}

// BeginPlan makes the calls that follow share one Redfish session, and collects Notes on them.
func (c *Controller) BeginPlan(needs PlanNeeds) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if needs.RetriesLogin || needs.MayOwePower {
		c.retry = retryWish{until: time.Now().Add(retryLasts), isAsked: needs.RetriesLogin}
	}
	c.visit = visit{began: time.Now(), isHurried: needs.IsHurried}
	c.consultAfter = time.Time{}
}

// Notes returns what has gone wrong since BeginPlan.
func (c *Controller) Notes() Notes {
	c.mu.Lock()
	defer c.mu.Unlock()

	n := c.visit.notes
	n.Unanswered = slices.Clone(n.Unanswered)
	n.WorkedAround = slices.Clone(n.WorkedAround)
	if time.Now().Before(c.standsInUntil) { // an earlier call has met the error
		n.WorkedAround = appendNew(n.WorkedAround, c.standsInFor)
	}
	return n
}

func (c *Controller) changeVisit(change func(*visit)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.visit.began.IsZero() {
		change(&c.visit)
	}
}

func (c *Controller) readVisit() visit {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.visit
}

// endOldVisit returns the Redfish driver whose session is no longer needed, or nil.
func (c *Controller) endOldVisit() *redfish {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.visit.began.IsZero() || time.Since(c.visit.began) < visitLasts {
		return nil
	}

	c.visit = visit{}
	if _, isMain := c.driver.(*redfish); isMain {
		return nil
	}
	return c.redfish
}

var protocolNames = map[string]string{"ipmi": "IPMI", "redfish": "Redfish"}

func (c *Controller) describeWorkaround(failed, other driver, failure error) string {
	why := c.fail("", failure).(*fleet.Error).Why
	return "using " + protocolNames[other.name()] + ", since " + protocolNames[failed.name()] + " fails: " + why
}

func appendNew(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}
