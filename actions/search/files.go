package search

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/logs"
)

// logFiles are files that a search reads, beside those that it knows.
type logFiles struct {
	Files []string `key:"files" need:"yes" doc:"Absolute paths, with wildcards. Their rotations are included."`
	Hosts []string `key:"hosts" doc:"Names, ranges or selectors such as tag:web. Default: all hosts."`
	Where fleet.Position
}

var section = fleet.NewSection[logFiles]("logs", "Log files to search, beside those of web servers and Swift.", `logs:
  - {files: ["/var/log/shop/*.log"]}`)

func checkPattern(pattern string) error {
	if !path.IsAbs(pattern) || strings.ContainsAny(pattern, "\n\x00") {
		return fmt.Errorf("%q is no absolute path, such as /var/log/app/*.log", pattern)
	}
	if strings.HasSuffix(pattern, "/") {
		return fmt.Errorf("%s is a folder; name its files, as in %[1]s*.log", pattern)
	}
	return nil
}

// listConfiguredFiles returns the patterns of each host. An entry that cannot apply is a gap.
func listConfiguredFiles(f *fleet.Fleet, found *logs.Results) map[string][]string {
	byHost := map[string][]string{}
	for _, entry := range section.Of(f) {
		selection, err := f.Select(entry.Hosts...)
		for _, pattern := range entry.Files {
			err = cmp.Or(err, checkPattern(pattern))
		}
		isChosen := func(h fleet.Host) bool { return len(entry.Hosts) == 0 || selection.Has(h) }
		if err == nil && !slices.ContainsFunc(f.Hosts, isChosen) {
			err = errors.New("it selects no host")
		}
		if err != nil {
			found.NoteGap(fmt.Sprint("the entry of logs: at ", entry.Where), "%v", err)
			continue
		}

		for _, h := range f.Hosts {
			if isChosen(h) {
				byHost[h.Name] = append(byHost[h.Name], entry.Files...)
			}
		}
	}
	return byHost
}

// findUnitFiles returns those of the known files that are in a folder of a unit's name, or are called NAME.log.
func findUnitFiles(known []string, unit string) (patterns []string) {
	for _, pattern := range known {
		folder, file := path.Split(pattern)
		if path.Base(folder) == unit {
			patterns = append(patterns, pattern)
		} else if isKnown, _ := path.Match(file, unit+".log"); isKnown {
			patterns = append(patterns, folder+unit+".log")
		}
	}
	return patterns
}

// listCountingLogs returns the files in which nginx counts answers for Ringside.
func listCountingLogs(f *fleet.Fleet) (paths []string) {
	for _, s := range f.Services {
		for _, proxy := range s.Traffic {
			if proxy.Nginx != nil {
				paths = append(paths, proxy.Nginx.Log)
			}
		}
	}
	return paths
}
