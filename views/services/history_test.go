package services

import (
	"encoding/json"
	"testing"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/services/swap"
	"ringside/backends/fleet"
)

func TestARollbackThatEndsAHoldShowsItsReleases(t *testing.T) {
	params, _ := json.Marshal(swap.Params{Service: "web", From: fleet.Green, To: fleet.Blue, Will: deployed.Release{Version: "1"}, Release: []actions.Hold{{Why: "kept"}}})
	got := History([]actions.RunRecord{{Kind: "service.rollback", Params: params}})[0]
	if got.From != "green" || got.To != "blue" || got.Version != "1" {
		t.Errorf("got %+v, want from green to blue 1", got)
	}
}
