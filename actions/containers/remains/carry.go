package remains

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"ringside/backends/docker"
)

// carryMost is the number of files and directories that CarryOver copies one by one.
const carryMost = 200

// CarryOver copies what a stopped container has written outside volumes into another one of the same image.
func CarryOver(ctx context.Context, e *docker.Engine, from, to string) error {
	left, err := e.Left(ctx, from)
	if err != nil {
		return err
	}
	names, err := listToCarry(left)
	if err != nil {
		return err
	}

	for _, name := range names {
		if err := e.CopyBetween(ctx, from, to, name); err != nil {
			return err
		}
	}
	return nil
}

func listToCarry(left docker.Left) ([]string, error) {
	if left.Written != 0 && left.Changes == nil {
		return nil, errors.New("the engine does not list the files that it wrote")
	}
	names := worthCarrying(left)
	if len(names) > carryMost {
		return nil, fmt.Errorf("it wrote to more than %d places outside volumes", carryMost)
	}
	return names, nil
}

// worthCarrying returns the changed files and the new directories. None of them touches a mount,
// since a copy would write to the volume that the container's successor is using.
func worthCarrying(left docker.Left) (names []string) {
	touchesMount := func(name string) bool {
		return slices.ContainsFunc(left.Mounts, func(m string) bool {
			return strings.HasPrefix(m+"/", name+"/") || strings.HasPrefix(name, m+"/")
		})
	}

	added, parent := map[string]bool{}, map[string]bool{}
	for _, c := range left.Changes {
		parent[path.Dir(c.Path)] = true
		added[c.Path] = c.Added && !touchesMount(c.Path)
	}
	for _, c := range left.Changes {
		if !parent[c.Path] && !touchesMount(c.Path) && (secret(c.Path) || !disposable.MatchString(c.Path)) {
			names = append(names, top(c.Path, added))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
