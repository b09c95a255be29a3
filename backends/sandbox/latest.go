package sandbox

import "ringside/backends/watch"

// LatestUse returns what a provider's sandboxes last used, or nil, and how its reading went.
func LatestUse(s *watch.State, provider string) (map[string]Use, watch.Entry) {
	return watch.Get[map[string]Use](s, UseSource+provider)
}

// LatestBill returns this month's charges for deleted sandboxes, or nil, and how its reading went.
func LatestBill(s *watch.State) ([]Charge, watch.Entry) {
	return watch.Get[[]Charge](s, BillSource)
}
