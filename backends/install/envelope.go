package install

import (
	"cmp"
	"encoding/json"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// entry is a server's message, without what syslog, the journal or a container engine has put
// around it.
type entry struct {
	at           time.Time // zero if the line does not say
	program, pid string
	text         string
}

var (
	priority = lazyregexp.New(`^<\d{1,3}>`)
	rfc5424  = lazyregexp.New(`^1 (\S+) \S+ (\S+) (\S+) \S+ (?:-|(?:\[(?:[^\]\\]|\\.)*\])+) *\x{feff}?`)
	prefix   = lazyregexp.New(`^(?:[\w.-]+ +\| |std(?:out|err) F )`) // of Compose, and of Kubernetes
	tag      = lazyregexp.New(`^([\w./-]+)(?:\[(\d+)\])?: +`)
	hostTag  = lazyregexp.New(`^(?:[\w.:-]+ ){0,2}?([\w./-]+)(?:\[(\d+)\])?: +`)
)

// unwrap removes the layers around a message. It only ever looks at the start of the text, since
// the rest may come from a client. now supplies the year to timestamps that have none.
func unwrap(line string, now time.Time) entry {
	e := entry{text: strings.TrimSpace(line)}
	for range 4 {
		before := e.text
		if e.peel(now); e.text == before || e.startsWithTransactionID() {
			break
		}
	}
	return e
}

var leadingNumber = lazyregexp.New(`^\d+ `)

// startsWithTransactionID recognises a message of dnsmasq's log-dhcp. Most of its IDs have ten
// digits, like a Unix time.
func (e *entry) startsWithTransactionID() bool {
	return strings.HasPrefix(e.program, "dnsmasq") && leadingNumber.MatchString(e.text)
}

func (e *entry) peel(now time.Time) {
	take := func(pattern *lazyregexp.Regexp) []string {
		m := pattern.FindStringSubmatch(e.text[:min(len(e.text), 512)])
		if m != nil {
			e.text = e.text[len(m[0]):]
		}
		return m
	}
	if strings.HasPrefix(e.text, "{") {
		o := object(e.text)
		if text := o.text("MESSAGE", "log", "message", "msg"); text != "" && o["status"] == nil {
			e.text, e.at = strings.TrimSpace(text), cmp.Or(e.at, o.time(now))
			e.program = o.text("SYSLOG_IDENTIFIER", "programname", "PROGRAM", "app-name", "appname", "ident", "_COMM")
			e.pid = o.text("SYSLOG_PID", "_PID", "procid", "PID", "pid")
		}
		return
	}
	take(priority)
	if m := take(rfc5424); m != nil {
		at, _ := stamp(m[1], now)
		e.at, e.program, e.pid = cmp.Or(e.at, at), m[2], m[3]
		return
	}
	take(prefix)
	header := tag
	if at, rest := stamp(e.text, now); !at.IsZero() {
		e.at, e.text, header = cmp.Or(e.at, at), rest, hostTag
	}
	if m := take(header); m != nil {
		e.program, e.pid = m[1][strings.LastIndexByte(m[1], '/')+1:], m[2]
	}
}

// stamps lists the forms of timestamps. Without a zone, they are local time unless utc is set.
var stamps = []struct {
	form    *lazyregexp.Regexp
	layouts []string
	utc     bool
}{
	{form: lazyregexp.New(`^[A-Z][a-z]{2} +\d\d? [\d:.]{8,}`), layouts: []string{time.Stamp}},
	{form: lazyregexp.New(`^\d{4}-\d\d-\d\dT[\d:.,]{8,}(Z|[+-][\d:]+)?`), layouts: []string{time.RFC3339, "2006-01-02T15:04:05-0700", "2006-01-02T15:04:05"}},
	{form: lazyregexp.New(`^\d{4}-\d\d-\d\d [\d:.,]{8,}`), layouts: []string{time.DateTime}},
	{form: lazyregexp.New(`^[A-Z][a-z]{2} [A-Z][a-z]{2} +\d\d? [\d:]{8} \d{4}`), layouts: []string{time.ANSIC}},                                            // OpenWrt
	{form: lazyregexp.New(`^[A-Z][a-z]{2} \d{4}-\d\d-\d\d [\d:]{8} \S+`), layouts: []string{"Mon 2006-01-02 15:04:05 MST", "Mon 2006-01-02 15:04:05 -07"}}, // journalctl -o short-full
	{form: lazyregexp.New(`^\d{4}/\d\d/\d\d [\d:.]{8,}`), layouts: []string{"2006/01/02 15:04:05"}, utc: true},                                             // Caddy
	{form: lazyregexp.New(`^\d\d/[A-Z][a-z]{2}/\d{4}[: ][\d:]{8}( [+-]\d{4})?`), layouts: []string{"02/Jan/2006:15:04:05 -0700", "02/Jan/2006 15:04:05"}},
}

var unixTime = lazyregexp.New(`^(\d{10})\.?(\d{0,9})\b`) // seconds, or any fraction of them

// stamp returns the time at the start of a text, and the rest. It returns the zero time if there is none.
func stamp(text string, now time.Time) (time.Time, string) {
	rest := func(n int) string { return strings.TrimLeft(text[n:], " \t") }
	for _, s := range stamps {
		found, zone := s.form.FindString(text[:min(len(text), 48)]), time.Local
		if s.utc {
			zone = time.UTC
		}
		for i := 0; found != "" && i < len(s.layouts); i++ {
			t, err := time.ParseInLocation(s.layouts[i], found, zone)
			if err != nil {
				continue
			}
			if t.Year() == 0 {
				if t = t.AddDate(now.Year(), 0, 0); t.Sub(now) > 24*time.Hour {
					t = t.AddDate(-1, 0, 0)
				}
			}
			return t, rest(len(found))
		}
	}
	if m := unixTime.FindStringSubmatch(text[:min(len(text), 48)]); m != nil {
		seconds, _ := strconv.ParseInt(m[1], 10, 64) // both are digits
		nanos, _ := strconv.ParseInt((m[2] + "000000000")[:9], 10, 64)
		return time.Unix(seconds, nanos), rest(len(m[0]))
	}
	return time.Time{}, text
}

// fields is a line of JSON. Whoever configures a log chooses its keys, so each value is looked for
// under its usual names.
type fields map[string]any

// object returns nil unless text is a JSON object.
func object(text string) (o fields) {
	_ = json.Unmarshal([]byte(text), &o)
	return o
}

func (o fields) text(keys ...string) string {
	for _, key := range keys {
		switch v := o[key].(type) {
		case float64:
			return strconv.FormatFloat(v, 'f', -1, 64)
		case string:
			if v != "" {
				return v
			}
		}
	}
	return ""
}

func (o fields) time(now time.Time) time.Time {
	text := o.text("__REALTIME_TIMESTAMP", "ts", "time_iso8601", "msec", "@timestamp", "timestamp", "timereported", "ISODATE", "time", "time_local")
	t, _ := stamp(strings.TrimPrefix(text, "["), now)
	return t
}
