/* lookup.c: finds a transaction in the log, and its outcome. */
#include "client/wallet/history.h"

/* Calls `visit` for each signed transaction from batch `from` on, until it returns something other than OK. */
typedef int visit_fn(void *self, uint64_t sequence, struct dsdn_view bytes, const struct dsdn_bundle *bundle, struct dsdn_error *error);
enum { SCAN_DONE = 1 << 20 };

static int scan(const struct wallet_log *log, uint64_t from, visit_fn *visit, void *self, struct dsdn_error *error)
{
    struct dsdn_buffer buffer = {.len = 0};
    int rc = DSDN_OK;
    for (uint64_t sequence = from > log->first ? from : log->first; !rc && sequence < log->end; sequence++) {
        struct dsdn_batch batch;
        rc = wallet_log_read(log, sequence, &buffer, &batch, error);
        const uint8_t *at = batch.body;
        for (uint32_t i = 0; !rc && i < batch.header.bundle_count; i++) {
            const uint8_t *begin = at;
            struct dsdn_bundle bundle;
            rc = dsdn_bundle_next(batch.bytes, &at, batch.body + batch.header.body_len, &bundle, error);
            if (!rc && bundle.kind != DSDN_BUNDLE_AUTHORITY) rc = visit(self, sequence, (struct dsdn_view){begin, (size_t)(at - begin)}, &bundle, error);
        }
    }
    dsdn_buffer_free(&buffer);
    return rc == SCAN_DONE ? DSDN_OK : rc;
}

/* ---- the outcome ---- */

struct trace {
    struct transaction *tx;
    uint64_t first;   /* batch with this author and nonce; UINT64_MAX: none */
    uint64_t fee;     /* of forced inclusion, in this batch */
    bool spent;       /* the nonce */
    bool following;   /* the events that are running decide the outcome */
    dsdn_outcome *to; /* where the first of them that is not OK goes */
};

static int find_nonce(void *self, uint64_t sequence, struct dsdn_view bytes, const struct dsdn_bundle *bundle, struct dsdn_error *error)
{
    struct trace *t = self;
    (void)bytes, (void)error;
    if (bundle->nonce != t->tx->bundle.nonce || !dsdn_equal32(bundle->author, t->tx->bundle.author)) return DSDN_OK;
    t->first = sequence;
    return SCAN_DONE;
}

static bool is_open(void *self, const struct dsdn_state *s, const struct dsdn_header *next)
{
    (void)s, (void)next;
    return !((struct trace *)self)->spent;
}

/* A transaction that is refused for its fee keeps its nonce, so it may appear again, and another may take its place. */
static void begin_bundle(struct trace *t, const struct wallet_step *step)
{
    struct transaction *tx = t->tx;
    const struct dsdn_header *h = &step->batch->batch.header;
    uint8_t id[32];
    t->following = false;
    if (t->spent || step->own->bundle.nonce != tx->bundle.nonce) return;
    dsdn_bundle_message(h->genesis, &step->own->bundle, id);
    t->spent = tracker_nonce_spent(step->state, &tx->bundle);
    bool same = dsdn_equal32(id, tx->id);
    if (!same && !t->spent) return;
    t->following = true;
    t->to = same ? &tx->outcome : &tx->replacement_outcome;
    *t->to = DSDN_OUTCOME_OK;
    tx->status = same ? TRANSACTION_APPLIED : TRANSACTION_REPLACED;
    tx->sequence = h->sequence;
    tx->time_ms = h->time_ms;
    tx->rate = usd_rate_of(step->state, h->time_ms);
    tx->fee = same ? t->fee + step->fee : 0;
    if (!same) memcpy(tx->replacement, id, 32);
}

static void follow(void *self, const struct wallet_step *step)
{
    struct trace *t = self;
    if (step->step->kind == DSDN_STEP_SCHEDULE) t->fee = step->own && step->own->bundle.nonce == t->tx->bundle.nonce ? step->fee : 0;
    if (step->own && step->step->kind == DSDN_STEP_NONCE) begin_bundle(t, step);
    if (!step->own || step->step->kind != DSDN_STEP_EVENT || !t->following) return;
    if (!*t->to) *t->to = step->step->outcome;
    if (t->tx->status == TRANSACTION_REPLACED) return;
    t->tx->fee += step->fee;
    if (t->tx->outcome) t->tx->status = TRANSACTION_FAILED;
}

int wallet_trace(const struct wallet_log *log, uint64_t since, struct transaction *tx, struct dsdn_error *error)
{
    struct trace t = {.tx = tx, .first = UINT64_MAX};
    int rc = scan(log, since, find_nonce, &t, error);
    if (rc) return rc;
    tx->status = TRANSACTION_EXPIRED; /* unless it appears: its nonce has left the window */
    if (t.first != UINT64_MAX) rc = wallet_replay(log, t.first, &(struct wallet_watcher){tx->bundle.author, is_open, follow, &t, NULL, false}, error);
    if (rc) return rc;
    bool undecided = tx->status == TRANSACTION_EXPIRED || tx->outcome == DSDN_OUTCOME_DUPLICATE || tx->outcome == DSDN_OUTCOME_STALE;
    if (undecided && since < log->first) return wallet_fail_pruned(log, error);
    tx->final = t.spent && tx->sequence < log->settled;
    return DSDN_OK;
}

/* ---- by ID ---- */

struct search {
    const uint8_t *genesis;
    const char *prefix;
    struct transaction *tx;
    uint64_t sequence; /* UINT64_MAX: not found */
};

static int find_id(void *self, uint64_t sequence, struct dsdn_view bytes, const struct dsdn_bundle *bundle, struct dsdn_error *error)
{
    struct search *s = self;
    uint8_t id[32];
    dsdn_bundle_message(s->genesis, bundle, id);
    if (!transaction_id_begins(id, s->prefix)) return DSDN_OK;
    if (s->sequence != UINT64_MAX)
        return dsdn_equal32(id, s->tx->id) ? DSDN_OK : dsdn_fail(error, DSDN_E_USAGE, "several transactions begin with %s; give more digits", s->prefix);
    s->sequence = sequence;
    int rc = transaction_open(s->tx, s->genesis, bytes, error);
    return !rc && strlen(s->prefix) == 64 ? SCAN_DONE : rc;
}

int wallet_search(const struct wallet_log *log, const uint8_t genesis[32], const char *prefix, struct transaction *tx, struct dsdn_error *error)
{
    struct search s = {genesis, prefix, tx, UINT64_MAX};
    int rc = scan(log, log->first, find_id, &s, error);
    if (rc) return rc;
    if (s.sequence != UINT64_MAX) return wallet_trace(log, s.sequence, tx, error);
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "this wallet did not sign transaction %s, and it is not in the log%s", prefix,
                     log->first ? ", of which this home has only the newer part" : "");
}
