// Package updates finds out which containers have a newer image.
package updates

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/distribution/reference"

	"ringside/backends/base/safe"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Status is how a container's image compares with the one that its tag names now.
type Status string

// Statuses. Scripts rely on them.
const (
	Current   Status = "current"
	Newer     Status = "newer"
	Older     Status = "older"
	Different Status = "different" // the dates are equal or unknown
	Local     Status = "local"     // it never came from a registry
	Pinned    Status = "pinned"    // by digest or ID
	Unknown   Status = "unknown"
)

// Result is the answer for one container.
type Result struct {
	Container *docker.Container
	Ref       string
	Status    Status
	Err       error // why it is Unknown

	Built, Available time.Time // when its image and the other one were built; zero if unknown

	Digest   string // of the other image, if that is the registry's
	ImageID  string // of the other image, if the engine has it
	Unpushed bool   // a pull would take the tag from an image that no registry is known to have
}

// Outdated reports whether an update would replace the container.
func (r Result) Outdated() bool { return r.Status == Newer || r.Status == Different }

// Dates describes both dates.
func (r Result) Dates() string {
	return "built " + Date(r.Available) + "; the container's was built " + Date(r.Built)
}

// Date formats the date of an image.
func Date(t time.Time) string {
	if t.IsZero() {
		return "at an unknown time"
	}
	return t.Local().Format("2006-01-02 15:04")
}

// Concerns reports whether updates apply to a container: it is neither kept for a rollback, nor a lock or lease.
func Concerns(c *docker.Container) bool {
	_, kept := c.Replaced()
	return !kept && !c.IsLease() && c.Labels[fleet.LabelLock] == ""
}

// Engines looks up engines by name. It is implemented by docker.Set.
type Engines interface {
	Engine(name string) (*docker.Engine, bool)
}

// lanes is the number of images that are checked at a time.
const lanes = 4

// Check returns a result for each container. It asks once for each distinct tag.
func (k *Checker) Check(ctx context.Context, containers []*docker.Container) []Result {
	r := &round{Checker: k}
	results := make([]Result, len(containers))

	safe.Each("check an image", containers, lanes, func(i int, c *docker.Container) {
		results[i] = r.checkOwnTag(ctx, c)
	})
	return results
}

func (r *round) checkOwnTag(ctx context.Context, c *docker.Container) Result {
	if e, ok := r.engines.Engine(c.Engine); ok && c.Tag == "" && !c.Known { // once a tag has moved, the list has only the ID
		limited, cancel := context.WithTimeout(ctx, checkLimit)
		defer cancel()
		inspected, err := e.Get(limited, c.ID)
		if err != nil {
			return Result{Container: c, Ref: c.Image, Status: Unknown, Err: err}
		}
		c = inspected
	}

	ref := strings.TrimSuffix(c.Image+":"+c.Tag, ":")
	if c.Tag == "" || c.Pinned {
		return Result{Container: c, Ref: ref, Status: Pinned}
	}
	return r.check(ctx, c, ref)
}

// CheckAgainst compares a container's image with the one that ref names.
func (k *Checker) CheckAgainst(ctx context.Context, c *docker.Container, ref string) Result {
	return (&round{Checker: k}).check(ctx, c, ref)
}

// checkLimit is the timeout for one image.
const checkLimit = time.Minute

func (r *round) check(ctx context.Context, c *docker.Container, ref string) Result {
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()

	q := inquiry{round: r, Result: Result{Container: c, Ref: ref}}
	if q.Err = q.readEngine(ctx); q.Err == nil {
		q.Err = q.askRegistry(ctx)
	}
	if q.Err != nil {
		q.Status = Unknown
	}
	return q.Result
}

// inquiry is the check of one container.
type inquiry struct {
	*round
	Result
	engine      *docker.Engine
	named       reference.Named
	own, tagged docker.Lineage // the container's image, and the one that has the tag on its engine
}

func (q *inquiry) readEngine(ctx context.Context) (err error) {
	var known bool
	if q.engine, known = q.engines.Engine(q.Container.Engine); !known {
		return fmt.Errorf("unknown engine %q", q.Container.Engine)
	}
	if q.named, err = reference.ParseDockerRef(q.Ref); err != nil {
		return err
	}

	if q.own, err = q.readImage(ctx, q.engine, q.Container.ImageID); err != nil {
		return err
	}
	q.own.ID, q.Built = q.Container.ImageID, meaningful(q.own.Built)

	q.tagged, err = q.readImage(ctx, q.engine, q.Ref)
	return err
}

func (q *inquiry) askRegistry(ctx context.Context) error {
	unpushed := q.tagged.ID != "" && !q.tagged.KnownIn(q.named)
	if unpushed && reference.Domain(q.named) == hub { // a stranger may have published that name
		q.Unpushed = true
		q.compareOnEngine()
		return nil
	}

	digest, err := q.resolve(ctx, q.engine, q.named)
	if err != nil {
		if !unpushed && !q.provesLocal(err) {
			return err
		}
		q.compareOnEngine()
		return nil
	}

	if q.tagged.Has(digest) {
		unpushed = false
	} else if q.tagged.Unproven {
		if unpushed, err = q.lacks(ctx, q.engine, q.named, q.tagged.ID); err != nil {
			return err
		}
	}
	q.Unpushed = unpushed
	if err := q.compareWith(ctx, digest); err != nil {
		return err
	}

	if rebuilt := unpushed && q.tagged.ID != q.own.ID; rebuilt && q.tagged.Built.After(q.Available) {
		q.compareOnEngine()
	}
	return nil
}

// provesLocal reports whether a registry's refusal shows that the image was never there. Docker Hub
// denies access to names that do not exist, and also to private ones after a logout.
func (q *inquiry) provesLocal(err error) bool {
	if !q.tagged.Unproven {
		return false
	}
	if isDenied(err) {
		cannotBePrivate := strings.HasPrefix(reference.Path(q.named), "library/")
		return reference.Domain(q.named) == hub && (cannotBePrivate || q.tagged.BuiltHere || q.tagged.ByCompose)
	}
	return isMissing(err)
}

func (q *inquiry) compareOnEngine() {
	q.Status, q.Digest, q.ImageID, q.Available = Local, "", q.tagged.ID, time.Time{}
	if q.tagged.ID != q.own.ID {
		q.compareDates(q.tagged.Built)
	}
}

func (q *inquiry) compareWith(ctx context.Context, digest string) (err error) {
	q.Digest = digest
	other := q.tagged
	switch {
	case q.own.Has(digest):
		q.Status, q.Available = Current, q.Built
		return nil
	case q.tagged.Has(digest):
		q.ImageID = q.tagged.ID
	default:
		if other, err = q.describe(ctx, q.engine, q.named, digest, cmp.Or(q.own.Platform, q.tagged.Platform)); err != nil {
			return err
		}
	}

	q.compareDates(other.Built)
	sameBuild := !q.Built.IsZero() && q.Built.Equal(q.Available) && slices.Equal(q.own.Layers, other.Layers)
	if sameBuild && q.own.Settings == other.Settings { // the index has changed for another platform
		q.Status = Current
	}
	return nil
}

func (q *inquiry) compareDates(other time.Time) {
	q.Available = meaningful(other)
	q.Status = ByDates(q.Built, other)
}

// ByDates returns Newer or Older for the other image, or Different if the dates do not tell.
func ByDates(own, other time.Time) Status {
	switch {
	case meaningful(own).IsZero(), meaningful(other).IsZero(), own.Equal(other):
		return Different
	case other.After(own):
		return Newer
	}
	return Older
}

// meaningful drops the fixed dates of reproducible builds, such as 1970 and 1980.
func meaningful(built time.Time) time.Time {
	if built.Year() <= 2000 {
		return time.Time{}
	}
	return built
}
