package dump

import (
	"slices"
	"strings"
	"testing"
)

func TestTrailerIsHeldBackHoweverItArrives(t *testing.T) {
	const body = "\x00\xff rows" + trailer + "more rows"
	for size := 1; size < 80; size++ {
		var got strings.Builder
		w := withoutTrailer{to: &got}
		for piece := range slices.Chunk([]byte(body+trailer), size) {
			if _, err := w.Write(piece); err != nil {
				t.Fatal(err)
			}
		}
		if got.String() != body || string(w.last) != trailer {
			t.Errorf("in pieces of %d: wrote %q, and kept %q", size, got.String(), w.last)
		}
	}
}

func TestNamesStayNames(t *testing.T) {
	for name, usable := range map[string]bool{"shop": true, "my shop-2": true, "café": true, "--help": false, "host=other": false, `a"b`: false, "a'b": false, "a/b": false} {
		if err := (Catalog{Databases: []Database{{Name: name}}}).Check(); (err == nil) != usable {
			t.Errorf("%q: %v", name, err)
		}
	}
}
