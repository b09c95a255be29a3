package docker

import (
	"context"
	"time"

	"github.com/moby/moby/client"

	"ringside/backends/base/safe"
)

// openLimit is how long an engine may take to open a stream. The stream itself may last for hours.
const openLimit = 30 * time.Second

// hijack opens a stream, and gives up after openLimit or when ctx is done. The library heeds neither
// while it waits for the engine's answer.
func (e *Engine) hijack(ctx context.Context, version string, open func(context.Context, client.APIClient) (client.HijackedResponse, error)) (*client.HijackedResponse, error) {
	own, err := e.attacher(version)
	if err != nil {
		return nil, err
	}
	waiting, cancel := context.WithTimeout(ctx, openLimit)
	defer cancel()
	type result struct {
		stream client.HijackedResponse
		err    error
	}
	opened := make(chan result)
	safe.Go("open a stream to "+e.Name(), func() {
		stream, err := open(ctx, own)
		select {
		case opened <- result{stream, err}:
		case <-waiting.Done():
			if err == nil {
				stream.Close()
			}
		}
	})
	select {
	case r := <-opened:
		return &r.stream, r.err
	case <-waiting.Done():
		return nil, waiting.Err()
	}
}

// startExec starts a command in a container, and returns the engine's ID for it and its stream.
func (e *Engine) startExec(ctx context.Context, cl client.APIClient, id string, o client.ExecCreateOptions) (exec string, _ *client.HijackedResponse, _ error) {
	limited, cancel := context.WithTimeout(ctx, openLimit)
	defer cancel()
	x, err := cl.ExecCreate(limited, id, o)
	if err != nil {
		return "", nil, err
	}
	stream, err := e.hijack(ctx, cl.ClientVersion(), func(ctx context.Context, own client.APIClient) (client.HijackedResponse, error) {
		at, err := own.ExecAttach(ctx, x.ID, client.ExecAttachOptions{TTY: o.TTY})
		return at.HijackedResponse, err
	})
	return x.ID, stream, err
}
