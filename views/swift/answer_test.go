package swift

import (
	"strings"
	"testing"

	"ringside/actions/reading/readingtest"
	"ringside/backends/swift"
)

func TestTheSentenceNeverHidesDoubt(t *testing.T) {
	for want, f := range map[string]figures{
		"every primary disk is up":    {},
		"0 to 9 partitions lack":      {degraded: [2]int{0, 9}},
		"writes may lack a quorum":    {below: [2]int{0, 3}},
		"writes lack a quorum in 3":   {below: [2]int{3, 3}},
		"may be unreadable":           {below: [2]int{3, 3}, unreadable: [2]int{0, 1}},
		"cannot be read: 1 partition": {unreadable: [2]int{1, 1}},
	} {
		if look, got := f.describe(); !strings.Contains(got, want) || (look == good) != (f == figures{}) {
			t.Errorf("%+v: got %s, %q; want %q", f, look, got, want)
		}
	}
}

func TestTheSentenceDoesNotVouchForAFailingProxy(t *testing.T) {
	const proxy = swift.ProxyMember + "192.0.2.1:8080"
	oddRing := swift.Agreement{Name: "object", Groups: []swift.Group{{Members: []string{"n1", "n2"}}, {Members: []string{proxy}}}}

	for want, change := range map[string]func(*swift.Overview){
		"The API answers with errors": func(o *swift.Overview) { o.APIErr = swift.ErrServerError },
		proxy + " has another ring":   func(o *swift.Overview) { o.Files = []swift.Agreement{oddRing} },
	} {
		o := readingtest.NewCluster(t).Poll()
		change(o)
		if look, got := DescribeCluster(o); look == good || !strings.Contains(got, want) {
			t.Errorf("got %s, %q; want %q", look, got, want)
		}
	}
}

func TestAWhatIfRedrawsTheOverview(t *testing.T) {
	r := newRobot(t, calm(t, 8, 2), 80, 21).See("every primary disk is up", "Fine on the nodes")
	r.Press("i", "space").page(overviewPage).See("If sw001", "⊘", "0 → ").Miss("every primary disk is up")
	r.Press("esc").See("every primary disk is up").Miss("⊘")
}

func TestTheMarginNamesTheWorstHarm(t *testing.T) {
	for want, losses := range map[string][]loss{
		"costs 137 partitions their quorum": {{belowQuorum: 137}},
		"makes 61 partitions unreadable":    {{belowQuorum: 137, unreadable: 61}},
		"up to 61 partitions unreadable":    {{belowQuorum: 140}, {belowQuorum: 137, unreadable: 61}},
	} {
		if got := describeWorst(losses); !strings.Contains(got, want) {
			t.Errorf("%+v: got %q, want %q", losses, got, want)
		}
	}
}
