package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"ringside/actions/containers/updates"
	"ringside/backends/base/human"
	"ringside/backends/docker"
	"ringside/views/cli"
)

// outdatedRow is one container in the output of `containers outdated`.
type outdatedRow struct {
	Engine    string         `json:"engine"`
	Project   string         `json:"project"`
	Name      string         `json:"name"`
	Image     string         `json:"image"`
	Tag       string         `json:"tag"`
	Status    updates.Status `json:"status"`
	Built     *time.Time     `json:"built"`
	Available *time.Time     `json:"available_built"`
	Digest    string         `json:"available_digest"`
	Error     string         `json:"error"`

	NewerTag    string `json:"newer_tag"`
	NewMajorTag string `json:"new_major_tag"`
	TagsError   string `json:"tags_error"`

	TagNotCompared bool `json:"tag_not_compared"`
}

func outdatedCommand(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "outdated [CONTAINER...]", Short: "Check which containers have a newer image", ValidArgsFunction: a.Complete.Containers(true)}
	p := &Picking{}
	p.flags(a, c, true)

	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if err := p.check(args, false); err != nil {
			return err
		}
		w, picked, err := lookAndPick(ctx, a, p, args)
		if err != nil {
			return err
		}

		checker := updates.NewChecker(a, w.Fleet)
		defer checker.Close()
		results := checker.Check(ctx, slices.DeleteFunc(picked, func(c *docker.Container) bool { return !updates.Concerns(c) }))
		versions := checker.CheckVersions(ctx, results)

		listsCurrent := p.all || len(args) > 0 || a.Flags.Output != "table"
		var rows []outdatedRow
		for i, r := range results {
			mayHaveNewerTag := versions[i].Newer != "" || versions[i].NewMajor != "" || versions[i].NotCompared
			if listsCurrent || mayHaveNewerTag || r.Status != updates.Current {
				rows = append(rows, outdatedRowOf(r, versions[i]))
			}
		}
		if rows != nil || listsCurrent {
			if err := cli.Emit(a.Output, rows, outdatedColumns); err != nil {
				return err
			}
		}
		return cmp.Or(summarizeOutdated(a, results, versions), w.Partial())
	})
	return c
}

// summarizeOutdated prints the counts, and each error once. It fails if a status is unknown.
func summarizeOutdated(a *cli.App, results []updates.Result, versions []updates.Versions) (failed error) {
	counts, told := map[updates.Status]int{}, map[string]bool{}
	for _, r := range results {
		counts[r.Status]++
		if r.Err != nil && !told[r.Err.Error()] {
			told[r.Err.Error()] = true
			a.Complain("%v", r.Err)
			failed = cli.ExitQuietly(cli.ExitFailed)
		}
	}

	if a.Flags.Output == "table" {
		parts := []string{human.Count(len(results), "container")}
		for _, status := range slices.Sorted(maps.Keys(counts)) {
			parts = append(parts, fmt.Sprint(counts[status], " ", status))
		}
		a.Printf("%s\n", strings.Join(append(parts, countVersions(versions)...), ", "))
	}
	return failed
}

func countVersions(versions []updates.Versions) (parts []string) {
	var newer, unknown, notCompared int
	for _, v := range versions {
		switch {
		case v.Err != nil:
			unknown++
		case v.NotCompared:
			notCompared++
		case v.Newer != "" || v.NewMajor != "":
			newer++
		}
	}

	if newer > 0 {
		parts = append(parts, fmt.Sprint(newer, " with a newer tag"))
	}
	if unknown > 0 {
		parts = append(parts, fmt.Sprint(unknown, " with unknown tags"))
	}
	if notCompared > 0 {
		parts = append(parts, human.Count(notCompared, "tag")+" not compared")
	}
	return parts
}

func (r outdatedRow) describeNewerTags() string {
	switch {
	case r.TagsError != "":
		return "?"
	case r.TagNotCompared:
		return "not compared"
	case r.NewMajorTag != "":
		return strings.TrimPrefix(r.NewerTag+", major "+r.NewMajorTag, ", ")
	}
	return r.NewerTag
}

func outdatedRowOf(r updates.Result, v updates.Versions) outdatedRow {
	c := r.Container
	row := outdatedRow{Engine: c.Engine, Project: c.Project, Name: c.Name, Image: c.Image, Tag: c.Tag, Status: r.Status, Digest: r.Digest}
	if !r.Built.IsZero() {
		row.Built = &r.Built
	}
	if !r.Available.IsZero() {
		row.Available = &r.Available
	}
	if r.Err != nil {
		row.Error = r.Err.Error()
	}

	row.NewerTag = v.Newer
	row.NewMajorTag = v.NewMajor
	row.TagNotCompared = v.NotCompared
	if v.Err != nil {
		row.TagsError = v.Err.Error()
	}
	return row
}

var outdatedColumns = []cli.Column[outdatedRow]{
	{Title: "ENGINE", Cell: cli.TextCell(func(r outdatedRow) string { return r.Engine })},
	{Title: "NAME", Cell: cli.TextCell(func(r outdatedRow) string { return r.Name })},
	{Title: "IMAGE", Flex: true, Cell: cli.TextCell(func(r outdatedRow) string { return docker.ShortImage(strings.TrimSuffix(r.Image+":"+r.Tag, ":")) })},
	{Title: "STATUS", Cell: cli.TextCell(func(r outdatedRow) string { return string(r.Status) })},
	{Title: "BUILT", Cell: cli.TextCell(func(r outdatedRow) string { return formatDate(r.Built) })},
	{Title: "AVAILABLE", Cell: cli.TextCell(func(r outdatedRow) string { return formatDate(r.Available) })},
	{Title: "NEWER TAGS", Cell: cli.TextCell(outdatedRow.describeNewerTags)},
}

func formatDate(t *time.Time) string {
	if t == nil {
		return ""
	}
	return updates.Date(*t)
}
