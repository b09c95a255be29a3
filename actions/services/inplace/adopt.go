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
func (p *planner) findComposeDirectory() string {
	for _, c := range p.now.members {
		if dir := c.Labels[projectLabel+"working_dir"]; path.IsAbs(dir) {
			return path.Clean(dir)
		}
	}
	return ""
}

// planAdoption makes what "docker compose up" has started the release before.
func (p *planner) planAdoption(ctx context.Context) {
	deploy.JudgeSandbox(&p.Findings, p.service.Engines[0], p.plan.Project, p.now.picture.Containers)

	web := p.now.predecessorOf(p.service, p.service.Compose.Service, p.plan.Was.Run)
	isStored := p.now.Change.IsUnfinished() && p.now.layoutOf(p.plan.Was.Run) != nil // by the run that was cut short
	if web == nil || web.Labels[fleet.LabelService] != "" || isStored {
		return
	}

	isDecided := p.present.Compose.Project != "" || p.now.Releases != nil
	if !isDecided && p.present.Colour(p.plan.From).Engines[0].Unadopted == nil {
		deploy.JudgeAdoptedData(ctx, &p.Findings, p.world, p.service, p.plan.Project)
	}

	p.plan.Was = deployed.Release{}
	doc, err := p.readProject(ctx, web)
	p.adopted = p.describeAdopted(doc)
	if err != nil {
		p.Add("compose/not-adopted", actions.Warn, p.service.Name, "Ringside cannot roll a failed release back to the current containers, because Compose cannot read its files on the server: %v", err)
		return
	}

	p.plan.Adopts = true
	p.plan.Was = deployed.ReleaseOf(web)
	p.plan.Was.Run = actions.NewID(p.env.Now().Add(-time.Second))
	p.Lead("compose/adopted", p.service.Name, "takes over the Compose project %s, with its data; do not run docker compose up there any more", p.plan.Project)
}

// describeAdopted returns the parts that the release replaces or stops: those of either Compose file that have a container.
func (p *planner) describeAdopted(onServer compose.Document) *record.Layout {
	layout := &record.Layout{}
	for _, c := range p.now.members {
		isDefined := onServer.Services[c.Service] != nil || p.plan.Layout.Member(c.Service).Name != ""
		if isDefined && layout.Member(c.Service).Name == "" {
			layout.Members = append(layout.Members, record.Member{Name: c.Service, Named: deployed.ReleaseOf(c).Image})
		}
	}
	return layout
}

// judgeAdopted compares the parts with those that run. The files on this machine may be older than the server's, or lack its override file.
func (p *planner) judgeAdopted() {
	for _, was := range p.adopted.Members {
		m := p.plan.Layout.Member(was.Name)
		target := p.service.Name + "/" + was.Name
		switch {
		case m.Name == "" && slices.ContainsFunc(p.now.containersOf(was.Name), services.IsActive):
			p.Add("compose/part-dropped", actions.Warn, target, "stops permanently, because only the Compose files on the server start it; to keep it, add it to your Compose file, or set COMPOSE_PROFILES in .env")
		case m.Named != "":
			p.judgeImage(was, m)
		}
	}
}

// readProject asks Compose for the definition that it has started a container from.
func (srv server) readProject(ctx context.Context, c *docker.Container) (doc compose.Document, _ error) {
	args := []string{c.Labels[projectLabel+"working_dir"], "--project-name", c.Project, "--profile", "*"}
	for flag, label := range map[string]string{"--file": "config_files", "--env-file": "environment_file"} {
		for file := range strings.FieldsFuncSeq(c.Labels[projectLabel+label], func(r rune) bool { return r == ',' }) {
			args = append(args, flag, file)
		}
	}

	out, err := srv.ask(ctx, srv.scriptPrelude()+`cd "$1" && shift && compose "$@" config --format json`, nil, args...)
	if err == nil {
		err = json.Unmarshal(out, &doc)
	}
	return doc, err
}

// adopt stores the running project as a release, with the images that its containers have.
func (p *preparer) adopt(ctx context.Context, tools toolContainer, now state) (record.Release, error) {
	release := services.RecordOf(p.plan.Was, p.plan.From)
	release.Project = p.plan.Project
	release.Layout = &record.Layout{Directory: p.plan.Directory, Port: p.plan.Layout.Port, Data: []string{path.Dir(p.plan.Directory)}} // no file there is ours to remove

	web := cmp.Or(now.containersOf(p.service.Compose.Service)...)
	if web == nil {
		return release, errors.New("the project that was to be adopted is gone; deploy again")
	}
	doc, err := p.readProject(ctx, web)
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

		m := p.plan.Layout.Member(name)
		m = record.Member{Name: name, Named: doc.Services[name].Text("image"), Database: m.Database, Job: m.Job, Public: true}
		if m.Image, err = p.pinImage(ctx, c.ImageID, m); err != nil {
			return release, err
		}
		release.Layout.Members = append(release.Layout.Members, m)
	}

	if p.service.Traffic != nil && doc.Services[web.Service] != nil {
		doc.Services[web.Service].Unpublish(cmp.Or(p.plan.Layout.Port, p.service.Ports.Container))
	}
	if err := tools.write(ctx, release.Run+"/manifest.json", manifest{}); err != nil {
		return release, err
	}
	return release, tools.write(ctx, release.Run+"/compose.json", doc)
}

// inheritVolumes returns the unnamed volumes that a member takes from a colour. Between its own
// containers, Compose passes them on.
func (p *preparer) inheritVolumes(now state, doc compose.Document, name string) map[string]string {
	volumes := map[string]string{}
	maps.Copy(volumes, now.layoutOf(p.plan.Was.Run).Member(name).Volumes)
	if c := now.predecessorOf(p.service, name, p.plan.Was.Run); c != nil && isOfBlueGreen(c) {
		for _, m := range c.Storage {
			if m.Unnamed {
				volumes[m.Path] = m.Volume
			}
		}
	}

	maps.DeleteFunc(volumes, func(target, _ string) bool { return sourceAt(doc, name, target) != "" })
	return volumes
}
