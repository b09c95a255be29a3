package updates

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/distribution/reference"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/registry"
)

const hub = "docker.io"

// Checker asks registries. It remembers what a digest stands for, and how long a registry wants it to wait.
type Checker struct {
	engines Engines
	fleet   *fleet.Fleet

	clients   sync.Map // *registry.Registry by address
	described sync.Map // docker.Lineage by digest and platform
	digests   sync.Map // []string by image ID
}

// NewChecker returns a Checker that uses the registries and credentials of f, which may be nil.
func NewChecker(engines Engines, f *fleet.Fleet) *Checker {
	return &Checker{engines: engines, fleet: cmp.Or(f, &fleet.Fleet{})}
}

// Close closes idle connections.
func (k *Checker) Close() {
	for _, client := range k.clients.Range {
		client.(*registry.Registry).Close()
	}
}

// round is one check, in which nothing is asked twice.
type round struct {
	*Checker
	answers     sync.Map // see once
	unreachable sync.Map // the addresses that only engines may reach
	limited     sync.Map // the error of each address that has asked for fewer requests
}

func once[T any](r *round, question string, ask func() (T, error)) (T, error) {
	answer, _ := r.answers.LoadOrStore(question, sync.OnceValues(ask))
	return answer.(func() (T, error))()
}

// readImage returns the zero value for an image that the engine does not have.
func (r *round) readImage(ctx context.Context, e *docker.Engine, ref string) (docker.Lineage, error) {
	return once(r, "image "+e.Name()+" "+ref, func() (docker.Lineage, error) {
		l, err := e.LineageOf(ctx, ref)
		if docker.IsNotFound(err) {
			return l, nil
		}
		return l, err
	})
}

// clientFor returns nil if the registry must be asked through the engine.
func (r *round) clientFor(ctx context.Context, e *docker.Engine, address string) *registry.Registry {
	if _, failed := r.unreachable.Load(address); failed {
		return nil
	}

	spec := fleet.Registry{Name: address, Address: address, Concurrency: lanes, PlainHTTP: docker.IsLoopbackRegistry(address)}
	isIt := func(c fleet.Registry) bool { return c.Address == address || slices.Contains(c.Names, address) }
	if i := slices.IndexFunc(r.fleet.Registries, isIt); i >= 0 {
		spec = r.fleet.Registries[i]
	} else {
		access, err := once(r, "access "+e.Name(), func() (docker.RegistryAccess, error) { return e.RegistryAccess(ctx) })
		if err != nil || !access.SameFromHere(address) {
			return nil
		}
	}

	client, _ := r.clients.LoadOrStore(address, registry.New(spec, r.fleet.Credentials))
	return client.(*registry.Registry)
}

// withinLimit sends no more requests to a registry that has refused one for its rate limit.
func (r *round) withinLimit(address string, request func() error) error {
	if err, limited := r.limited.Load(address); limited {
		return err.(error)
	}
	err := request()
	if fleet.TroubleOf(err) == registry.Limited || docker.IsRateLimited(err) {
		r.limited.Store(address, err)
	}
	return err
}

// resolve returns the digest of a tag or digest. An engine would download the manifest for that,
// which counts as a pull, so it is asked only if this machine cannot reach the registry.
func (r *round) resolve(ctx context.Context, e *docker.Engine, named reference.Named) (string, error) {
	address, question := reference.Domain(named), "digest "+named.String()
	if docker.IsLoopbackRegistry(address) && r.clientFor(ctx, e, address) == nil {
		question += " on " + e.Name()
	}

	return once(r, question, func() (digest string, err error) {
		err = r.withinLimit(address, func() (err error) {
			if client := r.clientFor(ctx, e, address); client != nil {
				tagOrDigest := named.String()[len(named.Name())+1:]
				digest, err = client.Peek(ctx, reference.Path(named), tagOrDigest)
				badLogin := isDenied(err) || fleet.TroubleOf(err) == registry.NoSecret
				switch {
				case isUnreachable(err):
					r.unreachable.Store(address, true)
				case badLogin && client.Spec().Credential != "": // a pull would also try the login of the Docker CLI
				default:
					return err
				}
			}
			digest, err = e.Resolve(ctx, reference.FamiliarString(named))
			return err
		})
		return digest, err
	})
}

// lacks reports whether a repository does not have a digest.
func (r *round) lacks(ctx context.Context, e *docker.Engine, repository reference.Named, digest string) (bool, error) {
	named, err := reference.ParseNamed(repository.Name() + "@" + digest)
	if err != nil {
		return false, err
	}
	if _, err = r.resolve(ctx, e, named); isMissing(err) {
		return true, nil
	}
	return false, err
}

// describe reads an image in a registry. It returns the zero value if only the engine reaches that.
func (r *round) describe(ctx context.Context, e *docker.Engine, named reference.Named, digest, platform string) (docker.Lineage, error) {
	address, key := reference.Domain(named), digest+" "+platform
	if known, ok := r.described.Load(key); ok {
		return known.(docker.Lineage), nil
	}
	client := r.clientFor(ctx, e, address)
	if client == nil || platform == "" {
		return docker.Lineage{}, nil
	}

	return once(r, "describe "+key, func() (l docker.Lineage, err error) {
		err = r.withinLimit(address, func() error {
			image, err := client.ConfigFor(ctx, reference.Path(named), digest, platform)
			if isDenied(err) { // only the engine's login is accepted
				return nil
			}
			if err != nil {
				return err
			}

			l.Settings = docker.SettingsOf(image.Config.Env, image.Config.Entrypoint, image.Config.Cmd, image.Config.Labels)
			for _, layer := range image.RootFS.DiffIDs {
				l.Layers = append(l.Layers, string(layer))
			}
			if image.Created != nil {
				l.Built = *image.Created
			}
			r.described.Store(key, l)
			return nil
		})
		return l, err
	})
}

func isUnreachable(err error) bool {
	troubles := []registry.Trouble{registry.Silent, registry.Refused, registry.BadTLS, registry.Broken, registry.Rejected, registry.Other}
	return err != nil && slices.Contains(troubles, fleet.TroubleOf(err))
}

func isDenied(err error) bool {
	trouble := fleet.TroubleOf(err)
	return trouble == registry.NoLogin || trouble == registry.Forbidden || docker.IsDenied(err)
}

func isMissing(err error) bool { return registry.IsMissing(err) || docker.IsUnknownImage(err) }
