package problem

// HealthProblem begins the ID of a problem of a host's hardware.
const HealthProblem = "bmc/health/"

// HungProblem begins the ID of a hung host's problem.
const HungProblem = "bmc/hung/"

// JumpProblem begins the ID of a failed jump host's problem.
const JumpProblem = "ssh/jump/"

const UnseenProblem = "ssh/unseen"

// ServeSystem is the System of the problems that only one "ringside serve" can see.
const ServeSystem = "serve"
