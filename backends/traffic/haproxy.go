package traffic

import (
	"context"
	"encoding/csv"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
)

// haproxy switches by changing one map entry, first in the file and then in the running
// process, so that a concurrent reload can only complete the switch, not undo it.
type haproxy struct {
	fleet.HAProxy
	on    machine
	file  *saved
	state *saved // used only with slots
}

func (h *haproxy) look(ctx context.Context) (*View, error) {
	v := &View{Blue: nothing(h.Blue), Green: nothing(h.Green)}
	if !strings.Contains(h.Socket, "/") && h.on == (here{}) {
		v.Insecure = "the runtime socket is plain TCP: neither encrypted nor authenticated"
	}

	var info, entries string
	var kept keptSlots
	err := readAll(h.on,
		func() (err error) { entries, err = h.readLive(ctx, v); return err },
		func() error { return h.readKept(ctx, v) },
		func() error { return h.stat(ctx, &v.Blue) },
		func() error { return h.stat(ctx, &v.Green) },
		func() (err error) { info, err = h.command(ctx, "show info"); return err },
		func() error { kept = h.readKeptSlots(ctx); return nil },
	)
	if err != nil {
		return nil, err
	}

	h.sortSlots(v, kept)
	h.markRestarts(v, entries)
	h.addEarlierSessions(ctx, v, info)
	return v, nil
}

// readLive also returns the entries of the running map.
func (h *haproxy) readLive(ctx context.Context, v *View) (showMap string, _ error) {
	if err := h.share(ctx, v); err != nil { // before the live colour; see switchAll
		return "", err
	}
	out, err := h.command(ctx, "show map "+h.Map)
	if err != nil {
		return "", err
	}
	value, err := h.liveValue(out)
	if err != nil {
		return "", err
	}

	v.LiveName, v.Live = sanitize.Line(value), h.colour(value)
	if v.Live == "" {
		v.Why = fmt.Sprintf("the map sends %s to %s, which matches neither colour", h.Key, v.LiveName)
	}
	return out, nil
}

// addEarlierSessions adds the sessions still held by processes from before a reload, since the current
// process starts counting at 0.
func (h *haproxy) addEarlierSessions(ctx context.Context, v *View, showInfo string) {
	info := map[string]int64{}
	for line := range strings.Lines(showInfo) {
		name, value, _ := strings.Cut(line, ":")
		info[name] = count(strings.TrimSpace(value))
	}
	pid, uptime := int(info["Pid"]), time.Duration(info["Uptime_sec"])*time.Second
	if pid <= 0 { // single process
		return
	}
	old, err := []int(nil), errors.New("HAProxy runs on another machine")
	if strings.Contains(h.Socket, "/") {
		old, err = earlierThan(ctx, h.on, pid, uptime, h.Socket)
	}
	v.Leaving = len(old)
	for _, side := range []*Side{&v.Blue, &v.Green} {
		n := 0
		if err == nil {
			n, err = connected(ctx, h.on, old, side.addresses())
		}
		if err != nil && side.Sessions == 0 {
			side.Sessions = -1
		} else if side.Sessions >= 0 {
			side.Sessions += n
		}
	}
	if err != nil {
		v.Unseen = fmt.Sprintf("HAProxy reset its counters at its last start or reload, %v ago; cannot see older connections: %v", human.Span(uptime), err)
	}
}

func (h *haproxy) colour(backend string) fleet.Colour {
	for _, c := range fleet.Colours {
		if h.Backend(c) == backend {
			return c
		}
	}
	return ""
}

// liveValue finds the key in the output of `show map`, whose lines are "POINTER KEY VALUE".
func (h *haproxy) liveValue(answer string) (string, error) {
	found := ""
	for line := range strings.Lines(answer) {
		f := strings.Fields(line)
		if len(f) < 3 || f[1] != h.Key {
			continue
		}
		if found != "" && found != f[2] {
			return "", &reason{why: fmt.Sprintf("the running map has the key %s twice", h.Key), hint: "remove the duplicate"}
		}
		found = f[2]
	}
	switch {
	case found != "":
		return found, nil
	case strings.Contains(answer, "Unknown map"):
		return "", &reason{why: "HAProxy has no map " + h.Map, hint: "\"map\" must match haproxy.cfg exactly; `show map` lists the maps"}
	case strings.Contains(answer, "Permission denied"):
		return "", &reason{why: "the runtime socket lacks admin rights", hint: "stats socket … level admin"}
	}
	return "", &reason{why: fmt.Sprintf("the running map has no key %s", h.Key), hint: "add it to the map file and reload HAProxy"}
}

func (h *haproxy) readKept(ctx context.Context, v *View) error {
	if h.File == "" {
		v.lacks(Saves, "a reload of HAProxy would undo the switch: cannot access the map file", `set "file" to its path`)
		return nil
	}

	text, isStale, err := h.file.readAndCheck(ctx)
	if err != nil {
		return err
	}
	_, value, err := mapLine(string(text), h.Key)
	if err != nil {
		return &reason{why: h.File + ": " + err.Error()}
	}

	v.Keeps, v.KeptName, v.Kept = true, sanitize.Line(value), h.colour(value)
	if isStale {
		h.file.markStale(v, Saves)
	}
	return nil
}

// mapLine returns the only line in a map file that has the given key, and its value. A line
// is a key, whitespace and a value that runs to the end of the line; # starts a comment
// line (configuration manual, "map").
func mapLine(text, key string) (line, value string, err error) {
	for l := range strings.Lines(text) {
		f := strings.Fields(l)
		if len(f) == 0 || strings.HasPrefix(f[0], "#") || f[0] != key {
			continue
		}
		if line != "" {
			return "", "", fmt.Errorf("duplicate key %s", key)
		}
		if len(f) != 2 {
			return "", "", fmt.Errorf("key %s must have exactly one value", key)
		}
		line, value = l, f[1]
	}
	if line == "" {
		return "", "", fmt.Errorf("missing key %s", key)
	}
	return line, value, nil
}

// setLine changes the value of one key in a map file, preserving everything else.
func setLine(text, key, value string) (string, error) {
	line, old, err := mapLine(text, key)
	if err != nil {
		return "", err
	}
	at := strings.Index(text, "\n"+line) + 1
	if strings.HasPrefix(text, line) {
		at = 0
	}
	end := strings.LastIndex(line, old)
	return text[:at] + line[:end] + value + line[end+len(old):] + text[at+len(line):], nil
}

func (h *haproxy) swap(ctx context.Context, was *View, to fleet.Colour) error {
	backend := h.Backend(to)
	// Mapping to a missing backend would silently return 503 to everyone.
	if len(was.Side(to).Servers)+len(was.Side(to).Spare) == 0 {
		return &reason{why: "HAProxy has no backend " + backend + " with a server", hint: "add it to haproxy.cfg and reload HAProxy"}
	}
	if err := h.keep(ctx, backend); err != nil {
		return err
	}
	if was.Live == to {
		return nil
	}
	err := h.set(ctx, backend)
	if err != nil && was.KeptName != "" {
		// The switch failed, so restore the file; otherwise a later reload would apply the
		// switch.
		now, unread := h.look(context.WithoutCancel(ctx))
		if unread != nil {
			return &reason{why: err.Error(), err: err, hint: "the file says " + backend + ": a reload would switch colours", unsettled: true}
		}
		if now.Live == was.Live {
			if back := h.keep(context.WithoutCancel(ctx), was.LiveName); back != nil {
				return &reason{why: fmt.Sprintf("%v; also failed to restore the map file: %v", err, back), err: err,
					hint: "the file says " + backend + ": a reload would switch colours", unsettled: true}
			}
		}
	}
	return err
}

// force queries the backend first, so that a hung process does not apply a stale, queued
// switch when it resumes.
func (h *haproxy) force(ctx context.Context, to fleet.Colour) error {
	side := nothing(h.Backend(to))
	if err := h.stat(ctx, &side); err != nil {
		return err
	}
	if len(side.Servers) == 0 {
		return &reason{why: "HAProxy has no backend " + side.Name + " with a server"}
	}
	return h.set(ctx, side.Name)
}

// set switches the running process and verifies the result.
func (h *haproxy) set(ctx context.Context, backend string) error {
	if err := h.tell(ctx, fmt.Sprintf("set map %s %s %s", h.Map, h.Key, backend)); err != nil {
		return err
	}
	return h.readBack(ctx, backend)
}

// readBack checks that the running process applied the switch.
func (h *haproxy) readBack(ctx context.Context, backend string) error {
	out, err := h.command(ctx, "show map "+h.Map)
	if err != nil {
		return err
	}
	value, err := h.liveValue(out)
	if err == nil && value != backend {
		err = &reason{why: fmt.Sprintf("HAProxy accepted the switch but did not apply it: the map still says %s", sanitize.Line(value)), hint: "nothing was switched; check HAProxy's log"}
	}
	return err
}

// keep writes backend to the map file, if there is one.
func (h *haproxy) keep(ctx context.Context, backend string) error {
	if h.File == "" {
		return nil
	}

	_, _, err := h.file.edit(ctx, func(before []byte) ([]byte, error) {
		after, err := setLine(string(before), h.Key, backend)
		if err != nil {
			return nil, &reason{why: h.File + ": " + err.Error()}
		}
		return []byte(after), nil
	})
	return err
}

func (h *haproxy) leave(ctx context.Context, to fleet.Colour) error {
	if h.File == "" {
		return &reason{why: "cannot access the map file"}
	}
	return h.keep(ctx, h.Backend(to))
}

func (h *haproxy) settle(ctx context.Context, was *View) error { return h.keep(ctx, was.LiveName) }

// stat reads a backend and its servers. A missing backend has no servers.
func (h *haproxy) stat(ctx context.Context, side *Side) error {
	out, err := h.command(ctx, "show stat "+side.Name+" 6 -1") // 6: backends (2) and servers (4)
	if err != nil || strings.Contains(out, "No such proxy") {
		return err
	}
	return readStat(out, side)
}

var errNoStatistics = &reason{why: "cannot read HAProxy's statistics", hint: "check that the socket has level admin or operator"}

// readStat fills in side from the output of `show stat` (management guide, "CSV format").
func readStat(text string, side *Side) error {
	r := csv.NewReader(strings.NewReader(strings.TrimPrefix(text, "# ")))
	r.FieldsPerRecord, r.LazyQuotes = -1, true
	rows, err := r.ReadAll()
	if err != nil || len(rows) == 0 || rows[0][0] != "pxname" {
		return errNoStatistics
	}
	column := map[string]int{}
	for i, name := range rows[0] {
		column[name] = i
	}
	for _, row := range rows[1:] {
		get := func(name string) string {
			if i, ok := column[name]; ok && i < len(row) {
				return row[i]
			}
			return ""
		}
		switch name := get("svname"); {
		case get("pxname") != side.Name || name == "FRONTEND":
		case name == "BACKEND":
			side.Sessions = int(count(get("scur")))
			side.Requests, side.Errors = answered(get)
			side.Refused = count(get("hrsp_4xx"))
			if get("stot") != "" {
				side.Waiting -= side.Errors // with the time-outs, which no server has sent
				side.Open = side.Sessions
			}
		default:
			// A server counts a response at its headers, so streams and downloads do not wait.
			if all, failed := answered(get); all >= 0 && get("stot") != "" {
				side.Waiting += count(get("stot")) - (all - failed)
			}
			side.Servers = append(side.Servers, Server{Name: sanitize.Line(name), Address: sanitize.Line(get("addr")),
				State: serverState(get("status")), Why: sanitize.Line(lastCheck(get)), Open: int(count(get("scur"))), Idle: get("weight") == "0",
				picks: count(get("lbtot")), sessions: count(get("stot"))})
		}
	}
	return nil
}

// answered sums a backend's response counters across status classes.
func answered(get func(string) string) (all, errors int64) {
	for _, class := range []string{"hrsp_1xx", "hrsp_2xx", "hrsp_3xx", "hrsp_4xx", "hrsp_5xx", "hrsp_other"} {
		n := count(get(class))
		if n < 0 {
			return -1, -1
		}
		all += n
	}
	return all, count(get("hrsp_5xx"))
}

func count(text string) int64 {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return -1
	}
	return n
}

// serverState parses "UP", "UP 1/3", "DOWN", "no check", "MAINT (via be/s1)" or "DRAIN".
func serverState(status string) State {
	word, _, _ := strings.Cut(status, " ")
	switch word {
	case "UP":
		return Up
	case "no":
		return Unchecked
	case "MAINT", "DRAIN", "NOLB":
		return Off
	}
	return Down
}

// failures describes the status codes of failed health checks (management guide,
// "check_status").
var failures = map[string]string{
	"L4CON": "cannot connect", "L4TOUT": "connection timed out", "L6RSP": "invalid TLS response", "L6TOUT": "TLS handshake timed out",
	"L7RSP": "invalid HTTP response", "L7STS": "health check failed", "L7TOUT": "health check timed out",
}

func lastCheck(get func(string) string) string {
	out := strings.TrimPrefix(get("check_status"), "* ") // the next check is under way
	if words := failures[out]; words != "" {
		out = words + ": " + out
	}
	if code := get("check_code"); code != "" {
		out += " " + code
	}
	if why := get("last_chk"); why != "" {
		out += " (" + why + ")"
	}
	return strings.TrimSpace(out)
}
