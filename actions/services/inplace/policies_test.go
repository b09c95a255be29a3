package inplace

import (
	"testing"

	"ringside/actions/reading/record"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

func TestOnlyWebAndWorkersGetARestartPolicy(t *testing.T) {
	srv := server{service: fleet.Service{Compose: fleet.Compose{Service: "app"}, Roles: []fleet.Role{{Name: "mailer", Kind: fleet.Worker}}}}
	for _, c := range []struct {
		member  record.Member
		service compose.Object
		want    string
	}{
		{record.Member{Name: "app", Image: "a"}, compose.Object{}, "unless-stopped"},
		{record.Member{Name: "app", Image: "a"}, compose.Object{"restart": "no"}, "no"},
		{record.Member{Name: "app", Image: "a"}, compose.Object{"deploy": map[string]any{"restart_policy": map[string]any{"condition": "none"}}}, "no"},
		{record.Member{Name: "mailer", Image: "b"}, compose.Object{}, "unless-stopped"},
		{record.Member{Name: "celery-worker", Image: "celery-worker:build-a"}, compose.Object{}, "unless-stopped"},
		{record.Member{Name: "worker", Image: "a", Job: true}, compose.Object{}, ""},
		{record.Member{Name: "worker-init", Image: "a"}, compose.Object{}, ""},
		{record.Member{Name: "seed", Image: "a"}, compose.Object{}, ""},
		{record.Member{Name: "queue", Image: "b"}, compose.Object{}, ""},
	} {
		release := &storedRelease{doc: compose.Document{Services: map[string]compose.Object{c.member.Name: c.service}}}
		release.Layout = &record.Layout{Members: []record.Member{c.member, {Name: "app", Image: "a"}}}
		if got := srv.choosePolicy(release, c.member.Name); got != c.want {
			t.Errorf("%+v with %v: got %q, want %q", c.member, c.service, got, c.want)
		}
	}
}
