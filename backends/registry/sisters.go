package registry

import (
	"context"
	"sync"

	"github.com/regclient/regclient/types/manifest"
	"github.com/regclient/regclient/types/mediatype"

	"ringside/backends/base/safe"
)

// Sister is another target repository that may share blobs with the image being copied. It
// holds the repository's name on each side and the digests of images that both sides have.
type Sister struct {
	Repository, Source string
	Digests            []string
}

// sisters tracks which target repository has each blob. It learns this from copied
// manifests and, once a large blob needs uploading, from the manifests of the sisters'
// images. To save bandwidth to the target, it reads those manifests from the source, which
// has identical copies.
type sisters struct {
	from *Registry

	mu     sync.Mutex
	where  map[string]string // target repository, by blob digest
	unread []Sister
	read   chan struct{} // closed once the manifests in unread are read; nil until reading starts
}

const (
	worthReading  = 1 << 20 // minimum blob size that justifies reading manifests
	maxSisterRead = 2000    // manifests
	sistersAtOnce = 8
)

func newSisters(from *Registry, known []Sister) *sisters {
	return &sisters{from: from, where: map[string]string{}, unread: known}
}

func (s *sisters) learn(repository string, blobs ...string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range blobs {
		s.where[b] = repository
	}
}

// has reports whether a target repository is known to have the blob.
func (s *sisters) has(blob, repository string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.where[blob] == repository
}

func (s *sisters) forget(blob string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.where, blob)
}

// find returns another repository that has the blob, or "" if none is known.
func (s *sisters) find(ctx context.Context, blob string, size int64, repository string, stats *Stats) string {
	s.mu.Lock()
	where := s.where[blob]
	read := s.read
	if where == "" && read == nil && size >= worthReading && len(s.unread) > 0 {
		read = make(chan struct{})
		s.read = read
		unread := s.unread
		s.unread = nil
		s.mu.Unlock()
		s.readAll(ctx, unread, stats)
		close(read)
		s.mu.Lock()
	}
	s.mu.Unlock()
	if where == "" && read != nil {
		select {
		case <-read:
		case <-ctx.Done():
		}
		s.mu.Lock()
		where = s.where[blob]
		s.mu.Unlock()
	}
	if where == repository {
		return ""
	}
	return where
}

// readAll reads the sisters' manifests, ignoring any that cannot be read.
func (s *sisters) readAll(ctx context.Context, all []Sister, stats *Stats) {
	type job struct {
		Sister
		digest string
	}
	var jobs []job
	for _, y := range all {
		for _, d := range y.Digests {
			if len(jobs) < maxSisterRead {
				jobs = append(jobs, job{y, d})
			}
		}
	}
	safe.Each("registry", jobs, sistersAtOnce, func(_ int, j job) {
		m, err := s.from.manifestOf(ctx, j.Source, j.digest, reading(stats))
		if err != nil {
			return
		}
		images := []manifest.Manifest{m}
		if index, ok := m.(manifest.Indexer); ok {
			images = nil
			children, _ := index.GetManifestList()
			for _, c := range children {
				if !isManifest(c.MediaType) {
					continue
				}
				if child, err := s.from.manifestOf(ctx, j.Source, string(c.Digest), reading(stats)); err == nil {
					images = append(images, child)
				}
			}
		}
		for _, image := range images {
			for _, b := range blobsOf(image) {
				if len(b.URLs) == 0 {
					s.learn(j.Repository, string(b.Digest))
				}
			}
		}
	})
}

func isManifest(mediaType string) bool {
	switch mediaType {
	case mediatype.OCI1Manifest, mediatype.OCI1ManifestList, mediatype.Docker2Manifest, mediatype.Docker2ManifestList,
		mediatype.Docker1Manifest, mediatype.Docker1ManifestSigned, mediatype.OCI1Artifact:
		return true
	}
	return false
}
