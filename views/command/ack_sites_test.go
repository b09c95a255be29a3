package command

import (
	"testing"

	"ringside/actions"
	"ringside/actions/monitoring/alerts"
	"ringside/backends/fleet"
)

func TestAServiceStandsForItsSitesInAnAcknowledgement(t *testing.T) {
	f := &fleet.Fleet{Services: []fleet.Service{{Name: "shop"}}}
	fleet.Endpoints.Set(f, fleet.Endpoint{Name: "home", URL: "https://shop.test/", Service: "shop"}, fleet.Endpoint{Name: "wiki", URL: "https://wiki.test/"})
	var all []actions.Ack
	for _, name := range []string{"home", "wiki"} {
		all = append(all, actions.Ack{Problem: "endpoint/" + name + "/status", Subject: fleet.Target{Kind: fleet.KindEndpoint, Name: name}})
	}

	partsOf := func(service string) []fleet.Target { return alerts.ListSilencedWith(f, nil, service) }
	if found, unknown := acksNamed(all, []string{"shop"}, partsOf); len(found) != 1 || found[0].Subject.Name != "home" {
		t.Errorf("got %+v, and %q unknown; want only the site home", found, unknown)
	}
}
