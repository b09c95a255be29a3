package cli

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Completer offers the names of targets to the shell.
type Completer struct {
	loader *Loader
	stores *Stores
	flags  *Flags
	out    *Output
}

// CompleteLimit is the timeout for a completion: a shell that hangs on tab is worse than one
// that offers fewer choices. Tests raise it for busy machines.
var CompleteLimit = 800 * time.Millisecond

// Containers completes container names. It uses ENGINE/NAME if a name exists on
// several engines or the user has already typed an engine.
func (t *Completer) Containers(many bool) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if !many && len(args) > 0 {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		t.out.Silence()
		if t.flags.ReadTimeout == 0 || t.flags.ReadTimeout > CompleteLimit {
			t.flags.ReadTimeout = CompleteLimit
		}
		w, err := t.loader.ReadEngines(c.Context(), nil)
		if err != nil {
			return nil, cobra.ShellCompDirectiveNoFileComp
		}
		list := w.Containers()
		times := map[string]int{}
		for _, x := range list {
			times[x.Name]++
		}
		var out []cobra.Completion
		for _, x := range list {
			name := x.Name
			if times[name] > 1 || strings.Contains(begun, "/") {
				name = x.Engine + "/" + name
			}
			if !slices.Contains(args, name) {
				out = append(out, cobra.CompletionWithDesc(name, x.Engine+" "+string(x.State)))
			}
		}
		slices.Sort(out)
		return out, cobra.ShellCompDirectiveNoFileComp
	}
}

// Engines completes engine names without contacting the engines.
func (t *Completer) Engines(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	t.out.Silence()
	f, err := t.loader.Load()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []cobra.Completion
	for _, e := range f.Engines {
		if !slices.Contains(args, e.Name) {
			out = append(out, cobra.CompletionWithDesc(e.Name, strings.TrimSpace(e.Site+" "+e.Environment)))
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// Holdable completes the possible targets of a hold.
func (t *Completer) Holdable(c *cobra.Command, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
	hosts, end := new(HostChoice).Complete(t, args, begun)
	if what, _, ok := strings.Cut(begun, ":"); ok && HostSelectors[what] != nil {
		return hosts, end
	}
	engines, _ := t.Engines(c, args, begun)
	containers, _ := t.Containers(true)(c, args, begun)
	return slices.Concat(hosts, engines, containers), end
}

func (t *Completer) Runs(_ *cobra.Command, args []string, _ string) ([]cobra.Completion, cobra.ShellCompDirective) {
	t.out.Silence()
	ctx, cancel := context.WithTimeout(context.Background(), CompleteLimit)
	defer cancel()
	list, err := t.stores.Ledger().Runs(ctx, actions.RunQuery{Limit: 50})
	if err != nil || len(args) > 0 {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []cobra.Completion
	for _, r := range list {
		out = append(out, cobra.CompletionWithDesc(r.ID, string(r.Status)+" "+r.Title))
	}
	return out, cobra.ShellCompDirectiveNoFileComp | cobra.ShellCompDirectiveKeepOrder
}

func (t *Completer) Holds(*cobra.Command, []string, string) ([]cobra.Completion, cobra.ShellCompDirective) {
	t.out.Silence()
	ctx, cancel := context.WithTimeout(context.Background(), CompleteLimit)
	defer cancel()
	list, err := t.stores.Ledger().Holds(ctx)
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	var out []cobra.Completion
	for _, h := range list {
		out = append(out, cobra.CompletionWithDesc(h.Target.String(), h.Why))
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}

// hostWords returns the distinct values of one attribute across all hosts.
func (t *Completer) hostWords(of func(fleet.Host) []string) []string {
	t.out.Silence()
	f, err := t.loader.Load()
	if err != nil {
		return nil
	}
	var out []string
	for _, h := range f.Hosts {
		for _, w := range of(h) {
			if strings.Trim(w, "/") != "" {
				out = append(out, w)
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Complete completes host names, tags, racks and sites.
func (c *HostChoice) Complete(t *Completer, args []string, begun string) ([]cobra.Completion, cobra.ShellCompDirective) {
	if what, _, ok := strings.Cut(begun, ":"); ok && HostSelectors[what] != nil {
		var out []cobra.Completion
		for _, w := range t.hostWords(HostSelectors[what]) {
			out = append(out, what+":"+w)
		}
		return out, cobra.ShellCompDirectiveNoFileComp
	}
	t.out.Silence()
	f, err := t.loader.Load()
	if err != nil {
		return nil, cobra.ShellCompDirectiveNoFileComp
	}
	out := []cobra.Completion{"tag:", "rack:", "site:"}
	for _, h := range f.Hosts {
		if c.can(h) && !slices.Contains(args, h.Name) {
			out = append(out, cobra.CompletionWithDesc(h.Name, strings.TrimSpace(h.Site+" "+h.Rack)))
		}
	}
	return out, cobra.ShellCompDirectiveNoFileComp
}
