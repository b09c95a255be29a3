// Package record describes what a service's releases consist of, and how they fared. Each engine keeps
// its own History in the label of an empty volume. Containers carry a copy of what concerns them, in
// case volumes are pruned too.
package record

import (
	"cmp"
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// History is what is known about the releases of one service. Its JSON is stored on engines, so
// names never change.
type History struct {
	Releases []Release `json:"releases,omitempty"` // newest first
	Outcomes []Outcome `json:"outcomes,omitempty"` // newest first
	Adoption *Adoption `json:"adoption,omitempty"`
	Takeover Takeover  `json:"takeover,omitzero"`  // the latest
	BackedUp time.Time `json:"backed_up,omitzero"` // when the latest good backup began; see LastGoodBackup
	Unsaved  []string  `json:"unsaved,omitempty"`  // the volumes that it lacks, wholly or in part
	Restore  Restore   `json:"restore,omitzero"`   // the latest
	Left     []string  `json:"left,omitempty"`     // the volumes that a removal has kept

	Backup   Backup    `json:"backup,omitzero"`    // the latest, good or not
	Upgrades []Upgrade `json:"upgrades,omitempty"` // oldest first
	Paused   []string  `json:"paused,omitempty"`   // IDs of the containers that a backup is holding still
	Change   Change    `json:"change,omitzero"`

	EarlierBackup Backup `json:"earlier_backup,omitzero"` // the last good one before Backup

	RegularBackup time.Time `json:"regular_backup,omitzero"` // see LastRegularBackup
	Copy          Copy      `json:"copy,omitzero"`

	// Misdated has the dates that DropBackupsAhead has dropped, since older copies of the record still have them.
	Misdated []time.Time `json:"misdated,omitempty"`

	// Stopping holds the start times, by ID, of the containers that were last asked to stop.
	Stopping map[string]time.Time `json:"stopping,omitempty"`
}

// Takeover tells a run that was suspended, and so has not seen a rollback's lock, that it must stop.
type Takeover struct {
	From string `json:"from"` // run IDs
	By   string `json:"by"`
}

// Restore tells other runs, on any machine, that a run replaces the service's data.
type Restore struct {
	Run        string   `json:"run"`
	Unfinished bool     `json:"unfinished,omitempty"` // the data may be incomplete
	Stopped    []string `json:"stopped,omitempty"`    // IDs of the containers that wait for its end
	Always     []string `json:"always,omitempty"`     // those of them that get the restart policy "always" back
	Volumes    []string `json:"volumes,omitempty"`    // that it fills
	Servers    []string `json:"servers,omitempty"`    // names of the containers that it loads dumps into
	Upgrades   string   `json:"upgrades,omitempty"`   // the part that it takes to another version, if it is such a run

	// Jobs is what JobsOnData was when the restored data was saved.
	Jobs map[string]string `json:"jobs,omitempty"`
}

// Release is one deploy, as far as it concerns one engine.
type Release struct {
	Run      string       `json:"run"`
	Colour   fleet.Colour `json:"colour"`
	Image    string       `json:"image,omitempty"` // as requested
	Version  string       `json:"version,omitempty"`
	Digest   string       `json:"digest,omitempty"`
	By       string       `json:"by,omitempty"`
	At       time.Time    `json:"at,omitzero"`
	Contract bool         `json:"contract,omitempty"` // it includes a contract migration
	Parts    []Part       `json:"parts,omitempty"`
	Origin

	Name    string `json:"name,omitempty"`    // for people, if that is not Version
	Subject string `json:"subject,omitempty"` // of the commit in Name

	Layout *Layout `json:"layout,omitempty"` // only of a release in place

	// Sums outlasts the Parts of a release that was rolled back; see Definitions.
	Sums map[string]string `json:"sums,omitempty"`

	// Kept is set from the end of its jobs until it is retired. Only then can it come back once
	// all its containers are gone.
	Kept bool `json:"kept,omitempty"`

	// The latest run that has set out to give it users, and the latest whose watch it has passed; see WatchOf.
	SwappedBy string `json:"swapped_by,omitempty"`
	WatchedBy string `json:"watched_by,omitempty"`

	HomeWorked bool `json:"home_worked,omitempty"` // "/" gave no server error at the end of a watch

	// The last requests of its users before they were moved away, if more failed than a watch allows.
	LastRequests int64 `json:"last_requests,omitempty"`
	LastFailures int64 `json:"last_failures,omitempty"`

	Without  []string `json:"without,omitempty"`   // engines that it was not deployed to
	LeftOut  []string `json:"left_out,omitempty"`  // roles that run only on those
	TakenOut []Server `json:"taken_out,omitempty"` // their servers
}

// Server is an engine's entry in a proxy.
type Server struct {
	Engine string `json:"engine"`
	Proxy  string `json:"proxy"`
	Name   string `json:"name"`
}

// Part is one container of a release.
type Part struct {
	Name string         `json:"name"`
	Role string         `json:"role,omitempty"` // "" for the web role
	Kind fleet.RoleKind `json:"kind,omitempty"`
	Nth  int            `json:"nth,omitempty"`  // among the role's containers, from 1
	Sum  string         `json:"sum,omitempty"`  // of its definition in the Compose file
	Done bool           `json:"done,omitempty"` // a job that has succeeded

	Files string `json:"files,omitempty"` // a checksum of those that a job has got

	Created  time.Time         `json:"created,omitzero"`   // of an adopted container, which Compose may replace
	Volumes  map[string]string `json:"volumes,omitempty"`  // its unnamed volumes, by path
	Settings json.RawMessage   `json:"settings,omitempty"` // see Seal
}

// Called returns the part's role, for people.
func (p Part) Called() string { return cmp.Or(p.Role, "web") }

// Release returns the release that a run deployed, or nil.
func (h History) Release(run string) *Release {
	return h.find(func(r Release) bool { return r.Run == run })
}

// FirstDeploy returns the time of the oldest release on record, or zero.
func (h History) FirstDeploy() time.Time {
	for _, r := range slices.Backward(h.Releases) {
		if !r.At.IsZero() {
			return r.At
		}
	}
	return time.Time{}
}

// KeptIn returns the newest release of a colour that has not been retired, or nil.
func (h History) KeptIn(c fleet.Colour) *Release {
	return h.find(func(r Release) bool { return r.Colour == c && r.Kept })
}

// Contract returns the newest release with a contract migration, or nil.
func (h History) Contract() *Release {
	return h.find(func(r Release) bool { return r.Contract })
}

func (h History) find(matches func(Release) bool) *Release {
	if i := slices.IndexFunc(h.Releases, matches); i >= 0 {
		return &h.Releases[i]
	}
	return nil
}

// Merge returns all that the histories know. Where they differ, the first is right, unless
// a part was replaced.
func Merge(histories ...History) (all History) {
	for _, h := range histories {
		all.addMisdated(h.Misdated...)
	}

	for _, h := range histories {
		all.Adoption = cmp.Or(all.Adoption, h.Adoption)
		if h.Takeover.By > all.Takeover.By {
			all.Takeover = h.Takeover
		}
		all.mergeData(h)
		if all.Restore.Run == "" {
			all.Restore = h.Restore
		}
		if all.Left == nil {
			all.Left = h.Left
		}
		if h.Change.Serial > all.Change.Serial {
			all.Change = h.Change
		}
		if all.Stopping == nil {
			all.Stopping = maps.Clone(h.Stopping)
		}

		for _, r := range h.Releases {
			if known := all.Release(r.Run); known != nil {
				known.addParts(r.Parts)
				known.SwappedBy = max(known.SwappedBy, r.SwappedBy)
				known.WatchedBy = max(known.WatchedBy, r.WatchedBy)
			} else {
				all.Releases = append(all.Releases, r)
			}
		}
		for _, o := range h.Outcomes {
			if !slices.Contains(all.Outcomes, o) {
				all.Outcomes = append(all.Outcomes, o)
			}
		}
	}

	slices.SortStableFunc(all.Releases, func(a, b Release) int { return cmp.Compare(b.Run, a.Run) })
	slices.SortStableFunc(all.Outcomes, func(a, b Outcome) int { return cmp.Compare(b.At, a.At) })
	return all
}

// Has reports whether the release has a container of that name.
func (r *Release) Has(name string) bool {
	return r != nil && slices.ContainsFunc(r.Parts, func(p Part) bool { return p.Name == name })
}

// Describes is like Has, but false for a container that Compose has put in place of the recorded one.
func (r *Release) Describes(c *docker.Container) bool {
	return r != nil && slices.ContainsFunc(r.Parts, func(p Part) bool {
		replaced := Adopted(c) && c.Created.After(p.Created)
		return p.Name == c.Name && !replaced
	})
}

// Definitions returns the checksum of each role's definition in the Compose file, as far as it is known.
func (r *Release) Definitions() map[string]string {
	sums := map[string]string{}
	maps.Copy(sums, r.Sums)
	for _, p := range r.Parts {
		if p.Sum != "" && p.Nth <= 1 {
			sums[p.Role] = p.Sum
		}
	}
	return sums
}

// Finished reports whether one of the release's jobs has succeeded.
func (r *Release) Finished(job string) bool {
	return r != nil && slices.ContainsFunc(r.Parts, func(p Part) bool { return p.Role == job && p.Done })
}

// Lacking returns the parts, other than jobs, that are not among the containers. A container that was
// renamed still counts for its role.
func (r *Release) Lacking(containers []*docker.Container) (lacking []Part) {
	present, renamed := map[string]bool{}, map[string]int{}
	for _, c := range containers {
		present[c.Name] = true
		if c.Labels[fleet.LabelRun] == r.Run && !r.Has(c.Name) {
			renamed[c.Labels[fleet.LabelRole]]++
		}
	}

	for _, p := range r.Parts {
		switch {
		case p.Kind == fleet.Job, present[p.Name]:
		case renamed[p.Role] > 0:
			renamed[p.Role]--
		default:
			lacking = append(lacking, p)
		}
	}
	return lacking
}

func (r *Release) addParts(parts []Part) {
	for _, p := range parts {
		switch i := slices.IndexFunc(r.Parts, func(known Part) bool { return known.Name == p.Name }); {
		case i < 0:
			r.Parts = append(slices.Clip(r.Parts), p)
		case p.Created.After(r.Parts[i].Created):
			r.Parts = slices.Clone(r.Parts)
			r.Parts[i] = p
		}
	}
}

// recentReleases keep their Sums in any case: the rollback of a run is recorded after its containers are gone.
const recentReleases = 3

// Trimmed returns the newest n releases, their outcomes, and the newest contract migration. Only the
// releases that whole accepts keep their containers.
func (h History) Trimmed(n int, whole func(Release) bool) History {
	out := h
	out.Releases, out.Outcomes = nil, h.Outcomes[:min(2*n, len(h.Outcomes))]

	contract := h.Contract()
	for i, r := range h.Releases {
		if !whole(r) {
			if i >= n && contract != &h.Releases[i] {
				continue
			}
			if r.Sums = r.Definitions(); i >= recentReleases && h.RolledBack(r.Run) == nil {
				r.Sums = nil
			}
			r.Stores, r.Engines, r.Needs = nil, nil, nil
			r.Kept, r.Parts = false, slices.DeleteFunc(slices.Clone(r.Parts), func(p Part) bool { return p.Kind != fleet.Job })
		}
		out.Releases = append(out.Releases, r)
	}
	return out
}

// Predates reports whether an image is older than a release: it was deployed before the image of
// that release was, or has a lower version number.
func (h History) Predates(digest, version string, r Release) bool {
	if digest == r.Digest {
		return false
	}
	earlier := func(o Release) bool {
		return o.Digest == digest && o.Run < r.Run && (digest != "" || o.Version == version)
	}
	return h.find(earlier) != nil || LowerVersion(version, r.Version)
}

// LowerVersion reports whether both tags are version numbers of one form, and a is the lower.
func LowerVersion(a, b string) bool {
	x, y := numbers(a), numbers(b)
	return x != nil && len(x) == len(y) && slices.Compare(x, y) < 0
}

var plainVersion = regexp.MustCompile(`^v?\d{1,14}(\.\d{1,14})*$`)

// numbers returns the parts of a version such as v1.9.2, or nil for any other tag.
func numbers(tag string) (out []int64) {
	if !plainVersion.MatchString(tag) {
		return nil
	}
	for text := range strings.SplitSeq(strings.TrimPrefix(tag, "v"), ".") {
		n, _ := strconv.ParseInt(text, 10, 64)
		out = append(out, n)
	}
	return out
}
