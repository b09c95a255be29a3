package cli

import (
	"context"
	"slices"

	"ringside/actions/reading/ringpush"
	"ringside/backends/swift"
	"ringside/views/cli"
)

// readOutlook returns nil without --cluster. It gives the pairs the cluster's storage policies.
func (d *diffing) readOutlook(ctx context.Context, a *cli.App, pairs []ringPair) (*swift.Outlook, error) {
	if d.cluster == "" && slices.Contains(*d.failOn, "unsafe") {
		return nil, cli.Usagef("--fail-on unsafe needs --cluster")
	} else if d.cluster == "" {
		return nil, nil
	}
	clusters, err := pickClusters(a, d.cluster)
	if err != nil {
		return nil, err
	}

	var proposals []swift.Proposal
	for _, p := range pairs {
		proposals = append(proposals, swift.Proposal{Name: p.new.Name, Ring: p.new.Ring, Replaces: p.old.File().Name})
	}

	limited, cancel := a.Flags.WithReadLimit(ctx, swift.InspectLimit)
	defer cancel()
	outlook, err := clusters[0].ReadOutlook(limited, proposals, reportReading(a, clusters[0]))
	if err != nil {
		return nil, err
	}

	for i, p := range pairs {
		pairs[i].new, _ = outlook.After.Rings.Ring(p.new.Name)
	}
	return outlook, ctx.Err()
}

func addVerdicts(rows []DiffRow, outlook *swift.Outlook) {
	for i := range rows {
		r := &rows[i]
		p := ringpush.JudgeProposal(outlook, r.Ring)
		r.Safe = &p.Safe
		r.Because, r.Notes = p.Because, p.Notes
		if !p.At.IsZero() {
			r.ReadAt = &p.At
		}
	}
}

func printVerdicts(a *cli.App, rows []DiffRow, outlook *swift.Outlook) {
	words := map[ringpush.Answer]string{ringpush.Yes: "safe to push now", ringpush.No: "NOT safe to push now", ringpush.Uncertain: "unknown whether it is safe to push"}

	var notes []string
	for _, r := range rows {
		v, _ := outlook.Now.Policy(r.Ring)
		a.Complain("%s: %s (%s)", r.Ring, words[*r.Safe], ringpush.DescribeEvidence(outlook.Now.Now, outlook.Now.Settling(v)))
		for _, reason := range r.Because {
			a.Complain("%s: %s", r.Ring, reason)
		}
		notes = append(notes, r.Notes...)
	}

	for _, note := range slices.Compact(slices.Sorted(slices.Values(notes))) {
		a.Complain("%s", note)
	}
}
