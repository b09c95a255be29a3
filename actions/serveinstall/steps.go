package serveinstall

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

const (
	stagedFile = "/etc/ringside/.ringside.new.yaml" // beside the real one, so that its relative paths are the same

	previousFile = fleet.ServeFile + ".previous" // no pattern for YAML files includes it

	// untestedMark exists from a change of the receivers until they have all taken a test message.
	untestedMark = "/etc/ringside/.untested"
)

// installer is one run.
type installer struct {
	*Request
	params

	checked []result // by the step "check"
}

// listSteps changes nothing that a running serve reads before the new file has been tested.
func (x *installer) listSteps() (steps []actions.Step) {
	add := func(key, name string, do func(context.Context, actions.Progress) error) {
		isDone := false
		steps = append(steps, actions.Step{
			Key:     key,
			Name:    name,
			Target:  x.Target(),
			Timeout: 5 * time.Minute,
			Final:   "to go back, run this with the earlier file",
			Done:    func(context.Context) (bool, error) { return isDone, nil },
			Do: func(ctx context.Context, pr actions.Progress) error {
				err := do(ctx, pr)
				isDone = err == nil
				return err
			},
		})
	}

	add("account", "make the account "+fleet.ServeAccount+" and its key, unless they exist", x.makeAccount)
	if x.Source != "" {
		add("program", "copy this program to "+x.Program, x.copyProgram)
	}
	add("stage", "test the file as that account", x.stage)

	var users []string
	for _, l := range x.Logins {
		if !slices.Contains(users, l.User) {
			users = append(users, l.User)
			add("login/"+l.User, "let that key log in as "+l.User+", from this machine only", x.authorize(l.User))
		}
	}
	for _, n := range x.params.Secrets {
		add("secret/"+n.Credential, "store the secret of "+n.Credential+" in "+n.File, x.storeSecret(n))
	}

	add("file", "install the file as "+fleet.ServeFile, x.installFile)
	add("check", "run check --serve", x.check)
	add("start", "start or reload "+unitName, x.start)
	if x.HasNewReceivers {
		add("test", "send a test message", x.sendTest)
	}
	if x.fleet.Team != nil {
		add("team", "check that serve can log in to the team's database", x.checkTeam)
	}
	return steps
}

// accountScript takes a group that exists, since userdel may leave it.
const accountScript = `id "$1" >/dev/null 2>&1 || { groupadd --system --force "$1"; useradd --system --gid "$1" --home-dir "$2" "$1"; }
[ -d "$2" ] || install -d -m 700 -o "$1" -g "$(id -g "$1")" "$2"`

const keyScript = `umask 077; mkdir -p "${1%/*}"; [ ! -s "$1" ] || exit 0
rm -f "$1.new" "$1.new.pub"; ssh-keygen -q -t ed25519 -N '' -C ringside-serve -f "$1.new"; mv -f "$1.new.pub" "$1.pub"; mv -f "$1.new" "$1"`

func (x *installer) makeAccount(ctx context.Context, pr actions.Progress) error {
	if _, err := root.runScript(ctx, "", accountScript, fleet.ServeAccount, fleet.ServeHome); err != nil {
		return err
	}
	if _, err := serve.runScript(ctx, "", keyScript, keyFile); err != nil {
		return err
	}

	lines, err := x.describeOthers(ctx)
	if lines != nil {
		pr.Note(actions.Notes{actions.NoteVerdict: lines})
	}
	return err
}

func (x *installer) copyProgram(ctx context.Context, _ actions.Progress) error {
	_, err := root.runScript(ctx, "", `umask 022; install -D -m 755 "$1" "$2.new"; sync "$2.new"; mv -f "$2.new" "$2"`, x.Source, x.Program)
	return err
}

// stageScript keeps the owner and the mode of a file that is installed already.
const stageScript = `umask 022; mkdir -p "${1%/*}"; rm -f "$1"
if [ -e "$2" ]; then cp -p "$2" "$1"; else install -m 640 -g "$(id -g "$3")" /dev/null "$1"; fi; cat >"$1"; sync "$1"`

// stage has the unit's own program read the file, since that may be another release.
func (x *installer) stage(ctx context.Context, _ actions.Progress) error {
	const exitUsage = 2
	if _, err := root.runScript(ctx, string(x.text), stageScript, stagedFile, fleet.ServeFile, fleet.ServeAccount); err != nil {
		return err
	}

	_, err := serve.run(ctx, "", x.Program, "--config", stagedFile, "--read-only", "serve", "--dry-run")
	if hasExitCode(err, exitUsage) {
		_ = os.Remove(stagedFile) // the next run replaces it anyway
		return actions.NothingDone(fmt.Errorf("serve cannot use the file, and keeps its old one: %s", strings.ReplaceAll(err.Error(), stagedFile, x.File)))
	}
	if x.HasNewReceivers {
		_, err := root.run(ctx, "", "touch", untestedMark)
		return err
	}
	return nil
}

// keepScript copies the installed file $2 to $3, unless the new file $1 is the same. So a repeated run keeps that copy.
const keepScript = `[ -e "$1" ] && [ -e "$2" ] && ! cmp -s "$1" "$2" || exit 0
cp -p "$2" "$3.new"; sync "$3.new"; mv -f "$3.new" "$3"; echo kept`

func (x *installer) installFile(ctx context.Context, pr actions.Progress) error {
	for _, n := range x.listNeeds() {
		if _, err := serve.run(ctx, "", "test", "-r", n.File); err != nil {
			return fmt.Errorf("serve keeps its old file, since the account %s cannot read %s; name a file in /etc/ringside instead, and add --secret %s=%[2]s", fleet.ServeAccount, n.File, n.Credential)
		}
	}

	kept, err := root.runScript(ctx, "", keepScript, stagedFile, fleet.ServeFile, previousFile)
	if err != nil {
		return fmt.Errorf("serve keeps its old file, since that cannot be copied to %s: %w", previousFile, err)
	}
	if kept != "" {
		pr.Note(actions.Notes{actions.NoteVerdict: {"The previous file is kept as " + previousFile + "."}})
	}

	if err := os.Rename(stagedFile, fleet.ServeFile); !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if installed, _ := bound.File(fleet.ServeFile, maxFile); string(installed) != string(x.text) {
		return advice.Errorf("the tested copy is gone; run %s", advice.Command("serve install", x.File))
	}
	return nil
}

// result is a row of check or of "serve test".
type result struct {
	Kind string `json:"kind"`
	Name string `json:"name"`

	OK       bool   `json:"ok"`
	Optional bool   `json:"optional"`
	Detail   string `json:"detail"`

	Result string `json:"result"`
	Answer string `json:"answer"`
}

// subject returns "endpoint www", or only the kind of a row without a name.
func (r result) subject() string { return strings.TrimSpace(r.Kind + " " + r.Name) }

func (r result) isFailedTeamLogin() bool {
	return r.Kind == "team" && !r.OK && strings.Contains(r.Detail, actions.ErrNoTeam.Error())
}

// runProgram returns the rows of a command, under serve's account and with its unit's variables.
func (x *installer) runProgram(ctx context.Context, args ...string) (rows []result, _ error) {
	settings := []string{"env", "RINGSIDE_CONFIG=" + fleet.ServeFile, "XDG_STATE_HOME=/var/lib", x.Program}
	out, err := serve.run(ctx, "", slices.Concat(settings, args, []string{"--output", "json"})...)
	_ = json.Unmarshal([]byte(out), &rows) // then err has the reason
	return rows, err
}

// check never fails, since the new file may be the cure for an outage.
func (x *installer) check(ctx context.Context, pr actions.Progress) error {
	rows, err := x.runProgram(ctx, "check", "--serve")
	x.checked = rows

	var lines []string
	for _, r := range rows {
		if !r.OK && !r.Optional && !r.isFailedTeamLogin() {
			lines = append(lines, sanitize.Line(fmt.Sprintf("The check of %s has failed: %s", r.subject(), r.Detail)))
		}
	}
	if err != nil && lines == nil && !slices.ContainsFunc(rows, result.isFailedTeamLogin) {
		lines = []string{"The check has failed: " + err.Error()}
	}
	if lines != nil {
		lines = append(lines, fmt.Sprintf("To check again: sudo -u %s %s check --serve", fleet.ServeAccount, x.Program))
		pr.Note(actions.Notes{actions.NoteVerdict: lines})
	}
	return nil
}

// checkTeam is the last step, since serve monitors and sends messages without the database too.
func (x *installer) checkTeam(ctx context.Context, _ actions.Progress) error {
	if x.checked == nil { // in a resume
		var err error
		if x.checked, err = x.runProgram(ctx, "check", "--serve"); x.checked == nil {
			return fmt.Errorf("serve runs with the new file, but its login to the team's database is not checked: %w", err)
		}
	}

	at := slices.IndexFunc(x.checked, result.isFailedTeamLogin)
	if at < 0 {
		return nil
	}

	cure := fmt.Sprintf(`give serve a role of its own, and name it and its password with "credential:" under "team:", or put the password of the role %s into %s/.pgpass, with that owner and mode 600`, fleet.ServeAccount, fleet.ServeHome)
	if name := x.fleet.Team.Credential; x.Needs(name) {
		cure = "to correct the password, add --secret " + name + "=FILE"
	} else if name != "" {
		cure = "the account " + fleet.ServeAccount + " must be able to run the command of the credential " + name
	}
	why := sanitize.Line(strings.TrimPrefix(x.checked[at].Detail, actions.ErrNoTeam.Error()+": "))
	return advice.Errorf("serve runs with the new file, but starts no backup or other job, since it cannot log in to the team's database (%s); %s; then run %s", why, cure, advice.Command("serve install", x.File))
}

const startScript = `systemctl enable -q "$1"
if systemctl is-active -q "$1"; then systemctl reload "$1"; else systemctl restart "$1"; fi`

func (x *installer) start(ctx context.Context, _ actions.Progress) error {
	const settle = 3 * time.Second // a serve that cannot start ends at once

	if _, err := os.Stat(unitFile); x.IsNew && err != nil {
		if _, err := root.runScript(ctx, strings.Replace(unitText, packaged, x.Program, 1), `umask 022; cat >"$1.new"; mv -f "$1.new" "$1"; systemctl daemon-reload`, unitFile); err != nil {
			return err
		}
	}
	if _, err := root.runScript(ctx, "", startScript, unitName); err != nil {
		return err
	}
	if err := retry.Sleep(ctx, settle); err != nil {
		return err
	}

	unit, err := showUnit(ctx)
	if err == nil && unit["SubState"] != "running" {
		return errors.New("serve has ended again; see journalctl -u " + unitName)
	}
	return err
}

func (x *installer) sendTest(ctx context.Context, pr actions.Progress) error {
	rows, err := x.runProgram(ctx, "serve", "test")
	for _, r := range rows {
		pr.Log("%s", sanitize.Line(r.subject()+": "+r.Result+": "+r.Answer))
	}
	if err != nil {
		return fmt.Errorf("serve runs with the new file, but a test message did not arrive; to correct a secret, add --secret NAME=FILE (%w)", err)
	}
	return os.RemoveAll(untestedMark)
}
