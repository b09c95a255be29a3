package deploy

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"ringside/actions"
	"ringside/backends/docker"
	"ringside/backends/docker/compose"
	"ringside/backends/fleet"
)

// judgeRelatives keeps what a container has written to its relative directories. One for data stays where that
// container has it: in the copy that an earlier version gave it, or in the directory of an adopted project.
func (ck *volumeCheck) judgeRelatives(ctx context.Context, e *docker.Engine, pl *place, relatives []compose.Relative) {
	old, recorded := ck.findPredecessor(pl.Engine, pl.Role.Name, 1)
	var storage []docker.Storage
	if old != nil {
		storage = old.Storage
	}
	for target, volume := range recorded {
		storage = append(storage, docker.Storage{Path: target, Volume: volume, Unnamed: true})
	}

	for _, dir := range relatives {
		at := slices.IndexFunc(storage, func(m docker.Storage) bool { return m.Path == dir.Target })
		if at < 0 {
			continue
		}

		had := storage[at]
		wasLasting := strings.HasPrefix(had.OnHost, ck.service.Compose.DirectoryOf(ck.service.Compose.Project)+"/")
		switch {
		case dir.IsData && (had.Unnamed || had.OnHost != ""):
			pl.Lasting = mergeMaps(pl.Lasting, map[string]string{dir.Target: had.Source()})
		case wasLasting && ck.liveColour().Record().Layout == nil:
			ck.AddOnce("data/left", actions.Block, pl.Engine, "the live files of %s are in %s, and this release would get a copy of %s instead: list that directory under compose.data in ringside.yaml", dir.Target, had.OnHost, dir.Local)
		}

		overlaps := pl.Role.Name == "" || pl.Role.Kind == fleet.Worker
		if overlaps && had.Written && !isStopped(old) {
			ck.judgeDatabaseIn(ctx, e, old, dir)
		}
	}
}

func (ck *volumeCheck) judgeDatabaseIn(ctx context.Context, e *docker.Engine, old *docker.Container, dir compose.Relative) {
	ctx, cancel := context.WithTimeout(ctx, searchLimit)
	defer cancel()

	const cure = "set strategy: in-place in ringside.yaml, which keeps the data"
	switch kind, err := e.DatabaseIn(ctx, old.ID, dir.Target); {
	case kind != "" && dir.IsData:
		ck.AddOnce("volume/database", actions.Block, ck.service.Name, "the %s files in %s would get a second writer, since both colours run at once: %s", kind, dir.Target, cure)
	case kind != "":
		text := fmt.Sprintf("the %s files in %s may lose what is written, since each colour has a copy: add :ro, or %s", kind, dir.Target, cure)
		ck.ComposeNotes(ck.service, []compose.Note{{Key: "copy-written", Text: text, Risk: compose.Harmful}})
	case err != nil:
		ck.noteUnsearched(dir.Target, err)
	}
}

func isLasting(relatives []compose.Relative, target string) bool {
	return slices.ContainsFunc(relatives, func(dir compose.Relative) bool { return dir.IsData && dir.Target == target })
}

func listCopies(relatives []compose.Relative) (targets []string) {
	for _, dir := range relatives {
		if !dir.IsData {
			targets = append(targets, dir.Target)
		}
	}
	return targets
}

// mountLasting gives a spec the sources that judgeRelatives has found.
func (pl place) mountLasting(spec *docker.Spec) {
	spec.Host.Binds = slices.Clone(spec.Host.Binds)
	for i, bind := range spec.Host.Binds {
		if fields := strings.Split(bind, ":"); len(fields) > 1 && pl.Lasting[fields[1]] != "" {
			fields[0] = pl.Lasting[fields[1]]
			spec.Host.Binds[i] = strings.Join(fields, ":")
		}
	}
}
