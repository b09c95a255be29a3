//go:build linux

package stored

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"time"
)

// seeAbsence lets the release see all nodes replicate, and then miss sw002.
func seeAbsence(w *world) {
	w.succeed(*binary, "swift status")
	w.lab.Swift().Stop("sw002")
	w.run(*binary, "swift status")
}

// remembersAbsence checks that sw002, which is still away after more than reclaim_age, is a problem at
// once. Only the release's dates tell for how long it has been away.
func remembersAbsence(w *world) {
	const away = 8 * 24 * time.Hour

	file := "state/ringside/" + w.names["cluster's file"] + "-placement.json"
	text, err := os.ReadFile(w.path(file))
	w.must(err)
	w.write(file, moveText(string(text), nil, -away))
	w.lab.Swift().Stop("sw002")

	var lapsed []string
	for _, row := range w.rows("", "status") {
		if strings.HasPrefix(fmt.Sprint(row["id"]), "swift/objects/lapsed/") {
			lapsed = append(lapsed, fmt.Sprint(row["id"]))
		}
	}
	if want := []string{"swift/objects/lapsed/" + w.names["nodes"] + "2"}; !slices.Equal(lapsed, want) {
		w.t.Errorf("got the problems %q, want %q", lapsed, want)
	}
}
