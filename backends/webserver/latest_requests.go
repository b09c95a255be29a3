package webserver

import (
	"context"
	"fmt"
	"strings"
)

// LatestRequests counts up to 60 of the last minute in each log. Its keys are short checksums of
// pages, so that hosts can be compared while their paths stay with them.
type LatestRequests map[int]PageRequests

// PageRequests counts the requests for one page.
type PageRequests struct{ Total, Failed int }

// FailBeside reports whether a third of the requests fail, among those for pages that work on a peer.
// Any other page may fail everywhere, as when a crawler has found a bug.
func (r LatestRequests) FailBeside(peer LatestRequests) bool {
	var total, failed int
	for page, there := range peer {
		if worksThere := there.Total >= 2 && 15*there.Failed <= there.Total; worksThere {
			total += r[page].Total
			failed += r[page].Failed
		}
	}
	return total >= fewest && 3*failed >= total
}

// ReadLatestRequests must follow a request to the sites. It leaves out the logs that it cannot read.
func ReadLatestRequests(ctx context.Context, h Shell, files []string) LatestRequests {
	var args []string
	for _, file := range files {
		args = append(args, file, "latest", "0", "0", "0")
	}
	out, _ := runScript(ctx, h, "web-logs", countRequests, args...)

	all := LatestRequests{}
	for word := range strings.FieldsSeq(out) {
		var page, total, failed int
		if _, err := fmt.Sscanf(word, "%d:%d:%d", &page, &total, &failed); err == nil {
			all[page] = PageRequests{all[page].Total + total, all[page].Failed + failed}
		}
	}
	return all
}
