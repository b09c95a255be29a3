package logs

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/logline"
	"ringside/backends/ssh/survey"
	"ringside/backends/webserver"
)

// Files that need no set-up. Rotations are found by their names.
var (
	// UsualFiles are those of web servers and of Swift.
	UsualFiles = []string{
		"/var/log/nginx/*log", "/var/log/apache2/*log", "/var/log/httpd/*log", "/var/log/caddy/*log",
		"/var/log/traefik/*log", "/var/log/haproxy.log", "/var/log/swift/*.log", "/var/log/swift/*.error",
	}
	syslogFiles = []string{"/var/log/syslog", "/var/log/auth.log", "/var/log/messages", "/var/log/secure"}
)

// Host is the source of a host's journal and files.
type Host struct {
	Shell Shell

	// Whole adds the journal, or syslog's files if that falls short, and the files that web servers name.
	Whole bool
	Units []string // those whose journals to search, unless it is Whole
	Files []string // patterns of the shell

	// UnitFiles are the patterns among Files that belong to each of Units. They do for a host without a journal.
	UnitFiles map[string][]string

	// Expected are the patterns among Files that the user has asked for. One without a file is said.
	Expected []string

	// Counting are the files in which nginx counts for Ringside. Without times, they only repeat the access log,
	// so they are left out unless they are Expected.
	Counting []string

	onlyJournal bool
}

// Name implements Source.
func (h Host) Name() string { return h.Shell.Spec().Name }

// hostSearch is one search of a host.
type hostSearch struct {
	Host
	*session
	filter *Filter
	found  *Results

	ahead        time.Duration
	since, until time.Time // by the host's clock
	offset       time.Duration
	zone         *time.Location

	inJournal map[echo]int          // see isInJournal
	masks     []func(string) string // of its Units

	rotationRules map[string]rotationRule // by path; nil until logrotate is asked
}

// Search implements Source.
func (h Host) Search(ctx context.Context, f *Filter, found *Results) error {
	s := &hostSearch{Host: h, session: openSession(ctx, h.Shell, f), filter: f, found: found, inJournal: map[echo]int{}}
	defer s.stop()

	var start, listing, webServer []string
	asked := time.Now()
	list := newListing(&listing, h.Files)
	first := []*call{newCall(func(line string, _ int) { s.setClock(line, asked) }, "clock"), newCall(nil, "prepare"), list}
	if h.Whole {
		first = append(first, collecting(&webServer, "has_web_server"))
	}
	hasJournal := h.Whole || h.onlyJournal || h.Units != nil
	if hasJournal {
		first = append(first, collecting(&start, "journal_start"))
	}

	if s.ask(first...); s.err != nil {
		return s.err
	}
	if s.since.IsZero() {
		return errors.New("its date command does not print the time")
	}
	if list.failure != "" {
		found.NoteGap(h.Name(), "%s", list.failure)
	}

	for _, unit := range h.Units {
		mask, err := survey.UnitMask(ctx, h.Shell.Output, h.Shell.Spec().SSH.Sudo, unit)
		if err != nil {
			return err
		}
		s.masks = append(s.masks, mask)
	}

	var further []string
	if hasJournal && !s.searchJournal(parseJournalStart(start), parseListing(listing)) && h.Whole {
		further = slices.Clone(syslogFiles)
	}
	if webServer != nil {
		further = append(further, s.findWebLogs(ctx)...)
	}
	if further != nil {
		s.ask(newListing(&listing, further))
	}

	files := parseListing(listing)
	if s.err == nil {
		s.mentionUnmatched(files)
		s.searchFiles(files)
	}
	return s.err
}

func newListing(lines *[]string, patterns []string) *call {
	c := collecting(lines, "list")
	c.words = append(c.words, patterns...)
	return c
}

// setClock reads "1799362800 +0100".
func (s *hostSearch) setClock(line string, asked time.Time) {
	var unix int64
	var offset string
	if _, err := fmt.Sscan(line, &unix, &offset); err != nil {
		return
	}
	s.ahead = s.found.compareClock(s.Name(), time.Unix(unix, int64(time.Second/2)), asked)
	s.since = s.filter.Since.Add(s.ahead)
	s.until = s.filter.Until.Add(s.ahead)
	s.offset = logline.ParseOffset(offset)
}

// setZone takes the lines of /etc/localtime. Without that file, the host's present offset has to do.
func (s *hostSearch) setZone(lines []string) {
	zone, err := time.LoadLocationFromTZData("", []byte(strings.Join(lines, "\n")+"\n"))
	if err != nil {
		zone = time.FixedZone("", int(s.offset.Seconds()))
	}
	s.zone = zone
}

// findWebLogs returns the logs that the running web servers write to, outside their usual folders.
func (s *hostSearch) findWebLogs(ctx context.Context) (files []string) {
	servers, _ := webserver.ServersOn(ctx, s.Shell) // a server that is hidden still has its usual folder searched
	for _, server := range servers {
		setup, err := server.ReadSetup(ctx)
		if err != nil {
			s.found.Remarkf("%s: %s may have further logs: %v", s.Name(), server.Program, err)
		}
		files = append(files, slices.Concat(setup.Logs, setup.ErrorLogs)...)
	}
	return slices.DeleteFunc(files, func(file string) bool {
		return strings.Contains(file, "\n") || slices.ContainsFunc(s.Files, func(pattern string) bool { return matchesPath(pattern, file) })
	})
}

func matchesPath(pattern, file string) bool {
	isMatch, _ := path.Match(strings.ReplaceAll(pattern, "[!", "[^"), file)
	return isMatch
}

func (s *hostSearch) mentionUnmatched(l listing) {
	for _, pattern := range s.Expected {
		if !l.hasMatch(pattern) {
			s.found.RemarkOn(s.Name(), "no file matches "+pattern+" on")
		}
	}
}
