/* service_changes.c: keeps a service's journal short, and saves it in the bucket. */
#include "products/compute/node/service_changes.h"

#include "log/private_dir.h"
#include "log/store/system/remove_tree.h"
#include "products/compute/node/service_instance.h"

#include <assert.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <time.h>

enum { MERGE_RETRY_MS = 60000, TIME_CAP = 32, TERM_FILE_LEN = 9 };

static const struct service_lease *spooled(const struct hosted *h)
{
    return &h->data.lease.spooled;
}

static void end_job(struct merge_job *job)
{
    patch_merge_free(job->reader);
    service_save_free(job->save);
    patch_writer_free(job->writer);
    *job = (struct merge_job){.retry_ms = job->retry_ms};
}

/* ---- the folder ---- */

static int read_term(struct hosted *h, struct hosted_changes *c, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    uint8_t *bytes;
    size_t len;
    hosted_path(h, "changes/term", path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, HOSTED_PATH_CAP, &bytes, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? DSDN_OK : rc;
    c->has_claimed = len == TERM_FILE_LEN;
    c->ran_term = c->has_claimed ? dsdn_load64(bytes) : 0;
    c->is_volatile = c->has_claimed && bytes[TERM_FILE_LEN - 1];
    free(bytes);
    return DSDN_OK;
}

static int write_term(struct hosted *h, uint64_t term, bool is_volatile, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    struct hosted_changes *c = h->changes;
    uint8_t bytes[TERM_FILE_LEN] = {[TERM_FILE_LEN - 1] = is_volatile};
    if (c->has_claimed && c->ran_term == term && c->is_volatile == is_volatile) return DSDN_OK;
    dsdn_store64(bytes, term);
    hosted_path(h, "changes/term", path);
    int rc = dsdn_io_write_file(&dsdn_io_system, path, bytes, sizeof bytes, error);
    if (rc) return rc;
    c->has_claimed = true;
    c->ran_term = term;
    c->is_volatile = is_volatile;
    return DSDN_OK;
}

static int renew_id(struct hosted *h, struct hosted_changes *c, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    randombytes_buf(&c->id, sizeof c->id);
    c->id |= 1;
    hosted_path(h, "changes/id", path);
    return dsdn_io_write_file(&dsdn_io_system, path, &c->id, sizeof c->id, error);
}

static int read_id(struct hosted *h, struct hosted_changes *c, struct dsdn_error *error)
{
    char path[HOSTED_PATH_CAP];
    uint8_t *bytes;
    size_t len;
    hosted_path(h, "changes/id", path);
    int rc = dsdn_io_read_file(&dsdn_io_system, path, HOSTED_PATH_CAP, &bytes, &len, error);
    if (rc) return rc == DSDN_E_NOT_FOUND ? renew_id(h, c, error) : rc;
    c->id = len == sizeof c->id ? dsdn_load64(bytes) : 0;
    free(bytes);
    return c->id && !c->journal.was_damaged ? DSDN_OK : renew_id(h, c, error);
}

static int open_changes(struct hosted *h, struct dsdn_error *error)
{
    char dir[HOSTED_PATH_CAP];
    struct hosted_changes *c = calloc(1, sizeof *c);
    if (!c) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a service");
    hosted_path(h, "changes", dir);
    int rc = dsdn_private_dir_make(dir, error);
    if (!rc) rc = dsdn_io_sync_parent(&dsdn_io_system, dir, error);
    if (!rc) rc = service_journal_open(&c->journal, &dsdn_io_system, dir, error);
    if (!rc) rc = read_term(h, c, error);
    if (!rc) rc = read_id(h, c, error);
    if (rc) free(c);
    if (!rc) h->changes = c;
    return rc;
}

void hosted_changes_close(struct hosted *h)
{
    if (!h->changes) return;
    hosted_copy_close(h);
    end_job(&h->changes->saving);
    end_job(&h->changes->merging);
    assert(!h->changes->journal.appending && !h->changes->journal.merging);
    free(h->changes);
    h->changes = NULL;
}

void hosted_changes_discard(struct hosted *h)
{
    char dir[HOSTED_PATH_CAP];
    struct dsdn_error error;
    assert(!h->changes);
    hosted_path(h, "changes", dir);
    if (dsdn_remove_tree(dir, &error)) hosted_log(h, DSDN_WARN, "%s", error.message);
}

/* A node that has released the lease has saved everything, so what follows that state was given up earlier.
 */
void hosted_changes_follow(struct hosted *h, bool is_current)
{
    const struct service_lease *published = &h->data.lease.published;
    struct dsdn_error error;
    if (!h->changes && open_changes(h, &error)) h->data.unread = error;
    if (!h->changes || h->data.unread.code) return;
    struct service_journal *j = &h->changes->journal;
    bool is_ours = published->term && dsdn_equal32(published->holder, h->node->key.public_key);
    bool is_settled = !published->term || (published->released && !service_lease_returns(published));
    chain_follow(&j->chain, published->save_id, (is_ours ? spooled(h) : published)->save_id,
                 is_current || hosted_holds(h));
    if (is_current && is_settled && !h->instance) chain_cut(&j->chain, published->save_id);
    service_journal_sweep(j);
}

/* ---- what is known ---- */

/* 0 also if the chain does not have that state yet. */
static uint32_t unsaved_cnt(const struct hosted *h)
{
    const struct chain_of_patches *chain = &h->changes->journal.chain;
    int n = chain_find(chain, spooled(h)->save_id);
    return n < 0 ? 0 : chain->cnt - (uint32_t)n;
}

bool hosted_has_unsaved_changes(const struct hosted *h)
{
    return h->changes && unsaved_cnt(h);
}

bool hosted_is_saving(const struct hosted *h)
{
    return h->changes && h->changes->saving.is_wanted;
}

uint64_t hosted_changes_time(const struct hosted *h)
{
    const struct hosted_changes *c = h->changes;
    const struct chain_of_patches *chain = &c->journal.chain;
    uint64_t written_ms = unsaved_cnt(h) ? chain->patches[chain->cnt - 1].time_ms : spooled(h)->saved_ms;
    return c->known_ms && c->known_state == chain_head(chain) ? c->known_ms : written_ms;
}

/* A node that was deposed may have gone on taking patches, which say nothing of what its successor did. */
uint64_t hosted_known_time(const struct hosted *h)
{
    const struct service_lease *lease = spooled(h);
    const bool was_deposed = !h->changes->is_copy && lease->loss.term == h->changes->ran_term + 1;
    return MIN(hosted_changes_time(h), was_deposed ? MAX(lease->loss.from_ms, lease->saved_ms) : UINT64_MAX);
}

uint64_t hosted_changes_pin(const struct hosted *h)
{
    const struct merge_job *job = &h->changes->saving;
    if (!job->is_wanted) return spooled(h)->save_id;
    return job->reader ? job->sum.to : chain_head(&h->changes->journal.chain);
}

struct save_facts hosted_save_facts(const struct hosted *h)
{
    const struct hosted_changes *c = h->changes;
    const struct service_body *body = h->instance ? h->instance->version->body : h->next->body;
    return (struct save_facts){.now_ms = clock_ticks(),
                               .save_s = body->save_s,
                               .copied_save_s = service_save_s(body->default_saves ? 0 : body->save_s, true),
                               .answered_ms = c->sender.answered_ms,
                               .level_ms = c->sender.level_ms,
                               .paths =
                                   chain_sum(&c->journal.chain, c->journal.chain.cnt - unsaved_cnt(h)).paths};
}

/* ---- losses ---- */

static const char *format_time(uint64_t time_ms, char out[TIME_CAP])
{
    time_t seconds = (time_t)(time_ms / 1000);
    struct tm utc;
    return gmtime_r(&seconds, &utc) && strftime(out, TIME_CAP, "%FT%TZ", &utc) ? out : "?";
}

void hosted_log_loss(struct hosted *h, const struct service_loss *loss, const char *why)
{
    char from[TIME_CAP], until[TIME_CAP];
    hosted_log(h, DSDN_WARN, "%s (at %s); any changes to /data after %s are lost", why,
               format_time(loss->until_ms, until),
               loss->from_ms ? format_time(loss->from_ms, from) : "the start");
}

void hosted_note_loss(struct hosted *h, const char *why)
{
    struct service_loss *loss = &h->changes->loss;
    *loss = (struct service_loss){
        .term = h->data.lease.published.term, .from_ms = hosted_changes_time(h), .until_ms = clock_time()};
    memcpy(loss->node, h->node->key.public_key, 32);
    hosted_log_loss(h, loss, why);
}

int hosted_note_claim(struct hosted *h, struct dsdn_error *error)
{
    return write_term(h, h->changes->ran_term, false, error);
}

int hosted_note_volatile(struct hosted *h, bool is_volatile, struct dsdn_error *error)
{
    return write_term(h, h->changes->ran_term, is_volatile, error);
}

int hosted_note_run(struct hosted *h, struct dsdn_error *error)
{
    const struct service_lease *lease = &h->data.lease.published;
    bool forgot = lease->has_journal && !h->changes->has_claimed,
         is_new = h->changes->ran_term != lease->term;
    bool is_returned = lease->loss.returned && lease->loss.term == hosted_disk_term(h) + 1 &&
                       hosted_disk_term(h) && lease->term == lease->loss.term + 1;
    hosted_rescue_close(h);
    int rc = is_returned ? hosted_disk_stamp(h, lease->term, error) : DSDN_OK;
    bool has_crashed = h->changes->is_volatile && !is_new;
    if (!rc) rc = write_term(h, lease->term, false, error);
    if (!rc && has_crashed) hosted_note_loss(h, "/data was in the memory of a guest that has ended");
    if (!rc && forgot) hosted_note_loss(h, "this node has lost its files");
    if (!rc && !forgot && is_new && lease->loss.term == lease->term && !lease->loss.is_whole)
        hosted_log_loss(h, &lease->loss, "the service has moved from a node that fell silent");
    return rc;
}

void hosted_changes_drop(struct hosted *h, const struct dsdn_error *why)
{
    struct service_journal *j = &h->changes->journal;
    bool has_guest = h->instance && h->instance->phase != INSTANCE_RESTORING && !h->instance->on_trial;
    struct dsdn_error error;
    if (renew_id(h, h->changes, &error)) hosted_log(h, DSDN_WARN, "%s", error.message);
    h->changes->holding.sent.since_ms = 0;
    chain_cut(&j->chain, hosted_holds(h) ? spooled(h)->save_id : j->chain.base);
    service_journal_sweep(j);
    if (hosted_holds(h) && !has_guest)
        hosted_note_loss(h, why->message);
    else
        hosted_log(h, DSDN_WARN, "%s; its changes will be taken again", why->message);
}

/* ---- merged patches ---- */

static int begin_job(struct hosted *h, struct merge_job *job, uint64_t from, struct dsdn_error *error)
{
    const struct service_journal *j = &h->changes->journal;
    int n = chain_find(&j->chain, from);
    if (n < 0) return dsdn_fail(error, DSDN_E_IO, "the bucket has changed meanwhile");
    job->sum = chain_sum(&j->chain, (uint32_t)n);
    return patch_merge_new(j, (uint32_t)n, &job->reader, error);
}

/* A standby that is about to get the newest patch would have to be sent the merged one instead. */
static bool wants_merge(const struct hosted *h, uint64_t *pin)
{
    const struct hosted_changes *c = h->changes;
    const struct changes_sender *s = &c->sender;
    const struct chain_of_patches *chain = &c->journal.chain;
    bool is_sending = s->level_ms && clock_ticks() - s->level_ms < CHAIN_LAG_MS &&
                      (s->stream || chain_common(chain, s->states, s->state_cnt) != (int)chain->cnt);
    *pin = hosted_holds(h) ? hosted_changes_pin(h) : c->receiver.pin;
    return (hosted_holds(h) ? !is_sending : c->receiver.has_pin) && chain_wants_merge(chain, *pin);
}

static int merge_some(struct hosted *h, struct merge_job *job, struct dsdn_error *error)
{
    int rc = job->record.type ? DSDN_OK : patch_merge_next(job->reader, &job->record, error);
    if (rc || !job->record.type) return rc;
    bool ends = job->record.type == DSDN_GUEST_RECORD_END;
    rc = ends ? patch_writer_finish(job->writer, h->data.jobs, error)
              : patch_writer_add(job->writer, job->record, error);
    if (!rc) job->record.type = 0;
    if (!rc && ends) end_job(job);
    return rc;
}

/* ---- saves ---- */

void hosted_save_changes(struct hosted *h)
{
    if (!hosted_holds(h) || !hosted_has_unsaved_changes(h)) return;
    struct merge_job *job = &h->changes->saving;
    if (job->reader && job->sum.to == chain_head(&h->changes->journal.chain)) return;
    end_job(job);
    job->is_wanted = true;
    job->active_ms = clock_ticks();
    hosting_wake(h->node);
}

void hosted_cancel_save(struct hosted *h)
{
    if (h->changes) end_job(&h->changes->saving);
}

static int commit(struct hosted *h, struct merge_job *job, struct dsdn_error *error)
{
    struct hosted_changes *c = h->changes;
    struct service_lease_change change = hosted_lease_change(h);
    if (change.lease.save_id != job->sum.from || change.lease.released ||
        chain_find(&c->journal.chain, job->sum.to) < 0)
        return dsdn_fail(error, DSDN_E_IO, "the bucket has changed meanwhile");
    service_save_result(job->save, &change);
    change.lease.saved_ms = job->sum.time_ms;
    change.lease.save_id = job->sum.to;
    int rc = hosted_lease_write(h, &change, error);
    if (rc) return rc;
    h->checked_ms = c->known_state == job->sum.to ? MAX(c->known_ms, job->sum.time_ms) : job->sum.time_ms;
    h->unsaved.code = DSDN_OK;
    c->save_failed = false;
    c->times.saved_ms = c->times.tried_ms;
    end_job(job);
    return DSDN_OK;
}

static int save_some(struct hosted *h, struct merge_job *job, struct dsdn_error *error)
{
    bool busy = false;
    if (h->data.unread.code) return *error = h->data.unread, error->code;
    int rc = job->reader ? DSDN_OK : begin_job(h, job, spooled(h)->save_id, error);
    if (!rc && !job->save &&
        !(job->save = service_save_new(h->data.bucket, spooled(h)->usage, hosted_data_max(h), job->sum.full)))
        rc = dsdn_fail(error, DSDN_E_NO_MEMORY, "the node is out of memory");
    if (!rc && !job->record.type) rc = patch_merge_next(job->reader, &job->record, error);
    if (rc == DSDN_E_CHECKSUM) hosted_changes_drop(h, error);
    if (rc || !job->record.type) return rc;
    rc = service_save_take(job->save, job->record, &busy, error);
    if (!rc && job->record.type == DSDN_GUEST_RECORD_END) return commit(h, job, error);
    if (!rc) job->record.type = 0;
    return busy ? DSDN_OK : rc;
}

/* With a guest, a save follows the patch that is taken for it.  A node that is about to start one waits for
 * that, because the guest may know no later state than the bucket's. */
static void save_without_guest(struct hosted *h)
{
    struct hosted_changes *c = h->changes;
    const struct save_facts facts = hosted_save_facts(h);
    if (h->instance || c->saving.is_wanted || !unsaved_cnt(h) || facts.now_ms < c->saving.retry_ms) return;
    if (h->decision.action == FAILOVER_RUN && !(h->broken.code && save_is_due(&c->times, &facts))) return;
    c->times.tried_ms = facts.now_ms;
    hosted_save_changes(h);
}

/* ---- a step ---- */

/* Returns whether the job has failed. */
static bool advance(struct hosted *h, struct merge_job *job,
                    int (*some)(struct hosted *, struct merge_job *, struct dsdn_error *),
                    struct dsdn_error *error)
{
    for (uint64_t begun_ms = clock_ticks(); job->is_wanted;) {
        int rc = some(h, job, error);
        if (rc == DSDN_E_AGAIN && clock_ticks() - job->active_ms <= CHANGES_STALL_MS) return false;
        if (rc) {
            error->code = rc;
            end_job(job);
            return true;
        }
        job->active_ms = clock_ticks();
        if (job->active_ms - begun_ms < INSTANCE_STEP_MS) continue;
        hosting_wake(h->node);
        break;
    }
    return false;
}

static void step_saving(struct hosted *h)
{
    struct hosted_changes *c = h->changes;
    struct dsdn_error error = DSDN_ERROR_INIT;
    if (!hosted_holds(h)) {
        end_job(&c->saving);
        c->save_failed = false;
        return;
    }
    save_without_guest(h);
    if (!advance(h, &c->saving, save_some, &error)) return;
    h->unsaved = error;
    c->save_failed = true;
    c->saving.retry_ms = clock_ticks() + HOSTED_RETRY_MS;
}

static void step_merging(struct hosted *h)
{
    struct merge_job *job = &h->changes->merging;
    struct service_journal *j = &h->changes->journal;
    struct dsdn_error error = DSDN_ERROR_INIT;
    uint64_t pin;
    if (!job->is_wanted && !j->merging && clock_ticks() >= job->retry_ms && wants_merge(h, &pin)) {
        job->is_wanted = true;
        job->active_ms = clock_ticks();
        error.code = begin_job(h, job, chain_merge_start(&j->chain, pin), &error);
        if (!error.code) error.code = patch_writer_new(j, &job->sum, UINT64_MAX, &job->writer, &error);
        if (error.code) end_job(job);
    }
    if ((!error.code && !advance(h, job, merge_some, &error)) || error.code == DSDN_E_NOT_FOUND) return;
    hosted_log(h, DSDN_WARN, "cannot merge the changes of /data: %s", error.message);
    job->retry_ms = clock_ticks() + MERGE_RETRY_MS;
    if (error.code == DSDN_E_CHECKSUM) hosted_changes_drop(h, &error);
}

void hosted_changes_step(struct hosted *h)
{
    if (!h->changes) return;
    hosted_copy_step(h);
    step_saving(h);
    step_merging(h);
}
