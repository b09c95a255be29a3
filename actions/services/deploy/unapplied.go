package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/databases"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// labelDefinition has the fingerprint of a long-lived part that a deploy created.
const labelDefinition = "ringside.definition"

// Reported lists the failures that the caller reports itself.
type Reported struct {
	Engines []string // those that do not answer
	Errors  []error
}

// describeUnchecked returns a line for a question that err leaves open, unless err is nil or reported.
func (r Reported) describeUnchecked(question string, err error) []string {
	if err == nil || slices.ContainsFunc(r.Errors, func(known error) bool { return known.Error() == err.Error() }) {
		return nil
	}
	return []string{fmt.Sprintf("not checked: whether %s: %s", question, sanitize.Line(err.Error()))}
}

// checkUnapplied only has notes. Even an unread part is no warning, since the deploy leaves it alone.
func checkUnapplied(ctx context.Context, f *facts, unreadEngines []string) (texts []string, findings services.Findings) {
	reported := Reported{Engines: slices.Clone(unreadEngines)}
	for i, at := range f.onEngines {
		if at.err != nil {
			reported.Engines = append(reported.Engines, f.engines[i])
		}
	}

	texts = Unapplied(ctx, f.env.Fleet, services.Without{World: f.World, Deaf: f.without}, f.whole, reported)
	for _, text := range texts {
		findings.Add("compose/unapplied", actions.Note, f.service.Name, "%s", text)
	}
	return texts, findings
}

// Unapplied returns what the Compose file says and a deploy does not do, for a service whose releases
// follow that file. It also says what it could not check.
func Unapplied(ctx context.Context, f *fleet.Fleet, w services.World, s fleet.Service, reported Reported) (list []string) {
	if !s.FromCompose || s.InPlace {
		return nil
	}
	file, err := readOutline(ctx, s)
	if err != nil {
		return reported.describeUnchecked("every part of the Compose file is deployed as written", err)
	}

	needed := map[string]bool{}
	for _, part := range slices.Backward(file.Parts) { // dependents first
		if !isDeployed(f, s.Compose.File, part.Name) && !needed[part.Name] {
			list = append(list, part.Name+" is not deployed: it has no entry under roles: in ringside.yaml")
			continue
		}
		for _, name := range part.Needs {
			needed[name] = true
		}

		role, _ := s.Role(part.Name)
		if role.Kind != fleet.LongLived {
			continue
		}
		n := dependency{Engine: s.Places(role, fleet.Blue)[0], Project: cmp.Or(s.Compose.Project, file.Project), Service: part.Name}
		if !slices.Contains(reported.Engines, n.Engine) {
			lines, err := n.describeUnapplied(ctx, w, s, part)
			list = slices.Concat(list, lines, reported.describeUnchecked(part.Name+" has the Compose file's settings", err))
		}
	}
	return list
}

// describeUnapplied says which of a long-lived part's containers stay behind its definition or source.
func (n dependency) describeUnapplied(ctx context.Context, w services.World, s fleet.Service, part compose.Part) (lines []string, unread error) {
	e, ok := w.Engine(n.Engine)
	if !ok {
		return nil, fmt.Errorf("%s is left out", n.Engine)
	}

	list, err := n.listContainers(ctx, e)
	if err != nil {
		return nil, err
	}

	replace := "run " + advice.Command("services replace", s.Name, part.Name).String()
	for _, c := range list {
		changed, err := n.hasChanged(ctx, s, e, c)
		if err != nil {
			unread = err
		}
		switch {
		case isNewer(databases.MajorVersion(part.Image, nil), databases.MajorVersion(c.Image+":"+c.Tag, nil)):
			lines = append(lines, part.Name+" stays on its newer major version: bring this checkout's Compose file up to date")
		case changed:
			lines = append(lines, part.Name+" keeps its old settings: to apply the Compose file's, "+replace)
		case part.Built:
			lines = append(lines, part.Name+" is not built again: if its source has changed, "+replace)
		}
	}
	return lines, unread
}

// hasChanged reports whether the part's definition has changed since a deploy created its container.
func (n dependency) hasChanged(ctx context.Context, s fleet.Service, e *docker.Engine, c *docker.Container) (bool, error) {
	then, labelled := c.Labels[labelDefinition]
	if !labelled { // Compose created it
		return false, nil
	}

	run, _, _ := strings.Cut(then, ":")
	now, err := n.fingerprint(ctx, s, e, run)
	switch {
	case err != nil:
		return false, err
	case then == "":
		return false, errors.New("its settings could not be recorded when its container was created")
	}
	return now != then, nil
}

// fingerprint is the same for every release and checkout.
func (n dependency) fingerprint(ctx context.Context, s fleet.Service, e *docker.Engine, run string) (string, error) {
	s.Compose.CopiesAll = true // the stored fingerprints are made this way
	in, err := n.query(s, e, fleet.Blue, anyTag).read(ctx)
	if err != nil {
		return "", err
	}
	in.Files = nil
	return run + ":" + in.Sum(run), nil
}

// labelFiles has the checksum of the files that such a part was created or built from.
const labelFiles = "ringside.files"

// isOutdated reports whether a container is known to have another image, or other settings or files, than it would get now.
func (n dependency) isOutdated(ctx context.Context, s fleet.Service, e *docker.Engine, c *docker.Container) bool {
	changed, _ := n.hasChanged(ctx, s, e, c) // Unapplied says what cannot be read
	return changed || n.hasOtherFiles(ctx, s, e, c)
}

func (n dependency) hasOtherFiles(ctx context.Context, s fleet.Service, e *docker.Engine, c *docker.Container) bool {
	in, err := n.query(s, e, fleet.Blue, anyTag).read(ctx)
	return err == nil && c.Labels[labelFiles] != "" && c.Labels[labelFiles] != in.SumFiles()
}

// checkLeftBehind warns of a long-lived part that was to move with the release: its source has changed, or the
// version that it shares with the web part.
func checkLeftBehind(ctx context.Context, f *facts, longLived []dependency) (findings services.Findings) {
	if !f.service.FromCompose {
		return nil
	}

	for _, n := range longLived {
		c := f.tenants[n.Engine].find(n.Project, n.Service)
		e, ok := f.Engine(n.Engine)
		if !ok || c == nil || isStopped(c) {
			continue
		}
		in, _ := n.query(f.service, e, fleet.Blue, f.want.tag).read(ctx) // checkUnapplied has said so

		running := c.Image + ":" + c.Tag
		movesTogether := compose.SharesVersion(f.live.Image, running) || compose.SharesVersion(f.release.Image, in.Image)
		hasOldVersion := movesTogether && c.Tag != "" && c.Tag != f.want.tag
		if hasOldVersion || (in.Build != nil && n.hasOtherFiles(ctx, f.service, e, c)) {
			findings.Add("compose/left-behind", actions.Warn, f.service.Name, "%s keeps its old code, because a blue-green release has only one image; to update all parts together, set strategy: in-place in ringside.yaml", n.Service)
		}
	}
	return findings
}
