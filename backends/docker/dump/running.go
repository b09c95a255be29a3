package dump

import (
	"context"
	"path"
	"slices"
	"strings"

	"ringside/backends/docker"
)

var dumpTools = []string{"pg_dump", "pg_dumpall", "mysqldump", "mariadb-dump"}

// FindRunning returns the tool that is dumping a database in a container, whoever started it, or "".
func FindRunning(ctx context.Context, e *docker.Engine, container string) (tool string, _ error) {
	processes, err := e.Top(ctx, container)
	if docker.IsNotFound(err) || docker.IsConflict(err) { // it has stopped
		return "", nil
	}
	if err != nil {
		return "", err
	}

	for _, row := range processes.Rows {
		if len(row) == 0 {
			continue
		}
		if program, _, _ := strings.Cut(row[len(row)-1], " "); slices.Contains(dumpTools, path.Base(program)) {
			return path.Base(program), nil
		}
	}
	return "", nil
}
