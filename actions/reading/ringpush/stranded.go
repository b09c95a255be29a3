package ringpush

import (
	"ringside/backends/base/human"
	"ringside/backends/swift"
)

const RecoverStranded = "mount each disk and put it back into the ring with weight 0, or accept the loss of its data with swift settled --forget DISK"

func NameStrandedDisks(o *swift.Overview, v *swift.PolicyView) (labels []string) {
	for _, d := range o.FormerDisks(v) {
		if d.Stranded > 0 {
			labels = append(labels, o.LabelDisk(d.ID))
		}
	}
	return labels
}

// checkStranded reports the data that no replicator will ever move.
func checkStranded(o *swift.Overview, p *Push) {
	if p.Stranded > 0 {
		p.say(No, "%s on %s, out of Swift's reach; %s", human.Plural(p.Stranded, "partition may have its last copies", "partitions may have their last copies"),
			human.Some(NameStrandedDisks(o, p.Policy)), RecoverStranded)
	}
}
