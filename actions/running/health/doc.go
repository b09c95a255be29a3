// Package health is the one judge of "does it still work?". It notes what works on the wave's hosts and
// engines and in what depends on them, and afterwards watches that until it has settled.
//
// Its words:
//
//   - A place is a host or an engine that is read as one.
//   - A component is one thing in a place that works or does not, such as a unit, a container, a port or a site.
//   - A reading, or snapshot, has a place's components at one moment. "Before" is the reading from before the run.
//   - An expectation is what a place must show after a wave: what worked before, less the run's declared effects.
//   - A ruling is what one reading says about one component. It is fine; settling, if it is too early to tell;
//     excused, if the run meant it to stop; or lost. A loss pauses the run.
//   - A Start is what a step asks of a container that it has started, and Patience the time that a migration gets.
package health
