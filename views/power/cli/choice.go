package cli

import (
	"github.com/spf13/cobra"

	plans "ringside/actions/power"
	"ringside/backends/fleet"
	"ringside/views/cli"
)

// bmcChoice selects the hosts of a command that reads their BMCs.
type bmcChoice struct {
	cli.HostChoice
	retriesLogin bool
}

func (b *bmcChoice) Flags(a *cli.App, c *cobra.Command) {
	b.HostChoice.Flags(a, c)
	b.addRetryFlag(c)
}

func (b *bmcChoice) addRetryFlag(c *cobra.Command) {
	c.Flags().BoolVar(&b.retriesLogin, "retry-login", false, plans.RetryLoginHelp)
}

func (b *bmcChoice) Choose(a *cli.App, args []string) ([]fleet.Host, error) {
	picked, err := b.HostChoice.Choose(a, args)
	for _, h := range picked {
		if c, hasBMC := a.BMCs.Controller(h.Name); hasBMC && b.retriesLogin {
			c.RetryLogin()
		}
	}
	return picked, err
}
