// Package swap implements the actions that move users between a service's colours: swap and
// rollback. It also implements retire, which removes the old colour, and settle, which saves
// the live colour in the proxies' configs.
//
// Its words:
//
//   - A release is one version of a service. It runs in a colour, blue or green. The live colour has the users,
//     and the other is idle. A plan moves users From one To the other; Was and Will are their releases.
//   - The switch changes the proxies. A canary first gives the new colour shares of the users, in stages.
//   - The gate tests a colour before the switch, and the watch after it. A leg is one protocol at one address.
//   - The drain waits for the open requests of the old colour, which then stops. To wake it is to start it again.
//   - The way back is a person's rollback, or the undo of a run's steps. Both go by gate.Serving.
//   - A release is unproven if its run has died in the watch. The next deploy begins with an Ending of that swap.
//   - A rival is a run that a rollback takes the service from.
//   - A proxy is Silent, and an engine Deaf, if it did not answer when the plan was made. A Blind proxy counts no
//     errors, and a late one has missed a switch. A Headless service has workers, but no proxy.
package swap
