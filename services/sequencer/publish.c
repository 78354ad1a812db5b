/* publish.c: from the pool to Celestia: drives the publisher and the submitter. */
#include "services/sequencer/sequencer.h"

#include "adapters/p2p/soft.h"
#include "log/reading_key.h"
#include "log/text/plural.h"

enum { WORD_BYTES = 4096 /* more than a message of a key ceremony has */, PROBE_MS = 5000, EMPTY_RUNWAY_S = 60 };

static void tell_posting(struct sequencer *seq)
{
    const struct dsdn_submitter_trouble *t = dsdn_submitter_trouble(seq->submitter);
    char text[512];
    if (!t->cnt) {
        dsdn_trouble_off(seq->lines, &seq->posting, "posting");
    } else if (t->cnt != seq->posting.times || !seq->posting.on) {
        snprintf(text, sizeof text, "%s (%s)", t->error.message,
                 dsdn_submit_outcome_name(t->meaning.outcome));
        dsdn_trouble_on(seq->lines, &seq->posting, "posting", text, t->meaning.advice);
    }
}

/* ---- what was read ---- */

static void note_origin_lag(struct sequencer *seq)
{
    seq->origin_lag = (uint64_t)DSDN_SETTING(host_state(&seq->host), origin_lag_max);
}

/* Heights come from the cache before the node has reported its head, and a node can be behind the cache. */
static void note_first_head(struct sequencer *seq)
{
    uint64_t head = dsdn_da_head(seq->da).height;
    if (seq->first_head || head < seq->saw_height) return;
    seq->first_head = head;
    seq->first_head_ms = clock_ticks();
}

void publish_saw(struct sequencer *seq, const struct dsdn_da_height *height)
{
    for (uint32_t i = 0; i < height->blob_cnt; i++)
        if (height->blobs[i].bytes)
            dsdn_signer_saw(seq->signer, seq->follow, height->blobs[i].bytes, height->blobs[i].len, height->height,
                            height->time_ms, seq->origin_lag);
    note_origin_lag(seq);
    if (height->height <= seq->saw_height) return; /* a height that is read again is no news to the submitters */
    seq->saw_height = height->height;
    note_first_head(seq);
    dsdn_submitter_saw(seq->submitter, height);
    backfill_saw(&seq->backfill, height);
}

/* ---- promising ---- */

/* A failure costs only the early notice, and the next turn tries again. */
static void promise(struct sequencer *seq, struct dsdn_view bytes, const struct dsdn_sign_key *key)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_batch batch;
    if (bytes.len && (dsdn_batch_decode(bytes.bytes, bytes.len, &batch, &why) || soft_promise(seq->host.p2p->soft, &batch, key, &why)))
        dsdn_line(seq->lines, DSDN_DEBUG, "publisher", "cannot promise a batch: %s", why.message);
}

void publish_promises(struct sequencer *seq)
{
    struct dsdn_publisher_status status;
    struct dsdn_follow_status log;
    if (!seq->host.p2p) return;
    const struct dsdn_sign_key *member = sequencer_member_key(seq);
    if (member) { /* its promise can be posted, which is harmless only if the parent is on Celestia */
        dsdn_follow_status(seq->follow, &log);
        if (log.included == log.next) promise(seq, dsdn_publisher_first(seq->publisher), member);
        return;
    }
    dsdn_publisher_status(seq->publisher, &status);
    for (uint64_t sequence = status.next - status.flight; sequence < status.next; sequence++) {
        const struct dsdn_signed *lock = dsdn_signer_find(seq->signer, sequence);
        if (lock && lock->bytes) promise(seq, (struct dsdn_view){lock->bytes, lock->len}, &seq->key);
    }
}

/* ---- publishing ---- */

static struct dsdn_publisher_view view_of(struct sequencer *seq)
{
    struct dsdn_publisher_view view =
        dsdn_publisher_look(seq->follow, dsdn_da_head(seq->da).height, clock_time(), outage_routes(&seq->outage));
    view.now_ms = outage_time(seq, view.newest.time_ms, dsdn_head(follower_state(&seq->host.follower))->time_ms);
    view.leads = seq->hooks.leads && seq->hooks.leads(seq);
    view.saves = outage_saves(seq);
    return view;
}

/* A member posts only in its turn, which it skips while it is refused.  So it tries a small blob that readers ignore: until one is
 * accepted, and once when its account looks empty.  A refusal costs nothing, so it needs no growing pause. */
static int probe(struct sequencer *seq, struct dsdn_error *error)
{
    const struct dsdn_submit *last = dsdn_submitter_state(seq->submitter);
    const struct abilities *own = &seq->condition.own;
    bool looks_empty = own->has_account && own->runway_s < EMPTY_RUNWAY_S;
    bool was_free = last->phase == DSDN_SUBMIT_FAILED && last->meaning.outcome == DSDN_OUTCOME_REFUSED;
    seq->probed_account &= looks_empty;
    bool is_in_doubt = sequencer_is_refused(seq) || (looks_empty && !seq->probed_account);
    if (!is_in_doubt) seq->probe_ms = clock_ticks() + PROBE_MS;
    if (clock_ticks() < seq->probe_ms || !(was_free || dsdn_submitter_free_to_post(seq->submitter))) return DSDN_OK;

    uint8_t blob[8 + 32] = "probe/1";
    memcpy(blob + 8, sequencer_member_key(seq)->public_key, 32); /* another member's probe must not pass for this one */
    seq->probe_ms = clock_ticks() + PROBE_MS;
    seq->probed_account = looks_empty;
    return dsdn_submitter_post(seq->submitter, &(struct dsdn_view){blob, sizeof blob}, 1, error);
}

static int post(struct sequencer *seq, struct dsdn_error *error)
{
    struct dsdn_view blobs[DSDN_SUBMIT_BLOBS_MAX];
    const struct dsdn_submit *submit = dsdn_submitter_state(seq->submitter);
    struct dsdn_publisher_status status;
    struct dsdn_publisher_view view = view_of(seq);
    dsdn_publisher_status(seq->publisher, &status);
    if (seq->outage.rules.posting && (submit->phase == DSDN_SUBMIT_DONE || submit->phase == DSDN_SUBMIT_FAILED)) {
        outage_posted(seq, submit->phase == DSDN_SUBMIT_DONE ? submit->height : 0);
    } else if (status.posting && submit->phase == DSDN_SUBMIT_DONE) {
        dsdn_publisher_posted(seq->publisher, submit->height);
        dsdn_line(seq->lines, DSDN_DEBUG, "posting", "included %s at height %llu", COUNTED(submit->blob_cnt, "batch", "batches"),
                  (unsigned long long)submit->height);
    } else if (status.posting && submit->phase == DSDN_SUBMIT_FAILED) {
        dsdn_publisher_posted(seq->publisher, 0); /* what still counts is posted again, by and by */
    }
    int rc = DSDN_OK;
    if (dsdn_submitter_free_to_post(seq->submitter)) {
        const bool posts_backlog = !seq->hooks.posts_backlog || seq->hooks.posts_backlog(seq);
        uint32_t cnt = posts_backlog && !backfill_busy(&seq->backfill) ? outage_post(seq, blobs, error) : 0;
        uint32_t certified = cnt;
        if (!cnt && outage_publishes(seq)) {
            const size_t reserved = WORD_BYTES + (seq->genesis.is_private ? DSDN_SUBMIT_BLOBS_MAX * DSDN_SEALED_OVERHEAD : 0);
            cnt = dsdn_publisher_post(seq->publisher, &view, blobs, DSDN_SUBMIT_BLOBS_MAX - 1, DSDN_SUBMIT_BYTES_MAX - reserved);
            if (seq->hooks.add_blob && seq->hooks.add_blob(seq, &blobs[cnt])) cnt++;
        }
        if (cnt) rc = dsdn_submitter_post(seq->submitter, blobs, cnt, error);
        if (!rc && certified) rc = backfill_post(seq, certified, error);
    }
    if (!rc && sequencer_member_key(seq)) rc = probe(seq, error);
    const bool is_held = seq->hooks.holds_submission && seq->hooks.holds_submission(seq);
    if (!rc && !is_held) rc = dsdn_submitter_run(seq->submitter, view.head_height, 0, error);
    if (!rc) rc = backfill_run(seq, view.head_height, error);
    tell_posting(seq);
    return rc;
}

/* A running publisher may be a few heights behind, but not after a restart: those heights may include the batches of its
 * journal, which it would post again. */
static int step_publisher(struct sequencer *seq, struct dsdn_error *error)
{
    struct dsdn_publisher_view view = view_of(seq);
    const bool is_behind = !seq->first_head || seq->saw_height < seq->first_head || host_awaits_stored_batches(&seq->host, seq->first_head_ms);
    if (is_behind && !view.certified) view.head_height = UINT64_MAX;
    return dsdn_publisher_follow(seq->publisher, seq->follow, &seq->once, view, error);
}

int publish_turn(struct sequencer *seq, struct dsdn_error *error)
{
    note_first_head(seq);
    if (seq->host.follower.fallback.resuming) return DSDN_OK;
    if (seq->hooks.signs) seq->hooks.signs(seq);
    int rc = step_publisher(seq, error);
    if (rc) return rc;
    publish_promises(seq);
    if (seq->hooks.has_signed) seq->hooks.has_signed(seq);
    rc = outage_offer(seq, error);
    note_origin_lag(seq);
    return rc ? rc : post(seq, error);
}

bool publish_lags(const struct sequencer *seq)
{
    struct dsdn_publisher_status status;
    dsdn_publisher_status(seq->publisher, &status);
    return seq->host.follower.fallback.resuming || status.state == DSDN_PUBLISHER_CATCHING_UP;
}

bool publish_done(const struct sequencer *seq)
{
    struct dsdn_publisher_status status;
    struct dsdn_pool_stats pool;
    dsdn_publisher_status(seq->publisher, &status);
    dsdn_pool_stats(seq->pool, &pool);
    return seq->host.has_state && !pool.waiting && !status.flight && !status.is_open && !status.posting;
}
