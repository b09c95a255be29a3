-- The timeline, and what lets the database notice a restore or another fleet.

CREATE TABLE ringside.identity (       -- one row
	era         text NOT NULL,         -- changes whenever writes may have been lost
	place       text NOT NULL,         -- see ringside.place
	wal         text NOT NULL,         -- see ringside.wal
	restored    timestamptz,           -- when a restore or a loss was last noticed
	fleet       text NOT NULL DEFAULT '',
	environment text NOT NULL DEFAULT '',
	addresses   text[] NOT NULL DEFAULT '{}', -- hashes
	machines    text[] NOT NULL DEFAULT '{}'  -- hashes of the names of hosts with a BMC
);

CREATE TABLE ringside.bastions (
	id   text PRIMARY KEY,
	name text NOT NULL,
	mark bigint NOT NULL,              -- counts its writes; the bastion keeps a copy
	era  text NOT NULL,                -- the last for which it has uploaded its journal
	seen timestamptz NOT NULL
);

CREATE TABLE ringside.events (         -- rows are only added and pruned
	seq   bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
	id    text COLLATE "C" NOT NULL UNIQUE,
	at    bigint NOT NULL,
	kind  text NOT NULL,
	key   text COLLATE "C" NOT NULL,
	value text NOT NULL,
	role  name NOT NULL,
	body  text NOT NULL
);
CREATE INDEX ON ringside.events (at);
CREATE INDEX ON ringside.events (key, at) WHERE key <> '';

CREATE TABLE ringside.event_subjects (
	subject text COLLATE "C",
	at      bigint,
	seq     bigint REFERENCES ringside.events ON DELETE CASCADE,
	PRIMARY KEY (subject, at, seq)
);
CREATE INDEX ON ringside.event_subjects (seq);

CREATE TABLE ringside.observations (   -- the latest of each key
	key     text COLLATE "C" PRIMARY KEY,
	value   text NOT NULL,
	at      bigint NOT NULL,
	body    text NOT NULL,
	version bigint NOT NULL UNIQUE
);
CREATE INDEX ON ringside.observations (at) WHERE value = '';

CREATE INDEX ON ringside.runs (created) WHERE status IN ('pending', 'running', 'interrupted');

-- place changes when a dump is restored, since that creates the tables again.
CREATE FUNCTION ringside.place() RETURNS text LANGUAGE sql AS $$
	SELECT to_regclass('ringside.requests')::oid::text
$$;

-- wal changes with a promotion or a recovery to a point in time. Some hosted databases hide it.
CREATE FUNCTION ringside.wal() RETURNS text LANGUAGE plpgsql AS $$
BEGIN
	RETURN left(pg_walfile_name(pg_current_wal_lsn()), 8);
EXCEPTION WHEN OTHERS THEN
	RETURN '';
END $$;

INSERT INTO ringside.identity VALUES (md5(clock_timestamp()::text || random()), ringside.place(), ringside.wal());

-- begin_era makes every bastion upload its journal again, unless another call has just done that.
CREATE FUNCTION ringside.begin_era(after text) RETURNS void LANGUAGE plpgsql AS $$
BEGIN
	UPDATE ringside.identity SET era = md5(clock_timestamp()::text || random()), place = ringside.place(), wal = ringside.wal() WHERE era = after;
	IF FOUND THEN
		-- Bastions still have tokens and versions from the lost time, so none may be given out again.
		PERFORM setval('ringside.tokens', greatest(nextval('ringside.tokens'), (extract(epoch FROM clock_timestamp()) * 1e6)::bigint));
		UPDATE ringside.requests SET state = 'waiting', approver = NULL, note = 'its approval was reset after a restore or failover: it may have been used'
		WHERE state = 'approved';
	END IF;
END $$;

-- check_fleet refuses a configuration of another fleet, and otherwise learns from it.
CREATE FUNCTION ringside.check_fleet(f jsonb) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
	own    ringside.identity;
	theirs text[] := ringside.texts(f->'addresses');
	why    text;
BEGIN
	SELECT * INTO own FROM ringside.identity;
	why := CASE
		WHEN own.fleet <> '' AND f->>'name' <> '' THEN CASE WHEN own.fleet <> f->>'name' THEN 'named ' || own.fleet END
		WHEN own.addresses && theirs THEN NULL
		WHEN own.environment <> '' AND f->>'environment' NOT IN ('', own.environment) THEN 'whose environment is ' || own.environment
		WHEN own.machines && ringside.texts(f->'machines') THEN 'whose hosts have the same names but other addresses' END;
	IF why IS NOT NULL THEN
		RAISE 'it belongs to another fleet, %', why USING ERRCODE = 'RS001';
	END IF;

	UPDATE ringside.identity SET fleet = f->>'name' WHERE fleet = '' AND f->>'name' <> '';
	UPDATE ringside.identity SET environment = f->>'environment' WHERE environment = '' AND f->>'environment' <> '';
	UPDATE ringside.identity SET addresses = (theirs || ARRAY(SELECT unnest(addresses) EXCEPT SELECT unnest(theirs)))[:2000],
		machines = ARRAY(SELECT unnest(machines) UNION SELECT unnest(ringside.texts(f->'machines')) ORDER BY 1 LIMIT 2000)
	WHERE NOT addresses @> theirs;
END $$;

-- attend comes before every call, in its transaction. If a bastion remembers more writes than the
-- database has counted for it, the database has gone back in time.
CREATE FUNCTION ringside.attend(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	own        ringside.identity;
	was        ringside.bastions;
	remembered bigint := p->'mark';
	counted    bigint;
	lost       boolean;
BEGIN
	IF current_setting('transaction_read_only')::boolean THEN
		RAISE read_only_sql_transaction USING MESSAGE = 'it is read-only';
	END IF;
	IF p ? 'fleet' THEN
		PERFORM ringside.check_fleet(p->'fleet');
	END IF;

	SELECT * INTO own FROM ringside.identity;
	SELECT * INTO was FROM ringside.bastions WHERE id = p->>'bastion';
	lost := coalesce(was.mark, 0) < remembered;
	IF own.place <> ringside.place() OR own.wal <> ringside.wal() OR lost AND (own.era = p->>'era' OR own.restored IS NULL OR own.restored < (p->>'written')::timestamptz) THEN
		PERFORM ringside.begin_era(own.era);
		UPDATE ringside.identity SET restored = clock_timestamp() WHERE lost OR own.place <> place;
		SELECT * INTO own FROM ringside.identity;
	END IF;

	IF was.id IS NULL AND p->>'bastion' <> '' THEN
		INSERT INTO ringside.bastions VALUES (p->>'bastion', session_user || '@' || (p->>'host'), remembered, own.era, now()) ON CONFLICT DO NOTHING;
	END IF;
	-- Even a reader writes now and then, so that it notices a database that cannot. No call waits
	-- for another of its bastion.
	IF lost OR p ? 'writes' OR p ? 'fleet' OR was.era <> p->>'era' OR was.seen < now() - interval '10 seconds' THEN
		UPDATE ringside.bastions SET mark = greatest(mark, remembered) + (p ? 'writes')::integer, era = coalesce(nullif(p->>'era', ''), era), seen = now()
		WHERE id = (SELECT id FROM ringside.bastions WHERE id = p->>'bastion' FOR UPDATE SKIP LOCKED) RETURNING mark INTO counted;
	END IF;

	RETURN jsonb_build_object('era', own.era, 'mark', counted, 'now', clock_timestamp(), 'restore', CASE WHEN own.restored > now() - interval '7 days' THEN
		jsonb_build_object('id', md5(extract(epoch FROM own.restored)::text), 'at', own.restored, 'missing',
			(SELECT jsonb_agg(name ORDER BY name) FROM ringside.bastions WHERE era <> own.era AND seen > own.restored - interval '30 days')) END);
END $$;

-- mend_runs takes the runs of a journal that the database lacks, or has in an earlier state. It returns their number.
CREATE FUNCTION ringside.mend_runs(list jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	p     jsonb;
	was   ringside.runs;
	taken integer := 0;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtext('ringside.runs'));
	FOR p IN SELECT jsonb_array_elements(list->'runs') LOOP
		SELECT * INTO was FROM ringside.runs WHERE id = p->>'id' FOR UPDATE;
		IF was.id IS NULL OR p->'attempts' ? was.attempts[1] AND (was.attempts[1] <> p->'attempts'->>0 OR was.ended = 0 AND (p->'ended')::bigint <> 0) THEN
			PERFORM ringside.store(p);
			taken := taken + 1;
		END IF;
	END LOOP;
	UPDATE ringside.requests q SET state = 'void', note = 'it has been used'
	WHERE state IN ('waiting', 'approved') AND (requester = session_user AND list->'used' ? id OR EXISTS (SELECT FROM ringside.runs r WHERE r.id = q.id));
	RETURN to_jsonb(taken);
END $$;

-- write_notes stores notes. One that waited in a journal does not replace a later one. Schema 1 kept
-- a hold under its target's key, and journals still have such holds: of two people's, the earlier
-- gets a key of its own.
CREATE OR REPLACE FUNCTION ringside.write_notes(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	n record;
BEGIN
	FOR n IN SELECT * FROM jsonb_to_recordset(p->'notes') AS x(kind text, key text, body text, gone boolean, until timestamptz, at timestamptz) LOOP
		IF n.kind = 'hold' AND n.key NOT LIKE '%#%' AND NOT n.gone AND NOT p ? 'again' THEN
			INSERT INTO ringside.notes SELECT o.kind, o.key || '#' || md5(h.body), h.body, false, h.until, h.at, h.role
			FROM ringside.notes o, LATERAL (VALUES (o.body, o.until, o.at, o.role), (n.body, n.until, n.at, session_user)) h (body, until, at, role)
			WHERE (o.kind, o.key) = (n.kind, n.key) AND NOT o.gone AND o.role <> session_user ORDER BY h.at LIMIT 1 ON CONFLICT DO NOTHING;
		END IF;
		INSERT INTO ringside.notes AS was VALUES (n.kind, n.key, n.body, n.gone, n.until,
			CASE WHEN p ? 'late' THEN n.at ELSE greatest(n.at, clock_timestamp()) END, session_user)
		ON CONFLICT (kind, key) DO UPDATE SET body = CASE WHEN n.gone THEN was.body ELSE n.body END, gone = n.gone, until = n.until, at = excluded.at, role = session_user
		WHERE NOT p ? 'late' OR was.at < n.at;
	END LOOP;
	DELETE FROM ringside.notes WHERE (gone OR until < now()) AND at < now() - interval '400 days';
	RETURN '{}';
END $$;

-- swap_events takes a journal's events and observations, and returns the observations after a version.
CREATE FUNCTION ringside.swap_events(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	billion bigint := 1e9;
	today   bigint := extract(epoch FROM now())::bigint * billion;
	n       record;
	latest  ringside.observations;
	repeats boolean;
	added   bigint;
BEGIN
	IF p ? 'events' THEN
		PERFORM pg_advisory_xact_lock(hashtext('ringside.events')); -- versions must become visible in their order
		DELETE FROM ringside.events WHERE seq = ANY (
			ARRAY(SELECT seq FROM ringside.events WHERE at < today - 400 * 86400 * billion ORDER BY at LIMIT 1000) ||
			ARRAY(SELECT seq FROM ringside.events WHERE seq <= (SELECT max(seq) FROM ringside.events) - 1000000 ORDER BY seq LIMIT 1000));
		DELETE FROM ringside.observations WHERE value = '' AND at < today - 7 * 86400 * billion;
	END IF;

	FOR n IN SELECT * FROM jsonb_to_recordset(p->'events') AS x(id text, at bigint, kind text, key text, value text, subjects text[], body text) LOOP
		repeats := false;
		IF n.key <> '' THEN
			SELECT * INTO latest FROM ringside.observations WHERE key = n.key;
			IF latest.at > n.at THEN -- it comes late, and another watcher may have seen the same just before or after
				repeats := n.value IN (
					(SELECT value FROM ringside.events WHERE key = n.key AND key <> '' AND at <= n.at ORDER BY at DESC LIMIT 1),
					(SELECT value FROM ringside.events WHERE key = n.key AND key <> '' AND at BETWEEN n.at AND n.at + 300 * billion ORDER BY at LIMIT 1));
			ELSIF latest.value = n.value AND latest.at < n.at THEN
				repeats := true;
			ELSE
				INSERT INTO ringside.observations VALUES (n.key, n.value, n.at, n.body, nextval('ringside.tokens'))
				ON CONFLICT (key) DO UPDATE SET value = n.value, at = n.at, body = n.body, version = excluded.version;
			END IF;
		END IF;

		CONTINUE WHEN n.kind = '' OR repeats OR EXISTS (SELECT FROM ringside.events WHERE id = n.id);
		INSERT INTO ringside.events (id, at, kind, key, value, role, body) VALUES (n.id, n.at, n.kind, n.key, n.value, session_user, n.body) RETURNING seq INTO added;
		INSERT INTO ringside.event_subjects SELECT DISTINCT left(s, 500), n.at, added FROM unnest(n.subjects) s;
	END LOOP;

	RETURN (SELECT coalesce(jsonb_agg(o ORDER BY version), '[]') FROM
		(SELECT body, version FROM ringside.observations WHERE version > (p->'after')::bigint ORDER BY version LIMIT (p->'limit')::bigint) o);
END $$;

CREATE FUNCTION ringside.read_events(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
	bodies jsonb;
BEGIN
	EXECUTE format($q$SELECT to_jsonb(ARRAY(SELECT body FROM ringside.events WHERE %s AND $3 IN ('', kind) ORDER BY at %2$s, seq %2$s LIMIT $4))$q$,
		CASE WHEN p ? 'subjects' THEN 'seq = ANY (ARRAY(SELECT seq FROM ringside.event_subjects WHERE subject = ANY ($5) AND at BETWEEN $1 AND $2))' ELSE 'at BETWEEN $1 AND $2' END,
		CASE WHEN (p->'oldest')::boolean THEN 'ASC' ELSE 'DESC' END)
	INTO bodies USING (p->'since')::bigint, (p->'until')::bigint, p->>'kind', nullif((p->'limit')::bigint, 0), ringside.texts(p->'subjects');
	RETURN bodies;
END $$;
