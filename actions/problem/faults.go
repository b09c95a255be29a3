package problem

import (
	"slices"

	"ringside/backends/fleet"
)

// Component is what is unwell, whatever the symptom: a host, a unit, a disk, a container, a site.
// Alerts and acknowledgements follow it from one problem to the next.
type Component struct{ Kind, Host, Name string }

// Fault is how unwell a component is.
type Fault struct {
	Component
	Partial  string // the problem's ID, if the component still works in part: a site with one dead address
	Critical bool
}

// Includes reports whether someone who knows of f learns nothing worse from other.
func (f Fault) Includes(other Fault) bool {
	asWide := f.Partial == "" || f.Partial == other.Partial
	asSevere := f.Critical || !other.Critical
	return f.Component == other.Component && asWide && asSevere
}

// The symptoms of one illness. Any other problem is a component of its own, so that an acknowledged
// "certificate expires" hides no outage.
var (
	hostSymptoms        = []Symptom{HostSilent, HostHung, HostGone, JumpFails}
	engineSymptoms      = []Symptom{EngineSilent, EngineStale}
	containerSymptoms   = []Symptom{ContainerDead, CrashLoop, ContainerUnhealthy, ContainerOOM, ContainerRestarting, ContainerRestarted, ContainerExited}
	serviceSymptoms     = []Symptom{ServiceDown, ServiceUnserved, ServiceWithoutPower}
	siteSymptoms        = listProbeSymptoms("intermittent", "down", "broken", "status", "unexpected", "turned-away", "no-address", "slow", "unread")
	partialSiteSymptoms = listProbeSymptoms("dead-address", "no-ipv6", "h1-fails", "h2-fails", "other-answer", "expired", "wrong-name", "untrusted")
)

// listProbeSymptoms takes the kinds of an endpoint's findings.
func listProbeSymptoms(kinds ...string) (symptoms []Symptom) {
	for _, kind := range kinds {
		symptoms = append(symptoms, Endpoints.Symptom(kind))
	}
	return symptoms
}

// FaultOf interprets an entry of an Extent. It needs nothing else, so it also serves for stored ones.
func FaultOf(entry string, critical bool) Fault {
	id := ID(entry)
	fault := Fault{Component: id.Component(), Critical: critical}

	_, mount := id.Mount()
	if mount == MountNearlyFull || id.Has(partialSiteSymptoms...) {
		fault.Partial = entry
	}
	return fault
}

// Component returns what the problem of one target is about.
func (id ID) Component() Component {
	parsed := id.Parse()
	if unit, _ := id.Unit(); unit != "" {
		return Component{Kind: fleet.KindUnit, Host: parsed.Subject, Name: unit}
	}
	if path, _ := id.Mount(); path != "" {
		return Component{Kind: KindMount, Host: parsed.Subject, Name: path}
	}

	isAmong := func(symptoms []Symptom) bool { return slices.Contains(symptoms, parsed.Symptom) }
	switch {
	case parsed.Symptom == FleetUnseen: // like a silent host, it may explain a failing site
		return Component{Kind: fleet.KindHost, Host: "unseen"}
	case isAmong(hostSymptoms):
		return Component{Kind: fleet.KindHost, Host: parsed.Subject}
	case isAmong(engineSymptoms):
		return Component{Kind: fleet.KindEngine, Name: parsed.Subject}
	case isAmong(containerSymptoms):
		return Component{Kind: fleet.KindContainer, Name: parsed.Subject}
	case isAmong(serviceSymptoms):
		return Component{Kind: fleet.KindService, Name: parsed.Subject}
	case isAmong(siteSymptoms), isAmong(partialSiteSymptoms):
		return Component{Kind: fleet.KindEndpoint, Name: parsed.Subject}
	case parsed.System == Plugins:
		return Component{Kind: string(Plugins), Name: parsed.Subject}
	}
	return Component{Name: string(id)}
}

// KindMount is the kind of a component that is a host's file system.
const KindMount = "disk"

// Component returns what a problem is about. For a group, that is its first member.
func (p Problem) Component() Component {
	if len(p.Members) > 0 {
		return p.Members[0].Component()
	}
	return p.ID.Component()
}

// IsUnanswered reports whether the problem is that an engine or a storage node gives no answer.
func (p Problem) IsUnanswered() bool {
	isSilentNode := p.Subject.Kind == fleet.KindNode && p.ID.Has(NodeSilent)
	return isSilentNode || p.ID.Has(EngineSilent)
}

// IsSilence reports whether the problem is that a host, an engine or a storage node gives no answer.
func (p Problem) IsSilence() bool { return p.IsUnanswered() || p.ID.Has(HostSilent) }

// IsServiceFailure reports whether a service is down, or a part that it needs.
func (p Problem) IsServiceFailure() bool {
	isLeftClosed := p.ID.Has(ReleaseUnfinished) && p.Severity == Critical
	return isLeftClosed || p.ID.Has(serviceSymptoms...) || p.ID.Has(PartDown)
}
