//go:build !unix

package backup

func statDisk(string) (_ disk, isKnown bool) { return disk{}, false }
