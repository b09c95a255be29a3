package change

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// Run is one preview or application of a change on one host. The host stores a revision's
// files in ~/.ringside/changes/NAME/REVISION, and each run's output next to that directory.
type Run struct {
	Change   fleet.Change
	Revision string
	Options  Options
	Host     *ssh.Host
	ID       string
	Preview  bool
	Unmarked bool // a preview of a host that has no marker yet
	Several  bool // the change has other hosts too
	Become   bool // a playbook becomes another user here
	Held     []fleet.Unit
	Keep     []string // files to back up for a rollback
	Patterns []string // like Keep, but expanded on the host

	isByHand bool // a person reads the output
}

// asRoot wraps a script in sudo if the change requires it.
func asRoot(sudo bool, script string) string {
	if !sudo {
		return script
	}
	return "exec sudo -n -H sh -c " + shellquote.Join(script) + " sh\n"
}

// places returns shell code that sets $files and $out.
func (r Run) places() string {
	return fmt.Sprintf("base=$HOME/.ringside/changes/%s\nfiles=$base/%s out=$base/%s\n", r.Change.Name, r.Revision, shellquote.Join(r.ID+"."+r.Host.Spec().Name))
}

// checkMarker repeats the Refusal check on the host, in case the commands are run by hand.
func (r Run) checkMarker() string {
	if r.Preview && r.Unmarked {
		return `! grep -qs '[^[:space:]]' "${RINGSIDE_ROOT-}` + fleet.MarkerFile + `" || { echo "it has a marker now; preview it again" >&2; exit 1; }` + "\n"
	}

	var names []string
	for _, name := range fleet.EnvironmentNames(r.Change.Environment) {
		names = append(names, "-e", "environment="+name)
	}
	return fmt.Sprintf(`tr -s ' \t' '\n\n' <"${RINGSIDE_ROOT-}%s" | grep -qixF %s || { echo "the marker does not match" >&2; exit 1; }`+"\n",
		fleet.MarkerFile, shellquote.Join(append(names, "-e", "environment="+r.Change.Environment)...))
}

// NoMarker is the Refusal of a host without a marker.
const NoMarker = "no marker"

// Refusal returns the reason a host with this marker must not receive a change, or "" if
// there is none.
func Refusal(c fleet.Change, h fleet.Host, m fleet.Marker) string {
	switch env := m.Get("environment"); {
	case m == "":
		return NoMarker
	case env == "":
		return "marker has no environment"
	case !fleet.SameEnvironment(env, c.Environment):
		return "marker says " + env
	}
	return m.Conflict(h)
}

// stageScript unpacks its input under a temporary name, so a staged revision is always
// complete.
func (r Run) stageScript() string {
	return asRoot(r.Change.Sudo, r.checkMarker()+r.places()+`(umask 077; mkdir -p "$base") || exit
if [ -d "$files" ]; then touch "$files"; exit; fi
find "$base" -mindepth 1 -maxdepth 1 -mtime +31 -exec rm -rf {} +
trap 'rm -rf "$out.part"' EXIT
umask 022
mkdir "$out.part" && tar -xzmof - -C "$out.part" && { [ -d "$files" ] || mv "$out.part" "$files"; }
`)
}

// Stage sends the files to the host unless it already has them. It touches no live files.
func (r Run) Stage(ctx context.Context, b Bundle) error {
	s := ssh.Script{Name: "stage", Text: r.stageScript(), Input: bytes.NewReader(b.archive)}
	result, err := r.Host.Run(ctx, s)
	if err == nil && strings.Contains(result.Stderr, "No space left") {
		return errors.New("the disk is full")
	}
	return cmp.Or(err, r.Host.Check(s, result))
}

// discardUnread removes a preview's report, which may quote private files, if nobody fetches it: at once
// when the preview is stopped, and otherwise a minute after it has ended.
const discardUnread = `trap 'rm -rf "$out"; exit 143' TERM HUP
(cd / && $(command -v setsid) sh -c 'left=60
while [ -d "$0" ] && [ $left -gt 0 ]; do sleep 1; kill -0 "$1" || left=$((left - 1)); done
rm -rf "$0"' "$out" $$ &) </dev/null >/dev/null 2>&1
`

// Command returns the script that runs the tool on the host. Its exit code is the tool's.
func (r Run) Command() string {
	var held []string
	for _, u := range r.Held {
		held = append(held, u.Name)
	}
	verb, keep, forget := "preview", "", ""
	if !r.Preview {
		verb, keep, forget = "apply", sameFile+keepFile+r.keeping("keep"), forgetUnchanged
	} else if r.Change.Script == "" && !r.isByHand {
		keep = discardUnread
	}
	return fmt.Sprintf("# %s %s\n", verb, r.Change.Name) + asRoot(r.Change.Sudo, r.checkMarker()+r.places()+
		fmt.Sprintf("export RINGSIDE_HOLDS=%s RINGSIDE_ENVIRONMENT=%s\n", shellquote.Join(strings.Join(held, " ")), shellquote.Join(r.Change.Environment))+
		`[ -d "$files" ] || { echo "the staged files are gone; preview the change again" >&2; exit 1; }
mkdir "$out" || exit
`+keep+`cd "$files" || exit
`+toolOf(r.Change).command(r)+" </dev/null\ncode=$?\ncd\n"+forget+"exit $code\n")
}

// ByHand returns a script to run locally that is equivalent to Stage followed by Command.
func (r Run) ByHand(dir string, unsent []string) string {
	r.isByHand = true
	login, exclude := shellquote.Join(r.Host.Login().Args...), []string{"--exclude", ".git", "--exclude", ".svn"}
	for _, name := range unsent {
		exclude = append(exclude, "--exclude", "./"+name)
	}
	for _, pattern := range r.Change.Exclude {
		exclude = append(exclude, "--exclude", strings.Trim(pattern, "/"))
	}
	return fmt.Sprintf("set -e\ntar -czf - %s -C %s . | %s %s\n%s sh <<'RINGSIDE'\n%sRINGSIDE\n",
		shellquote.Join(exclude...), shellquote.Join(dir), login, shellquote.Join("sh -c "+shellquote.Join(r.stageScript())), login, r.Command())
}

// needs returns shell code that fails with a clear message if a program is missing.
func needs(program string) string {
	return fmt.Sprintf("command -v %s >/dev/null || { echo %s >&2; exit 127; }\n", shellquote.Join(program), shellquote.Join(program+" is not installed"))
}

// scriptCommand calls the interpreter itself where the home directory forbids execution. A dry run
// may print its changes on either stream.
func scriptCommand(r Run) string {
	script := shellquote.Join("./" + r.Change.Script)
	start := `with=; [ -x ` + script + ` ] || { with=$(sed -n '1s/^#!//p' ` + script + "); with=${with:-sh}; }\n$with " + script + " "
	if r.Preview {
		return start + shellquote.Join(append([]string{r.Change.DryRun}, r.Change.Args...)...) + ` >"$out/report" 2>"$out/errors" </dev/null
code=$?; cat "$out/errors" >&2; { echo; cat "$out/errors"; } >>"$out/report"; (exit $code)`
	}
	return start + shellquote.Join(r.Change.Args...)
}

// maxReport limits the size of a report. Puppet writes about 1 KB per resource.
const maxReport = 16 << 20

// Result fetches the report of a finished job and returns its effects, given the host's
// units. If the tool failed, it returns an error, and the effects up to the failure.
func (r Run) Result(ctx context.Context, job ssh.JobState, units []fleet.Unit) ([]Effect, error) {
	if job.Phase != ssh.Exited {
		return nil, errors.New("it was killed, or the host restarted")
	}
	script := r.places() + `if [ -e "$out/restored" ]; then echo ringside:restored; else echo ringside:report; cat "$out/report" 2>/dev/null; fi` + "\n"
	var discard string
	if r.Preview {
		script += `rm -rf "$out"` + "\n"
		discard = ssh.Job{Host: r.Host, ID: r.ID}.DiscardOutput() // it may quote private files
	}
	out, err := r.Host.Output(ctx, ssh.Script{Name: "report", Text: discard + asRoot(r.Change.Sudo, script+"exit 0\n"), Limit: maxReport})
	if err != nil {
		return nil, err
	}
	_, out, _ = bytes.Cut(out, []byte("ringside:"))
	report, ok := bytes.CutPrefix(out, []byte("report\n"))
	if !ok {
		return nil, ErrRolledBack
	}
	if r.Change.Puppet != "" && !r.Preview && noopRun.Match(report) {
		return nil, errors.New("the change was not applied, because Puppet ran with noop")
	}
	return toolOf(r.Change).read(report, job, units, r.Host.Spec().Name)
}

// Healthy runs the change's health check, if it has one.
func (r Run) Healthy(ctx context.Context) error {
	if r.Change.Health == "" {
		return nil
	}
	result, err := r.Host.Run(ctx, ssh.Script{Name: "health", Text: asRoot(r.Change.Sudo, "{ sh -c "+shellquote.Join(r.Change.Health)+` 2>&1 </dev/null; echo "ringside:$?"; } | tail -n 20`)})
	output, code, _ := strings.Cut(string(result.Out), "ringside:")
	if code = strings.TrimSpace(code); err != nil || code == "0" {
		return err
	}
	lines := strings.Split(strings.TrimSpace(output+result.Stderr), "\n")
	return errors.New(cmp.Or(clip(lines[len(lines)-1]), "exit code "+code))
}
