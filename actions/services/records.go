package services

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/planning/livestate"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/backends/base/bound"
	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// How much of its past a service's record keeps.
const (
	RecordedReleases = 100
	carriedReleases  = 10 // in the label of a container
	wholeReleases    = 3  // of each colour, with their settings
)

// Adopting is a World in which adoptions that are only planned, by engine, already hold.
type Adopting struct {
	World
	Planned map[string]*record.Adoption
}

// Holdings reads what an engine has of a service.
func Holdings(ctx context.Context, w World, engine, service string) (record.Holdings, error) {
	e, ok := w.Engine(engine)
	if !ok {
		return record.Holdings{}, fmt.Errorf("engine %s is not in the fleet any more", engine)
	}

	var records []docker.Record
	var unread error
	var wg safe.Group
	wg.Go("read the records of "+engine, func() { records, unread = e.Records(ctx) })
	own, err := e.Labelled(ctx, fleet.LabelService+"="+service)
	wg.Wait()
	if err != nil {
		return record.Holdings{}, err
	}
	if len(own) == 0 && unread != nil && !docker.IsNotFound(unread) { // otherwise the containers carry a copy
		return record.Holdings{}, unread
	}

	has := record.Gather(service, own, records)
	if len(own) == 0 && has.History.Releases == nil {
		composed, _ := e.Brief(ctx, "com.docker.compose.project") // no plan relies on them
		has.Composed = record.Gather(service, composed, nil).Composed
	}
	if adopting, ok := w.(Adopting); ok {
		has.History.Adoption = cmp.Or(adopting.Planned[engine], has.History.Adoption)
	}
	if a := has.History.Adoption; a != nil {
		project, err := Project(ctx, e, a.Project)
		if err != nil {
			return record.Holdings{}, err
		}
		has.Adopt(service, project)
	}

	if slices.ContainsFunc(has.History.Releases, func(r record.Release) bool { return r.Layout != nil }) {
		has.Project, err = Project(ctx, e, has.History.ComposeProject())
	}
	return has, err
}

// Project returns the containers that "docker compose up" has made for a project.
func Project(ctx context.Context, e *docker.Engine, name string) ([]*docker.Container, error) {
	all, err := e.Labelled(ctx, "com.docker.compose.project="+name)
	return slices.DeleteFunc(all, func(c *docker.Container) bool { return !record.OfProject(c, name) }), err
}

// WebContainers returns a colour's web containers on an engine, of all releases.
func WebContainers(ctx context.Context, w World, engine, service string, c fleet.Colour) ([]*docker.Container, error) {
	has, err := Holdings(ctx, w, engine, service)
	return slices.DeleteFunc(has.Containers, func(x *docker.Container) bool { return x.Labels[fleet.LabelColour] != string(c) }), err
}

// Amend changes a service's record on an engine. It stores the new version before it removes those
// that it has read, so neither a crash nor a second writer loses a release.
func Amend(ctx context.Context, e *docker.Engine, service string, change func(*record.History)) error {
	ctx, cancel := bound.Silence(ctx, 2*livestate.AnswerLimit)
	defer cancel()

	var earlier []docker.Record
	var unread error
	var wg safe.Group
	wg.Go("read the records of "+service, func() { earlier, unread = e.Records(ctx) })
	containers, unlisted := e.Brief(ctx, fleet.LabelService+"="+service)
	wg.Wait()
	if err := cmp.Or(unread, unlisted); err != nil {
		return err
	}

	earlier = slices.DeleteFunc(earlier, func(r docker.Record) bool {
		_, unreadable := record.Parse(r.Text)
		return r.Service != service || unreadable != nil
	})
	h := record.Gather(service, containers, earlier).History
	if len(earlier) == 0 { // the copies on containers do not say which releases are kept
		markServingAsKept(&h, containers)
	}
	change(&h)

	h = trimForStorage(h)
	next := docker.Record{Volume: "ringside-record-" + service + "-" + actions.NewID(time.Now()), Service: service, Text: h.Label()}
	unchanged := len(earlier) == 1 && earlier[0].Text == next.Text
	staysEmpty := len(earlier) == 0 && next.Text == (record.History{}).Label()
	if unchanged || staysEmpty {
		return nil
	}

	if err := e.AddRecord(ctx, next); err != nil {
		return err
	}
	for _, r := range earlier {
		_ = e.RemoveVolume(ctx, r.Volume) // the next change tries again
	}
	return nil
}

func markServingAsKept(h *record.History, containers []*docker.Container) {
	for i, r := range h.Releases {
		serves := func(c *docker.Container) bool {
			return c.Labels[fleet.LabelRun] == r.Run && c.Labels[fleet.LabelColour] != "" && IsActive(c)
		}
		h.Releases[i].Kept = r.Kept || slices.ContainsFunc(containers, serves)
	}
}

// trimForStorage keeps the settings of only the newest releases in each colour.
func trimForStorage(h record.History) record.History {
	count := map[fleet.Colour]int{}
	return h.Trimmed(RecordedReleases, func(r record.Release) bool {
		if r.Kept {
			count[r.Colour]++
		}
		return r.Kept && count[r.Colour] <= wholeReleases
	})
}

// Forget notes that releases were removed on purpose, so that nothing brings them back.
func Forget(ctx context.Context, e *docker.Engine, service string, removed func(record.Release) bool) error {
	err := Amend(ctx, e, service, func(h *record.History) {
		for i, r := range h.Releases {
			h.Releases[i].Kept = r.Kept && !removed(r)
		}
	})
	if docker.IsNotFound(err) { // an API without volumes has no record either
		return nil
	}
	return err
}

// Capture returns a record of the containers that have none: those of an adopted project, and those
// that an earlier version of Ringside deployed.
func Capture(ctx context.Context, e *docker.Engine, s fleet.Service, has record.Holdings) (captured record.History, err error) {
	for _, c := range has.Containers {
		release := deployed.ReleaseOf(c)
		role := deployed.Role{Container: c}
		if c.Labels[docker.LabelRecord] != "" || has.History.Release(release.Run).Describes(c) {
			continue
		}

		if recorded := has.History.Release(release.Run); recorded != nil && role.Kind() == fleet.Singleton {
			if slices.ContainsFunc(recorded.Parts, func(p record.Part) bool { return p.Role == role.Called() && p.Name != c.Name }) {
				continue // a rollback must not bring back two
			}
		}

		r := RecordOf(release, cmp.Or(role.Colour(), fleet.Colour(c.Labels[fleet.LabelColour])))
		r.Contract = c.Labels[fleet.LabelMigration] == fleet.MigrationContract
		r.Kept = slices.ContainsFunc(has.Containers, func(x *docker.Container) bool { return x.Labels[fleet.LabelRun] == r.Run && IsActive(x) })

		part, err := capturePart(ctx, e, s, r, role)
		if docker.IsNotFound(err) {
			continue
		} else if err != nil {
			return captured, err
		}

		r.Parts = []record.Part{part}
		if one := (record.History{Releases: []record.Release{r}}); part.Role == "" { // in a project, roles may have other images
			captured = record.Merge(one, captured)
		} else {
			captured = record.Merge(captured, one)
		}
	}
	return captured, nil
}

// RecordOf returns the record of a release, without its parts.
func RecordOf(r deployed.Release, c fleet.Colour) record.Release {
	return record.Release{Run: r.Run, Colour: c, Image: r.Image, Version: r.Version, Digest: r.Digest, By: r.By, At: r.At, Name: r.Given, Subject: r.Subject}
}

func capturePart(ctx context.Context, e *docker.Engine, s fleet.Service, r record.Release, c deployed.Role) (record.Part, error) {
	part := record.Part{Name: c.Name, Role: c.Called(), Kind: c.Kind(), Nth: deployed.NumberOf(c.Container), Sum: c.Labels[fleet.LabelRoleSum]}
	if part.Kind == fleet.Job {
		part.Done = c.Known && c.State == docker.Exited && c.ExitCode == 0
		return part, nil
	}

	if record.Adopted(c.Container) {
		part.Created = c.Created
	}

	original, err := e.Original(ctx, c.ID)
	if err != nil {
		return part, err
	}
	spec := original.Successor(PinnedImage(c.Container), nil)
	if spec.IsNamedAfter(c.ID) {
		spec.Config.Hostname = "" // it is no setting of the release
	}

	for name, value := range c.Labels {
		if strings.HasPrefix(name, "ringside.") {
			spec.SetLabel(name, value)
		}
	}
	spec.SetLabel(fleet.LabelImage, r.Image)

	today, _ := DefineToday(ctx, e, s, r, part) // without it, more values are withheld
	spec.Files = today.Files
	part.Settings = record.Seal(spec, r.Run, today.Written)
	part.Volumes, err = UnnamedVolumes(ctx, e, c.ID)
	return part, err
}

// PinnedImage returns a name for a container's image that no later pull or build can move.
func PinnedImage(c *docker.Container) string {
	if c.Digest == "" || c.Labels[fleet.LabelDigest] != "" || strings.HasPrefix(c.Image, "sha256:") {
		return c.ImageID
	}
	return strings.TrimSuffix(c.Image+":"+c.Tag, ":") + "@" + c.Digest
}

// UnnamedVolumes returns a container's unnamed volumes, by path.
func UnnamedVolumes(ctx context.Context, e *docker.Engine, id string) (map[string]string, error) {
	all, err := e.StorageOf(ctx, id)
	volumes := map[string]string{}
	for _, m := range all {
		if m.Unnamed {
			volumes[m.Path] = m.Volume
		}
	}
	return volumes, err
}

// Carried returns the copy of a record for a container's label. Only the releases of the given runs
// keep their parts.
func Carried(h record.History, s fleet.Service, runs ...string) string {
	h = h.Trimmed(carriedReleases, func(r record.Release) bool { return slices.Contains(runs, r.Run) })
	mayBePruned := s.Headless() || (s.StopOld && !s.InPlace) // nothing of the previous release runs
	for i, r := range h.Releases {                           // a label cannot learn of a retirement, or of a watch
		h.Releases[i].SwappedBy = ""
		h.Releases[i].WatchedBy = ""
		h.Releases[i].Kept = r.Kept && mayBePruned
	}
	h.Stopping = nil
	h.Paused = nil
	h.Change = record.Change{}
	h.Restore = record.Restore{}
	return h.Label()
}
