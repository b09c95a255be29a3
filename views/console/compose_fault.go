package console

import (
	"context"
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"time"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// composeFault says what is wrong with a service's Compose file, or is empty. It is only for the
// header: a plan that needs the file reads it itself, and other plans must not warn of it.
type composeFault string

// composeWatch reads the services' Compose files when they change.
type composeWatch struct {
	fleet  *fleet.Fleet
	stamp  livestate.Stamp
	readAt time.Time
	fault  composeFault
}

// retryCompose is how often a broken project is read anyway, since an included file has no stamp.
const retryCompose = 5 * time.Second

// update reports whether the fault has changed.
func (w *composeWatch) update(ctx context.Context, f *fleet.Fleet) bool {
	var services []fleet.Target
	for _, s := range f.Services {
		services = append(services, s.Target())
	}

	stamp := livestate.StampInputs(f, services)
	isRetryDue := w.fault != "" && time.Since(w.readAt) > retryCompose
	if f == w.fleet && w.stamp.Changes(stamp) == "" && !isRetryDue {
		return false
	}

	before := w.fault
	w.fleet = f
	w.stamp = stamp
	w.fault = findComposeFault(ctx, f.Services)
	w.readAt = time.Now()
	return w.fault != before
}

func findComposeFault(ctx context.Context, services []fleet.Service) composeFault {
	ctx, cancel := context.WithTimeout(ctx, reloadTime)
	defer cancel()

	for _, s := range services {
		if s.Compose.File == "" {
			continue
		}
		_, err := compose.ReadOutlineOf(ctx, s.Compose, compose.StandIns(s.Name, "latest"))
		if err == nil || ctx.Err() != nil || isOnlyLackingHere(err) {
			continue
		}

		line, _, _ := strings.Cut(err.Error(), "\n")
		if dir := filepath.Dir(fleet.SplitFiles(s.Compose.File)[0]); filepath.IsAbs(dir) {
			line = strings.TrimPrefix(line, dir+string(filepath.Separator))
		}
		return composeFault(sanitize.Line(s.Name + ": " + line))
	}
	return ""
}

// isOnlyLackingHere is true of what someone meets who watches a service without its checkout or secrets.
func isOnlyLackingHere(err error) bool {
	isForbidden := strings.Contains(err.Error(), fs.ErrPermission.Error()) // the errors of .env files are only text
	return isForbidden || errors.Is(err, fs.ErrNotExist) || errors.Is(err, compose.ErrUnset)
}
