package redact

import (
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/secrets"
)

// LinesAbove is how many lines Below can use.
const LinesAbove = 16

// Below masks what only the lines above a line show to be a secret: a value below its name, a string in
// the rest of an SQL statement, and the end of a private key. It is fast for a line that continues none.
func Below(above []string, line string) string {
	if len(above) == 0 || !MayContinue(line) {
		return line
	}

	last := above[len(above)-1]
	followsKey := maskKeyLine(last) != last
	if followsKey && keyEnd.MatchString(line) {
		return secrets.Masked
	}
	if isBelowSecretName(above, line) {
		return replaceGroups(loneValue, line, nil)
	}
	if isInSecretBlock(above, line) {
		return line[:indentOf(line)] + secrets.Masked
	}
	isRejected := func(earlier string) bool { return strings.Contains(earlier, "STATEMENT: ") }
	if strings.Contains(line, "'") || slices.ContainsFunc(above, isRejected) {
		return maskRestOfStatement(above, line)
	}
	return line
}

// LogLines masks lines that follow each other in a log.
func LogLines(lines []string) []string {
	masked := make([]string, len(lines))
	for i, line := range lines {
		masked[i] = Log(Below(lines[max(0, i-LinesAbove):i], line))
	}
	return masked
}

// MayContinue reports whether a line looks like the continuation of another.
func MayContinue(line string) bool {
	isOneWord := !strings.Contains(line, " ")
	return line != "" && (isOneWord || continuation.MatchString(line))
}

var (
	continuation = lazyregexp.New(`^(?:[\s"'(<-]|#011|\[\d+-\d+\] #011|\[parameters|(?i:value|password|identified|with)s?\b)`)
	keyEnd       = lazyregexp.New(`^\s*[A-Za-z0-9+/]+=*$`)

	// loneValue matches a line that has only a value, as `"value": "x",` and `- x` do.
	loneValue = lazyregexp.New(`^(?:\s|#011)*(?:- )?(?:["']?\w*[Vv]alue["']?\s*(?:=>?|:)\s*|<\w*[Vv]alue>|<string>)?(?:"(.+)"|'(.+)'|([^\s"'<>{}\[\]^~,]*[^\s"'<>{}\[\]^~,:;]))(?:</\w+>)?[\s,;\\)\]}]*$`)

	// lastName matches a name at the end of a line, with the sign that its value is still to come.
	lastName = lazyregexp.New(`(?i)(?:([\w.-]+)(?:["']?\s*(?:=>?|:|\bis:?)\s*[\[(]?|["'],|>| \\)|(?:name|key)\W{1,4}([\w.-]+)(?:["']|</\w+>)?)\s*$`)

	// announcement matches "Use the following password to log in:".
	announcement = lazyregexp.New(`(?i)\b(?:following|this|your|generated|initial) (?:\w+ )?(?:password|token|key|secret)\b[\w ]*:\s*$`)

	blockStart = lazyregexp.New(`([\w.-]+): [|>][+-]?$`)
	sqlStart   = lazyregexp.New(`(?i)\b(?:insert|replace|create|alter|grant)\s`)
)

// isBelowSecretName also follows a list up to its name.
func isBelowSecretName(above []string, line string) bool {
	value := findLastGroup(loneValue, line)
	if harmlessValue(value) || isProse(value) {
		return false
	}

	isNext := true
	for _, earlier := range slices.Backward(above) {
		if strings.TrimSpace(earlier) == "" {
			continue
		}
		if isNext && !strings.Contains(strings.TrimSpace(line), " ") && announcement.MatchString(earlier) {
			return true
		}
		if name := findLastGroup(lastName, earlier); name != "" && secretName(name) {
			isClosingTag := strings.HasSuffix(earlier, "</"+name+">")
			isList := strings.HasSuffix(earlier, "[") || strings.HasPrefix(line[indentOf(line):], "- ")
			return !isClosingTag && (isNext || isList)
		}
		if !loneValue.MatchString(earlier) {
			return false
		}
		isNext = false
	}
	return false
}

// isInSecretBlock recognises YAML's "password: |".
func isInSecretBlock(above []string, line string) bool {
	for _, earlier := range slices.Backward(above) {
		if indentOf(earlier) < indentOf(line) {
			return strings.Contains(earlier, ": ") && secretName(findLastGroup(blockStart, earlier))
		}
	}
	return false
}

func maskRestOfStatement(above []string, line string) string {
	for i, earlier := range slices.Backward(above) {
		if strings.HasSuffix(earlier, ";") {
			break
		}
		if sqlStart.MatchString(earlier) {
			statement := strings.Join(above[i:], "\n") + "\n" + line
			masked := maskInsert(maskShapes(maskRejectedSQL(statement), sureShapes))
			return masked[strings.LastIndexByte(masked, '\n')+1:]
		}
		if !MayContinue(earlier) {
			break
		}
	}
	return line
}

func indentOf(line string) int { return len(line) - len(strings.TrimLeft(line, " \t")) }

// findLastGroup returns the last group that has matched, or "".
func findLastGroup(re *lazyregexp.Regexp, text string) string {
	for _, group := range slices.Backward(re.FindStringSubmatch(text)) {
		if group != "" {
			return group
		}
	}
	return ""
}
