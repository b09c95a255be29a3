package kit

import "strings"

// level describes a severity keyword in a log line.
type level struct {
	bad    bool
	marked bool // counts only after '=', '"' or '[', as in level=error, "warn", [error]
}

// levelWords are matched as whole words. The common lower-case ones also occur in ordinary
// text ("0 error pages"), so they count only when used as a value.
var levelWords = map[string]level{
	"EMERG": {bad: true}, "ALERT": {bad: true}, "CRIT": {bad: true}, "CRITICAL": {bad: true}, "FATAL": {bad: true},
	"PANIC": {bad: true}, "SEVERE": {bad: true}, "ERROR": {bad: true}, "ERR": {bad: true}, "WARN": {}, "WARNING": {},
	"panic": {bad: true}, "fatal": {bad: true}, "Traceback": {bad: true},
	"emerg": {bad: true, marked: true}, "alert": {bad: true, marked: true}, "crit": {bad: true, marked: true},
	"critical": {bad: true, marked: true}, "error": {bad: true, marked: true}, "err": {bad: true, marked: true},
	"warn": {marked: true}, "warning": {marked: true},
}

// levelWithin is the number of bytes searched at the start of a line, where levels appear.
const levelWithin = 200

// levels returns a styled span for the first level keyword in a line.
func levels(t *Theme, text string) []span {
	for i := 0; i < min(len(text), levelWithin); {
		if !wordByte(text[i]) {
			i++
			continue
		}
		from := i
		for i < len(text) && wordByte(text[i]) {
			i++
		}
		l, ok := levelWords[text[from:i]]
		if !ok || l.marked && (from == 0 || strings.IndexByte(`="[`, text[from-1]) < 0) {
			continue
		}
		style := t.Warn
		if l.bad {
			style = t.Bad
		}
		return []span{{from, i, style}}
	}
	return nil
}

func wordByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '_' || c >= 0x80
}
