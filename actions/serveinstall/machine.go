package serveinstall

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

const (
	unitName     = "ringside.service"
	unitFile     = "/etc/systemd/system/" + unitName
	packaged     = "/usr/bin/ringside" // as in unitText
	localProgram = "/usr/local/bin/ringside"
)

// unitText is a copy of the packages' unit.
//
//go:embed ringside.service
var unitText string

// account is a user of this machine.
type account string

const (
	root  account = "root"
	serve account = fleet.ServeAccount
)

// run returns the program's output, also with an error. The program gets none of this process's variables,
// as under systemd.
func (a account) run(ctx context.Context, input string, argv ...string) (string, error) {
	const maxOutput = 1 << 20
	who, err := user.Lookup(string(a))
	if err != nil {
		return "", err
	}

	full := slices.Concat([]string{"env", "-i", "HOME=" + who.HomeDir, "USER=" + who.Username, "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}, argv)
	if a != root {
		full = slices.Concat(full[:5], []string{"runuser", "-u", string(a), "--"}, full)
	}

	out, complaints := bound.NewOutput(maxOutput), bound.NewOutput(maxOutput)
	cmd := proc.Command(ctx, full[0], full[1:]...)
	cmd.Dir = "/"
	cmd.Stdin = strings.NewReader(input)
	cmd.Stdout = out
	cmd.Stderr = complaints
	if err := proc.Run(cmd); err != nil {
		if complaint := strings.TrimSpace(complaints.String()); complaint != "" {
			err = fmt.Errorf("%s: %w", sanitize.Line(complaint), err)
		}
		return out.String(), err
	}
	return out.String(), nil
}

func (a account) runScript(ctx context.Context, input, script string, args ...string) (string, error) {
	return a.run(ctx, input, append([]string{"sh", "-ec", script, "sh"}, args...)...)
}

func hasExitCode(err error, code int) bool {
	exit, hasEnded := errors.AsType[*exec.ExitError](err)
	return hasEnded && exit.ExitCode() == code
}

// CheckMachine says why serve cannot be installed here.
func CheckMachine() error {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return advice.Errorf("%w: systemd does not run on this machine; let your own supervisor run %s", actions.ErrNoWay, advice.Command("serve"))
	}
	if os.Geteuid() != 0 {
		return fmt.Errorf("%w: it makes an account and a unit, so run it as root", actions.ErrNoWay)
	}
	return nil
}

// showUnit returns some of the unit's properties.
func showUnit(ctx context.Context) (map[string]string, error) {
	out, err := root.run(ctx, "", "systemctl", "show", "-p", "LoadState,SubState,MainPID,User,Environment,ExecStart", unitName)
	properties := map[string]string{}
	for line := range strings.Lines(out) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		properties[name] = value
	}
	return properties, err
}

// readUnit finds the program. A unit that exists stays as it is, so it must be one for this account and file.
func (x *installer) readUnit(ctx context.Context) (found []actions.Finding, _ error) {
	block := func(key, text string) {
		f := actions.NewFinding(key, actions.Block, unitName, sanitize.Line(text))
		f.Firm = true
		found = append(found, f)
	}
	if u, err := user.Lookup(fleet.ServeAccount); err == nil && u.HomeDir != fleet.ServeHome {
		block("serve/other-account", "needs the account "+fleet.ServeAccount+" at "+fleet.ServeHome+", but its home is "+u.HomeDir)
	}

	unit, err := showUnit(ctx)
	if err != nil {
		return nil, err
	}
	if unit["LoadState"] == "not-found" {
		return found, x.chooseProgram()
	}

	_, command, _ := strings.Cut(unit["ExecStart"], "path=") // { path=/usr/bin/ringside ; argv[]=/usr/bin/ringside serve ; …
	x.Program, _, _ = strings.Cut(command, " ")
	readsFile := slices.Contains(strings.Fields(unit["Environment"]), "RINGSIDE_CONFIG="+fleet.ServeFile) && !strings.Contains(command, "--config")
	switch {
	case unit["LoadState"] != "loaded":
		block("serve/other-unit", "is "+unit["LoadState"]+"; see systemctl status "+unitName)
	case unit["User"] != fleet.ServeAccount, !readsFile:
		block("serve/other-unit", "was edited to use another account or file, and stays as it is; install the file by hand, and run systemctl reload "+unitName)
	}

	own, err := os.Executable()
	running := x.Program
	if unit["SubState"] == "running" {
		running = "/proc/" + unit["MainPID"] + "/exe" // the file may have been replaced since
	}
	return append(found, comparePrograms(ctx, own, x.Program, running)...), err
}

// comparePrograms says how to upgrade a serve that runs another build, since an installation only reloads it.
func comparePrograms(ctx context.Context, own, installed, running string) []actions.Finding {
	const exitDifferent = 1
	if _, err := root.run(ctx, "", "cmp", "-s", own, running); !hasExitCode(err, exitDifferent) {
		return nil
	}

	cure := "sudo systemctl restart " + unitName
	if own != installed {
		cure = "sudo install " + own + " " + installed + " && " + cure
	}
	f := actions.NewFinding("serve/other-program", actions.Note, unitName, sanitize.Line("keeps another build of Ringside; to use this one, run "+cure))
	f.Leads = true
	return []actions.Finding{f}
}

// chooseProgram copies this one, unless every account can run it where it is.
func (x *installer) chooseProgram() error {
	own, err := os.Executable()
	x.IsNew = true
	x.Program = own
	if !slices.Contains([]string{packaged, localProgram}, filepath.Clean(own)) {
		x.Source = own
		x.Program = localProgram
	}
	return err
}
