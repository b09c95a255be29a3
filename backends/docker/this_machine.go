package docker

import (
	"context"
	"os"

	"github.com/moby/moby/client"
)

// IsOnThisMachine reports whether the engine has this machine's name, and its data directory is here.
// Its address proves nothing: a server may reach its own engine over SSH.
func (e *Engine) IsOnThisMachine(ctx context.Context) (bool, error) {
	cl, err := e.open()
	if err != nil {
		return false, err
	}
	r, err := cl.Info(ctx, client.InfoOptions{})
	if err != nil {
		return false, e.fail("read engine info", err)
	}

	hostname, _ := os.Hostname()
	_, err = os.Stat(r.Info.DockerRootDir)
	return r.Info.Name == hostname && !os.IsNotExist(err), nil
}
