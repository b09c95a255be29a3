package setup

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

func TestInventoriesOfAProject(t *testing.T) {
	t.Setenv("ANSIBLE_CONFIG", "")
	for _, c := range []struct{ setting, files, path, want string }{
		{"hosts", "hosts production.yml", "ansible.cfg", "hosts="},
		{"inventories/stg/hosts", "inventories/stg/hosts inventories/prod/hosts inventories/sample/hosts", ".", "inventories/stg/hosts=staging inventories/prod=production"},
		{"inventories/stg", "inventories/stg/hosts inventories/prod/hosts", "inventories/prod", "inventories/prod=production"},
		{"", "production staging.ini dev/notes", ".", "production=production staging.ini=staging"},
		{"inventory", "inventory/pre-prod.yml inventory/prod.yml inventory/group_vars/all", ".", "inventory/pre-prod.yml=preprod inventory/prod.yml=production"},
		{"inventory/", "inventory/prod.yml inventory/groups.yml", ".", "inventory="},
		{"inventory", "inventory/a/hosts inventory/group_vars/all", ".", "inventory="},
		{"a,b", "a b", ".", "ansible-inventory="},
	} {
		here := filepath.Join(t.TempDir(), "dev")
		for _, file := range append(strings.Fields(c.files), configName) {
			file = filepath.Join(here, "ansible", file)
			if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte("[defaults]\ninventory = "+c.setting), 0o600)); err != nil {
				t.Fatal(err)
			}
		}

		var got []string
		entries, err := Inventories(here, filepath.Join("ansible", c.path))
		for _, e := range entries {
			got = append(got, e.Command[len(e.Command)-2]+"="+e.Environment)
			if e.Directory != filepath.Join(here, "ansible") {
				t.Errorf("%s: runs in %s, want the directory of ansible.cfg", c.files, e.Directory)
			}
		}
		if err != nil || strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, %v; want %q", c.files, got, err, c.want)
		}
	}
}

func TestUnparsedSourcesAreNamed(t *testing.T) {
	for _, hosts := range []string{`["web1"]`, `[]`} {
		script := `printf '[WARNING]: Unable to parse /inv/b as an\ninventory source\n' >&2; echo '{"web": ` + hosts + `}'`
		var s Sources
		got := s.List(t.Context(), []fleet.HostsFrom{{Command: []string{"sh", "-c", script}}})
		if len(got) != 1 || !strings.Contains(got[0], "Ansible cannot parse /inv/b;") || !s.Incomplete() {
			t.Errorf("with %s: got %q, want a warning that names /inv/b", hosts, got)
		}
	}
}
