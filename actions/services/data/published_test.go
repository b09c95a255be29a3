package data

import (
	"net/netip"
	"testing"

	"ringside/backends/docker"
)

func TestADatabaseThatTheServicePublishesIsItsOwn(t *testing.T) {
	for _, c := range []struct {
		variable, published string
		want                ownership
	}{
		{"URL=postgres://10.0.0.1/shop", "10.0.0.1:5432", certainlyOwn},
		{"URL=postgres://10.0.0.1:5432/shop", "0.0.0.0:5432", certainlyOwn},
		{"URL=postgres://one.example:6000/shop", "0.0.0.0:6000", certainlyOwn},
		{"PGHOST=192.168.0.1", "192.168.0.1:5432", certainlyOwn},

		{"URL=postgres://192.168.0.1/shop", "0.0.0.0:5432", perhapsOwn},
		{"URL=postgres://db.internal/shop", "10.0.0.1:5432", perhapsOwn},
		{"DB_HOST=10.0.0.1", "10.0.0.1:5432", perhapsOwn},

		{"URL=redis://10.0.0.1", "10.0.0.1:5432", notOwn},
		{"URL=postgres://10.0.0.9/shop", "10.0.0.1:5432", notOwn},
		{"URL=postgres://managed.example/shop", "127.0.0.1:5432", notOwn},
	} {
		at := netip.MustParseAddrPort(c.published)
		db := &docker.Container{State: docker.Running, Ports: []docker.Port{{IP: at.Addr(), Public: at.Port()}}}
		named := FindDatabases([]string{c.variable}, nil)[0]
		if got := matchContainer(named, db, []string{"one.example", "10.0.0.1"}); got != c.want {
			t.Errorf("%s, with %s published: got %d, want %d", c.variable, c.published, got, c.want)
		}
	}
}
