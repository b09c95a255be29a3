package swift

import (
	"os"
	"testing"
	"time"
)

// absenceStory reads a cluster at chosen times, each time as a new process would.
type absenceStory struct {
	t     *testing.T
	model *reconModel
	saved Placement
	began time.Time
	last  *Overview
}

func newAbsenceStory(t *testing.T, reclaimAge time.Duration) *absenceStory {
	s := &absenceStory{t: t, model: newReconModel(t), began: time.Now()}
	s.saved.ReclaimAges = map[string]map[Kind]time.Duration{reconAddress(1): {Object: reclaimAge}}
	return s
}

// Faults of the first disk of n0.
var (
	works     = func(*DeviceView) {}
	unmounted = func(d *DeviceView) { d.State = Unmounted }
)

// read returns the first disk of n0. A nil fault takes that node down.
func (s *absenceStory) read(after time.Duration, fault func(*DeviceView)) *DeviceView {
	var failures map[string]error
	if fault == nil {
		failures = map[string]error{reconAddress(0) + " time": os.ErrDeadlineExceeded}
	}
	o, _ := s.model.read(nil, failures)
	o.Now = s.began.Add(after)

	d := o.mustNode(s.t, "n0").Devices[0]
	if fault != nil {
		d.UsedAt = o.Now
		fault(d)
	}
	s.saved.trackAbsences(o)
	o.Placement = new(s.saved)
	o.findLapses()
	s.last = o
	return d
}

// watch reads every six hours, up to a time.
func (s *absenceStory) watch(from, to time.Duration, fault func(*DeviceView)) *DeviceView {
	for at := from; at < to; at += 6 * time.Hour {
		s.read(at, fault)
	}
	return s.read(to, fault)
}

func describeLapse(d *DeviceView) string {
	if d.Lapse == nil {
		return "none"
	}
	return [...]string{"nears", "overdue"}[d.Lapse.Stage]
}

func TestALapseComesFromTheTimeThatADiskWasSeenAway(t *testing.T) {
	t.Parallel()
	const week = 7 * day
	for name, c := range map[string]struct {
		reclaimAge time.Duration
		play       func(*absenceStory) *DeviceView
		want       string
	}{
		"five days":             {week, func(s *absenceStory) *DeviceView { return s.watch(0, 5*day, unmounted) }, "none"},
		"the last day":          {week, func(s *absenceStory) *DeviceView { return s.watch(0, 6*day+time.Hour, unmounted) }, "nears"},
		"a disk":                {week, func(s *absenceStory) *DeviceView { return s.watch(0, week, unmounted) }, "overdue"},
		"a node":                {week, func(s *absenceStory) *DeviceView { return s.watch(0, week, nil) }, "overdue"},
		"a node, then its disk": {week, func(s *absenceStory) *DeviceView { s.watch(0, 3*day, nil); return s.watch(3*day, week, unmounted) }, "overdue"},
		"a longer reclaim_age":  {30 * day, func(s *absenceStory) *DeviceView { return s.watch(0, 12*day, nil) }, "none"},
		"an unread reclaim_age": {0, func(s *absenceStory) *DeviceView { return s.watch(0, week, nil) }, "overdue"},
		"a gap":                 {week, func(s *absenceStory) *DeviceView { s.read(0, nil); return s.watch(3*day, 8*day, nil) }, "overdue"},
		"after a quiet week":    {week, func(s *absenceStory) *DeviceView { s.read(0, works); return s.read(9*day, nil) }, "none"},
		"back in between":       {week, func(s *absenceStory) *DeviceView { s.read(0, nil); s.read(day, works); return s.read(9*day, nil) }, "none"},
		"unmounted again after a late return": {week, func(s *absenceStory) *DeviceView {
			s.watch(0, 8*day, unmounted)
			s.read(8*day+time.Hour, works)
			return s.watch(8*day+70*time.Minute, 9*day, unmounted)
		}, "overdue"},
		"unmounted a day after a late return": {week, func(s *absenceStory) *DeviceView {
			s.watch(0, 8*day, unmounted)
			s.read(8*day+time.Hour, works)
			return s.read(9*day, unmounted)
		}, "none"},
		"rebooted after a late return": {week, func(s *absenceStory) *DeviceView {
			s.watch(0, 8*day, nil)
			s.read(8*day+time.Hour, works)
			return s.read(8*day+70*time.Minute, nil)
		}, "none"},
		"a date of 0.8": {week, func(s *absenceStory) *DeviceView {
			s.saved.Replicated = map[string]map[string]time.Time{reconAddress(0): {"object-replicator": s.began.Add(-9 * day)}}
			return s.watch(0, day, nil)
		}, "overdue"},
		"read-only": {week, func(s *absenceStory) *DeviceView {
			s.saved.Unwritable = map[string]string{s.read(0, works).ID(): "is mounted read-only"}
			return s.watch(0, week, func(d *DeviceView) { d.State = ReadOnly })
		}, "overdue"},
		"an empty cluster": {week, func(s *absenceStory) *DeviceView {
			s.read(0, works)
			s.saved.Contents = map[string][]string{}
			for _, d := range s.last.Devices {
				s.saved.recordContents(d.ID(), nil)
			}
			return s.watch(0, week, nil)
		}, "none"},
	} {
		if got := describeLapse(c.play(newAbsenceStory(t, c.reclaimAge))); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestOnlyOldContentsReturnLate(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		seenAway      time.Duration
		before, after string // the identities of its file system
		want          string
	}{
		"the old disk":             {8 * day, "a", "a", "old"},
		"another file system":      {8 * day, "a", "b", ""},
		"no identity before":       {8 * day, "", "a", "unsure"},
		"no identity now":          {8 * day, "a", "", "unsure"},
		"a short outage, long ago": {time.Hour, "a", "a", ""},
	} {
		s := newAbsenceStory(t, 7*day)
		id := s.read(-time.Hour, works).ID()
		s.saved.recordFileSystem(id, c.before, s.began.Add(-time.Hour))
		s.watch(0, c.seenAway, unmounted)
		s.saved.recordFileSystem(id, c.after, s.began.Add(8*day+time.Hour))
		d := s.read(8*day+time.Hour, works)

		got := map[bool]string{true: "unsure"}[d.Return.IsUnsure]
		if d.Return.HasOldContents() {
			got = "old"
		}
		if got != c.want || d.Lapse != nil || s.saved.Absences != nil {
			t.Errorf("%s: got %+v and the absences %v; want %q, and no absence", name, d.Return, s.saved.Absences, c.want)
		}
	}
}

func TestANodeThatWorksHasNoAbsence(t *testing.T) {
	t.Parallel()
	s := newAbsenceStory(t, 7*day)
	node := s.read(0, nil).Node.Name
	s.saved.Unreachable = map[string]UnreachableNode{node: {First: s.began, AtWork: s.began.Add(8 * day), Evidence: evidenceOfSSH}}
	if d := s.read(8*day, nil); d.Lapse != nil || s.saved.Absences != nil {
		t.Errorf("got %+v and the absences %v, want none", d.Lapse, s.saved.Absences)
	}
}

func TestANodeThatIsFirstFoundDownHasNoDate(t *testing.T) {
	t.Parallel()
	for quiet, want := range map[time.Duration]bool{time.Minute: false, 9 * day: true} {
		s := newAbsenceStory(t, 7*day)
		s.read(0, works)
		if got := s.read(quiet, nil).Node.IsDownForAnUnknownTime(); got != want {
			t.Errorf("after %s without a reading: got %t, want %t", quiet, got, want)
		}
	}
}
