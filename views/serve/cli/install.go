package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions/serveinstall"
	"ringside/backends/base/bound"
	"ringside/backends/base/ownfile"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
	"ringside/backends/watch"
	"ringside/views/cli"
)

func installCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:         "install FILE",
		Annotations: cli.RunsPlans(),
		Args:        cobra.ExactArgs(1),
		Short:       "Set up serve on this machine under systemd, or change its configuration",
		Long: `Run this as root on the server. It makes the account ringside and its key, and lets that key
log in to this machine. It then installs FILE, checks it, starts serve, and sends a test message.
It asks for each secret that serve needs and does not have yet.

To change the configuration, run it again. It warns of what the new file lacks, and keeps the
previous one. For another host, it prints the line to add there.`,
		Example: "  sudo ringside serve install ringside.yaml\n  sudo ringside serve install ringside.yaml --secret phone=phone.url --yes",
	}
	given := c.Flags().StringArray("secret", nil, "take the secret of a credential from a file, as `NAME=FILE`; it replaces a stored one (repeatable)")

	var request *serveinstall.Request
	action := serveinstall.Action(func() *serveinstall.Request { return request })
	a.Actions.Add(action)

	c.RunE = a.Handle(func(ctx context.Context, args []string) (err error) {
		if err := serveinstall.CheckMachine(); err != nil {
			return err
		}
		if request, err = serveinstall.Read(args[0]); err != nil {
			return cli.Usagef("%w", err)
		}
		if err := collectSecrets(ctx, a, request, *given); err != nil {
			return err
		}

		a.Config.Fleet = &fleet.Fleet{StrictWarnings: request.HasStrictWarnings()} // root contacts nothing that a configuration names
		return a.Act(ctx, action, []fleet.Target{request.Target()}, &watch.State{}, nil)
	})
	return c
}

// collectSecrets reads the files of --secret, and asks for the rest.
func collectSecrets(ctx context.Context, a *cli.App, r *serveinstall.Request, given []string) error {
	const maxSecret = 64 << 10
	for _, pair := range given {
		name, file, _ := strings.Cut(pair, "=")
		if !r.Needs(name) {
			return cli.Usagef("--secret takes NAME=FILE, where NAME is a credential that serve reads from a file or a variable")
		}

		text, err := bound.File(file, maxSecret)
		secret := strings.TrimRight(ownfile.Text(text), "\r\n")
		if err != nil || secret == "" { // the error would repeat a secret that was typed as the file's name
			return cli.Usagef("--secret %s: the file is empty, or cannot be read", name)
		}
		r.Secrets[name] = secrets.Add(secret)
	}

	r.WillAsk = a.Flags.DryRun && a.Prompt.CanAsk()
	if a.Flags.DryRun || !a.Prompt.CanAsk() {
		return nil
	}
	for _, name := range r.ListMissing() {
		secret, err := a.Prompt.AskSecret(ctx, fmt.Sprintf("The secret or URL of %q (not shown): ", name))
		if err != nil {
			return err
		}
		if secret != "" {
			r.Secrets[name] = secrets.Add(secret)
		}
	}
	return nil
}
