package lab

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/moby/moby/api/types/volume"

	"ringside/backends/base/lazyregexp"
)

// VolumeSpec describes a volume. Only Name is required.
type VolumeSpec struct {
	Name   string
	Labels map[string]string
	Size   int64 // bytes, excluding files written by the containers that mount it
	Age    time.Duration
}

// storedVolume is a volume on an engine. It outlives the containers that mount it.
type storedVolume struct {
	VolumeSpec
	made  time.Time
	files map[string]int64 // sizes by path; see Store
}

// AddVolume creates a volume or, if it exists, sets its size.
func (e *Engine) AddVolume(spec VolumeSpec) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.volume(spec).Size = spec.Size
}

// volume returns the volume with the spec's name, creating it if necessary.
func (e *Engine) volume(spec VolumeSpec) *storedVolume {
	if e.volumes == nil {
		e.volumes = map[string]*storedVolume{}
	}
	if e.volumes[spec.Name] == nil {
		if len(spec.Name) == 64 && spec.Labels == nil && e.api >= 42 {
			spec.Labels = map[string]string{"com.docker.volume.anonymous": ""}
		}
		e.volumes[spec.Name] = &storedVolume{spec, e.now().Add(-spec.Age), map[string]int64{}}
	}
	return e.volumes[spec.Name]
}

// Store puts a file into a volume, if that exists. An archive of the volume has these files, and those that
// were copied into it.
func (e *Engine) Store(volume, file string, size int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if v := e.volumes[volume]; v != nil {
		v.files[path.Join("/", file)] = size
	}
}

// Stored returns the paths of those files, in order.
func (e *Engine) Stored(volume string) (files []string, exists bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if v := e.volumes[volume]; v != nil {
		return slices.Sorted(maps.Keys(v.files)), true
	}
	return nil, false
}

// volumeAt returns the volume that has a container's file, or nil, and the path within it.
func (e *Engine) volumeAt(c *instance, file string) (_ *storedVolume, within string) {
	if m := c.mountOf(file); m != nil {
		return e.volumes[m.Name], strings.TrimPrefix(file, m.Target)
	}
	return nil, ""
}

// emptyingScript matches the script with which a restore empties a volume, which is beyond the toy shell.
var emptyingScript = lazyregexp.New(`(?s)find (\S+) -mindepth 1 -delete.*printf %s '([^']*)'`)

// emptyVolume reports whether the script is that one, and carries it out.
func (s *shell) emptyVolume(script string) bool {
	found := emptyingScript.FindStringSubmatch(script)
	if found == nil {
		return false
	}

	s.engine.mu.Lock()
	if v, _ := s.engine.volumeAt(s.exec.container, found[1]); v != nil {
		clear(v.files)
	}
	s.engine.mu.Unlock()
	fmt.Fprint(s.out, found[2])
	return true
}

// toolsScript matches the script with which a restore lists the programs that an image lacks.
var toolsScript = lazyregexp.New(`(?s)^for tool; do\s+command -v.*printf %s '([^']*)'`)

// confirmTools reports whether the script is that one, and answers that none is missing.
func (s *shell) confirmTools(script string) bool {
	found := toolsScript.FindStringSubmatch(script)
	if found != nil {
		fmt.Fprint(s.out, found[1])
	}
	return found != nil
}

// volumeMounts returns the container's volume mounts.
func (c *instance) volumeMounts() []MountSpec {
	return slices.DeleteFunc(slices.Clone(c.spec.Mounts), func(m MountSpec) bool { return cmp.Or(m.Type, "volume") != "volume" })
}

// writtenTo returns the size of the container's files in a volume.
func (c *instance) writtenTo(name string) (n int64) {
	for file, size := range c.files {
		if m := c.mountOf(file); m != nil && m.Name == name {
			n += size
		}
	}
	return n
}

// leaveVolumes transfers a removed container's files to its volumes. If anonymous is set,
// it removes the anonymous volumes that no other container mounts.
func (e *Engine) leaveVolumes(c *instance, anonymous bool) {
	for _, m := range c.volumeMounts() {
		if v := e.volumes[m.Name]; v != nil {
			v.Size += c.writtenTo(m.Name)
		}
		if anonymous && len(m.Name) == 64 && len(e.mounters(m.Name)) == 0 {
			delete(e.volumes, m.Name)
		}
	}
}

// mounters returns the containers that mount a volume.
func (e *Engine) mounters(name string) (out []*instance) {
	for _, c := range e.order {
		if slices.ContainsFunc(c.spec.Mounts, func(m MountSpec) bool { return m.Name == name && cmp.Or(m.Type, "volume") == "volume" }) {
			out = append(out, c)
		}
	}
	return out
}

func (v *storedVolume) wire() *volume.Volume {
	return &volume.Volume{Name: v.Name, Driver: "local", Scope: "local", Mountpoint: "/var/lib/docker/volumes/" + v.Name + "/_data",
		Labels: maps.Clone(v.Labels), CreatedAt: v.made.UTC().Format(time.RFC3339)}
}

// volumeList returns the volumes that match the filters, sorted by name.
func (e *Engine) volumeList(wanted filters, usage bool) []*volume.Volume {
	e.mu.Lock()
	defer e.mu.Unlock()
	out := []*volume.Volume{}
	for _, name := range slices.Sorted(maps.Keys(e.volumes)) {
		v := e.volumes[name]
		if !wanted.labels(v.Labels) || !wanted.any("name", func(want string) bool { return strings.Contains(name, want) }) {
			continue
		}
		w := v.wire()
		if usage {
			w.UsageData = &volume.UsageData{Size: v.Size}
			for _, c := range e.mounters(name) {
				w.UsageData.RefCount++
				w.UsageData.Size += c.writtenTo(name)
			}
		}
		out = append(out, w)
	}
	return out
}

func (e *Engine) listVolumes(a *answer, r *http.Request) {
	wanted, err := parseFilters(r.URL.Query().Get("filters"))
	if err != nil {
		a.fail(http.StatusBadRequest, err.Error())
		return
	}
	a.json(http.StatusOK, map[string]any{"Volumes": e.volumeList(wanted, false), "Warnings": nil})
}

// createVolume creates a volume. If the name is taken, it returns the existing volume, as
// Docker does.
func (e *Engine) createVolume(a *answer, r *http.Request) {
	var req volume.CreateRequest
	if err := json.NewDecoder(r.Body).Decode(&req); err != nil {
		a.fail(http.StatusBadRequest, "invalid JSON: "+err.Error())
		return
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if req.Name == "" {
		e.serial++
		req.Name = digestOf("volume", strconv.Itoa(e.serial))[7:]
	}
	e.publish(event{Type: "volume", Action: "create", Actor: actor{ID: req.Name}})
	a.json(http.StatusCreated, e.volume(VolumeSpec{Name: req.Name, Labels: req.Labels}).wire())
}

// oneVolume inspects or removes a volume.
func (e *Engine) oneVolume(a *answer, r *http.Request) {
	name := r.PathValue("name")
	e.mu.Lock()
	defer e.mu.Unlock()
	switch v, users := e.volumes[name], e.mounters(name); {
	case v == nil:
		a.fail(http.StatusNotFound, "get "+name+": no such volume")
	case r.Method == http.MethodGet:
		a.json(http.StatusOK, v.wire())
	case len(users) > 0:
		a.fail(http.StatusConflict, fmt.Sprintf("remove %s: volume is in use - [%s]", name, users[0].id))
	default:
		delete(e.volumes, name)
		e.publish(event{Type: "volume", Action: "destroy", Actor: actor{ID: name}})
		a.done()
	}
}

// diskUsage reports volume sizes only.
func (e *Engine) diskUsage(a *answer, _ *http.Request) {
	items := e.volumeList(nil, true)
	if a.api < 52 {
		a.json(http.StatusOK, map[string]any{"LayersSize": 0, "Images": []any{}, "Containers": []any{}, "Volumes": items, "BuildCache": e.buildCache()})
		return
	}
	a.json(http.StatusOK, map[string]any{"VolumeUsage": map[string]any{"TotalCount": len(items), "Items": items}, "BuildCacheUsage": map[string]any{"Items": e.buildCache()}})
}
