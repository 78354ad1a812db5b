/* send.c: uploads files, folders and streams.  Each file is one transaction of the spool, so an interrupted run keeps those that are done. */
#include "client/folders/private.h"

#include "sinks/buckets/stream.h"
#include "sinks/gateway/http.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    ATTEMPTS = 3,          /* to read a file that keeps changing */
    POLL_MS = 100,
    STREAM_STEP = 16 << 20, /* the least that a stream pays for in advance */
};

struct sending {
    struct folders *f;
    struct folder_place *place;
    struct folder_tree *trees; /* one for each source */
    struct folder_items local, remote;
    uint8_t *piece; /* BUCKET_FEED_MAX bytes */
};

/* ---- entries ---- */

/* A failure of the space is not the file's. */
static int fatal(struct sending *s, int rc)
{
    s->f->stopped |= rc != DSDN_OK;
    return rc;
}

/* Keeps the entry's other attributes.  With `expected`, it is dropped if another writer changes the key first. */
static int write_entry(struct sending *s, struct bucket_entry entry, const struct folder_file *file, const struct bucket_version *expected,
                       struct dsdn_error *error)
{
    char key[FOLDER_KEY_CAP], time[FOLDER_VALUE_CAP], mode[FOLDER_VALUE_CAP];
    struct bucket_attribute attributes[BUCKET_ATTRIBUTES_MAX + 3] = {{FOLDER_MTIME, time}, {FOLDER_MODE, mode}};
    uint32_t cnt = file->has_mode ? 2 : 0;
    int rc = folder_key(s->place, file->name, key, error);
    if (rc) return rc;
    folder_time_format(file->time, time);
    (void)snprintf(mode, sizeof mode, "%u", file->mode);
    for (uint32_t i = 0; i < entry.attribute_cnt; i++)
        if (strcmp(entry.attributes[i].name, FOLDER_MTIME) != 0 && strcmp(entry.attributes[i].name, FOLDER_MODE) != 0)
            attributes[cnt++] = entry.attributes[i];
    const char *type = s->f->options.type ? s->f->options.type : dsdn_http_type_of_name(key);
    if (!expected && type && S_ISREG(file->mode)) attributes[cnt++] = (struct bucket_attribute){"content-type", type};
    entry.key = bucket_key_of(key);
    entry.time_ms = 0;
    entry.attributes = attributes;
    entry.attribute_cnt = cnt;
    struct bucket_change change = {.entry = &entry, .conditional = expected != NULL};
    if (expected) change.expected = *expected;
    FOLDER_AWAIT(rc, s->f, error, bucket_write(s->place->bucket, &change, 1, expected ? BUCKET_NO_RESCUE : 0, NULL, error));
    if (!rc) folder_report(s->f, expected ? FOLDER_UPDATE : FOLDER_UPLOAD, key, NULL, entry.size);
    return fatal(s, rc);
}

static int begin(struct sending *s, uint64_t size, struct bucket_upload **upload, struct dsdn_error *error)
{
    int rc;
    FOLDER_AWAIT(rc, s->f, error, bucket_upload_new(s->place->bucket, size, upload, error));
    return fatal(s, rc);
}

static int feed(struct sending *s, struct bucket_upload *upload, const uint8_t *piece, size_t len, struct dsdn_error *error)
{
    int rc;
    bucket_upload_feed(upload, (struct dsdn_view){piece, len});
    FOLDER_AWAIT(rc, s->f, error, bucket_upload_drain(upload, error));
    s->f->done += len;
    return fatal(s, rc ? rc : folder_work(s->f, len, error));
}

static int finish(struct sending *s, struct bucket_upload *upload, const struct folder_file *file, struct dsdn_error *error)
{
    struct bucket_entry entry;
    int rc;
    FOLDER_AWAIT(rc, s->f, error, bucket_upload_finish(upload, &entry, error));
    return rc ? fatal(s, rc) : write_entry(s, entry, file, NULL, error);
}

static int check_name(struct sending *s, const char *name, struct dsdn_error *error)
{
    struct folder_item item = {.file.name = name};
    return folder_warn_of_clashes(s->f, s->place, &(struct folder_items){.items = &item, .cnt = 1}, NULL,
                                  error);
}

/* ---- files ---- */

static bool is_unchanged(int fd, const struct stat *before)
{
    struct stat now;
    return fstat(fd, &now) == 0 && now.st_size == before->st_size && !memcmp(&now.st_mtim, &before->st_mtim, sizeof now.st_mtim) &&
           !memcmp(&now.st_ctim, &before->st_ctim, sizeof now.st_ctim);
}

/* AGAIN: it changed meanwhile.  That is checked after each piece, because what was read is paid for in vain. */
static int try_file(struct sending *s, const struct folder_item *item, struct dsdn_error *error)
{
    struct bucket_upload *upload = NULL;
    struct stat st;
    int fd, rc = folder_tree_open(item->tree, item->file.name, &fd, &st, error);
    if (rc) return rc;
    const struct folder_file file = folder_file_of_stat(item->file.name, &st);
    rc = begin(s, file.size, &upload, error);
    for (uint64_t at = 0; at < file.size && !rc; at += BUCKET_FEED_MAX) {
        size_t len = file.size - at < BUCKET_FEED_MAX ? (size_t)(file.size - at) : BUCKET_FEED_MAX;
        rc = dsdn_io_read_at(&dsdn_io_system, fd, s->piece, len, at, "it", error);
        if (!is_unchanged(fd, &st)) rc = DSDN_E_AGAIN;
        if (!rc) rc = feed(s, upload, s->piece, len, error);
    }
    if (!rc) rc = finish(s, upload, &file, error);
    if (upload) bucket_upload_free(upload);
    close(fd);
    return rc;
}

static int send_file(struct sending *s, const struct folder_item *item, struct dsdn_error *error)
{
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
        uint64_t done = s->f->done;
        int rc = try_file(s, item, error);
        if (rc != DSDN_E_AGAIN || s->f->stopped) return rc;
        s->f->total += s->f->done - done;
    }
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "it changed each of the %d times that it was read", ATTEMPTS);
}

/* The content of a link is its target, and a folder has none. */
static int send_other(struct sending *s, const struct folder_item *item, struct dsdn_error *error)
{
    struct bucket_upload *upload = NULL;
    const char *leaf;
    ssize_t len = 0;
    int rc = S_ISLNK(item->file.mode) ? folder_tree_enter(item->tree, item->file.name, false, &leaf, error) : DSDN_OK;
    if (!rc && S_ISLNK(item->file.mode) && (len = readlinkat(item->tree->fd, leaf, (char *)s->piece, PATH_MAX)) < 0)
        rc = dsdn_fail_errno(error, errno, "reading the link");
    if (!rc) rc = begin(s, (uint64_t)len, &upload, error);
    if (!rc && len) rc = feed(s, upload, s->piece, (size_t)len, error);
    if (!rc) rc = finish(s, upload, &item->file, error);
    if (upload) bucket_upload_free(upload);
    return rc;
}

static int update(struct sending *s, const struct folder_item *item, struct dsdn_error *error)
{
    struct bucket_entry *entry;
    int rc = folder_entry(s->f, s->place, item->file.name, &entry, error);
    if (rc) return rc;
    const struct bucket_span first = folder_first_span(entry);
    if (first.pack != item->first.pack || first.offset != item->first.offset) /* our time must not vouch for other content */
        rc = dsdn_fail(error, DSDN_E_EXISTS, "another writer has just changed it");
    else
        rc = write_entry(s, *entry, &item->file, &entry->version, error);
    free(entry);
    return rc;
}

static int send_item(struct sending *s, const struct folder_item *item, struct dsdn_error *error)
{
    char key[FOLDER_KEY_CAP];
    int rc = folder_key(s->place, item->file.name, key, error);
    if (!rc && s->f->options.dry_run)
        folder_report(s->f, item->todo == FOLDER_TODO_COPY ? FOLDER_UPLOAD : FOLDER_UPDATE, key, NULL, item->file.size);
    else if (!rc)
        rc = item->todo == FOLDER_TODO_UPDATE ? update(s, item, error) : S_ISREG(item->file.mode) ? send_file(s, item, error) : send_other(s, item, error);
    rc = folder_excuse(s->f, key, rc, error);
    return rc ? rc : folder_work(s->f, FOLDER_FILE_WORK, error);
}

/* ---- streams ---- */

/* Fills the piece, unless the stream ends.  The host gets turns while the producer is silent. */
static int read_stream(struct sending *s, int fd, size_t *len, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    for (*len = 0; *len < BUCKET_FEED_MAX && !rc;) {
        bool ready = poll(&(struct pollfd){fd, POLLIN, 0}, 1, POLL_MS) > 0;
        ssize_t n = ready ? read(fd, s->piece + *len, BUCKET_FEED_MAX - *len) : -1;
        if (n < 0 && ready && errno != EINTR && errno != EAGAIN) return dsdn_fail_errno(error, errno, "reading standard input");
        if (n > 0)
            *len += (size_t)n;
        else
            rc = s->f->host.turn(s->f->host.self, error); /* also at the end: Ctrl-C ends the producer too, and must not store a part */
        if (n == 0) break;
    }
    return rc;
}

static int send_stream(struct sending *s, const struct folder_source *source, const struct folder_bucket *want, struct dsdn_error *error)
{
    struct folders *f = s->f;
    struct bucket_upload *upload = NULL;
    char key[FOLDER_KEY_CAP];
    size_t len = 0;
    int rc = folder_key(s->place, source->name, key, error);
    if (!rc) rc = bucket_key_check(bucket_key_of(key), error);
    if (!rc) rc = check_name(s, source->name, error);
    if (!rc && f->options.dry_run) folder_report(f, FOLDER_UPLOAD, key, NULL, 0);
    if (rc || f->options.dry_run || (rc = read_stream(s, source->fd, &len, error))) return rc;
    uint64_t paid = len < BUCKET_FEED_MAX ? len : STREAM_STEP;
    rc = folder_prepare_bucket(f, s->place, want, NULL, paid, 1, error);
    if (!rc) rc = begin(s, len < BUCKET_FEED_MAX ? len : BUCKET_SIZE_UNKNOWN, &upload, error);
    while (!rc && len) {
        if (f->done + len > paid) {
            uint64_t step = STREAM_STEP + f->done / 4;
            rc = f->host.fund(f->host.self, step, 1, bucket_settings(s->place->bucket)->copies, error);
            paid = f->done + step;
        }
        if (!rc) rc = feed(s, upload, s->piece, len, error);
        if (len < BUCKET_FEED_MAX) break;
        if (!rc) rc = read_stream(s, source->fd, &len, error);
    }
    if (!rc) rc = finish(s, upload, &(struct folder_file){.name = source->name, .mode = S_IFREG}, error);
    if (upload) bucket_upload_free(upload);
    return rc;
}

/* ---- bytes in memory ---- */

int folder_send_bytes(struct folders *f, struct dsdn_view bytes, const char *name, struct folder_place *place, const struct folder_bucket *want,
                      struct dsdn_error *error)
{
    struct sending s = {.f = f, .place = place};
    struct bucket_upload *upload = NULL;
    char key[FOLDER_KEY_CAP];
    int rc = folder_check_bucket(f, place, want, NULL, error);
    if (!rc) rc = folder_key(place, name, key, error);
    if (!rc) rc = bucket_key_check(bucket_key_of(key), error);
    if (!rc) rc = check_name(&s, name, error);
    if (!rc && f->options.dry_run) folder_report(f, FOLDER_UPLOAD, key, NULL, bytes.len);
    if (rc || f->options.dry_run) return rc;
    f->sending = true;
    f->total += bytes.len;
    rc = folder_prepare_bucket(f, place, want, NULL, bytes.len, 1, error);
    if (!rc) rc = begin(&s, bytes.len, &upload, error);
    for (size_t at = 0; at < bytes.len && !rc; at += BUCKET_FEED_MAX)
        rc = feed(&s, upload, bytes.bytes + at, bytes.len - at < BUCKET_FEED_MAX ? bytes.len - at : BUCKET_FEED_MAX, error);
    if (!rc) rc = finish(&s, upload, &(struct folder_file){.name = name, .mode = S_IFREG}, error);
    if (upload) bucket_upload_free(upload);
    return rc;
}

/* ---- the whole ---- */

static int add_source(struct sending *s, const struct folder_source *source, struct folder_tree *tree, struct dsdn_error *error)
{
    char prefix[FOLDER_KEY_CAP];
    struct stat st;
    if (stat(source->path, &st) != 0) return dsdn_fail_errno(error, errno, "opening %s", source->path);
    int rc = *source->name ? bucket_key_check(bucket_key_of(source->name), error) : DSDN_OK;
    if (rc) return dsdn_error_at(error, source->path, DSDN_NO_OFFSET), rc;
    tree->is_file = S_ISREG(st.st_mode);
    if (tree->is_file && folder_excluded(s->f, source->name)) return DSDN_OK;
    if (tree->is_file) return folder_items_add(&s->local, (struct folder_item){.file = folder_file_of_stat(source->name, &st), .tree = tree}, error);
    if (!S_ISDIR(st.st_mode)) return dsdn_fail(error, DSDN_E_USAGE, "%.200s is neither a file nor a folder; - reads standard input", source->path);
    (void)snprintf(prefix, sizeof prefix, "%s%s", source->name, *source->name ? "/" : "");
    return folder_scan(s->f, tree, prefix, NULL, &s->local, error);
}

/* Files that are named one by one are looked up, so that they cost nothing in a large bucket. */
static int index_destination(struct sending *s, bool only_files, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    if (!s->place->exists) return DSDN_OK;
    if (!only_files) rc = folder_index(s->f, s->place, false, &s->remote, error);
    for (size_t i = 0; only_files && i < s->local.cnt && !rc; i++) {
        const char *name = s->local.items[i].file.name;
        struct bucket_entry *entry;
        if (strlen(s->place->key) + strlen(name) > BUCKET_KEY_MAX) continue; /* the upload reports it */
        rc = folder_entry(s->f, s->place, name, &entry, error);
        if (!rc)
            rc = folder_items_add(&s->remote, (struct folder_item){.file = folder_file_of_entry(s->place, name, entry), .first = folder_first_span(entry)}, error);
        if (rc == DSDN_E_NOT_FOUND) rc = DSDN_OK;
        free(entry);
    }
    return rc;
}

static int plan(struct sending *s, const struct folder_source *sources, uint32_t cnt, struct dsdn_error *error)
{
    bool only_files = true;
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < cnt && !rc; i++) {
        for (uint32_t j = 0; j < i; j++)
            if (strcmp(sources[i].name, sources[j].name) == 0)
                return dsdn_fail(error, DSDN_E_USAGE, "%.150s and %.150s would get the same name", sources[j].path, sources[i].path);
        rc = add_source(s, &sources[i], &s->trees[i], error);
        only_files &= s->trees[i].is_file;
    }
    folder_items_sort(&s->local);
    if (!rc) rc = index_destination(s, only_files, error);
    if (!rc) rc = folder_plan(s->f, s->place, &s->local, &s->remote, error);
    /* `remote` shows neither what is above the place, nor the folders beside named files. */
    if (!rc)
        rc = only_files ? folder_warn_of_clashes(s->f, s->place, &s->local, NULL, error)
                        : check_name(s, "", error);
    for (size_t i = 0; s->f->options.type && i < s->local.cnt; i++) /* the type is not compared */
        if (S_ISREG(s->local.items[i].file.mode)) s->local.items[i].todo = FOLDER_TODO_COPY;
    if (s->f->options.type) s->f->totals.unchanged = 0;
    for (size_t i = 0; i < s->remote.cnt; i++)
        if (!*s->remote.items[i].file.name) s->remote.items[i].todo = FOLDER_TODO_NOTHING; /* the entry of the folder itself */
    return rc;
}

/* A file that has become a folder, or the reverse, leaves the bucket with both. */
static void warn_of_clashes(const struct sending *s)
{
    for (size_t i = 0; i < s->local.cnt; i++) {
        const struct folder_file *file = &s->local.items[i].file;
        char other[FOLDER_KEY_CAP];
        bool is_folder = S_ISDIR(file->mode);
        (void)snprintf(other, sizeof other, "%.*s%s", (int)strlen(file->name) - is_folder, file->name, is_folder ? "" : "/");
        if (is_folder ? folder_items_find(&s->remote, other) != NULL : folder_items_have_prefix(&s->remote, other))
            folder_report(s->f, FOLDER_WARNING, file->name,
                          FOLDER_CLASH "; `sync --delete` removes the old one", 0);
    }
}

static int send_planned(struct sending *s, const struct folder_bucket *want, const char *origin, struct dsdn_error *error)
{
    struct folders *f = s->f;
    struct folder_tree *last = NULL;
    uint64_t changes = 0;
    for (size_t i = 0; i < s->remote.cnt; i++) changes += s->remote.items[i].todo != FOLDER_TODO_NOTHING;
    for (size_t i = 0; i < s->local.cnt; i++) {
        changes += s->local.items[i].todo != FOLDER_TODO_NOTHING;
        if (s->local.items[i].todo == FOLDER_TODO_COPY && !f->options.dry_run) f->total += s->local.items[i].file.size;
    }
    int rc = f->options.dry_run ? DSDN_OK : folder_prepare_bucket(f, s->place, want, origin, f->total, changes, error);
    for (size_t i = 0; i < s->local.cnt && !rc; i++) {
        const struct folder_item *item = &s->local.items[i];
        if (last && last != item->tree) folder_tree_close(last);
        last = item->tree;
        if (item->todo) rc = send_item(s, item, error);
    }
    if (f->total) f->total = f->done;
    if (rc) return rc;
    folder_hold_deletions(f, &s->remote);
    if (!f->options.deletes) warn_of_clashes(s);
    return folder_delete_keys(f, s->place, &s->remote, error);
}

int folder_send(struct folders *f, const struct folder_source *sources, uint32_t cnt, struct folder_place *place, const struct folder_bucket *want,
                struct dsdn_error *error)
{
    const char *origin = cnt == 1 && !*sources->name && !*place->key ? sources->path : NULL;
    int rc = folder_check_bucket(f, place, want, origin, error);
    if (rc) return rc;
    struct sending s = {.f = f, .place = place, .trees = calloc(cnt, sizeof *s.trees), .piece = malloc(BUCKET_FEED_MAX)};
    f->sending = true;
    for (uint32_t i = 0; s.trees && i < cnt; i++) folder_tree_init(&s.trees[i], f, sources[i].path);
    if (!s.trees || !s.piece)
        rc = folder_no_memory(error);
    else if (!sources->path)
        rc = send_stream(&s, sources, want, error);
    else if (!(rc = plan(&s, sources, cnt, error)))
        rc = send_planned(&s, want, origin, error);
    for (uint32_t i = 0; s.trees && i < cnt; i++) folder_tree_close(&s.trees[i]);
    folder_items_free(&s.local);
    folder_items_free(&s.remote);
    free(s.trees);
    free(s.piece);
    return rc;
}
