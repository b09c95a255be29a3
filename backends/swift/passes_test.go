package swift

import (
	"slices"
	"testing"
)

func TestFinishedRelinks(t *testing.T) {
	r, _, err := parseRelinker([]byte(`{"devices": {
		"done":    {"policies": {"2": {"part_power": 8, "next_part_power": 9, "parts_done": 4, "total_parts": 4}}},
		"half":    {"policies": {"2": {"part_power": 8, "next_part_power": 9, "parts_done": 2, "total_parts": 4}}},
		"started": {"policies": {"2": {"part_power": 8, "next_part_power": 9, "parts_done": 0, "total_parts": 0}}},
		"errors":  {"policies": {"2": {"part_power": 8, "next_part_power": 9, "parts_done": 4, "total_parts": 4, "stats": {"errors": 1}}}}}}`))
	if err != nil || !slices.Equal(r.Finished, []Relinked{{"done", 2, 8, 9}}) {
		t.Errorf("%+v, %v", r, err)
	}
}

func TestStuckHandoffs(t *testing.T) {
	for stats, want := range map[string]bool{`"rsync": 157`: true, `"rsync": 157, "remove": 50`: false, `"rsync": 157, "suffix_sync": 160`: false} {
		r, _, err := parseReplication([]byte(`{"replication_stats": {"failure": 0, `+stats+`}}`), Object, 0)
		if err != nil || r.Stuck() != want {
			t.Errorf("%s: %+v, %v", stats, r, err)
		}
	}
}
