package sharing

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"ringside/backends/base/databases"
	"ringside/backends/docker"
)

// ServerOf returns the database server that a container is, or "", and the mounts that hold its data.
// A command that hides the server, such as a script, is found out by the processes.
func ServerOf(ctx context.Context, e *docker.Engine, c *docker.Container) (kind string, data []docker.Storage, _ error) {
	kind = ServerIn(c)
	if kind == "" && c.State == docker.Running {
		running, err := e.Top(ctx, c.ID)
		if err != nil {
			return "", nil, err
		}
		for _, row := range running.Rows {
			program, _, _ := strings.Cut(row[len(row)-1], " ")
			kind = cmp.Or(kind, databases.ByProgram(program).Family)
		}
	}
	if kind == "" {
		return "", nil, nil
	}

	for _, m := range c.Storage {
		// Only Redis and MongoDB use /data by default. Another server may have the application's files there.
		isUsual := kind == "Redis" || kind == "MongoDB" || !strings.HasPrefix(m.Path, "/data")
		isData := isUsual && dataDirectory.MatchString(m.Path)
		if !isData && m.Written {
			found, err := e.DatabaseIn(ctx, c.ID, m.Path)
			if err != nil && !errors.Is(err, docker.ErrTooLarge) {
				return "", nil, err
			}
			isData = strings.HasPrefix(found, kind)
		}
		if isData {
			data = append(data, m)
		}
	}
	return kind, data, nil
}

// KeepsData reports whether a container is a database server, or writes to a volume. It asks nothing.
func KeepsData(c *docker.Container) bool {
	writesVolume := func(m docker.Storage) bool { return m.Written && (m.Volume != "" || dataDirectory.MatchString(m.Path)) }
	return ServerIn(c) != "" || slices.ContainsFunc(c.Storage, writesVolume)
}
