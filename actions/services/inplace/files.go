package inplace

import (
	"context"
	"fmt"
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

// manifest describes shipped files, by their paths on the server: "MODE SHA256", "link TARGET", "directory" or "parent MODE".
type manifest map[string]string

const (
	isDirectory  = "directory"
	parentPrefix = "parent "
	isInFlux     = "?" // a run was replacing it, so whatever is there is ours
)

// listFiles returns the files on this machine, by their paths on the server. A directory for data lends only its owner and mode.
func listFiles(r *compose.Rendering) map[string]string {
	files := maps.Clone(r.Files)
	for remotePath, localPath := range r.Data {
		resolved, _ := filepath.EvalSymlinks(localPath)
		if info, err := os.Stat(resolved); err == nil && info.IsDir() {
			files[remotePath] = resolved
		}
	}
	return files
}

func readManifest(files map[string]string) (manifest, error) {
	m := manifest{}
	for remotePath, localPath := range files {
		info, err := os.Lstat(localPath)
		switch {
		case err != nil:
			return nil, err
		case info.IsDir():
			m[remotePath] = isDirectory
		case info.Mode().IsRegular():
			m[remotePath], err = compose.SumFile(localPath)
			m[remotePath] = fmt.Sprintf("%o %s", info.Mode().Perm()&0o105, m[remotePath]) // checkouts differ in the group's rights
		default:
			m[remotePath], err = os.Readlink(localPath)
			m[remotePath] = "link " + m[remotePath]
		}
		if err != nil {
			return nil, err
		}
	}
	return m, nil
}

// addParents leaves out the directories that a container sees, since that needs their owner too.
func (d *definition) addParents() {
	mounted := slices.Clone(d.layout.Data)
	for _, part := range d.Parts {
		mounted = append(mounted, part.Shipped...)
	}
	for dir, mode := range d.Parents {
		if !isWithin(dir, mounted...) {
			d.manifest[dir] = fmt.Sprintf("%s%o", parentPrefix, mode)
		}
	}
}

// listWritable returns the paths of the server that a release mounts for writing.
func listWritable(doc compose.Document) (paths []string) {
	for name := range doc.Services {
		for _, m := range doc.Storage(name) {
			if m.Written && m.OnHost != "" {
				paths = append(paths, m.OnHost)
			}
		}
	}
	return paths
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
func (tools toolContainer) upload(ctx context.Context, release string, files map[string]string) error {
	var list []docker.File
	for _, remotePath := range slices.Sorted(maps.Keys(files)) {
		f := docker.File{Source: files[remotePath]}
		if info, err := os.Lstat(f.Source); err == nil && info.IsDir() {
			f = services.EmptyLike(info)
		}
		f.Target = path.Join("/ringside-upload", remotePath)
		list = append(list, f)
	}
	if list == nil {
		return nil
	}

	if err := tools.engine.Put(ctx, tools.id, list); err != nil {
		return tools.adviseOnFullDisk(err, engineDirectory)
	}
	_, err := tools.run(ctx, `mkdir -p "$1"; rm -rf "$1/files"; cp -a /ringside-upload "$1/files"`, "", release)
	return err
}

// shipment is what it takes to give the project's directory the files of a release.
type shipment struct {
	sent, wanted manifest
	writable     []string // see listWritable
	put, remove  []string
	conflicts    []string // changed both there and by the release
}

// compare decides by the checksums that the server has now. Nothing in a directory for data is removed.
func (s *shipment) compare(found map[string]string, data []string) {
	for _, name := range s.listChanged() {
		sum, exists := found[name]
		isOurs := s.sent[name] == isInFlux || !exists || strings.HasSuffix(s.sent[name], " "+sum)

		switch {
		case s.wanted[name] == "" && strings.HasPrefix(s.sent[name], parentPrefix):
			// A parent directory stays.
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
	return slices.DeleteFunc(slices.Compact(all), func(name string) bool { return s.sent[name] == s.wanted[name] || s.isDatabase(name) })
}

// isInWritable reports whether a container may have deleted a shipped path on purpose.
func (s *shipment) isInWritable(name string) bool {
	return slices.ContainsFunc(s.writable, func(dir string) bool { return s.isListed(dir) && isWithin(path.Dir(name), dir) })
}

func (s *shipment) isListed(name string) bool { return s.sent[name] != "" || s.wanted[name] != "" }

// isDatabase finds those among the files of a release that an earlier version has stored.
func (s *shipment) isDatabase(name string) bool {
	return s.isInWritable(name) && compose.IsOfDatabase(name, s.isListed)
}

// listOrders returns the input of shipScript.
func (s *shipment) listOrders(project string) (lines []string) {
	for _, name := range s.remove {
		lines = append(lines, "-"+name)
	}
	for _, name := range slices.Sorted(maps.Keys(s.wanted)) {
		mode, isParent := strings.CutPrefix(s.wanted[name], parentPrefix)
		_, isPut := slices.BinarySearch(s.put, name)

		switch {
		case isParent && isPut && name != project:
			lines = append(lines, "^"+mode+name)
		case isParent:
			lines = append(lines, "~"+mode+name)
		case isPut:
			lines = append(lines, "+"+name)
		case !s.isInWritable(name):
			lines = append(lines, "="+name)
		}
	}
	return lines
}

const sumScript = `while IFS= read -r f; do
	if [ -f "$host$f" ] && [ ! -h "$host$f" ]; then printf '%s\000' "$host$f"; fi
done | xargs -0 -r sha256sum`

func (tools toolContainer) planShipment(ctx context.Context, release string, doc compose.Document, data []string) (shipment, error) {
	s := shipment{sent: manifest{}, writable: listWritable(doc)}
	if err := tools.loadIfAny(ctx, "shipped.json", &s.sent); err != nil {
		return s, err
	}
	if err := tools.load(ctx, release+"/manifest.json", &s.wanted); err != nil {
		return s, err
	}

	if len(s.listChanged()) == 0 {
		return s, nil
	}

	out, err := tools.run(ctx, sumScript, strings.Join(s.listChanged(), "\n")+"\n")
	found := map[string]string{}
	for line := range strings.SplitSeq(out, "\n") {
		sum, name, _ := strings.Cut(line, "  "+hostRoot)
		found[name] = sum
	}
	s.compare(found, data)
	return s, err
}

// shipScript reads lines of a sign and a path. A directory that exists keeps its owner.
//
//	"-"      remove it, unless it is a database in use
//	"+"      put it
//	"="      if it is missing, put it with all that it contains
//	"~MODE"  make that directory
//	"^MODE"  likewise, and close one that is still as mkdir has left it
const shipScript = `while IFS= read -r line; do
	name=/${line#*/} sign=${line%%/*}
	from=$1/files$name to=$host$name
	case $sign in
	-) [ -e "$to-wal" ] || rm -f "$to" 2>/dev/null || rmdir "$to" 2>/dev/null || true; continue ;;
	=) [ -e "$to" ] || [ -h "$to" ] || { mkdir -p "${to%/*}"; cp -a "$from" "$to"; }; continue ;;
	+) ;;
	*)
		if [ ! -d "$to" ]; then mkdir -p "$to"; chmod "${sign#?}" "$to"
		elif [ "${sign%%[0-7]*}$(stat -c %u:%a "$to")" = ^0:755 ]; then chmod "${sign#?}" "$to"; fi
		continue ;;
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
func (tools toolContainer) ship(ctx context.Context, pr actions.Progress, release *storedRelease) error {
	s, err := tools.planShipment(ctx, release.Run, release.doc, release.Layout.Data)
	if err != nil || len(s.sent)+len(s.wanted) == 0 {
		return err
	}
	if s.conflicts != nil {
		pr.Log("warning: changed on the server, and so not replaced: %s", human.Few(s.conflicts, 5))
	}

	var orders strings.Builder
	for _, line := range s.listOrders(tools.directory) {
		fmt.Fprintln(&orders, line)
	}
	if maps.Equal(s.sent, s.wanted) { // it needs no record, and so no free space
		_, err := tools.run(ctx, shipScript, orders.String(), release.Run)
		return err
	}

	for _, name := range slices.Concat(s.remove, s.put) {
		s.sent[name] = isInFlux
	}
	if err := tools.write(ctx, "shipped.json", s.sent); err != nil {
		return err
	}
	if _, err := tools.run(ctx, shipScript, orders.String(), release.Run); err != nil {
		return err
	}
	return tools.write(ctx, "shipped.json", s.wanted)
}
