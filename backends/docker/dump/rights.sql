-- Prints the SQL that gives this database's accounts the same rights in its replacement.
-- keeps_owners is false if that is loaded without its own owners and grants.
SET search_path = '';

SELECT $query$
	SELECT o.* FROM (
		SELECT 'DATABASE', quote_ident(datname), oid, 0::oid, datdba, datacl FROM pg_database WHERE datname = current_database()
		UNION ALL
		SELECT 'SCHEMA', quote_ident(nspname), oid, oid, nspowner, nspacl FROM pg_namespace
		UNION ALL
		SELECT CASE relkind WHEN 'S' THEN 'SEQUENCE' ELSE 'TABLE' END, oid::regclass::text, oid, relnamespace, relowner, relacl
		FROM pg_class WHERE relkind IN ('r', 'p', 'v', 'm', 'f', 'S')
		UNION ALL
		SELECT 'ROUTINE', oid::regprocedure::text, oid, pronamespace, proowner, proacl FROM pg_proc
		UNION ALL
		SELECT 'TYPE', t.oid::regtype::text, t.oid, typnamespace, typowner, typacl
		FROM pg_type t LEFT JOIN pg_class c ON c.oid = typrelid WHERE typtype IN ('d', 'e', 'r') OR relkind = 'c'
	) o (kind, name, id, home, owner, acl)
	WHERE home::regnamespace::text !~ '^(pg_|information_schema$)' AND id NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e')
$query$ AS objects \gset

SELECT $sql$SET search_path = ''; SET synchronous_commit = off;$sql$;

-- The account that owns the most gets all that is new, unless the dump knows it.
SELECT format($sql$
	WITH objects AS (%s)
	SELECT format('ALTER %%s %%s OWNER TO %%I', kind, name, %L)
	FROM (SELECT kind, name FROM objects UNION ALL SELECT 'LARGE OBJECT', oid::text FROM pg_largeobject_metadata) o
	WHERE NOT EXISTS (SELECT FROM objects WHERE pg_get_userbyid(owner) = %2$L AND %3$L) \gexec
$sql$, :'objects', rolname, :'keeps_owners')
FROM (:objects) o JOIN pg_roles r ON r.oid = owner
WHERE NOT rolsuper AND rolname !~ '^pg_' AND (NOT :keeps_owners OR kind = 'DATABASE')
GROUP BY rolname ORDER BY count(*) DESC LIMIT 1;

SELECT format('ALTER %s %s OWNER TO %I;', kind, name, rolname)
FROM (:objects) o JOIN pg_roles r ON r.oid = owner
WHERE NOT rolsuper AND rolname !~ '^pg_';

SELECT format('GRANT %s ON %s %s TO %s%s;', string_agg(privilege_type, ', '), kind, name,
	coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'), CASE WHEN is_grantable THEN ' WITH GRANT OPTION' END)
FROM (:objects) o, aclexplode(acl)
WHERE grantee <> owner
GROUP BY kind, name, grantee, is_grantable;

-- Whoever may use all tables of a schema may use the new ones too.
SELECT format('GRANT %s ON ALL %sS IN SCHEMA %s TO %s;', privilege_type, kind, home::regnamespace, grantee::regrole)
FROM (SELECT *, count(*) OVER (PARTITION BY kind, home) AS total FROM (:objects) o) o, aclexplode(acl)
WHERE NOT :keeps_owners AND kind IN ('TABLE', 'SEQUENCE') AND grantee NOT IN (0, owner)
GROUP BY privilege_type, kind, home, grantee, total HAVING count(*) >= total;

SELECT format('ALTER DEFAULT PRIVILEGES FOR ROLE %s %s GRANT %s ON %s TO %s;', defaclrole::regrole, scope, privilege_type, kinds, grantee::regrole)
	|| CASE WHEN :keeps_owners THEN ''
	ELSE format('GRANT %s ON ALL %s %s TO %s;', privilege_type, kinds, coalesce(scope, 'IN SCHEMA public'), grantee::regrole) END
FROM pg_default_acl, aclexplode(defaclacl), LATERAL (SELECT
	'IN SCHEMA ' || nullif(defaclnamespace, 0)::regnamespace AS scope,
	CASE defaclobjtype WHEN 'r' THEN 'TABLES' WHEN 'S' THEN 'SEQUENCES' WHEN 'f' THEN 'FUNCTIONS' WHEN 'T' THEN 'TYPES' ELSE 'SCHEMAS' END AS kinds) d
WHERE grantee <> 0;

SELECT format('SELECT set_config(%L, %L, false); ALTER %s DATABASE %I SET %1$s FROM CURRENT; RESET %1$s;',
	split_part(setting, '=', 1), substring(setting FROM '=(.*)'), 'ROLE ' || nullif(setrole, 0)::regrole || ' IN', datname)
FROM pg_db_role_setting JOIN pg_database d ON d.oid = setdatabase, unnest(setconfig) setting
WHERE datname = current_database() AND NOT :keeps_owners;
