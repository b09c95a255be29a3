package build

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

// Checkout is a directory that may be under Git.
type Checkout string

func (c Checkout) git(ctx context.Context, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return output(ctx, nil, "git", append([]string{"-C", string(c)}, args...)...)
}

// Head returns the commit that is checked out, and when it was made.
func (c Checkout) Head(ctx context.Context) (commit string, made time.Time, _ error) {
	line, err := c.git(ctx, "rev-list", "--timestamp", "-1", "HEAD", "--")
	if err != nil {
		return "", made, err
	}

	var seconds int64
	if _, err := fmt.Sscan(line, &seconds, &commit); err != nil || !IsCommit(commit) {
		return "", made, errors.New("git returned no commit")
	}
	return commit, time.Unix(seconds, 0).UTC(), nil
}

// Subject returns the first line of a commit's message, or "" if the checkout lacks that commit.
func (c Checkout) Subject(ctx context.Context, commit string) string {
	if !IsCommit(commit) {
		return ""
	}

	// Unlike "git log", this prints the same under any configuration: "commit 4f2a9c1…\nAdd gift cards".
	lines, _ := c.git(ctx, "rev-list", "--format=%s", "-1", commit, "--")
	_, subject, _ := strings.Cut(lines, "\n")
	return subject
}

// IsCommit reports whether a text is the ID of a commit.
func IsCommit(text string) bool {
	return len(text) >= 7 && strings.Trim(text, "0123456789abcdef") == ""
}

// IsWhole reports whether the checkout has all of its history, unlike the clones of most CI jobs.
func (c Checkout) IsWhole(ctx context.Context) bool {
	answer, _ := c.git(ctx, "rev-parse", "--is-shallow-repository")
	return answer == "false"
}

// Commit is one entry of a history.
type Commit struct{ ID, Subject string }

// Compare returns the commits that only one of two histories has, newest first. It fails if the checkout lacks one.
func (c Checkout) Compare(ctx context.Context, from, to string) (dropped, added []Commit, _ error) {
	if !IsCommit(from) || !IsCommit(to) {
		return nil, nil, errors.New("not a commit")
	}

	// "commit <4f2a9c1…\n< 4f2a9c1… Add gift cards"
	lines, err := c.git(ctx, "rev-list", "--left-right", "--format=%m %H %<(72,trunc)%s", from+"..."+to, "--")
	for line := range strings.SplitSeq(lines, "\n") {
		side, rest, _ := strings.Cut(line, " ")
		id, subject, _ := strings.Cut(rest, " ")
		commit := Commit{ID: id, Subject: strings.TrimSpace(subject)}
		switch side {
		case "<":
			dropped = append(dropped, commit)
		case ">":
			added = append(added, commit)
		}
	}
	return dropped, added, err
}
