package docker

import "ringside/backends/fleet"

// Target returns the target that identifies c in actions and screens.
func (c *Container) Target() fleet.Target {
	return fleet.Target{Kind: fleet.KindContainer, Scope: c.Engine, ID: c.ID, Name: c.Name, Site: c.Site, Environment: c.Environment}
}

// IsKeptUp reports whether the engine restarts c whenever it ends, unless somebody has stopped it.
func (c *Container) IsKeptUp() bool { return c.Policy == "always" || c.Policy == "unless-stopped" }
