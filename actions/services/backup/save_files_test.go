package backup

import (
	"archive/tar"
	"bytes"
	"slices"
	"strings"
	"testing"
)

func TestDatabasesInUseAreSetAside(t *testing.T) {
	files := [][2]string{
		{"volume/app", "SQLite format 3\x00 and its pages"},
		{"volume/app-wal", "its log"},
		{"volume/apple", "a photo"},
		{"volume/queue/CURRENT", "MANIFEST-000001"},
		{"volume/queue/LOG", "its keys"},
	}

	for isInUse, want := range map[bool][]string{true: {"volume/app", "volume/queue"}, false: nil} {
		var out bytes.Buffer
		archive := tar.NewWriter(&out)
		sorter := fileSorter{isInUse: isInUse, bytesLeft: 1000}
		for _, f := range files {
			err := sorter.add(archive, &tar.Header{Name: f[0], Size: int64(len(f[1]))}, strings.NewReader(f[1]))
			if isCopied := strings.Contains(out.String(), f[1]); err != nil || isCopied != (!isInUse || f[0] == "volume/apple") {
				t.Errorf("in use: %t; %s is copied: %t; %v", isInUse, f[0], isCopied, err)
			}
		}
		if !slices.Equal(sorter.databases, want) {
			t.Errorf("in use: %t; got the databases %q, want %q", isInUse, sorter.databases, want)
		}
	}
}
