// Package imagename splits the names of container images. It neither validates nor completes them, so
// it also works on the partial names that people type.
package imagename

import (
	"path"
	"strings"
)

// Name is "registry:5000/team/web:1.9@sha256:…" in parts. A part that is not written is empty.
type Name struct {
	Repository string // with its registry
	Tag        string
	Digest     string
}

// Parse splits a name. An image's ID, "sha256:…", stands in for the repository, and has no tag.
func Parse(text string) Name {
	if strings.HasPrefix(text, "sha256:") {
		return Name{Repository: text}
	}

	rest, digest, _ := strings.Cut(text, "@")
	colon := strings.LastIndexByte(rest, ':')
	hasTag := colon > strings.LastIndexByte(rest, '/') // an earlier colon is that of the registry's port
	if !hasTag {
		return Name{Repository: rest, Digest: digest}
	}
	return Name{Repository: rest[:colon], Tag: rest[colon+1:], Digest: digest}
}

// Base returns the last element of the repository, such as "web".
func (n Name) Base() string { return path.Base(n.Repository) }

// CutRegistry splits off the registry, if the first element of a name is one by Docker's rule.
func CutRegistry(text string) (registry, rest string) {
	first, rest, hasPath := strings.Cut(text, "/")
	isHost := strings.ContainsAny(first, ".:") || first == "localhost"
	if hasPath && isHost {
		return first, rest
	}
	return "", text
}
