package problem

import (
	"slices"
	"strings"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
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

// The words in IDs that are symptoms of one illness. Any other problem is a component of its own, so
// that an acknowledged "certificate expires" hides no outage.
var (
	siteSymptoms        = []string{"down", "broken", "status", "unexpected", "turned-away", "no-address", "slow", "unread"}
	partialSiteSymptoms = []string{"dead-address", "no-ipv6", "h1-fails", "h2-fails", "other-answer", "expired", "wrong-name", "untrusted"}
	containerSymptoms   = []string{"dead", "loop", "unhealthy", "oom", "restarting", "restarts", "exited"}
	serviceSymptoms     = []string{"up", "unserved", "dark"}
)

const NearlyFullProblem = "ssh///" + survey.KindDisk + "/nearly-full/"

// FaultOf interprets an entry of an Extent. It needs only the ID, so it also serves for stored ones.
func FaultOf(id string, critical bool) Fault {
	f := Fault{Component: Component{Name: id}, Critical: critical}
	system, rest, _ := strings.Cut(id, "/")
	symptom, name, _ := strings.Cut(rest, "/")

	switch system {
	case survey.Name:
		if c, ok := parseHostComponent(id); ok {
			f.Component = c
		}
		if strings.HasPrefix(id, NearlyFullProblem) {
			f.Partial = id
		}
	case "bmc":
		if symptom == "hung" || symptom == "gone" {
			f.Component = Component{Kind: fleet.KindHost, Host: name}
		}
	case "docker":
		if symptom == "unreachable" || symptom == "stale" {
			f.Component = Component{Kind: fleet.KindEngine, Name: name}
		} else if slices.Contains(containerSymptoms, symptom) {
			f.Component = Component{Kind: fleet.KindContainer, Name: name}
		}
	case "service":
		if slices.Contains(serviceSymptoms, symptom) {
			f.Component = Component{Kind: fleet.KindService, Name: name}
		}
	case "plugins":
		f.Component = Component{Kind: system, Name: name}
	case fleet.KindEndpoint:
		if name, symptom = cutLast(rest); strings.Contains(symptom, ":") { // an address follows
			name, symptom = cutLast(name)
		}
		if slices.Contains(partialSiteSymptoms, symptom) {
			f.Partial = id
		}
		if f.Partial != "" || slices.Contains(siteSymptoms, symptom) {
			f.Component = Component{Kind: fleet.KindEndpoint, Name: name}
		}
	}
	return f
}

// parseHostComponent reads an ID of the form ssh///KIND/KEY/HOST.
func parseHostComponent(id string) (c Component, ok bool) {
	finding, host := cutLast(strings.TrimPrefix(id, "ssh///"))
	kind, key, _ := strings.Cut(finding, "/")
	first, rest, hasBoth := strings.Cut(key, "/")

	switch kind {
	case survey.KindSSH:
		return Component{Kind: fleet.KindHost, Host: host}, true
	case survey.KindUnit: // NAME/SYMPTOM
		return Component{fleet.KindUnit, host, first}, hasBoth
	case survey.KindDisk: // SYMPTOM/PATH
		return Component{survey.KindDisk, host, "/" + rest}, hasBoth
	}
	return c, false
}

func cutLast(path string) (before, last string) {
	i := strings.LastIndexByte(path, '/')
	return path[:max(i, 0)], path[i+1:]
}

// Component returns what a problem is about. For a group, that is its first member.
func (p Problem) Component() Component {
	if len(p.Members) > 0 {
		return p.Members[0].Component()
	}
	return FaultOf(p.ID, false).Component
}

// IsUnanswered reports whether p is about an unreachable engine or storage node.
func IsUnanswered(p Problem) bool {
	return strings.HasPrefix(p.ID, "docker/unreachable/") || p.Subject.Kind == fleet.KindNode && strings.Contains(p.ID, "/silent/")
}

// IsSilence reports whether a problem is that a host, an engine or a storage node gives no answer.
func IsSilence(p Problem) bool {
	return IsUnanswered(p) || strings.HasPrefix(p.ID, "ssh///"+survey.KindSSH+"/")
}

func IsEngineSilence(p Problem) bool { return strings.HasPrefix(p.ID, "docker/unreachable/") }

func IsServiceFailure(p Problem) bool {
	return p.Component().Kind == fleet.KindService || strings.HasPrefix(p.ID, "service/part-down/")
}
