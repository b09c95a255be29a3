package docker

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"

	"github.com/distribution/reference"
	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/api/types/registry"
	"github.com/moby/moby/client"

	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

// WithLogins lets the engines log in to the registries of f with their credentials, and
// returns s. Call it before first use.
func (s *Set) WithLogins(f *fleet.Fleet) *Set {
	logins := map[string]fleet.Credential{}
	for _, r := range slices.Backward(f.Registries) { // the first entry for a host wins
		if c, ok := f.Credentials[r.Credential]; ok {
			for _, host := range append([]string{r.Address}, r.Names...) {
				logins[strings.ToLower(host)] = c
			}
		}
	}
	for _, e := range s.engines {
		e.logins = logins
	}
	return s
}

// callRegistry calls do for a request that the engine passes on to an image's registry. verb names the
// request in errors.
func (e *Engine) callRegistry(ctx context.Context, verb, ref string, do func(cl client.APIClient, auth string) error) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	named, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return e.fail(verb, badImage(ref))
	}
	return e.loggedIn(ctx, verb+" "+sanitize.Line(ref), named, func(auth string) error { return do(cl, auth) })
}

// loggedIn calls do with the encoded login for an image's registry, which is "" if there is
// none. The registry's credential comes first. If the registry denies it, as it does when a
// read-only account pushes, the login of the Docker CLI gets a turn.
func (e *Engine) loggedIn(ctx context.Context, op string, named reference.Named, do func(auth string) error) error {
	host := reference.Domain(named)
	c, configured := e.logins[strings.ToLower(host)]
	if !configured {
		auth, err := dockerLogin(host)
		if err != nil {
			return e.fail(op, err)
		}
		if err = e.fail(op, do(auth)); auth == "" && IsDenied(err) {
			return hinted(err, "run docker login "+sanitize.Line(host)+", or give the registry a credential: in ringside.yaml")
		}
		return err
	}
	var auth string
	secret, err := c.Secret(ctx)
	if err == nil {
		auth, err = authconfig.Encode(registry.AuthConfig{Username: c.Username, Password: secret, ServerAddress: serverOf(host)})
	}
	if err != nil {
		err = e.fail(op, &reason{why: sanitize.Line(err.Error())})
	} else if err = e.fail(op, do(auth)); IsDenied(err) {
		err = hinted(err, "check the image's name, and the credential "+c.Name)
	} else if !IsUnknownImage(err) { // some registries hide what an account may not read
		return err
	}
	if own, _ := dockerLogin(host); own != "" && do(own) == nil {
		return nil
	}
	return err
}

// hinted adds a hint to an engine's error.
func hinted(err error, hint string) error {
	var e *fleet.Error
	if !errors.As(err, &e) {
		return err
	}
	out := *e
	out.Hint = hint
	return &out
}

// serverOf returns the key under which Docker stores a registry's login.
func serverOf(host string) string {
	if host == "docker.io" {
		return "https://index.docker.io/v1/"
	}
	return host
}

// dockerLogin returns the credentials that the Docker CLI would send, from config.json or
// its credential helper. It returns "" if there are none.
func dockerLogin(host string) (string, error) {
	conf, err := dockerConfig(os.Getenv)
	if err != nil {
		return "", &reason{why: "cannot read Docker's config.json: " + sanitize.Line(err.Error())}
	}
	host = serverOf(host)
	a, err := conf.GetAuthConfig(host)
	if err != nil {
		return "", &reason{why: "no credentials for " + sanitize.Line(host) + ": the credential helper failed", hint: "try: docker login " + sanitize.Line(host)}
	}
	secrets.Login(a.Username, a.Password)
	for _, secret := range []string{a.Auth, a.IdentityToken, a.RegistryToken} {
		secrets.Add(secret)
	}
	out := registry.AuthConfig{Username: a.Username, Password: a.Password, Auth: a.Auth, ServerAddress: a.ServerAddress, IdentityToken: a.IdentityToken, RegistryToken: a.RegistryToken}
	if out == (registry.AuthConfig{ServerAddress: out.ServerAddress}) {
		return "", nil
	}
	return authconfig.Encode(out)
}
