package lazyregexp

import "testing"

func TestAnUnusedFaultyPatternFailsTheTests(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("New accepted an unclosed group, want a panic")
		}
	}()
	New("(")
}
