package trace

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/human"
	"ringside/backends/build"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// Row is one stage of a trace, which leads from the build to the containers.
type Row struct {
	Kind  string `json:"kind"` // base, build, machine, profile, registry, image, container, instance or untraced
	Name  string `json:"name"`
	Where string `json:"where"` // the engine or the registries
	Note  string `json:"note"`

	Digest      string `json:"digest,omitempty"`
	Image       string `json:"image,omitempty"`
	Base        string `json:"base,omitempty"`  // the base of its image
	Build       string `json:"build,omitempty"` // that made an instance's image
	Host        string `json:"host,omitempty"`
	Environment string `json:"environment,omitempty"`
	Service     string `json:"service,omitempty"`
	State       string `json:"state,omitempty"`
	Live        bool   `json:"live"`
}

// Rows returns the stages of the trace, in order.
func (t *Trace) Rows() (out []Row) {
	add := func(r Row) {
		if !slices.Contains(out, r) {
			out = append(out, r)
		}
	}
	for _, img := range t.Roots {
		for _, name := range slices.Backward(t.world.Bases(img)) {
			add(Row{Kind: "base", Name: name})
		}
		if r, ok := stamp(img); ok && !slices.ContainsFunc(t.Builds, func(b build.Record) bool { return b.Run == img.Labels[fleet.LabelBuildRun] }) {
			add(r)
		}
	}
	for _, b := range t.Builds {
		r, _ := buildRow(b.Build, b.Revision, b.Environment, b.Base)
		r.Where, r.Digest, r.Image = "run "+b.Run, b.Digest, b.Image
		r.Note = strings.TrimPrefix(r.Note+", "+b.Ended.Local().Format(time.DateOnly)+" by "+b.By, ", ")
		add(r)
		for _, m := range b.Machines {
			add(Row{Kind: "machine", Name: m.File + m.ID, Where: "run " + b.Run, Digest: m.SHA256, Environment: b.Environment, Note: m.Builder})
		}
		for _, p := range fleet.Profiles.Of(t.world.Fleet) {
			if p.Build == b.Build && len(b.Machines) > 0 {
				add(Row{Kind: "profile", Name: p.Name, Note: "installs the newest image of " + b.Build})
			}
		}
	}
	synced := t.registries()
	for _, img := range t.world.Remote { // read from a registry, which may not be part of a sync
		if host, _, _ := strings.Cut(img.Digests[0], "/"); img.Is(t.Ref) && !slices.ContainsFunc(synced, func(r Row) bool { return r.Digest == digestOf(img.Digests[0]) }) {
			add(Row{Kind: fleet.KindRegistry, Name: docker.ShortImage(Name(img)), Where: host, Digest: digestOf(img.Digests[0])})
		}
	}
	out = append(out, synced...)
	for _, c := range t.Copies { // engines record which registries an image was pulled from or pushed to
		for _, d := range c.Digests {
			r := Row{Kind: fleet.KindRegistry, Name: docker.ShortImage(Name(c.Image)), Digest: digestOf(d), Note: "pulled or pushed; not checked"}
			r.Where, _, _ = strings.Cut(d, "/")
			if docker.ShortImage(d) != d && !slices.ContainsFunc(out, func(o Row) bool { return o.Kind == r.Kind && o.Digest == r.Digest }) {
				out = append(out, r)
			}
		}
	}
	for _, c := range t.Copies {
		r := Row{Kind: fleet.KindImage, Name: Name(c.Image), Where: c.Engine.Name, Environment: c.Engine.Environment, Base: t.world.Base(c.Image), Note: "no container"}
		if len(c.Digests) > 0 {
			r.Digest = digestOf(c.Digests[0])
		}
		if len(c.Users) > 0 {
			r.Note = human.Count(len(c.Users), "container")
		}
		out = append(out, r)
	}
	for _, c := range t.Containers {
		out = append(out, t.world.Row(c))
	}
	for _, in := range t.Instances {
		out = append(out, t.world.InstanceRow(in))
	}
	for _, c := range t.Unknown {
		r := t.world.Row(c)
		r.Kind = "untraced"
		out = append(out, r)
	}
	return out
}

// stamp returns the build recorded in an image's labels.
func stamp(img *docker.Image) (r Row, ok bool) {
	return buildRow(img.Labels[fleet.LabelBuild], img.Labels[fleet.LabelRevision], img.Labels[fleet.LabelEnvironment], img.Labels[fleet.LabelBaseName])
}

func buildRow(name, revision, environment, base string) (r Row, ok bool) {
	r = Row{Kind: fleet.KindBuild, Name: name, Environment: environment, Base: base}
	var notes []string
	if commit, dirty := strings.CutSuffix(revision, "-dirty"); commit != "" {
		notes = append(notes, fmt.Sprintf("revision %.12s", commit))
		if dirty {
			notes[0] += "-dirty"
		}
	}
	if r.Environment != "" {
		notes = append(notes, "for "+r.Environment)
	}
	r.Note = strings.Join(notes, ", ")
	return r, r.Name+r.Note != ""
}

// Row returns the row of a container.
func (w *World) Row(c Container) Row {
	r := Row{Kind: fleet.KindContainer, Name: c.Name, Where: c.Engine, Digest: c.Digest, Image: Name(c.From), Base: w.Base(c.From),
		Host: c.Host, Environment: c.Environment, Service: c.Service, State: string(c.State), Live: c.Live}
	if r.Base == "" && slices.ContainsFunc(w.Engines, func(e *docker.Images) bool { return slices.Contains(e.Gone, c.From) }) {
		r.Base = "unknown"
	}
	switch r.Note = r.State; {
	case c.Live:
		r.Note = "live"
	case c.State == docker.Running:
		r.Note = "idle"
	}
	if c.Environment != "" {
		r.Note += " in " + c.Environment
	}
	if c.Colour != "" {
		r.Note += ", " + strings.ToUpper(string(c.Colour))
	}
	return r
}

// registries returns the synced tags that point to one of the trace's images.
func (t *Trace) registries() (out []Row) {
	if t.world.Synced == nil {
		return nil
	}
	digests := map[string]bool{digestOf(t.Ref): true}
	images := slices.Clone(t.Roots)
	for _, c := range t.Copies {
		images = append(images, c.Image)
	}
	for _, img := range images {
		for _, d := range img.Digests {
			digests[digestOf(d)] = true
		}
	}
	for _, row := range t.world.Synced.Rows {
		r := Row{Kind: fleet.KindRegistry, Name: row.Repository + ":" + row.Tag}
		var have, lack, syncs []string
		for i, cell := range row.Cells {
			if name := t.world.Synced.Registries[i]; cell.Digest != "" && digests[cell.Digest] {
				have, r.Digest = append(have, name), cell.Digest
			} else if cell.Known {
				lack = append(lack, name)
			}
		}
		if have == nil {
			continue
		}
		for _, in := range row.In {
			syncs = append(syncs, in.Sync.Sync)
		}
		r.Where, r.Note = strings.Join(have, ", "), "sync "+strings.Join(syncs, ", ")
		if lack != nil {
			r.Note += "; not in " + strings.Join(lack, ", ")
		}
		out = append(out, r)
	}
	return out
}
