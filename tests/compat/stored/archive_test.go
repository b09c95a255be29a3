//go:build linux

package stored

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/klauspost/compress/zstd"
)

// An archive has the samples of one release, each in a directory of its name. Their ledgers are much
// alike, so they are compressed together.
type archive map[string][]byte

// manifest is the file that has a sample's state, without the state's files.
const manifest = "recorded.json"

func archivePath(release string) string { return filepath.Join("testdata", release+".tar.zst") }

func readArchive(release string) (archive, error) {
	packed, err := os.ReadFile(archivePath(release))
	if err != nil {
		return nil, err
	}
	unpacked, err := zstd.NewReader(bytes.NewReader(packed))
	if err != nil {
		return nil, err
	}
	defer unpacked.Close()

	a := archive{}
	entries := tar.NewReader(unpacked)
	for {
		entry, err := entries.Next()
		if err == io.EOF {
			return a, nil
		} else if err != nil {
			return nil, err
		}
		if a[entry.Name], err = io.ReadAll(entries); err != nil {
			return nil, err
		}
	}
}

func (a archive) write(release string) error {
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return err
	}

	entries := tar.NewWriter(compressor)
	for _, name := range slices.Sorted(maps.Keys(a)) {
		if err := entries.WriteHeader(&tar.Header{Name: name, Mode: 0o644, Size: int64(len(a[name]))}); err != nil {
			return err
		}
		if _, err := entries.Write(a[name]); err != nil {
			return err
		}
	}
	if err := errors.Join(entries.Close(), compressor.Close()); err != nil {
		return err
	}
	return os.WriteFile(archivePath(release), packed.Bytes(), 0o644)
}

var archives sync.Map // of func() (archive, error), by release

// loadArchive reads a release's archive once for all tests, which must not change it.
func loadArchive(t *testing.T, release string) archive {
	read, _ := archives.LoadOrStore(release, sync.OnceValues(func() (archive, error) { return readArchive(release) }))
	a, err := read.(func() (archive, error))()
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// recordedState returns the sample with the given name from a release's archive.
func (w *world) recordedState(release, name string) state {
	s := state{files: map[string][]byte{}}
	for path, data := range loadArchive(w.t, release) {
		if file, ours := strings.CutPrefix(path, name+"/"); ours {
			s.files[file] = data
		}
	}
	if err := json.Unmarshal(s.files[manifest], &s); err != nil {
		w.t.Fatalf("%s has no %s: %v", archivePath(release), name, err)
	}
	delete(s.files, manifest)
	return s
}

var recorded sync.Map // of state, by name

// keep marks a state for the archive, provided that the test passes.
func (w *world) keep(name string, s state) {
	w.t.Cleanup(func() {
		if !w.t.Failed() {
			recorded.Store(name, s)
		}
	})
}

// updateArchives adds the recorded states to the newest release's archive, and deletes the samples that no case lists.
func updateArchives() error {
	for _, release := range releases {
		a, err := readArchive(release)
		if errors.Is(err, fs.ErrNotExist) {
			a = archive{}
		} else if err != nil {
			return err
		}

		listed := listSamples(release)
		maps.DeleteFunc(a, func(path string, _ []byte) bool { return !slices.Contains(listed, sampleOf(path)) })
		if release == newest {
			if err := a.addRecorded(); err != nil {
				return err
			}
		}
		if err := a.write(release); err != nil {
			return err
		}
	}
	return nil
}

func (a archive) addRecorded() (err error) {
	for key, value := range recorded.Range {
		name, s := key.(string), value.(state)
		maps.DeleteFunc(a, func(path string, _ []byte) bool { return sampleOf(path) == name })
		for file, data := range s.files {
			a[name+"/"+file] = data
		}
		if a[name+"/"+manifest], err = json.MarshalIndent(s, "", " "); err != nil {
			return err
		}
	}
	return nil
}

func sampleOf(path string) string {
	name, _, _ := strings.Cut(path, "/")
	return name
}

// listSamples returns the sorted names of the cases that list a release.
func listSamples(release string) (names []string) {
	for _, k := range slices.Concat(kinds, siteKinds, []killed{ringChange}) {
		if slices.Contains(withSamples(k.older, k.isRetired), release) {
			names = append(names, k.name())
		}
	}
	for _, st := range slices.Concat(stores, siteStores, []store{teamDatabase}) {
		if slices.Contains(withSamples(st.older, st.isRetired), release) {
			names = append(names, st.name)
		}
	}
	slices.Sort(names)
	return names
}

// Most samples are opened only in a whole sweep or on real systems, so a lost one would go unnoticed.
func TestArchivesHaveTheListedSamples(t *testing.T) {
	if *update {
		t.Skip("the archives are written after the tests")
	}
	t.Parallel()
	for _, release := range releases {
		has := map[string]bool{}
		for path := range loadArchive(t, release) {
			has[sampleOf(path)] = true
		}
		for _, name := range listSamples(release) {
			if !has[name] {
				t.Errorf("%s lacks the sample %s", archivePath(release), name)
			}
			delete(has, name)
		}
		for name := range has {
			t.Errorf("%s has the sample %s, which no case lists; -update deletes it", archivePath(release), name)
		}
	}
}
