package health

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"ringside/backends/docker"
	"ringside/backends/ssh/survey"
)

// snapshot is what a place had at one moment. Runs store it, so its JSON only grows.
type snapshot struct {
	At         time.Time            `json:"at"`
	Boot       string               `json:"boot,omitempty"`
	Components map[string]component `json:"things"`            // by component.key
	Read       []string             `json:"read,omitempty"`    // the kinds whose lists are whole
	Unknown    []string             `json:"unknown,omitempty"` // what could not be read, and why

	Unreachable   bool     `json:"blind,omitempty"` // the host did not answer, so Components are at most its last known ones
	InheritedFrom []string `json:"mends,omitempty"` // the runs whose losses it has inherited

	Since   time.Time            `json:"since,omitzero"`    // when the place was first noted, if that was before At
	Clients map[string]*snapshot `json:"clients,omitempty"` // by host: those that connect or proxy to it

	Hardware *hardware `json:"hardware,omitempty"` // only before a restart

	// What the reading found, for asking the place.
	facts      *survey.Facts
	containers []*docker.Container
	front      string // the host of those containers, if its own web servers count
}

func newSnapshot() snapshot { return snapshot{At: time.Now(), Components: map[string]component{}} }

func decodeSnapshot(text string) (s snapshot) {
	if json.Unmarshal([]byte(text), &s) != nil || s.Components == nil {
		s = newSnapshot()
		s.Unreachable = true
		s.Unknown = []string{"what worked before, since there is no record of it"}
	}
	return s
}

func (s *snapshot) encode() string {
	text, _ := json.Marshal(s) // it has only plain values
	return string(text)
}

// login returns Ringside's access to the host, which works if it has no SSH address.
func (s *snapshot) login() component { return s.Components[kindAccess+" SSH"] }

func (s *snapshot) add(part component) { s.Components[part.key()] = part }

// addAnswer adds a component that is known only by whether it answers.
func (s *snapshot) addAnswer(kind, name string, answers bool, otherwise string) {
	part := component{Kind: kind, Name: name, Required: kind != kindEndpoint}
	if !answers {
		part.setState(missing, otherwise)
	}
	s.add(part)
	s.markRead(kind)
}

func (s *snapshot) markRead(kind string) {
	if !s.hasRead(kind) {
		s.Read = append(s.Read, kind)
	}
}

func (s *snapshot) hasRead(kind string) bool { return slices.Contains(s.Read, kind) }

// filter returns the components that match, by key.
func (s *snapshot) filter(matches func(component) bool) (components []component) {
	for _, key := range slices.Sorted(maps.Keys(s.Components)) {
		if matches(s.Components[key]) {
			components = append(components, s.Components[key])
		}
	}
	return components
}

func (s *snapshot) setRequired(key string, required bool) {
	part := s.Components[key]
	part.Required = required
	s.add(part)
}

func (s *snapshot) hasAny(matches func(component) bool) bool {
	for _, part := range s.Components {
		if matches(part) {
			return true
		}
	}
	return false
}
