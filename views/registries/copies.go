package registries

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"ringside/actions"
	"ringside/actions/registries"
	"ringside/backends/base/human"
	"ringside/views/kit"
	"ringside/views/screen"
	"ringside/views/screen/syncs"
)

// drawLastCopies draws a heading and the sync's finished runs, newest first, in at most so many rows.
func (s *Screen) drawLastCopies(p *pair, w, rows int) []string {
	t := s.look.Theme
	lines := []string{" " + t.Strong.Paint("Last copies")}
	for i := range s.snap.Runs {
		r := &s.snap.Runs[i]
		if len(lines) >= rows || !syncs.Of(r, p.Target.Key()) || !r.Status.Final() {
			continue
		}

		glyph, style := screen.StatusLook(t, r.Status)
		age := kit.Fit(screen.Minutes(r.Created, s.snap.Now), 4, true, "") + " ago  "
		line := " " + style.Paint(glyph) + " " + age + describeCopy(r, p.Spec.To) + t.Dim.Paint("  "+r.Actor.User)
		lines = append(lines, kit.Cut(line, w, t.Glyph.Ellipsis))
	}
	if len(lines) == 1 {
		return nil
	}
	return lines
}

// describeCopy says what a run has copied to a registry: "2 tags, 21.0 MB in 2 s, 10.5 MB/s: web:2, api:7".
func describeCopy(r *actions.RunRecord, to string) string {
	var planned int
	var copied []string
	var sent int64
	var began, ended time.Time
	for _, step := range r.Steps {
		if step.Key != registries.StepCopy || step.Target.Scope != to {
			continue
		}
		planned++
		if step.Status != actions.Succeeded {
			continue
		}

		copied = append(copied, step.Target.Name)
		for _, text := range step.Notes[registries.NoteSent] {
			n, _ := strconv.ParseInt(text, 10, 64)
			sent += n
		}
		if began.IsZero() || step.Started.Before(began) {
			began = step.Started
		}
		if step.Ended.After(ended) {
			ended = step.Ended
		}
	}

	if planned == 0 { // the steps of another account are private
		return r.Title + ": " + string(r.Status)
	}

	text := human.Count(len(copied), "tag")
	if r.Status != actions.Succeeded {
		text = fmt.Sprintf("%s after %d of %s", r.Status, len(copied), human.Count(planned, "tag"))
	}
	if took := ended.Sub(began); sent > 0 && took > 0 {
		text += fmt.Sprintf(", %s in %s, %s", human.Size(sent), human.Span(took), syncs.Speed(float64(sent)/took.Seconds()))
	}
	return strings.TrimSuffix(text+": "+human.Few(copied, 2), ": ")
}
