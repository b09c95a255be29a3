package livestate

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// A Stamp has the size and time of files, by path. Two stamps differ if a file has changed, come or gone.
type Stamp map[string]string

func (s Stamp) add(paths ...string) {
	for _, path := range paths {
		if _, known := s[path]; known || path == "" {
			continue
		}

		s[path] = ""
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() {
			s[path] = fmt.Sprint(info.Size(), info.Mode(), info.ModTime().UnixNano())
		}
	}
}

// Changes names the files that differ in a later stamp. It returns "" if none does.
func (s Stamp) Changes(later Stamp) string {
	names := map[string]bool{}
	for _, either := range []Stamp{s, later} {
		for path := range either {
			if s[path] != later[path] {
				names[sanitize.Line(filepath.Base(path))] = true
			}
		}
	}

	if len(names) == 0 {
		return ""
	}
	return human.Few(slices.Sorted(maps.Keys(names)), 3)
}

// StampConfiguration stamps the files that a fleet and its clients are made from.
func StampConfiguration(f *fleet.Fleet) Stamp {
	s := StampInventories(f)
	s.add(f.Files()...)

	for _, c := range f.Credentials {
		s.add(c.Password.File)
	}
	for _, h := range f.Hosts {
		if h.SSH != nil { // not known_hosts, which every login may write
			s.add(h.SSH.Config, h.SSH.Identity)
		}
	}
	for _, from := range f.HostsFrom {
		s.add(from.SSH.Config, from.SSH.Identity)
	}
	for _, e := range f.Engines {
		if e.TLS != nil {
			s.add(e.TLS.CA, e.TLS.Cert, e.TLS.Key)
		}
	}
	for _, r := range f.Registries {
		s.add(r.CA)
	}
	return s
}

// StampInventories stamps the files that are arguments of the hosts_from programs.
func StampInventories(f *fleet.Fleet) Stamp {
	s := Stamp{}
	for _, from := range f.HostsFrom {
		for _, word := range from.Command {
			s.add(resolveIn(cmp.Or(from.Directory, filepath.Dir(f.File)), word))
		}
	}
	return s
}

func resolveIn(dir, path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	return filepath.Join(dir, path)
}

// StampInputs stamps the files that each new plan for the targets reads: Compose files with their
// variables, playbooks and Dockerfiles.
func StampInputs(f *fleet.Fleet, targets []fleet.Target) Stamp {
	s := Stamp{}
	isTarget := func(kind, name string) bool {
		return slices.ContainsFunc(targets, func(t fleet.Target) bool { return t.Kind == kind && t.Name == name })
	}

	for _, service := range f.Services {
		if c := service.Compose; c.File != "" && isTarget(fleet.KindService, service.Name) {
			s.addProject(c.File)
			s.add(slices.Collect(maps.Values(c.EnvFiles))...)
		}
	}
	for _, c := range fleet.Changes.Of(f) {
		if isTarget(fleet.KindChange, c.Name) {
			s.add(resolveIn(c.Dir(f), c.Script))
			s.addSources(c.Dir(f), changeDepth)
		}
	}
	for _, b := range fleet.Builds.Of(f) {
		if isTarget(fleet.KindBuild, b.Name) {
			file, _ := b.Paths(f)
			s.addProject(file)
		}
	}
	for _, t := range fleet.Templates.Of(f) {
		if t.Compose != "" && isTarget(fleet.KindTemplate, t.Name) {
			s.addProject(resolveIn(filepath.Dir(f.File), t.Compose))
		}
	}
	return s
}

// addProject adds the named files, and the sources beside them. Subdirectories may hold a service's data.
func (s Stamp) addProject(files string) {
	for _, path := range fleet.SplitFiles(files) {
		if s.add(path); s[path] != "" {
			path = filepath.Dir(path)
		}
		s.addSources(path, 0)
	}
}

const (
	changeDepth = 5    // deep enough for roles/NAME/templates/etc/nginx
	mostStamped = 5000 // files and directories
)

// sourceEndings leave out logs, caches and editors' files, which change without changing a plan.
var sourceEndings = []string{".yaml", ".yml", ".env", ".pp", ".j2", ".erb", ".epp", ".sh", ".conf", ".cfg", ".ini"}

func (s Stamp) addSources(dir string, depth int) {
	entries, _ := os.ReadDir(dir) // the plan reports what it cannot read
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		isVariables := strings.HasPrefix(e.Name(), ".env.") && filepath.Ext(path) != ".swp"

		switch {
		case len(s) >= mostStamped:
			return
		case e.IsDir() && depth > 0 && e.Name()[0] != '.':
			s[path] = ""
			s.addSources(path, depth-1)
		case isVariables, slices.Contains(sourceEndings, filepath.Ext(path)):
			s.add(path)
		}
	}
}
