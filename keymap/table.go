package keymap

// Scopes. A screen lists the scopes of its focused view, innermost first.
const (
	Global      Scope = "everywhere"
	Movement    Scope = "lists and text"
	List        Scope = "lists"
	Pages       Scope = "pages"
	Home        Scope = "home"
	Power       Scope = "hosts"
	Host        Scope = "host detail"
	HostSSH     Scope = "hosts over SSH"
	Daemons     Scope = "a host's daemons"
	HostOutput  Scope = "command output"
	Changes     Scope = "changes"
	Installs    Scope = "installs"
	Instances   Scope = "instances"
	Instance    Scope = "instance detail"
	Containers  Scope = "containers"
	Builds      Scope = "builds"
	Sandboxes   Scope = "sandboxes"
	Detail      Scope = "container detail"
	Logs        Scope = "logs"
	Graphs      Scope = "graphs"
	Why         Scope = "why"
	Ranking     Scope = "ranking of peers"
	Images      Scope = "images"
	Trace       Scope = "image trace"
	Volumes     Scope = "volumes"
	Swift       Scope = "swift"
	SwiftHealth Scope = "Swift overview"
	SwiftNodes  Scope = "storage nodes"
	SwiftDisks  Scope = "Swift disks"
	SwiftNode   Scope = "storage node detail"
	Registries  Scope = "registries"
	Tags        Scope = "registry tags"
	Tag         Scope = "tag detail"
	Services    Scope = "services"
	Service     Scope = "service detail"
	Releases    Scope = "releases"
	Endpoints   Scope = "endpoints"
	Plain       Scope = "plugins and other lists" // a plain system's page
	PlainDetail Scope = "item detail"
	Runs        Scope = "runs"
	Run         Scope = "run detail"
	Request     Scope = "team requests"
	Holds       Scope = "holds"
	History     Scope = "history"
)

// Scopes for the selected line on the home screen, one for each kind of item.
const (
	HomeActs      Scope = "home: items with actions"
	HomeContainer Scope = "home: containers"
	HomeHost      Scope = "home: hosts"
	HomeService   Scope = "home: services"
	HomeUnit      Scope = "home: daemons"
	HomeSync      Scope = "home: syncs"
	HomeProblem   Scope = "home: problems"
	HomeAdvice    Scope = "home: the next step"
)

// ScopeSets lists the sets of scopes that are active together, innermost first. Global is
// always active.
var ScopeSets = [][]Scope{
	{Containers, List, Movement, Pages},
	{Home, Movement},
	{HostSSH, Power, List, Movement, Pages},
	{HomeActs, Home, Movement},
	{HomeContainer, HomeActs, Home, Movement},
	{HomeHost, HomeActs, Home, Movement},
	{HomeService, HomeActs, Home, Movement},
	{HomeSync, HomeActs, Home, Movement},
	{HomeAdvice, HomeProblem, HomeUnit, HomeActs, Home, Movement},
	{HostSSH, Host, Movement},
	{Daemons, Movement},
	{HostOutput, Movement},
	{Changes, Movement, Pages},
	{Installs, Movement, Pages},
	{Builds, Movement, Pages},
	{Instances, List, Movement, Pages},
	{Instance, Movement},
	{Sandboxes, List, Movement, Pages},
	{Detail, Movement},
	{Logs, Movement},
	{Graphs, Movement},
	{Ranking, Movement},
	{Why, Movement},
	{Images, List, Movement, Pages},
	{Trace, Movement},
	{Volumes, List, Movement, Pages},
	{Swift, Movement, Pages},
	{SwiftHealth, Swift, Movement, Pages},
	{SwiftNodes, List, Swift, Movement, Pages},
	{SwiftDisks, List, Swift, Movement, Pages},
	{SwiftNode, Movement},
	{Registries, List, Movement, Pages},
	{Tags, Registries, List, Movement, Pages},
	{Tag, Movement},
	{Services, List, Movement, Pages},
	{Service, Movement},
	{Releases, List, Movement},
	{Endpoints, Movement, Pages},
	{Plain, List, Movement, Pages},
	{PlainDetail, Movement},
	{Runs, List, Movement, Pages},
	{Request, Runs, List, Movement, Pages},
	{Run, Movement},
	{Request, Run, Movement},
	{Holds, List, Movement, Pages},
	{History, List, Movement},
	{HomeAdvice, HomeProblem, HomeContainer, HomeHost, HomeService, HomeSync, HomeActs, Home, Movement},
}

// Binding IDs.
const (
	Quit      ID = "quit"
	Interrupt ID = "interrupt"
	Back      ID = "back"
	Help      ID = "help"
	Palette   ID = "palette"
	Refresh   ID = "refresh"
	Redraw    ID = "redraw"
	Zoom      ID = "zoom"
	Suspend   ID = "suspend"
	Acts      ID = "acts"
	NextPage  ID = "page.next"
	PrevPage  ID = "page.previous"
	NextPane  ID = "pane.next"
	PrevPane  ID = "pane.previous"

	Up       ID = "move.up"
	Down     ID = "move.down"
	PageUp   ID = "move.page_up"
	PageDown ID = "move.page_down"
	First    ID = "move.first"
	Last     ID = "move.last"
	Left     ID = "move.left"
	Right    ID = "move.right"

	Open     ID = "list.open"
	Filter   ID = "list.filter"
	Mark     ID = "list.mark"
	MarkTo   ID = "list.mark_range"
	MarkAll  ID = "list.mark_all"
	Sort     ID = "list.sort"
	Reverse  ID = "list.reverse"
	Group    ID = "list.group"
	Fold     ID = "list.fold"
	Copy     ID = "copy"
	ShowLogs ID = "containers.logs"
	Shell    ID = "containers.shell"

	CheckImages ID = "containers.check_images"
	ProjectActs ID = "containers.project"
	SideLog     ID = "containers.side_log"
	ShowEnded   ID = "containers.finished"
	RawLog      ID = "logs.raw"

	Attach        ID = "containers.attach"
	RebuildTraced ID = "images.rebuild"
	ShowTrace     ID = "images.trace"
	Remove        ID = "images.remove"
	Prune         ID = "images.prune"

	ShowMap  ID = "power.map"
	ShowHeat ID = "power.heat"
	ShowPart ID = "power.part" // has no key of its own: FollowAdvice leads to it

	Login       ID = "hosts.ssh"
	HostLogs    ID = "hosts.logs"
	StartUnit   ID = "units.start"
	StopUnit    ID = "units.stop"
	RestartUnit ID = "units.restart"
	RunCommand  ID = "hosts.command"
	RetryFailed ID = "hosts.retry"

	Preview     ID = "changes.preview"
	ApplyChange ID = "changes.plan"
	RestartOwed ID = "changes.restart"
	StopStarted ID = "changes.stop"

	Build       ID = "builds.run"
	BuildSwap   ID = "builds.swap"
	DeployBuilt ID = "builds.deploy"

	Install       ID = "installs.run"
	RetryInstall  ID = "installs.retry"
	SkipStage     ID = "installs.skip"
	SetAside      ID = "installs.aside"
	SerialConsole ID = "installs.console"

	StartInstance  ID = "instance.start"
	StopInstance   ID = "instance.stop"
	RebootInstance ID = "instance.reboot"
	AssignInstance ID = "instance.assign"
	ConsoleLog     ID = "instances.log"

	NewEndpoint   ID = "endpoints.new"
	NewSandbox    ID = "sandboxes.new"
	ExtendSandbox ID = "sandboxes.extend"
	SleepSandbox  ID = "sandboxes.sleep"
	SandboxDone   ID = "sandboxes.done"
	DropSandbox   ID = "sandboxes.drop"

	WhatIf      ID = "swift.what_if"
	NextSafe    ID = "swift.next_safe"
	SafeSet     ID = "swift.safe_set"
	Locate      ID = "swift.locate"
	Probe       ID = "swift.test_object"
	ChangeRings ID = "swift.rings"
	PickCluster ID = "swift.cluster"

	ActOn       ID = "power.on"
	ActOff      ID = "power.off"
	ActForce    ID = "power.force"
	ActCycle    ID = "power.cycle"
	ActReset    ID = "power.reset"
	ActBoot     ID = "power.boot"
	ActIdentify ID = "power.identify"
	ActMaintain ID = "hosts.maintain"

	ActStart   ID = "container.start"
	ActStop    ID = "container.stop"
	ActRestart ID = "container.restart"
	ActPause   ID = "container.pause"

	Reveal   ID = "detail.reveal"
	NextTab  ID = "detail.next"
	PrevTab  ID = "detail.previous"
	Follow   ID = "logs.follow"
	Wrap     ID = "wrap"
	Times    ID = "logs.times"
	Streams  ID = "logs.streams"
	Search   ID = "logs.search"
	Next     ID = "logs.next"
	Previous ID = "logs.previous"
	Earlier  ID = "logs.earlier"
	Since    ID = "logs.since"
	HalfDown ID = "logs.half_down"
	HalfUp   ID = "logs.half_up"
	Cause    ID = "logs.cause"
	Save     ID = "logs.save"

	ActSync      ID = "registries.sync"
	ActCopyTag   ID = "registries.copy"
	ActDeleteTag ID = "registries.delete"
	ActDeploy    ID = "service.deploy"
	DeploySwap   ID = "services.deploy_and_swap"
	ShowReleases ID = "services.releases"
	DeployAgain  ID = "services.deploy_again"
	RestartLive  ID = "services.restart"
	ActSwap      ID = "service.swap"
	ActRollback  ID = "service.rollback"
	ActRetire    ID = "service.retire"
	ActBackup    ID = "service.backup"
	ActSettle    ID = "service.settle"
	SwapCanary   ID = "services.canary"
	ActPromote   ID = "service.promote"
	ActAbort     ID = "service.abort"

	CancelRun     ID = "run.cancel"
	ResumeRun     ID = "run.resume"
	RollbackRun   ID = "run.rollback"
	ReviewRequest ID = "run.review"

	Hold         ID = "hold"
	ShowHistory  ID = "timeline"
	SearchLogs   ID = "search"
	ShowPatterns ID = "search.patterns"
	ShowGaps     ID = "search.gaps"
	OnlySource   ID = "search.source"
	LaterBar     ID = "search.later"
	Level        ID = "search.level"
	Release      ID = "hold.release"
	Acknowledge  ID = "acknowledge"
	FollowAdvice ID = "follow_advice"

	ShowWhy      ID = "why"
	ShowGraphs   ID = "graphs"
	ZoomOut      ID = "graphs.zoom_out"
	PreviousMark ID = "graphs.previous_mark"
	NextMark     ID = "graphs.next_mark"
	ShowRanking  ID = "graphs.ranking"
	ReplaceDisk  ID = "graphs.replace_disk"
)

// GoTo returns the ID of the binding that opens a room.
func GoTo(room string) ID { return ID("go." + room) }

// Table lists every binding with its default keys. An action has the same key on every
// page, and a key that is harmless on one page is never destructive on another;
// meanings_test.go holds both rules. If you change a released default, add it to moved.
var Table = []Binding{
	{GoTo("home"), Global, []string{"1"}, "home", "go home: problems and overview", 0},
	{GoTo("machines"), Global, []string{"2"}, "machines", "go to machines and power control", 0},
	{GoTo("containers"), Global, []string{"3"}, "containers", "go to containers", 0},
	{GoTo("swift"), Global, []string{"4"}, "swift", "go to Swift clusters", 0},
	{GoTo("registries"), Global, []string{"5"}, "registries", "go to registries", 0},
	{GoTo("services"), Global, []string{"6"}, "services", "go to services", 0},
	{GoTo("runs"), Global, []string{"7"}, "runs", "go to the run history", 0},
	{Palette, Global, []string{":", "ctrl+p"}, "go to", "run a command, or find anything by name", 80},
	{Help, Global, []string{"?"}, "help", "show the keys for this screen", 0},
	{Zoom, Global, []string{"+"}, "zoom", "give the preview the whole screen", 0},
	{Hold, Global, []string{"="}, "hold", "put the selection on hold", 0},
	{ShowHistory, Global, []string{"<"}, "history", "show what happened to the selection", 0},
	{SearchLogs, Global, []string{`\`}, "search logs", "search all logs, or the selection's", 0},
	{ShowGraphs, Global, []string{"%"}, "graphs", "show the graphs of the selection", 0},
	{ShowWhy, Global, []string{"#"}, "why", "show what differs since the problem", 0},
	{Refresh, Global, []string{"r"}, "refresh", "refresh everything now", 0},
	{Redraw, Global, []string{"ctrl+l"}, "redraw", "redraw the screen", 0},
	{Suspend, Global, []string{"ctrl+z"}, "suspend", "suspend Ringside; fg brings it back", 0},
	{Back, Global, []string{"esc"}, "back", "go back, or clear the filter and marks", 0},
	{Quit, Global, []string{"q"}, "quit", "close this view; in a list, quit", 0},
	{Interrupt, Global, []string{"ctrl+c"}, "quit", "close the dialog, or quit Ringside", 0},

	{Up, Movement, []string{"up", "k"}, "", "move up one line", 0},
	{Down, Movement, []string{"down", "j"}, "", "move down one line", 0},
	{PageUp, Movement, []string{"pgup", "ctrl+b"}, "", "move up one page", 0},
	{PageDown, Movement, []string{"pgdown", "ctrl+f"}, "", "move down one page", 0},
	{First, Movement, []string{"home", "g"}, "", "go to the first line", 0},
	{Last, Movement, []string{"end", "G"}, "", "go to the last line", 0},
	{Left, Movement, []string{"left", "h"}, "", "scroll left", 0},
	{Right, Movement, []string{"right"}, "", "scroll right", 0},

	{NextPage, Pages, []string{"tab"}, "next", "go to the next page", 62},
	{PrevPage, Pages, []string{"shift+tab"}, "", "go to the previous page", 0},

	{Open, List, []string{"enter"}, "open", "open the selected item", 10},
	{Filter, List, []string{"/", "&"}, "filter", "filter: words, ~fuzzy, !not, field:value", 57},
	{Mark, List, []string{"space"}, "mark", "mark or unmark for bulk actions", 59},
	{MarkTo, List, []string{"V"}, "", "mark from the last mark to here", 0},
	{MarkAll, List, []string{"*"}, "", "mark or unmark everything shown", 0},
	{Sort, List, []string{"o"}, "sort", "choose the column to sort by", 63},
	{Reverse, List, []string{"O"}, "", "reverse the sort order", 0},
	{Copy, List, []string{"c"}, "copy", "copy the name, ID or digest", 0},

	{Group, Containers, []string{"z"}, "group", "group by project, engine, site or none", 65},
	{Fold, Containers, []string{"-"}, "", "collapse or expand the group", 0},
	{FollowAdvice, Containers, []string{"J"}, "", "take the next step for its problem", 0},
	{SideLog, Containers, []string{"L"}, "preview", "show or hide the preview", 75},
	{Acts, Containers, []string{"a"}, "actions", "show actions for the selection", 25},
	{ShowLogs, Containers, []string{"l"}, "logs", "follow the log, or merge marked logs", 11},
	{ShowEnded, Containers, []string{"."}, "", "show or hide finished and kept ones", 0},
	{RawLog, Containers, []string{"v"}, "", "show JSON log lines raw, or as text", 0},
	{ProjectActs, Containers, []string{"p"}, "", "show actions for its Compose project", 0},
	{CheckImages, Containers, []string{"N"}, "", "check registries for newer images", 0},
	{Shell, Containers, []string{"e"}, "shell", "open a shell in the container", 12},
	{Attach, Containers, []string{"C"}, "", "attach to the main process", 0},
	{ShowTrace, Containers, []string{"i"}, "", "trace its image", 0},
	{ActStart, Containers, []string{"U"}, "start", "start the container", 14},
	{ActStop, Containers, []string{"X"}, "stop", "stop the container", 26},
	{ActRestart, Containers, []string{"T"}, "restart", "restart the container", 13},
	{ActPause, Containers, []string{"Z"}, "pause", "pause or resume the container", 0},

	{Remove, Images, []string{"X", "delete"}, "remove", "remove the selected images", 1},
	{Prune, Images, []string{"ctrl+x"}, "prune", "remove all unused images shown", 2},
	{ShowTrace, Images, []string{"i"}, "trace", "show its containers, bases and layers", 3},
	{Acts, Images, []string{"a"}, "actions", "show actions for the selected images", 50},
	{Group, Images, []string{"z"}, "group", "group by use, engine or none", 65},
	{Fold, Images, []string{"-"}, "", "collapse or expand the group", 0},

	{RebuildTraced, Trace, []string{"D"}, "rebuild", "rebuild, deploy and swap its services", 10},
	{Wrap, Trace, []string{"w"}, "", "wrap long lines", 0},
	{Copy, Trace, []string{"c"}, "copy", "copy the trace", 20},

	{Remove, Volumes, []string{"X", "delete"}, "remove", "remove the selected volumes", 1},
	{Prune, Volumes, []string{"ctrl+x"}, "prune", "remove unused anonymous volumes", 2},
	{Acts, Volumes, []string{"a"}, "actions", "show actions for the selected volumes", 50},
	{Group, Volumes, []string{"z"}, "group", "group by use, engine or none", 65},
	{Fold, Volumes, []string{"-"}, "", "collapse or expand the group", 0},

	{FollowAdvice, Power, []string{"J"}, "", "take the next step for its problem", 0},
	{SideLog, Power, []string{"L"}, "preview", "show or hide the preview", 75},
	{Acts, Power, []string{"a"}, "actions", "show actions for the selected hosts", 25},
	{Group, Power, []string{"z"}, "group", "group by finding, site, rack or tag", 65},
	{Fold, Power, []string{"-"}, "", "collapse or expand the group", 0},
	{ShowMap, Power, []string{"m"}, "map", "show or hide the map", 70},
	{ShowHeat, Power, []string{"p"}, "", "map hosts unlike peers: 1 h, 24 h, 14 d", 0},
	{ActOn, Power, []string{"U"}, "power on", "power on", 12},
	{ActOff, Power, []string{"X"}, "shut down", "shut down gracefully", 13},
	{ActForce, Power, []string{"F"}, "force", "force off (cut the power)", 0},
	{ActCycle, Power, []string{"T"}, "cycle", "power-cycle: off, wait, on", 0},
	{ActReset, Power, []string{"R"}, "reset", "reset without cutting the power", 0},
	{ActBoot, Power, []string{"B"}, "boot", "set the boot device", 0},
	{SerialConsole, Power, []string{"C"}, "console", "open the serial console", 0},
	{ActIdentify, Power, []string{"I"}, "identify", "turn the identify light on or off", 0},

	{NextTab, Host, []string{"tab", "right"}, "next", "go to the next tab", 25},
	{PrevTab, Host, []string{"shift+tab", "left"}, "", "go to the previous tab", 0},
	{FollowAdvice, Host, []string{"J"}, "", "take the next step for its problem", 0},
	{Acts, Host, []string{"a"}, "actions", "show actions", 20},
	{Search, Host, []string{"/"}, "filter", "show only matching lines", 30},
	{Wrap, Host, []string{"w"}, "wrap", "wrap long lines", 0},
	{Copy, Host, []string{"c"}, "copy", "copy the name, BMC address or page text", 40},
	{ActOn, Host, []string{"U"}, "on", "power on", 0},
	{ActOff, Host, []string{"X"}, "off", "shut down gracefully", 0},
	{ActForce, Host, []string{"F"}, "force", "force off (cut the power)", 0},
	{ActCycle, Host, []string{"T"}, "cycle", "power-cycle: off, wait, on", 0},
	{ActReset, Host, []string{"R"}, "reset", "reset without cutting the power", 0},
	{ActBoot, Host, []string{"B"}, "boot", "set the boot device", 0},
	{SerialConsole, Host, []string{"C"}, "console", "open the serial console", 0},
	{ActIdentify, Host, []string{"I"}, "identify", "turn the identify light on or off", 0},

	{HostLogs, HostSSH, []string{"l"}, "logs", "follow the host's journal", 14},
	{Login, HostSSH, []string{"e"}, "ssh", "open an SSH session on this host", 15},
	{ActMaintain, HostSSH, []string{"W"}, "maintain", "reboot in waves that no user notices", 60},
	{RunCommand, HostSSH, []string{"$"}, "run", "run a command on the selected hosts", 58},

	{NextTab, Daemons, []string{"tab", "right"}, "next", "go to the next tab", 65},
	{PrevTab, Daemons, []string{"shift+tab", "left"}, "", "go to the previous tab", 0},
	{HostLogs, Daemons, []string{"l", "enter"}, "journal", "follow the daemon's journal", 20},
	{Acts, Daemons, []string{"a"}, "actions", "show actions for the daemon", 30},
	{Search, Daemons, []string{"/"}, "filter", "show only matching daemons", 70},
	{StartUnit, Daemons, []string{"U"}, "start", "start the daemon", 40},
	{RestartUnit, Daemons, []string{"T"}, "restart", "restart the daemon", 50},
	{StopUnit, Daemons, []string{"X"}, "stop", "stop the daemon", 60},

	{Acts, HostOutput, []string{"a"}, "actions", "show actions for these hosts", 15},
	{RunCommand, HostOutput, []string{"$"}, "run", "run another command on these hosts", 10},
	{RetryFailed, HostOutput, []string{"u"}, "retry", "retry on the failed hosts", 20},
	{Wrap, HostOutput, []string{"w"}, "wrap", "wrap long lines", 30},
	{Copy, HostOutput, []string{"c"}, "copy", "copy the output", 40},

	{Preview, Changes, []string{"p"}, "preview", "preview the change on its hosts", 10},
	{ApplyChange, Changes, []string{"A"}, "apply", "apply it to all or marked hosts", 11},
	{Open, Changes, []string{"enter"}, "open", "show the hosts, then the full diff", 12},
	{Mark, Changes, []string{"space"}, "mark", "mark or unmark a group of hosts", 60},
	{RestartOwed, Changes, []string{"T"}, "restart", "run the pending restarts", 40},
	{StopStarted, Changes, []string{"X"}, "", "stop held units that a change started", 0},
	{Copy, Changes, []string{"c"}, "copy", "copy the hosts and their diff", 50},

	{Install, Installs, []string{"E"}, "install", "erase and install these hosts", 10},
	{RetryInstall, Installs, []string{"u"}, "retry", "retry these stuck hosts", 11},
	{SkipStage, Installs, []string{"K"}, "skip", "skip the stage they are stuck in", 12},
	{SetAside, Installs, []string{"!"}, "set aside", "stop reporting these stuck hosts", 13},
	{SerialConsole, Installs, []string{"C"}, "console", "open the serial console", 14},
	{Open, Installs, []string{"enter"}, "hosts", "list the hosts in this row", 15},
	{Mark, Installs, []string{"space"}, "mark", "mark or unmark a row", 60},
	{Copy, Installs, []string{"c"}, "copy", "copy hosts, cause and console log", 50},

	{Build, Builds, []string{"B"}, "build", "build, label and push", 10},
	{DeployBuilt, Builds, []string{"d"}, "deploy newest", "deploy the newest image by digest", 11},
	{BuildSwap, Builds, []string{"D"}, "build and swap", "build, deploy and swap in one run", 12},
	{Open, Builds, []string{"enter"}, "last run", "open the latest run and its log", 13},
	{CancelRun, Builds, []string{"x"}, "cancel", "cancel the current run", 20},
	{ResumeRun, Builds, []string{"u"}, "", "resume an unfinished run", 0},
	{Acts, Builds, []string{"a"}, "actions", "show actions for the selected builds", 40},
	{Mark, Builds, []string{"space"}, "", "mark or unmark a build", 0},
	{Copy, Builds, []string{"c"}, "copy", "copy the digest or the checksums", 50},
	{Group, Instances, []string{"z"}, "group", "group by owner, project, cloud or site", 35},
	{Fold, Instances, []string{"-"}, "", "collapse or expand the group", 0},
	{Acts, Instances, []string{"a"}, "actions", "show actions for the selection", 40},
	{AssignInstance, Instances, []string{"M"}, "owner", "set the owner", 45},
	{ConsoleLog, Instances, []string{"l"}, "log", "show the console log", 50},
	{StartInstance, Instances, []string{"U"}, "start", "start the instance", 0},
	{StopInstance, Instances, []string{"X"}, "stop", "shut the instance down", 0},
	{RebootInstance, Instances, []string{"T"}, "reboot", "reboot the instance", 0},
	{Acts, Instance, []string{"a"}, "actions", "show actions", 10},
	{AssignInstance, Instance, []string{"M"}, "owner", "set the owner", 15},
	{ConsoleLog, Instance, []string{"l"}, "log", "show the console log", 20},
	{Copy, Instance, []string{"c"}, "copy", "copy this text", 30},
	{NewSandbox, Sandboxes, []string{"ctrl+n"}, "new", "create a sandbox from a template", 5},
	{ExtendSandbox, Sandboxes, []string{"+"}, "extend", "extend the sandbox's lease", 6},
	{SleepSandbox, Sandboxes, []string{"Z"}, "sleep", "put the sandbox to sleep, or wake it", 7},
	{DropSandbox, Sandboxes, []string{"X", "delete"}, "delete", "delete the sandbox and its data", 8},
	{SandboxDone, Sandboxes, []string{"E"}, "done", "let the next reap delete the sandbox", 40},

	{Locate, Swift, []string{"L"}, "locate", "locate an account, object or partition", 40},
	{Probe, Swift, []string{"H"}, "test object", "write, read and delete a test object", 70},
	{PickCluster, Swift, []string{"C"}, "", "choose a cluster", 0},
	{Wrap, Swift, []string{"w"}, "", "wrap long lines", 0},
	{Copy, Swift, []string{"c"}, "", "copy this text", 0},

	{Open, SwiftHealth, []string{"enter"}, "open", "open the selected problem", 10},
	{WhatIf, SwiftHealth, []string{"i"}, "what if", "mark nodes to simulate losing them", 35},
	{FollowAdvice, SwiftHealth, []string{"J"}, "", "take the next step for its problem", 0},

	{WhatIf, SwiftNodes, []string{"i"}, "what if", "simulate losing the marked items", 35},
	{NextSafe, SwiftNodes, []string{"n"}, "safe", "go to the next node safe to take down", 45},
	{SafeSet, SwiftNodes, []string{"m"}, "", "mark the largest safe set of nodes", 0},
	{ChangeRings, SwiftNodes, []string{"B"}, "", "add, drain or remove nodes", 0},
	{FollowAdvice, SwiftNodes, []string{"J"}, "", "take the next step for its problem", 0},
	{Acts, SwiftNodes, []string{"a"}, "actions", "show actions for the nodes' hosts", 50},
	{ActOn, SwiftNodes, []string{"U"}, "on", "power on the node's host", 0},
	{ActOff, SwiftNodes, []string{"X"}, "off", "shut down the node's host", 0},
	{ActForce, SwiftNodes, []string{"F"}, "force", "force off the node's host", 0},
	{ActCycle, SwiftNodes, []string{"T"}, "cycle", "power-cycle the node's host", 0},
	{ActReset, SwiftNodes, []string{"R"}, "reset", "reset the node's host", 0},
	{ActIdentify, SwiftNodes, []string{"I"}, "identify", "turn the host's identify light on or off", 0},

	{WhatIf, SwiftDisks, []string{"i"}, "what if", "simulate losing the marked items", 35},
	{ChangeRings, SwiftDisks, []string{"B"}, "", "add, drain or remove disks", 0},
	{Acts, SwiftDisks, []string{"a"}, "actions", "show actions for this disk", 50},

	{FollowAdvice, SwiftNode, []string{"J"}, "", "take the next step for its problem", 0},
	{Acts, SwiftNode, []string{"a"}, "actions", "show actions for the node's host", 10},
	{Search, SwiftNode, []string{"/"}, "filter", "show only matching lines", 20},
	{Wrap, SwiftNode, []string{"w"}, "wrap", "wrap long lines", 0},
	{Copy, SwiftNode, []string{"c"}, "copy", "copy this text", 30},
	{ActOn, SwiftNode, []string{"U"}, "on", "power on the node's host", 0},
	{ActOff, SwiftNode, []string{"X"}, "off", "shut down the node's host", 0},
	{ActForce, SwiftNode, []string{"F"}, "force", "force off the node's host", 0},
	{ActCycle, SwiftNode, []string{"T"}, "cycle", "power-cycle the node's host", 0},
	{ActReset, SwiftNode, []string{"R"}, "reset", "reset the node's host", 0},
	{ActIdentify, SwiftNode, []string{"I"}, "identify", "turn the host's identify light on or off", 0},

	{Open, Home, []string{"enter"}, "open", "open the selected item", 10},
	{NextPane, Home, []string{"tab"}, "pane", "go to the next pane", 75},
	{Filter, Home, []string{"/", "&"}, "filter", "filter all panes: words, ~fuzzy, !not", 76},
	{Zoom, Home, []string{"+"}, "zoom", "give this pane the whole screen", 81},
	{PrevPane, Home, []string{"shift+tab"}, "", "go to the previous pane", 0},
	{Copy, Home, []string{"c"}, "copy", "copy the selected name", 0},

	{ShowWhy, HomeProblem, []string{"#"}, "why", "show what differs since the problem", 12},
	{Acknowledge, HomeProblem, []string{"!"}, "ack", "acknowledge this problem", 32},
	{FollowAdvice, HomeAdvice, []string{"J"}, "next step", "take the next step: fix or inspect", 15},

	{Acts, HomeActs, []string{"a"}, "actions", "show actions for the selected item", 30},

	{ShowLogs, HomeContainer, []string{"l"}, "logs", "follow the container's log", 20},
	{ActRestart, HomeContainer, []string{"T"}, "restart", "restart the container", 50},
	{ActStop, HomeContainer, []string{"X"}, "stop", "stop the container", 60},
	{ActStart, HomeContainer, []string{"U"}, "start", "start the container", 70},

	{HostLogs, HomeUnit, []string{"l"}, "logs", "follow the daemon's journal", 20},
	{StartUnit, HomeUnit, []string{"U"}, "start", "start the daemon", 50},
	{RestartUnit, HomeUnit, []string{"T"}, "restart", "restart the daemon", 60},
	{StopUnit, HomeUnit, []string{"X"}, "", "stop the daemon", 0},

	{HostLogs, HomeHost, []string{"l"}, "logs", "follow the host's journal", 20},
	{RunCommand, HomeHost, []string{"$"}, "run", "run a command on the hosts", 55},
	{ActOn, HomeHost, []string{"U"}, "on", "power on", 50},
	{ActOff, HomeHost, []string{"X"}, "off", "shut down gracefully", 60},
	{ActCycle, HomeHost, []string{"T"}, "cycle", "power-cycle: off, wait, on", 70},
	{ActMaintain, HomeHost, []string{"W"}, "", "reboot in waves that no user notices", 0},

	{ShowLogs, HomeService, []string{"l"}, "logs", "follow the log of the live release", 18},
	{ActDeploy, HomeService, []string{"d"}, "deploy", "deploy a release", 16},
	{DeploySwap, HomeService, []string{"D"}, "", "deploy and swap in one plan", 0},
	{ActSwap, HomeService, []string{"s"}, "swap", "swap: send users to the idle colour", 31},
	{ActRollback, HomeService, []string{"b"}, "roll back", "roll back to the previous colour", 17},
	{ActBackup, HomeService, []string{"B"}, "", "back up its data", 0},

	{ActSync, HomeSync, []string{"y"}, "sync", "copy the missing tags", 40},

	{NextTab, Detail, []string{"tab", "right"}, "next", "go to the next tab", 45},
	{PrevTab, Detail, []string{"shift+tab", "left"}, "", "go to the previous tab", 0},
	{ShowLogs, Detail, []string{"l"}, "logs", "follow the log", 20},
	{Shell, Detail, []string{"e"}, "shell", "open a shell in the container", 30},
	{FollowAdvice, Detail, []string{"J"}, "", "take the next step for its problem", 0},
	{Acts, Detail, []string{"a"}, "actions", "show actions", 40},
	{Reveal, Detail, []string{"v"}, "reveal", "show or mask secrets", 50},
	{Wrap, Detail, []string{"w"}, "wrap", "wrap long lines", 0},
	{Search, Detail, []string{"/"}, "search", "search this text", 0},
	{Next, Detail, []string{"n"}, "", "go to the next match", 0},
	{Previous, Detail, []string{"N"}, "", "go to the previous match", 0},
	{Copy, Detail, []string{"c"}, "copy", "copy the name, ID, digest or page text", 60},
	{ActStart, Detail, []string{"U"}, "start", "start the container", 36},
	{ActStop, Detail, []string{"X"}, "stop", "stop the container", 0},
	{ActRestart, Detail, []string{"T"}, "restart", "restart the container", 35},
	{ActPause, Detail, []string{"Z"}, "pause", "pause or resume the container", 0},

	{Cause, Logs, []string{"J"}, "cause", "fix or show the suspected cause", 0},
	{Acts, Logs, []string{"a"}, "actions", "show actions for the log's subject", 0},
	{ActStart, Logs, []string{"U"}, "start", "start the log's subject", 0},
	{ActStop, Logs, []string{"X"}, "stop", "stop the log's subject", 0},
	{ActRestart, Logs, []string{"T"}, "restart", "restart the log's subject", 0},
	{ActPause, Logs, []string{"Z"}, "pause", "pause or resume the container", 0},
	{Shell, Logs, []string{"e"}, "shell", "open a shell in the log's subject", 0},
	{Attach, Logs, []string{"C"}, "", "attach to the main process", 0},
	{ShowTrace, Logs, []string{"i"}, "", "trace the container's image", 0},
	{HalfDown, Logs, []string{"ctrl+d"}, "", "move down half a page", 0},
	{HalfUp, Logs, []string{"ctrl+u"}, "", "move up half a page", 0},
	{Follow, Logs, []string{"f"}, "follow", "follow new lines, or stop following", 0},
	{Search, Logs, []string{"/"}, "search", "search the log, or change the search", 0},
	{Next, Logs, []string{"n"}, "", "go to the next match", 0},
	{Previous, Logs, []string{"N"}, "", "go to the previous match", 0},
	{Filter, Logs, []string{"&"}, "only", "show only matching lines", 0},
	{Wrap, Logs, []string{"w"}, "wrap", "wrap long lines", 0},
	{Times, Logs, []string{"t"}, "times", "cycle timestamps: none, time, full, age", 0},
	{RawLog, Logs, []string{"v"}, "", "show JSON log lines raw, or as text", 0},
	{Streams, Logs, []string{"m"}, "streams", "show stdout, stderr or both", 0},
	{Earlier, Logs, []string{"["}, "earlier", "load older lines, or show an earlier bar", 0},
	{Since, Logs, []string{"@"}, "since", "jump to a time: 10m, 2h, 14:05 or a date", 0},
	{Save, Logs, []string{">"}, "save", "save the listed lines to a file", 0},
	{Copy, Logs, []string{"c"}, "copy", "copy this line, or the visible lines", 0},
	{Open, Logs, []string{"enter"}, "context", "show its neighbours, or its lines", 0},
	{ShowPatterns, Logs, []string{"p"}, "patterns", "group the lines into patterns", 0},
	{OnlySource, Logs, []string{"o"}, "source", "show only this line's source, or all", 0},
	{LaterBar, Logs, []string{"]"}, "", "show only a later bar of a search", 0},
	{Level, Logs, []string{"L"}, "level", "search only errors, warnings too, or all", 0},
	{ShowGaps, Logs, []string{"O"}, "", "show what was not searched, and why", 0},

	{Left, Graphs, []string{"left", "h"}, "earlier", "move the cursor to an earlier time", 10},
	{Right, Graphs, []string{"right"}, "later", "move the cursor to a later time", 11},
	{Zoom, Graphs, []string{"+"}, "zoom in", "show a shorter time, down to an hour", 20},
	{ZoomOut, Graphs, []string{"-"}, "out", "show a longer time, up to 14 days", 21},
	{ShowLogs, Graphs, []string{"l"}, "logs then", "search the logs at the cursor's time", 30},
	{Open, Graphs, []string{"enter"}, "run", "open the run at the cursor", 40},
	{ShowRanking, Graphs, []string{"p"}, "peers", "rank hosts, disks and links by peers", 35},
	{PreviousMark, Graphs, []string{"["}, "mark", "go to the previous run or problem", 60},
	{NextMark, Graphs, []string{"]"}, "", "go to the next run or problem", 0},

	{Open, Why, []string{"enter"}, "open", "open the run, the lines or the graph", 10},
	{ActRollback, Why, []string{"b"}, "roll back", "roll back to the previous colour", 20},
	{ShowLogs, Why, []string{"l"}, "logs", "list all lines of both times", 30},
	{ShowGraphs, Why, []string{"%"}, "graphs", "show all its graphs", 40},
	{Save, Why, []string{">"}, "save", "save the page as Markdown", 50},
	{Refresh, Why, []string{"r"}, "again", "compare again, up to now", 60},

	{Open, Ranking, []string{"enter"}, "graphs", "show its graphs", 10},
	{WhatIf, Ranking, []string{"i"}, "what if", "simulate losing this Swift disk", 15},
	{ReplaceDisk, Ranking, []string{"B"}, "replace", "plan to replace this Swift disk", 16},
	{Zoom, Ranking, []string{"+"}, "shorter", "compare over a shorter time", 20},
	{ZoomOut, Ranking, []string{"-"}, "longer", "compare over a longer time", 21},
	{ShowMap, Ranking, []string{"m"}, "map", "show or hide the map of the racks", 30},

	{ActSync, Registries, []string{"y"}, "sync", "copy the missing tags, or just this tag", 35},
	{CancelRun, Registries, []string{"x"}, "cancel", "cancel the run", 45},
	{FollowAdvice, Registries, []string{"J"}, "", "take the next step for its problem", 0},
	{SideLog, Registries, []string{"L"}, "preview", "show or hide the preview", 75},
	{Acts, Registries, []string{"a"}, "actions", "show actions for the selection", 50},
	{Wrap, Registries, []string{"w"}, "", "wrap long lines", 0},
	{Copy, Registries, []string{"c"}, "", "copy the name, digest or page text", 0},

	{ActCopyTag, Tags, []string{"Y"}, "copy as", "copy the image to another tag", 52},
	{ShowTrace, Tags, []string{"i"}, "", "trace the image", 0},
	{ActDeleteTag, Tags, []string{"X", "delete"}, "delete", "delete the tag from a registry", 54},

	{ActSync, Tag, []string{"y"}, "sync", "copy the tag if missing or outdated", 10},
	{ActCopyTag, Tag, []string{"Y"}, "copy as", "copy the image to another tag", 20},
	{ActDeleteTag, Tag, []string{"X", "delete"}, "delete", "delete the tag from a registry", 30},
	{CancelRun, Tag, []string{"x"}, "cancel", "cancel the run", 40},
	{Acts, Tag, []string{"a"}, "actions", "show actions", 50},
	{Search, Tag, []string{"/"}, "filter", "show only matching lines", 60},
	{Wrap, Tag, []string{"w"}, "wrap", "wrap long lines", 0},
	{Copy, Tag, []string{"c"}, "copy", "copy the name, digest or page text", 70},
	{ActDeploy, Services, []string{"d"}, "deploy", "deploy a release to the idle colour", 11},
	{DeploySwap, Services, []string{"D"}, "deploy+swap", "deploy, then swap if the gate passes", 15},
	{ActSwap, Services, []string{"s"}, "swap", "swap: send users to the idle colour", 14},
	{SwapCanary, Services, []string{"S"}, "", "swap in stages, with a canary", 0},
	{ActPromote, Services, []string{"P"}, "", "promote the canary to all users", 0},
	{ActAbort, Services, []string{"Q"}, "", "abort the canary", 0},
	{ActRollback, Services, []string{"b"}, "roll back", "roll back to the previous colour", 12},
	{ActRetire, Services, []string{"E"}, "retire", "remove the idle colour", 55},
	{ActSettle, Services, []string{"K"}, "", "save the live colour in proxy configs", 0},
	{ActBackup, Services, []string{"B"}, "", "back up its data", 0},
	{FollowAdvice, Services, []string{"J"}, "", "take the next step for its problem", 0},
	{SideLog, Services, []string{"L"}, "preview", "show or hide the preview", 75},
	{Acts, Services, []string{"a"}, "actions", "show actions for this service", 25},
	{ShowLogs, Services, []string{"l"}, "logs", "follow the log of the live release", 13},
	{ShowReleases, Services, []string{"v"}, "releases", "list its releases", 26},
	{RestartLive, Services, []string{"T"}, "", "restart the live release", 0},
	{Shell, Services, []string{"e"}, "", "open a shell in the live release", 0},
	{CancelRun, Services, []string{"x"}, "", "cancel the current run", 0},
	{ResumeRun, Services, []string{"u"}, "", "resume an unfinished run", 0},

	{NextTab, Service, []string{"tab"}, "details", "switch between details and the graph", 60},
	{ActDeploy, Service, []string{"d"}, "deploy", "deploy a release to the idle colour", 10},
	{DeploySwap, Service, []string{"D"}, "", "deploy, then swap if the gate passes", 0},
	{ActSwap, Service, []string{"s"}, "swap", "swap: send users to the idle colour", 20},
	{SwapCanary, Service, []string{"S"}, "", "swap in stages, with a canary", 0},
	{ActPromote, Service, []string{"P"}, "", "promote the canary to all users", 0},
	{ActAbort, Service, []string{"Q"}, "", "abort the canary", 0},
	{ActRollback, Service, []string{"b"}, "roll back", "roll back to the previous colour", 30},
	{ActRetire, Service, []string{"E"}, "retire", "remove the idle colour", 40},
	{ActSettle, Service, []string{"K"}, "settle", "save the live colour in proxy configs", 0},
	{ActBackup, Service, []string{"B"}, "", "back up its data", 0},
	{FollowAdvice, Service, []string{"J"}, "", "take the next step for its problem", 0},
	{Acts, Service, []string{"a"}, "actions", "show actions", 38},
	{ShowLogs, Service, []string{"l"}, "logs", "follow the log of the live release", 35},
	{ShowReleases, Service, []string{"v"}, "releases", "list its releases", 41},
	{RestartLive, Service, []string{"T"}, "", "restart the live release", 0},
	{Shell, Service, []string{"e"}, "", "open a shell in the live release", 0},
	{CancelRun, Service, []string{"x"}, "", "cancel the current run", 0},
	{ResumeRun, Service, []string{"u"}, "", "resume an unfinished run", 0},
	{Search, Service, []string{"/"}, "filter", "show only matching lines", 60},
	{Wrap, Service, []string{"w"}, "", "wrap long lines", 0},
	{Copy, Service, []string{"c"}, "copy", "copy the name, digest or page text", 70},

	{DeployAgain, Releases, []string{"d"}, "deploy again", "deploy the selected release again", 1},
	{DeploySwap, Releases, []string{"D"}, "deploy+swap", "deploy it again, and swap", 2},
	{Open, Releases, []string{"enter"}, "its run", "open the run that deployed it", 10},
	{Copy, Releases, []string{"c"}, "", "copy its commit, or else its name", 0},
	{SideLog, Releases, []string{"L"}, "", "show or hide the preview", 0},

	{Open, Endpoints, []string{"enter"}, "open", "show all details of this endpoint", 10},
	{NewEndpoint, Endpoints, []string{"ctrl+n"}, "new address", "probe a URL (this session only)", 20},
	{Copy, Endpoints, []string{"c"}, "copy", "copy the details and what to fix", 30},
	{Filter, Endpoints, []string{"/", "&"}, "filter", "filter: words, ~fuzzy, !not", 40},

	{Acts, Plain, []string{"a"}, "actions", "show actions for the selection", 50},
	{Acts, PlainDetail, []string{"a"}, "actions", "show actions", 10},
	{Wrap, PlainDetail, []string{"w"}, "wrap", "wrap long lines", 20},
	{Copy, PlainDetail, []string{"c"}, "copy", "copy this text", 30},

	{Open, Runs, []string{"enter"}, "open", "show the run's steps", 10},
	{SideLog, Runs, []string{"L"}, "preview", "show or hide the preview", 75},
	{CancelRun, Runs, []string{"x"}, "cancel", "cancel the run, or decline a request", 40},
	{ResumeRun, Runs, []string{"u"}, "resume", "resume an unfinished run", 50},
	{RollbackRun, Runs, []string{"b"}, "roll back", "roll back an unfinished run", 55},

	{ReviewRequest, Request, []string{"A"}, "review", "approve a request, or start your own", 5},

	{Open, History, []string{"enter"}, "open", "go to the run or the target", 10},
	{Since, History, []string{"@"}, "around", "jump to a time: 03:12, 2h or a date", 12},

	{Open, Holds, []string{"enter"}, "open", "go to the target", 10},
	{Release, Holds, []string{"x"}, "remove", "remove the hold or acknowledgement", 12},
	{SideLog, Holds, []string{"L"}, "preview", "show or hide the preview", 75},

	{CancelRun, Run, []string{"x"}, "cancel", "cancel the run, or decline a request", 10},
	{ResumeRun, Run, []string{"u"}, "resume", "resume an unfinished run", 20},
	{RollbackRun, Run, []string{"b"}, "roll back", "roll back an unfinished run", 30},
	{ShowLogs, Run, []string{"l"}, "logs", "show the logs that the run saved", 35},
	{Wrap, Run, []string{"w"}, "wrap", "wrap long lines", 0},
	{Copy, Run, []string{"c"}, "copy", "copy the run's ID or its output", 40},
}
