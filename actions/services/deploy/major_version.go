package deploy

import (
	"archive/tar"
	"context"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"
	"time"

	"ringside/actions/reading/record"
	"ringside/actions/services/data"
	"ringside/backends/base/bound"
	"ringside/backends/base/crashloop"
	"ringside/backends/base/databases"
	"ringside/backends/docker"
)

// isNewer reports whether the second of two results of databases.MajorVersion is a later version of the same product.
func isNewer(was, will string) bool {
	product, old, _ := strings.Cut(was, " ")
	number, isSame := strings.CutPrefix(will, product+" ")
	return isSame && record.LowerVersion(old, number)
}

// versionChange is the error for an image that could not read a container's data, or would convert it for good.
type versionChange struct{ part, was, will string }

// isUpgrade reports whether a replacement can carry the data over.
func (v versionChange) isUpgrade() bool {
	return isNewer(v.was, v.will) && !strings.HasPrefix(v.was, "MongoDB")
}

func (v versionChange) Error() string {
	change := v.was + " becomes " + v.will
	switch {
	case v.isUpgrade():
		return change + ", which needs a dump: \"services replace\" for " + v.part + " moves the data"
	case isNewer(v.was, v.will):
		return change + ": follow MongoDB's own steps for an upgrade"
	}
	return change + ", which cannot read its data; use " + v.was + " in the Compose file"
}

// checkMajorVersion returns a versionChange, if there is one.
func checkMajorVersion(ctx context.Context, e *docker.Engine, old *docker.Container, image string) error {
	ctx, cancel := bound.Silence(ctx, askLimit)
	defer cancel()

	had, oldErr := e.ImageOf(ctx, old.ImageID)
	gets, newErr := e.ImageOf(ctx, image)
	for _, err := range []error{oldErr, newErr} {
		if err != nil && !docker.IsNotFound(err) {
			return fmt.Errorf("cannot compare the versions: %w", err)
		}
	}

	was := databases.MajorVersion(old.Image+":"+old.Tag, had.Env)
	will := databases.MajorVersion(image, gets.Env)
	changesVersion := was != "" && will != "" && was != will
	if !changesVersion || hasNeverStarted(ctx, e, old) || isReturnToFiles(ctx, e, old, will) {
		return nil
	}
	return versionChange{old.Service, was, will}
}

func isFailing(c *docker.Container) bool { return c.State != docker.Running || c.Restarts > 0 }

// hasNeverStarted reports whether a container is down or crashing, and has not one file in its mounts.
func hasNeverStarted(ctx context.Context, e *docker.Engine, c *docker.Container) bool {
	hasRecovered := c.State == docker.Running && time.Since(c.Started) > crashloop.Recovery
	if !isFailing(c) || hasRecovered {
		return false
	}

	return !slices.ContainsFunc(c.Storage, func(m docker.Storage) bool {
		return data.IsIn(m) && !data.IsSetting(m.Path) && e.Download(ctx, c.ID, m.Path, stopAtFile) != nil
	})
}

func stopAtFile(file *tar.Header, _ io.Reader) error {
	if file.Typeflag == tar.TypeReg {
		return fs.ErrExist
	}
	return nil
}

// isReturnToFiles reports whether a PostgreSQL that does not start has the files of the given version.
func isReturnToFiles(ctx context.Context, e *docker.Engine, c *docker.Container, version string) bool {
	files := data.SmallFiles{Engine: e, Container: c.ID}
	return isFailing(c) && slices.ContainsFunc(c.Storage, func(m docker.Storage) bool {
		return version == "PostgreSQL "+strings.TrimSpace(files.Read(ctx, m.Path+"/PG_VERSION"))
	})
}
