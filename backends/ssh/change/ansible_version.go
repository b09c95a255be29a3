package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sync/singleflight"

	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/base/records"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// The versions of ansible-core 2 that the plugin has been run with.
const oldestAnsible, newestAnsible = 14, 22

// findAnsible returns a change's directory, and the program that runs its playbook.
func (b *Store) findAnsible(c fleet.Change) (dir, program string, err error) {
	if dir, err = filepath.Abs(b.Dir); err != nil {
		return "", "", err
	}

	program = cmp.Or(c.Program, "ansible-playbook")
	if strings.Contains(program, "/") && !filepath.IsAbs(program) {
		program = filepath.Join(dir, program)
	}
	if _, err := exec.LookPath(program); err != nil {
		return "", "", fmt.Errorf("%s is not installed on this machine", program)
	}
	return dir, program, nil
}

// trials lets the changes that use one program share a trial of it.
var trials singleflight.Group

// TryAnsible loads the plugin into a playbook's Ansible, and returns its version. The error is Declined
// if it lacks something that the plugin needs. No host is touched, and the user's ansible.cfg is not read.
func (b *Store) TryAnsible(ctx context.Context) (version string, _ error) {
	dir, program, err := b.findAnsible(b.Change)
	if err != nil {
		return "", err
	}
	answer, err, _ := trials.Do(program, func() (any, error) { return runEmptyPlay(ctx, dir, program) })
	return answer.(string), err
}

func runEmptyPlay(ctx context.Context, dir, program string) (version string, _ error) {
	out, err := os.MkdirTemp("", "ringside-ansible-")
	if err != nil {
		return "", err
	}
	defer os.RemoveAll(out)
	for name, text := range map[string]string{
		"ringside.py": plugin,
		"rules":       `{"hosts": {}, "names": {}}`,
		"ansible.cfg": "",
		"empty.yml":   "[{hosts: localhost, gather_facts: false}]",
	} {
		if err := records.Save(filepath.Join(out, name), records.Text(text)); err != nil {
			return "", err
		}
	}

	said := bound.NewOutput(64 << 10)
	cmd := proc.Command(ctx, program, "--check", "-i", "localhost,", filepath.Join(out, "empty.yml"))
	cmd.Dir = dir
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, "ANSIBLE_") })
	cmd.Env = append(cmd.Env, "ANSIBLE_CONFIG="+filepath.Join(out, "ansible.cfg"), "ANSIBLE_CALLBACK_PLUGINS="+out,
		"RINGSIDE_OUT="+out, "LANG="+cmp.Or(os.Getenv("LANG"), "C.UTF-8"))
	cmd.Stderr = said
	_ = cmd.Run() // the report says how far it came

	events, _ := Play{localJob: localJob{out}}.events()
	for _, e := range events {
		if e.Refused != "" {
			return "", Declined(clip(e.Refused))
		}
		if e.End {
			return clip(e.Version), nil
		}
	}
	if ctx.Err() != nil {
		return "", errors.New("it did not start in time")
	}
	return "", complaint(ssh.JobState{Code: cmd.ProcessState.ExitCode(), Output: []byte(said.String())})
}

// IsTestedAnsible reports whether a version of ansible-core is within the range that is known to work.
func IsTestedAnsible(version string) bool {
	var minor int
	_, err := fmt.Sscanf(version, "2.%d", &minor)
	return err == nil && minor >= oldestAnsible && minor <= newestAnsible
}
