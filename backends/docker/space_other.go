//go:build !unix

package docker

// freeAt is not implemented on this system.
func freeAt(string) (int64, bool) { return 0, false }
