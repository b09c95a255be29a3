package inplace

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/actions/services"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
)

// manifest describes shipped files, by their paths on the server: "MODE SHA256", "link TARGET" or "directory".
type manifest map[string]string

const (
	isDirectory = "directory"
	isInFlux    = "?" // a run was replacing it, so whatever is there is ours
)

// listFiles returns the files on this machine, by their paths on the server. A directory for data lends only its owner and mode.
func listFiles(r *compose.Rendering) map[string]string {
	files := maps.Clone(r.Files)
	for there, here := range r.Data {
		resolved, _ := filepath.EvalSymlinks(here)
		if info, err := os.Stat(resolved); err == nil && info.IsDir() {
			files[there] = resolved
		}
	}
	return files
}

func readManifest(files map[string]string) (manifest, error) {
	m := manifest{}
	for there, here := range files {
		info, err := os.Lstat(here)
		switch {
		case err != nil:
		case info.IsDir():
			m[there] = isDirectory
		case info.Mode().IsRegular():
			m[there], err = compose.SumFile(here)
			m[there] = fmt.Sprintf("%o %s", info.Mode().Perm()&0o105, m[there]) // checkouts differ in the group's rights
		default:
			m[there], err = os.Readlink(here)
			m[there] = "link " + m[there]
		}
		if err != nil {
			return nil, err
		}
	}
	return m, nil
}

func isWithin(name string, dirs ...string) bool {
	return slices.ContainsFunc(dirs, func(dir string) bool { return strings.HasPrefix(name+"/", strings.TrimSuffix(dir, "/")+"/") })
}

// filesIn returns the entries beneath some paths, without the directories.
func (m manifest) filesIn(paths []string) manifest {
	some := maps.Clone(m)
	maps.DeleteFunc(some, func(name, entry string) bool { return entry == isDirectory || !isWithin(name, paths...) })
	return some
}

// upload puts a release's files into the store.
func (w workshop) upload(ctx context.Context, release string, files map[string]string) error {
	var list []docker.File
	for _, there := range slices.Sorted(maps.Keys(files)) {
		f := docker.File{Source: files[there]}
		if info, err := os.Lstat(f.Source); err == nil && info.IsDir() {
			f = services.EmptyLike(info)
		}
		f.Target = path.Join("/ringside-upload", there)
		list = append(list, f)
	}
	if list == nil {
		return nil
	}

	if err := w.engine.Put(ctx, w.id, list); err != nil {
		return err
	}
	_, err := w.run(ctx, `mkdir -p "$1"; rm -rf "$1/files"; cp -a /ringside-upload "$1/files"`, "", release)
	return err
}

// shipment is what it takes to give the project's directory the files of a release.
type shipment struct {
	sent, wanted manifest
	put, remove  []string
	conflicts    []string // changed both there and by the release
}

// compare decides by the checksums that the server has now. Nothing in a directory for data is removed.
func (s *shipment) compare(found map[string]string, data []string) {
	for _, name := range s.listChanged() {
		sum, exists := found[name]
		isOurs := s.sent[name] == isInFlux || !exists || strings.HasSuffix(s.sent[name], " "+sum)

		switch {
		case s.wanted[name] == "":
			if isOurs && !isWithin(name, data...) {
				s.remove = append(s.remove, name)
			}
		case isOurs, strings.HasSuffix(s.wanted[name], " "+sum):
			s.put = append(s.put, name)
		default:
			s.conflicts = append(s.conflicts, name)
		}
	}
	slices.Reverse(s.remove) // files before their directories
}

func (s *shipment) listChanged() []string {
	all := slices.AppendSeq(slices.Collect(maps.Keys(s.sent)), maps.Keys(s.wanted))
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(name string) bool { return s.sent[name] == s.wanted[name] })
}

const sumScript = `while IFS= read -r f; do
	if [ -f "$host$f" ] && [ ! -h "$host$f" ]; then printf '%s\000' "$host$f"; fi
done | xargs -0 -r sha256sum`

func (w workshop) planShipment(ctx context.Context, release string, data []string) (shipment, error) {
	s := shipment{sent: manifest{}}
	if err := w.load(ctx, "shipped.json", &s.sent); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return s, err
	}
	if err := w.load(ctx, release+"/manifest.json", &s.wanted); err != nil {
		return s, err
	}

	if len(s.listChanged()) == 0 {
		return s, nil
	}

	out, err := w.run(ctx, sumScript, strings.Join(s.listChanged(), "\n")+"\n")
	found := map[string]string{}
	for line := range strings.SplitSeq(out, "\n") {
		sum, name, _ := strings.Cut(line, "  "+hostRoot)
		found[name] = sum
	}
	s.compare(found, data)
	return s, err
}

// shipScript reads lines of - (remove), + (put) or = (put if it is missing), and a path. A directory that exists keeps its owner.
const shipScript = `while IFS= read -r line; do
	from=$1/files${line#?} to=$host${line#?}
	case $line in
	-*) rm -f "$to" 2>/dev/null || rmdir "$to" 2>/dev/null || true; continue ;;
	=*) if [ -e "$to" ] || [ -h "$to" ]; then continue; fi ;;
	esac

	if [ -h "$from" ] || [ ! -d "$from" ]; then
		[ -d "${to%/*}" ] || mkdir -p "${to%/*}"
		if [ -h "$to" ]; then rm "$to"; elif [ -d "$to" ]; then rmdir "$to"; fi
		cp -a "$from" "$to"
	elif [ ! -d "$to" ]; then
		rm -f "$to"; mkdir -p "$to"
		chown "$(stat -c %u:%g "$from")" "$to"; chmod "$(stat -c %a "$from")" "$to"
	fi
done`

// ship gives the project's directory a release's files. One that was changed there stays as it is.
func (w workshop) ship(ctx context.Context, pr actions.Progress, release string, data []string) error {
	s, err := w.planShipment(ctx, release, data)
	if err != nil || len(s.sent)+len(s.wanted) == 0 {
		return err
	}
	if s.conflicts != nil {
		pr.Log("warning: changed on the server, and so not replaced: %s", human.Few(s.conflicts, 5))
	}

	var lines strings.Builder
	for _, name := range s.remove {
		s.sent[name] = isInFlux
		fmt.Fprintln(&lines, "-"+name)
	}
	for _, name := range slices.Sorted(maps.Keys(s.wanted)) {
		if _, isPut := slices.BinarySearch(s.put, name); isPut {
			s.sent[name] = isInFlux
			fmt.Fprintln(&lines, "+"+name)
		} else {
			fmt.Fprintln(&lines, "="+name)
		}
	}

	if err := w.write(ctx, "shipped.json", s.sent); err != nil {
		return err
	}
	if _, err := w.run(ctx, shipScript, lines.String(), release); err != nil {
		return err
	}
	return w.write(ctx, "shipped.json", s.wanted)
}
