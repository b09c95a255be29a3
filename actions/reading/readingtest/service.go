package readingtest

import (
	"fmt"

	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/traffic"
	"ringside/backends/watch"
)

// Service is a service, web, on two engines on separate hosts, behind a proxy.
type Service struct {
	Fleet *fleet.Fleet
	Store *watch.Store
	Facts map[string]*docker.Facts
}

func NewService(environment string) *Service {
	s := &Service{&fleet.Fleet{}, watch.NewStore(), map[string]*docker.Facts{}}
	svc := fleet.Service{Name: "web", Environment: environment, Traffic: []fleet.Traffic{{Name: "haproxy"}}}
	for i := range 2 {
		host, engine := fmt.Sprintf("sw%03d", i+1), fmt.Sprintf("tokyo-%d", i+1)
		s.Fleet.Hosts = append(s.Fleet.Hosts, fleet.Host{Name: host})
		s.Fleet.Engines = append(s.Fleet.Engines, fleet.Engine{Name: engine, Host: host})
		svc.Engines = append(svc.Engines, engine)
		s.Facts[engine] = &docker.Facts{Engine: engine}
	}
	s.Fleet.Services = []fleet.Service{svc}
	return s
}

func (s *Service) Run(engine string, c fleet.Colour, health docker.Health) *Service {
	f := s.Facts[engine]
	f.Containers = append(f.Containers, &docker.Container{Engine: engine, ID: engine + string(c), Name: "web-" + string(c), State: docker.Running, Health: health,
		Labels: map[string]string{fleet.LabelService: "web", fleet.LabelColour: string(c), fleet.LabelImage: "team/web:1.9." + fmt.Sprint(len(c))}})
	return s
}

func (s *Service) Live(c fleet.Colour) *Service {
	s.Store.Put(fleet.Reading{Source: "traffic/web/haproxy", At: Noon, Facts: &traffic.Facts{View: &traffic.View{Live: c, Keeps: true, Kept: c}}})
	return s
}

func (s *Service) State(read ...string) *watch.State {
	for _, e := range read {
		s.Store.Put(fleet.Reading{Source: "docker/" + e, At: Noon, Facts: s.Facts[e]})
	}
	return s.Store.State()
}
