package remains

import (
	"bytes"
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
)

// A time does not prove that a start wrote a file: users upload and fill in set-up forms within minutes,
// and applications save their state as they start. So the kind of file counts too.

const (
	configuringTakes = 20 * time.Second
	stampSize        = 128 // bytes; enough for a date, a version or a checksum
)

var (
	markerName  = lazyregexp.New(`(?i)(^|[._-])(first_?(run|boot|start)?|init|initiali[sz]ed|set[_-]?up|installed|configured|migrated|bootstrapped|provisioned|seeded|started|done|completed?|ready|marker|flag|stamp|lock|version)([._-]|$)`)
	systemFile  = lazyregexp.New(`^/etc/(timezone|localtime|mailname|machine-id|environment|\.pwd\.lock|(passwd|group|g?shadow|sub[ug]id)-?)$`)
	programFile = lazyregexp.New(`\.(jar|war|class|so|dll|py|[cm]?js|css|map)$|/(node_modules|site-packages|vendor|webapps|s?bin)/`)

	settingsProgram = lazyregexp.New(`(?i)(settings|conf(ig)?|secrets?|keys?)[^/]*(/[^/]*)?\.(py|[cm]?js)$`)
	libraryFile     = lazyregexp.New(`/(node_modules|(site|dist)-packages|vendor|webapps|static|assets)/`)

	document  = lazyregexp.New(`(?i)\.(jpe?g|heic|pdf|docx?|xlsx?|od[ts]|csv|eml|mp[34])$`)
	dataPlace = lazyregexp.New(`(?i)/(uploads?|attachments|media|data|\.?storage|state)/|/(state|data|db|store|users)\.\w+$`)
)

// mayBeMarker reports whether a file could tell a start that its set-up is done.
func (s *survey) mayBeMarker(name string) bool {
	info, base := s.info[name], path.Base(name)
	switch {
	case systemFile.MatchString(name), document.MatchString(name), info.Size > headSize:
		return false
	case markerName.MatchString(base):
		return true
	case !info.Mode.IsRegular():
		return false
	}

	hasExtension := path.Ext(base) != "" && path.Ext(base) != base
	return info.Size == 0 || (info.Size <= stampSize && !hasExtension)
}

// mayBeData reports whether somebody could miss a file.
func (s *survey) mayBeData(name string) bool {
	isScratch := disposable.MatchString(name) && !document.MatchString(name) && !dataPlace.MatchString(name)
	isInstalled := programFile.MatchString(name) && !strings.HasPrefix(name, "/home/") && !dataPlace.MatchString(name)
	return s.info[name].Mode.IsRegular() && !s.mayBeMarker(name) && !isScratch && !isInstalled
}

// isShortNote reports whether a file that looks like a marker may as well be a user's text.
func (s *survey) isShortNote(name string) bool {
	isAmongData := dataPlace.MatchString(name) && !strings.HasPrefix(path.Base(name), ".")
	isNamedAsMarker := markerName.MatchString(path.Base(name)) && !isAmongData
	return s.mayBeMarker(name) && s.info[name].Size > 0 && !isNamedAsMarker && !disposable.MatchString(name)
}

// isSettingsProgram reports whether a program is a configuration, and so may have a generated key.
func (s *survey) isSettingsProgram(name string) bool {
	return s.info[name].Mode.IsRegular() && settingsProgram.MatchString(name) && !libraryFile.MatchString(name) && !disposable.MatchString(name)
}

// isData reports whether a file is carried although it has the time of a start. What a restart wrote is
// data or is written by every start, so a copy does no harm.
func (s *survey) isData(c *docker.Container, name string) bool {
	at := s.info[name].Mtime
	if !s.mayBeData(name) || at.Nanosecond() == startMark {
		return false
	}

	firstStart := c.Started
	if c.Finished.After(c.Created) && c.Finished.Before(c.Started) {
		firstStart = c.Created // an engine remembers only the latest
	}
	isLate := at.After(firstStart.Add(configuringTakes))
	return isLate || slices.Contains(s.inherited, name) || document.MatchString(name) || dataPlace.MatchString(name)
}

// canCarryAll reports whether a database or a private key can go with all that was set up around it, as in a
// restart. With a marker it cannot: the new release would skip its set-up, or repeat it over them.
func (s *survey) canCarryAll() bool {
	for name := range s.start.Times {
		if s.mayBeMarker(name) && !slices.Contains(s.start.Keys, name) {
			return false
		}
	}

	isPrivateKey := func(name string) bool {
		return bytes.Contains(s.heads[name], []byte("PRIVATE KEY-----")) || generatedSecret.MatchString(string(s.heads[name]))
	}
	return s.databases != nil || slices.ContainsFunc(s.start.Keys, isPrivateKey)
}
