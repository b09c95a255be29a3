package services

import (
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
)

// AfterAllReleases returns the ID of a new deploy: run, unless the service has a release that sorts later.
// Releases are ordered by their IDs, and whoever deployed last may have had another time on their clock.
func AfterAllReleases(run string, st Present) string {
	var newest string
	for _, r := range st.History.Releases {
		newest = max(newest, r.Run)
	}
	for _, colour := range fleet.Colours {
		for _, on := range st.Colour(colour).Engines {
			if lead := on.Lead(); lead != nil {
				newest = max(newest, lead.Labels[fleet.LabelOrder])
			}
		}
	}

	at, isID := actions.TimeOfID(newest)
	if run > newest || !isID {
		return run
	}
	return actions.NewID(at.Add(time.Second)) // a release may be named after its second
}
