package build

import "os"

func executable() (string, error) { return os.Executable() }

// hold and held do nothing: Windows cannot lock a directory.
func hold(string) *os.File { return nil }
func held(string) bool     { return false }
