package swap

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/actions/services/lock"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/dump"
	"ringside/backends/docker/sharing"
)

// variableChanges is what a return to the old colour does to the variables of the web container.
type variableChanges struct {
	names        []string
	lockedOutOf  []string // the databases whose present password only the live colour has
	loginsUnread error
}

// readLocksAndVariables checks the locks. A way back reads the variables beside it, so that they cost no round trip.
func (p Params) readLocksAndVariables(ctx context.Context, env *actions.Env, w services.World, t *services.Findings, st services.Present) (takeover []string) {
	var changes variableChanges
	var reading safe.Group
	if p.Back || newer(st) == st.Live {
		reading.Go("compare the variables of "+st.Name, func() { changes = findReturningVariables(ctx, w, st) })
	}
	takeover = lock.Lock{World: w, Service: st.Service.Service, Back: p.Back, Rival: p.Rival}.Check(ctx, t, env)
	reading.Wait()

	if changes.names != nil {
		t.Lead("differs/variables-changed", st.Name, "these variables are rolled back too: %s", sanitize.Line(human.Few(changes.names, 12)))
	}
	if changes.loginsUnread != nil { // a warning would hold up the way back
		t.Lead("differs/variables-changed", st.Name, "not checked: whether it has an old password for its database: %s", sanitize.Line(changes.loginsUnread.Error()))
	}
	for _, database := range changes.lockedOutOf {
		t.Add("data/password", actions.Warn, st.Name, "%s has an old password for %s, which may be rejected; deploy the old version with the current variables instead", p.Will.Name(), database)
	}
	return takeover
}

// findReturningVariables compares the variables of the Compose file in the colours' web containers.
func findReturningVariables(ctx context.Context, w services.World, st services.Present) variableChanges {
	for _, live := range st.Colour(st.Live).Engines {
		old, _ := st.Colour(st.Live.Other()).On(live.Engine)
		e, isConfigured := w.Engine(live.Engine)
		if isConfigured && live.Container != nil && old.Container != nil {
			return compareVariables(ctx, e, cmp.Or(st.Compose.Project, st.History.ComposeProject()), live, old)
		}
	}
	return variableChanges{}
}

func compareVariables(ctx context.Context, e *docker.Engine, project string, sides ...deployed.EngineColour) (changes variableChanges) {
	ctx, cancel := context.WithTimeout(ctx, returnLimit)
	defer cancel()

	specs, errs := make([]docker.Spec, len(sides)), make([]error, len(sides))
	safe.Each("read variables", sides, safe.AllAtOnce, func(i int, side deployed.EngineColour) {
		specs[i].Config.Env, errs[i] = e.VariablesOf(ctx, side.Container.ID)
		specs[i].Config.Env = slices.DeleteFunc(specs[i].Config.Env, func(variable string) bool { return isOfImage(variable, side.Record) })
	})
	if errors.Join(errs...) != nil {
		return changes
	}

	var v record.Variables
	v.Compare(specs[0], "", specs[1])
	changes.names = slices.Sorted(slices.Values(slices.Concat(v.Changed, v.Added, v.Removed)))
	if v.Changed != nil && project != "" {
		changes.lockedOutOf, changes.loginsUnread = findLockouts(ctx, e, project, specs[0].Config.Env, specs[1].Config.Env)
	}
	return changes
}

// findLockouts names the databases of a project whose password is in the live variables, but not in the old ones.
func findLockouts(ctx context.Context, e *docker.Engine, project string, live, old []string) (databases []string, unread error) {
	parts, unread := services.Project(ctx, e, project)
	for _, c := range parts {
		kind := sharing.ServerIn(c)
		if !dump.Knows(kind) || !c.IsProjectMember() {
			continue
		}

		variables, err := e.VariablesOf(ctx, c.ID)
		files := data.SmallFiles{Engine: e, Container: c.ID}
		login := dump.ReadLogin(kind, variables, func(file string) string { return files.Read(ctx, file) })
		unread = cmp.Or(unread, err, files.Err)
		if login.HasPasswordIn(live) && !login.HasPasswordIn(old) {
			databases = append(databases, c.Service)
		}
	}
	return databases, unread
}

// isOfImage reports whether a variable is none of those that a release was recorded with.
func isOfImage(variable string, release *record.Release) bool {
	name, _, _ := strings.Cut(variable, "=")
	setsIt := func(p record.Part) bool {
		sealed, _ := p.Sealed()
		return slices.ContainsFunc(sealed.Config.Env, func(own string) bool { return strings.HasPrefix(own, name+"=") })
	}
	return release != nil && !slices.ContainsFunc(release.Parts, setsIt)
}
