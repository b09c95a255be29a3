package dynamic

import (
	"encoding/base64"
	"encoding/json"
	"strings"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/fleet"
)

// record is what Ringside has written to a file. It is a comment in that file, so that both change at once.
// It is encoded, so that a search and replace in the file cannot make an edit look like Ringside's work.
type record struct {
	// Of the site's file.
	Middlewares []string `json:"middlewares,omitempty"`

	// Of the file of further routers.
	Settings   fleet.Routing     `json:"settings,omitzero"`    // those of the last deploy
	Configured []string          `json:"configured,omitempty"` // the routes that those settings know
	Site       Object            `json:"site,omitempty"`       // the site's router, as last seen
	Routes     []route           `json:"routes,omitempty"`
	Wrote      map[string]Object `json:"wrote,omitempty"`      // by section and name
	Kept       map[string]Object `json:"kept,omitempty"`       // the edits of removed entries, in case they come back
	Overridden []string          `json:"overridden,omitempty"` // the IDs of conflicts that the setting wins
}

// route has a router, or has had one.
type route struct {
	fleet.FurtherRoute
	Router  string `json:"router"`
	Retired bool   `json:"retired,omitempty"`

	// Listed has its own middlewares as of the last deploy that knew it. A rollback may need them later.
	Listed *[]string `json:"listed,omitempty"`
}

const recordRemark = "# ringside: keep this line, which tells its own work from your edits: "

var recordLine = lazyregexp.New(`(?m)^` + recordRemark + `(\S*)\r?\n?`)

// readRecord returns a zero record for a file that has none. All its contents then count as edits.
func readRecord(text string) (r record) {
	m := recordLine.FindStringSubmatch(text)
	if m == nil {
		return r
	}
	raw, err := base64.StdEncoding.DecodeString(m[1])
	if err != nil || json.Unmarshal(raw, &r) != nil {
		return record{}
	}
	return r
}

func withRecord(text string, r record) string {
	encoded := encode(r, "")
	if encoded == encode(readRecord(text), "") {
		return text
	}

	text = recordLine.ReplaceAllString(text, "")
	if encoded == "{}" {
		return text
	}
	return strings.TrimSuffix(text, "\n") + "\n" + recordRemark + base64.StdEncoding.EncodeToString([]byte(encoded)) + "\n"
}
