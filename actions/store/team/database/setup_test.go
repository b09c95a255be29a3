package database_test

import (
	"strings"
	"testing"

	"ringside/actions/store/team/database"
	"ringside/actions/store/team/teamtest"
	"ringside/backends/fleet"
)

func initAs(t *testing.T, d *teamtest.Database, role, address, settings string) error {
	f := d.Join(&fleet.Fleet{}, role, address)
	f.Team.Database += settings
	db := database.New(f)
	defer db.Close()
	_, err := db.Init(t.Context())
	return err
}

func TestOwningTheSchemaIsEnough(t *testing.T) {
	d := teamtest.Empty(t)
	d.Must("CREATE SCHEMA ringside")
	d.Member("keeper", false)
	if err := initAs(t, d, "keeper", d.Direct, ""); err == nil || !strings.Contains(err.Error(), "as the role that owns") {
		t.Errorf("as a member: %v", err)
	}
	d.Must("ALTER SCHEMA ringside OWNER TO keeper")
	if err := initAs(t, d, "keeper", d.Direct, ""); err != nil {
		t.Errorf("as its owner: %v", err)
	}
}

func TestClientSettingsOfPsql(t *testing.T) {
	d := teamtest.Empty(t)
	for _, address := range []string{d.Direct, d.Pooled} {
		if err := initAs(t, d, "postgres", address, "&keepalives=1&keepalives_idle=10&tcp_user_timeout=9000&gssencmode=prefer"); err != nil {
			t.Error(err)
		}
		if err := initAs(t, d, "postgres", address, "&gssencmode=require"); err == nil || !strings.Contains(err.Error(), "gssencmode") {
			t.Errorf("without the required encryption: %v", err)
		}
	}
}
