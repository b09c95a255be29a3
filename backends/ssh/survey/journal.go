package survey

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

// JournalQuery selects lines from a unit's journal.
type JournalQuery struct {
	Unit  string        // its name in systemd
	Lines int           // the last so many
	Since time.Duration // 0 for no limit
	Bare  bool          // without time, host and process
	After string        // the cursor from an earlier call
}

// unitSettings prints the variables of the unit in "$1", and its files of variables, as far as it may
// read them. It is one line, like sudo's record of it.
const unitSettings = `echo; [ "$1" = --system ] || systemctl show -p Environment -p EnvironmentFiles -- "${1#--unit=}" 2>/dev/null | ` +
	`while read -r l; do case $l in EnvironmentFile*) l=${l#*=}; head -c 262144 "${l% (*}" 2>/dev/null; echo;; *) printf '%s\n' "$l";; esac; done | sed 's/^/ /'; `

// journalScript leaves out -q, which would hide that the user may not read the system's journal.
const journalScript = unitSettings + `date '+clock %s'; echo ringside:; LC_ALL=C exec journalctl --no-pager --show-cursor "$@"`

// JournalReading is the answer to a JournalQuery.
type JournalReading struct {
	Lines  []string  // safe to show
	Cursor string    // after them
	Clock  time.Time // what the host's clock showed; zero if unknown
}

// Journal is ReadJournal without the clock.
func (h *Host) Journal(ctx context.Context, q JournalQuery) (lines []string, cursor string, err error) {
	r, err := h.ReadJournal(ctx, q)
	return r.Lines, r.Cursor, err
}

// ReadJournal may return some lines beside an error.
func (h *Host) ReadJournal(ctx context.Context, q JournalQuery) (JournalReading, error) {
	s := ssh.Script{Name: "journal", Text: journalScript, Limit: 16 << 20, Sudo: h.Spec().SSH.Sudo, Args: []string{"--unit=" + q.Unit, "--output=short-iso"}}
	if q.Unit == "" {
		s.Args[0] = "--system"
	}
	if q.Bare {
		s.Args[1] = "--output=cat"
	}
	if q.After != "" {
		s.Args = append(s.Args, "--after-cursor="+q.After)
	} else {
		s.Args = append(s.Args, fmt.Sprint("--lines=", q.Lines))
	}
	if q.Since > 0 && q.After == "" { // with --since, journalctl would count its lines from the start
		s.Args = append(s.Args[:2], fmt.Sprintf("--since=-%.0fs", q.Since.Seconds()))
	}

	r, err := h.Run(ctx, s)
	if err != nil {
		return JournalReading{}, err
	}
	if strings.Contains(r.Stderr, "insufficient permissions") || strings.Contains(r.Stderr, "not seeing messages") {
		return JournalReading{}, &fleet.Error{Where: "host " + h.Spec().Name, Op: "read the journal", Why: "the SSH user cannot read the journal",
			Hint: `add the user to the group systemd-journal, or set "sudo: true" in the host's ssh settings`}
	}

	clock := findJournalClock(r.Out)
	if isEmpty := r.Code == 1 && r.Stderr == ""; isEmpty {
		return JournalReading{Cursor: q.After, Clock: clock}, nil
	}

	var lines []string
	cursor := q.After
	for _, line := range safeLines(maskSettings(r.Out)) {
		if at, isCursor := strings.CutPrefix(line, "-- cursor: "); isCursor {
			cursor = at
		} else if strings.Contains(line, " sudo[") && strings.HasSuffix(line, " ringside-"+s.Name) {
			continue // following a journal would fill it with these
		} else if line != "-- No entries --" && !strings.HasPrefix(line, "-- Logs begin") && !strings.HasPrefix(line, "-- Journal begins") {
			lines = append(lines, line)
		}
	}
	if q.After == "" {
		lines = lines[max(0, len(lines)-q.Lines):]
	}
	return JournalReading{Lines: lines, Cursor: cursor, Clock: clock}, h.Check(s, r)
}

// findJournalClock reads "clock 1799362800", which follows the unit's settings. Those are indented.
func findJournalClock(out []byte) time.Time {
	settings, _, _ := bytes.Cut(out, []byte("\nringside:\n"))
	_, unix, _ := strings.Cut(string(settings), "\nclock ")
	seconds, err := strconv.ParseInt(unix, 10, 64)
	if err != nil {
		return time.Time{}
	}
	return time.Unix(seconds, int64(time.Second/2))
}

// CutJournalTime takes the time off a line of a journal. A line that continues a message has none.
func CutJournalTime(line string) (at time.Time, rest string, hasTime bool) {
	stamp, rest, _ := strings.Cut(line, " ")
	for _, layout := range []string{"2006-01-02T15:04:05-0700", time.RFC3339} {
		if at, err := time.Parse(layout, stamp); err == nil {
			return at, rest, true
		}
	}
	return time.Time{}, line, false
}

// assignment matches one variable of a unit's Environment, which has quotes if it has spaces.
var assignment = lazyregexp.New(`"(\\.|[^"\\])*"|\S+`)

// UnitMask returns what hides the secrets among a unit's variables, as far as the SSH user may read those.
func UnitMask(ctx context.Context, output func(context.Context, ssh.Script) ([]byte, error), sudo bool, unit string) (func(string) string, error) {
	settings, err := output(ctx, ssh.Script{Name: "unit-settings", Text: unitSettings + "true", Args: []string{"--unit=" + unit}, Limit: 16 << 20, Sudo: sudo})
	return maskOf(string(settings)), err
}

// maskOf takes the output of unitSettings.
func maskOf(settings string) func(string) string {
	var hidden []string
	for line := range strings.Lines(settings) {
		list, isList := strings.CutPrefix(strings.TrimSpace(line), "Environment=")
		if !isList {
			hidden = append(hidden, redact.InSettings(list)...)
			continue
		}
		for _, variable := range assignment.FindAllString(list, -1) {
			variable = strings.NewReplacer(`\\`, `\`, `\"`, `"`, `\`, "", `"`, "").Replace(variable)
			hidden = append(hidden, redact.InVariables([]string{variable})...)
		}
	}

	return secrets.Own(hidden)
}

// maskSettings takes the output of unitSettings off a journal, and masks its secrets in the rest.
func maskSettings(out []byte) []byte {
	settings, journal, _ := strings.Cut("\n"+string(out), "\nringside:\n")
	mask, masked := maskOf(settings), []byte("ringside:\n")
	for line := range strings.Lines(journal) {
		if !strings.HasPrefix(line, "-- cursor: ") {
			line = mask(line)
		}
		masked = append(masked, line...)
	}
	return masked
}

// ContainerLog returns the last lines of a container on the host's own engine, with the secrets
// among its variables masked.
func (h *Host) ContainerLog(ctx context.Context, name string, lines int) ([]string, error) {
	const script = `export DOCKER_HOST=unix:///run/docker.sock
docker container inspect -f 'variables:{{json .Config.Env}}' -- "$1" && echo ringside: && docker logs --tail "$2" -- "$1" 2>&1`
	out, err := h.Output(ctx, ssh.Script{Name: "container-log", Text: script, Args: []string{name, strconv.Itoa(lines)}, Sudo: h.Spec().SSH.Sudo})
	if err != nil {
		return nil, err
	}

	var variables, hidden []string
	_, rest, _ := strings.Cut(string(out), "variables:")
	list, rest, _ := strings.Cut(rest, "\n")
	if err := json.Unmarshal([]byte(list), &variables); err != nil {
		return nil, err
	}
	for _, pair := range variables {
		name, value, _ := strings.Cut(pair, "=")
		hidden = append(hidden, redact.Parts(value, redact.Value(name, value, true))...)
	}
	return safeLines([]byte(secrets.Own(hidden)(rest))), nil
}

// safeLines returns what a script printed after its "ringside:" line.
func safeLines(out []byte) (lines []string) {
	_, text, _ := strings.Cut(string(out), "ringside:\n")
	for line := range strings.Lines(text) {
		lines = append(lines, sanitize.Line(strings.TrimRight(line, "\r\n")))
	}
	return redact.LogLines(lines)
}
