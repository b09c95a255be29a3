package command

import "testing"

// The backup's files are whole, but its second database does not load. By then the first is replaced.
func TestRealApplicationKeepsItsDataIfARestoreFails(t *testing.T) {
	b := startApplication(t)
	b.withData(`pg 'CREATE TABLE t (n int, v text)'; my 'CREATE TABLE t (n int, v blob)'; write 1`)
	b.shell("ringside services backup shop --to ../bad --yes")
	b.shell(`cd ../bad/* && echo 'TABLE nonsense;' >>wiki.wiki.sql && sed -i /wiki.wiki.sql/d SHA256SUMS && sha256sum wiki.wiki.sql >>SHA256SUMS`)
	b.withData("write 2")

	b.expect("! ringside services restore shop ../bad/*"+quickRestore, "nonsense")
	b.expectData("count '> 0'", 2)
	b.expect("curl -fsS --retry 30 --retry-delay 1 https://shop.example/uploads/2", "2")
	b.shell("ringside services backup shop --yes") // an unfinished restore would block it
}
