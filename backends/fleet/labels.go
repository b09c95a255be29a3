package fleet

// Labels that Ringside sets on the containers it creates, so that every console can see what
// they are and who created them.
const (
	LabelService   = "ringside.service"   // name of the service
	LabelColour    = "ringside.colour"    // blue or green
	LabelRun       = "ringside.run"       // ID of the run that created it
	LabelOrder     = "ringside.order"     // deploy time, formatted as a run ID; a resumed run may deploy long after it began
	LabelImage     = "ringside.image"     // as requested: "registry.example/team/web:1.9.2"
	LabelBy        = "ringside.by"        // user who created it
	LabelMigration = "ringside.migration" // "contract" if the release cannot be rolled back instantly
	LabelLock      = "ringside.lock"      // on a lock marker: name of the locked service

	// LabelEnvironment is set on an image at build time. It names the environment that the
	// image is meant for.
	LabelEnvironment = "ringside.environment"
)

// MigrationContract is the LabelMigration value of a release that breaks the previous
// release.
const MigrationContract = "contract"
