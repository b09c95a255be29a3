package whyview

import (
	"fmt"
	"strings"
)

// Markdown returns the sheet as the start of an incident report.
func (s Sheet) Markdown() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# %s, %s\n\n", quote(s.tell(s.Title())), s.Report.Start.Local().Format("2006-01-02 15:04 MST"))
	if !s.hasOwnTrouble() {
		fmt.Fprintf(&b, "- %s\n", quote(s.describeCalm()))
	}
	for _, t := range s.Report.Troubles {
		fmt.Fprintf(&b, "- %s\n", quote(s.describeTrouble(t)))
		if t.Detail != "" {
			fmt.Fprintf(&b, "  - %s\n", quote(s.tell(t.Detail)))
		}
	}
	if traffic := s.describeTraffic(); traffic != "" {
		fmt.Fprintf(&b, "- %s\n", quote(traffic))
	}
	fmt.Fprintf(&b, "\nThis %s. It shows what differs, which need not be the cause. %s\n", s.describePeriod(), s.describeRest())

	for _, x := range s.listSections() {
		fmt.Fprintf(&b, "\n## %s\n\n", x.title)
		for _, e := range x.entries {
			fmt.Fprintf(&b, "- %s\n", quote(strings.Join(strings.Fields(e.label+" "+e.text+" "+e.aside), " ")))
		}
	}
	if gaps := s.listAllGaps(); gaps != nil {
		b.WriteString("\n## Missing\n\n")
		for _, text := range gaps {
			fmt.Fprintf(&b, "- %s\n", quote(text))
		}
	}
	return b.String()
}

// quote returns a code span, in which outside text can be no link, image or HTML.
func quote(text string) string {
	fence := "`"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	if fence != "`" {
		text = " " + text + " "
	}
	return fence + text + fence
}
