package actions

import (
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strings"
)

// Keys identify a target independently of its configured name, by all of its addresses and
// its own IDs. Keys are hashes, so they do not reveal addresses. They are always sorted.
// Package identity works them out.
//
// A key that starts with "~" denotes part of a resource, such as one of the systems behind a
// BMC. Two different parts do not match, but a part matches the whole.
type Keys []string

// Meet reports whether k and other identify the same resource.
func (k Keys) Meet(other Keys) bool {
	if len(k) > len(other) {
		k, other = other, k
	}
	has := func(key string) bool { _, ok := slices.BinarySearch(other, key); return ok }
	return slices.ContainsFunc(k, func(key string) bool {
		whole, part := strings.CutPrefix(key, "~")
		return has(whole) || !part && has("~"+whole)
	})
}

// Hash returns a digest of the parts. Digests are stored, so it never changes.
func Hash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return hex.EncodeToString(sum[:16])
}
