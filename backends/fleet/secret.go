package fleet

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/proc"
	"ringside/backends/base/secrets"
)

const (
	maxSecret     = 64 << 10
	secretTimeout = 10 * time.Second
)

// Secret reads the credential's secret. Errors never contain it.
func (c Credential) Secret(ctx context.Context) (string, error) {
	s, err := c.Password.Read(ctx)
	if err != nil {
		return "", fmt.Errorf("credential %q: %w", c.Name, err)
	}
	return secrets.Login(c.Username, s), nil
}

// Read fetches the secret, strips a trailing newline and registers the secret for masking.
// A command has a 10-second timeout and no stdin. Errors never quote the secret, a
// command's output, or a name that could be a secret pasted by mistake.
func (s Secret) Read(ctx context.Context) (string, error) {
	var text string
	var err error
	switch {
	case s.Env != "":
		text = s.readVariable()
		if text == "" {
			return "", fmt.Errorf("the environment variable%s is not set", variable(s.Env))
		}
		return secrets.Add(text), nil
	case s.File != "":
		text, err = readSecretFile(s.File)
	case len(s.Command) > 0:
		text, err = runSecretCommand(ctx, s.Command)
	default:
		return "", errors.New("no env, file or command is set")
	}
	if err != nil {
		return "", err
	}
	text = strings.TrimSuffix(strings.TrimSuffix(text, "\n"), "\r")
	if text == "" {
		return "", errors.New("the secret is empty")
	}
	return secrets.Add(text), nil
}

// variable returns name for use in an error message, but only if it is uppercase. Anything
// else could be the secret itself.
func variable(name string) string {
	if name == strings.ToUpper(name) {
		return " " + name
	}
	return " that it refers to"
}

func readSecretFile(path string) (string, error) {
	// Opening a pipe could block forever, so stat it first.
	info, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return "", fmt.Errorf("no such file in %s", filepath.Dir(path))
	} else if err != nil {
		return "", err
	} else if !info.Mode().IsRegular() {
		return "", fmt.Errorf("%s is not a regular file", path)
	}
	f, err := ownfile.Open(path)
	if err != nil {
		return "", err
	}
	defer f.Close()
	if info, err = f.Stat(); err != nil {
		return "", err
	}
	// Windows uses ACLs and only emulates these bits.
	if mode := info.Mode().Perm(); mode&0o077 != 0 && runtime.GOOS != "windows" {
		return "", fmt.Errorf("%s is readable by other users (mode %04o); run: chmod 600 %s", path, mode, path)
	}
	b, err := bound.All(f, maxSecret)
	return string(b), tooLong(err)
}

func runSecretCommand(ctx context.Context, argv []string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, secretTimeout)
	defer cancel()
	out := bound.NewOutput(maxSecret)
	cmd := proc.Command(ctx, argv[0], argv[1:]...)
	cmd.Stdout = out
	err := proc.Run(cmd)
	secrets.Add(strings.TrimSpace(out.String())) // even if the command failed
	var missing *exec.Error
	var ended *exec.ExitError
	switch {
	case err == nil:
		b, err := out.All()
		return string(b), tooLong(err)
	case ctx.Err() == context.DeadlineExceeded:
		return "", fmt.Errorf("its command timed out after %s", human.Span(secretTimeout))
	case ctx.Err() != nil:
		return "", fmt.Errorf("its command: %w", ctx.Err())
	case errors.As(err, &missing), errors.Is(err, os.ErrNotExist):
		return "", errors.New("its command is not installed")
	case errors.As(err, &ended):
		return "", fmt.Errorf("its command failed: %v; run it by hand to see why", ended.ProcessState)
	}
	return "", errors.New("its command cannot be run")
}

func tooLong(err error) error {
	if bound.Of(err) != nil {
		return fmt.Errorf("the secret is longer than %d bytes", maxSecret)
	}
	return err
}

// Authorize adds basic authentication to a request, or a bearer token if there is no username.
func (c Credential) Authorize(ctx context.Context, req *http.Request) error {
	secret, err := c.Secret(ctx)
	if err != nil {
		return err
	}

	if c.Username == "" {
		req.Header.Set("Authorization", "Bearer "+secret)
	} else {
		req.SetBasicAuth(c.Username, secret)
	}
	secrets.Headers(req.Header)
	return nil
}
