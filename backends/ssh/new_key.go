package ssh

import (
	"context"
	"os"
	"slices"

	"ringside/backends/fleet"
)

// withholdKey returns the options that keep ssh from recording the key of a host that awaits a new one.
// ssh writes only to the first of its files, and still checks the others.
func (l *link) withholdKey() []string {
	s, awaits := l.settings, l.pool.AwaitsNewKey
	if awaits == nil || !s.AcceptsNewKeys {
		return nil
	}
	isAwaiting := func(h *Host) bool {
		return h.spec.SSH.Address == l.to.Address && h.spec.SSH.Port == l.to.Port && awaits(h.spec.Name)
	}
	if !slices.ContainsFunc(l.pool.all, isAwaiting) {
		return nil
	}

	files := os.DevNull
	for _, file := range s.KnownHosts {
		files += " " + fleet.QuoteSSHPath(file)
	}
	return []string{"-o", "UserKnownHostsFile=" + files}
}

// RecordKey reads the marker through a fresh login, at which ssh records an unknown key if its settings allow that.
func (h *Host) RecordKey(ctx context.Context) error {
	if err := h.Verify(ctx, 0); err != nil {
		return err
	}
	_, err := h.Marker(ctx)
	return err
}
