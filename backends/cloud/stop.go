package cloud

import (
	"context"
	"regexp"
	"slices"
)

// StopLoss is what stopping an instance destroys. The zero value is nothing.
type StopLoss struct {
	Why     string `json:"why"`
	Deletes bool   `json:"deletes,omitempty"` // the instance itself goes
}

// localDisks matches the EC2 instance types that have instance store volumes: the storage
// families, those with a d among their options, and some accelerated and older ones.
var localDisks = regexp.MustCompile(`^(i\d\w*|im4gn|is4gen|d\d\w*|h1|f\d|x1e?|[a-z]+\d[a-z]*d[a-z]*|g[56]e?|gr6|p[5-9]\w*|trn\d\w*|dl1|[cmr]3|[cm]1|m2)[.-]`)

// Stopping returns what stopping an instance would destroy.
func (c *Client) Stopping(ctx context.Context, in Instance) (loss StopLoss, err error) {
	switch d := c.driver.(type) {
	case *ec2:
		if group := in.Tags["aws:autoscaling:groupName"]; group != "" {
			return StopLoss{"its Auto Scaling group " + group + " terminates a member that is stopped", true}, nil
		}
		if localDisks.MatchString(in.Size) {
			return StopLoss{Why: "a stop wipes the local disks of " + in.Size + " instances"}, nil
		}
	case *libvirt:
		err = c.call(ctx, "list transient domains", func(ctx context.Context) error {
			conn, err := d.connect(ctx)
			if err != nil {
				return err
			}
			const transient = 8
			list, err := domains(ctx, conn, transient)
			if slices.ContainsFunc(list, func(d domain) bool { return d.id() == in.ID }) {
				loss = StopLoss{"it is a transient domain, which libvirt forgets when it stops", true}
			}
			return err
		})
	}
	return loss, err
}
