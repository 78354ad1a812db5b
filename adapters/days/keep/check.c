#include "adapters/days/keep/check.h"

#include "adapters/days/proof_archive.h"
#include "adapters/days/keep/span_check.h"
#include "adapters/days/table.h"
#include "net/clock.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

enum { SLICE_BYTES = 8 << 20 };

struct day_check {
    const struct dsdn_genesis *genesis;
    struct day day;
    uint8_t hash[32];
    uint64_t begun_ms;
    char path[DAY_PATH_CAP], table_path[DAY_PATH_CAP];
    struct proof_archive file;
    struct span_check span;
    struct dsdn_buffer table, prefixes;
};

struct day_check *day_check_new(const struct day_store *store, const struct dsdn_genesis *genesis,
                                const struct day *day, const uint8_t hash[32])
{
    struct day_check *c = malloc(sizeof *c);
    if (!c) return NULL;
    *c = (struct day_check){.genesis = genesis, .day = *day, .begun_ms = clock_time()};
    memcpy(c->hash, hash, 32);
    (void)day_store_file(store, day->date, c->path);
    (void)day_store_table(store, day->date, c->table_path);
    return c;
}

void day_check_free(struct day_check *c)
{
    if (!c) return;
    proof_archive_close(&c->file);
    span_check_end(&c->span);
    dsdn_buffer_free(&c->table);
    dsdn_buffer_free(&c->prefixes);
    free(c);
}

/* The stamp is taken first, so that a change during the check makes the day suspect. */
static int begin(struct day_check *c, struct dsdn_error *error)
{
    const struct file_stamp stamp = file_stamp_of(c->path);
    uint8_t heading[TABLE_HEADING];
    dsdn_store64(heading + TABLE_FIRST, c->day.first);
    dsdn_store64(heading + TABLE_LAST, c->day.last);
    dsdn_store64(heading + TABLE_BYTES, c->day.bytes);
    dsdn_store64(heading + TABLE_MODIFIED, stamp.modified_ns);
    dsdn_store64(heading + TABLE_CHECKED, c->begun_ms);
    memcpy(heading + TABLE_HASH, c->hash, 32);
    table_seal(0, heading, sizeof heading);
    int rc = proof_archive_open(&c->file, c->path, c->genesis->hash, PROOFS_CHECKED, error);
    if (!rc && c->file.sections.kind != DSDN_ARCHIVE_PROOF)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "it is an export, and not a day");
    if (!rc && stamp.bytes != c->day.bytes)
        rc = dsdn_fail(error, DSDN_E_MALFORMED, "it has %" PRIu64 " bytes instead of %" PRIu64, stamp.bytes,
                       c->day.bytes);
    if (!rc)
        rc = span_check_begin(&c->span, c->genesis->event.da_namespace, c->day.first, c->day.last, c->hash,
                              error);
    return rc ? rc : dsdn_buffer_add(&c->table, heading, sizeof heading, error);
}

static int add_entry(struct day_check *c, struct dsdn_error *error)
{
    const struct proof_archive *file = &c->file;
    uint8_t entry[TABLE_ENTRY], prefix[TABLE_PREFIX];
    dsdn_store64(entry + ENTRY_OFFSET, file->offset);
    dsdn_store32(entry + ENTRY_PROOF_LEN, (uint32_t)file->proof.len);
    dsdn_store32(entry + ENTRY_PREFIX, (uint32_t)(c->prefixes.len / TABLE_PREFIX));
    entry[ENTRY_HAS_STEP] = file->step.len != 0;
    table_seal(file->height, entry, sizeof entry);
    int rc = dsdn_buffer_add(&c->table, entry, sizeof entry, error);
    if (rc || file->proof.len < TABLE_LARGE_PROOF) return rc;
    memcpy(prefix, file->proof.bytes, PROOF_STORE_PREFIX);
    table_seal(file->height, prefix, sizeof prefix);
    return dsdn_buffer_add(&c->prefixes, prefix, sizeof prefix, error);
}

static int check_height(struct day_check *c, struct dsdn_error *error)
{
    struct proof_archive *file = &c->file;
    int rc = proof_archive_next(file, error);
    if (rc) return rc;
    const bool has_other_steps = file->stored_len != file->proof.len + file->step.len;
    if (file->height != c->span.next || has_other_steps)
        return dsdn_fail(error, DSDN_E_MALFORMED,
                         "height %" PRIu64 " is missing, or has the steps of other heights", c->span.next);
    rc = span_check_add(&c->span, (struct dsdn_view){file->proof.bytes, file->proof.len},
                        (struct dsdn_view){file->step.bytes, file->step.len}, error);
    return rc ? rc : add_entry(c, error);
}

/* The table makes the file the only copy, and whoever put it there may not have synced it. */
static int write_table(struct day_check *c, struct dsdn_error *error)
{
    const struct dsdn_io *io = &dsdn_io_system;
    int fd, rc = dsdn_io_open(io, c->path, O_RDONLY, 0, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_sync(io, fd, c->path, error);
    close(fd);
    if (!rc) rc = dsdn_io_sync_parent(io, c->path, error);
    if (!rc && c->prefixes.len) rc = dsdn_buffer_add(&c->table, c->prefixes.bytes, c->prefixes.len, error);
    return rc ? rc : dsdn_io_write_file(io, c->table_path, c->table.bytes, c->table.len, error);
}

enum day_verdict day_check_slice(struct day_check *c, struct dsdn_error *why)
{
    int rc = c->file.source ? DSDN_OK : begin(c, why);
    for (size_t bytes = 0; !rc && c->span.next <= c->day.last; bytes += c->file.stored_len) {
        if (bytes >= SLICE_BYTES) return DAY_UNFINISHED;
        rc = check_height(c, why);
    }
    if (!rc && !c->file.step.len) rc = dsdn_fail(why, DSDN_E_MALFORMED, "its last header is not signed");
    if (!rc && !proof_archive_next(&c->file, NULL))
        rc = dsdn_fail(why, DSDN_E_MALFORMED, "it goes on after height %" PRIu64, c->day.last);
    if (!rc) rc = proof_archive_check(&c->file, why);
    if (rc) return rc == DSDN_E_NO_MEMORY ? DAY_UNDECIDED : DAY_DAMAGED;
    return write_table(c, why) ? DAY_UNDECIDED : DAY_VERIFIED;
}
