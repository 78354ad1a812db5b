/* lists.c: lists of rows, and the counts that prove them complete. */
#include "sinks/rows/facts.h"

#include <stdlib.h>

enum { READ_AHEAD_FIRST = 8, CHUNKS_AT_ONCE = 16384, SERVERS_ASKED = 3, EARLY_FACTS = 1024 };

struct list_question {
    struct rows_facts *facts;
    const uint8_t *owner;
    uint64_t cnt; /* of the owner's objects, or of the servers that have answered */
};

static int fetch_listed(struct rows_facts *f, uint32_t table, struct dsdn_view keys, struct dsdn_error *error)
{
    for (size_t at = 0; at + 32 <= keys.len; at += 32) rows_facts_want(f, table, keys.bytes + at);
    return rows_facts_fetch(f, error);
}

/* ---- the objects of an owner ---- */

static int check_owned(void *user, struct dsdn_view keys, struct dsdn_error *error)
{
    const struct list_question *q = user;
    struct dsdn_row_object object;
    if (keys.len != 32 * q->cnt)
        return dsdn_fail(error, DSDN_E_PROOF, "it lists %zu objects of an owner that has %llu", keys.len / 32,
                         (unsigned long long)q->cnt);
    int rc = fetch_listed(q->facts, dsdn_TABLE_object, keys, error);
    for (const uint8_t *key = keys.bytes; !rc && key < keys.bytes + keys.len; key += 32)
        if ((key > keys.bytes && memcmp(key - 32, key, 32) >= 0) ||
            !rows_facts_read(q->facts, dsdn_TABLE_object, key, &object) ||
            !dsdn_equal32(object.owner, q->owner))
            rc = dsdn_fail(error, DSDN_E_PROOF,
                           "it lists an object twice, or one that the owner does not have");
    return rc;
}

/* Only the first facts are searched, where the objects are that came with the first leases. */
static uint64_t count_early_objects(const struct rows_facts *f, const uint8_t owner[32])
{
    const struct rows_fact *fact = f->first;
    struct dsdn_row_object object;
    uint64_t cnt = 0;
    for (uint32_t i = 0; fact && i < EARLY_FACTS; i++, fact = fact->next)
        if (fact->table == dsdn_TABLE_object && rows_decode(fact->table, fact->entry, NULL, NULL, &object))
            cnt += dsdn_equal32(object.owner, owner);
    return cnt;
}

int rows_facts_fetch_objects(struct rows_facts *f, const uint8_t owner[32], struct dsdn_error *error)
{
    struct dsdn_row_lease lease;
    rows_facts_want(f, dsdn_TABLE_lease, owner);
    int rc = rows_facts_fetch(f, error);
    if (rc || !rows_facts_read(f, dsdn_TABLE_lease, owner, &lease) || !lease.objects) return rc;
    struct rows_fact *fact = rows_facts_find(f, dsdn_TABLE_lease, owner);
    if (!fact->listed && count_early_objects(f, owner) != lease.objects)
        rc = rows_facts_ask(f, ROWS_OWNED, (struct dsdn_view){owner, 32}, check_owned,
                            &(struct list_question){f, owner, lease.objects}, error);
    fact->listed = !rc;
    return rc;
}

/* ---- the chunks of objects ---- */

static void want_slot(struct rows_facts *f, const uint8_t object[32], uint32_t index)
{
    uint8_t key[dsdn_KEY_LEN_chunk_slot];
    memcpy(key, object, 32);
    dsdn_store32_be(key + 32, index);
    rows_facts_want(f, dsdn_TABLE_chunk_slot, key);
}

void rows_facts_want_slots(struct rows_facts *f, const uint8_t object[32], uint32_t first)
{
    struct dsdn_row_object row;
    if (!rows_facts_read(f, dsdn_TABLE_object, object, &row)) return;
    uint32_t *cnt = &rows_facts_find(f, dsdn_TABLE_object, object)->read_ahead;
    if (*cnt < ROWS_KEYS_MAX) *cnt = *cnt ? 2 * *cnt : READ_AHEAD_FIRST;
    for (uint32_t index = first; index < row.chunk_count && index - first < *cnt; index++)
        want_slot(f, object, index);
}

struct chunk_question {
    struct rows_facts *facts;
    uint8_t objects[ROWS_KEYS_MAX][32];
    size_t object_cnt;
    uint64_t chunk_cnt;
};

/* A chunk's value begins with its object and its index, and no slot exists without such a chunk. */
static int check_chunks(void *user, struct dsdn_view keys, struct dsdn_error *error)
{
    const struct chunk_question *q = user;
    if (keys.len != 32 * q->chunk_cnt)
        return dsdn_fail(error, DSDN_E_PROOF, "it lists %zu chunks of objects that have %llu", keys.len / 32,
                         (unsigned long long)q->chunk_cnt);
    int rc = fetch_listed(q->facts, dsdn_TABLE_chunk, keys, error);
    for (const uint8_t *key = keys.bytes; !rc && key < keys.bytes + keys.len; key += 32) {
        const struct rows_fact *chunk = rows_facts_find(q->facts, dsdn_TABLE_chunk, key);
        const uint8_t *value =
            chunk && chunk->entry.value.len >= dsdn_KEY_LEN_chunk_slot ? chunk->entry.value.bytes : NULL;
        if (!value || (key > keys.bytes && rows_by_id(key - 32, key) >= 0) ||
            !bsearch(value, q->objects, q->object_cnt, 32, rows_by_id))
            return dsdn_fail(error, DSDN_E_PROOF, "it lists a chunk twice, or one of another object");
        want_slot(q->facts, value, dsdn_load32(value + 32));
    }
    return rc ? rc : rows_facts_fetch(q->facts, error);
}

static void add_object(struct chunk_question *q, const struct rows_fact *fact, const uint8_t *owner)
{
    struct dsdn_row_object object;
    if (!fact || fact->table != dsdn_TABLE_object || fact->listed ||
        !rows_decode(fact->table, fact->entry, NULL, NULL, &object))
        return;
    if ((owner && !dsdn_equal32(object.owner, owner)) || fact->slot_cnt == object.chunk_rows) return;
    memcpy(q->objects[q->object_cnt++], fact->key, 32);
    q->chunk_cnt += object.chunk_rows;
}

static int list_chunks(struct chunk_question *q, struct dsdn_error *error)
{
    if (!q->object_cnt) return DSDN_OK;
    qsort(q->objects, q->object_cnt, 32, rows_by_id);
    int rc = rows_facts_ask(q->facts, ROWS_CHUNKS,
                            (struct dsdn_view){(const uint8_t *)q->objects, 32 * q->object_cnt}, check_chunks,
                            q, error);
    for (size_t i = 0; !rc && i < q->object_cnt; i++)
        rows_facts_find(q->facts, dsdn_TABLE_object, q->objects[i])->listed = true;
    q->chunk_cnt = q->object_cnt = 0;
    return rc;
}

int rows_facts_fetch_slots(struct rows_facts *f, const uint8_t object[32], struct dsdn_error *error)
{
    struct chunk_question q = {.facts = f};
    rows_facts_want(f, dsdn_TABLE_object, object);
    int rc = rows_facts_fetch(f, error);
    add_object(&q, rows_facts_find(f, dsdn_TABLE_object, object), NULL);
    return rc ? rc : list_chunks(&q, error);
}

int rows_facts_fetch_chunks(struct rows_facts *f, const uint8_t owner[32], struct dsdn_error *error)
{
    struct chunk_question q = {.facts = f};
    int rc = rows_facts_fetch_objects(f, owner, error);
    struct rows_fact *lease = rows_facts_find(f, dsdn_TABLE_lease, owner);
    if (!lease || lease->chunks_listed) return rc;
    for (const struct rows_fact *fact = f->first; !rc && fact; fact = fact->next) {
        add_object(&q, fact, owner);
        if (!fact->next || q.object_cnt == ROWS_KEYS_MAX || q.chunk_cnt >= CHUNKS_AT_ONCE)
            rc = list_chunks(&q, error);
    }
    lease->chunks_listed = !rc;
    return rc;
}

/* ---- the objects of a name ---- */

static int check_namesakes(void *user, struct dsdn_view keys, struct dsdn_error *error)
{
    struct list_question *q = user;
    if (keys.len / 32 > ROWS_NAMESAKES_MAX)
        return dsdn_fail(error, DSDN_E_PROOF, "it lists too many objects");
    for (size_t at = 0; at + 32 <= keys.len; at += 32)
        want_slot(q->facts, keys.bytes + at, 0); /* it is read next */
    int rc = fetch_listed(q->facts, dsdn_TABLE_object, keys, error);
    return rc || ++q->cnt == SERVERS_ASKED
               ? rc
               : dsdn_fail(error, DSDN_E_INCOMPLETE, "other peers may know more objects");
}

int rows_facts_fetch_namesakes(struct rows_facts *f, const uint8_t prefix[ROWS_NAME_PREFIX],
                               struct dsdn_error *error)
{
    for (size_t at = 0; at < f->names.buffer.len; at += ROWS_NAME_PREFIX)
        if (memcmp(f->names.buffer.bytes + at, prefix, ROWS_NAME_PREFIX) == 0)
            return rows_facts_fetch(f, error);
    int rc = rows_facts_ask(f, ROWS_NAMESAKES, (struct dsdn_view){prefix, ROWS_NAME_PREFIX}, check_namesakes,
                            &(struct list_question){.facts = f}, error);
    if (rc == DSDN_E_TOO_LARGE) return dsdn_fail(error, DSDN_E_AGAIN, "the peers refuse to list objects");
    if (rc && rc != DSDN_E_INCOMPLETE) return rc;
    rows_put(&f->names, prefix, ROWS_NAME_PREFIX);
    return DSDN_OK;
}

/* ---- what an account pays for ---- */

static bool want_part(struct rows_facts *f, uint32_t table, struct bytes_in *in)
{
    const struct dsdn_view keys = rows_get_part(in);
    const size_t len = rows_desc(table)->key_len;
    if (in->failed || keys.len % len || keys.len / len > ROWS_PAID_MAX) return false;
    for (size_t at = 0; at < keys.len; at += len) {
        rows_facts_want(f, table, keys.bytes + at);
        if (table == dsdn_TABLE_lease) rows_facts_want(f, dsdn_TABLE_account, keys.bytes + at); /* it is read next */
    }
    return true;
}

static int check_paid(void *facts, struct dsdn_view answer, struct dsdn_error *error)
{
    struct bytes_in in = rows_in(answer);
    if (want_part(facts, dsdn_TABLE_lease, &in) && want_part(facts, dsdn_TABLE_renewal, &in)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_PROOF, "its list of a payer's rows is malformed");
}

bool rows_facts_fetch_paid(struct rows_facts *f, const uint8_t payer[32])
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!dsdn_equal32(f->payer, payer))
        f->paid_listed = !rows_facts_ask(f, ROWS_PAID, (struct dsdn_view){payer, 32}, check_paid, f, &why);
    memcpy(f->payer, payer, 32);
    return f->paid_listed && !rows_facts_fetch(f, &why);
}

/* ---- the nodes that have had stake ---- */

static uint32_t any_row(void *user, uint32_t table, const uint8_t *key)
{
    (void)user, (void)table, (void)key;
    return 0;
}

static bool is_on_ring(struct rows_entry node)
{
    struct dsdn_row_node row;
    return rows_decode(dsdn_TABLE_node, node, any_row, NULL, &row) && row.on_ring;
}

static int check_nodes(void *user, struct dsdn_view keys, struct dsdn_error *error)
{
    struct list_question *q = user;
    struct dsdn_row_zone zone;
    uint64_t proven = 0, counted = 0;
    if (keys.len / 32 > ROWS_TABLE_MAX) return dsdn_fail(error, DSDN_E_PROOF, "it lists too many nodes");
    int rc = fetch_listed(q->facts, dsdn_TABLE_node, keys, error);
    if (rc) return rc;
    for (const struct rows_fact *fact = q->facts->first; fact; fact = fact->next) {
        proven += fact->table == dsdn_TABLE_node && is_on_ring(fact->entry);
        if (fact->table == dsdn_TABLE_zone && rows_decode(fact->table, fact->entry, NULL, NULL, &zone))
            counted += zone.ring_cnt;
    }
    if (proven != counted) return dsdn_fail(error, DSDN_E_PROOF, "it leaves out a node that is on the ring");
    return ++q->cnt == SERVERS_ASKED ? DSDN_OK : dsdn_fail(error, DSDN_E_INCOMPLETE, "other peers may know more nodes");
}

/* The whole table is preferred, because later roots then cost only its changes. */
int rows_facts_fetch_nodes(struct rows_facts *f, struct dsdn_error *error)
{
    if (f->nodes_listed) return rows_facts_fetch(f, error);
    int rc = f->source->lists_nodes ? DSDN_E_TOO_LARGE : rows_facts_fetch_lean_nodes(f, error);
    if (rc != DSDN_E_TOO_LARGE || (rc = rows_facts_fetch_table(f, dsdn_TABLE_zone, error))) return rc;
    rc = rows_facts_ask(f, ROWS_NODES, (struct dsdn_view){f->roots.state, 0}, check_nodes, &(struct list_question){.facts = f}, error);
    if (rc && rc != DSDN_E_INCOMPLETE) return rc;
    f->nodes_listed = f->source->lists_nodes = true;
    return DSDN_OK;
}
