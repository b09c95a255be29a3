package record

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/base/sanitize"
	"ringside/backends/cloud"
	"ringside/backends/docker"
	"ringside/backends/fleet"
)

// maxSize limits a history's JSON.
const maxSize = 2 << 20

// Label returns the history as the value of a label: JSON, compressed with gzip, in base64. Plain
// JSON would be damaged where labels are cleaned and masked.
func (h History) Label() string {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_ = json.NewEncoder(w).Encode(h) // its types always marshal, and a buffer takes everything
	_ = w.Close()
	return base64.StdEncoding.EncodeToString(packed.Bytes())
}

// Parse is the reverse of Label.
func Parse(label string) (h History, err error) {
	r, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(label)))
	if err == nil {
		err = json.NewDecoder(io.LimitReader(r, maxSize)).Decode(&h)
	}
	if err == nil && slices.ContainsFunc(h.shownTexts(), func(text string) bool { return !sanitize.Harmless(text) }) {
		err = errors.New("it has control characters")
	}
	if err != nil {
		return History{}, fmt.Errorf("cannot read a record of releases: %w", err)
	}
	h.bringUpToDate()
	return h, nil
}

// parsed holds recent labels, since every reading of an engine has the same few. Merge copies what
// its callers may change.
var parsed = struct {
	sync.Mutex
	byLabel map[string]History
}{byLabel: map[string]History{}}

const maxParsed = 256

func parseOnce(label string) History {
	parsed.Lock()
	defer parsed.Unlock()
	h, known := parsed.byLabel[label]
	if !known {
		if len(parsed.byLabel) >= maxParsed {
			clear(parsed.byLabel)
		}
		h, _ = Parse(label)
		parsed.byLabel[label] = h
	}
	return h
}

// shownTexts returns everything that may end up on a screen.
func (h History) shownTexts() (texts []string) {
	texts = append(texts, h.Restore.Run, h.Backup.Machine, h.Backup.Dir, h.EarlierBackup.Machine, h.EarlierBackup.Dir)
	for _, u := range h.Upgrades {
		texts = append(texts, u.Run, u.Version, u.Kept, u.To)
	}
	for _, r := range h.Releases {
		texts = append(texts, r.Run, string(r.Colour), r.Image, r.Version, r.Digest, r.By, r.SwappedBy, r.Name, r.Subject)
		texts = append(append(texts, r.Without...), r.LeftOut...)
		texts = append(append(texts, r.Project, r.Commit, r.Environment), r.Engines...)
		for _, s := range r.Stores {
			texts = append(texts, s.Engine, s.Part, s.Source)
		}
		for _, n := range r.Needs {
			texts = append(texts, n.Engine, n.Part)
		}
		for _, s := range r.TakenOut {
			texts = append(texts, s.Engine, s.Proxy, s.Name)
		}
		for _, p := range r.Parts {
			texts = slices.AppendSeq(append(texts, p.Name, p.Role, string(p.Kind)), maps.Keys(p.Volumes))
		}
	}
	for _, o := range h.Outcomes {
		texts = append(texts, o.Run, string(o.Trial), o.By, o.Why)
	}
	if a := h.Adoption; a != nil {
		texts = append(texts, a.Project, a.Run, string(a.Colour))
		for _, duty := range a.Roles {
			texts = append(texts, string(duty.Kind), duty.Restart)
		}
	}
	texts = append(texts, h.textsInPlace()...)
	return append(texts, h.Takeover.By)
}

// LabelMoves is set on the lock container of a run that moves users.
const LabelMoves = "ringside.lock.moves"

// isMoving reports whether the run of a lock may still be moving users.
func isMoving(lock *docker.Container, records []docker.Record) bool {
	return lock.Labels[LabelMoves] != "" && IsRenewed(lock) && !HasLapsed(lock, records, time.Now())
}

// Unready ends the name of a container that is still being recreated.
const Unready = "-unready"

// Holdings is what one engine, or one cloud, has of a service.
type Holdings struct {
	Containers []*docker.Container // with the adopted ones
	Groups     []*Group            // of a service of machines, newest first
	Foreign    []cloud.Instance    // they carry its name, but are not its own; see GatherMachines
	History    History
	Mover      *docker.Container   // its lock, if a recent run that moves users holds that
	Composed   []*docker.Container // all that Compose runs, until the service is first deployed
	Halted     []*docker.Container // likewise, those that do not run
	Project    []*docker.Container // the members of its Compose project, if Gather was given them
}

// Gather picks a service's containers and records from those of an engine. A record that cannot be
// read is left out; the others are copies of it.
func Gather(service string, containers []*docker.Container, records []docker.Record) (out Holdings) {
	var labels []string
	for _, r := range records {
		if r.Service == service {
			labels = append(labels, r.Text)
		}
	}
	for _, c := range containers {
		if c.Labels[fleet.LabelService] == service && !strings.HasSuffix(c.Name, Unready) {
			out.Containers = append(out.Containers, c)
		} else if c.Labels[fleet.LabelLock] == service && isMoving(c, records) {
			out.Mover = c
		}
	}

	newestFirst := func(a, b *docker.Container) int {
		return cmp.Compare(b.Labels[fleet.LabelRun], a.Labels[fleet.LabelRun])
	}
	for _, c := range slices.SortedStableFunc(slices.Values(out.Containers), newestFirst) {
		if label := c.Labels[docker.LabelRecord]; label != "" && !slices.Contains(labels, label) {
			labels = append(labels, label)
		}
	}

	histories := make([]History, len(labels))
	for i, label := range labels {
		histories[i] = parseOnce(label)
	}
	out.History = Merge(histories...)
	out.Adopt(service, containers)
	project := out.History.ComposeProject()
	for _, c := range containers {
		if OfProject(c, project) && c.IsProjectMember() {
			out.Project = append(out.Project, c)
		}
	}
	if out.Containers == nil && out.History.Releases == nil {
		for _, c := range containers {
			if OfProject(c, c.Project) && c.State == docker.Running {
				out.Composed = append(out.Composed, c)
			} else if OfProject(c, c.Project) {
				out.Halted = append(out.Halted, c)
			}
		}
	}
	return out
}

// Adopt adds those of the containers that the history has adopted.
func (h *Holdings) Adopt(service string, containers []*docker.Container) {
	for _, c := range containers {
		if adopted := h.History.Adoption.Relabel(service, c); adopted != nil {
			h.Containers = append(h.Containers, adopted)
		}
	}
}
