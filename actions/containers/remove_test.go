package containers_test

import (
	"archive/tar"
	"bytes"
	"context"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"ringside/actions"
	"ringside/actions/containers/carryover"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// logging creates a container that logged text and then exited.
func (r *rig) logging(t *testing.T, text string, env ...string) fleet.Target {
	t.Helper()
	target := r.create(t, 0, docker.Running, map[string]any{"Env": env, "Entrypoint": []string{"/bin/sh", "-c", text}})
	e, _ := r.set.Engine(target.Scope)
	if r.lab != nil {
		r.lab.Engine(target.Scope).Log(target.Name, "stdout", "echo: "+text)
	}
	r.logged(t, target, "echo: ")
	if err := e.Stop(t.Context(), target.ID, nil); err != nil {
		t.Fatal(err)
	}
	return target
}

// logged waits until a container's log contains text. A program that has just started may
// not have printed anything yet.
func (r *rig) logged(t *testing.T, target fleet.Target, text string) {
	t.Helper()
	e, _ := r.set.Engine(target.Scope)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for found := false; !found; time.Sleep(5 * time.Millisecond) {
		err := e.Logs(ctx, target.ID, docker.LogOptions{Tail: 100, Stdout: true}, func(l docker.LogLine) { found = found || strings.Contains(l.Text, text) })
		if err != nil {
			t.Fatalf("no %q in the log: %v", text, err)
		}
	}
}

// Promise (way back): Before a container is removed, the end of its log is saved with the run, without the container's secrets.
func TestLogOutlivesItsContainer(t *testing.T) {
	anyEngine(t, func(t *testing.T, r *rig) {
		target := r.logging(t, "sesame-4711 is refused \x1b]52;c;aGk=\x07by the database", "DB_PASSWORD=sesame-4711")
		id, err := r.Start(t.Context(), r.build(t, "container.remove", nil, target), confirmed)
		if rec := r.ended(t, id, err); rec.Status != actions.Succeeded {
			t.Fatalf("%s %+v", rec.Status, rec.Steps)
		}
		rec, err := r.env.Ledger.Run(t.Context(), id)
		if err != nil {
			t.Fatal(err)
		}
		log := strings.Join(rec.Steps[0].Log, "\n")
		if _, line, _ := strings.Cut(log, " "); line != "echo: ******** is refused by the database" {
			t.Errorf("saved %q; the step said %q", log, rec.Steps[0].Output)
		}
		list, err := r.env.Ledger.Runs(t.Context(), actions.RunQuery{})
		if err != nil || len(list) != 1 || list[0].Steps[0].Log != nil {
			t.Errorf("a list of runs carries logs: %v", err)
		}
	})
}

// An unreadable log does not prevent removal.
func TestRemoveWithoutLog(t *testing.T) {
	l, r := newLab(t)
	target := r.logging(t, "hello")
	l.Engine("tokyo-1").Refuse("GET /containers/*/logs", 500, "configured logging driver does not support reading", -1)
	id, err := r.Start(t.Context(), r.build(t, "container.remove", nil, target), confirmed)
	rec := r.ended(t, id, err)
	if said := strings.Join(rec.Steps[0].Output, "\n"); rec.Status != actions.Succeeded || !strings.Contains(said, "could not save its last log lines") || !strings.Contains(said, "does not support reading") {
		t.Errorf("%s: %s", rec.Status, said)
	}
}

// write copies files of the given sizes into a container, like `docker cp`.
func (r *rig) write(t *testing.T, target fleet.Target, files map[string]int) {
	t.Helper()
	r.writeAt(t, target, time.Time{}, files)
}

// writeAt is like write, and sets the files' time stamp.
func (r *rig) writeAt(t *testing.T, target fleet.Target, at time.Time, files map[string]int) {
	t.Helper()
	var body bytes.Buffer
	w := tar.NewWriter(&body)
	for name, size := range files {
		if err := w.WriteHeader(&tar.Header{Name: strings.TrimPrefix(name, "/"), Typeflag: tar.TypeReg, Mode: 0o644, Size: int64(size), ModTime: at}); err != nil {
			t.Fatal(err)
		}
		w.Write(bytes.Repeat([]byte("x"), size))
	}
	w.Close()
	hc := r.plain(0)
	defer hc.CloseIdleConnections()
	req, _ := http.NewRequestWithContext(t.Context(), http.MethodPut, "http://engine/containers/"+target.ID+"/archive?path=/", &body)
	res, err := hc.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	if res.StatusCode != http.StatusOK {
		t.Fatal(res.Status)
	}
}

// Promise (way back): The plan of a removal names the data stored outside volumes, and how much it is.
func TestRemovalNamesItsData(t *testing.T) {
	for _, tt := range []struct {
		name    string
		files   map[string]int
		volumes string
		want    string
	}{
		{"nothing", nil, "true", ""},
		{"data and waste", map[string]int{"/shop/db/main": 2_000_000, "/shop/db/index": 500_000, "/tmp/junk": 1_500_000}, "false",
			"warn data: loses up to 4.0 MB stored outside volumes: /shop"},
		{"little", map[string]int{"/settings.json": 2000}, "false", "note data: loses 2.0 kB stored outside volumes: /settings.json"},
		{"waste", map[string]int{"/tmp/junk": 1_500_000, "/run/app.pid": 4, "/var/log/app/today": 100, "/lib/__pycache__/a.pyc": 100}, "false", ""},
		{"a volume that goes", map[string]int{"/vol/db": 2_000_000}, "true", "warn data: loses its anonymous volume at /vol: 2.0 MB"},
		{"a volume that stays", map[string]int{"/vol/db": 2_000_000}, "false", "note data: its anonymous volume at /vol (2.0 MB) stays as "},
	} {
		t.Run(tt.name, func(t *testing.T) {
			anyEngine(t, func(t *testing.T, r *rig) {
				target := r.create(t, 0, docker.Created, map[string]any{"Volumes": map[string]any{"/vol": map[string]any{}}})
				r.write(t, target, tt.files)
				p := r.build(t, "container.remove", actions.Args{"volumes": tt.volumes}, target)
				p.Findings = slices.DeleteFunc(p.Findings, func(f actions.Finding) bool { return f.Guard != "data" })
				if got := said(p.Findings); !strings.HasPrefix(got, tt.want) || tt.want == "" && got != "" {
					t.Errorf("got  %s\nwant %s", got, tt.want)
				}
			})
		})
	}
}

// Data that the engine does not report is unknown, never zero.
func TestRemovalOfUnknownData(t *testing.T) {
	for pattern, want := range map[string]string{
		"GET /containers/*/changes": "warn data: loses 2.0 MB stored outside volumes",
		"GET /system/df":            "warn data: loses its anonymous volume at /vol: size unknown",
	} {
		l, r := newLab(t)
		target := r.create(t, 0, docker.Created, map[string]any{"Volumes": map[string]any{"/vol": map[string]any{}}})
		r.write(t, target, map[string]int{"/shop": 2_000_000, "/vol/db": 2_000_000})
		l.Engine("tokyo-1").Refuse(pattern, 500, "input/output error", -1)
		p := r.build(t, "container.remove", actions.Args{"volumes": "true"}, target)
		if !slices.Contains(strings.Split(said(p.Findings), "\n"), want) {
			t.Errorf("%s: %s", pattern, said(p.Findings))
		}
		l.Engine("tokyo-1").Refuse("GET /containers/*/json", 500, "input/output error", -1)
		if got := said(carryover.Guard(r.set).Check(t.Context(), r.env, p).Findings); got != "warn data: loses everything it wrote outside volumes; the size is unknown" {
			t.Error(got)
		}
	}
}

// Stopping or killing a container started with --rm counts as a removal. Restarting does
// not.
func TestStopThatRemoves(t *testing.T) {
	for act, gone := range map[string]bool{"stop": true, "kill": true, "restart": false} {
		t.Run(act, func(t *testing.T) {
			anyEngine(t, func(t *testing.T, r *rig) {
				target := r.create(t, 0, docker.Running, map[string]any{"Cmd": []string{"-lines", "3"}, "HostConfig": map[string]any{"AutoRemove": true}})
				if r.lab != nil {
					r.lab.Engine(target.Scope).Log(target.Name, "stdout", "line 3")
				}
				r.logged(t, target, "line 3")
				r.write(t, target, map[string]int{"/shop": 2_000_000})
				p := r.build(t, "container."+act, nil, target)
				if strings.Contains(said(p.Findings), "loses 2.0 MB stored outside volumes: /shop") != gone || strings.Contains(p.Steps[0].Final, "--rm") != gone {
					t.Errorf("%s; final: %s", said(p.Findings), p.Steps[0].Final)
				}
				id, err := r.Start(t.Context(), p, confirmed)
				if rec := r.ended(t, id, err); rec.Status != actions.Succeeded {
					t.Fatalf("%s %+v", rec.Status, rec.Steps)
				}
				rec, err := r.env.Ledger.Run(t.Context(), id)
				if log := strings.Join(rec.Steps[0].Log, "\n"); err != nil || strings.Contains(log, "line 3") != gone {
					t.Errorf("saved %q, %v", log, err)
				}
			})
		})
	}
}
