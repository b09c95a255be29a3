package swift

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
	"ringside/backends/ssh"
)

func TestDeliveryReplacesOnlyWhatItExpects(t *testing.T) {
	const name = "object.ring.gz"
	root := t.TempDir()
	s := Shipment{Old: RingFiles{name: []byte("old")}, New: RingFiles{name: []byte("new")}, Built: time.Unix(7, 0)}
	for host, text := range map[string]string{"builders": "old", "sound": "old", "foreign": "other", "cut": "old", "fresh": "stale"} {
		dir := filepath.Join(root, host)
		if err := errors.Join(os.Mkdir(dir, 0o700), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)); err != nil {
			t.Fatal(err)
		}
		s.To = append(s.To, Recipient{Host: host, Dir: dir, Role: cmp.Or(map[string]Role{"fresh": joins, "sound": proxies}[host], stores)})
	}

	var spec fleet.Cluster
	spec.Rings.Path = filepath.Join(root, "builders")
	c := New(&fleet.Fleet{}, spec)
	c.shell = func(ctx context.Context, host string, script ssh.Script) ([]byte, error) {
		if host == "cut" {
			script.Input = io.LimitReader(script.Input, 513)
		}
		return c.runBesideBuilders(ctx, script)
	}

	for _, err := range []error{c.CheckShipment(t.Context(), s), c.Deliver(t.Context(), s), c.Deliver(t.Context(), s)} {
		if err == nil || !strings.Contains(err.Error(), "foreign: somebody else has changed") {
			t.Errorf("got %v, want the foreign ring named", err)
		}
	}
	for prefix, want := range map[string]string{"builders/": "new", "builders/backups/7.": "new", "sound/": "new", "fresh/": "new", "foreign/": "other", "cut/": "old"} {
		path := filepath.Join(root, prefix+name)
		if got, err := os.ReadFile(path); string(got) != want {
			t.Errorf("%s holds %q (%v), want %q", path, got, err, want)
		} else if info, _ := os.Stat(path); info.Mode() != 0o600 {
			t.Errorf("%s has the mode %v, want the old one", path, info.Mode())
		}
	}
	if left, _ := filepath.Glob(root + "/*/.ringside.*"); left != nil {
		t.Errorf("left %q behind", left)
	}
}

func TestAMissingBuilderSaysHowToInstallIt(t *testing.T) {
	dir := t.TempDir()
	if err := os.Symlink("/bin/sh", dir+"/sh"); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	if err := New(&fleet.Fleet{}, fleet.Cluster{}).FindBuilder(t.Context()); err == nil || !strings.Contains(err.Error(), "install the package") {
		t.Errorf("got %v, want the package named", err)
	}
}

func TestAnUnlistedHolderIsFoundAndAnOlderRingReplaced(t *testing.T) {
	const name = "object.ring.gz"
	older, present := RingFiles{name: []byte("older")}, RingFiles{name: []byte("present")}
	spec := fleet.Cluster{Rings: fleet.RingFiles{Path: t.TempDir()}, RingDir: t.TempDir()}
	held := filepath.Join(spec.RingDir, name)
	if err := errors.Join(os.WriteFile(held, older[name], 0o600), os.WriteFile(filepath.Join(spec.Rings.Path, name), present[name], 0o600)); err != nil {
		t.Fatal(err)
	}

	c := New(&fleet.Fleet{Hosts: []fleet.Host{{Name: "expirer", SSH: &fleet.SSH{}}, {Name: "off", SSH: &fleet.SSH{}}}}, spec)
	c.shell = func(_ context.Context, host string, script ssh.Script) ([]byte, error) {
		if host == "off" {
			return nil, errors.New("no route")
		}
		return c.runBesideBuilders(t.Context(), script)
	}

	o := &Overview{Rings: &Rings{}}
	if h := c.FindHolders(t.Context(), o, nil); h.Found != nil {
		t.Errorf("got %+v, want another cluster's ring left alone", h)
	}
	o.Rings.Versions = map[string]map[string]int{"object": {older.Sum(name): 1}}
	if h := c.FindHolders(t.Context(), o, nil); len(h.Found) != 1 || len(h.Silent) != 1 {
		t.Errorf("got %+v, want one holder and one silent host", h)
	}

	missed := ""
	err := c.Deliver(t.Context(), Shipment{
		Old:    present,
		New:    present,
		Older:  map[string][]string{name: {older.Sum(name)}},
		To:     []Recipient{{Host: "expirer", Dir: "/missing", Role: stores}, {Host: "off", Role: proxies, Optional: true}},
		Missed: func(host string) { missed += host },
	})
	if got, _ := os.ReadFile(held); err != nil || string(got) != "present" || missed != "off" {
		t.Errorf("got %v, the ring %q and %q missed; want the present ring, and only off missed", err, got, missed)
	}
}
