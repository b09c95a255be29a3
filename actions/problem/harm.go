package problem

import "strings"

// Harm is what a problem puts at risk. It orders the problems of one severity.
type Harm uint8

// The harms, in increasing order.
const (
	Housekeeping Harm = iota + 1 // nothing is lost if it waits
	Capacity                     // there are fewer machines or less room, or Ringside cannot see them
	Data                         // copies or backups are missing, or data may be lost
	Users                        // requests fail or are slow, or their work is not done
)

// harmOfSystem is for the systems whose symptoms all do the same harm.
var harmOfSystem = map[System]Harm{
	Endpoints: Users,

	Changes:    Capacity,
	Installs:   Capacity,
	Plugins:    Capacity,
	Registries: Capacity,
	Serve:      Capacity,
	Team:       Capacity,

	Builds:    Housekeeping,
	Images:    Housekeeping,
	Inventory: Housekeeping,
	Sandboxes: Housekeeping,
}

// symptomsByHarm names every symptom of the other systems. A test in tests/rules finds one that is missing.
var symptomsByHarm = map[System]map[Harm]string{
	BMC: {
		Capacity:     "gone health hung left-off lost off overdue stale unasked unreachable",
		Housekeeping: "insecure unasked-on unread unread-group",
	},
	Docker: {
		Users:        "exited loop oom restarting unhealthy",
		Data:         "only-copy",
		Capacity:     "restarts stale unreachable",
		Housekeeping: "dead insecure rejected-image update-skipped",
	},
	Instances: {
		Capacity:     "error impaired node-down retiring stopped unread",
		Housekeeping: "checks guests overdue partial unowned",
	},
	Runs: {
		Users:    "broke",
		Capacity: "abandoned overdue",
	},
	Services: {
		Users:        "address bypassed canary dark errors half in-place late live part-down proxy role-down unguarded unproven unserved up",
		Data:         "backup-late half-restored restoring role-idle",
		Capacity:     "behind left-out rivals",
		Housekeeping: "foreign group overdue refused",
	},
	SSH: {
		Users:        "dropped",
		Capacity:     "bond disk drained jump login lost-leg memory slow ssh unit unseen",
		Housekeeping: "clock deleted kernel marker no-marker own-clock stale",
	},
	Swift: {
		Users: "api perhaps-unreadable proxy quorum unreadable",
		Data: "clock conf conf-quarantine damaged disk disks drive-errors empty empty-pass lapsed missing no-pass pass quarantine " +
			"read-only replication replication-server replication-to returned returned-late rings server silent",
		Capacity:     "async async-never async-stale filling full rebalance unreachable unreported",
		Housekeeping: "insecure ours relinker sharder stale unmatched",
	},
}

var harmOfSymptom = indexHarms()

func indexHarms() map[Symptom]Harm {
	harms := map[Symptom]Harm{}
	for system, byHarm := range symptomsByHarm {
		for harm, names := range byHarm {
			for name := range strings.FieldsSeq(names) {
				harms[system.Symptom(name)] = harm
			}
		}
	}
	return harms
}

// Harm returns the symptom's harm, or 0 if it has not been ranked.
func (s Symptom) Harm() Harm {
	system, _, _ := strings.Cut(string(s), "/")
	if harm, isOfWholeSystem := harmOfSystem[System(system)]; isOfWholeSystem {
		return harm
	}
	return harmOfSymptom[Symptom(strings.ReplaceAll(string(s), " ", "-"))] // as in "ssh/lost leg"
}

// Harm returns what the problem itself puts at risk. A symptom that only another release knows is not buried.
func (p *Problem) Harm() Harm {
	if len(p.Members) > 0 {
		return p.Members[0].Harm()
	}
	if harm := p.ID.Parse().Symptom.Harm(); harm != 0 {
		return harm
	}
	return Users
}

// HarmsWithEffects returns, by ID, the worst harm of each problem and of those that are listed under it.
func HarmsWithEffects(problems []Problem) map[ID]Harm {
	harms := make(map[ID]Harm, len(problems))
	for i := range problems {
		p := &problems[i]
		harm := p.Harm()
		for _, id := range []ID{p.ID, p.Cause, p.Under} {
			harms[id] = max(harms[id], harm)
		}
	}
	return harms
}
