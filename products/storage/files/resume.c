#include "products/storage/files/resume.h"

#include "log/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>

enum { FIXED = 176, CHUNK = 72 };
static const char MAGIC[8] = "DSDNUPL2";

int dsdn_resume_room(struct dsdn_resume *r, uint32_t cnt, struct dsdn_error *error)
{
    dsdn_resume_free(r);
    r->chunks = calloc(cnt, sizeof *r->chunks + 1);
    if (!r->chunks) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an upload of %u chunks", cnt);
    r->chunk_cnt = cnt;
    r->sent = (uint8_t *)(r->chunks + cnt);
    return DSDN_OK;
}

void dsdn_resume_free(struct dsdn_resume *r)
{
    free(r->chunks);
    r->chunks = NULL;
    r->sent = NULL;
    r->chunk_cnt = 0;
}

/* Bytes before the chunks. */
static size_t front(const struct dsdn_resume *r)
{
    return FIXED + strlen(r->file.name) + strlen(r->file.type) + r->head_len + 4;
}

static void chunk_encode(const struct dsdn_file_chunk *c, uint8_t *p)
{
    memset(p, 0, CHUNK);
    if (!c->size) return;
    dsdn_store32(p, c->size);
    memcpy(p + 4, c->content, 32);
    memcpy(p + 36, c->leaf_root, 32);
    dsdn_store32(p + CHUNK - 4, dsdn_crc32c(0, p, CHUNK - 4));
}

static void encode(const struct dsdn_resume *r, uint8_t *p)
{
    size_t name = strlen(r->file.name), type = strlen(r->file.type);
    uint8_t *begin = p;
    memcpy(p, MAGIC, 8);
    memcpy(p + 8, r->genesis, 32);
    memcpy(p + 40, r->owner, 32);
    memcpy(p + 72, r->object, 32);
    memcpy(p + 104, r->file.hash, 32);
    dsdn_store64(p + 136, r->file.size);
    dsdn_store32(p + 144, r->file.chunk_bytes);
    dsdn_store32(p + 148, r->head_len);
    dsdn_store32(p + 152, r->chunk_cnt);
    p[156] = r->file.enc;
    p[157] = r->rf;
    p[158] = (uint8_t)name;
    p[159] = (uint8_t)type;
    memset(p + 160, 0, FIXED - 160);
    p[160] = r->read;
    p += FIXED;
    memcpy(p, r->file.name, name);
    memcpy(p += name, r->file.type, type);
    memcpy(p += type, r->head, r->head_len);
    p += r->head_len;
    dsdn_store32(p, dsdn_crc32c(0, begin, (size_t)(p - begin)));
    p += 4;
    for (uint32_t i = 0; i < r->chunk_cnt; i++, p += CHUNK) chunk_encode(&r->chunks[i], p);
    memcpy(p, r->sent, r->chunk_cnt);
}

int dsdn_resume_write(const struct dsdn_io *io, const char *path, const struct dsdn_resume *r,
                      struct dsdn_error *error)
{
    char part[4096];
    size_t len = front(r) + (size_t)r->chunk_cnt * (CHUNK + 1);
    if (snprintf(part, sizeof part, "%s.new", path) >= (int)sizeof part)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the journal is too long");
    uint8_t *bytes = malloc(len);
    if (!bytes) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the journal of an upload");
    encode(r, bytes);
    int fd, rc = dsdn_io_open(io, part, O_WRONLY | O_CREAT | O_TRUNC, 0600, &fd, error);
    if (!rc) rc = dsdn_io_write_at(io, fd, bytes, len, 0, part, error);
    if (!rc) rc = dsdn_io_sync(io, fd, part, error);
    if (fd >= 0) io->close(io->self, fd);
    free(bytes);
    if (!rc && io->rename(io->self, part, path)) rc = dsdn_fail_errno(error, errno, "cannot rename %s", part);
    if (rc) return io->unlink(io->self, part), rc;
    return dsdn_io_sync_parent(io, path, error);
}

static int damaged(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_CHECKSUM, "the upload journal is damaged; delete it to restart the upload");
}

/* Chunks are noted one after the other, each durable before the next: a power loss can only have torn the last, of which no byte
 * has left. */
static int chunks_decode(struct dsdn_resume *r, const uint8_t *p, struct dsdn_error *error)
{
    static const uint8_t nothing[CHUNK];
    bool torn = false;
    for (uint32_t i = 0; i < r->chunk_cnt; i++, p += CHUNK) {
        r->chunks[i] = (struct dsdn_file_chunk){.index = i};
        bool known = memcmp(p, nothing, CHUNK) != 0;
        if ((known && torn) || (!known && r->read)) return damaged(error);
        if (!known) continue;
        torn = dsdn_load32(p + CHUNK - 4) != dsdn_crc32c(0, p, CHUNK - 4);
        if (torn && r->read) return damaged(error);
        if (torn) continue;
        r->chunks[i].size = dsdn_load32(p);
        memcpy(r->chunks[i].content, p + 4, 32);
        memcpy(r->chunks[i].leaf_root, p + 36, 32);
    }
    return DSDN_OK;
}

static int decode(struct dsdn_resume *r, const uint8_t *p, size_t len, struct dsdn_error *error)
{
    if (len < FIXED || memcmp(p, MAGIC, 8) != 0)
        return dsdn_fail(error, DSDN_E_FORMAT, "this is not an upload journal");
    uint32_t name = p[158], type = p[159], cnt = dsdn_load32(p + 152);
    r->head_len = dsdn_load32(p + 148);
    if (r->head_len > DSDN_FILE_HEAD_MAX || type > DSDN_FILE_TYPE_MAX || !cnt || cnt > DSDN_FILE_CHUNKS_MAX)
        return dsdn_fail(error, DSDN_E_MALFORMED, "the upload journal is damaged");
    size_t end = FIXED + name + type + r->head_len;
    if (len != end + 4 + (size_t)cnt * (CHUNK + 1) || dsdn_load32(p + end) != dsdn_crc32c(0, p, end)) return damaged(error);
    int rc = dsdn_resume_room(r, cnt, error);
    if (rc) return rc;
    memcpy(r->genesis, p + 8, 32);
    memcpy(r->owner, p + 40, 32);
    memcpy(r->object, p + 72, 32);
    r->file =
        (struct dsdn_file){.size = dsdn_load64(p + 136), .chunk_bytes = dsdn_load32(p + 144), .enc = p[156]};
    r->rf = p[157];
    r->read = p[160];
    memcpy(r->file.hash, p + 104, 32);
    memcpy(r->file.name, p + FIXED, name);
    memcpy(r->file.type, p + FIXED + name, type);
    memcpy(r->head, p + FIXED + name + type, r->head_len);
    dsdn_file_head_layout(r->head, &r->file);
    for (uint32_t i = 0; i < cnt; i++) r->sent[i] = p[end + 4 + (size_t)cnt * CHUNK + i] == 1;
    return chunks_decode(r, p + end + 4, error);
}

int dsdn_resume_read(const struct dsdn_io *io, const char *path, struct dsdn_resume *r,
                     struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    *r = (struct dsdn_resume){.rf = 0};
    int rc = dsdn_io_read_file(io, path,
                               FIXED + DSDN_FILE_HEAD_MAX + 512 + (size_t)DSDN_FILE_CHUNKS_MAX * (CHUNK + 1),
                               &bytes, &len, error);
    if (rc) return rc;
    rc = decode(r, bytes, len, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    free(bytes);
    return rc;
}

/* Writes in place. */
static int write_at(const struct dsdn_io *io, const char *path, const uint8_t *bytes, size_t len, uint64_t at, bool sync,
                    struct dsdn_error *error)
{
    int fd, rc = dsdn_io_open(io, path, O_WRONLY, 0, &fd, error);
    if (!rc) rc = dsdn_io_write_at(io, fd, bytes, len, at, path, error);
    if (!rc && sync) rc = dsdn_io_sync(io, fd, path, error);
    if (fd >= 0) io->close(io->self, fd);
    return rc;
}

int dsdn_resume_note(const struct dsdn_io *io, const char *path, const struct dsdn_resume *r, uint32_t index,
                     struct dsdn_error *error)
{
    uint8_t bytes[CHUNK];
    chunk_encode(&r->chunks[index], bytes);
    return write_at(io, path, bytes, CHUNK, front(r) + (size_t)index * CHUNK, true, error);
}

int dsdn_resume_mark(const struct dsdn_io *io, const char *path, const struct dsdn_resume *r, uint32_t index,
                     struct dsdn_error *error)
{
    return write_at(io, path, &(uint8_t){1}, 1, front(r) + (size_t)r->chunk_cnt * CHUNK + index, false, error);
}
