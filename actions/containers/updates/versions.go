package updates

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/distribution/reference"

	"ringside/backends/base/lazyregexp"
	"ringside/backends/base/safe"
)

// Versions names the highest tags that have the shape of a container's own, and higher numbers.
type Versions struct {
	Newer       string // of the same major version
	NewMajor    string
	NotCompared bool  // its tag has no numbers, or no other tag has that shape
	Err         error // why they are unknown
}

var (
	tagWord    = lazyregexp.New(`[0-9A-Za-z]+`)
	commitHash = lazyregexp.New(`^g?[0-9a-f]{7,}$`)
	digits     = lazyregexp.New(`\d+`)
	paddedPart = lazyregexp.New(`\.0\d`)
)

// version is a tag, split into its numbers and the rest.
type version struct {
	tag, shape string
	numbers    []int64
}

// parseTag reads "1.43.3-07dfddaeb-ls99" as the shape "#.#.#-@-ls#" and the numbers 1, 43, 3 and 99.
func parseTag(tag string) version {
	withoutHash := tagWord.ReplaceAllStringFunc(tag, func(word string) string {
		if commitHash.MatchString(word) && strings.ContainsAny(word, "abcdefg") {
			return "@"
		}
		return word
	})

	v := version{tag: tag, shape: digits.ReplaceAllString(withoutHash, "#")}
	for _, word := range digits.FindAllString(withoutHash, -1) {
		n, _ := strconv.ParseInt(word, 10, 64) // one that is too large counts as the largest
		v.numbers = append(v.numbers, n)
	}
	return v
}

// findVersions compares tags that differ only in their numbers, as 16.4-alpine and 16.6-alpine do.
func findVersions(tag string, tags []string) (v Versions) {
	own := parseTag(tag)
	var peers []version
	for _, other := range tags {
		peer := parseTag(other)
		if peer.shape == own.shape && !slices.Equal(peer.numbers, own.numbers) {
			peers = append(peers, peer)
		}
	}
	if peers == nil {
		return Versions{NotCompared: true}
	}
	slices.SortStableFunc(peers, func(a, b version) int { return slices.Compare(a.numbers, b.numbers) })

	highest := own
	for _, peer := range peers {
		if slices.Compare(peer.numbers, own.numbers) < 0 || isOfAnotherSeries(peer, highest, v.NewMajor != "") {
			continue
		}

		highest = peer
		if peer.numbers[0] == own.numbers[0] {
			v.Newer = peer.tag
		} else {
			v.NewMajor = peer.tag
		}
	}
	return v
}

// isOfAnotherSeries keeps a stray tag, such as 20.04.1 or 20240807, from hiding the 5.1.0 that follows 4.6.7.
func isOfAnotherSeries(next, last version, hasNewMajor bool) bool {
	isLeap := next.numbers[0]/2 > last.numbers[0]+1
	hasMoreDigits := len(digits.FindString(next.tag)) > len(digits.FindString(last.tag))+1
	looksLikeDate := hasMoreDigits || paddedPart.MatchString(next.tag)
	return isLeap && (hasNewMajor || looksLikeDate)
}

// CheckVersions returns the versions for each result.
func (k *Checker) CheckVersions(ctx context.Context, results []Result) []Versions {
	r := &round{Checker: k}
	found := make([]Versions, len(results))

	safe.Each("list an image's tags", results, lanes, func(i int, result Result) {
		c := result.Container
		hasNoSuccessor := c.Tag == "" || c.Tag == "latest"
		if hasNoSuccessor || result.Status == Local || result.Unpushed {
			return
		}
		if parseTag(c.Tag).numbers == nil {
			found[i].NotCompared = true
			return
		}

		var tags []string
		err := result.Err
		if err == nil {
			tags, err = r.listTags(ctx, c.Engine, c.Image)
		}
		if err != nil {
			found[i].Err = err
			return
		}
		found[i] = findVersions(c.Tag, tags)
	})
	return found
}

func (r *round) listTags(ctx context.Context, engine, repository string) ([]string, error) {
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

	return once(r, "tags "+named.Name(), func() (tags []string, _ error) {
		err := r.withinLimit(reference.Domain(named), func() (err error) {
			tags, err = client.Tags(ctx, reference.Path(named))
			return err
		})
		return tags, err
	})
}
