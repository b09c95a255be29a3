package registry

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"github.com/regclient/regclient/types/descriptor"

	"ringside/backends/base/human"
	"ringside/backends/base/retry"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
)

// Timing of a blob transfer.
const (
	stallLimit  = 60 * time.Second // maximum time without data
	reportEvery = 100 * time.Millisecond
)

// blob ensures that the target has a blob, if necessary by uploading it or mounting it from
// a sister repository. If several images share the blob, only the first copies it.
func (r *run) blob(ctx context.Context, d descriptor.Descriptor) error {
	c := r.copier
	key := r.TargetRepository + " " + string(d.Digest)
	for {
		c.mu.Lock()
		other := c.sending[key]
		if other == nil {
			c.sending[key] = make(chan struct{})
			c.mu.Unlock()
			break
		}
		c.mu.Unlock()
		select {
		case <-other: // either the target has it now, or it is our turn
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	defer func() {
		c.mu.Lock()
		close(c.sending[key])
		delete(c.sending, key)
		c.mu.Unlock()
	}()
	b := &delivery{run: r, desc: d, upload: upload{size: d.Size}}
	b.transfer = c.activity.begin(Transfer{Repository: r.Repository, Tag: r.Tag, Digest: string(d.Digest), Size: d.Size, State: Checking, Began: time.Now()})
	defer c.activity.end(b.transfer)
	b.tell(*b.transfer) // report early, so that the total size is known
	select {
	case c.slots <- struct{}{}:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-c.slots }()
	return b.bring(ctx)
}

// delivery is the state of one blob being copied.
type delivery struct {
	*run
	desc      descriptor.Descriptor
	transfer  *Transfer
	mountFrom string // target repository that the next attempt mounts from
	upload    upload // progress of an interrupted upload
	told      time.Time
}

func (b *delivery) state(s TransferState) {
	t := b.copier.activity.update(b.transfer, func(t *Transfer) { t.State = s })
	b.tell(t)
}

func (b *delivery) bring(ctx context.Context) error {
	if !b.Repair && b.copier.sisters.has(string(b.desc.Digest), b.TargetRepository) {
		b.present() // shared with an image that was just copied
		return nil
	}
	there, err := b.look(ctx)
	if there || err != nil {
		return err
	}
	back := retry.Backoff{}
	began := time.Now()
	best := int64(0) // furthest offset the target has reached
	for i := 1; ; i++ {
		sent, err := b.attempt(ctx)
		if err == nil {
			return nil
		}
		b.count(func(s *Result) { s.Wasted += sent })
		if b.upload.from > best {
			best, i = b.upload.from, 1
		}
		expired := denied(err) && i == 1                                         // the token expired while the blob was queued
		again := passing(err) || expired || lostUpload(err) || b.upload.from > 0 // also if a resume failed
		if ctx.Err() != nil || !again || i >= maxAttempts {
			return err
		}
		if fleet.TroubleOf(err) == Limited && time.Since(began) < b.patience {
			i-- // rate limiting does not count as an attempt
		}
		b.count(func(s *Result) { s.Retries++ })
		b.copier.activity.update(b.transfer, func(t *Transfer) { t.State, t.Done = Retrying, 0 })
		b.state(Retrying)
		if !back.Wait(ctx) {
			return err
		}
		// The registry may have received the whole blob before the connection was lost.
		if there, err := b.head(ctx); there || err != nil && !passing(err) {
			return err
		}
	}
}

const (
	// shortQueue is the maximum queue length, in bytes, at which a blob's upload is still
	// opened early. The limit exists because tokens and upload URLs expire.
	shortQueue = 64 << 20
	// surely is the size above which a blob is sent only after confirming that it is missing
	// from the target.
	surely = 256 << 10
)

// look reports whether the target already has the blob. It skips the check if the upload
// will start with a mount from a sister or from the blob's own repository, since that
// performs the same check.
func (b *delivery) look(ctx context.Context) (there bool, err error) {
	if b.Repair { // a mount of a lost blob may succeed
		return b.head(ctx)
	}

	mounts, short := b.to.mounts.get(), b.copier.line.ahead() <= shortQueue
	sister := b.sister(ctx)
	switch {
	case mounts == mountsFail:
	case short && sister != "":
		b.mountFrom = sister
		return false, nil
	case short:
		b.mountFrom = b.TargetRepository
		return false, nil
	case sister != "" && b.mount(ctx, sister) == nil:
		b.mounted(sister)
		return true, nil
	}
	return b.head(ctx)
}

// mount asks the target to mount the blob from another of its repositories.
func (b *delivery) mount(ctx context.Context, from string) error {
	return b.to.do(ctx, "mount a blob in "+b.TargetRepository, b.patient(&b.target), func(ctx context.Context, rc libraryClient) error {
		return rc.BlobMount(ctx, b.to.ref(from, ""), b.to.ref(b.TargetRepository, ""), b.desc)
	})
}

// head checks whether the target has the blob, and records it if so.
func (b *delivery) head(ctx context.Context) (bool, error) {
	there, err := b.exists(ctx)
	if there {
		b.present()
	}
	return there, err
}

func (b *delivery) exists(ctx context.Context) (bool, error) {
	if b.Repair {
		return b.to.servesBlob(ctx, b.TargetRepository, b.desc, b.patient(&b.target))
	}

	err := b.to.do(ctx, "check for a blob in "+b.TargetRepository, b.patient(&b.target), func(ctx context.Context, rc libraryClient) error {
		rd, err := rc.BlobHead(ctx, b.to.ref(b.TargetRepository, ""), b.desc)
		if err == nil {
			rd.Close()
		}
		return err
	})
	if IsMissing(err) {
		return false, nil
	}
	return err == nil, err
}

func (b *delivery) present() {
	b.count(func(s *Result) { s.Present++; s.PresentBytes += b.desc.Size })
	b.copier.sisters.learn(b.TargetRepository, string(b.desc.Digest))
	b.state(Present)
}

// sister returns another repository on the target that has the blob, or "".
func (b *delivery) sister(ctx context.Context) string {
	if b.from == b.to && b.Repository != b.TargetRepository {
		return b.Repository
	}
	return b.copier.sisters.find(ctx, string(b.desc.Digest), b.desc.Size, b.TargetRepository, &b.source)
}

// attempt mounts or uploads the blob. sent is the number of bytes uploaded.
func (b *delivery) attempt(outer context.Context) (sent int64, err error) {
	ctx, cancel := context.WithCancelCause(outer)
	defer cancel(nil)
	up := b.patient(&b.target)
	up.mount, b.mountFrom, up.upload = b.mountFrom, "", &b.upload
	up.bare = b.Repair
	body := &content{delivery: b, ctx: ctx, cancel: cancel, mount: up.mount}
	if body.unsure() && b.copier.early.Add(1) <= earlyLooks {
		body.lookEarly()
	}
	if up.mount == "" { // the blob will be uploaded
		b.state(Waiting)
		if body.turn, err = b.copier.line.enter(ctx, b.desc.Size); err != nil {
			return 0, err
		}
	}
	err = b.to.do(ctx, "upload a blob to "+b.TargetRepository, up, func(ctx context.Context, rc libraryClient) error {
		_, err := rc.BlobPut(ctx, b.to.ref(b.TargetRepository, ""), b.desc, body)
		return err
	})
	cause := context.Cause(ctx)
	sent, bodyErr := body.close()
	switch {
	case err == nil:
	case bodyErr == errThere:
		b.present()
		return 0, nil
	case fleet.TroubleOf(cause) != "": // it stalled, or another part of the image failed
		return sent, cause
	case bodyErr != nil: // the source failed, not the target
		return sent, bodyErr
	default:
		return sent, err
	}
	before := b.upload.from
	if !body.opened && b.desc.Size > 0 && before == 0 {
		b.mounted(up.mount)
		return 0, nil
	}
	b.count(func(s *Result) { s.Blobs++; s.Sent += before + sent; s.Wasted -= before })
	b.copier.sisters.learn(b.TargetRepository, string(b.desc.Digest))
	b.state(Sent)
	b.probe(outer)
	return sent, nil
}

// mounted records a successful mount.
func (b *delivery) mounted(from string) {
	b.to.mounts.learn(mountsWork)
	if from == b.TargetRepository {
		b.present()
		return
	}
	b.count(func(s *Result) { s.Mounted++; s.MountedBytes += b.desc.Size })
	b.copier.sisters.learn(b.TargetRepository, string(b.desc.Digest))
	b.state(Mounted)
}

// probe tests whether mounts work, using a blob that is known to exist. It runs once per
// registry.
func (b *delivery) probe(ctx context.Context) {
	if b.to.mounts.probe() && b.mount(ctx, b.TargetRepository) == nil {
		b.to.mounts.learn(mountsWork)
	}
}

// errThere aborts an upload when the target turns out to have the blob already.
var errThere = errors.New("the blob already exists")

// content streams a blob from the source to the target. It opens the source on the first
// Read, which is never called if a mount succeeds. It deliberately does not implement Seek,
// so that failed uploads are retried here and not in the library.
type content struct {
	*delivery
	ctx    context.Context
	cancel context.CancelCauseFunc
	mount  string         // repository the target was asked to mount from
	looked chan existence // result of lookEarly; nil if not called

	mu     sync.Mutex // the HTTP client may still call Read after the response arrives
	opened bool
	turn   *turn
	rd     io.ReadCloser
	sent   int64
	err    error
	stall  *time.Timer
}

func (c *content) open() error {
	c.opened = true
	if c.turn == nil {
		c.state(Waiting)
		turn, err := c.copier.line.enter(c.ctx, c.desc.Size)
		if err != nil {
			return err
		}
		c.turn = turn
	}
	if err := c.sure(); err != nil {
		return err
	}
	op := "read a blob from " + c.Repository
	in := c.patient(&c.source)
	in.from = c.upload.from
	c.turn.passed(int(in.from))
	client, err := c.from.open(c.ctx)
	if err != nil {
		return c.from.fail(op, in, err)
	}
	// Bypass the do method, because the call must outlive this function.
	whole, err := client.library.BlobGet(withCall(c.ctx, in), c.from.ref(c.Repository, ""), c.desc)
	if err = c.from.fail(op, in, err); err != nil {
		if denied(err) {
			c.from.drop(client)
		}
		return err
	}
	c.rd = &failing{whole, func(err error) error { return c.from.fail(op, in, err) }}
	if c.upload.from > 0 {
		// The library can only verify whole blobs, so the target verifies this one.
		c.rd = &failing{whole.Response().Body, func(err error) error { return c.from.fail(op, in, err) }}
		if _, err := io.CopyN(io.Discard, c.rd, in.from); err != nil {
			return err
		}
	}
	c.stall = time.AfterFunc(stallLimit, func() {
		c.cancel(c.to.fail("upload a blob to "+c.TargetRepository, &call{}, &reason{Trouble: Silent, Why: "no data for " + human.Span(stallLimit), Hint: "check the network"}))
	})
	return nil
}

// unsure reports whether the blob might exist even if its mount is refused. A refusal
// proves that the blob is absent only if the mount was from the blob's own repository and
// the registry supports mounts. For small blobs, uploading is cheaper than checking.
func (c *content) unsure() bool {
	return c.mount != "" && c.desc.Size >= surely && (c.mount != c.TargetRepository || c.to.mounts.get() != mountsWork)
}

type existence struct {
	there bool
	err   error
}

// earlyLooks is the number of initial blobs whose existence check runs while their upload
// is being opened, to avoid stalling the queue. By the time later blobs start, it is
// usually known whether mounts work.
const earlyLooks = 2

func (c *content) lookEarly() {
	c.looked = make(chan existence, 1)
	safe.Go("copy", func() {
		there, err := c.exists(c.ctx)
		c.looked <- existence{there, err}
	})
}

// sure confirms that the blob is absent after a refused mount.
func (c *content) sure() error {
	if !c.unsure() {
		return nil
	}
	if c.looked == nil {
		c.lookEarly()
	}
	var e existence
	select {
	case e = <-c.looked:
	case <-c.ctx.Done():
		return c.ctx.Err()
	}
	there, err := e.there, e.err
	if there {
		if c.mount == c.TargetRepository {
			c.to.mounts.learn(mountsFail)
		}
		return errThere
	}
	return err
}

func (c *content) Read(p []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.err != nil {
		return 0, c.err
	}
	if !c.opened {
		if c.err = c.open(); c.err != nil {
			return 0, c.err
		}
	}
	n, err := c.turn.allow(c.ctx, len(p))
	if err == nil && c.sent == 0 {
		c.state(Sending)
	}
	if err == nil {
		n, err = c.rd.Read(p[:n])
	}
	if n > 0 && (err == nil || err == io.EOF) {
		c.pass(n)
	}
	if err != nil && err != io.EOF {
		c.err = err
	}
	if c.stall != nil {
		c.stall.Reset(stallLimit)
	}
	return n, err
}

// pass records n bytes and waits until all bandwidth limits allow them.
func (c *content) pass(n int) {
	c.sent += int64(n)
	for _, p := range []*pace{c.copier.bandwidth, c.from.down, c.to.bandwidth} {
		_ = p.wait(c.ctx, n) // if ctx is done, the next read reports it
	}
	c.turn.passed(n)
	t := c.copier.activity.update(c.transfer, func(t *Transfer) { t.Done = c.upload.from + c.sent })
	if now := time.Now(); now.Sub(c.told) >= reportEvery {
		c.told = now
		c.tell(t)
	}
}

// close ends the transfer and returns the bytes sent and any error from the source.
func (c *content) close() (sent int64, err error) {
	c.cancel(nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stall != nil {
		c.stall.Stop()
	}
	if c.turn != nil {
		c.turn.end()
	}
	if c.rd != nil {
		c.rd.Close()
	}
	err = c.err
	c.err = net.ErrClosed
	if errors.Is(err, context.Canceled) {
		err = nil
	}
	return c.sent, err
}

// failing is a reader that wraps its errors with an explanation.
type failing struct {
	io.ReadCloser
	words func(error) error
}

func (f *failing) Read(p []byte) (int, error) {
	n, err := f.ReadCloser.Read(p)
	if err != nil && err != io.EOF && !errors.Is(err, context.Canceled) {
		err = f.words(err)
	}
	return n, err
}
