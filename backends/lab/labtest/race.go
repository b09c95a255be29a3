//go:build race

package labtest

const detectsRaces = true
