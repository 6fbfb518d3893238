-- Describes one table, without taking a lock on it.
-- $1 is its schema or '', $2 its name, $3 the JSON list of the chosen columns, and $4 its publication.
-- The `xmin` of a row of the catalogue also tells of a change that was undone.
WITH RECURSIVE root AS (
    SELECT c.oid, relname, relkind, relispartition, relowner, relnamespace, nspname
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relname = $2::name AND (nspname = $1::name OR $1 = '' AND pg_table_is_visible(c.oid))
), tree (oid, attached) AS (
    SELECT oid, NULL::int8 FROM root
    UNION ALL
    SELECT inhrelid, i.xmin::text::int8 FROM tree JOIN pg_inherits i ON inhparent = tree.oid
), parts AS (
    SELECT c.oid, attached, relkind, relfilenode, relpersistence, relreplident,
        -- The sets of columns that are unique, and that an update sends with their old values.
        (SELECT coalesce(jsonb_agg(key.columns), '[]')
         FROM pg_index, LATERAL (
             SELECT jsonb_agg(attname ORDER BY attnum) AS columns, bool_and(attnotnull) AS is_filled
             FROM pg_attribute
             WHERE attrelid = c.oid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
         ) key
         WHERE indrelid = c.oid AND indisunique AND indimmediate AND indisvalid AND key.is_filled
             AND indpred IS NULL AND indexprs IS NULL
             AND CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident
                 ELSE relreplident = 'f' END) AS keys
    FROM tree JOIN pg_class c USING (oid)
), chosen AS (
    SELECT a.*, a.xmin::text::int8 AS version FROM root JOIN pg_attribute a ON attrelid = root.oid
    WHERE attnum > 0 AND NOT attisdropped AND $3::jsonb ? attname::text
), types (attnum, oid, arrays, step) AS (
    -- Leads through domains and arrays to the type of the single values.
    SELECT attnum, atttypid, 0, 0 FROM chosen
    UNION ALL
    SELECT attnum, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END,
        arrays + (typtype <> 'd')::int, step + 1
    FROM types JOIN pg_type USING (oid)
    WHERE typtype = 'd' OR typoutput = 'array_out'::regproc
), inner_types (oid) AS (
    SELECT atttypid FROM chosen
    UNION
    SELECT unnest(ARRAY[typbasetype, typelem]
        || ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = typrelid AND attnum > 0)
        || ARRAY(SELECT rngsubtype FROM pg_range WHERE t.oid IN (rngtypid, rngmultitypid)))
    FROM inner_types JOIN pg_type t USING (oid)
), type_parts (owner, part, may_grow) AS (
    -- These can change the texts of values without a change of any row.
    SELECT enumtypid, concat(e.oid, ' ', e.xmin), enumtypid IN (SELECT oid FROM types)
    FROM inner_types t JOIN pg_enum e ON enumtypid = t.oid
    UNION ALL
    SELECT attrelid, concat(attnum, ' ', a.xmin), false
    FROM inner_types JOIN pg_type USING (oid) JOIN pg_attribute a ON attrelid = typrelid AND attnum > 0
)
SELECT json_build_object(
    'oid', root.oid::int8,
    'name', format('%I.%I', nspname, relname),
    'is_own', pg_has_role(relowner, 'USAGE'),
    'closed_schema', CASE WHEN NOT has_schema_privilege(relnamespace, 'USAGE')
        THEN quote_ident(nspname) END,
    'has_row_security', row_security_active(root.oid),
    'unfit', CASE
        WHEN relkind NOT IN ('r', 'p') THEN 'a view or another kind of relation'
        WHEN relispartition THEN 'a partition: name its parent'
        WHEN relname IN ('everview_log', 'everview_secrets') THEN 'a part of a shared log'
        WHEN relkind = 'r' AND (SELECT count(*) FROM parts) > 1 THEN 'one from which others inherit'
        WHEN EXISTS (SELECT FROM parts WHERE relpersistence <> 'p' OR relkind = 'f')
            THEN 'one whose rows are unlogged or foreign'
    END,
    'keys', (SELECT json_agg(DISTINCT keys) FROM parts),
    'generated_identity', (
        SELECT min(attname::text) FROM parts JOIN pg_attribute ON attrelid = parts.oid
        WHERE attgenerated <> '' AND NOT attisdropped
            AND (relreplident = 'f' OR keys -> 0 ? attname::text)),
    'parts', (
        SELECT json_agg(json_build_object(
            'oid', oid::int8,
            'attached', attached,
            'file', relfilenode::int8,
            -- ATTACH alters every column, so none is from the command that made the system columns.
            'began_empty', attached IS NOT NULL AND relfilenode IN (0, oid) AND EXISTS (
                SELECT FROM pg_attribute own JOIN pg_attribute ctid USING (attrelid)
                WHERE attrelid = parts.oid AND own.attnum > 0 AND own.attinhcount > 0
                    AND ctid.attnum = -1 AND own.xmin = ctid.xmin AND own.cmin = ctid.cmin)
        ) ORDER BY oid) FROM parts),
    -- A constraint keeps its OID when its index is rebuilt.
    'indexes', ARRAY(
        SELECT json_build_array(
            coalesce((SELECT min(oid) FROM pg_constraint
                WHERE conrelid = root.oid AND conindid = indexrelid AND contype IN ('p', 'u')),
                indexrelid)::int8,
            (indkey::int2[])[0:indnkeyatts - 1])
        FROM pg_index
        WHERE indrelid = root.oid AND indisunique AND indimmediate AND indisvalid AND indpred IS NULL),
    'types', ARRAY(SELECT part FROM type_parts WHERE NOT may_grow ORDER BY owner, part),
    'labels', ARRAY(SELECT part FROM type_parts WHERE may_grow),
    'objects', (ARRAY[root.oid, relnamespace] || ARRAY(SELECT DISTINCT owner FROM type_parts))::int8[],
    'keyless', (SELECT min(oid::regclass::text) FROM parts WHERE keys = '[]'),
    'membership', (
        SELECT concat(r.oid, ' ', p.xmin)
        FROM pg_publication p JOIN pg_publication_rel r ON prpubid = p.oid
        WHERE pubname = $4::name AND prrelid = root.oid),
    'all_columns', ARRAY(
        SELECT json_build_array(attnum, attname) FROM pg_attribute
        WHERE attrelid = root.oid AND attnum > 0 AND NOT attisdropped),
    'columns', (
        SELECT coalesce(json_agg(json_build_object(
            'name', attname,
            'shape', json_build_object(
                'number', chosen.attnum,
                'version', version,
                'place', (SELECT count(*) FROM pg_attribute a
                    WHERE a.attrelid = root.oid AND a.attnum BETWEEN 1 AND chosen.attnum - 1
                        AND NOT a.attisdropped AND a.attgenerated = ''),
                'type_oid', atttypid::int8),
            'labels', ARRAY(
                SELECT enumlabel FROM pg_enum WHERE enumtypid = base.oid ORDER BY enumsortorder),
            'value_oid', base.oid::int8,
            'type_name', format_type(base.oid, NULL),
            'collation', (
                SELECT CASE WHEN NOT collisdeterministic THEN 'loose'
                    WHEN coalesce(place ->> 'colliculocale', place ->> 'colllocale', place ->> 'collcollate',
                        place ->> 'daticulocale', place ->> 'datlocale', place ->> 'datcollate')
                        !~* '^(C|POSIX|C[.]UTF-?8|PG_UNICODE_FAST)$' THEN 'linguistic' END
                -- The columns with the locale differ between releases.
                FROM pg_collation c, pg_database d,
                    LATERAL (SELECT CASE collprovider WHEN 'd' THEN to_jsonb(d) ELSE to_jsonb(c) END) l (place)
                WHERE c.oid = attcollation AND datname = current_database()),
            'arrays', arrays,
            'delimiter', (SELECT typdelim FROM pg_type WHERE oid = base.oid),
            'is_generated', attgenerated <> '',
            'is_readable', has_column_privilege(root.oid, chosen.attnum, 'SELECT') IS NOT FALSE
        ) ORDER BY chosen.attnum), '[]')
        FROM chosen, LATERAL (
            SELECT * FROM types WHERE attnum = chosen.attnum ORDER BY step DESC LIMIT 1
        ) base)
)::text FROM root
