//go:build unix

package databases

import (
	"os/exec"
	"testing"
)

func TestSQLiteIsFoundByItsNameOrItsLog(t *testing.T) {
	cmd := exec.Command("sh", "-ec", FindSQLite+"touch a.db a.db-wal 'b c' 'b c-wal' lone-wal notes.txt; find_sqlite . | sort")
	cmd.Dir = t.TempDir()
	if got, err := cmd.CombinedOutput(); string(got) != "./a.db\n./b c\n" {
		t.Errorf("got %q, %v; want a.db and b c, once each", got, err)
	}
}
