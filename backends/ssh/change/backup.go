package change

import (
	"context"
	"errors"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/shellquote"
	"ringside/backends/ssh"
)

// sameFile tests whether two files have the same content, mode and owner. Its state sums those
// up for one file.
const sameFile = `owner() { ls -ldn "$1" | awk '{ print $1, $3, $4 }'; }
same() { [ "$(owner "$1")" = "$(owner "$2")" ] && if [ -h "$1" ]; then [ "$(readlink "$1")" = "$(readlink "$2")" ]; else cmp -s "$1" "$2"; fi; } 2>/dev/null
state() { if [ -h "$1" ]; then readlink "$1"; elif [ -e "$1" ]; then owner "$1"; [ ! -f "$1" ] || cksum <"$1"; fi; } 2>/dev/null
`

// keepFile saves a file as N and its path as N.path. If the file does not exist yet, it
// writes only N.path. A file that a run has saved before keeps its first backup. Of a directory, N.dir has
// the path, and N.mode the owner and mode.
const keepFile = ssh.CopyWhole + `n=0
keepDirectory() {
! grep -qsxF -e "$1" "$out"/*.dir || return 0
n=$((n + 1)); while [ -e "$out/$n.dir" ]; do n=$((n + 1)); done
` + ownerAndMode + ` "$1" >"$out/$n.mode" && printf '%s\n' "$1" >"$out/$n.dir" || exit
}
keep() {
[ ! -d "$1" ] || [ -h "$1" ] || { keepDirectory "$1"; return; }
[ ! -h "$1" ] || { to=$(readlink -f "$1") && keep "$to"; }
[ -f "$1" ] || [ -h "$1" ] || [ ! -e "$1" ] || return 0
! grep -qsxF -e "$1" "$out"/*.path || return 0
n=$((n + 1)); while [ -e "$out/$n.path" ]; do n=$((n + 1)); done
{ [ ! -e "$1" ] && [ ! -h "$1" ] || copy "$1" "$out/$n"; } && printf '%s\n' "$1" >"$out/$n.path" || exit
}
`

const ownerAndMode = `stat -c '%u:%g %a'`

// eachDirectory begins a loop over the saved directories $f. $was and $is are their owner and mode.
const eachDirectory = `for p in "$out"/*.dir; do
f=$(cat "$p" 2>/dev/null) && [ -d "$f" ] && [ ! -h "$f" ] || continue
was=$(cat "${p%.dir}.mode") is=$(` + ownerAndMode + ` "$f")
`

// forgetUnchanged drops the backups of unchanged files, so a rollback restores only what
// this run changed. For the others, it writes the state in which the run left them to N.left.
const forgetUnchanged = `for p in "$out"/*.path; do
f=$(cat "$p" 2>/dev/null) || continue
if same "$f" "${p%.path}" || [ ! -e "$f" -a ! -e "${p%.path}" -a ! -h "${p%.path}" ]; then rm -f "$p" "${p%.path}"
elif [ ! -e "${p%.path}.left" ]; then state "$f" >"${p%.path}.left"; fi
done
` + eachDirectory + `if [ "$is" = "$was" ]; then rm -f "$p"; elif [ ! -e "$p.left" ]; then echo "$is" >"$p.left"; fi
done
`

// keeping returns shell code that calls a function for each file to back up.
func (r Run) keeping(function string) (code string) {
	for _, path := range r.Keep {
		code += function + " " + shellquote.Join(path) + "\n"
	}
	for _, pattern := range r.Patterns {
		code += "pattern=" + shellquote.Join(pattern) + "; IFS=; for f in $pattern; do " + function + ` "$f"; done; unset IFS` + "\n"
	}
	return code
}

// privileged wraps a script so that it has the tool's privileges.
func (r Run) privileged(script string) string {
	if r.Become && !r.Change.Sudo {
		return `if [ "$(id -u)" != 0 ] && sudo -n true 2>/dev/null; then` + "\n" + asRoot(true, script) + "fi\n" + script
	}
	return asRoot(r.Change.Sudo, script)
}

// answers runs a script with the tool's privileges, and returns the lines that it prefixed with
// "ringside:".
func (r Run) answers(ctx context.Context, name, script string) (lines []string, _ error) {
	out, err := r.Host.Output(ctx, ssh.Script{Name: name, Text: r.privileged(r.places() + script)})
	for line := range strings.Lines(string(out)) {
		if text, ok := strings.CutPrefix(line, "ringside:"); ok {
			lines = append(lines, strings.TrimSpace(text))
		}
	}
	return lines, err
}

// Backup saves the files of a run whose tool is on this machine. It returns the files that the
// login could not put back.
func (r Run) Backup(ctx context.Context) (lost []string, _ error) {
	return r.answers(ctx, "backup", r.checkMarker()+keepFile+`(umask 077; mkdir -p "$out") && rm -f "$out/restored" "$out"/*.left || exit
find "$base" -mindepth 1 -maxdepth 1 -mtime +31 -exec rm -rf {} +
`+restorable+`try() { if restorable "$1"; then keep "$1"; else echo "ringside:$1"; fi; }
`+r.keeping("try"))
}

// restorable tests whether this user could put a file back.
const restorable = `restorable() {
if [ -d "$1" ] && [ ! -h "$1" ]; then [ "$(id -u)" = 0 ] || [ -O "$1" ]; return; fi
d=${1%/*}; while [ -n "$d" ] && [ ! -e "$d" ]; do d=${d%/*}; done
[ -w "${d:-/}" ] && { [ ! -f "$1" ] || [ "$(id -u)" = 0 ] || [ -r "$1" -a -O "$1" ]; }
}
`

// MarkUnsavable returns the effects with Lost set where no backup can be made. A script's line may
// name anything, so that includes its directories and its files of over 256 MB. A directory that the change
// itself creates needs no backup.
func (r Run) MarkUnsavable(ctx context.Context, effects []Effect) ([]Effect, error) {
	effects, err := r.markNewDirectories(ctx, effects)
	if err != nil {
		return effects, err
	}

	test := `! restorable "$1"`
	switch {
	case r.Keep == nil, r.Change.Script == "" && r.Change.Playbook == "": // such a tool has the rights of its backup
		return effects, nil
	case r.Change.Script != "":
		test += ` || [ -d "$1" -a ! -h "$1" ] || [ -n "$(find -L "$1" -prune -size +524288 2>/dev/null)" ]`
	}

	effects, err = r.chooseReadings(ctx, effects)
	if err != nil {
		return effects, err
	}

	r.Patterns = nil
	unsavable, err := r.answers(ctx, "savable", restorable+`try() { if `+test+`; then echo "ringside:$1"; fi; }`+"\n"+r.keeping("try"))

	effects = slices.Clone(effects)
	for i, e := range effects {
		if e.Kind == File && e.Host == "" && !e.isNewDirectory() && slices.Contains(unsavable, e.Name) {
			isSpelledOut := slices.ContainsFunc(r.Keep, func(file string) bool { return strings.HasPrefix(path.Clean(file), path.Clean(e.Name)+"/") })
			effects[i].Bare = isSpelledOut || e.Existed
			effects[i].Lost = !isSpelledOut || e.Existed
		}
	}
	return effects, err
}

// isAbsent tests whether a path is seen not to exist. In a directory that this user cannot enter, it might.
const isAbsent = `isNew() {
d=${1%/}; while [ -n "$d" ] && [ ! -e "$d" ] && [ ! -h "$d" ]; do d=${d%/*}; done
[ "$d" != "${1%/}" ] && [ -x "${d:-/}" ]
}
`

// wasAbsent tests whether a path is a directory now, and had nothing to back up before the run.
const wasAbsent = `isNew() {
[ -d "$1" ] && [ ! -h "$1" ] && p=$(grep -lsxF -e "$1" "$out"/*.path) && [ ! -e "${p%.path}" ] && [ ! -h "${p%.path}" ]
}
`

// markNewDirectories finds the trees that a tool is about to fill from nothing. Of the paths that a script
// names, only its run shows which are directories.
func (r Run) markNewDirectories(ctx context.Context, effects []Effect) ([]Effect, error) {
	isScript := r.Change.Script != ""
	mayBeNew := func(e Effect) bool {
		isTree := e.Lost && r.Change.Playbook+r.Change.Ansible != ""
		return e.Kind == File && e.Host == "" && (isTree || (isScript && !e.Lost))
	}

	tests := ""
	for _, e := range effects {
		if mayBeNew(e) {
			tests += "try " + shellquote.Join(e.Name) + "\n"
		}
	}
	if tests == "" {
		return effects, nil
	}

	isNew := isAbsent
	if isScript {
		isNew = wasAbsent
	}
	created, err := r.answers(ctx, "new-directories", isNew+`try() { if isNew "$1"; then echo "ringside:$1"; fi; }`+"\n"+tests)

	effects = slices.Clone(effects)
	for i, e := range effects {
		if mayBeNew(e) && slices.Contains(created, e.Name) {
			effects[i].markAsNewDirectory()
		}
	}
	return effects, err
}

// Trim follows Backup once the tool has ended. It returns ErrRolledBack if the files have been restored.
func (r Run) Trim(ctx context.Context) error {
	restored, err := r.answers(ctx, "trim", `if [ -e "$out/restored" ]; then echo ringside:restored; exit; fi`+"\n"+sameFile+forgetUnchanged)
	if restored != nil {
		return ErrRolledBack
	}
	return err
}

// ErrRolledBack means that a run finished, but its files have since been restored.
var ErrRolledBack = errors.New("it was rolled back; apply the change again")

// eachToRestore begins a loop over the files $f that differ from their backups $old.
const eachToRestore = sameFile + `[ -d "$out" ] || exit 0
there() { [ -e "$1" ] || [ -h "$1" ]; }
for p in "$out"/*.path; do
f=$(cat "$p" 2>/dev/null) && old=${p%.path} && ! same "$f" "$old" || continue
there "$old" || [ -f "$f" ] || [ -h "$f" ] || continue
`

// Drift sorts the files that a rollback would replace or remove, by what happened after the run.
type Drift struct {
	Untouched, Edited []string
	Unknown           []string // the run did not record how it left them
}

// Drift compares the host's files with what the run left.
func (r Run) Drift(ctx context.Context) (d Drift, _ error) {
	lines, err := r.answers(ctx, "drift", eachToRestore+`if [ ! -e "$old.left" ]; then echo "ringside:unknown $f"
elif [ "$(state "$f")" = "$(cat "$old.left")" ]; then echo "ringside:untouched $f"
else echo "ringside:edited $f"; fi
done
`+eachDirectory+`[ "$is" != "$was" ] || continue
if [ -e "$p.left" ] && [ "$is" != "$(cat "$p.left")" ]; then echo "ringside:edited $f"; else echo "ringside:untouched $f"; fi
done
`)

	lists := map[string]*[]string{"unknown": &d.Unknown, "untouched": &d.Untouched, "edited": &d.Edited}
	for _, line := range lines {
		if word, path, _ := strings.Cut(line, " "); lists[word] != nil {
			*lists[word] = append(*lists[word], clip(path))
		}
	}
	return d, err
}

// KeptDir is where a rollback puts what it replaces or removes, in the home directory of the user
// that the change runs as. Nothing expires there.
const KeptDir = ".ringside/kept"

// Restore restores the files that the run replaced and removes those it created. It first copies
// each to KeptDir. It returns a line for each file, also if it has failed on others.
func (r Run) Restore(ctx context.Context) ([]string, error) {
	return r.answers(ctx, "revert", "failed=\n"+ssh.CopyWhole+eachToRestore+`[ ! -d "$f" ] || [ -h "$f" ] || { echo "$f is a directory now; move it away, then retry the rollback" >&2; failed=1; continue; }
kept=
if there "$f"; then
kept=$HOME/`+KeptDir+`/${out##*/}$f
while there "$kept"; do kept=$kept~; done
(umask 077; mkdir -p "${kept%/*}") && copy "$f" "$kept" || { failed=1; continue; }
fi
if there "$old"; then
{ [ -d "${f%/*}/" ] || mkdir -p "${f%/*}"; } && restore "$old" "$f.ringside" && { [ ! -d "$f" ] || rm -f "$f"; } && mv -f "$f.ringside" "$f" || { failed=1; continue; }
else
rm -f "$f" || { failed=1; continue; }
fi
echo "ringside:$f${kept:+ (what was there is kept as $kept)}"
done
`+eachDirectory+`[ "$is" != "$was" ] || continue
chown -h "${was% *}" "$f" && chmod "00${was#* }" "$f" || { failed=1; continue; } # without the zeros, chmod keeps a setgid bit
echo "ringside:the owner and mode of $f (they were $is)"
done
[ -z "$failed" ] || exit 1
true >"$out/restored"
`)
}
