package hosts

import (
	"cmp"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
)

var (
	// literalWord matches a word in which the shell expands nothing.
	literalWord = lazyregexp.New(`^(?:[A-Za-z0-9_./:=,@+%-]|'[^']*'|"[^"$\\` + "`" + `]*")+`)
	// pathPattern matches /var/log/*.log. Unlike *.log, it cannot expand to a name that looks like an option.
	pathPattern = lazyregexp.New(`^/[A-Za-z0-9_./:=,@+%-]*[*?][A-Za-z0-9_./:=,@+%*?-]*`)
	quotedPart  = lazyregexp.New(`'([^']*)'|"([^"]*)"`)

	// Both programs can write a file: "sort -o FILE" and "uniq IN OUT".
	sortArgument = lazyregexp.New(`^(-[bfghnruV]*(k[0-9,.a-z]*|t.)?|[^-+].*)$`)
	uniqArgument = lazyregexp.New(`^-[cdiu]+$`)
)

// splitPipeline returns the words of each stage. It returns nil if the command has any other shell
// syntax than pipes, plain quotes and wildcards in absolute paths.
func splitPipeline(command string) (stages [][]string) {
	var words []string
	for rest := strings.TrimLeft(command, " "); rest != ""; rest = strings.TrimLeft(rest, " ") {
		word := cmp.Or(pathPattern.FindString(rest), literalWord.FindString(rest))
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

// MayRunLong reports whether a read-only command filters or searches, with pipes, quotes or wildcards. Scripts
// that confirm such a command rely on a plan's hour and its record.
func MayRunLong(command string) bool {
	stages := splitPipeline(command)
	if len(stages) != 1 {
		return true
	}

	program := stages[0][0]
	searches := slices.ContainsFunc(stages[0], pathPattern.MatchString) || (program != "journalctl" && quotedPart.MatchString(command))
	return program == "sort" || program == "cut" || searches
}

// endsWithGrep reports whether a command's exit code is that of grep.
func endsWithGrep(command string) bool {
	stages := splitPipeline(command)
	return stages != nil && stages[len(stages)-1][0] == "grep"
}
