package propose

import (
	"maps"

	"github.com/distribution/reference"

	"fmt"
	"regexp"
	"slices"
	"strings"

	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Answers to the question of whose data a site gets, if Compose already runs its project.
const (
	Adopt = "adopt"
	Copy  = "copy"
)

var nameOfCopy = regexp.MustCompile(`(^|[.-])(stag(e|ing)|stg|test(ing)?|dev|preview|qa|uat|beta|trial)\d*[.-]`)

// AskOfExisting returns that question, or nil if no such project runs without a service. A project that only has
// the same images may be somebody else's site, so its adoption is never proposed.
func (s *Site) AskOfExisting() *Question {
	projects := s.findRunningProjects()
	if projects == nil {
		return nil
	}

	q := &Question{
		Text:    fmt.Sprintf("Compose runs %s on %s. Should %s take it over with its data, or run as a separate copy?", sanitize.Line(human.Few(projects, 4)), s.Servers[0].Name, s.Domain),
		Flag:    "--existing ",
		Choices: []string{Adopt, Copy},
	}
	switch {
	case fleet.MayCopy(s.Environment, ""), s.Environment == "" && nameOfCopy.MatchString(s.Domain):
		q.Proposal = Copy
	case projects[0] == s.Project:
		q.Proposal = Adopt
	}
	return q
}

// listFreeProjects returns the containers of the Compose projects that belong to no service.
func (s *Site) listFreeProjects() map[string][]*docker.Container {
	projects := map[string][]*docker.Container{}
	for _, server := range s.Servers {
		for _, c := range server.Containers {
			if record.OfProject(c, c.Project) && c.Labels[traffic.LabelRoutes] == "" && record.Owners(c.Project, server.Containers, nil) == nil {
				projects[c.Project] = append(projects[c.Project], c)
			}
		}
	}
	return projects
}

// findRunningProjects returns the project with the Compose file's name, or else those with its images.
func (s *Site) findRunningProjects() (found []string) {
	projects := s.listFreeProjects()
	if projects[s.Project] != nil {
		return []string{s.Project}
	}

	isTelling := s.Web.Image != "" && !compose.IsProxyImage(s.Web.Image)
	for _, name := range slices.Sorted(maps.Keys(projects)) {
		isLacking := func(r Role) bool { return !r.Awaited && r.Scale > 0 && !hasImageOf(projects[name], r.Part) }
		if hasImageOf(projects[name], s.Web) && (isTelling || !slices.ContainsFunc(s.Roles, isLacking)) {
			found = append(found, name)
		}
	}
	return found
}

// hasImageOf ignores the tag. Compose names an image that it builds after the project and the part.
func hasImageOf(project []*docker.Container, part compose.Part) bool {
	return slices.ContainsFunc(project, func(c *docker.Container) bool {
		runs := repositoryOf(c.Image)
		if part.Image == "" {
			return runs == c.Project+"-"+part.Name || runs == c.Project+"_"+part.Name
		}
		return runs == repositoryOf(part.Image)
	})
}

func repositoryOf(image string) string {
	if named, err := reference.ParseNormalizedNamed(image); err == nil {
		return reference.FamiliarName(named)
	}
	return image
}

// findAdopted gives the site the name of the one project that it can take over.
func (s *Site) findAdopted() error {
	const cure = "put \"name: PROJECT\" at the top of the Compose file"

	switch found, all := s.findRunningProjects(), slices.Sorted(maps.Keys(s.listFreeProjects())); {
	case len(found) == 1:
		s.Project = found[0]
		return nil
	case found != nil:
		return fmt.Errorf("--existing adopt: %s have these images; to choose one, %s", sanitize.Line(human.Few(found, 8)), cure)
	case all != nil:
		return fmt.Errorf("--existing adopt: no Compose project on %s is named %s, or has its images. There is %s; to take one over, %s", s.Servers[0].Name, s.Project, sanitize.Line(human.Few(all, 8)), cure)
	}
	return fmt.Errorf("--existing adopt: %s has no Compose project to take over; start it there, or leave out --existing", s.Servers[0].Name)
}

// chooseProject keeps a second site from taking the first one's containers for its own.
func (s *Site) chooseProject() {
	for _, server := range s.Servers {
		if owners := record.Owners(s.Project, server.Containers, nil); owners != nil {
			s.leaveProject("the Compose project " + s.Project + " belongs to " + owners[0])
			return
		}
	}

	switch s.Existing {
	case Copy:
		s.leaveProject("it is a copy of " + s.Project + "; to take that over instead, run init with --existing adopt")
		s.namesProject = true
	case Adopt:
		s.note("%s takes over the Compose project %s, with its data; for a separate copy, run init with --existing copy", s.Name, s.Project)
		s.namesProject = true
	}
}

func (s *Site) leaveProject(why string) {
	s.note("%s gets volumes of its own, and its own containers of the Compose file's databases: %s", s.Name, why)
	s.IsCopy = true

	original := s.Project
	hasIt := func(server Server) bool {
		return slices.ContainsFunc(server.Containers, func(c *docker.Container) bool { return c.Project == s.Project })
	}
	for s.Project = s.Name; s.Project == original || slices.ContainsFunc(s.Servers, hasIt); {
		s.Project += "-2"
	}
}

// describeProject returns the further keys of the service's compose:.
func (s *Site) describeProject() (keys string) {
	if s.namesProject || s.EnvFiles != nil {
		keys = ", project: " + quote(s.Project)
	}

	var pairs []string
	for _, f := range s.EnvFiles {
		pairs = append(pairs, quote(f.Replaces)+": "+quote(f.Path))
	}
	if pairs != nil {
		keys += ", env_files: {" + strings.Join(pairs, ", ") + "}"
	}
	return keys
}
