package restic

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/proc"
	"ringside/backends/base/retry"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

// Errors that have a remedy of their own.
var (
	ErrNotInstalled = errors.New("restic is not installed on this machine; install it, on Debian with: sudo apt install restic")
	ErrNoRepository = errors.New("restic finds no repository")

	errLocked = errors.New("another restic has locked the repository")
)

// Repository is one whose secrets have been read.
type Repository struct {
	OnWait func(why error) // if set, hears that a change waits for another restic

	program string
	env     []string
}

// overriding are the variables that would take the place of the configured repository or password.
var overriding = []string{"RESTIC_REPOSITORY_FILE", "RESTIC_PASSWORD_FILE", "RESTIC_PASSWORD_COMMAND"}

// Open makes no request. The secrets go into restic's environment, since any account can read arguments.
func Open(ctx context.Context, f *fleet.Fleet, o *fleet.Offsite) (*Repository, error) {
	program, err := exec.LookPath("restic")
	if err != nil {
		return nil, ErrNotInstalled
	}

	env := slices.DeleteFunc(os.Environ(), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return slices.Contains(overriding, name)
	})
	for name, value := range o.Env {
		env = append(env, name+"="+value)
	}
	for name, credential := range o.EnvFrom {
		secret, err := f.Credentials[credential].Secret(ctx)
		if err != nil {
			return nil, err
		}
		env = append(env, name+"="+trimAsRestic(secret))
	}

	password, err := f.Credentials[o.PasswordFrom].Secret(ctx)
	if err != nil {
		return nil, err
	}
	if f.Credentials[o.PasswordFrom].Password.Env == "" {
		password = trimAsRestic(password)
	}

	location := o.Repository
	if isDirectory := !strings.Contains(location, ":"); isDirectory {
		if location, err = filepath.Abs(location); err != nil { // Store runs in another one
			return nil, err
		}
	}

	// restic reads --time in its own zone, where an hour may occur twice.
	env = append(env, "RESTIC_REPOSITORY="+location, "RESTIC_PASSWORD="+password, "RESTIC_PROGRESS_FPS=1", "TZ=UTC")
	return &Repository{program: program, env: env}, nil
}

// trimAsRestic makes a password's file open the repository with restic alone too.
func trimAsRestic(secret string) string {
	return secrets.Add(strings.TrimSpace(ownfile.Text([]byte(secret))))
}

// call is one start of restic.
type call struct {
	args  []string
	dir   string
	limit time.Duration // 0 leaves the deadline to the context
	out   io.Writer
}

func (r *Repository) run(ctx context.Context, c call) error {
	if c.limit > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, c.limit, fmt.Errorf("the repository did not answer within %s", human.Span(c.limit)))
		defer cancel()
	}

	ctx, stop := context.WithCancel(ctx)
	defer stop()

	var said complaints
	follow := func(line string) {
		said.add(line)
		if said.absence != "" || said.refusal != "" {
			stop() // new versions ask again and again, also for a missing bucket or with a wrong key
		}
	}

	cmd := proc.Command(ctx, r.program, c.args...)
	cmd.Dir = c.dir
	cmd.Env = r.env
	cmd.Stdout = c.out
	cmd.Stderr = &bound.LineWriter{Line: follow}
	proc.OwnSession(cmd) // so that ssh cannot wait for a password
	proc.Leash(cmd)
	cmd.Cancel = func() error { return proc.SignalGroup(cmd.Process.Pid, syscall.SIGINT) } // it then removes its lock

	err := proc.Run(cmd)
	switch {
	case err == nil:
		return nil
	case said.absence != "":
		return fmt.Errorf("%w: %s", ErrNoRepository, said.absence)
	case said.refusal != "":
		return fmt.Errorf("restic %s failed: %s", c.args[0], said.refusal)
	case ctx.Err() != nil:
		return said.explainStop(context.Cause(ctx))
	case said.lock != "":
		return fmt.Errorf("%w: %s", errLocked, said.lock)
	}
	return fmt.Errorf("restic %s failed: %s", c.args[0], cmp.Or(said.reason(), err.Error()))
}

// lockLimit is how long a change waits for another restic, such as that of a second site.
const lockLimit = 10 * time.Minute

// runWhenUnlocked removes the locks of dead processes, and waits for those of live ones.
func (r *Repository) runWhenUnlocked(ctx context.Context, c call) error {
	pause := retry.Backoff{Min: time.Second, Max: 30 * time.Second}
	giveUp := time.Now().Add(lockLimit)
	for attempt := 1; ; attempt++ {
		err := r.run(ctx, c)
		if !errors.Is(err, errLocked) || time.Now().After(giveUp) {
			return err
		}

		if outlastedUnlock := attempt == 2; outlastedUnlock && r.OnWait != nil {
			r.OnWait(fmt.Errorf("waiting up to %s: %w", human.Span(lockLimit), err))
		}
		_ = r.run(ctx, call{args: []string{"unlock"}, limit: ReadLimit}) // the next attempt shows whether it has worked
		if retry.Sleep(ctx, pause.Next()) != nil {
			return err
		}
	}
}

// complaints reads restic's standard error. Only new versions tell their failures apart by exit codes.
type complaints struct {
	fatal, first, retried string
	absence               string // the reason, if that is a missing repository and not one out of reach
	refusal               string // the reason, if the storage refuses the key
	lock                  string // who holds it
}

var missingConfig = lazyregexp.New(`(unable to open config file|^Stat\(<config/).*(does not exist|no such file|(Object|Container) Not Found|cannot find the)`)

// refused matches what S3, Swift and restic's own server answer to a key that is wrong, or lacks a right.
var refused = lazyregexp.New(`(?i)access ?denied|signature we calculated|SignatureDoesNotMatch|InvalidAccessKeyId|access key id you provided|unauthorized|forbidden`)

// add reads a line such as: Stat(<config/>) returned error, retrying after 1s: Stat: Access Denied.
func (c *complaints) add(text string) {
	var event struct {
		Message, Item string
		Error         struct{ Message string } // empty in old versions
	}
	if json.Unmarshal([]byte(text), &event) == nil {
		if event.Item != "" {
			text = "cannot read " + event.Item
		}
		text = cmp.Or(event.Message, event.Error.Message, text)
	}

	line, _, _ := strings.Cut(strings.TrimSpace(text), "\n")
	line = fmt.Sprintf("%.400s", sanitize.Line(line))
	if reason, isFatal := strings.CutPrefix(line, "Fatal: "); isFatal {
		c.fatal = cmp.Or(c.fatal, reason)
	}
	if strings.Contains(text, "repository is already locked") {
		c.lock = cmp.Or(c.lock, line)
	}
	c.first = cmp.Or(c.first, line)
	if _, retry, isRetried := strings.Cut(line, "returned error, retrying after "); isRetried {
		_, c.retried, _ = strings.Cut(retry, ": ")
		// A key that may only append still makes whole copies.
		if refused.MatchString(c.retried) && !strings.HasPrefix(line, "Remove(") {
			c.refusal = cmp.Or(c.refusal, c.retried)
		}
	}
	if missingConfig.MatchString(line) {
		c.absence = cmp.Or(c.absence, c.reason())
	}
}

func (c *complaints) reason() string { return cmp.Or(c.fatal, c.retried, c.first) }

func (c *complaints) explainStop(cause error) error {
	if errors.Is(cause, context.DeadlineExceeded) {
		cause = errors.New("the repository did not answer in time")
	}
	if c.retried == "" {
		return fmt.Errorf("restic was stopped: %w", cause)
	}
	return fmt.Errorf("restic kept failing, and was stopped: %s", c.retried)
}
