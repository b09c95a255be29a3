package propose

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ringside/actions/services/data"
	"ringside/actions/services/record"
	"ringside/backends/base/human"
	"ringside/backends/base/redact"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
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

// EnvFile is a copy's own file of variables.
type EnvFile struct {
	Replaces, Path string // relative to the configuration
	Text           string // "" if the file exists
}

// SeparateVariables gives a copy its own files of variables. dir is the configuration's.
func (s *Site) SeparateVariables(dir string, file compose.Outline) error {
	separator := variableSeparator{ownHosts: slices.Concat(file.Hosts, data.Loopback), passwords: map[string]string{}}
	ending := "." + cmp.Or(s.Environment, s.Name)

	for _, original := range file.EnvFiles {
		name, err := filepath.Rel(dir, original)
		if err != nil {
			return err
		}
		own := EnvFile{Replaces: filepath.ToSlash(name), Path: filepath.ToSlash(strings.TrimSuffix(name, ".production") + ending)}
		if slices.Contains(file.EnvFiles, strings.TrimSuffix(original, ".production")) {
			own.Path = own.Replaces + ending
		}

		if _, err := os.Lstat(filepath.Join(dir, own.Path)); err == nil {
			s.note("%s reads %s instead of %s", s.Name, own.Path, own.Replaces)
		} else if own.Text, err = s.separate(separator, original, own); err != nil {
			return err
		}
		s.EnvFiles = append(s.EnvFiles, own)
	}
	return nil
}

func (s *Site) separate(separator variableSeparator, original string, own EnvFile) (string, error) {
	text, values, err := compose.ReadEnvFile(original)
	if err != nil {
		return "", err
	}

	text, emptied := separator.rewrite(text, values)
	s.note("%s is %s with new passwords; check its addresses, and keep it out of Git and of images", own.Path, own.Replaces)
	if emptied != nil {
		s.note("fill in %s in %s: the original's outside databases and secrets are not copied", human.Few(emptied, 12), own.Path)
	}
	return fmt.Sprintf("# The variables of %s, instead of %s.\n%s", s.Name, own.Replaces, text), nil
}

// variableSeparator takes the original's secrets and outside databases out of files of variables.
type variableSeparator struct {
	ownHosts  []string
	passwords map[string]string // the new one for each old one, since several variables may have to agree
}

var (
	assignment       = regexp.MustCompile(`(?m)^[ \t]*(?:export[ \t]+)?([\w.-]+)[ \t]*[=:][ \t]*("(?s:\\.|[^"\\])*"|'(?s:\\.|[^'\\])*'|[^\r\n]*)|^[ \t]*#.*=.*\n?`)
	databasePassword = regexp.MustCompile(`(?i)(db|database|postgres|pg|sql|maria|mongo|redis|valkey|rabbit).*(pass(word|wd)?|pwd?)$`)
	passwordInURL    = regexp.MustCompile(`^(.*://[^:/]*:)(.+)(@([\w.-]+).*)$`)
)

// rewrite returns the copy's text, and the variables that it leaves empty. It drops assignments in comments.
func (v variableSeparator) rewrite(text string, values map[string]string) (_ string, emptied []string) {
	var env, outside []string
	for name, value := range values {
		env = append(env, name+"="+value)
	}
	for _, db := range data.FindDatabases(env, v.ownHosts) {
		outside = append(outside, db.Variable)
	}

	text = assignment.ReplaceAllStringFunc(text, func(line string) string {
		name := assignment.FindStringSubmatch(line)[1]
		value := values[name]
		address := passwordInURL.FindStringSubmatch(value)

		switch {
		case name == "", name == "COMPOSE_PROJECT_NAME":
			return ""
		case value == "":
			return line
		case slices.Contains(outside, name):
		case databasePassword.MatchString(name):
			return name + "=" + v.renew(value)
		case address != nil && slices.Contains(v.ownHosts, strings.ToLower(address[4])):
			password, _ := url.PathUnescape(address[2])
			return name + "=" + address[1] + v.renew(cmp.Or(password, address[2])) + address[3]
		case redact.Value(name, value, true) == value:
			return line
		}
		emptied = append(emptied, name)
		return name + "="
	})
	return text, emptied
}

func (v variableSeparator) renew(password string) string {
	if v.passwords[password] == "" {
		v.passwords[password] = rand.Text()
	}
	return v.passwords[password]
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
