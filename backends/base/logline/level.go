package logline

import (
	"strings"

	"ringside/backends/base/evidence"
	"ringside/backends/base/lazyregexp"
)

// Level is how bad a line says that things are.
type Level int

// Levels, from the mildest.
const (
	Plain Level = iota
	Warning
	Error
)

type levelWord struct {
	level  Level
	marked bool // counts only after '=', '"' or '[', as in level=error, "warn", [error]
}

// levelWords are matched as whole words. The common lower-case ones also occur in ordinary
// text ("0 error pages"), so they count only when used as a value.
var levelWords = map[string]levelWord{
	"EMERG": {level: Error}, "ALERT": {level: Error}, "CRIT": {level: Error}, "CRITICAL": {level: Error}, "FATAL": {level: Error},
	"PANIC": {level: Error}, "SEVERE": {level: Error}, "ERROR": {level: Error}, "ERR": {level: Error},
	"panic": {level: Error}, "fatal": {level: Error}, "Traceback": {level: Error},
	"emerg": {Error, true}, "alert": {Error, true}, "crit": {Error, true}, "critical": {Error, true}, "error": {Error, true}, "err": {Error, true},
	"WARN": {level: Warning}, "WARNING": {level: Warning}, "warn": {Warning, true}, "warning": {Warning, true}, "Warning": {Warning, true},
}

// levelWithin is the number of bytes searched at the start of a line, where levels appear.
const levelWithin = 200

// FindLevelWord returns the first word of a line that names a level, and where it is.
func FindLevelWord(text string) (_ Level, from, to int) {
	for to < min(len(text), levelWithin) {
		if !isWordByte(text[to]) {
			to++
			continue
		}
		from = to
		for to < len(text) && isWordByte(text[to]) {
			to++
		}

		word, isLevel := levelWords[text[from:to]]
		isValue := from > 0 && strings.IndexByte(`="[`, text[from-1]) >= 0
		if isLevel && (isValue || !word.marked) {
			return word.level, from, to
		}
	}
	return Plain, 0, 0
}

func isWordByte(c byte) bool { return isLetter(c) || isDigit(c) || c == '_' || c >= 0x80 }
func isLetter(c byte) bool   { return 'a' <= c|0x20 && c|0x20 <= 'z' }
func isDigit(c byte) bool    { return '0' <= c && c <= '9' }

// failure matches a server error in an access log, also in HAProxy's or in JSON, Apache's `[proxy:error]`,
// and a tool's last words, as in `pg_dump: error: `.
var failure = lazyregexp.New(`" 5\d\d |\d/\+?\d+ 50\d |"status": ?"?5\d\d\b|:(error|crit|alert|emerg)\]|(?:^|: |Got |rsync )error: `)

// LevelOf returns the level that a line names. A request with a server error is an Error.
func LevelOf(line string) Level {
	if failure.MatchString(line) || isException(line) {
		return Error
	}
	level, _, _ := FindLevelWord(Format(line))
	if level == Plain && strings.Contains(line, "Error: ") && quotedException.MatchString(line) {
		return Error
	}
	return level
}

// isException recognises the line that names a stack trace's error, also after syslog's tag.
func isException(line string) bool {
	if !strings.Contains(line, "Error") && !strings.Contains(line, "Exception") && !strings.Contains(line, "errors.") {
		return false
	}
	_, message, _ := strings.Cut(line, "]: ")
	return evidence.IsErrorHeadline(line) || evidence.IsErrorHeadline(message) || driverError.MatchString(line)
}

// driverError matches "psycopg2.errors.UndefinedTable: ".
var driverError = lazyregexp.New(`(?:^|\]: )\w+\.errors\.\w+: `)

// LevelHints are for a search that ignores case: each line of at least that level contains one.
func LevelHints(level Level) []string {
	hints := []string{"emerg", "alert", "crit", "fatal", "panic", "severe", "err", "traceback", "exception", `" 5`, `":5`, `":6`, `": 5`, `": 6`, " 50", `"5`}
	if level == Warning {
		hints = append(hints, "warn", `":4`, `": 4`)
	}
	return hints
}

// quotedException matches what Node prints for console.error("cart failed", err): "cart failed TypeError: …".
var quotedException = lazyregexp.New(`\s(?:[A-Z]\w*)?Error: `)
