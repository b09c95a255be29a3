package change

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
)

var (
	//go:embed callback.py
	callbackSource string
	//go:embed guard.py
	guardSource string
	//go:embed batches.py
	batchesSource string

	//go:embed masking.py
	maskingSource string

	plugin = callbackSource + maskingSource + guardSource + batchesSource
)

// rules tells guard.py what a playbook may do. Hosts go by any name that Ansible may use.
type rules struct {
	OnHost  bool `json:"on_host,omitempty"` // Ansible runs on the host itself
	Several bool `json:"several,omitempty"` // and on others too
	Gathers bool `json:"gathers,omitempty"` // any host of the environment may be read

	Hosts        map[string]string   `json:"hosts"`           // the hosts to work on, with their answer to Identify
	Whole        []string            `json:"whole,omitempty"` // all hosts of the change
	Held         map[string]string   `json:"held"`
	HeldUnits    map[string][]string `json:"held_units"`
	Environments []string            `json:"environments"`
	Identify     string              `json:"identify,omitempty"`
	Tag          string              `json:"tag,omitempty"`
	Unmarked     []string            `json:"unmarked,omitempty"` // see Order

	Names    map[string]string `json:"names"` // each host's name in the fleet, which Batches use
	Batches  []Batch           `json:"batches,omitempty"`
	Patience float64           `json:"patience,omitempty"` // in seconds
	PID      int               `json:"pid,omitempty"`      // of the Ringside that admitted a batch
}

// ansibleCommand writes an inventory of one host, whose groups are its role and its tags.
func ansibleCommand(r Run) string {
	program, h := cmp.Or(r.Change.Program, "ansible-playbook"), r.Host.Spec()
	inventory := h.Name + "\n"
	for _, group := range append([]string{h.Role}, h.Tags...) {
		if group != "" {
			inventory += "[" + group + "]\n" + h.Name + "\n"
		}
	}
	allowed := rules{OnHost: true, Several: r.Several, Held: map[string]string{}, HeldUnits: map[string][]string{}}
	for _, u := range r.Held {
		allowed.HeldUnits[h.Name] = append(allowed.HeldUnits[h.Name], serviceNames(u)...)
	}
	text, _ := json.Marshal(allowed)
	args := []string{program, "--connection=local"}
	if r.Preview {
		args = append(args, "--check", "--diff")
	}
	return needs(program) + "printf %s " + shellquote.Join(inventory) + ` >"$out/inventory" && printf %s ` + shellquote.Join(string(text)) + ` >"$out/rules" || exit
cat >"$out/ringside.py" <<'PYTHON' || exit
` + plugin + `PYTHON
export LANG="${LANG:-C.UTF-8}" ANSIBLE_NOCOLOR=1 ANSIBLE_FORCE_COLOR=0 ANSIBLE_CALLBACK_PLUGINS="$out" RINGSIDE_OUT="$out"
` + shellquote.Join(slices.Concat(args, r.Change.Args, r.Options.args())...) + ` -i "$out/inventory" ` + shellquote.Join("./"+r.Change.Ansible)
}

// event is a line of the report that the plugin writes.
type event struct {
	Host, On                                       string // On is where the task was delegated to
	Play                                           int
	Task, Module, Message, Path, Name, State, Diff string
	Changed, Unchecked, Failed, Unreachable        bool
	Mode                                           string // that the task gives its file
	Output                                         string // the file with what a failed task printed
	Packages                                       string // as the task names them
	Reboots                                        bool   // it does if it runs
	Ran                                            bool   // it has really changed something, in a dry run
	Tree, Once, Become                             bool
	Blind, New, Existed                            bool // see Effect
	MayAsk                                         bool // see Effect
	Step                                           int  // the task's number
	Picked                                         bool // it ran here, under a condition that may exclude other hosts

	Outline *PlayOutline
	Tie     string // see PlayOutline
	Waits   bool   // Ansible has come to the gate of Batch
	Batch   int

	User            string // as whom tasks run
	Refused         string
	Reached, Marked string // a machine whose marker was read, and the host that the marker names
	Root            string // a machine on which Ansible logged in as root, or became another user

	Version      string   // of ansible-core, with End
	End, Verdict bool     // Verdict is absent from the reports of older versions
	Bad          []string // the hosts that Ansible counts as failed
	Early        bool     // their failure ended the playbook for all
}

func parseEvents(report []byte) (out []event, _ error) {
	for line := range bytes.Lines(report) {
		var e event
		if json.Unmarshal(line, &e) != nil {
			return out, errors.New("the report from Ansible is not JSON")
		}
		out = append(out, e)
	}
	return out, nil
}

var serviceStates = map[string]Kind{"started": Start, "restarted": Restart, "reloaded": Restart, "stopped": Stop}

// effect returns what a task changed, if anything.
func (e event) effect() (x Effect, ok bool) {
	x = Effect{Kind: Other, Name: e.Task, Diff: changedLines(e.Diff), Once: e.Once, Become: e.Become, Play: e.Play}
	switch {
	case e.Unchecked, e.Changed && slices.Contains([]string{"command", "shell", "script", "raw"}, e.Module):
		x.Kind, x.Diff = Command, nil
	case e.Blind && !e.Changed:
		x.Blind = true
		x.MayAsk = e.MayAsk
		if e.namesOneFile() { // so that it is backed up
			x.Kind, x.Name = File, e.Path
		}
	case !e.Changed, e.Module == "group_by", e.Module == "add_host":
		return x, false
	case serviceStates[e.State] != "" && slices.Contains([]string{"service", "systemd", "systemd_service", "sysvinit"}, e.Module):
		x.Kind, x.Name, x.Diff = serviceStates[e.State], e.Name, nil
		x.New = e.New
		x.Reload = e.State == "reloaded"
	case path.IsAbs(e.Path):
		x.Kind, x.Name, x.Lost, x.Bare = File, e.Path, e.Tree, e.Module == "file" && e.State == "directory"
		x.Existed = x.Bare && e.Existed
	default:
		x.Lost = e.Tree || e.Path != ""
		if x.Diff == nil && e.Packages != "" {
			x.Diff = []string{cmp.Or(e.State, "present") + ": " + strings.Join(namesIn(e.Packages), ", ")}
		}
		x.Removes = e.removes()
	}
	isOfAttributes := e.Module == "file" || e.Module == "synchronize" || e.Module == "unarchive"
	if e.Path != "" && !isOfAttributes {
		x.Quoted = len(x.Diff)
		x.Closed = isClosedMode(e.Mode)
	}
	x.Reboot = e.Reboots
	if e.Ran {
		x.RanAs = clip(e.Task)
	}
	return x, true
}

// namesOneFile reports whether a task's arguments alone say which file it writes. Those of a task that was
// skipped are not filled in.
func (e event) namesOneFile() bool {
	writes := slices.Contains([]string{"file", "copy", "template", "lineinfile", "blockinfile", "replace", "ini_file"}, e.Module)
	isSpelledOut := path.IsAbs(e.Path) && !strings.Contains(e.Path, "{")
	return writes && isSpelledOut && !e.Tree && e.State != "directory"
}

var removedByApt = lazyregexp.New(`will be REMOVED:((?:\n +.*)+)`)

func (e event) removes() []string {
	if !slices.Contains([]string{"absent", "removed", "stopped"}, e.State) {
		return nil
	}
	if m := removedByApt.FindStringSubmatch(e.Diff); m != nil {
		return namesIn(m[1])
	}
	return namesIn(cmp.Or(e.Packages, e.Name))
}

// Declined is the error for a task that Ringside did not let run.
type Declined string

func (d Declined) Error() string { return string(d) }

// Stopped is the error for a playbook that ended at a task that failed.
type Stopped string

func (s Stopped) Error() string { return string(s) }

// verdict returns Ansible's own judgement of the events that mine picks, which are those of one
// host. A failure that the playbook rescued or ignored is none.
func verdict(events []event, mine func(host string) bool) error {
	var failed, here error
	for _, e := range events {
		switch {
		case e.Refused != "" && (e.Host == "" || mine(e.Host)):
			return Declined(e.Refused)
		case e.End && e.Verdict && !slices.ContainsFunc(e.Bad, mine):
			if here != nil && slices.ContainsFunc(e.Bad, isLocal) { // a play for localhost serves all hosts
				return here
			} else if e.Early {
				return Stopped("Ansible stopped early, because it failed on " + human.Few(e.Bad, 3))
			}
			return nil
		case e.End && e.Verdict:
			return cmp.Or(failed, error(failure("Ansible counts it as failed")))
		case e.End:
			return failed
		case !mine(e.Host):
			if isLocal(e.Host) && (e.Failed || e.Unreachable) {
				here = Stopped(e.Task + " on localhost: " + e.Message)
			}
		case e.Unreachable:
			failed = failure("Ansible cannot reach it: " + e.Message)
		case e.Failed:
			failed = Stopped(e.Task + ": " + e.Message)
		}
	}
	return errors.New("the report from Ansible is incomplete")
}

// parseAnsible parses the report of an Ansible that ran on the host itself.
func parseAnsible(report []byte, _ []fleet.Unit) (out []Effect, _ error) {
	events, err := parseEvents(report)
	if err != nil {
		return nil, err
	}
	for _, e := range events {
		if x, ok := e.effect(); ok && !e.Failed {
			x.Once, x.Become, x.Play = false, false, 0
			out = append(out, x)
		}
	}
	if len(events) == 1 && events[0].End {
		return nil, errors.New(`no task ran: plays must target "all" or the host's name, role or tag`)
	}
	return out, verdict(events, func(string) bool { return true })
}

// Unfit returns why a repository would not mean on each host what it means to Ansible, or "".
func (b Bundle) Unfit(c fleet.Change) string {
	var causes []string
	if _, ok := option(c.Args, "-i", "--inventory", "--inventory-file"); ok {
		causes = append(causes, "with an inventory in args, each host would run the plays of all hosts")
	}
	if b.uses.variables != "" {
		causes = append(causes, fmt.Sprintf("the inventory's variables in %s would be ignored", b.uses.variables))
	}
	if b.uses.groups != "" {
		causes = append(causes, fmt.Sprintf("%s refers to other hosts, which Ansible would not know", b.uses.groups))
	}
	if c.Ansible == "" || causes == nil {
		return ""
	}
	return strings.Join(causes, "; ") + ": use playbook: in place of ansible:"
}
