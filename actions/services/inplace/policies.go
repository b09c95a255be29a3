package inplace

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

var workerName = lazyregexp.New(`^((.+[-_])?worker|sidekiq|celery|horizon|queue|scheduler|cron)s?([-_]?\d+)?$`)

// IsWorkerName reports whether a part with the web part's image counts as a worker, even without that role.
func IsWorkerName(part string) bool { return workerName.MatchString(part) }

// policyIn returns the restart policy that a part's definition names, or "".
func policyIn(service compose.Object) string {
	if service == nil {
		return ""
	}
	condition := maps.Clone(maps.Clone(service).Child("deploy")).Child("restart_policy").Text("condition")
	return cmp.Or(map[string]string{"any": "always", "none": docker.NoRestart}[condition], condition, service.Text("restart"))
}

// restorePolicies is for the containers that Compose has only started again.
func (l launch) restorePolicies(ctx context.Context, doc compose.Document) error {
	now, err := l.read(ctx)
	for _, c := range now.members {
		if service := doc.Services[c.Service]; service != nil && services.IsActive(c) {
			err = errors.Join(err, services.SetPolicy(ctx, l.engine, fleet.Target{ID: c.ID}, policyIn(service)))
		}
	}
	return err
}

// setDefaultPolicies comes after the watch, so that a part which crashes or ends before that stays down, as its file says.
func (f *finisher) setDefaultPolicies(ctx context.Context, live string) error {
	now, release, err := f.store.loadRelease(ctx, live)
	if err != nil {
		return err
	}
	for _, c := range now.members {
		isUnset := policyIn(release.doc.Services[c.Service]) == ""
		if isUnset && release.Layout.Member(c.Service).Name != "" && services.IsActive(c) {
			err = errors.Join(err, services.SetPolicy(ctx, f.engine, fleet.Target{ID: c.ID}, f.choosePolicy(release, c.Service)))
		}
	}
	return err
}

// getsDefaultPolicy is true of the web part and the workers. Any other part may be a task, which a policy would repeat for ever.
func (srv server) getsDefaultPolicy(m record.Member, hasWebImage bool) bool {
	role, hasRole := srv.service.Role(m.Name)
	switch {
	case m.Name == srv.service.Compose.Service:
		return true
	case m.Job:
		return false
	case hasRole:
		return role.Kind.Lasts()
	}
	return hasWebImage && IsWorkerName(m.Name)
}

// choosePolicy returns that of a part of a stored release, or "" to leave it alone. The default is not written into the
// Compose file, since Compose would then replace the container.
func (srv server) choosePolicy(release *storedRelease, part string) string {
	m := release.Layout.Member(part)
	hasWebImage := imageIDOf(m) == imageIDOf(release.Layout.Member(srv.service.Compose.Service))
	if named := policyIn(release.doc.Services[part]); named != "" || !srv.getsDefaultPolicy(m, hasWebImage) {
		return named
	}
	return deploy.DefaultPolicy
}

// imageIDOf returns the end of a pinned name. Parts with one build have that in common, but each has its own name.
func imageIDOf(m record.Member) string { return m.Image[strings.LastIndex(m.Image, "-")+1:] }

// notePolicies names the parts that a reboot leaves stopped.
func (p *planner) notePolicies(d *definition, live *record.Layout) {
	var stayDown []string
	for _, m := range p.plan.Layout.Members {
		isJob := m.Job || live.Member(m.Name).Job
		hasWebImage := slices.Contains(d.part(m.Name).Twins, p.service.Compose.Service)
		if policyIn(d.Document.Services[m.Name]) == "" && !isJob && !p.getsDefaultPolicy(m, hasWebImage) {
			stayDown = append(stayDown, m.Name)
		}
	}
	if stayDown != nil {
		p.Add("compose/no-restart", actions.Note, p.service.Name, "a reboot leaves %s stopped; add restart: unless-stopped in the Compose file", human.Few(stayDown, 6))
	}
}
