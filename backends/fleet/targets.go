package fleet

import "strings"

// Target returns the target that identifies h in actions and screens.
func (h Host) Target() Target {
	return Target{Kind: KindHost, Name: h.Name, Site: h.Site, Environment: h.Environment}
}

// Target returns the target that identifies e.
func (e Engine) Target() Target {
	return Target{Kind: KindEngine, Name: e.Name, Site: e.Site, Environment: e.Environment}
}

// Target returns the target that identifies c in actions and screens.
func (c Cluster) Target() Target {
	return Target{Kind: KindCluster, Name: c.Name, Site: c.Site, Environment: c.Environment}
}

// SyncTarget returns the target that identifies s in actions and screens. Its site is that
// of the destination registry.
func (f *Fleet) SyncTarget(s Sync) Target {
	to, _ := f.Registry(s.To)
	return Target{Kind: KindSync, Name: s.Name, Site: to.Site, Environment: s.Environment}
}

// TagTarget returns the target that identifies a tag in a registry.
func (r Registry) TagTarget(repository, tag string) Target {
	return Target{Kind: KindTag, Scope: r.Name, Name: repository + ":" + tag, Site: r.Site, Environment: r.Environment}
}

// HostOf returns the host that t is on, or "" if unknown.
func (f *Fleet) HostOf(t Target) string {
	switch t.Kind {
	case KindHost, KindNode: // nodes are named after their hosts
		return t.Name
	case KindDevice:
		node, _, _ := strings.Cut(t.Name, "/")
		return node
	case KindEngine:
		e, _ := f.Engine(t.Name)
		return e.Host
	case KindContainer:
		e, _ := f.Engine(t.Scope)
		return e.Host
	}
	return ""
}

// EngineSource names the source that reads an engine.
func EngineSource(engine string) string { return "docker/" + engine }
