// Package stock determines which images and volumes are still needed, and how much space
// removing the rest would free. Both the pages and the plans use it, so they show the same
// sizes.
package stock

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Use describes how an image or volume is used.
type Use string

// Uses, from least to most needed.
const (
	Unused  Use = "unused"
	Kept    Use = "kept" // not used by any container, but protected from pruning
	Stopped Use = "stopped"
	Running Use = "running"
)

// Uses lists every Use in that order.
var Uses = []Use{Unused, Kept, Stopped, Running}

// Title returns a heading for the items with this use.
func (u Use) Title() string {
	return map[Use]string{Unused: "unused", Kept: "unused, but kept", Stopped: "used by stopped containers only", Running: "used by running containers"}[u]
}

// Item is an image or a volume on one engine.
type Item struct {
	Target   fleet.Target
	Use      Use
	Why      string // why it is needed: "2 containers", "on hold"; "" if it is not
	Bound    bool   // must not be removed, even if requested by name
	Nameless bool   // a dangling image or an anonymous volume
	Size     int64  // bytes, including shared layers; -1 if unknown
	Created  time.Time
	Users    []*docker.Container

	Image  *docker.Image  // nil for a volume
	Among  *docker.Images // all images on the same engine
	Volume *docker.VolumeUsage
}

// Key identifies the item in a list.
func (it *Item) Key() string { return it.Target.Key() }

// Short returns the item's name without a registry, or the start of a generated name.
func (it *Item) Short() string {
	if it.Nameless {
		return fmt.Sprintf("%.12s", it.Target.Name)
	}
	return docker.ShortImage(it.Target.Name)
}

// Held is the set of target keys that are on hold.
type Held map[string]bool

// Alias returns another name under which an image is on hold, or "". An image is named
// after its first tag, so adding a tag can change its name after it was put on hold.
func (h Held) Alias(it *Item) string {
	if it.Image == nil {
		return ""
	}
	t := it.Target
	for _, t.Name = range append([]string{(&docker.Image{ID: it.Image.ID}).Name()}, it.Image.Tags...) {
		if t.Name != it.Target.Name && h[t.Key()] {
			return t.Name
		}
	}
	return ""
}

func newItem(kind, name string, e fleet.Engine, users []*docker.Container, held Held) *Item {
	it := &Item{Target: fleet.Target{Kind: kind, Scope: e.Name, Name: name, Site: e.Site, Environment: e.Environment}, Use: Unused, Users: users}
	if len(users) == 0 {
		if held[it.Key()] {
			it.keep("on hold", false)
		}
		return it
	}
	it.Use, it.Bound, it.Why = Stopped, true, human.Count(len(users), "container")
	if slices.ContainsFunc(users, func(c *docker.Container) bool {
		return c.State == docker.Running || c.State == docker.Paused || c.State == docker.Restarting
	}) {
		it.Use = Running
	}
	if c := users[0]; len(users) == 1 && c.Labels[fleet.LabelColour] != "" {
		it.Why = c.Labels[fleet.LabelService] + " " + strings.ToUpper(c.Labels[fleet.LabelColour])
	} else if len(users) == 1 {
		it.Why = c.Name
	}
	return it
}

// keep protects an unused item from pruning and, if bound is set, from any removal.
func (it *Item) keep(why string, bound bool) {
	if it.Use == Unused || it.Use == Kept && bound {
		it.Use, it.Why, it.Bound = Kept, why, bound
	}
}

// Images returns the images of one engine.
func Images(f *docker.Images, held Held) []*Item {
	out := make([]*Item, len(f.List))
	needs := map[docker.Chain]int{} // how many needed images contain each layer
	for i, img := range f.List {
		it := newItem(fleet.KindImage, img.Name(), f.Engine, img.Users, held)
		it.Image, it.Among, it.Nameless, it.Size, it.Created = img, f, len(img.Tags) == 0, img.Size, img.Created
		if held.Alias(it) != "" {
			it.keep("on hold", false)
		}
		if slices.ContainsFunc(img.Tags, docker.IsEmptyImage) {
			it.keep("Ringside's own containers", false)
		}
		if service := pinnedBy(img); service != "" {
			it.keep("release of "+service, false)
		}
		if out[i] = it; it.Use != Unused {
			for _, l := range img.Layers {
				needs[l.Chain]++
			}
		}
	}
	for _, it := range out {
		// Removing a base image frees no space, and tracing needs the base image to identify
		// its layers.
		if l := it.Image.Layers; len(l) > 0 && needs[l[len(l)-1].Chain] > 0 {
			it.keep("base of "+human.Count(needs[l[len(l)-1].Chain], "image"), false)
		}
	}
	return out
}

// pinnedBy returns the service that keeps an image for a release in place, or "". Such a release
// has no container while it waits for a swap or a rollback, only a name that ends in the image's ID.
func pinnedBy(img *docker.Image) string {
	ending := "-" + (&docker.Image{ID: img.ID}).Name()
	for _, tag := range img.Tags {
		service, _, hasPart := strings.Cut(strings.TrimPrefix(tag, fleet.EngineOnly), "/")
		if fleet.IsEngineOnly(tag) && hasPart && strings.HasSuffix(tag, ending) {
			return service
		}
	}
	return ""
}

// Volumes returns the volumes of one engine.
func Volumes(f *docker.Volumes, held Held) []*Item {
	out := make([]*Item, len(f.List))
	for i, v := range f.List {
		it := newItem(fleet.KindVolume, v.Name, f.Engine, v.Users, held)
		it.Volume, it.Nameless, it.Size, it.Created = v, v.Anonymous, v.Size, v.Created
		if len(v.Listed) > 0 {
			it.keep(listedBy(v.Listed[0]), true)
		}
		if name := v.Labels[docker.LabelSandbox]; name != "" { // its lease may have been lost
			it.keep("sandbox "+name, false)
		}
		if v.Labels[docker.LabelRecord] != "" {
			it.keep("releases of "+cmp.Or(v.Labels[fleet.LabelService], "containers"), false)
		}
		if v.External {
			it.keep("external storage", false)
		}
		out[i] = it
	}
	return out
}

// listedBy returns the name of the sandbox that a marker container represents, or else the
// container's name.
func listedBy(c *docker.Container) string {
	if name := c.Labels[docker.LabelSandbox]; name != "" {
		return "sandbox " + name
	}
	return c.Name
}

// Rule limits what a prune removes. The zero Rule selects every unused image and every
// unused anonymous volume.
type Rule struct {
	Dangling bool      // only images without a tag
	Named    bool      // also named volumes
	Before   time.Time // only items created before this; zero for all
}

// Takes reports whether a prune removes the item.
func (r Rule) Takes(it *Item) bool {
	switch {
	case it.Use != Unused, !r.Before.IsZero() && (it.Created.IsZero() || !it.Created.Before(r.Before)):
		return false
	case it.Image != nil:
		return it.Nameless || !r.Dangling
	}
	return it.Nameless || r.Named
}

// Pruned returns the items that a prune would remove.
func (r Rule) Pruned(items []*Item) Removal {
	return Remove(slices.DeleteFunc(slices.Clone(items), func(it *Item) bool { return !r.Takes(it) }))
}

// Removal is a set of items, in an order in which the engines can remove them.
type Removal struct {
	Items   []*Item
	Frees   []int64 // bytes freed by each item, in the same order
	Parents []*Item // skipped: local parents of an image that is being kept
	Total   int64
	Rough   bool // an engine did not report all sizes
}

// Remove plans the removal of items.
func Remove(items []*Item) (out Removal) {
	byEngine := map[string][]*Item{}
	var engines []string
	for _, it := range items {
		if byEngine[it.Target.Scope] == nil {
			engines = append(engines, it.Target.Scope)
		}
		byEngine[it.Target.Scope] = append(byEngine[it.Target.Scope], it)
	}
	for _, e := range engines {
		if list := byEngine[e]; list[0].Image != nil {
			out.addImages(list)
		} else {
			for _, it := range list {
				out.add(it, max(0, it.Size), it.Size < 0)
			}
		}
	}
	return out
}

func (r *Removal) add(it *Item, frees int64, rough bool) {
	r.Items, r.Frees, r.Total, r.Rough = append(r.Items, it), append(r.Frees, frees), r.Total+frees, r.Rough || rough
}

// addImages adds one engine's images, placing each image after those built on it.
func (r *Removal) addImages(list []*Item) {
	among, children := list[0].Among, map[string]int{}
	for _, img := range among.List {
		children[img.Parent]++
	}
	slices.SortStableFunc(list, func(a, b *Item) int { return cmp.Compare(b.Size, a.Size) })
	var order []*Item
	var images []*docker.Image
	for before := -1; len(order) > before; {
		before = len(order)
		list = slices.DeleteFunc(list, func(it *Item) bool {
			if children[it.Image.ID] > 0 {
				return false
			}
			children[it.Image.Parent]--
			order, images = append(order, it), append(images, it.Image)
			return true
		})
	}
	r.Parents = append(r.Parents, list...)
	for i, n := range among.Frees(images) {
		r.add(order[i], n, images[i].Rough || !among.Sized)
	}
}

// Amount returns Total as text.
func (r Removal) Amount() string {
	if r.Rough && r.Total == 0 {
		return "an unknown amount"
	}
	if r.Rough {
		return "about " + human.Size(r.Total)
	}
	return human.Size(r.Total)
}

// Stored returns the bytes that the items take up, counting shared layers once.
func Stored(items []*Item) (n int64) {
	type stored struct {
		among *docker.Images
		chain docker.Chain
	}
	seen := map[stored]bool{}
	for _, it := range items {
		if it.Image == nil {
			n += max(0, it.Size)
			continue
		}
		for _, l := range it.Image.Layers {
			if key := (stored{it.Among, l.Chain}); !seen[key] {
				seen[key], n = true, n+l.Size
			}
		}
	}
	return n
}
