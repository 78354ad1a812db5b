#include "adapters/submit.h"

#include "adapters/repost.h"
#include "log/reading_key.h"
#include "log/timing/block_time.h"
#include "net/backoff.h"
#include "net/clock.h"

#include <sodium.h>
#include <stdlib.h>

enum {
    PAUSE_MIN_MS = 3000, /* at least a block */
    PAUSE_MAX_MS = 60000,
    PATIENCE_MS = 20000, /* a call is given up only when it has been open for this long ... */
    PATIENCE_HEIGHTS = 8, /* ... and for so many blocks */
    SPAN = 16, /* heights over which the block time is taken */
    HEAD_AGAIN_MS = 60000 /* a head that cannot be reached may have been a false one */
};

struct dsdn_submitter {
    struct dsdn_da_post *post;
    struct dsdn_submitter_options options;
    struct dsdn_submit state;
    bool recorded;           /* a record of the open submission is kept */
    uint64_t not_before_ms;  /* the next submission */
    uint64_t head_ms;        /* the next question for the head */
    uint64_t sent_ms;        /* of the last call */
    uint64_t patience_ms;    /* with an open call; it grows on a slow link, whose uploads would otherwise never end */
    bool gives_up_early;     /* the open submission has the short window, and can land after it */
    struct repost repost;
    struct dsdn_da_head span; /* where the present span began */
    uint64_t block_ms;        /* of the last one */
    struct dsdn_submitter_trouble trouble;
    struct dsdn_submitter_spent spent;
    uint64_t random;
};

int dsdn_submitter_new(struct dsdn_da *da, const struct dsdn_submitter_options *options, struct dsdn_submitter **submitter,
                       struct dsdn_error *error)
{
    struct dsdn_submitter *s = calloc(1, sizeof *s);
    *submitter = NULL;
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a submitter");
    s->options = *options;
    s->repost.advance_utia = options->repost_fee_max;
    s->patience_ms = PATIENCE_MS;
    int rc = da->ops->post_open(da, &options->post, &s->post, error);
    if (rc) {
        free(s);
        return rc;
    }
    s->random = options->seed;
    while (!s->random) randombytes_buf(&s->random, sizeof s->random);
    *submitter = s;
    return DSDN_OK;
}

void dsdn_submitter_free(struct dsdn_submitter *s)
{
    if (!s) return;
    s->post->ops->close(s->post);
    free(s);
}

static bool is_open(const struct dsdn_submitter *s)
{
    enum dsdn_submit_phase phase = s->state.phase;
    return phase == DSDN_SUBMIT_READY || phase == DSDN_SUBMIT_SENT || phase == DSDN_SUBMIT_LOOKING;
}

/* ---- blobs -------------------------------------------------------------------------------------- */

static int check_sizes(const struct dsdn_view *blobs, uint32_t blob_cnt, struct dsdn_error *error)
{
    size_t total = 0;
    if (!blob_cnt || blob_cnt > DSDN_SUBMIT_BLOBS_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a submission must have 1 to %u blobs, not %u", DSDN_SUBMIT_BLOBS_MAX,
                         blob_cnt);
    for (uint32_t i = 0; i < blob_cnt; i++) {
        if (blobs[i].len > DSDN_SUBMIT_BYTES_MAX - total)
            return dsdn_fail(error, DSDN_E_USAGE, "the blobs of a submission must not exceed %u bytes in total",
                             DSDN_SUBMIT_BYTES_MAX);
        total += blobs[i].len;
    }
    return DSDN_OK;
}

static uint32_t fee_of(const struct dsdn_submitter *s, const struct dsdn_view *blobs, uint32_t blob_cnt)
{
    uint64_t lens[DSDN_SUBMIT_BLOBS_MAX];
    for (uint32_t i = 0; i < blob_cnt; i++) lens[i] = blobs[i].len;
    uint64_t utia = s->post->ops->cost(s->post, lens, blob_cnt).utia;
    return utia < UINT32_MAX ? (uint32_t)utia : 0;
}

static bool is_sealed_here(const struct dsdn_submitter *s, struct dsdn_view blob)
{
    return s->options.genesis && s->options.genesis->is_private && dsdn_blob_is_batch(blob);
}

int dsdn_submitter_post(struct dsdn_submitter *s, const struct dsdn_view *plain, uint32_t blob_cnt,
                        struct dsdn_error *error)
{
    uint8_t commitments[DSDN_SUBMIT_BLOBS_MAX][32];
    struct dsdn_buffer sealed[DSDN_SUBMIT_BLOBS_MAX] = {};
    struct dsdn_view blobs[DSDN_SUBMIT_BLOBS_MAX];
    if (is_open(s)) return dsdn_fail(error, DSDN_E_USAGE, "a submission is already in progress");
    int rc = check_sizes(plain, blob_cnt, error);
    for (uint32_t i = 0; !rc && i < blob_cnt; i++) {
        if (is_sealed_here(s, plain[i])) rc = dsdn_batch_seal(s->options.genesis, plain[i], &sealed[i], error);
        blobs[i] = sealed[i].len ? (struct dsdn_view){sealed[i].bytes, sealed[i].len} : plain[i];
    }
    if (!rc) rc = check_sizes(blobs, blob_cnt, error);
    if (!rc) rc = s->post->ops->prepare(s->post, blobs, blob_cnt, commitments, error);
    if (!rc) rc = dsdn_submit_begin(&s->state, (const uint8_t(*)[32])commitments, blob_cnt, error);
    if (!rc) s->state.fee = fee_of(s, blobs, blob_cnt);
    for (uint32_t i = 0; i < DSDN_SUBMIT_BLOBS_MAX; i++) dsdn_buffer_free(&sealed[i]);
    return rc;
}

/* A mempool keeps a transaction for about the same time, and so for more blocks if they are faster. */
static uint32_t full_window(const struct dsdn_submitter *s)
{
    uint64_t heights = block_time_scale(DSDN_SUBMIT_WINDOW, block_time_nominal(s->block_ms));
    return heights > DSDN_SUBMIT_WINDOW ? (uint32_t)heights : DSDN_SUBMIT_WINDOW;
}

static void follow_block_time(struct dsdn_submitter *s, const struct dsdn_da_height *h)
{
    if (h->height >= s->span.height + SPAN) {
        if (s->span.height) s->block_ms = (h->time_ms - s->span.time_ms) / (h->height - s->span.height);
        s->span = (struct dsdn_da_head){h->height, h->time_ms};
    }
    bool waits_in_full = !s->options.window && s->state.window >= DSDN_SUBMIT_WINDOW;
    if (waits_in_full && s->state.window < full_window(s)) s->state.window = full_window(s);
}

static bool may_risk(const struct dsdn_submitter *s)
{
    return s->state.fee && repost_allows(&s->repost);
}

static void shorten(struct dsdn_submitter *s)
{
    if (s->options.window && s->state.window > s->options.window) s->state.window = s->options.window;
    if (s->state.phase != DSDN_SUBMIT_LOOKING || s->state.window <= DSDN_SUBMIT_WINDOW_SHORT) return;
    if (s->state.meaning.outcome != DSDN_OUTCOME_UNKNOWN || !may_risk(s)) return;
    s->gives_up_early = true;
    s->state.window = DSDN_SUBMIT_WINDOW_SHORT;
}

int dsdn_submitter_resume(struct dsdn_submitter *s, const uint8_t *record, size_t len, uint64_t next,
                          struct dsdn_error *error)
{
    struct dsdn_submit resumed;
    if (is_open(s)) return dsdn_fail(error, DSDN_E_USAGE, "a submission is already in progress");
    int rc = dsdn_submit_resume(&resumed, record, len, next, error);
    if (rc) return rc;
    s->post->ops->cancel(s->post);
    s->state = resumed;
    shorten(s);
    s->recorded = true;
    s->head_ms = 0;
    return DSDN_OK;
}

/* ---- moving on ---------------------------------------------------------------------------------- */

static uint64_t now_ms(const struct dsdn_submitter *s)
{
    return s->options.clock_ms ? s->options.clock_ms(s->options.self) : clock_ticks();
}

bool dsdn_submitter_free_to_post(const struct dsdn_submitter *s)
{
    return !is_open(s) && now_ms(s) >= s->not_before_ms;
}

/* Doubled for each trouble in a row, and up to half as much again, so that many clients do not return at
 * once. */
static uint64_t next_pause(struct dsdn_submitter *s)
{
    uint64_t pause = s->post->pause_ms > PAUSE_MIN_MS ? s->post->pause_ms : PAUSE_MIN_MS;
    uint64_t most = s->options.pause_max_ms ? s->options.pause_max_ms : PAUSE_MAX_MS;
    if (most < pause) most = pause < PAUSE_MAX_MS ? pause : PAUSE_MAX_MS;
    pause = backoff_after(s->trouble.cnt, pause, most);
    s->random ^= s->random << 13;
    s->random ^= s->random >> 7;
    s->random ^= s->random << 17;
    return pause + s->random % (pause / 2);
}

static int send_call(struct dsdn_submitter *s, uint64_t head, struct dsdn_error *error)
{
    uint8_t record[DSDN_SUBMIT_RECORD_MAX];
    struct dsdn_submit before = s->state;
    size_t len = dsdn_submit_send(&s->state, head, record);
    int rc = s->options.save ? s->options.save(s->options.self, record, len, error) : DSDN_OK;
    if (!rc) {
        s->recorded = true;
        s->sent_ms = now_ms(s);
        rc = s->post->ops->send(s->post, error);
    }
    if (rc) s->state = before; /* nothing was sent */
    return rc;
}

static void note_trouble(struct dsdn_submitter *s)
{
    s->trouble.cnt++;
    s->trouble.meaning = s->state.meaning;
    s->trouble.error = s->state.error;
    s->not_before_ms = now_ms(s) + next_pause(s);
}

/* Call it where an open submission may just have failed: the next one can begin before dsdn_submitter_run. */
static void note_failure(struct dsdn_submitter *s)
{
    if (s->state.phase != DSDN_SUBMIT_FAILED) return;
    if (s->state.returned) note_trouble(s);
    if (!s->gives_up_early) return;
    struct repost_risk risk = {.last_height = s->state.ended + full_window(s), .utia = s->state.fee};
    memcpy(risk.commitment, s->state.commitments[0], 32);
    repost_risk(&s->repost, &risk);
    s->gives_up_early = false;
}

/* A request can be lost while its connection stays open.  Its timeout is three minutes. */
static bool has_lost_patience(const struct dsdn_submitter *s)
{
    return s->state.phase == DSDN_SUBMIT_SENT && s->state.read_to >= s->state.head0 + PATIENCE_HEIGHTS &&
           now_ms(s) - s->sent_ms >= s->patience_ms && may_risk(s);
}

/* False while the call goes on, or when there is none. */
static bool end_call(struct dsdn_submitter *s, struct dsdn_da_result *result)
{
    if (s->post->ops->result(s->post, result)) return true;
    if (!has_lost_patience(s)) return false;
    s->post->ops->cancel(s->post);
    s->patience_ms *= 2;
    *result = (struct dsdn_da_result){
        .meaning = {DSDN_OUTCOME_UNKNOWN, "no action needed; the blobs are posted again if they do not appear in a block"}};
    dsdn_fail(&result->error, DSDN_E_AGAIN, "the node has not answered for %llu s, and the blobs are in no block up to %llu",
              (unsigned long long)((now_ms(s) - s->sent_ms) / 1000), (unsigned long long)s->state.read_to);
    return true;
}

static void take_answer(struct dsdn_submitter *s)
{
    struct dsdn_da_result result;
    if (!end_call(s, &result)) return;
    bool seen = s->state.phase != DSDN_SUBMIT_SENT;
    dsdn_submit_answered(&s->state, result.meaning, result.height, &result.error);
    shorten(s);
    if (!seen && result.meaning.outcome != DSDN_OUTCOME_INCLUDED) note_trouble(s);
    s->head_ms = 0;
}

/* The head behind the end of the call: from there on the time of what it left behind counts. */
static int ask_head(struct dsdn_submitter *s, struct dsdn_error *error)
{
    bool wanted = s->state.phase == DSDN_SUBMIT_LOOKING && now_ms(s) >= s->head_ms;
    if (!wanted || (s->state.ended && s->state.ended <= s->state.read_to)) return DSDN_OK;
    return s->post->ops->ask_head(s->post, error);
}

/* head: the newest that the caller knows; a node may be behind. */
static void take_head(struct dsdn_submitter *s, uint64_t head)
{
    uint64_t height;
    if (!s->post->ops->head(s->post, &height)) return;
    s->head_ms = now_ms(s) + (height ? HEAD_AGAIN_MS : PAUSE_MIN_MS);
    if (!height || s->state.phase != DSDN_SUBMIT_LOOKING) return;
    dsdn_submit_ended(&s->state, height > head ? height : head);
    note_failure(s);
}

/* What follows from an end that the state machine came to. */
static int settle(struct dsdn_submitter *s, struct dsdn_error *error)
{
    if (is_open(s) || !s->recorded) return DSDN_OK;
    int rc = s->options.save ? s->options.save(s->options.self, NULL, 0, error) : DSDN_OK;
    if (!rc) s->recorded = false;
    return rc;
}

static void count_spent(struct dsdn_submitter *s, const struct dsdn_da_height *h)
{
    uint64_t lens[DSDN_SUBMIT_BLOBS_MAX];
    for (uint32_t i = 0; i < s->state.blob_cnt; i++) {
        const struct dsdn_da_blob *blob = &h->blobs[s->state.indices[i]];
        lens[i] = blob->len + (is_sealed_here(s, (struct dsdn_view){blob->bytes, blob->len}) ? DSDN_SEALED_OVERHEAD : 0);
        s->spent.bytes += lens[i];
    }
    struct dsdn_da_cost cost = s->post->ops->cost(s->post, lens, s->state.blob_cnt);
    s->spent.submissions++;
    s->spent.blobs += s->state.blob_cnt;
    s->spent.gas += cost.gas;
    s->spent.utia += cost.utia;
}

void dsdn_submitter_saw(struct dsdn_submitter *s, const struct dsdn_da_height *height)
{
    follow_block_time(s, height);
    const bool was_open = is_open(s);
    shorten(s); /* earlier risks may have ended */
    dsdn_submit_saw(&s->state, height);
    const bool has_landed = was_open && s->state.phase == DSDN_SUBMIT_DONE;
    if (has_landed) repost_prolong(&s->repost, s->state.commitments[0], height->height + full_window(s));
    repost_saw(&s->repost, height, s->state.commitments, has_landed ? s->state.blob_cnt : 0, s->state.fee);
    if (was_open) note_failure(s);
    if (!has_landed) return;
    count_spent(s, height);
    const uint64_t took_ms = s->sent_ms ? now_ms(s) - s->sent_ms : 0;
    s->patience_ms = 2 * took_ms > PATIENCE_MS ? 2 * took_ms : PATIENCE_MS;
    s->gives_up_early = false;
    s->trouble.cnt = 0;
    s->not_before_ms = 0;
}

int dsdn_submitter_run(struct dsdn_submitter *s, uint64_t head, uint32_t timeout_ms, struct dsdn_error *error)
{
    int rc = DSDN_OK;
    take_answer(s);
    if (s->state.phase == DSDN_SUBMIT_READY) rc = send_call(s, head, error);
    if (!rc) rc = ask_head(s, error);
    if (!rc) rc = s->post->ops->run(s->post, timeout_ms, error);
    if (rc) return rc;
    take_answer(s);
    take_head(s, head);
    return settle(s, error);
}

const struct dsdn_submit *dsdn_submitter_state(const struct dsdn_submitter *submitter)
{
    return &submitter->state;
}

const struct dsdn_submitter_trouble *dsdn_submitter_trouble(const struct dsdn_submitter *submitter)
{
    return &submitter->trouble;
}

struct dsdn_submitter_spent dsdn_submitter_spent(const struct dsdn_submitter *submitter)
{
    return submitter->spent;
}
