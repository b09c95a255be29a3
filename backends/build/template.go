package build

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
)

// template is the text of a Packer template's files.
type template string

// templateFiles returns the files in dir that Packer takes as one template, and those from
// which it takes variables by itself.
func templateFiles(dir string) (parts, variables []string, _ error) {
	entries, err := os.ReadDir(dir)
	for _, e := range entries {
		name := strings.TrimSuffix(strings.TrimSuffix(e.Name(), ".hcl"), ".json")
		switch {
		case e.IsDir() || name == e.Name():
		case strings.HasSuffix(name, ".pkr"):
			parts = append(parts, filepath.Join(dir, e.Name()))
		case strings.HasSuffix(name, ".auto.pkrvars"):
			variables = append(variables, filepath.Join(dir, e.Name()))
		}
	}
	return parts, variables, err
}

// readTemplate reads a template, which is a file or a directory. Its files can run commands as
// this user, so those that another account controls are refused.
func readTemplate(path string) (t template, err error) {
	parts, variables := []string{path}, []string(nil)
	if info, _ := os.Stat(path); info != nil && info.IsDir() {
		if parts, variables, err = templateFiles(path); err != nil {
			return "", err
		} else if len(parts) == 0 {
			return "", fmt.Errorf("%s has no .pkr.hcl or .pkr.json file; for a JSON template, name its file", path)
		}
	}
	for _, file := range slices.Concat(parts, variables) {
		text, err := ownfile.Read(file)
		if err != nil {
			return "", err
		}
		if slices.Contains(parts, file) {
			t += template(text) + "\n"
		}
	}
	return t, nil
}

// siblingsHint returns advice for a file that may be only one part of a template.
func siblingsHint(path string) string {
	if parts, _, _ := templateFiles(filepath.Dir(path)); len(parts) > 1 && slices.Contains(parts, path) {
		return "; if the other Packer files beside it belong to the template, set packer: to their directory"
	}
	return ""
}

var (
	packerImage   = lazyregexp.New(`(?m)(?:"image"\s*:|^\s*image\s*=)\s*(?:"([^"]*)")?`)
	packerPlugins = lazyregexp.New(`(?m)^\s*required_plugins\s*\{|"required_plugins"\s*:`)
)

// base returns the image used by the docker builder, if the template names exactly one, as a
// literal.
func (t template) base() (base string) {
	for _, m := range packerImage.FindAllStringSubmatch(string(t), -1) {
		if m[1] == "" || strings.ContainsAny(m[1], "{$") || base != "" && base != m[1] {
			return ""
		}
		base = m[1]
	}
	return base
}

// needsInit reports whether the template names plugins for packer init to install.
func (t template) needsInit() bool { return packerPlugins.MatchString(string(t)) }

// mayStripPaths reports whether the manifest may list files without their directories.
func (t template) mayStripPaths() bool { return strings.Contains(string(t), "strip_path") }
