/* pins.c: the chunks that the trash never gives up.  A pin is an empty file pins/<hash>.<size>[.<until>], and an entry of a
 * sorted array. */
#include "log/array.h"
#include "sinks/chunks/locked.h"
#include "sinks/chunks/private.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static uint64_t weight(uint32_t size)
{
    return size > DSDN_PIN_MIN_BYTES ? size : DSDN_PIN_MIN_BYTES;
}

static struct name pin_path(const struct dsdn_chunks *s, const struct pin *pin)
{
    char name[128], hex[65], until[24] = "";
    dsdn_hex_encode(pin->chunk, 32, hex);
    if (pin->until_ms) (void)snprintf(until, sizeof until, ".%llu", (unsigned long long)pin->until_ms);
    (void)snprintf(name, sizeof name, "pins/%s.%u%s", hex, pin->size, until);
    return dsdn_chunks_sub(s, name);
}

static int compare(const void *a, const void *b)
{
    const struct pin *x = a, *y = b;
    int order = memcmp(x->chunk, y->chunk, 32);
    if (!order) order = (x->size > y->size) - (x->size < y->size);
    return order ? order : (x->until_ms > y->until_ms) - (x->until_ms < y->until_ms);
}

/* The index of the first pin that is not below this one. */
static uint32_t seek(const struct dsdn_chunks *s, const struct pin *pin)
{
    uint32_t low = 0, high = s->pin_cnt;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (compare(&s->pins[middle], pin) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct pin pin_of(const uint8_t chunk[32], uint32_t size)
{
    struct pin pin = {.size = size};
    memcpy(pin.chunk, chunk, 32);
    return pin;
}

static bool is_same_file(const struct dsdn_chunks *s, uint32_t at, const struct pin *pin)
{
    return at < s->pin_cnt && s->pins[at].size == pin->size && dsdn_equal32(s->pins[at].chunk, pin->chunk);
}

static bool is_only_pin(const struct dsdn_chunks *s, uint32_t at)
{
    return !(at && is_same_file(s, at - 1, &s->pins[at])) && !is_same_file(s, at + 1, &s->pins[at]);
}

bool dsdn_chunks_is_pinned(const struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size)
{
    struct pin pin = pin_of(chunk, size);
    return is_same_file(s, seek(s, &pin), &pin);
}

static int insert(struct dsdn_chunks *s, uint32_t at, const struct pin *pin, struct dsdn_error *error)
{
    if (!ARRAY_INSERT(s->pins, s->pin_cnt, s->pin_cap, at, *pin))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the list of spare copies");
    if (!pin->until_ms) s->spare_bytes += weight(pin->size);
    pthread_mutex_lock(&s->lock);
    s->pinned_bytes += weight(pin->size);
    pthread_mutex_unlock(&s->lock);
    return DSDN_OK;
}

/* ---- opening ---- */

struct loader {
    struct dsdn_chunks *s;
    struct dsdn_error *error;
};

static int load_pin(void *self, const char *name)
{
    const struct loader *l = self;
    struct pin pin = {.unused = false};
    char *end;
    if (strlen(name) < 66 || name[64] != '.' || !dsdn_chunks_parse(name, name + 64, pin.chunk)) return DSDN_OK;
    pin.size = (uint32_t)strtoul(name + 65, &end, 10);
    if (*end == '.') pin.until_ms = strtoull(end + 1, NULL, 10);
    return insert(l->s, l->s->pin_cnt, &pin, l->error);
}

int dsdn_chunks_load_pins(struct dsdn_chunks *s, struct dsdn_error *error)
{
    int rc = dsdn_chunks_list(s, "pins", load_pin, &(struct loader){s, error}, error);
    if (s->pin_cnt) qsort(s->pins, s->pin_cnt, sizeof *s->pins, compare);
    return rc;
}

/* ---- pinning ---- */

void dsdn_chunks_set_share(struct dsdn_chunks *s, uint64_t share_bytes, uint64_t beyond_quota_bytes)
{
    pthread_mutex_lock(&s->lock);
    s->share_bytes = share_bytes;
    s->beyond_quota_bytes = beyond_quota_bytes;
    pthread_mutex_unlock(&s->lock);
}

static int add_pin(struct dsdn_chunks *s, const struct pin *pin, struct dsdn_error *error)
{
    struct name dir = dsdn_chunks_sub(s, "pins"), path = pin_path(s, pin);
    pthread_mutex_lock(&s->lock);
    uint64_t used = s->spare_bytes, share = s->share_bytes;
    pthread_mutex_unlock(&s->lock);
    if (!pin->until_ms && used + weight(pin->size) > share)
        return dsdn_fail(error, DSDN_E_NO_SPACE, "%u bytes do not fit the share for spare copies: %llu of %llu are used", pin->size,
                         (unsigned long long)used, (unsigned long long)share);
    if (s->io->mkdir(s->io->self, dir.text, 0755) < 0 && errno != EEXIST) return dsdn_fail_errno(error, errno, "cannot create %s", dir.text);
    int fd, rc = s->pin_cnt ? DSDN_OK : dsdn_io_sync_parent(s->io, dir.text, error);
    if (!rc) rc = dsdn_io_open(s->io, path.text, O_WRONLY | O_CREAT, 0600, &fd, error);
    if (rc) return rc;
    s->io->close(s->io->self, fd);
    rc = dsdn_io_sync_parent(s->io, path.text, error);
    return rc ? rc : insert(s, seek(s, pin), pin, error);
}

int dsdn_chunks_pin(struct dsdn_chunks *s, const uint8_t chunk[32], uint32_t size, struct dsdn_error *error)
{
    struct pin pin = pin_of(chunk, size);
    pthread_mutex_lock(&s->names);
    uint32_t at = seek(s, &pin);
    int rc = is_same_file(s, at, &pin) && !s->pins[at].until_ms ? DSDN_OK : add_pin(s, &pin, error);
    if (!rc) s->pins[at].unused = false;
    pthread_mutex_unlock(&s->names);
    return rc;
}

/* ---- tidying ---- */

/* The pin's file, which is absent also if the store has that content with another size. */
enum pinned_file { FILE_ABSENT, FILE_STAGED, FILE_STORED, FILE_IN_TRASH, FILE_UNREADABLE };

static enum pinned_file file_of(struct dsdn_chunks *s, const struct pin *pin)
{
    struct kept_row row;
    pthread_mutex_lock(&s->lock);
    const struct stage *stage = dsdn_stage_find(s, pin->chunk);
    bool staged = stage && stage->size == pin->size;
    pthread_mutex_unlock(&s->lock);
    if (staged) return FILE_STAGED;
    enum pinned_file file = FILE_STORED;
    int rc = dsdn_kept_get(s->kept, KEPT_STORED, pin->chunk, &row, NULL);
    if (rc == DSDN_E_NOT_FOUND) {
        file = FILE_IN_TRASH;
        rc = dsdn_kept_get(s->kept, KEPT_TRASH, pin->chunk, &row, NULL);
    }
    if (rc && rc != DSDN_E_NOT_FOUND) return FILE_UNREADABLE;
    return rc || row.size != pin->size ? FILE_ABSENT : file;
}

static int remove_pin(struct dsdn_chunks *s, uint32_t at, struct dsdn_error *error)
{
    struct pin *pin = &s->pins[at];
    int rc = dsdn_chunks_unlink(s, pin_path(s, pin).text, error);
    if (rc) return rc;
    if (!pin->until_ms) s->spare_bytes -= weight(pin->size);
    pthread_mutex_lock(&s->lock);
    s->pinned_bytes -= weight(pin->size);
    pthread_mutex_unlock(&s->lock);
    memmove(pin, pin + 1, (--s->pin_cnt - at) * sizeof *pin);
    return DSDN_OK;
}

/* Gives a file in the trash another time.  It passes through objects/, from where it is put back after a crash, whichever time its
 * row has by then.  A row may also outlive its file. */
static int redate(struct dsdn_chunks *s, const uint8_t chunk[32], uint64_t time_ms, struct dsdn_error *error)
{
    struct kept_row row;
    int rc = dsdn_kept_get(s->kept, KEPT_TRASH, chunk, &row, error);
    if (rc || row.time_ms == time_ms) return rc;
    const struct name from = dsdn_chunks_file(s, KEPT_TRASH, chunk, row.time_ms), via = dsdn_chunks_file(s, KEPT_STORED, chunk, 0),
                      to = dsdn_chunks_file(s, KEPT_TRASH, chunk, time_ms);
    const struct kept_change change = {.op = KEPT_PUT, .kind = KEPT_TRASH, .chunk = chunk, .row = &row};
    row.time_ms = time_ms;
    if ((rc = dsdn_chunks_make_parent(s, &to, error))) return rc;
    rc = dsdn_chunks_move(s, from.text, via.text, error);
    if (!rc || rc == DSDN_E_NOT_FOUND) rc = dsdn_chunks_change(s, &change, 1, error);
    if (!rc) rc = dsdn_chunks_move(s, via.text, to.text, error);
    if (rc) s->unseen = 0;
    return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
}

static int end_locked_pin(struct dsdn_chunks *s, uint32_t at, struct dsdn_error *error)
{
    enum { OLDEST_MS = 1 };
    bool frees_file = is_only_pin(s, at) && file_of(s, &s->pins[at]) == FILE_IN_TRASH;
    int rc = frees_file ? redate(s, s->pins[at].chunk, OLDEST_MS, error) : DSDN_OK;
    return rc ? rc : remove_pin(s, at, error);
}

/* `names` is held.  A pin that was made after the caller looked at the log may belong to a chunk that the caller does not know,
 * or have no file yet.  So a pin ends only when two calls in a row find no use for it. */
static int tidy_pin(struct dsdn_chunks *s, uint32_t at, uint64_t time_ms, enum dsdn_pin_use use, struct dsdn_error *error)
{
    struct pin *pin = &s->pins[at];
    if (pin->until_ms) return pin->until_ms <= time_ms ? end_locked_pin(s, at, error) : DSDN_OK;
    enum pinned_file file = file_of(s, pin);
    bool unused = file == FILE_ABSENT || use == DSDN_PIN_UNUSED, ends = unused && pin->unused;
    pin->unused = unused;
    if (!ends) return file == FILE_STORED && use == DSDN_PIN_SPARE ? dsdn_chunks_trash(s, pin->chunk, time_ms, error) : DSDN_OK;
    int rc = file == FILE_ABSENT || !is_only_pin(s, at) ? DSDN_OK : dsdn_chunks_purge(s, pin->chunk, error);
    return rc ? rc : remove_pin(s, at, error);
}

int dsdn_chunks_tidy_pins(struct dsdn_chunks *s, uint64_t time_ms, enum dsdn_pin_use (*use)(void *self, const uint8_t chunk[32]),
                          void *self, struct dsdn_error *error)
{
    struct pin next = {.size = 0};
    int rc = DSDN_OK;
    for (bool more = true; more && !rc; next.until_ms++) {
        pthread_mutex_lock(&s->names);
        uint32_t at = seek(s, &next);
        more = at < s->pin_cnt;
        if (more) {
            next = s->pins[at];
            rc = tidy_pin(s, at, time_ms, use(self, next.chunk), error);
        }
        pthread_mutex_unlock(&s->names);
    }
    return rc;
}

/* ---- locked data ---- */

/* A later date replaces an earlier one. */
static int add_locked_pin(struct dsdn_chunks *s, const struct pin *pin, struct dsdn_error *error)
{
    uint32_t at = seek(s, pin);
    if (is_same_file(s, at, pin)) return DSDN_OK;
    int rc = add_pin(s, pin, error);
    return !rc && at && is_same_file(s, at - 1, pin) && s->pins[at - 1].until_ms ? remove_pin(s, at - 1, error) : rc;
}

/* A file that rests under such a pin keeps its date, since the node is not paid for extensions. */
static bool is_new_in_trash(struct dsdn_chunks *s, const struct pin *pin, uint64_t since_ms)
{
    struct kept_row row;
    struct pin earliest = *pin;
    earliest.until_ms = 1;
    if (dsdn_kept_get(s->kept, KEPT_TRASH, pin->chunk, &row, NULL)) return false;
    return is_same_file(s, seek(s, &earliest), pin) ? row.time_ms != PINNED_MS : row.time_ms >= since_ms;
}

int dsdn_chunks_pin_locked(struct dsdn_chunks *s, const struct locked_file *locked, uint64_t since_ms, struct dsdn_error *error)
{
    struct pin pin = pin_of(locked->content, locked->size);
    assert(locked->until_ms);
    pin.until_ms = locked->until_ms;
    pthread_mutex_lock(&s->names);
    enum pinned_file file = file_of(s, &pin);
    bool in_trash = file == FILE_IN_TRASH && is_new_in_trash(s, &pin, since_ms);
    int rc = in_trash || file == FILE_STORED || file == FILE_UNREADABLE ? add_locked_pin(s, &pin, error) : DSDN_OK;
    if (!rc && in_trash) rc = redate(s, pin.chunk, PINNED_MS, error);
    pthread_mutex_unlock(&s->names);
    return rc;
}

int dsdn_chunks_release_locked(struct dsdn_chunks *s, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    pthread_mutex_lock(&s->names);
    for (uint32_t at = s->pin_cnt; !rc && at--;)
        if (s->pins[at].until_ms) rc = end_locked_pin(s, at, error);
    pthread_mutex_unlock(&s->names);
    return rc;
}
