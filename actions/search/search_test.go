package search

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/lab"
	"ringside/backends/logs"
)

func parseFleet(t *testing.T, text string) *fleet.Fleet {
	t.Helper()
	f, err := fleet.Parse("ringside.yaml", []byte(text))
	if err != nil {
		t.Fatal(err)
	}
	return f
}

func TestWhatATargetMeans(t *testing.T) {
	s := Searcher{Fleet: parseFleet(t, `
hosts:
  - {name: web1, rack: r1, ssh: {address: web1.example}}
  - {name: web2, rack: r1, ssh: {address: web2.example}}
  - {name: db1, rack: r2, ssh: {address: db1.example}}
units:
  - {name: app, hosts: [web1], systemd: app.service}
`)}
	for _, c := range []struct {
		targets []string
		want    string // hosts; those with their BMCs; units
	}{
		{nil, "[db1 web1 web2] [] []"},
		{[]string{"web[1-2]"}, "[web1 web2] [web1 web2] []"},
		{[]string{"rack:r1", "!web2"}, "[web1] [] []"},
		{[]string{"r1", "!web2"}, "[web1] [] []"},
		{[]string{"r2"}, "[db1] [] []"},
		{[]string{"app"}, "[] [] [web1]"},
		{[]string{"db1/postgresql"}, "[] [] [db1]"},
	} {
		chosen, err := s.choose(t.Context(), c.targets, logs.NewResults(logs.Query{}, 1, nil))
		maps.DeleteFunc(chosen.named, func(_ string, isNamed bool) bool { return !isNamed })
		got := fmt.Sprint(slices.Sorted(maps.Keys(chosen.hosts)), slices.Sorted(maps.Keys(chosen.named)), slices.Sorted(maps.Keys(chosen.units)))
		if err != nil || got != c.want {
			t.Errorf("%q: got %s and %v, want %s", c.targets, got, err, c.want)
		}
	}
}

func TestTwoReleasesOfAPartAreTwoLogs(t *testing.T) {
	s := Searcher{Fleet: &fleet.Fleet{Services: []fleet.Service{{Name: "shop"}}}}
	names := s.nameContainers([]*docker.Container{
		{ID: "a", Name: "shop-blue-1mbxqx39xnwtc", State: docker.Running},
		{ID: "b", Name: "shop-blue-1mbxqwt57kkhc", State: docker.Exited},
		{ID: "c", Name: "shop-blue-1mbxqwt57kkha", State: docker.Exited},
	})
	if unique := slices.Compact(slices.Sorted(maps.Values(names))); len(unique) != 3 || names["a"] != "shop web (blue)" {
		t.Errorf("got %q, want three names, and the usual one for the container that runs", names)
	}
}

func TestTheFilesOfAUnit(t *testing.T) {
	known := []string{"/var/log/nginx/*log", "/var/log/haproxy.log", "/var/log/swift/*.log"}
	for unit, want := range map[string]string{
		"nginx":        "[/var/log/nginx/*log /var/log/swift/nginx.log]",
		"swift-object": "[/var/log/nginx/swift-object.log /var/log/swift/swift-object.log]",
		"haproxy":      "[/var/log/nginx/haproxy.log /var/log/haproxy.log /var/log/swift/haproxy.log]",
		"log-shipper":  "[/var/log/nginx/log-shipper.log /var/log/swift/log-shipper.log]",
	} {
		if got := fmt.Sprint(findUnitFiles(known, unit)); got != want {
			t.Errorf("%s: got %s, want %s", unit, got, want)
		}
	}
}

func TestAServiceWithoutAnOlderReleaseIsNamed(t *testing.T) {
	since := time.Unix(1000, 0)
	web := func(service string, created int64) *docker.Container {
		return &docker.Container{Created: time.Unix(created, 0), Labels: map[string]string{fleet.LabelService: service, fleet.LabelColour: "blue"}}
	}
	got := listNewServices([]*docker.Container{web("shop", 900), web("shop", 1100), web("blog", 1100), web("blog", 1200)}, since)
	if want := []string{"blog"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTheLogOfARemovedContainerIsAGap(t *testing.T) {
	web := lab.ContainerSpec{Name: "web"}
	l, err := lab.Start(lab.Options{Dir: t.TempDir(), Engines: []lab.EngineOptions{{Name: "one", Containers: []lab.ContainerSpec{web, {Name: "job"}, {Name: "db"}}}}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	s := Searcher{Fleet: l.Fleet(), Docker: docker.NewSet(l.Fleet().Engines)}
	defer s.Docker.Close()

	l.Engine("one").Remove("web")
	l.Engine("one").Remove("job")
	l.Engine("one").Add(web)

	for target, want := range map[string]string{"web": "[web] false", "db": "[] false", "": "[web] true"} {
		q := NewRequest("x", time.Now()).Query
		found := logs.NewResults(q, 1, nil)
		isChosen := func(c *docker.Container) bool { return target == "" || c.Name == target }
		if err := s.SearchIn(t.Context(), q, found, engineSource{s, "one", []containerTest{isChosen}}); err != nil {
			t.Fatal(err)
		}

		a := found.Answer()
		var gaps []string
		for _, gap := range a.Gaps {
			gaps = append(gaps, gap.Log)
		}
		if got := fmt.Sprint(gaps, slices.Contains(a.Remarks, "the logs of removed containers are gone: job")); got != want {
			t.Errorf("%q: got %v and %q, want %s for the gaps and a remark on the job", target, a.Gaps, a.Remarks, want)
		}
	}
}
