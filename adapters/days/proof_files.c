#include "adapters/days/proof_files.h"

#include "adapters/days/store.h"
#include "log/array.h"
#include "log/hash.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

enum {
    FILE_HEIGHTS = 1536,
    FULL_HEIGHTS = 1024, /* from here on, or from FULL_BYTES, the next height with a step begins a new file */
    FULL_BYTES = 64 << 20,
    INDEX_AT = 8, /* behind the time of the newest height */
    DIR_CAP = 4096,
    PATH_CAP = DIR_CAP + 48,
    BLOCK = 64 << 10,
    AHEAD = 64 << 10,
    AHEAD_STREAK = 8,
    LOOK_BYTES = 256 << 10, /* written between two looks at the free space */
    LOOK_FILES = 32,
    GAP_RESERVES = 2, /* old heights stop being stored before new ones */
};

#define GAP_NAME "incoming"

/* An entry of the index.  A proof is checked in blocks, so that a request costs about as much as its response.  The first block is
 * its PROOF_STORE_PREFIX, and the others end at multiples of BLOCK.  The checksums of all but two follow the proof. */
enum { PROOF_AT = 0, PROOF_LEN = 8, FIRST_CRCS = 12, STEP_AT = 20, STEP_LEN = 28, STEP_CRC = 32, ENTRY_LEN = 36 };
enum { DATA_AT = INDEX_AT + FILE_HEIGHTS * ENTRY_LEN };

/* The file of the newest step has two slots that are overwritten in turn, so that one is always whole. */
#define NOTE_NAME "newest-step"
enum { NOTE_HEIGHT = 0, NOTE_LEN = 8, NOTE_CRC = 12, NOTE_STEP = 16, NOTE_SLOT = 64 << 10 };

struct file {
    struct height_span heights;
    bool complete; /* its name has both heights */
    bool damaged;
};

struct open_file {
    int fd; /* -1: none */
    uint64_t first, size;
    uint8_t index[FILE_HEIGHTS][ENTRY_LEN];
};

/* Bytes of the file that begins at height `first`, read beyond a request because requests have been consecutive. */
struct read_ahead {
    uint64_t first, at, len;
    uint64_t next;   /* the offset behind the last request */
    uint32_t streak; /* of consecutive requests */
    uint8_t bytes[AHEAD];
};

struct files {
    struct proof_store base;
    struct proof_files_options options;
    char dir[DIR_CAP];
    struct file *list; /* lowest first */
    size_t cnt, cap, found; /* found: where the last search ended */
    size_t looked;
    struct day_store *days;
    struct open_file newest, older;
    struct read_ahead ahead;
    int note_fd; /* -1: none */
    bool note_slot;
    bool are_names_synced; /* those of the newest file and of the note */
    uint64_t time_ms; /* of the height that was added last */
    uint64_t unlooked; /* bytes */
    bool failing;
};

/* ---- files ---- */

static const char *path_of(const struct files *s, const struct file *f, char out[PATH_CAP])
{
    int len = snprintf(out, PATH_CAP, "%s/%012" PRIu64, s->dir, f->heights.first);
    if (f->complete) (void)snprintf(out + len, (size_t)(PATH_CAP - len), "-%012" PRIu64, f->heights.last);
    return out;
}

static void close_file(struct files *s, struct open_file *o)
{
    s->ahead.len = 0;
    if (o->fd >= 0) (void)s->options.io->close(s->options.io->self, o->fd);
    o->fd = -1;
}

static bool read_at(const struct files *s, const struct open_file *o, void *out, size_t len, uint64_t offset)
{
    return !dsdn_io_read_at(s->options.io, o->fd, out, len, offset, s->dir, NULL);
}

static int write_at(const struct files *s, const struct open_file *o, const void *bytes, size_t len, uint64_t offset, struct dsdn_error *error)
{
    return dsdn_io_write_at(s->options.io, o->fd, bytes, len, offset, s->dir, error);
}

static bool read_name(const char *name, struct file *f)
{
    char *end;
    if (*name < '0' || *name > '9') return false;
    f->heights.first = strtoull(name, &end, 10);
    f->complete = *end == '-';
    f->damaged = false;
    f->heights.last = f->complete ? strtoull(end + 1, &end, 10) : f->heights.first;
    return !*end && f->heights.first && f->heights.last < INT64_MAX && f->heights.last - f->heights.first < FILE_HEIGHTS;
}

/* The writer may have completed, and so renamed, a file since a reader listed it. */
static int open_renamed(const struct files *s, uint64_t first)
{
    char path[PATH_CAP];
    DIR *dir = opendir(s->dir);
    struct file f;
    int fd = -1;
    for (const struct dirent *entry; dir && fd < 0 && (entry = readdir(dir));)
        if (read_name(entry->d_name, &f) && f.heights.first == first &&
            dsdn_io_open(s->options.io, path_of(s, &f, path), O_RDONLY, 0, &fd, NULL))
            fd = -1;
    if (dir) closedir(dir);
    return fd;
}

static struct open_file *open_file(struct files *s, const struct file *f)
{
    char path[PATH_CAP];
    struct open_file *o = f == &s->list[s->cnt - 1] ? &s->newest : &s->older;
    if (o->fd >= 0 && o->first == f->heights.first) return o;
    close_file(s, o);
    o->first = f->heights.first;
    if (dsdn_io_open(s->options.io, path_of(s, f, path), s->options.read_only ? O_RDONLY : O_RDWR, 0, &o->fd, NULL))
        o->fd = s->options.read_only && !f->complete ? open_renamed(s, o->first) : -1;
    if (o->fd >= 0 && (dsdn_io_size(s->options.io, o->fd, &o->size, path, NULL) || !read_at(s, o, o->index, sizeof o->index, INDEX_AT)))
        close_file(s, o);
    return o->fd >= 0 ? o : NULL;
}

static struct file *find_file(struct files *s, uint64_t height)
{
    size_t low = 0, high = s->cnt;
    if (s->found < s->cnt && height >= s->list[s->found].heights.first && height <= s->list[s->found].heights.last) low = high = s->found;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (s->list[middle].heights.last < height)
            low = middle + 1;
        else
            high = middle;
    }
    if (low == s->cnt || height < s->list[low].heights.first) return NULL;
    s->found = low;
    return &s->list[low];
}

/* The index entry of a height, and the file that has it; NULL: none. */
static uint8_t *find_entry(struct files *s, uint64_t height, struct open_file **o)
{
    const struct file *f = find_file(s, height);
    *o = f ? open_file(s, f) : NULL;
    return *o ? (*o)->index[height - (*o)->first] : NULL;
}

static bool append_to_list(struct files *s, struct file f)
{
    return ARRAY_ADD(s->list, s->cnt, s->cap, f);
}

static void delete_file(struct files *s, size_t at)
{
    char path[PATH_CAP];
    close_file(s, at == s->cnt - 1 ? &s->newest : &s->older);
    if (!s->options.read_only) (void)unlink(path_of(s, &s->list[at], path));
    memmove(s->list + at, s->list + at + 1, (--s->cnt - at) * sizeof *s->list);
}

/* ---- reading ---- */

static uint32_t checksum(uint64_t height, const uint8_t *bytes, size_t len)
{
    return dsdn_crc32c((uint32_t)height, bytes, len);
}

static size_t block_of(size_t offset)
{
    return offset < PROOF_STORE_PREFIX ? 0 : 1 + offset / BLOCK;
}

/* Where a block begins, or the proof ends. */
static size_t block_start(size_t block, size_t total)
{
    size_t start = block < 2 ? block * PROOF_STORE_PREFIX : (block - 1) * BLOCK;
    return start < total ? start : total;
}

static uint32_t block_checksum(uint64_t height, const uint8_t *bytes, size_t block, size_t total)
{
    return checksum(height, bytes, block_start(block + 1, total) - block_start(block, total));
}

/* What is below a file's size never changes. */
static bool read_data(struct files *s, const struct open_file *o, uint8_t *out, size_t len, uint64_t at)
{
    struct read_ahead *a = &s->ahead;
    a->streak = a->first == o->first && at >= a->next && at - a->next < AHEAD ? a->streak + 1 : 0;
    if (!a->streak) a->len = 0;
    a->first = o->first;
    a->next = at + len;
    if (at < a->at || at + len > a->at + a->len) {
        if (a->streak < AHEAD_STREAK || len > AHEAD / 4) return read_at(s, o, out, len, at);
        a->at = at;
        a->len = o->size - at < AHEAD ? o->size - at : AHEAD;
        if (!read_at(s, o, a->bytes, a->len, at)) {
            a->len = a->streak = 0;
            return read_at(s, o, out, len, at);
        }
    }
    memcpy(out, a->bytes + (at - a->at), len);
    return true;
}

/* Reads into the room behind out->len, which it does not change. */
static const uint8_t *read_behind(struct files *s, const struct open_file *o, uint64_t at, size_t len, struct dsdn_buffer *out)
{
    size_t needed = out->len + len;
    if (at > o->size || len > o->size - at) return NULL;
    if (needed > out->cap && dsdn_buffer_reserve(out, needed > 2 * out->cap ? needed : 2 * out->cap, NULL)) return NULL;
    return read_data(s, o, out->bytes + out->len, len, at) ? out->bytes + out->len : NULL;
}

static bool is_intact(const struct files *s, const struct open_file *o, uint64_t height, size_t block, const uint8_t *bytes)
{
    const uint8_t *e = o->index[height - o->first];
    uint32_t total = dsdn_load32(e + PROOF_LEN);
    uint8_t crc[4];
    if (block < 2) return block_checksum(height, bytes, block, total) == dsdn_load32(e + FIRST_CRCS + 4 * block);
    return read_at(s, o, crc, sizeof crc, dsdn_load64(e + PROOF_AT) + total + 4 * (block - 2)) &&
           block_checksum(height, bytes, block, total) == dsdn_load32(crc);
}

/* Every piece is checked: a peer would ban us for a damaged one. */
static uint32_t read_proof(struct proof_store *store, uint64_t height, uint32_t offset, uint32_t max, struct dsdn_buffer *out)
{
    struct files *s = (struct files *)store;
    struct open_file *o;
    const uint8_t *e = find_entry(s, height, &o);
    uint32_t total = e ? dsdn_load32(e + PROOF_LEN) : 0;
    if (offset >= total || !max) return 0;
    size_t piece = total - offset < max ? total - offset : max;
    size_t first = block_of(offset), end = block_of(offset + piece - 1) + 1, start = block_start(first, total);
    const uint8_t *bytes = read_behind(s, o, dsdn_load64(e + PROOF_AT) + start, block_start(end, total) - start, out);
    if (!bytes) return 0;
    for (size_t block = first; block < end; block++)
        if (!is_intact(s, o, height, block, bytes + (block_start(block, total) - start))) return 0;
    if (offset > start) memmove(out->bytes + out->len, bytes + (offset - start), piece);
    out->len += piece;
    return total;
}

static bool read_step(struct proof_store *store, uint64_t height, struct dsdn_buffer *out)
{
    struct files *s = (struct files *)store;
    struct open_file *o;
    const uint8_t *e = find_entry(s, height, &o);
    uint32_t len = e ? dsdn_load32(e + STEP_LEN) : 0;
    const uint8_t *bytes = len ? read_behind(s, o, dsdn_load64(e + STEP_AT), len, out) : NULL;
    if (!bytes || checksum(height, bytes, len) != dsdn_load32(e + STEP_CRC)) return false;
    out->len += len;
    return true;
}

/* ---- reading from files and days together ---- */

/* The file was deleted, or ends within its index. */
static bool is_lost(const struct files *s, const struct file *f)
{
    char path[PATH_CAP];
    struct stat status;
    return stat(path_of(s, f, path), &status) == 0 ? status.st_size < DATA_AT : errno == ENOENT;
}

/* A read has failed.  A file that only cannot be opened now is not damaged. */
static void note_failure(struct files *s, struct file *f)
{
    char path[PATH_CAP];
    if (f->damaged || s->options.keep_ms || (!open_file(s, f) && !is_lost(s, f))) return;
    f->damaged = true;
    if (s->options.read_only) day_store_load_all(s->days); /* the daemon may have moved it to a day */
    if (s->options.lines) dsdn_line(s->options.lines, DSDN_WARN, "peers", "%s is missing or damaged", path_of(s, f, path));
}

static uint32_t read_any_proof(struct proof_store *store, uint64_t height, uint32_t offset, uint32_t max, struct dsdn_buffer *out)
{
    struct files *s = (struct files *)store;
    struct open_file *o;
    const uint32_t total = read_proof(store, height, offset, max, out);
    if (total) return total;
    struct file *f = find_file(s, height);
    const uint8_t *e = find_entry(s, height, &o);
    const bool asks_for_nothing = !max || (e && offset && offset >= dsdn_load32(e + PROOF_LEN));
    if (f && !asks_for_nothing) note_failure(s, f);
    return day_store_read(s->days, height, offset, max, out);
}

/* Its own files have the proofs unpacked. */
static uint32_t read_packed(struct proof_store *store, uint64_t height, uint32_t max, struct dsdn_view *frame)
{
    return day_store_read_packed(((struct files *)store)->days, height, max, frame);
}

static bool file_has_step(struct files *s, uint64_t height)
{
    struct open_file *o;
    const uint8_t *e = find_entry(s, height, &o);
    return e && dsdn_load32(e + STEP_LEN);
}

static bool read_any_step(struct proof_store *store, uint64_t height, struct dsdn_buffer *out)
{
    struct files *s = (struct files *)store;
    if (read_step(store, height, out)) return true;
    if (file_has_step(s, height)) note_failure(s, find_file(s, height));
    return day_store_read_step(s->days, height, out);
}

static uint64_t find_step(struct proof_store *store, uint64_t from, uint64_t to)
{
    struct files *s = (struct files *)store;
    for (uint64_t height = from;; height = to < from ? height - 1 : height + 1) {
        if (file_has_step(s, height) || day_store_has_step(s->days, height)) return height;
        if (height == to) return 0;
    }
}

/* Files and days may overlap, so both lists are walked down by their last heights. */
static uint32_t spans(const struct proof_store *store, struct height_span *out, uint32_t cap)
{
    const struct files *s = (const struct files *)store;
    size_t file_cnt = s->cnt, day_cnt;
    const struct kept_day *days = day_store_list(s->days, &day_cnt);
    uint32_t cnt = 0;
    while (file_cnt || day_cnt) {
        struct height_span next;
        if (!day_cnt || (file_cnt && s->list[file_cnt - 1].heights.last >= days[day_cnt - 1].day.last)) {
            const bool is_newest = file_cnt-- == s->cnt; /* it stays until the next height has begun another */
            if (s->list[file_cnt].damaged && !is_newest) continue;
            next = s->list[file_cnt].heights;
        } else {
            const struct day *day = &days[--day_cnt].day;
            next = (struct height_span){day->first, day->last};
        }
        if (cnt && next.last + 1 >= out[cnt - 1].first)
            out[cnt - 1].first = next.first < out[cnt - 1].first ? next.first : out[cnt - 1].first;
        else if (cnt < cap)
            out[cnt++] = next;
        else
            break;
    }
    return cnt;
}

void proof_files_look(struct proof_store *store)
{
    struct files *s = (struct files *)store;
    for (size_t i = 0; i < LOOK_FILES && i < s->cnt; i++) {
        struct file *f = &s->list[s->looked++ % s->cnt];
        if (is_lost(s, f)) note_failure(s, f);
    }
}

struct day_store *proof_files_days(const struct proof_store *store)
{
    return ((const struct files *)store)->days;
}

static bool is_in_days(const struct files *s, struct height_span heights)
{
    for (const struct kept_day *d; (d = day_store_find(s->days, heights.first)) && !d->suspect; heights.first = d->day.last + 1)
        if (d->day.last >= heights.last) return true;
    return false;
}

void proof_files_release(struct proof_store *store)
{
    struct files *s = (struct files *)store;
    for (size_t i = s->cnt ? s->cnt - 1 : 0; i--;)
        if (is_in_days(s, s->list[i].heights)) delete_file(s, i);
}

/* ---- writing ---- */

static void prune(struct files *s)
{
    uint8_t time[8];
    while (s->options.keep_ms && s->cnt > 1) {
        const struct open_file *o = open_file(s, &s->list[0]);
        bool has_time = o && read_at(s, o, time, sizeof time, 0);
        if (has_time ? dsdn_load64(time) + s->options.keep_ms >= s->time_ms : !is_lost(s, &s->list[0]))
            return;
        delete_file(s, 0);
    }
}

static int complete_newest(struct files *s, struct dsdn_error *error)
{
    char from[PATH_CAP], to[PATH_CAP];
    struct file *f = &s->list[s->cnt - 1];
    const struct open_file *o = open_file(s, f);
    uint8_t time[8];
    if (f->complete) return DSDN_OK;
    dsdn_store64(time, s->time_ms);
    int rc = o ? write_at(s, o, time, sizeof time, 0, error) : DSDN_OK;
    if (!rc && o) rc = dsdn_io_sync(s->options.io, o->fd, s->dir, error);
    if (rc) return rc;
    if (rename(path_of(s, f, from), path_of(s, &(struct file){.heights = f->heights, .complete = true}, to)) != 0 && errno != ENOENT)
        return dsdn_fail_errno(error, errno, "renaming %s", from);
    f->complete = true;
    return DSDN_OK;
}

/* The new file is empty: its last height is below its first. */
static int begin_file(struct files *s, uint64_t height, struct dsdn_error *error)
{
    char path[PATH_CAP];
    const struct file f = {.heights = {height, height - 1}};
    struct open_file *o = &s->newest;
    int rc = s->cnt ? complete_newest(s, error) : DSDN_OK;
    if (rc) return rc;
    close_file(s, o);
    (void)mkdir(s->dir, 0700);
    if (!append_to_list(s, f)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a file of proofs");
    memset(o->index, 0, sizeof o->index);
    s->are_names_synced = false;
    o->first = height;
    o->size = DATA_AT;
    rc = dsdn_io_open(s->options.io, path_of(s, &f, path), O_RDWR | O_CREAT | O_TRUNC, 0600, &o->fd, error);
    if (rc) o->fd = -1;
    return rc;
}

static bool needs_new_file(struct files *s, uint64_t height, bool has_step)
{
    const struct file *f = s->cnt ? &s->list[s->cnt - 1] : NULL;
    if (!f || f->complete || f->damaged || height != f->heights.last + 1 || !open_file(s, f)) return true;
    uint64_t cnt = height - f->heights.first;
    return cnt == FILE_HEIGHTS || (has_step && (cnt >= FULL_HEIGHTS || s->newest.size >= FULL_BYTES));
}

static int check_room(struct files *s, size_t len, struct dsdn_error *error)
{
    struct statvfs disk;
    s->unlooked += len;
    if (s->unlooked < LOOK_BYTES || !s->options.reserve || statvfs(s->dir, &disk) != 0) return DSDN_OK;
    if ((uint64_t)disk.f_bavail * disk.f_frsize < s->options.reserve + len)
        return dsdn_fail(error, DSDN_E_NO_SPACE, "less than %" PRIu64 " MiB are free for %.300s", s->options.reserve >> 20, s->dir);
    s->unlooked = 0;
    return DSDN_OK;
}

/* Appends a proof and the checksums that do not fit its entry.  *end moves behind them. */
static int write_proof(const struct files *s, const struct open_file *o, uint64_t height, struct dsdn_view proof, uint8_t *entry,
                       uint64_t *end, struct dsdn_error *error)
{
    dsdn_store64(entry + PROOF_AT, *end);
    dsdn_store32(entry + PROOF_LEN, (uint32_t)proof.len);
    int rc = write_at(s, o, proof.bytes, proof.len, *end, error);
    *end += proof.len;
    for (size_t block = 0; !rc && block <= block_of(proof.len - 1); block++) {
        uint8_t later[4], *crc = block < 2 ? entry + FIRST_CRCS + 4 * block : later;
        dsdn_store32(crc, block_checksum(height, proof.bytes + block_start(block, proof.len), block, proof.len));
        if (block < 2) continue;
        rc = write_at(s, o, later, sizeof later, *end, error);
        *end += sizeof later;
    }
    return rc;
}

/* Appends the bytes that are not empty, and then writes the entry that points to them. */
static int write_entry(struct files *s, struct open_file *o, uint64_t height, struct dsdn_view proof, struct dsdn_view step,
                       struct dsdn_error *error)
{
    uint8_t *stored = o->index[height - o->first], e[ENTRY_LEN] = {0};
    uint64_t end = o->size;
    int rc = proof.len ? write_proof(s, o, height, proof, e, &end, error) : DSDN_OK;
    if (!proof.len) memcpy(e, stored, ENTRY_LEN);
    if (step.len) {
        dsdn_store64(e + STEP_AT, end);
        dsdn_store32(e + STEP_LEN, (uint32_t)step.len);
        dsdn_store32(e + STEP_CRC, checksum(height, step.bytes, step.len));
    }
    if (!rc && step.len) rc = write_at(s, o, step.bytes, step.len, end, error);
    if (!rc) rc = write_at(s, o, e, ENTRY_LEN, INDEX_AT + (height - o->first) * ENTRY_LEN, error);
    if (rc) {
        (void)dsdn_io_truncate(s->options.io, o->fd, o->size, s->dir, NULL);
        return rc;
    }
    memcpy(stored, e, ENTRY_LEN);
    o->size = end + step.len;
    return DSDN_OK;
}

static void report(struct files *s, const struct dsdn_error *why)
{
    if (s->options.lines && why->code && !s->failing)
        dsdn_line(s->options.lines, DSDN_WARN, "peers", "history is not being stored for peers: %s", why->message);
    if (s->options.lines && !why->code && s->failing) dsdn_line(s->options.lines, DSDN_INFO, "peers", "history is being stored again");
    s->failing = why->code != DSDN_OK;
}

/* A failure is not reported: the heights can still be served, and are usually read again after a power loss. */
static void make_durable(struct files *s, int fd)
{
    const struct dsdn_io *io = s->options.io;
    if (!s->options.durable || fd < 0 || dsdn_io_sync(io, fd, s->dir, NULL) || s->are_names_synced) return;
    s->are_names_synced = !dsdn_io_sync_dir(io, s->dir, NULL) && !dsdn_io_sync_parent(io, s->dir, NULL);
}

static bool add(struct proof_store *store, uint64_t height, uint64_t time_ms, struct dsdn_view proof, struct dsdn_view step)
{
    struct files *s = (struct files *)store;
    struct dsdn_error why = DSDN_ERROR_INIT;
    bool begins = needs_new_file(s, height, step.len != 0);
    bool continues = s->cnt && height == s->list[s->cnt - 1].heights.last + 1;
    if (s->failing && !step.len && !continues) return false; /* a span begins with a step */
    if (!s->time_ms) s->time_ms = time_ms;
    int rc = check_room(s, proof.len + step.len, &why);
    if (!rc && begins) rc = begin_file(s, height, &why);
    if (!rc) rc = write_entry(s, &s->newest, height, proof, step, &why);
    if (!rc) s->list[s->cnt - 1].heights.last = height;
    if (rc && s->cnt && s->list[s->cnt - 1].heights.first == height) delete_file(s, s->cnt - 1);
    s->time_ms = time_ms;
    if (!rc && step.len) make_durable(s, s->newest.fd);
    if (step.len) prune(s);
    report(s, &why);
    return !rc;
}

static bool add_step(struct proof_store *store, uint64_t height, struct dsdn_view step)
{
    struct files *s = (struct files *)store;
    struct open_file *o;
    if (!find_entry(s, height, &o) || write_entry(s, o, height, (struct dsdn_view){NULL, 0}, step, NULL)) return false;
    make_durable(s, o->fd);
    return true;
}

/* ---- the newest step ---- */

static const char *note_path(const char *dir, char out[PATH_CAP])
{
    (void)snprintf(out, PATH_CAP, "%.*s/" NOTE_NAME, DIR_CAP, dir);
    return out;
}

/* A failure only makes an audit end at an earlier step. */
static void note_step(struct proof_store *store, uint64_t height, struct dsdn_view step)
{
    struct files *s = (struct files *)store;
    const struct dsdn_io *io = s->options.io;
    char path[PATH_CAP];
    uint8_t fixed[NOTE_STEP];
    if (s->failing || step.len > NOTE_SLOT - NOTE_STEP) return;
    make_durable(s, s->newest.fd);
    s->are_names_synced &= s->note_fd >= 0;
    if (s->note_fd < 0 && dsdn_io_open(io, note_path(s->dir, path), O_WRONLY | O_CREAT, 0600, &s->note_fd, NULL)) return;
    dsdn_store64(fixed + NOTE_HEIGHT, height);
    dsdn_store32(fixed + NOTE_LEN, (uint32_t)step.len);
    dsdn_store32(fixed + NOTE_CRC, checksum(height, step.bytes, step.len));
    uint64_t at = s->note_slot ? NOTE_SLOT : 0;
    if (!dsdn_io_write_at(io, s->note_fd, step.bytes, step.len, at + NOTE_STEP, s->dir, NULL) &&
        !dsdn_io_write_at(io, s->note_fd, fixed, sizeof fixed, at, s->dir, NULL))
        s->note_slot = !s->note_slot;
    make_durable(s, s->note_fd);
}

uint64_t proof_files_read_note(const char *dir, struct dsdn_buffer *out)
{
    char path[PATH_CAP];
    uint8_t *bytes = NULL;
    size_t size = 0;
    uint64_t newest = 0;
    if (dsdn_io_read_file(&dsdn_io_system, note_path(dir, path), 2 * NOTE_SLOT, &bytes, &size, NULL)) return 0;
    for (size_t at = 0; at + NOTE_STEP <= size; at += NOTE_SLOT) {
        const uint8_t *slot = bytes + at;
        uint64_t height = dsdn_load64(slot + NOTE_HEIGHT);
        size_t len = dsdn_load32(slot + NOTE_LEN);
        if (height <= newest || len > size - at - NOTE_STEP || checksum(height, slot + NOTE_STEP, len) != dsdn_load32(slot + NOTE_CRC)) continue;
        out->len = 0;
        newest = dsdn_buffer_add(out, slot + NOTE_STEP, len, NULL) ? 0 : height;
    }
    free(bytes);
    return newest;
}

/* A process that stops in order stores that step itself. */
static void take_in_note(struct files *s)
{
    struct dsdn_buffer step = {NULL, 0, 0};
    struct open_file *o;
    uint64_t height = proof_files_read_note(s->dir, &step);
    const uint8_t *e = height ? find_entry(s, height, &o) : NULL;
    if (e && !dsdn_load32(e + STEP_LEN)) (void)add_step(&s->base, height, (struct dsdn_view){step.bytes, step.len});
    dsdn_buffer_free(&step);
}

/* ---- opening ---- */

static int by_first_height(const void *a, const void *b)
{
    uint64_t x = ((const struct file *)a)->heights.first, y = ((const struct file *)b)->heights.first;
    return (x > y) - (x < y);
}

/* Finds where the intact heights of a file end, and forgets the others.  False: it has none. */
static bool recover(struct files *s, struct file *f)
{
    struct dsdn_buffer bytes = {NULL, 0, 0};
    struct open_file *o = open_file(s, f);
    uint64_t cnt = 0, first = f->heights.first;
    f->heights.last = first + FILE_HEIGHTS - 1;
    for (; o && cnt < FILE_HEIGHTS; cnt++, bytes.len = 0)
        if (!read_proof(&s->base, first + cnt, 0, UINT32_MAX, &bytes) ||
            (dsdn_load32(o->index[cnt] + STEP_LEN) && !read_step(&s->base, first + cnt, &bytes)))
            break;
    dsdn_buffer_free(&bytes);
    f->heights.last = first + cnt - 1;
    if (!cnt || cnt == FILE_HEIGHTS) return cnt != 0;
    memset(o->index[cnt], 0, (FILE_HEIGHTS - cnt) * ENTRY_LEN);
    return true;
}

/* The list is built one file at a time, because only its newest file can be recovered. */
static void take_files(struct files *s, size_t found)
{
    s->cnt = 0;
    for (size_t i = 0; i < found; i++) {
        if (s->cnt && s->list[i].heights.first <= s->list[s->cnt - 1].heights.last) continue;
        struct file *f = &s->list[s->cnt++];
        *f = s->list[i];
        if (!f->complete && !recover(s, f)) delete_file(s, s->cnt - 1);
    }
}

static void close_files(struct proof_store *store)
{
    struct files *s = (struct files *)store;
    close_file(s, &s->newest);
    close_file(s, &s->older);
    if (s->note_fd >= 0) (void)s->options.io->close(s->options.io->self, s->note_fd);
    day_store_close(s->days);
    free(s->list);
    free(s);
}

static struct files *files_new(const struct proof_files_options *options)
{
    static const struct proof_store_ops ops = {add, add_step, read_any_proof, read_any_step, find_step, spans, close_files, note_step,
                                               read_packed};
    struct files *s = calloc(1, sizeof *s);
    if (!s) return NULL;
    s->base.ops = &ops;
    s->options = *options;
    if (!s->options.io) s->options.io = &dsdn_io_system;
    strcpy(s->dir, options->dir);
    s->newest.fd = s->older.fd = s->note_fd = -1;
    s->unlooked = LOOK_BYTES;
    return s;
}

int proof_files_open(const struct proof_files_options *options, struct proof_store **store, struct dsdn_error *error)
{
    *store = NULL;
    if (strlen(options->dir) >= DIR_CAP) return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    struct files *s = files_new(options);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the store of proofs");
    DIR *dir = opendir(s->dir);
    s->days = day_store_open(s->dir);
    bool listed = s->days != NULL;
    struct file f;
    for (int pass = 0; dir && pass <= options->read_only; pass++, rewinddir(dir)) /* one pass can miss a file that is being renamed */
        for (const struct dirent *entry; listed && (entry = readdir(dir));)
            if (read_name(entry->d_name, &f)) listed = append_to_list(s, f);
    if (dir) closedir(dir);
    if (!listed) {
        close_files(&s->base);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the store of proofs");
    }
    if (s->cnt) qsort(s->list, s->cnt, sizeof *s->list, by_first_height);
    take_files(s, s->cnt);
    if (!options->read_only) take_in_note(s);
    day_store_load_all(s->days); /* after the files, which are deleted only when their day has a table */
    *store = &s->base;
    return DSDN_OK;
}

/* ---- gaps ---- */

struct proof_store *proof_files_open_gap(const struct proof_store *store)
{
    const struct files *s = (const struct files *)store;
    char dir[PATH_CAP];
    struct proof_store *gap;
    (void)snprintf(dir, sizeof dir, "%s/" GAP_NAME, s->dir);
    const struct proof_files_options options = {.dir = dir, .reserve = GAP_RESERVES * s->options.reserve, .io = s->options.io};
    if (proof_files_open(&options, &gap, NULL)) return NULL;
    for (struct files *g = (struct files *)gap; g->cnt;) delete_file(g, g->cnt - 1); /* left by a crash */
    (void)mkdir(s->dir, 0700);
    (void)mkdir(dir, 0700);
    return gap;
}

void proof_files_discard(struct proof_store *gap)
{
    struct files *g = (struct files *)gap;
    if (!g) return;
    while (g->cnt) delete_file(g, g->cnt - 1);
    (void)rmdir(g->dir);
    close_files(gap);
}

/* Gaps are filled from the top, so a damaged file keeps what is below the new heights. */
static int cut_damaged(struct files *s, struct height_span heights, struct dsdn_error *error)
{
    char from[PATH_CAP], to[PATH_CAP];
    for (size_t i = s->cnt; i--;) {
        struct file *f = &s->list[i];
        if (f->heights.last < heights.first || f->heights.first > heights.last) continue;
        assert(f->damaged);
        const struct file rest = {.heights = {f->heights.first, heights.first - 1}, .complete = true, .damaged = true};
        if (f->heights.first >= heights.first)
            delete_file(s, i);
        else if (rename(path_of(s, f, from), path_of(s, &rest, to)) == 0 || errno == ENOENT)
            *f = rest;
        else
            return dsdn_fail_errno(error, errno, "renaming %s", from);
    }
    return DSDN_OK;
}

static int move_newest(struct files *s, struct files *g, struct dsdn_error *error)
{
    char from[PATH_CAP], to[PATH_CAP];
    const struct file f = g->list[g->cnt - 1];
    int rc = cut_damaged(s, f.heights, error);
    if (rc) return rc;
    if (!append_to_list(s, f)) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a file of proofs");
    if (rename(path_of(g, &f, from), path_of(s, &f, to)) != 0) {
        s->cnt--;
        return dsdn_fail_errno(error, errno, "renaming %s", from);
    }
    g->cnt--;
    qsort(s->list, s->cnt, sizeof *s->list, by_first_height);
    return DSDN_OK;
}

int proof_files_merge(struct proof_store *store, struct proof_store *gap, struct dsdn_error *error)
{
    struct files *s = (struct files *)store, *g = (struct files *)gap;
    int rc = g->cnt ? complete_newest(g, error) : DSDN_OK;
    while (!rc && g->cnt) rc = move_newest(s, g, error);
    return rc ? rc : dsdn_io_sync_dir(s->options.io, s->dir, error);
}
