package command

import "testing"

func TestRealApplicationWarnsOfARollbackToAnOldPassword(t *testing.T) {
	const deploy = "ringside deploy shop --swap --yes --reason test"
	b := startApplication(t)
	b.shell(`sed -i 's/^    expose: .*/&\n    environment: {PGPASSWORD: hunter2, MOOD: calm}/' compose.yaml && ` + deploy)

	b.shell("sed -i s/calm/busy/ compose.yaml && " + deploy)
	b.expect("ringside rollback shop --yes --accept none 2>&1", "rolled back too: MOOD")

	b.shell("sed -i '/PGPASSWORD\\|POSTGRES_PASSWORD/s/hunter2/hunter3/' compose.yaml")
	b.expect("! "+deploy+" --accept none", "db has another password than your files")
	b.shell("ringside services replace shop db --yes --accept replace/locks-out --reason test && " + deploy)
	b.expect("! ringside rollback shop --yes --accept none", "has an old password for db")
}
