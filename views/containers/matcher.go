package containers

import (
	"fmt"
	"strings"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Matcher compiles a list filter query for the command line. Unknown fields and terms without
// a value are errors there, since the user cannot watch the rows change while typing. The
// empty query matches every container.
func Matcher(query string) (func(*docker.Container) bool, error) {
	f := language.Parse(query)
	if len(f.Unknown) > 0 {
		return nil, fmt.Errorf("unknown field %q; valid fields are %s", f.Unknown[0], language.Names())
	}
	if f.Blank || query != "" && strings.TrimSpace(query) == "" {
		return nil, fmt.Errorf("%q has a term without a value; is its variable set?", query)
	}
	return func(c *docker.Container) bool {
		return f.Match(newItem(c, &source{spec: fleet.Engine{Name: c.Engine}}, trouble{}))
	}, nil
}
