package swift

import (
	"testing"
	"time"
)

func TestReconDoesNotVouchForTheServerBehindIt(t *testing.T) {
	n := &node{servers: map[int]time.Time{6200: time.Now().Add(time.Hour)}}
	n.found(sign{port: 6200, answer: answer{read: time.Now()}}, nil, []port{{number: 6200}})

	if got := n.server(6200).State(); got != Unknown || time.Now().Before(n.servers[6200]) {
		t.Errorf("got the state %v and the next probe at %v, want an unknown server that is asked now", got, n.servers[6200])
	}
}

func TestASharedPortServesOnlyItsOwnKind(t *testing.T) {
	server := Server{Port: 6200, Kinds: []Kind{Account, Object}, Up: Timed[string]{Value: "object-server", At: time.Now()}}
	n := &NodeView{Facts: &Node{Servers: []Server{server}}}
	for kind, want := range map[Kind]State{Object: Up, Account: Down} {
		if got := n.serverFor(Member{Port: 6200, Kind: kind}); got != want {
			t.Errorf("for the %s ring: got %v, want %v", kind, got, want)
		}
	}
}
