// Package registry is a client for container registries that speak OCI distribution 1.1 or
// Docker's registry API v2. It compares registries, copies between them and deletes tags. It
// is the only package that imports the registry library, and it validates every string it
// receives from a registry.
package registry

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/regclient/regclient"
	"github.com/regclient/regclient/config"
	"github.com/regclient/regclient/scheme"
	"github.com/regclient/regclient/scheme/reg"
	"github.com/regclient/regclient/types/errs"
	"github.com/regclient/regclient/types/manifest"
	"github.com/regclient/regclient/types/ref"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// Docker Hub's name in image references, and its API host.
const (
	hub     = "docker.io"
	hubHost = "registry-1.docker.io"
)

// Registry is a client for one container registry. Its methods are safe for concurrent use,
// and every error they return is a *fleet.Error.
type Registry struct {
	spec        fleet.Registry
	credentials map[string]fleet.Credential
	bandwidth   *pace // one per direction, shared by all syncs
	down        *pace

	mu     sync.Mutex
	client *session // nil before first use and after a denied request
	line   *transport
	mounts mounting

	whole        atomic.Bool // the registry rejected an index with missing platforms
	referrersAPI *referrersSupport
}

// session is a client of the library, with one reading of the credentials.
type session struct {
	library libraryClient
	worked  atomic.Bool // the registry has accepted it
}

// New returns a Registry for spec. It does not open any connections.
func New(spec fleet.Registry, credentials map[string]fleet.Credential) *Registry {
	return &Registry{referrersAPI: &referrersSupport{turn: make(chan struct{}, 1)}, spec: spec, credentials: credentials, bandwidth: newPace(spec.Bandwidth), down: newPace(spec.Bandwidth)}
}

// Spec returns the registry's configuration.
func (r *Registry) Spec() fleet.Registry { return r.spec }

// Insecure returns the reason the connection is unverified, or "".
func (r *Registry) Insecure() string {
	switch {
	case r.spec.PlainHTTP:
		return "plain HTTP: anyone on the network can read and change images"
	case r.spec.SkipVerify:
		return "the certificate is not checked"
	}
	return ""
}

// Close closes idle connections. The registry remains usable.
func (r *Registry) Close() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.line != nil {
		r.line.base.CloseIdleConnections()
	}
	r.client, r.line = nil, nil
}

func hostname(spec fleet.Registry) string {
	if spec.Address == hub {
		return hubHost
	}
	return spec.Address
}

// open returns the client, creating it if needed. It rereads the credentials for each new
// client, because cloud credentials expire within hours.
func (r *Registry) open(ctx context.Context) (*session, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.client != nil {
		return r.client, nil
	}
	who, err := loginFor(ctx, r.spec, r.credentials)
	if err != nil {
		return nil, err
	}
	if r.line == nil {
		if r.line, err = newTransport(r.spec); err != nil {
			return nil, err
		}
	}
	host := config.HostNewName(r.spec.Address)
	host.Name, host.Hostname = r.spec.Address, hostname(r.spec)
	host.User, host.Pass, host.Token = who.username, who.password, who.token
	host.RepoAuth = true       // otherwise one token would have to cover every repository
	host.ReqConcurrent = 10000 // the transport enforces the limits
	host.BlobChunk, host.BlobMax = r.spec.Chunk, r.spec.Chunk
	if host.BlobMax == 0 {
		host.BlobMax = -1
	}
	if r.spec.PlainHTTP {
		host.TLS = config.TLSDisabled
	}
	r.client = &session{library: regclient.New(
		regclient.WithConfigHost(*host),
		regclient.WithSlog(slog.New(slog.DiscardHandler)),
		regclient.WithUserAgent("ringside"),
		regclient.WithRegOpts(
			reg.WithHTTPClient(&http.Client{Transport: r.line}),
			reg.WithRetryLimit(2), // for logins; the transport handles other retries
			reg.WithDelay(time.Millisecond, time.Millisecond),
		))}
	return r.client, nil
}

// do runs one library operation. If the registry denies a login that has worked before, the
// login may have expired, so do reads it again and repeats the operation once. An upload has
// consumed its content by then; its caller repeats it.
func (r *Registry) do(ctx context.Context, op string, c *call, f func(context.Context, libraryClient) error) error {
	for again := c.upload == nil; ; again = false {
		client, err := r.open(ctx)
		if err != nil {
			return r.fail(op, c, cmp.Or(ctx.Err(), err))
		}
		if err = f(withCall(ctx, c), client.library); err != nil {
			err = r.fail(op, c, cmp.Or(ctx.Err(), err))
		}
		if !denied(err) {
			if err == nil || IsMissing(err) {
				client.worked.Store(true)
			}
			return err
		}
		r.drop(client)
		if !again || !client.worked.Load() { // repeated login failures can lock the account
			return err
		}
		c.saw(attempt{})
	}
}

// drop makes the next operation read the credentials again, unless that has happened since
// client was created.
func (r *Registry) drop(client *session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.client == client {
		r.client = nil
	}
}

// readPatience is the maximum total time that a read waits when the registry asks it to
// back off.
const readPatience = 30 * time.Second

func reading(stats *Stats) *call { return &call{patience: readPatience, stats: stats} }

// Repository and tag names are used in later requests, so any that the distribution
// specification does not allow are dropped.
var (
	repositoryName = lazyregexp.New(`^[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*(?:/[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*)*$`)
	tagName        = lazyregexp.New(`^[A-Za-z0-9_][A-Za-z0-9._-]*$`)
	digestText     = lazyregexp.New(`^[a-z0-9]+(?:[.+_-][a-z0-9]+)*:[0-9a-f]+$`)
)

// IsDigest reports whether reference is a digest rather than a tag.
func IsDigest(reference string) bool {
	_, sum, _ := strings.Cut(reference, ":")
	return len(sum) >= 32 && len(sum) <= 128 && digestText.MatchString(reference)
}

// IsTag reports whether name is a valid tag. Here and in IsDigest the length is checked
// separately, because a counted repetition in the regular expression would take a
// millisecond to compile at every startup.
func IsTag(name string) bool { return len(name) <= 128 && tagName.MatchString(name) }

// ref returns a reference to a tag or digest in a repository.
func (r *Registry) ref(repository, reference string) ref.Ref {
	out := ref.Ref{Scheme: "reg", Registry: r.spec.Address, Repository: repository}
	if IsDigest(reference) {
		out.Digest = reference
	} else {
		out.Tag = reference
	}
	out.Reference = out.CommonName()
	return out
}

// Ping checks that the registry is reachable and accepts the login.
func (r *Registry) Ping(ctx context.Context) error {
	return r.do(ctx, "connect", reading(nil), func(ctx context.Context, rc libraryClient) error {
		_, err := rc.Ping(ctx, r.ref("", ""))
		return err
	})
}

// repositories returns the registry's catalog, in the order received. Many registries do
// not offer one, in which case it fails with Unsupported or Forbidden.
func (r *Registry) repositories(ctx context.Context, stats *Stats) ([]string, error) {
	const page = 1000
	names, err := r.list(ctx, "list repositories", reading(stats), &pager{path: "/_catalog", what: "repositories"}, func(ctx context.Context, rc libraryClient) ([]string, error) {
		list, err := rc.RepoList(ctx, r.spec.Address, scheme.WithRepoLimit(page))
		if err != nil {
			return nil, err
		}
		return list.GetRepos()
	})
	return slices.DeleteFunc(names, func(n string) bool { return !repositoryName.MatchString(n) }), catalogHint(err)
}

func catalogHint(err error) error {
	var e *fleet.Error
	if errors.As(err, &e) && (e.Trouble == Missing || e.Trouble == Forbidden || e.Trouble == NoLogin || e.Trouble == Unsupported) {
		out := *e
		out.Hint = "not every registry lists its repositories: list them without wildcards"
		return &out
	}
	return err
}

// Tags lists the tags of a repository.
func (r *Registry) Tags(ctx context.Context, repository string) ([]string, error) {
	return r.tags(ctx, repository, nil)
}

func (r *Registry) tags(ctx context.Context, repository string, stats *Stats) ([]string, error) {
	tags, err := r.list(ctx, "list the tags of "+repository, reading(stats), &pager{path: "/tags/list", what: "tags"}, func(ctx context.Context, rc libraryClient) ([]string, error) {
		list, err := rc.TagList(ctx, r.ref(repository, ""))
		if err != nil {
			return nil, err
		}
		return list.GetTags()
	})
	return slices.DeleteFunc(tags, func(t string) bool { return !IsTag(t) }), err
}

// Digest returns the digest a tag points to. Its HEAD request accepts every manifest type,
// since a registry returns 404 if the manifest's type is not accepted.
func (r *Registry) Digest(ctx context.Context, repository, tag string) (string, error) {
	return r.digest(ctx, repository, tag, reading(nil))
}

func (r *Registry) digest(ctx context.Context, repository, reference string, c *call) (digest string, err error) {
	op := "look up " + name(repository, reference)
	err = r.do(ctx, op, c, func(ctx context.Context, rc libraryClient) error {
		m, err := rc.ManifestHead(ctx, r.ref(repository, reference), regclient.WithManifestRequireDigest())
		if err == nil {
			digest = string(m.GetDescriptor().Digest)
		}
		return err
	})
	if fleet.TroubleOf(err) == NoLogin {
		// A HEAD response has no message, and some registries use 401 for "not found".
		if _, why := r.manifestOf(ctx, repository, reference, c); IsMissing(why) {
			err = why
		}
	}
	if err == nil && !IsDigest(digest) {
		err = r.fail(op, c, &reason{Trouble: Rejected, Why: "the response has no digest"})
	}
	return digest, err
}

// name formats a reference for display: "team/web:1.9.2" or "team/web@sha256:…".
func name(repository, reference string) string {
	if IsDigest(reference) {
		return repository + "@" + Short(reference)
	}
	return repository + ":" + reference
}

// Short abbreviates a digest for display: "sha256:1f0c…".
func Short(digest string) string {
	if i := strings.IndexByte(digest, ':'); i >= 0 && len(digest) > i+13 {
		return digest[:i+13]
	}
	return digest
}

// manifestOf reads a manifest by tag or digest.
func (r *Registry) manifestOf(ctx context.Context, repository, reference string, c *call) (m manifest.Manifest, err error) {
	err = r.do(ctx, "read "+name(repository, reference), c, func(ctx context.Context, rc libraryClient) error {
		m, err = rc.ManifestGet(ctx, r.ref(repository, reference))
		return err
	})
	return m, err
}

func isDigestMismatch(err error) bool { return errors.Is(err, errs.ErrDigestMismatch) }
