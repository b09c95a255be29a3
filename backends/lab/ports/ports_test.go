package ports

import "testing"

func TestNoPortHasTwoOwners(t *testing.T) {
	seen := map[int]bool{}
	for range 100 { // enough sets that some pick the same block
		var s Set
		t.Cleanup(s.Close)
		for range block {
			port, err := s.Free()
			if err != nil || seen[port] {
				t.Fatalf("port %d: seen before: %v, %v", port, seen[port], err)
			}
			seen[port] = true
		}
	}
}
