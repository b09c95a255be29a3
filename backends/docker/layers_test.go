package docker

import (
	"slices"
	"testing"

	"github.com/moby/moby/api/types/image"
)

func TestWeigh(t *testing.T) {
	t.Parallel()
	type step = image.HistoryResponseItem
	for name, c := range map[string]struct {
		diffs   []string
		history []step // oldest first
		total   int64
		want    []int64
		rough   bool
	}{
		"settings add no layer":  {[]string{"a", "b"}, []step{{Size: 50}, {CreatedBy: `/bin/sh -c #(nop)  CMD ["sh"]`}, {CreatedBy: "ENV A=b"}, {Size: 7}}, 57, []int64{50, 7}, false},
		"a layer of directories": {[]string{"a", "b", "c"}, []step{{Size: 50}, {CreatedBy: "ENV A=b"}, {Size: 9}, {CreatedBy: "RUN mkdir /x"}}, 59, []int64{50, 9, 0}, false},
		"one in the middle":      {[]string{"a", "b", "c"}, []step{{Size: 50}, {CreatedBy: "WORKDIR /app"}, {Size: 9}}, 59, []int64{50, 0, 9}, false},
		"the empty archive":      {[]string{"a", emptyLayer, "c"}, []step{{Size: 50}, {Size: 9}}, 59, []int64{50, 0, 9}, false},
		"no history":             {[]string{"a", "b"}, nil, 59, []int64{0, 59}, true},
		"too much history":       {[]string{"a"}, []step{{Size: 500}, {Size: 9}}, 59, []int64{59}, false},
		"no layers":              {nil, []step{{Size: 9}}, 0, nil, false},
	} {
		layers := Stack(c.diffs)
		slices.Reverse(c.history)
		rough := weigh(layers, c.history, c.total)
		var got []int64
		for _, l := range layers {
			got = append(got, l.Size)
		}
		if !slices.Equal(got, c.want) || rough != c.rough {
			t.Errorf("%s: got %v, rough %v; want %v, %v", name, got, rough, c.want, c.rough)
		}
	}
}

func TestTheSameContentOnAnotherBaseIsAnotherLayer(t *testing.T) {
	t.Parallel()
	img := &Image{Layers: Stack([]string{"a", "b", "c"})}
	for _, c := range []struct {
		base []string
		want bool
	}{{[]string{"a"}, true}, {[]string{"a", "b", "c"}, true}, {[]string{"x", "b"}, false}, {[]string{"a", "b", "c", "d"}, false}, {nil, false}} {
		if img.StartsWith(Stack(c.base)) != c.want {
			t.Errorf("%v: want %v", c.base, c.want)
		}
	}
}
