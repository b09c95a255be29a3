package impact

import (
	"fmt"
	"testing"

	"ringside/backends/fleet"
	"ringside/backends/ssh/survey"
	"ringside/backends/watch"
)

func TestAnEndpointGoesDownWithItsOnlyAddress(t *testing.T) {
	f, err := fleet.Parse("ringside.yaml", []byte(`environment: production
hosts: [{name: lb1, ssh: {address: 192.0.2.1}}, {name: lb2, ssh: {address: 192.0.2.2}}]
endpoints:
  - {name: www, url: "http://192.0.2.1/"}
  - {name: admin, url: "https://admin.example/", addresses: [192.0.2.1]}
  - {name: both, url: "http://both.example/", addresses: [192.0.2.1, 192.0.2.2]}`))
	if err != nil {
		t.Fatal(err)
	}

	var facts survey.Facts
	facts.Ports.Items = []survey.Port{{Protocol: "tcp", Number: 80, Unit: "haproxy"}}
	readHost := func(string) *survey.Facts { return &facts }

	for down, want := range map[fleet.Target]string{
		{Kind: fleet.KindHost, Name: "lb1"}:                   "[www admin]",
		{Kind: fleet.KindHost, Name: "lb2"}:                   "[]",
		{Kind: fleet.KindUnit, Scope: "lb1", Name: "haproxy"}: "[www]",
		{Kind: fleet.KindUnit, Scope: "lb1", Name: "cron"}:    "[]",
	} {
		var got []string
		for _, note := range NameEndpointsOn(f, watch.NewStore().State(), []fleet.Target{down}, readHost) {
			got = append(got, note.Affects...)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got an outage of %v, want %s", down, got, want)
		}
	}
}
