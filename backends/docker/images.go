package docker

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/api/types/image"
	"github.com/moby/moby/client"

	"ringside/backends/base/imagename"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// Images is an immutable snapshot of one engine's images, reported by the source
// "images/NAME".
type Images struct {
	Engine fleet.Engine
	List   []*Image // sorted by name; excludes intermediate build images
	Sized  bool     // layer sizes are known

	// Gone holds the images that containers were created from but the engine no longer has.
	// Their layers are unknown, and their labels are those of a container.
	Gone []*Image
}

// Image is an image on an engine.
type Image struct {
	ID      string   // "sha256:…"
	Parent  string   // ID of its parent image in the list, if built by this engine
	Tags    []string // "repository:tag"
	Digests []string // "repository@sha256:…"
	Labels  map[string]string
	Created time.Time
	Size    int64        // bytes, including shared layers
	Layers  []Layer      // lowest first
	Rough   bool         // the layer sizes in the image history do not add up to Size
	Users   []*Container // the containers created from it, in any state
}

// Name returns the image's first tag or, if it has none, its short ID.
func (i *Image) Name() string {
	if len(i.Tags) > 0 {
		return i.Tags[0]
	}
	return fmt.Sprintf("%.12s", strings.TrimPrefix(i.ID, "sha256:"))
}

// Is reports whether ref identifies the image: by tag, repository digest, digest, ID or at
// least 12 digits of the ID. A tag may omit the registry.
func (i *Image) Is(ref string) bool {
	if _, digest, ok := strings.Cut(ref, "@"); ok {
		ref = digest
	}
	if hex := strings.TrimPrefix(ref, "sha256:"); len(hex) >= 12 && strings.Trim(hex, "0123456789abcdef") == "" {
		return strings.HasPrefix(i.ID, "sha256:"+hex) || slices.ContainsFunc(i.Digests, func(d string) bool { return strings.Contains(d, "@sha256:"+hex) })
	}
	ref = strings.TrimPrefix(strings.TrimPrefix(ref, "docker.io/"), "library/")
	if imagename.Parse(ref).Tag == "" {
		ref += ":latest"
	}
	return slices.ContainsFunc(i.Tags, func(tag string) bool { return tag == ref || ShortImage(tag) == ref })
}

// ShortImage returns an image reference without its registry.
func ShortImage(ref string) string {
	_, rest := imagename.CutRegistry(ref)
	return rest
}

const (
	maxImages  = 20_000
	imageLanes = 8 // concurrent inspect requests per engine
)

// listImages asks up to five times, because the containerd image store fails to list its images
// if one of them is deleted meanwhile.
func listImages(ctx context.Context, cl client.APIClient, o client.ImageListOptions) (client.ImageListResult, error) {
	pause := retry.Backoff{Min: 50 * time.Millisecond}
	for try := 1; ; try++ {
		list, err := cl.ImageList(ctx, o)
		if try == 5 || !errdefs.IsNotFound(err) && !errdefs.IsInternal(err) || !pause.Wait(ctx) {
			return list, err
		}
	}
}

// Images reads the engine's images, their layers and the containers that use them. If sized
// is set, it also reads the size of each layer. Only new images need an extra request.
func (e *Engine) Images(ctx context.Context, sized bool) (*Images, error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	list, err := listImages(ctx, cl, client.ImageListOptions{All: true})
	if err != nil {
		return nil, e.fail("list images", err)
	}
	if len(list.Items) > maxImages {
		return nil, e.fail("list images", &reason{why: fmt.Sprintf("it lists more than %d images", maxImages), hint: "check that it is a Docker engine"})
	}
	digests := make(map[string][]string, len(list.Items))
	for _, s := range list.Items {
		digests[s.ID] = s.RepoDigests
	}
	containers, err := e.readList(ctx, cl, nil, digests)
	if err != nil {
		return nil, err
	}
	out := &Images{Engine: e.spec, Sized: sized}
	if out.List, err = e.withLayers(ctx, cl, listed(list.Items, containers), sized); err != nil {
		return nil, e.fail("inspect images", err)
	}
	slices.SortFunc(out.List, func(a, b *Image) int { return strings.Compare(a.Name(), b.Name()) })
	out.Gone = gone(out.List, containers)
	return out, nil
}

// gone returns the images of containers that are not in the list.
func gone(list []*Image, containers []*Container) (out []*Image) {
	listed, found := map[string]bool{}, map[string]*Image{}
	for _, img := range list {
		listed[img.ID] = true
	}
	for _, c := range containers {
		if listed[c.ImageID] {
			continue
		}
		if found[c.ImageID] == nil {
			found[c.ImageID] = &Image{ID: c.ImageID, Labels: c.Labels}
			out = append(out, found[c.ImageID])
		}
		found[c.ImageID].Users = append(found[c.ImageID].Users, c)
	}
	return out
}

// listed converts the engine's list. It omits intermediate build images, which the engine
// removes along with the last image built on them.
func listed(items []image.Summary, containers []*Container) (out []*Image) {
	users, parents, hidden := map[string][]*Container{}, map[string]bool{}, map[string]string{}
	for _, c := range containers {
		users[c.ImageID] = append(users[c.ImageID], c)
	}
	for _, s := range items {
		parents[s.ParentID] = true
	}
	for _, s := range items {
		img := &Image{ID: sanitize.Line(s.ID), Parent: sanitize.Line(s.ParentID), Tags: imageNames(s.RepoTags), Digests: imageNames(s.RepoDigests),
			Labels: cleanMap(s.Labels), Created: time.Unix(s.Created, 0), Size: max(0, s.Size), Users: users[s.ID]}
		if parents[s.ID] && len(img.Tags)+len(img.Digests)+len(img.Users) == 0 {
			hidden[img.ID] = img.Parent
		} else {
			out = append(out, img)
		}
	}
	for _, img := range out {
		for range len(hidden) { // bounded, in case the engine reports a cycle
			above, ok := hidden[img.Parent]
			if !ok {
				break
			}
			img.Parent = above
		}
	}
	return out
}

// imageNames sanitises and sorts tags or digests, dropping the placeholder that old engines
// return.
func imageNames(list []string) []string {
	out := slices.DeleteFunc(sanitize.All(list), func(s string) bool { return strings.HasPrefix(s, "<none>") })
	slices.Sort(out)
	return out
}

// layering is the cached layer data for an image ID. The layers of a given ID never change.
type layering struct {
	layers       []Layer
	sized, rough bool
}

// withLayers fills in the layers of images and returns those that still exist.
func (e *Engine) withLayers(ctx context.Context, cl client.APIClient, images []*Image, sized bool) ([]*Image, error) {
	var before map[string]layering
	if p := e.stock.layers.Load(); p != nil {
		before = *p
	}
	var (
		mu     sync.Mutex
		wg     safe.Group
		failed error
		now    = make(map[string]layering, len(images))
		jobs   = make(chan *Image)
	)
	for range imageLanes {
		wg.Go("inspect images of "+e.Name(), func() {
			for img := range jobs {
				l, ok := before[img.ID]
				var err error
				if !ok || sized && !l.sized {
					l, err = readLayers(ctx, cl, img, sized)
				}
				mu.Lock()
				if err == nil {
					now[img.ID], img.Layers, img.Rough = l, l.layers, l.rough
				} else if !IsNotFound(err) {
					failed = cmp.Or(failed, err)
				}
				mu.Unlock()
			}
		})
	}
	for _, img := range images {
		jobs <- img
	}
	close(jobs)
	wg.Wait()
	e.stock.layers.Store(&now) // store even after a timeout, so that the next attempt gets further
	return slices.DeleteFunc(images, func(img *Image) bool { _, ok := now[img.ID]; return !ok }), failed
}

func readLayers(ctx context.Context, cl client.APIClient, img *Image, sized bool) (layering, error) {
	id, err := imageName(img.ID)
	if err != nil {
		return layering{}, err
	}
	in, err := cl.ImageInspect(ctx, id)
	if err != nil {
		return layering{}, err
	}
	l := layering{layers: Stack(sanitize.All(in.RootFS.Layers)), sized: sized}
	if !sized {
		return l, nil
	}
	history, err := cl.ImageHistory(ctx, id)
	l.rough = weigh(l.layers, history.Items, img.Size)
	return l, err
}

// Names returns the tags of the image with the given ID.
func (e *Engine) Names(ctx context.Context, id string) (tags []string, err error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}
	if _, err := imageName(id); err != nil {
		return nil, e.fail("find image", err)
	}
	in, err := cl.ImageInspect(ctx, id)
	return imageNames(in.RepoTags), e.fail("find image "+id, err)
}

// DropImage removes an image by ID, along with all of its tags. It never forces the
// removal. If a container uses the image, no tag is removed and the error satisfies
// IsConflict.
func (e *Engine) DropImage(ctx context.Context, id string) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	if _, err := imageName(id); err != nil {
		return e.fail("remove image", err)
	}
	defer e.stock.changed()
	remove := func(ref string) error {
		_, err := cl.ImageRemove(ctx, ref, client.ImageRemoveOptions{PruneChildren: true})
		return err
	}
	op := "remove image " + id
	if err = remove(id); !IsConflict(err) || !says("referenced in")(err) {
		return e.fail(op, err)
	}
	// The image has several names. The engine would remove every name but the last, even if
	// the image is in use.
	users, listErr := cl.ContainerList(ctx, client.ContainerListOptions{All: true, Filters: make(client.Filters).Add("ancestor", id)})
	if listErr != nil || len(users.Items) > 0 {
		return e.fail(op, cmp.Or(listErr, inUse))
	}
	in, err := cl.ImageInspect(ctx, id)
	if err != nil {
		return e.fail(op, err)
	}
	for _, name := range slices.Concat(imageNames(in.RepoTags), imageNames(in.RepoDigests)) {
		if _, err := imageName(name); err != nil {
			return e.fail(op, err)
		}
		if err := remove(name); err != nil && !IsNotFound(err) { // a digest is removed along with its repository's last tag
			return e.fail(op, err)
		}
	}
	return nil
}

// LacksImage reports whether the engine has answered that it has no such image.
func (e *Engine) LacksImage(ctx context.Context, id string) (bool, error) {
	_, err := e.Names(ctx, id)
	if IsNotFound(err) {
		return true, nil
	}
	return false, err
}
