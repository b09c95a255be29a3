package change

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

var (
	scriptWords = lazyregexp.New(`[^\s'"<>;|&()]+`)
	scriptVerbs = map[string]Kind{"start": Start, "restart": Restart, "reload": Restart, "stop": Stop}

	verbThenService = lazyregexp.New(`(?:^|^would |^(?:would )?sudo |\bsystemctl )(start|restart|reload|stop) (\w[\w@.-]*)$`)
	serviceThenVerb = lazyregexp.New(`^(?:sudo )?(?:service |/etc/init\.d/)(\w[\w@.-]*) (start|restart|reload|stop)$`)
	rebootLine      = lazyregexp.New(`^(?:would )?(?:sudo )?(?:/\S+/)?(?:(?:systemctl )?reboot$|shutdown -r\b)`)
	removalWord     = lazyregexp.New(`(?i)(?:^|\s)(?:remove|remv|purge?|uninstall|erase|disable|mask|retire|stop)\s`)

	notOnDisk     = lazyregexp.New(`^/(?:$|/|dev/|sys/|proc/[a-z]|run/|var/run/|var/log/)`)
	systemProgram = lazyregexp.New(`^(?:/usr)?/s?bin/|^/etc/init\.d/`)
)

// parseScript parses the output of a dry run. Each line is at least one effect.
func parseScript(report []byte, units []fleet.Unit) (out []Effect, _ error) {
	for line := range strings.Lines(string(report)) {
		if line = strings.TrimSpace(line); line == "" {
			continue
		}

		// Word order does not count: "restart swiftd to load /etc/swiftd.conf" writes the file first.
		effects := append(filesIn(line, units), servicesIn(line, units)...)
		if effects == nil {
			effects = []Effect{parseOtherLine(line)}
		}
		out = append(out, effects...)
	}
	return out, nil
}

func filesIn(line string, units []fleet.Unit) (files []Effect) {
	words := scriptWords.FindAllString(line, -1)
	for i, word := range words {
		e := Effect{Kind: File, Name: strings.TrimRight(word, ".,:")}
		if line != word {
			e.Diff = []string{line}
		}

		isListed := slices.ContainsFunc(units, func(u fleet.Unit) bool { return e.On(u, File) })
		isCalled := i+1 < len(words) && (systemProgram.MatchString(word) || scriptVerbs[words[i+1]] != "")
		if isListed || (path.IsAbs(word) && !notOnDisk.MatchString(e.Name) && !isCalled && !rebootLine.MatchString(line)) {
			e.Lost = !isListed && strings.ContainsAny(word, "*?[{$") // which files that will be is unknown
			files = append(files, e)
		}
	}
	return files
}

// servicesIn knows a listed unit anywhere beside a verb, and any other in the usual commands.
func servicesIn(line string, units []fleet.Unit) (services []Effect) {
	words := scriptWords.FindAllString(line, -1)
	var verb Kind
	for _, word := range words {
		verb = cmp.Or(verb, scriptVerbs[word])
	}
	for _, word := range words {
		e := Effect{Kind: verb, Name: path.Base(word), Reload: verb == Restart && !slices.Contains(words, "restart")}
		if slices.ContainsFunc(units, func(u fleet.Unit) bool { return e.On(u, Start, Restart, Stop) }) {
			services = append(services, e)
		}
	}

	if m := verbThenService.FindStringSubmatch(serviceThenVerb.ReplaceAllString(line, "$2 $1")); m != nil && services == nil {
		return []Effect{{Kind: scriptVerbs[m[1]], Name: m[2], Reload: m[1] == "reload"}}
	}
	return services
}

func parseOtherLine(line string) Effect {
	e := Effect{Kind: Other, Name: line, Reboot: rebootLine.MatchString(line)}
	if at := removalWord.FindStringSubmatch(line); at != nil && !strings.Contains(line, "start") {
		_, rest, _ := strings.Cut(line, at[0])
		e.Removes = namesIn(rest)
	}
	return e
}

var plainName = lazyregexp.New(`(?:^|[\s'"])(\w[\w@.+-]*)`)

// namesIn returns the words of a text that could name a package.
func namesIn(text string) (names []string) {
	for _, m := range plainName.FindAllStringSubmatch(text, maxDiff) {
		names = append(names, clip(m[1]))
	}
	return names
}
