package record

import (
	"cmp"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Backup says where a backup is, and how far it can be trusted. Only Began is always known.
type Backup struct {
	Began        time.Time    `json:"began"`
	Machine      string       `json:"machine,omitempty"`
	Dir          string       `json:"dir,omitempty"`
	Saved        []string     `json:"saved,omitempty"`    // the data that it has whole, each as ENGINE/NAME
	Excepted     []string     `json:"excepted,omitempty"` // likewise, the data of which the configuration excepts a database
	Incomplete   bool         `json:"incomplete,omitempty"`
	Verification Verification `json:"verification,omitempty"`

	BeforeMigration bool `json:"before_migration,omitempty"`
}

// Verification is the result of restoring a backup on trial. It is "" if nobody has asked for that.
type Verification string

// Verifications are stored, so they never change.
const (
	Verifying  Verification = "begun"
	Verified   Verification = "passed"
	Unloadable Verification = "failed"
	NoRoom     Verification = "no-room" // which says nothing against the backup
)

// IsDoubtful reports whether a verification has begun, and has not passed.
func (b Backup) IsDoubtful() bool {
	return !slices.Contains([]Verification{"", Verified, NoRoom}, b.Verification)
}

// LastGoodBackup returns the latest that is complete and not doubtful.
func (h History) LastGoodBackup() Backup {
	for _, b := range []Backup{h.Backup, h.EarlierBackup} {
		if b.Began.Equal(h.BackedUp) {
			return b
		}
	}
	return Backup{Began: h.BackedUp}
}

// LastRegularBackup returns when the latest good backup began that no deploy has made. A deploy's backup
// may be gone with its CI runner.
func (h History) LastRegularBackup() time.Time {
	if good := h.LastGoodBackup(); !good.BeforeMigration {
		return later(good.Began, h.RegularBackup)
	}
	return h.RegularBackup
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}

// Copy is the latest backup that is off-site.
type Copy struct {
	Began time.Time `json:"began"`
	To    string    `json:"to"` // a hash of nameRepository
}

// nameRepository is the same on all machines, on which a directory's path may differ.
func nameRepository(o *fleet.Offsite) string {
	if isDirectory := !strings.Contains(o.Repository, ":"); isDirectory {
		return filepath.Base(o.Repository)
	}
	return o.Repository
}

// CopiedTo returns when the latest backup began that is in a repository, or zero.
func (h History) CopiedTo(o *fleet.Offsite) time.Time {
	if h.Copy.To != actions.Hash(nameRepository(o)) {
		return time.Time{}
	}
	return h.Copy.Began
}

// SetCopied records that the backup which began at a time is in a repository.
func (h *History) SetCopied(began time.Time, o *fleet.Offsite) {
	h.Copy = Copy{Began: later(h.CopiedTo(o), began), To: actions.Hash(nameRepository(o))}
}

// IsAhead reports whether a backup's date is so far ahead of the server's time that it does not count.
func IsAhead(began, serverTime time.Time) bool { return began.Sub(serverTime) > time.Hour }

// DropBackupsAhead forgets the backups that a fast clock has dated. They would hide all later ones.
func (h *History) DropBackupsAhead(serverTime time.Time) {
	for _, began := range []time.Time{h.EarlierBackup.Began, h.RegularBackup, h.Copy.Began, h.BackedUp, h.Backup.Began} {
		if IsAhead(began, serverTime) {
			h.addMisdated(began)
		}
	}
	h.dropBackups(h.IsMisdated)
}

// IsMisdated reports whether a backup's date was once ahead of the server's time.
func (h History) IsMisdated(began time.Time) bool {
	return slices.ContainsFunc(h.Misdated, began.Equal)
}

func (h *History) addMisdated(dates ...time.Time) {
	const maxMisdated = 20
	for _, began := range dates {
		if !h.IsMisdated(began) {
			h.Misdated = append(slices.Clip(h.Misdated), began)
		}
	}
	h.Misdated = h.Misdated[max(0, len(h.Misdated)-maxMisdated):]
}

func (h *History) dropBackups(isDropped func(began time.Time) bool) {
	if isDropped(h.EarlierBackup.Began) {
		h.EarlierBackup = Backup{}
	}
	if isDropped(h.RegularBackup) {
		h.RegularBackup = time.Time{}
	}
	if isDropped(h.Copy.Began) {
		h.Copy = Copy{}
	}
	if isDropped(h.Backup.Began) {
		h.Backup = h.EarlierBackup
	}

	if isDropped(h.BackedUp) {
		h.BackedUp = h.EarlierBackup.Began
		if !h.Backup.Incomplete && !h.Backup.IsDoubtful() {
			h.BackedUp = h.Backup.Began
		}
	}
}

// SetBackup records a backup, unless there is a later one.
func (h *History) SetBackup(b Backup) {
	isGood := !b.Incomplete && !b.IsDoubtful()
	if b.BeforeMigration {
		h.RegularBackup = h.LastRegularBackup()
	}
	if h.Backup.Began.After(b.Began) {
		if isGood && !b.BeforeMigration {
			h.RegularBackup = later(h.RegularBackup, b.Began)
		}
		return
	}

	if !b.Began.Equal(h.Backup.Began) {
		h.EarlierBackup = h.LastGoodBackup()
		h.EarlierBackup.Saved = nil
	}

	h.Backup = b
	if isGood {
		h.BackedUp = b.Began
		h.Unsaved = nil
	} else if h.BackedUp.Equal(b.Began) { // a second verification has failed
		h.BackedUp = h.EarlierBackup.Began
	}
}

// JobsOnData returns the digest of the image with which each job has last succeeded on the present data.
func (h History) JobsOnData() map[string]string {
	jobs := map[string]string{}
	maps.Copy(jobs, h.Restore.Jobs)
	for _, r := range slices.Backward(h.Releases) {
		for _, p := range r.Parts {
			if p.Done && r.Run > h.Restore.Run {
				jobs[p.Role] = r.Digest
			}
		}
	}
	return jobs
}

// HasUndoneJobs reports whether a restore has brought back data on which only the jobs of older releases have run.
func (h History) HasUndoneJobs(r Release) bool {
	if h.Restore.Run <= r.Run || h.Restore.Unfinished || len(h.Restore.Jobs) == 0 {
		return false
	}
	for _, digest := range h.JobsOnData() {
		if !h.Predates(digest, "", r) {
			return false
		}
	}
	return true
}

// ContractOnData returns the newest release with a contract migration that no restore has undone, or nil.
func (h History) ContractOnData() *Release {
	return h.find(func(r Release) bool { return r.Contract && !h.HasUndoneJobs(r) })
}

// Upgrade is the move of a database to another major version, in another volume or directory.
type Upgrade struct {
	Run     string `json:"run"`
	Engine  string `json:"engine"`
	Part    string `json:"part"`
	Version string `json:"version"`         // such as "PostgreSQL 18"
	Kept    string `json:"kept"`            // has the old version's files
	Named   string `json:"named,omitempty"` // what the Compose file mounted at Path
	Path    string `json:"path"`
	To      string `json:"to"`
	Undone  bool   `json:"undone,omitempty"`
}

// SetUpgrade adds an upgrade, or changes that of the same run.
func (h *History) SetUpgrade(u Upgrade) {
	h.Upgrades = append(slices.DeleteFunc(h.Upgrades, func(known Upgrade) bool { return known.Run == u.Run }), u)
}

// LastUpgrade returns the one that is in effect for a part, or nil.
func (h History) LastUpgrade(engine, part string) *Upgrade {
	for _, u := range slices.Backward(h.Upgrades) {
		if u.Engine == engine && u.Part == part && !u.Undone {
			return &u
		}
	}
	return nil
}

// SourceNow returns the volume or directory that upgrades have put in the place of another one.
func (h History) SourceNow(engine, source string) string {
	for _, u := range h.Upgrades {
		switch {
		case u.Engine != engine, source == "":
		case u.Undone && source == u.To:
			source = u.Kept
		case !u.Undone && (source == u.Kept || source == u.Named):
			source = u.To
		}
	}
	return source
}

// mergeData adds what another copy of the history knows of the service's data.
func (h *History) mergeData(other History) {
	if h.Misdated != nil {
		other.dropBackups(h.IsMisdated)
	}
	if other.BackedUp.After(h.BackedUp) {
		h.BackedUp = other.BackedUp
		h.Unsaved = other.Unsaved
	}
	if other.Backup.Began.After(h.Backup.Began) {
		h.Backup = other.Backup
	}
	if other.EarlierBackup.Began.After(h.EarlierBackup.Began) {
		h.EarlierBackup = other.EarlierBackup
	}
	h.RegularBackup = later(h.RegularBackup, other.RegularBackup)
	if other.Copy.Began.After(h.Copy.Began) {
		h.Copy = other.Copy
	}
	h.Paused = slices.Concat(h.Paused, other.Paused)

	for _, u := range other.Upgrades {
		if !slices.ContainsFunc(h.Upgrades, func(known Upgrade) bool { return known.Run == u.Run }) {
			h.Upgrades = append(h.Upgrades, u)
		}
	}
	slices.SortStableFunc(h.Upgrades, func(a, b Upgrade) int { return cmp.Compare(a.Run, b.Run) })
}
