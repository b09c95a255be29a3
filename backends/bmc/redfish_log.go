package bmc

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/sanitize"
	"ringside/backends/bmc/bmcstate"
)

// hardwareLogs lists the names of hardware event logs, best first: Dell, Lenovo, Cisco and
// AMI; Fujitsu; HPE; Supermicro; OpenBMC; Lenovo.
var hardwareLogs = []string{"sel", "systemeventlog", "iml", "log1", "eventlog", "standardlog", "platformlog", "event", "log"}

// otherLogs matches the names of non-hardware logs.
var otherLogs = lazyregexp.New(`audit|security|dump|journal|postcode|hostlog|crash|^(lclog|iel|sl)$`)

type logEntry struct {
	ID        string `json:"Id"`
	Created   string `json:"Created"`
	Severity  string `json:"Severity"`
	Message   string `json:"Message"`
	MessageID string `json:"MessageId"` // "Registry.1.3.Key"
	Name      string `json:"Name"`      // the only text in some events
	Sensor    string `json:"SensorType"`

	// An iLO folds a repeated event into its first entry. iLO 4 has the count in Number.
	Number int
	OEM    struct {
		HPE, HP struct {
			Count   int
			Updated string
		}
	}

	raw string
}

// UnmarshalJSON keeps the whole entry, including a vendor's own fields.
func (e *logEntry) UnmarshalJSON(text []byte) error {
	var compact bytes.Buffer
	if err := json.Compact(&compact, text); err != nil {
		return err
	}

	type fields logEntry
	e.raw = sanitize.Line(compact.String())
	return decode(text, (*fields)(e))
}

// parseTime returns zero for the time of a clock that was never set.
func parseTime(text string) time.Time {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04:05-0700", "2006-01-02T15:04:05", time.DateTime} {
		if t, err := time.Parse(layout, text); err == nil && t.Year() >= 2000 {
			return t
		}
	}
	return time.Time{}
}

func (e logEntry) event() Event {
	key := e.MessageID[strings.LastIndexByte(e.MessageID, '.')+1:]
	out := Event{
		ID:       sanitize.Line(e.ID),
		At:       parseTime(e.Created),
		Protocol: "redfish",
		Sensor:   sanitize.Line(e.Sensor),
		Text:     sanitize.Line(cmp.Or(e.Message, key, e.Name)),
		Raw:      e.raw,
		Severity: healthOf(e.Severity),
	}

	last := parseTime(cmp.Or(e.OEM.HPE.Updated, e.OEM.HP.Updated))
	isRepeated := max(e.OEM.HPE.Count, e.OEM.HP.Count, e.Number) > 1
	if isRepeated && !out.At.IsZero() && last.After(out.At) {
		out.First = out.At
		out.At = last
	}
	return out
}

func (d *redfish) events(ctx context.Context, most int) (out []Event, err error) {
	err = d.log(ctx, func(log *logService) (err error) {
		out, err = d.newest(ctx, log.Entries.ID, most)
		return err
	})
	return out, err
}

var errNoLog = &reason{Trouble: bmcstate.Unsupported, Why: "this BMC has no event log"}

// logService is a Redfish LogService resource.
type logService struct {
	Entries            link `json:"Entries"`
	Overflow           bool
	OverWritePolicy    string
	MaxNumberOfRecords int
	Actions            struct {
		Clear struct {
			Target string   `json:"target"`
			Types  []string `json:"ClearType@Redfish.AllowableValues"` // AMI requires one
		} `json:"#LogService.ClearLog"`
	} `json:"Actions"`
}

// log calls do with the best readable hardware log of the system, its managers or its
// chassis.
func (d *redfish) log(ctx context.Context, do func(*logService) error) error {
	s, err := d.system(ctx)
	if err != nil {
		return err
	}
	root, err := d.rootOf(ctx)
	if err != nil {
		return err
	}
	var broken error = errNoLog
	services := []link{s.LogServices}
	for _, place := range []struct {
		links []link
		all   link
	}{{s.Links.ManagedBy, root.Managers}, {s.Links.Chassis, root.Chassis}} {
		owners, err := d.members(ctx, place.links, place.all)
		if err != nil {
			return err
		}
		for _, p := range owners {
			var o struct {
				LogServices link `json:"LogServices"`
			}
			if _, err := d.part(ctx, p, &o); err != nil {
				return err
			}
			services = append(services, o.LogServices)
		}
		logs, err := d.logs(ctx, services)
		if err != nil {
			return err
		}
		for _, l := range logs {
			var log logService
			if _, err := d.part(ctx, l, &log); err != nil {
				return err
			}
			if log.Entries.ID == "" {
				continue
			}
			if err := do(&log); err == nil || !spoilt(err) {
				return err
			} else {
				broken = err
			}
		}
		services = nil
	}
	return broken
}

// logs lists the candidate hardware logs, best first.
func (d *redfish) logs(ctx context.Context, services []link) ([]string, error) {
	rank := func(log string) int {
		name := strings.ToLower(path.Base(strings.TrimSuffix(log, "/")))
		if i := slices.Index(hardwareLogs, name); i >= 0 {
			return i
		}
		if otherLogs.MatchString(name) {
			return -1
		}
		return len(hardwareLogs)
	}
	var out []string
	for _, s := range services {
		found, err := d.members(ctx, nil, s)
		if err != nil {
			return nil, err
		}
		out = append(out, found...)
	}
	out = slices.DeleteFunc(out, func(p string) bool { return rank(p) < 0 })
	slices.SortStableFunc(out, func(a, b string) int { return rank(a) - rank(b) })
	return out, nil
}

var errLostEntry = &reason{Trouble: bmcstate.Other, Why: "the BMC lists an event that cannot be read"}

// logPage is a part of a log's entries.
type logPage struct {
	collection
	Count     int    `json:"Members@odata.count"` // of the whole log
	OlderLink string `json:"@odata.nextLink"`     // older iDRACs
	Total     int    // iLO 4, as is the next
	Links     struct{ NextPage struct{ Page int } }
}

// findNext returns the path of the next page, or "". log is the path of the first.
func (p logPage) findNext(log string) string {
	if number := p.Links.NextPage.Page; number > 0 && p.Next == "" {
		return fmt.Sprint(log, "?page=", number)
	}
	return cmp.Or(p.Next, p.OlderLink)
}

// entries pages through a log and returns the inline entries, plus links to the rest. It
// stops early if the log is ordered newest first.
func (d *redfish) entries(ctx context.Context, log string, most int) (out []Event, links []string, err error) {
	counted := 0
	seen := map[string]bool{}
	for next := log; next != ""; {
		if seen[next] || len(seen) == maxPages {
			return nil, nil, errEndless
		}
		seen[next] = true
		var c logPage
		if _, err := d.get(ctx, next, &c); err != nil {
			return nil, nil, err
		}
		counted = max(counted, c.Count, c.Total)
		for _, m := range c.Members {
			var e logEntry
			var l link
			if decode(m, &e) == nil && e.ID+e.Message != "" {
				out = append(out, e.event())
			} else if decode(m, &l) == nil && l.ID != "" {
				links = append(links, l.ID)
			} else if most == everyEvent {
				return nil, nil, errLostEntry
			}
		}
		hasNewest := len(out) >= most && isNewestFirst(out)
		if len(c.Members) == 0 || hasNewest {
			break
		}
		next = c.findNext(log)
	}

	if read := len(out) + len(links); most == everyEvent && read < counted {
		return nil, nil, errIncompleteLog(read, counted)
	}
	return out, links, nil
}

// beginsWithNewest reads the entries at both ends, unless their paths end with their numbers.
func (d *redfish) beginsWithNewest(ctx context.Context, links []string) (bool, error) {
	var listed []Event
	for _, l := range links {
		listed = append(listed, Event{ID: path.Base(l)})
	}
	if isNumbered(listed[0]) {
		return isNewestFirst(listed), nil
	}

	var first, last logEntry
	if _, err := d.part(ctx, links[0], &first); err != nil {
		return false, err
	}
	_, err := d.part(ctx, links[len(links)-1], &last)
	return isLoggedAfter(first.event(), last.event()), err
}

// newest reads the newest entries of a log.
func (d *redfish) newest(ctx context.Context, path string, most int) ([]Event, error) {
	out, links, err := d.entries(ctx, path, most)
	if err != nil {
		return nil, err
	}
	if n := len(links); n > most { // keep whichever end is newer
		beginsWithNewest, err := d.beginsWithNewest(ctx, links)
		if err != nil {
			return nil, err
		}
		if beginsWithNewest {
			links = links[:most]
		} else {
			links = links[n-most:]
		}
	}
	for _, l := range links {
		var e logEntry
		if found, err := d.part(ctx, l, &e); err != nil {
			return nil, err
		} else if found {
			out = append(out, e.event())
		} else if most == everyEvent {
			return nil, errLostEntry
		}
	}
	sortNewestFirst(out)
	return out[:min(len(out), most)], nil
}
