package timeline

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringside/backends/base/human"
)

// ParseTime reads a time in the past, in now's zone: a duration ago (2h), the last time that the clock
// showed (03:12), or a date with or without a time.
func ParseTime(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if ago, err := human.ParseSpan(text); err == nil && ago > 0 {
		return now.Add(-ago), nil
	}

	for _, layout := range []string{"15:04", time.TimeOnly} {
		if clock, err := time.Parse(layout, text); err == nil {
			t := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), clock.Second(), 0, now.Location())
			if t.After(now) {
				t = t.AddDate(0, 0, -1)
			}
			return t, nil
		}
	}

	for _, layout := range []string{time.RFC3339, time.DateTime, "2006-01-02 15:04", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.ParseInLocation(layout, text, now.Location()); err == nil && t.After(now) {
			return t, fmt.Errorf("%q is in the future", text)
		} else if err == nil {
			return t, nil
		}
	}
	return time.Time{}, fmt.Errorf("%q is not a time; write 12h, 03:12 or 2026-03-01T03:12", text)
}

// Clock formats a local time, with its day unless that is today.
func Clock(t, now time.Time) string {
	if t.Local().Format(time.DateOnly) == now.Local().Format(time.DateOnly) {
		return t.Local().Format(time.TimeOnly)
	}
	return t.Local().Format("2 Jan 15:04")
}

// ParseRange reads the flags --since, --until and --around. length is that of a range without a start.
func ParseRange(since, until, around string, length time.Duration, now time.Time) (q Query, err error) {
	const window = 30 * time.Minute
	if around != "" {
		if since != "" || until != "" {
			return q, errors.New("--around cannot be combined with --since or --until")
		}
		middle, err := ParseTime(around, now)
		return Query{Since: middle.Add(-window), Until: middle.Add(window)}, err
	}

	if until != "" {
		if q.Until, err = ParseTime(until, now); err != nil {
			return q, err
		}
	}
	end := cmp.Or(q.Until, now)
	if q.Since = end.Add(-length); since != "" {
		q.Since, err = ParseTime(since, now)
	}
	if err == nil && q.Since.After(end) {
		err = errors.New("--since is after --until")
	}
	return q, err
}

// ShortClock is Clock to the minute.
func ShortClock(t, now time.Time) string {
	if t.Local().Format(time.DateOnly) == now.Local().Format(time.DateOnly) {
		return t.Local().Format("15:04")
	}
	return t.Local().Format("Jan 2 15:04")
}
