#include "sinks/mirror/private.h"

#include "log/array.h"
#include "log/hash.h"
#include "sinks/mirror/advice.h"
#include "sinks/mirror/copy.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    ROWS_MAX = 1 << 30,    /* bytes of a text; far below it is written out */
    CHANGES_MUCH = 1 << 17 /* rows that changed */
};

/* ---- a mirror ---- */

int dsdn_mirror_describe(struct dsdn_mirror *m, const struct dsdn_catalogue *catalogue, struct dsdn_error *error)
{
    uint8_t hash[32];
    m->options.catalogue = catalogue;
    dsdn_mirror_tables_free(&m->tables);
    int rc = dsdn_mirror_tables_make(&m->tables, catalogue, error);
    if (rc) return rc;
    dsdn_text_clear(&m->statement);
    for (uint32_t i = 0; i < DSDN_SCHEMA_OWN + m->tables.cnt; i++) {
        struct dsdn_schema_layout table = dsdn_schema_layout(&m->tables, i);
        dsdn_schema_create(&m->statement, m->options.schema, &table);
    }
    /* Another module may compute other rows for the same columns. */
    if (m->options.module) dsdn_text_put(&m->statement, (const char *)m->options.module, 32);
    rc = dsdn_text_status(&m->statement, error);
    if (rc) return rc;
    dsdn_sha256(m->statement.bytes, m->statement.len, hash);
    dsdn_hex_encode(hash, 32, m->made);
    return DSDN_OK;
}

int dsdn_mirror_new(const struct dsdn_mirror_options *options, struct dsdn_mirror **mirror,
                    struct dsdn_error *error)
{
    size_t len = strlen(options->schema);
    if (!len || len > 63 || !dsdn_text_valid((const uint8_t *)options->schema, len))
        return dsdn_fail(error, DSDN_E_USAGE, "a schema name must have 1 to 63 bytes of UTF-8");
    int rc = dsdn_postgres_check(options->to, error);
    if (rc) return rc;
    struct dsdn_mirror *m = calloc(1, sizeof *m);
    if (!m) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a mirror");
    m->options = *options;
    m->server = (struct dsdn_postgres){.waiting = mirror_waiting, .self = m};
    struct dsdn_text *const texts[] = {&m->statement, &m->batches, &m->events, &m->rows};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) dsdn_text_init(texts[i], ROWS_MAX, 0);
    for (size_t i = 0; i < DSDN_HISTORY_TABLES; i++) dsdn_text_init(&m->history.tables[i].rows, ROWS_MAX, 0);
    rc = dsdn_mirror_describe(m, options->catalogue, error);
    if (rc) {
        dsdn_mirror_free(m);
        return rc;
    }
    *mirror = m;
    return DSDN_OK;
}

void dsdn_mirror_free(struct dsdn_mirror *m)
{
    if (!m) return;
    dsdn_mirror_close(m);
    dsdn_mirror_tables_free(&m->tables);
    dsdn_text_free(&m->statement);
    dsdn_text_free(&m->batches);
    dsdn_text_free(&m->events);
    dsdn_text_free(&m->rows);
    for (size_t i = 0; i < DSDN_HISTORY_TABLES; i++) dsdn_text_free(&m->history.tables[i].rows);
    free(m->changes);
    free(m);
}

void dsdn_mirror_close(struct dsdn_mirror *m)
{
    dsdn_postgres_close(&m->server);
    dsdn_text_clear(&m->batches);
    dsdn_text_clear(&m->events);
    for (size_t i = 0; i < DSDN_HISTORY_TABLES; i++) dsdn_text_clear(&m->history.tables[i].rows);
    m->history.plan = DSDN_HISTORY_END;
    m->change_cnt = 0;
    m->waits = m->whole = m->cut = false;
}

const char *dsdn_mirror_advice(const struct dsdn_mirror *m)
{
    return m->server.advice;
}

struct dsdn_mirror_counts dsdn_mirror_counts(const struct dsdn_mirror *m)
{
    return m->counts;
}

/* ---- the position ---- */

/* A query about one table of the schema: `before` "schema"."name" `behind`. */
static int ask(struct dsdn_mirror *m, const char *before, const char *name, const char *behind, char *out,
               size_t cap, bool *found, struct dsdn_error *error)
{
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement, "%s", before);
    dsdn_schema_name(&m->statement, m->options.schema, name);
    dsdn_text_format(&m->statement, "%s", behind);
    int rc = dsdn_text_status(&m->statement, error);
    return rc ? rc : dsdn_postgres_ask(&m->server, m->statement.bytes, out, cap, found, error);
}

static int odd(struct dsdn_mirror *m, struct dsdn_error *error)
{
    m->server.advice = DSDN_ADVICE_POSITION;
    return dsdn_fail(error, DSDN_E_AGAIN, "the row `position` has an unexpected format");
}

int mirror_read_position(struct dsdn_mirror *m, struct dsdn_mirror_position *p, struct dsdn_error *error)
{
    char row[400], *end;
    uint8_t genesis[32];
    *p = (struct dsdn_mirror_position){.there = false};
    int rc = ask(m, "SELECT sequence, encode(batch_hash, 'hex'), encode(genesis, 'hex'), events, made FROM ",
                 "position", "", row, sizeof row, &p->there, error);
    if (rc || !p->there) return rc;
    p->next = strtoull(row, &end, 10);
    const char *hash = end + 1, *of = hash + strlen(hash) + 1;
    if (*end || strlen(hash) != 64 || strlen(of) != 64 || !dsdn_hex_decode(hash, 32, p->hash) ||
        !dsdn_hex_decode(of, 32, genesis))
        return odd(m, error);
    p->events = of[65] == 't';
    const char *made = of + 67, *mark = made + strcspn(made, " ");
    p->older = mark - made != 64 || memcmp(made, m->made, 64) != 0;
    if (strlen(mark) == MARK_CAP - 1 && strspn(mark + 1, "0123456789abcdef") == MARK_CAP - 2) memcpy(p->mark, mark, MARK_CAP);
    if (dsdn_equal32(genesis, m->options.genesis)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS,
                     "the schema %.63s holds the network of genesis %.16s..: choose another one with --schema",
                     m->options.schema, of);
}

int dsdn_mirror_open(struct dsdn_mirror *m, struct dsdn_mirror_position *position, struct dsdn_error *error)
{
    dsdn_mirror_close(m);
    int rc = dsdn_postgres_open(&m->server, m->options.to, error);
    if (!rc) rc = mirror_adopt(m, position, error);
    if (!rc) m->position = *position;
    return rc;
}

/* Fails unless the position is where this mirror left it, or, if that is allowed, further on. */
static int check_position(struct dsdn_mirror *m, bool may_be_ahead, struct dsdn_error *error)
{
    const struct dsdn_mirror_position *left = &m->position;
    struct dsdn_mirror_position now;
    int rc = mirror_read_position(m, &now, error);
    if (rc || (may_be_ahead && now.next > left->next)) return rc;
    if (now.there == left->there && now.next == left->next && dsdn_equal32(now.hash, left->hash)) return DSDN_OK;
    m->server.advice = "wait: the mirror writes what is missing";
    if (!now.there) return dsdn_fail(error, DSDN_E_AGAIN, "the row `position` was deleted");
    if (now.next < left->next)
        return dsdn_fail(error, DSDN_E_AGAIN, "the tables went back from batch %llu to %llu, as after a failover",
                         (unsigned long long)left->next, (unsigned long long)now.next);
    m->server.advice = "run only one mirror per schema, or choose another one with --schema";
    return dsdn_fail(error, DSDN_E_LOCKED, "another program wrote into the schema %.63s", m->options.schema);
}

int mirror_check_shape(struct dsdn_mirror *m, struct dsdn_error *error)
{
    char shape[SHAPE_MAX];
    int rc = mirror_shape(m, shape, error);
    if (rc || strcmp(shape, m->shape) == 0) return rc;
    m->server.advice = "wait: the mirror checks them and continues";
    return dsdn_fail(error, DSDN_E_AGAIN, "tables of the schema %.63s were altered or replaced", m->options.schema);
}

/* Commits only if the tables are still those that were adopted.  Here the transaction holds a lock on each table
 * that it wrote, so nobody can swap one between this check and the commit. */
static int finish(struct dsdn_mirror *m, struct dsdn_error *error)
{
    int rc = mirror_check_shape(m, error);
    return rc ? rc : dsdn_postgres_commit(&m->server, error);
}

int dsdn_mirror_check(struct dsdn_mirror *m, struct dsdn_error *error)
{
    if (m->server.backend) return DSDN_OK; /* a commit is under way */
    int rc = dsdn_postgres_begin(&m->server, error);
    if (!rc) rc = check_position(m, true, error); /* a second mirror may have a batch that is not here yet */
    return rc ? rc : finish(m, error);
}

int dsdn_mirror_hash(struct dsdn_mirror *m, uint64_t sequence, uint8_t hash[32], struct dsdn_error *error)
{
    char where[60], row[80];
    bool there;
    snprintf(where, sizeof where, " WHERE sequence = %llu", (unsigned long long)sequence);
    int rc = dsdn_postgres_begin(&m->server, error);
    if (!rc) rc = ask(m, "SELECT encode(batch_hash, 'hex') FROM ", "batch", where, row, sizeof row, &there, error);
    if (!rc) rc = dsdn_postgres_commit(&m->server, error);
    if (rc) return rc;
    return there && strlen(row) == 64 && dsdn_hex_decode(row, 32, hash)
               ? DSDN_OK
               : dsdn_fail(error, DSDN_E_NOT_FOUND, "the tables do not have this batch");
}

void dsdn_mirror_begin(struct dsdn_mirror *m, uint64_t next, uint64_t time_ms, bool whole)
{
    m->begun = next;
    if (!whole) { /* the tables are there */
        m->counts.next = next;
        m->counts.time_ms = time_ms;
    }
    m->whole = m->waits = whole;
    m->cut = whole;
}

/* ---- a transaction ---- */

static int erase_from(struct dsdn_mirror *m, const char *name, struct dsdn_error *error)
{
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement, "DELETE FROM ");
    dsdn_schema_name(&m->statement, m->options.schema, name);
    dsdn_text_format(&m->statement, " WHERE sequence >= %llu", (unsigned long long)m->begun);
    return mirror_execute(m, error);
}

/* From here on no other mirror writes; and none did since the position was read, nor a commit of ours whose
 * answer was lost. */
int mirror_lock(struct dsdn_mirror *m, struct dsdn_error *error)
{
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement, "LOCK TABLE ");
    dsdn_schema_name(&m->statement, m->options.schema, "position");
    dsdn_text_format(&m->statement, " IN SHARE ROW EXCLUSIVE MODE");
    int rc = dsdn_postgres_begin(&m->server, error);
    if (!rc) rc = mirror_execute(m, error);
    return rc ? rc : check_position(m, false, error);
}

static int begin(struct dsdn_mirror *m, struct dsdn_error *error)
{
    if (m->server.backend) return DSDN_OK;
    int rc = mirror_lock(m, error);
    if (!rc && m->cut) rc = erase_from(m, "batch", error);
    if (!rc && m->cut) rc = erase_from(m, "event", error);
    if (!rc) rc = mirror_history_prepare(m, error);
    m->cut = false;
    return rc;
}

int mirror_write_facts(struct dsdn_mirror *m, struct dsdn_error *error)
{
    int rc = begin(m, error);
    if (!rc) rc = mirror_copy(m, &dsdn_schema_own[DSDN_SCHEMA_BATCH], &m->batches, error);
    if (!rc) rc = mirror_copy(m, &dsdn_schema_own[DSDN_SCHEMA_EVENT], &m->events, error);
    return rc ? rc : mirror_history_copy(m, error);
}

static int write_position(struct dsdn_mirror *m, const struct dsdn_sys_row_head *head, const uint8_t root[32],
                          struct dsdn_error *error)
{
    const uint8_t *const hashes[] = {head->batch_hash, root, head->genesis};
    char digits[3][65], mark[MARK_CAP];
    mirror_history_mark(m, mark);
    for (int i = 0; i < 3; i++) dsdn_hex_encode(hashes[i], 32, digits[i]);
    dsdn_text_clear(&m->statement);
    dsdn_text_format(&m->statement, "INSERT INTO ");
    dsdn_schema_target(&m->statement, m->options.schema, &dsdn_schema_own[DSDN_SCHEMA_POSITION]);
    dsdn_text_format(
        &m->statement,
        " VALUES (0, %llu, '\\x%s', '\\x%s', '\\x%s', %llu, %s, '%s%s') ON CONFLICT (zero) DO UPDATE SET "
        "(sequence, batch_hash, root, genesis, time_ms, events, made) = ROW(excluded.sequence, "
        "excluded.batch_hash, excluded.root, excluded.genesis, excluded.time_ms, excluded.events, "
        "excluded.made)",
        (unsigned long long)head->sequence, digits[0], digits[1], digits[2],
        (unsigned long long)head->time_ms, m->options.events ? "true" : "false", m->made, mark);
    return mirror_execute(m, error);
}

int dsdn_mirror_commit(struct dsdn_mirror *m, struct dsdn_engine *e, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(e);
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    struct dsdn_roots roots;
    int rc = dsdn_engine_root(e, 2, &roots, error);
    if (!rc) rc = mirror_write_facts(m, error);
    if (!rc) rc = mirror_history_finish(m, error);
    if (!rc) rc = mirror_write(m, s, error);
    if (!rc) rc = write_position(m, head, roots.state, error);
    if (!rc) rc = finish(m, error);
    if (rc) return rc;
    m->whole = m->waits = false;
    m->position =
        (struct dsdn_mirror_position){.there = true, .events = m->options.events, .next = head->sequence};
    memcpy(m->position.hash, head->batch_hash, 32);
    m->counts.commits++;
    m->counts.next = head->sequence;
    m->counts.time_ms = head->time_ms;
    return DSDN_OK;
}

/* ---- batches ---- */

static void put_batch(struct dsdn_text *t, const struct dsdn_prepared *p)
{
    const struct dsdn_header *h = &p->batch.header;
    uint32_t rejected = 0;
    for (uint32_t i = 0; i < p->op_cnt; i++)
        rejected += DSDN_OUTCOME_NUMBER(p->outcomes[i]) != DSDN_OUTCOME_OK;
    dsdn_copy_row(t, 9);
    dsdn_copy_int(t, h->sequence, 8);
    dsdn_copy_bytes(t, p->batch.hash, 32);
    dsdn_copy_numeric(t, h->time_ms);
    dsdn_copy_numeric(t, h->origin.height);
    dsdn_copy_bytes(t, h->publisher, 32);
    dsdn_copy_int(t, p->bundle_cnt, 4);
    dsdn_copy_int(t, p->op_cnt, 4);
    dsdn_copy_int(t, rejected, 4);
    dsdn_copy_int(t, p->batch.len, 4);
}

static void put_event(struct dsdn_text *t, const struct dsdn_catalogue *catalogue,
                      const struct dsdn_prepared *p, uint32_t bundle, uint32_t index)
{
    const struct dsdn_prepared_bundle *b = &p->bundles[bundle];
    dsdn_outcome outcome = p->outcomes[b->first_op + index];
    bool authority = b->bundle.kind == DSDN_BUNDLE_AUTHORITY;
    dsdn_copy_row(t, 8);
    dsdn_copy_int(t, p->batch.header.sequence, 8);
    dsdn_copy_int(t, bundle, 4);
    dsdn_copy_int(t, index, 4);
    dsdn_copy_string(t, catalogue->events->events[p->ops[b->first_op + index].event].name);
    if (authority) {
        dsdn_copy_null(t);
        dsdn_copy_null(t);
    } else {
        dsdn_copy_bytes(t, b->bundle.author, 32);
        dsdn_copy_numeric(t, b->bundle.nonce);
    }
    dsdn_copy_string(t, dsdn_outcome_name(DSDN_OUTCOME_NUMBER(outcome)));
    if (DSDN_OUTCOME_CODE(outcome))
        dsdn_copy_string(t, dsdn_code_name(catalogue, DSDN_OUTCOME_CODE(outcome)));
    else
        dsdn_copy_null(t);
}

static int note_changes(struct dsdn_mirror *m, const struct dsdn_engine *e, struct dsdn_error *error)
{
    const struct dsdn_old_value *rows;
    uint32_t cnt;
    int rc = dsdn_engine_changes(e, &rows, &cnt, error);
    if (rc) return rc;
    if (!ARRAY_RESERVE(m->changes, m->change_cap, m->change_cnt + cnt))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the changes of a batch");
    for (uint32_t i = 0; i < cnt; i++) {
        struct mirror_change *c = &m->changes[m->change_cnt++];
        c->table = rows[i].table;
        memcpy(c->key, rows[i].key, sizeof c->key);
    }
    return DSDN_OK;
}

int dsdn_mirror_batch(struct dsdn_mirror *m, const struct dsdn_engine *e, const struct dsdn_prepared *p,
                      struct dsdn_error *error)
{
    if (m->history.plan == DSDN_HISTORY_FILL && p->batch.header.sequence < m->begun) return DSDN_OK;
    put_batch(&m->batches, p);
    for (uint32_t b = 0; m->options.events && b < p->bundle_cnt; b++)
        for (uint32_t i = 0; i < p->bundles[b].op_cnt; i++)
            put_event(&m->events, m->options.catalogue, p, b, i);
    m->waits = true;
    m->counts.batches++;
    m->counts.events += p->op_cnt;
    int rc = m->whole ? DSDN_OK : note_changes(m, e, error);
    return !rc && m->batches.len + m->events.len > ROWS_MUCH ? mirror_write_facts(m, error) : rc;
}

bool dsdn_mirror_due(const struct dsdn_mirror *m)
{
    return m->change_cnt > CHANGES_MUCH;
}

bool dsdn_mirror_waits(const struct dsdn_mirror *m)
{
    return m->waits;
}
