package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"ringside/actions"
	"ringside/actions/running/schedule"
	"ringside/views/screen"
)

// Section is one system's part of the output of status.
type Section struct {
	Rows    []any        // for JSON and YAML
	Print   func() error // prints the rows as a table
	Partial bool         // at least one source did not answer
}

// SectionOf returns the section that shows rows. The optional silent function reports
// whether a row represents an unresponsive source.
func SectionOf[T any](w *Output, rows []T, columns []Column[T], silent func(T) bool) Section {
	s := Section{Print: func() error { return Emit(w, rows, columns) }, Partial: silent != nil && slices.ContainsFunc(rows, silent)}
	for _, r := range rows {
		s.Rows = append(s.Rows, r)
	}
	return s
}

// ColumnsOf adapts the columns of T to a row type that contains a T.
func ColumnsOf[Row, T any](columns []Column[T], inner func(Row) T) (out []Column[Row]) {
	for _, c := range columns {
		out = append(out, Column[Row]{c.Title, c.Right, c.Flex, c.Wrap, c.Drop, func(r Row) Cell { return c.Cell(inner(r)) }})
	}
	return out
}

// Entries returns the systems of the loaded fleet.
func (a *App) Entries() []System { return a.declare(a) }

// System is the complete description of a system: its console parts and its command line.
type System struct {
	screen.System
	Commands func() []*cobra.Command        // its top-level commands
	Status   func(*screen.Snapshot) Section // its table in "ringside status"
	Jobs     []schedule.Job                 // what "ringside serve" does for it
	Choosers Choosers                       // one for each kind of target that its actions take
}

// Choosers maps each kind of target to its command-line chooser.
type Choosers map[string]func(actions.Action) Chooser

// Systems returns the console part of every entry.
func (a *App) Systems() screen.Systems { return consoleParts(a.Entries()) }

func consoleParts(entries []System) (out screen.Systems) {
	for _, e := range entries {
		out = append(out, e.System)
	}
	return out
}

// CheckEntries returns an error for the first entry that lacks a required part.
func CheckEntries(entries []System) error {
	if err := consoleParts(entries).Check(); err != nil {
		return err
	}
	for _, e := range entries {
		if e.Commands == nil || e.Status == nil {
			return fmt.Errorf("system %q needs both commands and a status", e.Name)
		}
		for _, x := range e.Actions {
			if !slices.ContainsFunc(entries, func(e System) bool { return e.Choosers[x.Takes] != nil }) {
				return fmt.Errorf("action %s of system %q takes a %s, but no system has a chooser for that", x.ID, e.Name, x.Takes)
			}
		}
	}
	return nil
}
