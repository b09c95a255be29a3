package change

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/ansiblecfg"
	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/records"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Play is one run of ansible-playbook on this machine, for a preview or to apply a change.
type Play struct {
	localJob
	store  *Store
	change fleet.Change
	run    string
}

// Play returns a part of a run. c is the change as it was planned.
func (b *Store) Play(c fleet.Change, run, part string) Play {
	return Play{localJob{filepath.Join(b.state, "runs", run, part)}, b, c, run}
}

// Order says what a Play does. It is kept with the job, for whoever finds it again.
type Order struct {
	Preview bool              `json:"preview"`
	Hosts   map[string]string `json:"hosts"` // with their answers to Identify
	Holds   Holds             `json:"holds"`
	Facts   bool              `json:"facts"` // the playbook may read the facts of other hosts

	Options Options `json:"-"`

	Unmarked []string `json:"unmarked,omitempty"` // hosts that a preview may look at although they have no marker
	Batches  []Batch  `json:"batches,omitempty"`  // nil lets Ansible run through
	Paced    bool     `json:"-"`                  // Hosts are those of one batch

	Before     map[string]map[string]int `json:"before"`           // as in Record, for the hosts that tasks are delegated to
	Worked     map[string]string         `json:"worked,omitempty"` // likewise
	Unreadable map[string][]string       `json:"unreadable"`       // by host: the labels of files without a backup
}

// identify prints the name and the marker of a machine.
const identify = `set -f; echo ringside:"$(uname -n)" $(cat "${RINGSIDE_ROOT-}` + fleet.MarkerFile + `" 2>/dev/null)`

// Identify asks a host who it is. Ansible's connection must get the same answer.
func Identify(ctx context.Context, h *ssh.Host) (string, error) {
	out, err := h.Answer(ctx, ssh.Script{Name: "identify", Text: identify})
	return strings.TrimSpace(string(out)), err
}

// aliases returns the names under which an inventory may list a host.
func aliases(h fleet.Host) []string {
	names := append([]string{h.Name}, h.IPs...)
	if h.SSH != nil && !isLocal(h.SSH.Address) {
		names = append(names, h.SSH.Address)
	}
	return names
}

func isLocal(name string) bool { return name == "localhost" || name == "127.0.0.1" || name == "::1" }

// named returns the fleet's hosts by the names that Ansible may use. An address that several
// hosts share names none of them.
func (b *Store) named() map[string]fleet.Host {
	out, shared := map[string]fleet.Host{}, map[string]bool{}
	for _, h := range b.Fleet {
		for _, name := range aliases(h) {
			other, taken := out[name]
			out[name], shared[name] = h, shared[name] || taken && other.Name != h.Name
		}
	}
	maps.DeleteFunc(out, func(name string, _ fleet.Host) bool { return shared[name] })
	for _, h := range b.Fleet {
		out[h.Name] = h
	}
	return out
}

// Order returns what the play was started with.
func (p Play) Order() (o Order, _ error) {
	text, err := bound.File(p.path("order"), maxReport)
	if err != nil {
		return o, err
	}
	return o, json.Unmarshal(text, &o)
}

// Start starts Ansible with the repository's own configuration and inventory.
func (p Play) Start(o Order) error {
	allowed, limit, holds := p.rules(o), []string{"localhost"}, map[string][]string{}
	for name := range allowed.Hosts {
		limit = append(limit, name)
	}
	for name, h := range p.store.named() {
		if _, units := o.Holds.Units(h.Name, p.store.Units[h.Name]); units != nil {
			holds[name] = units
		}
	}
	slices.Sort(limit)
	args := []string{"--limit", "@" + p.path("limit"), "-e", "@" + p.path("holds.json")}
	if o.Preview {
		args = append(args, "--check", "--diff")
	}
	return p.launch(allowed, o.Options, o.Facts, append(args, "./"+p.change.Playbook), map[string]any{"order": o, "limit": strings.Join(limit, "\n") + "\n",
		"holds.json": map[string]any{"ringside_all_holds": holds, "ringside_holds": "{{ ringside_all_holds[inventory_hostname] | default([]) }}"}})
}

// List starts an Ansible that only lists the hosts of the playbook's plays.
func (p Play) List(o Order) error {
	return p.launch(p.rules(o), o.Options, false, []string{"--list-hosts", "./" + p.change.Playbook}, map[string]any{})
}

var listedHosts = lazyregexp.New(`(?m)^    hosts \(\d+\):\n((?:      \S.*\n)*)`)

// Others returns the hosts that a finished List found, less those of the order. Ansible alone would
// know their facts, and no others. If a play's hosts depend on its tasks, the fleet stands in.
func (p Play) Others(o Order, job ssh.JobState) (hosts []string) {
	output, err := bound.File(p.path("output"), maxReport)
	if err != nil || job.Phase != ssh.Exited || job.Code != 0 {
		hosts = slices.Collect(maps.Keys(p.store.named()))
	}
	for _, m := range listedHosts.FindAllSubmatch(output, -1) {
		hosts = append(hosts, strings.Fields(string(m[1]))...)
	}
	own := p.rules(o).Hosts
	hosts = slices.DeleteFunc(hosts, func(name string) bool { return own[name] != "" || isLocal(name) })
	return slices.Compact(slices.Sorted(slices.Values(hosts)))
}

// Gather starts an Ansible that only reads the facts of other hosts, which --limit would hide from
// hostvars.
func (p Play) Gather(o Order, hosts []string) error {
	allowed := p.rules(o)
	allowed.Gathers, allowed.Hosts = true, map[string]string{}
	o.Options.SkipTags = "" // they are meant for the user's own tasks
	if err := ownfile.Dir(p.dir); err != nil {
		return err
	}
	for _, vars := range []string{"group_vars", "host_vars"} { // Ansible looks for them beside the playbook
		from, _ := filepath.Abs(filepath.Join(p.store.Dir, filepath.Dir(p.change.Playbook), vars))
		if _, err := os.Stat(from); err == nil {
			if err := os.Symlink(from, p.path(vars)); err != nil {
				return err
			}
		}
	}
	return p.launch(allowed, o.Options, true, []string{"--check", p.path("gather.yml")}, map[string]any{"gather.yml": []any{
		map[string]any{"hosts": hosts, "gather_facts": false, "tasks": []any{map[string]any{"setup": nil, "tags": "always"}}}}})
}

// Unread returns those of the hosts whose facts a finished Gather did not get. A host that it
// never mentions counts only if Ansible died: otherwise the inventory does not list it.
func (p Play) Unread(hosts []string) (unread []string) {
	events, _ := p.events() // a damaged report has no end
	ended := slices.ContainsFunc(events, func(e event) bool { return e.End })
	failed, answered, refused := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, e := range events {
		failed[e.Host] = failed[e.Host] || e.Unreachable || e.Failed
		answered[e.Host] = answered[e.Host] || e.Module == "setup"
		refused[e.Host] = refused[e.Host] || e.Refused != ""
	}
	for _, host := range hosts {
		if !refused[host] && (failed[host] || !ended && !answered[host]) {
			unread = append(unread, sanitize.Line(host))
		}
	}
	return unread
}

// NeedsFacts reports whether a playbook may read the facts of other hosts.
func (b Bundle) NeedsFacts() bool { return b.uses.facts != "" }

func (p Play) rules(o Order) rules {
	r := rules{Hosts: map[string]string{}, Held: map[string]string{}, HeldUnits: map[string][]string{}, Identify: identify, Tag: "ringside-" + p.run,
		Environments: append(slices.Clone(fleet.EnvironmentNames(p.change.Environment)), strings.ToLower(p.change.Environment))}
	r.Names, r.Batches, r.Patience = map[string]string{}, o.Batches, (Patience + p.change.Settling()).Seconds()

	whole := map[string]bool{}
	for _, h := range p.store.Hosts {
		whole[h.Name] = true
	}
	for name, h := range p.store.named() {
		r.Names[name] = h.Name
		if slices.Contains(o.Unmarked, h.Name) {
			r.Unmarked = append(r.Unmarked, name)
		}
		if identity, ok := o.Hosts[h.Name]; ok {
			r.Hosts[name] = identity
		}
		if whole[h.Name] {
			r.Whole = append(r.Whole, name)
		}
		if hold := o.Holds[h.Name]; hold != "" {
			r.Held[name] = hold
		}
		held, _ := o.Holds.Units(h.Name, p.store.Units[h.Name])
		for _, u := range held {
			r.HeldUnits[name] = append(r.HeldUnits[name], serviceNames(u)...)
		}
	}
	return r
}

// launch writes the job's files, each as it is or as JSON, and starts it.
func (p Play) launch(allowed rules, options Options, facts bool, args []string, files map[string]any) error {
	if options.AreSecretsLost() {
		return ErrSecretsLost
	}
	dir, program, err := p.store.findAnsible(p.change)
	if err != nil {
		return err
	}
	config := ansiblecfg.Active(dir)
	if info, err := os.Stat(dir); err == nil && info.Mode()&0o002 != 0 && config.Dir == dir && os.Getenv("ANSIBLE_CONFIG") == "" {
		return errors.New("anyone may write to the change's directory, so Ansible would ignore its ansible.cfg; run chmod o-w on it")
	}
	p.forgetOldRuns()
	files["rules"], files["plugins/ringside.py"] = allowed, plugin
	for name, content := range files {
		if text, ok := content.(string); ok {
			content = records.Text(text)
		}
		if err := records.Save(p.path(name), content); err != nil {
			return err
		}
	}
	plugins := cmp.Or(os.Getenv("ANSIBLE_CALLBACK_PLUGINS"), strings.Join(config.Paths(":", "defaults.callback_plugins"), ":"),
		"~/.ansible/plugins/callback:/usr/share/ansible/plugins/callback")
	env := append(os.Environ(), "ANSIBLE_NOCOLOR=1", "ANSIBLE_FORCE_COLOR=0", "ANSIBLE_CALLBACK_PLUGINS="+p.path("plugins")+":"+plugins,
		"RINGSIDE_OUT="+p.dir, "RINGSIDE_ENVIRONMENT="+p.change.Environment, "LANG="+cmp.Or(os.Getenv("LANG"), "C.UTF-8"))
	// Ansible sees the facts of hosts outside its --limit only through a cache.
	if own := cmp.Or(os.Getenv("ANSIBLE_CACHE_PLUGIN"), config.Values["defaults.fact_caching"], "memory"); facts && strings.HasSuffix(own, "memory") {
		env = append(env, "ANSIBLE_CACHE_PLUGIN=jsonfile", "ANSIBLE_CACHE_PLUGIN_CONNECTION="+filepath.Join(p.store.state, "facts"), "ANSIBLE_CACHE_PLUGIN_TIMEOUT=0")
		if cmp.Or(os.Getenv("ANSIBLE_GATHERING"), config.Values["defaults.gathering"]) == "smart" { // it would take the cached facts for those of this run
			env = append(env, "ANSIBLE_GATHERING=implicit")
		}
	}
	if options.secrets != nil {
		list, _ := json.Marshal(options.secrets)
		env = append(env, "RINGSIDE_SECRETS="+string(list)) // for masking.py
	}
	return p.start(dir, env, slices.Concat([]string{program}, p.change.Args, options.args(), args))
}

func (p Play) forgetOldRuns() {
	runs := filepath.Join(p.store.state, "runs")
	entries, _ := os.ReadDir(runs)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && time.Since(info.ModTime()) > ssh.JobsKept+24*time.Hour {
			_ = os.RemoveAll(filepath.Join(runs, e.Name())) // the next run tries again
		}
	}
}

// Forget removes all that is kept of the run.
func (p Play) Forget() { _ = os.RemoveAll(filepath.Dir(p.dir)) } // or else forgetOldRuns does

// SameFiles returns an error unless the repository is as it was planned. Files that appear once
// the run has begun do not count, since playbooks generate passwords and fetch files.
func (p Play) SameFiles(ctx context.Context, revision string) error {
	now, err := scan(ctx, p.store.Dir, p.change, io.Discard)
	if err != nil {
		return err
	}
	var first map[string]string
	path := filepath.Join(filepath.Dir(p.dir), "files")
	text, err := bound.File(path, maxReport)
	switch {
	case errors.Is(err, fs.ErrNotExist) && now.Revision != revision:
		return errors.New("its files have changed since the preview; apply the change again")
	case errors.Is(err, fs.ErrNotExist):
		return records.Save(path, now.sums)
	case err == nil:
		err = json.Unmarshal(text, &first)
	}
	for _, name := range slices.Sorted(maps.Keys(first)) {
		if now.sums[name] != first[name] {
			return fmt.Errorf("%s has changed since the preview; if the playbook writes it, list it under exclude", name)
		}
	}
	return err
}

// ByHand returns a script that runs the playbook for one host without Ringside.
func (b *Store) ByHand(host string, preview bool) string {
	args := slices.Concat([]string{cmp.Or(b.Change.Program, "ansible-playbook")}, b.Change.Args, []string{"--limit", host + ",localhost"})
	if preview {
		args = append(args, "--check", "--diff")
	}
	return fmt.Sprintf("# This checks neither markers nor holds.\ncd %s && %s\n", shellquote.Join(b.Dir), shellquote.Join(append(args, "./"+b.Change.Playbook)...))
}

// endTasks ends the processes that carry the tag of run $id, and their descendants. It prints those
// that survive.
const endTasks = `all= found=$(grep -ls -e ": ringside[-]$id" /proc/[0-9]*/cmdline | cut -d/ -f3)
while [ -n "$found" ]; do
all="$all $found"
found=$(for p in $found; do grep -ls "^PPid:[[:space:]]*$p\$" /proc/[0-9]*/status; done | cut -d/ -f3)
done
left() { for p in $all; do ! grep -qs '^State:[[:space:]]*[^Z[:space:]]' /proc/$p/status || echo $p; done; }
for signal in TERM KILL; do
[ -n "$(left)" ] || exit 0
kill -$signal $(left) 2>/dev/null
for pause in 0.1 0.2 0.7 2 2; do [ -z "$(left)" ] || sleep $pause; done
done
for p in $(left); do echo "ringside:$p"; done
`

// EndTasks ends what a stopped Ansible left running on the host, and confirms that it is gone.
func (r Run) EndTasks(ctx context.Context) error {
	left, err := r.answers(ctx, "stop", "id="+shellquote.Join(r.ID)+"\n"+endTasks)
	if left != nil {
		return fmt.Errorf("a task is still running as process %s, and the SSH user is not allowed to end it", strings.Join(left, ", "))
	}
	return err
}
