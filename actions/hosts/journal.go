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
	quotedPhrase   = lazyregexp.New(`'[A-Za-z0-9 :.+-]+'|"[A-Za-z0-9 :.+-]+"`)
)

// readsJournal reports whether a command only prints a journal, as with --since '1 hour ago'.
func readsJournal(command string) bool {
	command = quotedPhrase.ReplaceAllStringFunc(command, func(phrase string) string {
		return strings.ReplaceAll(phrase[1:len(phrase)-1], " ", "_")
	})
	words := strings.Fields(command)
	if len(words) == 0 || words[0] != "journalctl" || !plainWords.MatchString(command) {
		return false
	}

	return !slices.ContainsFunc(words, func(word string) bool {
		name, _, _ := strings.Cut(word, "=")
		return word[0] == '-' && !slices.Contains(journalOptions, name) && !journalLetters.MatchString(word)
	})
}
