package results

import (
	"encoding/xml"
	"fmt"
	"strings"
)

// JUnit returns reports as JUnit XML, one suite for each name. JUnit cannot represent a
// test that never ran or a truncated stream, so these become errors: CI must not be green
// when the report is red.
func JUnit(names []string, reports []*Report) []byte {
	out := []byte(xml.Header + "<testsuites>\n")
	for i, r := range reports {
		var cases []byte
		n := map[string]int{}
		add := func(x Test, element string) {
			n[element]++
			cases = fmt.Appendf(cases, `    <testcase name="%s" time="%.3f"`, escaped(x.ID), x.Seconds)
			if element == "" {
				cases = append(cases, "/>\n"...)
				return
			}
			message := strings.TrimSuffix(string(x.Status)+": "+x.Reason(), ": ")
			cases = fmt.Appendf(cases, "><%s message=\"%s\">%s</%[1]s></testcase>\n", element, escaped(message), escaped(x.Why))
		}
		for _, x := range r.Tests {
			add(x, junitElements[x.Status])
		}
		for _, p := range r.Problems {
			add(Test{ID: "the results are complete", Status: Failed, Why: p}, "error")
		}
		out = fmt.Appendf(out, "  <testsuite name=\"%s\" tests=\"%d\" failures=\"%d\" errors=\"%d\" skipped=\"%d\">\n%s  </testsuite>\n",
			escaped(names[i]), len(r.Tests)+len(r.Problems), n["failure"], n["error"], n["skipped"], cases)
	}
	return append(out, "</testsuites>\n"...)
}

var junitElements = map[Status]string{Failed: "failure", Unexpected: "failure", NotRun: "error", Lost: "error", Skipped: "skipped"}

func escaped(text string) string {
	var b strings.Builder
	_ = xml.EscapeText(&b, []byte(text)) // a Builder never fails
	return b.String()
}
