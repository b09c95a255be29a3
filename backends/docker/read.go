package docker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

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
	cl, err := e.open()
	if err != nil {
		return nil, nil, err
	}
	if err := e.checkID(id); err != nil {
		return nil, nil, err
	}
	in, err := cl.ContainerInspect(ctx, id, client.ContainerInspectOptions{})
	if err != nil {
		return nil, nil, e.fail("read container "+id, err)
	}
	c, err := e.complete(ctx, cl, &in)
	return &in, c, err
}

// complete adds the fields that are available only from the container list and the image.
func (e *Engine) complete(ctx context.Context, cl *client.Client, in *client.ContainerInspectResult) (*Container, error) {
	id := in.Container.ID
	list, err := cl.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: make(client.Filters).Add("id", id)})
	if err != nil {
		return nil, e.fail("read container "+sanitize.Line(id), err)
	}
	digests := map[string][]string{}
	// Not an error: a force-removed image has no digests.
	if img, err := cl.ImageInspect(ctx, in.Container.Image); err == nil {
		digests[in.Container.Image] = img.RepoDigests
	}
	for i := range list.Items {
		if list.Items[i].ID == id {
			c := e.container(&list.Items[i], digests)
			k := knownOf(&in.Container)
			k.put(c)
			c.State, c.Health = k.state, k.health
			return c, nil
		}
	}
	return nil, e.fail("read container "+sanitize.Line(id), errGone)
}

// List reads the engine and inspects all of its containers.
func (e *Engine) List(ctx context.Context) (*Facts, error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	if err := e.ping(ctx, cl); err != nil {
		return nil, err
	}
	f, err := e.readEngine(ctx, cl)
	if err != nil {
		return nil, err
	}
	if f.Containers, err = e.readList(ctx, cl, nil, nil); err != nil {
		return nil, err
	}
	ids := make([]string, len(f.Containers))
	for i, c := range f.Containers {
		ids[i] = c.ID
	}
	knowns, err := e.inspectAll(ctx, cl, ids, inspectLimit)
	if err != nil {
		return nil, err
	}
	for _, c := range f.Containers {
		if k, ok := knowns[c.ID]; ok {
			k.put(c)
		}
	}
	if slices.ContainsFunc(f.Containers, mayHaveRecord) {
		f.Records, _ = e.Records(ctx) // the containers carry a copy
	}
	return f, nil
}

// ping negotiates the API version.
func (e *Engine) ping(ctx context.Context, cl *client.Client) error {
	_, err := cl.Ping(ctx, client.PingOptions{NegotiateAPIVersion: true})
	return e.fail("ping", err)
}

// readEngine reads the engine's own details.
func (e *Engine) readEngine(ctx context.Context, cl *client.Client) (*Facts, error) {
	r, err := cl.Info(ctx, client.InfoOptions{})
	if err != nil {
		return nil, e.fail("read engine info", err)
	}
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
	}, nil
}

// readList returns the sorted container list. If ids is nil, it lists all containers. If
// digests is nil, it also reads the images.
func (e *Engine) readList(ctx context.Context, cl *client.Client, ids []string, digests map[string][]string) ([]*Container, error) {
	o := client.ContainerListOptions{All: true}
	if ids != nil {
		o.Filters = make(client.Filters).Add("id", ids...)
	}
	list, err := cl.ContainerList(ctx, o)
	if err != nil {
		return nil, e.fail("list containers", err)
	}
	if len(list.Items) > maxContainers {
		return nil, e.fail("list containers", &reason{why: fmt.Sprintf("it lists more than %d containers", maxContainers), hint: "check that it is a Docker engine", lasting: true})
	}
	if digests == nil {
		if digests, err = e.readDigests(ctx, cl); err != nil {
			return nil, err
		}
	}
	out := make([]*Container, len(list.Items))
	for i := range list.Items {
		out[i] = e.container(&list.Items[i], digests)
	}
	sortContainers(out)
	return out, nil
}

// readDigests returns the repository digests of every image, by image ID.
func (e *Engine) readDigests(ctx context.Context, cl *client.Client) (map[string][]string, error) {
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
func (e *Engine) inspectAll(ctx context.Context, cl *client.Client, ids []string, limit time.Duration) (map[string]known, error) {
	var (
		over error
		mu   sync.Mutex
		wg   safe.Group
		out  = make(map[string]known, len(ids))
		jobs = make(chan string)
	)
	for range min(inspectLanes, len(ids)) {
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
	return out, e.fail("inspect containers", cmp.Or(over, ctx.Err()))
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

// onceLimit is the timeout for a one-shot read, including the ssh login.
const onceLimit = 10 * time.Second

// Read reads the engine once and reports the result as Watch does.
func (e *Engine) Read(ctx context.Context, report func(fleet.Reading)) {
	ctx, cancel := bound.Within(ctx, onceLimit)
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
