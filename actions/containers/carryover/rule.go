package carryover

import (
	"path"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Labels with the paths that a successor always gets, and never gets.
const (
	labelCarry = "ringside.update.carry"
	labelLeave = "ringside.update.leave"
)

// Labels of a container that Compose has not made itself.
const (
	labelConfigs   = "ringside.configs"           // Compose's configs
	labelConfirmed = "ringside.configs.confirmed" // those that are not Rule.Doubtful
)

// Well-known places. /tmp is not among them: Kafka and others keep their data there.
var (
	ofOneStart = lazyregexp.New(`^/(run|dev|proc|sys|var/(run|lock))(/|$)|\.(pid|sock)$|^/tmp/(\.X\d+-lock|[^/]*\.lock)$`)
	cacheFile  = lazyregexp.New(`/(\.?cache|__pycache__|_cacache|hsperfdata_[^/]*|(node|v8)-compile-cache[^/]*|storage/framework/views|[^/]+/te?mp/[^/]*[-_]cache)(/|$)|^/var/lib/(apt/lists|nginx)(/|$)|\.(pyc|cache)$`)
	logFile    = lazyregexp.New(`^/var/log(/|$)|/logs?/[a-zA-Z][^/]*\.log[^/]*$|/\.\w+_history$`)

	usersFolder  = lazyregexp.New(`(?i)/(data/pages|documents|notes|notebooks|home/[^/]+/work)/([^./][^/]*/)*cache(/|$)`) // a person chose that name
	dataPlace    = lazyregexp.New(`(?i)/([^/]+[._-]|\.)?(uploads?|attachments|media|documents|files|data|userdata|storage)/`)
	uploadsPlace = lazyregexp.New(`(?i)/([^/]+[._-])?(uploads?|attachments|media|documents)/`)
	scratchPlace = lazyregexp.New(`(?i)/(\.?te?mp|([^/]*[._-])?caches?)/`)
	systemPlace  = lazyregexp.New(`^/(usr/(local/)?)?(s?bin|lib(64)?)/`)
	libraryPlace = lazyregexp.New(`/(node_modules|(site|dist)-packages|vendor|\.next/(server|static))/`)

	packageList = lazyregexp.New(`^/(etc/(apk/world$|alternatives/)|var/lib/(dpkg|rpm|dnf|yum|pacman)/)`) // the packages do not come along
	accountList = lazyregexp.New(`^/etc/(passwd|group|g?shadow|sub[ug]id)-?$`)
	systemList  = lazyregexp.New(`^/etc/((ssl(1\.1)?/certs|pki/ca-trust/extracted)/|(ca-certificates\.conf|ssl/cert\.pem|shells|mailcap|mime\.types|localtime|timezone)$)`)
)

const secretsPlace = "/run/secrets/" // of Compose

// isWorthKeeping reports whether a rollback needs a file.
func isWorthKeeping(name string) bool {
	isCache := cacheFile.MatchString(name) && !usersFolder.MatchString(name)
	return strings.HasPrefix(name, secretsPlace) || (!ofOneStart.MatchString(name) && !isCache)
}

// isWorthNaming leaves out logs too.
func isWorthNaming(name string) bool { return isWorthKeeping(name) && !logFile.MatchString(name) }

// mayBeDatabase is false only for the system's files.
func mayBeDatabase(name string) bool {
	return isWorthNaming(name) && !systemPlace.MatchString(name) && !packageList.MatchString(name)
}

// mayBeUsers is false for those of libraries too.
func mayBeUsers(name string) bool { return mayBeDatabase(name) && !libraryPlace.MatchString(name) }

// findDataDirectory returns the outermost directory of a file that is named for users' data, or "". Users
// choose the names below it, and among their uploads nothing is a log or a cache.
func findDataDirectory(name string) string {
	place := dataPlace.FindString(name)
	if place == "" || ofOneStart.MatchString(name) {
		return ""
	}

	above, _, _ := strings.Cut(name, place)
	isUsers := isWorthNaming(name) || uploadsPlace.MatchString(name)
	if !isUsers || !mayBeUsers(above+"/") {
		return ""
	}
	return path.Clean(above + place)
}

// Rule says which of a container's files its successor gets. Runs store it.
type Rule struct {
	// IsRead means that the fields below come from a look at the container. They may be empty all the same.
	IsRead    bool     `json:"data_only,omitempty"`
	Databases []string `json:"databases,omitempty"` // files, and the directories of servers
	Extra     []string `json:"extra,omitempty"`     // the directories around those
	Configs   []string `json:"configs,omitempty"`   // of Compose
	Doubtful  []string `json:"doubtful,omitempty"`  // those configs that somebody may have copied in instead

	FirstStart time.Time `json:"first_start,omitzero"` // of the container; its creation if it has been stopped since
	Unpacked   []string  `json:"unpacked,omitempty"`   // see findUnpackedData

	lists       []pathLists     // the first that matches decides
	lacksParent map[string]bool // by directory of users' data: the new image does not have its parent
	lackedCode  []string        // directories that the new image lacks, and in which the old container has code
}

// pathLists has the paths that a successor always gets, and never gets. The deepest match decides.
type pathLists struct{ carry, leave []string }

// For adds the lists of a container and of its engine.
func (r Rule) For(e *docker.Engine, c *docker.Container) Rule {
	settings := e.Spec().Updates
	r.lists = []pathLists{{splitPaths(c.Labels[labelCarry]), splitPaths(c.Labels[labelLeave])}, {settings.Carry, settings.Leave}}
	return r
}

// LabelConfigs lets the next update of a new container recognise Compose's configs.
func (r Rule) LabelConfigs(spec *docker.Spec) {
	hasSearched := r.IsRead && spec.Config.Labels[docker.LabelComposeImage] != ""
	if r.Configs != nil || hasSearched {
		spec.SetLabel(labelConfigs, strings.Join(r.Configs, ","))
	}
	if confirmed := slices.DeleteFunc(slices.Clone(r.Configs), r.isDoubtful); len(confirmed) > 0 {
		spec.SetLabel(labelConfirmed, strings.Join(confirmed, ","))
	}
}

func splitPaths(label string) (paths []string) {
	for _, word := range strings.FieldsFunc(label, func(r rune) bool { return r == ',' || r == '\n' }) {
		paths = append(paths, strings.TrimSpace(word))
	}
	return slices.DeleteFunc(paths, func(p string) bool { return p == "" })
}

// findListed returns the listed path that decides about a file, or "". A database's journal goes with it.
func (r Rule) findListed(name string) (listed string, isCarried bool) {
	if database := findPlace(r.Databases, name); database != "" && path.Dir(database) == path.Dir(name) {
		if listed, isCarried = r.matchLists(database); listed == database {
			return listed, isCarried
		}
	}
	return r.matchLists(name)
}

func (r Rule) matchLists(name string) (listed string, isCarried bool) {
	for _, l := range r.lists {
		for at := name; ; at = path.Dir(at) {
			matches := func(pattern string) bool {
				ok, _ := path.Match(path.Clean(pattern), at)
				return ok && fleet.IsContainerPath(pattern)
			}
			if isCarried = slices.ContainsFunc(l.carry, matches); isCarried || slices.ContainsFunc(l.leave, matches) {
				return at, isCarried
			}
			if at == path.Dir(at) {
				break
			}
		}
	}
	return "", false
}

// allSettings, if it is listed, has only settings: no caches or lists of packages, and no data.
const allSettings = "/etc"

func (r Rule) carries(name string) bool {
	if listed, isCarried := r.findListed(name); listed != "" {
		return isCarried && (listed != allSettings || mayBeUsers(name))
	}
	return r.isInCarriedPlace(name)
}

func (r Rule) isInCarriedPlace(name string) bool {
	switch {
	case r.isOfCompose(name):
		return true
	case findPlace(r.lackedCode, name) != "":
		return false
	case r.isWithDatabase(name):
		return true
	}

	dir := findDataDirectory(name)
	return dir != "" && !r.lacksParent[dir]
}

func (r Rule) isOfCompose(name string) bool {
	return slices.Contains(r.Configs, name) || strings.HasPrefix(name, secretsPlace)
}

// replacesDefault reports whether a file is surely one of Compose's configs, which replace an image's files.
func (r Rule) replacesDefault(name string) bool {
	return slices.Contains(r.Configs, name) && !r.isDoubtful(name)
}

func (r Rule) isDoubtful(name string) bool { return slices.Contains(r.Doubtful, name) }

func (r Rule) isWithDatabase(name string) bool {
	return isWorthNaming(name) && findPlace(r.Databases, name)+findPlace(r.Extra, name) != ""
}

// isGuessed reports whether a file counts as data only by its name, its format or its place.
func (r Rule) isGuessed(name string) bool {
	listed, _ := r.findListed(name)
	return listed == "" && !r.isOfCompose(name) && (r.isWithDatabase(name) || findDataDirectory(name) != "")
}

// isData reports whether a file is part of a database or of users' data, and so must never be lost.
func (r Rule) isData(name string) bool {
	listed, isCarried := r.findListed(name)
	isOfDatabase := isWorthNaming(name) && findPlace(r.Databases, name) != ""
	isUsers := findDataDirectory(name) != "" && !scratchPlace.MatchString(name)
	return (isCarried && listed != allSettings) || isOfDatabase || isUsers
}

// findPlace returns the directory that has a file, or the database that the file or its journal is, or "".
func findPlace(places []string, name string) string {
	for _, place := range places {
		rest, isWithin := strings.CutPrefix(name, place)
		if isWithin && (strings.HasPrefix(rest, "/") || slices.Contains([]string{"", "-wal", "-shm", "-journal", ".wal"}, rest)) {
			return place
		}
	}
	return ""
}
