package data

import (
	"archive/tar"
	"context"
	"io"
	"io/fs"
	"slices"
	"strings"

	"ringside/actions/services"
	"ringside/backends/base/databases"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

var ofATool = lazyregexp.New(`/(\.?cache|tmp|\.pki|\.mozilla|\.config|rpm|dnf)/`)

// FindUnmounted returns the databases that running containers have written outside their mounts, each as
// PART:PATH. The engines walk the containers' files for it.
func (l *List) FindUnmounted(ctx context.Context) (names []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, surveyLimit)
	defer cancel()

	for _, on := range l.Engines {
		for _, c := range slices.Concat(on.Releases, on.LongLived) {
			isServer := slices.ContainsFunc(l.Sources, Source{Engine: c.Engine, Container: c.Name}.Is)
			if isServer || !services.IsActive(c) {
				continue
			}
			left, err := on.Engine.Left(ctx, c.ID)
			if err != nil && !docker.IsNotFound(err) {
				return names, err
			}

			for _, change := range left.Changes {
				file := strings.TrimSuffix(change.Path, "-wal")
				name := l.PartOf(c) + ":" + file
				mayBeData := databases.HasSQLiteName(file) && !IsScratch(file) && !ofATool.MatchString(file)
				isKnown := slices.Contains(left.Mounts, file) || slices.Contains(names, name) || slices.Contains(l.Backups.Except, name)
				if mayBeData && !isKnown && isDatabase(ctx, on.Engine, c, file) {
					names = append(names, name)
				}
			}
		}
	}
	return names, nil
}

func isDatabase(ctx context.Context, e *docker.Engine, c *docker.Container, file string) bool {
	head := make([]byte, 20)
	_ = e.Download(ctx, c.ID, file, func(_ *tar.Header, content io.Reader) error { // it may be gone by now
		_, _ = io.ReadFull(content, head)
		return fs.SkipAll
	})
	return docker.DatabaseOfFile(file, head) != ""
}
