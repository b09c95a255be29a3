package actions

import "strings"

// Harm is the class of a warning. It decides whether --yes alone passes it.
type Harm string

// Classes of warnings, as the reference names them.
const (
	HarmRisk Harm = "risk" // downtime, a doubt, or a deletion that the command has asked for
	HarmLeak Harm = "leak" // something private is opened
	HarmLoss Harm = "loss" // data is lost, left behind or overwritten, or all alerts end, although the command has not asked for that
)

// harms has the warnings that are more than a HarmRisk. tests/rules compares it with docs/reference/warnings.md,
// in which every key must have a class.
var harms = map[string]Harm{
	"exposure/backup": HarmLeak,
	"exposure/file":   HarmLeak,
	"exposure/port":   HarmLeak,
	"proxy/bypass":    HarmLeak,
	"proxy/opened":    HarmLeak,

	"change/volume":             HarmLoss,
	"compose/copy-written":      HarmLoss,
	"data/adopted":              HarmLoss,
	"data/conflict":             HarmLoss,
	"data/discarded":            HarmLoss,
	"data/layer":                HarmLoss,
	"data/left":                 HarmLoss,
	"data/moved":                HarmLoss,
	"data/outside":              HarmLoss,
	"differs/files-removed":     HarmLoss,
	"differs/variables-removed": HarmLoss,
	"image/unpushed":            HarmLoss,
	"instances/stop-destroys":   HarmLoss,
	"instances/stop-unread":     HarmLoss,
	"job/older":                 HarmLoss,
	"machines/replaced":         HarmLoss,
	"overwrite/newer":           HarmLoss,
	"overwrite/unread":          HarmLoss,
	"partitions/lapsed":         HarmLoss,
	"replace/driver":            HarmLoss,
	"restore/new-server":        HarmLoss,
	"restore/old-server":        HarmLoss,
	"restore/shrunk":            HarmLoss,
	"sandbox/calls-outside":     HarmLoss,
	"sandbox/data-left":         HarmLoss,
	"sandbox/data-lost":         HarmLoss,
	"sandbox/second-writer":     HarmLoss,
	"sandbox/task-again":        HarmLoss,
	"serve/last-receiver":       HarmLoss,
	"volume/elsewhere":          HarmLoss,
	"volume/unread":             HarmLoss,
	"volume/unrecalled":         HarmLoss,
}

// HarmOf returns the class of the warning with an ID.
func HarmOf(id string) Harm {
	if harm, isListed := harms[id]; isListed {
		return harm
	}
	return HarmRisk
}

// NeedsKey reports whether a script passes one of the plan's findings only with its key in --accept.
func (p *Plan) NeedsKey(f Finding) bool {
	if f.Level != Warn || f.Accepted || p.IsBackup() {
		return false
	}

	switch HarmOf(f.ID()) {
	case HarmLeak: // a rollback returns to what was open before, and must not wait
		return !p.Undo && !p.TakesUsersBack()
	case HarmLoss:
		isAskedFor := f.ID() == "data/layer" && strings.HasSuffix(p.Kind, ".remove")
		return !isAskedFor
	}
	return false
}

// IsBackup reports whether the plan saves a service's data. No default and no setting may stop that.
func (p *Plan) IsBackup() bool { return p.Kind == "service.backup" && !p.Undo }
