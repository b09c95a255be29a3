package cli

import (
	"cmp"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// Respell gives a flag a new name, if c has it. The old name keeps working, but is hidden.
func Respell(c *cobra.Command, old, name string) {
	was := c.Flags().Lookup(old)
	if was == nil {
		return
	}
	now := *was
	now.Name, now.Value, was.Hidden = name, forwarded{was.Value, was}, true
	c.Flags().AddFlag(&now)
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations["--"+old] = name
	if complete, ok := c.GetFlagCompletionFunc(old); ok {
		_ = c.RegisterFlagCompletionFunc(name, complete)
	}
}

// forwarded is the value of a flag that sets another one.
type forwarded struct {
	pflag.Value
	to *pflag.Flag
}

func (f forwarded) Set(text string) error {
	f.to.Changed = true
	return f.Value.Set(text)
}

// flagName returns the name under which the help lists an action's argument.
func flagName(c *cobra.Command, arg string) string { return cmp.Or(c.Annotations["--"+arg], arg) }
