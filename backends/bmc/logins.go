package bmc

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"time"

	"ringside/backends/base/records"
	"ringside/backends/base/retry"
	masking "ringside/backends/base/secrets"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet/advice"
)

// BMCs lock an account after a few refused logins, and do not say how long to wait.
const (
	refusedRest    = 30 * time.Minute // doubles with each further refusal, up to maxDoublings times
	maxDoublings   = 3
	fullRest       = 20 * time.Second // for a BMC with no free session
	secondTryAfter = 3 * time.Second  // some BMCs now and then refuse a correct password

	loginProves = 15 * time.Second // for so long, a good login shows that the password has not changed
	retryLasts  = time.Minute      // a wish to retry that no login has needed by then lapses
)

// loginRecord is what all of an account's processes know about the logins over one protocol.
type loginRecord struct {
	Method string `json:"method,omitempty"` // the one that has worked over Redfish
	Worked string `json:"worked,omitempty"` // see shortenMark
	Silent bool   `json:"silent,omitempty"` // IPMI has ignored a probe since its last login

	Refused string    `json:"refused,omitempty"` // see markLogin
	Account string    `json:"account,omitempty"` // its user name and password alone, as both protocols mark them
	Count   int       `json:"count,omitempty"`   // without the first refusal of a login that has worked
	IsAlone bool      `json:"alone,omitempty"`   // the other protocol has just taken that account, so its password is right
	At      time.Time `json:"at,omitzero"`
	Why     string    `json:"why,omitempty"`
	Hint    string    `json:"hint,omitempty"`
}

// login is one that has worked in this process.
type login struct {
	protocol, account string
	at                time.Time
}

// Redfish's ways to log in.
const (
	bySession = "session"
	byBasic   = "basic"
)

// markLogin tells a changed login from a refused one. It keeps only 16 bits of each secret's hash, the
// same for every BMC, so that countless passwords fit it.
func markLogin(account string, secrets ...string) string {
	for _, secret := range secrets {
		account += fmt.Sprintf(" %.2x", sha256.Sum256([]byte("ringside login\x00"+secret)))
	}
	return account
}

// shortenMark keeps only 8 bits for a login that works. A mix-up costs one more attempt.
func shortenMark(mark string) string { return fmt.Sprintf("%.1x", sha256.Sum256([]byte(mark))) }

// loginGate keeps a driver from repeating a login that was refused. The driver's turn guards it.
type loginGate struct {
	c        *Controller
	protocol string

	known   loginRecord
	unsaved bool
	mark    string // of the current login
	account string // likewise; see loginRecord.Account

	full   *reason
	fullAt time.Time
}

func (g *loginGate) file() string { return g.c.loginFile(g.protocol) }

func (c *Controller) loginFile(protocol string) string {
	return c.stateFile("bmc-logins", "."+protocol+".json")
}

// loadLogins returns an empty record if none can be read, so that the login is tried.
func (c *Controller) loadLogins(protocol string) (r loginRecord) {
	if file := c.loginFile(protocol); file != "" {
		_ = records.Load(file, &r)
	}
	return r
}

// noteSilentIPMI spares later commands the wait for an IPMI that a firewall hides.
func (c *Controller) noteSilentIPMI() {
	r := c.loadLogins("ipmi")
	if file := c.loginFile("ipmi"); file != "" && !r.Silent {
		r.Silent = true
		_ = records.Save(file, r) // otherwise they wait
	}
}

// hasRedfishRefused reports whether Redfish has refused the current password, and must not get it again yet.
func (c *Controller) hasRedfishRefused(ctx context.Context) bool {
	r := c.loadLogins("redfish")
	if !r.isResting(time.Now()) || c.wantsRetry(r) {
		return false
	}
	password, err := c.secrets.get(ctx, *c.cred)
	return err != nil || r.Refused == markLogin(c.cred.Username, password)
}

// prepare comes before the secrets are loaded, which may have been corrected.
func (g *loginGate) prepare() {
	if g.file() != "" && !g.unsaved {
		g.known = g.c.loadLogins(g.protocol)
	}
	if g.known.Refused != "" {
		g.c.secrets.refused(*g.c.cred)
		g.c.secrets.refused(*g.c.second)
	}
}

// admit returns the last refusal if a login with this mark has to wait.
func (g *loginGate) admit(mark string, now time.Time) error {
	g.mark = mark
	isStillFull := g.full != nil && now.Before(g.fullAt.Add(fullRest)) && g.c.readVisit().began.Before(g.fullAt) // a new plan asks again

	switch {
	case g.c.wantsRetry(g.known):
		return nil
	case isStillFull:
		r := *g.full
		r.Why += nextAttempt + g.fullAt.Add(fullRest).Format(time.TimeOnly)
		return &r
	case g.owesSecondTry() && isWithin(g.known.At, secondTryAfter, now):
		return g.repeatRefusal(g.known, secondTryAfter)
	case g.known.Refused == mark && !g.owesSecondTry() && g.known.isResting(now):
		return g.repeatRefusal(g.known, g.known.rest())
	}
	return g.checkOtherProtocol(now)
}

// TryNow precedes the command that retries a login, in the hint of a refusal.
const TryNow = ", or try now: "

const nextAttempt = "; next attempt after "

func (r loginRecord) rest() time.Duration { return refusedRest << min(max(r.Count-1, 0), maxDoublings) }

// isFinal reports whether the account is only for the other protocol. This one is not tried again unasked.
func (r loginRecord) isFinal() bool { return r.IsAlone && r.Worked != shortenMark(r.Refused) }

func (r loginRecord) isResting(now time.Time) bool {
	return r.Refused != "" && (r.isFinal() || isWithin(r.At, r.rest(), now))
}

func (g *loginGate) repeatRefusal(r loginRecord, rest time.Duration) error {
	why := tidy(r.Why)
	if !r.isFinal() {
		why += nextAttempt + r.At.Add(rest).Local().Format(time.TimeOnly)
	}
	return &reason{
		Trouble: bmcstate.WrongPassword,
		Why:     why,
		Hint:    tidy(r.Hint) + TryNow + advice.Command("power status", g.c.host.Name).WithFlag("retry-login").String(),
	}
}

var otherProtocol = map[string]string{"ipmi": "redfish", "redfish": "ipmi"}

// findOtherRefusal returns the other protocol's record if that speaks against the current password. A BMC
// counts the failed logins of both.
func (g *loginGate) findOtherRefusal() (_ loginRecord, isFound bool) {
	if g.account == "" || !g.c.auto() {
		return loginRecord{}, false
	}
	other := g.c.loadLogins(otherProtocol[g.protocol])
	return other, other.Account == g.account && !other.IsAlone
}

func (g *loginGate) checkOtherProtocol(now time.Time) error {
	if other, isFound := g.findOtherRefusal(); isFound && other.isResting(now) {
		g.c.secrets.refused(*g.c.cred)
		return g.repeatRefusal(other, other.rest())
	}
	return nil
}

func (g *loginGate) owesSecondTry() bool { return g.known.Refused == g.mark && g.known.Count == 0 }

// trySecondTime runs attempt, which logs in. It does so again if a login that has worked is refused for the first time.
func (g *loginGate) trySecondTime(ctx context.Context, attempt func() error) error {
	err := attempt()
	if troubleOf(err) != bmcstate.WrongPassword || g.mark == "" || !g.owesSecondTry() {
		return err
	}
	if retry.Sleep(ctx, secondTryAfter) != nil { // the next call makes it
		return err
	}
	return attempt()
}

// noteSuccess records a login that has worked. method is "" if it says nothing new.
func (g *loginGate) noteSuccess(method string) {
	g.full = nil
	g.save(loginRecord{Method: cmp.Or(method, g.known.Method), Worked: shortenMark(g.mark)})

	if other, isFound := g.findOtherRefusal(); isFound { // the password is right after all
		_ = records.Save(g.c.loginFile(otherProtocol[g.protocol]), loginRecord{Method: other.Method, Worked: other.Worked}) // otherwise it rests on
	}

	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	g.c.lastLogin = login{protocol: g.protocol, account: g.account, at: time.Now()}
}

// hasOtherJustAccepted reports whether the other protocol has taken the current account a moment ago.
func (g *loginGate) hasOtherJustAccepted(now time.Time) bool {
	g.c.mu.Lock()
	defer g.c.mu.Unlock()
	last := g.c.lastLogin
	return last.protocol == otherProtocol[g.protocol] && last.account == g.account && isWithin(last.at, loginProves, now)
}

// noteFailure records a login that has failed, and returns err.
func (g *loginGate) noteFailure(err error, now time.Time) error {
	r, isExplained := errors.AsType[*reason](err)
	switch {
	case !isExplained:
	case r.Trouble == bmcstate.SessionsFull:
		g.c.endRetry()
		g.full = r
		g.fullAt = now
	case r.Trouble == bmcstate.WrongPassword:
		g.c.endRetry()
		wasAlone := g.known.IsAlone && g.known.Refused == g.mark
		count := g.countRefusals() + 1
		if mayBeStray := g.known.Worked == shortenMark(g.mark) && g.known.Refused != g.mark; mayBeStray {
			count = 0
		}
		g.save(loginRecord{
			Worked:  g.known.Worked,
			Method:  g.known.Method,
			Refused: g.mark,
			Account: g.account,
			Count:   count,
			IsAlone: wasAlone || g.hasOtherJustAccepted(now),
			At:      now,
			Why:     masking.Mask(r.Why),
			Hint:    r.Hint,
		})
	}
	return err
}

// countRefusals returns how often the current login has been refused in a row.
func (g *loginGate) countRefusals() int {
	if g.known.Refused != g.mark {
		return 0
	}
	return g.known.Count
}

func (g *loginGate) save(now loginRecord) {
	if now == g.known {
		return
	}
	g.known = now
	if file := g.file(); file != "" {
		g.unsaved = records.Save(file, now) != nil
	}
}

// chooseMethod returns the one way to send the password, or "" at the first contact. Some BMCs answer
// any request for a session as if the password were wrong, so only then are both tried. Later, every
// third attempt takes the other way, unless sessions are known to work.
func (g *loginGate) chooseMethod() string {
	takesOther := g.countRefusals()%3 == 2
	switch {
	case g.known == loginRecord{}:
		return ""
	case g.known.Method == byBasic && !takesOther, g.known.Method == "" && takesOther:
		return byBasic
	}
	return bySession
}

// retryWish lifts the wait after a refusal.
type retryWish struct {
	until   time.Time
	isAsked bool // by a person
}

// RetryLogin allows logins again, until the BMC refuses one over either protocol.
func (c *Controller) RetryLogin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retry = retryWish{until: time.Now().Add(retryLasts), isAsked: true}
}

func (c *Controller) wantsRetry(of loginRecord) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Now().Before(c.retry.until) && (c.retry.isAsked || !of.isFinal())
}

func (c *Controller) endRetry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.retry = retryWish{}
}

// hurryPartsIfRefused lets a refresh find out whether the password for Redfish has been corrected.
func (c *Controller) hurryPartsIfRefused() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.condition != nil && c.condition.Gap == bmcstate.GapLogin {
		c.partsDue = time.Now()
	}
}
