package carryover

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringside/backends/docker"
	"ringside/backends/docker/layer"
)

// Compose writes all configs of a container at once: after it has created it or, in later versions, before it starts it.
const (
	composeDelay = 2 * time.Second
	rounding     = time.Second / 2 // it rounds their time to a second
)

// mayHaveComposeWritten reports whether Compose may have written a file at some time.
func mayHaveComposeWritten(l docker.Life, written time.Time) bool {
	if written.Before(l.Created.Add(-composeDelay)) {
		return false
	}

	isBeforeFirstStart := written.Before(l.FirstStart.Add(rounding))
	isAtCreation := l.FirstStart.IsZero() && written.Before(l.Created.Add(composeDelay+rounding))
	isAtLastStart := written.After(l.LastStart.Add(-composeDelay-rounding)) && written.Before(l.LastStart.Add(rounding))
	return isBeforeFirstStart || isAtCreation || (isAtLastStart && written.After(l.LastStop))
}

// findConfigs returns the configs and secrets that Compose has copied into a container, or into its predecessor.
func findConfigs(ctx context.Context, e *docker.Engine, c *docker.Container, starts map[string]layer.Start) (names []string) {
	if known, isLabelled := c.Labels[labelConfigs]; isLabelled || c.Project == "" {
		return checkLabelledConfigs(ctx, e, c, splitPaths(known), starts)
	}

	// What a start unpacks from the image is no newer than the image. But neither is what 0.8 has carried over.
	since := sync.OnceValue(func() time.Time {
		if c.Labels[docker.LabelReplaces] != "" {
			return time.Time{}
		}
		image, _ := e.LineageOf(ctx, c.ImageID) // if in doubt, more is kept
		return image.Built
	})
	life := sync.OnceValue(func() composedLife { return readLife(ctx, e, c) })

	for _, name := range slices.Sorted(maps.Keys(starts)) {
		written := starts[name].FileTime()
		if written.IsZero() {
			continue
		}

		// A config is read-only unless its file says otherwise, and Compose's clock may differ from the engine's.
		isLikely := starts[name].IsReadOnly() && written.After(since()) && !life().wasRunningAt(written)
		if !isLikely && !life().allows(written) {
			continue
		}

		// It comes in an archive, so its time is a whole second, unlike that of a start's own files.
		if _, exact, _ := e.Stat(ctx, c.ID, name); exact.Nanosecond() == 0 { // if in doubt, more is kept
			names = append(names, name)
		}
	}
	return names
}

// findDoubtful returns the configs that only 0.9's label vouches for. Compose's are read-only by default.
func findDoubtful(c *docker.Container, configs []string, starts map[string]layer.Start) []string {
	if _, isLabelled := c.Labels[labelConfigs]; !isLabelled {
		return nil
	}
	confirmed := splitPaths(c.Labels[labelConfirmed])
	return slices.DeleteFunc(slices.Clone(configs), func(name string) bool {
		start, isRead := starts[name]
		return (isRead && start.IsReadOnly()) || slices.Contains(confirmed, name)
	})
}

// composedLife is the life of a container that Compose has made.
type composedLife struct {
	docker.Life
	firstOutput time.Time // stands in for a first start that has waited for other containers
}

func readLife(ctx context.Context, e *docker.Engine, c *docker.Container) composedLife {
	l := composedLife{Life: c.Life()}
	if !l.FirstStart.IsZero() {
		return l
	}
	if c.Started.IsZero() { // it has never run
		l.FirstStart = time.Now()
		return l
	}

	if recalled, found := e.RecallLife(ctx, c.ID); found {
		l.FirstStart = recalled.FirstStart
		l.Starts = recalled.Starts
	} else if c.Labels["com.docker.compose.depends_on"] != "" {
		l.firstOutput = e.FirstOutput(ctx, c.ID)
	}
	return l
}

func (l composedLife) allows(written time.Time) bool {
	const longestSilence = 10 * time.Second
	isOfEarlierStart := l.firstOutput.Before(l.LastStop.Add(-composeDelay))
	precedesOutput := written.After(l.firstOutput.Add(-longestSilence)) && written.Before(l.firstOutput.Add(rounding))
	return mayHaveComposeWritten(l.Life, written) || (isOfEarlierStart && precedesOutput)
}

// wasRunningAt reports whether the container is known to have run at some time, and for a while before it.
func (l composedLife) wasRunningAt(at time.Time) bool {
	return l.Starts == 2 && at.After(l.FirstStart.Add(composeDelay)) && !at.After(l.LastStop)
}

// checkLabelledConfigs leaves out the entries of the label that Compose cannot have written. 0.9 also listed
// what somebody had copied in before a restart. A copy keeps a file's time.
func checkLabelledConfigs(ctx context.Context, e *docker.Engine, c *docker.Container, names []string, starts map[string]layer.Start) []string {
	var readOnlyTimes []time.Time
	for _, name := range names {
		if written := starts[name].FileTime(); !written.IsZero() && starts[name].IsReadOnly() {
			readOnlyTimes = append(readOnlyTimes, written)
		}
	}
	original := sync.OnceValues(func() (docker.Life, bool) { return recallOriginal(ctx, e, c) })

	return slices.DeleteFunc(names, func(name string) bool {
		written := starts[name].FileTime()
		if written.IsZero() || starts[name].IsReadOnly() {
			return false
		}
		if written.After(c.Created) { // somebody has edited it since, so its time says nothing
			return false
		}

		if life, isKnown := original(); isKnown {
			return written.Before(life.LastStart) && !mayHaveComposeWritten(life, written)
		}
		cameWith := func(other time.Time) bool { return other.Sub(written).Abs() <= composeDelay }
		return readOnlyTimes != nil && !slices.ContainsFunc(readOnlyTimes, cameWith)
	})
}

// recallOriginal returns the life of the oldest container that c has replaced.
func recallOriginal(ctx context.Context, e *docker.Engine, c *docker.Container) (_ docker.Life, isKnown bool) {
	replaced := strings.Fields(c.Labels[docker.LabelReplaces])
	if len(replaced) == 0 {
		return docker.Life{}, false
	}

	id := replaced[len(replaced)-1]
	if life, found := e.RecallLife(ctx, id); found {
		return life, true
	}
	original, err := e.Get(ctx, id)
	if err != nil || original.Labels[docker.LabelReplaces]+original.Labels[docker.LabelCopyOf] != "" {
		return docker.Life{}, false
	}
	return original.Life(), true
}
