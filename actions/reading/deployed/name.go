package deployed

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

const tagLayout = "20060102-150405"

// OwnTag returns the tag that Ringside gives an image for which its owner has none.
func OwnTag(at time.Time) string { return at.UTC().Format(tagLayout) }

// IsOwnTag reports whether a tag is from OwnTag. It may end with the name of its build.
func IsOwnTag(tag string) bool {
	if len(tag) < len(tagLayout) {
		return false
	}

	stamp := tag[:len(tagLayout)]
	_, err := time.Parse(tagLayout, stamp)
	return err == nil && (tag == stamp || tag[len(stamp)] == '-')
}

// Name returns what people call the release, on every screen and in every time zone: its owner's tag,
// else its commit, else Ringside's tag. It is "" if there is no release.
func (r Release) Name() string {
	isMovingTag := r.Version != "" && !strings.ContainsAny(r.Version, "0123456789") // such as "latest"
	switch {
	case r.Given != "":
		return r.Given
	case isMovingTag:
		return withTime(r.Version, r.timeOfRun())
	}

	_, hex, _ := strings.Cut(r.Digest, ":")
	return cmp.Or(r.Version, fmt.Sprintf("%.12s", hex))
}

// NameBeside is like Name, but tells the later of two deploys of one tag apart.
func (r Release) NameBeside(other Release) string {
	name := cmp.Or(r.Name(), r.Run, r.Image)
	if isRepeat := r.Version != "" && name == other.Name() && r.Run > other.Run; isRepeat {
		return withTime(name, r.timeOfRun())
	}
	return name
}

// Title adds the subject of the release's commit to a text that ends with its name.
func (r Release) Title(text string) string {
	return strings.TrimSuffix(text+": "+r.Subject, ": ")
}

// timeOfRun returns the tag that a build in the release's run would have, or "".
func (r Release) timeOfRun() string {
	if at, isKnown := actions.TimeOfID(r.Run); isKnown {
		return OwnTag(at)
	}
	return ""
}

// withTime adds one of Ringside's tags to a name, without its year: "4f2a9c1 (0104-151002)".
func withTime(name, tag string) string {
	if !IsOwnTag(tag) {
		return name
	}
	return withoutTime(name) + " (" + tag[len("2006"):len(tagLayout)] + ")"
}

func withoutTime(name string) string {
	name, _, _ = strings.Cut(name, " (")
	return name
}

// Named returns a new release with the name that it keeps from then on. revision is its commit, with
// "-dirty" if the checkout had changes, or "". earlier are the service's other releases.
func (r Release) Named(revision, subject string, earlier []Release) Release {
	hasSameImage := func(o Release) bool {
		isUnique := IsOwnTag(r.Version) && (r.Digest == "" || o.Digest == "")
		return o.Version == r.Version && (isUnique || (r.Digest != "" && o.Digest == r.Digest))
	}
	if i := slices.IndexFunc(earlier, hasSameImage); i >= 0 {
		return r.Repeating(earlier[i])
	}

	if commit, isDirty := strings.CutSuffix(revision, "-dirty"); commit != "" && IsOwnTag(r.Version) {
		r.Given = fmt.Sprintf("%.7s", commit)
		if isDirty {
			r.Given += "-dirty"
		}
		r.Subject = fmt.Sprintf("%.72s", sanitize.Line(subject))
	}

	name := r.Name()
	isTaken := slices.ContainsFunc(earlier, func(o Release) bool { return withoutTime(o.Name()) == name })
	switch {
	case isTaken && r.Given != "":
		r.Given = withTime(name, r.Version)
	case isTaken && r.Version != "":
		r.Given = withTime(name, r.timeOfRun())
	}
	return r
}

// Repeating returns a new release with the name that it gets for having the image of an earlier one.
func (r Release) Repeating(earlier Release) Release {
	r.Given, r.Subject = earlier.Given, earlier.Subject
	if isCommit := r.Given != "" && IsOwnTag(r.Version); isCommit {
		r.Given = withTime(r.Given, r.timeOfRun())
	}
	return r
}

// IsCalled reports whether Name or NameBeside gives the release that name.
func (r Release) IsCalled(name string) bool {
	return name == r.Name() || (r.Version != "" && name == withTime(r.Name(), r.timeOfRun()))
}

// HasTime reports whether a name ends with a time, which no tag can.
func HasTime(name string) bool { return timedName.MatchString(name) }

var timedName = regexp.MustCompile(`^\S+ \(\d{4}-\d{6}\)$`)

// ImageArgument returns what makes a deploy take a recorded release's image: its tag, with its digest if
// the tag is known to move. It is "" if the record cannot tell the image.
func ImageArgument(h record.History, r record.Release) string {
	reusesTag := func(o record.Release) bool { return o.Version == r.Version && o.Digest != r.Digest }
	isFixed := Recorded(r).Name() == r.Version && !slices.ContainsFunc(h.Releases, reusesTag)
	switch {
	case IsOwnTag(r.Version), isFixed:
		return r.Version
	case r.Digest == "":
		return ""
	case r.Version == "":
		return "@" + r.Digest
	}
	return ":" + r.Version + "@" + r.Digest
}

// Label puts the release's name on one of its containers.
func (r Release) Label(set func(name, value string)) {
	if r.Given != "" {
		set(fleet.LabelRelease, r.Given)
		set(fleet.LabelSubject, r.Subject)
	}
}

// Recorded returns the release that a record describes.
func Recorded(r record.Release) Release {
	return Release{Image: r.Image, Version: r.Version, Digest: r.Digest, Run: r.Run, By: r.By, At: r.At, Given: r.Name, Subject: r.Subject}
}
