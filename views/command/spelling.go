package command

import (
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"ringside/backends/base/human"
)

// walk calls visit for c and all commands under it.
func walk(c *cobra.Command, visit func(*cobra.Command)) {
	visit(c)
	for _, sub := range c.Commands() {
		walk(sub, visit)
	}
}

// spanFlag makes a duration flag take the same grammar as the configuration file.
type spanFlag struct{ pflag.Value }

func (f spanFlag) Set(text string) error {
	d, err := human.ParseSpan(text)
	if err != nil {
		return err
	}
	return f.Value.Set(d.String())
}

func readSpans(c *cobra.Command) {
	for _, flags := range []*pflag.FlagSet{c.Flags(), c.PersistentFlags()} {
		flags.VisitAll(func(f *pflag.Flag) {
			if f.Value.Type() == "duration" {
				f.Value = spanFlag{f.Value}
				if f.DefValue == "0s" {
					f.DefValue = "0" // or the help would show it as a default
				}
			}
		})
	}
}
