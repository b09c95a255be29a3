package cli

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"ringside/actions"
	"ringside/actions/store/accounts"
	"ringside/actions/store/ledger"
	"ringside/actions/store/series"
	"ringside/actions/store/timeline"
	"ringside/backends/base/shellquote"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/swift"
	"ringside/backends/watch"
	"ringside/views/console"
)

// Config says which fleet an invocation is about, and where its state is kept.
type Config struct {
	Embedded *Embedded    // nil for a configured or discovered fleet
	Fleet    *fleet.Fleet // nil until it is loaded
	Getenv   func(string) string

	flags    *Flags
	out      *Output
	shutdown *Shutdown
}

// Embedded is a fleet that the program supplies in place of a configuration. Its state is its
// own: no other fleet or account sees its runs and holds.
type Embedded struct {
	Fleet   *fleet.Fleet
	Dir     string            // for its ledger and records
	Command string            // how a command line selects it
	Holds   []actions.Hold    // those that it starts with
	History []timeline.Event  // likewise
	Team    actions.Team      // takes the place of a team's database, if set
	Builder build.Simulation  // takes the place of Packer, if set
	UUIDs   map[string]string // of the hosts, as if each had been read over SSH before

	Past func(own series.Source, state func() *watch.State) series.Source // adds a past to its graphs; may be nil

	Console func(*console.Options) error // adjusts its console; may be nil
}

func (c *Config) findFleet() (*fleet.Fleet, error) {
	if c.Embedded != nil {
		return c.Embedded.Fleet, nil
	}
	path, found, err := fleet.Find(c.flags.Config, c.Getenv)
	if err != nil {
		return nil, Usagef("%w", err)
	}
	if !found {
		return c.Discover(), nil
	}
	f, err := fleet.Load(c.shutdown.signalled, path)
	if err != nil {
		return nil, Usagef("%w", err)
	}
	return f, nil
}

func (c *Config) Discover() *fleet.Fleet {
	engines, notices := docker.Discover(c.Getenv)
	return &fleet.Fleet{Engines: engines, Clusters: swift.Discover(swift.Usual, c.Getenv), Notices: notices}
}

// peek reads the configuration for a command that needs only the ledger. Such a command also works
// if the file is broken, but then without the team.
func (c *Config) peek() *fleet.Fleet {
	if c.Embedded != nil {
		return c.Embedded.Fleet
	}
	path, found, err := fleet.Find(c.flags.Config, c.Getenv)
	if info, bad := os.Stat(path); err != nil || !found || bad != nil || !info.Mode().IsRegular() { // a pipe can be read only once
		return nil
	}
	f, err := fleet.Load(c.shutdown.signalled, path)
	if _, never := os.Stat(filepath.Join(c.StateDir(), "team")); err != nil && never == nil {
		c.out.Complain("using only this machine's records, because the configuration cannot be read; see %s", advice.Command("check"))
	}
	return f
}

// HasBuild reports whether the configuration has a build of that name.
func (c *Config) HasBuild(name string) bool {
	return slices.ContainsFunc(fleet.Builds.Of(c.peek()), func(b fleet.Build) bool { return b.Name == name })
}

// StateDir returns the directory for crash reports, next to the user's ledger. An embedded
// fleet uses it too, because its own directory is removed on exit.
func (c *Config) StateDir() string {
	path := ledger.Path(c.Getenv)
	if path == "" {
		return ""
	}
	return filepath.Dir(path)
}

func (c *Config) LedgerPath() string {
	if c.Embedded != nil {
		return filepath.Join(c.Embedded.Dir, "ledger.db")
	}
	return ledger.Path(c.Getenv)
}

// sharedPlace returns the directory where the machine's accounts post to each other.
func (c *Config) sharedPlace() string { return cmp.Or(c.Getenv("RINGSIDE_SHARED"), accounts.SharedDir) }

// SameFleet returns the command-line prefix that selects the current fleet. A different
// fleet may have hosts with the same names.
func (c *Config) SameFleet() string {
	switch {
	case c.Embedded != nil:
		return c.Embedded.Command
	case c.flags.Config != "":
		return "ringside --config " + shellquote.Quote(c.flags.Config)
	}
	return "ringside"
}

// settleLine returns the command that brings the proxies of a service into line.
func (c *Config) settleLine(service string) string {
	return advice.Action("service.settle", fleet.Target{Kind: fleet.KindService, Name: service}).Line(c.SameFleet())
}
