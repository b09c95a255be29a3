package command

import "testing"

func TestRealApplicationRenamesItsDatabase(t *testing.T) {
	const deploy = "ringside deploy shop --swap --start-missing --yes"
	b := startApplication(t)
	b.shell(`sed -i 's/\bdb\b/pg/' compose.yaml ringside.yaml`)

	b.expect("! "+deploy, "stop and remove that container")
	b.withData("docker stop shop-db-1") // its policy would start it with the engine
	b.expect("! "+deploy, "stop and remove that container")

	b.withData("docker update --restart unless-stopped shop-db-1")
	b.shell(deploy)
	b.expect("ringside services backup shop --yes", "PostgreSQL in pg")
}
