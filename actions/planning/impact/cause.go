package impact

import (
	"fmt"
	"strings"

	"ringside/backends/fleet"
)

// Explain sets Cause on problems that result from another problem: those on a host that
// lost power, and those of containers on an unreachable engine.
func Explain(f *fleet.Fleet, problems []Problem) {
	dark, silent := map[string]string{}, map[string]string{} // causes by host and by engine
	for _, p := range problems {
		for _, h := range p.dark {
			dark[h] = p.ID
		}
		if strings.HasPrefix(p.ID, "docker/unreachable/") {
			silent[p.Subject.Name] = p.ID
		}
	}
	for i := range problems {
		p := &problems[i]
		cause := dark[HostOf(f, p.Subject)]
		if cause == "" && p.Subject.Kind == fleet.KindContainer {
			cause = silent[p.Subject.Scope]
		}
		if cause != p.ID {
			p.Cause = cause
		}
	}
}

// Causes returns the root problems, each annotated with the problems it caused.
func Causes(problems []Problem) (out []Problem) {
	follow := map[string][]string{}
	for _, p := range problems {
		if p.Cause != "" {
			follow[p.Cause] = append(follow[p.Cause], p.Subject.String()+" "+p.Text)
		}
	}
	for _, p := range problems {
		if p.Cause != "" {
			continue
		}
		if f := follow[p.ID]; f != nil {
			p.Text, p.Why = fmt.Sprintf("%s; causes %s", p.Text, many(len(f), "other problem", "other problems")), strings.Join(f, ", ")
		}
		out = append(out, p)
	}
	return out
}

// HostOf returns the host that t is on, or "" if unknown.
func HostOf(f *fleet.Fleet, t fleet.Target) string {
	switch t.Kind {
	case fleet.KindHost, fleet.KindNode: // nodes are named after their hosts
		return t.Name
	case fleet.KindDevice:
		node, _, _ := strings.Cut(t.Name, "/")
		return node
	case fleet.KindEngine:
		e, _ := f.Engine(t.Name)
		return e.Host
	case fleet.KindContainer:
		e, _ := f.Engine(t.Scope)
		return e.Host
	}
	return ""
}
