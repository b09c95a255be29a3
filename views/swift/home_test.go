package swift

import (
	"errors"
	"testing"

	"ringside/backends/swift"
	"ringside/views/screen/summary"
)

func TestNodesThatAreStillBeingReadRaiseNoAlarm(t *testing.T) {
	pending := &swift.NodeView{State: swift.Unknown}
	silent := &swift.NodeView{State: swift.Unknown, Err: errors.New("timed out")}
	perhaps := figures{degraded: [2]int{0, 9}, below: [2]int{0, 9}, unreadable: [2]int{0, 9}}
	surely := figures{degraded: [2]int{9, 9}, below: [2]int{1, 9}}

	for _, c := range []struct {
		node *swift.NodeView
		lost figures
		want summary.Sign
	}{{pending, perhaps, summary.Unknown}, {silent, perhaps, summary.Bad}, {pending, surely, summary.Bad}} {
		if got := c.lost.sign(&swift.Overview{Nodes: []*swift.NodeView{c.node}}); got != c.want {
			t.Errorf("%+v with the error %v: got sign %v, want %v", c.lost, c.node.Err, got, c.want)
		}
	}
}
