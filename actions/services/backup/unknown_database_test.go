package backup

import (
	"slices"
	"testing"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/actions/services/data"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

func TestAnUnknownDatabaseIsNoted(t *testing.T) {
	for name, change := range map[string]func(*data.Source, *services.EngineEstate){
		"unknown": func(*data.Source, *services.EngineEstate) {},
		"known":   func(s *data.Source, _ *services.EngineEstate) { s.Database = "MongoDB" },
		"stopped": func(s *data.Source, _ *services.EngineEstate) { s.Owner.State = docker.Exited },
		"a proxy": func(s *data.Source, _ *services.EngineEstate) { s.Owner.Image = "caddy" },
		"uploads": func(_ *data.Source, on *services.EngineEstate) { on.LongLived = nil },
	} {
		source := data.Source{Engine: "a", Part: "db", Volume: "shop_db", Path: "/data"}
		source.Owner = &docker.Container{Image: "rethinkdb", State: docker.Running, Storage: source.Storage()}
		on := services.EngineEstate{LongLived: []*docker.Container{source.Owner}}
		on.Picture.Containers = on.LongLived
		change(&source, &on)

		var told services.Findings
		judgeStalls(t.Context(), &told, &data.List{Estate: services.Estate{Service: fleet.Service{Engines: []string{"a"}}, Engines: []services.EngineEstate{on}}, Sources: []data.Source{source}})
		isNoted := slices.ContainsFunc(told, func(f actions.Finding) bool { return f.ID() == "backup/plain-files" && f.Leads })
		if want := name == "unknown"; isNoted != want {
			t.Errorf("%s: got %v, want the note: %v", name, told, want)
		}
	}
}
