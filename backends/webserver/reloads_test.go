package webserver

import (
	"reflect"
	"testing"
	"time"
)

func TestAReloadShowsInTheAgeOfAllWorkers(t *testing.T) {
	for ages, want := range map[string]*Load{
		"":                                       nil,
		"master 9000\nworker 8990\n":             {Ago: 89900 * time.Millisecond},
		"master 9000\nworker 8990\nworker 100\n": {Ago: 89900 * time.Millisecond}, // one has crashed
		"master 9000\nworker 1100\nworker 1100\n": {Ago: 11 * time.Second, IsReload: true},
	} {
		if got := parseNginxAges(ages); !reflect.DeepEqual(got, want) {
			t.Errorf("%q: got %+v, want %+v", ages, got, want)
		}
	}
}
