package propose

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"ringside/actions/services/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Answers to the question of whose data a site gets, if Compose already runs its project.
const (
	Adopt = "adopt"
	Copy  = "copy"
)

var nameOfCopy = regexp.MustCompile(`(^|[.-])(stag(e|ing)|stg|test(ing)?|dev|preview|qa|uat|beta|trial)\d*[.-]`)

// AskOfExisting returns that question, or nil if no such project runs without a service.
func (s *Site) AskOfExisting() *Question {
	for _, server := range s.Servers {
		runs := slices.ContainsFunc(server.Containers, func(c *docker.Container) bool { return record.OfProject(c, s.Project) })
		if !runs || record.Owners(s.Project, server.Containers, nil) != nil {
			continue
		}

		q := &Question{
			Text:     fmt.Sprintf("Compose runs %s on %s. Does %s take it over, with its data, or is it a copy beside it?", s.Project, server.Name, s.Domain),
			Flag:     "--existing ",
			Choices:  []string{Adopt, Copy},
			Proposal: Adopt,
		}
		if fleet.MayCopy(s.Environment, "") || (s.Environment == "" && nameOfCopy.MatchString(s.Domain)) {
			q.Proposal = Copy
		}
		return q
	}
	return nil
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
		s.note("%s takes over the Compose project %s, with its data; for a copy beside it, run init with --existing copy", s.Name, s.Project)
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
