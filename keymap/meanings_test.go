package keymap

import (
	"slices"
	"strings"
	"testing"
)

// effect is the most that a key can do.
type effect string

const (
	looks    effect = "changes nothing"
	changes  effect = "changes something"
	destroys effect = "stops or deletes something"
)

// meanings has a line for each action that reaches the fleet or the ledger, or that has
// several IDs. All other bindings are in onlyLook.
var meanings = []struct {
	action, key string
	effect      effect
	ids         []ID
}{
	{"stop", "X", destroys, []ID{ActStop, StopUnit, ActOff, StopInstance, StopStarted}},
	{"delete", "X", destroys, []ID{Remove, DropSandbox, ActDeleteTag}},
	{"prune", "ctrl+x", destroys, []ID{Prune}},
	{"erase", "E", destroys, []ID{Install, ActRetire, SandboxDone}},
	{"restart", "T", destroys, []ID{ActRestart, RestartUnit, ActCycle, RebootInstance, RestartOwed, RestartLive}},
	{"reboot in waves", "W", destroys, []ID{ActMaintain}},
	{"force off", "F", destroys, []ID{ActForce}},
	{"reset", "R", destroys, []ID{ActReset}},
	{"pause", "Z", destroys, []ID{ActPause, SleepSandbox}},
	{"follow advice", "J", destroys, []ID{FollowAdvice, Cause}},

	{"start", "U", changes, []ID{ActStart, StartUnit, ActOn, StartInstance}},
	{"create", "ctrl+n", changes, []ID{NewSandbox, NewEndpoint}},
	{"deploy", "d", changes, []ID{ActDeploy, DeployBuilt, DeployAgain}},
	{"deploy and swap", "D", changes, []ID{DeploySwap, BuildSwap, RebuildTraced}},
	{"swap", "s", changes, []ID{ActSwap}},
	{"swap in stages", "S", changes, []ID{SwapCanary}},
	{"promote", "P", changes, []ID{ActPromote}},
	{"abort", "Q", changes, []ID{ActAbort}},
	{"roll back", "b", changes, []ID{ActRollback, RollbackRun}},
	{"continue", "u", changes, []ID{ResumeRun, RetryFailed, RetryInstall}},
	{"cancel", "x", changes, []ID{CancelRun, Release}},
	{"accept", "A", changes, []ID{ApplyChange, ReviewRequest}},
	{"stop reporting", "!", changes, []ID{Acknowledge, SetAside}},
	{"build", "B", changes, []ID{Build, ChangeRings}},
	{"replace a disk", "B", changes, []ID{ReplaceDisk}},
	{"back up", "B", changes, []ID{ActBackup}},
	{"set the boot device", "B", changes, []ID{ActBoot}},
	{"settle", "K", changes, []ID{ActSettle}},
	{"skip", "K", changes, []ID{SkipStage}},
	{"identify", "I", changes, []ID{ActIdentify}},
	{"sync", "y", changes, []ID{ActSync}},
	{"copy a tag", "Y", changes, []ID{ActCopyTag}},
	{"assign", "M", changes, []ID{AssignInstance}},
	{"extend", "+", changes, []ID{ExtendSandbox}},
	{"hold", "=", changes, []ID{Hold}},
	{"test", "H", changes, []ID{Probe}},
	{"run a command", "$", changes, []ID{RunCommand}},

	{"open a shell", "e", looks, []ID{Shell, Login}},
	{"open the console", "C", looks, []ID{Attach, SerialConsole}},
	{"show the log", "l", looks, []ID{ShowLogs, HostLogs, ConsoleLog}},
	{"next tab", "tab", looks, []ID{NextPage, NextPane, NextTab}},
	{"previous tab", "shift+tab", looks, []ID{PrevPage, PrevPane, PrevTab}},
	{"next", "n", looks, []ID{Next, NextSafe}},
	{"filter", "&", looks, []ID{Filter}}, // also /, except in a log, where that searches
}

var onlyLook = []ID{Quit, Interrupt, Suspend, Back, Help, Palette, Refresh, Redraw, Zoom, Acts, Up, Down, PageUp, PageDown, First, Last, Left, Right,
	Open, Mark, MarkTo, MarkAll, Sort, Reverse, Group, Fold, Copy, ShowTrace, ShowMap, Preview, WhatIf, SafeSet, Locate, PickCluster,
	Reveal, Follow, Wrap, Times, Streams, Search, Previous, Earlier, Since, Save, ShowHistory,
	SearchLogs, ShowPatterns, ShowGaps, OnlySource, LaterBar, Level,
	ShowWhy, ShowGraphs, ZoomOut, PreviousMark, NextMark, ShowRanking, ShowHeat,
	SideLog, ShowReleases, ShowEnded, HalfDown, HalfUp, RawLog, ProjectActs, CheckImages}

// meaning returns a binding's effect, and the key that it must have.
func meaning(t *testing.T, id ID) (effect, string) {
	for _, m := range meanings {
		if slices.Contains(m.ids, id) {
			return m.effect, m.key
		}
	}
	if !slices.Contains(onlyLook, id) && !strings.HasPrefix(string(id), "go.") {
		t.Errorf("add %s to meanings or onlyLook in this file", id)
	}
	return looks, Table[slices.IndexFunc(Table, func(b Binding) bool { return b.ID == id })].Keys[0]
}

func TestAKeyHasTheSameEffectOnEveryPage(t *testing.T) {
	first := map[string]Binding{}
	for _, b := range Table {
		if b.ID == ExtendSandbox { // it was released with the key of Zoom; enter enlarges a sandbox's preview
			continue
		}
		for _, k := range b.Keys {
			if _, seen := first[k]; !seen {
				first[k] = b
			}
			here, _ := meaning(t, b.ID)
			if there, _ := meaning(t, first[k].ID); here != there {
				t.Errorf("%s %s in %s (%s), but %s in %s (%s)", k, there, first[k].Scope, first[k].ID, here, b.Scope, b.ID)
			}
		}
	}
}

func TestAnActionHasTheSameKeyOnEveryPage(t *testing.T) {
	for _, b := range Table {
		if _, key := meaning(t, b.ID); !slices.Contains(b.Keys, key) {
			t.Errorf("%s has %v in %s, but %s elsewhere", b.ID, b.Keys, b.Scope, key)
		}
	}
}
