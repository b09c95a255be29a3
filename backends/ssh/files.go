package ssh

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"ringside/backends/base/sanitize"
	"ringside/backends/base/shellquote"
	"ringside/backends/fleet"
)

// Answer runs a script that prints "ringside:" before its answer, and returns the answer.
// The prefix is needed because login scripts often print their own output.
func (h *Host) Answer(ctx context.Context, s Script) ([]byte, error) {
	out, err := h.Output(ctx, s)
	if err != nil {
		return nil, err
	}
	_, out, ok := bytes.Cut(out, []byte("ringside:"))
	if !ok {
		return nil, h.fail(s.Name, errors.New("logged in, but the host did not run the script"))
	}
	return out, nil
}

// noSuchFile is the exit code that a script uses to report fs.ErrNotExist.
const noSuchFile = 44

// ReadFile returns the content of a regular file. The size limit is approximate.
func (h *Host) ReadFile(ctx context.Context, path string, limit int) ([]byte, error) {
	return h.Answer(ctx, readScript(path, limit))
}

// Fetch is like ReadFile, but tries sudo if the host allows it and the user cannot read the file.
func (h *Host) Fetch(ctx context.Context, path string, limit int) ([]byte, error) {
	s := readScript(path, limit)
	if h.spec.SSH.Sudo {
		s.Text = `[ -r "$1" ] || exec ` + sudo + shellquote.Join("sh", "-c", s.Text, "sh") + ` "$1"` + "\n" + s.Text
	}
	return h.Answer(ctx, s)
}

func readScript(path string, limit int) Script {
	return Script{Name: "get", Repeatable: true, Args: []string{path}, Limit: limit + 4<<10,
		Text: `[ -f "$1" ] || { echo "$1: no such file" >&2; exit 44; }; printf ringside:; cat <"$1"`}
}

// Tail returns the last bytes of a regular file.
func (h *Host) Tail(ctx context.Context, path string, most int) ([]byte, error) {
	return h.Answer(ctx, Script{Name: "tail", Args: []string{path, fmt.Sprint(most)}, Limit: most + 4<<10,
		Text: `[ -f "$1" ] || { echo "$1: no such file, or no permission to see it" >&2; exit 44; }; printf ringside:; tail -c "$2" <"$1"`})
}

const sha256Of = `sum() { s=$({ sha256sum || shasum -a 256 || sha256; } 2>/dev/null <"$1") && echo "${s%% *}" || { echo "cannot checksum $1" >&2; exit 1; }; }
`

// Sum returns the SHA-256 in hex of the file that f would replace, or "" if there is none.
func (h *Host) Sum(ctx context.Context, f File) (string, error) {
	out, err := h.Answer(ctx, Script{Name: "sum", Args: []string{f.Path}, Sudo: f.Sudo, Text: sha256Of + `printf ringside:; [ ! -f "$1" ] || sum "$1"`})
	return strings.TrimSpace(string(out)), err
}

// File is a file to write to a host.
type File struct {
	Path    string
	Content io.Reader
	Sum     string      // SHA-256 of Content, in hex
	Mode    fs.FileMode // for a new file; an existing one keeps its mode and owner
	Backup  string      // ID under which the old file is kept for Restore; "" for no backup
	Sudo    bool        // write it as root
}

// stage sets $f to the real file that $1 resolves to, and $part to a hidden name next to
// it.
const stage = `f=$1; [ ! -h "$f" ] || f=$(readlink -f "$f") || exit
[ -d "${f%/*}/" ] || { echo "there is no directory ${f%/*}" >&2; exit 1; }
[ ! -d "$f" ] || { echo "$f is a directory: write $f/ to copy into it" >&2; exit 1; }
[ ! -e "$f" ] || [ -f "$f" ] || { echo "$f is not a regular file" >&2; exit 1; }
part=${f%/*}/.${f##*/}.$$.part
trap 'rm -f "$part"' EXIT; trap 'exit 1' HUP PIPE TERM
umask 077
`

// sameOwner checks the result of a copy, which is silent if it may not set the owner or group.
const sameOwner = `owner() { ls -lnd "$1" | awk '{ print $3 ":" $4 }'; }
same_owner() {
[ "$(owner "$f")" = "$(owner "$part")" ] && return
echo "this user cannot keep the owner and group of $f, so it was not changed; use sudo" >&2
exit 1
}
`

// CopyWhole defines the shell function "copy FROM TO", for one file or link. Unlike cp -p, it keeps
// extended attributes such as an SELinux label, wherever the host's cp and file system can.
// "restore FROM TO" also gives the copy the present time, since systemd and HTTP caches overlook a file that has become older.
const CopyWhole = `copy() { cp -a "$1" "$2" 2>/dev/null || cp -pPf "$1" "$2"; }
restore() { copy "$1" "$2" && { [ -h "$2" ] || touch -c "$2"; }; }
`

const putFile = CopyWhole + sha256Of + stage + sameOwner + `if [ -e "$f" ]; then copy "$f" "$part" && same_owner; else true >"$part" && chmod "$3" "$part"; fi || exit
if [ -w "$part" ]; then cat >"$part"; else chmod u+w "$part" && cat >"$part" && chmod u-w "$part"; fi || exit
have=$(sum "$part") || exit
[ "$have" = "$2" ] || { echo "the copy has the wrong checksum; $f was not changed" >&2; exit 1; }
d=$HOME/.ringside/jobs/$4
if [ -n "$4" ] && [ ! -e "$d/kept" ]; then
mkdir -p "$d" && { [ ! -e "$f" ] || copy "$f" "$d/before"; } && true >"$d/kept" || exit
fi
sync "$part" 2>/dev/null
mv -f "$part" "$f"`

const restoreFile = CopyWhole + stage + `d=$HOME/.ringside/jobs/$2
[ -e "$d/kept" ] || { echo "the old $f was not kept" >&2; exit 1; }
if [ -e "$d/before" ]; then restore "$d/before" "$part" && mv -f "$part" "$f"; else rm -f "$f"; fi`

// WriteFile replaces a file atomically: it writes a temporary file in the same directory,
// verifies the checksum, and renames it.
func (h *Host) WriteFile(ctx context.Context, f File) error {
	if f.Backup != "" {
		f.Backup = Job{h, f.Backup}.name()
	}
	_, err := h.Output(ctx, Script{Name: "put", Text: putFile, Sudo: f.Sudo, Input: f.Content, Args: []string{f.Path, f.Sum, fmt.Sprintf("%o", f.Mode.Perm()), f.Backup}})
	return err
}

// Restore undoes a WriteFile that kept a backup.
func (h *Host) Restore(ctx context.Context, f File) error {
	_, err := h.Output(ctx, Script{Name: "restore", Text: restoreFile, Sudo: f.Sudo, Args: []string{f.Path, Job{h, f.Backup}.name()}})
	return err
}

// Marker reads the host's marker.
func (h *Host) Marker(ctx context.Context) (fleet.Marker, error) {
	out, err := h.Answer(ctx, Script{Name: "marker", Repeatable: true, Args: []string{fleet.MarkerFile}, Limit: 16 << 10,
		Text: `f=${RINGSIDE_ROOT-}$1; printf ringside:; if [ -e "$f" ] || { [ -d "${f%/*}" ] && [ ! -x "${f%/*}" ]; }; then cat "$f"; fi`})
	return fleet.Marker(strings.Join(strings.Fields(sanitize.Line(string(out))), " ")), err
}

const stampMarker = `write='umask 022
if [ -z "$2" ]; then rm -f "$1"; else mkdir -p "${1%/*}" && printf "%s\n" "$2" >"$1.part" && mv -f "$1.part" "$1"; fi'
set -- sh -c "$write" sh "${RINGSIDE_ROOT-}$1" "$2"
if [ "$(id -u)" != 0 ] && command -v sudo >/dev/null; then "$@" 2>/dev/null || sudo -n "$@"; else "$@"; fi`

// SetMarker writes the host's marker, using sudo if necessary. An empty marker removes the
// file.
func (h *Host) SetMarker(ctx context.Context, m fleet.Marker) error {
	_, err := h.Output(ctx, Script{Name: "stamp", Text: stampMarker, Args: []string{fleet.MarkerFile, string(m)}})
	return err
}

// diskSerial falls back to fstab, because a failed disk is often no longer mounted. After a
// reboot, an fstab entry such as /dev/sdb may refer to a healthy disk.
const diskSerial = `PATH=$PATH:/usr/sbin:/sbin
dev=$(awk -v at="$1" '$1 !~ /^#/ && $2 == at { print $1; exit }' /proc/mounts "${RINGSIDE_ROOT-}/etc/fstab" 2>/dev/null)
case $dev in *=*) dev=$(findfs "$(echo "$dev" | tr -d '"')") || exit ;; esac
[ -n "$dev" ] || { echo "$1 is neither mounted nor in /etc/fstab" >&2; exit 1; }
other=$(awk -v at="$1" -v dev="$dev" '$2 == at { here = 1 } $1 == dev { other = $2 } END { if (!here) print other }' "${RINGSIDE_ROOT-}/proc/mounts" 2>/dev/null)
[ -z "$other" ] || { echo "/etc/fstab names $dev, but that is mounted at $other" >&2; exit 1; }
printf ringside:; lsblk -nrso TYPE,SERIAL "$dev"`

// DiskSerial returns the serial number of the single disk that backs a mount point.
func (h *Host) DiskSerial(ctx context.Context, mount string) (string, error) {
	out, err := h.Answer(ctx, Script{Name: "serial", Text: diskSerial, Args: []string{mount}})
	if err != nil {
		return "", err
	}
	var serials []string
	for line := range strings.Lines(string(out)) {
		if kind, serial, _ := strings.Cut(strings.TrimSpace(sanitize.Line(line)), " "); kind == "disk" && !slices.Contains(serials, serial) {
			serials = append(serials, serial)
		}
	}
	if len(serials) != 1 || serials[0] == "" {
		return "", h.fail("serial", errors.New("lsblk does not show exactly one disk with a serial number for "+mount))
	}
	return serials[0], nil
}
