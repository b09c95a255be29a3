package docker

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

const (
	inspectLanes = 4 // concurrent inspect requests per engine
	inspectLimit = 10 * time.Second
)

// Get inspects one container, by ID or name. Known is true in the result.
func (e *Engine) Get(ctx context.Context, id string) (*Container, error) {
	_, c, err := e.inspect(ctx, id)
	return c, err
}

// inspect returns both the raw and the converted form of a container.
func (e *Engine) inspect(ctx context.Context, id string) (*client.ContainerInspectResult, *Container, error) {
	cl, err := e.openForReading(ctx)
	if err != nil {
		return nil, nil, err
	}
	if err := e.checkID(id); err != nil {
		return nil, nil, err
	}

	var in client.ContainerInspectResult
	l := &listing{}
	err = e.together(
		func() (err error) {
			in, err = cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
			return e.fail("read container "+id, err)
		},
		func() (err error) {
			if guessed := e.guess(id); guessed.containers != nil {
				l, err = e.listOne(ctx, cl, guessed.containers[0], guessed.images[0])
			}
			return err
		},
	)
	if err != nil {
		return nil, nil, err
	}

	k := knownOf(&in.Container)
	isIt := func(s container.Summary) bool { return s.ID == in.Container.ID }
	if i := slices.IndexFunc(l.items, isIt); i < 0 || State(l.items[i].State) != k.state {
		if l, err = e.listOne(ctx, cl, in.Container.ID, in.Container.Image); err != nil {
			return &in, nil, err
		}
	}
	i := slices.IndexFunc(l.items, isIt)
	if i < 0 {
		return &in, nil, e.fail("read container "+sanitize.Line(in.Container.ID), errGone)
	}

	e.noteGuess(id, l.items[i])
	c := e.container(&l.items[i], l.digests)
	k.put(c)
	c.State, c.Health = k.state, k.health
	return &in, c, nil
}

// listOne reads the fields of a container that only the list and its image have.
func (e *Engine) listOne(ctx context.Context, cl client.APIClient, id, image string) (*listing, error) {
	l := e.newListing(cl, make(client.Filters).Add("id", id))
	return l, e.together(
		func() error { return l.readItems(ctx) },
		func() error { return l.readImages(ctx, []string{image}) },
	)
}

// ping negotiates the API version.
func (e *Engine) ping(ctx context.Context, cl client.APIClient) error {
	_, err := cl.Ping(ctx, client.PingOptions{NegotiateAPIVersion: true})
	if err == nil {
		e.negotiated.Store(cl)
	}
	return e.fail("ping", err)
}

// readEngine reads the engine's own details.
func (e *Engine) readEngine(ctx context.Context, cl client.APIClient) (*Facts, error) {
	r, err := cl.Info(ctx, client.InfoOptions{})
	if err != nil {
		return nil, e.fail("read engine info", err)
	}
	e.noteClock(r.Info.SystemTime)
	in := r.Info
	return &Facts{
		Engine: e.spec.Name, Site: e.spec.Site, Environment: e.spec.Environment,
		ID:            sanitize.Line(in.ID),
		Hostname:      sanitize.Line(in.Name),
		Version:       sanitize.Line(in.ServerVersion),
		API:           cl.ClientVersion(),
		OS:            sanitize.Line(in.OperatingSystem),
		Arch:          sanitize.Line(in.Architecture),
		Kernel:        sanitize.Line(in.KernelVersion),
		CgroupVersion: sanitize.Line(in.CgroupVersion),
		CPUs:          in.NCPU,
		Memory:        in.MemTotal,
		Insecure:      e.insecure(),
		DataDirs:      sanitize.All(listImageDirs(in)),
		ClockAhead:    compareClock(in.SystemTime),
	}, nil
}

// readList returns the sorted container list. If ids is nil, it lists all containers.
func (e *Engine) readList(ctx context.Context, cl client.APIClient, ids []string, digests map[string][]string) ([]*Container, error) {
	l := e.newListing(cl, nil)
	l.digests = digests
	if ids != nil {
		l.options.Filters = make(client.Filters).Add("id", ids...)
	}
	if err := l.readItems(ctx); err != nil {
		return nil, err
	}
	return l.containers(), nil
}

// readDigests returns the repository digests of every image, by image ID.
func (e *Engine) readDigests(ctx context.Context, cl client.APIClient) (map[string][]string, error) {
	images, err := listImages(ctx, cl, client.ImageListOptions{All: true})
	if err != nil {
		return nil, e.fail("list images", err)
	}
	out := make(map[string][]string, len(images.Items))
	for _, img := range images.Items {
		if len(img.RepoDigests) > 0 {
			out[img.ID] = img.RepoDigests
		}
	}
	return out, nil
}

// inspectAll inspects containers a few at a time. Containers that cannot be inspected are
// omitted: usually they were just removed, as the next listing will show. limit applies to
// each request, because the engine hangs on a stuck container. inspectAll returns an error
// only if ctx is done or the engine exceeds a size limit.
func (e *Engine) inspectAll(ctx context.Context, cl client.APIClient, ids []string, limit time.Duration) (map[string]known, error) {
	var (
		over error
		mu   sync.Mutex
		wg   safe.Group
		out  = make(map[string]known, len(ids))
		jobs = make(chan string)
	)

	lanes := inspectLanes
	if e.isDistant() {
		lanes = distantLanes
		if len(ids) > lanes {
			ids = e.inspectPipelined(ctx, cl.ClientVersion(), ids, out)
		}
	}

	for range min(lanes, len(ids)) {
		wg.Go("docker inspect", func() {
			for id := range jobs {
				one, cancel := context.WithTimeout(ctx, limit)
				in, err := cl.ContainerInspect(one, id, client.ContainerInspectOptions{})
				cancel()
				mu.Lock()
				if err == nil {
					out[id] = knownOf(&in.Container)
				} else if bound.Of(err) != nil {
					over = err
				}
				mu.Unlock()
			}
		})
	}
	for _, id := range ids {
		if ctx.Err() != nil {
			break
		}
		jobs <- id
	}
	close(jobs)
	wg.Wait()

	failed := cmp.Or(over, ctx.Err())
	e.findCleanExits(ctx, out)
	return out, e.fail("inspect containers", failed)
}

// plainID matches valid container names and IDs. Anything else could redirect the request
// to a different API path.
var plainID = lazyregexp.New(`^[a-zA-Z0-9][a-zA-Z0-9_.-]*$`)

func (e *Engine) checkID(id string) error {
	if plainID.MatchString(id) {
		return nil
	}
	return e.fail("find container", &reason{why: "\"" + sanitize.Line(id) + "\" is not a valid name or ID"})
}

// onceLimit is how long an engine may be silent in a one-shot read.
const onceLimit = 10 * time.Second

// Read reads the engine once and reports the result as Watch does.
func (e *Engine) Read(ctx context.Context, report func(fleet.Reading)) {
	ctx, cancel := bound.WithinSilence(ctx, onceLimit)
	defer cancel()
	began := time.Now()
	r := fleet.Reading{Source: e.Name()}
	if f, err := e.List(ctx); err != nil {
		r.Err = err
	} else {
		r.Facts = f
	}
	r.At, r.Took = time.Now(), time.Since(began)
	report(r)
}
