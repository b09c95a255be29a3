// Package rules tests what holds for the whole program: its layers, bounds, words and promises,
// and that the built binary runs.
package rules

import "os"

// root leads from this folder to that of main.go.
const root = "../../"

var repository = os.DirFS(root)
