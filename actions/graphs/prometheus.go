package graphs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringside/actions/store/series"
	"ringside/backends/base/safe"
	"ringside/backends/base/sanitize"
	"ringside/backends/fleet"
	"ringside/backends/prometheus"
)

// prometheusSource answers queries from one Prometheus.
type prometheusSource struct {
	fleet     *fleet.Fleet
	client    *prometheus.Client
	hostLabel string
}

func newPrometheusSources(f *fleet.Fleet) (all []*prometheusSource) {
	for _, spec := range fleet.GraphSources.Of(f) {
		if spec.Prometheus != "" {
			all = append(all, &prometheusSource{fleet: f, client: prometheus.NewClient(f, spec), hostLabel: cmp.Or(spec.HostLabel, "instance")})
		}
	}
	return all
}

// readAll joins the answers of several servers, such as one for each site. The first that has a series gives it.
func readAll(ctx context.Context, sources []*prometheusSource, q series.Query) (series.Answer, error) {
	answers, errs := make([]series.Answer, len(sources)), make([]error, len(sources))
	safe.Each("ask Prometheus", sources, safe.AllAtOnce, func(i int, p *prometheusSource) { answers[i], errs[i] = p.read(ctx, q) })
	if !slices.Contains(errs, nil) {
		return series.Answer{}, errors.Join(errs...)
	}

	all := series.Answer{From: "Prometheus"}
	isKnown := map[series.Key]bool{}
	for i, a := range answers {
		if errs[i] != nil {
			all.Notes = append(all.Notes, sanitize.Line(errs[i].Error()))
			all.IsPartial = true
		}
		all.Notes = append(all.Notes, a.Notes...)
		for _, s := range a.Series {
			if !isKnown[s.Key] {
				isKnown[s.Key] = true
				all.Series = append(all.Series, s)
			}
		}
	}
	all.Sort()
	return all, q.CheckSize(len(all.Series))
}

func explainNoSeries(kind string) string {
	switch kind {
	case fleet.KindHost:
		return `no series of node_exporter matches in this time; "host_label" under "graphs:" names the label with a host's name or address`
	case fleet.KindContainer:
		return `no series of cAdvisor matches in this time; it is found by its name, and by its engine's host in "host_label"`
	}
	return "Prometheus has no series in this time; let it scrape the metrics of serve"
}

const parallelQueries = 4

func (p *prometheusSource) read(ctx context.Context, q series.Query) (a series.Answer, err error) {
	var targets scrapeTargets
	if slices.ContainsFunc(q.Metrics, func(metric string) bool { return expressions[metric].subject == "" }) {
		if targets, err = p.matchTargets(ctx, q.Range); err != nil {
			return a, err
		}
		a.Notes = targets.describeAmbiguous(q.Subjects)
	}

	answers := make([]series.Answer, len(q.Metrics))
	errs := make([]error, len(q.Metrics))
	safe.Each("query Prometheus", q.Metrics, parallelQueries, func(i int, metric string) {
		answers[i], errs[i] = p.readMetric(ctx, q, series.MetricNamed(metric), targets)
	})
	for _, part := range answers {
		a.Series = append(a.Series, part.Series...)
		a.Notes = append(a.Notes, part.Notes...)
	}
	slices.Sort(a.Notes)
	a.Notes = slices.Compact(a.Notes)
	return a, cmp.Or(errs...)
}

func (p *prometheusSource) readMetric(ctx context.Context, q series.Query, m series.Metric, targets scrapeTargets) (a series.Answer, err error) {
	e := expressions[m.Name]
	matchers, canMatch := p.selectSubjects(q.Subjects, m.Kind, e, targets)
	if !canMatch {
		return a, nil
	}

	interval := sampleInterval(q)
	text := e.expand(p.hostLabel, matchers, interval)
	columns := prometheus.Range{First: q.StartOf(1), Step: q.Step, Points: q.Columns}
	byKey := map[series.Key]*series.Series{}
	for _, function := range []string{"avg_over_time", "max_over_time"} {
		// The window lacks a second, since Prometheus 2 would include the last sample of the column before.
		window := int(q.Step.Seconds()) - 1
		found, warnings, err := p.client.QueryRange(ctx, fmt.Sprintf("%s((%s)[%ds:%ds])", function, text, window, int(interval.Seconds())), columns)
		if err != nil {
			return a, err
		}
		a.Notes = append(a.Notes, warnings...)

		for _, s := range found {
			key := series.Key{Subject: p.subjectOf(s.Labels, m.Kind, e, targets), Metric: m.Name, Part: sanitize.Line(s.Labels[e.part])}
			switch {
			case function == "avg_over_time":
				byKey[key] = &series.Series{Key: key, Mean: s.Values}
			case byKey[key] != nil:
				byKey[key].Peak = s.Values
			}
		}
	}

	for key, s := range byKey {
		isWanted := key.Subject != "" && (q.Subjects == nil || slices.Contains(q.Subjects, key.Subject))
		if isWanted && alignGaps(s) {
			a.Series = append(a.Series, *s)
		}
	}
	return a, nil
}

// alignGaps gives the mean and the peak the same gaps, since a scrape may have come between their queries.
func alignGaps(s *series.Series) (hasValues bool) {
	for i := range s.Peak {
		if math.IsNaN(s.Mean[i] + s.Peak[i]) {
			s.Mean[i] = math.NaN()
			s.Peak[i] = math.NaN()
		} else {
			hasValues = true
		}
	}
	return hasValues
}

// sampleInterval is a minute, as in the store. A question about many series or days gets a longer one.
func sampleInterval(q series.Query) time.Duration {
	const samplesOfAll = 12
	switch {
	case q.Subjects == nil:
		return max(time.Minute, (q.Step / samplesOfAll).Truncate(time.Minute))
	case q.Until().Sub(q.Since) > series.KeepMinutes+time.Hour && q.Step >= series.CoarseStep:
		return series.CoarseStep
	}
	return time.Minute
}

// selectSubjects returns the label matchers for the subjects of one kind. canMatch is false if there are none.
func (p *prometheusSource) selectSubjects(subjects []string, kind string, e expression, targets scrapeTargets) (matchers string, canMatch bool) {
	label := cmp.Or(e.subject, p.hostLabel)
	if subjects == nil {
		return label + `!=""`, true
	}

	var values []string
	for _, subject := range subjects {
		t := Target{Subject: subject}
		switch {
		case t.Kind() != kind:
		case kind == fleet.KindContainer:
			_, name, _ := strings.Cut(t.Name(), "/")
			label = "name"
			values = append(values, regexp.QuoteMeta(name))
		case e.subject != "":
			values = append(values, regexp.QuoteMeta(t.Name()))
		case len(targets.ofHost[t.Name()]) == 1:
			values = append(values, regexp.QuoteMeta(targets.ofHost[t.Name()][0]))
		}
	}
	return label + "=~" + strconv.Quote(strings.Join(values, "|")), values != nil
}

// subjectOf returns "" for a series of something that is not in the fleet.
func (p *prometheusSource) subjectOf(labels map[string]string, kind string, e expression, targets scrapeTargets) string {
	name := labels[e.subject]
	switch target := labels[p.hostLabel]; {
	case kind == fleet.KindContainer:
		if engine := targets.engineAt(target); engine != "" {
			name = engine + "/" + labels["name"]
		}
	case e.subject == "":
		name = targets.hostAt[target]
	}

	if name == "" {
		return ""
	}
	return subjectOf(kind, sanitize.Line(name))
}
