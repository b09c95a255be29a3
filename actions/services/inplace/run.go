package inplace

import (
	"time"

	"ringside/actions/services/gate"
	"ringside/backends/docker/compose"
)

// run carries out one plan. Its steps follow each other, and go by the Change on the server. It joins parts
// that own their state, and none of them refers back to it.
type run struct {
	*server
	plan    *params
	store   *store
	journal journal

	preparer *preparer
	data     *dataKeeper
	shipper  shipper
	launcher launcher
	finisher *finisher
	wayBack  *wayBack

	leavingUsers *gate.Users // see countLeavingUsers
	unproven     unproven
	hasInherited bool      // see inheritChange
	downSince    time.Time // set if the site has stayed down since an unfinished change
}

func newRun(srv server, plan params) *run {
	srv.service.Compose.Project = plan.Project
	srv.service.Compose.Directory = plan.Directory

	r := &run{server: &srv, plan: &plan}
	r.store = &store{server: srv, directory: plan.Directory, documents: map[string]compose.Document{}}
	r.journal = journal{server: r.server, run: plan.Run}
	visitor := &siteVisitor{server: r.server, plan: r.plan}

	r.preparer = &preparer{server: r.server, plan: r.plan, store: r.store}
	r.data = &dataKeeper{server: r.server, plan: r.plan, store: r.store, journal: r.journal}
	r.shipper = shipper{server: r.server, store: r.store, replaced: plan.Was.Run}
	r.launcher = launcher{server: r.server, plan: r.plan, store: r.store, journal: r.journal, visitor: visitor}
	r.finisher = &finisher{server: r.server, plan: r.plan, store: r.store, journal: r.journal, visitor: visitor}
	r.wayBack = &wayBack{
		server:   r.server,
		plan:     r.plan,
		store:    r.store,
		journal:  r.journal,
		data:     r.data,
		shipper:  r.shipper,
		launcher: r.launcher,
		finisher: r.finisher,
	}
	return r
}
