package inventory

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/lab/labtest"
)

const sample = `{
 "_meta": {"hostvars": {
  "h1": {"ansible_host": "10.0.0.1", "ansible_port": 2222, "ansible_user": "root", "db_password": "s3cret", "env": "verification"},
  "h2": {"ansible_host": {"__ansible_unsafe": "10.0.0.2"}, "sites": ["osaka"], "device_roles": ["proxy"], "racks": ["r12"]},
  "win": {"ansible_connection": "winrm"},
  "dash": {"ansible_host": "-oProxyCommand"},
  "template": {"ansible_host": "{{ ip }}"}}},
 "all": {"children": ["ungrouped", "tokyo"], "vars": {"site": "nowhere"}},
 "tokyo": {"children": ["storage"], "vars": {"site": "tokyo", "role": "any"}},
 "storage": {"hosts": ["h1"], "children": ["tokyo"], "vars": {"role": "storage"}},
 "web": ["h2"],
 "ungrouped": {"hosts": ["win", "dash", "template", "-x", "a\u001b[2J"]}}`

func TestParse(t *testing.T) {
	hosts, skipped, err := parseHosts([]byte(strings.Replace(sample, `"site": "nowhere"`, "", 1)), fleet.SSH{User: "ops"})
	var got []string
	for _, h := range hosts {
		line := fmt.Sprint(h.Name, h.Tags, h.Site, "/", h.Rack, "/", h.Role, "/", h.Environment)
		if h.SSH != nil {
			line += fmt.Sprintf(" %s@%s:%d", h.SSH.User, h.SSH.Address, h.SSH.Port)
		}
		got = append(got, line)
	}
	const want = "h1[storage tokyo]tokyo//storage/verification root@10.0.0.1:2222\nh2[web]osaka/r12/proxy/ ops@10.0.0.2:0\ntemplate[]///\nwin[]///"
	if err != nil || strings.Join(got, "\n") != want || fmt.Sprint(skipped) != "[-x a dash template (ansible_host is a template)]" {
		t.Errorf("%v, skipped %q\n%s", err, skipped, strings.Join(got, "\n"))
	}
}

func TestLoginIsResolvedOrRefused(t *testing.T) {
	const vault = `{"__ansible_vault": "$ANSIBLE_VAULT;1.1;AES256\n3132"}`
	for variables, want := range map[string]string{
		`"ansible_port": "{{ ssh_port }}", "ssh_port": "{{p}}", "p": 2200`:               "ops@h1.lan:2200",
		`"ansible_host": "{{ inventory_hostname_short }}.{{ zone }}", "zone": "example"`: "ops@h1.example:22",
		`"ansible_user": "{{ lookup('env', 'USER') }}", "ringside_user": "admin"`:        "admin@h1.lan:22",
		`"ansible_port": "{{ ssh_port | default(22) }}"`:                                 "h1.lan (ansible_port is a template)",
		`"ansible_port": "{{ ansible_port }}"`:                                           "h1.lan (ansible_port is a template)",
		`"ansible_port": "ssh"`:                                                          "h1.lan (its port is not a number from 1 to 65535)",
		`"ansible_ssh_user": "{{ secret }}", "secret": ` + vault:                         "h1.lan (ansible_ssh_user is a template)",
		`"ansible_user": ` + vault:                                                       "h1.lan (ansible_user is encrypted with Ansible Vault)",
		`"ansible_host": ` + vault:                                                       "h1.lan (ansible_host is encrypted with Ansible Vault)",
		`"ansible_connection": "{% if here %}local{% else %}ssh{% endif %}"`:             "h1.lan (ansible_connection is a template)",
	} {
		hosts, skipped, err := parseHosts([]byte(`{"g": {"hosts": ["h1.lan"], "vars": {`+variables+`}}}`), fleet.SSH{User: "ops", Port: 22})
		if err != nil || len(hosts) != 1 {
			t.Fatalf("%s: %v, %v", variables, hosts, err)
		}
		got := strings.Join(skipped, "")
		if to := hosts[0].SSH; to != nil {
			got += fmt.Sprintf("%s@%s:%d", to.User, to.Address, to.Port)
		}
		if got != want {
			t.Errorf("%s: %s, want %s", variables, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(sample))
	f.Fuzz(func(t *testing.T, text []byte) {
		hosts, skipped, _ := parseHosts(text, fleet.SSH{})
		if shown := fmt.Sprint(hosts, skipped); strings.ContainsRune(shown, '\x1b') {
			t.Errorf("%q", shown)
		}
	})
}

func TestLastGoodListStays(t *testing.T) {
	dir := t.TempDir()
	i := New(&fleet.Fleet{File: filepath.Join(dir, "ringside.yaml"), HostsFrom: []fleet.HostsFrom{{Command: []string{"cat", "list"}}}}, dir)
	list := func(pattern string) string {
		names, _ := fleet.Expand(pattern)
		return `{"g": ["` + strings.Join(names, `","`) + `"], "all": {"vars": {"password": "s3cret"}}}`
	}
	for _, c := range []struct {
		output  string
		maxAge  time.Duration
		accept  bool
		hosts   int
		warning string
	}{
		{"{}", time.Hour, false, 0, "lists no hosts"},
		{list("h[1-40]"), time.Hour, false, 40, ""},
		{list("h[1-50]"), time.Hour, false, 40, ""},
		{list("h[1-36]"), 0, false, 36, ""},
		{list("h[1-20]"), 0, false, 36, "shrank from 36 to 20 hosts"},
		{"{}", 0, false, 36, "shrank"},
		{"Traceback", 0, false, 36, "not JSON"},
		{list("h[1-20]"), 0, true, 20, ""},
	} {
		os.WriteFile(filepath.Join(dir, "list"), []byte(c.output), 0o600)
		if l := i.Get(t.Context(), c.maxAge, c.accept); len(l.Hosts) != c.hosts || !strings.Contains(l.Warning, c.warning) || c.warning == "" && l.Warning != "" {
			t.Errorf("%.30s: %d hosts, warning %q", c.output, len(l.Hosts), l.Warning)
		}
	}
	if l := i.Get(t.Context(), 0, false); l.Changes(i.Kept()) != "" {
		t.Errorf("the same list changed on disk: %s", l.Changes(i.Kept()))
	}
	if text, err := os.ReadFile(i.sources[0].cache); err != nil || strings.Contains(string(text), "s3cret") {
		t.Errorf("a variable reached the disk: %v", err)
	}
}

func parseHosts(text []byte, ssh fleet.SSH) ([]fleet.Host, []string, error) {
	members, err := parse(text)
	hosts, skipped := (&source{from: fleet.HostsFrom{SSH: ssh}}).describeAll(members)
	return hosts, skipped, err
}

func TestSeveralInventories(t *testing.T) {
	l := New(&fleet.Fleet{HostsFrom: []fleet.HostsFrom{
		{Environment: "staging", Command: []string{"echo", `{"web": ["s1", "both", "twin"], "all": {"vars": {"env": "dev"}}}`}},
		{Command: []string{"echo", `{"production": {"children": ["db"]}, "db": ["p1", "both"], "qa": ["q1"], "dev": ["q1", "twin"],
			"_meta": {"hostvars": {"twin": {"ansible_port": 2222}, "p1": {"env": "staging"}}}}`}},
		{Command: []string{"false"}},
	}}, "").Get(t.Context(), 0, false)

	got := fmt.Sprintln(l.Skipped, l.Warning)
	for _, h := range l.Hosts {
		got += fmt.Sprintln(h.Name, h.Environment, "from", h.From.Environment, h.SSH != nil)
	}
	const want = `[twin (two inventories give it different addresses)] inventory 3 program failed: exit status 1
both production from group production true
s1 staging from hosts_from true
twin staging from hosts_from false
p1 production from group production true
q1 qa from group qa true
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestLoginIsAnsibles(t *testing.T) {
	labtest.Slow(t)
	if _, err := exec.LookPath(ansibleInventory); err != nil {
		t.Skip("needs Ansible")
	}
	t.Setenv("LC_ALL", "C.UTF-8")
	dir := t.TempDir()
	for name, text := range map[string]string{
		"ansible.cfg": "[defaults]\ninventory = hosts\nremote_user = deploy\nremote_port = 2200\nprivate_key_file = keys/all\n" +
			"[ssh_connection]\nssh_args = -C -F ssh.cfg -o ControlMaster=auto -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null\n",
		"hosts": `a
b ansible_user=ops ansible_ssh_private_key_file=/keys/b ansible_ssh_common_args='-J gate'
c ansible_port="{{ port | default(23) }}" ansible_ssh_common_args='-o ProxyCommand="ssh -W %h:%p {{ groups.all[0] }}"'
d ansible_host="{{ undefined_address | lower }}"
`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	l := New(&fleet.Fleet{HostsFrom: []fleet.HostsFrom{{Command: []string{ansibleInventory, "--list"}, Directory: dir}}}, "").Get(t.Context(), 0, false)
	got := l.Warning + fmt.Sprintln(l.Skipped)
	for _, h := range l.Hosts {
		if h.SSH != nil {
			got += strings.ReplaceAll(fmt.Sprintln(h.SSH.Options()), dir, ".")
		}
	}
	const want = `[d (ansible_host is a template)]
[-F ./ssh.cfg -l deploy -p 2200 -o IdentityFile="./keys/all"]
[-F ./ssh.cfg -l ops -p 2200 -o ProxyJump=gate -o IdentityFile="/keys/b"]
[-F ./ssh.cfg -l deploy -p 23 -o ProxyCommand=ssh -W %h:%p a -o IdentityFile="./keys/all"]
`
	if got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestAnEndlessProgramIsEndedAtTheLimit(t *testing.T) {
	defer func(was int) { maxOutput = was }(maxOutput)
	maxOutput = 1 << 20

	s := source{from: fleet.HostsFrom{Command: []string{"sh", "-c", "yes; yes"}}}
	if _, err := s.run(t.Context()); err == nil || !strings.Contains(err.Error(), "prints") {
		t.Errorf("got %v, want that it prints too much", err)
	}
}
