//go:build unix

package swap_test

import (
	"testing"

	"ringside/actions"
	"ringside/actions/services/data"
	"ringside/backends/fleet"
)

// discarded returns the level of a plan's finding about data outside volumes, or "".
func discarded(p *actions.Plan) string {
	for _, f := range p.Findings {
		if f.ID() == data.FindingDiscarded {
			return f.Level.String()
		}
	}
	return ""
}

func TestDataOutsideVolumesStopsADeploy(t *testing.T) {
	t.Parallel()
	for file, want := range map[string]string{
		"/app/db.sqlite3":                   "warn",
		"/app/public/uploads/a.jpg":         "warn",
		"/app/storage/framework/sessions/a": "",
		"/app/storage/framework/cache/a":    "",
		"/app/static/media/logo.png":        "",
		"/app/media/thumbnails/a.jpg":       "",
		"/var/log/app.log":                  "",
	} {
		l, r := newLabOf(t, shape{}, func(f *fleet.Fleet) {
			s := &f.Services[0]
			s.Assets = "/app/static"
			s.Backups.Except = []string{s.Compose.Service + ":/app/media/thumbnails"}
		})
		l.Engine("tokyo-2").Write("web-blue-1", file, 100)
		if p := r.build(t, "service.deploy", release("2")); discarded(p) != want {
			t.Errorf("with %s: got\n%s\nwant the level %q", file, said(p.Findings), want)
		}
	}
}

func TestOnlyMovingUsersForwardWarnsOfDataOutsideVolumes(t *testing.T) {
	t.Parallel()
	l, r := newLab(t, shape{})
	l.Engine("tokyo-1").Write("web-blue-1", "/app/uploads/a.jpg", 100)
	expect := func(id string, args actions.Args, want string) {
		t.Helper()
		if p := r.build(t, id, args); discarded(p) != want {
			t.Errorf("%s: got\n%s\nwant the level %q", id, said(p.Findings), want)
		}
	}

	expect("service.deploy", actions.Args{"image": "2"}, "note")
	deployed := r.done(t, "service.deploy", actions.Args{"image": "2"})
	expect("service.swap", nil, "warn")
	r.done(t, "service.swap", nil)

	expect("service.rollback", nil, "")
	l.Engine("tokyo-1").Write("web-green-"+deployed.ID, "/app/uploads/b.jpg", 100)
	expect("service.rollback", nil, "note")
}
