package command

import (
	"strings"
	"testing"

	"ringside/actions/store/team/teamtest"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

// asMember returns a bench on the same lab, in a team that requires approvals in production.
func (b *bench) asMember(t *testing.T, d *teamtest.Database, role, address string) *bench {
	dir := t.TempDir()
	return &bench{lab: b.lab, env: map[string]string{"XDG_STATE_HOME": dir, "HOME": dir}, change: func(f *fleet.Fleet) {
		d.Join(f, role, address).Team.Approvals = []fleet.ApprovalRule{{Environments: []string{"production"}}}
	}}
}

// Two people release a service under an approval rule, and roll it back with the database gone.
func TestATeamReleasesAService(t *testing.T) {
	t.Parallel()
	d := teamtest.Empty(t)
	owner, link := newServices(t), teamtest.NewLink(t, d.Pooled, 0)
	as := func(role string) *bench { return owner.asMember(t, d, role, link.Address) }
	aoi, ren := as("aoi"), as("ren")
	expect := func(b *bench, code int, says, line string) result {
		t.Helper()
		r := b.run(t, strings.Fields(line)...)
		if r.code != code || !strings.Contains(r.out+r.err, says) {
			t.Fatalf("%s: code %d, want %d with %q\n%s%s", line, r.code, code, says, r.out, r.err)
		}
		return r
	}
	expect(as("postgres"), cli.ExitDone, `GRANT USAGE ON SCHEMA ringside TO "aoi";`, "team init aoi")
	expect(aoi, cli.ExitUsage, "arguments", "team init a b")
	d.Member("aoi", true)
	d.Member("ren", true)
	expect(aoi, cli.ExitDone, "joined as aoi", "team join")
	expect(aoi, cli.ExitBlocked, "waits for a colleague", "deploy web 2 --swap --yes --reason release")
	id := decode(t, expect(ren, cli.ExitDone, "waiting", "runs list -o json").out)[0]["id"].(string)
	expect(ren, cli.ExitDone, "asks for approval", "status")
	expect(aoi, cli.ExitBlocked, "your own request", "runs approve --yes "+id)
	expect(ren, cli.ExitDone, "switch haproxy to green", "runs approve --yes "+id)
	expect(aoi, cli.ExitDone, "keep blue", "runs start --yes "+id)
	expect(aoi, cli.ExitBlocked, "already used", "runs start --yes "+id)
	expect(ren, cli.ExitDone, "approved by ren", "runs show "+id)
	expect(ren, cli.ExitDone, "kept for rollback", "hold list")

	link.Cut(true)
	expect(ren, cli.ExitBlocked, "impossible without the team's database", "swap web --yes --reason x --override x")
	expect(ren, cli.ExitDone, "switch haproxy to blue", "rollback web --yes --reason broken")
	expect(ren, cli.ExitDone, `"live":"blue"`, "services list -o json")
	link.Cut(false)
	expect(ren, cli.ExitDone, "connected as ren", "check")
	expect(aoi, cli.ExitDone, "service.rollback", "runs list -o json")
}
