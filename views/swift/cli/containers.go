package cli

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"ringside/actions/planning/livestate"
	"ringside/backends/base/human"
	"ringside/backends/swift"
	"ringside/views/cli"
	view "ringside/views/swift"
)

// swiftContainerRow is one Swift container in the configured account.
type swiftContainerRow struct {
	Cluster string `json:"cluster"`
	Name    string `json:"container"`
	Objects int64  `json:"objects"`
	Bytes   int64  `json:"bytes"`

	// A quota is null if there is none, or if it was not read.
	QuotaRead           bool   `json:"quota_read"`
	QuotaBytes          *int64 `json:"quota_bytes"`
	QuotaObjects        *int64 `json:"quota_objects"`
	AccountQuotaBytes   *int64 `json:"account_quota_bytes"`
	AccountQuotaObjects *int64 `json:"account_quota_objects"`
}

// mostContainers is the maximum number of containers in one API response.
const mostContainers = 10_000

func swiftContainers(a *cli.App) *cobra.Command {
	c := &cobra.Command{Use: "containers CLUSTER", Short: "List the account's containers with object counts, sizes and quotas",
		Long: `List the containers in the account configured in the cluster's "auth" setting, in
Swift's order. The numbers come from Swift and can lag behind writes. Quotas take a
request for each container; those not read within 10 s appear as "?".`,
		Args: cobra.ExactArgs(1), ValidArgsFunction: a.Completion(completeClusters)}
	after := c.Flags().String("after", "", "only names after `NAME`")
	limit := c.Flags().Int("limit", mostContainers, fmt.Sprintf("list at most `N` containers (limit %d)", mostContainers))
	c.RunE = a.Handle(func(ctx context.Context, args []string) error {
		if *limit < 1 || *limit > mostContainers {
			return cli.Usagef("--limit %d: must be between 1 and %d", *limit, mostContainers)
		}
		picked, err := pickClusters(a, args[0])
		if err != nil {
			return err
		}
		ctx, cancel := a.Flags.WithReadLimit(ctx, livestate.SweepLimit)
		defer cancel()
		list, err := picked[0].Containers(ctx, *after, *limit)
		if err != nil {
			return cli.Exitf(cli.ExitFailed, "%w", err)
		}

		rows := readContainerRows(ctx, a, picked[0], list)
		if len(rows) == *limit {
			a.Complain("there may be more; continue with --after %s", rows[len(rows)-1].Name)
		}
		return cli.Emit(a.Output, rows, []cli.Column[swiftContainerRow]{
			{Title: "CONTAINER", Cell: cli.TextCell(func(r swiftContainerRow) string { return r.Name })},
			counted("OBJECTS", func(r swiftContainerRow) int { return int(r.Objects) }, nil),
			{Title: "SIZE", Right: true, Cell: cli.TextCell(func(r swiftContainerRow) string { return human.Size(r.Bytes) })},
			{Title: "QUOTA", Cell: cli.TextCell(swiftContainerRow.describeQuota)},
		})
	})
	return c
}

// readContainerRows adds the quotas to a list of containers, and reports that of the account.
func readContainerRows(ctx context.Context, a *cli.App, c *swift.Cluster, list []swift.ContainerTotals) []swiftContainerRow {
	account, err := c.Ping(ctx)
	if err != nil {
		a.Complain("the account's quota is unknown: %v", err)
		account = &swift.API{}
	}
	if quotas := view.DescribeAccountQuotas(account); quotas != "" {
		a.Complain("quota of %s: %s", account.Account, quotas)
	}

	rows := make([]swiftContainerRow, len(list))
	unread, isLimited := 0, false
	for i, quota := range c.ReadQuotas(ctx, list) {
		rows[i] = swiftContainerRow{
			Cluster:             c.Spec().Name,
			Name:                list[i].Name,
			Objects:             list[i].Objects,
			Bytes:               list[i].Bytes,
			AccountQuotaBytes:   account.Quota.Bytes,
			AccountQuotaObjects: account.Quota.Objects,
		}
		if quota == nil {
			unread++
			continue
		}

		rows[i].QuotaRead = true
		rows[i].QuotaBytes = quota.Bytes
		rows[i].QuotaObjects = quota.Objects
		isLimited = isLimited || quota.IsSet()
	}

	if unread > 0 {
		a.Complain("the quota of %s was not read; list fewer with --limit and --after", human.Count(unread, "container"))
	}
	if isLimited && view.LacksMiddleware(account, "container_quotas") {
		a.Complain("the containers' quotas are not enforced: the proxy does not list container_quotas")
	}
	return rows
}

func (r swiftContainerRow) describeQuota() string {
	if !r.QuotaRead {
		return "?"
	}
	quota := swift.Quota{Bytes: r.QuotaBytes, Objects: r.QuotaObjects}
	return cmp.Or(view.DescribeQuota(quota, swift.Totals{Objects: r.Objects, Bytes: r.Bytes}), "none")
}
