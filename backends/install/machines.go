package install

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/encoding"
	encodings "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
)

var (
	lineBreak  = lazyregexp.New("\r\n?|\n")
	heading    = lazyregexp.New(`(?i)^sep=|(\b|_)(mac|uuid)`)
	nameColumn = lazyregexp.New(`(?i)host|name|server|machine|node`)
	// mistyped matches what was meant as a MAC address or UUID, unlike a rack, a date or a time.
	mistyped = lazyregexp.New(`^(\w{1,3}([:-]\w{0,3}){3,}|\w{7,9}(-\w+){3,}|\w{4}\.\w{4}\.\w+)$`)
)

// ReadMachines reads the profile's list of machines. It may come from a spreadsheet, with a heading,
// quoted cells and other columns.
func (p *Profile) ReadMachines() (Machines, error) {
	text, err := ownfile.Read(p.Machines)
	if err == nil {
		text, _, err = transform.Bytes(encodings.BOMOverride(encoding.Nop.NewDecoder()), text)
	}
	if err != nil {
		return nil, err
	}

	machines := Machines{}
	for i, line := range lineBreak.Split(string(text), -1) {
		line, _, _ = strings.Cut(line, "#")
		if err := machines.addLine(sanitize.Line(line)); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", p.Machines, i+1, err)
		}
	}
	return machines, nil
}

func (m Machines) addLine(line string) error {
	words := strings.FieldsFunc(line, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,;"`, r) })
	if len(words) == 0 {
		return nil
	}

	host, cells := words[0], words[1:]
	for _, cell := range cells {
		switch id := ID(cell); {
		case id == "" && mistyped.MatchString(cell):
			return fmt.Errorf("%q is neither a MAC address nor a UUID", cell)
		case id == "":
		case m[id] != "" && m[id] != host:
			return fmt.Errorf("%s already belongs to %s", id, m[id])
		default:
			m[id] = host
		}
	}

	isHeading := len(m) == 0 && heading.MatchString(line) && !strings.Contains(line, ":")
	if isHeading && !nameColumn.MatchString(host) && slices.ContainsFunc(cells, nameColumn.MatchString) {
		return fmt.Errorf("the first column is %q; it must be the host's name", host)
	}
	if isHeading || slices.ContainsFunc(cells, func(cell string) bool { return ID(cell) != "" }) {
		return nil
	}
	return fmt.Errorf("%q has neither a MAC address nor a UUID after the host's name", line)
}
