/* da_conformance.h: what every implementation of adapters/da.h must do.  It needs no test framework, and no clock except the
 * one behind the fixture:
 *
 *     for (size_t i = 0; i < DA_CASE_CNT; i++) {
 *         struct da_fixture fixture = ...;                    a new network for each case
 *         const char *failure = da_case_run(&da_cases[i], &fixture);
 *     } */
#ifndef DSDN_TESTS_SUPPORT_DA_CONFORMANCE_H
#define DSDN_TESTS_SUPPORT_DA_CONFORMANCE_H

#include "adapters/submit.h"
#include "log/hash.h"

#include <string.h>

struct da_fixture {
    void *self;
    uint64_t first; /* the height at which clients start */
    /* Opens another client of the layer. */
    struct dsdn_da *(*open)(void *self);
    /* A new blob that the layer accepts once the one before has been read.  It lives until the next call. */
    struct dsdn_view (*make_blob)(void *self);
    /* Gets each height that the posting client reads for the first time.  May be NULL. */
    void (*on_height)(void *self, const struct dsdn_da_height *height);
    /* Lets the servers work and some time pass.  False: the case has taken too long. */
    bool (*step)(void *self);
    /* Makes all servers unreachable, or reachable again with the data that they had. */
    void (*set_down)(void *self, bool down);
};

enum { DA_POSTS = 3 };

struct da_client {
    struct dsdn_da *da;
    uint64_t next;       /* the height that must be delivered next */
    uint8_t digest[32];  /* of the heights with blobs so far */
    uint32_t blob_cnt;   /* so far */
    uint8_t last_id[32]; /* the last blob: its commitment ... */
    uint64_t last_height;
    bool last_matches; /* ... and whether it ends with the bytes that were posted last */
    enum dsdn_da_answer answer;
};

struct da_run {
    const struct da_fixture *fixture;
    struct da_client poster, reader;
    struct dsdn_da_post *post;
    struct dsdn_submitter *submitter;
    struct dsdn_view blob; /* posted last ... */
    uint8_t id[1][32];     /* ... with this commitment */
    uint64_t read_to;      /* by the poster */
};

/* Cases and their helpers return NULL, or the condition that does not hold. */
#define DA_TEXT(x)   #x
#define DA_NUMBER(x) DA_TEXT(x)
#define DA_CHECK(condition)                                                                                  \
    do {                                                                                                     \
        if (!(condition)) return "da_conformance.h:" DA_NUMBER(__LINE__) ": " #condition;                    \
    } while (0)
#define DA_DO(call)                                                                                          \
    do {                                                                                                     \
        const char *da_failure = (call);                                                                     \
        if (da_failure) return da_failure;                                                                   \
    } while (0)
#define DA_UNTIL(r, condition)                                                                               \
    while (!(condition)) {                                                                                   \
        DA_DO(da_turn(r));                                                                                   \
        if (!(r)->fixture->step((r)->fixture->self)) return "da_conformance.h:" DA_NUMBER(__LINE__) ": never " #condition; \
    }

static inline void da_note_blobs(const struct da_run *r, struct da_client *c, const struct dsdn_da_height *h)
{
    for (uint32_t i = 0; i < h->blob_cnt; i++) {
        const struct dsdn_da_blob *b = &h->blobs[i];
        uint8_t link[4][32] = {{0}};
        memcpy(link[0], c->digest, 32);
        memcpy(link[1], h->hash, 32);
        dsdn_sha256(b->bytes, b->len, link[2]);
        dsdn_store64(link[3], h->height);
        dsdn_sha256(link, sizeof link, c->digest);
        memcpy(c->last_id, b->commitment, 32);
        c->last_height = h->height;
        c->last_matches = r->blob.len && b->len >= r->blob.len &&
                          memcmp(b->bytes + b->len - r->blob.len, r->blob.bytes, r->blob.len) == 0;
        c->blob_cnt++;
    }
}

/* Reads one height if there is one.  What it checks holds in every case: heights come in order, and a failure moves nothing. */
static inline const char *da_read(struct da_run *r, struct da_client *c)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_da_height h;
    DA_CHECK(dsdn_da_wanted(c->da) == c->next);
    int rc = dsdn_da_next(c->da, 1, &h, &c->answer, &why);
    if (rc) {
        DA_CHECK(rc == DSDN_E_AGAIN);
        DA_CHECK(c->answer == DSDN_DA_FUTURE || c->answer == DSDN_DA_TIMEOUT || c->answer == DSDN_DA_UNAVAILABLE);
        DA_CHECK(c->answer == DSDN_DA_FUTURE || *why.message);
        return NULL;
    }
    DA_CHECK(h.height == c->next);
    DA_CHECK(c->answer == (h.blob_cnt ? DSDN_DA_PRESENT : DSDN_DA_ABSENT));
    DA_CHECK(h.time_ms && !dsdn_zero32(h.hash));
    c->next++;
    da_note_blobs(r, c, &h);
    if (c != &r->poster || h.height <= r->read_to) return NULL;
    r->read_to = h.height;
    if (r->fixture->on_height) r->fixture->on_height(r->fixture->self, &h);
    dsdn_submitter_saw(r->submitter, &h);
    return NULL;
}

static inline const char *da_turn(struct da_run *r)
{
    DA_DO(da_read(r, &r->poster));
    if (r->reader.da) DA_DO(da_read(r, &r->reader));
    DA_CHECK(r->post->ops->run(r->post, 0, NULL) == DSDN_OK);
    DA_CHECK(dsdn_submitter_run(r->submitter, dsdn_da_head(r->poster.da).height, 0, NULL) == DSDN_OK);
    return NULL;
}

static inline const char *da_open(const struct da_run *r, struct da_client *c)
{
    *c = (struct da_client){.da = r->fixture->open(r->fixture->self), .next = r->fixture->first};
    DA_CHECK(c->da && c->da->name && *c->da->name);
    return NULL;
}

static inline bool da_is_idle(const struct da_client *c)
{
    struct dsdn_da_health h = dsdn_da_health(c->da);
    uint64_t newest = dsdn_da_head(c->da).height;
    return newest && c->next > newest && c->answer == DSDN_DA_FUTURE && !h.cannot_read && !h.cannot_post;
}

static inline const char *da_send(struct da_run *r)
{
    DA_CHECK(r->post->ops->prepare(r->post, &r->blob, 1, r->id, NULL) == DSDN_OK);
    DA_CHECK(r->post->ops->send(r->post, NULL) == DSDN_OK);
    return NULL;
}

/* The layer returns a height once, and that height has the blob. */
static inline const char *da_await_inclusion(struct da_run *r)
{
    struct dsdn_da_result result;
    DA_UNTIL(r, r->post->ops->result(r->post, &result));
    DA_CHECK(result.meaning.outcome == DSDN_OUTCOME_INCLUDED);
    uint64_t included = result.height;
    DA_CHECK(!r->post->ops->result(r->post, &result));
    DA_UNTIL(r, r->poster.next > included);
    DA_CHECK(r->poster.last_height == included);
    DA_CHECK(dsdn_equal32(r->poster.last_id, r->id[0]));
    DA_CHECK(r->poster.last_matches);
    return NULL;
}

static inline const char *da_post_new(struct da_run *r, uint32_t cnt)
{
    for (uint32_t i = 0; i < cnt; i++) {
        r->blob = r->fixture->make_blob(r->fixture->self);
        DA_DO(da_send(r));
        DA_DO(da_await_inclusion(r));
    }
    return NULL;
}

/* ---- the cases; each starts with a poster that has read up to the head ---- */

static inline const char *da_idle_layer_is_polled(struct da_run *r)
{
    uint64_t responses = dsdn_da_health(r->poster.da).responses;
    DA_CHECK(responses > 0);
    DA_UNTIL(r, dsdn_da_health(r->poster.da).responses > responses + 1);
    DA_CHECK(!dsdn_da_health(r->poster.da).too_old);
    DA_CHECK(r->poster.blob_cnt == 0);
    return NULL;
}

static inline const char *da_posts_are_read_once_and_in_order(struct da_run *r)
{
    DA_DO(da_post_new(r, DA_POSTS));
    DA_UNTIL(r, dsdn_da_head(r->poster.da).height >= r->poster.last_height && da_is_idle(&r->poster));
    DA_CHECK(r->poster.blob_cnt == DA_POSTS);
    return NULL;
}

static inline const char *da_another_client_reads_the_same(struct da_run *r)
{
    DA_DO(da_post_new(r, DA_POSTS));
    DA_DO(da_open(r, &r->reader));
    DA_CHECK(dsdn_da_head(r->reader.da).height == 0 || dsdn_da_head(r->reader.da).height >= r->poster.last_height);
    DA_UNTIL(r, r->reader.next > r->poster.last_height);
    DA_CHECK(r->reader.blob_cnt == DA_POSTS);
    DA_CHECK(dsdn_equal32(r->reader.digest, r->poster.digest));
    return NULL;
}

static inline const char *da_seek_moves_both_ways(struct da_run *r)
{
    DA_DO(da_another_client_reads_the_same(r));
    struct dsdn_da *layer = r->reader.da;
    DA_CHECK(dsdn_da_seek(layer, 0, NULL, NULL) == DSDN_E_USAGE);
    DA_CHECK(dsdn_da_wanted(layer) == r->reader.next);

    DA_CHECK(dsdn_da_seek(layer, r->fixture->first, NULL, NULL) == DSDN_OK);
    r->reader = (struct da_client){.da = layer, .next = r->fixture->first};
    DA_UNTIL(r, r->reader.next > r->poster.last_height);
    DA_CHECK(dsdn_equal32(r->reader.digest, r->poster.digest));

    DA_CHECK(dsdn_da_seek(layer, r->fixture->first, NULL, NULL) == DSDN_OK);
    DA_CHECK(dsdn_da_seek(layer, r->poster.last_height, NULL, NULL) == DSDN_OK);
    r->reader = (struct da_client){.da = layer, .next = r->poster.last_height};
    DA_UNTIL(r, r->reader.next > r->poster.last_height);
    DA_CHECK(r->reader.blob_cnt == 1 && r->reader.last_matches);
    return NULL;
}

static inline const char *da_submitter_tracks_a_blob(struct da_run *r)
{
    const struct dsdn_submit *submit = dsdn_submitter_state(r->submitter);
    r->blob = r->fixture->make_blob(r->fixture->self);
    DA_CHECK(dsdn_submitter_post(r->submitter, &r->blob, 1, NULL) == DSDN_OK);
    DA_CHECK(dsdn_submitter_post(r->submitter, &r->blob, 1, NULL) == DSDN_E_USAGE);
    DA_UNTIL(r, submit->phase == DSDN_SUBMIT_DONE || submit->phase == DSDN_SUBMIT_FAILED);
    DA_CHECK(submit->phase == DSDN_SUBMIT_DONE);
    DA_CHECK(submit->height == r->poster.last_height && r->poster.last_matches);
    DA_CHECK(dsdn_submitter_spent(r->submitter).blobs == 1);
    DA_CHECK(dsdn_submitter_free_to_post(r->submitter));
    return NULL;
}

static inline const char *da_post_reports_the_head(struct da_run *r)
{
    uint64_t newest = 0, known = dsdn_da_head(r->poster.da).height;
    DA_CHECK(!r->post->ops->head(r->post, &newest));
    DA_CHECK(r->post->ops->ask_head(r->post, NULL) == DSDN_OK);
    DA_UNTIL(r, r->post->ops->head(r->post, &newest));
    DA_CHECK(newest >= known);
    DA_CHECK(!r->post->ops->head(r->post, &newest));
    return NULL;
}

static inline const char *da_cancelled_post_has_no_result(struct da_run *r)
{
    struct dsdn_da_result result;
    uint64_t responses = dsdn_da_health(r->poster.da).responses;
    r->blob = r->fixture->make_blob(r->fixture->self);
    DA_DO(da_send(r));
    r->post->ops->cancel(r->post);
    DA_UNTIL(r, dsdn_da_health(r->poster.da).responses > responses + 8);
    DA_CHECK(!r->post->ops->result(r->post, &result));
    return NULL;
}

static inline uint64_t da_failures(const struct dsdn_da *layer)
{
    struct dsdn_da_counter counter;
    uint64_t sum = 0;
    for (uint32_t i = 0; dsdn_da_counter(layer, i, &counter); i++) sum += counter.failures;
    return sum;
}

static inline const char *da_outage_is_reported_and_loses_nothing(struct da_run *r)
{
    DA_DO(da_post_new(r, 1));
    uint64_t failures = da_failures(r->poster.da);
    r->fixture->set_down(r->fixture->self, true);
    DA_UNTIL(r, dsdn_da_health(r->poster.da).cannot_post);
    DA_CHECK(da_failures(r->poster.da) > failures);
    r->fixture->set_down(r->fixture->self, false);
    DA_UNTIL(r, da_is_idle(&r->poster));
    DA_DO(da_post_new(r, 1));
    DA_DO(da_open(r, &r->reader));
    DA_UNTIL(r, r->reader.next > r->poster.last_height);
    DA_CHECK(r->reader.blob_cnt == 2 && dsdn_equal32(r->reader.digest, r->poster.digest));
    return NULL;
}

static inline const char *da_post_during_an_outage_fails(struct da_run *r)
{
    struct dsdn_da_result result;
    r->post->ops->close(r->post);
    r->post = NULL;
    DA_CHECK(r->poster.da->ops->post_open(r->poster.da, &(struct dsdn_da_post_options){.timeout_ms = 200}, &r->post, NULL) == 0);
    r->fixture->set_down(r->fixture->self, true);
    r->blob = r->fixture->make_blob(r->fixture->self);
    DA_DO(da_send(r));
    DA_UNTIL(r, r->post->ops->result(r->post, &result));
    DA_CHECK(result.meaning.outcome == DSDN_OUTCOME_LATER || result.meaning.outcome == DSDN_OUTCOME_UNKNOWN);
    DA_CHECK(result.error.code && *result.error.message && *result.meaning.advice);
    DA_CHECK(r->poster.blob_cnt == 0);
    return NULL;
}

static inline const char *da_requests_are_counted(struct da_run *r)
{
    struct dsdn_da_counter counter;
    struct dsdn_text text;
    uint32_t methods_used = 0;
    DA_DO(da_post_new(r, 1));
    for (uint32_t i = 0; dsdn_da_counter(r->poster.da, i, &counter); i++) {
        DA_CHECK(counter.method && *counter.method && counter.failures <= counter.calls);
        methods_used += counter.calls != 0;
    }
    DA_CHECK(methods_used >= 2); /* one to read and one to post */
    dsdn_text_init(&text, 1 << 20, 0);
    dsdn_da_write(r->poster.da, &text);
    const char *name = r->poster.da->name;
    bool named = dsdn_text_status(&text, NULL) == DSDN_OK && text.len && memmem(text.bytes, text.len, name, strlen(name));
    dsdn_text_free(&text);
    DA_CHECK(named);
    return NULL;
}

struct da_case {
    const char *name;
    const char *(*run)(struct da_run *r);
};

#define DA_CASE(name) {#name, da_##name}
static const struct da_case da_cases[] = {DA_CASE(idle_layer_is_polled),
                                          DA_CASE(posts_are_read_once_and_in_order),
                                          DA_CASE(another_client_reads_the_same),
                                          DA_CASE(seek_moves_both_ways),
                                          DA_CASE(submitter_tracks_a_blob),
                                          DA_CASE(post_reports_the_head),
                                          DA_CASE(cancelled_post_has_no_result),
                                          DA_CASE(outage_is_reported_and_loses_nothing),
                                          DA_CASE(post_during_an_outage_fails),
                                          DA_CASE(requests_are_counted)};
#define DA_CASE_CNT (sizeof da_cases / sizeof *da_cases)

static inline const char *da_begin(struct da_run *r)
{
    DA_DO(da_open(r, &r->poster));
    struct dsdn_da *layer = r->poster.da;
    DA_CHECK(layer->ops->post_open(layer, &(struct dsdn_da_post_options){.ns = NULL}, &r->post, NULL) == DSDN_OK);
    DA_CHECK(dsdn_submitter_new(layer, &(struct dsdn_submitter_options){.seed = 1}, &r->submitter, NULL) == DSDN_OK);
    DA_UNTIL(r, da_is_idle(&r->poster));
    return NULL;
}

static inline const char *da_case_run(const struct da_case *which, const struct da_fixture *fixture)
{
    struct da_run r = {.fixture = fixture};
    const char *failure = da_begin(&r);
    if (!failure) failure = which->run(&r);
    dsdn_submitter_free(r.submitter);
    if (r.post) r.post->ops->close(r.post);
    dsdn_da_close(r.poster.da);
    dsdn_da_close(r.reader.da);
    return failure;
}

#endif
