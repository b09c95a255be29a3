package change

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/base/ownfile"
	"ringside/backends/fleet"
)

func repository(t *testing.T, files map[string]string) string {
	dir := t.TempDir()
	for name, text := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Promise (secrets): A file of a change that Git ignores, such as a vault password, is not sent to hosts unless you ask for it.
func TestIgnoredFilesStay(t *testing.T) {
	dir := repository(t, map[string]string{".gitignore": ".vault_pass\nmodules/\n*.local.yaml\nbuild/\n", "site.pp": "", "Puppetfile": "",
		".vault_pass": "secret", "modules/ntp/init.pp": "", "data/a.local.yaml": "", "data/a.yaml": "", "build/site.pp": ""})
	if out, err := exec.Command("git", "init", "-q", dir).CombinedOutput(); err != nil {
		t.Skipf("needs git: %v %s", err, out)
	}
	for _, c := range []struct {
		dir    string
		change fleet.Change
		want   string
	}{
		{"", fleet.Change{}, "[.vault_pass build/site.pp data/a.local.yaml] [build/site.pp data/a.local.yaml]"},
		{"", fleet.Change{Include: []string{"*.local.yaml"}, Exclude: []string{"build"}}, "[.vault_pass] []"},
		{"build", fleet.Change{}, "[] []"},
	} {
		var sent strings.Builder
		c.change.Puppet = "site.pp"
		b, err := scan(t.Context(), filepath.Join(dir, c.dir), c.change, &sent)
		if got := fmt.Sprint(b.Unsent, b.UnsentData); err != nil || got != c.want || strings.Contains(sent.String(), "secret") {
			t.Errorf("%+v: got %s, %v; want %s", c.change, got, err, c.want)
		}
	}
}

func TestUnfitForHosts(t *testing.T) {
	const cfg = "[defaults]\ninventory = ./hosts ; ours\n"
	for _, c := range []struct {
		files map[string]string
		args  []string
		want  string
	}{
		{map[string]string{"ansible.cfg": cfg, "hosts": "[web]\nweb1\n", "group_vars/all.yml": "a: 1"}, nil, ""},
		{map[string]string{"group_vars/web.yml": "a: 1", "roles/a/tasks/main.yml": "- when: inventory_hostname in groups['web']"}, nil, ""},
		{map[string]string{"other.yml": "- hosts: db\n  vars: {a: '{{ groups.db }}'}"}, nil, ""},
		{map[string]string{"ansible.cfg": cfg, "hosts": "[web]\nweb1 port=81\n"}, nil, "variables in hosts"},
		{map[string]string{"ansible.cfg": cfg, "hosts": "[eu]\nweb1\n", "group_vars/eu.yml": "a: 1"}, nil, "variables in group_vars/eu.yml"},
		{map[string]string{"inventories/live/host_vars/web1": "a: 1"}, nil, "variables in inventories/live/host_vars/web1"},
		{map[string]string{"templates/peers": "{% for h in groups['etcd'] %}"}, nil, "templates/peers refers to other hosts"},
		{map[string]string{}, []string{"-ihosts"}, "an inventory in args"},
	} {
		c.files["site.yml"] = "- hosts: all"
		change := fleet.Change{Ansible: "site.yml", Args: c.args}
		b, err := scan(t.Context(), repository(t, c.files), change, io.Discard)
		if got := b.Unfit(change); err != nil || !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("%v: got %q, %v; want %q", c.files, got, err, c.want)
		}
	}
}

// What Ansible itself writes does not outdate a preview. An edit stops the later waves.
func TestPlaybookRevision(t *testing.T) {
	dir := repository(t, map[string]string{"ansible.cfg": "[defaults]\nfact_caching_connection = .facts\n", "site.yml": "a"})
	b := &Store{Change: fleet.Change{Playbook: "site.yml"}, Dir: dir, state: t.TempDir()}
	planned, err := scan(t.Context(), dir, b.Change, io.Discard)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ run, file, want string }{
		{"one", ".facts/web1", "<nil>"},
		{"one", "credentials/new", "<nil>"},
		{"two", "ansible.log", "its files have changed"},
		{"one", "site.yml", "site.yml has changed"},
	} {
		if err := ownfile.Replace(filepath.Join(dir, c.file), []byte("b")); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(b.Play(b.Change, c.run, "wave").SameFiles(t.Context(), planned.Revision)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", c.file, got, c.want)
		}
	}
}

func TestCompareWithPreview(t *testing.T) {
	a, b, dir := Effect{Kind: File, Name: "/etc/a"}, Effect{Kind: File, Name: "/srv/b"}, Effect{Kind: File, Name: "/srv"}
	for _, c := range []struct {
		previewed, made []Effect
		want            string
	}{
		{[]Effect{a}, []Effect{a}, "{[] [] false false} []"},
		{[]Effect{a}, nil, "{[/etc/a] [] true false} []"},
		{[]Effect{a}, []Effect{a, b}, "{[] [/srv/b] false true} [/srv/b]"},
		{[]Effect{a, {Kind: Command}}, []Effect{a, b}, "{[] [/srv/b] false false} [/srv/b]"},
		{[]Effect{dir}, []Effect{b}, "{[] [] false false} [/srv/b]"},
		{[]Effect{{Kind: File, Name: "/srv", Bare: true}}, []Effect{b}, "{[] [] false false} []"},
	} {
		lost, _ := Lasting(Run{Change: ansible}.Lasting(c.previewed, c.made, nil), nil)
		if got := fmt.Sprint(Compare(c.previewed, c.made), lost); got != c.want {
			t.Errorf("%v, %v: got %s, want %s", c.previewed, c.made, got, c.want)
		}
	}
}
