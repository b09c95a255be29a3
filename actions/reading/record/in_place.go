package record

import (
	"slices"
	"time"

	"ringside/backends/fleet"
)

// Layout is what a release in place consists of. Its Compose file is on the server, since it holds secrets.
type Layout struct {
	Directory string               `json:"directory"`         // the project's, on the server
	Port      int                  `json:"port,omitempty"`    // the web part's only one, if the configuration names none
	Members   []Member             `json:"members"`           // each comes after its dependencies
	Data      []string             `json:"data,omitempty"`    // its relative directories that are not shipped
	Emptied   []string             `json:"emptied,omitempty"` // the volumes that it fills from its images
	Routes    []fleet.FurtherRoute `json:"routes,omitempty"`
	Untracked []string             `json:"untracked,omitempty"` // the first of its shipped files that are not in Git
	Unset     []string             `json:"unset,omitempty"`     // only for bringUpToDate

	Previous string `json:"previous,omitempty"` // the release that it has replaced
	Saved    string `json:"saved,omitempty"`    // the copy of the data as that one left it
}

// Member is one service of a release's Compose file.
type Member struct {
	Name  string `json:"name"`
	Named string `json:"named,omitempty"` // its image as the file has it
	Image string `json:"image,omitempty"` // a name for it that never moves
	Sum   string `json:"sum,omitempty"`   // of its definition and its shipped files

	Sources string `json:"sources,omitempty"` // a checksum of what its build has read; "" if unknown

	Database bool `json:"database,omitempty"` // it keeps running unless it changes
	Job      bool `json:"job,omitempty"`      // it ends by itself
	Public   bool `json:"public,omitempty"`   // users reach it past the web part's closed port
	Late     bool `json:"late,omitempty"`     // it starts after the gate
	Frozen   bool `json:"-"`                  // its container stays as an upgrade has left it

	Volumes map[string]string `json:"volumes,omitempty"` // the unnamed ones that a colour has left it, by path
	Mounts  map[string]string `json:"mounts,omitempty"`  // where its data is, by path
	Login   string            `json:"login,omitempty"`   // 16 bits of a hash of a database's secret variables
}

// Member returns the one with a name, or a zero one.
func (l *Layout) Member(name string) Member {
	if l != nil {
		if i := slices.IndexFunc(l.Members, func(m Member) bool { return m.Name == name }); i >= 0 {
			return l.Members[i]
		}
	}
	return Member{}
}

// Phase is how far a Change has got. Phases are stored, so they never change.
type Phase int

// Phases, in order. Each is recorded once its work is done.
const (
	Begun Phase = iota + 1
	Closed
	Saved
	Shipped
	Started
	Opened
	Finished
	Returning // to the release before
	Returned
)

// Change is the latest replacement of one release by another, in place. Any machine can end it.
type Change struct {
	Serial  int          `json:"serial"`  // counts every write
	Attempt int          `json:"attempt"` // the Serial before the site was closed
	Run     string       `json:"run"`
	From    string       `json:"from,omitempty"` // releases
	To      string       `json:"to"`
	Colour  fleet.Colour `json:"colour"`         // that of To
	Back    bool         `json:"back,omitempty"` // a rollback; see IsRollingBack
	Phase   Phase        `json:"phase"`
	Since   time.Time    `json:"since"`         // when the site was closed
	Job     string       `json:"job,omitempty"` // the last run of Compose on the server

	FrontPageAt string `json:"front_page_at,omitempty"` // a proxy through which "/" worked before, and must work in the watch

	// Fault is how the release fails to which users have gone back. Such a Change stays unfinished.
	Fault      string `json:"fault,omitempty"`
	HasOldData bool   `json:"has_old_data,omitempty"` // it fails although its data was restored
	LastGood   string `json:"last_good,omitempty"`    // the copy from before the first such failure; later changes inherit it

	Saved     string   `json:"saved,omitempty"`     // the copy of the data as From left it
	Unsaved   []string `json:"unsaved,omitempty"`   // what that lacks
	Private   bool     `json:"private,omitempty"`   // no user can have written since; cleared before one could
	Withheld  string   `json:"withheld,omitempty"`  // why the copy is not put back unasked, although it is Private
	Opener    string   `json:"opener,omitempty"`    // the Job for which Private was cleared, if nothing else lets users in
	Restoring string   `json:"restoring,omitempty"` // a copy that is partly put back

	Migrated   []string `json:"migrated,omitempty"`   // the jobs whose work has stayed in the data, although the release went back
	Halted     []string `json:"halted,omitempty"`     // those of them that were still running then
	WasCut     bool     `json:"was_cut,omitempty"`    // it went back because its run was stopped, and not for a failure
	Unmigrated string   `json:"unmigrated,omitempty"` // where the data is from before such jobs of the change before
}

// IsUnfinished reports whether the service may be between two releases.
func (c Change) IsUnfinished() bool { return c.Run != "" && c.Phase != Finished && c.Phase != Returned }

// IsRollingBack reports whether the Change leads to an earlier release.
func (c Change) IsRollingBack() bool { return c.Back && c.From != c.To }

// MayRestore reports whether the saved data may be put back unasked.
func (c Change) MayRestore() bool {
	isWhole := c.Saved != "" && c.Unsaved == nil
	return isWhole && c.Private && c.Withheld == ""
}

// HalfRestoredBy returns the run that has begun to put data back and has not finished, under either strategy, or "".
func (h History) HalfRestoredBy() string {
	switch {
	case h.Restore.Unfinished:
		return h.Restore.Run
	case h.Change.Restoring != "":
		return h.Change.Run
	}
	return ""
}

func (h History) textsInPlace() []string {
	texts := append([]string{h.Change.Run, h.Change.From, h.Change.To, h.Change.Saved, string(h.Change.Colour)}, h.Change.Unsaved...)
	texts = append(append(texts, h.Change.Unmigrated, h.Change.Withheld, h.Change.Fault, h.Change.LastGood), h.Change.Migrated...)
	for _, r := range h.Releases {
		if l := r.Layout; l != nil {
			texts = append(texts, l.Directory, l.Saved, l.Previous)
			for _, m := range l.Members {
				texts = append(texts, m.Name, m.Named, m.Image)
			}
		}
	}
	return texts
}
