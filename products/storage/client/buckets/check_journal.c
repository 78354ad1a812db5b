#include "products/storage/client/buckets/check_journal.h"

#include "log/array.h"
#include "log/hash.h"
#include "log/io.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TIME_AT = 64, SECTION_AT = 72, KIND_AT = 76, CRC_AT = 80, RECORD_LEN = 84, RECORDS_A_READ = 256 };

static const struct dsdn_io *const io = &dsdn_io_system;

static int compare_records(const void *left, const void *right)
{
    const struct check_record *a = left, *b = right;
    if (a->kind != b->kind) return a->kind < b->kind ? -1 : 1;
    if (a->section != b->section) return a->section < b->section ? -1 : 1;
    const int order = memcmp(a->key, b->key, 32);
    return order || a->kind == CHECK_FILE ? order : memcmp(a->value, b->value, 32);
}

static bool decode(const uint8_t bytes[RECORD_LEN], struct check_record *record)
{
    memcpy(record->key, bytes, 32);
    memcpy(record->value, bytes + 32, 32);
    record->time_ms = dsdn_load64(bytes + TIME_AT);
    record->section = dsdn_load32(bytes + SECTION_AT);
    record->kind = dsdn_load32(bytes + KIND_AT);
    return dsdn_load32(bytes + CRC_AT) == dsdn_crc32c(0, bytes, CRC_AT) && record->kind < CHECK_KINDS;
}

static int load(struct check_journal *j, struct dsdn_error *error)
{
    uint8_t bytes[RECORDS_A_READ * RECORD_LEN];
    int rc = dsdn_io_size(io, j->fd, &j->end, j->path, error);
    j->end -= j->end % RECORD_LEN;
    for (uint64_t offset = 0; !rc && offset < j->end; offset += sizeof bytes) {
        const size_t len = (size_t)MIN(j->end - offset, sizeof bytes);
        rc = dsdn_io_read_at(io, j->fd, bytes, len, offset, j->path, error);
        for (size_t at = 0; !rc && at < len; at += RECORD_LEN) {
            struct check_record record;
            if (decode(bytes + at, &record) && !ARRAY_ADD(j->earlier, j->earlier_cnt, j->earlier_cap, record))
                rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the results in %s", j->path);
        }
    }
    return rc;
}

int client_check_journal_open(struct check_journal *j, const char *path, bool anew, uint64_t now_ms,
                              struct dsdn_error *error)
{
    (void)snprintf(j->path, sizeof j->path, "%s", path);
    int rc = dsdn_io_open(io, j->path, O_RDWR | O_CREAT, 0600, &j->fd, error);
    if (rc) return rc;
    j->is_open = !(rc = dsdn_io_lock(io, j->fd, j->path, error));
    if (rc) close(j->fd);
    if (rc == DSDN_E_LOCKED) return dsdn_fail(error, rc, "another process is running the same check");
    if (!rc && !anew) rc = load(j, error);
    if (rc) return rc;
    j->begun_ms = now_ms;
    if (!j->earlier_cnt || j->earlier[j->earlier_cnt - 1].time_ms + CHECK_JOURNAL_REST_MS < now_ms) {
        j->earlier_cnt = j->end = 0;
        return dsdn_io_truncate(io, j->fd, 0, j->path, error);
    }
    j->begun_ms = j->earlier->time_ms;
    qsort(j->earlier, j->earlier_cnt, sizeof *j->earlier, compare_records);
    return DSDN_OK;
}

void client_check_journal_close(struct check_journal *j)
{
    struct stat file;
    /* An empty one that stays is harmless. */
    if (j->is_open && fstat(j->fd, &file) == 0 && !file.st_size) (void)unlink(j->path);
    if (j->is_open) close(j->fd);
    free(j->earlier);
}

const struct check_record *client_check_journal_find(const struct check_journal *j,
                                                     const struct check_record *like)
{
    return j->earlier_cnt ? bsearch(like, j->earlier, j->earlier_cnt, sizeof *like, compare_records) : NULL;
}

int client_check_journal_add(struct check_journal *j, const struct check_record *record,
                             struct dsdn_error *error)
{
    uint8_t bytes[RECORD_LEN];
    memcpy(bytes, record->key, 32);
    memcpy(bytes + 32, record->value, 32);
    dsdn_store64(bytes + TIME_AT, record->time_ms);
    dsdn_store32(bytes + SECTION_AT, record->section);
    dsdn_store32(bytes + KIND_AT, record->kind);
    dsdn_store32(bytes + CRC_AT, dsdn_crc32c(0, bytes, CRC_AT));
    const int rc = dsdn_io_write_at(io, j->fd, bytes, sizeof bytes, j->end, j->path, error);
    if (rc) return rc;
    j->end += sizeof bytes;
    return record->kind == CHECK_COPY_DAMAGED ? dsdn_io_sync(io, j->fd, j->path, error) : DSDN_OK;
}

int client_check_journal_end(struct check_journal *j, struct dsdn_error *error)
{
    const int rc = dsdn_io_truncate(io, j->fd, 0, j->path, error);
    return rc ? rc : dsdn_io_sync(io, j->fd, j->path, error);
}
