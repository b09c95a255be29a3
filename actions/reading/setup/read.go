// Package setup proposes a configuration from what hosts carry, and later finds what has appeared
// on them or gone. It only reads, and only the hosts that it is given.
package setup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
)

// parallel is how many hosts are read at once.
const parallel = 64

// Reading is what one host has shown.
type Reading struct {
	Host fleet.Host
	survey.Equipment
	Facts    survey.Facts
	Resolved string // the address that ssh_config makes of the host's
	Err      error  // if set, nothing is known of the host

	readFile func(ctx context.Context, path string, limit int) ([]byte, error)
	shell    webserver.Shell
}

// Read reads all hosts of a pool, each within a time limit. f gives their listed units.
func Read(ctx context.Context, f *fleet.Fleet, pool *ssh.Pool, depth survey.Depth, limit time.Duration) []*Reading {
	return ReadHosts(ctx, survey.NewSource(f, pool).Hosts, depth, limit)
}

// ReadHosts is like Read, for some hosts.
func ReadHosts(ctx context.Context, hosts []*survey.Host, depth survey.Depth, limit time.Duration) []*Reading {
	readings := make([]*Reading, len(hosts))
	safe.Each("read a host", hosts, parallel, func(i int, h *survey.Host) {
		r := &Reading{Host: h.Spec(), readFile: h.ReadFile, shell: h.Host}
		readings[i] = r

		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		r.Err = r.read(ctx, h, depth)
	})
	return readings
}

func (r *Reading) read(ctx context.Context, h *survey.Host, depth survey.Depth) error {
	if err := h.Connect(ctx); err != nil {
		return err
	}

	var equipmentErr error
	var wg safe.Group
	wg.Go("read the equipment", func() { r.Equipment, equipmentErr = h.Equipment(ctx, depth) })
	facts, err := h.Facts(ctx, survey.Detail{})
	if wg.Wait(); err != nil {
		return err
	}

	r.Facts, r.Resolved = *facts, h.Resolved(ctx)
	return equipmentErr
}

// addresses returns all names and addresses that are known to mean the host.
func (r *Reading) addresses() []string {
	return append([]string{r.Host.Name, r.Host.SSH.Address, cmp.Or(r.Resolved, r.Host.Name)}, r.Facts.Addresses...)
}

// Failures says which hosts could not be read, with one line for each cause.
func Failures(readings []*Reading) (lines []string) {
	failed := slices.DeleteFunc(slices.Clone(readings), func(r *Reading) bool { return r.Err == nil })
	cause := func(r *Reading) string {
		var known *fleet.Error
		if errors.As(r.Err, &known) {
			return known.Why
		}
		return r.Err.Error()
	}

	for _, alike := range fleet.GroupBy(failed, cause) {
		lines = append(lines, foldNames(alike)+": "+fleet.Reason(alike[0].Err))
	}
	return lines
}

func foldNames(readings []*Reading) string {
	var names []string
	for _, r := range readings {
		names = append(names, r.Host.Name)
	}
	return fleet.Fold(names)
}
