package command

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// singleFlags take one text, so the last one wins. An entry is a name, or COMMAND/NAME.
var singleFlags = strings.Fields(`after around as by ca canary cluster conf config cpus daemons device devices disable-path
	disable-wait dump-time environment error-suppression every for format from health-path hours image junit keep
	keep-images kernel level listen log max-failures memory month name nameserver older-than output override parallel pause per-rack
	policy profile proxy purpose reason rings rule signal since ssh-config storage-policy timeout to until used verify wait wave web
	services.exec/engine services.exec/part sandbox.up/engine sandbox.up/job sandbox.up/owner instances.assign/owner
	overload stall step weight
	init/existing init/own-proxy init/strategy services.replace/part services.restore/backup services.restore/moved-from endpoints.check/expect-text
	build/image-tag build.run/image-tag build.rebuild/image-tag`)

// Promise (data): A repeated flag that selects or lists adds up, or is refused. It never replaces the first.
func TestRepeatedFlagsAddUp(t *testing.T) {
	for _, c := range append(listed(), newRoot()) {
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden || !strings.HasPrefix(f.Value.Type(), "string") {
				return
			}

			if err := c.Flags().Set(f.Name, "first=1"); err != nil {
				t.Fatal(err)
			}
			refused := c.Flags().Set(f.Name, "second=2") != nil
			got := f.Value.String()
			addsUp := strings.Contains(got, "first") && strings.Contains(got, "second")

			entry := strings.ReplaceAll(pathOf(c), " ", ".") + "/" + f.Name
			isSingle := slices.Contains(singleFlags, f.Name) || slices.Contains(singleFlags, entry)
			if isSingle && got != "second=2" {
				t.Errorf("%s is %q, want the last value", entry, got)
			} else if !isSingle && !addsUp && !refused {
				t.Errorf("%s forgets its first value; make it add up, or list it in singleFlags", entry)
			}
		})
	}
}
