package fleet

import (
	"cmp"
	"strings"

	"ringside/backends/base/lazyregexp"
)

// commandOrContainer matches what must be typed as it stands, up to the end of its clause, or else the name
// of a container that a deploy has made, with its engine or directory and whatever is attached to its end.
var commandOrContainer = lazyregexp.New(`\b(?:ringside|docker) .*?(?:[.,;:] |\n|$)|--[a-z-]+[ =]\S+|` +
	`((?:[\w./-]|\[[\d,-]+\])*/)?(\w[\w.-]*)-(blue|green)-[0-9][0-9a-z]{12}\b([./-]\w|-\[)?`)

// NameParts rewrites a text for people: "server/shop-worker-green-1mbgkcq0v67gm" becomes
// "shop worker (green) on server". Commands and paths stay. Without a fleet, everything does.
func (f *Fleet) NameParts(text string) string {
	if f == nil || !(strings.Contains(text, "-blue-") || strings.Contains(text, "-green-")) {
		return text
	}

	var out strings.Builder
	for rest := text; ; {
		at := commandOrContainer.FindStringSubmatchIndex(rest)
		if at == nil {
			return out.String() + rest
		}
		group := func(n int) string { return rest[max(0, at[2*n]):max(0, at[2*n+1])] }
		engine, stem, colour := strings.TrimSuffix(group(1), "/"), group(2), group(3)

		_, isEngine := f.Engine(engine)
		isPath := group(1) != "" && !isEngine && !strings.Contains(engine, "[")
		if stem == "" || isPath || group(4) != "" {
			out.WriteString(rest[:at[1]])
		} else {
			out.WriteString(rest[:at[0]] + f.namePart(stem) + " (" + colour + ")")
			if engine != "" && len(f.Engines) > 1 {
				out.WriteString(" on " + engine)
			}
		}
		rest = rest[at[1]:]
	}
}

// namePart turns what precedes the colour in a container's name into words: "shop" into "shop web", and
// "shop-worker.2" into "shop worker 2". For a service of another configuration, it cannot tell where the name ends.
func (f *Fleet) namePart(stem string) string {
	name, replica := stem, ""
	if i := strings.LastIndexByte(stem, '.'); i > 0 && strings.Trim(stem[i+1:], "0123456789") == "" {
		name, replica = stem[:i], " "+stem[i+1:]
	}

	var owner Service
	for _, s := range f.Services {
		if s.Name == stem {
			return s.Name + " " + s.nameWebPart()
		}
		isOwner := name == s.Name || strings.HasPrefix(name, s.Name+"-")
		if isOwner && len(s.Name) > len(owner.Name) {
			owner = s
		}
	}
	if owner.Name == "" {
		return stem
	}

	role := strings.TrimPrefix(name[len(owner.Name):], "-")
	return owner.Name + " " + cmp.Or(role, owner.nameWebPart()) + replica
}

// nameWebPart returns its name in the Compose file, unless that would only repeat the service's.
func (s Service) nameWebPart() string {
	if s.Compose.Service == "" || s.Compose.Service == s.Name {
		return "web"
	}
	return s.Compose.Service
}
