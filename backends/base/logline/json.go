package logline

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
)

// The names that common logging libraries give to the parts of a line.
var (
	messageKeys = []string{"msg", "message", "Message", "@message", "@m", "event"}
	levelKeys   = []string{"level", "severity", "levelname", "log.level", "LogLevel", "@level", "@l", "lvl"}
	timeKeys    = []string{"time", "ts", "timestamp", "Timestamp", "@timestamp", "@t", "asctime"}
)

// numberedLevels are those of pino and bunyan.
var numberedLevels = map[string]string{"10": "trace", "20": "debug", "30": "info", "40": "warn", "50": "error", "60": "fatal"}

// Format turns a JSON line into its level, its message and the remaining fields, without its time.
// Any other line stays as it is.
func Format(line string) string {
	var fields map[string]json.RawMessage
	if !strings.HasPrefix(line, "{") || json.Unmarshal([]byte(line), &fields) != nil {
		return line
	}

	take := func(keys []string) (text string) {
		for _, key := range keys {
			if raw, ok := fields[key]; ok {
				delete(fields, key)
				return plainValue(raw)
			}
		}
		return ""
	}
	text := take(messageKeys)
	if text == "" {
		return line
	}
	take(timeKeys)
	if level := take(levelKeys); level != "" {
		text = fmt.Sprintf("%-5s %s", strings.ToUpper(cmp.Or(numberedLevels[level], level)), text)
	}

	parts := []string{text}
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		value := plainValue(fields[key])
		if isText := fields[key][0] == '"'; isText && strings.ContainsAny(value, " ;&'") && redact.NamesASecret(key) { // so that all of it can be masked
			value = strconv.Quote(value)
		}
		parts = append(parts, key+"="+value)
	}
	return sanitize.Line(strings.Join(parts, "  ")) // escapes may have held control characters
}

func plainValue(raw json.RawMessage) string {
	var text string
	if raw[0] != '"' || json.Unmarshal(raw, &text) != nil {
		return string(raw)
	}
	return strings.Join(strings.Fields(text), " ")
}
