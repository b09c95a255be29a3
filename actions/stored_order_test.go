package actions_test

import (
	"encoding/json"
	"maps"
	"testing"

	"ringside/actions"
)

func TestStoredOrdersGetTodaysArguments(t *testing.T) {
	for stored, want := range map[string]actions.Args{
		`{"action":"install.run","args":{"release":"h1","wave":"2"}}`: {"erase": "h1", "wave": "2"},
		`{"action":"install.run","args":{"erase":"h1"}}`:              {"erase": "h1"},
		`{"action":"swift.probe","args":{"policy":"gold"}}`:           {"storage-policy": "gold"},
		`{"action":"power.restore-policy","args":{"policy":"off"}}`:   {"policy": "off"},
		`{"action":"power.off","args":null}`:                          nil,
	} {
		var order actions.Order
		if err := json.Unmarshal([]byte(stored), &order); err != nil || !maps.Equal(order.Args, want) {
			t.Errorf("%s has the arguments %v (%v), want %v", stored, order.Args, err, want)
		}
	}
}
