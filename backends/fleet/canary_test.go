package fleet

import (
	"slices"
	"testing"
)

func TestParseShares(t *testing.T) {
	for text, want := range map[string][]int{"5,25,100": {5, 25}, "5%, 25 %": {5, 25}, "100": nil, "off": nil} {
		if got, err := ParseShares(text); err != nil || !slices.Equal(got, want) {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
	for _, text := range []string{"", "0", "5,5", "25,5", "101", "0.5", "5,", "100,100"} {
		if got, err := ParseShares(text); err == nil {
			t.Errorf("%q: %v", text, got)
		}
	}
}
