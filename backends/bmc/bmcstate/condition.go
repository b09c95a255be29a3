package bmcstate

import (
	"cmp"
	"slices"
	"strings"
	"time"
	"unique"
)

// Condition sums up the record of a host's parts. It is immutable.
type Condition struct {
	At     time.Time `json:"At"`     // of the oldest reading that it rests on, apart from unconfirmed faults
	Health Health    `json:"Health"` // "" if no part reports any
	Faults []string  `json:"Faults"` // worst first
	Unread string    `json:"Unread"` // why some parts were not read

	Gap     Gap       `json:"Gap,omitempty"`     // the kind of Unread
	Sources []string  `json:"Sources,omitempty"` // the protocols that reported parts
	Failed  []Fault   `json:"Failed,omitempty"`  // the parts behind Faults
	Updated time.Time `json:"Updated,omitzero"`  // by the latest reading
	Power   Power     `json:"Power,omitempty"`   // at that time
	Slow    bool      `json:"Slow,omitempty"`    // a whole reading takes seconds

	// Judged has the labels of the parts whose health is known, one to a line. Hosts of one model share it.
	Judged unique.Handle[string] `json:"-"`
}

// Fault is one thing that is wrong with a host.
type Fault struct {
	Label   string    `json:"Label"` // "drive Bay 1", or all of a fault in the BMC's summary
	Text    string    `json:"Text"`
	Key     string    `json:"Key,omitempty"`    // what acknowledgements and alerts go by, if not Label
	Health  Health    `json:"Health,omitempty"` // "" if only the host's is known
	Kind    string    `json:"Kind,omitempty"`
	Watches string    `json:"Watches,omitempty"` // the kind of part, if an IPMI sensor reports the fault
	Serial  string    `json:"Serial,omitempty"`
	State   PartState `json:"State,omitempty"`
	ReadAt  time.Time `json:"ReadAt,omitzero"`
}

// EventLog labels the fault of a full event log.
const EventLog = "event log"

// Rebuilding is the state of a new drive that is being filled.
const Rebuilding = "rebuilding"

// IsRebuilding reports whether the fault is only that of a new drive that is being filled.
func (f Fault) IsRebuilding() bool { return f.Text == f.Label+": "+Rebuilding }

// PartState says why a part's health is an earlier one.
type PartState string

// Part states; "" if the BMC has reported the part.
const (
	Missing PartState = "missing" // the running host no longer has it
	Unread  PartState = "unread"
)

// AddFault adds a failed part.
func (c *Condition) AddFault(f Fault) {
	c.Health = Worse(c.Health, f.Health)
	c.Failed = append(c.Failed, f)
	c.Faults = append(c.Faults, f.Text)
}

// SetCondition sets f's health from the BMC's own summary and the parts. A summary can report a fault,
// but leaves too much out to prove that there is none.
func (f *Facts) SetCondition(summaryFaults []string, parts *Condition) {
	f.Health = f.Summary
	f.Faults = summaryFaults
	f.Parts = parts

	if parts != nil {
		f.Health = Worse(f.Health, parts.Health)
		f.Faults = slices.Concat(parts.Faults, summaryFaults)
	}
	if f.Health == OK && !f.Examined() {
		f.Health = ""
	}
}

// Examined reports whether all parts have been read.
func (f *Facts) Examined() bool { return f.Parts != nil && f.Parts.Unread == "" }

// ListFaults returns a Fault for each of f.Faults.
func (f *Facts) ListFaults() (faults []Fault) {
	if f.Parts != nil {
		faults = slices.Clone(f.Parts.Failed)
	}
	for _, text := range f.ListSummaryFaults() {
		faults = append(faults, Fault{Label: LabelOf(text), Text: text})
	}
	return faults
}

// ListSummaryFaults returns the faults from the BMC's own summary, without those of parts.
func (f *Facts) ListSummaryFaults() []string {
	if f.Parts == nil {
		return f.Faults
	}
	return f.Faults[min(len(f.Parts.Failed), len(f.Faults)):]
}

// LabelOf returns the part that the text of a fault names.
func LabelOf(fault string) string {
	label, _, _ := strings.Cut(fault, ": ")
	return label
}

// AccountsFor reports whether the record has its own word on a fault that was reported elsewhere.
func (f *Facts) AccountsFor(reported Fault) bool {
	c := f.Parts
	switch {
	case slices.ContainsFunc(f.Faults, func(own string) bool { return strings.Contains(own, reported.Label+": ") }):
		return true
	case c == nil, c.Updated.Before(reported.ReadAt) && !c.Updated.IsZero():
		return false
	case f.Examined() && reported.State != Missing:
		return true
	}
	return c.Judged != unique.Handle[string]{} && slices.Contains(strings.Split(c.Judged.Value(), "\n"), reported.Label)
}

// WithFailedParts returns a copy of f in which just the given parts have failed.
func (f *Facts) WithFailedParts(failed []Fault) *Facts {
	parts := *cmp.Or(f.Parts, &Condition{Gap: GapOld, Unread: "the parts have not been read yet"})
	parts.Failed, parts.Faults = nil, nil
	if parts.Health.Faulty() {
		parts.Health = OK
	}
	for _, fault := range failed {
		parts.AddFault(fault)
	}

	changed := *f
	changed.SetCondition(f.ListSummaryFaults(), &parts)
	return &changed
}
