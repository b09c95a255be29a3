package swift

import (
	"os"
	"path/filepath"
	"testing"

	"ringside/backends/swift/ring"
)

func TestRingCacheGoesByContent(t *testing.T) {
	dir, cache := newWorld(t, small()).lab.Dir(), newRingCache()
	parseAsObject := func(file string) *ring.Ring {
		data, err := os.ReadFile(filepath.Join(dir, file))
		if err != nil {
			t.Fatal(err)
		}
		parsed, err := cache.parse("object.ring.gz", data)
		if err != nil {
			t.Fatal(err)
		}
		return parsed
	}

	first := parseAsObject("object.ring.gz")
	if parseAsObject("object.ring.gz") != first {
		t.Error("the same file was parsed twice")
	}
	if got := parseAsObject("object-1.ring.gz").File().MD5; got == first.File().MD5 {
		t.Errorf("got the old ring %s, want the one that replaced it", got)
	}
}
