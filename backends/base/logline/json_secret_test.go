package logline

import (
	"testing"

	"ringside/backends/base/redact"
)

func TestAFormattedSecretCanBeMaskedWhole(t *testing.T) {
	got := redact.Text(Format(`{"msg":"login","cookie":"a=b; sid=Zq81hunter2","password":"two words","why":"no such user"}`))
	if want := `login  cookie="********"  password="********"  why=no such user`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
