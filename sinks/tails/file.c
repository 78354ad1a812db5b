#include "sinks/tails/file.h"

#include "log/hash.h"

#include <assert.h>
#include <fcntl.h>
#include <sys/param.h>

enum {
    AT_CRC = 8,
    AT_FLAGS = 12,
    AT_COMMIT = 16,
    AT_START = 24,
    AT_MARK = 32,
    AT_END = 48,
    AT_FRESH = 56,
    AT_FRESH_CRC = 64,
    AT_BLOCKS = 68,
    WITNESS = 2, /* the copy */
    FLAG_FENCED = 1,
    SCRATCH_BYTES = 16384,
};
static_assert(AT_BLOCKS + (2 * TAIL_BLOCKS_MAX) <= TAIL_COPY_BYTES);
static const uint8_t MAGIC[AT_CRC] = {'D', 'S', 'D', 'N', 'T', 'A', 'I', '1'};

/* ---- the state ---- */

static uint64_t block_cnt(uint64_t start, uint64_t end)
{
    return start == end ? 0 : ((end - 1) / TAIL_BLOCK_BYTES) - (start / TAIL_BLOCK_BYTES) + 1;
}

static uint32_t blocks_of(const struct tail_state *s)
{
    return (uint32_t)block_cnt(s->start.position, s->end);
}

/* Where a position lies in the file, and in *len how much of a range follows there. */
static uint64_t locate(const struct tail_state *s, uint64_t position, size_t *len)
{
    const uint64_t block = s->blocks[(position / TAIL_BLOCK_BYTES) - (s->start.position / TAIL_BLOCK_BYTES)];
    *len = MIN(*len, TAIL_BLOCK_BYTES - (position % TAIL_BLOCK_BYTES));
    return TAIL_HEADER_BYTES + (block * TAIL_BLOCK_BYTES) + (position % TAIL_BLOCK_BYTES);
}

static uint64_t size_needed(const struct tail_state *s)
{
    uint64_t size = TAIL_HEADER_BYTES;
    size_t len;
    for (uint64_t at = s->start.position; at < s->end; at += len) {
        len = (size_t)(s->end - at);
        const uint64_t offset = locate(s, at, &len);
        size = MAX(size, offset + len);
    }
    return size;
}

static size_t encode(const struct tail_state *s, uint8_t out[TAIL_COPY_BYTES])
{
    const size_t len = AT_BLOCKS + (blocks_of(s) * sizeof *s->blocks);
    memcpy(out, MAGIC, sizeof MAGIC);
    dsdn_store32(out + AT_FLAGS, s->is_fenced ? FLAG_FENCED : 0);
    dsdn_store64(out + AT_COMMIT, s->commit);
    dsdn_store64(out + AT_START, s->start.position);
    memcpy(out + AT_MARK, s->start.mark, TAIL_MARK_BYTES);
    dsdn_store64(out + AT_END, s->end);
    dsdn_store64(out + AT_FRESH, s->fresh);
    dsdn_store32(out + AT_FRESH_CRC, s->fresh_crc);
    memcpy(out + AT_BLOCKS, s->blocks, len - AT_BLOCKS);
    dsdn_store32(out + AT_CRC, dsdn_crc32c(0, out + AT_FLAGS, len - AT_FLAGS));
    return len;
}

static bool decode(const uint8_t in[TAIL_COPY_BYTES], struct tail_state *s)
{
    s->is_fenced = dsdn_load32(in + AT_FLAGS) & FLAG_FENCED;
    s->commit = dsdn_load64(in + AT_COMMIT);
    s->start.position = dsdn_load64(in + AT_START);
    memcpy(s->start.mark, in + AT_MARK, TAIL_MARK_BYTES);
    s->end = dsdn_load64(in + AT_END);
    s->fresh = dsdn_load64(in + AT_FRESH);
    s->fresh_crc = dsdn_load32(in + AT_FRESH_CRC);
    if (memcmp(in, MAGIC, sizeof MAGIC) != 0 || s->start.position > s->fresh || s->fresh > s->end)
        return false;
    if (s->end > TAIL_POSITION_MAX || block_cnt(s->start.position, s->end) > TAIL_BLOCKS_MAX) return false;
    const size_t len = blocks_of(s) * sizeof *s->blocks;
    memcpy(s->blocks, in + AT_BLOCKS, len);
    for (uint32_t i = 0; i < blocks_of(s); i++)
        if (s->blocks[i] >= TAIL_BLOCKS_MAX) return false;
    return dsdn_load32(in + AT_CRC) == dsdn_crc32c(0, in + AT_FLAGS, AT_BLOCKS - AT_FLAGS + len);
}

static int write_copy(struct tail_file *f, const struct tail_state *s, uint64_t copy,
                      struct dsdn_error *error)
{
    uint8_t bytes[TAIL_COPY_BYTES];
    return dsdn_io_write_at(f->io, f->fd, bytes, encode(s, bytes), copy * TAIL_COPY_BYTES, f->path, error);
}

/* The bytes of `next` have been written. */
static int make_durable(struct tail_file *f, struct dsdn_error *error)
{
    int rc = write_copy(f, &f->next, f->next.commit % 2, error);
    if (!rc) rc = dsdn_io_sync(f->io, f->fd, f->path, error);
    if (rc) return rc;
    f->durable = f->next;
    (void)write_copy(f, &f->durable, WITNESS, NULL); /* without it, the next opening checks the bytes */
    const uint64_t size = size_needed(&f->durable);
    if (size < f->size && !dsdn_io_truncate(f->io, f->fd, size, f->path, NULL)) f->size = size;
    return DSDN_OK;
}

/* ---- opening ---- */

int tail_file_create(const struct dsdn_io *io, const char *path, struct dsdn_error *error)
{
    uint8_t header[TAIL_HEADER_BYTES] = {0};
    int fd;
    int rc = dsdn_io_open(io, path, O_RDONLY, 0, &fd, error);
    if (!rc) {
        io->close(io->self, fd);
        return dsdn_io_sync_parent(io, path, error); /* an earlier attempt may have failed to */
    }
    if (rc != DSDN_E_NOT_FOUND) return rc;
    for (size_t at = 0; at < sizeof header; at += TAIL_COPY_BYTES)
        encode(&(struct tail_state){}, header + at);
    return dsdn_io_write_file(io, path, header, sizeof header, error);
}

/* Checks the bytes that the commit in `next` has added; CHECKSUM: they are not all there.  It writes them
 * again, because the system forgets to write what a failed sync has left in its cache. */
static int rewrite_fresh(struct tail_file *f, struct dsdn_error *error)
{
    uint8_t bytes[SCRATCH_BYTES];
    uint32_t crc = 0;
    size_t len;
    for (uint64_t at = f->next.fresh; at < f->next.end; at += len) {
        len = (size_t)MIN(f->next.end - at, sizeof bytes);
        const uint64_t offset = locate(&f->next, at, &len);
        if (offset + len > f->size) return DSDN_E_CHECKSUM;
        int rc = dsdn_io_read_at(f->io, f->fd, bytes, len, offset, f->path, error);
        if (!rc) rc = dsdn_io_write_at(f->io, f->fd, bytes, len, offset, f->path, error);
        if (rc) return rc;
        crc = dsdn_crc32c(crc, bytes, len);
    }
    return crc == f->next.fresh_crc ? DSDN_OK : DSDN_E_CHECKSUM;
}

/* Puts the newest whole state into `next`.  CHECKSUM: there is none. */
static int recover(struct tail_file *f, const uint8_t header[TAIL_HEADER_BYTES], struct dsdn_error *error)
{
    const bool has_witness = decode(header + ((size_t)WITNESS * TAIL_COPY_BYTES), &f->durable);
    const uint8_t *copies[2] = {header, header + TAIL_COPY_BYTES};
    const bool is_second_newer = dsdn_load64(copies[1] + AT_COMMIT) > dsdn_load64(copies[0] + AT_COMMIT);
    bool may_fall_back = has_witness;
    for (int age = 0; age < 2; age++) {
        if (!decode(copies[age ^ is_second_newer], &f->next)) continue;
        if (has_witness && f->next.commit <= f->durable.commit) continue;
        const int rc = rewrite_fresh(f, error);
        if (rc != DSDN_E_CHECKSUM) return rc ? rc : make_durable(f, error);
        may_fall_back &= f->next.commit == f->durable.commit + 1; /* only the last commit can be torn */
    }
    f->next = f->durable;
    return may_fall_back ? DSDN_OK : DSDN_E_CHECKSUM;
}

int tail_file_open(struct tail_file *f, struct dsdn_error *error)
{
    uint8_t header[TAIL_HEADER_BYTES];
    int rc = dsdn_io_open(f->io, f->path, O_RDWR, 0, &f->fd, error);
    if (rc) return rc;
    rc = dsdn_io_size(f->io, f->fd, &f->size, f->path, error);
    if (!rc && f->size < sizeof header) rc = DSDN_E_CHECKSUM;
    if (!rc) rc = dsdn_io_read_at(f->io, f->fd, header, sizeof header, 0, f->path, error);
    if (!rc) rc = recover(f, header, error);
    if (!rc && f->size < size_needed(&f->durable)) rc = DSDN_E_CHECKSUM;
    if (rc) tail_file_close(f);
    if (rc == DSDN_E_CHECKSUM) return dsdn_fail_at(error, rc, f->path, 0, "the tail is damaged");
    f->next.fresh = f->next.end;
    f->next.fresh_crc = 0;
    return rc;
}

void tail_file_close(struct tail_file *f)
{
    f->io->close(f->io->self, f->fd);
    f->fd = -1;
}

/* ---- changes ---- */

void tail_file_trim(struct tail_file *f, const struct tail_start *start)
{
    struct tail_state *s = &f->next;
    assert(s->fresh == s->end); /* the checksum of new bytes could not be cut */
    if (start->position <= s->start.position) return;
    const uint32_t before = blocks_of(s);
    s->start = *start;
    s->fresh = s->end = MAX(s->end, start->position);
    memmove(s->blocks, s->blocks + before - blocks_of(s), blocks_of(s) * sizeof *s->blocks);
}

/* The lowest block that neither state uses, since either may count after a crash; or TAIL_BLOCKS_MAX. */
static uint16_t find_free_block(const struct tail_file *f, uint32_t next_cnt)
{
    bool is_used[TAIL_BLOCKS_MAX] = {false};
    for (uint32_t i = 0; i < blocks_of(&f->durable); i++) is_used[f->durable.blocks[i]] = true;
    for (uint32_t i = 0; i < next_cnt; i++) is_used[f->next.blocks[i]] = true;
    uint16_t block = 0;
    while (block < TAIL_BLOCKS_MAX && is_used[block]) block++;
    return block;
}

/* Gives `next` the blocks for so many more bytes.  False: the file would be too large. */
static bool make_room(struct tail_file *f, size_t more, uint64_t size_max)
{
    struct tail_state *s = &f->next;
    const uint64_t cnt = block_cnt(s->start.position, s->end + more);
    for (uint32_t i = blocks_of(s); i < cnt; i++) {
        const uint16_t block = find_free_block(f, i);
        if (block == TAIL_BLOCKS_MAX) return false;
        s->blocks[i] = block;
    }
    size_t len;
    for (size_t done = 0; done < more; done += len) {
        len = more - done;
        const uint64_t offset = locate(s, s->end + done, &len);
        if (offset + len > MAX(size_max, f->size)) return false;
    }
    return true;
}

int tail_file_append(struct tail_file *f, struct dsdn_view bytes, uint64_t size_max, struct dsdn_error *error)
{
    struct tail_state *s = &f->next;
    if (!make_room(f, bytes.len, size_max)) return DSDN_E_TOO_LARGE;
    size_t len;
    for (size_t done = 0; done < bytes.len; done += len) {
        len = bytes.len - done;
        const uint64_t offset = locate(s, s->end + done, &len);
        f->size = MAX(f->size, offset + len); /* a write that fails may have got that far */
        int rc = dsdn_io_write_at(f->io, f->fd, bytes.bytes + done, len, offset, f->path, error);
        if (rc) return rc;
    }
    s->fresh_crc = dsdn_crc32c(s->fresh_crc, bytes.bytes, bytes.len);
    s->end += bytes.len;
    return DSDN_OK;
}

int tail_file_commit(struct tail_file *f, bool *has_synced, struct dsdn_error *error)
{
    const struct tail_state *old = &f->durable;
    struct tail_state *s = &f->next;
    *has_synced =
        s->end != old->end || s->start.position != old->start.position || s->is_fenced != old->is_fenced;
    if (!*has_synced) return DSDN_OK;
    s->commit++;
    int rc = make_durable(f, error);
    s->fresh = s->end;
    s->fresh_crc = 0;
    return rc;
}

int tail_file_read(struct tail_file *f, uint64_t position, uint8_t *bytes, size_t len,
                   struct dsdn_error *error)
{
    assert(position >= f->durable.start.position && position + len <= f->durable.end);
    int rc = DSDN_OK;
    size_t part;
    for (size_t done = 0; !rc && done < len; done += part) {
        part = len - done;
        const uint64_t offset = locate(&f->durable, position + done, &part);
        rc = dsdn_io_read_at(f->io, f->fd, bytes + done, part, offset, f->path, error);
    }
    return rc;
}
