package swift

import (
	"context"

	"ringside/backends/fleet"
	"ringside/backends/swift/ring"
)

// Survey is a quick ReadOutlook, which samples no data. Its After also has the given devices, by ring,
// without partitions.
func (c *Cluster) Survey(ctx context.Context, joining map[string][]ring.Device) (*Outlook, error) {
	c = c.forInspection()
	defer c.close()

	in := c.newInspector(func(fleet.Reading) {})
	if err := in.answer(ctx, Question{Depth: remembering}); err != nil {
		return nil, err
	}
	now := in.join()

	var proposals []Proposal
	for _, r := range now.Rings.Rings {
		larger, err := r.WithDevices(joining[r.Name])
		if err != nil {
			return nil, err
		}
		proposals = append(proposals, Proposal{Name: r.Name, Ring: larger})
	}
	proposed, err := now.Rings.withProposals(proposals)
	if err != nil {
		return nil, err
	}
	return &Outlook{Now: now, After: in.readUnder(ctx, proposed)}, nil
}
