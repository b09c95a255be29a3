package logs

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/logline"
)

// file is one of a host's log files. Its times are by the host's clock.
type file struct {
	path     string
	size     int64
	modified time.Time

	clock logline.Clock
	first time.Time // of its first line; zero if it has no times, or was not probed
}

// rotation matches what logrotate adds to a name: ".1", "-20270107", ".2.gz".
var rotation = lazyregexp.New(`(\.\d+|-\d{8,10}(-\d+)?|-\d{4}-\d\d-\d\d)?(\.(gz|xz|bz2|zst))?$`)

var unpackers = map[string]string{".gz": "gzip", ".xz": "xz", ".bz2": "bzip2", ".zst": "zstd"}

// family returns the path that a file had before it was rotated.
func (f *file) family() string { return f.path[:len(f.path)-len(rotation.FindString(f.path))] }

// unpacker returns the program that reads a compressed file, or "".
func (f *file) unpacker() string { return unpackers[path.Ext(f.path)] }

// listing is the answer of "list".
type listing struct {
	files  []*file
	denied []string // files, and folders with a slash at their end
}

func (l listing) hasMatch(pattern string) bool {
	return slices.ContainsFunc(l.files, func(f *file) bool { return matchesPath(pattern, f.path) || matchesPath(pattern, f.family()) })
}

// parseListing reads "5120 1799362800 2049:131 /var/log/syslog". A file with two names counts once.
func parseListing(lines []string) (l listing) {
	isListed := map[string]bool{}
	for _, line := range lines {
		if name, isDenied := strings.CutPrefix(line, "denied "); isDenied {
			l.denied = append(l.denied, name)
			continue
		}

		var size, modified int64
		fields := strings.SplitN(line, " ", 4)
		if _, err := fmt.Sscan(line, &size, &modified); err == nil && len(fields) == 4 && !isListed[fields[2]] {
			isListed[fields[2]] = true
			l.files = append(l.files, &file{path: fields[3], size: size, modified: time.Unix(modified+1, 0)})
		}
	}
	return l
}

func (s *hostSearch) nameFile(path string) string {
	return s.Name() + " " + strings.TrimPrefix(path, "/var/log/")
}

const deniedAdvice = `the SSH user may not read it; add the user to its group, usually adm, or set "sudo: true" in the host's ssh settings`

func (s *hostSearch) searchFiles(l listing) {
	families := map[string][]*file{}
	for _, f := range l.files {
		families[f.family()] = append(families[f.family()], f)
	}
	recent := s.probeRecent(l)

	for _, name := range slices.Sorted(maps.Keys(families)) {
		family := families[name]
		isUnread := func(f *file) bool { return slices.Contains(l.denied, f.path) }
		if !slices.ContainsFunc(family, func(f *file) bool { return !isUnread(f) }) {
			continue
		}
		if moved := s.findMovedName(name, family); moved != "" && families[moved] == nil {
			var lines []string
			s.ask(newListing(&lines, []string{quoteGlob(moved)}))
			old := parseListing(lines)
			family = append(family, old.files...)
			recent = append(recent, s.probeRecent(old)...)
		}
		slices.SortStableFunc(family, byAge)
		s.searchFamily(name, family, recent)
	}
}

// probeRecent returns the files that may have lines of the range, with their first times. It names those that are denied.
func (s *hostSearch) probeRecent(l listing) (recent []*file) {
	for _, f := range l.files {
		if f.size > 0 && !f.modified.Before(s.since) && !slices.Contains(l.denied, f.path) {
			recent = append(recent, f)
		}
	}
	for _, name := range l.denied {
		at := slices.IndexFunc(l.files, func(f *file) bool { return f.path == name })
		if at < 0 {
			s.found.NoteGap(s.nameFile(name), deniedAdvice)
		} else if f := l.files[at]; f.size > 0 && !f.modified.Before(s.since) {
			s.found.NoteGap(s.nameFile(f.family()), deniedAdvice)
		}
	}
	s.probeStarts(recent)
	return recent
}

// findMovedName returns the name that a log has in logrotate's olddir, or "" if it has none, or needs none for the range.
func (s *hostSearch) findMovedName(name string, family []*file) string {
	// A rotation beside the log may be from before olddir was set, so only the present file counts.
	at := slices.IndexFunc(family, func(f *file) bool { return f.path == name })
	if at < 0 {
		return ""
	}
	present := family[at]
	beginsBefore := !present.first.IsZero() && !present.first.After(s.since)
	if beginsBefore || present.modified.Before(s.since) {
		return ""
	}

	dir := s.findRotationRule(name).oldDir
	if dir == "" {
		return ""
	}
	if !path.IsAbs(dir) {
		dir = path.Join(path.Dir(name), dir)
	}
	return path.Join(dir, path.Base(name))
}

// byAge puts the oldest first. Within one second, that is "log.2" before "log.1" before "log".
func byAge(a, b *file) int {
	if order := a.modified.Compare(b.modified); order != 0 {
		return order
	}
	return strings.Compare(b.path, a.path)
}

func (s *hostSearch) searchFamily(name string, family, recent []*file) {
	log := &Log{Name: s.nameFile(name), Kind: KindFile, Of: s.Shell.Spec().Target(), Path: name}
	log.Source = Host{Shell: s.Shell, Files: []string{quoteGlob(name)}}

	for _, f := range family {
		if slices.Contains(recent, f) && !f.first.After(s.until.Add(orderSlack)) {
			s.searchFile(log, f)
		}
	}
	if s.err != nil {
		return
	}
	s.found.NoteSearched(log)

	// Unless a file was rotated, it has all that was ever written.
	oldest := family[0]
	if oldest.path == name || !oldest.first.After(s.since) {
		return
	}
	rotations := len(slices.DeleteFunc(slices.Clone(family), func(f *file) bool { return f.path == name }))
	if rotations < s.findRotationRule(name).kept {
		s.found.RemarkOn(log.Name, "these logs begin within the range, and seem whole unless an older rotation was deleted:")
	} else {
		s.found.NoteGap(log.Name, "it was rotated, and has no line from before %s", DescribeTime(oldest.first.Add(-s.ahead)))
	}
}

// rotationRule is what logrotate does with a log.
type rotationRule struct {
	kept   int    // rotations
	oldDir string // where it moves them; it may be relative to the log's folder
}

// findRotationRule asks logrotate. Of a file that it does not know, more than one rotation is usually kept.
func (s *hostSearch) findRotationRule(path string) rotationRule {
	if s.rotationRules == nil {
		var lines []string
		s.ask(collecting(&lines, "rotation_rules"))
		s.rotationRules = parseRotationRules(lines)
	}
	if rule, isKnown := s.rotationRules[path]; isKnown {
		return rule
	}
	return rotationRule{kept: 2}
}

// parseRotationRules returns logrotate's rules, by path:
//
//	rotating pattern: /var/log/nginx/*.log  after 1 days (14 rotations)
//	olddir is old, empty log files are rotated, old logs are removed
//	considering log /var/log/nginx/access.log
func parseRotationRules(lines []string) map[string]rotationRule {
	rules := map[string]rotationRule{}
	var rule rotationRule
	for _, line := range lines {
		if path, isFile := strings.CutPrefix(line, "considering log "); isFile {
			rules[path] = rule
		} else if rest, isOldDir := strings.CutPrefix(line, "olddir is "); isOldDir {
			rule.oldDir, _, _ = strings.Cut(rest, ", ")
		} else if m := rotationCount.FindStringSubmatch(line); m != nil {
			count, _ := strconv.Atoi(m[1]) // 0 for "no old logs"
			rule = rotationRule{kept: count}
		}
	}
	return rules
}

// rotationCount is not anchored at the start, since a pattern may have several lines.
var rotationCount = lazyregexp.New(`\((?:(\d+) rotations|no old logs will be kept)\)$`)

func (s *hostSearch) isCounting(f *file) bool {
	isExpected := slices.ContainsFunc(s.Expected, func(pattern string) bool { return matchesPath(pattern, f.family()) })
	return slices.Contains(s.Counting, f.family()) && !isExpected
}

func quoteGlob(path string) string {
	return strings.NewReplacer("*", "[*]", "?", "[?]", "[", "[[]").Replace(path)
}

func (s *hostSearch) searchFile(log *Log, f *file) {
	lines := scan{hostSearch: s, log: log, clock: f.clock, first: f.first, isMatch: s.filter.Matches}
	from, to := int64(0), f.size
	switch {
	case f.first.IsZero() && s.isCounting(f):
		return
	case f.first.IsZero():
		lines.fixed = slices.MinFunc([]time.Time{f.modified, s.until}, time.Time.Compare)
		s.found.Remarkf("%s has no times that Ringside knows, so all of it was searched, and its lines are listed at its last change, or at the range's end", s.nameFile(f.path))
	case f.unpacker() == "":
		from, to = s.findRange(f)
	}

	const block = 64 << 10
	blocks := (to - from + block - 1) / block
	if to == f.size {
		blocks = 0
	}
	lines.call = func(each func(string, int), before, after int) *call {
		if f.unpacker() != "" {
			return newCall(each, "scan_packed", f.path, f.unpacker(), before, after, maxFileBytes)
		}
		return newCall(each, "scan", f.path, from, blocks, before, after, maxFileBytes)
	}
	lines.run(s.nameFile(f.path))
}
