package swift

import (
	"ringside/views/kit"
	"ringside/views/screen/glance"
	"ringside/views/screen/lists"
)

// page is a page of facts. Its methods add the sections about clusters and nodes.
type page struct{ lists.Page }

func newPage(t *kit.Theme, w int) *page { return &page{lists.Page{Theme: t, Width: w, Names: 14}} }

// Short names for the signs, which are used throughout this package.
type sign = glance.Sign

const (
	good   = glance.Good
	warn   = glance.Warn
	bad    = glance.Bad
	busy   = glance.Busy
	unsure = glance.Unknown
)
