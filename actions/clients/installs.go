package clients

import (
	"context"
	"slices"
	"strings"
	"time"

	plans "ringside/actions/installs"
	"ringside/actions/reading/ringpush"
	"ringside/actions/store/accounts"
	probes "ringside/actions/swift"
	"ringside/backends/fleet"
	"ringside/backends/install"
	"ringside/backends/ssh/survey"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

func (s *Set) newInstalls(f *fleet.Fleet, o Options) *plans.Set {
	book := install.NewStore(f, o.Records)
	if book.Learnt.Given = o.UUIDs; o.Shared != "" {
		book.Notes = accounts.NewNotes(o.Shared)
	}
	s.SSH.AwaitsNewKey = book.AwaitsNewKey
	source := s.Survey
	source.Learn = book.Learnt.Learn
	reread := func(ctx context.Context, host string) {
		if i := slices.IndexFunc(source.Hosts, func(h *survey.Host) bool { return h.Spec().Name == host }); i >= 0 {
			survey.ReadAll(ctx, source.Hosts[i:i+1], func(fleet.Reading) {})
		}
	}
	return &plans.Set{Store: book, Reread: reread, Current: o.Current, Apply: s.Changes.One, Unverified: s.Changes.Unverified, Probes: s.probeCluster,
		Reach: func(host string) (plans.BMC, plans.Shell) {
			controller, _ := s.BMCs.Controller(host)
			shell, _ := s.SSH.Host(host)
			return controller, shell
		}}
}

// expiryWait allows time for one pass of the container updater, followed by one pass of the
// expirer. By default, each runs every 5 min.
const expiryWait = 15 * time.Minute

// probeCluster runs the checks of "swift probe --daemons" and "swift settled" as the tests of an install.
func (s *Set) probeCluster(ctx context.Context, name string) []plans.Probe {
	c, ok := s.Swift.Cluster(name)
	if !ok {
		return []plans.Probe{{Name: "the cluster is configured", Failed: "there is no cluster " + name}}
	}
	outcome := func(name string, err error) plans.Probe {
		if err != nil {
			return plans.Probe{Name: name, Failed: fleet.Reason(err)}
		}
		return plans.Probe{Name: name}
	}
	out := []plans.Probe{outcome("a test object is written, read back and deleted", probes.RoundTrip(ctx, c)),
		outcome("the expirer removes an expired object", c.CheckExpirer(ctx, "", expiryWait)),
		outcome("the auditors run", c.CheckAuditors(ctx))}
	store := watch.NewStore()
	s.reader.ReadClusters(ctx, []*swift.Cluster{c}, store)
	pushes := ringpush.Pushes(swift.Latest(s.fleet, c.Spec(), store.State(), time.Now(), nil))
	if pushes == nil {
		return append(out, plans.Probe{Name: "the rings have settled", Failed: "cannot read the ring files"})
	}
	for _, r := range pushes {
		p := plans.Probe{Name: "the ring " + r.Policy.Ring.Name + " has settled"}
		if r.Safe != ringpush.Yes {
			p.Failed = strings.Join(r.Because, "; ")
		}
		out = append(out, p)
	}
	return out
}
