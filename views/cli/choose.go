package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/reading/deployed"
	"ringside/backends/docker"
	"ringside/backends/fleet"
	"ringside/backends/fleet/advice"
	"ringside/backends/watch"
)

// Chooser selects targets of one kind from the command line.
type Chooser interface {
	// flags adds the selection flags and name completion.
	Flags(a *App, c *cobra.Command)
	// check rejects an invalid selection before anything is read.
	Check(args []string) error
	// targets resolves the selection and reads the state that guards need.
	Targets(ctx context.Context, a *App, args []string) ([]fleet.Target, *watch.State, error)
}

// TurnTaker is a Chooser that waits for other runs on its one target. It may call act more than once.
type TurnTaker interface {
	InTurn(ctx context.Context, a *App, target fleet.Target, args actions.Args, act func(context.Context) error) error
}

// Finisher is a Chooser that has a say in its command's result.
type Finisher interface {
	Finish(a *App, err error) error
}

// NarrowingFlag is a flag whose comma-separated values narrow a selection. It rejects an empty
// value, so that an unset variable in a script does not select everything.
type NarrowingFlag []string

func (n *NarrowingFlag) String() string { return strings.Join(*n, ",") }

func (n *NarrowingFlag) Type() string { return "stringSlice" } // makes cobra complete the flag more than once

func (n *NarrowingFlag) Set(text string) error {
	values := strings.Split(text, ",")
	if slices.Contains(values, "") {
		return errors.New("a value is empty; if you used a shell variable, check that it is set")
	}
	*n = append(*n, values...)
	return nil
}

// FindContainer returns the container that arg names, or nil if there is none. It tries the full
// name, the name without its run suffix or as lists and plans have it, the service with or
// without its colour, and an ID prefix, in that order.
func FindContainer(f *fleet.Fleet, all []*docker.Container, arg string) (*docker.Container, error) {
	engine, name, qualified := strings.Cut(arg, "/")
	if !qualified {
		engine, name = "", arg
	}
	printed := NameContainers(f, all)
	var found []*docker.Container
	for _, means := range []func(*docker.Container) bool{
		func(c *docker.Container) bool { return c.Name == name },
		func(c *docker.Container) bool {
			return printed[c.ID] == name || fleet.Spoken(c.Name) == name || deployed.IsCalled(f, c, name)
		},
		func(c *docker.Container) bool {
			service := c.Labels[fleet.LabelService]
			return service == name || service != "" && service+"-"+c.Labels[fleet.LabelColour] == name
		},
		func(c *docker.Container) bool { return strings.HasPrefix(c.ID, name) },
	} {
		for _, c := range all {
			if name != "" && (!qualified || c.Engine == engine) && means(c) {
				found = append(found, c)
			}
		}
		if len(found) > 0 {
			break
		}
	}
	switch len(found) {
	case 1:
		return found[0], nil
	case 0:
		return nil, nil
	}
	return nil, Usagef("%q %w: %s; use ENGINE/NAME or more of the ID", arg, ErrAmbiguous, SomeNames(Titles(found)))
}

// ErrAmbiguous means that a name fits several containers.
var ErrAmbiguous = errors.New("is ambiguous")

// Alike suggests containers whose names contain name.
func Alike(all []*docker.Container, name string) string {
	var near []string
	for _, c := range all {
		if name != "" && strings.Contains(c.Name, name) {
			near = append(near, c.Engine+"/"+c.Name)
		}
	}
	if len(near) == 0 {
		return "; see " + advice.Command("containers list").String()
	}
	return "; did you mean " + SomeNames(near) + "?"
}

func Titles(list []*docker.Container) []string {
	var out []string
	for _, c := range list {
		t := c.Engine + "/" + fleet.Spoken(c.Name)
		for _, other := range list {
			if other != c && other.Engine == c.Engine && fleet.Spoken(other.Name) == fleet.Spoken(c.Name) {
				t = fmt.Sprintf("%s/%s (%.12s)", c.Engine, c.Name, c.ID)
			}
		}
		out = append(out, t)
	}
	return out
}
