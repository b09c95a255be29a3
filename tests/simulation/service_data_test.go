package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"ringside/backends/fleet"
)

// The long-lived part of web on e1, and its volume.
const (
	store       = "web-store-1"
	storeVolume = "web_rows"
)

// dataActions move no users, so they need no visitors.
var dataActions = []string{"service.backup", "service.restore", "service.replace", "service.remove"}

func init() {
	addAnnex("data", addServiceData, map[string]string{
		"data:service.backup":    "services backup web{|| --verify}",
		"data:service.restore":   "services restore web BACKUP",
		"data:service.replace":   "services replace web store",
		"data:service.remove":    "services remove web{|| --delete-data}",
		"data:service.deploy":    "deploy web {4|5|bad-job} --swap{| --start-missing}",
		"data:service.rollback":  "rollback web",
		"data:container.restart": "containers {restart|start|stop} e1/" + store,
	}, theme{[]string{"data:", "data:service.restore", "data:service.restore", "data:service.backup"}, "{e1|e1/" + store + "}", "services backup web", []int{6, 20, 45},
		[]string{"{silent|slow} {e1|e2}", "heal", "add-row now", "add-row now", "wait {2s|30s}"}})
}

// serviceData gives the service web a migration, and a long-lived part with a volume. Each row is a file.
type serviceData struct {
	w       *world
	rows    int
	deleted bool // a removal with --delete-data has taken the volume
	running bool // the store, at the last look
}

func addServiceData(w *world) annex {
	text, err := os.ReadFile(w.file("web.compose.yaml"))
	must(err)
	w.write("web.compose.yaml", string(text)+`  migrate: {image: `+repository+`, network_mode: bridge, depends_on: [store]}
  store: {image: "debian:12", network_mode: bridge, restart: unless-stopped, volumes: ["rows:/srv/rows"]}
volumes:
  rows:
`)
	return &serviceData{w: w}
}

// deploy makes the first release that has the data.
func (d *serviceData) deploy() {
	for _, event := range []string{"aoi$ ringside deploy web 3 --swap --start-missing", "it succeeded", "add-row now"} {
		d.w.happen(event)
	}
}

// settings has a full path, since a run records it for the process that resumes it.
func (d *serviceData) settings() settings {
	return settings{services: "    roles: {migrate: job, store: {kind: long-lived, engine: e1}}\n    backups: {directory: " + d.w.file("backups") + "}\n"}
}

func (d *serviceData) repair() {}
func (d *serviceData) close()  {}

func (d *serviceData) accident(verb, _ string) bool {
	if verb == "add-row" && (d.rows == 0 || d.running) {
		d.rows++
		d.w.lab.Engine("e1").Store(storeVolume, rowName(d.rows), 100)
	}
	return verb == "add-row"
}

func rowName(n int) string { return fmt.Sprintf("/row-%03d", n) }

func (d *serviceData) requested(p *process, _, request string) bool {
	if strings.HasPrefix(request, "DELETE") && strings.Contains(request, "/volumes/"+storeVolume) {
		d.deleted = d.deleted || p.run.first.has("--delete-data")
	}
	return false
}

// backups returns the directories of the whole ones, oldest first.
func (w *world) backups() (dirs []string) {
	manifests, _ := filepath.Glob(w.file("backups/web-*/backup.json"))
	for _, manifest := range manifests {
		dirs = append(dirs, filepath.Dir(manifest))
	}
	return dirs
}

// firstBackup is what BACKUP stands for.
func (w *world) firstBackup() string { return append(w.backups(), "")[0] }

// rowsIn returns the rows that any of the backups has.
func (d *serviceData) rowsIn(dirs ...string) (rows []string) {
	var archives string
	for _, dir := range dirs {
		archive, _ := os.ReadFile(filepath.Join(dir, "e1."+storeVolume+".tar"))
		archives += string(archive)
	}
	for n := 1; n <= d.rows; n++ {
		if strings.Contains(archives, rowName(n)) {
			rows = append(rows, rowName(n))
		}
	}
	return rows
}

func (d *serviceData) succeeded(p *process, claim func(bool, string, ...any)) bool {
	rows, exists := d.w.lab.Engine("e1").Stored(storeVolume)
	switch p.run.kind {
	case "service.backup":
		matches := func(dir string) bool {
			return strings.Contains(p.output.String(), dir) && slices.Equal(d.rowsIn(dir), rows)
		}
		claim(slices.ContainsFunc(d.w.backups(), matches), "it names no backup with %v", rows)
	case "service.restore":
		saved := d.rowsIn(p.args[3])
		claim(slices.Equal(rows, saved), "the volume has %v, and the backup %v", rows, saved)
	case "service.replace":
		c := d.w.container("e1", store)
		claim(c != nil && slices.Contains(c.makers, p.run) && c.Mounts[0].Name == storeVolume, "no new store has the volume")
	case "service.remove":
		claim(!exists || !p.has("--delete-data"), "the volume exists")
		for _, t := range d.w.things {
			claim(t.kind != "container" || t.Labels[fleet.LabelService] != "web", "%s exists", t.Name)
		}
	}
	return false
}

// look fails if a row is in neither the volume nor a backup, or if the store starts on half of a restore.
func (d *serviceData) look() {
	c, ranBefore := d.w.container("e1", store), d.running
	d.running = c != nil && c.State == "running"
	rows, _ := d.w.lab.Engine("e1").Stored(storeVolume)
	if d.deleted || len(rows) == d.rows || slices.ContainsFunc(d.w.processes, (*process).overrides) {
		return
	}

	if d.running && !ranBefore && rows == nil {
		d.w.fail("data", "the store started on a volume that a restore has emptied")
	}
	kept := slices.Concat(rows, d.rowsIn(d.w.backups()...))
	for n := 1; n <= d.rows; n++ {
		if !slices.Contains(kept, rowName(n)) {
			d.w.fail("data", "%s is in neither the volume nor a backup", rowName(n))
		}
	}
}
