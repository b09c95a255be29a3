package hosts

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

var (
	// literalWord matches a word in which the shell expands nothing.
	literalWord = lazyregexp.New(`^(?:[A-Za-z0-9_./:=,@+%-]|'[^']*'|"[^"$\\` + "`" + `]*")+`)
	quotedPart  = lazyregexp.New(`'([^']*)'|"([^"]*)"`)

	// Both programs can write a file: "sort -o FILE" and "uniq IN OUT".
	sortArgument = lazyregexp.New(`^(-[bfghnruV]*(k[0-9,.a-z]*|t.)?|[^-+].*)$`)
	uniqArgument = lazyregexp.New(`^-[cdiu]+$`)
)

// splitPipeline returns the words of each stage. It returns nil if the command has any other shell
// syntax than pipes and plain quotes.
func splitPipeline(command string) (stages [][]string) {
	var words []string
	for rest := strings.TrimLeft(command, " "); rest != ""; rest = strings.TrimLeft(rest, " ") {
		word := literalWord.FindString(rest)
		switch {
		case word != "":
			words = append(words, quotedPart.ReplaceAllString(word, "$1$2"))
			rest = rest[len(word):]
		case rest[0] == '|' && words != nil:
			stages = append(stages, words)
			words = nil
			rest = rest[1:]
		default:
			return nil
		}
	}

	if words == nil {
		return nil
	}
	return append(stages, words)
}

// onlyReads reports whether one stage is allowed by its options, or by one of the rules.
func onlyReads(words, rules []string) bool {
	allMatch := func(matches func(string) bool) bool {
		return !slices.ContainsFunc(words[1:], func(word string) bool { return !matches(word) })
	}
	switch program := words[0]; {
	case program == "journalctl" && allMatch(readsJournal),
		program == "sort" && allMatch(sortArgument.MatchString),
		program == "uniq" && allMatch(uniqArgument.MatchString):
		return true
	}

	return slices.ContainsFunc(rules, func(rule string) bool {
		rule, anyArguments := strings.CutSuffix(rule, " *")
		allowed := strings.Fields(rule)
		if anyArguments && len(words) > len(allowed) {
			return slices.Equal(words[:len(allowed)], allowed)
		}
		return slices.Equal(words, allowed)
	})
}

// MayRunLong reports whether a read-only command filters or searches, with pipes or quotes. Scripts
// that confirm such a command rely on a plan's hour and its record.
func MayRunLong(command string) bool {
	stages := splitPipeline(command)
	if len(stages) != 1 {
		return true
	}

	program := stages[0][0]
	return program == "sort" || program == "cut" || (program != "journalctl" && quotedPart.MatchString(command))
}
