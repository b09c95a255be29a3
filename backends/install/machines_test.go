package install

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMachinesAsSpreadsheetsSaveThem(t *testing.T) {
	const mac = "52:54:00:00:00:01"
	utf16 := "\xff\xfe" + strings.Join(strings.Split("new1\t"+mac, ""), "\x00") + "\x00"
	for text, wantErr := range map[string]string{
		"new1;" + mac: "",
		utf16:         "",
		"\ufeffsep=;\r\nHost;MAC address\r\nnew1;" + mac + "\r\n;;\r\n": "",
		`"new1","rack 12","` + mac + `",2026-03-01,03:12:00`:            "",

		"new1;" + mac + "\rnew2;" + mac:      ":2: " + mac + " already belongs to new1",
		"rack,mac,host\nr1," + mac + ",new1": "the first column",
		"new1|" + mac:                        "after the host's name",
		mac + " new1":                        "after the host's name",
		"new1 " + mac + "\nnew2":             ":2: ",
		"new1 " + mac + " 52:54:00:00:0O:02": "is neither",
	} {
		var p Profile
		p.Machines = filepath.Join(t.TempDir(), "machines.csv")
		if err := os.WriteFile(p.Machines, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}

		got, err := p.ReadMachines()
		if wantErr == "" && (len(got) != 1 || got[mac] != "new1") {
			t.Errorf("%q: got %v, %v; want new1", text, got, err)
		}
		if wantErr != "" && (err == nil || !strings.Contains(err.Error(), wantErr)) {
			t.Errorf("%q: got the error %v, want %q", text, err, wantErr)
		}
	}
}
