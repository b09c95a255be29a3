package registry

import (
	"cmp"
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/regclient/regclient/types/manifest"

	"ringside/backends/fleet"
)

// Options configures a Copier.
type Options struct {
	Platforms []string      // platforms to copy from multi-platform images; nil for all
	Referrers bool          // also copy signatures and other referrers
	Bandwidth int64         // bytes per second, on top of the registries' limits; 0 for no limit
	Sisters   []Sister      // other target repositories that may share blobs
	Patience  time.Duration // maximum total wait when asked to back off; 0 means 5 minutes
}

// Copier copies images between two registries. It remembers which target repository has
// which blob, so related copies should share one Copier. It is safe for concurrent use;
// concurrent copies share one transfer queue.
type Copier struct {
	from, to  *Registry
	options   Options
	bandwidth *pace
	line      *line
	sisters   *sisters
	activity  *activity
	slots     chan struct{} // limits how many blobs are checked or queued at a time
	early     atomic.Int32  // blobs checked while their upload was being opened

	mu      sync.Mutex
	sending map[string]chan struct{} // blobs being uploaded, by target repository and digest
	listed  map[string]*lister       // source tag lists, for finding digest tags
	there   map[string]bool          // manifests and digest tags already copied
	fresh   map[string]bool          // empty target repositories; set before the first copy
	failing int                      // consecutive copies that failed with a server error
	limited bool                     // the last copy ran out of patience with a rate limit
}

// NewCopier returns a Copier between two registries, which may be the same.
func NewCopier(from, to *Registry, o Options) *Copier {
	o.Patience = cmp.Or(o.Patience, 5*time.Minute)
	return &Copier{
		from: from, to: to, options: o, bandwidth: newPace(o.Bandwidth), activity: newActivity(""),
		line: newLine(max(from.spec.Streams, to.spec.Streams)), sisters: newSisters(from, o.Sisters),
		slots: make(chan struct{}, maxUploads(to.spec)), sending: map[string]chan struct{}{}, listed: map[string]*lister{},
		there: map[string]bool{}, fresh: map[string]bool{},
	}
}

// Fresh marks a target repository as empty, so that c skips existence checks for anything
// it did not copy itself.
func (c *Copier) Fresh(repository string) { c.fresh[repository] = true }

// Copier returns a Copier with the sync's configuration. Its transfers appear in the sync's
// Activity. Images that are identical on both sides, according to f, are used as sisters.
func (s *Sync) Copier(f *Facts) *Copier {
	c := NewCopier(s.from, s.to, Options{Platforms: s.spec.Platforms, Referrers: s.spec.Referrers, Bandwidth: s.spec.Bandwidth, Sisters: equalOnes(f)})
	c.activity = s.activity
	return c
}

// newestTags is how many tags per repository are searched for shared blobs.
const newestTags = 5

// equalOnes returns, for each repository, the newest images that exist on both sides.
func equalOnes(f *Facts) (out []Sister) {
	if f == nil {
		return nil
	}
	for _, r := range f.Repositories {
		y := Sister{Repository: r.Target, Source: r.Name}
		for i := len(r.Tags) - 1; i >= 0 && len(y.Digests) < newestTags; i-- {
			if t := r.Tags[i]; t.State == Equal {
				y.Digests = append(y.Digests, t.Source)
			}
		}
		if y.Digests != nil {
			out = append(out, y)
		}
	}
	return out
}

// Job is one tag to copy.
type Job struct {
	Repository, Tag             string // at the source; Tag may be a digest
	TargetRepository, TargetTag string // "" means the same as the source
	Digest                      string // expected source digest; "" for any
	// Behind means the target is already known not to have Digest.
	Behind bool
	// Deep checks for signatures even if the image is already present, since they may be
	// added later.
	Deep bool
	// Repair checks every part by its content, even below a manifest that the target has, and mounts nothing.
	Repair bool
}

// Result summarizes a copy.
type Result struct {
	Digest         string
	Equal          bool  // there was nothing to do
	Manifests      int   // manifests uploaded
	Blobs          int   // blobs uploaded
	Sent           int64 // bytes in those blobs
	Wasted         int64 // bytes lost to failed attempts
	Mounted        int   // blobs mounted from other target repositories
	MountedBytes   int64
	Present        int // blobs the target already had
	PresentBytes   int64
	Retries        int
	SourceMoved    bool // the source tag changed during the copy
	SourceRequests int
	TargetRequests int
	Took           time.Duration
}

// run is the state of one copy.
type run struct {
	Job
	copier   *Copier
	from, to *Registry
	report   func(Transfer)
	patience time.Duration

	source, target Stats
	reportMu       sync.Mutex
	mu             sync.Mutex // guards result
	result         Result
}

// Copy copies a tag and everything it references. The target tag is written last, so it
// always points to a complete image, old or new. If report is not nil, it is called serially
// with each blob's progress and must return quickly.
func (c *Copier) Copy(ctx context.Context, job Job, report func(Transfer)) (Result, error) {
	began := time.Now()
	job.TargetRepository = cmp.Or(job.TargetRepository, job.Repository)
	job.TargetTag = cmp.Or(job.TargetTag, job.Tag)
	r := &run{Job: job, copier: c, from: c.from, to: c.to, report: report, patience: c.options.Patience}
	c.mu.Lock()
	if c.limited { // the quota is used up; every tag need not find that out at full length
		r.patience = min(r.patience, longWait)
	}
	c.mu.Unlock()
	err := r.copy(ctx)
	if err != nil && ctx.Err() != nil && fleet.TroubleOf(err) != Cancelled {
		err = c.to.fail("copy "+name(job.Repository, job.Tag), &call{}, ctx.Err())
	}
	c.mu.Lock()
	if c.failing++; fleet.TroubleOf(err) != Failing {
		c.failing = 0
	}
	c.limited = fleet.TroubleOf(err) == Limited
	c.mu.Unlock()
	r.result.SourceRequests, _, _ = r.source.Sum()
	r.result.TargetRequests, _, _ = r.target.Sum()
	r.result.Took = time.Since(began)
	return r.result, err
}

// Alone reports whether err affects only one tag, so that other copies should continue. Some
// registries return 500 for content they do not accept.
func (c *Copier) Alone(err error) bool {
	switch fleet.TroubleOf(err) {
	case Rejected, Missing, Mismatch, Other:
		return true
	case Failing:
		c.mu.Lock()
		defer c.mu.Unlock()
		return c.failing < maxAttempts
	}
	return false
}

// patient returns a call that waits when the registry asks it to back off.
func (r *run) patient(s *Stats) *call { return &call{patience: r.patience, stats: s} }

func (r *run) copy(ctx context.Context) error {
	w := &walk{run: r, nodes: map[string]*node{}, given: map[string]manifest.Manifest{}}
	p := &pusher{run: r, walk: w, done: map[*node]*pushed{}, asked: map[string]bool{}}
	if isList(r.Tag) && r.TargetTag == r.Tag {
		r.result.Digest = r.Digest
		return p.digestTag(ctx, r.Tag)
	}
	source, target, err := r.Digest, "", error(nil)
	if behind := r.Behind && source != ""; behind {
		err = w.asSeen(ctx)
	} else {
		source, target, err = r.heads(ctx)
	}
	if err != nil {
		return err
	}
	r.result.Digest = source
	r.result.Equal = source == target && !r.Repair
	if r.result.Equal && !(r.Deep && r.copier.options.Referrers) {
		return nil
	}
	root, err := w.node(ctx, source, 0, !r.result.Equal)
	if err != nil {
		return err
	}
	root.there = r.result.Equal
	if err := p.transfer(ctx, root); err != nil {
		return err
	}
	if r.result.Equal {
		return nil
	}
	return r.verify(ctx)
}

// heads returns the tag's digest on both sides.
func (r *run) heads(ctx context.Context) (source, target string, err error) {
	var sourceErr, targetErr error
	both(func() {
		source, sourceErr = r.from.digest(ctx, r.Repository, cmp.Or(r.Digest, r.Tag), r.patient(&r.source))
	},
		func() { target, targetErr = r.to.digest(ctx, r.TargetRepository, r.TargetTag, r.patient(&r.target)) })
	if IsMissing(targetErr) {
		targetErr = nil
	}
	return source, target, firstOf(sourceErr, targetErr)
}

// verify rechecks the tag on both sides after a copy.
func (r *run) verify(ctx context.Context) error {
	var source, target string
	var sourceErr, targetErr error
	both(func() {
		if IsDigest(r.Tag) || r.Behind {
			source = r.result.Digest
			return
		}
		source, sourceErr = r.from.digest(ctx, r.Repository, r.Tag, r.patient(&r.source))
	}, func() { target, targetErr = r.to.digest(ctx, r.TargetRepository, r.TargetTag, r.patient(&r.target)) })
	if targetErr != nil {
		return targetErr
	}
	if target != r.result.Digest {
		return r.to.fail("copy "+name(r.TargetRepository, r.TargetTag), &call{}, &reason{Trouble: Mismatch,
			Why: "the tag now points to " + Short(target) + " instead of " + Short(r.result.Digest), Hint: "another tool may be writing to it: skopeo sync rewrites indexes"})
	}
	r.result.SourceMoved = r.result.SourceMoved || IsMissing(sourceErr) || sourceErr == nil && source != r.result.Digest
	if sourceErr != nil && !IsMissing(sourceErr) {
		return sourceErr
	}
	return nil
}

// lister caches the tag list of a source repository.
type lister struct {
	turn chan struct{} // held while the fields are used
	done bool
	tags []string
	err  error
}

// digestTags returns an image's digest tags at the source.
func (r *run) digestTags(ctx context.Context, digest string) ([]string, error) {
	c := r.copier
	c.mu.Lock()
	l := c.listed[r.Repository]
	if l == nil {
		l = &lister{turn: make(chan struct{}, 1)}
		c.listed[r.Repository] = l
	}
	c.mu.Unlock()
	l.turn <- struct{}{}
	defer func() { <-l.turn }()
	if !l.done {
		l.done = true
		l.tags, l.err = r.from.tags(ctx, r.Repository, &r.source)
		if l.err != nil && !passing(l.err) && ctx.Err() == nil {
			l.err = nil // the tags cannot be listed, so there are none to copy
		}
	}
	if l.err != nil {
		c.mu.Lock()
		delete(c.listed, r.Repository) // let the next caller retry
		c.mu.Unlock()
		return nil, l.err
	}
	var out []string
	prefix := strings.Replace(digest, ":", "-", 1)
	for _, t := range l.tags {
		if strings.HasPrefix(t, prefix) {
			if _, _, ok := digestTag(t); ok {
				out = append(out, t)
			}
		}
	}
	return out, nil
}

// send uploads a manifest to the target.
func (r *run) send(ctx context.Context, n *node, reference string) error {
	c := r.patient(&r.target)
	c.subject = n.subject
	err := r.to.do(ctx, "write "+name(r.TargetRepository, reference), c, func(ctx context.Context, rc libraryClient) error {
		return rc.ManifestPut(ctx, r.to.ref(r.TargetRepository, reference), n.manifest)
	})
	if err == nil {
		r.count(func(s *Result) { s.Manifests++ })
		r.copier.claim(r.TargetRepository, n.digest)
	}
	return err
}

// brought reports whether c has already copied a manifest and everything it references.
func (c *Copier) brought(repository, digest string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.there[repository+" "+digest]
}

// claim marks a manifest or digest tag as copied and reports whether it was newly marked.
func (c *Copier) claim(repository, reference string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := c.there[repository+" "+reference]
	c.there[repository+" "+reference] = true
	return !was
}

func (c *Copier) forget(repository, reference string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.there, repository+" "+reference)
}

func (r *run) count(f func(*Result)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f(&r.result)
}

// tell reports a transfer's progress.
func (r *run) tell(t Transfer) {
	if r.report == nil {
		return
	}
	r.reportMu.Lock()
	defer r.reportMu.Unlock()
	r.report(t)
}
