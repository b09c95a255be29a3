package deploy

import (
	"strings"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/lab"
)

func TestAReleaseGetsItsStartPeriod(t *testing.T) {
	t.Parallel()
	slow := lab.ContainerSpec{Name: "shop-green", Health: &lab.HealthSpec{Test: []string{"CMD", "true"}, Interval: time.Hour, Status: "starting", StartPeriod: time.Second}}
	l, err := lab.Start(lab.Options{Engines: []lab.EngineOptions{{Name: "app1", Containers: []lab.ContainerSpec{slow}}}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	engines := docker.NewSet(l.Fleet().Engines)
	defer engines.Close()
	e, _ := engines.Engine("app1")

	err = awaitFirstStart(t.Context(), e, slow.Name, time.Second)
	if want := "not healthy after 2 s"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
