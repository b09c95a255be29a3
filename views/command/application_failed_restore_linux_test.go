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

// PostgreSQL dumps a check whose function calls another without its schema, but does not load it.
func TestRealApplicationRefusesARollbackToADumpThatDoesNotLoad(t *testing.T) {
	b := startApplication(t)
	b.withData(`pg 'CREATE TABLE t (n int, v text)'; my 'CREATE TABLE t (n int, v blob)'; write 1`)
	b.shell("ringside services backup shop --yes")
	b.withData(`pg "CREATE FUNCTION f(t text) RETURNS text LANGUAGE sql AS 'SELECT t';
CREATE FUNCTION g(t text) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN f(t); END'; ALTER TABLE t ADD CHECK (g(v) IS NOT NULL)"; write 2`)
	b.shell("ringside services restore shop latest" + acceptRestore)

	run := b.shell(`ringside runs list | awk '/restore shop/ {print $1; exit}'`)
	b.expect("! ringside runs rollback "+run+acceptRestore, "The service keeps the restored data")
	b.expectData("count '> 0'", 1)
	b.expect("curl -fsS https://shop.example/uploads/1", "1")
}
