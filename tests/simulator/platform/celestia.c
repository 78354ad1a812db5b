/* celestia.c: the DA interface (adapters/da.h) over the simulated chain, in place of the Celestia client. */
#include "tests/simulator/platform/chain.h"

#include "adapters/account.h"
#include "adapters/celestia/cost.h"
#include "adapters/primary_proof.h"
#include "adapters/submit.h"
#include "log/source.h"

enum { POLL_MS = 1000, POST_TIMEOUT_MS = 180000, BROKEN_AFTER_MS = 30000, READ_AHEAD = 2048 };

struct reader {
    struct dsdn_da base;
    struct reader *next;
    struct process *process;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint32_t poll_ms;
    bool keeps_headers;
    uint64_t wanted, trusted; /* trusted: the newest verified height; 0: the node's head */
    uint64_t busy_until_ms;   /* a response is on its way */
    struct dsdn_da_head head;
    struct dsdn_da_health health;
    uint64_t failures, posts;
    struct timer poll;
    struct dsdn_buffer blobs;
};

struct post {
    struct dsdn_da_post base;
    struct reader *reader;
    uint8_t ns[DSDN_NAMESPACE_LEN];
    uint32_t timeout_ms;
    struct transaction *prepared;
    struct timer response, head_response;
    bool has_result, has_head;
    struct dsdn_da_result result;
    uint64_t head;
};

static struct reader *readers;

static bool reachable(const struct machine *m)
{
    return !celestia.down && !m->celestia_cut && !m->isolated;
}

static uint64_t visible_height(const struct machine *m)
{
    return celestia.height > m->celestia_lag ? celestia.height - m->celestia_lag : 1;
}

static uint64_t time_of(uint64_t height)
{
    uint64_t time_ms;
    uint8_t hash[32];
    celestia_header(height, &time_ms, hash);
    return time_ms;
}

/* ---- posting ---- */

static void on_response(struct timer *t)
{
    struct post *p = CONTAINER(t, struct post, response);
    chain_forget(p);
    p->has_result = true;
    process_notify(p->reader->process);
}

static void fail_after(struct post *p, uint64_t ms, enum dsdn_submit_outcome outcome, const char *message)
{
    p->result = (struct dsdn_da_result){.meaning = {outcome, "check the Celestia node"}, .error = DSDN_ERROR_INIT};
    dsdn_fail(&p->result.error, DSDN_E_AGAIN, "%s", message);
    timer_set(&p->response, sim.now_ms + ms);
}

static void on_included(void *post, uint64_t height)
{
    struct post *p = post;
    const struct machine *m = p->reader->process->machine;
    if (!reachable(m)) return;
    p->result = (struct dsdn_da_result){.meaning = {DSDN_OUTCOME_INCLUDED, ""}, .height = height};
    timer_set(&p->response, sim.now_ms + link_latency(m));
}

static struct transaction *copy_of(const struct transaction *t, struct dsdn_view views[DSDN_SUBMIT_BLOBS_MAX])
{
    for (uint32_t i = 0; i < t->cnt; i++) views[i] = (struct dsdn_view){t->blobs[i].bytes, t->blobs[i].len};
    return chain_transaction_new(t->ns, views, t->cnt);
}

static int post_send(struct dsdn_da_post *post, struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    struct machine *m = p->reader->process->machine;
    struct dsdn_view views[DSDN_SUBMIT_BLOBS_MAX];
    if (!p->prepared) return dsdn_fail(error, DSDN_E_USAGE, "no blobs were prepared");
    p->reader->posts++;
    if (!reachable(m)) {
        fail_after(p, link_latency(m), DSDN_OUTCOME_LATER, "no connection to the Celestia node");
        return DSDN_OK;
    }
    struct transaction *t = copy_of(p->prepared, views);
    struct celestia_fate fate = {.delay = sim_chance(celestia.late_percent) ? (uint32_t)sim_between(1, MEMPOOL_BLOCKS - 1) : 0};
    fate.lost = sim_chance(celestia.lost_percent);
    fate.unanswered = sim_chance(celestia.unanswered_percent);
    if (celestia.on_post) celestia.on_post(m, views, t->cnt, &fate);
    if (fate.refused)
        fail_after(p, link_latency(m), DSDN_OUTCOME_REFUSED, "the Celestia node rejected the transaction");
    else if (fate.unanswered)
        fail_after(p, sim_between(1, BROKEN_AFTER_MS), DSDN_OUTCOME_UNKNOWN, "the connection to the Celestia node broke");
    else
        fail_after(p, p->timeout_ms, DSDN_OUTCOME_UNKNOWN, "the Celestia node did not respond in time");
    t->sender = p;
    t->included = fate.unanswered ? NULL : on_included;
    chain_submit(t, fate.refused || fate.lost ? MEMPOOL_BLOCKS : fate.delay);
    return DSDN_OK;
}

static void post_cancel(struct dsdn_da_post *post)
{
    struct post *p = (struct post *)post;
    chain_forget(p);
    timer_cancel(&p->response);
    timer_cancel(&p->head_response);
    p->has_result = p->has_head = false;
}

static int post_prepare(struct dsdn_da_post *post, const struct dsdn_view *blobs, uint32_t cnt, uint8_t (*ids)[32],
                        struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    if (cnt > DSDN_SUBMIT_BLOBS_MAX) return dsdn_fail(error, DSDN_E_USAGE, "too many blobs");
    post_cancel(post);
    free(p->prepared);
    p->prepared = chain_transaction_new(p->ns, blobs, cnt);
    for (uint32_t i = 0; i < cnt; i++) memcpy(ids[i], p->prepared->blobs[i].commitment, 32);
    return DSDN_OK;
}

static void on_head_response(struct timer *t)
{
    struct post *p = CONTAINER(t, struct post, head_response);
    const struct machine *m = p->reader->process->machine;
    p->has_head = true;
    p->head = reachable(m) ? visible_height(m) : 0;
    process_notify(p->reader->process);
}

static int post_ask_head(struct dsdn_da_post *post, struct dsdn_error *error)
{
    struct post *p = (struct post *)post;
    (void)error;
    if (!p->head_response.slot && !p->has_head) timer_set(&p->head_response, sim.now_ms + 2 * link_latency(current->machine));
    return DSDN_OK;
}

static int post_run(struct dsdn_da_post *post, uint32_t wait_ms, struct dsdn_error *error)
{
    const struct post *p = (struct post *)post;
    (void)error;
    if (!p->has_result && !p->has_head && (p->response.slot || p->head_response.slot)) process_wait(wait_ms);
    return DSDN_OK;
}

static bool post_result(struct dsdn_da_post *post, struct dsdn_da_result *result)
{
    struct post *p = (struct post *)post;
    if (!p->has_result) return false;
    p->has_result = false;
    *result = p->result;
    return true;
}

static bool post_head(struct dsdn_da_post *post, uint64_t *height)
{
    struct post *p = (struct post *)post;
    if (!p->has_head) return false;
    p->has_head = false;
    *height = p->head;
    return true;
}

static struct dsdn_da_cost post_cost(const struct dsdn_da_post *post, const uint64_t *lens, uint32_t cnt)
{
    uint64_t gas = dsdn_celestia_gas(lens, cnt, 0);
    (void)post;
    return (struct dsdn_da_cost){gas, dsdn_celestia_fee(gas, DSDN_PRICE_MIN)};
}

static void post_release(void *post)
{
    post_cancel(post);
    free(((struct post *)post)->prepared);
    free(post);
}

static void post_close(struct dsdn_da_post *post)
{
    resource_remove(post);
    post_release(post);
}

static int post_open(struct dsdn_da *da, const struct dsdn_da_post_options *options, struct dsdn_da_post **post,
                     struct dsdn_error *error)
{
    static const struct dsdn_da_post_ops ops = {.prepare = post_prepare,
                                                .send = post_send,
                                                .ask_head = post_ask_head,
                                                .run = post_run,
                                                .result = post_result,
                                                .head = post_head,
                                                .cancel = post_cancel,
                                                .cost = post_cost,
                                                .close = post_close};
    struct post *p = malloc(sizeof *p);
    if (!p) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for posting blobs");
    *p = (struct post){.base.ops = &ops,
                       .reader = (struct reader *)da,
                       .timeout_ms = options->timeout_ms ? options->timeout_ms : POST_TIMEOUT_MS,
                       .response.fire = on_response,
                       .head_response.fire = on_head_response};
    memcpy(p->ns, options->ns ? options->ns : p->reader->ns, DSDN_NAMESPACE_LEN);
    resource_add(p, post_release);
    *post = &p->base;
    return DSDN_OK;
}

/* ---- reading ---- */

static void on_poll(struct timer *t)
{
    process_alert(CONTAINER(t, struct reader, poll)->process);
}

void celestia_alert_readers(void)
{
    for (struct reader *r = readers; r; r = r->next)
        if (r->wanted) timer_set(&r->poll, sim.now_ms + sim_between(1, r->poll_ms));
}

static void deliver(struct reader *r, struct dsdn_da_height *out)
{
    struct machine *m = r->process->machine;
    *out = (struct dsdn_da_height){.height = r->wanted++};
    celestia_header(out->height, &out->time_ms, out->hash);
    for (const struct transaction *t = chain_transactions(out->height); t; t = t->next) {
        if (memcmp(t->ns, r->ns, DSDN_NAMESPACE_LEN) != 0) continue;
        SIM_CHECK(!dsdn_buffer_reserve(&r->blobs, (out->blob_cnt + t->cnt) * sizeof *t->blobs, NULL), "out of memory");
        struct dsdn_da_blob *blobs = (void *)r->blobs.bytes;
        for (uint32_t i = 0; i < t->cnt; i++, out->blob_cnt++) {
            blobs[out->blob_cnt] = t->blobs[i];
            blobs[out->blob_cnt].index = out->blob_cnt;
        }
        out->blobs = blobs;
    }
    if (proofs_at(out->height)) {
        out->proof = proofs_at(out->height)->proof;
        out->step = proofs_at(out->height)->step;
    }
    if (out->height > r->trusted) r->trusted = out->height;
    if (r->keeps_headers && out->height > m->verified_height) m->verified_height = out->height;
    if (m->block_read_ms) r->busy_until_ms = sim.now_ms + m->block_read_ms;
}

static int try_next(struct reader *r, struct dsdn_da_height *height, enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    const struct machine *m = r->process->machine;
    unsigned long long wanted = r->wanted;
    *answer = DSDN_DA_FUTURE;
    if (sim.now_ms < r->busy_until_ms) return DSDN_E_AGAIN;
    r->health.cannot_read = r->health.cannot_post = !reachable(m);
    if (!reachable(m)) {
        r->failures++;
        *answer = DSDN_DA_UNAVAILABLE;
        return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: no connection to the Celestia node", wanted);
    }
    r->health.responses++;
    bool far_behind = r->head.height >= wanted + READ_AHEAD; /* then the real client does not ask for a newer head */
    if (!far_behind && visible_height(m) > r->head.height) r->head = (struct dsdn_da_head){visible_height(m), time_of(visible_height(m))};
    if (wanted > r->head.height) return DSDN_E_AGAIN;
    r->health.too_old = true;
    if (wanted < celestia.tail) {
        *answer = DSDN_DA_PRUNED;
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "height %llu: the Celestia node has pruned it", wanted);
    }
    if (r->trusted && wanted > r->trusted && sim.epoch_ms + sim.now_ms - time_of(r->trusted) > DSDN_PRIMARY_PERIOD * SECOND) {
        *answer = DSDN_DA_BAD_HEADER;
        return dsdn_fail(error, DSDN_E_UNVERIFIED, "height %llu: the trusted header has expired", wanted);
    }
    r->health.too_old = false;
    deliver(r, height);
    *answer = height->blob_cnt ? DSDN_DA_PRESENT : DSDN_DA_ABSENT;
    return DSDN_OK;
}

/* A daemon polls with a wait of 1 ms at every tick; that is not worth a switch. */
static int da_next(struct dsdn_da *da, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                   struct dsdn_error *error)
{
    struct reader *r = (struct reader *)da;
    *answer = DSDN_DA_UNAVAILABLE;
    if (!r->wanted) return dsdn_fail(error, DSDN_E_USAGE, "no height to read from was given");
    int rc = try_next(r, height, answer, error);
    if (!rc) return rc;
    if (wait_ms <= 1) {
        process_wait(0);
        return rc;
    }
    if (*answer == DSDN_DA_UNAVAILABLE && sim.idle_ms > SECOND) { /* this timer is late like an idle tick */
        process_wait(sim.idle_ms);
        return try_next(r, height, answer, error);
    }
    for (uint64_t until_ms = sim.now_ms + wait_ms; rc && sim.now_ms < until_ms; rc = try_next(r, height, answer, error)) {
        uint64_t pause = r->busy_until_ms > sim.now_ms ? r->busy_until_ms - sim.now_ms : r->poll_ms;
        process_wait(pause < until_ms - sim.now_ms ? pause : until_ms - sim.now_ms);
    }
    return rc;
}

static int da_seek(struct dsdn_da *da, uint64_t height, const struct dsdn_origin *trusted, struct dsdn_error *error)
{
    struct reader *r = (struct reader *)da;
    uint8_t hash[32];
    uint64_t time_ms;
    if (!height) return dsdn_fail(error, DSDN_E_USAGE, "heights begin at 1");
    r->wanted = height;
    r->health.too_old = false;
    if (!trusted) return DSDN_OK;
    SIM_CHECK(trusted->height <= celestia.height, "a process trusts height %llu, which does not exist", (unsigned long long)trusted->height);
    celestia_header(trusted->height, &time_ms, hash);
    SIM_CHECK(!trusted->height || dsdn_equal32(hash, trusted->hash), "a process trusts a false header");
    if (trusted->height > r->trusted) r->trusted = trusted->height;
    r->head = (struct dsdn_da_head){0, 0};
    r->busy_until_ms = sim.now_ms + 2 * link_latency(r->process->machine);
    return DSDN_OK;
}

static uint64_t da_wanted(const struct dsdn_da *da)
{
    return ((const struct reader *)da)->wanted;
}

static struct dsdn_da_head da_head(const struct dsdn_da *da)
{
    return ((const struct reader *)da)->head;
}

static struct dsdn_da_health da_health(const struct dsdn_da *da)
{
    return ((const struct reader *)da)->health;
}

static bool da_counter(const struct dsdn_da *da, uint32_t index, struct dsdn_da_counter *counter)
{
    const struct reader *r = (const struct reader *)da;
    *counter = (struct dsdn_da_counter){.method = "read", .calls = r->health.responses + r->failures, .failures = r->failures};
    if (index == 1) *counter = (struct dsdn_da_counter){.method = "post", .calls = r->posts};
    return index <= 1;
}

static void da_write(const struct dsdn_da *da, struct dsdn_text *t)
{
    dsdn_text_open(t, '{');
    dsdn_text_member_string(t, "endpoint", da->name);
    dsdn_text_close(t, '}');
}

static void reader_release(void *reader)
{
    struct reader *r = reader, **link = &readers;
    while (*link != r) link = &(*link)->next;
    *link = r->next;
    timer_cancel(&r->poll);
    dsdn_buffer_free(&r->blobs);
    free(r);
}

static void da_close(struct dsdn_da *da)
{
    resource_remove(da);
    reader_release(da);
}

int dsdn_primary_open(const struct dsdn_primary_options *o, struct dsdn_da **da, struct dsdn_error *error)
{
    static const struct dsdn_da_ops ops = {.next = da_next,
                                           .seek = da_seek,
                                           .wanted = da_wanted,
                                           .head = da_head,
                                           .health = da_health,
                                           .post_open = post_open,
                                           .counter = da_counter,
                                           .write = da_write,
                                           .close = da_close};
    struct reader *r = malloc(sizeof *r);
    *da = NULL;
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the Celestia client");
    *r = (struct reader){.base = {.ops = &ops, .kind = DSDN_DA_PRIMARY, .name = CELESTIA_URL},
                         .next = readers,
                         .process = current,
                         .poll_ms = o->poll_ms ? o->poll_ms : POLL_MS,
                         .keeps_headers = o->state_dir != NULL,
                         .trusted = o->state_dir ? current->machine->verified_height : 0,
                         .poll.fire = on_poll};
    memcpy(r->ns, o->ns, DSDN_NAMESPACE_LEN);
    readers = r;
    resource_add(r, reader_release);
    *da = &r->base;
    return o->from ? da_seek(*da, o->from, o->pin.height > o->trusted.height ? &o->pin : &o->trusted, error) : DSDN_OK;
}

/* This chain has no accounts, so the balance stays unknown. */
WRAP(void, dsdn_celestia_account_turn, (struct dsdn_celestia_account * a, const struct dsdn_primary_options *node, uint64_t now_ms))
{
    (void)a, (void)node, (void)now_ms;
}

WRAP(int, dsdn_primary_prove,
     (const struct dsdn_primary_span *span, struct dsdn_archive_writer *archive, uint32_t *set, struct dsdn_error *error))
{
    (void)span, (void)archive, (void)set;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the simulated Celestia has no proofs");
}
