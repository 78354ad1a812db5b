/* seal_record.c: the entries in which a seal describes itself, and its number (docs/formats/seal.md). */
#include "products/storage/buckets/seal_private.h"

#include "log/array.h"
#include "log/hash.h"
#include "log/text/number.h"
#include "products/storage/buckets/volume.h"

#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { PREFIX_LEN = 2, VOLUME_KEY_LEN = PREFIX_LEN + 8, VALUE_CAP = 512, NUMBER_CAP = 24 };

/* Bits of a pack id. */
#define ID_SNAPSHOT ((uint64_t)BUCKET_SLOTS)
#define ID_TAG      (UINT64_MAX << 27)

/* ---- volumes ---- */

static size_t place_of(const struct sealed_volumes *list, uint64_t id)
{
    size_t low = 0;
    for (size_t high = list->cnt; low < high;) {
        size_t middle = low + (high - low) / 2;
        if (list->items[middle].id < id)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct sealed_volume *sealed_volumes_find(const struct sealed_volumes *list, uint64_t id)
{
    size_t at = place_of(list, id);
    return at < list->cnt && list->items[at].id == id ? &list->items[at] : NULL;
}

struct sealed_volume *sealed_volumes_add(struct sealed_volumes *list, uint64_t id)
{
    size_t at = place_of(list, id);
    if (at < list->cnt && list->items[at].id == id) return &list->items[at];
    if (!ARRAY_INSERT(list->items, list->cnt, list->cap, at, (struct sealed_volume){.id = id})) return NULL;
    return &list->items[at];
}

void sealed_volume_digest(const struct remote_volume *row, uint8_t digest[32])
{
    struct dsdn_sha256 sha;
    dsdn_sha256_init(&sha);
    dsdn_sha256_update(&sha, &row->code.k, 1);
    for (uint32_t i = 0; i < volume_chunk_cnt(row->code); i++)
        dsdn_sha256_update(&sha, row->chunks[i].leaf_root, 32);
    dsdn_sha256_final(&sha, digest);
}

bool sealed_volume_is_there(const struct bucket *b, const struct sealed_volume *volume,
                            struct remote_volume *row)
{
    uint8_t digest[32];
    if (!seal_volume_row(b, volume->id, row)) return false;
    sealed_volume_digest(row, digest);
    return dsdn_equal32(digest, volume->digest);
}

bool seal_record_holds(const struct bucket *b, const struct seal_record *record)
{
    struct remote_volume row;
    uint64_t now_ms = lock_now(b);
    for (size_t i = 0; i < record->volumes.cnt; i++) {
        const struct sealed_volume *v = &record->volumes.items[i];
        if (v->until_ms > now_ms && (!sealed_volume_is_there(b, v, &row) || row.locked_ms < v->until_ms))
            return false;
    }
    return true;
}

/* ---- writing ---- */

static const char *number_text(uint64_t number, char text[NUMBER_CAP])
{
    (void)snprintf(text, NUMBER_CAP, "%" PRIu64, number);
    return text;
}

static int write_entry(struct run_writer *writer, struct dsdn_view key,
                       const struct bucket_attribute *attributes, uint32_t cnt, struct dsdn_error *error)
{
    const struct bucket_entry e = {
        .key = key, .kind = BUCKET_OBJECT, .attribute_cnt = cnt, .attributes = attributes};
    uint8_t value[VALUE_CAP];
    size_t len;
    int rc = bucket_entry_len(&e, &len, error);
    if (rc) return rc;
    bucket_entry_encode(&e, value);
    return run_writer_add(writer, key, (struct dsdn_view){value, len}, error);
}

int seal_record_write(const struct seal_record *record, struct run_writer *writer, struct dsdn_error *error)
{
    uint8_t key[VOLUME_KEY_LEN] = {BUCKET_INTERNAL, BUCKET_SEAL};
    char numbers[4][NUMBER_CAP], digest[65];
    const struct bucket_attribute own[] = {{":snapshot", record->snapshot},
                                           {":until", number_text(record->until_ms, numbers[0])},
                                           {":through", number_text(record->range.through, numbers[1])},
                                           {":gap-first", number_text(record->range.gap_first, numbers[2])},
                                           {":gap-last", number_text(record->range.gap_last, numbers[3])}};
    int rc = write_entry(writer, (struct dsdn_view){key, PREFIX_LEN}, own, sizeof own / sizeof *own, error);
    for (size_t i = 0; !rc && i < record->volumes.cnt; i++) {
        const struct sealed_volume *v = &record->volumes.items[i];
        const struct bucket_attribute attributes[] = {{":until", number_text(v->until_ms, numbers[0])},
                                                      {":digest", digest}};
        dsdn_hex_encode(v->digest, sizeof v->digest, digest);
        dsdn_store64_be(key + PREFIX_LEN, v->id);
        rc = write_entry(writer, (struct dsdn_view){key, sizeof key}, attributes, 2, error);
    }
    return rc;
}

/* ---- reading ---- */

static int fail_malformed(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_MALFORMED, "its commit is not that of a seal");
}

static bool read_number(const struct bucket_entry *e, const char *name, uint64_t *number)
{
    const char *text = bucket_entry_attribute(e, name);
    return text && text_number(text, number);
}

static bool read_own(const struct bucket_entry *e, struct seal_record *record)
{
    const char *name = bucket_entry_attribute(e, ":snapshot");
    if (!name || (*name && bucket_snapshot_name_check(name, NULL))) return false;
    memcpy(record->snapshot, name, strlen(name) + 1);
    return read_number(e, ":until", &record->until_ms) &&
           read_number(e, ":through", &record->range.through) &&
           read_number(e, ":gap-first", &record->range.gap_first) &&
           read_number(e, ":gap-last", &record->range.gap_last);
}

int seal_record_take(const struct bucket_entry *e, struct seal_record *record, struct dsdn_error *error)
{
    if (!key_is_internal(e->key, BUCKET_SEAL)) return fail_malformed(error);
    if (e->key.len == PREFIX_LEN) return read_own(e, record) ? DSDN_OK : fail_malformed(error);
    const char *digest = bucket_entry_attribute(e, ":digest");
    if (e->key.len != VOLUME_KEY_LEN || !digest || strlen(digest) != 64) return fail_malformed(error);
    struct sealed_volume *v = sealed_volumes_add(&record->volumes, dsdn_load64_be(e->key.bytes + PREFIX_LEN));
    if (!v) return seal_fail_memory(error);
    return dsdn_hex_decode(digest, sizeof v->digest, v->digest) && read_number(e, ":until", &v->until_ms)
               ? DSDN_OK
               : fail_malformed(error);
}

int seal_record_read(struct bucket *sealed, struct seal_record *record, struct dsdn_error *error)
{
    const struct run_source source = bucket_source(sealed);
    uint8_t last[VOLUME_KEY_LEN] = {BUCKET_INTERNAL, BUCKET_SEAL};
    struct dsdn_view key, value;
    struct bucket_entry *e;
    int rc = DSDN_OK;
    if (!sealed->commit.run_cnt) return fail_malformed(error);
    struct run_cursor *cursor = run_cursor_new(&source, &sealed->commit.runs[sealed->commit.run_cnt - 1], 1);
    if (!cursor) return seal_fail_memory(error);
    if (record->volumes.cnt) {
        dsdn_store64_be(last + PREFIX_LEN, record->volumes.items[record->volumes.cnt - 1].id);
        run_cursor_seek(cursor, (struct dsdn_view){last, sizeof last});
    }
    while (!rc && !(rc = run_cursor_peek(cursor, &key, &value, error)) &&
           !(rc = bucket_entry_decode(key, value, &e, error))) {
        rc = seal_record_take(e, record, error);
        free(e);
        run_cursor_skip(cursor);
    }
    run_cursor_free(cursor);
    if (rc != DSDN_E_NOT_FOUND) return rc;
    return record->until_ms ? DSDN_OK : fail_malformed(error);
}

/* ---- in the log ---- */

static uint64_t tag_of(const struct bucket_snapshot *snapshot)
{
    return (dsdn_load64(snapshot->commit.root + 8) & ID_TAG) | ID_SNAPSHOT;
}

uint64_t seal_new_id(const struct bucket_snapshot *snapshot)
{
    uint64_t id;
    randombytes_buf(&id, sizeof id);
    id -= id % (2 * ID_SNAPSHOT);
    return snapshot ? tag_of(snapshot) | (id & ~ID_TAG) : id;
}

bool seal_is_of_versions(const struct remote_seal *row)
{
    return !(row->first_pack & ID_SNAPSHOT);
}

static void add_row(void *self, const struct remote_seal *row)
{
    struct seal_rows *rows = self;
    if (!row->locked_ms || bucket_root_pack(row->root) - row->first_pack >= row->slots) return;
    rows->short_of_memory |= !ARRAY_ADD(rows->items, rows->cnt, rows->cap, *row);
}

static int compare_dates(const void *left, const void *right)
{
    const struct remote_seal *a = left, *b = right;
    return (a->declared_ms < b->declared_ms) - (a->declared_ms > b->declared_ms);
}

int seal_rows_list(const struct bucket_remote *remote, const struct bucket_id *id, struct seal_rows *rows,
                   struct dsdn_error *error)
{
    rows->cnt = 0;
    rows->short_of_memory = false;
    remote->seals(remote->self, id, add_row, rows);
    if (rows->cnt) qsort(rows->items, rows->cnt, sizeof *rows->items, compare_dates);
    return rows->short_of_memory ? seal_fail_memory(error) : DSDN_OK;
}

bool seal_rows_hold(const struct seal_rows *rows, const struct bucket_snapshot *snapshot)
{
    for (size_t i = 0; i < rows->cnt; i++)
        if ((rows->items[i].first_pack & (ID_TAG | ID_SNAPSHOT)) == tag_of(snapshot) &&
            rows->items[i].locked_ms >= snapshot->locked_ms)
            return true;
    return false;
}

bool seal_holds_snapshot(struct bucket *b, const struct bucket_snapshot *snapshot)
{
    struct seal_rows rows = {0};
    bool holds = snapshot->locked_ms > lock_now(b) && !seal_rows_list(remote_of(b), &b->id, &rows, NULL) &&
                 seal_rows_hold(&rows, snapshot);
    free(rows.items);
    return holds;
}

int seal_explain_missing(struct space *s, const char *name, struct dsdn_error *error)
{
    struct seal_rows rows = {0};
    struct bucket_id id;
    bucket_id_of(s->options.key, name, &id);
    bool is_sealed = !seal_rows_list(s->options.remote, &id, &rows, NULL) && rows.cnt;
    free(rows.items);
    if (!is_sealed) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "there is no bucket named %s, but the log holds locked data of it; see `dsdn bucket recover %s --list`",
        name, name);
}
