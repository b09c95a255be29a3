package deploy

import (
	"testing"

	"ringside/backends/base/databases"
)

func TestMajorVersionOf(t *testing.T) {
	for _, c := range []struct{ image, variable, want string }{
		{"postgres:16.4-alpine", "", "PostgreSQL 16"},
		{"postgres:latest", "PG_MAJOR=17", "PostgreSQL 17"},
		{"registry.example:5000/pgvector/pgvector:0.8.0-pg15", "", "PostgreSQL 15"},
		{"shop-db:3", "MARIADB_VERSION=1:11.4.2+maria~ubu2404", "MariaDB 11.4"},
		{"mysql:8.0.39@sha256:00", "", "MySQL 8.0"},
		{"postgres:alpine", "", ""},
		{"redis:7.2", "", ""},
	} {
		if got := databases.MajorVersion(c.image, []string{c.variable}); got != c.want {
			t.Errorf("%s with %q is %q, want %q", c.image, c.variable, got, c.want)
		}
	}
}
