package hosts

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

var stamp = kind{
	Action:   actions.Action{ID: StampID, Verb: "stamp", Title: "Write markers", Help: "Write each host's environment, role and name into " + fleet.MarkerFile + "."},
	patience: callLimit,
	leaveOut: func(h *ssh.Host, unread error) string {
		switch {
		case unread != nil:
			return why(unread)
		case h.Spec().Environment == "":
			return "it has no environment configured"
		}
		return ""
	},
	title: func(_ *params, hosts string) string { return "write the marker of " + hosts },
	step: func(p *params, h *ssh.Host, _ actions.StepRecord) actions.Step {
		before := p.Markers[h.Spec().Name]
		after := before.For(h.Spec())
		is := func(want fleet.Marker) func(context.Context) (bool, error) {
			return func(ctx context.Context) (bool, error) {
				m, err := h.Marker(ctx)
				return m == want, plain(err)
			}
		}
		return actions.Step{Name: "stamp " + h.Spec().Name, Done: is(after), Undone: is(before),
			Do: func(ctx context.Context, progress actions.Progress) error {
				if err := p.checkMarker(ctx, h); err != nil {
					return err
				}
				progress.Detail("%s", after)
				return plain(h.SetMarker(ctx, after))
			},
			Undo: func(ctx context.Context, _ actions.Progress) error {
				if err := p.checkMarker(ctx, h); err != nil {
					return err
				}
				return plain(h.SetMarker(ctx, before))
			}}
	},
}

// describeMarkers says what each marker will read, and where its values come from. Hosts whose
// markers differ only in the name share a finding.
func describeMarkers(f *fleet.Fleet, p *params, hosts []*ssh.Host) (found []actions.Finding) {
	const file = "the configuration"
	for _, host := range hosts {
		h := host.Spec()
		configured := file
		if h.Environment == f.Environment {
			configured = "the configuration's default"
		}

		origins := "environment from " + cmp.Or(h.From.Environment, configured)
		if h.Role != "" {
			origins += ", role from " + cmp.Or(h.From.Role, file)
		} else if p.Markers[h.Name].Get("role") != "" {
			origins += ", role from its old marker"
		}
		origins += ", host from " + cmp.Or(h.From.Name, file)

		shown := h
		shown.Name = "NAME"
		found = append(found, actions.NewFinding("marker/text", actions.Note, h.Name, fmt.Sprintf("gets %q: %s", p.Markers[h.Name].For(shown), origins)))
	}

	found = actions.Fold(found)
	for i, finding := range found {
		if slices.Contains(p.Hosts, finding.Subject) {
			found[i].Text = strings.Replace(finding.Text, "host=NAME", "host="+finding.Subject, 1)
		}
	}
	return found
}
