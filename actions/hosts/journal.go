package hosts

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// The options of journalctl that only read. It also accepts abbreviations, such as --rot for
// --rotate, so a list of those that write would not do.
var (
	journalOptions = strings.Fields(`--unit --user-unit --identifier --priority --facility --grep --since --until --boot --dmesg --lines
		--reverse --output --output-fields --catalog --pager-end --no-pager --no-hostname --no-tail --quiet --utc --all --full --system --user
		--list-boots --disk-usage`)
	journalLetters = lazyregexp.New(`^-([aeklqrx]*([bgnoptuSU].*)?|\d.*)$`)
)

// readsJournal reports whether an argument of journalctl changes nothing.
func readsJournal(word string) bool {
	name, _, _ := strings.Cut(word, "=")
	return !strings.HasPrefix(word, "-") || slices.Contains(journalOptions, name) || journalLetters.MatchString(word)
}
