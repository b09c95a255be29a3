package install

import (
	"encoding/csv"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/sanitize"
)

var (
	lineBreak  = lazyregexp.New("\r\n?|\n")
	idColumn   = lazyregexp.New(`(?i)(\b|_)(mac|uuid|hwaddr)`)
	nameColumn = lazyregexp.New(`(?i)^#? ?((host|server|machine|node|system|device)([ _-]?name)?|name|fqdn)$`)
	likeName   = lazyregexp.New(`(?i)host|name|server|machine|node`)
	secondWord = lazyregexp.New(`(?i)(\w) (address|number)\b|\b(host|server|machine|node) name\b`)
	comment    = lazyregexp.New(`^\s*#.*|#(\D.*|[^,;\t]*)$`) // but not the "#3" of a cell
	// mistyped matches what was meant as a MAC address or UUID, unlike a rack, a date or a time.
	mistyped = lazyregexp.New(`^(\w{1,3}([:-]\w{0,3}){3,}|\w{7,9}(-\w+){3,}|\w{4}\.\w{4}\.\w+)$`)
)

// ReadMachines reads the profile's list of machines. It may come from a spreadsheet, with a title, a
// heading, quoted cells and other columns.
func (p *Profile) ReadMachines() (Machines, error) {
	text, err := ownfile.Read(p.Machines)
	if err != nil {
		return nil, err
	}
	text = []byte(ownfile.Text(text))

	lines := lineBreak.Split(string(text), -1)
	layout := findLayout(lines)
	machines := Machines{}
	for i := layout.firstRow; i < len(lines); i++ {
		if err := machines.addRow(comment.ReplaceAllString(lines[i], ""), layout); err != nil {
			return nil, fmt.Errorf("%s:%d: %w", p.Machines, i+1, err)
		}
	}
	return machines, nil
}

// layout is what the heading of a list says.
type layout struct {
	firstRow  int
	separator rune // 0 for spaces
	name      int  // the column
}

// findLayout takes the last line above the machines that names a column of addresses.
func findLayout(lines []string) (found layout) {
	for i, line := range lines {
		isComment := strings.HasPrefix(strings.TrimSpace(line), "#") && !strings.HasPrefix(line, "#"+string(findSeparator(line)))
		switch {
		case isComment:
		case slices.ContainsFunc(splitWords(line), func(word string) bool { return isID(word) || mistyped.MatchString(word) }):
			return found
		case strings.HasPrefix(strings.ToLower(strings.Trim(line, `"`)), "sep="):
			found.firstRow = i + 1
		case idColumn.MatchString(line) && strings.Count(line, ":") < 2:
			found = layout{firstRow: i + 1, separator: findSeparator(line)}
			found.name = findNameColumn(found.splitCells(secondWord.ReplaceAllString(line, "$1$3")))
		}
	}
	return found
}

func findSeparator(heading string) rune {
	for _, separator := range "\t;," {
		if strings.ContainsRune(strings.TrimSpace(heading), separator) {
			return separator
		}
	}
	return 0
}

func findNameColumn(titles []string) int {
	if i := slices.IndexFunc(titles, nameColumn.MatchString); i >= 0 {
		return i
	}
	return max(0, slices.IndexFunc(titles, func(title string) bool { return likeName.MatchString(title) && !idColumn.MatchString(title) }))
}

func (l layout) splitCells(line string) []string {
	if l.separator == 0 {
		return splitWords(line)
	}

	reader := csv.NewReader(strings.NewReader(line))
	reader.Comma = l.separator
	reader.LazyQuotes = true
	cells, _ := reader.Read() // a row without cells has no name
	for i := range cells {
		cells[i] = strings.Trim(sanitize.Line(strings.TrimSpace(cells[i])), `"`)
	}
	return cells
}

func splitWords(line string) []string {
	return strings.FieldsFunc(sanitize.Line(line), func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(`,;"`, r) })
}

func isID(word string) bool { return ID(word) != "" }

// findName returns the host of a row, or "". Without a heading, it is the first word that is no ID.
func (l layout) findName(row string) string {
	cells := slices.DeleteFunc(splitWords(row), isID)
	if l.name > 0 {
		cells = l.splitCells(row)
	}
	if l.name >= len(cells) || isID(cells[l.name]) {
		return ""
	}
	return cells[l.name]
}

func (m Machines) addRow(row string, l layout) error {
	words, host := splitWords(row), l.findName(row)
	if len(words) == 0 {
		return nil
	}
	if host == "" {
		return fmt.Errorf("%q has no host name", sanitize.Line(row))
	}

	for _, word := range words {
		switch id := ID(word); {
		case id == "" && word != host && mistyped.MatchString(word):
			return fmt.Errorf("%q is neither a MAC address nor a UUID", word)
		case id == "":
		case m[id] != "" && m[id] != host:
			return fmt.Errorf("%s already belongs to %s", id, m[id])
		default:
			m[id] = host
		}
	}

	if !slices.ContainsFunc(words, isID) {
		return fmt.Errorf("%q has neither a MAC address nor a UUID beside the host's name", sanitize.Line(row))
	}
	return nil
}
