package updates

import (
	"context"
	"errors"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"github.com/distribution/reference"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/records"
	"ringside/backends/base/safe"
)

// Versions names the highest tags that have the shape of a container's own, and a higher version.
type Versions struct {
	Newer    string // of the same major version
	NewMajor string
	Err      error // why they are unknown
}

var (
	versionTag = lazyregexp.New(`^v?\d{1,18}(\.\d{1,18})*([^\d.].*)?$`)
	leading    = lazyregexp.New(`^v?[\d.]+`)
	digits     = lazyregexp.New(`\d+`)
)

func numbersIn(text string) (numbers []int64) {
	for _, word := range digits.FindAllString(text, -1) {
		n, _ := strconv.ParseInt(word, 10, 64) // one that is too large counts as the largest
		numbers = append(numbers, n)
	}
	return numbers
}

// findVersions compares tags that differ only in their numbers, as 16.4-alpine and 16.6-alpine do.
func findVersions(own string, tags []string) (v Versions) {
	shapeOf := func(tag string) string { return digits.ReplaceAllString(tag, "#") }
	versionOf := func(tag string) []int64 { return numbersIn(leading.FindString(tag)) }
	shape, version := shapeOf(own), versionOf(own)

	for _, tag := range tags {
		isDateOrCommit := len(digits.FindString(tag)) > len(digits.FindString(own))+1
		if shapeOf(tag) != shape || isDateOrCommit || slices.Compare(versionOf(tag), version) <= 0 {
			continue
		}

		highest := &v.NewMajor
		if versionOf(tag)[0] == version[0] {
			highest = &v.Newer
		}
		if slices.Compare(numbersIn(tag), numbersIn(*highest)) > 0 {
			*highest = tag
		}
	}
	return v
}

// CheckVersions returns the versions for each result. It keeps the lists of tags for a day, in stateDir.
func (k *Checker) CheckVersions(ctx context.Context, results []Result, stateDir string) []Versions {
	r := &round{Checker: k}
	found := make([]Versions, len(results))

	safe.Each("list an image's tags", results, lanes, func(i int, result Result) {
		c := result.Container
		if !versionTag.MatchString(c.Tag) || result.Status == Local || result.Unpushed {
			return
		}

		var tags []string
		err := result.Err
		if err == nil {
			tags, err = r.listTags(ctx, c.Engine, c.Image, stateDir)
		}
		found[i] = findVersions(c.Tag, tags)
		found[i].Err = err
	})
	return found
}

// tagList is the tags of a repository that look like versions. It is stored.
type tagList struct {
	At   time.Time `json:"at"`
	Tags []string  `json:"tags"`
}

const tagsLast = 24 * time.Hour

func tagFile(stateDir, repository string) string {
	return filepath.Join(stateDir, "tags", url.QueryEscape(repository)+".json")
}

func (r *round) listTags(ctx context.Context, engine, repository, stateDir string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, checkLimit)
	defer cancel()

	named, err := reference.ParseNormalizedNamed(repository)
	if err != nil {
		return nil, err
	}
	e, _ := r.engines.Engine(engine) // the container was read from it
	client := r.clientFor(ctx, e, reference.Domain(named))
	if client == nil {
		return nil, errors.New("only the engine reaches the registry, and it cannot list tags")
	}

	return once(r, "tags "+named.Name(), func() ([]string, error) {
		var list tagList
		file := tagFile(stateDir, named.Name())
		if err := records.Load(file, &list); err == nil && time.Since(list.At).Abs() < tagsLast {
			return list.Tags, nil
		}

		list.At = time.Now()
		err := r.withinLimit(reference.Domain(named), func() (err error) {
			list.Tags, err = client.Tags(ctx, reference.Path(named))
			return err
		})
		if err != nil {
			return nil, err
		}

		list.Tags = slices.DeleteFunc(list.Tags, func(tag string) bool { return !versionTag.MatchString(tag) })
		_ = records.Save(file, list) // without it, the next check lists them again
		return list.Tags, nil
	})
}
