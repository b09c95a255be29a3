package compose

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/loader"
	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"github.com/goccy/go-yaml"

	"ringside/backends/docker"
	"ringside/backends/docker/dockerfile"
)

// addSiblings adds the services whose images a build reads. waiting has those that need its own.
func (c *conversion) addSiblings(b *docker.Build, waiting []string) {
	waiting = append(slices.Clip(waiting), c.Service)
	services := c.findSiblings(*b)

	for _, name := range slices.Sorted(maps.Keys(services)) {
		s := c.project.AllServices()[services[name]]
		if slices.Contains(waiting, s.Name) {
			c.bad("build", "the builds of %s need each other's images: make one a stage of the other's Dockerfile", strings.Join(waiting, " and "))
			return
		}

		other := c.beginSibling(s)
		other.out.Platform = cmp.Or(s.Platform, c.out.Platform)
		build := other.convertBuild(s.Build)
		other.addSiblings(build, waiting)

		c.errs = append(c.errs, other.errs...)
		b.Siblings = append(b.Siblings, docker.Sibling{Name: name, Service: s.Name, Image: c.imageNameOf(s), Build: *build})
	}
}

func (c *conversion) beginSibling(s types.ServiceConfig) *conversion {
	one := *c.reader
	one.Service = s.Name
	return &conversion{reader: &one, project: c.project, s: s, out: &Member{}}
}

// findSiblings returns services by the names that the Dockerfile has for them.
func (c *conversion) findSiblings(b docker.Build) map[string]string {
	found := map[string]string{}
	all := c.project.AllServices()

	images, _ := dockerfile.Read(b).Images()
	for _, image := range images {
		name := dockerfile.Familiar(image.Name)
		if c.isImageOf(c.s, name) { // it builds on an earlier image of its own name
			continue
		}
		for _, service := range slices.Sorted(maps.Keys(all)) {
			_, isRequired := c.project.Services[service]
			isActive := isRequired || all[service].HasProfile(c.activeProfiles())
			if isActive && isBuilt(all[service]) && c.isImageOf(all[service], name) {
				found[name] = cmp.Or(found[name], service)
			}
		}
	}

	for name, context := range c.s.Build.AdditionalContexts {
		if service, ok := strings.CutPrefix(context, types.ServicePrefix); ok && all[service].Build != nil {
			found[dockerfile.Familiar(name)] = service
		}
	}
	return found
}

// imageNameOf returns the name that Compose gives a built image.
func (c *conversion) imageNameOf(s types.ServiceConfig) string {
	return cmp.Or(s.Image, strings.ToLower(c.project.Name+"-"+s.Name))
}

// isImageOf also accepts the name that a plain "docker compose build" gives, since a Dockerfile does not
// know the project of a sandbox or of another environment.
func (c *conversion) isImageOf(s types.ServiceConfig, name string) bool {
	own, suffix := dockerfile.Familiar(c.imageNameOf(s)), "-"+strings.ToLower(s.Name)
	project, hasSuffix := strings.CutSuffix(name, suffix)
	isNamedAfterProject := hasSuffix && own == c.project.Name+suffix
	return name == own || isNamedAfterProject && project == c.readUsualProjectName()
}

func (r *reader) readUsualProjectName() string {
	var top struct{ Name string }
	for _, f := range r.files {
		_ = yaml.Unmarshal(f.Content, &top) // they have been loaded before
	}
	env, _ := environment(Source{}, r.dir)
	written, _ := template.SubstituteWithOptions(top.Name, env.Resolve, template.WithoutLogging)
	return loader.NormalizeProjectName(cmp.Or(env["COMPOSE_PROJECT_NAME"], written, filepath.Base(r.dir)))
}
