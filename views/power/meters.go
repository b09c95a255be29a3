package power

import (
	"fmt"
	"strings"

	"ringside/backends/ssh/survey"
	"ringside/views/kit"
	"ringside/views/screen/lists"
)

// meters are the shares of a host that are in use, in percent; negative if unknown.
var meters = []struct {
	key, title string
	read       func(*survey.Facts) int
}{
	{"", "CPU LOAD", func(f *survey.Facts) int {
		if f.CPUs == 0 || f.Load == nil {
			return -1
		}
		return int(100 * f.Load[0] / float64(f.CPUs))
	}},
	{"", "MEMORY", func(f *survey.Facts) int {
		if f.Memory == 0 || f.MemoryAvailable == 0 {
			return -1
		}
		return int(100 - 100*f.MemoryAvailable/f.Memory)
	}},
	{"disk", "DISK", func(f *survey.Facts) int {
		if len(f.Disks) == 0 {
			return -1
		}
		return f.Disks[0].Full()
	}},
}

const meterCells = 4

func meterColumns(priority int) (out []lists.Column[*Screen, *item]) {
	for _, m := range meters {
		column := kit.Column{Key: m.key, Title: m.title, Min: meterCells + 5, Want: meterCells + 6, Priority: max(2, priority)}
		if m.key == "disk" { // the one that calls for action
			column.Priority = 1
		}
		out = append(out, lists.Column[*Screen, *item]{Column: column, Fills: (*item).isReadOverSSH, Cell: func(s *Screen, it *item) kit.Cell {
			if !it.isReadOverSSH() {
				return kit.Cell{}
			}
			percent := m.read(it.report.Facts)
			if percent < 0 || it.report.Entry.Err != nil {
				return s.unknown()
			}
			return drawMeter(s.look.Theme, percent)
		}})
	}
	return out
}

func drawMeter(t *kit.Theme, percent int) kit.Cell {
	full := min(meterCells, (percent*meterCells+50)/100)
	cell := kit.Cell{Text: fmt.Sprintf("%s%s %d%%", strings.Repeat(t.Glyph.Full, full), strings.Repeat(t.Glyph.Empty, meterCells-full), min(percent, 999))}
	if percent >= 90 {
		cell.Style = t.Warn
	}
	return cell
}
