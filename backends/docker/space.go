package docker

import (
	"context"
	"os"
	"strings"

	"github.com/docker/go-units"
	"github.com/moby/moby/client"

	"ringside/backends/base/sanitize"
)

// Space returns the free bytes in the engine's image storage. known is false unless the
// storage driver reports it or the engine is on this machine.
func (e *Engine) Space(ctx context.Context) (free int64, known bool, err error) {
	cl, err := e.open()
	if err != nil {
		return 0, false, err
	}
	r, err := cl.Info(ctx, client.InfoOptions{})
	if err != nil {
		return 0, false, e.fail("read engine info", err)
	}
	for _, row := range r.Info.DriverStatus {
		if row[0] == "Data Space Available" || row[0] == "Space Available" {
			if n, err := units.FromHumanSize(row[1]); err == nil {
				return n, true, nil
			}
		}
	}
	host, _ := os.Hostname()
	if !strings.HasPrefix(e.spec.Address, "unix://") || sanitize.Line(r.Info.Name) != host {
		return 0, false, nil
	}
	free, known = FreeAt(r.Info.DockerRootDir)
	return free, known, nil
}
