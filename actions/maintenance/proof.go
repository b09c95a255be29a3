package maintenance

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ringside/actions"
	"ringside/actions/planning/unreverted"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/ringpush"
	"ringside/backends/base/human"
	"ringside/backends/ssh"
	"ringside/backends/swift"
)

// before is a host's part in pools and in Swift when its turn came. The runner notes what else worked.
type before struct {
	Boot     string   `json:"boot"`
	Services []string `json:"services,omitempty"` // with a live copy there
	Disks    []string `json:"disks,omitempty"`    // of Swift
	Servers  []server `json:"servers,omitempty"`
	Proxies  []string `json:"proxies,omitempty"` // of Swift
}

// anyKernel accepts the kernel that a host boots, such as one that is pinned.
const anyKernel = "any"

// returns reports whether the engine starts a running container again after a boot.
func returns(policy string) bool { return policy == "always" || policy == "unless-stopped" }

// note records what the host has now.
func (h *host) note(ctx context.Context, pr actions.Progress) error {
	now, err := h.recent(ctx)
	if err != nil {
		return err
	}
	f, err := h.facts(ctx, h.name())
	if err != nil {
		return actions.NothingDone(err)
	}
	if why := h.doubt(now, h.name()); why != "" {
		return actions.NothingDone(plainError(why))
	}
	was := &before{Boot: f.BootID, Servers: h.serversOf(now, h.name()), Proxies: h.proxiesOn(now, h.name()), Services: h.liveOn(now)}
	for _, c := range now.Clusters {
		for _, n := range c.NodesOf(h.name()) {
			for _, d := range n.Devices {
				if d.State == swift.DeviceOK {
					was.Disks = append(was.Disks, d.ID())
				}
			}
		}
	}
	text, err := json.Marshal(was)
	h.noted = was
	pr.Note(actions.Notes{noteWave: {strconv.Itoa(h.number)}, noteBefore: {string(text)}})
	return err
}

// liveOn returns the services that have a healthy live copy on the host.
func (h *host) liveOn(now *picture) (out []string) {
	for _, s := range now.Services {
		if s.Live != "" && slices.ContainsFunc(s.Colour(s.Live).Serving(), func(e string) bool { return h.placeOf(e) == h.name() }) {
			out = append(out, s.Name)
		}
	}
	return out
}

// before returns what note found, in this execution or an earlier one.
func (h *host) before() (*before, error) {
	if h.noted == nil {
		var was before
		earlier := h.earlier()[h.name()]
		text := earlier[keyHold].Notes[noteBefore]
		if len(text) != 1 || json.Unmarshal([]byte(text[0]), &was) != nil {
			return nil, errors.New("the run has no record of the host's earlier state")
		}
		was.Boot = slices.Concat(earlier[keyCommand].Notes[noteBoot], earlier[keyChange].Notes[noteBoot], []string{was.Boot})[0]
		h.noted = &was
	}
	return h.noted, nil
}

// awaitProof waits, up to the timeout, until missing finds nothing.
func (h *host) awaitProof(ctx context.Context, pr actions.Progress, missing func(context.Context, *before, time.Time) (string, error)) error {
	was, err := h.before()
	if err != nil {
		return err
	}
	return await(ctx, pr, h.Timeout, func(after time.Time) (string, error) { return missing(ctx, was, after) })
}

func (h *host) prove(ctx context.Context, pr actions.Progress) error {
	if err := h.awaitProof(ctx, pr, h.missing); err != nil {
		return err
	}
	h.backAt = time.Now()

	if err := h.awaitProof(ctx, pr, h.runCheck); err != nil {
		return err
	}

	defer pr.Note(nil)
	_, err := actions.AwaitHealth(ctx, actions.Awaiting{Waiting: func(what string) {
		pr.Note(actions.Notes{unreverted.NoteWaiting: {"the host: " + what}})
	}})
	return err
}

// missing returns the first thing that keeps the host from taking its part in pools and in Swift again.
func (h *host) missing(ctx context.Context, was *before, after time.Time) (string, error) {
	f, err := h.facts(ctx, h.name())
	switch {
	case ssh.EndedCredential(err) != nil:
		return "", err
	case err != nil:
		return "the host: " + err.Error(), nil
	case h.Kernel == anyKernel:
	case h.Kernel != "" && f.Kernel != h.Kernel:
		return "", fmt.Errorf("it runs kernel %s, not %s", f.Kernel, h.Kernel)
	case h.Kernel == "" && f.BootID != was.Boot && f.OldKernel():
		return "", fmt.Errorf("it booted kernel %s, although %s is installed; if that is intended, roll the run back and start a new run with --kernel any", f.Kernel, f.Installed)
	}

	if !h.member.Storage && len(was.Services)+len(was.Proxies) == 0 && h.balancers() == nil {
		return "", nil
	}
	now, err := h.read(ctx, after)
	if err != nil {
		return "", err
	}
	return cmp.Or(h.missingServices(now, was), h.missingSwift(now, was)), nil
}

// balancers returns the services that have a proxy on the host.
func (h *host) balancers() (out []string) {
	for _, s := range h.env.Fleet.Services {
		for _, t := range s.Traffic {
			if t.SSH == h.name() {
				out = append(out, s.Name)
			}
		}
	}
	return out
}

func (h *host) missingServices(now *picture, was *before) string {
	live := h.liveOn(now)
	for _, s := range now.Services {
		silent := slices.ContainsFunc(s.Proxies, func(p deployed.ProxyState) bool { return p.View == nil })
		switch {
		case slices.Contains(h.balancers(), s.Name) && (s.Live == "" || silent):
			return "the proxies of service " + s.Name + " to answer and agree"
		case slices.Contains(was.Services, s.Name) && !slices.Contains(live, s.Name):
			return "a healthy live copy of service " + s.Name
		}
	}
	return ""
}

func (h *host) missingSwift(now *picture, was *before) string {
	for _, address := range was.Proxies {
		if p := now.proxy(address); p.State != swift.Up && !p.Disabled {
			return "Swift proxy " + address + ", which does not answer"
		}
	}
	for _, c := range now.Clusters {
		if why := h.unreadRings(c); why != "" && h.member.Storage {
			return "Swift: " + why
		}
		for _, n := range c.NodesOf(h.name()) {
			switch {
			case n.State != swift.Up:
				return "its storage node, which does not answer"
			case len(n.Dead()) > 0:
				return "its " + n.Dead()[0].String()
			case !swift.IsKnown(n.Facts.RingMD5) || n.StaleRings != nil:
				return "the right rings " + human.Few(n.StaleRings, 3)
			case n.ConfDiffers:
				return "the right swift.conf"
			case n.DriftKnown && n.Drift.Abs() > ringpush.DriftLimit:
				return "its clock, which is off"
			}
			for _, d := range n.Devices {
				if d.State != swift.DeviceOK && slices.Contains(was.Disks, d.ID()) {
					return fmt.Sprintf("disk %s, which is %s", d.Label(), d.State)
				}
			}
		}
	}
	return ""
}
