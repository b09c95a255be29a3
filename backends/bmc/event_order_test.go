package bmc

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

func listIDs(events []Event) (ids string) {
	for _, e := range events {
		ids += e.ID
	}
	return ids
}

func TestEventsAreOrderedAsLogged(t *testing.T) {
	day := func(year, day int) time.Time { return time.Date(year, 3, day, 0, 0, 0, 0, time.UTC) }
	events := []Event{
		logEntry{ID: "1", Created: "2025-03-01T00:00:00Z"}.event(),
		{ID: "3", At: day(2025, 3)},
		{ID: "4", At: day(2025, 9)},
		{ID: "5", At: day(2015, 1)},
	}
	var repeated logEntry
	must(t, decode([]byte(`{"Id": "2", "Created": "2025-03-02T00:00:00Z", "Oem": {"Hpe": {"Count": 5, "Updated": "2025-03-20T00:00:00Z"}}}`), &repeated))
	events = slices.Insert(events, 1, repeated.event())

	sortNewestFirst(events)
	if got, want := listIDs(events), "52431"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestEventsKeepTheOrderOfTheirBMC(t *testing.T) {
	for listed, want := range map[string]string{
		"1799000000 1799000100 1799000200 35 40": "40 35 1799000200 1799000100 1799000000",
		"40 35 1799000200 1799000100 1799000000": "40 35 1799000200 1799000100 1799000000",
		"98 99 100 1 2":                          "2 1 100 99 98",
		"1 10 11 2 3":                            "11 10 3 2 1",
	} {
		var events []Event
		for _, id := range strings.Fields(listed) {
			events = append(events, Event{ID: id})
		}
		sortNewestFirst(events)
		if got := listIDs(events); got != strings.ReplaceAll(want, " ", "") {
			t.Errorf("%s: got %s, want %s", listed, got, want)
		}
	}
}

func TestKeepSince(t *testing.T) {
	const hour, decade = time.Hour, 10 * 365 * 24 * time.Hour
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)

	for name, c := range map[string]struct {
		ages  []time.Duration // by the entries' own times, oldest first
		ahead time.Duration
		want  string
	}{
		"a right clock":                {[]time.Duration{5 * hour, hour, 0}, 0, "21"},
		"a clock on local time":        {[]time.Duration{hour, -4 * hour, -8 * hour}, 9 * hour, "2"},
		"a clock that has just jumped": {[]time.Duration{5 * hour, hour}, 9 * hour, "1"},
		"a clock that has fallen back": {[]time.Duration{5 * hour, hour, decade + hour}, -decade, "21"},
		"a clock that is right again":  {[]time.Duration{5 * hour, decade}, 0, "1"},
		"an old fall":                  {[]time.Duration{9 * hour, decade, 5 * hour}, 0, ""},
		"one entry from the future":    {[]time.Duration{-decade, 5 * hour, hour}, 0, "2"},
	} {
		var events []Event
		for i, age := range c.ages {
			events = append([]Event{{ID: strconv.Itoa(i), At: now.Add(-age)}}, events...)
		}
		if got := listIDs(KeepSince(events, now.Add(-2*hour), now, c.ahead)); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestFormatReading(t *testing.T) {
	for value, want := range map[float64]string{18600: "18600", 12.0449: "12.04", 0: "0"} {
		if got := FormatReading(value); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
