package command

import (
	"fmt"
	"io"
	"strings"

	mango "github.com/muesli/mango-cobra"
	"github.com/muesli/roff"
	"github.com/spf13/cobra"

	"ringside/keymap"
	"ringside/views/cli"
)

// topics returns the extra pages of `ringside help`.
func topics() []*cobra.Command {
	return []*cobra.Command{
		{Use: "which", Short: "Which command to use for a task", Long: whichText()},
		{Use: "keys", Short: "Console keys", Long: keysText()},
		{Use: "exit-codes", Short: "What the exit codes mean", Long: exitCodes},
		{Use: "choosing", Short: "How to select containers and hosts", Long: choosing},
	}
}

const exitCodes = `Exit codes

    0  done, or nothing to do
    1  --dry-run: changes would be made
    2  invalid command line or configuration, ambiguous name, or missing
       confirmation; nothing was started
    3  some targets failed, or an engine or a BMC did not answer
    4  blocked by a guard, another run's lock or --read-only, or by a warning
       that --accept does not list; nothing was started.
       For swift commands and power status: the --fail-on condition was met
   70  ringside crashed; see the crash report
  130  cancelled, or interrupted by a signal; to continue: ringside runs resume RUN`

const choosing = `Selecting containers

  NAME           the container with that name on any engine; if several engines
                 have one, the command fails and lists the candidates
  ENGINE/NAME    the container with that name on that engine
  ID             a container ID or ID prefix
  --filter QUERY as in the console; fields are name state health engine site env
                 project service image tag digest id port network label
  --all          all containers; with --engine, all containers on that engine

Terms of a query (all must match, also those of a repeated --filter)

  web  name:web           search the whole row, or only the name
  project:shop            exactly that value; project=shop is the same
  'project:shop*'         a wildcard
  'project:shop|blog'     either value
  '!db|cache'             neither; an exclusion also excludes partial matches

Selecting hosts

  sw001                   one host
  'sw[001-040,066]'       a range; quote it, because some shells expand brackets
  sw001-sw040             a range without brackets; both ends must be hosts
  tag:swift site:tokyo rack:r12
                          all hosts with that tag, site or rack
  --site --rack --tag     narrow down the named hosts, or all hosts
  --except HOSTS, '!HOST' exclude these hosts
  --all                   all hosts that have a BMC

Commands that change something ask first, like the console. --yes skips the prompt.
A plan needs typed confirmation in three cases: in production, with more than 10
targets, or after a warning. Then --yes also needs --reason WHY. --override WHY
overrides a blocking guard. Both reasons are recorded.

In a script, add --accept none, or --accept KEY,KEY for the warnings that you expect.
Any other warning then stops the plan. Without --accept, --reason accepts
downtime, unless ringside.yaml has strict_warnings: true. It never accepts a leak, or
a loss of data that the command did not ask for.`

// keysText formats the key table for a terminal.
func keysText() string {
	var b strings.Builder
	b.WriteString("Console keys\n\nKeys that run an action always ask first.\nRebind any key by its ID in ringside.yaml: keys: {container.stop: [X, f9]}\n")
	for _, s := range scopes() {
		fmt.Fprintf(&b, "\n%s\n", strings.ToUpper(string(s.scope[:1]))+string(s.scope[1:]))
		for _, k := range s.keys {
			fmt.Fprintf(&b, "  %-14s %-22s %s\n", k.keys, k.id, k.help)
		}
	}
	return strings.TrimRight(b.String(), "\n")
}

type keysOf struct {
	scope keymap.Scope
	keys  []keyLine
}

type keyLine struct{ keys, id, help string }

// scopes groups the key table by scope.
func scopes() []keysOf {
	var out []keysOf
	at := map[keymap.Scope]int{}
	for _, b := range keymap.Table {
		i, known := at[b.Scope]
		if !known {
			i = len(out)
			at[b.Scope] = i
			out = append(out, keysOf{scope: b.Scope})
		}
		var labels []string
		for _, k := range b.Keys {
			labels = append(labels, keymap.Label(k))
		}
		out[i].keys = append(out[i].keys, keyLine{strings.Join(labels, ", "), string(b.ID), b.Help})
	}
	return out
}

// man returns the command that prints the manual page shipped with releases.
func man(a *cli.App, root *cobra.Command) *cobra.Command {
	return &cobra.Command{Use: "man", Annotations: cli.UsesOnly(), Short: "Print the manual page (roff)", Hidden: true, Args: cobra.NoArgs, RunE: func(*cobra.Command, []string) error {
		page, err := mango.NewManPage(1, root)
		if err != nil {
			return cli.WithCode(err)
		}
		text := page.Build(roff.NewDocument())
		if day, _, ok := strings.Cut(buildInfo(a).Date, "T"); ok { // the library's default, today's date, is not reproducible
			_, body, _ := strings.Cut(text, "\n")
			text = fmt.Sprintf(".TH RINGSIDE 1 %q %q\n%s", day, "ringside "+a.Release(), body)
		}
		_, err = io.WriteString(a.Out, text)
		return cli.WithCode(err)
	}}
}
