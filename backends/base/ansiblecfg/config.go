// Package ansiblecfg reads ansible.cfg.
package ansiblecfg

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"ringside/backends/base/bound"
)

// Config is an ansible.cfg. Its zero value stands for a missing file.
type Config struct {
	Dir    string
	Values map[string]string // by "SECTION.KEY"
}

var inlineComment = regexp.MustCompile(`\s;.*`)

// Read reads the first of the files that exists. A directory stands for the ansible.cfg in it.
func Read(files ...string) Config {
	for _, file := range files {
		if info, err := os.Stat(file); err == nil && info.IsDir() {
			file = filepath.Join(file, "ansible.cfg")
		}
		text, err := bound.File(file, bound.Small)
		if file == "" || err != nil {
			continue
		}
		return Config{filepath.Dir(file), parse(string(text))}
	}
	return Config{}
}

// parse reads a file as Python's configparser does. A line that is indented further than a key
// continues its value.
func parse(text string) map[string]string {
	values := map[string]string{}
	section, key, keyIndent := "", "", 0
	for _, line := range strings.FieldsFunc(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		indent := len(line) - len(strings.TrimLeft(line, " \t"))
		line = strings.TrimSpace(inlineComment.ReplaceAllString(line, ""))

		switch at := strings.IndexAny(line, "=:"); {
		case line == "", line[0] == '#', line[0] == ';':
		case key != "" && indent > keyIndent:
			values[key] = strings.TrimSpace(values[key] + " " + line)
		case line[0] == '[':
			section, _, _ = strings.Cut(line[1:], "]")
			key = ""
		case at > 0:
			key, keyIndent = section+"."+strings.ToLower(strings.TrimSpace(line[:at])), indent
			values[key] = strings.TrimSpace(line[at+1:])
		}
	}
	return values
}

// Active returns the file that Ansible reads when it runs in dir on this machine.
func Active(dir string) Config {
	home, _ := os.UserHomeDir()
	chosen := os.Getenv("ANSIBLE_CONFIG")
	if chosen != "" && !filepath.IsAbs(chosen) {
		chosen = filepath.Join(dir, chosen)
	}
	return Read(chosen, filepath.Join(dir, "ansible.cfg"), filepath.Join(home, ".ansible.cfg"), "/etc/ansible/ansible.cfg")
}

// Paths returns the paths in the values of some keys, as Ansible resolves them.
func (c Config) Paths(separator string, keys ...string) (out []string) {
	for _, key := range keys {
		for p := range strings.SplitSeq(c.Values[key], separator) {
			if p = strings.TrimSpace(p); p != "" && !filepath.IsAbs(p) && p[0] != '~' && p[0] != '$' {
				out = append(out, filepath.Join(c.Dir, p))
			} else if p != "" {
				out = append(out, p)
			}
		}
	}
	return out
}

// Inside is like Paths, but returns those beneath dir, relative to it.
func (c Config) Inside(dir string, keys ...string) (out []string) {
	for _, p := range c.Paths(",", keys...) {
		if rel, err := filepath.Rel(dir, p); err == nil && rel != "." && filepath.IsLocal(rel) {
			out = append(out, filepath.ToSlash(rel))
		}
	}
	return out
}

// Scratch returns what Ansible itself writes beneath dir.
func (c Config) Scratch(dir string) []string {
	return c.Inside(dir, "defaults.log_path", "defaults.fact_caching_connection", "defaults.local_tmp", "defaults.retry_files_save_path",
		"inventory.cache_connection", "ssh_connection.control_path_dir")
}
