package inventory

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
)

const ansibleInventory = "ansible-inventory"

var filledIn = regexp.MustCompile(`ringside:([A-Za-z0-9+/=]+):`)

// fillTemplates lets Ansible work out the login variables that are templates. Its debug module
// connects to no host. Variables that it cannot work out stay as they are.
func (s *source) fillTemplates(ctx context.Context, members map[string]member) {
	program := s.from.Command[0]
	if filepath.Base(program) != ansibleInventory {
		return
	}

	var hosts, variables []string
	for name, m := range members {
		if found := m.vars.loginTemplates(); found != nil {
			hosts, variables = append(hosts, name), append(variables, found...)
		}
	}
	if hosts == nil {
		return
	}

	pattern := strings.Join(hosts, ",")
	if len(pattern) > 64<<10 { // too long for one argument
		pattern = "all"
	}
	fields := "'inventory_hostname': inventory_hostname"
	for _, name := range slices.Compact(slices.Sorted(slices.Values(variables))) {
		fields += fmt.Sprintf(", '%s': %[1]s | default(none)", name)
	}
	args := slices.DeleteFunc(slices.Clone(s.from.Command[1:]), func(arg string) bool { return arg == "--list" || arg == "--export" })
	args = append(args, "-m", "debug", "-a", `msg="ringside:{{ {`+fields+`} | to_json | b64encode }}:"`, "--", pattern)

	out := bound.NewOutput(64 << 20)
	cmd := proc.Command(ctx, strings.TrimSuffix(program, "-inventory"), args...)
	cmd.Dir, cmd.Stdout, cmd.Env = s.dir, out, append(os.Environ(), "ANSIBLE_LOAD_CALLBACK_PLUGINS=0")
	_ = proc.Run(cmd) // it fails if one host does; that host is then reported with its template

	for _, match := range filledIn.FindAllStringSubmatch(out.String(), -1) {
		var filled vars
		if text, err := base64.StdEncoding.DecodeString(match[1]); err != nil || json.Unmarshal(text, &filled) != nil {
			continue
		}
		own := members[filled.get("inventory_hostname")].vars
		for _, name := range own.loginTemplates() {
			if value, set := filled[name]; set && value != nil {
				own[name] = value
			}
		}
	}
}

// loginTemplates returns the login variables that only Ansible can work out.
func (v vars) loginTemplates() (names []string) {
	for _, setting := range loginSettings {
		for _, name := range setting.variables {
			if _, obstacle := v.resolve(name, 0); obstacle != "" {
				names = append(names, name)
			}
		}
	}
	return names
}
