package installs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/planning/impact"
	"ringside/actions/planning/livestate"
	"ringside/actions/power"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/vms"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/install"
	"ringside/backends/ssh"
	"ringside/backends/swift"
	"ringside/backends/watch"
)

// NewTag marks hosts that have never held any data.
const NewTag = "new"

// ours is how long an unfinished install counts as proof that a host has no other data on
// it.
const ours = 24 * time.Hour

// Guards returns the checks that only empty hosts are erased.
func Guards(set func() *Set) []actions.Guard {
	checkNetworkBoot := func(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
		return set().checkNetworkBoot(ctx, env, actions.TargetsOf(plan.EffectsAhead(), actions.Effect.Boots))
	}
	return []actions.Guard{{Name: "empty", Check: checkEmpty}, {Name: "network boot", Check: checkNetworkBoot}, identityGuard(set)}
}

func checkEmpty(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
	jobs := actions.DetailsOf[*job](plan)
	if jobs == nil {
		return actions.DoesNotApply
	}

	var found []actions.Finding
	var erased []string
	for _, j := range jobs {
		r, err := j.set.Store.Known(ctx, j.Name)
		if err != nil && !errors.Is(err, install.ErrNotes) {
			found = append(found, refuse("history-unread", j.Name, "cannot read its install history: "+fleet.Reason(err)))
			continue
		}
		if !j.params.erases(j.entry, &r) {
			continue
		}

		erased = append(erased, j.Name)
		if err != nil && !j.Released {
			found = append(found, actions.NotChecked("empty/notes-unread", j.Name, "may contain data: "+fleet.Reason(err)))
		}

		remedy := "check the host, then list it in --erase"
		options := []advice.Option{advice.Flag("erase")}
		if r.Run == j.params.ID {
			remedy = "set it aside to resume the run without it"
			options = nil
		}
		if why := doubt(j.host, j.entry, &r, env.Now()); why != "" {
			found = append(found, refuse("not-released", j.Name, "may contain data: "+why+"; "+remedy).Offering(options...))
		}
	}
	return actions.Found(append(inUse(env, erased), found...)...).Or("empty/unused", "Ringside knows of no ring, service, container or instance on the hosts to be erased", env.Now())
}

// checkNetworkBoot blocks the boot of a host that would run an installer.
func (s *Set) checkNetworkBoot(ctx context.Context, env *actions.Env, booting []fleet.Target) actions.Answer {
	if booting == nil {
		return actions.DoesNotApply
	}

	var found []actions.Finding
	for _, t := range booting {
		switch r, err := s.Store.Known(ctx, t.Name); {
		case r.Armed:
			found = append(found, actions.NewFinding("network boot", actions.Block, t.Name,
				"may be erased: an unfinished install set it to boot from the network. From the account that started that install, resume the run, or use install aside"))
		case errors.Is(err, install.ErrNotes):
			found = append(found, actions.NotChecked("network boot/unread", t.Name, "may be set to boot from the network: "+fleet.Reason(err)))
		case err != nil:
			found = append(found, actions.NotChecked("network boot/unread", t.Name, "may be set to boot from the network: cannot read its install history: "+fleet.Reason(err)))
		}
	}

	if found == nil && fleet.Profiles.Of(env.Fleet) == nil {
		return actions.DoesNotApply
	}
	return actions.Found(found...).Or("network boot/none", "no unfinished install has set these hosts to boot from the network", env.Now())
}

func block(key, subject, text string) actions.Finding {
	return actions.Finding{Guard: "empty", Key: key, Level: actions.Block, Subject: subject, Text: text}
}

// refuse returns a block that cannot be overridden.
func refuse(key, subject, text string) actions.Finding {
	f := block(key, subject, text)
	f.Firm = true
	return f
}

// doubt returns the reason a host may hold data, or "".
func doubt(h fleet.Host, e entry, r *install.Record, now time.Time) string {
	tried := !e.Tried.IsZero() && !e.Other && now.Sub(e.Tried) < ours
	switch {
	case e.Released:
	case r.Used:
		return "an operating system has been seen on it"
	case e.Left:
		return "its last install was interrupted, and may have finished (resume that run to keep it)"
	case e.Up:
		return "it answers over SSH, so its last install may have finished (install skip keeps it)"
	case !slices.Contains(h.Tags, NewTag):
		return "it is not tagged " + NewTag
	case e.On && !tried:
		return "it is tagged " + NewTag + ", but powered on"
	case e.Mute:
		return "the host is on and SSH does not reach it, so its last install may have finished"
	case e.Visited:
		return "it is tagged " + NewTag + ", but Ringside has logged in to it before"
	}
	return ""
}

// inUse refuses the hosts that are known to be in use, and blocks those that might be.
func inUse(env *actions.Env, hosts []string) (out []actions.Finding) {
	if hosts == nil {
		return nil
	}
	f, state := env.Fleet.WithEnginesPlaced(), env.State()
	for _, c := range f.Clusters {
		o := swift.Latest(f, c, state, env.Now(), nil)
		if o.Rings == nil || len(o.Rings.Broken) > 0 {
			out = append(out, block("rings-unread", c.Name, "cannot read all its rings to see if they use these hosts"))
		}
		for _, host := range hosts {
			if o.Rings != nil && len(o.NodesOf(host)) > 0 {
				out = append(out, refuse("rings", host, "has disks in the rings of "+c.Name+"; remove them from the rings first"))
			} else if left := impact.DepartedLoss(o, []string{host}); left != nil {
				out = append(out, block("rings", host, left[0].Text))
			}
		}
	}
	out = append(out, findGuests(f, state, hosts)...)
	for _, loss := range impact.HostLoss(f, state, hosts, env.Now()) {
		if loss.ID == "containers/unmatched" && slices.Contains(hosts, loss.Subject) {
			out = append(out, block("engine-unread", loss.Subject, loss.Text))
		}
	}

	services := deployed.Services(f, state)
	for _, e := range f.Engines {
		if !slices.Contains(hosts, e.Host) {
			continue
		}
		for _, s := range services {
			if s.Live != "" && slices.Contains(s.Engines, e.Name) {
				out = append(out, refuse("service", e.Host, fmt.Sprintf("serves %s (%s is live); move the service first", s.Name, s.Live)))
			}
		}
		reading := livestate.Engine(env.Fleet, state, e.Name)
		if facts := reading.Facts; facts != nil && len(facts.Containers) > 0 {
			out = append(out, refuse("containers", e.Host, "has "+human.Count(len(facts.Containers), "container")+" on "+e.Name+"; remove them first"))
		} else if reading.Status != livestate.Read {
			out = append(out, block("engine-unread", e.Host, "runs engine "+e.Name+", which does not answer: its containers are unknown"))
		}
	}
	return out
}

// findGuests refuses the hypervisors that have a virtual machine, running or not: its disks are there.
func findGuests(f *fleet.Fleet, state *watch.State, hosts []string) (found []actions.Finding) {
	for _, guests := range fleet.GroupBy(vms.GuestsOf(f, state, hosts...), func(g vms.Guest) string { return g.On }) {
		text := fmt.Sprintf("has %s: %s; migrate or delete them first", human.Count(len(guests), "instance"), human.Some(vms.NameGuests(guests)))
		found = append(found, refuse("guests", guests[0].On, text))
	}

	for _, unseen := range impact.UnseenGuests(f, state, hosts...) {
		found = append(found, block("guests-unread", unseen.Subject, unseen.Text))
	}
	return found
}

func knock(ctx context.Context, shell Shell, limit time.Duration) install.SSHServer {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	switch _, err := shell.Marker(ctx); {
	case ssh.WayOf(err).Broken:
	case err == nil, slices.Contains([]fleet.Trouble{ssh.UnknownKey, ssh.ChangedKey, ssh.Denied, ssh.Mute, ssh.Slow}, fleet.TroubleOf(err)):
		return install.SSHAnswers
	case fleet.TroubleOf(err) == ssh.Refused:
		return install.SSHRefuses
	}
	return install.SSHSilent
}

// inspect rejects hosts whose install could not be tracked, and reads the state of the hosts
// to be erased.
func (s *Set) inspect(ctx context.Context, env *actions.Env, p *params) ([]actions.Finding, error) {
	var erased []string
	byProfile := map[string][]string{}
	for _, e := range p.Hosts {
		if e.Boot {
			erased, byProfile[e.Profile] = append(erased, e.Name), append(byProfile[e.Profile], e.Name)
		}
	}
	if slices.ContainsFunc(inUse(env, erased), func(f actions.Finding) bool { return f.Firm }) {
		return nil, nil // the guard refuses the plan, which matters more than the errors below
	}
	findings := make([]actions.Finding, len(p.Hosts))
	lists := map[string]install.Machines{}
	logs := map[string]*install.Evidence{}
	for name, hosts := range byProfile {
		profile, _ := s.Store.Profile(name) // already looked up by the plan
		if err := Check(env.Fleet, profile, hosts); err != nil {
			return nil, err
		}
		var err error
		if lists[name], err = profile.ReadMachines(); err != nil {
			return nil, err
		}
		logs[name] = s.Store.OpenEvidence(profile, lists[name])
		if profile.Change == "" {
			continue
		}
		if why := s.Unverified(ctx, profile.Change); why != "" {
			findings = append(findings, actions.Finding{Guard: "verification", Level: actions.Warn, Subject: profile.Change, Text: "the hosts will be stuck at this change: " + why})
		}
	}
	learnt, _ := s.Store.Learnt.Read() // a host whose file is unreadable has no proof
	var wg safe.Group
	for i := range p.Hosts {
		if e := &p.Hosts[i]; e.Boot {
			wg.Go("read "+e.Name, func() {
				b, shell := s.Reach(e.Name)
				h, _ := env.Fleet.Host(e.Name)
				e.Identity.BMC = bmcOf(h)
				b.BeginPlan(bmc.PlanNeeds{})
				f, err := b.Status(ctx)
				if err == nil {
					e.On = f.Power != bmcstate.Off
					e.Identity, err = s.identify(ctx, h, lists[e.Profile], learnt)
				}
				if err == nil && e.On {
					if since := b.StartingSince(ctx); !since.IsZero() {
						findings[i] = power.WarnOfStart(e.Name, time.Since(since))
					}
					if b.Notes().IsUpdating {
						findings[i] = power.BlockForUpdate(e.Name)
					}
				}
				if err != nil {
					e.Unread = true
					findings[i] = actions.Finding{Guard: "power", Key: "unread", Level: actions.Warn, Subject: e.Name, Text: "its BMC cannot be read; the host will be installed only if Ringside later confirms that it is off and is the listed machine"}
				}
				r, _ := s.Store.Record(e.Name) // the guard reports an unreadable record
				last := cmp.Or(r.Earlier, &r)
				e.Other = !e.Tried.IsZero() && (last.Unlit || last.Stage == install.Power || !last.Describes(lists[e.Profile].IDs(e.Name)))
				justErased := last.Stage > install.Answers && !e.Other && env.Now().Sub(e.Tried) < ours
				e.Visited = learnt.HasLoggedIn(e.Name) && !justErased
				if e.On && !e.Released && !e.Tried.IsZero() {
					server := knock(ctx, shell, 5*time.Second) // asked again, with more patience, at its turn
					e.Up = server == install.SSHAnswers
					e.Mute = server == install.SSHSilent && !logs[e.Profile].ShowsNothingFetched(last)
				}
			})
		}
	}
	wg.Wait()
	return actions.Fold(slices.DeleteFunc(findings, func(f actions.Finding) bool { return f.Text == "" })), ctx.Err()
}

// Check returns an error unless an install with this profile can be tracked and completed
// on the hosts.
func Check(f *fleet.Fleet, p *install.Profile, hosts []string) error {
	machines, err := p.ReadMachines()
	if err != nil {
		return err
	}
	if len(machines) == 0 {
		return fmt.Errorf("%s lists no machine: give each host a line with its name and its MAC address", p.Machines)
	}

	lacking := func(has func(string) bool) string { return fleet.Fold(slices.DeleteFunc(slices.Clone(hosts), has)) }
	macs := machines.MACs()
	if names := lacking(func(host string) bool { return macs[host] != nil }); names != "" {
		return fmt.Errorf("%s has no MAC address for %s", p.Machines, names)
	}
	if p.Change != "" {
		changes := fleet.Changes.Of(f)
		i := slices.IndexFunc(changes, func(c fleet.Change) bool { return c.Name == p.Change })
		if i < 0 {
			return fmt.Errorf("there is no change %q", p.Change)
		}
		covered := changes[i].Selects(f)
		if names := lacking(func(host string) bool {
			return slices.ContainsFunc(covered, func(h fleet.Host) bool { return h.Name == host })
		}); names != "" {
			return fmt.Errorf("the change %s does not apply to %s", p.Change, names)
		}
	}
	if p.Probes != "" && !slices.ContainsFunc(f.Clusters, func(c fleet.Cluster) bool { return c.Name == p.Probes }) {
		return fmt.Errorf("there is no cluster %q to probe", p.Probes)
	}
	return p.CheckLogs()
}
