package kit

import (
	"slices"
	"testing"
)

func TestCutTextsStayApart(t *testing.T) {
	for _, names := range [][]string{
		{"storefront-mail-worker-1", "storefront-billing-worker-1", "storefront-db-1"},
		{"production-eu-1-storefront-worker", "production-eu-2-storefront-worker", "production-us-1-storefront-worker"},
		{"注文サービス-東京-ワーカー番号", "注文サービス-東北-ワーカー番号"},
		{"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"},
	} {
		for width := 12; width < 36; width++ {
			for _, cut := range []func(string, int, string) string{Cut, Middle} {
				got := CutApart(names, width, "…", cut)
				distinct := slices.Compact(slices.Sorted(slices.Values(got)))
				if len(distinct) != len(names) || slices.ContainsFunc(got, func(name string) bool { return Width(name) > width }) {
					t.Errorf("got %q, want different names of at most %d columns", got, width)
				}
			}
		}
	}
}
