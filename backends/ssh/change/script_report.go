package change

import (
	"cmp"
	"context"
	"path"
	"slices"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
)

var (
	scriptWords = lazyregexp.New(`[^\s'"<>;|&()]+`)
	// pathWords is like scriptWords, but keeps a path together whose spaces are quoted or escaped.
	pathWords   = lazyregexp.New(`'/(?:[^' ]| [^'/>|&-])*'|"/(?:[^" ]| [^"/>|&-])*"|(?:\\ |[^\s'"<>;|&()])+`)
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
	words, rest := pathWords.FindAllString(line, -1), line
	for i, written := range words {
		_, rest, _ = strings.Cut(rest, written)
		word := strings.ReplaceAll(strings.Trim(written, `'"`), `\ `, " ")
		e := Effect{Kind: File, Name: strings.TrimRight(word, ".,:")}
		if line != word {
			e.Diff = []string{line}
		}

		isListed := slices.ContainsFunc(units, func(u fleet.Unit) bool { return e.On(u, File) })
		hasMore := i+1 < len(words)
		isProgram := systemProgram.MatchString(word) && (hasMore || strings.Contains(word, " "))
		isCalled := isProgram || hasMore && scriptVerbs[words[i+1]] != ""
		if isListed || (path.IsAbs(word) && !notOnDisk.MatchString(e.Name) && !isCalled && !rebootLine.MatchString(line)) {
			e.Lost = !isListed && strings.ContainsAny(word, "*?[{$") // which files that will be is unknown
			if word == written && !isListed {
				e.Readings = longerReadings(word, rest)
			}
			files = append(files, e)
		}
	}
	return files
}

// longerReadings returns the paths that a word may be the start of, shortest first. Nothing in the line
// "write /srv/My Site/app.conf now" says where the path ends, so all of them are backed up.
func longerReadings(word, rest string) (paths []string) {
	rest, _, _ = strings.Cut(rest, " /")
	for part := range strings.SplitAfterSeq(rest, " ") {
		word += part
		name := strings.TrimRight(word, ` .,:;'"`)
		if strings.Trim(part, ` .,:;'"`) != "" && name == clip(name) {
			paths = append(paths, name)
		}
	}
	return paths
}

// chooseReadings names each of a script's files by the longest reading that exists on the host.
func (r Run) chooseReadings(ctx context.Context, effects []Effect) ([]Effect, error) {
	var readings []string
	for _, e := range effects {
		readings = append(readings, e.Readings...)
	}
	if readings == nil {
		return effects, nil
	}
	existing, err := r.answers(ctx, "savable", "for f in "+shellquote.Join(readings...)+`; do if [ -e "$f" ] || [ -h "$f" ]; then printf 'ringside:%s\n' "$f"; fi; done`+"\n")

	effects = slices.Clone(effects)
	for i, e := range effects {
		for k, reading := range e.Readings {
			if len(reading) > len(effects[i].Name) && slices.Contains(existing, reading) {
				effects[i].Name = reading
				effects[i].Readings = slices.Delete(slices.Clone(e.Readings), k, k+1)
			}
		}
	}
	return effects, err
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
