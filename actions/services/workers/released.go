package workers

import (
	"encoding/json"
	"slices"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/record"
	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// FindUnrecorded returns, by engine, the workers and singletons that Ringside 0.3 or earlier
// deployed with a colour's release, and that are gone without a record. The deploy's run lists them.
// If that is on another machine, the release is taken to have the roles of the other colour's.
func FindUnrecorded(runs []actions.RunRecord, st deployed.Service, c fleet.Colour) map[string][]record.Part {
	lost := map[string][]record.Part{}
	for _, place := range st.Colour(c).Engines {
		lead := place.Lead()
		if lead == nil || lead.Labels[fleet.LabelOrder] == "" || lead.Labels[docker.LabelRecord] != "" {
			continue
		}

		run := lead.Labels[fleet.LabelRun]
		parts, known := plannedParts(runs, run, place.Engine)
		if other, _ := st.Colour(c.Other()).On(place.Engine); !known && len(place.Current()) == 0 {
			count := map[string]int{}
			for _, r := range other.Current() {
				count[r.Called()]++
				parts = append(parts, record.Part{Role: r.Called(), Kind: r.Kind(), Nth: count[r.Called()]})
			}
		}

		for _, part := range parts {
			part.Name = services.PartName(st.Name, part.Role, part.Nth, c, run)
			exists := slices.ContainsFunc(place.Roles, func(r deployed.Role) bool { return r.Name == part.Name })
			if part.Kind.Lasts() && !exists && !place.Record.Has(part.Name) {
				lost[place.Engine] = append(lost[place.Engine], part)
			}
		}
	}
	return lost
}

// plannedParts returns the roles that a deploy planned for an engine, if it is among the runs.
func plannedParts(runs []actions.RunRecord, run, engine string) (parts []record.Part, known bool) {
	var p struct {
		Roles []struct {
			Role   fleet.Role `json:"role"`
			Nth    int        `json:"nth"`
			Engine string     `json:"engine"`
			Sum    string     `json:"sum"`
		} `json:"roles"`
	}

	i := slices.IndexFunc(runs, func(r actions.RunRecord) bool { return r.ID == run && r.Kind == "service.deploy" })
	if i < 0 || json.Unmarshal(runs[i].Params, &p) != nil {
		return nil, false
	}

	for _, r := range p.Roles {
		if r.Engine == engine {
			parts = append(parts, record.Part{Role: r.Role.Name, Kind: r.Role.Kind, Nth: r.Nth, Sum: r.Sum})
		}
	}
	return parts, true
}
