#include "products/network/node/private.h"

#include "roles/dsdn.h"
#include "sinks/node/duty_read.h"
#include "sinks/transfer/credit.h"

#include <stdlib.h>
#include <sys/param.h>

enum {
    READERS = 4096,
    SESSIONS = 8,      /* of one key that can have a payer at a time */
    VERDICTS = 4,      /* chunks of one key whose verdict is cached ... */
    VERDICT_MS = 1000, /* ... for this long */
    RECHECK_MS = 250,
    SAVE_PAYMENT_MS = 1000,
    SAVE_CHARGES_MS = 30000, /* a crash forgets the charges of this long */
    FILE_MAX = 1 << 30,
};

struct reader {
    struct paid_session {
        uint8_t id[16], account[32];
        uint64_t shown_ms;
        bool is_customer;    /* the account has signed nothing: the reader has only named it */
        bool is_served;      /* then: the log shows that the reader runs a workload of it ... */
        uint64_t recheck_ms; /* ... and is asked again at this time */
    } sessions[SESSIONS];
    struct verdict {
        uint32_t chunk;
        bool is_duty;
        uint8_t customer[32]; /* zeros: none */
        uint64_t until_ms;
    } verdicts[VERDICTS];
};

/* ---- the file ---- */

static void save(struct node_service *p)
{
    struct reads *reads = &p->reads;
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct dsdn_buffer file = {.bytes = NULL};
    char path[4096];
    reads->saved_ms = clock_ticks();
    reads->paid = false;
    reads->unsaved = node_path(p->options, "credits", path, &why) ||
                     dsdn_credits_encode(&reads->credits, &file, &why) ||
                     dsdn_io_write_file(&dsdn_io_system, path, file.bytes, file.len, &why);
    dsdn_buffer_free(&file);
    if (reads->unsaved)
        dsdn_trouble_on(&p->host.lines, &reads->saving, "reads", why.message,
                        "a restart now would lose what readers have paid");
    else
        dsdn_trouble_off(&p->host.lines, &reads->saving, "reads");
}

int reads_open(struct node_service *p, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    char path[4096];
    uint8_t *bytes = NULL;
    size_t len;
    p->reads.throttle.mbit = p->options->free_mbit ? p->options->free_mbit : NODE_FREE_MBIT;
    p->reads.readers = calloc(READERS, sizeof *p->reads.readers);
    if (!p->reads.readers) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for readers");
    int rc = node_path(p->options, "credits", path, error);
    if (rc) return rc;
    rc = dsdn_io_read_file(&dsdn_io_system, path, FILE_MAX, &bytes, &len, &why);
    if (!rc) rc = dsdn_credits_decode(&p->reads.credits, (struct dsdn_view){bytes, len}, &why);
    free(bytes);
    if (rc && rc != DSDN_E_NOT_FOUND)
        dsdn_line(&p->host.lines, DSDN_WARN, "reads", "%s: %s; the credits of readers start from zero", path,
                  why.message);
    return DSDN_OK;
}

void reads_close(struct node_service *p)
{
    while (p->reads.throttle.cnt) {
        struct request *r = dsdn_throttle_remove(&p->reads.throttle, 0);
        dsdn_carry_release(p->carrier, &r->in);
    }
    if (p->reads.unsaved) save(p);
    dsdn_credits_free(&p->reads.credits);
    free(p->reads.readers);
}

void reads_applied(void *self, const struct dsdn_engine *engine, const struct dsdn_prepared *batch)
{
    struct node_service *p = self;
    if (dsdn_credits_applied(&p->reads.credits, dsdn_engine_state(engine), batch, p->key.public_key))
        p->reads.unsaved = p->reads.paid = true;
}

/* ---- who pays ---- */

static struct reader *reader_of(const struct request *r)
{
    return &r->program->reads.readers[r->job.peer.slot % READERS];
}

/* The entry of the request's session, or else the oldest. */
static struct paid_session *entry_for(const struct request *r)
{
    struct paid_session *all = reader_of(r)->sessions, *oldest = all;
    for (struct paid_session *s = all; s < all + SESSIONS; s++) {
        if (memcmp(s->id, r->job.ask.session, sizeof s->id) == 0) return s;
        if (s->shown_ms < oldest->shown_ms) oldest = s;
    }
    return oldest;
}

/* The worker has checked the voucher. */
static void note_payer(const struct request *r)
{
    struct paid_session *s = entry_for(r);
    memcpy(s->id, r->job.ask.session, sizeof s->id);
    memcpy(s->account, r->job.ask.peer, 32);
    s->shown_ms = clock_ticks();
    s->is_customer = dsdn_is_customer_mark(r->job.ask.signature);
    s->recheck_ms = 0;
}

/* A customer has signed nothing for this reader, so it gets no advance: it spends only what it has paid. */
static bool has_prepaid(struct node_service *p, const uint8_t customer[32])
{
    return dsdn_credits_of(&p->reads.credits, customer) > 0;
}

static bool may_charge(struct node_service *p, const struct request *r, struct paid_session *s)
{
    const struct dsdn_state *state = host_state(&p->host);
    if (!s->is_customer) return dsdn_credits_allow(&p->reads.credits, state, s->account, clock_ticks());
    if (!has_prepaid(p, s->account)) return false;
    if (clock_ticks() >= s->recheck_ms) {
        s->is_served = dsdn_read_is_for_run(state, r->job.peer.id, s->account);
        s->recheck_ms = clock_ticks() + RECHECK_MS;
    }
    return s->is_served;
}

static bool find_payer(struct node_service *p, struct request *r)
{
    struct paid_session *s = entry_for(r);
    if (memcmp(s->id, r->job.ask.session, sizeof s->id) != 0 || dsdn_zero32(s->account) ||
        !may_charge(p, r, s))
        return false;
    memcpy(r->payer, s->account, 32);
    return true;
}

static const struct verdict *verdict_on(const struct dsdn_state *s, const struct request *r, uint32_t chunk)
{
    struct verdict *v = &reader_of(r)->verdicts[chunk % VERDICTS];
    uint64_t now_ms = clock_ticks();
    if (v->chunk == chunk && now_ms < v->until_ms) return v;
    *v = (struct verdict){
        .chunk = chunk, .is_duty = dsdn_read_is_duty(s, r->job.peer.id, chunk), .until_ms = now_ms + VERDICT_MS};
    const uint8_t *customer = v->is_duty ? NULL : dsdn_read_customer(s, r->job.peer.id, chunk);
    if (customer) memcpy(v->customer, customer, 32);
    return v;
}

static bool find_customer(struct node_service *p, struct request *r, const struct verdict *v)
{
    if (dsdn_zero32(v->customer) || !has_prepaid(p, v->customer)) return false;
    memcpy(r->payer, v->customer, 32);
    return true;
}

/* ---- requests ---- */

/* False: the read has to share the free rate.  What the log does not know as a chunk is the result of a
 * workload, which is paid for. */
static bool serve_with_priority(struct node_service *p, struct request *r)
{
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t chunk = dsdn_read_price(s) ? dsdn_chunk_find(s, r->job.ask.chunk) : DSDN_NO_ROW;
    bool exempt = chunk == DSDN_NO_ROW || clock_ticks() > r->job.ask.deadline_ms;
    bool charged = !exempt && find_payer(p, r);
    if (!exempt && !charged) {
        const struct verdict *v = verdict_on(s, r, chunk);
        charged = find_customer(p, r, v);
        if (!charged && !v->is_duty) return false;
    }
    r->job.terms = charged ? DSDN_READ_CHARGED : DSDN_READ_FREE;
    node_request_serve(r, exempt || charged ? WORK_USER : WORK_HEAL);
    return true;
}

static void serve_at_free_rate(struct node_service *p)
{
    for (struct request *r; (r = dsdn_throttle_next(&p->reads.throttle, clock_ticks()));)
        node_request_serve(r, WORK_HEAL);
}

static void enqueue(struct node_service *p, struct request *r)
{
    const struct dsdn_state *s = host_state(&p->host);
    uint32_t size = dsdn_chunk_at(s, dsdn_chunk_find(s, r->job.ask.chunk))->size;
    const struct dsdn_throttled read = {r, r->in.from, r->job.peer.slot, MIN(size, DSDN_LEAF_BYTES)};
    if (dsdn_throttle_add(&p->reads.throttle, read)) {
        serve_at_free_rate(p);
        return;
    }
    r->job.status = DSDN_STATUS_BUSY;
    node_request_serve(r, WORK_USER);
}

void reads_take(struct node_service *p, struct request *r)
{
    if (r->job.ask.kind == DSDN_ASK_CREDIT)
        r->job.credit = dsdn_credits_of(&p->reads.credits, r->job.ask.peer);
    if (r->job.ask.kind != DSDN_ASK_GET)
        node_request_serve(r, WORK_USER);
    else if (!serve_with_priority(p, r))
        enqueue(p, r);
}

void reads_done(struct node_service *p, const struct request *r)
{
    struct dsdn_reply reply;
    bool counts = r->job.ask.kind == DSDN_ASK_GET || r->job.ask.kind == DSDN_ASK_CREDIT;
    if (!counts || !r->len || dsdn_reply_decode(r->room, r->len, &reply, NULL) ||
        reply.status != DSDN_STATUS_OK)
        return;
    if (reply.kind == DSDN_ASK_CREDIT) {
        note_payer(r);
    } else if (r->job.terms == DSDN_READ_CHARGED) {
        dsdn_credits_charge(&p->reads.credits, r->payer, (uint32_t)reply.bytes.len);
        p->reads.charged_bytes += reply.bytes.len;
        p->reads.unsaved = true;
    } else {
        p->reads.unpaid_bytes += reply.bytes.len;
    }
}

/* A voucher, a payment or an assignment may have arrived for a read that waits. */
void reads_step(struct node_service *p)
{
    struct reads *reads = &p->reads;
    for (uint32_t at = 0; at < reads->throttle.cnt;) {
        struct request *r = reads->throttle.queue[at].request;
        r->job.terms = DSDN_READ_THROTTLED;
        if (serve_with_priority(p, r))
            (void)dsdn_throttle_remove(&reads->throttle, at);
        else
            at++;
    }
    serve_at_free_rate(p);
    if (!reads->unsaved ||
        clock_ticks() - reads->saved_ms < (reads->paid ? SAVE_PAYMENT_MS : SAVE_CHARGES_MS))
        return;
    dsdn_credits_settle(&reads->credits, dsdn_follow_settled(p->host.follower.follow));
    save(p);
}
