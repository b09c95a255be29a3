//go:build linux

package stored

import (
	"os"
	"path/filepath"

	"ringside/backends/fleet"
)

const (
	installBoth   = "install run storage sw[121-122]"
	reinstallBoth = installBoth + " --erase sw[121-122]"
	passTests     = "echo 1..1; echo ok 1 cables\n"
)

// twoInstalls has the new servers sw121 and sw122, whose tests are a script.
func twoInstalls(w *world) {
	w.startNewServers("sw121", "sw122")
	fleet.Profiles.Of(w.fleet)[0].LocalTests = "sh " + w.path("tests")
	w.write("tests", passTests)
}

// holdSecondInstall puts sw122 on hold during the tests of sw121.
func holdSecondInstall(w *world) {
	w.write("tests", *binary+" "+yes+"hold add sw122 >/dev/null 2>&1\n"+passTests)
}

func releaseSecondInstall(w *world) {
	w.write("tests", passTests)
	w.succeed("", "hold remove sw122 --everyone")
}

func (w *world) countBoots(host string) int {
	_, boots := w.lab.BMC(host).Booted()
	return boots
}

func isSecondUntouched(w *world) bool {
	return w.countBoots("sw122") == 1 && w.lab.BMC("sw122").Running()
}

// hasReinstalledOnlySecond reports whether a resume has erased sw122, and left the finished sw121 alone.
func hasReinstalledOnlySecond(w *world) bool {
	installsOfFirst := 1
	if *binary != "" { // the release has reinstalled it in this very lab
		installsOfFirst++
	}

	areTested := lists("install show sw121", "state=tested")(w) && lists("install show sw122", "state=tested")(w)
	return areTested && w.countBoots("sw121") == installsOfFirst && w.countBoots("sw122") == 2
}

// The lab's hosts know few commands, so two of them stand for those of a load balancer.
const (
	depool         = "hostname"
	repool         = "uptime"
	maintainInPool = "hosts maintain sw[001-002] --depool " + depool + " --repool " + repool
)

// followPool keeps a file for each host that is out of its pool.
func (w *world) followPool(host, command string) {
	switch command {
	case depool:
		w.write("depooled/"+host, "")
	case repool:
		os.Remove(w.path("depooled/" + host))
	}
}

func depoolFirstHost(w *world) { w.followPool("sw001", depool) }

func isPoolWhole(w *world) bool {
	out, err := filepath.Glob(w.path("depooled/*"))
	w.must(err)
	return len(out) == 0
}

func isMaintainedInPool(w *world) bool { return maintained(w) && isPoolWhole(w) }
