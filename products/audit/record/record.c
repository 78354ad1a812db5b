/* record.c: `record`: a log and the proofs of its heights, from any source of heights into a new or an existing archive.
 *
 * For each height the archive gets the certificates that were posted there, the batches that were refused there, and its proof.  Batches
 * follow when they are final, and the rest at the end.  To continue an archive, the follower first gets the heights that it has.
 *
 * Two things are known only late: that batches which were not final have been replaced, and that the source's last heights are not
 * signed.  Both are rare, and cause a second attempt. */
#include "products/audit/audit.h"
#include "products/audit/derive/celestia.h"
#include "products/audit/heights/closing.h"
#include "products/audit/heights/confirm.h"
#include "products/audit/heights/proof_source.h"
#include "products/audit/heights/review.h"
#include "products/audit/copies/log_output.h"
#include "products/audit/record/earlier.h"
#include "products/audit/record/origin.h"

#include "adapters/celestia/recorder.h"
#include "log/text/plural.h"
#include "net/clock.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>

#define SYNC_EVERY 1000u /* heights */

enum mode { CREATE, RESUME, EXTEND };

/* What one attempt tells the next. */
struct plan {
    uint64_t to;   /* the last height at most */
    uint64_t past_ms; /* of --to TIME: `to` becomes the first signed height after a later batch is final; 0: none */
    uint64_t keep; /* batches of the existing archive at most */
    bool from_genesis;
    bool again;
};

struct recording {
    const struct audit_options *options;
    struct plan *plan;
    enum mode mode;
    char state[OUTPUT_PATH_MAX + 8], dir[INPUT_DIR_MAX];
    struct earlier earlier;
    struct origin origin;
    const struct dsdn_genesis *genesis;
    struct log_output out;
    struct dsdn_recorder *recorder;
    const struct dsdn_recorder_status *headers;
    struct feed feed;
    struct closing closing; /* of --to TIME */
    struct da_facts facts;
    struct pins pins;
    struct conduct conduct;
    struct progress progress;
    struct dsdn_buffer batch;
    uint64_t old_last, old_settled; /* the last height of the existing archive, and the batches that were final there */
    bool compared;                  /* its batches with the follower's */
    bool fresh;                     /* the height that is being fed was not in the archive before */
    uint64_t proof_bytes, empty_cnt, empty_bytes, recorded;
};

static int start_again(struct recording *r, struct dsdn_error *error)
{
    r->plan->again = true;
    return dsdn_fail(error, DSDN_E_CHAIN, "starting again");
}

/* ---- batches ---- */

static int read_batch(struct recording *r, uint64_t sequence, struct dsdn_record *record, struct dsdn_error *error)
{
    return dsdn_store_read(dsdn_follow_store(r->feed.follow), sequence, &r->batch, record, error);
}

/* The existing archive must agree with the log below `end`.  Its hash chain makes one batch enough. */
static int compare_batches(struct recording *r, uint64_t end, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    struct dsdn_record record;
    uint8_t ours[32], theirs[32];
    const uint64_t common = end < r->out.next ? end : r->out.next;
    r->compared = true;
    dsdn_follow_status(r->feed.follow, &status);
    if (common <= status.first) return DSDN_OK; /* the checkpoint was compared */
    int rc = read_batch(r, common - 1, &record, error);
    if (!rc) rc = earlier_batch_hash(&r->earlier, common - 1, theirs, error);
    if (rc) return rc;
    dsdn_batch_hash(record.batch, ours);
    if (dsdn_equal32(ours, theirs)) return DSDN_OK;
    if (r->mode == EXTEND && common > r->old_settled) return r->plan->keep = r->old_settled, start_again(r, error);
    rc = dsdn_fail_at(error, DSDN_E_CHAIN, r->earlier.path, DSDN_NO_OFFSET, "the batch differs from the canonical batch on Celestia");
    return dsdn_error_in(error, common - 1), rc;
}

/* Those below `end`, which the follower has on disk. */
static int put_batches(struct recording *r, uint64_t end, struct dsdn_error *error)
{
    struct dsdn_record record;
    int rc = r->compared ? DSDN_OK : compare_batches(r, end, error);
    while (!rc && r->out.next < end) {
        rc = read_batch(r, r->out.next, &record, error);
        if (!rc) rc = log_output_batch(&r->out, (struct dsdn_view){0}, record.batch, record.len, record.sequence, 0, error);
    }
    return rc;
}

static int put_final_batches(struct recording *r, struct dsdn_error *error)
{
    struct dsdn_follow_status status;
    dsdn_follow_status(r->feed.follow, &status);
    const uint64_t end = status.settled < status.durable ? status.settled : status.durable;
    return end > r->out.next ? put_batches(r, end, error) : DSDN_OK;
}

/* ---- the heights that the archive has ---- */

static int get_earlier(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct recording *r = self;
    return earlier_height(&r->earlier, height, out, error);
}

static int on_earlier(void *self, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    struct recording *r = self;
    return h->height > r->headers->last.height ? dsdn_recorder_recall(r->recorder, h, error) : DSDN_OK;
}

/* The source is not asked about a trusted header within the archive. */
static int check_trusted_header(struct recording *r, struct dsdn_error *error)
{
    struct dsdn_da_height h;
    uint64_t height;
    uint8_t hash[32];
    int rc = celestia_pin(r->options, r->genesis, &height, hash, error);
    if (rc || !r->options->trusted_header || height < r->genesis->event.da_start || height > r->old_last) return rc;
    rc = earlier_height(&r->earlier, height, &h, error);
    if (rc) return rc;
    if (dsdn_equal32(h.hash, hash)) return pins_agree(&r->pins, PIN_HEADER), DSDN_OK;
    return dsdn_fail_at(error, r->mode == RESUME ? DSDN_E_USAGE : DSDN_E_CHAIN, r->earlier.path, DSDN_NO_OFFSET,
                        "height %" PRIu64 ": the archive's header is not the trusted one", height);
}

static int on_event(void *self, const struct dsdn_follow_event *e, struct dsdn_error *error)
{
    struct recording *r = self;
    closing_event(&r->closing, e);
    if (e->kind != DSDN_FOLLOW_EVIDENCE || e->evidence != DSDN_EVIDENCE_INVALID || !r->fresh || !e->bytes.len) return DSDN_OK;
    return dsdn_archive_append_blob(r->out.archive, DSDN_ARCHIVE_LOSER, e->sequence, e->bytes.bytes, e->bytes.len, error);
}

static int open_follower(struct recording *r, const char *trusted, struct dsdn_error *error)
{
    r->feed = (struct feed){.options = r->options, .genesis = r->genesis, .self = r, .listener = r, .progress = &r->progress, .facts = &r->facts,
                            .conduct = &r->conduct, .event = on_event};
    const struct dsdn_ev_genesis_declared *g = &r->genesis->event;
    const struct dsdn_origin base = header_make(g->da_start, g->genesis_time, g->da_start_hash);
    trust_vouch(&r->facts.trust, VOUCHER_BASE, &base, &base, clock_time());
    int rc = dsdn_recorder_new(r->genesis->hash, &r->recorder, error);
    if (!rc) r->headers = dsdn_recorder_status(r->recorder);
    if (!rc) rc = temporary_directory(r->dir, sizeof r->dir, error);
    if (!rc) rc = feed_follow(r->dir, r->genesis, r->options, trusted, &r->feed.follow, error);
    if (rc) return rc;
    const bool starts_later = trusted && dsdn_head(dsdn_engine_state(dsdn_follow_engine(r->feed.follow)))->time_ms > r->plan->past_ms;
    r->closing = (struct closing){.to = {PLACE_TIME, r->plan->past_ms, NULL}, .end = starts_later ? 0 : UINT64_MAX};
    return DSDN_OK;
}

static int follow_earlier(struct recording *r, struct dsdn_error *error)
{
    char trusted[EARLIER_TRUSTED_CAP];
    const bool shortcut = r->mode == EXTEND && !r->plan->from_genesis && earlier_find_checkpoint(&r->earlier, r->state, r->out.next, trusted);
    int rc = open_follower(r, shortcut ? trusted : NULL, error);
    if (!rc) {
        r->feed.get = get_earlier;
        r->feed.height = on_earlier;
        r->feed.first = dsdn_follow_want(r->feed.follow);
        r->feed.to = INT64_MAX;
        progress_start(&r->progress, r->options, "reading the archive", 0);
        rc = feed_run(&r->feed, error);
    }
    if (shortcut && rc != DSDN_E_INTERRUPTED && (rc || !r->headers->proven.height)) return r->plan->from_genesis = true, start_again(r, error);
    if (rc) return rc;
    r->old_last = r->headers->last.height;
    r->old_settled = r->facts.settled;
    trust_vouch(&r->facts.trust, VOUCHER_USER, &r->headers->proven, &r->headers->proven, clock_time()); /* the archive is the user's own */
    return check_trusted_header(r, error);
}

/* ---- new heights ---- */

static int get_new(void *self, uint64_t height, struct dsdn_da_height *out, struct dsdn_error *error)
{
    struct recording *r = self;
    if (r->mode == EXTEND && height <= r->old_last) return get_earlier(r, height, out, error);
    return r->origin.heights->ops->get(r->origin.heights, height, out, error);
}

/* Only a final one shows that no batch up to the time of --to is still on its way. */
static bool has_later_batch(const struct recording *r)
{
    return dsdn_follow_settled(r->feed.follow) > r->closing.end;
}

/* Ends the recording at its newest height, if that is signed and the time of --to is covered. */
static int end_if_due(struct recording *r, struct dsdn_error *error)
{
    const struct dsdn_origin *last = &r->headers->last;
    if (!r->plan->past_ms || last->time_ms <= r->plan->past_ms) return DSDN_OK;
    if (last->height == r->genesis->event.da_start) return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log starts after --to");
    if (!has_later_batch(r)) return DSDN_OK;
    int rc = dsdn_recorder_end(r->recorder, r->out.archive, error);
    if (!rc && r->headers->proven.height == last->height) r->feed.to = r->plan->to = last->height;
    return rc;
}

static int on_new(void *self, const struct dsdn_da_height *h, struct dsdn_error *error)
{
    struct recording *r = self;
    r->fresh = h->height > r->headers->last.height;
    if (!r->fresh) return DSDN_OK;
    r->proof_bytes += h->proof.len;
    r->recorded++;
    if (!h->blob_cnt) {
        r->empty_cnt++;
        r->empty_bytes += h->proof.len;
    }
    int rc = dsdn_recorder_add(r->recorder, r->out.archive, h, error);
    if (!rc) rc = end_if_due(r, error);
    if (!rc) rc = put_final_batches(r, error);
    if (!rc && r->mode != EXTEND && r->recorded % SYNC_EVERY == 0) rc = dsdn_archive_sync(r->out.archive, NULL, error);
    return rc;
}

static int follow_source(struct recording *r, uint64_t *trusted_end, struct dsdn_error *error)
{
    struct height_source *source = r->origin.heights;
    r->feed.get = get_new;
    r->feed.height = on_new;
    r->feed.first = dsdn_follow_want(r->feed.follow);
    r->feed.to = source->last < r->plan->to ? source->last : r->plan->to;
    *trusted_end = UINT64_MAX;
    if (r->feed.first > r->feed.to) return DSDN_OK;
    int rc = source->ops->begin ? source->ops->begin(source, r->feed.follow, error) : DSDN_OK;
    if (rc) return rc;
    progress_start(&r->progress, r->options, "recording", r->feed.to < INT64_MAX ? r->feed.to + 1 - r->feed.first : 0);
    rc = feed_run(&r->feed, error);
    return r->plan->again ? rc : source->ops->conclude(source, rc, &r->facts, trusted_end, error);
}

/* A source that ends too early must not pass for one that has nothing new. */
static int check_source_end(const struct recording *r, struct dsdn_error *error)
{
    const uint64_t last = r->headers->last.height, next = last ? last + 1 : r->genesis->event.da_start;
    struct proofs_read read = {.end = r->origin.heights->last + 1};
    if (last >= r->plan->to) return DSDN_OK;
    if (r->origin.is_stored && r->feed.first <= r->feed.to) proof_source_result(r->origin.heights, &read);
    if (read.hole || read.first > next)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the source has no proof of height %" PRIu64 "; use a coordinator's data directory or days, a ticket, or an archival node", next);
    if (!r->recorded && *r->facts.gap) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", r->facts.gap);
    if (!last || (r->options->to && !r->plan->past_ms && read.end <= r->plan->to))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source ends below height %" PRIu64, last ? r->plan->to : next);
    if (read.end > last) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source ends at height %" PRIu64 ", but the archive already has height %" PRIu64, read.end - 1, last);
}

/* The archive must end at a height that is signed, and follows from the trusted header. */
static int check_archive_end(struct recording *r, uint64_t trusted_end, struct dsdn_error *error)
{
    const struct dsdn_recorder_status *h = r->headers;
    const uint64_t good = h->proven.height < trusted_end ? h->proven.height : trusted_end - (trusted_end != 0);
    if (good == h->last.height || (r->mode == EXTEND && !r->recorded)) return DSDN_OK;
    if (r->mode == RESUME)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s can be verified only if it is continued to height %" PRIu64 " or beyond, not to %" PRIu64,
                         r->out.part, h->step > h->last.height ? h->step : h->last.height + 1, r->feed.to);
    if (good >= r->genesis->event.da_start && (good > r->old_last || h->last.height < trusted_end)) return r->plan->to = good, start_again(r, error);
    if (*r->facts.gap) return dsdn_fail(error, DSDN_E_INCOMPLETE, "%s", r->facts.gap);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the source has no signed header between heights %" PRIu64 " and %" PRIu64, r->feed.first, h->last.height);
}

static int compare_pins(struct recording *r, struct dsdn_error *error)
{
    const struct dsdn_ev_genesis_declared *g = &r->genesis->event;
    const struct confirmation c = {.options = r->options,
                                   .trust = &r->facts.trust,
                                   .pins = &r->pins,
                                   .linker = r->origin.heights->linker,
                                   .genesis = r->genesis,
                                   .base = header_make(g->da_start, g->genesis_time, g->da_start_hash)};
    const uint32_t given = pins_given(r->options) & PINS_OF_CHAIN;
    const struct anchor reached = c.trust->anchor; /* by the source, which keeps a record of its own */
    if (reached.header.time_ms && reached.header.height > r->genesis->event.da_start) trust_anchor(c.trust, &reached, clock_time());
    int rc = confirm_pins(&c, error);
    if (!rc) rc = pins_check_differences(&r->pins, given, NULL, error);
    return rc ? rc : pins_check_compared(&r->pins, given, error);
}

static int record_heights(struct recording *r, struct dsdn_error *error)
{
    uint64_t trusted_end;
    int rc = end_if_due(r, error);
    if (!rc) rc = follow_source(r, &trusted_end, error);
    if (!rc) rc = check_source_end(r, error);
    if (!rc) rc = dsdn_recorder_end(r->recorder, r->out.archive, error);
    if (!rc) rc = check_archive_end(r, trusted_end, error);
    if (!rc && r->plan->past_ms && r->headers->proven.time_ms <= r->plan->past_ms)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the source ends at height %" PRIu64 ", before --to", r->headers->proven.height);
    if (!rc && r->plan->past_ms && !has_later_batch(r))
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE, "the source has no final batch after --to, so it may lack earlier ones; omit --to to record all that it has");
    if (!rc) rc = compare_pins(r, error);
    if (!rc && r->recorded) review_vouches(r->options, &r->facts);
    return rc ? rc : put_batches(r, r->facts.next, error); /* what is canonical now, final or not */
}

/* ---- opening the archive ---- */

static int refuse_output(const struct recording *r, const char *why, struct dsdn_error *error)
{
    return dsdn_fail_at(error, DSDN_E_EXISTS, r->options->output, DSDN_NO_OFFSET,
                        "the output exists and cannot be extended (%.250s); --force replaces it", why);
}

static int check_network(const struct recording *r, const uint8_t genesis[32], struct dsdn_error *error)
{
    if (dsdn_equal32(genesis, r->earlier.genesis.hash)) return DSDN_OK;
    if (r->mode == EXTEND) return refuse_output(r, "it belongs to another network", error);
    return dsdn_fail_at(error, DSDN_E_WRONG_GENESIS, r->out.part, DSDN_NO_OFFSET, "the unfinished archive belongs to another network");
}

static int check_genesis_file(const struct recording *r, struct dsdn_error *error)
{
    uint8_t given[32];
    if (!r->options->genesis) return DSDN_OK;
    const int rc = genesis_given_hash(r->options->genesis, given, error);
    return rc ? rc : check_network(r, given, error);
}

static int check_extensible(struct recording *r, struct dsdn_error *error)
{
    const struct audit_options *o = r->options;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_da_height first;
    if (earlier_open(&r->earlier, o->output, 0, &why)) return refuse_output(r, why.message, error);
    const struct dsdn_archive_info *info = dsdn_archive_info(r->earlier.archive);
    int rc = check_genesis_file(r, error);
    if (rc) return rc;
    if (info->first || earlier_height(&r->earlier, r->earlier.genesis.event.da_start, &first, NULL))
        return refuse_output(r, "it is no recording with proofs from the first height on", error);
    if (archive_has_kept_proofs(r->earlier.archive)) return refuse_output(r, "it is an export; use it as the source of a new recording", error);
    return DSDN_OK;
}

/* It is opened again under the lock, because another run may have extended it meanwhile. */
static int open_finished(struct recording *r, struct dsdn_error *error)
{
    const struct audit_options *o = r->options;
    struct dsdn_archive_memo memo;
    int rc = check_extensible(r, error);
    earlier_close(&r->earlier);
    if (!rc) rc = dsdn_archive_grow(&dsdn_io_system, o->output, r->plan->keep, earlier_find_memo(r->state, &memo) ? &memo : NULL, &r->out.archive, error);
    if (!rc) rc = earlier_open(&r->earlier, o->output, 0, error);
    if (rc) return rc;
    r->out.next = r->earlier.archive->count < r->plan->keep ? r->earlier.archive->count : r->plan->keep;
    (void)snprintf(r->out.path, sizeof r->out.path, "%s", o->output);
    return DSDN_OK;
}

static int open_unfinished(struct recording *r, struct dsdn_error *error)
{
    int rc = log_output_open(&r->out, r->options, NULL, NULL, r->options->force, true, error);
    if (rc == DSDN_E_TRUNCATED) return r->mode = CREATE, DSDN_OK; /* nothing whole was written */
    if (!rc) rc = earlier_open(&r->earlier, r->out.part, DSDN_ARCHIVE_RECOVER, error);
    return rc ? rc : check_genesis_file(r, error);
}

static int open_new(struct recording *r, struct dsdn_error *error)
{
    static const struct dsdn_origin unknown;
    const struct audit_options *o = r->options;
    int rc = origin_open(&r->origin, o, &unknown, false, error);
    r->genesis = r->origin.genesis;
    r->compared = true;
    if (!rc) rc = log_output_open(&r->out, o, r->genesis, NULL, o->force || o->resume, false, error);
    return rc ? rc : open_follower(r, NULL, error);
}

static int open_all(struct recording *r, struct dsdn_error *error)
{
    int rc = r->mode == EXTEND ? open_finished(r, error) : r->mode == RESUME ? open_unfinished(r, error) : DSDN_OK;
    if (rc || r->mode == CREATE) return rc ? rc : open_new(r, error);
    r->genesis = &r->earlier.genesis;
    rc = follow_earlier(r, error);
    if (!rc && r->mode == RESUME) rc = compare_batches(r, r->facts.next, error); /* while the file is still as it was read */
    if (!rc) rc = origin_open(&r->origin, r->options, &r->headers->proven, r->mode == EXTEND, error);
    return rc ? rc : check_network(r, r->origin.genesis->hash, error);
}

/* ---- closing it ---- */

/* A follower that is opened again stands at its newest final batch. */
static int save_state(struct recording *r, const struct dsdn_archive_memo *memo, struct dsdn_error *error)
{
    if (r->options->state) (void)mkdir(r->options->state, 0777);
    int rc = earlier_save_memo(r->state, memo, error);
    if (rc || !r->facts.settled) return rc;
    if (r->facts.settled < r->facts.next) {
        dsdn_follow_close(r->feed.follow);
        r->feed.follow = NULL;
        rc = feed_follow(r->dir, r->genesis, r->options, NULL, &r->feed.follow, error);
    }
    return rc ? rc : earlier_save_checkpoint(r->state, dsdn_follow_engine(r->feed.follow), r->genesis, error);
}

static void leave_state(struct recording *r, const struct dsdn_archive_memo *memo)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (output_is_stream(r->options->output) || !save_state(r, memo, &why)) return;
    fprintf(r->options->err, "dsdn-replay: warning: the next run may have to read the whole archive: %s\n", why.message);
}

static int close_finished(struct recording *r, int rc, struct dsdn_error *error)
{
    struct dsdn_archive_memo memo;
    if (!rc && r->recorded) rc = dsdn_archive_finish(r->out.archive, NULL, error);
    if (!rc && r->recorded) {
        dsdn_archive_memo(r->out.archive, &memo);
        leave_state(r, &memo);
    }
    dsdn_archive_writer_close(r->out.archive);
    if (rc == DSDN_E_INTERRUPTED) fprintf(r->options->err, "%s is unchanged; run the same command again\n", r->options->output);
    return rc;
}

static int close_unfinished(struct recording *r, int rc, struct dsdn_error *error)
{
    const int class = dsdn_error_exit(rc);
    const bool keep = (class == 2 || class == 5 || class == 6) && r->out.archive && !r->out.spool.target;
    const bool refused = r->mode == RESUME && (rc == DSDN_E_USAGE || rc == DSDN_E_WRONG_GENESIS); /* other options can still continue it */
    char command[8192];
    rc = log_output_close(&r->out, rc, keep || refused, error);
    if (!rc) leave_state(r, &r->out.memo);
    if (!keep) return rc;
    options_resume(r->options, command, sizeof command);
    fprintf(r->options->err, "resume with: %s\n", command);
    return rc;
}

static void remark(const struct recording *r)
{
    const struct audit_options *o = r->options;
    if (o->quiet) return;
    fprintf(o->err, "%s: %s, heights %" PRIu64 " to %" PRIu64 " proven, %" PRIu64 " recorded in this run with %" PRIu64 " bytes of proofs",
            r->out.path, COUNTED(r->out.next, "batch", "batches"), r->genesis->event.da_start, r->headers->last.height, r->recorded, r->proof_bytes);
    if (r->empty_cnt) fprintf(o->err, " (%" PRIu64 " per empty height)", r->empty_bytes / r->empty_cnt);
    fputc('\n', o->err);
    for (size_t i = 0; i < r->conduct.cnt + (r->facts.alarm.code != 0); i++) {
        const struct dsdn_error problem = i < r->conduct.cnt ? misconduct_error(&r->conduct.list[i]) : r->facts.alarm;
        char text[1024];
        dsdn_error_format(&problem, text, sizeof text);
        fprintf(o->err, "dsdn-replay: recorded despite this problem: %s\n", text);
    }
    if (r->recorded && o->trusted_header && !(pins_given(o) & PIN_SET(PIN_HEADER)))
        fprintf(o->err, "dsdn-replay: the trusted header was taken from the node itself\n");
}

/* ---- the command ---- */

static int attempt(const struct audit_options *o, struct plan *plan, struct dsdn_error *error)
{
    struct recording *r = calloc(1, sizeof *r);
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    r->options = o;
    r->plan = plan;
    r->mode = !o->force && !output_is_stream(o->output) && is_regular(o->output) ? EXTEND : o->resume ? RESUME : CREATE;
    r->facts.start = r->facts.complete = DSDN_HEIGHT_NONE;
    (void)snprintf(r->state, sizeof r->state, "%s%s", o->state ? o->state : o->output, o->state ? "/record" : ".state");
    int rc = open_all(r, error);
    if (!rc) rc = record_heights(r, error);
    rc = r->mode == EXTEND ? close_finished(r, rc, error) : close_unfinished(r, rc, error);
    if (!rc) remark(r);
    dsdn_follow_close(r->feed.follow);
    temporary_remove(r->dir);
    dsdn_recorder_free(r->recorder);
    origin_close(&r->origin);
    earlier_close(&r->earlier);
    dsdn_buffer_free(&r->batch);
    conduct_free(&r->conduct);
    signed_headers_free(&r->feed.headers);
    free(r);
    return rc;
}

/* A daily job must recover from a first run that was killed, without another option. */
static bool has_unfinished(const struct audit_options *o)
{
    char part[OUTPUT_PATH_MAX + 16];
    (void)snprintf(part, sizeof part, "%s.partial", o->output);
    return !o->force && !output_is_stream(o->output) && !is_regular(o->output) && is_regular(part);
}

int audit_record(const struct audit_options *given, struct dsdn_error *error)
{
    struct audit_options options = *given;
    const struct audit_options *o = &options;
    struct place to;
    int rc = origin_check(o->arguments.items[0], error);
    if (rc) return rc;
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "record requires -o ARCHIVE");
    if (log_output_is_directory(o->output))
        return dsdn_fail(error, DSDN_E_USAGE, "record writes an archive; use `export` to convert it to a log directory");
    rc = options_place("to", o->to, PLACE_HEIGHT | PLACE_TIME, &to, error);
    if (!rc) rc = witnesses_probe(o, NULL, error);
    if (!rc && o->state) rc = output_check_state(o->state, error);
    if (rc) return rc;
    options.resume = o->resume || has_unfinished(o);
    struct plan plan = {.to = to.kind == PLACE_HEIGHT ? to.number : UINT64_MAX, .past_ms = to.kind == PLACE_TIME ? to.number : 0, .keep = UINT64_MAX};
    do {
        if (error) *error = (struct dsdn_error)DSDN_ERROR_INIT;
        plan.again = false;
        rc = attempt(o, &plan, error);
    } while (plan.again);
    if (!rc && error) *error = (struct dsdn_error)DSDN_ERROR_INIT;
    return rc;
}
