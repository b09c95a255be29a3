package routes

import (
	"fmt"
	"maps"
	"slices"
	"testing"
)

func TestRules(t *testing.T) {
	for text, want := range map[string]string{
		"Host(`A.test`, `b.test`)":                            "[host a.test host b.test]",
		"(Host(`a.test`) || Host(`b.test`)) && Path(`/api/`)": "[host a.test/api host b.test/api]",
		"Host(`a.test`) && !PathPrefix(`/api`)":               "[host a.test]",
		"Host(`a.test`) || PathPrefix(`/api`)":                "[host a.test Traefik rule PathPrefix(`/api`)]",
		"!Host(`a.test`)":                                     "[Traefik rule !Host(`a.test`)]",
		"HostSNI(`*`)":                                        "[Traefik rule HostSNI(`*`)]",
	} {
		if got := fmt.Sprint(parseRule(text)); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}

func TestRenamingKeepsReferences(t *testing.T) {
	s := Settings{Env: []string{"VIRTUAL_HOST=a.test,b.test"}, Labels: map[string]string{
		"traefik.http.routers.w.rule":                      "Host(`a.test`) && Path(`/a.test`)",
		"traefik.http.routers.w.service":                   "w",
		"traefik.http.routers.w.middlewares":               "zip@docker,zip@file,login",
		"traefik.http.services.w.loadbalancer.server.port": "80",
		"traefik.http.middlewares.zip.compress":            "true",
		"caddy":                                            "http://a.test",
	}}
	Renaming{Owner: "pr7", Taken: Of(s)}.Apply(s)

	want := map[string]string{
		"traefik.http.routers.pr7-w.rule":                      "Host(`pr7.a.test`) && Path(`/a.test`)",
		"traefik.http.routers.pr7-w.service":                   "pr7-w",
		"traefik.http.routers.pr7-w.middlewares":               "pr7-zip@docker,zip@file,login",
		"traefik.http.services.pr7-w.loadbalancer.server.port": "80",
		"traefik.http.middlewares.pr7-zip.compress":            "true",
		"caddy": "http://pr7.a.test",
	}
	if !maps.Equal(s.Labels, want) || !slices.Equal(s.Env, []string{"VIRTUAL_HOST=pr7.a.test,pr7.b.test"}) {
		t.Errorf("got %v and %v, want %v and both hosts renamed", s.Labels, s.Env, want)
	}
}
