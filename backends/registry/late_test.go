package registry

import (
	"testing"
	"time"

	"ringside/backends/fleet"
	lab "ringside/backends/lab/registry"
)

// An image and its SBOM are in sync, and then the SBOM is signed. A sync that selects
// tags finds that signature too, although no tag points to the SBOM.
func TestLateSignatureOfAReferrer(t *testing.T) {
	t.Parallel()
	r := newRig(t, lab.Options{NoReferrers: true}, lab.Options{NoReferrers: true})
	repository, all := fresh("late"), oddities(1)
	n := len(all.manifests) // the last two tags belong to the SBOM
	all.push(t, r.a.Address(), repository)
	(&shelf{all.blobs, all.manifests[:n-2]}).push(t, r.b.Address(), repository)
	s, err := NewSync(fleet.Sync{Name: "s", Repositories: []string{repository}, Tags: []string{"index*"}, Referrers: true},
		plain("a", r.a.Address()), plain("b", r.b.Address()))
	if err != nil {
		t.Fatal(err)
	}
	f, err := s.Compare(within(t, time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	states := map[string]State{}
	for _, tag := range f.Repositories[0].Tags {
		states[tag.Name] = tag.State
	}
	for _, late := range all.manifests[n-2:] {
		if got, found := states[late.reference]; !found || got != Gone {
			t.Errorf("%s is not reported as missing: %v", late.reference, states)
		}
	}
}
