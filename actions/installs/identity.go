package installs

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringside/actions"
	"ringside/actions/power"
	"ringside/backends/base/human"
	"ringside/backends/base/safe"
	"ringside/backends/bmc"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/install"
)

// machineIdentity is what a plan learnt about the machine behind a host's BMC. It is empty in the runs
// of releases that did not ask.
type machineIdentity struct {
	Stranger string `json:"stranger,omitempty"` // why it is another machine, going by the list
	Unlike   string `json:"unlike,omitempty"`   // why it seems to be another, going by what the hosts have reported
	Unproven bool   `json:"unproven,omitempty"` // the BMC reports nothing that the host is known by
	Proven   bool   `json:"proven,omitempty"`
	OddGUID  bool   `json:"odd_guid,omitempty"` // Stranger or Unlike rests only on an IPMI GUID that no host has, and that has never matched
	UUID     string `json:"uuid,omitempty"`     // as the BMC reports it
	GUID     string `json:"guid,omitempty"`     // IPMI's, if UUID is from Redfish
	MadeUp   bool   `json:"-"`                  // the BMC's maker is known to report a GUID of its own
	BMC      string `json:"bmc,omitempty"`      // where the BMC was asked

	unanswered string // see bmc.Identity
}

func bmcOf(h fleet.Host) string {
	if h.BMC == nil {
		return ""
	}
	return fmt.Sprintf("%s:%d/%s", h.BMC.Address, h.BMC.Port, h.BMC.System)
}

// identify asks a host's BMC which machine it controls. Before it reports a difference from what
// the hosts said earlier, it reads the host again, since its board may have been replaced.
func (s *Set) identify(ctx context.Context, h fleet.Host, machines install.Machines, learnt install.Learnt) (machineIdentity, error) {
	b, _ := s.Reach(h.Name)
	said, err := b.Identity(ctx)
	if err != nil {
		return machineIdentity{BMC: bmcOf(h)}, err
	}
	id := s.judgeIdentity(h, said, machines, learnt)
	if id.Unlike != "" && s.Reread != nil {
		ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
		defer cancel()
		s.Reread(ctx, h.Name)
		if learnt, err := s.Store.Learnt.Read(); err == nil {
			id = s.judgeIdentity(h, said, machines, learnt)
		}
	}
	id.unanswered = said.Unanswered
	return id, nil
}

// judgeIdentity goes by Redfish. IPMI's GUID decides if it shows another machine, if the list of machines
// has it, or if Redfish shows nothing.
func (s *Set) judgeIdentity(h fleet.Host, said bmc.Identity, machines install.Machines, learnt install.Learnt) machineIdentity {
	guid := said.GUID
	if said.IsGUID {
		guid = said.UUID
	}
	byGUID := compare(h, bmc.Identity{UUID: guid, IsGUID: true}, machines, learnt)
	if byGUID.Proven {
		s.Store.Learnt.NoteMatch(h, byGUID.UUID)
	}
	byGUID.OddGUID = byGUID.OddGUID && s.Store.Learnt.FindMatch(h) == ""
	byGUID.MadeUp = said.MakesUpGUID

	showsAnother := byGUID.Stranger+byGUID.Unlike != "" && !byGUID.OddGUID
	if said.IsGUID || showsAnother {
		return byGUID
	}

	isListedByGUID, _ := machines.Identify(h.Name, guid, nil)
	_, otherHost, _ := learnt.Identify(h.Name, said.UUID, nil)
	if isListedByGUID && otherHost == "" && !machines.Has(said.UUID) {
		said.UUID = guid
	}

	id := compare(h, said, machines, learnt)
	guidShowsMore := byGUID.Proven || id.UUID == ""
	if id.Unproven && guidShowsMore {
		return byGUID
	}
	id.GUID = byGUID.UUID
	return id
}

// sharesID reports whether two readings, which may be over different protocols, show one machine.
func (id machineIdentity) sharesID(was machineIdentity) bool {
	isSame := func(a, b string) bool { return a != "" && install.SameUUID(a, b) }
	return install.SameUUID(was.UUID, id.UUID) || isSame(was.UUID, id.GUID) || isSame(was.GUID, id.UUID)
}

func compare(h fleet.Host, said bmc.Identity, machines install.Machines, learnt install.Learnt) machineIdentity {
	id := machineIdentity{BMC: bmcOf(h), UUID: install.UUID(said.UUID)}
	id.OddGUID = said.IsGUID && id.UUID != "" && !machines.Has(id.UUID) && !learnt.Has(id.UUID)
	if id.Proven, id.Stranger = machines.Identify(h.Name, said.UUID, said.MACs); id.Stranger != "" {
		return id
	}
	listedPort, _ := machines.Identify(h.Name, "", said.MACs)
	switch proven, other, differs := learnt.Identify(h.Name, said.UUID, said.MACs); {
	case other != "" && !(listedPort && learnt.Cloned(other, said.MACs)):
		id.Proven, id.Unlike = false, "its BMC controls the machine that answered over SSH as "+other
	case proven, id.Proven: // the list may already name a new board
		id.Proven = true
	case differs:
		id.Unlike = "its BMC may control another machine, because its UUID differs from the one that the host reported over SSH"
	default:
		id.Unproven = true
	}
	return id
}

// identityGuard refuses to erase a machine that is not the listed one, and blocks switching it.
func identityGuard(set func() *Set) actions.Guard {
	return actions.Guard{Name: "identity", NextWaveOnly: true, Check: func(ctx context.Context, env *actions.Env, plan *actions.Plan) actions.Answer {
		var switched []fleet.Target
		for _, host := range actions.DetailsOf[power.Switched](plan) {
			switched = append(switched, fleet.Target(host))
		}
		if switched != nil {
			return set().switched(ctx, env, switched)
		}

		jobs := actions.DetailsOf[*job](plan)
		if jobs == nil {
			return actions.DoesNotApply
		}
		var out []actions.Finding
		var trusted []*job // nothing spoke against their BMCs when the plan was made
		proven := 0
		for _, j := range jobs {
			e := j.entry
			switch r, err := set().Store.Record(e.Name); {
			case e.Skips != "" && !e.Boot && j.host.BMC != nil:
				trusted = append(trusted, j)
			case err == nil && !j.params.erases(e, &r):
			case e.Identity.Stranger != "":
				f := actions.NewFinding("identity/stranger", actions.Block, e.Name, e.Identity.Stranger+correct+e.Identity.adviseOnGUID())
				f.Firm = true
				out = append(out, f)
			case e.Identity.Unlike != "":
				out = append(out, unlike(e.Name, e.Identity))
			case e.Identity.Unproven && e.Identity.UUID != "":
				out = append(out, actions.NotChecked("identity/unlisted", e.Name, "its BMC may control another machine: it reports the UUID "+e.Identity.UUID+"; if that is this host's, add its UUID to the list of machines"))
			case e.Identity.Unproven:
				out = append(out, actions.NotChecked("identity/unreported", e.Name, "its BMC may control another machine: it reports no UUID, and no listed MAC address"))
			case e.Identity.Proven:
				proven++
				trusted = append(trusted, j)
			}
		}

		if !plan.Underway() { // from then on, each host is asked when its turn comes
			out = append(out, findReplaced(ctx, trusted)...)
		}
		if out == nil && proven == 0 { // a BMC that could not be asked has its own finding, and is asked before the erase
			return actions.DoesNotApply
		}
		return actions.Found(out...).Or("identity/listed", reportedBy(proven), jobs[0].params.Made)
	}}
}

// findReplaced asks the BMCs again, and blocks the hosts whose BMC now controls another machine.
func findReplaced(ctx context.Context, jobs []*job) []actions.Finding {
	found := make([]actions.Finding, len(jobs))
	var wg safe.Group
	for i, j := range jobs {
		wg.Go("identify "+j.Name, func() {
			if err := j.notAnother().Holds(ctx); err != nil {
				found[i] = actions.NewFinding("identity/changed", actions.Block, j.Name, err.Error()+correct)
			}
		})
	}
	wg.Wait()

	return slices.DeleteFunc(found, func(f actions.Finding) bool { return f.Text == "" })
}

// switched checks the BMCs of the hosts whose power a plan switches. A doubt never blocks, and a
// mismatch can be overridden, so that a hung host can always be reset.
func (s *Set) switched(ctx context.Context, env *actions.Env, targets []fleet.Target) actions.Answer {
	machines := install.Machines{}
	for _, p := range s.Store.Profiles {
		list, _ := p.ReadMachines() // reported by check, and by any install
		maps.Copy(machines, list)
	}
	listed := map[string]bool{}
	for _, host := range machines {
		listed[host] = true
	}
	learnt, unread := s.Store.Learnt.Read()
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	found := make([]actions.Finding, len(targets))
	var wg safe.Group
	for i, t := range targets {
		h, _ := env.Fleet.Host(t.Name)
		known := listed[h.Name] || learnt.Knows(h.Name)
		switch {
		case known:
		case unread != nil:
			found[i] = actions.NotChecked("identity/unread", t.Name, "its BMC may control another machine: "+fleet.Reason(unread))
		case h.SSH == nil:
			found[i] = actions.NewFinding("identity/unknown", actions.Note, t.Name, "its BMC is not verified: Ringside learns a machine's identity over SSH, and this host has no ssh: setting")
		default:
			found[i] = actions.NewFinding("identity/unknown", actions.Note, t.Name, "its BMC is not verified: the machine's identity is unknown").Advise("; to learn it, run: ", advice.Command("hosts list"))
		}
		if h.BMC == nil || len(machines) == 0 && learnt.Empty() {
			continue
		}
		wg.Go("identify "+h.Name, func() {
			switch id, err := s.identify(ctx, h, machines, learnt); {
			case id.unanswered != "" && known && (id.OddGUID || id.Unproven):
				found[i] = actions.NotChecked("identity/unread", h.Name, "its BMC may control another machine: "+id.unanswered)
			case id.OddGUID && id.Stranger+id.Unlike != "":
				found[i] = reportOddGUID(h.Name, id)
			case id.Stranger != "":
				found[i] = actions.NewFinding("identity/stranger", actions.Block, h.Name, id.Stranger+correct)
			case id.Unlike != "":
				found[i] = unlike(h.Name, id)
			case id.Proven:
				found[i] = actions.Finding{}
			case !known:
			case err != nil:
				found[i] = actions.NotChecked("identity/unread", h.Name, "cannot ask its BMC which machine it controls: "+fleet.Short(err))
			default:
				found[i] = actions.NewFinding("identity/unlisted", actions.Note, h.Name, "its BMC is not verified: it reports no UUID or MAC address that only this host has")
			}
		})
	}
	wg.Wait()
	return actions.Found(slices.DeleteFunc(found, func(f actions.Finding) bool { return f.Text == "" })...).Or("identity/listed", reportedBy(len(targets)), env.Now())
}

// reportOddGUID is the finding for a GUID that no host has, if Redfish has not answered.
func reportOddGUID(host string, id machineIdentity) actions.Finding {
	if !id.MadeUp {
		return actions.NewFinding("identity/unlisted", actions.Warn, host, "its BMC may control another machine: its IPMI GUID "+id.UUID+
			" is not this host's UUID; check its bmc: address, or add that GUID to the list of machines")
	}

	f := actions.NewFinding("identity/unlisted", actions.Note, host, "its BMC is not verified: its IPMI GUID is no known host's UUID, as is usual with Supermicro").
		Advise("; to learn the UUIDs of all hosts, run: ", advice.Command("hosts list"))
	f.Leads = true
	return f
}

// unlike blocks a plan until it is overridden: a host that is off cannot report its new board.
func unlike(host string, id machineIdentity) actions.Finding {
	return actions.NewFinding("identity/unlike", actions.Block, host, id.Unlike+": correct its bmc: address, or override this if its hardware was replaced"+id.adviseOnGUID())
}

// adviseOnGUID names the lasting ways past a BMC that has a GUID of its own, or returns "".
func (id machineIdentity) adviseOnGUID() string {
	if !id.OddGUID {
		return ""
	}
	return ". If it is the right BMC, let Ringside read its Redfish (power pin), or add " + id.UUID + " to this host's line in the list of machines"
}

const correct = ": correct its bmc: address or the list of machines"

func reportedBy(n int) string {
	if n == 1 {
		return "the BMC belongs to its host (UUID or MAC address matches)"
	}
	return human.Count(n, "BMC") + " belong to their hosts (UUID or MAC address matches)"
}

// sameMachine returns nil if the BMC controls the machine that the plan was made for. That needs
// proof, unless the operator accepted a plan that had none.
func (j *job) sameMachine(ctx context.Context) error {
	machines, err := j.profile.ReadMachines()
	if err != nil {
		return err
	}
	was := j.Identity
	learnt, _ := j.set.Store.Learnt.Read() // a host whose file is unreadable has no proof
	switch now, err := j.set.identify(ctx, j.host, machines, learnt); {
	case err != nil:
		return err
	case now.Stranger != "":
		return stuck{"not started", now.Stranger}
	case now.Unlike != "" && was.Unlike == "":
		return stuck{"not started", now.Unlike}
	case was.BMC == "":
	case !now.sharesID(was) && (was.UUID != "" && now.UUID != "" || now.BMC != was.BMC):
		return stuck{"not started", "its BMC is not the one that the plan was made for"}
	case now.Unproven && !was.Unproven && was.Unlike == "":
		return stuck{"not started", "its BMC reports no UUID or MAC address that matches this host in the list of machines"}
	}
	return nil
}

// notAnother is the precondition of the step that erases a host. The step may wait for hours,
// so it asks again at its turn; a BMC that does not answer is reported then, in the host's record.
func (j *job) notAnother() actions.Precondition {
	return actions.Precondition{Text: "nothing shows that its BMC controls another machine", Holds: func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		if s := (stuck{}); errors.As(j.sameMachine(ctx), &s) {
			return errors.New(s.cause)
		}
		return nil
	}}
}

// stillConfigured returns an error if the configuration has withdrawn the host since the run began.
func (j *job) stillConfigured(ctx context.Context) error {
	if j.set.Current == nil {
		return nil
	}
	f, err := j.set.Current(ctx)
	if err != nil {
		return stuck{"not started", fleet.Reason(err)}
	}
	switch h, ok := f.Host(j.Name); {
	case !ok:
		return stuck{"not started", "it is not in the configuration any more"}
	case bmcOf(h) != bmcOf(j.host):
		return stuck{"not started", "its BMC has changed in the configuration"}
	case !j.Released && !slices.Contains(h.Tags, NewTag):
		return stuck{"not started", "it is not tagged " + NewTag + " any more"}
	}
	return nil
}
