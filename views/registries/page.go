package registries

import (
	"ringside/views/kit"
	"ringside/views/screen/glance"
	"ringside/views/screen/lists"
)

type page = lists.Page

func newPage(t *kit.Theme, w int) *page { return &page{Theme: t, Width: w, Names: 12} }

// Short names for the signs, which are used throughout this package.
type sign = glance.Sign

const (
	good   = glance.Good
	warn   = glance.Warn
	bad    = glance.Bad
	busy   = glance.Busy
	off    = glance.Off
	unsure = glance.Unknown
)
