package powerrules_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"ringside/actions/monitoring/rules/powerrules"
	"ringside/actions/reading/powerlog"
	"ringside/actions/reading/readingtest"
	"ringside/backends/bmc/bmcstate"
	"ringside/backends/fleet"
	"ringside/backends/watch"
)

func ask(want bmcstate.Power, at, until time.Time) powerlog.Request {
	return powerlog.Request{Host: "sw001", Want: want, Verb: bmcstate.TurnOn, By: "aoi", Run: "1kx", At: at, Until: until}
}

func failed(a powerlog.Request) powerlog.Request { a.Failed = true; return a }

func TestPower(t *testing.T) {
	changed := func(now, was bmcstate.Power, since time.Duration) *bmcstate.Facts {
		return &bmcstate.Facts{Power: now, Was: was, Changed: readingtest.Ago(since)}
	}
	for name, tt := range map[string]struct {
		facts *bmcstate.Facts
		asked []powerlog.Request
		want  string
	}{
		"well":                     {&bmcstate.Facts{Power: bmcstate.On, Health: bmcstate.OK}, nil, ""},
		"found off":                {&bmcstate.Facts{Power: bmcstate.Off}, nil, ""},
		"off by itself":            {changed(bmcstate.Off, bmcstate.On, time.Hour), nil, "critical sw001: powered off unexpectedly"},
		"going off by itself":      {changed(bmcstate.TurningOff, bmcstate.On, time.Minute), nil, "critical sw001: powered off unexpectedly"},
		"just now":                 {changed(bmcstate.Off, bmcstate.On, time.Second), nil, ""},
		"off as asked":             {changed(bmcstate.Off, bmcstate.On, time.Minute), []powerlog.Request{ask(bmcstate.Off, readingtest.Ago(2*time.Minute), readingtest.Ago(time.Minute))}, ""},
		"off, under way":           {changed(bmcstate.Off, bmcstate.On, time.Minute), []powerlog.Request{ask(bmcstate.Off, readingtest.Ago(2*time.Minute), time.Time{})}, ""},
		"off long after":           {changed(bmcstate.Off, bmcstate.On, time.Minute), []powerlog.Request{ask(bmcstate.Off, readingtest.Ago(3*time.Hour), readingtest.Ago(2*time.Hour))}, "critical sw001: powered off unexpectedly"},
		"off before it was asked":  {changed(bmcstate.Off, bmcstate.On, time.Hour), []powerlog.Request{ask(bmcstate.Off, readingtest.Ago(2*time.Minute), readingtest.Ago(time.Minute))}, "critical sw001: powered off unexpectedly"},
		"off late after a failure": {changed(bmcstate.Off, bmcstate.On, time.Minute), []powerlog.Request{failed(ask(bmcstate.Off, readingtest.Ago(15*time.Minute), readingtest.Ago(12*time.Minute)))}, ""},
		"off in a cycle":           {changed(bmcstate.Off, bmcstate.On, 10*time.Second), []powerlog.Request{{Host: "sw001", Verb: bmcstate.Cycle, Want: bmcstate.On, At: readingtest.Ago(12 * time.Second)}}, ""},
		"off when on was asked":    {changed(bmcstate.Off, bmcstate.On, time.Minute), []powerlog.Request{ask(bmcstate.On, readingtest.Ago(2*time.Minute), readingtest.Ago(90*time.Second))}, "critical sw001: powered off unexpectedly"},
		"lost since the start":     {&bmcstate.Facts{Power: bmcstate.Off}, []powerlog.Request{ask(bmcstate.On, readingtest.Ago(2*time.Hour), readingtest.Ago(time.Hour))}, "critical sw001: powered off unexpectedly after aoi turned it on"},
		"lost long ago":            {&bmcstate.Facts{Power: bmcstate.Off}, []powerlog.Request{ask(bmcstate.On, readingtest.Ago(50*time.Hour), readingtest.Ago(49*time.Hour))}, ""},
		"off was asked later":      {&bmcstate.Facts{Power: bmcstate.Off}, []powerlog.Request{ask(bmcstate.On, readingtest.Ago(2*time.Hour), readingtest.Ago(2*time.Hour)), ask(bmcstate.Off, readingtest.Ago(time.Hour), readingtest.Ago(time.Hour))}, ""},
		"on by itself":             {changed(bmcstate.On, bmcstate.Off, time.Minute), nil, "warning sw001: powered on unexpectedly"},
		"on by itself, old":        {changed(bmcstate.On, bmcstate.Off, 2*time.Hour), nil, ""},
		"overdue":                  {&bmcstate.Facts{Power: bmcstate.On}, []powerlog.Request{ask(bmcstate.Off, readingtest.Ago(20*time.Minute), time.Time{})}, "warning sw001: still on; aoi requested off"},
		"not overdue":              {&bmcstate.Facts{Power: bmcstate.On}, []powerlog.Request{ask(bmcstate.Off, readingtest.Ago(2*time.Minute), time.Time{})}, ""},
		"not done":                 {&bmcstate.Facts{Power: bmcstate.On}, []powerlog.Request{failed(ask(bmcstate.Off, readingtest.Ago(20*time.Minute), readingtest.Ago(17*time.Minute)))}, "warning sw001: still on; aoi requested off"},
		"unknown":                  {&bmcstate.Facts{Power: bmcstate.Unknown}, []powerlog.Request{failed(ask(bmcstate.Off, readingtest.Ago(20*time.Minute), readingtest.Ago(17*time.Minute)))}, ""},
		"ill":                      {&bmcstate.Facts{Power: bmcstate.On, Health: bmcstate.Critical, Faults: []string{"main power fault", "cooling fault"}}, nil, "critical sw001: main power fault, cooling fault"},
		"ailing":                   {&bmcstate.Facts{Power: bmcstate.On, Health: bmcstate.Warning}, nil, "warning sw001: health is warning"},
		"insecure":                 {&bmcstate.Facts{Power: bmcstate.On, Insecure: "cipher suite 3"}, nil, "warning sw001: BMC connection is not verified"},
	} {
		f, s := readingtest.Rack(1, fleet.Reading{At: readingtest.Noon, Facts: tt.facts})
		list := powerrules.Problems(f, s, tt.asked, nil, readingtest.Noon)
		if got := readingtest.Describe(list); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
		for _, p := range list {
			if p.Why == "" || p.Do == "" || p.ID == "" || p.System != "bmc" {
				t.Errorf("%s: incomplete: %+v", name, p)
			}
		}
		// For a host on hold, critical problems become warnings and warnings are dropped.
		want := ""
		if rest, ok := strings.CutPrefix(tt.want, "critical"); ok {
			want = "warning" + rest + " (on hold: aoi: disk swap)"
		}
		if got := readingtest.Describe(powerrules.Problems(f, s, tt.asked, map[string]string{"sw001": "aoi: disk swap"}, readingtest.Noon)); got != want {
			t.Errorf("%s on hold: %q, want %q", name, got, want)
		}
	}
}

func TestBMCTroubles(t *testing.T) {
	fail := func(t bmcstate.Trouble) error {
		return &fleet.Error{Where: "bmc sw001", Op: "read power", Trouble: t, Why: "why"}
	}
	known := fleet.Reading{At: readingtest.Ago(time.Hour), Facts: &bmcstate.Facts{Power: bmcstate.Off, Health: bmcstate.Critical, Changed: readingtest.Ago(2 * time.Hour), Was: bmcstate.On}}
	for name, tt := range map[string]struct {
		readings []fleet.Reading
		want     string
	}{
		"silent from the start": {[]fleet.Reading{{At: readingtest.Noon, Err: fail(bmcstate.Silent)}}, "warning sw001: BMC silent"},
		"silent since":          {[]fleet.Reading{known, {At: readingtest.Ago(time.Minute), Err: fail(bmcstate.Silent)}}, "warning sw001: BMC silent"},
		"one reading missed":    {[]fleet.Reading{{At: readingtest.Ago(20 * time.Second), Facts: &bmcstate.Facts{Power: bmcstate.On}}, {At: readingtest.Ago(5 * time.Second), Err: fail(bmcstate.Silent)}}, ""},
		"wrong password":        {[]fleet.Reading{known, {At: readingtest.Noon, Err: fail(bmcstate.WrongPassword)}}, "warning sw001: BMC rejects the password"},
		"full":                  {[]fleet.Reading{{At: readingtest.Noon, Err: fail(bmcstate.SessionsFull)}}, "warning sw001: BMC has no free sessions"},
		"tls":                   {[]fleet.Reading{{At: readingtest.Noon, Err: fail(bmcstate.BadTLS)}}, "warning sw001: BMC certificate is not trusted"},
		"anything":              {[]fleet.Reading{{At: readingtest.Noon, Err: errors.New("x")}}, "warning sw001: BMC cannot be read"},
		"nothing heard":         {[]fleet.Reading{{At: readingtest.Ago(5 * time.Minute), Facts: &bmcstate.Facts{Power: bmcstate.On}}}, "warning sw001: no updates from the BMC"},
	} {
		f, s := readingtest.Rack(1, tt.readings...)
		if got := readingtest.Describe(powerrules.Problems(f, s, nil, nil, readingtest.Noon)); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
	f, s := readingtest.Rack(1, known, fleet.Reading{At: readingtest.Ago(time.Minute), Err: fail(bmcstate.Silent)})
	if p := powerrules.Problems(f, s, nil, nil, readingtest.Noon)[0]; !strings.Contains(p.Why, "last known power state: off") || !p.Since.Equal(readingtest.Ago(time.Minute)) {
		t.Errorf("%+v", p)
	}
}

// A problem shared by many hosts is reported once, for their rack or site.
func TestFoldedProblems(t *testing.T) {
	silent := &fleet.Error{Trouble: bmcstate.Silent, Why: "no answer"}
	f, store := &fleet.Fleet{}, watch.NewStore()
	add := func(rack string, n, ill int, put func(source string, i int)) {
		for i := range n {
			h := fleet.Host{Name: fmt.Sprintf("%sn%02d", rack, i+1), Site: "tokyo", Rack: rack, BMC: &fleet.BMC{}}
			f.Hosts = append(f.Hosts, h)
			if i < ill {
				put("bmc/"+h.Name, i)
			} else {
				store.Put(fleet.Reading{Source: "bmc/" + h.Name, At: readingtest.Noon, Facts: &bmcstate.Facts{Power: bmcstate.On}})
			}
		}
	}
	mute := func(source string, i int) {
		store.Put(fleet.Reading{Source: source, At: readingtest.Noon.Add(-time.Duration(i) * time.Second), Err: silent})
	}
	add("r12", 40, 38, mute)
	add("r13", 3, 3, mute)
	add("r14", 10, 10, mute)
	add("r15", 6, 6, func(source string, _ int) {
		store.Put(fleet.Reading{Source: source, At: readingtest.Noon, Facts: &bmcstate.Facts{Power: bmcstate.Off, Was: bmcstate.On, Changed: readingtest.Ago(time.Minute)}})
	})
	list := powerrules.Problems(f, store.State(), nil, nil, readingtest.Noon)
	want := `critical tokyo/r15: 6 hosts powered off unexpectedly in rack r15
critical tokyo/r14: all 10 BMCs silent in rack r14
warning r13n01: BMC silent
warning tokyo/r12: 38 BMCs silent in rack r12
warning r13n02: BMC silent
warning r13n03: BMC silent`
	lines := func(s string) map[string]bool {
		m := map[string]bool{}
		for l := range strings.Lines(s + "\n") {
			m[strings.TrimSpace(l)] = true
		}
		return m
	}
	got := readingtest.Describe(list)
	for l := range lines(want) {
		if !lines(got)[l] {
			t.Errorf("not told: %s\n%s", l, got)
		}
	}
	if len(list) != 6 {
		t.Errorf("%d problems:\n%s", len(list), got)
	}
	for _, p := range list {
		if p.Subject.Kind == fleet.KindRack && p.Subject.Name == "r12" && (!strings.HasPrefix(p.Why, "r12n[01-38]; first: no answer") || !p.Since.Equal(readingtest.Noon.Add(-37*time.Second))) {
			t.Errorf("%+v", p)
		}
	}
	// Problems in more than two racks are merged by site.
	add("r16", 5, 5, mute)
	if got := readingtest.Describe(powerrules.Problems(f, store.State(), nil, nil, readingtest.Noon)); !strings.Contains(got, "warning tokyo: 56 BMCs silent at tokyo") || strings.Contains(got, "rack r12") {
		t.Error(got)
	}
	// A few in each rack, but many across the site.
	f, store = &fleet.Fleet{}, watch.NewStore()
	for i := range 6 {
		add(fmt.Sprint("r2", i), 2, 1, mute)
	}
	if got := readingtest.Describe(powerrules.Problems(f, store.State(), nil, nil, readingtest.Noon)); got != "warning tokyo: 6 BMCs silent at tokyo" {
		t.Error(got)
	}
	// Unverified connections are always reported per site.
	f, s := readingtest.Rack(3, fleet.Reading{At: readingtest.Noon, Facts: &bmcstate.Facts{Power: bmcstate.On, Insecure: "TLS is not verified"}})
	if got := readingtest.Describe(powerrules.Problems(f, s, nil, nil, readingtest.Noon)); got != "warning tokyo: 3 BMCs are not verified at tokyo" {
		t.Error(got)
	}
}

func BenchmarkPower1000(b *testing.B) {
	f, s := readingtest.Rack(1000, fleet.Reading{At: readingtest.Noon, Facts: &bmcstate.Facts{Power: bmcstate.On, Health: bmcstate.OK}})
	var asked []powerlog.Request
	for i := range 1000 {
		a := ask(bmcstate.On, readingtest.Ago(time.Hour), readingtest.Ago(time.Hour))
		a.Host = fmt.Sprintf("sw%03d", i+1)
		asked = append(asked, a)
	}
	for b.Loop() {
		if p := powerrules.Problems(f, s, asked, nil, readingtest.Noon); len(p) > 0 {
			b.Fatal(readingtest.Describe(p))
		}
	}
}
