package swift

import (
	"ringside/views/kit"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

// page is a page of facts. Its methods add the sections about clusters and nodes.
type page struct {
	lists.Page
	checks []check // the facts that it has
}

type check struct {
	look       sign
	name, text string
}

// Fact also keeps what it adds.
func (p *page) Fact(look sign, name, text string) {
	p.checks = append(p.checks, check{look, name, text})
	p.Page.Fact(look, name, text)
}

func newPage(t *kit.Theme, w int) *page {
	return &page{Page: lists.Page{Theme: t, Width: w, Names: 14}}
}

// Short names for the signs, which are used throughout this package.
type sign = summary.Sign

const (
	good   = summary.Good
	warn   = summary.Warn
	bad    = summary.Bad
	busy   = summary.Busy
	unsure = summary.Unknown
)
