package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ringside/backends/base/ansiblecfg"
	"ringside/backends/fleet"
)

const configName = "ansible.cfg"

// FindAnsible returns the ansible.cfg in a directory or in its subdirectory "ansible", or "".
func FindAnsible(dir string) string {
	for _, file := range []string{filepath.Join(dir, configName), filepath.Join(dir, "ansible", configName)} {
		if exists(file) {
			return file
		}
	}
	return ""
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Inventories returns the entries of hosts_from for a path: an inventory, an ansible.cfg, or a
// directory that has one. here is the working directory, and is absolute.
func Inventories(here, path string) ([]fleet.HostsFrom, error) {
	if !filepath.IsAbs(path) {
		path = filepath.Join(here, path)
	}
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("%s: %w", path, errors.Unwrap(err))
	}

	if filepath.Base(path) == configName {
		return projectInventories(filepath.Dir(path)), nil
	}
	if config := FindAnsible(path); config != "" {
		return projectInventories(filepath.Dir(config)), nil
	}

	var entries []fleet.HostsFrom
	for _, part := range splitByEnvironment(filepath.Clean(path)) {
		entries = append(entries, inventoryEntry(projectOf(here, path), part))
	}
	return entries, nil
}

// projectOf returns the directory whose ansible.cfg applies to an inventory.
func projectOf(here, inventory string) string {
	const levels = 3 // as in inventories/staging/hosts
	if exists(filepath.Join(here, configName)) {
		return here
	}

	dir := inventory
	for range levels {
		if dir = filepath.Dir(dir); exists(filepath.Join(dir, configName)) {
			return dir
		}
	}
	return here
}

func inventoryEntry(project, inventory string) fleet.HostsFrom {
	return fleet.HostsFrom{Command: []string{"ansible-inventory", "-i", Relative(project, inventory), "--list"}, Directory: project, Environment: environmentOfPath(project, inventory)}
}

// Relative returns a path as seen from dir, unless it is far from there.
func Relative(dir, path string) string {
	rel, err := filepath.Rel(dir, path)
	if rel = filepath.ToSlash(rel); err != nil || strings.HasPrefix(rel, "../../") {
		return path
	}
	return rel
}

// projectInventories returns a project's default inventory, and those that people choose with -i.
func projectInventories(project string) (entries []fleet.HostsFrom) {
	defaults := ansiblecfg.Active(project).Paths(",", "defaults.inventory")
	others := slices.DeleteFunc(usualInventories(project), func(path string) bool {
		return slices.ContainsFunc(defaults, func(d string) bool { return contains(d, path) || contains(path, d) })
	})

	switch {
	case len(defaults) == 1 && exists(defaults[0]):
		others = append(splitByEnvironment(defaults[0]), others...)
	case len(defaults) > 0, len(others) == 0:
		entries = append(entries, fleet.HostsFrom{Command: []string{"ansible-inventory", "--list"}, Directory: project})
	}
	for _, path := range others {
		entries = append(entries, inventoryEntry(project, path))
	}
	return entries
}

func contains(dir, path string) bool {
	rel, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(rel)
}

// usualInventories returns the inventories in the usual layouts of a project.
func usualInventories(project string) (paths []string) {
	for _, path := range listSources(project) {
		name, ext := filepath.Base(path), filepath.Ext(path)
		stem := strings.TrimSuffix(name, ext)
		mayBePlaybook := ext != "" && ext != ".ini"

		switch {
		case isProgram(path): // Ansible would run it
		case name == "inventories", name == "environments":
			paths = append(paths, splitByEnvironment(path)...)
		case (stem == "inventory" || stem == "hosts") && slices.Contains([]string{"", ".ini", ".yml", ".yaml"}, ext):
			paths = append(paths, splitByEnvironment(path)...)
		case fleet.IsEnvironment(stem) && !mayBePlaybook && !isDirectory(path):
			paths = append(paths, path)
		}
	}
	return paths
}

func isDirectory(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}

func isProgram(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir() && info.Mode()&0o111 != 0
}

var notASource = regexp.MustCompile(`^(\.|README)|^(group_vars|host_vars|vars_plugins|samples?|examples?)$|(~|\.(md|txt|rst|bak|orig|retry|cfg|example|sample))$`)

func listSources(dir string) (paths []string) {
	entries, _ := os.ReadDir(dir) // Ansible reports one that cannot be read
	for _, e := range entries {
		if !notASource.MatchString(e.Name()) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths
}

// splitByEnvironment returns the inventories in a directory that has one for each environment or
// site. Any other path is one inventory, whose parts may depend on each other.
func splitByEnvironment(path string) []string {
	parts := listSources(path)
	sharedVariables := exists(filepath.Join(path, "group_vars")) || exists(filepath.Join(path, "host_vars"))
	isFragment := func(part string) bool {
		if isDirectory(part) {
			return sharedVariables
		}
		return environmentIn(filepath.Base(part)) == ""
	}

	if len(parts) == 0 || slices.ContainsFunc(parts, isFragment) {
		return []string{path}
	}
	return parts
}
