package registry

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/docker/cli/cli/config"
	"github.com/docker/cli/cli/config/configfile"

	"ringside/backends/base/bound"
	"ringside/backends/base/human"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/proc"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

// login holds the credentials for a registry. The zero value is anonymous.
type login struct{ username, password, token string }

// hubServer is Docker Hub's key in Docker's config file.
const hubServer = "https://index.docker.io/v1/"

// loginFor returns a registry's credentials: from the fleet if configured there, and
// otherwise from "docker login".
func loginFor(ctx context.Context, spec fleet.Registry, credentials map[string]fleet.Credential) (login, error) {
	if spec.Credential != "" {
		c, ok := credentials[spec.Credential]
		if !ok {
			return login{}, &reason{Trouble: NoSecret, Why: fmt.Sprintf("no credential named %q", spec.Credential)}
		}
		secret, err := c.Secret(ctx)
		if err != nil {
			return login{}, &reason{Trouble: NoSecret, Why: err.Error()}
		}
		return login{username: c.Username, password: secret}, nil
	}
	dir := cmp.Or(os.Getenv("DOCKER_CONFIG"), config.Dir())
	if err := ownfile.Check(filepath.Join(dir, config.ConfigFileName)); err != nil { // the file can name programs to run
		return login{}, &reason{Trouble: NoSecret, Why: "cannot read Docker's config.json: " + sanitize.Line(err.Error())}
	}
	file, err := config.Load(dir)
	if err != nil {
		return login{}, &reason{Trouble: NoSecret, Why: "cannot read Docker's config.json: " + sanitize.Line(err.Error())}
	}
	return dockerLogin(ctx, file, spec.Address)
}

// serverNames returns the keys a registry may have in Docker's config file.
func serverNames(address string) []string {
	if address == hub {
		return []string{hubServer, "index.docker.io", hub, hubHost}
	}
	return []string{address, "https://" + address, "http://" + address, "https://" + address + "/v1/", "https://" + address + "/v2/"}
}

func dockerLogin(ctx context.Context, file *configfile.ConfigFile, address string) (login, error) {
	for _, name := range serverNames(address) {
		helper := file.CredentialHelpers[name]
		if helper == "" {
			helper = file.CredentialsStore
		}
		if helper != "" {
			l, err := askHelper(ctx, helper, name)
			if err != nil {
				return login{}, err
			}
			if l != (login{}) {
				return l, nil
			}
		}
		if a, ok := file.AuthConfigs[name]; ok && (a.Username != "" || a.IdentityToken != "") {
			return login{a.Username, secrets.Login(a.Username, a.Password), secrets.Add(a.IdentityToken)}, nil
		}
	}
	return login{}, nil
}

// Limits on a credential helper. Some call a cloud API.
const (
	helperLimit = 10 * time.Second
	maxHelper   = 1 << 20 // bytes of output; a token is a few KB
)

// helperName matches valid helper names. The config file could contain anything.
var helperName = lazyregexp.New(`^[A-Za-z0-9][A-Za-z0-9_.-]*$`)

// askHelper runs "docker-credential-HELPER get", which reads a server name and writes JSON
// (github.com/docker/docker-credential-helpers). Docker's own client library is not used
// because it lets helpers write to the terminal and takes no context.
func askHelper(ctx context.Context, helper, server string) (login, error) {
	broken := func(why string) error {
		return &reason{Trouble: NoSecret, Why: "the credential helper " + sanitize.Line(helper) + " " + why, Hint: "try: docker-credential-" + sanitize.Line(helper) + " get"}
	}
	if !helperName.MatchString(helper) {
		return login{}, broken("has an invalid name")
	}
	ctx, cancel := context.WithTimeout(ctx, helperLimit)
	defer cancel()
	cmd := proc.Command(ctx, "docker-credential-"+helper, "get")
	cmd.Stdin = strings.NewReader(server)
	out := bound.NewOutput(maxHelper) // stderr is discarded, since it may contain the secret
	cmd.Stdout = out
	err := proc.Run(cmd)
	switch {
	case errors.Is(err, exec.ErrNotFound):
		return login{}, broken("is not installed")
	case ctx.Err() == context.DeadlineExceeded:
		return login{}, broken("did not answer within " + human.Span(helperLimit))
	case ctx.Err() != nil:
		return login{}, ctx.Err()
	case err != nil:
		// The protocol signals "not found" only by a message on stdout.
		if said := out.String(); strings.Contains(said, "credentials not found") || strings.Contains(said, "no credentials") {
			return login{}, nil
		}
		return login{}, broken("failed: " + err.Error())
	}
	var got struct{ Username, Secret string }
	if b, err := out.All(); err != nil || json.Unmarshal(b, &got) != nil {
		return login{}, broken("did not return JSON")
	}
	if got.Username == "<token>" {
		return login{token: secrets.Add(got.Secret)}, nil
	}
	return login{username: got.Username, password: secrets.Login(got.Username, got.Secret)}, nil
}
