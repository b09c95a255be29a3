package services

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strconv"

	"ringside/actions"
	"ringside/actions/reading/record"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
)

// Narrowed returns a service without some of its engines. A job moves
// to another engine. A singleton does not: the old one may still run, or start again with its host.
func Narrowed(s fleet.Service, without []string) fleet.Service {
	if len(without) == 0 {
		return s
	}
	isLeftOut := func(engine string) bool { return slices.Contains(without, engine) }

	out := s
	out.Roles = slices.Clone(s.Roles)
	for i, r := range s.Roles {
		if r.Kind != fleet.Singleton && r.Kind != fleet.LongLived {
			continue
		}
		for _, home := range slices.Concat(s.Places(r, fleet.Blue), s.Places(r, fleet.Green)) {
			if isLeftOut(home) {
				out.Roles[i].Engine = home
			}
		}
	}

	out.Engines = slices.DeleteFunc(slices.Clone(s.Engines), isLeftOut)
	out.Colours = maps.Clone(s.Colours)
	for c, engines := range s.Colours {
		out.Colours[c] = slices.DeleteFunc(slices.Clone(engines), isLeftOut)
	}
	return out
}

// EngineOf returns the engine that a proxy's server leads to, or "" if that is not clear. The port
// tells, or else the server's name or address.
func EngineOf(f *fleet.Fleet, s fleet.Service, c fleet.Colour, server traffic.Server) string {
	address, text, _ := net.SplitHostPort(server.Address)
	port, _ := strconv.Atoi(text)
	fitting := slices.DeleteFunc(slices.Clone(s.EnginesOf(c)), func(engine string) bool {
		first := s.Ports.On(engine).Port(c)
		return port < first || port >= first+s.Ports.Replicas()
	})

	if slices.Contains(fitting, server.Name) {
		return server.Name
	}
	if len(fitting) > 1 {
		fitting = slices.DeleteFunc(fitting, func(engine string) bool {
			e, _ := f.Engine(engine)
			names := []string{engine, cmp.Or(e.Host, engine), s.Ports.On(engine).IP}
			if u, err := url.Parse(e.Address); err == nil && u.Host != "" {
				names = append(names, u.Hostname())
			}
			return !slices.Contains(names, address) && !slices.Contains(names, server.Name)
		})
	}

	if len(fitting) != 1 {
		return ""
	}
	return fitting[0]
}

// TakeOut returns the steps that keep a colour's users from some servers.
func TakeOut(w World, s fleet.Service, c fleet.Colour, servers []record.Server) []actions.Step {
	return poolSteps(w, s, c, servers, StepTakeOut)
}

// PutBack returns the steps that end TakeOut.
func PutBack(w World, s fleet.Service, c fleet.Colour, servers []record.Server) []actions.Step {
	return poolSteps(w, s, c, servers, StepPutBack)
}

func poolSteps(w World, s fleet.Service, c fleet.Colour, servers []record.Server, key string) (steps []actions.Step) {
	for _, x := range w.Proxies(s.Name) {
		for _, server := range servers {
			if server.Proxy != x.Spec().Name || !x.Pools() {
				continue
			}

			takeOut := func(ctx context.Context, _ actions.Progress) error { return x.TakeOut(ctx, c, server.Name) }
			putBack := func(ctx context.Context, _ actions.Progress) error { return x.PutBack(ctx, c, server.Name, false) }
			step := actions.Step{Target: x.Target(s.Environment), Key: key, Do: takeOut, Undo: putBack,
				Name: fmt.Sprintf("take %s out of %s on %s", server.Engine, c, server.Proxy)}
			if key == StepPutBack {
				step.Name = fmt.Sprintf("put %s back into %s on %s", server.Engine, c, server.Proxy)
				step.Do = putBack
				step.Undo = takeOut
			}

			step.Done = func(ctx context.Context) (bool, error) {
				v, err := x.Look(ctx)
				if err != nil {
					return false, err
				}
				wrong := func(now traffic.Server) bool {
					return now.Name == server.Name && (now.State == traffic.Off) != (key == StepTakeOut)
				}
				return !slices.ContainsFunc(v.Side(c).Servers, wrong), nil
			}
			steps = append(steps, step)
		}
	}
	return steps
}
