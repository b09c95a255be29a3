package ssh

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringside/backends/base/sanitize"
)

// endedCredential is the error of a login that needs something that has ended.
type endedCredential string

func (e endedCredential) Error() string { return string(e) }

const (
	errAgentGone          endedCredential = "the SSH agent is gone, and logins need it; resume the run from a session that has one"
	errCertificateExpired endedCredential = "your SSH certificate has expired, and logins need it; renew it, then resume the run"
	errMasterGone         endedCredential = "your SSH ControlMaster has ended, and logins need it; log in with ssh again, then resume the run"
)

var (
	errNoAgent       = &reason{Trouble: Denied, Why: "login refused: the SSH agent is gone", Hint: "start again from a session that has one; ssh-add -l shows its keys", Err: errAgentGone}
	errNoCertificate = &reason{Trouble: Denied, Why: "login refused: your SSH certificate has expired", Hint: "renew it", Err: errCertificateExpired}
	errNoMaster      = &reason{Trouble: Denied, Why: "login refused: your ControlMaster has ended", Hint: "open it again: ssh HOST", Err: errMasterGone}
)

// EndedCredential returns an error for a run if err comes from the end of an agent, a certificate or
// the user's ControlMaster, and otherwise nil. Waiting does not help then.
func EndedCredential(err error) error {
	if ended, ok := errors.AsType[endedCredential](err); ok {
		return ended
	}
	return nil
}

// noteCredentials records what a login has used. c is nil if each call starts ssh.
func (l *link) noteCredentials(c *conn, keys *keyring) {
	usedAgent, end := keys.agent.hasSigned(), keys.usedEnd
	if c == nil || c.isMaster { // ssh does not say which key it has used
		usedAgent = l.pool.agentHasKeys(l.settings.agent())
		end = keys.lastEnd
	}

	l.hasLoggedIn.Store(true)
	l.needsUsersMaster.Store(false)
	l.needsAgent.Store(usedAgent)
	l.certificateEnd.Store(nil)
	if end.After(time.Now()) {
		l.certificateEnd.Store(&end)
	}
}

// explainDenial names the credential whose end explains a refused login, or else returns err.
func (l *link) explainDenial(err error, keys *keyring) error {
	socket := l.settings.agent()
	hasExpired := !keys.lastEnd.IsZero() && keys.lastEnd.Before(time.Now())
	workedWithout := l.hasLoggedIn.Load() && l.certificateEnd.Load() == nil

	switch {
	case l.hasLostUsersMaster():
		return errNoMaster
	case l.pool.agentsInUse()[socket] && !l.pool.agentHasKeys(socket):
		return errNoAgent
	case hasExpired && !workedWithout:
		return errNoCertificate
	}
	return err
}

func (l *link) hasLostUsersMaster() bool {
	return l.needsUsersMaster.Load() && !l.settings.hasUsersMaster()
}

// describeCredentials returns a text that changes when the user loads a key, renews a certificate or
// opens a ControlMaster.
func (l *link) describeCredentials() string {
	ctx, cancel := context.WithCancel(l.pool.ctx)
	defer cancel()

	var keys []string
	for _, signer := range l.pool.readKeyring(ctx, l.settings).signers {
		keys = append(keys, string(signer.PublicKey().Marshal()))
	}
	return digest(keys, l.settings.hasUsersMaster(), l.settings.Kerberos && l.pool.hasTicket())
}

// CheckCredentials returns an EndedCredential if an open connection could not be made again, as after a reboot.
func (p *Pool) CheckCredentials(ctx context.Context) error {
	isGone := p.agentsInUse()
	for socket := range isGone {
		isGone[socket] = !p.agentHasKeys(socket)
	}

	for _, l := range p.allLinks() {
		end := l.certificateEnd.Load()
		hasExpired := end != nil && end.Before(time.Now())
		lostAgent := l.needsAgent.Load() && isGone[l.settings.agent()]
		if !hasExpired && !lostAgent && !l.hasLostUsersMaster() {
			continue
		}

		// Another key may work too, or ssh_config may renew the certificate.
		h := p.Reach(l.to)
		err := h.Verify(ctx, 0)
		if l.unshared.Load() { // only a call logs in
			_, err = h.Run(ctx, Script{Name: "login"})
		}
		if ended := EndedCredential(err); ended != nil {
			return ended
		}
	}
	return nil
}

// CertificateEnd returns when the first certificate that a login has used expires, or the zero time.
func (p *Pool) CertificateEnd() (first time.Time) {
	for _, l := range p.allLinks() {
		if end := l.certificateEnd.Load(); end != nil && (first.IsZero() || end.Before(first)) {
			first = *end
		}
	}
	return first
}

// UsersMasters names the hosts that are reached through a ControlMaster of the user's own.
func (p *Pool) UsersMasters() (hosts []string) {
	for _, l := range p.allLinks() {
		if l.needsUsersMaster.Load() {
			hosts = append(hosts, sanitize.Line(l.to.Address))
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}
