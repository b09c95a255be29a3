package docker

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"
	"sync/atomic"

	"github.com/moby/moby/client"

	"ringside/backends/base/safe"
)

// Attachment describes a connection to a container's main process.
type Attachment struct {
	In     io.Reader // EOF detaches
	Out    io.Writer // receives raw output, so it must filter control sequences
	Size   func() (width, height uint16)
	Opened func(input bool) // called once connected; input reports whether In reaches the process
}

// AttachTo connects to a container's main process until a.In ends or the process exits. It
// sends input only to a container with a terminal and an open stdin: without a terminal, the
// engine may close stdin on detach, which ends many programs.
func (e *Engine) AttachTo(ctx context.Context, id string, a Attachment) error {
	in, c, err := e.inspect(ctx, id)
	if err != nil {
		return err
	}
	op := "attach to " + c.Name
	if c.State != Running || in.Container.Config == nil {
		return e.fail(op, &reason{why: "it is " + string(c.State), hint: "start it first"})
	}
	cl, err := e.open()
	if err != nil {
		return err
	}
	input := c.TTY && in.Container.Config.OpenStdin
	at, err := e.hijack(ctx, cl.ClientVersion(), func(ctx context.Context, own client.APIClient) (client.HijackedResponse, error) {
		at, err := own.ContainerAttach(ctx, c.ID, client.ContainerAttachOptions{Stream: true, Stdin: input, Stdout: true, Stderr: true})
		return at.HijackedResponse, err
	})
	if err != nil {
		return e.fail(op, err)
	}
	defer at.Close()
	defer context.AfterFunc(ctx, at.Close)()
	if input && a.Size != nil {
		w, h := a.Size()
		_, _ = cl.ContainerResize(ctx, c.ID, client.ContainerResizeOptions{Width: uint(w), Height: uint(h)}) // on failure, the old size still works
	}
	a.Opened(input)

	var detached atomic.Bool
	safe.Go("attach input", func() {
		to := io.Discard
		if input {
			to = at.Conn
		}
		_, _ = io.Copy(to, a.In)
		detached.Store(true)
		at.Close()
	})
	if c.TTY {
		_, err = io.Copy(a.Out, at.Reader)
	} else {
		err = copyFrames(a.Out, at.Reader)
	}
	if detached.Load() {
		return nil
	}
	return e.fail(op, err)
}

// copyFrames copies the output of a container without a terminal, and starts each line at the
// left margin. Unlike a log, this stream has no timestamps.
func copyFrames(to io.Writer, from io.Reader) error {
	var head [8]byte
	buf := make([]byte, 32<<10)
	for {
		if _, err := io.ReadFull(from, head[:]); err != nil {
			return ended(err)
		}
		for left := int64(binary.BigEndian.Uint32(head[4:])); left > 0; {
			n, err := io.ReadFull(from, buf[:min(left, int64(len(buf)))])
			if err == nil {
				_, err = to.Write(bytes.ReplaceAll(buf[:n], []byte("\n"), []byte("\r\n")))
			}
			if err != nil {
				return err
			}
			left -= int64(n)
		}
	}
}
