package command

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"ringside/backends/lab/labtest"
	"ringside/backends/ssh/sshtest"
	"ringside/views/cli"
)

// playbookBench returns in-process hosts for the real Ansible. The inventory lists them in another
// order than the fleet.
func playbookBench(t *testing.T, playbook string) *changeBench {
	labtest.Slow(t)
	if _, err := exec.LookPath("ansible-playbook"); err != nil && os.Getenv("RINGSIDE_REQUIRE_HOSTS") == "" {
		t.Skip("needs ansible-playbook")
	}

	b := toolBench(t, 4, "playbook: site.yml")
	to := b.Hosts[0].SSH
	b.writeAll(map[string]string{
		"ansible.cfg": "[defaults]\ninventory = inventory\ngathering = explicit\ninterpreter_python = /usr/bin/python3\nremote_tmp = $HOME/tmp\ninternal_poll_interval = 0.01\n" +
			"[ssh_connection]\npipelining = true\nusetty = false\ntransfer_method = piped\n" +
			fmt.Sprintf("ssh_args = -F none -p %d -i %s -o UserKnownHostsFile=%s -o KexAlgorithms=curve25519-sha256 -o HostName=127.0.0.1\n", to.Port, to.Identity, to.KnownHosts),
		"inventory": "[db]\nh4 ansible_user=h4\n[app]\nh3 ansible_user=h3\nh2 ansible_user=h2\nh1 ansible_user=h1\n[all:vars]\nfarm=" + b.Path("", "") + "\n",
		"site.yml":  logTask.ReplaceAllString(playbook, `raw: "echo $1 $2 >>log; echo $1 >>../order; test ! -e fail"`),
	})
	if strings.Contains(playbook, "peers.j2") { // with hostvars, a preview gathers the facts of other hosts, which is slow
		b.write("files/peers.j2", "{% for h in groups.app %}{{ hostvars[h].token }} {% endfor %}\n")
	}
	return b
}

// logTask matches LOG(PHASE TEXT), a task that writes to its host's log and to the order of all
// phases. It then fails if the host has the file "fail", which no dry run can foresee.
var logTask = regexp.MustCompile(`LOG\((\w+) ?([^)]*)\)`)

// takeLogs returns and removes what the tasks wrote: each host's lines, and the order of the phases.
func (b *changeBench) takeLogs() (logs map[string][]string, order []string) {
	logs = map[string][]string{}
	for _, h := range b.Hosts {
		logs[h.Name] = slices.Collect(strings.Lines(b.in(h.Name, "cat log conf 2>/dev/null || true; rm -f log conf")))
	}
	return logs, slices.Compact(strings.Fields(b.in("h1", "cat ../order 2>/dev/null || true; rm -f ../order ../*.key")))
}

var playbooksAcrossHosts = []struct {
	name, failing, says, text string
	always                    bool
}{
	{name: "order of plays", always: true, failing: "h4", says: "h1 is changed first", text: `
- {hosts: db, tasks: [{LOG(migrate)}]}
- {hosts: app, tasks: [{LOG(release)}]}
- {hosts: db, tasks: [{LOG(clean)}]}`},
	{name: "serial", always: true, failing: "h2", says: "uses the playbook's own batches", text: `
- {hosts: app, serial: 1, max_fail_percentage: 0, tasks: [{LOG(down)}, {LOG(up {{ ansible_play_batch[0] }})}]}`},
	{name: "growing batches", failing: "h3", text: `
- {hosts: all, serial: [1, 50%], tasks: [{LOG(once {{ ansible_play_batch | length }}), run_once: true}, {LOG(each)}]}`},
	{name: "run_once", failing: "h3", says: "because it uses run_once", text: `
- {hosts: app, tasks: [{LOG(stop)}, {LOG(migrate), run_once: true}, {LOG(start)}]}`},
	{name: "any_errors_fatal", failing: "h2", text: `
- {hosts: app, any_errors_fatal: true, tasks: [{LOG(check)}, {LOG(switch)}]}
- {hosts: db, tasks: [{LOG(clean)}]}`},
	{name: "max_fail_percentage", failing: "h3", text: `
- {hosts: all, max_fail_percentage: 30, tasks: [{LOG(first)}]}
- {hosts: app, tasks: [{LOG(second)}]}`},
	{name: "result of another play", failing: "h2", text: `
- {hosts: db, tasks: [{raw: "printf 42", register: secret}]}
- {hosts: app, tasks: [{LOG(join {{ hostvars.h4.secret.stdout if 'stdout' in hostvars.h4.secret else 0 }})}]}`},
	{name: "variable of an unchanged host", failing: "h1", text: `
- {hosts: db, tasks: [set_fact: {port_of_db: 5432}]}
- {hosts: app, tasks: [{LOG(connect {{ hostvars.h4.port_of_db }})}]}`},
	{name: "peers in a template", failing: "h2", says: "because it uses hostvars", text: `
- hosts: app
  tasks: [set_fact: {token: "t-{{ inventory_hostname }}"}, template: {src: peers.j2, dest: "{{ farm }}/{{ inventory_hostname }}/conf"}, {LOG(join)}]`},
	{name: "facts", failing: "h2", text: `
- {hosts: db, gather_facts: true, gather_subset: ["!all", "!min", env]}
- {hosts: app, tasks: [{LOG(use {{ hostvars.h4.ansible_facts.env.HOME }})}]}`},
	{name: "handlers", failing: "h3", text: `
- hosts: app
  tasks: [{LOG(configure), notify: [restart, announce]}]
  handlers: [{name: restart, LOG(restart)}, {name: announce, LOG(announce), run_once: true, delegate_to: h4}]`},
	{name: "conditions", failing: "h2", says: "alone, as canaries", text: `
- {hosts: all, tasks: [{LOG(migrate), when: "'db' in group_names"}, {LOG(release), when: "'app' in group_names"}]}`},
	{name: "leader", failing: "h3", says: "alternate", text: `
- {hosts: app, tasks: [{LOG(stop)}, {LOG(migrate), when: "inventory_hostname == groups.app[0]"}, {LOG(start)}]}`},
	{name: "replicas first", failing: "h2", text: `
- hosts: app
  tasks: [{raw: "cat etc/hostname", register: id, check_mode: false, changed_when: false},
    {LOG(replica), when: "'h3' not in id.stdout"}, {LOG(primary), when: "'h3' in id.stdout"}]`},
	{name: "parts that a dry run cannot see", failing: "h2", says: "conditions on a result", text: `
- hosts: app
  tasks: [{raw: "cat etc/hostname", register: id}, set_fact: {leads: "{{ 'h1' in id.stdout | default('') }}"},
    {LOG(replica), when: not leads}, {LOG(primary), when: leads}]`},
	{name: "files through localhost", failing: "h2", says: "because it uses fetch", text: `
- hosts: app
  tasks: [fetch: {src: "{{ farm }}/{{ inventory_hostname }}/etc/hostname", dest: "{{ farm }}/{{ inventory_hostname }}.key", flat: true},
    {LOG(trust {{ keys | length }}), vars: {keys: "{{ query('fileglob', farm + '/*.key') }}"}}]`},
	{name: "localhost", failing: "h4", text: `
- {hosts: localhost, tasks: [raw: "echo build >>{{ farm }}/order"]}
- {hosts: app, serial: 2, tasks: [{LOG(drain), delegate_to: h4}, {LOG(release)}]}
- {hosts: localhost, tasks: [raw: "echo announce >>{{ farm }}/order"]}`},
	{name: "groups made on the way", failing: "h2", says: "unknown until it runs", text: `
- {hosts: app, tasks: [{raw: "grep -q h1 etc/hostname && printf leader || printf follower", register: part}, group_by: {key: "{{ part.stdout | default('none') }}"}]}
- {hosts: follower, serial: 1, tasks: [{LOG(follower)}]}
- {hosts: leader, tasks: [{LOG(leader)}]}`},
	{name: "end_play", failing: "h3", text: `
- {hosts: app, serial: 1, tasks: [{LOG(try)}, {meta: end_play, when: not ansible_check_mode}]}
- {hosts: all, strategy: free, tasks: [{LOG(after)}]}`},
}

func TestPlaybookMeansWhatAnsibleMeans(t *testing.T) {
	labtest.Slow(t)
	t.Parallel()
	sample := labtest.OneIn(2)
	for _, c := range playbooksAcrossHosts {
		if c.always && sample.Skips() {
			continue
		}
		t.Run(c.name, func(t *testing.T) {
			if !c.always && os.Getenv("RINGSIDE_TEST_ALL") == "" {
				t.Skip("set RINGSIDE_TEST_ALL=1")
			}
			b := playbookBench(t, c.text)
			if !strings.Contains(c.text, "hosts: db") && !strings.Contains(c.text, "hosts: all") {
				b.configure(`hosts: "tag:swift", environment`, `hosts: "all:!h4", environment`)
			}

			b.tool("ansible-playbook", "site.yml")
			want := fmt.Sprint(b.takeLogs())
			b.want(0, "apply c -y --reason test", c.says)
			if got := fmt.Sprint(b.takeLogs()); got != want {
				t.Errorf("got %q\nAnsible alone: %q", got, want)
			}

			b.Write(c.failing, "fail", "")
			b.tool("sh", "-c", "! ansible-playbook site.yml")
			allowed, _ := b.takeLogs()
			b.want(cli.ExitFailed, "apply c -y --reason test", "(exit code 1); fix that and apply the change again")
			logs, _ := b.takeLogs()
			if logs[c.failing] == nil {
				t.Errorf("the run did not reach %s", c.failing)
			}
			for host, lines := range logs {
				if len(lines) > len(allowed[host]) || !slices.Equal(lines, allowed[host][:len(lines)]) {
					t.Errorf("with a failing host, %s got %q; Ansible alone: %q", host, lines, allowed[host])
				}
			}
		})
	}
}

// attemptFile returns the path of a file of the run's first Ansible.
func (b *changeBench) attemptFile(name string) string {
	return filepath.Join(b.dir, "ringside/changes/c/runs", b.lastRun(), "attempt1", name)
}

// Promise (consent): After Ringside is killed, no further batch of a playbook starts, and a resume says what it repeats.
func TestKilledPlaybookWaits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, then, says, want string
		ansibleEnds            bool
	}{
		{"waiting", "resume", "no task of the playbook is repeated", "migrate read release", false},
		{"ended", "resume", `play "h1" runs again`, "migrate read read release", true},
		{"rolled back", "rollback", "", "migrate read", false},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.name != "waiting" && os.Getenv("RINGSIDE_TEST_ALL") == "" {
				t.Skip("set RINGSIDE_TEST_ALL=1")
			}
			b := playbookBench(t, `
- {hosts: h4, tasks: [{LOG(migrate)}]}
- {hosts: h1, tasks: [set_fact: {version: 7}, {LOG(read)}]}
- {hosts: h2, tasks: [raw: "echo x >began; until [ -e go ]; do sleep 0.05; done"]}
- {hosts: h1, tasks: [{LOG(release {{ version }})}]}`)
			cmd := b.child("apply c h[1-2,4]"+anyway, "")
			cmd.Env = append(cmd.Env, "PATH="+os.Getenv("PATH"))
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			sshtest.Until(t, "the first play", func() bool { return b.Read("h4", "log") != "" })
			sshtest.Until(t, "the third play", func() bool { return b.Read("h2", "began") != "" })
			cmd.Process.Kill()
			cmd.Wait()

			b.Write("h2", "go", "")
			await := func(file, want string) {
				path := b.attemptFile(file)
				sshtest.Until(t, file+" to say "+want, func() bool { text, _ := os.ReadFile(path); return strings.TrimSpace(string(text)) == want })
			}
			await("reached", "3")
			if c.ansibleEnds {
				b.in("h1", "touch '"+b.attemptFile("dismissed")+"'")
				await("code", "0")
			}
			b.has("h1", "../order", "migrate read")

			b.want(cli.ExitPlanned, "runs "+c.then+" "+b.lastRun()+" --dry-run", c.says)
			b.want(0, "runs "+c.then+" "+b.lastRun()+" -y --reason test")
			b.has("h1", "../order", c.want)
		})
	}
}

func TestPlaybookIsRefused(t *testing.T) {
	b := playbookBench(t, playbooksAcrossHosts[0].text)
	b.SetDown("h4", true)
	b.want(cli.ExitBlocked, "apply c -y --reason test", `later plays would run without play "db"`)

	b.writeAll(map[string]string{"site.yml": "- {hosts: app, strategy: mitogen_linear, tasks: [raw: touch log]}"})
	b.want(cli.ExitFailed, "apply c h1"+anyway, "under the strategy mitogen_linear")
	b.has("h1", "log", "absent")
}

func TestPreviewSeesStartAfterStop(t *testing.T) {
	b := playbookBench(t, `- hosts: h1
  environment: {PATH: "{{ farm }}/h1:/usr/bin:/bin"}
  tasks: [systemd: {name: queue, state: stopped}, systemd: {name: queue, state: started}]`)
	b.in("h1", `printf '#!/bin/sh\necho LoadState=loaded; echo ActiveState=active\n' >systemctl; chmod +x systemctl`)
	b.want(cli.ExitPlanned, "apply c h1 --dry-run", "stop queue", "start queue")
}

func TestPlanLooksBehindSkippedTasks(t *testing.T) {
	b := playbookBench(t, `- {hosts: app, tasks: [{raw: echo pending, register: m}, {include_tasks: migrate.yml, when: "'pending' in m.stdout | default('')"}]}`)
	b.write("files/migrate.yml", "- {raw: touch log, run_once: true}")
	b.want(cli.ExitPlanned, "apply c h[1-2] --dry-run", "because it uses run_once", "runs as "+strings.TrimSpace(b.in("h1", "id -un")))
}

func TestEmptyDryRunIsNoProof(t *testing.T) {
	b := playbookBench(t, `- {hosts: h1, tasks: [{name: hidden, LOG(ran), when: not ansible_check_mode},
  {LOG(variable), when: live, vars: {live: "{{ not ansible_check_mode }}"}},
  set_fact: {dry: "{{ ansible_check_mode }}"}, {name: fact, LOG(fact), when: not dry}, {name: never, LOG(never), when: farm == ''}]}`)
	b.want(0, "apply c h1 -y", "3 tasks that a dry run cannot see", "? hidden")
	b.has("h1", "log", "ran variable fact")
}

func TestRollbackRemovesWhatTheDryRunFailedOn(t *testing.T) {
	b := playbookBench(t, `- {hosts: h1, tasks: [copy: {content: site, dest: "{{ farm }}/h1/available"},
  {file: {src: "{{ farm }}/h1/available", dest: "{{ farm }}/h1/enabled", state: link}, ignore_errors: "{{ ansible_check_mode }}"}]}`)
	b.want(0, "apply c h1 -y")
	b.in("h1", "test -h enabled")
	b.want(0, "runs rollback "+b.lastRun()+anyway)
	b.in("h1", "test ! -h enabled")
}

func TestPlaybookBacksUpFilesUnderAnyAlias(t *testing.T) {
	b := playbookBench(t, `- {hosts: h1, tasks: [{lineinfile: {name: "{{ farm }}/h1/{{ item }}", line: new}, loop: [my conf]},
  {replace: {name: "{{ farm }}/h1/secret", regexp: old, replace: new}, no_log: true}]}`)
	b.in("h1", "echo old | tee 'my conf' >secret")
	b.want(0, "apply c h1 -y")
	b.has("h1", "my?conf secret", "old new new")
	b.want(0, "runs rollback "+b.lastRun()+anyway)
	b.has("h1", "my?conf secret", "old old")
}

func TestPreviewNamesWhatItReallyRan(t *testing.T) {
	b := playbookBench(t, `- {hosts: h1, tasks: [{name: warm, LOG(warm), check_mode: false},
  {name: look, raw: "true", check_mode: false, changed_when: false}, {name: later, LOG(later)}]}`)
	b.want(cli.ExitPlanned, "apply c h1 --dry-run", "the preview actually ran warm (check_mode: false)")
	b.has("h1", "log", "warm")
}

func TestPlaybookNeedsAnsiblesPrivateNames(t *testing.T) {
	b := playbookBench(t, `- {hosts: h1, tasks: [{LOG(ran), check_mode: false}]}`)
	b.want(0, "check --read-timeout 2m", "ansible-core 2.")

	// A plugin that loads first stands in for a version without the name.
	b.write("future/first.py", "from ansible.plugins.callback import CallbackBase\ndel CallbackBase._get_diff\n")
	b.Script("h1", "future", "ANSIBLE_CALLBACK_PLUGINS="+b.dir+`/future:$ANSIBLE_CALLBACK_PLUGINS exec ansible-playbook "$@"`)
	config, _ := os.ReadFile(b.env["RINGSIDE_CONFIG"])
	b.write("ringside.yaml", strings.Replace(string(config), "playbook:", "program: "+b.Path("h1", "bin/future")+", playbook:", 1))

	b.want(cli.ExitFailed, "check --read-timeout 2m", "lacks CallbackBase._get_diff")
	if r := b.run("apply", "c", "h1", "-y"); r.code == 0 || b.Read("h1", "log") != "" {
		t.Errorf("got %+v and the log %q, want a refusal before any task", r, b.Read("h1", "log"))
	}
}

func TestPlaybookMasksATasksEnvironment(t *testing.T) {
	b := playbookBench(t, `
- {hosts: db, vars: {word: hunter}, environment: {DB_PASSWORD: "{{ word }}1"}, tasks: [
  {shell: "echo $STAGE refused $API_TOKEN $DB_PASSWORD; false", environment: {STAGE: staging, API_TOKEN: "{{ word }}2"}}]}`)

	out := b.want(cli.ExitFailed, "apply c -y --reason test")
	out += b.want(0, "runs show "+b.lastRun()+" --logs", "staging refused ******** ********")
	if strings.Contains(out, "hunter") {
		t.Errorf("a secret is shown:\n%s", out)
	}
}

func TestPlaybookWritesNoSecretToItsFiles(t *testing.T) {
	b := playbookBench(t, `
- {hosts: db, vars: {db_password: hunter1, db: {url: "postgres://app:hunter2@db/app"}}, tasks: [
  {fail: {msg: "refused {{ db_password }} and {{ db.url | urlsplit('password') }}"}, when: not ansible_check_mode}, {LOG(ran)}]}`)

	out := b.want(cli.ExitFailed, "apply c -y --reason test", "refused ******** and ********")
	for _, name := range []string{"output", "report"} {
		text, _ := os.ReadFile(b.attemptFile(name))
		if !strings.Contains(string(text), "refused") || strings.Contains(out+string(text), "hunter") {
			t.Errorf("got %s\nand in %s: %s\nwant the message without its secrets", out, name, text)
		}
	}
}

func TestAReleaseInANewDirectoryIsRolledBackWhole(t *testing.T) {
	b := playbookBench(t, `- {hosts: h1, tasks: [{copy: {src: release/, dest: "{{ farm }}/h1/releases/2/"}},
  {file: {src: releases/2, path: "{{ farm }}/h1/current", state: link, force: true, follow: false}}]}`)
	b.write("files/release/page", "2")
	b.write("files/release/style", "2")
	b.in("h1", "mkdir -p releases/1; echo 1 >releases/1/page; ln -s releases/1 current")
	b.want(0, "apply c h1 -y")
	b.want(0, "runs rollback "+b.lastRun()+anyway)
	b.in("h1", "grep 1 current/page")
}

func TestRollbackRestoresADirectorysMode(t *testing.T) {
	b := playbookBench(t, `- {hosts: h1, tasks: [{file: {path: "{{ farm }}/h1/uploads", state: directory, mode: "2750"}},
  {file: {path: "{{ farm }}/h1/tree", state: directory, mode: "0700", recurse: true}}]}`)
	b.in("h1", "mkdir -m 755 uploads tree")
	b.want(0, "apply c h1 -y", "tree (no rollback)")
	b.want(cli.ExitFailed, "runs rollback "+b.lastRun()+anyway, "no backup of")
	b.in("h1", "stat -c %a uploads >mode")
	b.has("h1", "mode", "755")
}

// Promise (consent): A playbook never runs past a pause that waits for a person.
func TestPlaybookNeverSkipsAQuestion(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, pause, flags string
		code               int
		says, ran          string
	}{
		{"always", `pause: {prompt: Check the data}`, "", cli.ExitFailed, `waits for a person ("Check the data")`, "absent"},
		{"only in a real run", `pause: {}, when: not ansible_check_mode`, "", cli.ExitFailed, "waits for a person", "absent"},
		{"after a command", `pause: {}, when: moved is changed`, "", cli.ExitFailed, "if its condition holds", "migrate"},
		{"skipped", `pause: {}, when: ask | default(true) | bool`, " -e ask=no", 0, "", "migrate delete"},
		{"timed", `pause: {seconds: 1, prompt: Wait}`, "", 0, "", "migrate delete"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := playbookBench(t, `- {hosts: db, tasks: [{LOG(migrate), register: moved}, {`+c.pause+`}, {LOG(delete)}]}`)
			b.want(c.code, "apply c h4"+anyway+c.flags, c.says)
			b.has("h4", "log", c.ran)
		})
	}
}

func TestPlaybookGetsVariablesAndTags(t *testing.T) {
	b := playbookBench(t, `
- hosts: db
  tasks:
  - {LOG(app {{ release }} {{ db.port + 1 }} {{ colour }}), name: "release {{ release }}", tags: app}
  - {LOG(slow), tags: [app, slow]}
  - {LOG(other)}`)
	b.write("files/vars.yml", "colour: green\n")
	const flags = `-e release=2 -e {"db":{"port":5432}} -e @vars.yml --tags app --skip-tags slow`

	b.tool(append([]string{"ansible-playbook", "site.yml"}, strings.Fields(flags)...)...)
	want := fmt.Sprint(b.takeLogs())
	b.want(cli.ExitPlanned, "apply c h4 --dry-run "+strings.Replace(flags, "=2", "=1", 1), "release 1")
	b.want(0, "apply c h4"+anyway+" "+flags, "release 2")
	if got := fmt.Sprint(b.takeLogs()); got != want {
		t.Errorf("got %q\nAnsible alone: %q", got, want)
	}
	b.want(0, "changes show c h4", "applied only with --tags app --skip-tags slow")
}

func TestTagsMayLeaveAHostNothingToDo(t *testing.T) {
	b := playbookBench(t, `
- {hosts: h3, gather_facts: false, tasks: [{LOG(web), tags: web}]}
- {hosts: h4, gather_facts: false, tasks: [{LOG(db), tags: db}]}`)
	b.want(cli.ExitFailed, "apply c h3 h4 --dry-run --tags wbe", "--tags wbe leaves none")
	b.want(0, "apply c h3 h4 --tags web -y --reason test --accept preview/warning")
	b.has("h3", "log", "web")
}

// pinBench writes a variable, reversed, into a file that everyone can read. With "breaks", a real run then fails.
func pinBench(t *testing.T) *changeBench {
	b := playbookBench(t, `- {hosts: h1, tasks: [copy: {content: "{{ admin_pin | default(colour) | reverse }}\n", dest: "{{ farm }}/h1/pin", mode: "0644"},
  {fail: {}, when: breaks is defined and not ansible_check_mode}]}`)
	for dir := b.Path("h1", ""); strings.HasPrefix(dir, os.TempDir()+"/"); dir = filepath.Dir(dir) {
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

func TestAFailedRunWithASecretMakesLaterDiffsPrivate(t *testing.T) {
	b := pinBench(t)
	b.want(cli.ExitFailed, "apply c h1 -e admin_pin=Tr0ub4dor3 -e breaks=1"+anyway)
	if out := b.want(cli.ExitPlanned, "apply c h1 --dry-run -e colour=green --override test", "apply --reveal shows them"); strings.Contains(out, "3rod4bu0rT") {
		t.Errorf("a later preview has the secret:\n%s", out)
	}
}

func TestASecretVariableMakesEveryDiffPrivate(t *testing.T) {
	b := pinBench(t)
	b.write("files/pin.yml", "admin_pin: Tr0ub4dor3\n")
	b.write("files/db.json", `{"db":{"password":"Kv9w$nest@Zq7x"}}`)

	const preview, reversed = "apply c h1 --dry-run -e colour=green ", "3rod4bu0rT"
	b.want(cli.ExitPlanned, preview, "+neerg")
	for _, secret := range []string{"-e admin_pin=Tr0ub4dor3", "-e @pin.yml", "-e @db.json"} {
		if out := b.want(cli.ExitPlanned, preview+secret, "apply --reveal shows them"); strings.Contains(out, reversed) {
			t.Errorf("with %s, the output has the secret:\n%s", secret, out)
		}
	}
	b.want(cli.ExitPlanned, preview+"-e @pin.yml --reveal", reversed)

	b.want(0, "apply c h1 -e admin_pin=Tr0ub4dor3"+anyway)
	if out := b.want(cli.ExitPlanned, preview, "apply --reveal shows them"); strings.Contains(out, reversed) {
		t.Errorf("a later preview has the secret:\n%s", out)
	}
}

// Promise (secrets): A secret in a playbook's -e reaches its hosts, and is neither shown nor stored.
func TestPlaybookStoresNoSecretVariable(t *testing.T) {
	b := playbookBench(t, `- {hosts: db, tasks: [{LOG(set {{ admin_pin }}), name: "set {{ admin_pin }}"}, debug: {var: admin_pin}]}`)
	out := b.want(0, "apply c h4 -e admin_pin=Tr0ub4dor3"+anyway)
	b.has("h4", "log", "set Tr0ub4dor3")

	if out += b.want(0, "runs show "+b.lastRun(), "admin_pin=********"); strings.Contains(out, "Tr0ub4dor3") {
		t.Errorf("the output has the secret:\n%s", out)
	}
	err := filepath.WalkDir(filepath.Join(b.dir, "ringside"), func(path string, _ fs.DirEntry, err error) error {
		if text, _ := os.ReadFile(path); strings.Contains(string(text), "Tr0ub4dor3") {
			t.Errorf("%s has the secret", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
}
