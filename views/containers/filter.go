package containers

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"ringside/actions/reading/deployed"
	"ringside/backends/base/selector"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Language defines the filter of the commands.
var Language = selector.Language[*docker.Container]{
	Text:   searchText,
	Name:   func(c *docker.Container) string { return strings.ToLower(c.Name) },
	Fields: fields,
	Expand: fleet.Expand,
}

// language is the same for the list, which also searches what its rows show.
var language = selector.Language[*item]{
	Text:   func(it *item) string { return it.text },
	Name:   realAndShownName,
	Fields: listFields(),
	Expand: fleet.Expand,
}

func realAndShownName(it *item) string {
	if it.shownName == "" {
		return it.name
	}
	return it.name + " " + strings.ToLower(it.c.Name)
}

func listFields() []selector.Field[*item] {
	all := selector.Through(fields, func(it *item) *docker.Container { return it.c })
	name := &all[slices.IndexFunc(all, func(f selector.Field[*item]) bool { return f.Name == "name" })]
	realNames := name.Values
	name.Values = func(it *item) []string { return append(realNames(it), it.title()) }
	return all
}

var fields = []selector.Field[*docker.Container]{
	{Name: "name", Kind: selector.Search, Values: func(c *docker.Container) []string { return []string{c.Name, "/" + c.Name} }}, // Docker takes ^/web$
	{Name: "state", Alias: "status", Kind: selector.State, Values: func(c *docker.Container) []string { return []string{string(c.State)} }},
	selector.NewField("health", selector.State, func(c *docker.Container) string { return cmp.Or(string(c.Health), "none") }),
	selector.NewField("engine", selector.Whole, func(c *docker.Container) string { return c.Engine }),
	selector.NewField("site", selector.Whole, func(c *docker.Container) string { return c.Site }),
	fleet.EnvironmentField(func(c *docker.Container) string { return c.Environment }),
	selector.NewField("project", selector.Whole, func(c *docker.Container) string { return c.Project }),
	selector.NewField("service", selector.Whole, func(c *docker.Container) string { return c.Service }),
	{Name: "image", Alias: "ancestor", Values: spellImage},
	selector.NewField("tag", selector.Whole, func(c *docker.Container) string { return c.Tag }),
	{Name: "digest", Kind: selector.ID, Values: func(c *docker.Container) []string { return []string{c.Digest, strings.TrimPrefix(c.Digest, "sha256:")} }},
	selector.NewField("id", selector.State, func(c *docker.Container) string { return c.ID }),
	{Name: "port", Many: true, Values: spellPorts},
	{Name: "network", Many: true, Values: func(c *docker.Container) []string { return c.Networks }},
	{Name: "label", Kind: selector.Pairs, Many: true, Values: spellLabels},
}

// searchText returns what a bare word is searched in.
func searchText(c *docker.Container) string {
	parts := []string{c.Name, c.Image + ":" + c.Tag, c.Project + "/" + c.Service, c.Engine, c.Site, string(c.State), string(c.Health)}
	return strings.ToLower(strings.Join(parts, "\x00"))
}

// spellOtherNames returns what plans and commands print for the row "shop web (blue, live)": its colour alone, or
// with its release.
func spellOtherNames(c *docker.Container, shownName string) string {
	stem, isInBrackets := strings.CutSuffix(shownName, ")")
	if !isInBrackets {
		return ""
	}
	stem, _, _ = strings.Cut(stem, ",")
	return strings.ToLower("\x00" + stem + ")\x00" + stem + ", " + deployed.ReleaseOf(c).Name() + ")")
}

// spellImage returns "registry/team/web", "team/web" and "web", each with and without the tag.
func spellImage(c *docker.Container) []string {
	names := make([]string, 0, 6)
	tagged := c.Image + ":" + c.Tag
	for name := c.Image; name != ""; _, name, _ = strings.Cut(name, "/") {
		names = append(names, name, tagged[len(c.Image)-len(name):])
	}
	return names
}

// spellPorts returns each port as the list shows it, and its parts: "80", "80/tcp", "127.0.0.1:8080".
func spellPorts(c *docker.Container) (names []string) {
	for _, p := range c.Ports {
		for _, port := range []uint16{p.Private, p.Public} {
			if number := strconv.Itoa(int(port)); port != 0 {
				names = append(names, number, number+"/"+p.Protocol)
			}
		}

		shown := portList([]docker.Port{p})
		published, _, _ := strings.Cut(shown, "->")
		names = append(names, shown, strings.TrimSuffix(shown, "/"+p.Protocol), published)
	}
	return names
}

func spellLabels(c *docker.Container) []string {
	pairs := make([]string, 0, len(c.Labels))
	for key, value := range c.Labels {
		pairs = append(pairs, key+"="+value)
	}
	slices.Sort(pairs)
	return pairs
}
