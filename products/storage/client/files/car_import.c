/* car_import.c: stores the blocks of a CAR file under their CIDs, and then its outline. */
#include "products/storage/client/files/car_place.h"

#include "products/storage/client/files/car_secrets.h"
#include "client/local.h"
#include "sinks/output/descriptor.h"
#include "products/storage/files/format/format.h"

#include <errno.h>
#include <fcntl.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum {
    INPUT_BYTES = 256 << 10,
    ENTRY_BYTES = 1024, /* what a block is expected to cost in the index */
    FUND_MIN = 4 << 20, /* bytes that are paid for at once if the length of the input is not known */
    FUND_MAX = 1 << 30,
};

struct import {
    struct car_place place;
    struct car_reader reader;
    struct bucket_upload *outline;
    const char *name; /* of the input, for messages */
    int fd;
    uint64_t size;         /* of the input; 0: not known */
    uint64_t funded, used; /* bytes */
    uint64_t block_cnt, stored_cnt;
    uint8_t *header;
    size_t header_len;
    uint8_t input[INPUT_BYTES];
};

static int give_turn(void *space, struct dsdn_error *error)
{
    return client_space_turn(space, error);
}

static int read_input(void *self, struct dsdn_view *bytes, struct dsdn_error *error)
{
    struct import *m = self;
    *bytes = (struct dsdn_view){m->input, sizeof m->input};
    return dsdn_descriptor_read(m->fd, m->input, &bytes->len, m->name, (struct dsdn_waiter){give_turn, m->place.space}, error);
}

/* A public import reads its input twice, so a stream is copied first. */
static int open_input(struct import *m, const char *path, bool is_public, struct dsdn_error *error)
{
    struct stat st;
    bool standard = !path || !strcmp(path, "-");
    m->name = standard ? "standard input" : path;
    struct dsdn_put_options put = {.path = standard ? "/dev/stdin" : path, .name = m->name};
    struct client_source copy = {.fd = -1};
    int rc = is_public ? client_source_open(&copy, &m->place.space->client->options, &put, false, error) : DSDN_OK;
    m->fd = copy.fd;
    if (!rc && put.path) rc = dsdn_descriptor_open(put.path, O_RDONLY, (struct dsdn_waiter){give_turn, m->place.space}, &m->fd, error);
    if (rc) return rc;
    if (fstat(m->fd, &st)) return dsdn_fail_errno(error, errno, "opening %s", m->name);
    m->size = S_ISREG(st.st_mode) ? (uint64_t)st.st_size : 0;
    return DSDN_OK;
}

static int blame_input(const struct import *m, int rc, struct dsdn_error *error)
{
    if (dsdn_error_exit(rc) == dsdn_error_exit(DSDN_E_MALFORMED)) dsdn_error_at(error, m->name, m->reader.start);
    return rc;
}

/* Neither the number of blocks nor the length of a pipe is known beforehand, so the space is funded in steps that double. */
static int fund(struct import *m, uint64_t bytes, uint8_t copies, struct dsdn_error *error)
{
    if ((m->used += bytes) <= m->funded) return DSDN_OK;
    uint64_t ahead = m->used < FUND_MIN ? FUND_MIN : m->used < FUND_MAX ? m->used : FUND_MAX;
    if (m->size) ahead = (m->size > m->reader.at ? m->size - m->reader.at : 0) + (m->block_cnt + 1024) * ENTRY_BYTES;
    m->funded = m->used + ahead;
    return client_space_fund(m->place.space, &(struct space_need){.bytes = bytes + ahead, .copies = copies}, error);
}

static int feed(const struct import *m, struct bucket_upload *upload, struct dsdn_view bytes, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (size_t at = 0; !rc && at < bytes.len; at += BUCKET_FEED_MAX) {
        bucket_upload_feed(upload, (struct dsdn_view){bytes.bytes + at, bytes.len - at < BUCKET_FEED_MAX ? bytes.len - at : BUCKET_FEED_MAX});
        CLIENT_SPACE_AWAIT(rc, m->place.space, error, bucket_upload_drain(upload, error));
    }
    return rc;
}

static int add_to_outline(const struct import *m, struct dsdn_view section, struct dsdn_error *error)
{
    uint8_t varint[CID_VARINT_MAX];
    int rc = feed(m, m->outline, (struct dsdn_view){varint, cid_varint_put(section.len, varint)}, error);
    return rc ? rc : feed(m, m->outline, section, error);
}

static int write_entry(struct import *m, struct bucket_upload *upload, const char *name, struct dsdn_error *error)
{
    struct bucket_entry entry;
    int rc;
    CLIENT_SPACE_AWAIT(rc, m->place.space, error, bucket_upload_finish(upload, &entry, error));
    if (rc) return rc;
    entry.key = car_place_key(&m->place, name);
    /* A block that loses against another writer's has the same bytes. */
    unsigned flags = upload == m->outline ? 0 : BUCKET_NO_RESCUE;
    CLIENT_SPACE_AWAIT(rc, m->place.space, error, bucket_write(m->place.bucket, &(struct bucket_change){.entry = &entry}, 1, flags, NULL, error));
    return rc;
}

static bool has_bytes(const struct bucket_entry *entry, struct dsdn_view block)
{
    uint8_t md5[16];
    return entry->size == block.len && EVP_Digest(block.bytes, block.len, md5, NULL, EVP_md5(), NULL) == 1 && !memcmp(md5, entry->md5, sizeof md5);
}

static int store_block(struct import *m, const struct cid *cid, struct dsdn_view block, struct dsdn_error *error)
{
    struct bucket_entry *old;
    struct bucket_upload *upload = NULL;
    char name[CID_TEXT_CAP];
    cid_text(cid, name);
    int rc = car_place_get(&m->place, name, &old, error);
    bool stored = old && has_bytes(old, block);
    free(old);
    if (rc && rc != DSDN_E_NOT_FOUND) return rc;
    rc = fund(m, cid->bytes.len + 2 + (stored ? 0 : block.len + ENTRY_BYTES), bucket_settings(m->place.bucket)->copies, error);
    if (rc || stored) return rc;
    CLIENT_SPACE_AWAIT(rc, m->place.space, error, bucket_upload_new(m->place.bucket, block.len, &upload, error));
    if (!rc) rc = feed(m, upload, block, error);
    if (!rc) rc = write_entry(m, upload, name, error);
    bucket_upload_free(upload);
    m->stored_cnt += !rc;
    return rc;
}

static int store_blocks(struct import *m, struct dsdn_error *error)
{
    for (;; m->block_cnt++) {
        struct cid cid;
        struct dsdn_view block;
        int rc = car_read_block(&m->reader, &cid, &block, error);
        if (!rc && !cid.bytes.len) return DSDN_OK;
        if (rc || (rc = cid_check(&cid, block, error))) return blame_input(m, rc, error);
        if ((rc = store_block(m, &cid, block, error)) || (rc = add_to_outline(m, cid.bytes, error))) return rc;
    }
}

static int read_header(struct import *m, struct dsdn_error *error)
{
    struct dsdn_view header;
    int rc = car_read_header(&m->reader, &header, error);
    if (rc) return blame_input(m, rc, error);
    if (!(m->header = malloc(header.len))) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the header of %s", m->name);
    memcpy(m->header, header.bytes, m->header_len = header.len);
    return DSDN_OK;
}

/* It follows read_header, and returns to the first block. */
static int check_secrets(struct import *m, const struct car_job *job, struct dsdn_error *error)
{
    struct dsdn_view header;
    int rc = client_car_check_secrets(&m->place.space->client->options, job, &m->reader, error);
    if (rc) return blame_input(m, rc, error);
    car_reader_free(&m->reader);
    m->reader = (struct car_reader){.read = read_input, .self = m};
    if (lseek(m->fd, 0, SEEK_SET) != 0) return dsdn_fail_errno(error, errno, "reading %s again", m->name);
    return car_read_header(&m->reader, &header, error);
}

static int create_bucket(struct import *m, struct bucket_settings settings, struct dsdn_error *error)
{
    struct client_space *s = m->place.space;
    memcpy(settings.name, m->place.address.name, sizeof settings.name);
    int rc = fund(m, m->header_len, settings.copies, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, space_create(s->space, &settings, &m->place.bucket, NULL, error));
    return rc;
}

static int check_visibility(const struct import *m, const struct bucket_settings *wanted, struct dsdn_error *error)
{
    bool is_public = bucket_settings(m->place.bucket)->enc == DSDN_FILE_PLAIN;
    if (is_public == (wanted->enc == DSDN_FILE_PLAIN)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "bucket %s is %s", m->place.address.name,
                     is_public ? "public, so anyone could read the blocks; add --public" : "private; leave out --public");
}

/* Nothing is paid for a place that cannot be written to. */
static int open_place(struct import *m, const struct car_job *job, const struct bucket_settings *settings, struct dsdn_error *error)
{
    struct bucket_entry *old;
    int rc = car_place_open(&m->place, m->place.space, job->address, error);
    if (rc == DSDN_E_NOT_FOUND && *m->place.address.name) return create_bucket(m, *settings, error);
    if (!rc) rc = check_visibility(m, settings, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, m->place.space, error, bucket_writable(m->place.bucket, 0, error));
    if (!m->place.bucket || (rc && rc != DSDN_E_INCOMPLETE)) return rc;
    rc = car_place_get(&m->place, CAR_OUTLINE, &old, error);
    free(old);
    if (!rc && !job->replace) return dsdn_fail(error, DSDN_E_EXISTS, "%s has a CAR file already; use another prefix, or --force", job->address);
    return rc && rc != DSDN_E_NOT_FOUND ? rc : fund(m, m->header_len, bucket_settings(m->place.bucket)->copies, error);
}

static void report_root(void *job, const struct cid *root)
{
    char text[CID_TEXT_CAP];
    cid_text(root, text);
    ((const struct car_job *)job)->root(text);
}

static void report(const struct import *m, struct car_job job)
{
    const struct dsdn *a = m->place.space->client;
    if (m->reader.wrapped) agent_info(a, "%s", TR(a, "this is a CARv2; an export gives the CARv1 inside it, without the index"));
    if (m->reader.padding) agent_warn(a, "warning: the file ends with %llu bytes of zero padding, which an export leaves out", (unsigned long long)m->reader.padding);
    agent_info(a, TR(a, "blocks: %llu, of which new: %llu"), (unsigned long long)m->block_cnt, (unsigned long long)m->stored_cnt);
    car_each_root((struct dsdn_view){m->header, m->header_len}, report_root, &job);
}

int client_car_import(struct client_space *s, const struct car_job *job, const struct bucket_settings *settings, struct dsdn_error *error)
{
    struct import *m = calloc(1, sizeof *m);
    if (!m) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an import");
    m->place.space = s;
    m->reader = (struct car_reader){.read = read_input, .self = m};
    const bool is_public = settings->enc == DSDN_FILE_PLAIN;
    int rc = open_input(m, job->path, is_public, error);
    if (!rc) rc = read_header(m, error);
    if (!rc && is_public) rc = check_secrets(m, job, error);
    if (!rc) rc = open_place(m, job, settings, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, bucket_upload_new(m->place.bucket, BUCKET_SIZE_UNKNOWN, &m->outline, error));
    if (!rc) rc = add_to_outline(m, (struct dsdn_view){m->header, m->header_len}, error);
    if (!rc) rc = store_blocks(m, error);
    if (!rc) rc = write_entry(m, m->outline, CAR_OUTLINE, error);
    bucket_upload_free(m->outline);
    if (!rc) rc = client_space_flush(s, error);
    if (!rc) report(m, *job);
    bucket_release(m->place.bucket);
    car_reader_free(&m->reader);
    if (m->fd >= 0) close(m->fd);
    free(m->header);
    free(m);
    return rc;
}
