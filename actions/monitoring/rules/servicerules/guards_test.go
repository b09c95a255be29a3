package servicerules_test

import (
	"maps"
	"net/netip"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/servicerules"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/readingtest"
	"ringside/actions/reading/record"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/traffic/dynamic"
)

func TestALiveSiteWithoutTheGuardOfItsLabels(t *testing.T) {
	site := dynamic.Site{Name: "web", Service: "web", File: "web.yaml", Domain: "shop.example"}
	for _, c := range []struct{ labelled, routed, want string }{
		{"team", "zip", "critical web: the site is open to everyone, although its labels guard it"},
		{"sso@file", "zip", "warning web: the site may be open to everyone"},
		{"team", "team@docker", ""},
		{"zip@file", "", ""},
	} {
		s := readingtest.NewService("production").Run("tokyo-1", "blue", docker.Healthy).Run("tokyo-2", "blue", docker.Healthy).Live("blue")
		labels := map[string]string{"traefik.http.routers.web.middlewares": c.labelled, "traefik.http.middlewares.team.basicauth.users": "team:hash"}
		maps.Copy(s.Facts["tokyo-2"].Containers[0].Labels, labels)

		list := deployed.Services(s.Fleet, s.State("tokyo-1", "tokyo-2"))
		file := "http: {middlewares: {zip: {compress: {}}}, routers: {web: {service: web, middlewares: [" + c.routed + "]}}}"
		list[0].Traffic = []fleet.Traffic{{Traefik: &fleet.Traefik{}}}
		list[0].Proxies[0].Rates = &traffic.Facts{Access: site.ReadAccess(dynamic.Directory{site.File: file})}
		if got := readingtest.Describe(servicerules.Problems(list)); got != c.want {
			t.Errorf("%s in labels, and %s in the router: got %q, want %q", c.labelled, c.routed, got, c.want)
		}
	}
}

func TestAGuardedSiteWithAnOpenColourPort(t *testing.T) {
	site := dynamic.Site{Name: "web", Service: "web", File: "web.yaml", Domain: "shop.example"}
	for _, c := range []struct{ middleware, address, want string }{
		{"login", "0.0.0.0", "warning web: visitors may get round its login or address list"},
		{"login", "192.0.2.2", "warning web: visitors may get round its login or address list"},
		{"login", "10.0.0.2", ""},
		{"login", "127.0.0.1", ""},
		{"zip", "0.0.0.0", ""},
	} {
		s := readingtest.NewService("production").Run("tokyo-1", "blue", docker.Healthy).Run("tokyo-2", "blue", docker.Healthy).Live("blue")
		number := s.Fleet.Services[0].Ports.On("tokyo-2").Blue
		s.Facts["tokyo-2"].Containers[0].Ports = []docker.Port{{IP: netip.MustParseAddr(c.address), Public: uint16(number)}}

		list := deployed.Services(s.Fleet, s.State("tokyo-1", "tokyo-2"))
		file := "http: {middlewares: {zip: {compress: {}}, login: {basicAuth: {usersFile: /u}}}, routers: {web: {service: web, middlewares: [" + c.middleware + "]}}}"
		list[0].Traffic = []fleet.Traffic{{Traefik: &fleet.Traefik{}}}
		for i := range list[0].Proxies {
			list[0].Proxies[i].Rates = &traffic.Facts{Access: site.ReadAccess(dynamic.Directory{site.File: file})}
		}
		if got := readingtest.Describe(servicerules.Problems(list)); got != c.want {
			t.Errorf("%s, with the port on %s: got %q, want %q", c.middleware, c.address, got, c.want)
		}
	}
}

func TestARollbackStandsInForTheFirstHealthCheck(t *testing.T) {
	for startedAfter, want := range map[time.Duration]string{
		-time.Second: "",
		time.Hour:    "critical web: blue is live but unhealthy: tokyo-2/web-blue is starting",
	} {
		s := readingtest.NewService("production").Run("tokyo-1", "blue", docker.Healthy).Run("tokyo-2", "blue", docker.Starting).Live("blue")
		s.Facts["tokyo-2"].Containers[0].Known = true
		s.Facts["tokyo-2"].Containers[0].Started = readingtest.Noon.Add(startedAfter)

		list := deployed.Services(s.Fleet, s.State("tokyo-1", "tokyo-2"))
		list[0].History.Outcomes = []record.Outcome{{Trial: record.Rollback, At: readingtest.Noon.UnixMilli()}}
		if got := readingtest.Describe(servicerules.Problems(list)); got != want {
			t.Errorf("started %v after the rollback: got %q, want %q", startedAfter, got, want)
		}
	}
}
