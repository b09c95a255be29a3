package survey

import (
	"cmp"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// kernel is a release as uname prints it.
type kernel struct {
	version, release string
	// flavour tells apart the kernels that a distribution ships side by side, such as generic
	// and aws. It is "" for a kernel that does not follow a distribution's naming.
	flavour string
	rpm     bool
}

var (
	rpmKernel = lazyregexp.New(`^(\d[^-]*)-(.+)\.((?:x86_64|aarch64|ppc64(?:le)?|s390x|i686|riscv64|armv7hl|loongarch64)(?:[+.]\w+)*)$`)
	debKernel = lazyregexp.New(`^(\d[^-]*)((?:-\d[^-]*)*)(?:-(.*))?$`)
	letters   = lazyregexp.New(`[A-Za-z]+`)
)

func parseKernel(name string) kernel {
	if m := rpmKernel.FindStringSubmatch(name); m != nil {
		words := slices.DeleteFunc(letters.FindAllString(m[2], -1), func(w string) bool { return w == "el" || w == "fc" })
		return kernel{m[1], m[2], strings.Join(append(words, m[3]), "."), true}
	}
	m := debKernel.FindStringSubmatch(name)
	if m == nil {
		return kernel{}
	}
	k := kernel{version: m[1], release: strings.TrimPrefix(m[2], "-")}
	if k.release != "" || strings.Contains(k.version, "+") {
		k.flavour = m[3]
	}
	return k
}

// newer reports whether kernel a is a higher version than b, as their package manager sees it.
func newer(a, b string) bool {
	x, y, compare := parseKernel(a), parseKernel(b), compareDeb
	if x.rpm || y.rpm {
		compare = compareRPM
	}
	return cmp.Or(compare(x.version, y.version), compare(x.release, y.release)) > 0
}

// newestKernel picks the newest installed kernel of the running one's flavour. If there is
// none, the host will boot another flavour, so all of them count.
func newestKernel(installed []string, running string) (newest string) {
	installed = slices.DeleteFunc(slices.Clone(installed), func(name string) bool {
		return strings.HasPrefix(name, "0-rescue") || leftOver.MatchString(name)
	})
	flavour := parseKernel(running).flavour
	other := func(name string) bool { return parseKernel(name).flavour != flavour }
	if same := slices.DeleteFunc(slices.Clone(installed), other); flavour != "" && len(same) > 0 {
		installed = same
	}
	for _, name := range installed {
		if newer(name, newest) {
			newest = name
		}
	}
	return newest
}

// leftOver matches files in /boot that are named after a kernel, but are not booted.
var leftOver = lazyregexp.New(`\.(old|bak|gz|xz|sig|hmac|efi\.signed|dpkg-\w+)$`)

func compareNumbers(a, b string) int {
	a, b = strings.TrimLeft(a, "0"), strings.TrimLeft(b, "0")
	return cmp.Or(cmp.Compare(len(a), len(b)), strings.Compare(a, b))
}

var rpmSegment = lazyregexp.New(`[0-9]+|[A-Za-z]+|[~^]`)

// compareRPM orders versions by their runs of digits and of letters.
func compareRPM(a, b string) int {
	const word, number = 3, 4
	rank := func(segment string) int {
		switch {
		case segment == "~":
			return 0
		case segment == "":
			return 1
		case segment == "^":
			return 2
		case segment[0] > '9':
			return word
		}
		return number
	}
	split := func(version string) []string { return append(rpmSegment.FindAllString(version, -1), "") }
	return slices.CompareFunc(split(a), split(b), func(x, y string) int {
		if rank(x) == number && rank(y) == number {
			return compareNumbers(x, y)
		}
		return cmp.Or(cmp.Compare(rank(x), rank(y)), strings.Compare(x, y))
	})
}

var debSegment = lazyregexp.New(`^([^0-9]*)([0-9]*)`)

// compareDeb orders versions by alternating runs of other characters and of digits. A tilde
// comes before the end of a run, and letters come before punctuation.
func compareDeb(a, b string) int {
	weights := func(text string) (out []int) {
		for _, c := range []byte(text) {
			switch {
			case c == '~':
				out = append(out, -1)
			case 'a' <= c|0x20 && c|0x20 <= 'z':
				out = append(out, int(c))
			default:
				out = append(out, int(c)+256)
			}
		}
		return append(out, 0)
	}
	for a != "" || b != "" {
		x, y := debSegment.FindStringSubmatch(a), debSegment.FindStringSubmatch(b)
		if c := cmp.Or(slices.Compare(weights(x[1]), weights(y[1])), compareNumbers(x[2], y[2])); c != 0 {
			return c
		}
		a, b = a[len(x[0]):], b[len(y[0]):]
	}
	return 0
}
