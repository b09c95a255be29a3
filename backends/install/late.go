package install

import "time"

// lateLogs follows a profile's logs for the hosts that no run follows any more.
type lateLogs struct {
	*Evidence
	read time.Time
}

// late returns an updated record if a stuck host has reported since its run gave up on it,
// or nil. Such a host has a system, and must not be erased by a retry. The caller holds b.mu.
func (b *Book) late(r Record) *Record {
	p, err := b.Profile(r.Profile)
	if err != nil || p.Report == "" || !r.Stuck() || r.Began.IsZero() || r.Stage > Installed {
		return nil
	}
	l := b.logs[p.Name]
	// New lines are stamped when they are read, which is wrong after a long pause.
	if l == nil || time.Since(l.read) > time.Minute {
		machines, err := p.ReadMachines()
		if err != nil { // reported by any plan that needs the list
			return nil
		}
		l = &lateLogs{Evidence: NewEvidence(p, machines, b.hosts)}
		b.logs[p.Name] = l
	}
	l.read = time.Now()
	events, _ := l.Of(r.Host, r.Began) // likewise
	return p.Reported(r, events)
}

// Reported returns the record of a host whose events show a finished install, or nil.
func (p *Profile) Reported(r Record, events []Event) *Record {
	if loops := p.Advance(&r, events); loops || r.Stage != SSH {
		return nil
	}
	r.Missing, r.Cause = "its marker has not been checked", "it reported after the time limit: retry continues without erasing it"
	return &r
}
