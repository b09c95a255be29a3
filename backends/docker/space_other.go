//go:build !unix

package docker

// FreeAt is not implemented on this system.
func FreeAt(string) (int64, bool) { return 0, false }
