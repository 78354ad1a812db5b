#include "sinks/publish/journal.h"

#include "log/hash.h"
#include "log/source.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/random.h>

#define RECORD_MAGIC 0x524a5344u /* "DSJR" */
/* More bytes than one sync leaves behind are no torn tail. */
#define TAIL_MAX ((uint64_t)256 << 20)
#define GATHERED_MAX ((size_t)256 << 10)
#define WINDOW       ((size_t)64 << 10)

static const uint8_t file_magic[8] = {'D', 'S', 'D', 'N', 'J', 'N', 'L', '1'};

struct dsdn_journal {
    const struct dsdn_io *io;
    char *path, *fresh; /* the file, and the one that replaces it */
    int fd;
    enum dsdn_journal_kind kind;
    uint8_t genesis[32], salt[8];
    uint32_t payload_max;
    uint64_t end, durable;
    bool replacing;           /* a rewrite: all of it is synced before anybody can read it */
    struct dsdn_error poison; /* code 0: sound */
    bool gathers, is_stuck;   /* is_stuck: the last flush has failed */
    struct dsdn_buffer gathered; /* the bytes before `end` that are not written yet */
};

static void header_encode(const struct dsdn_journal *j, uint8_t out[DSDN_JOURNAL_HEADER_LEN])
{
    memset(out, 0, DSDN_JOURNAL_HEADER_LEN);
    memcpy(out, file_magic, 8);
    dsdn_store32(out + 8, j->kind);
    memcpy(out + 16, j->genesis, 32);
    memcpy(out + 48, j->salt, 8);
    dsdn_store32(out + 60, dsdn_crc32c(0, out, 60));
}

static int header_check(struct dsdn_journal *j, const uint8_t *header, struct dsdn_error *error)
{
    if (memcmp(header, file_magic, 8) != 0)
        return dsdn_fail_at(error, DSDN_E_FORMAT, j->path, 0, "not a journal");
    if (dsdn_load32(header + 60) != dsdn_crc32c(0, header, 60))
        return dsdn_fail_at(error, DSDN_E_CHECKSUM, j->path, 0, "the header of the journal is damaged");
    if (dsdn_load32(header + 8) != (uint32_t)j->kind)
        return dsdn_fail_at(error, DSDN_E_FORMAT, j->path, 8, "the journal is of the wrong kind (%u)",
                            dsdn_load32(header + 8));
    if (!dsdn_equal32(header + 16, j->genesis))
        return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, j->path, 16,
                            "the journal belongs to another network");
    memcpy(j->salt, header + 48, 8);
    return DSDN_OK;
}

static uint32_t record_crc(const struct dsdn_journal *j, const uint8_t *head, const struct dsdn_view *parts,
                           uint32_t cnt)
{
    uint32_t crc = dsdn_crc32c(dsdn_crc32c(0, j->salt, sizeof j->salt), head + 4, 12);
    for (uint32_t i = 0; i < cnt; i++) crc = dsdn_crc32c(crc, parts[i].bytes, parts[i].len);
    return crc;
}

/* The length of the whole record at the front of bytes; 0: none is there. */
static size_t record_at(const struct dsdn_journal *j, const uint8_t *bytes, size_t len)
{
    if (len < DSDN_JOURNAL_RECORD_LEN || dsdn_load32(bytes) != RECORD_MAGIC) return 0;
    uint32_t payload = dsdn_load32(bytes + 4);
    if (!payload || payload > j->payload_max || payload > len - DSDN_JOURNAL_RECORD_LEN) return 0;
    struct dsdn_view view = {bytes + DSDN_JOURNAL_RECORD_LEN, payload};
    return dsdn_load32(bytes + 16) == record_crc(j, bytes, &view, 1)
               ? DSDN_JOURNAL_RECORD_LEN + (size_t)payload
               : 0;
}

/* The record at `at` is not whole: is it where a crash stopped the writing, or damage? */
static int judge_tail(const struct dsdn_journal *j, uint64_t at, uint64_t size, struct dsdn_error *error)
{
    if (size - at > TAIL_MAX + j->payload_max)
        return dsdn_fail_at(error, DSDN_E_CHECKSUM, j->path, at, "a damaged record is followed by %llu more bytes",
                            (unsigned long long)(size - at));
    size_t len = (size_t)(size - at);
    uint8_t *tail = malloc(len);
    if (!tail)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the %zu bytes at the end of %s", len,
                         j->path);
    int rc = dsdn_io_read_at(j->io, j->fd, tail, len, at, j->path, error);
    for (size_t i = 1; !rc && i + DSDN_JOURNAL_RECORD_LEN <= len; i++)
        if (dsdn_load32(tail + i) == RECORD_MAGIC && dsdn_load64(tail + i + 8) > at &&
            dsdn_load64(tail + i + 8) <= at + i && record_at(j, tail + i, len - i))
            rc = dsdn_fail_at(error, DSDN_E_CHECKSUM, j->path, at,
                              "a damaged record had been committed, according to the record at offset %llu",
                              (unsigned long long)(at + i));
    free(tail);
    return rc;
}

/* The bytes of the file from `at` on that were read last. */
struct window {
    struct dsdn_buffer buffer;
    uint64_t at, file_size;
};

/* The file has these bytes.  `at` never goes back. */
static int look_through(const struct dsdn_journal *j, struct window *w, uint64_t at, size_t len, const uint8_t **bytes,
                        struct dsdn_error *error)
{
    if (at + len > w->at + w->buffer.len) {
        const size_t ahead = w->file_size - at < WINDOW ? (size_t)(w->file_size - at) : WINDOW;
        const size_t wanted = len > ahead ? len : ahead;
        if (dsdn_buffer_reserve(&w->buffer, wanted, NULL)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a record of %s", j->path);
        int rc = dsdn_io_read_at(j->io, j->fd, w->buffer.bytes, wanted, at, j->path, error);
        if (rc) return rc;
        w->at = at;
        w->buffer.len = wanted;
    }
    *bytes = w->buffer.bytes + (at - w->at);
    return DSDN_OK;
}

/* *len 0: no whole record is there. */
static int read_record(const struct dsdn_journal *j, struct window *w, uint64_t at, const uint8_t **record, size_t *len,
                       struct dsdn_error *error)
{
    *len = 0;
    if (w->file_size - at < DSDN_JOURNAL_RECORD_LEN) return DSDN_OK;
    int rc = look_through(j, w, at, DSDN_JOURNAL_RECORD_LEN, record, error);
    if (rc) return rc;
    uint32_t payload = dsdn_load32(*record + 4);
    if (dsdn_load32(*record) != RECORD_MAGIC || !payload || payload > j->payload_max ||
        payload > w->file_size - at - DSDN_JOURNAL_RECORD_LEN)
        return DSDN_OK;
    size_t all = DSDN_JOURNAL_RECORD_LEN + (size_t)payload;
    rc = look_through(j, w, at, all, record, error);
    if (!rc) *len = record_at(j, *record, all);
    return rc;
}

/* Hands out the records behind *place up to one that is not whole, and moves *place past them. */
static int walk(const struct dsdn_journal *j, const struct dsdn_journal_options *options, uint64_t size,
                struct dsdn_journal_place *place, struct dsdn_error *error)
{
    struct window w = {.file_size = size};
    const uint8_t *record;
    size_t len;
    int rc = DSDN_OK;
    memcpy(place->salt, j->salt, sizeof j->salt);
    if (!place->end) place->end = DSDN_JOURNAL_HEADER_LEN;
    while (!rc && place->end < size) {
        rc = read_record(j, &w, place->end, &record, &len, error);
        if (rc || !len) break;
        rc = options->record(options->self, record + DSDN_JOURNAL_RECORD_LEN, len - DSDN_JOURNAL_RECORD_LEN,
                             error);
        if (rc) dsdn_error_at(error, j->path, place->end);
        memcpy(place->last, record, sizeof place->last);
        place->end += len;
    }
    dsdn_buffer_free(&w.buffer);
    return rc;
}

static int replay(struct dsdn_journal *j, const struct dsdn_journal_options *options, uint64_t size,
                  uint64_t *cut, struct dsdn_error *error)
{
    struct dsdn_journal_place place = {0};
    int rc = walk(j, options, size, &place, error);
    if (rc) return rc;
    const uint64_t at = place.end, durable = at > DSDN_JOURNAL_HEADER_LEN ? dsdn_load64(place.last + 8) : at;
    if (at < size) rc = judge_tail(j, at, size, error);
    /* What the process before left unsynced is here, and is believed from now on: bytes and name. */
    if (!rc) rc = dsdn_io_settle(j->io, j->fd, durable, at, j->path, error);
    if (!rc) rc = dsdn_io_sync_parent(j->io, j->path, error);
    *cut = size - at;
    j->end = j->durable = at;
    return rc;
}

/* Size and header of an open file. */
static int look_at(struct dsdn_journal *j, uint64_t *size, struct dsdn_error *error)
{
    uint8_t header[DSDN_JOURNAL_HEADER_LEN];
    int rc = dsdn_io_size(j->io, j->fd, size, j->path, error);
    /* The header was durable before the file had its name, so it is never torn. */
    if (!rc) rc = dsdn_io_read_at(j->io, j->fd, header, sizeof header, 0, j->path, error);
    return rc ? rc : header_check(j, header, error);
}

static int open_private(void *self, const char *path, int flags, mode_t mode)
{
    return dsdn_io_system.open(self, path, flags, mode & 0600);
}

static int start(struct dsdn_journal *j, const struct dsdn_journal_options *options, bool *created,
                 uint64_t *cut, struct dsdn_error *error)
{
    uint8_t header[DSDN_JOURNAL_HEADER_LEN];
    uint64_t size = 0;
    int rc = dsdn_io_open(j->io, j->path, O_RDWR, 0600, &j->fd, error);
    if (rc == DSDN_E_NOT_FOUND) {
        if (getrandom(j->salt, sizeof j->salt, 0) != (ssize_t)sizeof j->salt)
            return dsdn_fail_errno(error, errno, "cannot get random bytes for %s", j->path);
        header_encode(j, header);
        struct dsdn_io io = *j->io;
        if (io.open == dsdn_io_system.open) io.open = open_private;
        rc = dsdn_io_write_file(&io, j->path, header, sizeof header, error);
        *created = true;
        if (!rc) rc = dsdn_io_open(j->io, j->path, O_RDWR, 0600, &j->fd, error);
    }
    if (!rc) rc = dsdn_io_lock(j->io, j->fd, j->path, error);
    if (!rc) rc = look_at(j, &size, error);
    return rc ? rc : replay(j, options, size, cut, error);
}

int dsdn_journal_open(const struct dsdn_journal_options *options, struct dsdn_journal **journal,
                      bool *created, uint64_t *cut, struct dsdn_error *error)
{
    size_t len = strlen(options->path);
    struct dsdn_journal *j = calloc(1, sizeof *j);
    *journal = NULL;
    *created = false;
    *cut = 0;
    if (!j) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a journal");
    *j = (struct dsdn_journal){.io = options->io,
                               .fd = -1,
                               .kind = options->kind,
                               .payload_max = options->payload_max,
                               .poison = DSDN_ERROR_INIT};
    memcpy(j->genesis, options->genesis, 32);
    j->path = malloc(len + 1);
    j->fresh = malloc(len + 5);
    int rc = DSDN_OK;
    if (!j->path || !j->fresh)
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a journal");
    else {
        memcpy(j->path, options->path, len + 1);
        snprintf(j->fresh, len + 5, "%s.new", options->path);
        rc = start(j, options, created, cut, error);
    }
    if (rc) {
        dsdn_journal_close(j);
        return rc;
    }
    *journal = j;
    return DSDN_OK;
}

/* The salt does not tell a file from a copy of it that went on differently, nor from one that release 0.5.0 has rewritten.  The last
 * record does. */
static int check_place(const struct dsdn_journal *j, const struct dsdn_journal_place *place, uint64_t size, struct dsdn_error *error)
{
    uint8_t found[DSDN_JOURNAL_RECORD_LEN];
    if (place->end <= DSDN_JOURNAL_HEADER_LEN) return DSDN_OK;
    if (size >= place->end && memcmp(j->salt, place->salt, sizeof j->salt) == 0) {
        const uint64_t at = place->end - sizeof found - dsdn_load32(place->last + 4);
        int rc = dsdn_io_read_at(j->io, j->fd, found, sizeof found, at, j->path, error);
        if (rc || memcmp(found, place->last, sizeof found) == 0) return rc;
    }
    return dsdn_fail_at(error, DSDN_E_ROLLED_BACK, j->path, DSDN_NO_OFFSET, "the journal has been replaced since it was read");
}

int dsdn_journal_read(const struct dsdn_journal_options *options, uint64_t *left, struct dsdn_error *error)
{
    return dsdn_journal_read_on(options, &(struct dsdn_journal_place){0}, left, error);
}

int dsdn_journal_read_on(const struct dsdn_journal_options *options, struct dsdn_journal_place *place, uint64_t *left,
                         struct dsdn_error *error)
{
    struct dsdn_journal j = {.io = options->io,
                             .fd = -1,
                             .kind = options->kind,
                             .payload_max = options->payload_max,
                             .path = (char *)(uintptr_t)options->path};
    uint64_t size = 0;
    memcpy(j.genesis, options->genesis, 32);
    int rc = dsdn_io_open(j.io, j.path, O_RDONLY, 0, &j.fd, error);
    if (rc) return rc;
    rc = look_at(&j, &size, error);
    if (!rc) rc = check_place(&j, place, size, error);
    if (!rc) rc = walk(&j, options, size, place, error);
    j.io->close(j.io->self, j.fd);
    *left = size > place->end ? size - place->end : 0;
    return rc;
}

void dsdn_journal_close(struct dsdn_journal *j)
{
    if (!j) return;
    (void)dsdn_journal_flush(j, NULL); /* none of it was acknowledged */
    dsdn_buffer_free(&j->gathered);
    if (j->fd >= 0) j->io->close(j->io->self, j->fd);
    free(j->path);
    free(j->fresh);
    free(j);
}

static int poisoned(const struct dsdn_journal *j, struct dsdn_error *error)
{
    if (error && j->poison.code) *error = j->poison;
    return j->poison.code;
}

void dsdn_journal_gather(struct dsdn_journal *j)
{
    j->gathers = true;
}

int dsdn_journal_flush(struct dsdn_journal *j, struct dsdn_error *error)
{
    int rc = poisoned(j, error);
    if (rc || !j->gathered.len) return rc;
    rc = dsdn_io_write_at(j->io, j->fd, j->gathered.bytes, j->gathered.len, j->end - j->gathered.len, j->path, error);
    j->is_stuck = rc != DSDN_OK;
    if (!rc) j->gathered.len = 0;
    return rc;
}

static int gather(struct dsdn_journal *j, const uint8_t *head, const struct dsdn_view *parts, uint32_t cnt,
                  struct dsdn_error *error)
{
    const size_t len = DSDN_JOURNAL_RECORD_LEN + (size_t)dsdn_load32(head + 4);
    int rc = j->is_stuck || j->gathered.len >= GATHERED_MAX ? dsdn_journal_flush(j, error) : DSDN_OK;
    if (!rc) rc = dsdn_buffer_reserve(&j->gathered, j->gathered.len + len, error);
    if (rc) return rc;
    (void)dsdn_buffer_add(&j->gathered, head, DSDN_JOURNAL_RECORD_LEN, NULL); /* there is room */
    for (uint32_t i = 0; i < cnt; i++) (void)dsdn_buffer_add(&j->gathered, parts[i].bytes, parts[i].len, NULL);
    j->end += len;
    return DSDN_OK;
}

int dsdn_journal_append(struct dsdn_journal *j, const struct dsdn_view *parts, uint32_t cnt,
                        struct dsdn_error *error)
{
    uint8_t head[DSDN_JOURNAL_RECORD_LEN + 2048]; /* a small record is written with one call */
    size_t len = 0, head_len = DSDN_JOURNAL_RECORD_LEN;
    uint32_t i = 0;
    int rc = poisoned(j, error);
    if (rc) return rc;
    for (uint32_t part = 0; part < cnt; part++) len += parts[part].len;
    if (!len || len > j->payload_max)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a record of %zu bytes; %s holds 1 to %u", len, j->path,
                         j->payload_max);
    dsdn_store32(head, RECORD_MAGIC);
    dsdn_store32(head + 4, (uint32_t)len);
    dsdn_store64(head + 8, j->replacing ? j->end : j->durable);
    dsdn_store32(head + 16, record_crc(j, head, parts, cnt));
    if (j->gathers) return gather(j, head, parts, cnt, error);
    uint64_t at = j->end;
    for (; i < cnt && parts[i].len <= sizeof head - head_len; head_len += parts[i].len, i++)
        if (parts[i].len) memcpy(head + head_len, parts[i].bytes, parts[i].len);
    rc = dsdn_io_write_at(j->io, j->fd, head, head_len, at, j->path, error);
    at += head_len;
    for (; i < cnt && !rc; at += parts[i].len, i++)
        if (parts[i].len)
            rc = dsdn_io_write_at(j->io, j->fd, parts[i].bytes, parts[i].len, at, j->path, error);
    if (!rc)
        j->end =
            at; /* a part of a failed record is written over by the next one, or cut at the next opening */
    return rc;
}

int dsdn_journal_check(const struct dsdn_journal *j, struct dsdn_error *error)
{
    return poisoned(j, error);
}

int dsdn_journal_sync(struct dsdn_journal *j, struct dsdn_error *error)
{
    int rc = dsdn_journal_flush(j, error);
    if (rc || j->durable == j->end) return rc;
    rc = dsdn_io_sync(j->io, j->fd, j->path, &j->poison);
    if (rc) return poisoned(j, error);
    j->durable = j->end;
    return DSDN_OK;
}

int dsdn_journal_rewrite(struct dsdn_journal *j,
                         int (*live)(void *self, struct dsdn_journal *to, struct dsdn_error *error),
                         void *self, struct dsdn_error *error)
{
    uint8_t header[DSDN_JOURNAL_HEADER_LEN];
    struct dsdn_journal to = *j;
    int rc = poisoned(j, error);
    if (rc) return rc;
    to.fd = -1;
    to.replacing = true;
    to.is_stuck = false;
    to.gathered = (struct dsdn_buffer){0};
    to.end = to.durable = DSDN_JOURNAL_HEADER_LEN;
    dsdn_store64(to.salt, dsdn_load64(j->salt) + 1);
    header_encode(&to, header);
    rc = dsdn_io_open(j->io, j->fresh, O_RDWR | O_CREAT | O_TRUNC, 0600, &to.fd, error);
    if (!rc) rc = dsdn_io_lock(j->io, to.fd, j->fresh, error);
    if (!rc) rc = dsdn_io_write_at(j->io, to.fd, header, sizeof header, 0, j->fresh, error);
    if (!rc) rc = live(self, &to, error);
    if (!rc) rc = dsdn_journal_flush(&to, error);
    dsdn_buffer_free(&to.gathered);
    if (!rc) rc = poisoned(j, error); /* `live` may have synced the old file too */
    if (!rc) rc = dsdn_io_sync(j->io, to.fd, j->fresh, error);
    if (rc) {
        if (to.fd >= 0) j->io->close(j->io->self, to.fd);
        return rc;
    }
    if (j->io->rename(j->io->self, j->fresh, j->path) < 0) {
        rc = dsdn_fail_errno(error, errno, "renaming %s", j->fresh);
        j->io->close(j->io->self, to.fd);
        return rc;
    }
    /* From here on the name is the new file's; whether that is durable only the sync of the directory tells.
     */
    j->io->close(j->io->self, j->fd);
    j->fd = to.fd;
    memcpy(j->salt, to.salt, sizeof j->salt);
    j->end = j->durable = to.end;
    j->gathered.len = 0;
    j->is_stuck = false;
    rc = dsdn_io_sync_parent(j->io, j->path, &j->poison);
    return rc ? poisoned(j, error) : DSDN_OK;
}

uint64_t dsdn_journal_bytes(const struct dsdn_journal *j)
{
    return j->end;
}

bool dsdn_journal_synced(const struct dsdn_journal *j)
{
    return j->end == j->durable;
}
