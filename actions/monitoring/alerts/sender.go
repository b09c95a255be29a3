package alerts

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringside/backends/alertmanager"
)

// repeat is how often an Alertmanager hears everything again: it forgets alerts when it restarts.
// That also shows whether it still answers.
const repeat = 30 * time.Second

// Batch is what an Alertmanager should hold now.
type Batch struct {
	Alerts []alertmanager.Alert
	Quiet  []Quiet
	Keep   bool // Quiet may be incomplete, so no silence is ended
}

// Sender keeps one Alertmanager up to date. It is not safe for concurrent use.
type Sender struct {
	Client *alertmanager.Client
	Author string // of its silences; it changes no others

	alerts, silences sent
}

// sent is what was last delivered.
type sent struct {
	keys []string
	at   time.Time
}

func (s sent) due(keys []string, now time.Time) bool {
	return now.Sub(s.at) >= repeat || !slices.Equal(s.keys, keys)
}

// Send delivers what has changed. Silences go first, so that they are there for their alerts.
func (s *Sender) Send(ctx context.Context, b Batch, now time.Time) (alerts, silences error) {
	wanted := map[string]alertmanager.Silence{}
	for _, q := range b.Quiet {
		for _, list := range q.matchers(s.Client.Spec) {
			wanted[keyOf(list)] = alertmanager.Silence{Matchers: list, Comment: text(q.Why), CreatedBy: s.Author, StartsAt: now.Add(-time.Minute), EndsAt: now.Add(lasts)}
		}
	}
	if keys := slices.Sorted(maps.Keys(wanted)); s.silences.due(keys, now) {
		if silences = s.silence(ctx, wanted, b.Keep, now); silences == nil {
			s.silences = sent{keys, now}
		}
	}
	list, keys := slices.Clone(b.Alerts), []string(nil)
	for i, a := range list {
		list[i].Labels = maps.Clone(a.Labels)
		list[i].Labels["fleet"] = s.Client.Spec.Name
		keys = append(keys, fmt.Sprint(a.Labels, a.EndsAt.After(now)))
	}
	if s.alerts.due(keys, now) {
		if alerts = s.Client.Post(ctx, list); alerts == nil {
			s.alerts = sent{keys, now}
		}
	}
	return alerts, silences
}

// silence makes the author's silences the wanted ones. If two copies have made the same silence,
// both keep the one with the lower ID.
func (s *Sender) silence(ctx context.Context, wanted map[string]alertmanager.Silence, keep bool, now time.Time) error {
	have, member, err := s.Client.Silences(ctx, s.Author)
	if err != nil {
		return err
	}
	slices.SortStableFunc(have, func(a, b alertmanager.Silence) int { return strings.Compare(a.ID, b.ID) })
	var errs []error
	var over []string
	for _, x := range have {
		key := keyOf(x.Matchers)
		_, ok := wanted[key]
		switch delete(wanted, key); {
		case !ok && !keep:
			over = append(over, x.ID)
		case ok && x.EndsAt.Sub(now) < lasts/2:
			x.EndsAt = now.Add(lasts)
			errs = append(errs, member.Put(ctx, x))
		}
	}
	for _, x := range wanted {
		errs = append(errs, member.Put(ctx, x))
	}
	for _, id := range over { // last, since a new silence may take its place
		errs = append(errs, member.Expire(ctx, id))
	}
	return errors.Join(errs...)
}

func keyOf(list []alertmanager.Matcher) string {
	var parts []string
	for _, m := range list {
		parts = append(parts, fmt.Sprintf("%q %t %q", m.Name, m.IsRegex, m.Value))
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}
