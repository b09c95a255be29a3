package match

import (
	"cmp"
	"errors"
	"strings"

	"github.com/Masterminds/semver/v3"
)

// versionRange compiles ">=1.2 <2" or "^1.4 || ~3.0". It selects pre-releases only if it names one.
func versionRange(text string) (Pattern, error) {
	constraint, err := semver.NewConstraint(strings.ReplaceAll(text, "==", "="))
	if err != nil {
		return Pattern{}, errors.New("it is not a range of versions, such as >=1.2 <2 or ^1.4")
	}
	return Pattern{match: func(tag string) bool {
		version, err := semver.NewVersion(tag)
		return err == nil && constraint.Check(version)
	}}, nil
}

// Tags orders tags for display: versions first, by precedence, then other tags
// alphabetically.
func Tags(a, b string) int {
	v, _ := semver.NewVersion(a) // nil for any other tag
	w, _ := semver.NewVersion(b)
	switch {
	case v != nil && w != nil:
		return cmp.Or(v.Compare(w), strings.Compare(a, b))
	case v != nil:
		return -1
	case w != nil:
		return 1
	}
	return strings.Compare(a, b)
}
