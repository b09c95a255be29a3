package deploy

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/lock"
	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// The reasons to deploy the live release again that both strategies have. Each function returns one that can
// follow "because", or "" for none. What cannot be read is a reason.

// AlreadyLive returns the ErrNothingToDo of a deploy. unapplied has what no deploy would do.
func AlreadyLive(s fleet.Service, live deployed.Release, unapplied []string) error {
	limits := ""
	for _, text := range unapplied {
		limits += "\n" + text + "."
	}
	return advice.Errorf("%w: %s %s is already live and healthy, with the same images and settings. To restart it, run: %s; to deploy it again, run: %s%s",
		actions.ErrNothingToDo, s.Name, live.Name(), advice.Command("containers restart", s.Name), deployed.CatchUp(s), limits)
}

// FirstReason calls each function until one has a reason.
func FirstReason(ctx context.Context, finders ...func(context.Context) string) string {
	for _, find := range finders {
		if reason := find(ctx); reason != "" {
			return sanitize.Line(reason)
		}
	}
	return ""
}

// FindDoubt goes by the record, the proxies and the plan's findings so far.
func FindDoubt(st services.Present, h record.History, findings services.Findings) string {
	stops := func(f actions.Finding) bool {
		isUnchecked := f.Unchecked || f.ID() == "image/unchecked"
		return f.Level == actions.Block || (f.Level == actions.Warn && isUnchecked)
	}
	switch {
	case slices.ContainsFunc(findings, stops):
		return "a check has failed, or could not be made"
	case !h.IsGood(st.Colour(st.Live).Record()):
		return "it has not passed its watch"
	case h.HalfRestoredBy() != "":
		return "a restore of its data is unfinished"
	case st.Silent != nil, st.Deaf != nil, st.Behind != nil:
		return "a proxy or an engine is unreachable, or has missed a switch"
	}
	_, why := st.Ready(st.Live)
	return why
}

// FindUnhealthy finds a container that does not run, or has not passed its health check.
func FindUnhealthy(containers []*docker.Container) string {
	for _, c := range containers {
		if trouble := (deployed.Role{Container: c}).Trouble(); trouble != "" {
			return c.Name + " " + trouble
		}
		if c.Health == docker.Starting {
			return c.Name + " has not passed its health check yet"
		}
	}
	return ""
}

// FindOtherRun comes last, since another run may have changed the live release while the rest was read.
func FindOtherRun(ctx context.Context, env *actions.Env, w services.World, s fleet.Service, liveRun string) string {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	holder, err := lock.FindHolder(ctx, env, w, s) // a dead run's lock is no reason
	if err != nil {
		return "the service's lock cannot be read"
	}
	if holder != "" {
		return "another run has locked the service"
	}

	now := services.Look(traffic.WithoutCounts(ctx), w, s)
	for _, at := range now.Colour(now.Live).Engines {
		if at.Err != nil { // so neither can its lock
			return at.Engine + " cannot be read"
		}
	}
	if live, _ := now.Colour(now.Live).Release(); now.Live == "" || live.Run != liveRun {
		return "another run has changed the live release"
	}
	return ""
}

// FindProxyWork finds a proxy whose files, servers or certificates a deploy would change.
func FindProxyWork(ctx context.Context, w services.World, st deployed.Service, setups ProxySetups) string {
	if len(setups) > 0 {
		return "the files of " + setups[0].Proxy + " change"
	}

	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()
	for i, proxy := range w.Proxies(st.Name) {
		spec := proxy.Spec()
		view := st.Proxies[i].View
		if view == nil {
			return spec.Name + " does not answer"
		}

		side := view.Side(st.Live)
		isGone := func(server string) bool { return !slices.Contains(spec.Names(st.Live), server) }
		if side.Lacks != nil || slices.ContainsFunc(side.Listed, isGone) {
			return "the servers of " + spec.Name + " change"
		}
		if !proxy.OwnsFile() {
			continue
		}
		if !hasRoutes(ctx, proxy, st.Service) {
			return "the files of " + spec.Name + " change"
		}
		if host := findUncertified(ctx, proxy, st.Service); host != "" {
			return host + " has no certificate"
		}
	}
	return ""
}

// hasRoutes reports whether a Traefik's files can be read, and have the further routes of a service in place.
func hasRoutes(ctx context.Context, proxy *traffic.Proxy, s fleet.Service) bool {
	dir, err := proxy.ReadDirectory(ctx)
	if err != nil || !s.InPlace {
		return err == nil
	}
	change, err := proxy.Site().ApplyRoutes(dir, s.Routes)
	return err == nil && len(change.Files) == 0
}

// findUncertified returns a name that leads to a Traefik and has no certificate there. Traefik orders one
// again when its files change, as in a swap.
func findUncertified(ctx context.Context, proxy *traffic.Proxy, s fleet.Service) string {
	if !strings.HasPrefix(proxy.Spec().URL, "https:") {
		return ""
	}
	for _, host := range append(s.FurtherHosts(), proxy.Domain()) {
		if got, err := proxy.ShakeHands(ctx, host); err == nil && got.Named {
			continue
		}
		if !traffic.HostLacksDNS(ctx, host) && proxy.FindElsewhere(ctx, host) == "" {
			return host
		}
	}
	return ""
}

// ofTheKernel matches the paths of a host that hold no settings, and that are slow or unsafe to read.
var ofTheKernel = lazyregexp.New(`^/$|^/(proc|sys|dev)(/|$)|^/etc/localtime$`)

// FindMountChange finds a file of the engine's host that was changed after the container that mounts it had
// started. dataDirs has the host's directories for data.
func FindMountChange(ctx context.Context, e *docker.Engine, c *docker.Container, dataDirs []string) string {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()

	for _, m := range c.Storage {
		if m.OnHost == "" || ofTheKernel.MatchString(m.OnHost) || isWithinAny(m.OnHost, dataDirs) {
			continue
		}
		if err := checkUnmodified(ctx, e, c.ID, m); errors.Is(err, errModified) {
			return m.OnHost + " has changed"
		} else if err != nil {
			return m.OnHost + " may have changed: " + fleet.Reason(err)
		}
	}
	return ""
}

func isWithinAny(name string, dirs []string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool {
		dir, _ = filepath.Abs(dir)
		return strings.HasPrefix(name+"/", dir+"/")
	})
}

var errModified = errors.New("modified")

// maxMountBytes is how much of a mounted directory is read.
const maxMountBytes = 32 << 20

// checkUnmodified compares times of the engine's own clock.
func checkUnmodified(ctx context.Context, e *docker.Engine, id string, m docker.Storage) error {
	c, err := e.Get(ctx, id)
	if err != nil {
		return err
	}
	mode, modified, err := e.Stat(ctx, id, m.Path)

	// On this machine, a directory that may be written to is often the checkout itself.
	holdsData := mode.IsDir() && m.Written && services.Remote(e) && !data.IsSetting(m.Path)
	switch {
	case err != nil:
		return err
	case holdsData, mode&(fs.ModeSocket|fs.ModeDevice|fs.ModeNamedPipe) != 0:
		return nil
	case mode&fs.ModeSymlink != 0:
		return errors.New("it is mounted at a link")
	case modified.After(c.Started):
		return errModified
	case !mode.IsDir():
		return nil
	}

	var size int64
	return e.Download(ctx, id, m.Path, func(file *tar.Header, _ io.Reader) error {
		size += file.Size
		switch {
		case file.ModTime.After(c.Started):
			return errModified
		case size > maxMountBytes:
			return fmt.Errorf("it is larger than %d MiB", maxMountBytes>>20)
		}
		return nil
	})
}
