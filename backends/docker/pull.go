package docker

import (
	"context"
	"os"
	"strings"

	"github.com/distribution/reference"
	"github.com/moby/moby/api/pkg/authconfig"
	"github.com/moby/moby/api/types/registry"
	"github.com/moby/moby/client"

	"ringside/backends/fleet"
	"ringside/backends/fleet/hush"
)

// Pull tells the engine to pull an image using the Docker CLI's stored credentials, and
// returns the repository digest.
func (e *Engine) Pull(ctx context.Context, ref string, progress func(PullProgress)) (digest string, err error) {
	cl, err := e.open()
	if err != nil {
		return "", err
	}
	op := "pull " + fleet.Clean(ref)
	named, err := reference.ParseNormalizedNamed(ref)
	if err != nil {
		return "", e.fail("pull", badImage(ref))
	}
	auth, err := registryAuth(named)
	if err != nil {
		return "", e.fail(op, err)
	}
	stream, err := cl.ImagePull(ctx, ref, client.ImagePullOptions{RegistryAuth: auth})
	if err != nil {
		return "", e.fail(op, err)
	}
	defer stream.Close()
	for m, err := range stream.JSONMessages(ctx) {
		switch {
		case err != nil:
			return "", e.fail(op, err)
		case m.Error != nil:
			return "", e.fail(op, m.Error)
		}
		if d, ok := strings.CutPrefix(m.Status, "Digest: "); ok {
			digest = fleet.Clean(d)
		}
		p := PullProgress{Layer: fleet.Clean(m.ID), Status: fleet.Clean(m.Status)}
		if m.Progress != nil {
			p.Current, p.Total = m.Progress.Current, m.Progress.Total
		}
		if progress != nil {
			progress(p)
		}
	}
	if digest == "" {
		_, digests, err := e.Image(ctx, ref)
		if err != nil {
			return "", err
		}
		digest = digestOf(named.Name(), digests)
	}
	return digest, nil
}

// registryAuth returns the credentials that the Docker CLI would send, from config.json or
// its credential helper. It returns "" if there are none.
func registryAuth(named reference.Named) (string, error) {
	conf, err := dockerConfig(os.Getenv)
	if err != nil {
		return "", &reason{why: "cannot read Docker's config.json: " + fleet.Clean(err.Error())}
	}
	host := reference.Domain(named)
	if host == "docker.io" {
		host = "https://index.docker.io/v1/" // the key for Docker Hub credentials
	}
	a, err := conf.GetAuthConfig(host)
	if err != nil {
		return "", &reason{why: "no credentials for " + fleet.Clean(host) + ": the credential helper failed", hint: "try: docker login " + fleet.Clean(host)}
	}
	hush.Login(a.Username, a.Password)
	for _, secret := range []string{a.Auth, a.IdentityToken, a.RegistryToken} {
		hush.Add(secret)
	}
	out := registry.AuthConfig{Username: a.Username, Password: a.Password, Auth: a.Auth, ServerAddress: a.ServerAddress, IdentityToken: a.IdentityToken, RegistryToken: a.RegistryToken}
	if out == (registry.AuthConfig{ServerAddress: out.ServerAddress}) {
		return "", nil
	}
	return authconfig.Encode(out)
}

// imageName validates a name, tag, digest or ID before it is used in a URL path.
func imageName(ref string) (string, error) {
	if _, err := reference.ParseAnyReference(ref); err != nil {
		return "", badImage(ref)
	}
	return ref, nil
}

func badImage(ref string) error {
	return &reason{why: "\"" + fleet.Clean(ref) + "\" is not a valid image name", hint: "registry/repository:tag"}
}

// Summed returns a callback for Pull or Push that reports the bytes transferred over all
// layers.
func Summed(report func(done, total int64, unit string)) func(PullProgress) {
	by := map[string]PullProgress{}
	return func(p PullProgress) {
		if p.Layer == "" || p.Total == 0 {
			return
		}
		by[p.Layer] = p
		var done, total int64
		for _, l := range by {
			done, total = done+l.Current, total+l.Total
		}
		report(done, total, "bytes")
	}
}
