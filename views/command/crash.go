package command

import (
	"fmt"
	"path/filepath"
	"runtime"
	"time"

	"ringside/backends/base/records"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet/advice"
	"ringside/views/cli"
)

// crashed writes a crash report for a panic and returns the exit code. Runs in progress can
// be resumed, because the ledger records every step.
func crashed(a *cli.App, where string, value any, stack []byte) int {
	now := time.Now()
	text := fmt.Sprintf("ringside %s (%s %s/%s) crashed at %s in %s:\n%v\n\n%s",
		a.Release(), runtime.Version(), runtime.GOOS, runtime.GOARCH, now.Format(time.RFC3339), where, value, stack)
	note := ""
	if dir := a.StateDir(); dir != "" {
		file := filepath.Join(dir, "crash-"+now.Format("20060102-150405")+".txt")
		if records.Save(file, records.Text(secrets.Mask(text))) == nil {
			note = "\ncrash report: " + file
		}
	}
	a.Complain("crashed in %s: %v%s\nto list the runs you can resume: %s", where, value, note, advice.Command("runs list").WithFlag("unfinished"))
	return cli.ExitCrash
}
