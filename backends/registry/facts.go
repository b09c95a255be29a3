package registry

import (
	"slices"
	"strings"
	"time"

	"ringside/backends/base/match"
)

// State is how a tag at the target compares with the source.
type State string

// Tag states. A tag that could not be read is Unknown, never Gone.
const (
	Equal   State = "equal"   // both digests are the same
	Gone    State = "missing" // only the source has it
	Moved   State = "moved"   // both have it, with different digests
	Extra   State = "extra"   // only the target has it
	Unknown State = "unknown" // one side could not be read
)

// Facts is the result of comparing a sync's registries, as reported by the source
// "registry/NAME". It is shared between readers and must not be modified.
type Facts struct {
	Sync, Environment string // from the fleet configuration
	From, To          Side

	Repositories []*Repository // sorted by name
	Counts       Counts
	Unmatched    []string  // the entries of the configuration that find nothing at the source
	LastMatch    time.Time // when the target last had every tag; zero if never observed
	Swept        time.Time // time of the last full sweep; zero during the first one
	Next         time.Time // time of the next full sweep
	Requests     int       // requests to both sides in the last full sweep

	// Current holds the containers whose tag has another digest, but the same image for their platform.
	// It maps their IDs to that digest.
	Current map[string]string

	picks func(repository, tag string) bool // reports whether a tag belongs to the sync
}

// NewFacts returns the Facts for a sync's repositories. picks reports whether a tag belongs
// to the sync.
func NewFacts(sync string, from, to Side, repositories []*Repository, picks func(repository, tag string) bool) *Facts {
	return &Facts{Sync: sync, From: from, To: to, Repositories: repositories, Counts: count(repositories), picks: picks}
}

// IsUpToDate reports whether the target is known to have all that the sync asks for.
func (f *Facts) IsUpToDate() bool {
	return f.Counts.Behind() == 0 && f.Counts.Unknown == 0 && f.Unmatched == nil
}

// Side is the source or target registry of a sync.
type Side struct {
	Registry, Address, Site string
	Insecure                string // why the connection is unverified; "" if verified
}

// Counts holds the number of tags in each state.
type Counts struct{ Equal, Missing, Moved, Extra, Unknown int }

// Behind returns the number of tags that need copying.
func (c Counts) Behind() int { return c.Missing + c.Moved }

// Tags returns the total number of tags.
func (c Counts) Tags() int { return c.Equal + c.Missing + c.Moved + c.Extra + c.Unknown }

func (c *Counts) add(s State) {
	switch s {
	case Equal:
		c.Equal++
	case Gone:
		c.Missing++
	case Moved:
		c.Moved++
	case Extra:
		c.Extra++
	default:
		c.Unknown++
	}
}

// Repository is one repository of a sync.
type Repository struct {
	Name    string    // name at the source
	Target  string    // name at the target
	Tags    []Tag     // sorted by version precedence, then by name
	Checked time.Time // when it was last compared; zero if never

	IsEmptyAtSource bool // the source lacks it, or lists no image in it
}

// Tag is one tag on both sides.
type Tag struct {
	Name           string // a digest, for an untagged referrer
	Subject        string // for a signature or other referrer, the digest of its image
	State          State
	Source, Target string    // digests; "" if absent or unknown
	Since          time.Time // when State was first seen
	Older          bool      // State was seen in the first sweep, so it may have begun before Since
	Why            string    // the error message, if State is Unknown
}

// Repository returns the repository with the given source name.
func (f *Facts) Repository(name string) (*Repository, bool) {
	i, found := slices.BinarySearchFunc(f.Repositories, name, func(r *Repository, name string) int { return strings.Compare(r.Name, name) })
	if !found {
		return nil, false
	}
	return f.Repositories[i], true
}

// Find returns a tag, given its source repository.
func (f *Facts) Find(repository, tag string) (Tag, bool) {
	r, ok := f.Repository(repository)
	if !ok {
		return Tag{}, false
	}
	i, found := slices.BinarySearchFunc(r.Tags, tag, func(t Tag, name string) int { return match.Tags(t.Name, name) })
	if !found {
		return Tag{}, false
	}
	return r.Tags[i], true
}

// count counts the tags in each state.
func count(repositories []*Repository) (c Counts) {
	for _, r := range repositories {
		for i := range r.Tags {
			c.add(r.Tags[i].State)
		}
	}
	return c
}
