#include "sinks/publish/batch_journal.h"

#include "sinks/publish/journal.h"

#include <assert.h>
#include <inttypes.h>
#include <stdlib.h>

enum { AT_SEQUENCE = 1, AT_PART = 9, AT_CHECK = 13, FILE_SMALL = 8 << 20 };

struct dsdn_batch_journal {
    struct dsdn_journal *file; /* NULL while it is read */
    uint8_t genesis[32];
    struct dsdn_buffer records; /* by sequence and part, and so by number; each owns its bytes */
    size_t bytes;               /* of those */
    uint64_t final;
    uint64_t numbered, synced;
};

static struct dsdn_batch_record *records_of(const struct dsdn_batch_journal *j)
{
    return (void *)j->records.bytes;
}

static size_t count_of(const struct dsdn_batch_journal *j)
{
    return j->records.len / sizeof(struct dsdn_batch_record);
}

/* The place of the first record that is not below this sequence and part. */
static size_t place_of(const struct dsdn_batch_journal *j, uint64_t sequence, uint32_t part)
{
    size_t low = 0, high = count_of(j);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        const struct dsdn_batch_record *r = &records_of(j)[middle];
        if (r->sequence < sequence || (r->sequence == sequence && r->part < part))
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static void remove_records(struct dsdn_batch_journal *j, size_t first, size_t end)
{
    struct dsdn_batch_record *records = records_of(j);
    if (first == end) return;
    for (size_t i = first; i < end; i++) {
        j->bytes -= records[i].bytes.len;
        free((void *)(uintptr_t)records[i].bytes.bytes);
    }
    memmove(records + first, records + end, (count_of(j) - end) * sizeof *records);
    j->records.len -= (end - first) * sizeof *records;
}

/* ---- adding ---- */

static struct dsdn_batch_record describe(struct dsdn_view bytes)
{
    const size_t head_len = bytes.bytes[0] == DSDN_BATCH_GROUP ? 0 : DSDN_BATCH_FIXED_LEN;
    const size_t bundles_at = DSDN_BATCH_RECORD_HEAD + head_len;
    return (struct dsdn_batch_record){.bytes = bytes,
                                      .kind = bytes.bytes[0],
                                      .sequence = dsdn_load64(bytes.bytes + AT_SEQUENCE),
                                      .part = dsdn_load32(bytes.bytes + AT_PART),
                                      .check = dsdn_load32(bytes.bytes + AT_CHECK),
                                      .head = {bytes.bytes + DSDN_BATCH_RECORD_HEAD, head_len},
                                      .bundles = {bytes.bytes + bundles_at, bytes.len - bundles_at}};
}

static bool is_well_formed(const struct dsdn_batch_journal *j, struct dsdn_view bytes)
{
    struct dsdn_header header;
    if (bytes.len <= DSDN_BATCH_RECORD_HEAD || bytes.len > DSDN_BATCH_RECORD_MAX) return false;
    const uint32_t part = dsdn_load32(bytes.bytes + AT_PART);
    if (bytes.bytes[0] == DSDN_BATCH_GROUP) return part != 0;
    if (bytes.bytes[0] != DSDN_BATCH_CLOSE && (bytes.bytes[0] != DSDN_BATCH_OPEN || part)) return false;
    return bytes.len >= DSDN_BATCH_RECORD_HEAD + DSDN_BATCH_FIXED_LEN &&
           !dsdn_header_decode(bytes.bytes + DSDN_BATCH_RECORD_HEAD, DSDN_HEADER_LEN, &header, NULL) &&
           header.sequence == dsdn_load64(bytes.bytes + AT_SEQUENCE) &&
           dsdn_equal32(header.genesis, j->genesis);
}

static bool has_at(const struct dsdn_batch_journal *j, size_t place, struct dsdn_view bytes)
{
    if (place == count_of(j)) return false;
    const struct dsdn_view kept = records_of(j)[place].bytes;
    return kept.len == bytes.len && memcmp(kept.bytes, bytes.bytes, bytes.len) == 0;
}

static bool follows_its_part(const struct dsdn_batch_journal *j, size_t place,
                             const struct dsdn_batch_record *r)
{
    const struct dsdn_batch_record *before = place ? &records_of(j)[place - 1] : NULL;
    return !r->part || (before && before->sequence == r->sequence && before->part == r->part - 1 &&
                        before->kind != DSDN_BATCH_CLOSE);
}

int dsdn_batch_journal_parse(const struct dsdn_batch_journal *j, struct dsdn_view bytes,
                             struct dsdn_batch_record *out, struct dsdn_error *error)
{
    *out = (struct dsdn_batch_record){};
    if (!is_well_formed(j, bytes))
        return dsdn_fail(error, DSDN_E_MALFORMED, "%zu bytes are no record of this ledger's batches",
                         bytes.len);
    *out = describe(bytes);
    return DSDN_OK;
}

bool dsdn_batch_record_header(const struct dsdn_batch_record *record, struct dsdn_header *out)
{
    return record->head.len && !dsdn_header_decode(record->head.bytes, record->head.len, out, NULL);
}

/* The file has the records of batches that were forgotten long ago, so reading it has no limit of bytes. */
static int put(struct dsdn_batch_journal *j, struct dsdn_view bytes, struct dsdn_error *error)
{
    struct dsdn_batch_record given;
    int rc = dsdn_batch_journal_parse(j, bytes, &given, error);
    if (rc) return rc;
    const size_t place = place_of(j, given.sequence, given.part);
    if (given.sequence < j->final || has_at(j, place, bytes)) return DSDN_OK;
    if (!follows_its_part(j, place, &given))
        return dsdn_fail(error, DSDN_E_CHAIN,
                         "part %u of batch %" PRIu64 " does not follow an open part before it", given.part,
                         given.sequence);
    if (j->file && j->bytes + bytes.len > DSDN_BATCH_JOURNAL_BYTES)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the journal has %zu MiB of batches that are not final, which is its limit",
                         j->bytes >> 20);

    uint8_t *copy = malloc(bytes.len);
    if (!copy) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the journal of batches");
    rc = dsdn_buffer_reserve(&j->records, j->records.len + sizeof given, error);
    if (!rc && j->file) rc = dsdn_journal_append(j->file, &bytes, 1, error);
    if (rc) {
        free(copy);
        return rc;
    }
    struct dsdn_batch_record kept =
        describe((struct dsdn_view){memcpy(copy, bytes.bytes, bytes.len), bytes.len});
    kept.number = ++j->numbered;
    remove_records(j, place, count_of(j));
    records_of(j)[place] = kept;
    j->records.len += sizeof kept;
    j->bytes += bytes.len;
    return DSDN_OK;
}

/* Whether the journal has a later batch that does not stand on its own one of this sequence.  Its writer had
 * then left out a batch in between as final, so this one is final too. */
static bool has_passed(const struct dsdn_batch_journal *j, uint64_t sequence)
{
    struct dsdn_journal_batch batch, next;
    uint8_t hash[32];
    for (; sequence < UINT64_MAX && dsdn_batch_journal_find_from(j, sequence + 1, &next); sequence++) {
        if (!dsdn_batch_journal_find(j, sequence, &batch) || !batch.is_closed) return true;
        dsdn_journal_batch_hash(&batch, hash);
        if (!dsdn_equal32(next.header.prev, hash)) return true;
    }
    return false;
}

/* Whether the record shows that this batch in its place can no longer count: another key has taken over, its
 * origin has expired, or its parent has lost. */
static bool outdates(const struct dsdn_batch_record *record, const struct dsdn_header *old,
                     uint64_t origin_lag_max)
{
    struct dsdn_header h;
    if (!dsdn_batch_record_header(record, &h)) return false;
    if (h.committee_epoch != old->committee_epoch) return h.committee_epoch > old->committee_epoch;
    return h.origin.height > old->origin.height &&
           (h.origin.height - old->origin.height > origin_lag_max || !dsdn_equal32(h.prev, old->prev));
}

int dsdn_batch_journal_add(struct dsdn_batch_journal *j, struct dsdn_view record, uint64_t origin_lag_max,
                           struct dsdn_error *error)
{
    struct dsdn_batch_record given;
    struct dsdn_journal_batch old;
    const int rc = dsdn_batch_journal_parse(j, record, &given, error);
    if (rc) return rc;
    const size_t place = place_of(j, given.sequence, given.part);
    if (has_at(j, place, record) || has_passed(j, given.sequence)) return DSDN_OK;
    if (dsdn_batch_journal_find(j, given.sequence, &old) && given.part < old.cnt &&
        !outdates(&given, &old.header, origin_lag_max))
        return dsdn_fail(error, DSDN_E_LOCKED,
                         "the journal has another part %u of batch %" PRIu64 ", which can still count",
                         given.part, given.sequence);
    return put(j, record, error);
}

int dsdn_batch_journal_write(struct dsdn_batch_journal *j, const struct dsdn_batch_record *record,
                             struct dsdn_error *error)
{
    uint8_t head[DSDN_BATCH_RECORD_HEAD] = {(uint8_t)record->kind};
    struct dsdn_buffer bytes = {0};
    dsdn_store64(head + AT_SEQUENCE, record->sequence);
    dsdn_store32(head + AT_PART, record->part);
    dsdn_store32(head + AT_CHECK, record->check);
    int rc = dsdn_buffer_add(&bytes, head, sizeof head, error);
    if (!rc) rc = dsdn_buffer_add(&bytes, record->head.bytes, record->head.len, error);
    if (!rc) rc = dsdn_buffer_add(&bytes, record->bundles.bytes, record->bundles.len, error);
    if (!rc) rc = put(j, (struct dsdn_view){bytes.bytes, bytes.len}, error);
    dsdn_buffer_free(&bytes);
    return rc;
}

/* ---- the file ---- */

static int recall(void *self, const uint8_t *payload, size_t len, struct dsdn_error *error)
{
    return put(self, (struct dsdn_view){payload, len}, error);
}

int dsdn_batch_journal_open(const struct dsdn_io *io, const char *path, const uint8_t genesis[32],
                            struct dsdn_batch_journal **out, struct dsdn_error *error)
{
    struct dsdn_batch_journal *j = calloc(1, sizeof *j);
    const struct dsdn_journal_options options = {.io = io,
                                                 .path = path,
                                                 .kind = DSDN_JOURNAL_BATCHES,
                                                 .genesis = genesis,
                                                 .payload_max = DSDN_BATCH_RECORD_MAX,
                                                 .record = recall,
                                                 .self = j};
    bool created;
    uint64_t cut;
    *out = NULL;
    if (!j) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the journal of batches");
    memcpy(j->genesis, genesis, 32);
    const int rc = dsdn_journal_open(&options, &j->file, &created, &cut, error);
    if (rc) {
        dsdn_batch_journal_close(j);
        return rc;
    }
    j->synced = j->numbered;
    *out = j;
    return DSDN_OK;
}

void dsdn_batch_journal_close(struct dsdn_batch_journal *j)
{
    if (!j) return;
    dsdn_journal_close(j->file);
    remove_records(j, 0, count_of(j));
    dsdn_buffer_free(&j->records);
    free(j);
}

int dsdn_batch_journal_sync(struct dsdn_batch_journal *j, struct dsdn_error *error)
{
    const int rc = dsdn_journal_sync(j->file, error);
    if (!rc) j->synced = j->numbered;
    return rc;
}

uint64_t dsdn_batch_journal_synced(const struct dsdn_batch_journal *j)
{
    return j->synced;
}

static int write_live(void *self, struct dsdn_journal *to, struct dsdn_error *error)
{
    const struct dsdn_batch_journal *j = self;
    int rc = DSDN_OK;
    dsdn_journal_gather(to);
    for (size_t i = 0; !rc && i < count_of(j); i++)
        rc = dsdn_journal_append(to, &records_of(j)[i].bytes, 1, error);
    return rc;
}

int dsdn_batch_journal_final(struct dsdn_batch_journal *j, uint64_t next, struct dsdn_error *error)
{
    if (next <= j->final) return DSDN_OK;
    j->final = next;
    remove_records(j, 0, place_of(j, next, 0));
    const uint64_t live = j->bytes + (uint64_t)count_of(j) * DSDN_JOURNAL_RECORD_LEN;
    if (dsdn_journal_bytes(j->file) <= FILE_SMALL + 2 * live) return DSDN_OK;
    return dsdn_journal_rewrite(j->file, write_live, j, error);
}

/* ---- reading ---- */

const struct dsdn_batch_record *dsdn_batch_journal_after(const struct dsdn_batch_journal *j, uint64_t after)
{
    size_t low = 0, high = count_of(j);
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (records_of(j)[middle].number <= after)
            low = middle + 1;
        else
            high = middle;
    }
    return low < count_of(j) ? &records_of(j)[low] : NULL;
}

uint64_t dsdn_batch_journal_end(const struct dsdn_batch_journal *j)
{
    return count_of(j) ? records_of(j)[count_of(j) - 1].number : 0;
}

bool dsdn_batch_journal_find(const struct dsdn_batch_journal *j, uint64_t sequence,
                             struct dsdn_journal_batch *out)
{
    const size_t first = place_of(j, sequence, 0), end = place_of(j, sequence, UINT32_MAX);
    if (first == end) return false;
    const struct dsdn_batch_record *records = records_of(j) + first, *last = records_of(j) + end - 1;
    *out = (struct dsdn_journal_batch){
        .records = records, .cnt = (uint32_t)(end - first), .is_closed = last->kind == DSDN_BATCH_CLOSE};
    const struct dsdn_view head = out->is_closed ? last->head : records->head;
    const int rc = dsdn_header_decode(head.bytes, head.len, &out->header, NULL);
    assert(!rc && !records->part);
    return !rc;
}

bool dsdn_batch_journal_find_from(const struct dsdn_batch_journal *j, uint64_t sequence,
                                  struct dsdn_journal_batch *out)
{
    const size_t first = place_of(j, sequence, 0);
    return first < count_of(j) && dsdn_batch_journal_find(j, records_of(j)[first].sequence, out);
}

void dsdn_journal_batch_hash(const struct dsdn_journal_batch *batch, uint8_t hash[32])
{
    assert(batch->is_closed);
    dsdn_batch_hash(batch->records[batch->cnt - 1].head.bytes, hash);
}

int dsdn_journal_batch_join(const struct dsdn_journal_batch *batch, struct dsdn_buffer *out,
                            struct dsdn_error *error)
{
    const struct dsdn_view head = batch->records[batch->cnt - 1].head;
    assert(batch->is_closed);
    out->len = 0;
    int rc = dsdn_buffer_add(out, head.bytes, head.len, error);
    for (uint32_t i = 0; !rc && i < batch->cnt; i++)
        rc = dsdn_buffer_add(out, batch->records[i].bundles.bytes, batch->records[i].bundles.len, error);
    return rc;
}
