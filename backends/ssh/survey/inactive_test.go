package survey

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/backends/fleet"
)

// showUnit returns what systemctl shows. "@ActiveEnter=5" is a timestamp in seconds, and a property's first value counts.
func showUnit(properties string) string {
	var lines []string
	for property := range strings.FieldsSeq(properties) {
		if stamp, isTime := strings.CutPrefix(property, "@"); isTime {
			property = strings.Replace(stamp, "=", "TimestampMonotonic=", 1) + "000000"
		}
		lines = append(lines, property)
	}
	return strings.Join(lines, "\n")
}

func TestStoppedOrDied(t *testing.T) {
	const usual = " Id=app.service ActiveState=inactive UnitFileState=enabled WantedBy=multi-user.target @InactiveExit=5 @ActiveEnter=5 @ActiveExit=900 @ExecMainExit=901"
	const neverRan = " @InactiveExit=0 @ActiveEnter=0 @ActiveExit=0 @ExecMainExit=0"
	for _, c := range []struct{ name, properties, want string }{
		{"stopped", "", "line"},
		{"ended by itself", "@ExecMainExit=900", "warning"},
		{"ended after a minute", "@ActiveExit=65 @ExecMainExit=65", "line"},
		{"an init script, stopped", "UnitFileState=generated RemainAfterExit=yes @ExecMainExit=6", "line"},
		{"a stopped timer", "Id=backup.timer @ExecMainExit=0", "line"},
		{"a failed socket", "Id=agent.socket ActiveState=failed", "warning"},
		{"its dependency failed at boot", neverRan, "line"},
		{"a task of the boot", "@ActiveExit=6 @ExecMainExit=6", ""},
		{"for the shutdown", "WantedBy=shutdown.target" + neverRan, ""},
		{"disabled", "UnitFileState=disabled", ""},
		{"oneshot", "Type=oneshot", ""},
		{"idle behind its socket", "TriggeredBy=app.socket @ExecMainExit=900", ""},
		{"idle on the bus", "BusName=org.example @ExecMainExit=900", ""},
		{"about to start", "Job=71", ""},
		{"its condition failed", "ConditionResult=no @Condition=4" + neverRan, ""},
	} {
		got := ""
		for _, u := range parseInactive(showUnit(c.properties+usual), bootClock{now: time.Hour, booted: 20 * time.Second}) {
			got = "line"
			for _, f := range u.findings(fleet.Host{}) {
				got = f.Level.String()
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAFirstReadingKnowsWhatBrokeAfterTheBoot(t *testing.T) {
	for properties, want := range map[string]string{
		"ActiveState=failed @InactiveExit=5 @StateChange=5":                  "[note app/failed-before]",
		"ActiveState=failed @InactiveExit=900 @StateChange=900":              "[critical app/failed]",
		"ActiveState=failed @InactiveExit=900 @StateChange=900 Type=oneshot": "[warning app/job-failed]",
		"ActiveState=active UnitFileState=enabled MainPID=77":                "[warning app/frozen]",
		"ActiveState=active UnitFileState=enabled MainPID=7":                 "[]",
	} {
		out := "services\n" + showUnit("Id=multi-user.target @ActiveEnter=20") + "\n\n" + showUnit("Id=app.service "+properties) + "\ncarries:frozen\nproc/77/status"
		c, h := parseCarried(out, values{"proc/uptime": {"1000"}}), fleet.Host{SSH: &fleet.SSH{}}
		new(memory).learn(h, "", &c)

		var got []string
		for _, f := range c.Services.Items[0].findings(h) {
			got = append(got, f.Level.String(), f.Key)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("%s: got %v, want %s", properties, got, want)
		}
	}
}
