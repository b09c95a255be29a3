package registries

import (
	"context"
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"ringside/actions"
	"ringside/backends/base/records"
	"ringside/backends/base/safe"
	"ringside/backends/fleet"
	"ringside/backends/registry"
)

const (
	auditEvery = 20 * time.Hour  // so that a daily sync never misses its turn
	auditLimit = 5 * time.Minute // the next sync checks the other repositories
)

// audit looks for images that have their tag at the target, but have lost parts there. That takes a request
// for each part, so a repository that was whole is left alone for most of a day.
type audit struct {
	env  *actions.Env
	args actions.Args
	only filter
}

// fileOf names the record of when each repository was whole. A run of some tags has its own.
func (a audit) fileOf(s *registry.Sync) string {
	scope := sha256.Sum256([]byte(strings.Join([]string{s.Spec().Name, s.To().Spec().Address, a.args["image-tag"], a.args["only"]}, "\n")))
	return filepath.Join(a.env.StateDir, "mirrors", fmt.Sprintf("%x.json", scope[:8]))
}

// findRepairs returns the damaged tags, and notes on what it could not check.
func (a audit) findRepairs(ctx context.Context, s *registry.Sync, facts *registry.Facts) (repairs []wanted, notes []actions.Finding) {
	isAsked, remembers := a.args["deep"] == "true", a.env.StateDir != ""
	if !isAsked && !remembers {
		return nil, nil
	}
	wholeAt := map[string]time.Time{}
	if remembers && (records.Load(a.fileOf(s), &wholeAt) != nil || wholeAt == nil) {
		wholeAt = map[string]time.Time{}
	}

	due := slices.DeleteFunc(slices.Clone(facts.Repositories), func(r *registry.Repository) bool {
		return !isAsked && a.env.Now().Sub(wholeAt[r.Name]).Abs() < auditEvery
	})
	ctx, cancel := context.WithTimeout(ctx, auditLimit)
	defer cancel()
	damaged, errs := make([][]registry.Tag, len(due)), make([]error, len(due))
	safe.Each("check a mirror's parts", due, tagsAtOnce, func(i int, r *registry.Repository) { damaged[i], errs[i] = s.FindDamaged(ctx, r, a.only.picks(r)) })

	for i, r := range due {
		delete(wholeAt, r.Name)
		for _, t := range damaged[i] {
			repairs = append(repairs, wanted{Repository: r.Name, Tag: t.Name, Digest: t.Source, Was: t.Target, Repair: true})
		}

		if errs[i] != nil {
			f := actions.NewFinding("repair/unread", actions.Note, s.To().Spec().Name+"/"+r.Target, "cannot tell whether its images are complete: "+fleet.Reason(errs[i]))
			f.NoMeans = true
			notes = append(notes, f)
		} else if damaged[i] == nil {
			wholeAt[r.Name] = a.env.Now()
		}
	}

	if remembers && len(due) > 0 {
		_ = records.Save(a.fileOf(s), wholeAt) // or the next sync checks again
	}
	return repairs, actions.Fold(notes)
}

// repairStep has a copier of its own, since a shared one trusts the images that both sides have.
func repairStep(s *registry.Sync, w wanted) actions.Step {
	repository := s.Spec().TargetName(w.Repository)
	isWhole := func(ctx context.Context) (bool, error) {
		one := &registry.Repository{Name: w.Repository, Target: repository, Tags: []registry.Tag{{Name: w.Tag, State: registry.Equal, Target: w.Digest}}}
		damaged, err := s.FindDamaged(ctx, one, map[string]bool{w.Tag: true})
		return damaged == nil && err == nil, err
	}

	return actions.Step{
		Key:         "repair",
		Name:        fmt.Sprintf("repair %s:%s, which has lost parts at %s", repository, w.Tag, s.To().Spec().Name),
		Target:      tagTarget(s.To(), repository, w.Tag),
		Timeout:     copyLimit,
		ShowsWithin: tagLimit,
		Done:        isWhole,
		Do: func(ctx context.Context, pr actions.Progress) error {
			job := registry.Job{Repository: w.Repository, Tag: w.Digest, TargetRepository: repository, Repair: true} // by digest, so that no tag moves
			result, err := s.Copier(nil).Copy(logWaits(ctx, pr), job, bytesOf(pr))
			if err != nil {
				return actions.Alone(err)
			}
			tell(pr, result)

			if whole, err := isWhole(ctx); err == nil && !whole {
				return actions.Alone(fmt.Errorf("%s accepted the missing blobs, but does not serve them: restart it or empty its descriptor cache, then sync again", s.To().Spec().Name))
			}
			return nil
		},
		Undo:   stays,
		Undone: gone,
	}
}
