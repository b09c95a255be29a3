// Package headroom keeps the garbage collector from running again and again while the program starts.
//
// The collector runs whenever the heap has doubled, and most of the start passes before main could
// change that. So this package makes the heap look large, with memory that is never touched. It must
// import nothing: that is what makes Go initialise it before the costly packages.
package headroom

//lint:ignore U1000 only its size matters
var reserved = make([]byte, 16<<20)

// Release returns the collector to its usual pace, from its next run.
func Release() { reserved = nil }
