package ssh

import (
	"context"
	"crypto/ed25519"
	"errors"
	"net"

	gossh "golang.org/x/crypto/ssh"
	"golang.org/x/crypto/ssh/knownhosts"
)

// Endpoint returns the address and port that ssh_config makes of the host's address, or "".
func (h *Host) Endpoint(ctx context.Context) string {
	s, err := h.pool.config.settings(ctx, *h.spec.SSH)
	if err != nil {
		return ""
	}
	return net.JoinHostPort(s.Host, s.Port)
}

// ForgetKeyCommand returns the command that removes the host's key from known_hosts, or "" if none
// is on record. It does not connect.
func (h *Host) ForgetKeyCommand(ctx context.Context) string {
	s, err := h.pool.config.settings(ctx, *h.spec.SSH)
	if err != nil {
		return ""
	}
	known, err := h.pool.known.get(s.KnownHosts, readKnownHosts)
	if err != nil {
		return ""
	}

	name := net.JoinHostPort(s.Host, s.Port)
	if s.KeyAlias != "" {
		name = net.JoinHostPort(s.KeyAlias, "22")
	}

	nobody, _ := gossh.NewPublicKey(make(ed25519.PublicKey, ed25519.PublicKeySize))
	var mismatch *knownhosts.KeyError
	if !errors.As(known.lookUp(name, &net.TCPAddr{}, nobody), &mismatch) || len(mismatch.Want) == 0 {
		return ""
	}
	return Quote("ssh-keygen", "-R", knownhosts.Normalize(name), "-f", mismatch.Want[0].Filename)
}
