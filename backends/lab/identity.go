package lab

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"math"
	"strconv"
	"strings"
)

// hash derives 32 bytes from the lab's seed, the engine's name and the given parts. All IDs
// and random choices are derived from it, so the same seed always produces the same fleet.
func (e *Engine) hash(parts ...string) [32]byte {
	return sha256.Sum256(fmt.Appendf(nil, "%d\x00%s\x00%s", e.lab.opts.Seed, e.opts.Name, strings.Join(parts, "\x00")))
}

func (e *Engine) hexID(parts ...string) string {
	h := e.hash(parts...)
	return hex.EncodeToString(h[:])
}

// digestOf returns a digest that, like a registry's, is the same on every engine.
func digestOf(parts ...string) string {
	h := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return "sha256:" + hex.EncodeToString(h[:])
}

func uuidOf(h [32]byte) string {
	return fmt.Sprintf("%x-%x-%x-%x-%x", h[0:4], h[4:6], h[6:8], h[8:10], h[10:16])
}

func base36(n int) string { return strconv.FormatInt(int64(n), 36) }

// seedOf derives a container's seed for sim.Mix.
func seedOf(h [32]byte) uint64 { return binary.LittleEndian.Uint64(h[:]) }

// minor returns the minor number of an API version: 41 for "1.41". An invalid version is
// treated as the newest.
func minor(api string) int {
	_, m, ok := strings.Cut(api, ".")
	n, err := strconv.Atoi(m)
	if !ok || err != nil {
		return math.MaxInt
	}
	return n
}
