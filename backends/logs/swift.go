package logs

import (
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
)

// transactionID matches tx424f74b54a1948c09f3c9-006b41246f, whose second part is the request's start.
var transactionID = lazyregexp.New(`^tx[0-9a-f]{21}-([0-9a-f]{10})`)

// TransactionRange returns when the lines of a Swift request were written, if a text is its ID.
func TransactionRange(text string) (since, until time.Time, isID bool) {
	const before, after = 10 * time.Minute, 2 * time.Hour // for a proxy's wrong clock, and for a long upload

	id := transactionID.FindStringSubmatch(text)
	if id == nil {
		return since, until, false
	}
	unix, _ := strconv.ParseInt(id[1], 16, 64)
	start := time.Unix(unix, 0)
	return start.Add(-before), start.Add(after), true
}

var (
	// proxyLine has the method, path, status and seconds of a client's request, which has no source:
	//
	//	10.0.0.9 10.0.0.9 08/Jan/2027/18/01/40 PUT /v1/AUTH_shop/live/s4 HTTP/1.0 201 - curl - 3000 - - tx42…6f - 20.7178 - - …
	proxyLine = lazyregexp.New(` \d\d/\w{3}/\d{4}/\d\d/\d\d/\d\d (\S+) (\S+) HTTP/\S+ (\d{3})(?: \S+){6} tx\S+ \S+ ([\d.]+) - `)

	// storageLine has the disk, the path below its partition, and the status:
	//
	//	10.0.0.6 - - [08/Jan/2027:17:35:55 +0000] "GET /d2/9/AUTH_shop/big/slo" 200 543 "GET http://…" "tx07…7b" "proxy-server 61" …
	storageLine = lazyregexp.New(`\] "[A-Z]+ /([^/ ]+)/\d+(/[^"]*)" (\d{3}) .*"proxy-server \d+"`)
)

// DescribeTransaction says what the client of a Swift request got, and from which disks. It returns nil for any other search.
func DescribeTransaction(a Answer) (sentences []string) {
	if !transactionID.MatchString(a.Query.Text) || len(a.Lines) == 0 {
		return nil
	}

	path := ""
	for _, l := range a.Lines {
		if m := proxyLine.FindStringSubmatch(l.Text); m != nil && !l.IsContext {
			path, _, _ = strings.Cut(unquote(m[2]), "?")
			path = unquote(path)
			seconds, _ := strconv.ParseFloat(m[4], 64)
			sentences = append(sentences, fmt.Sprintf("The client got %s for %s %s after %.2f s, from %s.", m[3], m[1], redact.Log(sanitize.Line(path)), seconds, placeOf(l)))
		}
	}
	if sentences == nil {
		sentences = []string{"What the client got is unknown: no proxy's access line was found."}
	}
	if disks := listDisks(a.Lines, path); disks != nil {
		sentences = append(sentences, "Disks: "+strings.Join(disks, ", ")+".")
	}
	return sentences
}

// listDisks returns those that were asked for a path, with their statuses. Without any, it takes those of all paths.
func listDisks(lines []Line, path string) []string {
	var own, all []string
	for _, l := range lines {
		m := storageLine.FindStringSubmatch(l.Text)
		if m == nil || l.IsContext {
			continue
		}
		disk := fmt.Sprintf("%s/%s %s", placeOf(l), m[1], m[3])
		all = append(all, disk)
		if strings.HasSuffix(path, unquote(m[2])) {
			own = append(own, disk)
		}
	}
	if own == nil {
		own = all
	}
	slices.Sort(own)
	return slices.Compact(own)
}

func placeOf(l Line) string {
	if l.Log.Kind == KindContainer {
		return l.Log.Name
	}
	return l.Log.Of.Name
}

func unquote(text string) string {
	if plain, err := url.PathUnescape(text); err == nil {
		return plain
	}
	return text
}
