#include "products/network/coordinator/recovery.h"

#include "adapters/avail.h"
#include "log/small_file.h"
#include "products/network/coordinator/coordinator.h"
#include "log/private_dir.h"
#include "net/backoff.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { AGAIN_MS = 5000, AGAIN_MOST_MS = 3600000, SPAN_LEN = 64, SEEN_LEN = 4 + 2 * SPAN_LEN };

static const struct dsdn_small_file seen_file = {
    .what = "the record of the last outage",
    .remedy = "remove it to go on; the proof of that outage may then be missing",
    .magic = "DSDO",
    .len = SEEN_LEN};

/* ---- what was seen ---- */

static void put_span(uint8_t *out, const struct recovery_span *s)
{
    dsdn_store64(out, s->first);
    dsdn_store64(out + 8, s->end);
    dsdn_store64(out + 16, s->from);
    dsdn_store64(out + 24, s->to);
    memcpy(out + 32, s->hash, 32);
}

static void get_span(const uint8_t *in, struct recovery_span *s)
{
    *s = (struct recovery_span){.first = dsdn_load64(in),
                                .end = dsdn_load64(in + 8),
                                .from = dsdn_load64(in + 16),
                                .to = dsdn_load64(in + 24)};
    memcpy(s->hash, in + 32, 32);
}

static void seen_path(const struct recovery *r, char path[4200])
{
    snprintf(path, 4200, "%s/seen", r->dir);
}

static void save(const struct coordinator *c)
{
    const struct recovery *r = &c->recovery;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t bytes[SEEN_LEN] = "DSDO";
    char path[4200];
    seen_path(r, path);
    put_span(bytes + 4, &r->now);
    put_span(bytes + 4 + SPAN_LEN, &r->due);
    if (dsdn_small_file_write(&dsdn_io_system, &seen_file, path, bytes, sizeof bytes, &why))
        dsdn_line(c->seq.lines, DSDN_WARN, "fallback",
                  "after a restart the proof of an outage may be missing: %s", why.message);
}

static int load(struct recovery *r, struct dsdn_error *error)
{
    char path[4200];
    uint8_t bytes[SEEN_LEN];
    seen_path(r, path);
    const int rc = dsdn_small_file_read_into(&dsdn_io_system, &seen_file, path, bytes, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    get_span(bytes + 4, &r->now);
    get_span(bytes + 4 + SPAN_LEN, &r->due);
    return DSDN_OK;
}

static void file_name(const struct recovery *r, const struct recovery_span *s, char *path, size_t cap)
{
    snprintf(path, cap, "%.4000s/%012llu-%012llu.dsdn", r->dir, (unsigned long long)s->first,
             (unsigned long long)s->end - 1);
}

/* The newest file of an earlier life. */
static void find_made(struct recovery *r)
{
    DIR *dir = opendir(r->dir);
    unsigned long long first, last;
    for (const struct dirent *e; dir && (e = readdir(dir));) {
        int len = 0;
        if (sscanf(e->d_name, "%12llu-%12llu.dsdn%n", &first, &last, &len) == 2 && len && !e->d_name[len] &&
            last >= r->made.end)
            r->made = (struct recovery_span){.first = first, .end = last + 1};
    }
    if (dir) closedir(dir);
}

int recovery_open(struct coordinator *c, struct dsdn_error *error)
{
    struct recovery *r = &c->recovery;
    struct dsdn_follow_status log;
    struct dsdn_fork_root root;
    if (snprintf(r->dir, sizeof r->dir, "%s/outages", c->seq.options->host.data) >= (int)sizeof r->dir)
        return dsdn_fail(error, DSDN_E_USAGE, "the path of the data directory is too long");
    int rc = dsdn_private_dir_make(r->dir, error);
    if (rc) return rc;
    dsdn_follow_status(c->seq.follow, &log);
    dsdn_sequencer_root(dsdn_follow_sequencer(c->seq.follow), &root);
    r->looked = log.settled;
    r->bare = log.settled ? log.settled - 1 : 0;
    r->height = log.settled ? root.eff : 0;
    rc = load(r, error);
    if (!rc) find_made(r);
    return rc;
}

void recovery_close(struct recovery *r)
{
    recovery_end(r->work);
    r->work = NULL;
}

bool recovery_file(const struct recovery *r, char *path, size_t cap)
{
    if (r->made.end) file_name(r, &r->made, path, cap);
    return r->made.end != 0;
}

/* ---- looking ---- */

/* Where the primary has the batch, and whether with a certificate. */
static uint64_t place_of(const struct dsdn_inclusions *in, bool *certified)
{
    uint64_t height = DSDN_HEIGHT_NONE;
    for (int i = 0; i < DSDN_CARRIER_COUNT; i++)
        if (in->lowest[i].height < height) height = in->lowest[i].height;
    *certified = in->lowest[DSDN_CARRIER_QUORUM].height != DSDN_HEIGHT_NONE ||
                 in->lowest[DSDN_CARRIER_EMERGENCY].height != DSDN_HEIGHT_NONE;
    return height;
}

/* The outage is over: this batch came without a certificate.  Two that end before the file of the first is
 * begun get one. */
static void finish(struct coordinator *c, uint64_t sequence)
{
    struct recovery *r = &c->recovery;
    struct dsdn_origin header;
    r->now.end = sequence + 1;
    if (r->work || !dsdn_follow_origin(c->seq.follow, r->now.to, &header)) return; /* the next batch will do */
    memcpy(r->now.hash, header.hash, 32);
    if (r->due.end) {
        r->now.first = r->due.first;
        r->now.from = r->due.from;
    }
    r->due = r->now;
    r->now = (struct recovery_span){.end = 0};
    r->again_ms = r->pause_ms = 0;
    save(c);
}

/* A takeover has a certificate whether the primary works or not. */
static bool is_takeover(struct coordinator *c, uint64_t sequence)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record record;
    bool is = !dsdn_follow_sync(c->seq.follow, NULL) &&
              !dsdn_store_read(dsdn_follow_store(c->seq.follow), sequence, &buffer, &record, NULL) &&
              dsdn_batch_takeover(record.batch);
    dsdn_buffer_free(&buffer);
    return is;
}

/* What is not settled is looked at once more after a restart: it belongs to no outage but the one that it was counted to. */
static bool was_seen(const struct recovery *r, uint64_t sequence)
{
    return sequence < r->made.end || sequence < r->due.end || (r->now.from && sequence <= r->now.first);
}

/* A drill's batch is no outage, and is none of the two that stand beside one. */
static void take(struct coordinator *c, uint64_t sequence, uint64_t height, bool certified)
{
    struct recovery *r = &c->recovery;
    struct recovery_span *now = &r->now;
    bool seen = was_seen(r, sequence);
    if (certified && seen) return;
    if (certified && !now->from && is_takeover(c, sequence)) certified = false;
    if (certified && !now->from && !drills_had(c, sequence)) {
        *now = (struct recovery_span){.first = r->bare, .from = height, .to = height};
        if (r->height && r->height < height) now->from = r->height;
        save(c);
    }
    if (now->from && height > now->to) now->to = height;
    if (certified) return;
    r->bare = sequence;
    r->height = height;
    if (now->from && !seen) finish(c, sequence);
}

void recovery_look(struct coordinator *c)
{
    struct recovery *r = &c->recovery;
    struct dsdn_applied_facts facts;
    struct dsdn_follow_status log;
    if (dsdn_avail_genesis(&c->seq.genesis)) return; /* its light client passes on no proofs */
    dsdn_follow_status(c->seq.follow, &log);
    for (; r->looked < log.included; r->looked++) {
        bool certified;
        if (!dsdn_sequencer_facts(dsdn_follow_sequencer(c->seq.follow), r->looked, &facts)) continue;
        uint64_t height = place_of(&facts.inclusions, &certified);
        if (height != DSDN_HEIGHT_NONE) take(c, r->looked, height, certified);
    }
}

/* ---- the file ---- */

static void made(struct coordinator *c)
{
    struct recovery *r = &c->recovery;
    char path[4200];
    recovery_end(r->work);
    r->work = NULL;
    if (r->trouble.code) {
        r->pause_ms = backoff_next(r->pause_ms, AGAIN_MS, AGAIN_MOST_MS);
        r->again_ms = clock_ticks() + r->pause_ms;
        dsdn_line(c->seq.lines, DSDN_WARN, "fallback", "no proof of the outage yet: %s", r->trouble.message);
        return;
    }
    r->made = r->due;
    r->due.end = 0;
    save(c);
    file_name(r, &r->made, path, sizeof path);
    dsdn_line(c->seq.lines, DSDN_INFO, "fallback", "wrote the proof that Celestia has every batch of the outage: %s",
              path);
}

void recovery_turn(struct coordinator *c)
{
    struct recovery *r = &c->recovery;
    struct dsdn_follow_status log;
    char path[4200];
    if (r->work) {
        if (recovery_done(r->work, &r->trouble)) made(c);
        return;
    }
    dsdn_follow_status(c->seq.follow, &log);
    if (!r->due.end || log.durable < r->due.end || clock_ticks() < r->again_ms) return;
    file_name(r, &r->due, path, sizeof path);
    if (recovery_begin(c, &r->due, path, &r->work, &r->trouble)) made(c);
}
