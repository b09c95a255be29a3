package routes

import (
	"maps"
	"slices"
	"strings"
)

// Renaming gives a copy of a project its own names for the routes that are taken.
type Renaming struct {
	Owner string // the copy's name
	Taken []Route
}

// NewName returns what a name becomes, which is the name itself unless it is taken.
func (r Renaming) NewName(kind, name string) string {
	switch {
	case !slices.ContainsFunc(r.Taken, func(t Route) bool { return t.Kind == kind && strings.EqualFold(t.Name, name) }):
		return name
	case kind == Host:
		return r.Owner + "." + name
	}
	return r.Owner + "-" + name
}

// Apply changes the settings in place.
func (r Renaming) Apply(s Settings) {
	before := maps.Clone(s.Labels)
	clear(s.Labels)
	for key, value := range before {
		key, value = r.renameLabel(key, value)
		s.Labels[key] = value
	}

	for i, pair := range s.Env {
		if hosts, isIt := strings.CutPrefix(pair, "VIRTUAL_HOST="); isIt {
			s.Env[i] = "VIRTUAL_HOST=" + r.renameList(Host, hosts)
		}
	}

	for _, endpoint := range s.Networks {
		if endpoint != nil {
			endpoint.Aliases = strings.Fields(r.renameList(Alias, strings.Join(endpoint.Aliases, " ")))
		}
	}
}

func (r Renaming) renameLabel(key, value string) (string, string) {
	if caddyKey.MatchString(key) {
		return key, r.renameList(Host, value)
	}
	m := traefikKey.FindStringSubmatch(key)
	if m == nil {
		return key, value
	}

	switch option := strings.ToLower(m[4]); {
	case option == ".rule":
		value = r.renameList(Host, value)
	case strings.HasSuffix(option, ".service"):
		value = r.renameList("Traefik service", value)
	case strings.HasSuffix(option, ".middlewares"):
		value = r.renameList("Traefik middleware", value)
	}
	return "traefik." + m[1] + "." + m[2] + "s." + r.NewName("Traefik "+strings.ToLower(m[2]), m[3]) + m[4], value
}

func (r Renaming) renameList(kind, text string) string {
	return listed.ReplaceAllStringFunc(text, func(word string) string {
		rest := strings.TrimPrefix(word, "http://")
		name := strings.TrimSuffix(rest, "@docker")
		return strings.TrimSuffix(word, rest) + r.NewName(kind, name) + strings.TrimPrefix(rest, name)
	})
}
