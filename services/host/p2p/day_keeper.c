#include "services/host/p2p/day_keeper.h"

#include "adapters/days/keep/check.h"
#include "adapters/days/keep/span_check.h"
#include "adapters/p2p/heights.h"
#include "net/clock.h"
#include "services/host/p2p/heights.h"
#include "adapters/days/proof_files.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    LOOK_MS = 1000,
    RETRY_MS = 60000,
    SCRUB_AGE_MS = 7 * 86400000,
    SCRUB_BYTES_PER_MS = 1000,
};

enum task { RESTING, CHECKING, WRITING };

struct day_keeper {
    struct p2p *p2p;
    struct day_store *days;
    struct days_writer_options folder;
    bool writes;
    struct days_index index; /* of the folder */
    struct file_stamp index_stamp;
    struct days_index damaged; /* listed days that wait to be written again */

    enum task task;
    struct dsdn_error why;
    struct day_check *check;
    struct day checked;
    enum day_verdict verdict;
    struct days_writer *writer;
    const struct day *written;
    uint64_t unverified; /* the first height of the day that was written last, until it is verified */

    uint64_t look_ms, check_ms, scrub_ms, write_ms; /* the earliest time for each */
    bool failing, gives_back;
};

struct day_keeper *day_keeper_new(struct p2p *p, const struct days_writer_options *folder, bool writes)
{
    struct day_keeper *k = malloc(sizeof *k);
    if (k)
        *k = (struct day_keeper){
            .p2p = p, .days = proof_files_days(p->proofs), .folder = *folder, .writes = writes};
    return k;
}

void day_keeper_free(struct day_keeper *k)
{
    if (!k) return;
    day_check_free(k->check);
    days_writer_free(k->writer);
    days_index_free(&k->index);
    days_index_free(&k->damaged);
    free(k);
}

/* Returns the time of the next attempt. */
static uint64_t fail(struct day_keeper *k, const char *verb)
{
    if (!k->failing)
        dsdn_line(k->p2p->lines, DSDN_WARN, "days",
                  "daily files are not being %s: %s. Trying again every minute", verb, k->why.message);
    k->failing = true;
    return clock_ticks() + RETRY_MS;
}

/* A new writer starts from what the folder holds, and makes a lost index again. */
static void read_index(struct day_keeper *k)
{
    char path[DAY_PATH_CAP];
    (void)snprintf(path, sizeof path, "%s/" DAYS_INDEX, k->folder.dir);
    const struct file_stamp stamp = file_stamp_of(path);
    if (stamp.bytes == k->index_stamp.bytes && stamp.modified_ns == k->index_stamp.modified_ns) return;
    k->index_stamp = stamp;
    days_index_free(&k->index);
    if (days_index_load(k->folder.io, path, &k->index, NULL) ||
        !dsdn_equal32(k->index.genesis, k->folder.genesis->hash))
        days_index_free(&k->index);
    days_writer_free(k->writer);
    k->writer = NULL;
}

/* ---- checking ---- */

static bool begin_check(struct day_keeper *k, const struct day *day, const uint8_t hash[32])
{
    k->checked = *day;
    k->check = day_check_new(k->days, k->folder.genesis, day, hash);
    return k->check != NULL;
}

/* Newest first, because each day gives the hash for the one before it. */
static bool check_listed(struct day_keeper *k)
{
    uint8_t hash[32];
    if (!k->writes || !p2p_keeps_all_history(k->p2p)) return false;
    for (size_t i = k->index.cnt; i--;) {
        const struct day *day = &k->index.days[i];
        if (day_store_find(k->days, day->first) || day_store_find(k->days, day->last) ||
            days_index_lists(&k->damaged, day))
            continue;
        if (span_find_hash(k->p2p->proofs, day->last, hash)) return begin_check(k, day, hash);
    }
    return false;
}

static bool check_oldest(struct day_keeper *k)
{
    size_t cnt;
    const struct kept_day *days = day_store_list(k->days, &cnt), *oldest = days;
    for (size_t i = 1; i < cnt; i++)
        if (days[i].checked_ms < oldest->checked_ms) oldest = &days[i];
    if (!cnt || oldest->checked_ms + SCRUB_AGE_MS > clock_time() || clock_ticks() < k->scrub_ms) return false;
    k->scrub_ms = clock_ticks() + oldest->day.bytes / SCRUB_BYTES_PER_MS;
    return begin_check(k, &oldest->day, oldest->hash);
}

static bool take_check(struct day_keeper *k)
{
    const struct kept_day *suspect = day_store_suspect(k->days);
    if (clock_ticks() < k->check_ms) return false;
    return suspect ? begin_check(k, &suspect->day, suspect->hash) : check_listed(k) || check_oldest(k);
}

static void note_damage(struct day_keeper *k)
{
    const struct day *day = &k->checked;
    dsdn_line(k->p2p->lines, DSDN_WARN, "days", "%s/%s" DAYS_SUFFIX " is damaged: %s. %s", k->folder.dir,
              day->date, k->why.message,
              p2p_keeps_all_history(k->p2p)
                  ? "Its heights must come from a peer, Celestia or --history-from, so keep any copy of it"
                  : "To do: restart with --history all to restore it");
    day_store_forget(k->days, day->date);
    if (days_index_put(&k->damaged, day, NULL)) {
        days_index_free(&k->damaged); /* they are found again */
        k->check_ms = clock_ticks() + RETRY_MS;
    }
    if (day->first == k->unverified) k->write_ms = clock_ticks() + RETRY_MS; /* the disk may be failing */
}

static void check_done(struct day_keeper *k)
{
    if (k->verdict == DAY_UNFINISHED) return;
    if (k->verdict == DAY_VERIFIED && !day_store_load(k->days, k->checked.date)) {
        dsdn_fail(&k->why, DSDN_E_IO, "the table of %s cannot be read", k->checked.date);
        k->verdict = DAY_UNDECIDED;
    }
    if (k->verdict == DAY_UNDECIDED) k->check_ms = fail(k, "verified");
    if (k->verdict == DAY_DAMAGED) note_damage(k);
    if (k->checked.first == k->unverified) k->unverified = 0;
    heights_announce(k->p2p->heights);
    day_check_free(k->check);
    k->check = NULL;
    k->task = RESTING;
}

/* ---- writing ---- */

/* proof_gaps.c then reports what it cannot fetch. */
static bool is_being_filled(const struct day_keeper *k)
{
    const struct proof_store *store = k->p2p->proofs;
    struct height_span newest;
    return p2p_keeps_all_history(k->p2p) && store->ops->spans(store, &newest, 1) &&
           newest.first > k->folder.genesis->event.da_start;
}

static bool take_slice(struct day_keeper *k)
{
    if (!k->writes || clock_ticks() < k->write_ms) return false;
    int rc = k->writer ? DSDN_OK : days_writer_new(&k->folder, &k->writer, &k->why);
    if (!rc) days_writer_redo(k->writer, &k->damaged);
    if (!rc) rc = days_writer_take(k->writer, k->p2p->proofs, &k->why);
    const bool waits = rc == DSDN_E_AGAIN || (rc == DSDN_E_INCOMPLETE && is_being_filled(k));
    if (rc && !waits) k->write_ms = fail(k, "written");
    return !rc;
}

static bool slice_done(struct day_keeper *k)
{
    const struct day *day = k->written;
    if (k->why.code) k->write_ms = fail(k, "written");
    if (!day) return false;
    dsdn_line(k->p2p->lines, DSDN_INFO, "days",
              "wrote %s" DAYS_SUFFIX ": heights %" PRIu64 " to %" PRIu64 ", %" PRIu64 " bytes", day->date,
              day->first, day->last, day->bytes);
    day_store_forget(k->days, day->date); /* a table of the former file */
    days_index_remove(&k->damaged, day->date);
    k->index_stamp.bytes = 0; /* the file system's clock may not have moved */
    k->unverified = day->first;
    k->failing = false;
    k->task = RESTING;
    return true;
}

/* ---- giving up the folder ---- */

/* proof_gaps.c copies the day from its file to the store.  The others are served meanwhile. */
static void give_back_day(struct day_keeper *k)
{
    size_t cnt;
    const struct kept_day *days = day_store_list(k->days, &cnt);
    if (!p2p_keeps_all_history(k->p2p) || is_being_filled(k)) return;
    if (k->gives_back != (cnt > 0))
        dsdn_line(
            k->p2p->lines, cnt ? DSDN_WARN : DSDN_INFO, "days", "%s %s", k->folder.dir,
            cnt ? "has the only copy of old heights; keep it while they are copied to the store of proofs"
                : "is no longer needed");
    k->gives_back = cnt > 0;
    if (!cnt) return;
    const struct day newest = days[cnt - 1].day;
    if (days_index_lists(&k->index, &newest)) day_store_forget(k->days, newest.date);
}

/* ---- tasks ---- */

static enum task choose_task(struct day_keeper *k)
{
    if (clock_ticks() < k->look_ms) return RESTING;
    read_index(k);
    day_store_look(k->days);
    if (k->writes)
        proof_files_release(k->p2p->proofs);
    else
        give_back_day(k);
    if (take_check(k)) return CHECKING;
    if (take_slice(k)) return WRITING;
    k->look_ms = clock_ticks() + LOOK_MS;
    return RESTING;
}

bool day_keeper_take(struct day_keeper *k)
{
    if (k->task == RESTING)
        k->task = choose_task(k);
    else if (k->task == WRITING && !take_slice(k))
        k->task = RESTING;
    return k->task != RESTING;
}

void day_keeper_work(struct day_keeper *k)
{
    assert(k->task != RESTING);
    if (k->task == CHECKING)
        k->verdict = day_check_slice(k->check, &k->why);
    else
        k->why.code = days_writer_put(k->writer, &k->written, &k->why);
}

bool day_keeper_done(struct day_keeper *k)
{
    if (k->task == WRITING) return slice_done(k);
    check_done(k);
    return false;
}
