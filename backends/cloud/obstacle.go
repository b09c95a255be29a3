package cloud

import (
	"context"
	"net/url"
	"slices"
	"strings"

	"ringside/backends/base/safe"
	"ringside/backends/base/shellquote"
)

// Obstacle is a reason for which the cloud would refuse a verb. The zero value is none.
type Obstacle struct {
	Why        string
	Protected  bool  // someone locked or protected the instance
	ResetWorks bool  // a hard reboot gets it out of this state
	Unread     error // why its protection could not be read
}

// Obstacles returns an Obstacle for each of the instances, which must just have been read.
func (c *Client) Obstacles(ctx context.Context, v Verb, list ...Instance) ([]Obstacle, error) {
	out := make([]Obstacle, len(list))
	return out, safe.UntilError(ctx, "cloud request", len(list), atOnce, func(ctx context.Context, i int) error {
		switch d := c.driver.(type) {
		case *nova:
			out[i] = novaObstacle(v, list[i])
			if v == Delete && list[i].isSparse && !list[i].Locked {
				out[i].Unread = c.fail("read the lock", errSparse)
			}
		case *ec2:
			err := c.call(ctx, "read the protection", func(ctx context.Context) (err error) {
				out[i], err = d.obstacle(ctx, v.Graceful(), list[i].ID)
				return err
			})
			out[i].Unread = err
		}
		return nil
	})
}

// errSparse is usually from nova's legacy endpoint /v2, which ignores microversions.
var errSparse = &reason{Trouble: Unsupported, Why: "nova does not report which servers are locked, or which volumes are deleted with them; set compute_endpoint_override in clouds.yaml to its /v2.1 address"}

// RefusesTags reports whether nova takes no metadata for the server until somebody changes its state.
func (in Instance) RefusesTags() bool {
	return slices.Contains([]string{"SHELVED", "SHELVED_OFFLOADED", "ERROR", "RESCUE", "VERIFY_RESIZE"}, in.Native)
}

// AdviseOpenStack returns the command with which OpenStack's own client applies a verb to the server.
func (in Instance) AdviseOpenStack(verb string) string {
	words := []string{"openstack", "server", verb, in.ID}
	if in.osCloud != "" && in.osCloud != "envvars" {
		words = append(words, "--os-cloud", in.osCloud)
	}
	return shellquote.Join(words...)
}

// tasksBeforeReset are those that a hard reboot may interrupt: ALLOW_REBOOT in nova's task_states.py.
var tasksBeforeReset = []string{"", "rebooting", "reboot_pending", "reboot_started", "rebooting_hard", "resuming", "unpausing", "pausing", "suspending"}

func novaObstacle(v Verb, in Instance) Obstacle {
	accepted := map[Verb]bool{Start: novaStarts[in.Native] != "", Stop: in.Native == "ACTIVE" || in.Native == "ERROR", Reboot: in.Native == "ACTIVE", Delete: true}
	accepted[ForceStop] = accepted[Stop]
	accepted[HardReboot] = slices.Contains([]string{"ACTIVE", "REBOOT", "HARD_REBOOT", "ERROR", "PAUSED", "SUSPENDED"}, in.Native)
	switch {
	case in.Locked:
		return Obstacle{Why: "it is locked; to unlock it, run: " + in.AdviseOpenStack("unlock"), Protected: true}
	case in.Fault == faultHostDown && v != Delete:
		return Obstacle{Why: "its compute node " + in.Host + " is down; recover the node, or run: " + in.AdviseOpenStack("evacuate")}
	case v == HardReboot && !slices.Contains(tasksBeforeReset, in.task):
		return Obstacle{Why: "OpenStack cannot reset a server during its task " + clean(in.task) + "; wait until the task ends"}
	case accepted[v], in.Requested == v.Goal():
		return Obstacle{}
	}
	return Obstacle{Why: "OpenStack cannot " + string(v.Graceful()) + " a server in state " + in.Native, ResetWorks: accepted[HardReboot] && slices.Contains(tasksBeforeReset, in.task)}
}

func (e *ec2) obstacle(ctx context.Context, v Verb, id string) (Obstacle, error) {
	attribute := map[Verb]string{Stop: "disableApiStop", Delete: "disableApiTermination"}[v]
	if attribute == "" {
		return Obstacle{}, nil
	}
	var answer struct {
		Stop   bool `xml:"disableApiStop>value"`
		Delete bool `xml:"disableApiTermination>value"`
	}
	err := e.send(ctx, "DescribeInstanceAttribute", url.Values{"InstanceId": {id}, "Attribute": {attribute}}, &answer)
	switch {
	case is(err, Rejected): // an EC2-compatible cloud that has no such protection
		return Obstacle{}, nil
	case answer.Stop && v == Stop, answer.Delete && v == Delete:
		kind := strings.ToLower(strings.TrimPrefix(attribute, "disableApi"))
		return Obstacle{Why: "it has " + kind + " protection; to turn that off, run: " + e.adviseUnprotecting(id, kind), Protected: true}, nil
	}
	return Obstacle{}, err
}

func (e *ec2) adviseUnprotecting(id, kind string) string {
	command := "aws ec2 modify-instance-attribute --instance-id " + id + " --no-disable-api-" + kind
	if k := e.current.Load(); k != nil {
		command += " --region " + k.region
	}
	if e.spec.AWS != "default" {
		command += " --profile " + e.spec.AWS
	}
	return command
}
