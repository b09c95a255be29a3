//go:build linux

package stored

import "fmt"

const offsiteSettings = "backups: {directory: ../backups, offsite: {repository: " + deskDir + "state/ringside/offsite, password_from: restic}}"

// backUpOffsite leaves two snapshots, of the uploads "saved" and "later". Only the second is also on this machine.
func backUpOffsite(w *world) {
	deployInPlace(w)
	w.writeVersion("1")
	w.write(initDir+"restic-password", "hunter2\n")
	w.onServer("sed -i 's|backups: .*|" + offsiteSettings + "|' " + initFile)
	w.onServer("echo 'credentials: {restic: {password: {file: restic-password}}}' >>" + initFile)

	w.succeed(*binary, "services backup shop --init-repository")
	w.onServer("rm -r " + backupsDir + "shop-*; echo later >$(upload); sleep 1") // a backup's name has whole seconds
	w.succeed(*binary, "services backup shop")
}

// restoresOffsite checks that both backups are listed as the site's own, and can be restored from the repository alone.
func restoresOffsite(w *world) {
	listed := w.rows("", "services show shop --backups")
	var got []string
	for _, b := range listed {
		got = append(got, fmt.Sprintf("local=%t copied=%v own=%v", b["dir"] != "", b["copied"], b["own"]))
	}
	if want := "[local=true copied=true own=true local=false copied=true own=true]"; fmt.Sprint(got) != want {
		w.t.Fatalf("the backups are %s, want %s: %v", got, want, listed)
	}

	w.onServer("rm -r " + backupsDir + "shop-*; echo newest >$(upload)")
	if r := w.succeed("", "services restore shop latest --without-verifying"); w.fetch("/uploads/file") != "later" {
		w.t.Errorf("the restore of the latest: %+v, want the later upload", r)
	}
	if r := w.succeed("", fmt.Sprint("services restore shop ", listed[1]["name"], " --without-verifying")); !servesVersion("1")(w) {
		w.t.Errorf("the restore of the first: %+v, want the saved upload", r)
	}
}
