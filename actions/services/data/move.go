package data

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/actions/containers/carryover"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/shellquote"
	"ringside/backends/docker"
)

// move words how a container's files get into the volumes of its successor.
type move struct {
	Replaced
	project string
	mounts  []docker.Storage // of the successor, and those that are proposed

	proposed []string // as the Compose file would list them
	newPaths []string // of the files that cannot stay where they are
	used     []docker.Storage
	copies   []string // commands
}

// looseFiles is the mount for files whose own directory has more than data.
const looseFiles = "/data"

// maxPlaces keeps the commands readable. The next plan names the rest.
const maxPlaces = 8

// describe returns a sentence that ends with one line for the server's shell.
func (m move) describe(places []carryover.Place) string {
	for _, place := range places[:min(len(places), maxPlaces)] {
		m.addPlace(place)
	}

	var steps []string
	if m.proposed != nil {
		steps = append(steps, fmt.Sprintf("give %s the named volume %s in the Compose file", m.Part, strings.Join(m.proposed, " and ")))
	}
	if m.newPaths != nil {
		steps = append(steps, "make it use "+strings.Join(m.newPaths, " and "))
	}

	commands := m.listCommands()
	run := "run this on " + m.Engine.Spec().Name
	if slices.ContainsFunc(places, func(p carryover.Place) bool { return p.HasDatabase }) {
		run += " (it stops " + m.Part + ", so that the copy is whole)"
		commands = slices.Insert(commands, 0, shellquote.Join("docker", "stop", m.Container.Name))
	}
	return fmt.Sprintf("To keep it, %s, and deploy again: %s", strings.Join(append(steps, run), ", "), strings.Join(commands, " && "))
}

func (m *move) addPlace(place carryover.Place) {
	target, isMounted := FindMountOf(m.mounts, place.Path)
	switch {
	case isMounted && target.Path == place.Path && place.Files != nil:
		m.copies = append(m.copies, shellquote.Join("docker", "cp", "-a", m.Container.Name+":"+place.Path, target.Source()))
	case isMounted:
		m.addCopy(target, target.Path, path.Dir(target.Path))
	case place.Files == nil:
		m.addCopy(m.propose(place.Path), place.Path, path.Dir(place.Path))
	default:
		m.addLooseFile(place)
	}
}

func (m *move) addLooseFile(place carryover.Place) {
	target, isMounted := FindMountOf(m.mounts, looseFiles)
	if !isMounted {
		target = m.propose(looseFiles)
	}
	m.newPaths = append(m.newPaths, path.Join(looseFiles, path.Base(place.Path)))
	for _, file := range place.Files {
		m.addCopy(target, file, looseFiles)
	}

	if place.UID != 0 { // a new volume belongs to root, and a database writes its journal beside itself
		owner := fmt.Sprint(place.UID, ":", place.GID)
		m.copies = append(m.copies, shellquote.Join("docker", "run", "--rm", "--user", "0", "--volumes-from", m.helper(), "--entrypoint", "chown", m.image(), owner, looseFiles))
	}
}

var notInVolumeNames = lazyregexp.New(`[^a-zA-Z0-9]+`)

// propose returns a new volume, by the name that Compose would give it.
func (m *move) propose(dir string) docker.Storage {
	key := m.Part + notInVolumeNames.ReplaceAllString(dir, "-")
	volume := docker.Storage{Path: dir, Volume: m.project + "_" + key}
	m.proposed = append(m.proposed, key+":"+dir)
	m.mounts = append(slices.Clip(m.mounts), volume)
	return volume
}

// addCopy goes through an archive, which keeps owners and modes.
func (m *move) addCopy(target docker.Storage, from, into string) {
	command := shellquote.Join("docker", "cp", m.Container.Name+":"+from, "-") + " | " + shellquote.Join("docker", "cp", "-", m.helper()+":"+into)
	if !slices.Contains(m.copies, command) {
		m.copies = append(m.copies, command)
	}
	if !slices.Contains(m.used, target) {
		m.used = append(m.used, target)
	}
}

// listCommands puts the copies between the creation and the removal of a container that has the volumes.
func (m move) listCommands() []string {
	if m.used == nil {
		return m.copies
	}

	create := []string{"docker", "create", "--name", m.helper()}
	for _, target := range m.used {
		create = append(create, "-v", target.Source()+":"+target.Path)
	}
	create = append(create, m.image(), "true")
	return slices.Concat([]string{shellquote.Join(create...)}, m.copies, []string{shellquote.Join("docker", "rm", "-v", m.helper())})
}

func (m move) helper() string { return m.Container.Name + "-copy" }

func (m move) image() string {
	return fmt.Sprintf("%.12s", strings.TrimPrefix(m.Container.ImageID, "sha256:"))
}
