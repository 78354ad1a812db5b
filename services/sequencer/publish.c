/* publish.c: from the pool to Celestia: drives the publisher and the submitter. */
#include "services/coordinator/coordinator.h"

#include "adapters/p2p/soft.h"
#include "log/text/plural.h"
#include "services/coordinator/committee_private.h"
#include "services/ledger/ledger_meanwhile.h"

enum { WORD_BYTES = 4096 /* more than a message of a key ceremony has */, PROBE_MS = 5000, EMPTY_RUNWAY_S = 60 };

static void tell_posting(struct coordinator *c)
{
    const struct dsdn_submitter_trouble *t = dsdn_submitter_trouble(c->submitter);
    char text[512];
    if (!t->cnt) {
        dsdn_trouble_off(c->lines, &c->posting, "posting");
    } else if (t->cnt != c->posting.times || !c->posting.on) {
        snprintf(text, sizeof text, "%s (%s)", t->error.message,
                 dsdn_submit_outcome_name(t->meaning.outcome));
        dsdn_trouble_on(c->lines, &c->posting, "posting", text, t->meaning.advice);
    }
}

/* ---- what was read ---- */

static void note_origin_lag(struct coordinator *c)
{
    c->origin_lag = (uint64_t)DSDN_SETTING(host_state(&c->host), origin_lag_max);
}

/* Heights come from the cache before the node has reported its head, and a node can be behind the cache. */
static void note_first_head(struct coordinator *c)
{
    uint64_t head = dsdn_da_head(c->da).height;
    if (c->first_head || head < c->saw_height) return;
    c->first_head = head;
    c->first_head_ms = clock_ticks();
}

void publish_saw(struct coordinator *c, const struct dsdn_da_height *height)
{
    for (uint32_t i = 0; i < height->blob_cnt; i++)
        if (height->blobs[i].bytes)
            dsdn_signer_saw(c->signer, c->follow, height->blobs[i].bytes, height->blobs[i].len, height->height,
                            height->time_ms, c->origin_lag);
    note_origin_lag(c);
    if (height->height <= c->saw_height) return; /* a height that is read again is no news to the submitters */
    c->saw_height = height->height;
    note_first_head(c);
    dsdn_submitter_saw(c->submitter, height);
    backfill_saw(&c->backfill, height);
}

/* ---- promising ---- */

/* A failure costs only the early notice, and the next turn tries again. */
static void promise(struct coordinator *c, struct dsdn_view bytes, const struct dsdn_sign_key *key)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_batch batch;
    if (bytes.len && (dsdn_batch_decode(bytes.bytes, bytes.len, &batch, &why) || soft_promise(c->host.p2p->soft, &batch, key, &why)))
        dsdn_line(c->lines, DSDN_DEBUG, "publisher", "cannot promise a batch: %s", why.message);
}

void publish_promises(struct coordinator *c)
{
    struct dsdn_publisher_status status;
    struct dsdn_follow_status log;
    if (!c->host.p2p) return;
    if (c->committee) { /* its promise can be posted, which is harmless only if the parent is on Celestia */
        dsdn_follow_status(c->follow, &log);
        if (log.included == log.next) promise(c, dsdn_publisher_first(c->publisher), &c->committee->key);
        return;
    }
    dsdn_publisher_status(c->publisher, &status);
    for (uint64_t sequence = status.next - status.flight; sequence < status.next; sequence++) {
        const struct dsdn_signed *lock = dsdn_signer_find(c->signer, sequence);
        if (lock && lock->bytes) promise(c, (struct dsdn_view){lock->bytes, lock->len}, &c->key);
    }
}

/* ---- publishing ---- */

static struct dsdn_publisher_view view_of(struct coordinator *c)
{
    struct dsdn_publisher_view view =
        dsdn_publisher_look(c->follow, dsdn_da_head(c->da).height, clock_time(), outage_routes(&c->outage));
    view.now_ms = outage_time(c, view.newest.time_ms, dsdn_head(follower_state(&c->host.follower))->time_ms);
    view.leads = committee_leads(c->committee) && !c->fitness.skips_turn;
    view.saves = outage_saves(c);
    return view;
}

/* What a member of the next committee has to say goes along. */
static uint32_t post_word(struct coordinator *c, struct dsdn_view *blob)
{
    struct dsdn_follow_status log;
    dsdn_follow_status(c->follow, &log);
    *blob = committee_word(c->committee, log.newest.height);
    if (blob->len) committee_said(c->committee, log.newest.height);
    return blob->len != 0;
}

/* A member posts only in its turn, which it skips while it is refused.  So it tries a small blob that readers ignore: until one is
 * accepted, and once when its account looks empty.  A refusal costs nothing, so it needs no growing pause. */
static int probe(struct coordinator *c, struct dsdn_error *error)
{
    const struct dsdn_submit *last = dsdn_submitter_state(c->submitter);
    const struct abilities *own = &c->fitness.own;
    bool looks_empty = own->has_account && own->runway_s < EMPTY_RUNWAY_S;
    bool was_free = last->phase == DSDN_SUBMIT_FAILED && last->meaning.outcome == DSDN_OUTCOME_REFUSED;
    c->probed_account &= looks_empty;
    bool is_in_doubt = coordinator_is_refused(c) || (looks_empty && !c->probed_account);
    if (!is_in_doubt) c->probe_ms = clock_ticks() + PROBE_MS;
    if (clock_ticks() < c->probe_ms || !(was_free || dsdn_submitter_free_to_post(c->submitter))) return DSDN_OK;

    uint8_t blob[8 + 32] = "probe/1";
    memcpy(blob + 8, c->committee->key.public_key, 32); /* another member's probe must not pass for this one */
    c->probe_ms = clock_ticks() + PROBE_MS;
    c->probed_account = looks_empty;
    return dsdn_submitter_post(c->submitter, &(struct dsdn_view){blob, sizeof blob}, 1, error);
}

static int post(struct coordinator *c, struct dsdn_error *error)
{
    struct dsdn_view blobs[DSDN_SUBMIT_BLOBS_MAX];
    const struct dsdn_submit *submit = dsdn_submitter_state(c->submitter);
    struct dsdn_publisher_status status;
    struct dsdn_publisher_view view = view_of(c);
    dsdn_publisher_status(c->publisher, &status);
    if (c->outage.rules.posting && (submit->phase == DSDN_SUBMIT_DONE || submit->phase == DSDN_SUBMIT_FAILED)) {
        outage_posted(c, submit->phase == DSDN_SUBMIT_DONE ? submit->height : 0);
    } else if (status.posting && submit->phase == DSDN_SUBMIT_DONE) {
        dsdn_publisher_posted(c->publisher, submit->height);
        dsdn_line(c->lines, DSDN_DEBUG, "posting", "included %s at height %llu", COUNTED(submit->blob_cnt, "batch", "batches"),
                  (unsigned long long)submit->height);
    } else if (status.posting && submit->phase == DSDN_SUBMIT_FAILED) {
        dsdn_publisher_posted(c->publisher, 0); /* what still counts is posted again, by and by */
    }
    int rc = DSDN_OK;
    if (dsdn_submitter_free_to_post(c->submitter)) {
        uint32_t cnt = fitness_posts_backlog(c) && !backfill_busy(&c->backfill) ? outage_post(c, blobs, error) : 0;
        uint32_t certified = cnt;
        if (!cnt && outage_publishes(c)) {
            cnt = dsdn_publisher_post(c->publisher, &view, blobs, DSDN_SUBMIT_BLOBS_MAX - 1, DSDN_SUBMIT_BYTES_MAX - WORD_BYTES);
            cnt += post_word(c, &blobs[cnt]);
        }
        if (cnt) rc = dsdn_submitter_post(c->submitter, blobs, cnt, error);
        if (!rc && certified) rc = backfill_post(c, certified, error);
    }
    if (!rc && c->committee) rc = probe(c, error);
    if (!rc) rc = dsdn_submitter_run(c->submitter, view.head_height, 0, error);
    if (!rc) rc = backfill_run(c, view.head_height, error);
    tell_posting(c);
    return rc;
}

/* A running publisher may be a few heights behind, but not after a restart: those heights may include the batches of its
 * journal, which it would post again. */
static int step_publisher(struct coordinator *c, struct dsdn_error *error)
{
    struct dsdn_publisher_view view = view_of(c);
    const bool is_behind = !c->first_head || c->saw_height < c->first_head || host_awaits_stored_batches(&c->host, c->first_head_ms);
    if (is_behind && !view.certified) view.head_height = UINT64_MAX;
    return dsdn_publisher_follow(c->publisher, c->follow, &c->once, view, error);
}

int publish_turn(struct coordinator *c, struct dsdn_error *error)
{
    note_first_head(c);
    if (c->host.follower.fallback.resuming) return DSDN_OK;
    committee_look(c);
    int rc = step_publisher(c, error);
    if (rc) return rc;
    if (c->ledger) ledger_pause_again(c);
    publish_promises(c);
    drills_turn(c);
    rc = outage_offer(c, error);
    note_origin_lag(c);
    return rc ? rc : post(c, error);
}

bool publish_lags(const struct coordinator *c)
{
    struct dsdn_publisher_status status;
    dsdn_publisher_status(c->publisher, &status);
    return c->host.follower.fallback.resuming || status.state == DSDN_PUBLISHER_CATCHING_UP;
}

bool publish_done(const struct coordinator *c)
{
    struct dsdn_publisher_status status;
    struct dsdn_pool_stats pool;
    dsdn_publisher_status(c->publisher, &status);
    dsdn_pool_stats(c->pool, &pool);
    return c->host.has_state && !pool.waiting && !status.flight && !status.is_open && !status.posting;
}
