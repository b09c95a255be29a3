package deploy

import (
	"context"
	"fmt"
	"path"
	"strings"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

// databases says how the official images show the version of their data's format.
var databases = []struct {
	name, variable string
	image          *lazyregexp.Regexp
	major          *lazyregexp.Regexp // in the variable or the tag
}{
	{"PostgreSQL", "PG_MAJOR", lazyregexp.New(`^(postgres(ql)?|postgis|pgvector)$`), lazyregexp.New(`(?:^|pg)([1-9]\d)\b`)},
	{"MariaDB", "MARIADB_VERSION", lazyregexp.New(`^mariadb$`), twoNumbers},
	{"MySQL", "MYSQL_VERSION", lazyregexp.New(`^mysql$`), twoNumbers},
	{"MongoDB", "MONGO_VERSION", lazyregexp.New(`^mongo$`), twoNumbers},
}

var twoNumbers = lazyregexp.New(`^(?:\d:)?(\d+\.\d+)`)

// majorVersionOf returns words such as "PostgreSQL 16", or "". The image's variables count before its tag.
func majorVersionOf(ref string, env []string) string {
	ref, _, _ = strings.Cut(ref, "@")
	repository, tag, _ := strings.Cut(path.Base(ref), ":")
	for _, d := range databases {
		version := ""
		if d.image.MatchString(repository) {
			version = tag
		}
		for _, variable := range env {
			if value, ok := strings.CutPrefix(variable, d.variable+"="); ok {
				version = value
			}
		}

		if m := d.major.FindStringSubmatch(version); m != nil {
			return d.name + " " + m[1]
		}
	}
	return ""
}

// checkMajorVersion fails if an image could not read the container's data, or would convert it for good.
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

	was, will := majorVersionOf(old.Image+":"+old.Tag, had.Env), majorVersionOf(image, gets.Env)
	switch {
	case was == "" || will == "" || was == will:
		return nil
	case strings.HasPrefix(was, "MongoDB"):
		return fmt.Errorf("%s becomes %s: follow MongoDB's own steps for an upgrade", was, will)
	}
	return fmt.Errorf("%s becomes %s, which needs a dump. While nobody writes, run in turn: services backup --verify; "+
		"services remove --delete-data; deploy --swap --start-missing; services restore", was, will)
}
