package layer

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/bound"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

// Limits on the search of an image.
const (
	originalsLimit = 20 * time.Second
	maxZipSize     = 256 << 20 // a ZIP file is read into memory, since its index is at the end
)

var (
	zipFile = lazyregexp.New(`\.(zip|war|ear)$`)
	tarFile = lazyregexp.New(`\.(tar|tar\.gz|tgz)$`)
)

// WithoutOriginals leaves out the files whose contents the container's image has too: under any name, or in an archive.
// A file that could not be read, or was not found in time, remains.
func (s Files) WithoutOriginals(ctx context.Context, e *docker.Engine, c *docker.Container) Files {
	limited, cancel := context.WithTimeout(ctx, originalsLimit)
	defer cancel()

	search := originalSearch{missing: map[string]bool{}, sizes: map[int64]bool{}}
	sums := map[string]string{}
	var places []string
	_, _ = s.walk(limited, e, c.ID, func(name string, h *tar.Header, content io.Reader) error {
		sum, err := sumOf(content, h.Size)
		if err == nil && h.Typeflag == tar.TypeReg {
			sums[name] = sum
			search.missing[sum] = true
			search.sizes[h.Size] = true
			places = append(places, topDirectory(name))
		}
		return err
	})
	if len(sums) == 0 {
		return s
	}

	// An original is usually near its copy, and the whole image may be too large.
	slices.Sort(places)
	places = append(slices.Compact(places), "/")
	_ = e.WithScratch(ctx, fmt.Sprintf("files-%.12s", c.ID), docker.Idle(c.ImageID), func(id string) error {
		for _, place := range places {
			reading, stop := context.WithCancel(limited)
			if len(search.missing) > 0 {
				_ = e.Download(reading, id, place, func(h *tar.Header, content io.Reader) error {
					if search.visit(h, content); len(search.missing) == 0 {
						stop()
					}
					return reading.Err()
				})
			}
			stop()
		}
		return nil
	})
	return s.OnlyLeaves(func(name string) bool { return sums[name] == "" || search.missing[sums[name]] })
}

func topDirectory(name string) string {
	top, _, _ := strings.Cut(strings.TrimPrefix(name, "/"), "/")
	return "/" + top
}

// originalSearch looks for some contents. It passes over a file that it cannot read.
type originalSearch struct {
	missing map[string]bool // by sum
	sizes   map[int64]bool
}

func (o originalSearch) visit(h *tar.Header, content io.Reader) {
	switch {
	case h.Typeflag != tar.TypeReg:
	case o.sizes[h.Size]:
		o.compare(content, h.Size)
	case zipFile.MatchString(h.Name) && h.Size <= maxZipSize:
		o.searchZip(content)
	case tarFile.MatchString(h.Name):
		o.searchTar(h.Name, content)
	}
}

func (o originalSearch) compare(content io.Reader, size int64) {
	if !o.sizes[size] {
		return
	}
	if sum, err := sumOf(content, size); err == nil {
		delete(o.missing, sum)
	}
}

func (o originalSearch) searchZip(content io.Reader) {
	whole, err := bound.All(content, maxZipSize)
	if err != nil {
		return
	}
	archive, err := zip.NewReader(bytes.NewReader(whole), int64(len(whole)))
	if err != nil {
		return
	}

	for _, f := range archive.File {
		if packed, err := f.Open(); err == nil {
			o.compare(packed, int64(f.UncompressedSize64))
			packed.Close()
		}
	}
}

func (o originalSearch) searchTar(name string, content io.Reader) {
	if strings.HasSuffix(name, "gz") {
		unpacked, err := gzip.NewReader(content)
		if err != nil {
			return
		}
		content = unpacked
	}

	archive := tar.NewReader(content)
	for h, err := archive.Next(); err == nil; h, err = archive.Next() {
		o.compare(archive, h.Size)
	}
}
