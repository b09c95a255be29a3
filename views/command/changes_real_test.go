package command

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// ansibleConfig returns an ansible.cfg that reaches the rig's hosts.
func ansibleConfig(t testing.TB, rig *sshtest.Rig, more string) string {
	sockets, err := os.MkdirTemp("", "cp") // a socket's path must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(sockets) })
	return fmt.Sprintf("[defaults]\ninventory = inventory\ninterpreter_python = /usr/bin/python3\n%s\n[ssh_connection]\npipelining = true\ntransfer_method = piped\n"+
		"control_path_dir = %s\nssh_args = -F %s -o ControlMaster=auto -o ControlPersist=10s\n", more, sockets, filepath.Join(rig.Dir, "config"))
}

func (b *changeBench) writeAll(files map[string]string) {
	for name, text := range files {
		b.write("files/"+name, text)
		if err := os.Chmod(filepath.Join(b.dir, "files", name), 0o600); err != nil { // Ansible would execute it
			b.t.Fatal(err)
		}
	}
}

// tool runs a program in the change's directory.
func (b *changeBench) tool(args ...string) string {
	b.t.Helper()
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir, cmd.Env = filepath.Join(b.dir, "files"), append(os.Environ(), "LC_ALL=C.UTF-8")
	out, err := cmd.CombinedOutput()
	if err != nil {
		b.t.Fatalf("%s: %v\n%s", args[0], err, out)
	}
	return string(out)
}

func (b *changeBench) has(host, file, want string) {
	b.t.Helper()
	if got := strings.Join(strings.Fields(b.in(host, "cat "+file+" 2>/dev/null || echo absent")), " "); got != want {
		b.t.Errorf("%s:%s: got %q, want %q", host, file, got, want)
	}
}

const anyway = " -y --reason test --override test"

// Promise (strangers): A playbook changes no machine whose marker, read through Ansible's own connection, names another environment.
func TestRealPlaybook(t *testing.T) {
	b := realBench(t, "ansible-playbook", "playbook: site.yml", "h007", "h008", "h009")
	const inventory = "[web]\nh007\nh008\n[balancer]\nh009\n[control]\nlocalhost ansible_connection=local\n[unused]\nelsewhere ansible_ssh_executable=/bin/false\n"
	b.writeAll(map[string]string{
		"ansible.cfg":                  ansibleConfig(t, sshtest.Real(t), "vault_password_file = .vault_pass\nforce_color = true"),
		".vault_pass":                  "sesame",
		"inventory/hosts":              inventory,
		"inventory/group_vars/web.yml": "database: db.production",
		"roles/app/defaults/main.yml":  "database: db.verification",
		"roles/app/templates/app.j2":   "{{ database }} {% for h in groups.web %}{{ hostvars[h].ansible_facts.hostname }} {% endfor %}",
		"roles/app/tasks/main.yml": `- block: [fail: {}]
  rescue: [debug: {}]
- template: {src: app.j2, dest: /etc/app.conf}
- {copy: {content: "{{ inventory_hostname }}", dest: "/etc/member-{{ inventory_hostname }}"}, delegate_to: "{{ item }}", loop: "{{ groups.balancer }}"}
- {copy: {content: "{{ ansible_play_hosts | join(' ') }}", dest: "/etc/{{ item }}"}, loop: [peers], no_log: true}
- {name: first, shell: touch /etc/first, when: "inventory_hostname == ansible_play_hosts_all[0]", no_log: true}
- {name: migrate, shell: "echo x >>/etc/migrated", args: {creates: /etc/migrated}, run_once: true, delegate_to: h009}
`,
		"site.yml": "- {hosts: web, gather_subset: [min], roles: [app]}\n",
	})
	b.tool("ansible-vault", "encrypt", "inventory/group_vars/web.yml")
	b.configure(`hosts: "tag:swift", environment`, `hosts: "h[007-008]", environment`)

	shown := b.want(cli.ExitBlocked, "apply c -y --reason test", "+db.production h007 h008", "/etc/member-h008 on h009", "run app : first",
		"keeps its 2 hosts in one batch", "run_once", "runs as root")
	if strings.Contains(shown, "elsewhere") {
		t.Errorf("it went for the facts of a host that no play targets:\n%s", shown)
	}
	b.want(0, "apply c"+anyway)
	run := b.lastRun()
	b.has("h008", "etc/app.conf", "db.production h007 h008")
	b.has("h008", "etc/peers", "h007 h008")
	b.has("h008", "etc/first", "absent")
	b.has("h009", "etc/member-h007 etc/migrated", "h007x")
	if out := b.tool("ansible-playbook", "--check", "site.yml"); strings.Count(out, "changed=0") != 2 {
		t.Errorf("Ansible alone would do something else:\n%s", out)
	}
	b.want(0, "runs rollback "+run+" -y --reason test", "not undone: app : migrate on h009")
	b.has("h007", "etc/app.conf", "absent")
	b.has("h009", "etc/member-h008", "absent")

	t.Log("a held delegate, and an inventory that leads elsewhere")
	b.want(0, "hold add host:h009 --reason work")
	b.writeAll(map[string]string{"inventory/hosts": strings.Replace(inventory, "h008", "h008 ansible_host=h009", 1), "roles/app/templates/app.j2": "a"})
	b.want(cli.ExitFailed, "apply c"+anyway, "h007  it delegates to h009, which is on hold (work)", "h008  Ansible reaches h009, which is not the machine")
	b.in("h009", "echo environment=verification >etc/ringside/marker")
	b.want(cli.ExitFailed, "apply c h008"+anyway, "Ansible reaches h009, whose marker says verification")
	b.has("h009", "etc/app.conf", "absent")

	t.Log("a dry run that cannot finish, and groups with this machine in them")
	b.writeAll(map[string]string{"site.yml": "- {hosts: control, gather_facts: false, tasks: [debug: {}]}\n" +
		"- {hosts: 'control:h007', serial: 1, gather_facts: false, tasks: [{assert: {that: inventory_hostname == 'h007'}}, {shell: touch /etc/new}, {file: {path: /etc/new, mode: '0600'}}]}\n"})
	b.want(cli.ExitFailed, "apply c h007"+anyway, "--partial")
	b.want(0, "apply c h007 --partial"+anyway)

	t.Log("Ansible outlives Ringside; a resume finds it, and a rollback ends its tasks")
	b.writeAll(map[string]string{"site.yml": "- {hosts: h007, gather_facts: false, tasks: [shell: 'echo x >>/etc/count; until rm /etc/go; do sleep 0.05; done']}\n"})
	for i, end := range []string{"resume", "rollback"} {
		cmd := b.child("apply c h007"+anyway, "")
		cmd.Env = append(cmd.Env, "PATH="+os.Getenv("PATH"))
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		sshtest.Until(t, "the task to start", func() bool { return strings.Count(b.in("h007", "cat etc/count 2>/dev/null || true"), "x") > i })
		cmd.Process.Kill()
		cmd.Wait()
		if end == "resume" {
			b.in("h007", "touch etc/go")
		}
		b.want(0, "runs "+end+" "+b.lastRun()+" -y --reason test")
	}
	b.has("h007", "etc/count", "x x")
	if left := b.in("h007", "grep -l 'until r[m]' /proc/[0-9]*/cmdline || true"); left != "" {
		t.Errorf("the task still runs: %s", left)
	}
}

// systemdBench returns a bench whose hosts boot systemd.
func systemdBench(t *testing.T, program, tool string) *changeBench {
	rig := sshtest.Systemd(t)
	if _, err := exec.LookPath(program); err != nil && os.Getenv("RINGSIDE_REQUIRE_HOSTS") == "" {
		t.Skip("needs " + program)
	}
	var hosts []fleet.Host
	for _, name := range []string{"s004", "s005", "s006"} {
		rig.Reset(name)
		hosts = append(hosts, rig.Host(name))
	}
	b := newChangeBench(t, hosts, "", tool, func(host, script string) string {
		return rig.In(host, strings.Replace(script, initScript, `#!/bin/sh
[ "$1" = status ] || exec systemctl "$1" swiftd
systemctl -q is-active swiftd && echo running || { echo stopped; exit 3; }
`, 1))
	})
	b.configure("pid_file: /run/swiftd.pid", "systemd: swiftd")
	return b
}

// The three accidents, by each tool.
func TestRealSystemdAccidents(t *testing.T) {
	t.Parallel()
	t.Run("script", func(t *testing.T) {
		b := systemdBench(t, "sh", "script: run, dry_run: -n")
		change := func(workers int, plan, then string) string {
			return strings.NewReplacer("\ncd\n", "\ncd /\n", "/proc/self/cwd", "").Replace(shellChange(workers, plan, then))
		}
		b.troubles("s004", "s005", "s006", "run", change(8, "restart swiftd", "systemctl restart swiftd"), change(16, "kick", "systemctl start swiftd"), false)

		b.configure("settle: 50ms", "settle: 1h")
		b.write("files/run", change(32, "restart swiftd", "echo crash >>etc/swiftd.conf; systemctl restart swiftd"))
		b.want(cli.ExitFailed, "apply c s004"+anyway, "unit swiftd has failed")
		b.want(cli.ExitFailed, "apply c s004", "s004  failed: unit swiftd", "runs rollback")
	})
	t.Run("ansible", func(t *testing.T) {
		b := systemdBench(t, "ansible-playbook", "playbook: site.yml")
		b.writeAll(map[string]string{"ansible.cfg": ansibleConfig(t, sshtest.Real(t), ""), "inventory": "[swift]\ns[004:006]\n"})
		const play = "- hosts: swift\n  gather_facts: false\n  handlers: [{name: restart, systemd: {name: swiftd, state: restarted}}]\n  tasks:\n"
		b.troubles("s004", "s005", "s006", "site.yml",
			play+`  - {copy: {dest: /etc/swiftd.conf, content: "workers = 8\n"}, notify: restart}`,
			play+`  - copy: {dest: /etc/swiftd.conf, content: "workers = 16\n"}`+"\n  - shell: systemctl start swiftd\n", false)
	})
	t.Run("quiet failures", quietFailures)
	t.Run("bare manifests", bareManifests)
	t.Run("noop", hostsOwnNoop)
	t.Run("configuration tests", unloadedConfiguration)
	t.Run("puppet", func(t *testing.T) {
		b := systemdBench(t, "puppet", "puppet: manifests")
		b.writeAll(map[string]string{
			"environment.conf":                       "modulepath = site:$basemodulepath\nconfig_version = 'git rev-parse HEAD'\n",
			"hiera.yaml":                             "version: 5\nhierarchy: [{name: stage, path: '%{environment}.yaml'}]\n",
			"data/production.yaml":                   "workers: 8",
			"data/verification.yaml":                 "workers: 2",
			"site/profile/manifests/swift.pp":        "class profile::swift { service { 'swiftd': ensure => running, provider => systemd } }",
			"manifests/00-every-host-has-profile.pp": "include profile::swift\n",
		})
		b.in("s004", "printf '[agent]\\nnoop = true\\n' >etc/puppet/puppet.conf") // not for puppet apply
		b.troubles("s004", "s005", "s006", "manifests/site.pp",
			`file { '/etc/swiftd.conf': content => "workers = ${lookup('workers')}\n" } ~> Service['swiftd']`,
			`file { '/etc/swiftd.conf': content => "workers = 16\n" }`+"\nexec { 'kick': command => '/etc/init.d/swiftd start', unless => '/etc/init.d/swiftd status' }\n", true)

		b.configure("environment: production", "environment: verification")
		b.write("files/manifests/site.pp", `file { '/etc/swiftd.conf': content => "workers = ${lookup('workers')}\n" }`)
		b.want(cli.ExitPlanned, "apply c s006 --dry-run", "+workers = 2")
		b.write("files/manifests/site.pp", "file {")
		b.want(cli.ExitFailed, "apply c s006", "Syntax error at end of input")
	})
}

// unloadedConfiguration writes files without a reload, for a daemon whose unit has no test and for no daemon.
func unloadedConfiguration(t *testing.T) {
	b := systemdBench(t, "sh", "script: run, dry_run: -n")
	for _, host := range []string{"s004", "s005"} {
		b.in(host, `mkdir -p etc/php/8.2/fpm; echo good >etc/php/8.2/fpm/www.conf
cat >etc/php/php-fpm8.2 <<'END'
#!/bin/sh
[ "$2" = -t ] || exec sleep 9999
grep -q good /etc/php/8.2/fpm/www.conf || { echo "unknown entry"; exit 78; }
END
chmod +x etc/php/php-fpm8.2
printf '[Service]\nExecStart=/etc/php/php-fpm8.2 --nodaemonize\n' >etc/systemd/system/php8.2-fpm.service
systemctl daemon-reload; systemctl start php8.2-fpm`)
	}
	writes := func(text string) string {
		return "#!/bin/sh\nfor f in /etc/php/8.2/fpm/www.conf /etc/app.conf; do [ \"$1\" = -n ] && echo $f || echo " + text + " >$f; done\n"
	}

	b.write("files/run", writes("good too"))
	b.want(0, "apply c s004 s005"+anyway, "Not checked: /etc/app.conf, which no test has read.")

	b.write("files/run", writes("typo"))
	b.want(cli.ExitFailed, "apply c s004 s005"+anyway, "php8.2-fpm could not start with its new configuration", "unknown entry")
	b.has("s005", "etc/php/8.2/fpm/www.conf", "good too")
}
