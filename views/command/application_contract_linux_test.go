package command

import "testing"

func TestRealApplicationGoesBackOnceItsContractMigrationIsUndone(t *testing.T) {
	const rollback = "ringside rollback shop --yes --accept none"
	b := startApplication(t)
	b.withData(`pg 'CREATE TABLE t (n int, v text)'; my 'CREATE TABLE t (n int, v blob)'; write 1`)
	b.shell("echo 'second release' >www/index.html && ringside deploy shop --swap --contract-migration --yes --accept migration/breaks-live,migration/new --reason test")
	b.expect("! "+rollback, "included a contract migration")

	b.shell("ringside services restore shop latest" + acceptRestore)
	b.shell(rollback)
	b.expect("curl -sS https://shop.example", "first release")
}
