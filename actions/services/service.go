// Package services provides the code shared by all service plans: reading both colours, the
// cross-machine lock, the gate, and checks of engines and proxies.
package services

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/actions/reading/present"
	"ringside/actions/reading/record"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/traffic"
)

// World provides access to the engines and proxies of services.
type World interface {
	Engine(name string) (*docker.Engine, bool)
	Proxies(service string) []*traffic.Proxy
}

// readLimit is the timeout for the first read of an engine or proxy, which may go over SSH.
// An engine or proxy that takes longer would not complete an action either.
const readLimit = 5 * time.Second

// Find returns the service that a target names.
func Find(env *actions.Env, t fleet.Target) (fleet.Service, error) {
	if env.Fleet != nil {
		if s, ok := env.Fleet.Service(t.Name); ok {
			return s, nil
		}
	}
	return fleet.Service{}, fmt.Errorf("service %q is no longer in the configuration", t.Name)
}

// Look reads a service's containers and proxies concurrently, bypassing cached state.
func Look(ctx context.Context, w World, s fleet.Service) deployed.Service {
	return look(ctx, w, s, readLimit)
}

func look(ctx context.Context, w World, s fleet.Service, engineLimit time.Duration) deployed.Service {
	limits := present.ServiceLimits{Engine: engineLimit, Proxy: readLimit}
	return present.ReadService(ctx, s, w.Proxies(s.Name), limits, func(ctx context.Context, engine string) (record.Holdings, error) {
		return Holdings(ctx, w, engine, s.Name)
	})
}

// Container returns the name of the container that a run creates for a colour.
func Container(service string, c fleet.Colour, run string) string {
	return fmt.Sprintf("%s-%s-%s", service, c, run)
}

// ContainerTarget returns a service's container as a step target.
func ContainerTarget(s fleet.Service, engine string, id, name string) fleet.Target {
	return fleet.Target{Kind: fleet.KindContainer, Scope: engine, ID: id, Name: name, Environment: s.Environment}
}

// VolumeTarget returns the target for one of a service's volumes.
func VolumeTarget(s fleet.Service, engine, name string) fleet.Target {
	return fleet.Target{Kind: fleet.KindVolume, Scope: engine, Name: name, Environment: s.Environment}
}

// Tell collects findings while a plan is being built.
type Tell struct {
	Findings []actions.Finding
	Back     bool   // the plan is a rollback
	rival    string // see TakeOver
}

// Add adds the finding with the given ID.
func (t *Tell) Add(id string, level actions.Level, subject, format string, args ...any) {
	f := actions.NewFinding(id, level, subject, fmt.Sprintf(format, args...))
	f.Advice = advice.Among(args)
	f.Options = advice.OptionsAmong(args)
	t.Findings = append(t.Findings, f)
}

// Offer gives the last finding the options that its text names.
func (t *Tell) Offer(options ...advice.Option) { t.Findings[len(t.Findings)-1].Options = options }

// Unseen is like Add, for something that could not be checked.
func (t *Tell) Unseen(id string, level actions.Level, subject, format string, args ...any) {
	t.Add(id, level, subject, format, args...)
	t.Findings[len(t.Findings)-1].Unchecked = true
}

// Proxies checks that the reachable proxies agree with each other and with their saved
// configs. Proxies that missed a switch are corrected by the plan.
func (t *Tell) Proxies(st Present) {
	for _, p := range st.Proxies {
		subject := st.Name + "/" + p.Name
		switch {
		case p.View == nil:
			continue // reported by Silent
		case !p.View.Agrees() && !slices.Contains(st.Behind, p.Name):
			t.Add("proxy/unsaved", actions.Block, subject, "sends users to %s, but its saved config says %s: first run %s", p.View.LiveName, p.View.KeptName, advice.Action("service.settle", st.Target()))
		}
		for _, g := range p.View.Gaps {
			if g.Promise == traffic.Saves { // after a reload, users would need the colour that a deploy or retire removes
				level := actions.Warn
				if t.Back { // a warning would make --yes ask for a reason
					level = actions.Note
				}
				t.Add("proxy/saved", level, subject, "%s", g)
			}
		}
		if p.View.Insecure != "" {
			t.Add("proxy/insecure", actions.Note, subject, "%s", p.View.Insecure)
		}
	}
	for _, p := range st.Proxies {
		if p.View != nil && p.View.Splits() && !slices.Contains(st.Behind, p.Name) {
			t.Add("canary/running", actions.Block, st.Name, "has a canary, with %d %% of users on %s: let its run finish, or end it: %s", p.View.Canary.Percent, p.View.Canary.To, advice.Action("service.abort", st.Target()))
			break
		}
	}
	if len(st.Behind) > 0 {
		t.Add("proxy/late", actions.Note, st.Name, "%s missed the last switch: this plan switches it along with the others", strings.Join(st.Behind, ", "))
	}
	if slices.ContainsFunc(st.Proxies, func(p deployed.ProxyState) bool { return p.View != nil && p.View.Unknown() }) && st.Live == "" {
		t.Unseen("proxy/unknown", actions.Block, st.Name, "has no known live colour: %s; to reload the proxy, run: %s", st.Why, advice.Action("service.settle", st.Target()))
	} else if i := slices.IndexFunc(st.Proxies, func(p deployed.ProxyState) bool { return p.View != nil && p.View.Live == "" }); i >= 0 && st.Blue.Empty() && st.Green.Empty() {
		t.Add("proxy/split", actions.Block, st.Name, "sends users to %s: %s", st.Proxies[i].View.LiveName, traffic.ToAdopt)
	} else if st.Live == "" && st.Settled() && !st.Headless() {
		t.Add("proxy/split", actions.Block, st.Name, "no colour is live on all proxies: %s; resume or roll back the unfinished run, or switch by hand", st.Why)
	}
}

// Addresses checks that the proxies route a colour to the addresses where its containers
// are published; otherwise another program could pass the gate. On the engines listed in
// open, the container uses host networking and may listen on any address.
func (t *Tell) Addresses(st deployed.Service, c fleet.Colour, open ...string) {
	for _, p := range st.Colour(c).Strays {
		t.Add("proxy/unassigned", actions.Block, p.Engine+"/"+p.Container.Name, "may receive traffic, although colours: does not assign %s to %s; remove it, and remove its server from the proxies", c, p.Engine)
	}
	for _, p := range st.Proxies {
		if p.View == nil {
			continue
		}
		side := p.View.Side(c)
		known := 0
		ports := map[string]bool{}
		for _, srv := range side.Servers {
			if i := strings.LastIndexByte(srv.Address, ':'); i >= 0 {
				known++
				ports[srv.Address[i+1:]] = true
			}
		}
		if len(side.Servers) == 0 && p.Kind == "haproxy" {
			t.Add("proxy/no-backend", actions.Block, st.Name+"/"+p.Name, "its backend %s is missing or has no server: add it to the proxy's configuration and reload", side.Name)
		}
		if known == 0 {
			continue
		}

		var otherCause string
		if p.Kind == "haproxy" {
			otherCause = "; if both are right, delete HAProxy's stale server-state-file and reload"
		}
		for _, e := range st.EnginesOf(c) {
			if slices.Contains(side.Lacks, e) { // the next deploy adds it
				continue
			}
			at := st.Ports.On(e)
			for n := 2; n <= st.Ports.Count; n++ {
				if port := fmt.Sprint(at.Nth(n).Port(c)); !ports[port] {
					t.Add("proxy/port", actions.Block, st.Name+"/"+p.Name, "%s has no server with port %s, where %s publishes container %d of %s: add it, or lower ports.count in ringside.yaml", side.Name, port, e, n, c)
				}
			}
			if port := fmt.Sprint(at.Port(c)); !ports[port] {
				t.Add("proxy/port", actions.Block, st.Name+"/"+p.Name, "%s has no server with port %s, where %s publishes %s: correct the proxy's configuration, or ports: in ringside.yaml%s", side.Name, port, e, c, otherCause)
			} else if why := astray(side, at.IP, port); why != "" && !slices.Contains(open, e) {
				t.Add("proxy/address", actions.Block, st.Name+"/"+p.Name, "%s", why)
				break // one fix covers all engines
			}
		}
	}
}

// astray explains why a proxy cannot reach a published address, and how to fix it. It
// returns "" if it finds no problem.
func astray(side traffic.Side, ip, port string) string {
	here, err := netip.ParseAddr(ip)
	if err != nil || here.IsUnspecified() {
		return ""
	}
	wants := ""
	for _, srv := range side.Servers {
		host, p, err := net.SplitHostPort(srv.Address)
		if err != nil || p != port {
			continue
		}
		there, err := netip.ParseAddr(host)
		if srv.State == traffic.Up || err != nil || there.Unmap() == here.Unmap() { // a host name could resolve to any address
			return ""
		}
		wants = srv.Address
	}
	if wants == "" {
		return ""
	}
	return fmt.Sprintf("%s sends users to %s, but the port is published only on %s: add ip: 0.0.0.0, or the address that the proxy uses, next to the ports in ringside.yaml", side.Name, wants, net.JoinHostPort(ip, port))
}

// Costs adds findings about how switching these proxies affects users, and about the
// promises that they cannot keep.
func (t *Tell) Costs(st deployed.Service) {
	for _, p := range st.Proxies {
		if p.View == nil {
			continue
		}
		for _, n := range p.View.Notes {
			level := actions.Note
			if open := p.View.Side(st.Live).Sessions; n == p.View.CutsStreams {
				level = actions.Warn
				if open >= 0 {
					n += "; " + human.Count(open, "session") + " open now"
				}
			}
			t.Add("proxy/cost", level, st.Name+"/"+p.Name, "%s", n)
		}
		if !t.Back && p.Kind != "haproxy" && p.View.Uncounted() == "" {
			t.Add("proxy/hangs", actions.Note, st.Name+"/"+p.Name, "a page that hangs counts as failed only once the user or the proxy stops waiting")
		}
		for _, g := range p.View.Gaps {
			level := actions.Note // a warning would make every swap and rollback with --yes ask for a reason
			switch g.Promise {
			case traffic.Saves:
				continue // reported by Proxies
			case traffic.Switches:
				level = actions.Block
			}
			t.Add("proxy/"+string(g.Promise), level, st.Name+"/"+p.Name, "%s", g)
		}
	}
}

// Short abbreviates a digest for display.
func Short(digest string) string {
	_, hex, ok := strings.Cut(digest, ":")
	if !ok {
		return digest
	}
	return hex[:min(12, len(hex))]
}

// Named formats a release: "1.9.2 (sha256 0123456789ab)".
func Named(r deployed.Release) string {
	switch {
	case r == (deployed.Release{}):
		return "nothing"
	case r.Version == "" && r.Digest == "":
		return r.Image
	case r.Version == "":
		return "sha256 " + Short(r.Digest)
	case r.Digest == "":
		return r.Version
	}
	return fmt.Sprintf("%s (sha256 %s)", r.Version, Short(r.Digest))
}

// Holds formats a colour and its release: "blue 1.9.2 (sha256 0123456789ab)".
func Holds(c fleet.Colour, r deployed.Release) string {
	if r == (deployed.Release{}) {
		return string(c) + ", which is empty"
	}
	return string(c) + " " + Named(r)
}

// Check returns a read-only step. It has nothing to undo and is repeated on resume.
func Check(s actions.Step, do func(context.Context, actions.Progress) error) actions.Step {
	passed := false // used by a single lane, so no race
	s.Looks = true
	s.Done = func(context.Context) (bool, error) { return passed, nil }
	s.Do = func(ctx context.Context, p actions.Progress) error {
		err := do(ctx, p)
		passed = err == nil
		cutShort := errors.Is(ctx.Err(), context.Canceled)
		if !passed && (cutShort || errors.As(err, new(inconclusive))) {
			p.Note(actions.Notes{noteInconclusive: {"true"}})
		}
		return actions.NothingDone(err)
	}
	s.Undo = func(context.Context, actions.Progress) error { return nil }
	s.Undone = func(context.Context) (bool, error) { return true, nil }
	return s
}
