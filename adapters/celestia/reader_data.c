/* reader_data.c: the shares of the namespace at one height.
 *
 * There are two ways to read them: share.GetNamespaceData, and share.GetRow for each row whose range contains
 * the namespace (row.h).  Both end in the same verification.  A narrow square is tried the first way first.
 * A wide one is read by rows first, because a light node cannot serve its namespace data: the bridge reserves
 * memory for the whole square, which exceeds the 16 MiB that libp2p allows a stream.
 *
 * When a way fails at every endpoint, stays silent or only trickles, the other one is tried.  The caller is told
 * when both have failed.  A response that does not verify is reported at once: the node is not merely unable to answer.
 * A rate limit is no reason to change the way, because rows take more requests and many times the bytes.
 * Nor is an outage.  So after a refusal without a reason, the way changes only if the node serves its head and then refuses again. */
#include "adapters/celestia/reader_private.h"

#include "adapters/celestia/base64.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    WIDE_K = 256,    /* the narrowest square that is read by rows first */
    ROWS_AT_ONCE = 8 /* open requests of one height */
};

enum way { WHOLE, BY_ROWS, WAYS };

/* How long a way may stay silent at first, in units of the reader's silence_ms.  A light node gives each of its
 * sources a minute and starts over when the client hangs up, so the limit grows each time that it is reached. */
static const uint32_t first_patience[WAYS] = {[WHOLE] = 1, [BY_ROWS] = 4};
enum { PATIENCE_GROWTH = 4, PATIENCE_MAX = 64 };

struct part {
    struct fetch fetch;
    void *memory; /* of the verified row; NULL: it has not arrived */
};

struct transfer {
    uint32_t first, row_cnt; /* the rows whose range contains the namespace */
    enum way way;
    bool second; /* the other way has failed in this round, as s->data says */
    bool silent; /* a request of this way was given up */
    uint64_t busy_ms; /* when this way was last refused without a reason; 0: never */
    uint32_t patience[WAYS];
    struct fetch whole;
    struct dsdn_rows_answer answer;  /* WHOLE: verified */
    struct part *parts;              /* BY_ROWS: row_cnt of them; verified rows outlast a failure */
    struct dsdn_namespace_row *rows; /* of the parts */
};

static uint32_t width_of(const struct slot *s)
{
    return s->block.block.dah.row_cnt / 2;
}

static enum way first_way(const struct slot *s)
{
    return width_of(s) >= WIDE_K ? BY_ROWS : WHOLE;
}

/* ---- requests ----------------------------------------------------------------------------------- */

static void end_fetch(struct dsdn_reader *r, struct fetch *f)
{
    r->data_calls -= f->call != NULL;
    dsdn_rpc_end_call(r->rpc, f->call);
    *f = (struct fetch){.call = NULL};
}

static void end_requests(struct dsdn_reader *r, struct transfer *t)
{
    end_fetch(r, &t->whole);
    for (uint32_t i = 0; t->parts && i < t->row_cnt; i++) end_fetch(r, &t->parts[i].fetch);
}

static void free_parts(struct transfer *t)
{
    for (uint32_t i = 0; t->parts && i < t->row_cnt; i++) free(t->parts[i].memory);
    free(t->parts);
    free(t->rows);
    t->parts = NULL;
    t->rows = NULL;
}

void data_drop(struct dsdn_reader *r, struct slot *s)
{
    if (s->transfer) {
        end_requests(r, s->transfer);
        free_parts(s->transfer);
        dsdn_rows_answer_free(&s->transfer->answer);
        free(s->transfer);
    }
    free(s->runs);
    r->held -= s->held;
    s->transfer = NULL;
    s->data = (struct fetch){.call = NULL};
    s->rows = NULL;
    s->runs = NULL;
    s->row_cnt = s->run_cnt = 0;
    s->held = 0;
    s->data_ready = false;
}

/* Heights ahead of their turn share a bounded number of requests, so that requests that hang cannot keep the
 * next height from a connection for long. */
static bool may_ask(const struct dsdn_reader *r, const struct slot *s)
{
    return s->height == r->next || r->data_calls < r->data_calls_max;
}

/* The most bytes of a response with so many shares and proofs: what JSON makes of them, and twice that. */
static size_t answer_max(size_t share_cnt, size_t proof_cnt)
{
    size_t share = DSDN_BASE64_LEN(DSDN_SHARE_LEN) + 8,
           proof = DSDN_NMT_NODES_MAX * (size_t)(DSDN_BASE64_LEN(DSDN_NMT_NODE_LEN) + 8) + 1024;
    return 4096 + 2 * (share_cnt * share + proof_cnt * proof);
}

/* The result of a request, or NULL.  One that has been silent for too long fails. */
static const struct dsdn_rpc_end *take_result(struct dsdn_reader *r, struct slot *s, struct fetch *f)
{
    struct transfer *t = s->transfer;
    uint64_t limit_ms = (uint64_t)t->patience[t->way] * r->silence_ms;
    if (!f->call || dsdn_rpc_silent_ms(f->call) <= limit_ms) return fetch_take(r, f, s->height);
    struct dsdn_error why = DSDN_ERROR_INIT;
    dsdn_fail(&why, DSDN_E_AGAIN, "%s: %s: no response, or a stalled one, for %llu ms", r->endpoints[f->endpoint].name,
              dsdn_celestia_operation_method(t->way == WHOLE ? DSDN_CELESTIA_NAMESPACE_DATA : DSDN_CELESTIA_ROW),
              (unsigned long long)limit_ms);
    t->silent = true;
    fetch_fail(r, f, DSDN_DA_TIMEOUT, &why);
    return NULL;
}

/* Verifies the rows as a whole, and makes them the slot's data. */
static int accept_rows(struct dsdn_reader *r, struct slot *s, const struct dsdn_namespace_row *rows,
                       uint32_t row_cnt, struct dsdn_error *error)
{
    const struct dsdn_dah *dah = &s->block.block.dah;
    struct dsdn_namespace_result result;
    struct dsdn_share_run *runs = calloc(row_cnt + 1, sizeof *runs);
    if (!runs) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u rows", row_cnt);
    int rc = dsdn_namespace_data_verify(r->ns, dah->row_roots, dah->row_cnt, rows, row_cnt, runs, &result, error);
    if (rc) {
        free(runs);
        return rc;
    }
    s->rows = rows;
    s->row_cnt = row_cnt;
    s->runs = runs;
    s->run_cnt = result.run_cnt;
    s->data_ready = true;
    r->progress += !s->refuted;
    r->held -= s->held;
    s->held = (size_t)result.share_cnt * DSDN_SHARE_LEN;
    r->held += s->held;
    return DSDN_OK;
}

/* ---- the whole namespace in one request --------------------------------------------------------- */

static void take_whole(struct dsdn_reader *r, struct slot *s)
{
    struct transfer *t = s->transfer;
    struct dsdn_error why = DSDN_ERROR_INIT;
    const struct dsdn_rpc_end *end = take_result(r, s, &t->whole);
    if (!end) return;
    bool malformed = dsdn_json_read_rows(end->result, width_of(s), &t->answer, &why) != 0;
    if (malformed || accept_rows(r, s, t->answer.rows, t->answer.row_cnt, &why)) {
        dsdn_rows_answer_free(&t->answer);
        fetch_refuse(r, &t->whole, s->height, malformed ? DSDN_DA_MALFORMED : DSDN_DA_BAD_PROOF, &why);
    }
}

/* *failed: the request, when every endpoint has failed it. */
static int run_whole(struct dsdn_reader *r, struct slot *s, struct fetch **failed, struct dsdn_error *error)
{
    struct transfer *t = s->transfer;
    char params[96], ns[DSDN_BASE64_LEN(DSDN_NAMESPACE_LEN) + 1] = "";
    int rc = DSDN_OK;
    r->data_calls -= t->whole.call != NULL;
    take_whole(r, s);
    if (t->whole.failed) {
        *failed = &t->whole;
    } else if (!t->whole.call && may_ask(r, s)) {
        dsdn_base64_encode(r->ns, DSDN_NAMESPACE_LEN, ns);
        snprintf(params, sizeof params, "[%llu,\"%s\"]", (unsigned long long)s->height, ns);
        rc = fetch_ask(r, &t->whole, DSDN_CELESTIA_NAMESPACE_DATA, params,
                       answer_max((size_t)t->row_cnt * width_of(s), t->row_cnt), error);
        /* On a light node each attempt takes two minutes, during which the rows are not tried again. */
        if (!rc && first_way(s) == BY_ROWS) dsdn_rpc_no_retries(t->whole.call);
    }
    r->data_calls += t->whole.call != NULL;
    return rc;
}

/* ---- row by row --------------------------------------------------------------------------------- */

/* Only memory can fail; what is wrong with the row is a failure of its fetch. */
static int take_row(struct dsdn_reader *r, struct slot *s, uint32_t i, struct dsdn_error *error)
{
    struct transfer *t = s->transfer;
    struct part *part = &t->parts[i];
    struct dsdn_error why = DSDN_ERROR_INIT, placed = DSDN_ERROR_INIT;
    enum dsdn_row_side side;
    const struct dsdn_rpc_end *end = take_result(r, s, &part->fetch);
    if (!end) return DSDN_OK;
    int rc = dsdn_row_prepare(&r->row, width_of(s), &why);
    if (!rc) rc = dsdn_json_read_row(end->result, width_of(s), r->row.shares, &side, &why);
    if (!rc)
        rc = dsdn_row_extract(&r->row, side, &s->block.block.dah.row_roots[t->first + i], r->ns, &t->rows[i],
                              &part->memory, &why);
    if (rc == DSDN_E_NO_MEMORY) return dsdn_fail(error, rc, "%s", why.message);
    if (rc) {
        dsdn_fail(&placed, rc, "row %u of the square: %s", t->first + i, why.message);
        fetch_refuse(r, &part->fetch, s->height, rc == DSDN_E_PROOF ? DSDN_DA_BAD_PROOF : DSDN_DA_MALFORMED,
                     &placed);
        return DSDN_OK;
    }
    dsdn_rpc_end_call(r->rpc, part->fetch.call);
    part->fetch.call = NULL;
    r->progress += !s->refuted;
    if (s->height == r->next) reader_progress(r);
    return DSDN_OK;
}

static int ask_row(struct dsdn_reader *r, struct slot *s, uint32_t i, struct dsdn_error *error)
{
    char params[48];
    snprintf(params, sizeof params, "[%llu,%u]", (unsigned long long)s->height, s->transfer->first + i);
    return fetch_ask(r, &s->transfer->parts[i].fetch, DSDN_CELESTIA_ROW, params,
                     answer_max((size_t)2 * width_of(s), 0), error);
}

/* Makes the message of a row that no node served name the row. */
static void name_row(struct fetch *f, uint64_t height, uint32_t row)
{
    struct dsdn_error why = f->error;
    if (strncmp(why.message, "height ", 7) != 0)
        dsdn_fail(&f->error, why.code, "height %llu: row %u of the square: %s", (unsigned long long)height, row,
                  why.message);
}

static int run_rows(struct dsdn_reader *r, struct slot *s, struct fetch **failed, struct dsdn_error *error)
{
    struct transfer *t = s->transfer;
    uint32_t missing = 0;
    int rc = DSDN_OK;
    if (!t->parts) {
        t->parts = calloc(t->row_cnt, sizeof *t->parts);
        t->rows = calloc(t->row_cnt, sizeof *t->rows);
    }
    if (!t->parts || !t->rows) {
        free_parts(t);
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for %u rows", t->row_cnt);
    }
    for (uint32_t i = 0; !rc && !*failed && i < t->row_cnt && missing < ROWS_AT_ONCE; i++) {
        struct part *part = &t->parts[i];
        if (part->memory) continue;
        r->data_calls -= part->fetch.call != NULL;
        rc = take_row(r, s, i, error);
        missing += !part->memory;
        if (part->fetch.failed) {
            name_row(&part->fetch, s->height, t->first + i);
            *failed = &part->fetch;
        } else if (!rc && !part->memory && !part->fetch.call && may_ask(r, s)) {
            rc = ask_row(r, s, i, error);
        }
        r->data_calls += part->fetch.call != NULL;
    }
    if (rc || missing) return rc;
    /* Every row matches its root, so only a square that no validator would build can still fail. */
    struct dsdn_error why = DSDN_ERROR_INIT;
    rc = accept_rows(r, s, t->rows, t->row_cnt, &why);
    if (rc == DSDN_E_NO_MEMORY) return dsdn_fail(error, rc, "%s", why.message);
    if (!rc) return DSDN_OK;
    *failed = &t->whole;
    t->whole.answer = DSDN_DA_BAD_PROOF;
    t->whole.error = why;
    return DSDN_OK;
}

/* ---- one way, then the other -------------------------------------------------------------------- */

/* The way that was tried has failed with `f`. */
static void change_way(struct dsdn_reader *r, struct slot *s, const struct fetch *f)
{
    struct transfer *t = s->transfer;
    bool proved_false = f->answer == DSDN_DA_BAD_PROOF;
    /* The first way's failure is the one to report, unless the node just does not know that method. */
    if (!t->second || proved_false || (s->data.answer == DSDN_DA_MALFORMED && f->answer != DSDN_DA_MALFORMED))
        s->data = (struct fetch){.answer = f->answer, .error = f->error};
    if (t->silent && t->patience[t->way] < PATIENCE_MAX) t->patience[t->way] *= PATIENCE_GROWTH;
    end_requests(r, t);
    t->silent = false;
    t->busy_ms = 0;
    s->data.failed = t->second || proved_false;
    s->data.retry_ms = clock_ticks() + r->retry_ms;
    t->second = !s->data.failed;
    t->way = t->second ? (t->way == WHOLE ? BY_ROWS : WHOLE) : first_way(s);
    r->moved = true;
}

static bool is_way_at_fault(const struct dsdn_reader *r, const struct transfer *t, const struct fetch *f)
{
    if (!f->tried || (f->refused | f->busy) != f->tried) return true;
    return f->busy && t->busy_ms && r->head_asked_ms > t->busy_ms;
}

/* Every endpoint has refused `f`.  The caller is told, and the same way is tried again later. */
static void keep_way(struct dsdn_reader *r, struct slot *s, struct fetch *f)
{
    if (f->busy) r->busy_ms = s->transfer->busy_ms = clock_ticks();
    s->data = *f;
    end_fetch(r, f);
}

static int begin_transfer(struct dsdn_reader *r, struct slot *s, struct dsdn_error *error)
{
    uint32_t end;
    struct transfer *t = calloc(1, sizeof *t);
    if (!t) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for height %llu", (unsigned long long)s->height);
    dsdn_dah_rows(&s->block.block.dah, r->ns, &t->first, &end);
    t->row_cnt = end - t->first;
    t->way = first_way(s);
    memcpy(t->patience, first_patience, sizeof t->patience);
    s->transfer = t;
    /* a share is 684 characters, and what they decode to */
    s->held = (size_t)t->row_cnt * width_of(s) * (700 + DSDN_SHARE_LEN);
    r->held += s->held;
    return DSDN_OK;
}

int data_run(struct dsdn_reader *r, struct slot *s, struct dsdn_error *error)
{
    struct fetch *failed = NULL;
    if (s->data.failed && clock_ticks() < s->data.retry_ms) return DSDN_OK;
    s->data.failed = false;
    if (!s->transfer) {
        /* ahead of its turn a height waits until there is room for its data */
        if (s->height != r->next && (r->held > r->ahead_bytes || !may_ask(r, s))) return DSDN_OK;
        int rc = begin_transfer(r, s, error);
        if (rc) return rc;
    }
    int rc = s->transfer->way == WHOLE ? run_whole(r, s, &failed, error) : run_rows(r, s, &failed, error);
    if (failed && !is_way_at_fault(r, s->transfer, failed))
        keep_way(r, s, failed);
    else if (failed)
        change_way(r, s, failed);
    if (s->data_ready) end_requests(r, s->transfer);
    return rc;
}

bool data_waits_for(const struct dsdn_reader *r, const struct slot *s, char *out, size_t cap)
{
    const struct transfer *t = s->transfer;
    const struct fetch *f = t && t->whole.call ? &t->whole : NULL;
    char row[32] = "";
    for (uint32_t i = 0; t && t->parts && !f && i < t->row_cnt; i++) {
        if (!t->parts[i].fetch.call) continue;
        f = &t->parts[i].fetch;
        snprintf(row, sizeof row, " (row %u)", t->first + i);
    }
    if (!f) return false;
    snprintf(out, cap, "%s%s from %.120s%s%.150s",
             dsdn_celestia_operation_method(*row ? DSDN_CELESTIA_ROW : DSDN_CELESTIA_NAMESPACE_DATA), row,
             r->endpoints[f->endpoint].name, s->data.error.code ? "; before that: " : "", s->data.error.message);
    return true;
}
