package swift

import (
	"fmt"
	"slices"
	"strings"
)

// Dead describes unresponsive servers of one kind on a node that is otherwise up. The other
// servers still report on the disks, but data of this kind is unreachable.
type Dead struct {
	Kinds []Kind
	Ports []int
	Of    int // total number of ports for this kind, according to the rings
	Why   string

	WrongKind bool // another kind of server answers on the first of the ports
}

// String returns "object server" or, with one port per disk, "2 of 24 object servers".
func (d Dead) String() string {
	words := make([]string, len(d.Kinds))
	for i, k := range d.Kinds {
		words[i] = string(k)
	}
	name := strings.Join(words, "/") + " server"
	if d.Of > 1 {
		return fmt.Sprintf("%d of %d %ss", len(d.Ports), d.Of, name)
	}
	return name
}

// Says returns a full sentence, such as "object server does not answer".
func (d Dead) Says() string {
	if len(d.Ports) > 1 {
		return d.String() + " do not answer"
	}
	return d.String() + " does not answer"
}

// Dead returns the unresponsive servers on a node that is up.
func (n *NodeView) Dead() (out []Dead) {
	if n.State != Up || n.Facts == nil {
		return nil
	}
	of := map[string]int{}
	at := map[string]int{}
	for _, s := range n.Facts.Servers {
		kinds := fmt.Sprint(s.Kinds)
		of[kinds]++
		if len(s.Kinds) == 0 || s.State() != Down {
			continue
		}
		i, known := at[kinds]
		if !known {
			i = len(out)
			at[kinds] = i
			out = append(out, Dead{Kinds: s.Kinds, Why: s.explain(), WrongKind: s.Up.Err == nil})
		}
		out[i].Ports = append(out[i].Ports, s.Port)
	}
	for i := range out {
		out[i].Of = of[fmt.Sprint(out[i].Kinds)]
	}
	return out
}

// ServerCount counts all the servers that the rings expect.
func (o *Overview) ServerCount() (c Count) {
	for _, n := range o.Nodes {
		for _, p := range n.place.ports {
			if len(p.kinds) == 0 {
				continue
			}
			s := n.State
			if s == Up {
				s = n.serverAt(p.number)
			}
			c.add(s)
		}
	}
	return c
}

// serverAt returns the state of the server on a port. The node must be up.
func (n *NodeView) serverAt(number int) State {
	for _, s := range n.Facts.Servers {
		if s.Port == number {
			return s.State()
		}
	}
	return Unknown
}

// serverFor is serverAt for one ring. A port that several rings name serves only those of its own kind.
func (n *NodeView) serverFor(m Member) State {
	isOfOtherKind := func(s Server) bool {
		s.Kinds = []Kind{m.Kind}
		return s.Port == m.Port && s.IsWrongKind()
	}
	if slices.ContainsFunc(n.Facts.Servers, isOfOtherKind) {
		return Down
	}
	return n.serverAt(m.Port)
}

// State is Unknown until the server has been asked. One of the wrong kind is Down, since it serves
// none of the data that the rings expect there.
func (s Server) State() State {
	switch {
	case gone(s.Up.Err), s.IsWrongKind():
		return Down
	case s.Up.Err != nil, s.Up.At.IsZero():
		return Unknown
	}
	return Up
}

// IsWrongKind reports whether the server calls itself a kind that no ring expects on its port.
func (s Server) IsWrongKind() bool {
	name, isSwift := strings.CutSuffix(s.Up.Value, "-server")
	kind := Kind(name)
	return isSwift && len(s.Kinds) > 0 && slices.Contains(Kinds, kind) && !slices.Contains(s.Kinds, kind)
}

// explain says why a server is down.
func (s Server) explain() string {
	if s.Up.Err != nil {
		return why(s.Up.Err)
	}
	return "the " + s.Up.Value + " answers there instead"
}

// HasDoubtfulServer reports whether a server of a node that is up may work, although it gave no answer.
func (n *NodeView) HasDoubtfulServer() bool {
	return n.State == Up && slices.ContainsFunc(n.Facts.Servers, func(s Server) bool {
		return len(s.Kinds) > 0 && s.Up.Err != nil && TroubleOf(s.Up.Err) != Refused
	})
}

// gone reports whether err means the server is down, as opposed to a local problem or an
// unusable response.
func gone(err error) bool {
	switch TroubleOf(err) {
	case Silent, Refused, Other:
		return true
	}
	return false
}
