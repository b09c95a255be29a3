package logs

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/logline"
)

// suppressedID marks journald's message that it has dropped others.
const suppressedID = "MESSAGE_ID=a596d6fe7bfa4994828e72309e95d61e"

// journalStart is how far back a journal reaches.
type journalStart struct {
	isDenied     bool
	at           time.Time // zero if the host has no journal
	isFirstEver  bool      // no entry was deleted
	isPersistent bool
}

// parseJournalStart reads the answer of journal_start:
//
//	persistent
//	__CURSOR=s=5d1c…;i=1;b=…
//	__REALTIME_TIMESTAMP=1799362800123456
func parseJournalStart(lines []string) (start journalStart) {
	for _, line := range lines {
		name, value, _ := strings.Cut(line, "=")
		switch {
		case line == "persistent":
			start.isPersistent = true
		case strings.Contains(line, "insufficient permissions"), strings.Contains(line, "not seeing messages"):
			start.isDenied = true
		case name == "__CURSOR":
			start.isFirstEver = strings.Contains(value, ";i=1;")
		case name == "__REALTIME_TIMESTAMP":
			microseconds, _ := strconv.ParseInt(value, 10, 64)
			start.at = time.UnixMicro(microseconds)
			return start
		}
	}
	return start
}

// searchJournal reports whether the journal has all of the range.
func (s *hostSearch) searchJournal(start journalStart, files listing) (isComplete bool) {
	name := s.Name() + " journal"
	switch {
	case start.isDenied:
		s.found.NoteGap(name, `the SSH user may not read it; add the user to the group systemd-journal, or set "sudo: true" in the host's ssh settings`)
		return false
	case start.at.IsZero():
		if !s.Whole && !s.hasFilesOfAllUnits(files) {
			s.found.NoteGap(name, "the host has none")
		}
		return false
	}

	if s.Units == nil || s.Whole {
		s.searchEntries(newJournalLog(s.Shell, ""))
	} else {
		for _, unit := range s.Units {
			s.searchUnit(unit)
		}
	}
	s.mentionSuppressed(name)

	switch {
	case !start.at.After(s.since), start.isFirstEver && start.isPersistent:
		return true
	case start.isFirstEver:
		s.found.NoteGap(name, "it is kept only in memory, and has no line from before %s", DescribeTime(start.at.Add(-s.ahead)))
	default:
		s.found.NoteGap(name, "it was rotated, and has no line from before %s", DescribeTime(start.at.Add(-s.ahead)))
	}
	return false
}

func (s *hostSearch) hasFilesOfAllUnits(files listing) bool {
	lacksFiles := func(unit string) bool { return !slices.ContainsFunc(s.UnitFiles[unit], files.hasMatch) }
	return s.Units != nil && !slices.ContainsFunc(s.Units, lacksFiles)
}

func (s *hostSearch) searchUnit(unit string) {
	log := newJournalLog(s.Shell, unit)
	var last, state []string
	s.ask(collecting(&last, "journal", "--unit="+unit, "--lines=1"), collecting(&state, "unit_state", unit))
	if exists := last != nil || slices.Contains(state, "LoadState=loaded"); !exists && s.err == nil {
		s.found.NoteGap(log.Name, "the host has no such unit, and its journal no line of one; check the name")
		return
	}
	s.searchEntries(log, "--unit="+unit)
}

func (s *hostSearch) journalRange() []string {
	since, until := s.since.Add(-s.filter.contextSlack()), s.until.Add(s.filter.contextSlack())
	return []string{fmt.Sprint("--since=@", max(0, since.Unix())), fmt.Sprint("--until=@", until.Unix()+1)}
}

func (s *hostSearch) searchEntries(log *Log, options ...string) {
	search := func(function string, isMatch func(string) bool, options ...string) {
		entries := scan{hostSearch: s, log: log, clock: logline.Clock{Zone: time.UTC, Written: s.until, OnlyLeading: true}, isMatch: isMatch}
		entries.call = func(each func(string, int), before, after int) *call {
			c := newCall(each, function, before, after, maxFileBytes)
			c.words = slices.Concat(c.words, s.journalRange(), options)
			return c
		}
		entries.run(log.Name)
	}
	search("scan_journal", s.filter.Matches, options...)

	// An entry also has a level beside its text. That of a service's output is always "info".
	if priority := map[logline.Level]string{logline.Warning: "warning", logline.Error: "err"}[s.filter.Level]; priority != "" {
		isFurtherMatch := func(text string) bool { return s.filter.hasText(text) && !s.filter.hasLevel(text) }
		search("read_journal", isFurtherMatch, append(options, "--priority="+priority)...)
	}
	if s.err == nil {
		s.found.NoteSearched(log)
	}
}

// mentionSuppressed reads "1799362800.123456 web1 systemd-journald[212]: Suppressed 5120 messages from shop.service".
func (s *hostSearch) mentionSuppressed(name string) {
	var lines []string
	c := collecting(&lines, "journal", suppressedID, "--lines=100")
	c.words = append(c.words, s.journalRange()...)
	s.ask(c)

	dropped := map[string]int{}
	for _, line := range lines {
		var count int
		var unit string
		_, message, _ := strings.Cut(line, "Suppressed ")
		if _, err := fmt.Sscanf(message, "%d messages from %s", &count, &unit); err == nil {
			dropped[unit] += count
		}
	}
	for unit, count := range dropped {
		isWanted := func(u string) bool { return strings.HasSuffix(unit, u) || strings.HasSuffix(unit, u+".service") }
		if s.Whole || s.Units == nil || slices.ContainsFunc(s.Units, isWanted) {
			s.found.NoteGap(name, "its rate limit has dropped %d lines of %s", count, unit)
		}
	}
}
