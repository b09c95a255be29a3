package command

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// jobs are the headings of --help, the everyday ones first.
var jobs = []struct{ title, commands string }{
	{"Every day:", "status deploy rollback containers hosts runs"},
	{"Get started:", "demo init check"},
	{"Be on call:", "open ack hold history handover do"},
	{"Release:", "services swap retire diff build endpoints"},
	{"Look after Docker:", "projects images volumes engines registry sync trace sandbox"},
	{"Look after machines and storage:", "power units apply changes install test plugins instances cost swift"},
}

// groupByJob leaves the other commands under cobra's last heading.
func groupByJob(root *cobra.Command) {
	for _, job := range jobs {
		root.AddGroup(&cobra.Group{ID: job.title, Title: job.title})
	}
	for _, c := range root.Commands() {
		c.GroupID = ""
		for _, job := range jobs {
			if slices.Contains(strings.Fields(job.commands), c.Name()) {
				c.GroupID = job.title
			}
		}
	}
}
