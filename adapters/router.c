#include "adapters/router.h"

#include "net/clock.h"

enum {
    STILL_MS = 30000,   /* without a new block, Celestia does not work */
    GIVE_UP_MS = 60000, /* for a batch to be certified */
    FAILED_MS = 300000, /* after that the layer does not work for so long, unless it certifies one */
    TURN_MS = 3000,     /* an offered batch and a repair take turns of this length */
    NAME_CAP = 4096
};

#define FOR_EACH_FALLBACK(r, kind)                                                                           \
    for (enum dsdn_da_kind kind = DSDN_DA_QUORUM; kind < DSDN_DA_KIND_CNT; kind++)                           \
        if ((r)->layers[kind])

/* ---- opening ---- */

static int add_fallback(struct dsdn_router *r, const char *name, const struct dsdn_fallback_log *log, struct dsdn_error *error)
{
    struct dsdn_da *da;
    int rc = dsdn_fallback_open(name, log, &da, error);
    if (rc) return rc;
    if (r->layers[da->kind]) {
        dsdn_da_close(da);
        return dsdn_fail(error, DSDN_E_USAGE, "at most one quorum and one emergency store can be given");
    }
    r->layers[da->kind] = da;
    return da->ops->post_open(da, &(struct dsdn_da_post_options){.timeout_ms = GIVE_UP_MS}, &r->lanes[da->kind].post, error);
}

int dsdn_router_open_fallback(struct dsdn_router *r, const char *names, const struct dsdn_fallback_log *log,
                              struct dsdn_error *error)
{
    char name[NAME_CAP];
    int rc = DSDN_OK;
    while (!rc && names && *(names += strspn(names, " "))) {
        size_t len = strcspn(names, " ");
        if (len >= sizeof name) return dsdn_fail(error, DSDN_E_USAGE, "the addresses of a fallback layer are too long");
        memcpy(name, names, len);
        name[len] = 0;
        names += len;
        rc = add_fallback(r, name, log, error);
    }
    return rc;
}

void dsdn_router_close_fallback(struct dsdn_router *r)
{
    FOR_EACH_FALLBACK (r, kind) {
        struct dsdn_da_post *post = r->lanes[kind].post;
        if (post) post->ops->close(post);
        dsdn_da_close(r->layers[kind]);
        r->layers[kind] = NULL;
        r->lanes[kind] = (struct dsdn_router_lane){.post = NULL};
    }
}

void dsdn_router_close(struct dsdn_router *r)
{
    dsdn_router_close_fallback(r);
    dsdn_da_close(r->layers[DSDN_DA_PRIMARY]);
    *r = (struct dsdn_router){.layers = {NULL}};
}

/* ---- health ---- */

void dsdn_router_watch_head(struct dsdn_router *r)
{
    uint64_t head = dsdn_da_head(r->layers[DSDN_DA_PRIMARY]).height;
    if (head != r->primary.head || !r->primary.head_ms) r->primary.head_ms = clock_ticks();
    r->primary.head = head;
}

bool dsdn_router_watch_responses(struct dsdn_router *r, bool waiting)
{
    uint64_t responses = dsdn_da_health(r->layers[DSDN_DA_PRIMARY]).responses;
    bool responded = responses != r->primary.responses;
    if (responded || !waiting || !r->primary.responded_ms) r->primary.responded_ms = clock_ticks();
    r->primary.responses = responses;
    return responded;
}

uint64_t dsdn_router_silence_ms(const struct dsdn_router *r)
{
    return r->primary.responded_ms ? clock_ticks() - r->primary.responded_ms : 0;
}

bool dsdn_router_works(const struct dsdn_router *r, enum dsdn_da_kind kind)
{
    if (!r->layers[kind]) return false;
    struct dsdn_da_health health = dsdn_da_health(r->layers[kind]);
    if (kind == DSDN_DA_PRIMARY) return !health.cannot_read && clock_ticks() - r->primary.head_ms <= STILL_MS;
    uint64_t failed_ms = r->lanes[kind].failed_ms;
    return !health.cannot_post && (!failed_ms || clock_ticks() - failed_ms >= FAILED_MS);
}

enum dsdn_da_kind dsdn_router_route(const struct dsdn_router *r, bool primary_usable)
{
    enum dsdn_da_kind last = DSDN_DA_PRIMARY;
    if (primary_usable) return DSDN_DA_PRIMARY;
    FOR_EACH_FALLBACK (r, kind) {
        if (dsdn_router_works(r, kind)) return kind;
        last = kind;
    }
    return last;
}

bool dsdn_router_is_current(const struct dsdn_router *r, uint64_t batch_cnt)
{
    bool readable = false;
    FOR_EACH_FALLBACK (r, kind) {
        if (dsdn_da_head(r->layers[kind]).height > batch_cnt) return false;
        readable = readable || !dsdn_da_health(r->layers[kind]).cannot_read;
    }
    return readable;
}

static void write_counters(const struct dsdn_da *da, struct dsdn_text *t)
{
    struct dsdn_da_counter counter;
    dsdn_text_open(t, '{');
    for (uint32_t i = 0; dsdn_da_counter(da, i, &counter); i++) {
        if (!counter.calls) continue;
        dsdn_text_key(t, counter.method);
        dsdn_text_open(t, '{');
        dsdn_text_member_u64(t, "calls", counter.calls);
        dsdn_text_member_u64(t, "failures", counter.failures);
        dsdn_text_member_u64(t, "microseconds", counter.microseconds);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, '}');
}

void dsdn_router_write(const struct dsdn_router *r, struct dsdn_text *t)
{
    dsdn_text_open(t, '[');
    FOR_EACH_FALLBACK (r, kind) {
        dsdn_text_open(t, '{');
        dsdn_text_member_string(t, "layer", dsdn_da_kind_name(kind));
        dsdn_text_key(t, "works");
        dsdn_text_bool(t, dsdn_router_works(r, kind));
        dsdn_text_key(t, "members");
        dsdn_da_write(r->layers[kind], t);
        dsdn_text_key(t, "operations");
        write_counters(r->layers[kind], t);
        dsdn_text_close(t, '}');
    }
    dsdn_text_close(t, ']');
}

/* ---- reading the fallback layers ---- */

void dsdn_router_activate(struct dsdn_router *r, bool active, bool share)
{
    FOR_EACH_FALLBACK (r, kind) dsdn_fallback_activate(r->layers[kind], active, share);
}

static void withdraw(struct dsdn_router_lane *lane)
{
    lane->post->ops->cancel(lane->post);
    lane->len = 0;
}

/* Members that respond may still refuse, or have signed another batch, so only certificates show that a layer works. */
static void track(struct dsdn_router_lane *lane)
{
    struct dsdn_da_result result;
    uint64_t now_ms = clock_ticks();
    if (lane->post->ops->result(lane->post, &result)) {
        lane->len = 0;
        if (result.meaning.outcome == DSDN_OUTCOME_INCLUDED) lane->failed_ms = lane->waiting_ms = 0;
    }
    if (now_ms - lane->offered_ms > TURN_MS) lane->waiting_ms = 0;
    if (!lane->waiting_ms || now_ms - lane->waiting_ms < GIVE_UP_MS) return;
    lane->failed_ms = now_ms;
    lane->waiting_ms = 0;
    withdraw(lane);
}

int dsdn_router_read(struct dsdn_router *r, enum dsdn_da_kind kind, uint64_t sequence, dsdn_router_take *take, void *self,
                     struct dsdn_error *error)
{
    struct dsdn_da *da = r->layers[kind];
    struct dsdn_da_height height;
    enum dsdn_da_answer answer = DSDN_DA_PRESENT;
    if (!da) return DSDN_OK;
    int rc = dsdn_da_seek(da, sequence + 1, NULL, error);
    while (!rc && !(rc = dsdn_da_next(da, 0, &height, &answer, error))) rc = take(self, kind, &height, error);
    track(&r->lanes[kind]);
    return rc == DSDN_E_AGAIN && answer == DSDN_DA_FUTURE ? DSDN_OK : rc;
}

/* ---- certifying ---- */

/* A batch that the layer cannot take, because the log has no signers for it, is left alone. */
static int send_batch(struct dsdn_router_lane *lane, struct dsdn_view batch, bool offered, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t id[1][32];
    int rc = lane->post->ops->prepare(lane->post, &batch, 1, id, &why);
    if (rc && rc != DSDN_E_NO_MEMORY) return DSDN_OK;
    if (!rc) rc = lane->post->ops->send(lane->post, &why);
    if (rc) {
        withdraw(lane);
        if (error) *error = why;
        return rc;
    }
    memcpy(lane->header, batch.bytes, DSDN_HEADER_LEN);
    lane->len = batch.len;
    lane->offered = offered;
    lane->sent_ms = clock_ticks();
    return DSDN_OK;
}

static bool is_certifying(const struct dsdn_router_lane *lane, struct dsdn_view batch)
{
    return lane->len && lane->len == batch.len && memcmp(lane->header, batch.bytes, DSDN_HEADER_LEN) == 0;
}

static bool has_had_its_turn(const struct dsdn_router_lane *lane)
{
    return clock_ticks() - lane->sent_ms >= TURN_MS;
}

int dsdn_router_offer(struct dsdn_router *r, enum dsdn_da_kind kind, struct dsdn_view batch, struct dsdn_error *error)
{
    struct dsdn_router_lane *lane = &r->lanes[kind];
    if (!lane->post || !batch.len) return DSDN_OK;
    lane->offered_ms = clock_ticks();
    if (!lane->waiting_ms) lane->waiting_ms = lane->offered_ms;
    if (lane->len && (lane->offered ? is_certifying(lane, batch) : !has_had_its_turn(lane))) return DSDN_OK;
    return send_batch(lane, batch, true, error);
}

void dsdn_router_withdraw_others(struct dsdn_router *r, struct dsdn_view batch)
{
    FOR_EACH_FALLBACK (r, kind) {
        struct dsdn_router_lane *lane = &r->lanes[kind];
        if (lane->len && lane->offered && !is_certifying(lane, batch)) withdraw(lane);
    }
}

bool dsdn_router_is_busy(const struct dsdn_router *r, enum dsdn_da_kind kind)
{
    return r->lanes[kind].len != 0;
}

bool dsdn_router_may_repair(const struct dsdn_router *r, enum dsdn_da_kind kind)
{
    const struct dsdn_router_lane *lane = &r->lanes[kind];
    return lane->post && (!lane->len || (lane->offered && has_had_its_turn(lane)));
}

int dsdn_router_repair(struct dsdn_router *r, enum dsdn_da_kind kind, struct dsdn_view batch, struct dsdn_error *error)
{
    return r->lanes[kind].post ? send_batch(&r->lanes[kind], batch, false, error) : DSDN_OK;
}
