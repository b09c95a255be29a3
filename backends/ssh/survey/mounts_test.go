package survey

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"ringside/backends/fleet"
)

// readRoot runs the script on a host that has only these files.
func readRoot(t *testing.T, files map[string]string) *Facts {
	t.Helper()
	if _, err := os.Stat("/proc/self"); err != nil {
		t.Skip("needs Linux")
	}

	root := t.TempDir()
	for name, text := range files {
		file := filepath.Join(root, name)
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}

	shell := exec.Command("sh", "-c", script())
	shell.Env = append(os.Environ(), "RINGSIDE_ROOT="+root)
	out, err := shell.Output()
	facts, isWhole := parse(string(out), nil)
	if err != nil || !isWhole || strings.Contains(string(out), "hunter2") {
		t.Fatalf("got %q (%v), want a whole reading without a password", out, err)
	}
	return facts
}

func TestMountsAreComparedWithFstab(t *testing.T) {
	t.Parallel()
	const table = `# /dev/sdx /commented ext4 defaults 0 0

/dev/sda1 / ext4 errors=remount-ro 0 1
/dev/sda2 none swap sw 0 0
  /dev/sdb	/data/  ext4 defaults 0 2
/dev/sdc /old\040files ext4 defaults 0 2
/dev/sdd /archive ext4 ro
/dev/sde /usb vfat user,noauto
/dev/sdf /torn ext4 defaults 0 2
/disk.iso /iso auto loop 0 0
nas:/x /lazy nfs x-systemd.automount 0 0
//nas/share /share cifs password=hunter2 0 0`
	const mounted = `/dev/sda1 / ext4 rw,errors=remount-ro 0 0
/dev/sdb /data ext4 ro 0 0
/dev/sdc /old\040files ext4 rw 0 0
/dev/sdd /archive ext4 ro 0 0
/dev/sdf /torn ext4 rw,emergency_ro 0 0
/dev/loop0 /iso iso9660 ro 0 0
`
	want := []mountFault{{"/unit", mountMissing, "unit.mount"}, {"/share", mountMissing, fstab}, {"/torn", mountReadOnly, fstab}, {"/data", mountReadOnly, fstab}}
	for _, lineEnd := range []string{"\n", "\r\n"} {
		f := readRoot(t, map[string]string{
			"etc/fstab":            strings.ReplaceAll(table, "\n", lineEnd),
			"proc/mounts":          mounted,
			"run/systemd/system/x": "",
			"etc/systemd/system/multi-user.target.wants/unit.mount": "[Mount]" + lineEnd + "Where = /unit" + lineEnd,
		})
		if !slices.Equal(f.mountFaults, want) {
			t.Errorf("with %q: got %v, want %v", lineEnd, f.mountFaults, want)
		}
	}
}

func TestAFullDiskThatTurnsReadOnlyStaysFull(t *testing.T) {
	f, _ := parse(`ringside:1
proc/mounts:/dev/sdb /data ext4 ro 0 0
proc/mounts:/dev/sdc /archive ext4 ro 0 0
mounts:
expected:/etc/fstab rw /data
expected:/etc/fstab ro /archive
hung:/s3
df:blocks
/dev/sdb 100 100 0 100% /data
/dev/sdc 100 100 0 100% /archive
end:
`, nil)
	f.Findings = judge(fleet.Host{}, f, 0)

	want := []string{"disk /data is full", "mount /s3 does not answer", "/data is read-only"}
	if got := texts(f, KindNoMarker); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
