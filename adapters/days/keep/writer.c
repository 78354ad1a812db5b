#include "adapters/days/keep/writer.h"

#include "adapters/celestia/verify/keep.h"
#include "adapters/celestia/verify/step.h"
#include "adapters/days/checkpoints.h"
#include "log/remedy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

enum { DAY_MS = 86400000, SLICE_BYTES = 1 << 20, DIR_CAP = 4096, PATH_CAP = DIR_CAP + 32, SPANS_MAX = 16 };

struct days_writer {
    struct days_writer_options options;
    char dir[DIR_CAP], partial[PATH_CAP];
    bool loaded; /* the index */
    bool ready;  /* it lists every file in the folder */
    struct days_index index;
    const struct days_index *damaged;
    char unreadable[DAY_DATE_LEN + 1]; /* the newest file that was too damaged to be listed; "": none */

    /* The day that is being written; day.first 0: none. */
    struct day day;
    uint64_t end_ms; /* the first signed height from this time on is its last */
    uint64_t limit;  /* so is the first one from this height on, if it is a repair; otherwise 0 */
    bool complete;   /* the slice has that height */
    struct dsdn_buffer slice; /* for each height: u64 length, proof with its step */
    uint64_t slice_first;
    struct dsdn_archive_writer *archive;

    struct dsdn_buffer proof, step, joined;
};

static const char *path_of(const struct days_writer *w, const char *name, const char *suffix, char out[PATH_CAP])
{
    (void)snprintf(out, PATH_CAP, "%s/%.16s%.8s", w->dir, name, suffix);
    return out;
}

static void forget(struct days_writer *w)
{
    if (w->archive) (void)w->options.io->unlink(w->options.io->self, w->partial);
    dsdn_archive_writer_close(w->archive);
    w->archive = NULL;
    w->day.first = w->slice.len = 0;
    w->complete = false;
}

int days_writer_new(const struct days_writer_options *options, struct days_writer **out, struct dsdn_error *error)
{
    if (strlen(options->dir) >= DIR_CAP) return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    struct days_writer *w = *out = calloc(1, sizeof *w);
    if (!w) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to write days");
    w->options = *options;
    strcpy(w->dir, options->dir);
    return DSDN_OK;
}

static void free_buffers(struct days_writer *w)
{
    dsdn_buffer_free(&w->slice);
    dsdn_buffer_free(&w->proof);
    dsdn_buffer_free(&w->step);
    dsdn_buffer_free(&w->joined);
}

void days_writer_free(struct days_writer *w)
{
    if (!w) return;
    forget(w);
    free_buffers(w);
    days_index_free(&w->index);
    free(w);
}

/* ---- taking ---- */

static struct dsdn_view view_of(const struct dsdn_buffer *b)
{
    return (struct dsdn_view){b->bytes, b->len};
}

static int lacks(uint64_t height, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the proof of height %" PRIu64 " is missing or damaged in the store of proofs", height);
}

static bool read_time(struct proof_store *store, uint64_t height, uint64_t *time_ms)
{
    struct dsdn_header_link link;
    if (!proof_store_link(store, height, &link)) return false;
    *time_ms = link.time_ms;
    return true;
}

/* Whether the store has the whole day of a height, whose time it gives.  Before the index is known, its lowest height stands in. */
static int find_day(struct days_writer *w, struct proof_store *store, uint64_t *height, uint64_t *time_ms, struct dsdn_error *error)
{
    struct height_span spans[SPANS_MAX];
    uint32_t cnt = store->ops->spans(store, spans, SPANS_MAX), at = 0;
    if (!cnt) return DSDN_E_AGAIN;
    *height = !w->ready ? spans[cnt - 1].first : w->index.cnt ? days_index_last(&w->index) + 1 : w->options.genesis->event.da_start;
    if (*height > spans[0].last) return DSDN_E_AGAIN;
    while (at + 1 < cnt && spans[at].first > *height) at++;
    if (!read_time(store, *height, time_ms)) return w->ready ? lacks(*height, error) : DSDN_OK;
    uint64_t signed_height = store->ops->find_step(store, spans[at].last, *height), signed_ms = 0;
    if (signed_height && !read_time(store, signed_height, &signed_ms)) return lacks(signed_height, error);
    if (signed_ms / DAY_MS > *time_ms / DAY_MS || (at && !w->ready)) return DSDN_OK;
    return at ? lacks(spans[at].last + 1, error) : DSDN_E_AGAIN;
}

static void format_date(uint64_t time_ms, char out[DAY_DATE_LEN + 1])
{
    const time_t seconds = (time_t)(time_ms / 1000);
    struct tm utc;
    (void)strftime(out, DAY_DATE_LEN + 1, "%Y-%m-%d", gmtime_r(&seconds, &utc));
}

static void begin_day(struct days_writer *w, uint64_t height, uint64_t time_ms)
{
    w->day = (struct day){.first = height, .last = height - 1};
    format_date(time_ms, w->day.date);
    w->end_ms = (time_ms / DAY_MS + 1) * DAY_MS;
    w->limit = 0;
}

static bool can_write(struct proof_store *store, uint64_t first, uint64_t limit)
{
    if (!proof_store_holds(store, first, limit)) return false;
    const uint64_t last = store->ops->find_step(store, limit, limit + PROOF_STORE_STEP_REACH);
    return last && proof_store_holds(store, first, last);
}

/* The last day of a hole takes all that is left of it. */
static bool begin_in_hole(struct days_writer *w, struct proof_store *store, uint64_t first, const struct day *next)
{
    char date[DAY_DATE_LEN + 1];
    uint64_t time_ms;
    if (first >= next->first || !can_write(store, first, next->first - 1) || !read_time(store, first, &time_ms)) return false;
    format_date(time_ms, date);
    if (strcmp(date, next->date) >= 0) return false;
    begin_day(w, first, time_ms);
    w->limit = next->first - 1;
    format_date(w->end_ms, date);
    if (strcmp(date, next->date) == 0) w->end_ms = UINT64_MAX;
    return true;
}

static bool begin_again(struct days_writer *w, struct proof_store *store, const struct day *day)
{
    if (!w->damaged || !days_index_lists(w->damaged, day) || !can_write(store, day->first, day->last)) return false;
    w->day = *day;
    w->day.last = day->first - 1;
    w->limit = day->last;
    w->end_ms = UINT64_MAX;
    return true;
}

static bool begin_repair(struct days_writer *w, struct proof_store *store)
{
    uint64_t first = w->options.genesis->event.da_start;
    for (size_t i = 0; i < w->index.cnt; first = w->index.days[i++].last + 1)
        if (begin_in_hole(w, store, first, &w->index.days[i]) || begin_again(w, store, &w->index.days[i])) return true;
    return false;
}

void days_writer_redo(struct days_writer *w, const struct days_index *damaged)
{
    w->damaged = damaged;
}

static int take_height(struct days_writer *w, struct proof_store *store, struct dsdn_error *error)
{
    const uint64_t height = w->day.last + 1;
    struct dsdn_header_link link;
    uint8_t len[8];
    w->proof.len = w->step.len = 0;
    if (!store->ops->read(store, height, 0, UINT32_MAX, &w->proof)) return lacks(height, error);
    const bool is_signed = store->ops->find_step(store, height, height) != 0;
    if (is_signed && !(store->ops->read_step(store, height, &w->step) && dsdn_step_link_read(view_of(&w->step), &link)))
        return lacks(height, error);
    int rc = dsdn_proof_set_steps(view_of(&w->proof), view_of(&w->step), is_signed, &w->joined, error);
    dsdn_store64(len, w->joined.len);
    if (!rc) rc = dsdn_buffer_add(&w->slice, len, sizeof len, error);
    if (!rc) rc = dsdn_buffer_add(&w->slice, w->joined.bytes, w->joined.len, error);
    w->day.last = height;
    w->complete = is_signed && (link.time_ms >= w->end_ms || (w->limit && height >= w->limit));
    return rc;
}

int days_writer_take(struct days_writer *w, struct proof_store *store, struct dsdn_error *error)
{
    uint64_t height = 0, time_ms = 0;
    int rc = w->day.first || (w->ready && begin_repair(w, store)) ? DSDN_OK : find_day(w, store, &height, &time_ms, error);
    if (rc || !w->ready) return rc;
    if (!w->day.first) begin_day(w, height, time_ms);
    w->slice.len = 0;
    w->slice_first = w->day.last + 1;
    while (!rc && !w->complete && w->slice.len < SLICE_BYTES) rc = take_height(w, store, error);
    if (rc) forget(w);
    return rc;
}

/* ---- the folder ---- */

static int give_name(struct days_writer *w, const char *path, struct dsdn_error *error)
{
    const struct dsdn_io *io = w->options.io;
    if (io->rename(io->self, w->partial, path) != 0) return dsdn_fail_errno(error, errno, "cannot create %.300s", path);
    return dsdn_io_sync_dir(io, w->dir, error);
}

static int put_file(struct days_writer *w, const char *name, const void *bytes, size_t len, struct dsdn_error *error)
{
    const struct dsdn_io *io = w->options.io;
    char path[PATH_CAP];
    int fd;
    (void)io->unlink(io->self, w->partial);
    int rc = dsdn_io_open(io, w->partial, O_WRONLY | O_CREAT | O_EXCL, 0644, &fd, error);
    if (rc) return rc;
    rc = dsdn_io_write_at(io, fd, bytes, len, 0, w->partial, error);
    if (!rc) rc = dsdn_io_sync(io, fd, w->partial, error);
    (void)io->close(io->self, fd);
    return rc ? rc : give_name(w, path_of(w, name, "", path), error);
}

/* The index comes last, so that the page is written again after a crash between the two. */
static int put_index(struct days_writer *w, struct dsdn_error *error)
{
    struct dsdn_buffer text = {0};
    int rc = days_write_page(w->options.io, w->dir, &w->index, &text, error);
    if (!rc) rc = put_file(w, DAYS_PAGE, text.bytes, text.len, error);
    text.len = 0;
    if (!rc) rc = days_index_write(&w->index, &text, error);
    if (!rc) rc = put_file(w, DAYS_INDEX, text.bytes, text.len, error);
    dsdn_buffer_free(&text);
    return rc;
}

static int put_genesis(struct days_writer *w, struct dsdn_error *error)
{
    char path[PATH_CAP];
    struct dsdn_text text;
    if (access(path_of(w, DAYS_GENESIS, "", path), F_OK) == 0) return DSDN_OK;
    dsdn_text_init(&text, DSDN_GENESIS_MAX, 2);
    int rc = dsdn_genesis_write(w->options.genesis, &text, error);
    dsdn_text_line(&text);
    if (!rc) rc = dsdn_text_status(&text, error);
    if (!rc) rc = put_file(w, DAYS_GENESIS, text.bytes, text.len, error);
    dsdn_text_free(&text);
    return rc;
}

/* Files are prepared outside the folder, where no mirror sees them, unless the folder is a link or on a file system of its own. */
static int make_folder(struct days_writer *w, struct dsdn_error *error)
{
    const struct dsdn_io *io = w->options.io;
    char parent[PATH_CAP];
    struct stat own, above;
    if (io->mkdir(io->self, w->dir, 0755) != 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "cannot create %.300s", w->dir);
    const bool beside = lstat(w->dir, &own) == 0 && S_ISDIR(own.st_mode) && stat(path_of(w, "..", "", parent), &above) == 0 &&
                        own.st_dev == above.st_dev;
    (void)snprintf(w->partial, sizeof w->partial, beside ? "%s.partial" : "%s/.partial", w->dir);
    return dsdn_io_sync_parent(io, w->dir, error);
}

static int other_network(const char *path, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_WRONG_GENESIS, "%.300s belongs to another network", path);
}

/* An index that is lost or damaged is made again from the files. */
static int load(struct days_writer *w, struct dsdn_error *error)
{
    char path[PATH_CAP];
    *w->unreadable = 0;
    days_index_free(&w->index);
    int rc = make_folder(w, error);
    if (rc) return rc;
    if (days_index_load(w->options.io, path_of(w, DAYS_INDEX, "", path), &w->index, NULL)) {
        days_index_free(&w->index);
        memcpy(w->index.genesis, w->options.genesis->hash, 32);
    }
    if (!dsdn_equal32(w->index.genesis, w->options.genesis->hash)) return other_network(path, error);
    rc = put_genesis(w, error);
    w->loaded = !rc;
    return rc;
}

/* The oldest file after the index's last day.  day->date stays empty if there is none. */
static int find_unlisted(const struct days_writer *w, struct day *day, struct dsdn_error *error)
{
    const char *listed = w->index.cnt ? w->index.days[w->index.cnt - 1].date : "";
    if (strcmp(listed, w->unreadable) < 0) listed = w->unreadable;
    DIR *dir = opendir(w->dir);
    if (!dir) return dsdn_fail_errno(error, errno, "cannot read %.300s", w->dir);
    for (const struct dirent *e; (e = readdir(dir));)
        if (day_is_date(e->d_name) && strcmp(e->d_name + DAY_DATE_LEN, DAYS_SUFFIX) == 0 && strncmp(e->d_name, listed, DAY_DATE_LEN) > 0 &&
            (!day->date[0] || strncmp(e->d_name, day->date, DAY_DATE_LEN) < 0))
            memcpy(day->date, e->d_name, DAY_DATE_LEN);
    closedir(dir);
    return DSDN_OK;
}

/* A crash may have come between a file and its line in the index. */
static int adopt(struct days_writer *w, struct day *day, struct dsdn_error *error)
{
    char path[PATH_CAP];
    struct dsdn_source *file;
    struct dsdn_archive_blob blob;
    uint64_t cursor = 0;
    int rc = dsdn_archive_open(w->options.io, path_of(w, day->date, DAYS_SUFFIX, path), 0, &file, error);
    if (rc) return rc;
    day->bytes = dsdn_archive_info(file)->len;
    if (!dsdn_equal32(dsdn_archive_info(file)->genesis, w->index.genesis)) rc = other_network(path, error);
    while (!rc && !(rc = dsdn_archive_blob_next(file, &cursor, 1u << DSDN_ARCHIVE_PROOF, &w->proof, &blob, error))) {
        if (!day->first) day->first = blob.key;
        day->last = blob.key;
    }
    dsdn_source_close(file);
    if (rc == DSDN_E_AGAIN) rc = dsdn_io_sync_dir(w->options.io, w->dir, error);
    if (!rc) rc = days_index_add(&w->index, day, error);
    return rc ? rc : put_index(w, error);
}

/* One file at a time, so that stopping never waits long. */
static int get_ready(struct days_writer *w, struct dsdn_error *error)
{
    struct day day = {.first = 0};
    int rc = w->loaded ? DSDN_OK : load(w, error);
    if (!rc) rc = find_unlisted(w, &day, error);
    w->ready = !rc && !day.date[0];
    if (rc || w->ready) return rc;
    rc = adopt(w, &day, error);
    if (!error_is_damage(rc)) return rc;
    memcpy(w->unreadable, day.date, sizeof day.date);
    return DSDN_OK;
}

/* ---- putting ---- */

static int check_room(const struct days_writer *w, struct dsdn_error *error)
{
    struct statvfs disk;
    if (statvfs(w->dir, &disk) != 0 || (uint64_t)disk.f_bavail * disk.f_frsize >= w->options.reserve + w->slice.len) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_NO_SPACE, "less than %" PRIu64 " MiB are free for %.300s", w->options.reserve >> 20, w->dir);
}

static int put_slice(struct days_writer *w, struct dsdn_error *error)
{
    const struct dsdn_genesis *genesis = w->options.genesis;
    const struct dsdn_archive_options options = {.genesis = {genesis->bytes, genesis->len}};
    struct dsdn_da_height h = {.height = w->slice_first};
    int rc = check_room(w, error);
    if (!rc && !w->archive) {
        (void)w->options.io->unlink(w->options.io->self, w->partial);
        rc = dsdn_archive_create(w->options.io, w->partial, &options, &w->archive, error);
    }
    for (size_t at = 0; !rc && at < w->slice.len; at += 8 + h.proof.len, h.height++) {
        h.proof = (struct dsdn_view){w->slice.bytes + at + 8, (size_t)dsdn_load64(w->slice.bytes + at)};
        rc = dsdn_height_keep(w->archive, genesis->hash, &h, NULL, error);
    }
    return rc;
}

static int finish_day(struct days_writer *w, struct dsdn_error *error)
{
    char path[PATH_CAP];
    struct dsdn_archive_info info;
    int rc = dsdn_archive_finish(w->archive, &info, error);
    if (rc) return rc;
    w->day.bytes = info.len;
    const bool is_repair = w->limit || strcmp(w->day.date, w->unreadable) <= 0;
    if (access(path_of(w, w->day.date, DAYS_SUFFIX, path), F_OK) == 0 && !is_repair)
        return dsdn_fail(error, DSDN_E_EXISTS, "%.300s exists already", path);
    /* Fetched heights may have other steps, so a repaired day can reach into the next.  That one becomes a hole, and is written next. */
    for (const struct day *old; (old = days_index_find(&w->index, w->day.first)) && old->first <= w->day.last;)
        days_index_remove(&w->index, old->date);
    rc = days_index_put(&w->index, &w->day, error);
    if (!rc) rc = give_name(w, path, error);
    return rc ? rc : put_index(w, error);
}

int days_writer_put(struct days_writer *w, const struct day **written, struct dsdn_error *error)
{
    int rc = w->ready ? put_slice(w, error) : get_ready(w, error);
    if (!rc && w->complete) rc = finish_day(w, error);
    *written = !rc && w->complete ? days_index_find(&w->index, w->day.first) : NULL;
    if (rc) w->loaded = w->ready = false;
    if (!rc && !w->complete) return DSDN_OK;
    forget(w);
    free_buffers(w);
    return rc;
}
