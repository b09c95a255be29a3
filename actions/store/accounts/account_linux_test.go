package accounts

import (
	"os"
	"testing"
)

func TestAccountsOfADirectoryServerHaveNames(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(dir+"/getent", []byte("#!/bin/sh\necho \"remote:*:$2:100::/:/bin/sh\"\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	if got := account(1904322).lookUpName(t.Context()); got != "remote" {
		t.Errorf("got %q, want the name from getent", got)
	}
}
