/* Journals, and the records of the pool, the signer's lock file, the certificate store and the DKG secrets.  Input: a byte that selects
 * the owner, a patch for the file, and records, each behind a length u16 whose highest bit asks for a sync.
 *
 * Properties: what is read is the first of the records that were written; damage to a record that a later one calls durable is
 * reported; a file that opens once opens again. */
#include "tests/fuzz/patch.h"

#include "sinks/committee/keyring.h"
#include "sinks/fallback/shelf.h"
#include "sinks/publish/journal.h"
#include "sinks/publish/pool.h"
#include "sinks/publish/signer.h"

enum { RECORDS_MAX = 32, SYNC = 0x8000, AT_SEQUENCE = 37 };

static const uint8_t genesis[32] = {1};
static struct dsdn_sign_key key;
static struct dsdn_error error;

struct records {
    struct {
        struct dsdn_view payload;
        size_t start, durable; /* offsets in the file: of this record, and of the end of the last sync before it */
    } list[RECORDS_MAX + 1];
    uint32_t cnt, read;
};

static int compare(void *self, const uint8_t *payload, size_t len, struct dsdn_error *problem)
{
    struct records *records = self;
    (void)problem;
    CHECK(records->read < records->cnt);
    struct dsdn_view written = records->list[records->read++].payload;
    CHECK(len == written.len && memcmp(payload, written.bytes, len) == 0);
    return DSDN_OK;
}

/* A gap between two sequence numbers may cost the signer 300 MB, up to its limit.  Here a gap is small, or above the limit. */
static void narrow_gaps(uint8_t *record, size_t len)
{
    size_t at = len == 9 ? 1 : 1 + AT_SEQUENCE;
    if (len >= at + 8) record[at + 1] = record[at + 2] = 0;
}

static void write_records(struct input *in, const struct dsdn_journal_options *options, struct records *records)
{
    struct dsdn_journal *journal;
    bool created;
    uint64_t cut;
    CHECK_OK(dsdn_journal_open(options, &journal, &created, &cut, &error), &error);
    for (size_t durable = DSDN_JOURNAL_HEADER_LEN; in->left > 2 && records->cnt < RECORDS_MAX; records->cnt++) {
        uint16_t word = take16(in);
        struct dsdn_view given = take_bytes(in, word % SYNC ? word % SYNC : 1);
        uint8_t *payload = fuzz_copy(given.bytes, given.len);
        if (options->kind == DSDN_JOURNAL_SIGNER) narrow_gaps(payload, given.len);
        records->list[records->cnt].payload = (struct dsdn_view){payload, given.len};
        records->list[records->cnt].start = dsdn_journal_bytes(journal);
        records->list[records->cnt].durable = durable;
        CHECK_OK(dsdn_journal_append(journal, &records->list[records->cnt].payload, 1, &error), &error);
        if (!(word & SYNC)) continue;
        CHECK_OK(dsdn_journal_sync(journal, &error), &error);
        durable = dsdn_journal_bytes(journal);
    }
    records->list[records->cnt].start = dsdn_journal_bytes(journal);
    dsdn_journal_close(journal);
}

static bool is_intact(const struct records *records, uint32_t i, const struct disk_file *written, const struct dsdn_buffer *patched)
{
    size_t start = records->list[i].start, end = records->list[i + 1].start;
    return end <= patched->len && memcmp(written->bytes + start, patched->bytes + start, end - start) == 0;
}

/* Patches the file.  Returns the number of records before the first damaged one, and whether a later one calls that durable. */
static uint32_t damage(struct input *patch, struct disk *disk, const struct records *records, bool *is_lost)
{
    const struct disk_file *written = disk_find(disk, "journal");
    struct dsdn_buffer patched = {0};
    uint32_t intact = 0;
    buffer_add(&patched, written->bytes, written->len);
    take_patch(patch, &patched);
    while (intact < records->cnt && is_intact(records, intact, written, &patched)) intact++;
    *is_lost = false;
    for (uint32_t i = intact + 1; i < records->cnt; i++)
        *is_lost |= is_intact(records, i, written, &patched) && records->list[i].durable > records->list[intact].start;
    disk_put(disk, "journal", patched.bytes, patched.len);
    dsdn_buffer_free(&patched);
    return intact;
}

static int open_as_owner(const struct dsdn_io *io, enum dsdn_journal_kind kind)
{
    int rc = DSDN_OK;
    if (kind == DSDN_JOURNAL_POOL) {
        struct dsdn_pool *pool;
        const struct dsdn_pool_options options = {.io = io, .path = "journal", .catalogue = &dsdn_catalogue, .genesis = genesis};
        rc = dsdn_pool_open(&options, &pool, &(struct dsdn_pool_report){0}, &error);
        if (!rc) CHECK_OK(dsdn_pool_settled(pool, 1, &error), &error);
        dsdn_pool_close(pool);
    } else if (kind == DSDN_JOURNAL_SIGNER) {
        struct dsdn_signer_file *signer;
        const struct dsdn_signer_options options = {.io = io, .path = "journal", .genesis = genesis, .key = &key};
        rc = dsdn_signer_open(&options, &signer, &(struct dsdn_signer_report){0}, &error);
        if (!rc) CHECK_OK(dsdn_signer_settled(signer, 1, &error), &error);
        dsdn_signer_close(signer);
    } else if (kind == DSDN_JOURNAL_SHELF) {
        struct dsdn_shelf *shelf;
        rc = dsdn_shelf_open(io, "journal", genesis, &shelf, &error);
        if (!rc) CHECK_OK(dsdn_shelf_settled(shelf, 1, &error), &error);
        dsdn_shelf_close(shelf);
    } else if (kind == DSDN_JOURNAL_KEYRING) {
        struct dsdn_keyring *keyring;
        const struct dsdn_share_lock lock = {.key = &key};
        rc = dsdn_keyring_open(&(struct dsdn_keyring_options){io, "journal", genesis, &lock}, &keyring, &error);
        dsdn_keyring_close(keyring);
    }
    CHECK(!rc || error.message[0]);
    return rc;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct input in = {data, size};
    struct records records = {.cnt = 0};
    struct dsdn_buffer skipped = {0};
    struct disk disk;
    uint64_t left;
    bool is_lost;
    if (dsdn_zero32(key.public_key)) {
        CHECK_OK(dsdn_sign_self_test(&error), &error);
        dsdn_sign_key_from_seed(&key, genesis);
    }
    disk_init(&disk);
    enum dsdn_journal_kind kind = DSDN_JOURNAL_POOL + take8(&in) % DSDN_JOURNAL_KEYRING;
    const struct dsdn_journal_options options = {&disk.io, "journal", kind, genesis, SYNC, compare, &records};
    struct input patch = in;
    take_patch(&in, &skipped);
    write_records(&in, &options, &records);
    uint32_t intact = damage(&patch, &disk, &records, &is_lost);

    int rc = dsdn_journal_read(&options, &left, &error);
    CHECK(rc || records.read == intact);
    if (!open_as_owner(&disk.io, kind) && kind != DSDN_JOURNAL_MEMBERS) {
        CHECK(!is_lost);
        CHECK_OK(open_as_owner(&disk.io, kind), &error);
    }
    for (uint32_t i = 0; i < records.cnt; i++) view_free(records.list[i].payload);
    dsdn_buffer_free(&skipped);
    disk_free(&disk);
    return 0;
}
