package registries

import (
	"ringside/views/kit"
	"ringside/views/screen/lists"
	"ringside/views/screen/summary"
)

type page = lists.Page

func newPage(t *kit.Theme, w int) *page { return &page{Theme: t, Width: w, Names: 12} }

// Short names for the signs, which are used throughout this package.
type sign = summary.Sign

const (
	good   = summary.Good
	warn   = summary.Warn
	bad    = summary.Bad
	busy   = summary.Busy
	off    = summary.Off
	unsure = summary.Unknown
)
