package ledger

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"ringside/actions"
	"ringside/backends/fleet"
)

// Up to schema 7, steps were recorded by name alone. These are the names that those releases
// wrote, with the keys that the steps have now. The first match wins. Nothing here follows a
// rewording: the names are in ledgers that exist.
type releasedName struct {
	begins, key string
	contains    string // the name must also have this
}

var serviceNames = []releasedName{
	{begins: "copy ", key: "copy"},
	{begins: "get ", key: "pull"},
	{begins: "pull ", key: "pull"},
	{begins: "create ", key: "create"},
	{begins: "remove ", key: "remove"},
	{begins: "stop ", key: "stop"},
	{begins: "start ", key: "start"},
	{begins: "gate of ", key: "gate"},
	{begins: "switch ", contains: ", like the others", key: "follow"},
	{begins: "switch ", contains: ", if it is back by then", key: "switch-again"},
	{begins: "switch ", key: "switch"},
	{begins: "watch ", key: "watch"},
	{begins: "drain ", key: "drain"},
	{begins: "keep ", key: "keep"},
	{begins: "release ", key: "release"},
	{begins: "settle ", key: "settle"},
	{begins: "see that users have ", key: "still-live"},
	{begins: "check that users are on ", key: "still-live"},
	{begins: "check that no rollback came first", key: "claim"},
	{begins: "check that ", contains: " supports all the legs of ", key: "legs-before"},
	{begins: "check that ", contains: " is up", key: "up"},
	{begins: "check what users get on each leg", key: "legs-after"},
	{begins: "check the error rate of ", key: "verdict"},
	{begins: "build ", key: "build"},
	{begins: "push ", key: "push"},
	{contains: " is healthy", key: "healthy"},
}

// releasedNames has the kinds of run, or families of them, whose plans had steps of several
// kinds. The steps of all others have the run's kind as their key.
var releasedNames = map[string][]releasedName{
	"service": serviceNames,
	"build":   serviceNames,
	"container.recreate": {
		{begins: "pull ", key: "pull"},
		{begins: "create ", key: "create"},
		{begins: "stop ", key: "stop"},
		{begins: "turn off the restart policy ", key: "policy"},
		{begins: "rename the old ", key: "rename-old"},
		{begins: "rename the new ", key: "rename-new"},
		{begins: "start ", key: "start"},
	},
	"sync.run": {
		{begins: "create project ", key: "project"},
		{begins: "copy ", key: "copy"},
		{begins: "delete ", key: "delete"},
	},
	"tag.delete": {{key: "delete"}},
	"sandbox.up": {
		{begins: "reserve ", key: "reserve"},
		{begins: "create ", key: "create"},
		{begins: "start ", key: "start"},
		{begins: "wait until ", key: "healthy"},
	},
	"swift.probe": {
		{begins: "write ", key: "write"},
		{begins: "read it back ", key: "read"},
		{begins: "delete it", key: "delete"},
		{begins: "check the auditors ", key: "auditors"},
		{begins: "wait for the expirer ", key: "expirer"},
	},
	"swift.replace": {
		{begins: "hold ", key: "hold"},
		{begins: "light ", key: "light"},
		{begins: "wait for a new disk ", key: "await-disk"},
		{begins: "turn the light off", key: "light-off"},
		{begins: "wait until it has filled", key: "await-fill"},
		{begins: "release ", key: "release"},
	},
}

// releasedPart is the end of a step's name in a run that deploys several services.
var releasedPart = regexp.MustCompile(` \(([^ ()]+)\)$`)

// releasedKey returns the key and part of a step that was recorded without them.
func releasedKey(run *actions.RunRecord, s actions.StepRecord) (key, part string) {
	family, _, _ := strings.Cut(run.Kind, ".")
	names, ok := releasedNames[run.Kind]
	if !ok {
		names = releasedNames[family]
	}
	if family == "build" && s.Target.Kind != fleet.KindBuild {
		if m := releasedPart.FindStringSubmatch(s.Name); m != nil {
			part = m[1]
		}
	}
	for _, n := range names {
		if strings.HasPrefix(s.Name, n.begins) && strings.Contains(s.Name, n.contains) {
			return n.key, part
		}
	}
	return run.Kind, part
}

var releasedUnitLines = map[string]string{"started despite its hold": actions.NoteStarted, "restart owed": actions.NoteOwed, "still stopped": actions.NoteDown}

// releasedNotes returns the notes of a step that was recorded without them.
func releasedNotes(run *actions.RunRecord, s actions.StepRecord) actions.Notes {
	notes := actions.Notes{}
	switch run.Kind {
	case "hosts.run":
		code := 0
		if _, err := fmt.Sscanf(s.Why(), "exit code %d", &code); err == nil {
			notes[actions.NoteExitCode] = []string{strconv.Itoa(code)}
		}
	case "changes.apply":
		for _, line := range slices.Backward(s.Output) { // only what follows the last check counts
			said, unit, _ := strings.Cut(line, ": ")
			key, ok := releasedUnitLines[said]
			if !ok {
				break
			}
			notes[key] = slices.Insert(notes[key], 0, unit)
		}
	}
	return notes
}

var releasedKeep = regexp.MustCompile(`^kept for (?:a )?rollback of .* \(run (\S+)\)$`)

// releasedPurpose returns the purpose of a hold that was stored without one.
func releasedPurpose(why string) string {
	if disk, ok := strings.CutPrefix(why, "replacing disk "); ok {
		return actions.Replacing(disk)
	} else if m := releasedKeep.FindStringSubmatch(why); m != nil {
		return actions.KeptBy(m[1])
	}
	return ""
}
