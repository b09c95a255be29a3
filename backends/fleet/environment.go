package fleet

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"unicode"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/match"
	"ringside/backends/base/sanitize"
)

// Care is how careful Ringside is in an environment.
type Care uint8

// Levels of care, in increasing order. An environment without a name, or with one that means
// nothing to Ringside, is confirmed like Verification, but verifies nothing.
const (
	Development Care = iota + 1
	Verification
	UnknownCare
	Production
)

var careNames = map[string]Care{"development": Development, "verification": Verification, "production": Production}

// usualEnvironment is an environment that needs no declaration. All its names mean the same place.
type usualEnvironment struct {
	care  Care
	names []string
}

var usualEnvironments = []usualEnvironment{
	{Production, []string{"production", "prod", "prd", "live"}},
	{Verification, []string{"staging", "stage", "stg"}},
	{Verification, []string{"verification", "verify", "verif"}},
	{Verification, []string{"qa"}},
	{Development, []string{"development", "dev", "devel", "develop"}},
}

// declared maps the names under "environments:", in lower case, to their Care. It belongs to
// the process rather than to a Fleet, because environments travel by name: in readings, labels
// and recorded runs.
var declared sync.Map

func usual(name string) (usualEnvironment, bool) {
	for _, e := range usualEnvironments {
		if slices.ContainsFunc(e.names, func(n string) bool { return strings.EqualFold(n, name) }) {
			return e, true
		}
	}
	return usualEnvironment{}, false
}

// CareOf returns the risk level of an environment, however its name is written.
func CareOf(name string) Care {
	if care, ok := knownCare(name); ok {
		return care
	}
	if looksLikeProduction(name) {
		return Production
	}
	return UnknownCare
}

func knownCare(name string) (Care, bool) {
	if e, ok := usual(strings.TrimSpace(name)); ok {
		return e.care, true
	}
	care, ok := declared.Load(strings.ToLower(name))
	if !ok {
		return 0, false
	}
	return care.(Care), true
}

// IsEnvironment reports whether a name is that of a usual or a declared environment.
func IsEnvironment(name string) bool {
	_, known := knownCare(name)
	return known
}

// IsProduction reports whether an environment gets production's guards.
func IsProduction(name string) bool { return CareOf(name) == Production }

var (
	endsInProduction = lazyregexp.New(`(prod|prd|production)$`)
	deniesProduction = lazyregexp.New(`(pre|non|not)(prod|prd|production)$`)
)

// looksLikeProduction reports whether a name is a slip for production, or has it as one of its
// words: "prodution", "prod-eu", "prd01", "euprod". "pre-prod" and "non-production" do not.
func looksLikeProduction(name string) bool {
	name = strings.Map(func(r rune) rune {
		if r >= '！' && r <= '～' { // full-width letters, from a Japanese or Chinese keyboard
			return r - '！' + '!'
		}
		return r
	}, name)
	words := strings.FieldsFunc(strings.ToLower(name), func(r rune) bool { return !unicode.IsLetter(r) })
	for i, w := range words {
		if i > 0 && slices.Contains([]string{"pre", "non", "not"}, words[i-1]) || strings.HasPrefix(w, "prep") || strings.HasPrefix(w, "non") {
			continue
		}
		r := []rune(w)
		if e, _ := usual(w); e.care == Production || len(r) < 16 && (match.Edits(r, []rune("production")) <= 2 || len(r) > 3 && match.Edits(r, []rune("prod")) <= 1) ||
			strings.HasPrefix(w, "prod") || endsInProduction.MatchString(w) && !deniesProduction.MatchString(w) {
			return true
		}
	}
	return false
}

// EnvironmentNames returns all names for an environment, in lower case, the usual one first.
func EnvironmentNames(name string) []string {
	name = strings.Join(strings.Fields(name), "-")
	if e, ok := usual(name); ok {
		return e.names
	}
	return []string{strings.ToLower(name)}
}

// SameEnvironment reports whether two names mean one environment, as "Production" and "prod" do.
func SameEnvironment(a, b string) bool { return EnvironmentNames(a)[0] == EnvironmentNames(b)[0] }

// isAmongEnvironments lets "production" stand for every environment of that risk level.
func isAmongEnvironments(environment string, names []string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		bothAreProduction := SameEnvironment(name, "production") && IsProduction(environment)
		return bothAreProduction || SameEnvironment(name, environment)
	})
}

// Misplaced reports whether something made for one environment must be kept out of another:
// production takes only what was made for production.
func Misplaced(madeFor, in string) bool {
	care, _ := knownCare(madeFor)
	return IsProduction(in) && !SameEnvironment(madeFor, in) && care != Production
}

// environmentNotice returns what to tell the user about a name that may be a slip, or "".
func environmentNotice(name string) string {
	const declare = "correct it, or declare it under environments:"
	if _, known := knownCare(name); known {
		return ""
	}
	if looksLikeProduction(name) {
		return fmt.Sprintf("environment %q looks like production, so Ringside treats it as production; %s", name, declare)
	}
	if strings.ContainsAny(name, "{<%$") {
		return fmt.Sprintf("environment %q looks like a template that was not filled in; %s", name, declare)
	}
	if near := nearest(name, slices.Values([]string{"staging", "verification", "development"})); near != "" {
		return fmt.Sprintf("environment %q is not %q; %s", name, near, declare)
	}
	return ""
}

// environments decodes the declared environments.
func (d *decoder) environments(v *value) {
	if v == nil || d.isForeign {
		return
	}
	for i, k := range v.keys {
		care := careNames[v.items[i].text]
		if e, ok := usual(k.name); ok && e.care != care {
			d.add(v.items[i].at, "use another name", "%s always means %s", k.name, e.names[0])
			continue
		}
		declared.Store(strings.ToLower(k.name), care)
	}
}

// environment returns the environment set in v, as it is written.
func (d *decoder) environment(v *value) string {
	e := v.get("environment")
	if e == nil {
		return ""
	}
	if notice := environmentNotice(e.text); notice != "" {
		d.fleet.Notices = append(d.fleet.Notices, fmt.Sprintf("%s:%d:%d: %s", sanitize.Line(d.fileOf(e.at)), e.at.Line, e.at.Column, notice))
	}
	return e.text
}

// knownEnvironments decodes the names in a filter, in which a slip would match nothing.
func (d *decoder) knownEnvironments(v *value) []string {
	for _, name := range v.texts() {
		if !IsEnvironment(name) {
			d.add(v.at, `custom environments are defined under "environments:"`, "unknown environment %q", name)
		}
	}
	return v.texts()
}
