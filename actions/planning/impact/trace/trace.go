// Package trace answers "where is this image still running?" and "what is it built on?". It
// compares layers, so it also traces images that have no labels.
package trace

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringside/actions/reading/deployed"
	"ringside/actions/reading/synced"
	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

// World holds the images of a fleet. It is not safe for concurrent use.
type World struct {
	Fleet     *fleet.Fleet
	Engines   []*docker.Images // in fleet order
	Unread    []string         // engines whose images are unknown or out of date
	Remote    []*docker.Image  // images that were read from registries
	Builds    []build.Record   // successful builds only
	Instances []Machine
	Services  []deployed.Service
	Synced    *synced.Images // may be nil

	unreadClouds []string
	tops         map[docker.Chain][]*docker.Image // named images, by top layer
}

// Of collects the images in s.
func Of(f *fleet.Fleet, s *watch.State, services []deployed.Service, synced *synced.Images) *World {
	w := &World{Fleet: f, Services: services, Synced: synced}
	for _, e := range f.Engines {
		facts, entry := docker.LatestImages(s, e.Name)
		_, engine := docker.Latest(s, e.Name)
		if facts != nil {
			w.Engines = append(w.Engines, facts)
		}
		if facts == nil || entry.Err != nil || engine.Err != nil {
			w.Unread = append(w.Unread, e.Name)
		}
	}
	for _, r := range watch.Latest[*Remote](s) {
		w.Remote = append(w.Remote, r.Images...)
	}
	for _, facts := range watch.Latest[*build.Facts](s) {
		for _, b := range fleet.Builds.Of(f) {
			w.Builds = append(w.Builds, slices.DeleteFunc(slices.Clone(facts.Records[b.Name]), func(r build.Record) bool { return r.State != build.Built })...)
		}
	}
	w.addInstances(s)
	return w
}

// each calls f for every image, including the remote ones.
func (w *World) each(f func(*docker.Image)) {
	for _, e := range w.Engines {
		for _, img := range e.List {
			f(img)
		}
	}
	for _, img := range w.Remote {
		f(img)
	}
}

// Bases returns an image's base images, nearest first.
func (w *World) Bases(img *docker.Image) (names []string) {
	if w.tops == nil {
		w.tops = map[docker.Chain][]*docker.Image{}
		w.each(func(i *docker.Image) {
			if n := len(i.Layers); n > 0 && len(i.Tags)+len(i.Digests) > 0 {
				w.tops[i.Layers[n-1].Chain] = append(w.tops[i.Layers[n-1].Chain], i)
			}
		})
	}
	for at, l := range slices.Backward(img.Layers) {
		var base *docker.Image
		for _, b := range w.tops[l.Chain] {
			// Among images with the same layers, the oldest is the base of the others. An image
			// with the same name is just another engine's build of the same image.
			older := b.ID != img.ID && Name(b) != Name(img) && !b.Created.IsZero() && b.Created.Before(img.Created)
			if (at < len(img.Layers)-1 || older) && (base == nil || b.Created.Before(base.Created)) {
				base = b
			}
		}
		if base != nil {
			names = append(names, Name(base))
		}
	}
	if stamp := img.Labels[fleet.LabelBaseName]; names == nil && stamp != "" {
		return []string{stamp}
	}
	return names
}

// Base returns the nearest of Bases, or "".
func (w *World) Base(img *docker.Image) string {
	return append(w.Bases(img), "")[0]
}

// Name returns an image's tag or, if it has none, the start of its digest or ID.
func Name(img *docker.Image) string {
	if len(img.Tags) == 0 && len(img.Digests) > 0 {
		repository, digest, _ := strings.Cut(img.Digests[0], "@")
		return fmt.Sprintf("%s@%.19s", repository, digest)
	}
	return img.Name()
}

// Trace lists everything that contains a given image.
type Trace struct {
	Ref        string
	Roots      []*docker.Image // the images Ref resolves to; a tag can differ between engines
	Copies     []Copy          // the roots on engines, and the images built on them
	Instances  []Machine
	Containers []Container
	Unknown    []Container    // those that may belong here too: their image is gone
	Builds     []build.Record // the runs that built the image or used it as a base

	world *World
}

// Copy is an image on an engine.
type Copy struct {
	*docker.Image
	Engine fleet.Engine
	Root   bool
}

// Container is a container and its role in serving users.
type Container struct {
	*docker.Container
	From    *docker.Image
	Host    string
	Service string // its blue-green service, its Compose service, or else its name
	Colour  fleet.Colour
	Live    bool // running, and not the idle colour of a service
	Idle    bool // known to be that idle colour
}

// Trace traces the image that ref names. Given the checksum of a machine image, it traces
// the container image built by the same run.
func (w *World) Trace(ref string) *Trace {
	t := &Trace{Ref: ref, world: w}
	for _, r := range w.Builds {
		if slices.ContainsFunc(r.Machines, func(m build.Machine) bool { return cmp.Or(m.SHA256, m.ID) == strings.TrimPrefix(ref, "sha256:") }) {
			t.Builds, ref = append(t.Builds, r), cmp.Or(r.Digest, ref)
		}
	}
	t.traceInstances()
	ancestor := docker.NewAncestor(ref)
	w.each(func(img *docker.Image) {
		if img.Is(ref) && !slices.ContainsFunc(t.Roots, func(r *docker.Image) bool { return r.ID == img.ID }) {
			t.Roots = append(t.Roots, img)
			ancestor.Add(img.Layers, img.Digests)
		}
	})
	for _, e := range w.Engines {
		for i, img := range slices.Concat(e.List, e.Gone) {
			root := slices.ContainsFunc(t.Roots, func(r *docker.Image) bool { return r.ID == img.ID }) || img.Is(ref)
			if root || ancestor.IsIn(img) {
				t.Copies = append(t.Copies, Copy{img, e.Engine, root})
				t.Containers = append(t.Containers, w.users(e.Engine, img)...)
			} else if i >= len(e.List) {
				t.Unknown = append(t.Unknown, slices.DeleteFunc(w.users(e.Engine, img), isMarker)...)
			}
		}
	}
	for _, r := range w.Builds {
		if (ancestor.Digests[r.Digest] || ancestor.Digests[r.BaseDigest]) && !slices.ContainsFunc(t.Builds, func(o build.Record) bool { return o.Run == r.Run && o.Build == r.Build }) {
			t.Builds = append(t.Builds, r)
		}
	}
	slices.SortStableFunc(t.Containers, func(a, b Container) int { return b.rank() - a.rank() })
	return t
}

// isMarker reports whether a container only holds a lock or a lease, and never runs.
func isMarker(c Container) bool {
	return c.State == docker.Created && c.Labels[fleet.LabelLock]+c.Labels[docker.LabelSandbox] != ""
}

func digestOf(repoDigest string) string { return repoDigest[strings.IndexByte(repoDigest, '@')+1:] }

// Containers returns every container in the fleet.
func (w *World) Containers() (out []Container) {
	for _, e := range w.Engines {
		for _, img := range slices.Concat(e.List, e.Gone) {
			out = append(out, w.users(e.Engine, img)...)
		}
	}
	return out
}

func (w *World) users(e fleet.Engine, img *docker.Image) (out []Container) {
	for _, c := range img.Users {
		name := c.Name
		if replaced, isKept := c.Replaced(); isKept {
			name = replaced
		}

		x := Container{Container: c, From: img, Host: cmp.Or(e.Host, e.Name), Colour: fleet.Colour(c.Labels[fleet.LabelColour]),
			Service: cmp.Or(c.Labels[fleet.LabelService], strings.Trim(c.Project+"/"+c.Service, "/"), name), Live: c.State == docker.Running}
		if Idle(w.Services, c) {
			x.Live = false
			x.Idle = true
		}
		out = append(out, x)
	}
	return out
}

// Idle reports whether a container belongs to a service colour that is known to receive no
// user traffic.
func Idle(services []deployed.Service, c *docker.Container) bool { return isIdle(services, c.Labels) }

func isIdle(services []deployed.Service, labels map[string]string) bool {
	return slices.ContainsFunc(services, func(s deployed.Service) bool {
		return s.Name == labels[fleet.LabelService] && s.Live != "" && s.Share().Percent == 0 && s.Live != fleet.Colour(labels[fleet.LabelColour])
	})
}

// Exposed reports whether the container is live in production.
func (c Container) Exposed() bool { return c.Live && fleet.IsProduction(c.Environment) }

func (c Container) rank() int {
	switch {
	case c.Exposed():
		return 2
	case c.Live:
		return 1
	}
	return 0
}

// Found reports whether anything is known about the image.
func (t *Trace) Found() bool { return len(t.Roots)+len(t.Copies)+len(t.Builds)+len(t.Instances) > 0 }

// Services returns the blue-green services that own any of the containers, in fleet order.
func (t *Trace) Services() []fleet.Service {
	return slices.DeleteFunc(slices.Clone(t.world.Fleet.Services), func(s fleet.Service) bool {
		return !slices.ContainsFunc(t.Containers, func(c Container) bool { return c.Labels[fleet.LabelService] == s.Name })
	})
}

// Summary returns text such as "12 containers of 5 services on 7 hosts have this base; 2
// are live in production".
func (t *Trace) Summary() string {
	what := "this image"
	if slices.ContainsFunc(t.Copies, func(c Copy) bool { return !c.Root }) {
		what = "this base"
	}
	switch {
	case len(t.Containers) == 0 && t.Instances != nil:
		return "this image is used by " + human.Count(len(t.Instances), "instance")
	case len(t.Containers) == 0 && len(t.Unknown) > 0:
		return "no container is known to use " + what
	case len(t.Containers) == 0:
		return "no container uses " + what
	}
	services, hosts, live := map[string]bool{}, map[string]bool{}, 0
	for _, c := range t.Containers {
		if services[c.Service], hosts[c.Host] = true, true; c.Exposed() {
			live++
		}
	}
	have, are := "have", fmt.Sprint(live, " are")
	if len(t.Containers) == 1 {
		have = "has"
	}
	if live < 2 {
		are = []string{"none is", "1 is"}[live]
	}
	return fmt.Sprintf("%s of %s on %s %s %s; %s live in production",
		human.Count(len(t.Containers), "container"), human.Count(len(services), "service"), human.Count(len(hosts), "host"), have, what, are)
}

// Gap describes what the trace may have missed, or returns "".
func (t *Trace) Gap() string {
	unread := ""
	places := t.world.Unread
	if t.IsOfMachines() {
		places = slices.Concat(places, t.world.unreadClouds)
	}
	if len(places) > 0 {
		unread = "there may be more on " + fleet.Fold(places) + ", which Ringside has not read"
	}
	return strings.Join(slices.DeleteFunc([]string{unread, t.unknown(), t.moved()}, func(s string) bool { return s == "" }), "; ")
}

// unknown names the containers that cannot be traced, or returns "".
func (t *Trace) unknown() string {
	var names []string
	for _, c := range t.Unknown {
		names = append(names, c.Engine+"/"+c.Name)
	}
	if names == nil {
		return ""
	}
	return "the base of " + human.Few(names, 3) + " is unknown, because the engine no longer has the image"
}

// moved describes containers outside the trace that are built on an untagged image from the
// same repository as a traced tag. Pulling a newer base untags the old one, so without this
// check, containers that still have the old base's flaws would silently drop out of the
// trace.
func (t *Trace) moved() (text string) {
	if strings.Contains(t.Ref, "sha256:") || len(t.Roots) == 0 || len(t.Roots[0].Digests) == 0 {
		return ""
	}
	repository, _, _ := strings.Cut(t.Roots[0].Digests[0], "@")
	t.world.each(func(old *docker.Image) {
		if text != "" || len(old.Tags) > 0 || len(old.Digests) == 0 || !strings.HasPrefix(old.Digests[0], repository+"@") {
			return
		}
		n := 0
		t.world.each(func(img *docker.Image) {
			if len(img.Layers) > len(old.Layers) && img.StartsWith(old.Layers) && !slices.ContainsFunc(t.Copies, func(c Copy) bool { return c.Image == img }) {
				n += len(img.Users)
			}
		})
		if n > 0 {
			text = fmt.Sprintf("the tag may have moved: also trace %s, the base of %s", docker.ShortImage(Name(old)), human.Count(n, "other container"))
		}
	})
	return text
}
