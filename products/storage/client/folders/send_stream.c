/* send_stream.c: uploads pipes, redirections and bytes in memory. */
#include "products/storage/client/folders/send.h"

#include "products/storage/client/folders/database.h"
#include "products/storage/buckets/seal.h"
#include "sinks/output/descriptor.h"
#include "products/storage/files/format/format.h"

#include <fcntl.h>
#include <inttypes.h>
#include <linux/magic.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/vfs.h>
#include <unistd.h>

enum {
    PEEK_MS = 100,
    STREAM_STEP = 16 << 20, /* the least that a stream pays for in advance */
};

/* ---- the key ---- */

int send_check_name(struct sending *s, const char *name, struct dsdn_error *error)
{
    struct folder_item item = {.file.name = name};
    return folder_warn_of_clashes(s->f, s->place, &(struct folder_items){.items = &item, .cnt = 1}, NULL,
                                  error);
}

static int check_key(struct sending *s, const char *name, char key[FOLDER_KEY_CAP], struct dsdn_error *error)
{
    int rc = folder_key(s->place, name, key, error);
    if (!rc) rc = bucket_key_check(bucket_key_of(key), error);
    return rc ? rc : send_check_name(s, name, error);
}

/* 0 if the key does not exist. */
static int stored_size(struct sending *s, const char *name, uint64_t *size, struct dsdn_error *error)
{
    struct bucket_entry *entry = NULL;
    int rc = s->place->bucket ? folder_entry(s->f, s->place, name, &entry, error) : DSDN_OK;
    *size = entry ? entry->size : 0;
    free(entry);
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

/* ---- streams ---- */

struct input {
    int fd;
    const char *shown;
    struct dsdn_waiter waiter;
    size_t len; /* of the piece that was read last */
    size_t ahead_len; /* of a public stream: the next piece, which follows it in memory */
    bool has_begun;
    const char *key;
};

/* A whole file that is redirected to /dev/stdin stays a file, with its time and mode. */
bool send_is_stream(const struct folder_source *source)
{
    struct stat st;
    if (!source->path) return true;
    int inherited = dsdn_descriptor_named(source->path);
    if (stat(source->path, &st) != 0 || S_ISDIR(st.st_mode)) return false;
    if (!S_ISREG(st.st_mode)) return inherited >= 0 || S_ISFIFO(st.st_mode);
    return dsdn_is_kernel_file(source->path) ||
           (inherited >= 0 && (!st.st_size || lseek(inherited, 0, SEEK_CUR) > 0));
}

/* Fills a piece, unless the stream ends. */
static int fill(const struct input *in, uint8_t *piece, size_t *len, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    *len = 0;
    for (size_t got = 1; got && *len < BUCKET_FEED_MAX; *len += got) {
        got = BUCKET_FEED_MAX - *len;
        rc = dsdn_descriptor_read(in->fd, piece + *len, &got, in->shown, in->waiter, error);
    }
    return rc;
}

/* A redirected file is known by its own name too. */
static int check_start(struct sending *s, const struct input *in, struct dsdn_view bytes, struct dsdn_error *error)
{
    char path[PATH_MAX];
    struct stat st;
    const bool has_path = folder_path_of(in->fd, path) && stat(path, &st) == 0 && S_ISREG(st.st_mode);
    const struct outgoing_upload file = {has_path ? path : NULL, in->key, .content = {in->shown, bytes.bytes, -1, .size = bytes.len}};
    int rc = outgoing_upload_begin(&s->outgoing, s->f->client, s->f->options.allow_secrets, error);
    if (!rc) rc = outgoing_upload_learn(&s->outgoing, file.path, error);
    return rc ? rc : outgoing_upload_file(&s->outgoing, &file, error);
}

/* A public stream is checked a piece ahead, so not even the start of a secret is sent. */
static int read_piece(struct sending *s, struct input *in, struct dsdn_error *error)
{
    uint8_t *ahead = s->piece + BUCKET_FEED_MAX;
    const bool is_first = !in->has_begun;
    int rc = is_first || !s->is_public ? fill(in, s->piece, &in->len, error) : DSDN_OK;
    in->has_begun = true;
    if (rc || !s->is_public) return rc;
    if (!is_first) memcpy(s->piece, ahead, in->len = in->ahead_len);
    in->ahead_len = 0;
    if (in->len == BUCKET_FEED_MAX) rc = fill(in, ahead, &in->ahead_len, error);
    const struct dsdn_view both = {s->piece, in->len + in->ahead_len};
    if (!rc && !s->outgoing.finding_cnt)
        rc = is_first ? check_start(s, in, both, error) : outgoing_rest(&s->outgoing, in->key, both, error);
    return rc ? rc : outgoing_verdict(&s->outgoing, error);
}

/* For a dry run, which neither consumes the stream nor waits for its producer. */
static bool has_ended(int fd)
{
    struct statfs fs;
    int waiting = 0;
    if (fstatfs(fd, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC) return false;
    return poll(&(struct pollfd){fd, POLLIN, 0}, 1, PEEK_MS) > 0 &&
           (ioctl(fd, FIONREAD, &waiting) != 0 || !waiting);
}

#define BYTES(text) {(const uint8_t *)(text), sizeof(text) - 1}

/* Whether this is nothing, or what a compressor or tar makes of nothing. */
static bool has_no_content(const uint8_t *bytes, size_t len)
{
    enum { TAR_RECORD = 10240, WRAPPER_MAX = 128 };
    static const struct {
        struct dsdn_view head, tail;
        size_t max_len;
    } forms[] = {
        {BYTES("\x1f\x8b"), BYTES("\0\0\0\0\0\0\0\0"), 23},                    /* gzip */
        {BYTES("\x1f\x8b"), BYTES("\x9a\xde\x1d\x27\0\x28\0\0"), WRAPPER_MAX}, /* tar and gzip */
        {BYTES("BZh"), BYTES("\0\0\0\0"), 14},                                 /* bzip2 */
        {BYTES("\3757zXZ"), BYTES("YZ"), 32},                                  /* xz */
        {BYTES("\x28\xb5\x2f\xfd"), BYTES("\x99\xe9\xd8\x51"), 13},            /* zstd */
        {BYTES("\x04\x22\x4d\x18"), BYTES("\x05\x5d\xcc\x02"), 15},            /* lz4 */
    };
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        const struct dsdn_view head = forms[i].head, tail = forms[i].tail;
        if (len >= head.len + tail.len && len <= forms[i].max_len &&
            memcmp(bytes, head.bytes, head.len) == 0 &&
            memcmp(bytes + len - tail.len, tail.bytes, tail.len) == 0)
            return true;
    }
    return !len || (len == TAR_RECORD && !*bytes && memcmp(bytes, bytes + 1, len - 1) == 0);
}

/* A producer that fails often writes nothing. */
static int check_empty(struct sending *s, const struct input *in, const char *name, const char *key,
                       struct dsdn_error *error)
{
    uint64_t size;
    if (s->f->options.force || s->f->options.allow_empty) return DSDN_OK;
    int rc = stored_size(s, name, &size, error);
    if (rc) return rc;
    if (size <= in->len) {
        folder_warn(s->f, key, "%s is %s", in->shown,
                    in->len ? "an empty archive" : "empty, so the file has no bytes");
        return DSDN_OK;
    }
    return dsdn_fail(error, DSDN_E_EXISTS,
                     "%.100s is %s, and would replace the %" PRIu64
                     " bytes of \"%.150s\"; use --force, or --allow-empty to allow only that",
                     in->shown, in->len ? "an empty archive" : "empty", size, key);
}

/* The first piece has been read. */
static int store(struct sending *s, struct input *in, const char *name, const struct folder_bucket *want,
                 struct dsdn_error *error)
{
    struct folders *f = s->f;
    struct bucket_upload *upload = NULL;
    struct bucket_entry entry;
    uint64_t paid = in->len < BUCKET_FEED_MAX ? in->len : STREAM_STEP;
    int rc = folder_prepare_bucket(f, s->place, want, NULL, paid, 1, error);
    if (!rc) rc = send_begin(s, in->len < BUCKET_FEED_MAX ? in->len : BUCKET_SIZE_UNKNOWN, &upload, error);
    while (!rc && in->len) {
        if (f->done + in->len > paid) {
            uint64_t step = STREAM_STEP + f->done / 4;
            seal_expect(s->place->bucket, step, 1);
            rc = f->host.fund(f->host.self, step, 1, bucket_settings(s->place->bucket), error);
            paid = f->done + step;
        }
        if (!rc) rc = send_feed(s, upload, s->piece, in->len, error);
        if (in->len < BUCKET_FEED_MAX) break;
        if (!rc) rc = read_piece(s, in, error);
    }
    if (!rc) rc = send_finish(s, upload, &entry, error);
    struct folder_item old = {.file.name = name},
                       item = {.file = {.name = name, .mode = S_IFREG}, .twin = &old};
    if (!rc && entry.size < SEND_STUB_SIZE) rc = stored_size(s, name, &old.file.size, error);
    if (!rc) rc = send_entry(s, &item, entry, error);
    if (upload) bucket_upload_free(upload);
    return rc;
}

int send_stream(struct sending *s, const struct folder_source *source, const struct folder_bucket *want,
                struct dsdn_error *error)
{
    struct folders *f = s->f;
    char key[FOLDER_KEY_CAP];
    struct input in = {
        source->fd, source->path ? source->path : "standard input", {f->host.turn, f->host.self}, .key = key};
    bool dry_run = f->options.dry_run,
         opens = source->path && !dry_run; /* opening a FIFO starts its producer */
    int rc = check_key(s, source->name, key, error);
    if (source->path) in.fd = dsdn_descriptor_named(source->path);
    if (!rc && opens) rc = dsdn_descriptor_open(source->path, O_RDONLY, in.waiter, &in.fd, error);
    if (rc) return rc;
    if (!dry_run) rc = read_piece(s, &in, error);
    if (!rc && (dry_run ? has_ended(in.fd) : has_no_content(s->piece, in.len)))
        rc = check_empty(s, &in, source->name, key, error);
    if (!rc && dry_run) folder_report(f, FOLDER_UPLOAD, key, NULL, 0);
    if (!rc && !dry_run) rc = store(s, &in, source->name, want, error);
    if (opens) close(in.fd);
    return rc;
}

/* ---- bytes in memory ---- */

int folder_send_bytes(struct folders *f, struct dsdn_view bytes, const char *name, struct folder_place *place,
                      const struct folder_bucket *want, struct dsdn_error *error)
{
    struct sending s = {.f = f, .place = place};
    struct folder_item old = {.file.name = name},
                       item = {.file = {.name = name, .mode = S_IFREG}, .twin = &old};
    char key[FOLDER_KEY_CAP];
    int rc = folder_check_bucket(f, place, want, NULL, error);
    if (!rc) rc = check_key(&s, name, key, error);
    const struct outgoing_upload file = {.name = key, .content = {key, bytes.bytes, -1, .size = bytes.len}};
    if (!rc && want->settings.enc == DSDN_FILE_PLAIN) rc = outgoing_upload_one(f->client, f->options.allow_secrets, &file, error);
    if (!rc && !bytes.len) rc = stored_size(&s, name, &old.file.size, error);
    if (rc) return rc;
    if (f->options.dry_run) return send_entry(&s, &item, (struct bucket_entry){.size = bytes.len}, error);
    f->sending = true;
    f->total += bytes.len;
    folder_machine_load(f);
    rc = folder_prepare_bucket(f, place, want, NULL, bytes.len, 1, error);
    return rc ? rc : send_bytes(&s, &item, bytes, error);
}
