package human

import (
	"errors"
	"math"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

const (
	spanNumber = `[0-9]+(?:\.[0-9]+)?`
	spanUnit   = `ms|s|secs?|seconds?|m|mins?|minutes?|h|hrs?|hours?|d|days?|w|weeks?`

	// SpanPattern matches the durations that people write, in RE2 and in a JSON Schema.
	SpanPattern = `^(?:0|(?:` + spanNumber + ` ?(?:` + spanUnit + `) ?)+)$`
	// SpanExample completes "must be".
	SpanExample = "a duration such as 90s, 1.5h, 2d or 1h 30m"
)

var (
	wholeSpan = lazyregexp.New(SpanPattern)
	spanPart  = lazyregexp.New(`(` + spanNumber + `) ?([a-z]+)`)
)

// ParseSpan parses every duration in flags, forms and files: "90s", "1.5h", "2d", "1h 30m",
// and what Span prints. It also takes all that time.ParseDuration does, including a sign.
func ParseSpan(text string) (time.Duration, error) {
	text = strings.Join(strings.Fields(text), " ")
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	if !wholeSpan.MatchString(text) {
		return 0, errors.New("must be " + SpanExample)
	}
	var sum time.Duration
	for _, m := range spanPart.FindAllStringSubmatch(text, -1) {
		unit, times := m[2][:1], time.Duration(1)
		switch {
		case m[2] == "ms":
			unit = "ms"
		case unit == "d":
			unit, times = "h", 24
		case unit == "w":
			unit, times = "h", 7*24
		}
		d, err := time.ParseDuration(m[1] + unit)
		if err != nil || d > (math.MaxInt64-sum)/times {
			return 0, errors.New("must be shorter than 290 years")
		}
		sum += d * times
	}
	return sum, nil
}
