package swift

import "time"

// FileSystem is the identity of the file system on a disk, as read over SSH. It is stored.
type FileSystem struct {
	ID       string    `json:"ID"`                 // "" if the node does not show one
	Since    time.Time `json:"Since"`              // when it was first read
	Seen     time.Time `json:"Seen"`               // when it was last read
	Replaces bool      `json:"Replaces,omitempty"` // the disk had another ID before
}

func (p *Placement) recordFileSystem(disk, id string, now time.Time) {
	f, isKnown := p.FileSystems[disk]
	switch {
	case id == "" && isKnown:
		return
	case id != f.ID || !isKnown:
		f = FileSystem{ID: id, Since: now.UTC(), Replaces: f.ID != ""}
	}
	f.Seen = now.UTC()
	p.FileSystems = cloneOrMake(p.FileSystems)
	p.FileSystems[disk] = f
}

// isNewSince reports whether the disk is known to have got another file system after a time.
func (f FileSystem) isNewSince(t time.Time) bool { return f.Replaces && f.Since.After(t) }

// isSame reports whether the disk is known to have had one file system at two times.
func (f FileSystem) isSame(earlier, later time.Time) bool {
	return f.ID != "" && f.Since.Before(earlier) && !f.Seen.Before(later)
}

// awaitsIdentity reports whether a disk that has been away for too long is back, and has not been read since.
func (p *Placement) awaitsIdentity(o *Overview) bool {
	for _, d := range o.Devices {
		if !d.IsMounted() || p.FileSystems[d.ID()].ID == "" {
			continue
		}
		reclaimAge, _ := p.findReclaimAgeOf(o, d)
		a, wasAway := p.Absences[d.ID()]
		returnsLate := wasAway && o.Now.Sub(a.Since) >= reclaimAge && p.Unwritable[d.ID()] == ""
		back := p.Returns[d.ID()]
		if returnsLate || (back.IsUnsure && p.Tried.Before(back.LateAt)) {
			return true
		}
	}
	return false
}
