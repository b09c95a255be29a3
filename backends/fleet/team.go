package fleet

import (
	"net/url"
	"path"
	"slices"
	"strings"
	"time"
)

// KindRun is the kind of a problem's subject that is a run, or a request for one.
const KindRun = "run"

// Team says where the bastions of a team share their state, and which plans need approval.
type Team struct {
	Database   string        // a postgres:// URL without a password
	Fleet      string        // the name by which the database knows the fleet; may be ""
	Credential string        // "" leaves the login to PGUSER and ~/.pgpass
	Timeout    time.Duration // for one call
	Lease      time.Duration // how long a silent run keeps its locks
	Expires    time.Duration // how long a request lasts
	Approvals  []ApprovalRule
}

// ApprovalRule selects plans that need a second person. A plan must match all that the rule sets.
type ApprovalRule struct {
	Environments []string
	Actions      []string // action IDs, which may contain *
	Override     bool     // only if a block is overridden
}

// Matches reports whether the rule selects a plan.
func (r ApprovalRule) Matches(kind string, targets []Target, overridden bool) bool {
	within := func(t Target) bool { return isAmongEnvironments(t.Environment, r.Environments) }
	named := func(pattern string) bool { ok, _ := path.Match(pattern, kind); return ok }
	return (overridden || !r.Override) && (r.Actions == nil || slices.ContainsFunc(r.Actions, named)) &&
		(r.Environments == nil || slices.ContainsFunc(targets, within))
}

const teamDoc = "A PostgreSQL database in which several workstations share runs, locks and holds."

var teamShape = &shape{kind: kindObject, doc: teamDoc, fields: []field{
	{name: "database", required: true, shape: &shape{kind: kindText, hidden: true, doc: "A postgres:// URL, without a password."}},
	{name: "fleet", shape: &shape{kind: kindText, max: 64, doc: "A name for this fleet; the database refuses any other. Default: the fleet is identified by its environment and addresses."}},
	{name: "credential", shape: &shape{kind: kindText, max: 64, doc: "Your own role and its password. Default: as for psql, from PGUSER and ~/.pgpass."}},
	{name: "timeout", shape: span("How long the database may take to answer. Default: 2s.")},
	{name: "lease", shape: span("How long a run that stops responding keeps its locks. Default: 30s.")},
	{name: "requests_expire", shape: span("How long a request has to be approved and started. Default: 1h.")},
	{name: "approvals", shape: &shape{kind: kindList, empty: true, doc: "Rules for the plans that need a second person.",
		of: &shape{kind: kindObject, doc: "A plan needs approval if it matches every key of a rule.", fields: []field{
			{name: "environment", shape: &shape{kind: kindTexts, min: 1, doc: "One of its targets is in one of these environments."}},
			{name: "action", shape: &shape{kind: kindTexts, min: 1, doc: "It is one of these actions, such as service.deploy or power.*."}},
			{name: "override", shape: &shape{kind: kindBool, doc: "It overrides a block."}},
		}}}},
}}

func (d *decoder) team(v *value) {
	if v == nil {
		return
	}
	t := &Team{Database: v.str("database"), Fleet: v.str("fleet"), Credential: d.credentialOf(v, "credential"),
		Timeout: d.span(v, "timeout", 2*time.Second), Lease: d.span(v, "lease", 30*time.Second), Expires: d.span(v, "requests_expire", time.Hour)}
	if at := v.get("database"); at != nil {
		u, err := url.Parse(t.Database)
		if err != nil || u.Scheme != "postgres" && u.Scheme != "postgresql" {
			d.add(at.at, "", "database must be a URL such as postgres://db.example/ringside")
		} else if _, set := u.User.Password(); set || u.Query().Has("password") || u.Query().Has("sslpassword") {
			d.add(at.at, `use "credential:" or ~/.pgpass`, "secrets do not belong in this file, and the database's URL has a password")
		}
	}
	if t.Lease < time.Second && v.get("lease") != nil {
		d.add(v.get("lease").at, "", "lease must be at least 1s")
	}
	for _, e := range v.get("approvals").list() {
		if e == nil {
			continue
		}
		r := ApprovalRule{Environments: d.knownEnvironments(e.get("environment")), Actions: e.get("action").texts(), Override: e.true("override")}
		if r.Environments == nil && r.Actions == nil && !r.Override {
			d.add(e.at, `for all plans, write {action: "*"}`, `a rule needs "environment", "action" or "override"`)
		}
		t.Approvals = append(t.Approvals, r)
	}
	d.fleet.Team = t
}

func (w *writer) team(f *Fleet) {
	t := f.Team
	w.section("team", t != nil, teamDoc, `team:
  database: "postgres://db.example/ringside?sslmode=verify-full"
  approvals:
    - {environment: production, action: "power.*"}
    - {override: true}`)
	if t == nil {
		return
	}
	var rules []string
	for _, r := range t.Approvals {
		rules = append(rules, flow(kv{"environment", r.Environments}, kv{"action", r.Actions}, kv{"override", r.Override}))
	}
	w.fields(kv{"database", t.Database}, kv{"fleet", t.Fleet}, kv{"credential", t.Credential}, kv{"timeout", span1(t.Timeout)}, kv{"lease", span1(t.Lease)},
		kv{"requests_expire", span1(t.Expires)}, kv{"approvals", raw("[" + strings.Join(rules, ", ") + "]")})
}
