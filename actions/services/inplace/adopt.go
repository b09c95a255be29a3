package inplace

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/actions/services/deploy"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

const projectLabel = "com.docker.compose.project."

// findComposeDirectory returns where "docker compose up" was run. From any other, ./data would start empty.
func (l *planner) findComposeDirectory() string {
	for _, c := range l.now.members {
		if dir := c.Labels[projectLabel+"working_dir"]; path.IsAbs(dir) {
			return path.Clean(dir)
		}
	}
	return ""
}

// planAdoption makes what "docker compose up" has started the release before.
func (l *planner) planAdoption(ctx context.Context) {
	deploy.JudgeSandbox(&l.Findings, l.s.Engines[0], l.p.Project, l.now.picture.Containers)

	web := l.now.predecessorOf(l.s, l.s.Compose.Service, l.p.Was.Run)
	isStored := l.now.Change.IsUnfinished() && l.now.layoutOf(l.p.Was.Run) != nil // by the run that was cut short
	if web == nil || web.Labels[fleet.LabelService] != "" || isStored {
		return
	}

	isDecided := l.present.Compose.Project != "" || l.now.Releases != nil
	if !isDecided && l.present.Colour(l.p.From).Engines[0].Unadopted == nil {
		deploy.JudgeAdoptedData(ctx, &l.Findings, l.world, l.s, l.p.Project)
	}

	l.p.Was = deployed.Release{}
	doc, err := l.readProject(ctx, web)
	if l.adopted = l.describeAdopted(doc); err != nil {
		l.Add("compose/not-adopted", actions.Warn, l.s.Name, "Ringside cannot roll a failed release back to the current containers, because Compose cannot read its files on the server: %v", err)
		return
	}

	l.p.Adopts = true
	l.p.Was = deployed.ReleaseOf(web)
	l.p.Was.Run = actions.NewID(l.env.Now().Add(-time.Second))
	l.Lead("compose/adopted", l.s.Name, "takes over the Compose project %s, with its data; do not run docker compose up there any more", l.p.Project)
}

// describeAdopted returns the parts that the release replaces or stops: those of either Compose file that have a container.
func (l *planner) describeAdopted(onServer compose.Document) *record.Layout {
	layout := &record.Layout{}
	for _, c := range l.now.members {
		isDefined := onServer.Services[c.Service] != nil || l.p.Layout.Member(c.Service).Name != ""
		if isDefined && layout.Member(c.Service).Name == "" {
			layout.Members = append(layout.Members, record.Member{Name: c.Service, Named: deployed.ReleaseOf(c).Image})
		}
	}
	return layout
}

// judgeAdopted compares the parts with those that run. The files on this machine may be older than the server's, or lack its override file.
func (l *planner) judgeAdopted() {
	for _, was := range l.adopted.Members {
		m, target := l.p.Layout.Member(was.Name), l.s.Name+"/"+was.Name
		switch {
		case m.Name == "" && slices.ContainsFunc(l.now.containersOf(was.Name), services.IsActive):
			l.Add("compose/part-dropped", actions.Warn, target, "stops permanently, because only the Compose files on the server start it; to keep it, add it to your Compose file, or set COMPOSE_PROFILES in .env")
		case m.Named != "":
			l.judgeImage(was, m)
		}
	}
}

// readProject asks Compose for the definition that it has started a container from.
func (at server) readProject(ctx context.Context, c *docker.Container) (doc compose.Document, _ error) {
	args := []string{c.Labels[projectLabel+"working_dir"], "--project-name", c.Project, "--profile", "*"}
	for flag, label := range map[string]string{"--file": "config_files", "--env-file": "environment_file"} {
		for file := range strings.FieldsFuncSeq(c.Labels[projectLabel+label], func(r rune) bool { return r == ',' }) {
			args = append(args, flag, file)
		}
	}

	out, err := at.ask(ctx, at.prelude()+`cd "$1" && shift && compose "$@" config --format json`, nil, args...)
	if err == nil {
		err = json.Unmarshal(out, &doc)
	}
	return doc, err
}

// adopt stores the running project as a release, with the images that its containers have.
func (r *run) adopt(ctx context.Context, w workshop, now state) (record.Release, error) {
	release := services.RecordOf(r.Was, r.From)
	release.Project = r.Project
	release.Layout = &record.Layout{Directory: r.Directory, Port: r.Layout.Port, Data: []string{path.Dir(r.Directory)}} // no file there is ours to remove

	web := cmp.Or(now.containersOf(r.s.Compose.Service)...)
	if web == nil {
		return release, errors.New("the project that was to be adopted is gone; deploy again")
	}
	doc, err := r.readProject(ctx, web)
	if err != nil {
		return release, err
	}
	doc.DropLocalKeys()

	for _, name := range slices.Sorted(maps.Keys(doc.Services)) {
		c := cmp.Or(now.containersOf(name)...)
		if c == nil {
			delete(doc.Services, name)
			continue
		}

		m := r.Layout.Member(name)
		m = record.Member{Name: name, Named: doc.Services[name].Text("image"), Database: m.Database, Job: m.Job, Public: true}
		if m.Image, err = r.pinImage(ctx, c.ImageID, m); err != nil {
			return release, err
		}
		release.Layout.Members = append(release.Layout.Members, m)
	}

	if r.s.Traffic != nil && doc.Services[web.Service] != nil {
		doc.Services[web.Service].Unpublish(cmp.Or(r.Layout.Port, r.s.Ports.Container))
	}
	return release, cmp.Or(w.write(ctx, release.Run+"/manifest.json", manifest{}), w.write(ctx, release.Run+"/compose.json", doc))
}

// inheritVolumes returns the unnamed volumes that a member takes from a colour. Between its own
// containers, Compose passes them on.
func (r *run) inheritVolumes(now state, doc compose.Document, name string) map[string]string {
	volumes := map[string]string{}
	maps.Copy(volumes, now.layoutOf(r.Was.Run).Member(name).Volumes)
	if c := now.predecessorOf(r.s, name, r.Was.Run); c != nil && isOfBlueGreen(c) {
		for _, m := range c.Storage {
			if m.Unnamed {
				volumes[m.Path] = m.Volume
			}
		}
	}

	maps.DeleteFunc(volumes, func(target, _ string) bool { return sourceAt(doc, name, target) != "" })
	return volumes
}

// findCopies returns the directories that take the place of blue-green's copies, by volume.
func (r *run) findCopies(now state, to *stored) map[string]string {
	copies := map[string]string{}
	for _, m := range to.Layout.Members {
		c := now.predecessorOf(r.s, m.Name, r.Was.Run)
		if c == nil || !isOfBlueGreen(c) {
			continue
		}
		for _, wanted := range to.doc.Storage(m.Name) {
			for _, had := range c.Storage {
				if had.Unnamed && had.Path == wanted.Path && wanted.Written && isWithin(wanted.OnHost, r.Directory) {
					copies[had.Volume] = wanted.OnHost
				}
			}
		}
	}
	return copies
}

// moveScript copies a volume into a directory, and then the release's files over those of the one before.
const moveScript = `mkdir -p "$host$2"; cp -a "$1/." "$host$2"
[ ! -d "$3/files$2" ] || cp -a "$3/files$2/." "$host$2"
chown "$(stat -c %u:%g "$1")" "$host$2"; chmod "$(stat -c %a "$1")" "$host$2"`

// asideScript keeps what an earlier attempt has left in such a directory.
const asideScript = `[ ! -e "$host$1" ] || { mkdir -p "displaced/$2"; mv "$host$1" "displaced/$2/$3"; }`

func (w workshop) moveCopies(ctx context.Context, copies map[string]string, release string, now state) error {
	var inUse []string
	for _, c := range slices.Concat(now.members, now.colours) {
		for _, m := range c.Storage {
			inUse = append(inUse, m.Source())
		}
	}

	name := actions.NewID(time.Now())
	for _, dir := range copies {
		if slices.ContainsFunc(inUse, func(source string) bool { return isWithin(source, dir) || isWithin(dir, source) }) {
			continue
		}
		if _, err := w.run(ctx, asideScript, "", dir, name, keyOf(dir)); err != nil {
			return err
		}
	}
	for _, volume := range slices.Sorted(maps.Keys(copies)) {
		if _, err := w.run(ctx, moveScript, "", mountOf(volume), copies[volume], release); err != nil {
			return err
		}
	}
	return nil
}
