-- Members have no right to any table. They call these functions, which take one JSON object and
-- return one, so that no transaction stays open across a round trip. Every function can be
-- repeated, since a call that timed out may have committed.
--
-- A "body" is JSON that only Ringside reads. It is text, because jsonb refuses \u0000.

CREATE SEQUENCE ringside.tokens;

CREATE TABLE ringside.runs (
	id       text COLLATE "C" PRIMARY KEY,
	kind     text NOT NULL,
	bastion  text NOT NULL,      -- identifies a journal
	role     name NOT NULL,
	title    text NOT NULL,
	actor    text NOT NULL,      -- a body
	body     text NOT NULL,
	status   text NOT NULL,
	error    text NOT NULL,
	created  bigint NOT NULL,      -- Unix nanoseconds, as in the journal
	ended    bigint NOT NULL,
	targets  text[] NOT NULL,      -- for searches
	keys     text[] NOT NULL,      -- what it locks
	building boolean NOT NULL,     -- it still gives way to a rollback
	attempts text[] NOT NULL,      -- its executions, the latest first
	token    bigint,               -- every write must bring it; null once the run is over or taken over
	taken    boolean NOT NULL DEFAULT false,
	stepped  boolean NOT NULL DEFAULT false,
	lease    timestamptz,
	began    timestamptz NOT NULL, -- the latest execution
	touched  timestamptz NOT NULL,
	version  bigint NOT NULL       -- changes with anything that readers see, except the lease
);
CREATE INDEX ON ringside.runs (created);
CREATE INDEX ON ringside.runs (touched);
CREATE INDEX ON ringside.runs USING gin (targets);
CREATE INDEX ON ringside.runs (lease) WHERE lease IS NOT NULL;

CREATE TABLE ringside.steps (
	run  text COLLATE "C" REFERENCES ringside.runs ON DELETE CASCADE,
	idx  integer,
	body text NOT NULL,
	log  text,
	PRIMARY KEY (run, idx)
);

CREATE TABLE ringside.clashes (
	run     text NOT NULL,
	other   text NOT NULL,         -- the same as run, if two bastions continued one run
	attempt text NOT NULL,
	journal jsonb,                 -- what the bastion had recorded, if the team's record went on without it
	report  boolean NOT NULL,
	at      timestamptz NOT NULL DEFAULT now(),
	PRIMARY KEY (run, other, attempt)
);

CREATE TABLE ringside.notes (          -- holds, acknowledgements and missed switches
	kind  text,
	key   text,
	body  text NOT NULL,
	gone  boolean NOT NULL,
	until timestamptz,
	at    timestamptz NOT NULL,
	role  name NOT NULL,           -- who wrote it or, if it is gone, who released it
	PRIMARY KEY (kind, key)
);

CREATE TABLE ringside.records (        -- of changes, installs, builds and bills
	key     text PRIMARY KEY,
	body    text NOT NULL,
	at      bigint NOT NULL,
	version bigint NOT NULL UNIQUE
);

CREATE TABLE ringside.requests (
	id        text PRIMARY KEY,
	requester name NOT NULL,
	digest    text NOT NULL,
	body      text NOT NULL,
	state     text NOT NULL CHECK (state IN ('waiting', 'approved', 'declined', 'used', 'void')),
	approver  name CHECK (approver <> requester),
	note      text NOT NULL DEFAULT '',
	used_by   text,                -- the run and its attempt
	created   timestamptz NOT NULL DEFAULT now(),
	expires   timestamptz NOT NULL,
	CHECK (approver IS NOT NULL OR state NOT IN ('approved', 'used'))
);
CREATE INDEX ON ringside.requests (expires);

CREATE TABLE ringside.leases (         -- jobs that only one process of the team may do
	name   text PRIMARY KEY,
	holder text NOT NULL,
	token  bigint NOT NULL,
	until  timestamptz NOT NULL
);

CREATE TABLE ringside.readings (       -- the latest reading of each source
	source text COLLATE "C" PRIMARY KEY,
	body   text NOT NULL,
	at     timestamptz NOT NULL,
	version bigint NOT NULL
);

CREATE FUNCTION ringside.texts(list jsonb) RETURNS text[] LANGUAGE sql IMMUTABLE AS $$
	SELECT ARRAY(SELECT jsonb_array_elements_text(nullif(list, 'null')))
$$;

CREATE FUNCTION ringside.after(seconds jsonb) RETURNS timestamptz LANGUAGE sql AS $$
	SELECT clock_timestamp() + make_interval(secs => seconds::float8)
$$;

-- rivals returns the keys that conflict with the given ones. A key that starts with ~ is a part,
-- which conflicts with the whole but not with another part.
CREATE FUNCTION ringside.rivals(keys text[]) RETURNS SETOF text LANGUAGE sql IMMUTABLE AS $$
	SELECT ltrim(k, '~') FROM unnest(keys) k UNION ALL SELECT '~' || k FROM unnest(keys) k WHERE k NOT LIKE '~%'
$$;

CREATE FUNCTION ringside.meet(a text[], b text[]) RETURNS boolean LANGUAGE sql IMMUTABLE AS $$
	SELECT EXISTS (SELECT ringside.rivals(a) INTERSECT SELECT unnest(b))
$$;

CREATE FUNCTION ringside.lock_of(r ringside.runs) RETURNS jsonb LANGUAGE sql AS $$
	SELECT jsonb_build_object('run', r.id, 'role', r.role, 'keys', r.keys, 'building', r.building, 'since', r.began,
		'title', r.title, 'actor', r.actor, 'expired', r.lease <= clock_timestamp())
$$;

-- store writes a whole run, with a new token if it is live.
CREATE FUNCTION ringside.store(p jsonb) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
	fresh bigint := nextval('ringside.tokens');
	live  boolean := (p->'live')::boolean;
BEGIN
	DELETE FROM ringside.runs WHERE id = p->>'id';
	INSERT INTO ringside.runs (id, kind, bastion, role, title, actor, body, status, error, created, ended, targets, keys, building, attempts, token, lease, began, touched, version)
	VALUES (p->>'id', p->>'kind', p->>'bastion', session_user, p->>'title', p->>'actor', p->>'body', p->>'status', p->>'error', (p->'created')::bigint, (p->'ended')::bigint,
		ringside.texts(p->'targets'), ringside.texts(p->'keys'), (p->'building')::boolean, ringside.texts(p->'attempts'),
		CASE WHEN live THEN fresh END, CASE WHEN live THEN ringside.after(p->'lease') END,
		coalesce((p->>'began')::timestamptz, clock_timestamp()), coalesce((p->>'touched')::timestamptz, clock_timestamp()), fresh);
	INSERT INTO ringside.steps SELECT p->>'id', idx, body, log FROM jsonb_to_recordset(p->'steps') AS s(idx integer, body text, log text);
	RETURN CASE WHEN live THEN fresh END;
END $$;

-- begin_run starts an execution of a run: it takes the locks and uses up the approval, or does neither.
CREATE FUNCTION ringside.begin_run(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	attempt text := p->'attempts'->>0;
	wanted  text[] := ringside.texts(p->'keys');
	was     ringside.runs;
	other   ringside.runs;
	request ringside.requests;
	losers  jsonb := '{}';
BEGIN
	PERFORM pg_advisory_xact_lock(hashtext('ringside.runs'));
	SELECT * INTO was FROM ringside.runs WHERE id = p->>'id' FOR UPDATE;
	IF was.attempts[1] = attempt AND was.token IS NOT NULL AND NOT was.stepped THEN
		UPDATE ringside.runs SET lease = ringside.after(p->'lease') WHERE id = was.id;
		RETURN jsonb_build_object('token', was.token);
	END IF;
	IF p->>'request' <> '' THEN
		SELECT * INTO request FROM ringside.requests WHERE id = p->>'request' FOR UPDATE;
		IF request.id IS NULL OR request.requester <> session_user THEN
			RETURN jsonb_build_object('refused', 'it is not your request');
		ELSIF request.state <> 'approved' THEN
			RETURN jsonb_build_object('refused', 'the request is ' || request.state);
		ELSIF request.expires <= clock_timestamp() THEN
			RETURN jsonb_build_object('refused', 'the approval has expired');
		ELSIF request.digest IS DISTINCT FROM p->>'digest' THEN
			RETURN jsonb_build_object('refused', 'a different plan was approved');
		END IF;
	END IF;
	IF was.id IS NOT NULL AND (was.lease > clock_timestamp() OR was.version <> (p->'version')::bigint) THEN
		RETURN jsonb_build_object('changed', true);
	END IF;
	-- The row lock makes a renewal come either before this check or after the takeover.
	FOR other IN SELECT * FROM ringside.runs r WHERE lease IS NOT NULL AND id <> p->>'id' AND ringside.meet(wanted, r.keys) ORDER BY id FOR UPDATE LOOP
		losers := losers || jsonb_build_object(other.id, CASE
			WHEN p->'overrides' ? other.id THEN 'it was overridden'
			WHEN p->'yields' ? other.id AND other.building THEN 'it gave way to a rollback'
			WHEN p->'expired' ? other.id AND other.lease <= clock_timestamp() THEN 'its lease expired' END);
		IF losers->>other.id IS NULL THEN
			RETURN jsonb_build_object('held', ringside.lock_of(other));
		END IF;
	END LOOP;
	UPDATE ringside.runs SET status = 'interrupted', error = format('%s; run %s took over its locks', losers->>id, p->>'id'),
		token = NULL, lease = NULL, taken = true, version = nextval('ringside.tokens') WHERE id IN (SELECT jsonb_object_keys(losers));
	UPDATE ringside.requests SET state = 'used', used_by = (p->>'id') || '/' || attempt WHERE id = request.id;
	DELETE FROM ringside.runs WHERE id IN (SELECT id FROM ringside.runs
		WHERE touched < now() - interval '400 days' AND status NOT IN ('pending', 'running', 'interrupted') LIMIT 20);
	RETURN jsonb_build_object('token', ringside.store(p));
END $$;

-- withdraw_run takes back an execution that its bastion never started.
CREATE FUNCTION ringside.withdraw_run(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	was ringside.runs;
BEGIN
	UPDATE ringside.runs SET token = NULL, lease = NULL, version = nextval('ringside.tokens')
	WHERE id = p->>'id' AND attempts[1] = p->>'attempt' AND token IS NOT NULL AND NOT stepped AND role = session_user RETURNING * INTO was;
	IF cardinality(was.attempts) = 1 THEN
		DELETE FROM ringside.runs WHERE id = was.id;
	ELSIF was.id IS NOT NULL THEN -- the next execution follows the one before
		UPDATE ringside.runs SET attempts = attempts[2:] WHERE id = was.id;
	END IF;
	UPDATE ringside.requests SET state = 'approved', used_by = NULL WHERE used_by = was.id || '/' || was.attempts[1] AND state = 'used';
	RETURN '{}';
END $$;

-- write_run renews a run's lease, and records its steps, a log or its end.
CREATE FUNCTION ringside.write_run(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	was    ringside.runs;
	ending boolean := p ? 'status';
BEGIN
	SELECT * INTO was FROM ringside.runs WHERE id = p->>'id' FOR UPDATE;
	IF was.token IS DISTINCT FROM (p->'token')::bigint THEN
		IF ending AND was.status = p->>'status' AND was.ended = (p->'ended')::bigint THEN
			RETURN '{}';
		END IF;
		RETURN jsonb_build_object('lost', CASE WHEN was.taken THEN was.error ELSE format('run %s was taken over by %s', p->>'id', was.role) END);
	END IF;
	UPDATE ringside.steps t SET body = coalesce(s.body, t.body), log = coalesce(s.log, t.log)
	FROM jsonb_to_recordset(p->'steps') AS s(idx integer, body text, log text) WHERE t.run = was.id AND t.idx = s.idx;
	UPDATE ringside.runs SET touched = clock_timestamp(), stepped = stepped OR p ? 'steps', building = building AND NOT p ? 'built',
		version = CASE WHEN ending OR p ? 'steps' THEN nextval('ringside.tokens') ELSE version END,
		status = coalesce(p->>'status', status), error = coalesce(p->>'error', error), ended = coalesce((p->'ended')::bigint, ended),
		token = CASE WHEN NOT ending THEN token END, lease = CASE WHEN NOT ending THEN ringside.after(p->'lease') END
	WHERE id = was.id;
	RETURN '{}';
END $$;

-- upload_runs takes runs from a journal. They have happened, so it refuses none for its locks.
CREATE FUNCTION ringside.upload_runs(list jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	p       jsonb;
	was     ringside.runs;
	tried   text;
	behind  boolean;
	answers jsonb := '[]';
	answer  jsonb;
BEGIN
	PERFORM pg_advisory_xact_lock(hashtext('ringside.runs'));
	FOR p IN SELECT jsonb_array_elements(list->'runs') LOOP
		tried := p->'attempts'->>0;
		behind := (p->'behind')::boolean;
		SELECT * INTO was FROM ringside.runs WHERE id = p->>'id' FOR UPDATE;
		IF was.attempts[1] = tried AND was.taken AND NOT p ? 'joining' THEN
			PERFORM ringside.store(p || '{"live": false}' || CASE WHEN p->>'status' IN ('pending', 'running')
				THEN jsonb_build_object('status', was.status, 'error', was.error) ELSE '{}' END);
			UPDATE ringside.runs SET taken = true WHERE id = was.id;
			answer := jsonb_build_object('lost', was.error);
		ELSIF p ? 'joining' AND was.id IS NOT NULL THEN
			answer := '{}';
		ELSIF was.id IS NULL OR was.attempts[1] = tried OR p->'attempts' ? was.attempts[1] AND (was.bastion = p->>'bastion' OR coalesce(was.lease <= clock_timestamp(), true)) THEN
			answer := jsonb_build_object('token', ringside.store(p));
			UPDATE ringside.runs SET stepped = true WHERE id = p->>'id';
		ELSE
			INSERT INTO ringside.clashes VALUES (was.id, was.id, tried, p, behind)
			ON CONFLICT (run, other, attempt) DO UPDATE SET journal = excluded.journal;
			answer := jsonb_build_object('lost', format('run %s was taken over by %s', was.id, was.role));
		END IF;
		IF behind THEN
			INSERT INTO ringside.clashes SELECT p->>'id', r.id, tried, NULL, true FROM ringside.runs r
			WHERE r.id <> p->>'id' AND (r.touched >= (p->>'began')::timestamptz OR r.lease > (p->>'began')::timestamptz)
				AND r.began <= coalesce((p->>'touched')::timestamptz, clock_timestamp()) AND ringside.meet(ringside.texts(p->'keys'), r.keys)
			ON CONFLICT DO NOTHING;
		END IF;
		answers := answers || answer;
	END LOOP;
	RETURN answers;
END $$;

-- read_runs returns the runs that match, and those in "also". It leaves out the bodies of the versions in "known".
CREATE FUNCTION ringside.read_runs(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp
SET plan_cache_mode = force_custom_plan SET jit = off AS $$
DECLARE
	prefix     text := p->>'prefix';
	since      bigint := p->'since';
	of_kind    text := p->>'kind';
	target     text := p->>'target';
	unfinished boolean := p ? 'unfinished';
	most       bigint := p->'limit';
	ids        text[];
BEGIN
	ids := ringside.texts(p->'also') || ARRAY(SELECT id FROM ringside.runs
		WHERE (prefix IS NULL OR id >= prefix AND id < prefix || '~') AND (since IS NULL OR greatest(created, ended) >= since)
			AND (of_kind IS NULL OR kind = of_kind) AND (target IS NULL OR targets @> ARRAY[target])
			AND (NOT unfinished OR status IN ('pending', 'running', 'interrupted') AND coalesce(lease <= now(), true))
		ORDER BY created DESC, id DESC LIMIT most);
	RETURN (SELECT coalesce(jsonb_agg(jsonb_build_object('id', id, 'version', version, 'alive', coalesce(lease > now(), false)) ||
		CASE WHEN p->'known'->id = to_jsonb(version) THEN '{}' ELSE jsonb_build_object('body', body, 'status', status, 'error', error, 'ended', ended,
			'steps', (SELECT jsonb_agg(jsonb_build_object('body', s.body, 'log', CASE WHEN prefix IS NOT NULL THEN s.log END) ORDER BY idx)
				FROM ringside.steps s WHERE s.run = r.id)) END), '[]')
		FROM ringside.runs r WHERE id = ANY (ids));
END $$;

-- read_state returns all that the guards need. Of the notes that are over, it returns those in "also".
CREATE FUNCTION ringside.read_state(p jsonb) RETURNS jsonb LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
	SELECT jsonb_build_object('role', session_user,
		'locks', (SELECT jsonb_agg(ringside.lock_of(r) ORDER BY began) FROM ringside.runs r WHERE lease IS NOT NULL),
		'notes', (SELECT jsonb_agg(to_jsonb(n) ORDER BY kind, key) FROM ringside.notes n
			WHERE NOT gone AND coalesce(until > now(), true) OR key IN (SELECT unnest(ringside.texts(p->'also')))),
		'requests', (SELECT jsonb_agg(to_jsonb(q) || jsonb_build_object('expired', expires <= now()) ORDER BY created DESC)
			FROM (SELECT * FROM ringside.requests WHERE expires > now() - interval '1 day' AND state <> 'used'
				ORDER BY state IN ('waiting', 'approved') AND expires > now() DESC, created DESC LIMIT 200) q),
		'overlaps', (SELECT jsonb_agg(o) FROM (SELECT run, other, min(at) AS at FROM ringside.clashes
			WHERE report AND at > now() - interval '1 day' GROUP BY run, other ORDER BY 3 DESC LIMIT 100) o),
		'bastions', (SELECT jsonb_object_agg(id, actor) FROM (SELECT id, actor FROM ringside.runs ORDER BY created DESC LIMIT 100) r))
$$;

-- write_notes stores notes. One that waited in a journal does not replace a later one.
CREATE FUNCTION ringside.write_notes(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	n record;
BEGIN
	FOR n IN SELECT * FROM jsonb_to_recordset(p->'notes') AS x(kind text, key text, body text, gone boolean, until timestamptz, at timestamptz) LOOP
		INSERT INTO ringside.notes AS was VALUES (n.kind, n.key, n.body, n.gone, n.until,
			CASE WHEN p ? 'late' THEN n.at ELSE greatest(n.at, clock_timestamp()) END, session_user)
		ON CONFLICT (kind, key) DO UPDATE SET body = CASE WHEN n.gone THEN was.body ELSE n.body END, gone = n.gone, until = n.until, at = excluded.at, role = session_user
		WHERE NOT p ? 'late' OR was.at < n.at;
	END LOOP;
	RETURN '{}';
END $$;

-- swap_records takes a bastion's changed records, and returns those that it lacks. Of two changes
-- to one version of a record, the later stands.
CREATE FUNCTION ringside.swap_records(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	n       record;
	stored  bigint;
	taken   jsonb := '{}';
	refused text[] := '{}';
BEGIN
	IF p ? 'records' THEN -- versions must become visible in their order
		PERFORM pg_advisory_xact_lock(hashtext('ringside.records'));
	END IF;
	FOR n IN SELECT * FROM jsonb_to_recordset(p->'records') AS x(key text, body text, at bigint, version bigint) LOOP
		INSERT INTO ringside.records AS was VALUES (n.key, n.body, n.at, nextval('ringside.tokens'))
		ON CONFLICT (key) DO UPDATE SET body = n.body, at = greatest(n.at, was.at + 1), version = excluded.version
		WHERE was.version = n.version OR was.at < n.at RETURNING version INTO stored;
		IF stored IS NULL THEN
			refused := refused || n.key;
		ELSE
			taken := taken || jsonb_build_object(n.key, stored);
		END IF;
	END LOOP;
	RETURN jsonb_build_object('taken', taken,
		'refused', (SELECT jsonb_agg(r) FROM ringside.records r WHERE key = ANY (refused)),
		'newer', (SELECT jsonb_agg(r ORDER BY version) FROM (SELECT * FROM ringside.records WHERE version > (p->'after')::bigint ORDER BY version LIMIT (p->'limit')::bigint) r));
END $$;

CREATE FUNCTION ringside.ask(p jsonb) RETURNS jsonb LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
	DELETE FROM ringside.requests WHERE expires < now() - interval '400 days';
	INSERT INTO ringside.requests (id, requester, digest, body, state, expires)
	VALUES (p->>'id', session_user, p->>'digest', p->>'body', 'waiting', ringside.after(p->'lasts')) ON CONFLICT DO NOTHING;
	SELECT jsonb_build_object('state', state) FROM ringside.requests WHERE id = p->>'id'
$$;

-- void ends one of the caller's own requests.
CREATE FUNCTION ringside.void(p jsonb) RETURNS jsonb LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
	UPDATE ringside.requests SET state = 'void', note = p->>'note' WHERE id = p->>'id' AND requester = session_user AND state IN ('waiting', 'approved');
	SELECT jsonb_build_object('state', state) FROM ringside.requests WHERE id = p->>'id'
$$;

-- answer approves or declines a request. It goes by session_user, which SET ROLE does not change.
CREATE FUNCTION ringside.answer(p jsonb) RETURNS jsonb LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
	q       ringside.requests;
	verdict text := CASE WHEN (p->'yes')::boolean THEN 'approved' ELSE 'declined' END;
	why     text;
BEGIN
	SELECT * INTO q FROM ringside.requests WHERE id = p->>'id' FOR UPDATE;
	IF q.state = verdict AND q.approver = session_user THEN
		RETURN '{}';
	END IF;
	why := CASE
		WHEN q.id IS NULL THEN 'there is no such request'
		WHEN p->>'login' IS DISTINCT FROM session_user::text THEN format('your connection uses the shared role %s; connect with a role of your own', session_user)
		WHEN q.requester = session_user THEN 'it is your own request; ask a colleague'
		WHEN q.state <> 'waiting' AND (q.state, verdict) <> ('approved', 'declined') THEN 'it is already ' || q.state
		WHEN q.expires <= clock_timestamp() THEN 'it has expired'
		WHEN q.digest IS DISTINCT FROM p->>'digest' THEN 'its plan is not the one that you saw' END;
	IF why IS NULL THEN
		UPDATE ringside.requests SET state = verdict, approver = session_user, note = p->>'note' WHERE id = q.id;
	END IF;
	RETURN jsonb_build_object('refused', why);
END $$;
REVOKE EXECUTE ON FUNCTION ringside.answer FROM PUBLIC;

-- claim takes or renews a named lease for "seconds"; 0 gives it up. It returns the lease's holder
-- and token, which changes with the holder.
CREATE FUNCTION ringside.claim(p jsonb) RETURNS jsonb LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
	INSERT INTO ringside.leases AS was VALUES (p->>'name', p->>'holder', nextval('ringside.tokens'), ringside.after(p->'seconds'))
	ON CONFLICT (name) DO UPDATE SET holder = excluded.holder, until = excluded.until,
		token = CASE WHEN was.holder = excluded.holder THEN was.token ELSE excluded.token END
	WHERE was.holder = excluded.holder OR was.until <= clock_timestamp();
	SELECT jsonb_build_object('holder', holder, 'token', token) FROM ringside.leases WHERE name = p->>'name'
$$;

-- publish stores "readings", an object with a body and an age in seconds for each source. It keeps the later of two.
CREATE FUNCTION ringside.publish(p jsonb) RETURNS jsonb LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
	SELECT pg_advisory_xact_lock(hashtext('ringside.readings')); -- versions must become visible in their order
	INSERT INTO ringside.readings AS was SELECT key, value->>'body', clock_timestamp() - make_interval(secs => (value->'age')::float8), nextval('ringside.tokens')
	FROM jsonb_each(p->'readings') ORDER BY key
	ON CONFLICT (source) DO UPDATE SET body = excluded.body, at = excluded.at, version = excluded.version WHERE was.at <= excluded.at;
	SELECT '{}'::jsonb
$$;

-- read_readings returns the readings of the sources that start with "prefix", if their version is above "after".
CREATE FUNCTION ringside.read_readings(p jsonb) RETURNS jsonb LANGUAGE sql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
	SELECT coalesce(jsonb_agg(jsonb_build_object('source', source, 'body', body, 'version', version,
		'age', extract(epoch FROM clock_timestamp() - at)) ORDER BY source), '[]')
	FROM ringside.readings WHERE starts_with(source, p->>'prefix') AND version > (p->'after')::bigint
$$;
