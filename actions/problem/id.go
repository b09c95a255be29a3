package problem

import (
	"slices"
	"strings"
)

// ID identifies a problem for its whole life, and is never made of its wording. It consists of a system,
// a symptom and a subject, as in "docker/unhealthy/3f2a".
//
// Alerts, acknowledgements and the timeline store IDs, so their spelling never changes. Systems differ in
// it, and only this file knows how: make an ID with Symptom.Of, and read it with Parse or Has.
type ID string

// System is the family of rules that finds a problem.
type System string

// Symptom is a kind of problem within its system, such as "docker/unhealthy".
type Symptom string

// ParsedID has the parts of an ID.
type ParsedID struct {
	System  System
	Symptom Symptom
	Subject string // a name or a path; for a group, ask one of its members
	Detail  string // tells the same symptom of one subject apart: a disk, an address, a unit's state
}

// Symptom returns the system's symptom of that name. Those that other rules look for are constants.
func (s System) Symptom(name string) Symptom { return Symptom(string(s) + "/" + name) }

// Of returns the ID of the problem in which a subject shows the symptom.
func (s Symptom) Of(subject string, details ...string) ID {
	system, name, _ := strings.Cut(string(s), "/")

	switch {
	case name == "":
		return joinID(append([]string{system, subject}, details...)...)
	case System(system) == SSH && s != JumpFails:
		return joinID(string(s.OfHosts("", "", strings.Join(details, "/"))), subject)
	case slices.Contains(subjectFirst, System(system)) && s != ComputeNodeDown:
		return joinID(append([]string{system, subject, name}, details...)...)
	}
	return joinID(append([]string{system, name, subject}, details...)...)
}

// OfHosts returns the ID of a finding over SSH that hosts share. Site and rack are "" unless the rack is to blame.
func (s Symptom) OfHosts(site, rack, detail string) ID {
	system, name, _ := strings.Cut(string(s), "/")
	return joinID(system, site, rack, name, detail)
}

// Alone returns the ID of a problem that has no subject, since there is only one of its kind.
func (s Symptom) Alone() ID { return ID(s) }

// subjectFirst lists the systems whose IDs have the subject before the symptom.
var subjectFirst = []System{Swift, Endpoints, Changes, Instances}

func joinID(parts ...string) ID { return ID(strings.Join(parts, "/")) }

// Has reports whether the problem shows any of the symptoms.
func (id ID) Has(symptoms ...Symptom) bool { return slices.Contains(symptoms, id.Parse().Symptom) }

// Parse takes an ID apart. It accepts any text, since stored IDs may come from other releases.
func (id ID) Parse() ParsedID {
	name, rest, _ := strings.Cut(string(id), "/")
	system := System(name)
	second, tail, _ := strings.Cut(rest, "/")
	symptomFirst := ParsedID{System: system, Symptom: system.Symptom(second), Subject: tail}

	switch symptomFirst.Symptom {
	case JumpFails, FleetUnseen, ComputeNodeDown:
		return symptomFirst
	}

	switch {
	case system == SSH:
		return parseHostFinding(rest)
	case system == Endpoints:
		return parseProbeFinding(rest)
	case system == Builds, system == Installs:
		return ParsedID{System: system, Symptom: Symptom(system), Subject: rest}
	case slices.Contains(subjectFirst, system):
		symptom, detail, _ := strings.Cut(tail, "/")
		return ParsedID{System: system, Symptom: system.Symptom(symptom), Subject: second, Detail: detail}
	}
	return symptomFirst
}

// parseHostFinding reads SITE/RACK/SYMPTOM/DETAIL/HOST.
func parseHostFinding(text string) ParsedID {
	_, afterSite, _ := strings.Cut(text, "/")
	_, afterRack, _ := strings.Cut(afterSite, "/")
	finding, host := cutLast(afterRack)
	symptom, detail, _ := strings.Cut(finding, "/")
	return ParsedID{System: SSH, Symptom: SSH.Symptom(symptom), Subject: host, Detail: detail}
}

// parseProbeFinding reads NAME/SYMPTOM, which an address may follow. The name may have slashes too.
func parseProbeFinding(text string) ParsedID {
	var address string
	if before, last := cutLast(text); strings.Contains(last, ":") {
		text = before
		address = last
	}

	name, symptom := cutLast(text)
	return ParsedID{System: Endpoints, Symptom: Endpoints.Symptom(symptom), Subject: name, Detail: address}
}

func cutLast(path string) (before, last string) {
	i := strings.LastIndexByte(path, '/')
	return path[:max(i, 0)], path[i+1:]
}

// Unit returns the daemon that one host's problem is about, and its state. Both are "" for any other problem.
func (id ID) Unit() (name string, state UnitState) {
	parsed := id.Parse()
	name, rest, hasState := strings.Cut(parsed.Detail, "/")
	if parsed.Symptom != HostUnit || !hasState {
		return "", ""
	}
	return name, UnitState(rest)
}

// Mount is like Unit, for a file system.
func (id ID) Mount() (path string, state MountState) {
	parsed := id.Parse()
	first, rest, hasPath := strings.Cut(parsed.Detail, "/")
	if parsed.Symptom != HostDisk || !hasPath {
		return "", ""
	}
	return "/" + rest, MountState(first)
}

// FailedDisk returns the Swift cluster and the name of a disk that has failed. Both are "" for any other problem.
func (id ID) FailedDisk() (cluster, disk string) {
	parsed := id.Parse()
	if parsed.Symptom != SwiftDiskFailed {
		return "", ""
	}
	disk, _, _ = strings.Cut(parsed.Detail, "/") // its node follows
	return parsed.Subject, disk
}

// variantMark sets off the suffix that tells two groups with the same ID apart.
const variantMark = "@"

func (id ID) withVariant(name string) ID { return id + variantMark + ID(name) }

func (id ID) isVariantOf(other ID) bool {
	return strings.HasPrefix(string(id), string(other)+variantMark)
}
