package deploy

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/dump"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// readLogin returns what a container's variables set up.
func readLogin(ctx context.Context, e *docker.Engine, kind, container string) (dump.Login, error) {
	original, err := e.Original(ctx, container)
	if err != nil {
		return dump.Login{}, err
	}

	files := data.SmallFiles{Engine: e, Container: container}
	login := dump.ReadLogin(kind, original.Settings().Config.Env, func(file string) string { return files.Read(ctx, file) })
	return login, files.Err
}

// readLogins returns that of a server's container, and that of its definition.
func readLogins(ctx context.Context, e *docker.Engine, kind string, c *docker.Container, in compose.Container) (has, gets dump.Login, _ error) {
	image, err := e.ImageOf(ctx, c.ImageID)
	if err != nil && !docker.IsNotFound(err) {
		return has, gets, err
	}

	files := data.SmallFiles{Engine: e, Container: c.ID}
	gets = dump.ReadLogin(kind, slices.Concat(image.Env, in.Config.Env), func(file string) string {
		return cmp.Or(data.ReadShipped(in.Spec, file), files.Read(ctx, file))
	})
	has, err = readLogin(ctx, e, kind, c.ID)
	return has, gets, cmp.Or(err, files.Err)
}

// judgeLogin deals with the variables that an image reads only while its volume is empty.
func (ck *replaceCheck) judgeLogin(ctx context.Context, p *replaceParams) error {
	if !ck.server.IsServer() {
		return nil
	}
	has, gets, err := readLogins(ctx, ck.engine, ck.server.Kind, ck.old, ck.defined)

	switch {
	case err != nil:
		return err
	case has.User != gets.User && p.Upgrade != nil:
		ck.Refuse("replace/login", ck.subject(), "its user %s would become %s; keep the user while the version changes", sanitize.Line(has.User), sanitize.Line(gets.User))
	case has.User != gets.User || has.Database != gets.Database:
		ck.Add("replace/login", actions.Warn, ck.subject(), "its variables set a different user or database. The image creates users and databases only in an empty volume, so first create or rename them with SQL")
	case !has.ChangesPassword(gets):
	case p.Upgrade != nil:
		ck.Refuse("replace/login", ck.subject(), "the live release would lose its password; change the version and the password in two separate runs")
	case ck.old.State != docker.Running:
		ck.Add("replace/login", actions.Warn, ck.subject(), "keeps its old password, since it is %s; start it first", ck.old.State)
	default:
		p.Passwords = ck.server.Kind
		ck.Lead("replace/password", ck.subject(), "gets the new password; you cannot roll back to a release with the old password")
		p.LocksOut = has.Password != gets.Password && !ck.hasReleaseWith(ctx, gets)
		if p.LocksOut {
			ck.Add("replace/locks-out", actions.Warn, ck.service.Name, "cannot connect to %s until you deploy again, because it has the old password", ck.old.Service)
		}
	}
	return nil
}

// hasReleaseWith reports whether a running container of a release is known to have a password in its variables.
func (ck *replaceCheck) hasReleaseWith(ctx context.Context, login dump.Login) bool {
	return slices.ContainsFunc(ck.found.On(ck.old.Engine).Releases, func(c *docker.Container) bool {
		original, err := ck.engine.Original(ctx, c.ID)
		return err == nil && services.IsActive(c) && login.HasPasswordIn(original.Settings().Config.Env)
	})
}

// addPasswordStep changes the passwords in the old container, since the new one's health check may need them.
func (p replaceParams) addPasswordStep(plan *actions.Plan, e *docker.Engine, redeploy string) {
	at := slices.IndexFunc(plan.Steps, func(step actions.Step) bool { return step.Key == "stop" })
	if at < 0 {
		return
	}
	stop := plan.Steps[at]
	server := dump.Server{Engine: e, Container: stop.Target.Name, Kind: p.Passwords}

	next := "If the live release still has the old password, run: " + redeploy
	if p.LocksOut {
		next = p.Service + " cannot connect until you run: " + redeploy
		plan.Compare = nil
		plan.WhyUncompared = "its pages are expected to fail until the next deploy"
	}

	const key = "passwords"
	var isSet, isReset bool
	plan.Steps = slices.Insert(plan.Steps, at, actions.Step{
		Key:      key,
		Name:     "set the new password in the database",
		Target:   stop.Target,
		Together: stop.Together,
		Done: func(context.Context) (bool, error) {
			wasSet := func(r actions.StepRecord) bool { return r.Key == key && r.Status == actions.Succeeded && !r.Undoing }
			return isSet || slices.ContainsFunc(plan.Recorded, wasSet), nil
		},
		Do: func(ctx context.Context, pr actions.Progress) error {
			old, fresh, err := p.readBothLogins(ctx, server)
			if err == nil {
				err = server.SetPasswords(ctx, old, fresh)
			}
			isSet = err == nil
			pr.Note(actions.Notes{actions.NoteVerdict: {next}})
			return err
		},
		Undone: func(context.Context) (bool, error) { return isReset, nil },
		Undo: func(ctx context.Context, _ actions.Progress) error {
			old, fresh, err := p.readBothLogins(ctx, server)
			if err != nil {
				return err
			}
			for { // the server has only just started again
				err := server.SetPasswords(ctx, fresh, old)
				isReset = err == nil
				if isReset || retry.Sleep(ctx, time.Second) != nil {
					return err
				}
			}
		},
	})
}

// readBothLogins returns those of the server, and of the container that is to take its name.
func (p replaceParams) readBothLogins(ctx context.Context, server dump.Server) (old, fresh dump.Login, _ error) {
	both, err := p.Part.listContainers(ctx, server.Engine)
	i := slices.IndexFunc(both, func(c *docker.Container) bool { return c.Name != server.Container && !c.IsOneOff() })
	if i < 0 {
		return old, fresh, cmp.Or(err, errors.New("the new container has been removed"))
	}

	if old, err = readLogin(ctx, server.Engine, server.Kind, server.Container); err == nil {
		fresh, err = readLogin(ctx, server.Engine, server.Kind, both[i].ID)
	}
	return old, fresh, err
}

// judgePasswords warns if a release whose variables change would get a password that its database lacks.
func (ck dataCheck) judgePasswords(ctx context.Context) {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	for _, n := range ck.needs.longLived {
		c := ck.tenants[n.Engine].find(n.Project, n.Service)
		if c == nil || !dump.Knows(sharing.ServerIn(c)) {
			continue
		}
		e, _ := ck.Engine(n.Engine)
		in, err := n.query(ck.service, e, ck.colour, ck.want.tag).read(ctx)
		if err != nil {
			continue // checkUnapplied says what cannot be read
		}

		JudgePassword(ctx, ck.Findings, e, ck.service, c, in)
	}
}

// JudgePassword warns if a definition gives a database another password, which its image only reads once.
func JudgePassword(ctx context.Context, t *services.Findings, e *docker.Engine, s fleet.Service, c *docker.Container, in compose.Container) {
	if has, gets, err := readLogins(ctx, e, sharing.ServerIn(c), c, in); err == nil && has.ChangesPassword(gets) {
		t.Add("data/password", actions.Warn, s.Name, "%s has another password than your files, and may refuse this release. If a colleague has changed it, get theirs; to set yours, first run: %s",
			c.Service, advice.Command("services replace", s.Name, c.Service))
	}
}
