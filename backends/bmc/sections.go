package bmc

import (
	"slices"
	"time"
)

// A host's parts are read in sections, so that several short readings of a slow BMC add up.
const (
	sectionDrives   = "drives"
	sectionSupplies = "supplies" // with the fans, and the chassis itself
	sectionBoards   = "boards"
	sectionSensors  = "sensors"
	sectionIPMI     = "ipmi"
)

var (
	redfishSections = []string{sectionDrives, sectionSupplies, sectionBoards, sectionSensors}
	allSections     = append(slices.Clone(redfishSections), sectionIPMI)
)

const (
	healthLasts = 15 * time.Minute // how long a healthy reading counts towards "ok"
	slowReading = 2 * time.Second  // a command does not repeat a recent reading that took longer
	plainFor    = 24 * time.Hour   // how long $expand is left alone after it has failed
)

// progress is how far the readings of one section have come.
type progress struct {
	At     time.Time     `json:"at,omitzero"` // when its last finished pass began
	Took   time.Duration `json:"took,omitempty"`
	Flawed bool          `json:"flawed,omitempty"` // some resources failed in that pass

	Unfinished pass      `json:"unfinished,omitzero"`
	PlainUntil time.Time `json:"plain_until,omitzero"`
}

// pass is one way through a section, which may take several readings.
type pass struct {
	Began time.Time     `json:"began"`
	Took  time.Duration `json:"took"`
	Done  []string      `json:"done"` // paths
}

func (p progress) isWholeWithin(age time.Duration, now time.Time) bool {
	return !p.Flawed && isWithin(p.At, age, now)
}

// isWithin distrusts a time far ahead, which a clock that was set back leaves in a file.
func isWithin(at time.Time, age time.Duration, now time.Time) bool { return now.Sub(at).Abs() < age }

// piece is one reading's work on a section.
type piece struct {
	pass
	section string
	skipped bool // the record answers for it
	plain   bool // without $expand

	finished, flawed bool
	expandFailed     bool
}

func (p progress) advance(by piece, now time.Time) progress {
	if by.expandFailed {
		p.PlainUntil = now.Add(plainFor)
	}
	if by.finished {
		return progress{At: by.Began, Took: by.Took, Flawed: by.flawed, PlainUntil: p.PlainUntil}
	}

	if by.Done != nil {
		p.Unfinished = by.pass
	}
	p.Flawed = p.Flawed || by.flawed
	return p
}

// Depth says how much a reading of parts may leave to the record.
type Depth int

// Depths.
const (
	Brief     Depth = iota // continues an unfinished reading, and skips what is slow, recent and seldom fails
	Continued              // only continues
	Whole
)

// planPieces returns Redfish's sections in the order in which to read them: drives, supplies and known
// faults, and then what has waited longest.
func (r *record) planPieces(depth Depth, now time.Time) []piece {
	urgent := map[string]bool{sectionDrives: true, sectionSupplies: true}
	faulty := map[string]bool{}
	for _, p := range r.Parts {
		if isFaulty(p) {
			urgent[p.slot.Section] = true
			faulty[p.slot.Place] = true
		}
	}

	var first, rest []piece
	for _, section := range redfishSections {
		was := r.Sections[section]
		next := piece{section: section, pass: pass{Began: now}, plain: now.Before(was.PlainUntil)}
		passLasts := healthLasts
		if urgent[section] {
			passLasts = partsEvery
		}
		if depth != Whole && isWithin(was.Unfinished.Began, passLasts, now) {
			next.pass = was.Unfinished
			next.Done = slices.DeleteFunc(slices.Clone(next.Done), func(path string) bool { return faulty[path] })
		}

		canWait := !urgent[section] && was.Took > slowReading && was.isWholeWithin(partsEvery, now)
		next.skipped = depth == Brief && canWait

		crowdsOutOthers := was.Took > partsLimit/3 && isWithin(was.At, partsEvery, now)
		if urgent[section] && !crowdsOutOthers {
			first = append(first, next)
		} else {
			rest = append(rest, next)
		}
	}

	slices.SortStableFunc(rest, func(a, b piece) int { return r.Sections[a.section].At.Compare(r.Sections[b.section].At) })
	return append(first, rest...)
}
