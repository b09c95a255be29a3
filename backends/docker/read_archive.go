package docker

import (
	"context"

	"github.com/moby/moby/client"

	"ringside/backends/base/bound"
)

// ReadArchive returns a container's file or directory as a tar archive, or nothing if there is none.
func (e *Engine) ReadArchive(ctx context.Context, id, file string, limit int64) ([]byte, error) {
	cl, err := e.open()
	if err != nil {
		return nil, err
	}

	const op = "read a container's file"
	copied, err := cl.CopyFromContainer(ctx, id, client.CopyFromContainerOptions{SourcePath: file})
	if IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, e.fail(op, err)
	}
	defer copied.Content.Close()

	archive, err := bound.All(copied.Content, limit)
	if err != nil {
		return nil, e.fail(op, err)
	}
	return archive, nil
}
