package logline

import (
	"slices"
	"strings"
	"testing"
	"time"
	_ "time/tzdata"
)

func TestTheTimeOfEachKindOfLine(t *testing.T) {
	berlin, _ := time.LoadLocation("Europe/Berlin")
	clock := Clock{Zone: berlin, Written: time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC)}
	for line, want := range map[string]string{
		"2027-01-07T23:00:00.25+09:00 web1 sshd[1]: x":                       "2027-01-07T14:00:00.25Z",
		"Jan  7 23:00:00 web1 sshd[1]: x":                                    "2027-01-07T22:00:00Z",
		"Dec 31 23:59:59 web1 cron: last year":                               "2026-12-31T22:59:59Z",
		"Jul  1 12:00:00 web1 cron: in summer":                               "2026-07-01T10:00:00Z",
		"2027/01/07 23:00:00 [error] 7#7: x":                                 "2027-01-07T22:00:00Z",
		"[Thu Jan 07 23:00:00.123456 2027] [proxy:error] x":                  "2027-01-07T22:00:00.123456Z",
		"2027-01-07 23:00:00.123 UTC [7] LOG: x":                             "2027-01-07T23:00:00.123Z",
		"2027-01-07 23:00:00,500 - shop - ERROR - x":                         "2027-01-07T22:00:00.5Z",
		"2027-01-07 23:00:00.123 -03 [7] LOG: x":                             "2027-01-08T02:00:00.123Z",
		`::1 - - [07/Jan/2027:23:00:00 -0500] "GET /?a=2020-01-01T00:00:00"`: "2027-01-08T04:00:00Z",
		"10.0.0.1:4 [07/Jan/2027:23:00:00.123] web be/a":                     "2027-01-07T22:00:00.123Z",
		"10.0.0.1 10.0.0.1 07/Jan/2027/23/00/00 PUT /v1":                     "2027-01-07T23:00:00Z",
		`{"level":"info","ts":1799362800.5}`:                                 "2027-01-07T23:00:00.5Z",
		`{"level":30,"time":1799362800250}`:                                  "2027-01-07T23:00:00.25Z",
		`time="2027-01-07T23:00:00Z" level=info`:                             "2027-01-07T23:00:00Z",
		"7:M 07 Jan 2027 23:00:00.123 * Ready":                               "2027-01-07T22:00:00.123Z",
		"1799362800.000001 web1 kernel: x":                                   "2027-01-07T23:00:00.000001Z",
		"  File x.py, 2027-01-07 23:00:00":                                   "",
		"Traceback (most recent call last):":                                 "",
	} {
		got := ""
		if stamp, isFound := clock.Find(line); isFound {
			got = stamp.At.UTC().Format(time.RFC3339Nano)
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}

	if stamp, _ := clock.Find("2026-10-25 02:30:00 twice"); stamp.At.UTC().Hour() != 0 || stamp.Repeat.Sub(stamp.At) != time.Hour {
		t.Errorf("the hour that autumn repeats is at %v and %v, want 00:30 and 01:30 UTC", stamp.At.UTC(), stamp.Repeat.UTC())
	}
	clock.OnlyLeading = true
	if stamp, isFound := clock.Find("ValueError: bad date 2020-01-01 00:00:00"); isFound {
		t.Errorf("a message's own date was taken for its time: %v", stamp.At)
	}
}

func TestLevelsAndTheirHints(t *testing.T) {
	for line, want := range map[string]Level{
		"ERROR timeout":                             Error,
		"2027/01/07 [error] 7#7: x":                 Error,
		"[proxy:error] x":                           Error,
		`"GET / HTTP/1.1" 502 157`:                  Error,
		`{"level":50,"msg":"x"}`:                    Error,
		`{"severity": 40, "msg": "x"}`:              Warning,
		"KeyError: 'id'":                            Error,
		"app[7]: java.io.IOException: closed":       Error,
		"psycopg2.errors.UndefinedTable: x":         Error,
		"GET /ErrorPage 200":                        Plain,
		"pg_dump: error: connection refused":        Error,
		"finished, last error: none":                Plain,
		"level=warn msg=x":                          Warning,
		"2027-01-10  7:30:41 3 [Warning] Aborted":   Warning,
		`"GET /error HTTP/1.1" 200 512 `:            Plain,
		"0 error pages":                             Plain,
		`g g/<NOSRV> 0/-1/-1/-1/0 503 217 - - SC--`: Error,
		`{"status":"502"}`:                          Error,
	} {
		if got := LevelOf(line); got != want {
			t.Errorf("%s: got level %d, want %d", line, got, want)
		}
		isIn := func(hint string) bool { return strings.Contains(strings.ToLower(line), hint) }
		if want != Plain && !slices.ContainsFunc(LevelHints(want), isIn) {
			t.Errorf("%s has no hint of its level", line)
		}
	}
}

func TestAPatternBlanksWhatVaries(t *testing.T) {
	for _, c := range []struct{ a, b, want string }{
		{"timeout after 5s order=8812", "timeout after 5s order=9", "timeout after 5s order=#"},
		{"from 10.0.0.1 in 0.25", "from 192.168.0.17 in 3", "from # in #"},
		{"job deadbeef-dead-4bee-8ead-deadbeefdead", "job 00000000-0000-4000-8000-000000000000", "job #"},
		{"be/a 0/0/0/-1/5001 504 sH", "be/a 1/0/2/-1/5003 504 sH", "be/a #/0/#/-1/# 504 sH"},
		{`"GET / HTTP/1.1" 200 512`, `"GET / HTTP/1.1" 200 404`, `"GET / HTTP/1.1" 200 #`},
		{`"GET / HTTP/1.1" 200 5`, `"GET / HTTP/1.1" 504 5`, ""},
		{"status=200", "status=500", ""},
	} {
		got := ""
		if a, b := PatternOf(c.a), PatternOf(c.b); a.Key == b.Key {
			a.Merge(b)
			got = a.String()
		}
		if got != c.want {
			t.Errorf("%s and %s: got %q, want %q", c.a, c.b, got, c.want)
		}
	}
}

func TestFormatJSON(t *testing.T) {
	for line, want := range map[string]string{
		`{"time":"12:00","level":"warn","msg":"slow","ms":812}`: "WARN  slow  ms=812",
		`{"level":50,"message":"a\nb \u001b[2Jc"}`:              "ERROR a b c",
		`{"status":200}`: `{"status":200}`,
		`{"msg":"cut`:    `{"msg":"cut`,
	} {
		if got := Format(line); got != want {
			t.Errorf("%s: got %q, want %q", line, got, want)
		}
	}
}
