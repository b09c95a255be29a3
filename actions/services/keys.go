package services

import "strings"

// Keys of the steps in the plans of services. They are stored with each run, so they never
// change.
const (
	StepBuild       = "build"
	StepPush        = "push"
	StepClaim       = "claim"
	StepPull        = "pull"
	StepCreate      = "create"
	StepFiles       = "files" // copy configs and secrets into a new container
	StepRemove      = "remove"
	StepStop        = "stop"
	StepDisarm      = "disarm" // turn off the restart policy of a replaced container
	StepStart       = "start"
	StepHealthy     = "healthy"
	StepGate        = "gate"
	StepUp          = "up"
	StepLegsBefore  = "legs-before"
	StepSwitch      = "switch"
	StepSwitchAgain = "switch-again" // a proxy that did not answer at first
	StepFollow      = "follow"       // a proxy that missed an earlier switch
	StepLegsAfter   = "legs-after"
	StepWatch       = "watch"
	StepDrain       = "drain"
	StepKeep        = "keep"
	StepRelease     = "release"
	StepVerdict     = "verdict"
	StepStillLive   = "still-live"
	StepSettle      = "settle"

	StepShare     = "share" // in a swap, followed by "/" and the percentage
	StepStage     = "stage" // likewise
	StepEndCanary = "end-canary"

	StepHook            = "hook"      // followed by "-" and the hook's name
	StepUndoHook        = "undo-hook" // its undo calls after_rollback
	StepNeed            = "need"      // start a long-lived part
	StepRoutes          = "routes"    // write a proxy's first file
	StepProxyUp         = "proxy-up"
	StepCertificate     = "certificate"
	StepCreateJob       = "create-job"
	StepJob             = "job"
	StepRoles           = "roles" // before users move; its undo gives the work back to the old colour
	StepStartWorkers    = "start-workers"
	StepStopWorkers     = "stop-workers"
	StepStopSingletons  = "stop-singletons"
	StepStartSingletons = "start-singletons"
	StepRolesVerdict    = "roles-verdict"
	StepRecreateWeb     = "recreate-web"
	StepAwaitRival      = "await-rival" // the run that a rollback has taken over from
	StepTakeOut         = "take-out"    // the server of an engine that lacks the release
	StepEnlist          = "enlist"
	StepPutBack         = "put-back"
	StepForget          = "forget" // note in the record that a colour is retired
	StepRemoveImage     = "remove-image"
	StepAdopt           = "adopt"
	StepAssets          = "assets"
	StepPruneImages     = "prune-images"
	StepCarry           = "carry" // what the old colour has written to its copies
	StepCarryRest       = "carry-rest"
	StepWake            = "wake"       // start a colour that Ringside has stopped
	StepFrontPage       = "front-page" // follows the hooks; without any, the gate tests that page
	StepEndUnfinished   = "end-unfinished"
	StepBackup          = "backup"
	StepUpload          = "upload" // a machine image
	StepSlots           = "slots"  // followed by "/" and the colour
	StepEmptySlots      = "empty-slots"
	StepExec            = "exec"

	StepProxyDirectory   = "proxy-directory"
	StepShip             = "ship"    // the user's middlewares and certificates
	StepRouters          = "routers" // names and middlewares
	StepNameCertificates = "name-certificates"
)

// IsShare reports whether a key is that of a step that gives a canary its share.
func IsShare(key string) bool { return strings.HasPrefix(key, StepShare+"/") }
