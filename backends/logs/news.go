package logs

import (
	"cmp"
	"fmt"
	"maps"
	"math/bits"
	"slices"
	"strings"
	"time"

	"ringside/backends/base/chance"
	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/redact"
	"ringside/backends/base/sanitize"
	"ringside/backends/base/secrets"
	"ringside/backends/fleet"
)

// News is a pattern that is new in a period, or far more frequent than before.
type News struct {
	Text    string // of its latest line; masked and short
	Log     *Log
	Count   int
	First   time.Time
	Last    time.Time
	IsError bool
	IsOver  bool // it came often, and has stopped within the period

	Factor     float64 // how many times more frequent; 0 if it is new
	HourBefore float64 // lines an hour
	Literal    string  // a text that its lines contain
}

// When a difference counts.
const (
	minFactor      = 5
	minErrorFactor = 3
	minRepeats     = 5
	byChance       = 1e-4
	errorByChance  = 0.01 // for an error that has never come before
	minErrors      = 3    // new ones, without other trouble
	minSpread      = time.Minute
	minSilence     = 20 * time.Second // of a pattern that has stopped
	minQuiet       = 10 * time.Minute
	minBaseline    = 3 * time.Minute // of a log before a pattern's first line, without other trouble
	minShare       = 0.25            // of all requests, for those that have not failed
)

type novelty int

const (
	usual novelty = iota
	doubtful
	frequent
	novel
)

// finding is a kind that has lines in the period.
type finding struct {
	*kind
	novelty novelty
	news    News
	place   int // among those of its log
}

// ListNews returns the most telling first. isTroubled says that something is known to be wrong. Without that, it
// leaves out what a healthy log has now and then.
func (t *Tally) ListNews(isTroubled bool) (all []News) {
	for _, f := range t.rank(isTroubled) {
		isChatter := f.severity == plain && f.place >= maxPlain
		if !isChatter && (f.novelty > doubtful || (isTroubled && f.novelty == doubtful)) {
			all = append(all, f.quote())
		}
	}
	return all
}

// FindTopError returns the first error of ListNews, or else the period's most frequent one. It leaves out failed requests.
func (t *Tally) FindTopError() (News, bool) {
	for _, f := range t.rank(true) {
		if f.severity >= failure {
			return f.quote(), true
		}
	}
	return News{}, false
}

// ListYoung returns the names of the logs that have too little time before the period to know what is usual in them.
func (t *Tally) ListYoung() (names []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	j := t.newJudge(false)
	for _, name := range slices.Sorted(maps.Keys(t.logs)) {
		if j.Start.Sub(j.findBeginning(t.logs[name])) < minQuiet {
			names = append(names, name)
		}
	}
	return names
}

func (t *Tally) rank(isTroubled bool) []finding {
	t.mu.Lock()
	defer t.mu.Unlock()

	j := t.newJudge(isTroubled)
	kinds := mergeVariants(t.kinds)
	for _, k := range kinds {
		j.note(k)
	}

	var all []finding
	for _, k := range kinds {
		if k.since > 0 && !k.isHeadline {
			all = append(all, j.judge(k))
		}
	}

	slices.SortFunc(all, func(a, b finding) int {
		return cmp.Or(b.weight()-a.weight(), b.news.Count-a.news.Count, b.sample.At.Compare(a.sample.At), b.order-a.order)
	})
	places := map[string]int{}
	for i, f := range all {
		all[i].place = places[f.sample.Log.Name]
		places[f.sample.Log.Name]++
	}
	slices.SortStableFunc(all, func(a, b finding) int { // so that one log does not fill the screen
		return cmp.Or(cmp.Compare(min(b.novelty, frequent), min(a.novelty, frequent)), (b.weight()-b.place)-(a.weight()-a.place))
	})
	return all[:min(len(all), maxNews)]
}

const (
	maxNews  = 50
	maxPlain = 3 // of one log, counting its errors too
)

func (f finding) weight() int {
	const overCosts = 5 // so that a warning that goes on comes before an error that has stopped
	weight := 2*int(f.severity) + int(f.novelty)
	if f.news.IsOver {
		weight -= overCosts
	}
	return weight
}

// mergeVariants joins the patterns that differ in one word, such as a user's name, if there are several.
func mergeVariants(kinds map[kindKey]*kind) (merged []*kind) {
	const minVariants, minWords = 4, 4

	listFamilies := func(k *kind) (families []kindKey) {
		words := strings.Split(k.pattern, " ")
		for i := 0; i < len(words) && len(words) >= minWords; i++ {
			key := k.kindKey
			key.pattern = strings.Join(words[:i], " ") + " \x01 " + strings.Join(words[i+1:], " ")
			families = append(families, key)
		}
		return families
	}
	sizes := map[kindKey]int{}
	for _, k := range kinds {
		for _, family := range listFamilies(k) {
			sizes[family]++
		}
	}

	byFamily := map[kindKey]*kind{}
	for _, k := range kinds {
		best, size := k.kindKey, minVariants-1
		for _, family := range listFamilies(k) {
			if sizes[family] > size {
				best, size = family, sizes[family]
			}
		}
		if byFamily[best] == nil {
			byFamily[best] = new(*k)
			merged = append(merged, byFamily[best])
		} else {
			byFamily[best].absorb(k)
		}
	}
	return merged
}

func (k *kind) absorb(other *kind) {
	k.before += other.before
	k.minutes |= other.minutes
	k.isHeadline = k.isHeadline || other.isHeadline
	k.since += other.since
	k.moments += other.moments
	if other.first.Before(k.first) {
		k.first = other.first
		k.firstLog = other.firstLog
	}
	if other.since > 0 && (k.firstSince.IsZero() || other.firstSince.Before(k.firstSince)) {
		k.firstSince = other.firstSince
	}
	if cmp.Or(other.sample.At.Compare(k.sample.At), other.order-k.order) > 0 {
		k.sample = other.sample
		k.continues = other.continues
		k.order = other.order
	}
}

type rarityKey struct {
	log      *logState
	severity severity
}

type judge struct {
	Period
	isTroubled bool

	opening    time.Time            // of the site: the first line of the oldest busy access log, or From
	beginnings map[string]time.Time // by role, when its first container was made

	requests int               // in the period
	rarities map[rarityKey]int // patterns that came once, before the period: so often that log has something new
}

func (j *judge) note(k *kind) {
	if k.isRequest {
		j.requests += k.since
	}
	if k.before == 1 && k.since == 0 {
		j.rarities[rarityKey{k.firstLog, k.severity}]++
	}
}

// busy is the number of lines from which a log's first one tells when it began.
const busy = 20

func (t *Tally) newJudge(isTroubled bool) *judge {
	j := &judge{Period: t.period, isTroubled: isTroubled, rarities: map[rarityKey]int{}, beginnings: map[string]time.Time{}}
	for _, s := range t.logs {
		if s.requests >= busy {
			j.opening = earliest(cmp.Or(j.opening, s.first), s.first)
		}
		if c, isContainer := s.log.Source.(Container); isContainer {
			j.beginnings[c.role()] = earliest(cmp.Or(j.beginnings[c.role()], j.Until), j.findOwnBeginning(s))
		}
	}
	j.opening = cmp.Or(j.opening, j.From)
	return j
}

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

// role is the same for the containers that replace each other.
func (c Container) role() string {
	labels := c.Container.Labels
	if service := labels[fleet.LabelService]; service != "" {
		return service + "/" + labels[fleet.LabelRole]
	}
	return c.Container.ID
}

// findBeginning returns from when on a log, or the one that it replaces, would have had a line, had there been one.
func (j *judge) findBeginning(s *logState) time.Time {
	if c, isContainer := s.log.Source.(Container); isContainer {
		return j.beginnings[c.role()]
	}
	return j.findOwnBeginning(s)
}

func (j *judge) findOwnBeginning(s *logState) time.Time {
	c, isContainer := s.log.Source.(Container)
	switch {
	case s.lines >= busy && s.first.Before(j.Start): // it may have been rotated, or cut short
		return s.first
	case !isContainer: // nothing says how old an empty file is, but it had no reason for a line before users came
		return earliest(j.opening, s.first)
	case c.Container.Created.After(j.From):
		return c.Container.Created
	}
	return j.From
}

func (j *judge) judge(k *kind) finding {
	f := finding{kind: k, news: k.describe()}
	beginning := j.findBeginning(k.firstLog)
	before, since := max(0, j.Start.Sub(beginning)), j.Until.Sub(j.Start)
	isMinorRequest := k.isRequest && k.severity == plain && float64(k.since) < minShare*float64(j.requests)

	switch quiet := k.first.Sub(beginning); {
	case isMinorRequest, k.isRequest && k.pattern < "400" && before < minSpread:
	case k.before == 0:
		f.novelty = j.judgeUnseen(k, before, quiet)
	case k.cameInBursts(before) && k.countEvents() >= minRepeats && (j.isTroubled || k.severity > warning): // as in an earlier outage
		f.novelty = novel
	case quiet >= minQuiet && boundChance(k.before+k.countEvents(), 0, j.Until.Sub(k.first), quiet) < byChance: // it began before anybody noticed
		f.novelty = novel
		f.news.Count += k.before
		f.news.First = k.first
	default:
		f.news.HourBefore = float64(k.before) / before.Hours()
		f.news.Factor = float64(k.since) / since.Hours() / f.news.HourBefore
		isFarMore := f.news.Factor >= minFactor || (k.severity > warning && f.news.Factor >= minErrorFactor)
		if isFarMore && k.countEvents() >= minRepeats && boundChance(k.countEvents(), k.before, since, before) < byChance {
			f.novelty = frequent
		}
	}

	usualPause := f.news.Last.Sub(f.news.First) / time.Duration(f.news.Count)
	f.news.IsOver = f.news.Count >= minErrors && j.Until.Sub(f.news.Last) > max(minSilence, 10*usualPause)

	isBriefChatter := k.severity <= warning && f.news.Last.Sub(f.news.First) < minSpread
	if isBriefChatter && !j.isTroubled {
		f.novelty = min(f.novelty, doubtful)
	}
	return f
}

// cameInBursts reports whether the usual minute before the period had no such line, nor had the last one, while a
// few had many.
func (k *kind) cameInBursts(before time.Duration) bool {
	const many = 5
	minutes := bits.OnesCount64(k.minutes)
	return k.minutes&1 == 0 && float64(minutes) < before.Minutes()/2 && k.before >= many*minutes
}

// countEvents returns how many separate things have happened in the period. A flood counts for more than its seconds.
func (k *kind) countEvents() int {
	const flood = 10
	if k.severity == fatal { // no scanner causes those
		return k.since
	}
	return max(k.moments, k.since/flood)
}

// judgeUnseen is for a pattern without a line before the period. quiet is how long its log was without it.
func (j *judge) judgeUnseen(k *kind, before, quiet time.Duration) novelty {
	const habit = 3
	isOftenNew := j.rarities[rarityKey{k.firstLog, k.severity}] >= habit
	isError := k.severity > warning

	limit := byChance
	if isError && !isOftenNew {
		limit = errorByChance
	}
	hasBaseline := quiet >= minBaseline || (j.isTroubled && quiet >= minSpread)
	hasSetIn := hasBaseline && k.countEvents() >= minErrors && boundChance(k.countEvents(), 0, j.Until.Sub(k.first), quiet) < limit

	switch {
	case hasSetIn:
		return novel
	case j.isTroubled && !isOftenNew && (isError || before >= minSpread): // a log that is itself new says that it starts
		return novel
	case k.isRequest && !isError:
		return usual
	}
	return doubtful
}

// boundChance returns at most how likely it is that so many lines fall into one time, and so few into the other.
func boundChance(lines, otherLines int, within, other time.Duration) float64 {
	return chance.Bound(int64(lines), int64(lines+otherLines), within.Seconds()/(within+other).Seconds())
}

func (k *kind) describe() News {
	return News{Log: k.sample.Log, Count: k.since, First: k.firstSince, Last: k.sample.At, IsError: k.severity > warning}
}

// leadingTime matches the time with which a line begins, as in "2027/01/04 21:00:00 " or "[2027-01-04T21:00:00.123Z] ".
var leadingTime = lazyregexp.New(`^\[?\d{4}[-/]\d\d[-/]\d\d[ T]\d\d:\d\d:\d\d[\d.,:+Z-]*( UTC| [+-]\d{4})?\]? `)

// quote returns the news with its texts. Masking is slow, so it is only for what is shown.
func (f finding) quote() News {
	text := withoutRequestDetails(strings.TrimSpace(f.sample.Message()))
	if f.isRequest {
		text = f.describeRequests(text)
	}

	n := f.news
	n.Text = shorten(mask(strings.Join(append([]string{mask(text)}, f.continues...), " ")))
	n.Literal = f.findLiteral()
	return n
}

// shorten takes a masked line.
func shorten(text string) string {
	text = sanitize.Line(text)
	return fmt.Sprintf("%.240s", strings.TrimPrefix(text, leadingTime.FindString(text)))
}

func mask(text string) string { return redact.Log(secrets.Mask(text)) }

// findLiteral returns the longest part of the pattern that the sample has, also if that is JSON. It has no secret.
func (f finding) findLiteral() (longest string) {
	if f.isRequest && strings.Contains(f.sample.Text, " "+f.pattern+" ") {
		return " " + f.pattern + " "
	}

	masked := mask(f.sample.Text)
	for _, part := range slices.Concat(strings.Split(f.pattern, "\x00"), strings.Fields(f.pattern)) {
		if part = strings.TrimSpace(part); len(part) > len(longest) && strings.Contains(masked, part) {
			longest = part
		}
	}
	return longest
}
