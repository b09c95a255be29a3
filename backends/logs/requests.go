package logs

import (
	"slices"
	"strconv"
	"strings"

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

// describeRequest shortens the line of an access log to "504 POST /orders". It leaves other lines as they are.
func describeRequest(text, status string) string {
	method := findMethod(text)
	_, rest, _ := strings.Cut(text, method+" ")
	path, _, isAccessLog := strings.Cut(rest, " HTTP/")
	if !isAccessLog {
		return text
	}
	path, _, _ = strings.Cut(path, "?")
	return status + " " + method + " " + path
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
