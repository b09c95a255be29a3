package containers

import (
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringside/actions/reading/deployed"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/backends/docker/sharing"
	"ringside/views/kit"
	"ringside/views/screen/lists"
)

// columns lists all columns in order; the width determines which are shown. If the screen
// width is less than the constant wide, the image column shows only the tag.
var columns = []lists.Column[*Screen, *item]{
	{Column: kit.Column{Key: "state", Title: "STATE", Min: 12, Want: 12}, Cell: stateCell},
	{Column: kit.Column{Key: "name", Title: "NAME", Min: 13, Want: 22, Flex: true, Middle: true}, Cell: nameCell},
	{Column: kit.Column{Key: "project", Title: "PROJECT/SERVICE", Min: 15, Want: 22, Priority: 4}, Fills: func(it *item) bool { return projectService(it.c) != "" },
		Cell: func(s *Screen, it *item) kit.Cell { return kit.Cell{Text: projectService(it.c)} }},
	{Column: kit.Column{Key: "site", Title: "SITE", Min: 8, Want: 9, Priority: 3}, Fills: func(it *item) bool { return it.c.Site != "" },
		Cell: func(s *Screen, it *item) kit.Cell { return kit.Cell{Text: it.c.Site} }},
	{Column: kit.Column{Key: "engine", Title: "ENGINE", Min: 12, Want: 20, Priority: 1, Middle: true}, Cell: func(s *Screen, it *item) kit.Cell {
		return kit.Cell{Text: it.src.spec.Name}
	}},
	{Column: kit.Column{Key: "image", Title: "TAG", Min: 7, Want: 12, Priority: 1}, Cell: markedTagCell},
	{Column: kit.Column{Title: "DIGEST", Min: 12, Want: 12, Priority: 8}, Fills: func(it *item) bool { return it.c.Digest != "" }, Cell: func(s *Screen, it *item) kit.Cell {
		return kit.Cell{Text: shortID(it.c.Digest), Style: s.look.Theme.Dim}
	}},
	{Column: kit.Column{Title: "READ", Min: 9, Want: 9, Priority: 1}, Cell: staleCell},
	{Column: kit.Column{Key: "uptime", Title: "UPTIME", Min: 7, Want: 7, Priority: 1, Right: true}, Cell: uptimeCell},
	{Column: kit.Column{Key: "restarts", Title: "RST", Min: 4, Want: 4, Priority: 4, Right: true}, Cell: restartsCell},
	{Column: kit.Column{Key: "cpu", Title: "CPU%", Min: 4, Want: 5, Priority: 2, Right: true}, Cell: cpuCell},
	{Column: kit.Column{Key: "memory", Title: "MEM", Min: 4, Want: 5, Priority: 2, Right: true}, Cell: memoryCell},
	{Column: kit.Column{Title: "OF LIMIT", Min: 10, Want: 10, Priority: 6}, Cell: limitCell, Fills: func(it *item) bool { return it.c.MemLimit > 0 }},
	{Column: kit.Column{Title: "PORTS", Min: 12, Want: 30, Priority: 7}, Fills: func(it *item) bool { return len(it.c.Ports) > 0 }, Cell: func(s *Screen, it *item) kit.Cell {
		return kit.Cell{Text: portList(it.c.Ports), Style: s.look.Theme.Dim}
	}},
}

// wide is the minimum width for showing image names.
const wide = 110

func columnsFor(width int) []lists.Column[*Screen, *item] {
	if width < wide {
		return columns
	}
	out := slices.Clone(columns)
	for i, c := range out {
		switch c.Key {
		case "image":
			out[i].Title, out[i].Min, out[i].Want = "IMAGE", 16, 24
		case "name":
			out[i].Min, out[i].Want = 20, 28
		}
	}
	return out
}

// sign is the glyph, label and style for a container's state.
type sign struct {
	glyph, word string
	style       kit.Style
}

func signOf(t *kit.Theme, it *item) sign {
	s := sign{word: stateWord(it)}
	s.glyph, s.style = signFor(it.c, it.trouble).Look(t)
	if it.c.State == docker.Paused && !it.trouble.known {
		s.glyph = t.Glyph.Paused
	}
	return s
}

func stateWord(it *item) string {
	c := it.c
	switch {
	case it.trouble.loop:
		return looping
	case isFinishedOrKept(it) && !sharing.IsJob(c):
		return "kept"
	case c.State != docker.Exited || !failed(c):
		return string(c.State)
	case c.OOM:
		return "out of mem"
	}
	return "exit " + strconv.Itoa(c.ExitCode)
}

func stateCell(s *Screen, it *item) kit.Cell {
	look := signOf(s.look.Theme, it)
	if it.c.State == docker.Running && it.c.Health != "" && !it.trouble.loop {
		look.word = string(it.c.Health)
	}
	if it.src.entry.Err != nil {
		look.glyph = s.look.Theme.Glyph.Stale
	}
	return kit.Cell{Text: look.glyph + " " + look.word, Style: look.style}
}

func staleCell(s *Screen, it *item) kit.Cell {
	if age, stale := it.src.stale(s.snap.Now); stale {
		return kit.Cell{Text: "stale " + kit.Age(age), Style: s.look.Theme.Warn}
	}
	return kit.Cell{}
}

func healthStyle(t *kit.Theme, h docker.Health) kit.Style {
	switch h {
	case docker.Healthy:
		return t.Good
	case docker.Unhealthy:
		return t.Bad
	case docker.Starting:
		return t.Busy
	}
	return t.Unknown
}

// none is shown where a value does not apply. Unknown values get the unknown glyph.
const none = "-"

func (s *Screen) unknown() kit.Cell {
	return kit.Cell{Text: s.look.Theme.Glyph.Unknown, Style: s.look.Theme.Dim}
}

func tagCell(s *Screen, it *item) kit.Cell {
	isWide := s.list().TableWidth() >= wide
	release := deployed.ReleaseOf(it.c)
	runsRelease := colourOf(it.c) != "" && (it.c.Tag == release.Version || release.Given != "")
	isRenamed := runsRelease && release.Version != "" && release.Name() != release.Version

	tag := it.c.Tag
	if isRenamed {
		tag = release.Name()
	}

	// Such names differ at their end.
	switch isTimed := isRenamed || deployed.IsOwnTag(tag); {
	case isTimed && isWide:
		return kit.Cell{Text: path.Base(it.c.Image) + " " + tag, Middle: true}
	case isTimed:
		return kit.Cell{Text: tag, Middle: true}
	case isWide:
		return kit.Cell{Text: imageName(it.c)}
	case tag != "":
		return kit.Cell{Text: tag}
	case it.c.Digest != "":
		return kit.Cell{Text: "@" + shortID(it.c.Digest)}
	}
	return kit.Cell{Text: shortID(it.c.ImageID), Style: s.look.Theme.Dim}
}

// imageName returns an image reference without its registry: "web:1.9.1", "web@1f2e3d".
func imageName(c *docker.Container) string {
	name := path.Base(c.Image)
	switch {
	case c.Image == "":
		return shortID(c.ImageID)
	case c.Tag != "":
		return name + ":" + c.Tag
	case c.Digest != "":
		return name + "@" + shortID(c.Digest)
	}
	return name
}

// fullImage returns the full image reference.
func fullImage(c *docker.Container) string {
	switch {
	case c.Image == "":
		return c.ImageID
	case c.Tag != "":
		return c.Image + ":" + c.Tag
	case c.Digest != "":
		return c.Image + "@" + c.Digest
	}
	return c.Image
}

func projectService(c *docker.Container) string {
	if c.Project == "" {
		return c.Service
	}
	return strings.TrimSuffix(c.Project+"/"+c.Service, "/")
}

// shortID returns the first twelve digits of a digest or ID.
func shortID(id string) string {
	id = id[strings.IndexByte(id, ':')+1:]
	return id[:min(12, len(id))]
}

func uptimeCell(s *Screen, it *item) kit.Cell {
	if up, ok := uptime(it.c, s.snap.Now); ok {
		return kit.Cell{Text: kit.Age(up)}
	}
	switch {
	case alive(it.c.State) || ended(it.c.State) && !it.c.Known:
		return s.unknown()
	case ended(it.c.State) && !it.c.Finished.IsZero():
		return kit.Cell{Text: kit.Age(s.snap.Now.Sub(it.c.Finished)) + " ago", Style: s.look.Theme.Dim}
	}
	return kit.Cell{Text: none, Style: s.look.Theme.Dim}
}

func restartsCell(s *Screen, it *item) kit.Cell {
	switch {
	case !it.c.Known:
		return s.unknown()
	case it.c.Restarts > 0:
		return kit.Cell{Text: strconv.Itoa(it.c.Restarts), Style: s.look.Theme.Warn}
	}
	return kit.Cell{Text: "0", Style: s.look.Theme.Dim}
}

func cpuCell(s *Screen, it *item) kit.Cell {
	st := it.src.stat(it.c.ID)
	switch {
	case !alive(it.c.State):
		return kit.Cell{Text: none, Style: s.look.Theme.Dim}
	case st == nil || math.IsNaN(st.CPU):
		return s.unknown()
	case st.CPU >= 90:
		return kit.Cell{Text: percent(st.CPU), Style: s.look.Theme.Warn}
	}
	return kit.Cell{Text: percent(st.CPU)}
}

func memoryCell(s *Screen, it *item) kit.Cell {
	st := it.src.stat(it.c.ID)
	switch {
	case !alive(it.c.State):
		return kit.Cell{Text: none, Style: s.look.Theme.Dim}
	case st == nil:
		return s.unknown()
	}
	cell := kit.Cell{Text: size(st.Memory)}
	if it.c.Known && it.c.MemLimit > 0 && tight(st.Memory, it.c.MemLimit) {
		cell.Style = s.look.Theme.Warn
	}
	return cell
}

func limitCell(s *Screen, it *item) kit.Cell {
	st := it.src.stat(it.c.ID)
	switch {
	case !alive(it.c.State):
		return kit.Cell{Text: none, Style: s.look.Theme.Dim}
	case !it.c.Known || st == nil:
		return s.unknown()
	case it.c.MemLimit == 0:
		return kit.Cell{Text: "no limit", Style: s.look.Theme.Dim}
	}
	used := int(100 * st.Memory / it.c.MemLimit)
	return s.look.Theme.Meter(used, 5, strconv.Itoa(used)+"%")
}

// tight reports whether usage is at least 90% of the limit.
func tight(used, limit int64) bool { return used*10 >= limit*9 }

// percent formats a percentage of one core: 0.4, 12, 250.
func percent(p float64) string {
	if p < 9.95 {
		return strconv.FormatFloat(p, 'f', 1, 64)
	}
	return strconv.FormatFloat(p, 'f', 0, 64)
}

// size formats bytes in powers of 1024, in at most five columns: 512K, 3.4G.
func size(n int64) string { return human.ShortSize(n, 2) }
