/* store.c: which tails there are, what they may take, and whose turn it is. */
#include "sinks/tails/store_private.h"

#include "log/array.h"
#include "sinks/tails/file.h"

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>

enum {
    NAME_BYTES = 32 + TAIL_ID_BYTES, /* the owner, then the id; in hex it is the file's name */
    GONE_MS = 300000, /* longer than a request is valid, so a delayed CREATE cannot bring a tail back */
};
static_assert(TAIL_OWNER_TAILS * TAIL_ID_BYTES <= TAIL_PART_MAX);

struct kept_tail {
    uint8_t name[NAME_BYTES];
    uint64_t size; /* of its file; while a job runs, the most that it may become */
    uint64_t used_ms;
    uint64_t expiry_ms; /* 0: its owner had a lease at the last look */
    bool is_gone, has_expired, is_busy, is_ready;
    struct tail_request *first, *last; /* that wait */
    struct kept_tail *next_ready;
};

struct tail_store {
    struct tail_store_options options;
    char dir[PATH_MAX - (2 * NAME_MAX)];
    struct kept_tail **tails; /* sorted by name */
    size_t cnt, cap;
    struct kept_tail *first_ready, *last_ready; /* that need a job, and have none */
    uint64_t limit;
    struct tail_store_counts counts;
};

/* ---- the list ---- */

/* Of the first tail whose name begins with these bytes, or with higher ones. */
static size_t position_of(const struct tail_store *s, const uint8_t *name, size_t len)
{
    size_t low = 0;
    for (size_t high = s->cnt; low < high;) {
        const size_t middle = low + ((high - low) / 2);
        if (memcmp(s->tails[middle]->name, name, len) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

struct owned {
    size_t first, cnt;
    uint64_t bytes;
};

static struct owned find_owned(const struct tail_store *s, const uint8_t owner[32])
{
    struct owned o = {.first = position_of(s, owner, 32)};
    for (; o.first + o.cnt < s->cnt && dsdn_equal32(s->tails[o.first + o.cnt]->name, owner); o.cnt++)
        o.bytes += s->tails[o.first + o.cnt]->size;
    return o;
}

static void set_size(struct tail_store *s, struct kept_tail *t, uint64_t size)
{
    s->counts.bytes += size - t->size;
    t->size = size;
}

/* NULL: no memory. */
static struct kept_tail *add_tail(struct tail_store *s, const uint8_t name[NAME_BYTES], uint64_t size,
                                  uint64_t now_ms)
{
    const size_t at = position_of(s, name, NAME_BYTES);
    struct kept_tail *t = malloc(sizeof *t);
    if (!t || !ARRAY_INSERT(s->tails, s->cnt, s->cap, at, t)) {
        free(t);
        return NULL;
    }
    *t = (struct kept_tail){.used_ms = now_ms};
    memcpy(t->name, name, NAME_BYTES);
    set_size(s, t, size);
    s->counts.tails++;
    return t;
}

static int add_file(struct tail_store *s, const char *file, uint64_t now_ms, struct dsdn_error *error)
{
    uint8_t name[NAME_BYTES];
    char path[PATH_MAX];
    struct stat about;
    const size_t digits = 2 * sizeof name;
    if (strspn(file, "0123456789abcdef") != digits || !dsdn_hex_decode(file, sizeof name, name))
        return DSDN_OK;
    (void)snprintf(path, sizeof path, "%s/%s", s->dir, file);
    if (strcmp(file + digits, ".tmp") == 0) (void)s->options.io->unlink(s->options.io->self, path);
    if (file[digits]) return DSDN_OK;
    const uint64_t size =
        stat(path, &about) == 0 ? (uint64_t)about.st_size : 0; /* its first job reports why */
    return add_tail(s, name, size, now_ms) ? DSDN_OK
                                           : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for tails");
}

static int list_files(struct tail_store *s, uint64_t now_ms, struct dsdn_error *error)
{
    DIR *dir = opendir(s->dir);
    if (!dir) return errno == ENOENT ? DSDN_OK : dsdn_fail_errno(error, errno, "listing %s", s->dir);
    int rc = DSDN_OK;
    while (!rc) {
        errno = 0;
        const struct dirent *entry = readdir(dir);
        if (!entry && errno) rc = dsdn_fail_errno(error, errno, "listing %s", s->dir);
        if (!entry) break;
        rc = add_file(s, entry->d_name, now_ms, error);
    }
    closedir(dir);
    return rc;
}

int tail_store_open(const struct tail_store_options *options, uint64_t now_ms, struct tail_store **store,
                    struct dsdn_error *error)
{
    struct tail_store *s = *store = calloc(1, sizeof *s);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for tails");
    s->options = *options;
    if (!options->io) s->options.io = &dsdn_io_system;
    if (!options->owner_bytes) s->options.owner_bytes = TAIL_OWNER_BYTES;
    s->limit = TAIL_NODE_BYTES;
    const bool fits = snprintf(s->dir, sizeof s->dir, "%s", options->dir) < (int)sizeof s->dir;
    int rc = fits ? list_files(s, now_ms, error)
                  : dsdn_fail(error, DSDN_E_USAGE, "the path for tails is too long");
    if (!rc) return DSDN_OK;
    tail_store_close(s);
    *store = NULL;
    return rc;
}

static void finish_all(struct tail_request *requests, enum tail_result result)
{
    for (struct tail_request *r = requests, *next; r; r = next) {
        next = r->next;
        r->answer.result = result;
        r->done(r);
    }
}

void tail_store_close(struct tail_store *s)
{
    if (!s) return;
    for (size_t i = 0; i < s->cnt; i++) {
        assert(!s->tails[i]->is_busy);
        finish_all(s->tails[i]->first, TAIL_DISK_FAILED);
        free(s->tails[i]);
    }
    free((void *)s->tails);
    free(s);
}

void tail_store_set_limit(struct tail_store *s, uint64_t bytes)
{
    s->limit = MIN(bytes, TAIL_NODE_BYTES);
}

struct tail_store_counts tail_store_counts(const struct tail_store *s)
{
    return s->counts;
}

/* ---- requests ---- */

static void schedule(struct tail_store *s, struct kept_tail *t)
{
    if (t->is_busy || t->is_ready) return;
    t->is_ready = true;
    t->next_ready = NULL;
    *(s->first_ready ? &s->last_ready->next_ready : &s->first_ready) = t;
    s->last_ready = t;
}

static uint64_t room_below(uint64_t limit, uint64_t used)
{
    return limit > used ? limit - used : 0;
}

/* An owner at its limit needs this list most, so a refusal has it too. */
static void list_idle(const struct tail_store *s, struct tail_request *r, uint64_t now_ms)
{
    const struct owned owned = find_owned(s, r->owner);
    for (size_t i = 0; i < MIN(owned.cnt, (size_t)TAIL_OWNER_TAILS); i++) {
        const struct kept_tail *t = s->tails[owned.first + i];
        if (t->is_gone || now_ms - t->used_ms < TAIL_ORPHAN_MS) continue;
        memcpy(r->room + r->len, t->name + 32, TAIL_ID_BYTES);
        r->len += TAIL_ID_BYTES;
    }
}

static enum tail_result judge_creation(const struct tail_store *s, const struct tail_request *r)
{
    const struct owned owned = find_owned(s, r->owner);
    const uint64_t least = TAIL_HEADER_BYTES + TAIL_BLOCK_BYTES;
    if (!r->has_lease) return TAIL_NO_LEASE;
    if (owned.cnt >= TAIL_OWNER_TAILS || room_below(s->options.owner_bytes, owned.bytes) < least)
        return TAIL_OWNER_FULL;
    return s->cnt >= TAIL_NODE_TAILS || room_below(s->limit, s->counts.bytes) < least ? TAIL_NODE_FULL
                                                                                      : TAIL_DONE;
}

void tail_store_take(struct tail_store *s, struct tail_request *r, uint64_t now_ms)
{
    uint8_t name[NAME_BYTES];
    memcpy(name, r->owner, 32);
    memcpy(name + 32, r->ask.id, TAIL_ID_BYTES);
    const size_t at = position_of(s, name, sizeof name);
    struct kept_tail *t =
        at < s->cnt && memcmp(s->tails[at]->name, name, sizeof name) == 0 ? s->tails[at] : NULL;
    enum tail_result refusal = TAIL_ABSENT;
    r->answer = (struct tail_answer){.result = TAIL_DONE};
    r->len = 0;
    r->next = NULL;
    if (r->ask.action == TAIL_CREATE) list_idle(s, r, now_ms);
    if (r->ask.action == TAIL_CREATE && !t) {
        refusal = judge_creation(s, r);
        if (refusal == TAIL_DONE && !(t = add_tail(s, name, TAIL_HEADER_BYTES, now_ms)))
            refusal = TAIL_NODE_FULL;
        s->counts.refused += !t;
    }
    if (!t || t->is_gone) {
        finish_all(r, refusal);
        return;
    }
    *(t->first ? &t->last->next : &t->first) = r;
    t->last = r;
    t->used_ms = now_ms;
    schedule(s, t);
}

/* ---- jobs ---- */

static bool goes_alone(const struct tail_request *r)
{
    return r->ask.action == TAIL_CREATE || r->ask.action == TAIL_DISCARD;
}

/* Moves the next requests to the job, and returns their bytes. */
static uint64_t hand_over(struct kept_tail *t, struct tail_job *job)
{
    struct tail_request *last = job->requests = t->first;
    uint64_t bytes = last->bytes.len;
    for (; last->next && !goes_alone(last) && !goes_alone(last->next); last = last->next)
        bytes += last->next->bytes.len;
    t->first = last->next;
    last->next = NULL;
    return bytes;
}

/* What the job may add counts at once, so that jobs that run together cannot pass a limit.  Bytes need not
 * begin at the start of a block. */
static void grant_room(struct tail_store *s, struct tail_job *job, uint64_t bytes)
{
    struct kept_tail *t = job->tail;
    const uint64_t of_owner = room_below(s->options.owner_bytes, find_owned(s, t->name).bytes);
    const uint64_t of_node = room_below(s->limit, s->counts.bytes);
    const uint64_t wanted = bytes ? bytes + (UINT64_C(2) * TAIL_BLOCK_BYTES) : 0;
    job->size_max = t->size + MIN(wanted, MIN(of_owner, of_node));
    job->when_full = of_node < of_owner ? TAIL_NODE_FULL : TAIL_OWNER_FULL;
    set_size(s, t, job->size_max);
}

struct tail_job *tail_store_next(struct tail_store *s)
{
    struct kept_tail *t = s->first_ready;
    struct tail_job *job = t ? malloc(sizeof *job) : NULL;
    char file[(2 * NAME_BYTES) + 1];
    if (!job) return NULL;
    s->first_ready = t->next_ready;
    t->is_ready = false;
    t->is_busy = true;
    *job = (struct tail_job){.store = s, .tail = t, .io = s->options.io, .dir = s->dir, .size = t->size};
    dsdn_hex_encode(t->name, NAME_BYTES, file);
    (void)snprintf(job->path, sizeof job->path, "%s/%s", s->dir, file);
    if (!t->has_expired) grant_room(s, job, hand_over(t, job));
    t->has_expired = false;
    return job;
}

static void count_job(struct tail_store *s, const struct tail_job *job)
{
    s->counts.tails -= job->is_gone;
    s->counts.syncs += job->has_synced;
    s->counts.damaged += job->is_damaged;
    if (!job->failure.code) s->counts.appended_bytes += job->appended_bytes;
    for (const struct tail_request *r = job->requests; r; r = r->next) {
        const enum tail_result result = r->answer.result;
        s->counts.refused += result == TAIL_NO_LEASE || result == TAIL_OWNER_FULL || result == TAIL_NODE_FULL;
    }
}

void tail_job_done(struct tail_job *job, uint64_t now_ms)
{
    struct tail_store *s = job->store;
    struct kept_tail *t = job->tail;
    set_size(s, t, job->size);
    count_job(s, job);
    t->is_busy = false;
    t->is_gone = job->is_gone;
    t->used_ms = now_ms;
    struct tail_request *too_late = t->is_gone ? t->first : NULL;
    if (t->is_gone) t->first = NULL;
    if (t->first) schedule(s, t);
    if (job->failure.code && s->options.failed) s->options.failed(s->options.self, &job->failure);
    for (struct tail_request *r = job->requests, *next; r; r = next) {
        next = r->next;
        r->done(r);
    }
    finish_all(too_late, TAIL_ABSENT);
    free(job);
}

void tail_store_tidy(struct tail_store *s, bool (*has_lease)(void *self, const uint8_t owner[32]), void *self,
                     uint64_t now_ms)
{
    size_t kept = 0;
    for (size_t i = 0; i < s->cnt; i++) {
        struct kept_tail *t = s->tails[i];
        if (t->is_gone && now_ms - t->used_ms >= GONE_MS) {
            free(t);
            continue;
        }
        s->tails[kept++] = t;
        if (t->is_gone || t->is_busy) continue;
        if (!t->expiry_ms) t->expiry_ms = now_ms + TAIL_UNLEASED_MS;
        if (has_lease(self, t->name)) t->expiry_ms = 0;
        if (!t->expiry_ms || now_ms < t->expiry_ms) continue;
        t->has_expired = true;
        schedule(s, t);
    }
    s->cnt = kept;
}
