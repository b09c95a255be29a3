package inplace

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/base/evidence"
	"ringside/backends/base/network"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
	"ringside/backends/traffic"
)

// launcher is what all launches of a run share.
type launcher struct {
	*server
	plan    *params
	store   *store
	journal journal
	visitor *siteVisitor
}

// launch brings one stored release up, on the port of a colour.
type launch struct {
	launcher
	release  string
	colour   fleet.Colour
	withJobs bool   // an earlier release's jobs must not run on newer data
	jobID    string // for its run of Compose; "" for a new one
}

// renderForCompose returns the file that Compose gets. It replaces a container if anything in there has changed.
func (srv server) renderForCompose(release *storedRelease, colour fleet.Colour, h record.History, defaultPort int) compose.Document {
	doc := release.doc.Clone()
	srv.followUpgrades(h, &doc)
	for name, service := range doc.Services {
		m := release.Layout.Member(name)
		if m.Name == "" {
			delete(doc.Services, name)
			continue
		}

		service["image"] = m.Image
		service.SetLabel(labelPart, identityOf(m))
		for _, target := range slices.Sorted(maps.Keys(m.Volumes)) {
			doc.Mount(name, m.Volumes[target], target)
		}
		maps.DeleteFunc(service.Child("depends_on"), func(other string, _ any) bool { return release.Layout.Member(other).Name == "" })

		fillsVolume := slices.ContainsFunc(doc.Storage(name), func(s docker.Storage) bool { return slices.Contains(release.Layout.Emptied, s.Volume) })
		if m.Job {
			service.SetLabel(fleet.LabelRoleKind, string(fleet.Job))
		}
		if m.Job || fillsVolume {
			service.SetLabel(labelAttempt, attemptOf(h.Change, release.Run))
		}
	}

	web := doc.Services[srv.service.Compose.Service]
	web.SetLabel(fleet.LabelService, srv.service.Name)
	web.SetLabel(fleet.LabelColour, string(colour))
	web.SetLabel(fleet.LabelRun, release.Run)
	web.SetLabel(fleet.LabelImage, release.Image)
	web.SetLabel(fleet.LabelDigest, release.Digest)
	web.SetLabel(fleet.LabelBy, release.By)
	deployed.Recorded(release.Release).Label(web.SetLabel)
	web.SetLabel(docker.LabelRecord, services.Carried(record.History{Releases: h.Releases, Upgrades: h.Upgrades}, srv.service, release.Run))
	if release.Contract {
		web.SetLabel(fleet.LabelMigration, fleet.MigrationContract)
	}
	if ports := srv.service.Ports.On(srv.service.Engines[0]); ports.Blue != 0 {
		web.Publish(ports.IP, ports.Port(colour), cmp.Or(release.Layout.Port, srv.service.Ports.Container, defaultPort))
		web.SetLabel(LabelIdlePort, fmt.Sprint(ports.Port(colour.Other())))
	}
	return doc
}

// LabelIdlePort is on the web container. It names the port that the next release needs.
const LabelIdlePort = "ringside.idle-port"

const labelAttempt = sharing.LabelAttempt

func attemptOf(c record.Change, release string) string { return fmt.Sprint(release, "-", c.Attempt) }

// start starts all but the parts that let users in.
func (l launch) start(ctx context.Context, pr actions.Progress) error {
	now, release, err := l.store.loadRelease(ctx, l.release)
	if err != nil {
		return err
	}
	if now.Change.Private && l.isExposed(ctx, release) {
		if network.HasBroken(ctx) { // a proxy that was not read counts as leading there
			return errors.New("cannot read where the proxy sends users")
		}
		if err := l.journal.admitUsers(ctx, ""); err != nil {
			return err
		}
	}
	return l.composeUp(ctx, pr, func(m record.Member) bool { return !m.Late })
}

// isExposed reports whether users may reach the release as soon as it starts.
func (l launch) isExposed(ctx context.Context, release *storedRelease) bool {
	leadsThere := func(v *traffic.View) bool { return v == nil || !v.Only(l.colour.Other()) }
	isOpen := func(m record.Member) bool { return m.Public && !m.Late }
	return slices.ContainsFunc(release.Layout.Members, isOpen) || slices.ContainsFunc(livestate.ReadRoutes(ctx, l.world.Proxies(l.service.Name)), leadsThere)
}

// composeUp runs Compose for some members. It is detached, so a lost connection does not stop it halfway.
func (l launch) composeUp(ctx context.Context, pr actions.Progress, chosen func(record.Member) bool) error {
	now, release, err := l.store.loadRelease(ctx, l.release)
	if err == nil && now.Change.Job != "" {
		if _, err = l.awaitJob(ctx, now.Change.Job); err == nil {
			now, err = l.read(ctx)
		}
	}
	if err != nil {
		return err
	}

	var names []string
	for _, m := range release.Layout.Members {
		skipsJob := m.Job && !l.withJobs
		if m.Job && l.withJobs && chosen(m) {
			var failure error
			if skipsJob, failure = l.hasRun(ctx, now, m); failure != nil {
				return failure
			}
		}

		switch {
		case !chosen(m), skipsJob, now.keepsRunning(m):
			continue
		case m.Frozen:
			for _, c := range now.containersOf(m.Name) {
				err = errors.Join(err, l.engine.Start(ctx, c.ID))
			}
		default:
			names = append(names, m.Name)
		}
	}
	if names == nil || err != nil {
		return err
	}

	doc := l.renderForCompose(release, l.colour, now.History, l.plan.Layout.Port)
	if err := l.removeNamesakes(ctx, pr, now, doc); err != nil {
		return err
	}
	err = l.runCompose(ctx, pr, doc, names)
	if err == nil {
		return l.restorePolicies(ctx, doc)
	}

	err = fmt.Errorf("%w%s", err, l.describeFailedPart(ctx, names))
	if mayStillRun := network.WasLost(ctx) || errors.Is(err, errMayStillRun); mayStillRun || l.withJobs {
		return err
	}
	return l.startWithoutCompose(ctx, pr, release, names, err)
}

// hasRun reports whether a job has started since the site was closed. It must not start again, so its
// failure is an error.
func (l launch) hasRun(ctx context.Context, now state, m record.Member) (bool, error) {
	c := cmp.Or(now.containersOf(m.Name)...)
	if c == nil || c.Labels[labelAttempt] != attemptOf(now.Change, l.release) {
		return false, nil
	}

	c, err := l.engine.Get(ctx, c.ID)
	switch {
	case err != nil:
		return false, err
	case c.State == docker.Exited && c.ExitCode != 0:
		return true, fmt.Errorf("%s exited with code %d%s", m.Name, c.ExitCode, services.LastWords(ctx, l.engine, c.ID))
	}
	return c.State == docker.Exited, nil
}

// removeNamesakes frees a container_name that a part had under its earlier name.
func (l launch) removeNamesakes(ctx context.Context, pr actions.Progress, now state, doc compose.Document) (err error) {
	for name, service := range doc.Services {
		for _, c := range now.members {
			if c.Name == service.Text("container_name") && c.Service != name {
				err = errors.Join(err, carryover.Remove(ctx, pr, l.engine, c.ID, false, false))
			}
		}
	}
	return err
}

func (l launch) runCompose(ctx context.Context, pr actions.Progress, doc compose.Document, names []string) error {
	// Never --yes, which empties a volume whose definition has changed.
	script, err := l.uploadDocument(ctx, doc, l.plan.Directory, append([]string{"up", "--detach", "--no-deps", "--no-build", "--pull", "never", "--"}, names...)...)
	if err != nil {
		return err
	}

	job := ssh.Job{Host: l.shell, ID: cmp.Or(l.jobID, actions.NewID(time.Now()))}
	if err := l.journal.amend(ctx, func(c *record.Change) { c.Job = job.ID }); err != nil {
		return err
	}
	if err := job.Start(ctx, script, nil); err != nil {
		return err
	}
	ended, err := l.awaitJob(ctx, job.ID)
	if err != nil {
		return err
	}

	lines := strings.Split(strings.TrimSpace(redact.Text(sanitize.Lines(string(ended.Output)))), "\n")
	if ended.Phase != ssh.Exited || ended.Code != 0 {
		evidence.Keep(ctx, evidence.Output{Source: "docker compose up", Lines: lines})
		return fmt.Errorf("docker compose up failed: %s", strings.TrimSpace(lines[len(lines)-1]))
	}
	pr.Detail("started %s", strings.Join(names, ", "))
	return l.journal.amend(ctx, func(c *record.Change) { c.Job = "" })
}

// describeFailedPart keeps the end of its log, since going back replaces the container.
func (l launch) describeFailedPart(ctx context.Context, names []string) string {
	now, _ := l.read(ctx) // Compose's own error remains
	for _, name := range names {
		for _, c := range now.containersOf(name) {
			c, err := l.engine.Get(ctx, c.ID)
			if err == nil && (c.ExitCode != 0 || c.Health == docker.Unhealthy) {
				return services.LastWords(ctx, l.engine, c.ID)
			}
		}
	}
	return ""
}

// open lets users in.
func (l launch) open(ctx context.Context, pr actions.Progress) error {
	if opensByCompose := l.service.OwnProxy.Part != "" && len(l.service.Traffic) == 0; opensByCompose {
		l.jobID = actions.NewID(time.Now())
	}

	_, release, err := l.store.loadRelease(ctx, l.release)
	if err == nil {
		err = l.journal.admitUsers(ctx, l.jobID)
	}
	if err != nil {
		return err
	}

	// The parts behind routes start last, since users reach them at once. The site stays closed until they answer.
	isLate := func(m record.Member) bool { return m.Late }
	if routes := l.requiredRoutes(ctx); routes != nil {
		if err := l.composeUp(ctx, pr, isLate); err != nil {
			return err
		}
		if err := l.awaitRoutes(ctx, routes); err != nil {
			return err
		}
		return l.switchProxies(ctx, l.colour, release.Layout.Routes)
	}

	err = l.switchProxies(ctx, l.colour, release.Layout.Routes)
	if err == nil {
		err = l.composeUp(ctx, pr, isLate)
	}
	if err == nil && l.service.OwnProxy.Part != "" {
		err = l.awaitAnswer(ctx, l.visitor.askOwnProxy)
	}
	return err
}

func (srv server) switchProxies(ctx context.Context, to fleet.Colour, routes []fleet.FurtherRoute) (err error) {
	for _, proxy := range srv.world.Proxies(srv.service.Name) {
		err = errors.Join(err, proxy.Switch(ctx, to.Other(), to))
		if proxy.OwnsFile() {
			err = errors.Join(err, proxy.SetRoutes(ctx, routes))
		}
	}
	return err
}
