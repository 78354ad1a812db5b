#include "adapters/days/store.h"

#include "adapters/days/proof_archive.h"
#include "adapters/days/table.h"
#include "log/archive_stored.h"
#include "log/array.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { DIR_CAP = 4096, PAGE_ENTRIES = 256, LOOK_DAYS = 32 };

/* A day packs each height by itself.  Packing neighbours together again would save a third of a quiet day's
 * bytes, but only a seventh of a busy one's, whose heights have at least so many bytes on average. */
enum { BUSY_HEIGHT_BYTES = 4096 };

struct day_store {
    char dir[DIR_CAP];
    struct kept_day *days;
    size_t cnt, cap, looked;

    /* The day that was read last; NULL: none. */
    struct kept_day *open;
    struct proof_archive file;
    uint64_t page_first; /* 0: `page` is empty */
    uint8_t page[PAGE_ENTRIES][TABLE_ENTRY];
};

/* ---- files ---- */

struct file_stamp file_stamp_of(const char *path)
{
    struct stat status;
    if (stat(path, &status) != 0) return (struct file_stamp){0, 0};
    return (struct file_stamp){(uint64_t)status.st_size, (uint64_t)status.st_mtim.tv_sec * 1000000000 +
                                                             (uint64_t)status.st_mtim.tv_nsec};
}

/* Not through "..", since either folder may be a link to another disk. */
const char *day_store_file(const struct day_store *s, const char *date, char out[DAY_PATH_CAP])
{
    const char *slash = strrchr(s->dir, '/');
    (void)snprintf(out, DAY_PATH_CAP, "%.*sdays/%.10s" DAYS_SUFFIX, slash ? (int)(slash + 1 - s->dir) : 0,
                   s->dir, date);
    return out;
}

const char *day_store_table(const struct day_store *s, const char *date, char out[DAY_PATH_CAP])
{
    (void)snprintf(out, DAY_PATH_CAP, "%s/" TABLE_NAME "%.10s", s->dir, date);
    return out;
}

static bool read_table(const struct day_store *s, const char *date, void *out, size_t len, uint64_t offset)
{
    char path[DAY_PATH_CAP];
    int fd;
    if (dsdn_io_open(&dsdn_io_system, day_store_table(s, date, path), O_RDONLY, 0, &fd, NULL)) return false;
    const int rc = dsdn_io_read_at(&dsdn_io_system, fd, out, len, offset, path, NULL);
    close(fd);
    return !rc;
}

static uint64_t entry_offset(const struct day *day, uint64_t height)
{
    return TABLE_HEADING + (height - day->first) * TABLE_ENTRY;
}

static void close_day(struct day_store *s)
{
    proof_archive_close(&s->file);
    s->open = NULL;
    s->page_first = 0;
}

static void look_at(const struct day_store *s, struct kept_day *d)
{
    char path[DAY_PATH_CAP];
    const struct file_stamp file = file_stamp_of(day_store_file(s, d->day.date, path));
    const struct file_stamp table = file_stamp_of(day_store_table(s, d->day.date, path));
    d->suspect |= file.bytes != d->day.bytes || file.modified_ns != d->modified_ns;
    d->suspect |= table.bytes < entry_offset(&d->day, d->day.last + 1);
}

void day_store_look(struct day_store *s)
{
    close_day(s); /* it may hold a large proof, or a deleted file */
    for (size_t i = 0; i < LOOK_DAYS && i < s->cnt; i++) look_at(s, &s->days[s->looked++ % s->cnt]);
}

/* ---- the list ---- */

/* The first day that ends at or above a height, or s->cnt. */
static size_t place_of(const struct day_store *s, uint64_t height)
{
    size_t low = 0, high = s->cnt;
    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (s->days[middle].day.last < height)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct kept_day *day_of(const struct day_store *s, uint64_t height)
{
    const size_t at = place_of(s, height);
    return at < s->cnt && s->days[at].day.first <= height ? &s->days[at] : NULL;
}

const struct kept_day *day_store_find(const struct day_store *s, uint64_t height)
{
    return day_of(s, height);
}

const struct kept_day *day_store_list(const struct day_store *s, size_t *cnt)
{
    *cnt = s->cnt;
    return s->days;
}

const struct kept_day *day_store_suspect(const struct day_store *s)
{
    for (size_t i = s->cnt; i--;)
        if (s->days[i].suspect) return &s->days[i];
    return NULL;
}

static void remove_at(struct day_store *s, size_t at)
{
    memmove(s->days + at, s->days + at + 1, (--s->cnt - at) * sizeof *s->days);
}

static bool insert(struct day_store *s, const struct kept_day *d)
{
    close_day(s);
    if (!ARRAY_ROOM(s->days, s->cnt, s->cap)) return false;
    const size_t at = place_of(s, d->day.first);
    while (at < s->cnt && s->days[at].day.first <= d->day.last) remove_at(s, at);
    memmove(s->days + at + 1, s->days + at, (s->cnt++ - at) * sizeof *s->days);
    s->days[at] = *d;
    return true;
}

bool day_store_load(struct day_store *s, const char *date)
{
    uint8_t heading[TABLE_HEADING];
    if (!read_table(s, date, heading, sizeof heading, 0) || !table_is_intact(0, heading, sizeof heading))
        return false;
    struct kept_day d = {.day.first = dsdn_load64(heading + TABLE_FIRST),
                         .day.last = dsdn_load64(heading + TABLE_LAST),
                         .day.bytes = dsdn_load64(heading + TABLE_BYTES),
                         .modified_ns = dsdn_load64(heading + TABLE_MODIFIED),
                         .checked_ms = dsdn_load64(heading + TABLE_CHECKED)};
    memcpy(d.day.date, date, DAY_DATE_LEN);
    memcpy(d.hash, heading + TABLE_HASH, 32);
    if (!d.day.first || d.day.first > d.day.last || d.day.last >= INT64_MAX) return false;
    char path[DAY_PATH_CAP];
    if (d.day.last - d.day.first >= file_stamp_of(day_store_table(s, date, path)).bytes / TABLE_ENTRY)
        return false;
    look_at(s, &d);
    return insert(s, &d);
}

void day_store_load_all(struct day_store *s)
{
    const size_t date_at = strlen(TABLE_NAME);
    DIR *dir = opendir(s->dir);
    if (!dir) return;
    for (const struct dirent *e; (e = readdir(dir));)
        if (strlen(e->d_name) == date_at + DAY_DATE_LEN && strncmp(e->d_name, TABLE_NAME, date_at) == 0)
            (void)day_store_load(s, e->d_name + date_at);
    closedir(dir);
}

void day_store_forget(struct day_store *s, const char *date)
{
    char path[DAY_PATH_CAP];
    close_day(s);
    (void)unlink(day_store_table(s, date, path));
    for (size_t i = s->cnt; i--;)
        if (strcmp(s->days[i].day.date, date) == 0) remove_at(s, i);
}

struct day_store *day_store_open(const char *proofs_dir)
{
    struct day_store *s = calloc(1, sizeof *s);
    if (s) (void)snprintf(s->dir, sizeof s->dir, "%s", proofs_dir);
    return s;
}

void day_store_close(struct day_store *s)
{
    if (!s) return;
    close_day(s);
    free(s->days);
    free(s);
}

/* ---- reading ---- */

static bool load_page(struct day_store *s, uint64_t first)
{
    const struct day *day = &s->open->day;
    const size_t cnt = day->last - first < PAGE_ENTRIES ? (size_t)(day->last - first) + 1 : PAGE_ENTRIES;
    if (s->page_first != first)
        s->page_first =
            read_table(s, day->date, s->page, cnt * TABLE_ENTRY, entry_offset(day, first)) ? first : 0;
    return s->page_first != 0;
}

/* Makes the height's day the open one.  NULL: there is none, or its table is damaged. */
static const uint8_t *find_entry(struct day_store *s, uint64_t height)
{
    struct kept_day *d = day_of(s, height);
    if (!d) return NULL;
    if (d != s->open) close_day(s);
    s->open = d;
    const uint64_t at = (height - d->day.first) % PAGE_ENTRIES;
    if (load_page(s, height - at) && table_is_intact(height, s->page[at], TABLE_ENTRY)) return s->page[at];
    d->suspect = true;
    return NULL;
}

static bool open_file(struct day_store *s)
{
    char path[DAY_PATH_CAP];
    if (s->file.source) return true;
    return !proof_archive_open(&s->file, day_store_file(s, s->open->day.date, path), NULL, PROOFS_AT_RANDOM,
                               NULL);
}

static const uint8_t *read_proof(struct day_store *s, uint64_t height, const uint8_t *entry)
{
    if (s->file.height != height && open_file(s))
        (void)proof_archive_read_at(&s->file, dsdn_load64(entry + ENTRY_OFFSET), NULL);
    if (s->file.height == height && s->file.proof.len == dsdn_load32(entry + ENTRY_PROOF_LEN))
        return s->file.proof.bytes;
    s->open->suspect = true;
    return NULL;
}

static const uint8_t *read_prefix(struct day_store *s, uint64_t height, const uint8_t *entry,
                                  uint8_t out[TABLE_PREFIX])
{
    const struct day *day = &s->open->day;
    const uint64_t at =
        entry_offset(day, day->last + 1) + (uint64_t)dsdn_load32(entry + ENTRY_PREFIX) * TABLE_PREFIX;
    if (read_table(s, day->date, out, TABLE_PREFIX, at) && table_is_intact(height, out, TABLE_PREFIX))
        return out;
    s->open->suspect = true;
    return NULL;
}

uint32_t day_store_read(struct day_store *s, uint64_t height, uint32_t offset, uint32_t max,
                        struct dsdn_buffer *out)
{
    uint8_t prefix[TABLE_PREFIX];
    const uint8_t *entry = find_entry(s, height);
    const uint32_t total = entry ? dsdn_load32(entry + ENTRY_PROOF_LEN) : 0;
    if (offset >= total || !max) return 0;
    const uint32_t piece = total - offset < max ? total - offset : max;
    const bool is_in_table = total >= TABLE_LARGE_PROOF && offset + piece <= PROOF_STORE_PREFIX;
    const uint8_t *bytes = is_in_table ? read_prefix(s, height, entry, prefix) : read_proof(s, height, entry);
    return bytes && !dsdn_buffer_add(out, bytes + offset, piece, NULL) ? total : 0;
}

static bool is_busy(const struct day *day)
{
    return day->bytes / (day->last - day->first + 1) >= BUSY_HEIGHT_BYTES;
}

/* After a failure the caller tries day_store_read, which decides whether the day is suspect. */
uint32_t day_store_read_packed(struct day_store *s, uint64_t height, uint32_t max, struct dsdn_view *frame)
{
    const struct kept_day *d = day_of(s, height);
    const uint8_t *entry = d && is_busy(&d->day) ? find_entry(s, height) : NULL;
    struct dsdn_archive_blob blob;
    uint32_t total;
    if (!entry || entry[ENTRY_HAS_STEP] || dsdn_load32(entry + ENTRY_PROOF_LEN) > max || !open_file(s) ||
        dsdn_archive_blob_stored(s->file.source, dsdn_load64(entry + ENTRY_OFFSET), &blob, &total, NULL))
        return 0;
    *frame = (struct dsdn_view){blob.bytes, blob.len};
    return blob.key == height && total == dsdn_load32(entry + ENTRY_PROOF_LEN) ? total : 0;
}

bool day_store_has_step(struct day_store *s, uint64_t height)
{
    const uint8_t *entry = find_entry(s, height);
    return entry && entry[ENTRY_HAS_STEP];
}

bool day_store_read_step(struct day_store *s, uint64_t height, struct dsdn_buffer *out)
{
    const uint8_t *entry = find_entry(s, height);
    if (!entry || !entry[ENTRY_HAS_STEP] || !read_proof(s, height, entry)) return false;
    return s->file.step.len && !dsdn_buffer_add(out, s->file.step.bytes, s->file.step.len, NULL);
}
