#include "sinks/rows/facts.h"

#include "sinks/rows/proof.h"
#include "sinks/rows/related.h"

#include <stdlib.h>

enum { LOOKUP_KEYS = 32 };

/* ---- the set ---- */

struct rows_facts *rows_facts_new(struct rows_source *source, const struct dsdn_roots *roots)
{
    struct rows_facts *f = calloc(1, sizeof *f);
    if (!f) return NULL;
    f->source = source;
    f->roots = *roots;
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++)
        f->whole[table] = dsdn_zero32(roots->tables[table]);
    return f;
}

void rows_facts_free(struct rows_facts *f)
{
    if (!f) return;
    for (struct rows_fact *fact; (fact = f->first); free(fact)) {
        f->first = fact->next;
        free((void *)fact->entry.value.bytes);
    }
    rows_free(&f->names);
    dsdn_hash_table_free(&f->by_key);
    free(f);
}

struct rows_fact *rows_facts_find(const struct rows_facts *f, uint32_t table, const uint8_t *key)
{
    const uint32_t len = rows_desc(table)->key_len;
    DSDN_HASH_TABLE_FIND(found, &f->by_key, key, len) {
        struct rows_fact *fact = found.item;
        if (fact->table == table && memcmp(fact->key, key, len) == 0) return fact;
    }
    return NULL;
}

struct rows_fact *rows_facts_add(struct rows_facts *f, uint32_t table, const uint8_t *key)
{
    struct rows_fact *fact = rows_facts_find(f, table, key);
    if (fact) return fact;
    const uint32_t len = rows_desc(table)->key_len;
    fact = dsdn_hash_table_reserve(&f->by_key, f->by_key.cnt + 1) ? calloc(1, sizeof *fact + len) : NULL;
    f->failed |= !fact;
    if (!fact) return NULL;
    fact->table = table;
    fact->entry.key = memcpy(fact->key, key, len);
    *(f->last ? &f->last->next : &f->first) = fact;
    f->last = fact;
    dsdn_hash_table_add(&f->by_key, key, len, (uintptr_t)fact);
    if (!f->unproven) f->unproven = fact;
    return fact;
}

bool rows_facts_read(const struct rows_facts *f, uint32_t table, const uint8_t *key, void *row)
{
    const struct rows_fact *fact = rows_facts_find(f, table, key);
    return rows_decode(table, fact ? fact->entry : (struct rows_entry){.key = key}, NULL, NULL, row);
}

/* Each slot has a chunk row of its own, so once `chunk_rows` slots are proven there is no other. */
static bool has_all_slots(const struct rows_facts *f, const uint8_t key[32])
{
    struct dsdn_row_object object;
    const struct rows_fact *fact = rows_facts_find(f, dsdn_TABLE_object, key);
    return fact && rows_decode(dsdn_TABLE_object, fact->entry, NULL, NULL, &object) &&
           (fact->listed || fact->slot_cnt == object.chunk_rows);
}

bool rows_facts_know(const struct rows_facts *f, uint32_t table, const uint8_t *key)
{
    const struct rows_fact *fact = rows_facts_find(f, table, key);
    return !f->failed && ((fact && fact->proven) || f->whole[table] ||
                          (table == dsdn_TABLE_chunk_slot && has_all_slots(f, key)));
}

void rows_facts_want(struct rows_facts *f, uint32_t table, const uint8_t *key)
{
    if (!rows_facts_know(f, table, key)) (void)rows_facts_add(f, table, key);
}

static uint32_t want_reference(void *user, uint32_t table, const uint8_t *key)
{
    rows_facts_want(user, table, key);
    return 0;
}

static void learn(struct rows_facts *f, uint32_t table, struct rows_entry entry)
{
    uint8_t row[2 * DSDN_VALUE_MAX];
    struct rows_fact *fact = rows_facts_add(f, table, entry.key);
    if (!fact || fact->proven) return;
    fact->proven = true;
    if (!entry.value.bytes) return;
    uint8_t *value = malloc(entry.value.len + 1);
    f->failed |= !value;
    if (!value) return;
    fact->entry.value =
        (struct dsdn_view){memcpy(value, entry.value.bytes, entry.value.len), entry.value.len};
    (void)rows_decode(table, entry, want_reference, f, row);
    struct rows_fact *object =
        table == dsdn_TABLE_chunk_slot ? rows_facts_add(f, dsdn_TABLE_object, entry.key) : NULL;
    if (object) object->slot_cnt++;
}

static void learn_copy(struct rows_facts *f, uint32_t table)
{
    struct bytes_in in = rows_in(rows_written(&f->source->copies[table].rows));
    for (struct rows_entry entry; rows_get_entry(&in, table, &entry);) learn(f, table, entry);
    f->whole[table] = true;
}

int rows_facts_ask(const struct rows_facts *f, enum rows_question kind, struct dsdn_view details,
                   rows_check *check, void *user, struct dsdn_error *error)
{
    struct rows_out question = {.failed = false};
    rows_put_number(&question, kind, 1);
    rows_put(&question, f->roots.state, 32);
    rows_put(&question, details.bytes, details.len);
    int rc = rows_status(&question, error);
    if (!rc) rc = f->source->ask(f->source->self, rows_written(&question), check, user, error);
    rows_free(&question);
    return rc;
}

/* ---- keys ---- */

struct key_question {
    struct rows_facts *facts;
    struct rows_leaf items[ROWS_KEYS_MAX];
    struct rows_leaves keys[dsdn_TABLE_END];
    bool named[dsdn_TABLE_END]; /* with keys, or without any to ask for extras */
};

static int take_proof(struct rows_facts *f, uint32_t table, struct rows_leaves keys, struct bytes_in *in,
                      struct dsdn_error *error)
{
    if (!rows_proof_check(in, f->roots.tables[table], keys))
        return dsdn_fail(error, DSDN_E_PROOF, "a proof for table %s does not lead to the signed root",
                         rows_desc(table)->name);
    for (size_t i = 0; i < keys.cnt; i++) learn(f, table, keys.items[i].entry);
    return DSDN_OK;
}

static int take_related(struct rows_facts *f, uint32_t table, size_t cnt, struct bytes_in *in, struct dsdn_error *error)
{
    struct rows_leaf items[ROWS_RELATED_MAX];
    struct rows_leaves keys = {items, cnt};
    for (size_t i = 0; i < cnt; i++) {
        const uint8_t *key = bytes_take(in, rows_desc(table)->key_len);
        if (!key) return dsdn_fail(error, DSDN_E_PROOF, "its list of related rows is truncated");
        items[i] = rows_leaf_of(table, (struct rows_entry){.key = key});
    }
    rows_leaves_sort(&keys);
    return take_proof(f, table, keys, in, error);
}

static int take_table(struct rows_facts *f, uint32_t table, struct bytes_in *in, struct dsdn_error *error)
{
    int rc = rows_source_keep(f->source, &f->roots, table, rows_get_part(in), error);
    if (!rc) learn_copy(f, table);
    return rc;
}

static int take_extras(struct rows_facts *f, struct bytes_in *in, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t left = ROWS_RELATED_MAX, groups = 0; !rc && rows_more(in); groups++) {
        const uint32_t table = rows_table_of(bytes_get_number(in, 2));
        const size_t cnt = (size_t)bytes_get_number(in, 2);
        if (in->failed || table == DSDN_NO_ROW || cnt > left || groups == dsdn_TABLE_END || (!cnt && !f->wished[table]))
            return dsdn_fail(error, DSDN_E_PROOF, "it adds more to its proofs than was asked for");
        left -= cnt;
        rc = cnt ? take_related(f, table, cnt, in, error) : take_table(f, table, in, error);
    }
    return rc;
}

static int check_keys(void *user, struct dsdn_view answer, struct dsdn_error *error)
{
    struct key_question *q = user;
    struct bytes_in in = rows_in(answer);
    int rc = DSDN_OK;
    for (uint32_t table = 0; !rc && table < dsdn_TABLE_END; table++)
        if (q->named[table]) rc = take_proof(q->facts, table, q->keys[table], &in, error);
    return rc || !q->named[dsdn_sys_TABLE_head] ? rc : take_extras(q->facts, &in, error);
}

/* Whoever wants many keys at once is listing them, and does not read what they lead to. */
static bool wants_extras(const struct rows_facts *f, const struct rows_fact *const *wanted, size_t cnt)
{
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++)
        if (f->wished[table]) return true;
    for (size_t i = 0; i < cnt && cnt <= LOOKUP_KEYS && !f->is_renewing; i++)
        if (wanted[i]->table == dsdn_TABLE_chunk_slot || (wanted[i]->table == dsdn_TABLE_object && cnt == 1)) return true;
    return false;
}

static int fetch_some(struct rows_facts *f, struct dsdn_error *error)
{
    struct key_question q = {.facts = f};
    struct rows_out details = {.failed = false};
    const struct rows_fact *wanted[ROWS_KEYS_MAX];
    size_t cnt = 0, used = 0;
    for (const struct rows_fact *fact = f->unproven; fact && cnt < ROWS_KEYS_MAX; fact = fact->next)
        if (!fact->proven) wanted[cnt++] = fact;
    q.named[dsdn_sys_TABLE_head] = wants_extras(f, wanted, cnt);
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++) {
        struct rows_leaves *keys = &q.keys[table];
        keys->items = q.items + used;
        for (size_t i = 0; i < cnt; i++)
            if (wanted[i]->table == table) keys->items[keys->cnt++] = rows_leaf_of(table, wanted[i]->entry);
        q.named[table] |= keys->cnt || (f->wished[table] && !f->whole[table]);
        if (!q.named[table]) continue;
        used += keys->cnt;
        rows_leaves_sort(keys);
        rows_put_number(&details, rows_desc(table)->id, 2);
        rows_put_number(&details, keys->cnt, 2);
        for (size_t i = 0; i < keys->cnt; i++)
            rows_put(&details, keys->items[i].entry.key, rows_desc(table)->key_len);
    }
    int rc = rows_status(&details, error);
    if (!rc) rc = rows_facts_ask(f, ROWS_KEYS, rows_written(&details), check_keys, &q, error);
    rows_free(&details);
    memset(f->wished, 0, sizeof f->wished);
    return rc == DSDN_E_TOO_LARGE ? dsdn_fail(error, DSDN_E_AGAIN, "the peers refuse to prove rows") : rc;
}

int rows_facts_fetch(struct rows_facts *f, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    while (!rc && !f->failed && f->unproven)
        if (f->unproven->proven)
            f->unproven = f->unproven->next;
        else
            rc = fetch_some(f, error);
    return f->failed ? dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for rows") : rc;
}

/* ---- whole tables ---- */

int rows_source_keep(struct rows_source *source, const struct dsdn_roots *roots, uint32_t table,
                     struct dsdn_view rows, struct dsdn_error *error)
{
    struct rows_copy copy = {.rows.failed = false};
    int rc = rows_table_check(table, rows, roots->tables[table], error);
    if (rc) return rc;
    rows_put(&copy.rows, rows.bytes, rows.len);
    if (copy.rows.failed) return rows_status(&copy.rows, error);
    memcpy(copy.state_root, roots->state, 32);
    memcpy(copy.table_root, roots->tables[table], 32);
    rows_free(&source->copies[table].rows);
    source->copies[table] = copy;
    return DSDN_OK;
}

void rows_source_free(struct rows_source *source)
{
    for (uint32_t table = 0; table < dsdn_TABLE_END; table++) rows_free(&source->copies[table].rows);
}

struct table_question {
    const struct rows_facts *facts;
    uint32_t table;
};

static int check_table(void *user, struct dsdn_view answer, struct dsdn_error *error)
{
    const struct table_question *q = user;
    struct rows_source *source = q->facts->source;
    struct rows_out rows = {.failed = false};
    struct bytes_in in = rows_in(answer);
    const struct dsdn_view base =
        bytes_get_number(&in, 1) ? rows_written(&source->copies[q->table].rows) : (struct dsdn_view){NULL, 0};
    rows_merge(&rows, q->table, base, (struct dsdn_view){in.at, (size_t)(in.end - in.at)});
    int rc = rows_status(&rows, error);
    if (!rc) rc = rows_source_keep(source, &q->facts->roots, q->table, rows_written(&rows), error);
    rows_free(&rows);
    return rc;
}

static int update_copy(const struct rows_facts *f, uint32_t table, bool if_lean, struct dsdn_error *error)
{
    struct rows_copy *copy = &f->source->copies[table];
    uint8_t details[2 + 32 + 1] = {[2 + 32] = if_lean};
    if (dsdn_equal32(copy->table_root, f->roots.tables[table])) {
        memcpy(copy->state_root, f->roots.state, 32);
        return DSDN_OK;
    }
    dsdn_store16(details, rows_desc(table)->id);
    memcpy(details + 2, copy->state_root, 32);
    int rc = rows_facts_ask(f, ROWS_TABLE, (struct dsdn_view){details, sizeof details}, check_table,
                            &(struct table_question){f, table}, error);
    return rc == DSDN_E_TOO_LARGE ? dsdn_fail(error, rc, "table %s is too large to read by proof; use --full",
                                              rows_desc(table)->name)
                                  : rc;
}

static int fetch_table(struct rows_facts *f, uint32_t table, bool if_lean, struct dsdn_error *error)
{
    if (!f->whole[table]) {
        int rc = update_copy(f, table, if_lean, error);
        if (rc) return rc;
        learn_copy(f, table);
    }
    return rows_facts_fetch(f, error);
}

int rows_facts_fetch_table(struct rows_facts *f, uint32_t table, struct dsdn_error *error)
{
    return fetch_table(f, table, false, error);
}

int rows_facts_fetch_lean_nodes(struct rows_facts *f, struct dsdn_error *error)
{
    return fetch_table(f, dsdn_TABLE_node, true, error);
}
