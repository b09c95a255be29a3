package databases

import "testing"

func TestImagesGoByTheirLastName(t *testing.T) {
	for ref, want := range map[string]bool{
		"postgres": true, "registry.example:5000/db/mariadb:11.4": true, "timescale/timescaledb-ha@sha256:ab": true,
		"postgres-exporter:1": false, "redis:5000/shop": false, "mysql/shell": false, "": false,
	} {
		if got := IsImage(ref); got != want {
			t.Errorf("IsImage(%q) = %v, want %v", ref, got, want)
		}
	}
}

func TestEverySQLServerCountsAsOne(t *testing.T) {
	for program, want := range map[string]bool{"/usr/bin/mysqld_safe": true, "postmaster": true, "mariadbd": true, "mongod": false, "psql": false} {
		if got := ByProgram(program).IsSQL; got != want {
			t.Errorf("%s is an SQL server: %v, want %v", program, got, want)
		}
	}
}
