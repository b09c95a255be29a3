package webserver

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"path"
	"strings"

	"ringside/backends/base/bound"
)

// Archive returns a container's file or directory as a tar archive, which is empty if there is none.
type Archive func(ctx context.Context, file string, limit int64) ([]byte, error)

// FilesIn returns the files of a container, which needs no shell for that.
func FilesIn(archive Archive) Files {
	const mostLinks = 4
	return func(ctx context.Context, pattern string) ([]string, error) {
		return archive.readMatches(ctx, path.Clean(pattern), mostLinks)
	}
}

func (archive Archive) readMatches(ctx context.Context, pattern string, links int) (texts []string, _ error) {
	top := pattern
	for strings.ContainsAny(top, "*?[") {
		top = path.Dir(top)
	}
	data, err := archive(ctx, top, mostBytes)
	if err != nil {
		return nil, err
	}

	for entries := tar.NewReader(bytes.NewReader(data)); ; {
		entry, err := entries.Next()
		if err == io.EOF {
			return texts, nil
		} else if err != nil {
			return texts, err
		}

		file := path.Join(path.Dir(top), entry.Name)
		matches, _ := path.Match(pattern, file)
		switch wanted := matches || file == top || path.Dir(file) == pattern; {
		case !wanted:
		case entry.Typeflag == tar.TypeReg:
			text, err := bound.All(entries, mostBytes)
			if err != nil {
				return texts, err
			}
			texts = append(texts, string(text))
		case entry.Typeflag == tar.TypeSymlink && links > 0:
			target := entry.Linkname
			if !path.IsAbs(target) {
				target = path.Join(path.Dir(file), target)
			}
			if file == top {
				target += strings.TrimPrefix(pattern, top)
			}

			linked, err := archive.readMatches(ctx, target, links-1)
			if texts = append(texts, linked...); err != nil {
				return texts, err
			}
		}
	}
}
