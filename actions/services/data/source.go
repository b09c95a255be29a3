// Package data is the one list of a service's data, found from what runs. Backup, restore, removal,
// adoption and staging all go by it.
package data

import (
	"cmp"
	"fmt"
	"strings"

	"ringside/actions/services"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
)

// Source is an SQL server, a volume or a directory of the host. Backups store its JSON, so names never change.
type Source struct {
	Engine string `json:"engine"`
	Part   string `json:"part"` // of the Compose file

	Kind      string `json:"kind,omitempty"`    // of an SQL server; "" for files
	Product   string `json:"product,omitempty"` // its name, if that is not its kind: MariaDB
	Container string `json:"container,omitempty"`

	Volume    string   `json:"volume,omitempty"`
	Unnamed   bool     `json:"unnamed,omitempty"`
	Replica   int      `json:"replica,omitempty"` // from 2 on, since each has its own unnamed volumes
	Directory string   `json:"directory,omitempty"`
	IsFile    bool     `json:"is_file,omitempty"`  // Directory is a single file
	Inner     []string `json:"inner,omitempty"`    // relative paths within it that are not this source's
	Database  string   `json:"database,omitempty"` // the server whose files these are, such as Redis
	Path      string   `json:"path,omitempty"`     // where the part mounts it
	Image     string   `json:"image,omitempty"`    // for a container that reaches the files

	Owner    *docker.Container `json:"-"` // the server, or a container that mounts the files
	Mounts   []docker.Storage  `json:"-"` // those with an SQL server's data
	Unread   bool              `json:"-"` // the engine failed to say what is at its path
	Excepted bool              `json:"-"` // by the configuration
}

// IsServer reports whether the source is saved by dumps, and not as files.
func (s Source) IsServer() bool { return s.Kind != "" }

// Name returns what the configuration calls the source.
func (s Source) Name() string {
	switch {
	case s.IsServer():
		return s.Part
	case s.Replica > 1:
		return fmt.Sprintf("%s-%d:%s", s.Part, s.Replica, s.Path)
	case s.Unnamed:
		return s.Part + ":" + s.Path
	}
	return s.Volume + s.Directory
}

// Key returns the source's name in a service's record.
func (s Source) Key() string { return s.Engine + "/" + s.Name() }

// Type returns words such as "MariaDB" or "volume".
func (s Source) Type() string {
	switch {
	case s.IsServer(), s.Database != "":
		return cmp.Or(s.Product, s.Kind, s.Database)
	case s.IsFile:
		return "file"
	case s.Directory != "":
		return "directory"
	}
	return "volume"
}

func (s Source) String() string {
	if s.IsServer() || s.Database != "" {
		return s.Type() + " in " + s.Name()
	}
	return s.Type() + " " + s.Name()
}

// Is reports whether both are the very same server or files.
func (s Source) Is(o Source) bool {
	return s.Engine == o.Engine && s.Container == o.Container && s.Volume+s.Directory == o.Volume+o.Directory
}

// Storage returns the mounts that hold the data.
func (s Source) Storage() []docker.Storage {
	if s.IsServer() {
		return s.Mounts
	}
	return []docker.Storage{{Path: s.Path, Volume: s.Volume, OnHost: s.Directory, Unnamed: s.Unnamed, Written: true}}
}

// CheckReadable fails for an SQL server that does not run.
func (s Source) CheckReadable() error {
	switch c := s.Owner; {
	case !s.IsServer(), c == nil, c.State == docker.Running:
		return nil
	case c.State == docker.Restarting:
		return advice.Errorf("%s keeps crashing, so its databases cannot be read; see why: %s", s.Part, advice.Command("containers logs", c.Engine+"/"+c.Name))
	default:
		return advice.Errorf("%s is %s, so its databases cannot be read; to start it: %s", s.Part, c.State, advice.Command("containers start", c.Engine+"/"+c.Name))
	}
}

// Targets returns the containers and volumes that hold the data of sources.
func Targets(service fleet.Service, sources ...Source) (targets []fleet.Target) {
	for _, s := range sources {
		if s.IsServer() {
			server := services.ContainerTarget(service, s.Engine, "", s.Container)
			if s.Owner != nil {
				server.ID = s.Owner.ID
			}
			targets = append(targets, server)
		}
		for _, m := range s.Storage() {
			if m.Volume != "" {
				targets = append(targets, services.VolumeTarget(service, s.Engine, m.Volume))
			}
		}
	}
	return targets
}

// Describe lists sources for a sentence.
func Describe(sources []Source) string {
	var names []string
	for _, s := range sources {
		names = append(names, s.String())
	}
	return strings.Join(names, ", ")
}
