package registry

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"io"
	"sync"

	"ringside/backends/lab/sim"
)

// A blob is content that is either stored or generated.
type blob interface {
	size() int64
	// open returns a reader that starts at the given offset.
	open(from int64) io.Reader
}

// stored is content that a client uploaded.
type stored []byte

func (s stored) size() int64               { return int64(len(s)) }
func (s stored) open(from int64) io.Reader { return bytes.NewReader(s[from:]) }

// generated is pseudorandom content computed on read. Like a real layer, it is
// incompressible.
type generated struct {
	seed   uint64
	length int64
}

func (g generated) size() int64               { return g.length }
func (g generated) open(from int64) io.Reader { return &noise{g, from} }

type noise struct {
	generated
	at int64
}

func (n *noise) Read(p []byte) (int, error) {
	if n.at >= n.length {
		return 0, io.EOF
	}
	p = p[:min(int64(len(p)), n.length-n.at)]
	done := 0
	for n.at%8 == 0 && len(p)-done >= 8 { // fast path for whole words
		binary.LittleEndian.PutUint64(p[done:], sim.Mix(n.seed, uint64(n.at/8)))
		done += 8
		n.at += 8
	}
	for done < len(p) {
		var word [8]byte
		binary.LittleEndian.PutUint64(word[:], sim.Mix(n.seed, uint64(n.at/8)))
		c := copy(p[done:], word[n.at%8:])
		done += c
		n.at += int64(c)
	}
	return done, nil
}

func digestOf(b []byte) string {
	h := sha256.Sum256(b)
	return "sha256:" + hex.EncodeToString(h[:])
}

// seedOf derives a seed from a string.
func seedOf(words string) uint64 {
	h := sha256.Sum256([]byte(words))
	return binary.LittleEndian.Uint64(h[:])
}

// Library holds blobs that several registries share, to save memory. It is safe for
// concurrent use.
type Library struct {
	mu    sync.Mutex
	blobs map[string]blob // by digest
}

// NewLibrary returns an empty library.
func NewLibrary() *Library { return &Library{blobs: map[string]blob{}} }

func (l *Library) add(digest string, b blob) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.blobs[digest] == nil {
		l.blobs[digest] = b
	}
}

func (l *Library) find(digest string) blob {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.blobs[digest]
}

// Layer is a generated layer. Layers with the same name and size are the same blob.
type Layer struct {
	Name string
	Size int64
}

// layer adds a layer's content and returns its digest.
func (l *Library) layer(y Layer) string {
	digest, known := Known()[y]
	if !known {
		digest = DigestOf(y)
	}
	l.add(digest, generated{seedOf("layer " + y.Name), y.Size})
	return digest
}

// DigestOf computes a layer's digest. Build uses a precomputed one if available.
func DigestOf(y Layer) string { return generated{seedOf("layer " + y.Name), y.Size}.digest() }

// Known returns the precomputed layer digests.
func Known() map[Layer]string { return digests }

// digest hashes the whole content.
func (g generated) digest() string {
	h := sha256.New()
	_, _ = io.Copy(h, g.open(0)) // cannot fail
	return "sha256:" + hex.EncodeToString(h.Sum(nil))
}
