// Package sorts sorts slices of structs with one shared implementation.
//
// The sort functions in package slices are instantiated for each struct type, at about 15
// kB each. They are faster, so use them for pointers, strings and numbers, and for long
// lists.
package sorts

import "sort"

// Func is like slices.SortFunc.
func Func[E any](s []E, cmp func(a, b E) int) {
	sort.Slice(s, func(i, j int) bool { return cmp(s[i], s[j]) < 0 })
}

// Stable is like slices.SortStableFunc.
func Stable[E any](s []E, cmp func(a, b E) int) {
	sort.SliceStable(s, func(i, j int) bool { return cmp(s[i], s[j]) < 0 })
}
