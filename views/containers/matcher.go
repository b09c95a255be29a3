package containers

import (
	"fmt"

	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Matcher compiles a list filter query for the command line. Unknown fields are an error
// there, since the user cannot watch the rows change while typing. The empty query matches
// every container.
func Matcher(query string) (func(*docker.Container) bool, error) {
	f := language.Parse(query)
	if len(f.Unknown) > 0 {
		return nil, fmt.Errorf("unknown field %q; valid fields are %s", f.Unknown[0], language.Names())
	}
	return func(c *docker.Container) bool {
		return f.Match(newItem(c, &source{spec: fleet.Engine{Name: c.Engine}}))
	}, nil
}
