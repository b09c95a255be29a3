package logs

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/backends/base/lazyregexp"
)

// findStatus returns that of a request's pattern, which has no other digits, or "".
func findStatus(pattern string) string {
	if at := strings.IndexAny(pattern, "12345"); at >= 0 && at+3 <= len(pattern) {
		return pattern[at : at+3]
	}
	return ""
}

var methods = []string{"GET", "POST", "PUT", "HEAD", "DELETE", "PATCH", "OPTIONS", "REPLICATE", "SSYNC", "COPY"}

func findMethod(text string) string {
	if i := slices.IndexFunc(methods, func(method string) bool { return strings.Contains(text, method) }); i >= 0 {
		return methods[i]
	}
	return ""
}

func isOwnRequest(text string) bool {
	return containsAny(text, `"ringside`, " ringside", "=ringside", "/recon/") // its User-Agent
}

// findPath returns "GET /orders/7" for the line of an access log, or "".
func findPath(text string) string {
	method := findMethod(text)
	_, rest, _ := strings.Cut(text, method+" ")
	path, _, isAccessLog := strings.Cut(rest, " HTTP/")
	if !isAccessLog {
		return ""
	}

	path, _, _ = strings.Cut(path, "?")
	return method + " " + path
}

func withoutNumbers(path string) string {
	parts := strings.Split(path, "/")
	for i, part := range parts {
		if part != "" && strings.Trim(part, "0123456789") == "" {
			parts[i] = "*"
		}
	}
	return strings.Join(parts, "/")
}

const maxPaths = 50

// pathCount is the requests whose paths differ only in numbers.
type pathCount struct {
	sample   string // with its numbers, without which a token in it would not be recognised
	requests int
}

func (k *kind) countPath(path string) {
	if k.paths == nil {
		k.paths = map[string]pathCount{}
	}
	key := withoutNumbers(path)
	if c := k.paths[key]; path != "" && (c.requests > 0 || len(k.paths) < maxPaths) {
		k.paths[key] = pathCount{path, c.requests + 1}
	}
}

// describeRequests returns "504 POST /orders/*, GET /", with the most frequent paths. It returns the sample if that
// is no line of an access log.
func (k *kind) describeRequests(sample string) string {
	const most = 3

	counts := slices.SortedFunc(maps.Values(k.paths), func(a, b pathCount) int { return cmp.Or(b.requests-a.requests, strings.Compare(a.sample, b.sample)) })
	if counts == nil {
		counts = []pathCount{{sample: findPath(sample)}}
	}
	if counts[0].sample == "" {
		return sample
	}

	var paths []string
	for _, c := range counts[:min(len(counts), most)] {
		paths = append(paths, withoutNumbers(mask(c.sample)))
	}
	text := k.pattern + " " + strings.Join(paths, ", ")
	if len(counts) > most {
		text += " and other paths"
	}
	return text
}

// Traffic is the requests that one log has for the last minute of a period, without Ringside's own.
type Traffic struct {
	Log              string
	Requests, Failed int // those with a status from 500 on have failed
}

func (s *logState) countRequest(key kindKey, beforeEnd time.Duration) {
	s.requests++
	if beforeEnd > time.Minute {
		return
	}
	s.lastMinute.Log = s.log.Name
	s.lastMinute.Requests++
	if key.severity == failedRequest {
		s.lastMinute.Failed++
	}
}

// CountTraffic takes the log with the most failures, or else with the most requests. A proxy and the program
// behind it log the same requests, so logs do not add up.
func (t *Tally) CountTraffic() (most Traffic) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, s := range t.logs {
		if x := s.lastMinute; cmp.Or(x.Failed-most.Failed, x.Requests-most.Requests, strings.Compare(x.Log, most.Log)) > 0 {
			most = x
		}
	}
	return most
}

// SwiftRequest returns the method and the seconds of a client's request, if a line of a Swift proxy is about one.
func SwiftRequest(text string) (method string, seconds float64, isRequest bool) {
	if !strings.Contains(text, " HTTP/") {
		return "", 0, false
	}
	m := proxyLine.FindStringSubmatch(text)
	if m == nil || !strings.HasPrefix(m[2], "/v1") {
		return "", 0, false
	}
	seconds, err := strconv.ParseFloat(m[4], 64)
	return m[1], seconds, err == nil && slices.Contains(methods, m[1])
}

// blamingLine has the address and the disk with which a proxy had trouble:
//
//	ERROR with Object server 127.0.2.5:6200/d1 re: Expect: 100-continue on /AUTH_shop/live/s4: ResponseTimeout (10.0s)
//	ERROR Insufficient Storage 127.0.2.5:6200/d1
var blamingLine = lazyregexp.New(`(?:ERROR with \w+ server|ERROR Insufficient Storage|Node (?:is |will be )?error limited(?: for [\d.]+ seconds)?:?) \[?([\w.:-]+?)\]?:\d+/([\w.-]+)`)

// BlamedSwiftDisk returns the one that an error of a Swift proxy names.
func BlamedSwiftDisk(text string) (address, disk string, isNamed bool) {
	if !containsAny(text, "ERROR ", "error limited") {
		return "", "", false
	}
	if m := blamingLine.FindStringSubmatch(text); m != nil {
		return m[1], m[2], true
	}
	return "", "", false
}
