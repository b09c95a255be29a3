package docker

import (
	"cmp"
	"strings"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
)

// architectures maps the names that uname prints to those in images.
var architectures = map[string]string{"x86_64": "amd64", "x86-64": "amd64", "aarch64": "arm64", "armhf": "arm", "i386": "386"}

// parsePlatform parses OS/ARCHITECTURE/VARIANT, or an architecture alone. It returns nil if
// the text leaves the architecture to the engine.
func parsePlatform(text string) *ocispec.Platform {
	f := append(strings.Split(strings.ToLower(text), "/"), "", "")
	if f[1] == "" {
		if f[0] == "" || f[0] == "linux" || f[0] == "windows" {
			return nil
		}
		f[0], f[1] = "linux", f[0]
	}
	return &ocispec.Platform{OS: f[0], Architecture: cmp.Or(architectures[f[1]], f[1]), Variant: f[2]}
}

// For reports whether the image is for a platform. Every image is for "".
func (i ImageFacts) For(platform string) bool {
	want, have := parsePlatform(platform), i.platform
	return want == nil || want.OS == have.OS && want.Architecture == have.Architecture && (want.Variant == "" || have.Variant == "" || want.Variant == have.Variant)
}
