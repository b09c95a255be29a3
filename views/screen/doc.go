// Package screen defines the contract between the console and its screens: what a screen
// receives, what it returns and what it can request from the console.
//
// Its words:
//
//   - A System is one kind of thing that Ringside monitors, with its sources, problems and screen.
//   - A Snapshot is the immutable state that screens draw. A Painter builds it.
//   - A Screen is one full-size view. It has pages, and may cover them with a detail view.
//   - A Room holds the screens under one name, and its Strip is the row of tabs for their pages.
//   - A preview shows the selected row beside or below a list. An Answer says in short how a subject is.
//   - An Item is a row of a plain system, which has no screen of its own. Its sign shows how it is.
//   - Act, Go, Menu, Toast and the like are messages with which a screen asks the console for something.
package screen
