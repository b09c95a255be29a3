package swift

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/proc"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/ssh"
)

// RingFiles holds rings and builders by file name.
type RingFiles map[string][]byte

// Sum returns a file's MD5, as recon reports it.
func (f RingFiles) Sum(name string) string { return fmt.Sprintf("%x", md5.Sum(f[name])) }

// ReadRingFiles returns the cluster's own rings and builders.
func (c *Cluster) ReadRingFiles(ctx context.Context) (RingFiles, error) {
	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()

	listed, err := c.rings.store.list(ctx)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, f := range listed {
		if f.name != confName {
			names = append(names, f.name)
		}
	}

	contents, err := c.rings.store.read(ctx, names)
	files := RingFiles{}
	for name, content := range contents {
		if content.err != nil {
			return nil, fmt.Errorf("%s: %w", name, content.err)
		}
		files[name] = content.data
	}
	return files, err
}

const findBuilder = `command -v swift-ring-builder >/dev/null || {
	echo "swift-ring-builder is missing beside the builders: install the package swift (Debian, Ubuntu) or openstack-swift (RHEL) there" >&2; exit 1; }
`

// runCommands runs the builder once for each argument, but loads Swift's code only once: for a small
// ring, that is nearly all of the time.
const runCommands = `import os, runpy, shlex, sys
tool, builder = sys.argv[1:3]
try:
    import swift.cli.ringbuilder
except ImportError:
    pass
for words in sys.argv[3:]:
    if not os.fork():
        sys.argv[:] = [tool, builder] + shlex.split(words)
        runpy.run_path(tool, run_name="__main__")
        sys.exit()
    if os.wait()[1] not in (0, 256):
        sys.exit(2)`

// buildScript takes exit code 1 for success: it stands for any warning, so the caller compares the files.
// The builder may be a wrapper that is no Python program.
const buildScript = findBuilder + `set -e
fail() { echo "swift-ring-builder: $(grep -v '^---' log | tail -n 2 | tr '\n' ' ')" >&2; exit 1; }
name=$1 copy=$(mktemp -d) tool=$(command -v swift-ring-builder)
trap 'rm -rf "$copy"' EXIT
trap 'exit 1' HUP INT TERM PIPE
cd "$copy"
cat >"$name.builder"
shift
export PYTHONHASHSEED=0
python=$(sed -n '1s/^#! *\(.*python.*\)/\1/p' "$tool")
if [ -n "$python" ]; then
	$python -c '` + runCommands + `' "$tool" "$name.builder" "$@" </dev/null >log 2>&1 || fail
else
	for words; do
		eval "swift-ring-builder \"\$name.builder\" $words" </dev/null >log 2>&1 || [ $? = 1 ] || fail
	done
fi
`

const (
	printFiles = `[ -f "$name.ring.gz" ] || { echo "swift-ring-builder wrote no ring: $(tail -n 1 log)" >&2; exit 1; }
echo "ringside:$(wc -c <"$name.builder")"
cat "$name.builder" "$name.ring.gz"`

	printOverload = `echo "ringside:$(sed -n 's/^Required overload is \(.*\)%$/\1/p' log)"`
)

const buildLimit = 2 * time.Hour

// FindBuilder checks that swift-ring-builder is installed where the builders are.
func (c *Cluster) FindBuilder(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, remoteLimit)
	defer cancel()
	_, err := c.runBesideBuilders(ctx, ssh.Script{Name: "find-builder", Text: findBuilder + "echo ringside:"})
	return err
}

// RunBuilder runs commands of swift-ring-builder on a copy of a builder, and returns the new builder and its ring.
func (c *Cluster) RunBuilder(ctx context.Context, name string, builder []byte, commands [][]string) (RingFiles, error) {
	ctx, cancel := context.WithTimeout(ctx, buildLimit)
	defer cancel()

	args := []string{name}
	for _, command := range commands {
		var words []string
		for _, word := range command {
			words = append(words, shellquote.Quote(word))
		}
		args = append(args, strings.Join(words, " "))
	}
	out, err := c.runBesideBuilders(ctx, ssh.Script{Name: "build-ring", Text: buildScript + printFiles, Args: args, Input: bytes.NewReader(builder), Limit: 2 * maxRingFile})
	if err != nil {
		return nil, err
	}

	head, both, _ := bytes.Cut(out, []byte("\n"))
	size, err := strconv.Atoi(string(bytes.TrimSpace(head)))
	if err != nil || size <= 0 || size >= len(both) {
		return nil, errors.New("the transfer of the new ring is incomplete")
	}
	return RingFiles{name + ".builder": both[:size], name + ".ring.gz": both[size:]}, nil
}

// AskOverload returns the overload, in percent, at which a builder keeps replicas as far apart as it can.
func (c *Cluster) AskOverload(ctx context.Context, name string, builder []byte) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, buildLimit)
	defer cancel()

	out, err := c.runBesideBuilders(ctx, ssh.Script{Name: "ask-overload", Text: buildScript + printOverload, Args: []string{name, "dispersion"}, Input: bytes.NewReader(builder)})
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(string(bytes.TrimSpace(out)), 64)
}

func (c *Cluster) runBesideBuilders(ctx context.Context, s ssh.Script) ([]byte, error) {
	if c.spec.Rings.SSH != "" {
		if c.pool == nil {
			return nil, errNoSSH
		}
		s.Sudo = c.ssh.Sudo
		return c.pool.Reach(c.ssh).Answer(ctx, s)
	}

	out, complaint := bound.NewOutput(cmp.Or(s.Limit, ssh.DefaultLimit)), bound.NewOutput(4<<10)
	cmd := proc.Command(ctx, "sh", append([]string{"-c", s.Text, "ringside-" + s.Name}, s.Args...)...)
	cmd.Stdin = s.Input
	cmd.Stdout, cmd.Stderr = out, complaint
	if err := proc.Run(cmd); err != nil {
		return nil, fmt.Errorf("%s (%w)", sanitize.Line(strings.TrimSpace(complaint.String())), err)
	}

	answer, err := out.All()
	return bytes.TrimPrefix(answer, []byte("ringside:")), err
}
