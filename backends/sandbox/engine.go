package sandbox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/docker/sharing"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// engine implements Provider for a Docker engine.
type engine struct{ *docker.Engine }

// Labels used only on engines.
const (
	// labelPart repeats the object's own name. It is needed because a container inherits its
	// image's labels: if the image was committed from one of our containers, all the other
	// labels match.
	labelPart  = Label + ".part"
	labelOrder = Label + ".order"
	labelNeeds = "com.docker.compose.depends_on"

	labelOptional = Label + ".optional" // the services in labelNeeds that may fail
	labelRestart  = Label + ".restart"  // the restart policy while it is awake
)

func (e engine) Target() fleet.Target {
	s := e.Spec()
	return fleet.Target{Kind: fleet.KindEngine, Name: s.Name, Site: s.Site, Environment: s.Environment}
}

func (e engine) Takes(t fleet.Template) bool {
	return t.Compose != "" && (slices.Contains(t.Engines, e.Spec().Name) || t.Engines == nil && !fleet.IsProduction(e.Spec().Environment))
}

// belongs returns the ID of the sandbox that an object belongs to, or "".
func belongs(name string, labels map[string]string) string {
	if labels[labelPart] != name || !validID.MatchString(labels[labelID]) || !validName.MatchString(labels[Label]) {
		return ""
	}
	return labels[labelID]
}

// Of returns the sandbox that a container belongs to and its owner, or "".
func Of(c *docker.Container) (name, owner string) {
	if belongs(c.Name, c.Labels) == "" {
		return "", ""
	}
	return c.Labels[Label], c.Labels[labelOwner]
}

func (e engine) Read(ctx context.Context) ([]*Sandbox, time.Time, error) {
	h, err := e.Holdings(ctx, Label)
	if err != nil {
		return nil, time.Time{}, err
	}
	way := e.FindWay(ctx)
	found := map[string]*Sandbox{}
	of := func(name string, labels map[string]string) *Sandbox {
		id := belongs(name, labels)
		if id != "" && found[id] == nil {
			found[id] = &Sandbox{Lease: Lease{ID: id, Name: labels[Label], Owner: labels[labelOwner], Job: labels[labelJob]}, RunsOn: e.Target()}
		}
		return found[id]
	}
	for _, c := range h.Containers {
		s := of(c.Name, c.Labels)
		if s == nil {
			continue
		}
		if serial, err := strconv.Atoi(c.Labels[labelSerial]); err == nil {
			s.markers = append(s.markers, marker{c, serial})
			continue
		}
		p := Part{Kind: Container, ID: c.ID, Name: c.Name, Running: up(c), Users: strangers(h, c.ID, s.ID), Addresses: addresses(c, way),
			service: c.Service, needs: needsOf(c.Labels), always: c.Labels[labelRestart] == always, copier: c.Name == s.copier(), ran: c.State != docker.Created}
		p.order, _ = strconv.Atoi(c.Labels[labelOrder])
		s.Parts, s.outlets = append(s.Parts, p), append(s.outlets, h.Outlets[c.ID]...)
		s.OuterNetworks = append(s.OuterNetworks, c.Networks...)
	}
	resources := map[string][]docker.Resource{Volume: h.Volumes, Network: h.Networks, Image: h.Images}
	for _, kind := range PartKinds { // images come last, since they do not name an owner
		for _, r := range resources[kind] {
			if kind == Image {
				r.Labels = labelsOf(r.Name)
			}
			if s := of(r.Name, r.Labels); s != nil {
				s.Parts = append(s.Parts, Part{Kind: kind, ID: r.ID, Name: r.Name, Users: strangers(h, r.ID, s.ID)})
				s.outlets = slices.DeleteFunc(s.outlets, func(o docker.Outlet) bool { return r.Path != "" && strings.HasPrefix(o.Name, r.Path+"/") })
			}
		}
	}
	for _, s := range found {
		s.readMarkers()
		for _, part := range s.Listed { // an incomplete list does not prove that a volume is gone
			if name, ok := strings.CutPrefix(part, Volume+":"); ok && h.Partial && !slices.Contains(s.List(), part) && !e.VolumeGone(ctx, name) {
				return nil, time.Time{}, fmt.Errorf("engine %s does not list the volume %s of sandbox %s; check the volume's driver", e.Name(), name, s.Name)
			}
		}
		s.outlets = slices.DeleteFunc(s.outlets, func(o docker.Outlet) bool {
			return o.Kind == docker.NamedVolume && slices.Contains(s.List(), Volume+":"+o.Name)
		})
		slices.Sort(s.OuterNetworks)
		s.OuterNetworks = slices.DeleteFunc(slices.Compact(s.OuterNetworks), func(name string) bool {
			return !sharing.HasNames(name) || slices.Contains(slices.Concat(s.List(), s.Listed), Network+":"+name)
		})
		slices.SortStableFunc(s.Parts, func(a, b Part) int {
			return cmp.Or(slices.Index(PartKinds, a.Kind)-slices.Index(PartKinds, b.Kind), a.order-b.order, strings.Compare(a.Name, b.Name))
		})
	}
	all := slices.Collect(maps.Values(found))
	for _, s := range all {
		s.Shares = s.Sharing(s.outlets, all)
	}
	return all, h.Clock, nil
}

// needsOf reads a container's dependencies from its labels.
func needsOf(labels map[string]string) (out []compose.Dependency) {
	for need := range strings.SplitSeq(labels[labelNeeds], ",") {
		if f := strings.Split(need, ":"); len(f) > 1 {
			out = append(out, compose.Dependency{Service: f[0], Condition: f[1], Required: !slices.Contains(strings.Split(labels[labelOptional], ","), f[0])})
		}
	}
	return out
}

func up(c *docker.Container) bool {
	return c.State == docker.Running || c.State == docker.Paused || c.State == docker.Restarting
}

// strangers returns the containers outside a sandbox that depend on one of its parts, directly
// or through one of its containers.
func strangers(h *docker.Holdings, part, sandbox string) (names []string) {
	for _, user := range h.Users[part] {
		for _, c := range append([]*docker.Container{user}, h.Users[user.ID]...) {
			if belongs(c.Name, c.Labels) != sandbox {
				names = append(names, c.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// addresses returns a container's published ports, without duplicates.
func addresses(c *docker.Container, way docker.Way) (out []Address) {
	ports := slices.Clone(c.Ports)
	slices.SortStableFunc(ports, func(a, b docker.Port) int { return cmp.Or(int(a.Private)-int(b.Private), a.IP.Compare(b.IP)) }) // IPv4 first
	for _, p := range ports {
		a := Address{Service: c.Service, Inside: int(p.Private), Protocol: p.Protocol, Host: way.Host, Port: int(p.Public), Tunnel: way.TunnelTo(p)}
		if p.IP.IsValid() && !p.IP.IsUnspecified() {
			a.Host = p.IP.String()
		}
		if p.Public != 0 && up(c) && !slices.ContainsFunc(out, func(b Address) bool { return b.Inside == a.Inside && b.Protocol == a.Protocol }) {
			out = append(out, a)
		}
	}
	return out
}

const (
	always    = "always"
	completed = docker.WhenCompleted
)

// Start starts the containers, each as soon as its dependencies are ready. It does not rerun a
// task that has completed, or one that a running service has waited for.
func (e engine) Start(ctx context.Context, s *Sandbox) error {
	tasks, err := e.listCompleted(ctx, s)
	if err != nil {
		return err
	}

	return inOrder(len(s.Parts), func(i, earlier int) bool {
		return slices.ContainsFunc(s.Parts[i].needs, func(d compose.Dependency) bool { return d.Service == s.Parts[earlier].service })
	}, func(i int) error {
		p := s.Parts[i]
		served := func(o Part) bool {
			return o.Running && slices.ContainsFunc(o.needs, func(d compose.Dependency) bool { return d.Service == p.service && d.Condition == completed })
		}
		isOver := slices.Contains(tasks, p.Name) || slices.ContainsFunc(s.Parts, served)
		if p.Kind != Container || p.copier || isOver {
			return nil
		}
		if p.always { // see Stop
			c, err := e.Get(ctx, p.ID)
			if err == nil && c.Policy != always {
				err = e.SetPolicy(ctx, p.ID, always)
			}
			if err != nil {
				return err
			}
		}
		if p.Running {
			return nil
		}
		for _, need := range p.needs {
			if err := e.await(ctx, s, p, need); err != nil && (need.Required || ctx.Err() != nil) {
				return err
			}
		}
		return explainTakenPort(e.Engine.Start(ctx, p.ID))
	})
}

// await waits until every container of a service meets the condition that p has for it.
func (e engine) await(ctx context.Context, s *Sandbox, p Part, need compose.Dependency) error {
	if !slices.ContainsFunc(s.Parts, func(o Part) bool { return o.service == need.Service }) {
		return fmt.Errorf("%s depends on %s, which no longer exists", p.service, need.Service)
	}
	for _, other := range s.Parts {
		pause := patience()
		for pause.Max = 100 * time.Millisecond; other.service == need.Service && need.Condition != "service_started"; {
			if waits, err := e.awaited(ctx, other, need.Condition == completed); err != nil {
				return err
			} else if waits == "" {
				if err := e.checkMeets(ctx, other, need.Condition); err != nil {
					return fmt.Errorf("%s cannot start: %w", p.service, err)
				}
				break
			} else if !pause.Wait(ctx) {
				return fmt.Errorf("%s: %w", waits, ctx.Err())
			}
		}
	}
	return nil
}

// checkMeets is for a part that has nothing left to wait for.
func (e engine) checkMeets(ctx context.Context, p Part, condition string) error {
	c, err := e.Get(ctx, p.ID)
	switch {
	case err != nil, c.Meets(condition):
		return err
	case c.State == docker.Running:
		return fmt.Errorf("it waits for %s to be healthy, which has no health check; add one, or use the condition service_started", p.service)
	}
	return fmt.Errorf("it waits for %s to be healthy, which has exited", p.service)
}

// Awaited reports a service that has failed before one that is not ready. It passes over a failure if all
// that depend on that service can do without it.
func (e engine) Awaited(ctx context.Context, s *Sandbox) (first string, _ error) {
	for _, p := range s.Parts {
		if p.Kind != Container || p.copier {
			continue
		}
		wanted := func(required bool) bool {
			return slices.ContainsFunc(s.Parts, func(o Part) bool {
				return slices.ContainsFunc(o.needs, func(d compose.Dependency) bool { return d.Service == p.service && d.Required == required })
			})
		}

		waits, err := e.awaited(ctx, p, false)
		isOptional := wanted(false) && !wanted(true)
		if errors.As(err, new(*fleet.Error)) || (err != nil && !isOptional) {
			return "", err
		}
		first = cmp.Or(first, waits)
	}
	return first, nil
}

// ErrRestarting marks the failure of a container that its restart policy starts again.
var ErrRestarting = errors.New("is restarting")

// awaited returns the reason a container is not ready yet. A container that exited with
// code 0 is treated as a finished job, and counts as ready.
func (e engine) awaited(ctx context.Context, p Part, toExit bool) (string, error) {
	c, err := e.Get(ctx, p.ID)
	switch {
	case err != nil:
		return "", err
	case c.Meets(completed):
		return "", nil
	case c.State == docker.Restarting && c.ExitCode != 0 && !toExit:
		e.KeepLog(ctx, c.ID, p.service)
		return "", advice.Errorf("%s exited with code %d, and %w; see %s", p.service, c.ExitCode, ErrRestarting, advice.Command("containers logs", c.Engine+"/"+c.Name))
	case c.State == docker.Exited, c.State == docker.Dead:
		e.KeepLog(ctx, c.ID, p.service)
		return "", advice.Errorf("%s exited with code %d; see %s", p.service, c.ExitCode, advice.Command("containers logs", c.Engine+"/"+c.Name))
	case c.Health == docker.Unhealthy:
		e.KeepLog(ctx, c.ID, p.service)
		return "", advice.Errorf("%s is unhealthy%s; see %s", p.service, e.quoteHealthCheck(ctx, c.ID), advice.Command("containers logs", c.Engine+"/"+c.Name))
	case c.Health == docker.Starting:
		return p.service + " is not healthy yet", nil
	case c.State != docker.Running || toExit:
		return fmt.Sprintf("%s is still %s", p.service, c.State), nil
	}
	return "", nil
}

func (e engine) quoteHealthCheck(ctx context.Context, id string) string {
	d, err := e.Inspect(ctx, id)
	if err != nil || len(d.HealthLog) == 0 {
		return ""
	}
	last := d.HealthLog[len(d.HealthLog)-1]
	said := strings.Join(strings.Fields(last.Output), " ")
	return strings.TrimSuffix(fmt.Sprintf(": its check exits with code %d: %.200s", last.ExitCode, said), ": ")
}

// KeepLogIfLate passes on the log of the first part that is not ready, if the wait in ctx has been ended.
func (h Handle) KeepLogIfLate(ctx context.Context, s *Sandbox) {
	e, isEngine := h.Provider.(engine)
	if !isEngine || ctx.Err() == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 3*time.Second)
	defer cancel()
	for _, p := range s.Parts {
		if p.Kind != Container || p.copier {
			continue
		}
		if waits, _ := e.awaited(ctx, p, s.awaits(p.service, completed)); waits != "" {
			e.KeepLog(ctx, p.ID, p.service)
			return
		}
	}
}

// Stop stops the containers. An engine that restarts would start those with "restart: always"
// again, so they get "unless-stopped" until the sandbox wakes. They are stopped even if that fails.
func (e engine) Stop(ctx context.Context, s *Sandbox) (failed error) {
	for _, p := range slices.Backward(s.Parts) {
		if p.Kind != Container {
			continue
		}
		c, err := e.Get(ctx, p.ID)
		if err == nil && c.Policy == always {
			err = e.SetPolicy(ctx, p.ID, "unless-stopped")
		}
		if err != nil && p.always && !docker.Refused(err) { // an engine that refuses would do so every time
			failed = fmt.Errorf("%s may start again when the engine restarts: %w", p.Name, err)
		}
		if !p.Running {
			continue
		}
		if err := e.Engine.Stop(ctx, p.ID, nil); err != nil && !docker.IsNotFound(err) {
			return err
		}
	}
	return failed
}

func (e engine) Remove(ctx context.Context, p Part) (err error) {
	switch p.Kind {
	case Container:
		err = e.Engine.Remove(ctx, p.ID, true, false) // its volumes are separate parts
	case Volume:
		err = e.RemoveVolume(ctx, p.Name)
	case Network:
		err = e.RemoveNetwork(ctx, p.ID)
	case Image:
		err = e.Untag(ctx, p.Name)
	}
	if docker.IsNotFound(err) {
		return nil
	}
	return err
}
