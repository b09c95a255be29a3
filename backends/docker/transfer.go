package docker

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"

	"github.com/moby/moby/client"

	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
)

// transfer is a stream of any length. It ends when the engine neither moves data nor answers a ping;
// on a slow link, the ping alone may wait behind the data.
type transfer struct {
	engine *Engine
	op     string
	end    context.CancelCauseFunc
	moved  atomic.Bool
}

func (e *Engine) beginTransfer(ctx context.Context, cl client.APIClient, op string) (context.Context, *transfer) {
	ctx, cancel := context.WithCancelCause(ctx)
	t := &transfer{engine: e, op: op, end: cancel}
	safe.Go("liveness check for "+e.Name(), func() {
		for ctx.Err() == nil {
			e.expectLife(ctx, cl, op, func(silence error) {
				if !t.moved.Swap(false) {
					cancel(silence)
				}
			})
		}
	})
	return ctx, t
}

// localError is a failure of this machine's end of a transfer, such as a full disk.
type localError struct{ error }

func (t *transfer) fail(ctx context.Context, err error) error {
	if local, ok := errors.AsType[localError](cmp.Or(context.Cause(ctx), err)); ok {
		return local.error
	}
	return t.engine.fail(t.op, cause(ctx, err))
}

type readerFunc func([]byte) (int, error)

func (f readerFunc) Read(p []byte) (int, error) { return f(p) }

func (t *transfer) watch(r io.Reader) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		n, err := r.Read(p)
		t.moved.Store(true)
		return n, err
	})
}

// input is like watch, and ends the transfer if r fails, so that a part is not taken for the whole.
func (t *transfer) input(r io.Reader) io.Reader {
	return t.watch(readerFunc(func(p []byte) (int, error) {
		n, err := r.Read(p)
		if err != nil && err != io.EOF {
			t.end(localError{err})
		}
		return n, err
	}))
}

// ErrArchiveCut means that an engine has given up on an archive.
var ErrArchiveCut = errors.New("the archive ends early; a file may have shrunk while it was read")

// Download calls visit for a container's directory and for everything in it. Names begin with that of the
// directory. An error of visit is returned as it is.
func (e *Engine) Download(ctx context.Context, id, dir string, visit func(*tar.Header, io.Reader) error) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	ctx, t := e.beginTransfer(ctx, cl, "read "+sanitize.Line(dir))
	defer t.end(nil)

	copied, err := cl.CopyFromContainer(ctx, id, client.CopyFromContainerOptions{SourcePath: dir})
	if err != nil {
		return t.fail(ctx, err)
	}
	defer copied.Content.Close()

	// The reader of a whole archive stops at its end marker, and never meets the end of the stream.
	stream := t.watch(bufio.NewReaderSize(copied.Content, 64<<10))
	files := tar.NewReader(readerFunc(func(p []byte) (int, error) {
		n, err := stream.Read(p)
		if err == io.EOF {
			err = ErrArchiveCut
		}
		return n, err
	}))
	for {
		header, err := files.Next()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return t.fail(ctx, err)
		}
		if err := visit(header, files); err != nil {
			return err
		}
	}
}

// Upload unpacks a tar archive in a container's directory.
func (e *Engine) Upload(ctx context.Context, id, dir string, archive io.Reader) error {
	cl, err := e.open()
	if err != nil {
		return err
	}
	ctx, t := e.beginTransfer(ctx, cl, "write to "+sanitize.Line(dir))
	defer t.end(nil)

	if _, err := cl.CopyToContainer(ctx, id, client.CopyToContainerOptions{DestinationPath: dir, Content: t.input(archive)}); err != nil {
		return t.fail(ctx, err)
	}
	return nil
}
