/* lists.c: lists of rows, and the counts that prove them complete. */
#include "sinks/rows/facts.h"

enum { READ_AHEAD_FIRST = 8, NAMESAKE_SERVERS = 3 };

struct list_question {
    struct rows_facts *facts;
    const uint8_t *owner;
    uint64_t cnt; /* of the owner's objects, or of the servers that have answered */
};

static int fetch_listed(struct rows_facts *f, struct dsdn_view keys, struct dsdn_error *error)
{
    for (size_t at = 0; at + 32 <= keys.len; at += 32) rows_facts_want(f, dsdn_TABLE_object, keys.bytes + at);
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
    int rc = fetch_listed(q->facts, keys, error);
    for (const uint8_t *key = keys.bytes; !rc && key < keys.bytes + keys.len; key += 32)
        if ((key > keys.bytes && memcmp(key - 32, key, 32) >= 0) ||
            !rows_facts_read(q->facts, dsdn_TABLE_object, key, &object) ||
            !dsdn_equal32(object.owner, q->owner))
            rc = dsdn_fail(error, DSDN_E_PROOF,
                           "it lists an object twice, or one that the owner does not have");
    return rc;
}

int rows_facts_fetch_objects(struct rows_facts *f, const uint8_t owner[32], struct dsdn_error *error)
{
    struct dsdn_row_lease lease;
    rows_facts_want(f, dsdn_TABLE_lease, owner);
    int rc = rows_facts_fetch(f, error);
    if (rc || !rows_facts_read(f, dsdn_TABLE_lease, owner, &lease) || !lease.objects) return rc;
    struct rows_fact *fact = rows_facts_find(f, dsdn_TABLE_lease, owner);
    if (!fact->listed)
        rc = rows_facts_ask(f, ROWS_OWNED, (struct dsdn_view){owner, 32}, check_owned,
                            &(struct list_question){f, owner, lease.objects}, error);
    fact->listed = !rc;
    return rc;
}

/* ---- slots ---- */

/* Wants up to `cnt` slots that are not known yet.  False: there is none. */
static bool want_unknown_slots(struct rows_facts *f, const struct dsdn_row_object *object, uint32_t first,
                               uint32_t cnt)
{
    uint8_t key[dsdn_KEY_LEN_chunk_slot];
    uint32_t wanted = 0;
    memcpy(key, object->object, 32);
    for (uint32_t index = first; index < object->chunk_count && wanted < cnt; index++) {
        dsdn_store32_be(key + 32, index);
        if (rows_facts_know(f, dsdn_TABLE_chunk_slot, key)) continue;
        rows_facts_want(f, dsdn_TABLE_chunk_slot, key);
        wanted++;
    }
    return wanted > 0;
}

static uint32_t read_further(struct rows_fact *object, uint32_t least)
{
    uint32_t doubled = object->read_ahead < ROWS_KEYS_MAX ? 2 * object->read_ahead : ROWS_KEYS_MAX;
    return object->read_ahead = doubled > least ? doubled : least;
}

void rows_facts_want_slots(struct rows_facts *f, const uint8_t object[32], uint32_t first)
{
    struct dsdn_row_object row;
    if (rows_facts_read(f, dsdn_TABLE_object, object, &row))
        (void)want_unknown_slots(
            f, &row, first, read_further(rows_facts_find(f, dsdn_TABLE_object, object), READ_AHEAD_FIRST));
}

/* Slots are filled from the front, so most objects need no proof of an absence. */
static bool want_missing_slots(struct rows_facts *f, struct rows_fact *fact, const uint8_t *owner)
{
    struct dsdn_row_object object;
    if (!fact || fact->table != dsdn_TABLE_object ||
        !rows_decode(fact->table, fact->entry, NULL, NULL, &object))
        return false;
    if ((owner && !dsdn_equal32(object.owner, owner)) || fact->slot_cnt >= object.chunk_rows) return false;
    return want_unknown_slots(f, &object, 0, read_further(fact, object.chunk_rows - fact->slot_cnt));
}

int rows_facts_fetch_slots(struct rows_facts *f, const uint8_t object[32], struct dsdn_error *error)
{
    rows_facts_want(f, dsdn_TABLE_object, object);
    int rc = rows_facts_fetch(f, error);
    while (!rc && want_missing_slots(f, rows_facts_find(f, dsdn_TABLE_object, object), NULL))
        rc = rows_facts_fetch(f, error);
    return rc;
}

int rows_facts_fetch_chunks(struct rows_facts *f, const uint8_t owner[32], struct dsdn_error *error)
{
    int rc = rows_facts_fetch_objects(f, owner, error);
    struct rows_fact *lease = rows_facts_find(f, dsdn_TABLE_lease, owner);
    while (!rc && lease && !lease->chunks_listed) {
        bool missing = false;
        for (struct rows_fact *fact = f->first; fact; fact = fact->next)
            missing |= want_missing_slots(f, fact, owner);
        lease->chunks_listed = !missing;
        rc = rows_facts_fetch(f, error);
    }
    return rc;
}

/* ---- the objects of a name ---- */

static int check_namesakes(void *user, struct dsdn_view keys, struct dsdn_error *error)
{
    struct list_question *q = user;
    if (keys.len / 32 > ROWS_NAMESAKES_MAX)
        return dsdn_fail(error, DSDN_E_PROOF, "it lists too many objects");
    int rc = fetch_listed(q->facts, keys, error);
    return rc || ++q->cnt == NAMESAKE_SERVERS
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
