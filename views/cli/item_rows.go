package cli

import (
	"time"

	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/summary"
)

// itemRow is one item of a plain system in list output.
type itemRow struct {
	Kind        string     `json:"kind"`
	Name        string     `json:"name"`
	Scope       string     `json:"scope"`
	Site        string     `json:"site"`
	Environment string     `json:"environment"`
	State       string     `json:"state"` // well, warning, critical, busy, off, unknown
	Says        string     `json:"says"`
	More        []string   `json:"more"`
	Read        *time.Time `json:"read"` // null if never read
	sign        summary.Sign
	target      string // its name on the command line
}

func itemRows(list []screen.Item) (out []itemRow) {
	for _, t := range list {
		r := itemRow{Kind: t.Target.Kind, Name: t.Target.Name, Scope: t.Target.Scope, Site: t.Target.Site, Environment: t.Target.Environment,
			State: t.Sign.String(), Says: t.Says, More: t.More, sign: t.Sign, target: t.Target.String()}
		if !t.Entry.At.IsZero() {
			r.Read = &t.Entry.At
		}
		out = append(out, r)
	}
	return out
}

func (w *Output) itemColumns(name string) []Column[itemRow] {
	theme, now := kit.NewTheme(true, w.flags.Ascii), time.Now()
	styles := map[summary.Sign]kit.Style{summary.Good: GoodStyle, summary.Warn: WarnStyle, summary.Bad: BadStyle, summary.Unknown: WarnStyle, summary.Off: DimStyle}
	return []Column[itemRow]{
		{Title: name, Cell: TextCell(func(r itemRow) string { return r.target })},
		{Title: "SITE", Drop: 1, Cell: TextCell(func(r itemRow) string { return r.Site })},
		{Title: "STATE", Cell: func(r itemRow) Cell {
			glyph, _ := r.sign.Look(theme)
			return Cell{glyph + " " + r.State, styles[r.sign]}
		}},
		{Title: "DETAIL", Flex: true, Wrap: true, Cell: TextCell(func(r itemRow) string { return r.Says })},
		{Title: "READ", Right: true, Cell: func(r itemRow) Cell {
			if r.Read == nil {
				return Cell{"never", DimStyle}
			}
			return Cell{screen.Since(*r.Read, now), DimStyle}
		}},
	}
}
