package fleet

import (
	"path"
	"strings"
	"time"
)

// Updates says how an engine's containers are updated.
type Updates struct {
	Window string        // "02:00-05:00"; "" for no unattended updates
	Keep   time.Duration // 0 for the default
	Accept []string      // the keys of the warnings that they pass

	Carry, Leave []string // paths outside volumes that a new container always gets, and never gets
}

func (d *decoder) updates(v *value) Updates {
	u := Updates{Window: v.str("update_window"), Keep: d.span(v, "keep_replaced", 0), Accept: v.get("update_accept").texts()}
	u.Carry = d.containerPaths(v, "update_carry")
	u.Leave = d.containerPaths(v, "update_leave")

	if _, _, ok := u.parseWindow(); !ok && u.Window != "" {
		d.add(v.get("update_window").at, "write it like 02:00-05:00", "update_window needs two different times of day")
	}
	if keep := v.get("keep_replaced"); keep != nil && u.Keep == 0 {
		d.add(keep.at, "", "keep_replaced must be at least 1s")
	}
	return u
}

func (d *decoder) containerPaths(v *value, key string) []string {
	patterns := v.get(key).texts()
	for _, pattern := range patterns {
		if !IsContainerPath(pattern) {
			d.add(v.get(key).at, "write each like /app/state or /opt/keys/*.pem", "%s takes absolute paths", key)
		}
	}
	return patterns
}

// IsContainerPath reports whether a text is one absolute path, which may have patterns such as *.
func IsContainerPath(pattern string) bool {
	_, malformed := path.Match(pattern, "")
	isList := strings.Contains(pattern, " /") || strings.Contains(pattern, ",/")
	return malformed == nil && path.IsAbs(pattern) && !isList
}

func containerPaths(doc string) *shape {
	return &shape{kind: kindList, doc: doc, of: &shape{kind: kindText, max: 1024, doc: "Absolute path in a container."}}
}

func (u Updates) parseWindow() (from, until time.Time, ok bool) {
	first, second, _ := strings.Cut(u.Window, "-")
	from, badFirst := time.Parse("15:04", strings.TrimSpace(first))
	until, badSecond := time.Parse("15:04", strings.TrimSpace(second))
	return from, until, badFirst == nil && badSecond == nil && !from.Equal(until)
}

// OpenedOn returns the date on which the present window began, or "" outside the window.
func (u Updates) OpenedOn(now time.Time) string {
	from, until, ok := u.parseWindow()
	clock := time.Date(0, 1, 1, now.Hour(), now.Minute(), 0, 0, time.UTC)
	overMidnight := until.Before(from)

	switch {
	case !ok:
	case !clock.Before(from) && (overMidnight || clock.Before(until)):
		return now.Format(time.DateOnly)
	case overMidnight && clock.Before(until):
		return now.AddDate(0, 0, -1).Format(time.DateOnly)
	}
	return ""
}

var warningKeySyntax = written(`^[a-z][a-z0-9-]*(/[a-z0-9-]+)?$`, "the key of a warning, such as change/volume")

func warningKeys(doc string) *shape {
	return &shape{kind: kindList, doc: doc, of: &shape{kind: kindText, syntax: warningKeySyntax, doc: "Key of a warning."}}
}
