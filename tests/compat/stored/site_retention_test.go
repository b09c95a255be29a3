//go:build linux

package stored

import (
	"slices"
	"strings"
)

// nightlyDir is not verbatim, so the times in its manifests move with those in the service's record.
const nightlyDir = "state/ringside/nightly/"

func withNightlyBackups(w *world) {
	composeServer(w)

	loadServer := w.afterRestore
	w.afterRestore = func() {
		loadServer()
		w.onServer("for d in " + nightlyDir + `shop-*; do (cd $d; sed -i "s/.* backup.json$/$(sha256sum backup.json)/" SHA256SUMS); done`)
	}
}

func (w *world) setRetention(settings string) {
	w.onServer("sed -i 's|^    backups: .*|    backups: {directory: ../nightly, " + settings + "}|' " + initFile)
}

// listNightly returns the names of the backups, in the order of their names.
func (w *world) listNightly() []string {
	return strings.Fields(w.onServer("cd " + nightlyDir + "; ls -d shop-*"))
}

// backUpThreeNights leaves a verified backup of the upload "saved", and two newer ones of "later".
func backUpThreeNights(w *world) {
	deployInPlace(w)
	w.writeVersion("1")
	w.setRetention("keep: 2, max_age: 26h")
	w.succeed(*binary, "services backup shop --verify")

	for range 2 {
		w.onServer("echo later >$(upload); sleep 1") // a backup's name has whole seconds
		w.succeed(*binary, "services backup shop")
	}
}

// continuesRetention checks that the release's backups count for max_age and keep, and can be restored.
func continuesRetention(w *world) {
	isLate := lists("status", "id=service/backup-late/shop")
	if isLate(w) {
		w.t.Errorf("got %+v, want no late backup", w.run("", "status"))
	}
	w.setRetention("keep: 2, max_age: 1s")
	if !isLate(w) {
		w.t.Errorf("with a max_age of 1s: %+v, want a late backup", w.run("", "status"))
	}
	w.setRetention("keep: 2, max_age: 26h")

	released := w.listNightly()
	verified, newest := released[0], released[2]
	r := w.succeed("", "services backup shop")
	left := slices.DeleteFunc(w.listNightly(), func(name string) bool { return !slices.Contains(released, name) })
	if want := []string{verified, newest}; !slices.Equal(left, want) {
		w.t.Fatalf("of the release's backups, %q are left, want %q: %+v", left, want, r)
	}

	if r := w.succeed("", "services restore shop "+verified+" --without-verifying"); !servesVersion("1")(w) {
		w.t.Errorf("the restore: %+v, want the saved upload", r)
	}
}
