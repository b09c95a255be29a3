package install

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/install"
)

// identity is what a plan learnt about the machine behind a host's BMC. It is empty in the runs
// of releases that did not ask.
type identity struct {
	Stranger string `json:"stranger,omitempty"` // why it is another machine
	Unproven bool   `json:"unproven,omitempty"` // the BMC reports nothing that the list names
	Proven   bool   `json:"proven,omitempty"`
	UUID     string `json:"uuid,omitempty"` // as the BMC reports it
	BMC      string `json:"bmc,omitempty"`  // where the BMC was asked
}

func bmcOf(h fleet.Host) string {
	if h.BMC == nil {
		return ""
	}
	return fmt.Sprintf("%s:%d/%s", h.BMC.Address, h.BMC.Port, h.BMC.System)
}

// identify asks a host's BMC which machine it controls.
func identify(ctx context.Context, b BMC, h fleet.Host, machines install.Machines) (identity, error) {
	id := identity{BMC: bmcOf(h)}
	said, err := b.Identity(ctx)
	if err != nil {
		return id, err
	}
	id.Proven, id.Stranger = machines.Identify(h.Name, said.UUID, said.MACs)
	id.UUID, id.Unproven = install.UUID(said.UUID), !id.Proven && id.Stranger == ""
	return id, nil
}

// identityGuard refuses to erase a machine that is not the listed one.
func identityGuard(set func() *Set) actions.Guard {
	return actions.Guard{Name: "identity", Check: func(_ context.Context, _ *actions.Env, plan *actions.Plan) actions.Answer {
		var p params
		if !Follows(plan.Kind) || plan.Undo || json.Unmarshal(plan.Params, &p) != nil {
			return actions.DoesNotApply
		}
		var out []actions.Finding
		proven := 0
		for _, e := range p.Hosts {
			switch r, err := set().Book.Record(e.Name); {
			case err == nil && !p.erases(e, &r):
			case e.Identity.Stranger != "":
				f := actions.NewFinding("identity/stranger", actions.Block, e.Name, e.Identity.Stranger+": correct its bmc: address or the list of machines")
				f.Firm = true
				out = append(out, f)
			case e.Identity.Unproven && e.Identity.UUID != "":
				out = append(out, actions.NotChecked("identity/unlisted", e.Name, "its BMC may control another machine: add its UUID to the list of machines"))
			case e.Identity.Unproven:
				out = append(out, actions.NotChecked("identity/unreported", e.Name, "its BMC may control another machine: it reports no UUID, and no listed MAC address"))
			case e.Identity.Proven:
				proven++
			}
		}
		if out == nil && proven == 0 { // a BMC that could not be asked has its own finding, and is asked before the erase
			return actions.DoesNotApply
		}
		return actions.Found(out...).Or("identity/listed", "the listed UUID or MAC address is reported by "+fleet.Count(proven, "BMC"), p.Made)
	}}
}

// sameMachine returns nil if the BMC controls the machine that the plan was made for. That needs
// proof, unless the operator accepted a plan that had none.
func (j *job) sameMachine(ctx context.Context) error {
	machines, err := j.profile.ReadMachines()
	if err != nil {
		return err
	}
	was := j.Identity
	switch now, err := identify(ctx, j.bmc, j.host, machines); {
	case err != nil:
		return err
	case now.Stranger != "":
		return stuck{"not started", now.Stranger}
	case was.BMC == "":
	case !install.SameUUID(was.UUID, now.UUID) && (was.UUID != "" && now.UUID != "" || now.BMC != was.BMC):
		return stuck{"not started", "its BMC is not the one that the plan was made for"}
	case now.Unproven && !was.Unproven:
		return stuck{"not started", "its BMC reports no UUID or MAC address that the list of machines gives to it"}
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
