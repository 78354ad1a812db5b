#include "products/compute/client/work/differing.h"

#include "products/storage/client/files/probe.h"
#include "products/storage/client/files/raw.h"
#include "products/compute/client/work/privacy.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/wasm/machine.h"
#include "roles/work/queries.h"
#include "products/compute/workload/workload.h"
#include "products/compute/images/sealing.h"

enum {
    NAME_CAP = 17,
    EXCERPT_LEN = 160,
    EXCERPT_LEAD = 60, /* bytes before the difference */
    RELEASE_MS = 5000, /* a node serves its result only once it has seen the workload end */
    PAUSE_MS = 200
};

/* ---- downloading ---- */

static int ask_size(struct dsdn *a, const uint8_t node[32], const uint8_t workload[32], uint32_t *size,
                    struct dsdn_error *error)
{
    const struct dsdn_fetch ask = {.chunk = workload, .nodes = node, .node_cnt = 1};
    if (client_probe_refuses(a, node)) return dsdn_fail(error, DSDN_E_IO, "it is unreachable");
    int rc = client_raw_size(a, &ask, size, error);
    for (uint64_t begun = clock_ticks(); !rc && !*size && clock_ticks() - begun < RELEASE_MS;) {
        for (uint64_t end = clock_ticks() + PAUSE_MS; !rc && clock_ticks() < end;)
            rc = agent_turn(a, PAUSE_MS, error);
        if (!rc) rc = client_raw_size(a, &ask, size, error);
    }
    if (rc || (*size >= DSDN_ANSWER_HEAD && *size <= DSDN_CHUNK_MAX)) return rc;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "it no longer has it");
}

static int fetch(struct dsdn *a, const uint8_t node[32], const uint8_t name[32], uint64_t size,
                 uint8_t **bytes, struct dsdn_error *error)
{
    if (size > DSDN_CHUNK_MAX) return dsdn_fail(error, DSDN_E_TOO_LARGE, "it is too large");
    const struct dsdn_fetch ask = {.chunk = name, .size = (uint32_t)size, .nodes = node, .node_cnt = 1};
    return client_raw_transfer(a, &ask, "the transfer", bytes, error);
}

static bool has_sealed(const struct dsdn_row_workload *w, uint32_t seat, const struct dsdn_work_found *found)
{
    uint8_t seal[32];
    dsdn_work_seal(dsdn_work_seat_node(w, seat), w->workload, found, seal);
    return dsdn_equal32(seal, seat == 1 ? w->second_result : w->third_result);
}

/* *is_majority: both of the other nodes have sealed this result. */
static int download_sealed(struct dsdn *a, const struct dsdn_row_workload *w, uint32_t seat,
                           struct work_result *r, bool *is_majority, struct dsdn_error *error)
{
    static const uint8_t no_trace[32];
    const uint8_t *node = dsdn_work_seat_node(w, seat);
    uint8_t output_hash[32], store_key[32], store_hash[32];
    uint32_t size;
    int rc = ask_size(a, node, w->workload, &size, error);
    if (rc || (rc = fetch(a, node, w->workload, size, &r->bytes, error))) return rc;
    struct dsdn_wasm_extent output = {.len = size - DSDN_ANSWER_HEAD};
    dsdn_wasm_area_root(r->bytes + DSDN_ANSWER_HEAD, output.len, output.root);
    dsdn_wasm_output_hash(r->bytes[0], dsdn_load32(r->bytes + 4), &output, output_hash);
    rc = dsdn_answer_read(r->bytes, size, output_hash, &r->answer, error);
    dsdn_answer_store_key(w->workload, store_key);
    if (!rc && r->answer.store_len) rc = fetch(a, node, store_key, r->answer.store_len, &r->store, error);
    if (rc) return rc;
    dsdn_workload_hash((struct dsdn_view){r->store, r->answer.store_len}, store_hash);
    const struct dsdn_work_found found = {output_hash, store_hash, no_trace, output.len, 0};
    if (!has_sealed(w, seat, &found))
        return dsdn_fail(error, DSDN_E_PROOF, "it does not match the seal in the log");
    *is_majority = has_sealed(w, 1, &found) && has_sealed(w, 2, &found);
    return r->answer.status == DSDN_ANSWER_PRIVATE ? client_privacy_decrypt(a, w->workload, r, error)
                                                   : DSDN_OK;
}

/* ---- comparing ---- */

static void tell_line(const struct dsdn *a, const char *node, struct dsdn_view output, size_t from,
                      bool is_cut)
{
    char text[EXCERPT_LEN + 1];
    size_t len = 0;
    for (; len < EXCERPT_LEN && from + len < output.len && output.bytes[from + len] != '\n'; len++)
        text[len] = (char)output.bytes[from + len];
    text[dsdn_shown(text, len)] = 0;
    agent_warn(a, "  %s: %s%s", node, is_cut ? "..." : "",
               from == output.len ? TR(a, "(the output has ended)") : text);
}

static void compare(const struct dsdn *a, char names[2][NAME_CAP], const struct dsdn_answer *x,
                    const struct dsdn_answer *y)
{
    char word[DSDN_ANSWER_WORD];
    size_t at = 0, line_start = 0, line = 1;
    if (x->status != y->status || x->code != y->code) {
        agent_warn(a, "%s", TR(a, "the program ended differently on two nodes:"));
        agent_warn(a, "  %s: %s", names[0], dsdn_answer_word(x->status, x->code, word));
        agent_warn(a, "  %s: %s", names[1], dsdn_answer_word(y->status, y->code, word));
        return;
    }
    for (; at < x->output.len && at < y->output.len && x->output.bytes[at] == y->output.bytes[at]; at++) {
        if (x->output.bytes[at] != '\n') continue;
        line_start = at + 1;
        line++;
    }
    if (at == x->output.len && at == y->output.len) {
        agent_warn(a, TR(a, "nodes %s and %s have the same output, but different files in /data"), names[0],
                   names[1]);
        return;
    }
    size_t from = at - line_start > EXCERPT_LEAD ? at - EXCERPT_LEAD : line_start;
    agent_warn(a, TR(a, "the outputs of two nodes first differ in line %zu:"), line);
    tell_line(a, names[0], x->output, from, from > line_start);
    tell_line(a, names[1], y->output, from, from > line_start);
}

static void take_result(struct work_result *r, struct work_result *other)
{
    client_result_clear(r);
    r->answer = other->answer;
    r->bytes = other->bytes;
    other->bytes = NULL;
    if (!r->has_store) return;
    r->store = other->store;
    other->store = NULL;
}

int client_differing_settle(struct dsdn *a, const uint8_t workload[32], struct work_result *r,
                            struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_workload_find(s, workload), done = dsdn_execution_find(s, workload);
    const uint8_t *agreeing[DSDN_WORK_SEATS];
    char names[2][NAME_CAP];
    if (row == DSDN_NO_ROW || done == DSDN_NO_ROW) return DSDN_OK; /* it has just expired */
    const struct dsdn_row_workload w = *dsdn_workload_at(s, row);  /* the state moves on below */
    uint32_t agreeing_cnt = dsdn_work_finders(&w, dsdn_execution_at(s, done), agreeing);
    dsdn_hex_encode(w.node, NAME_CAP / 2, names[0]);
    bool is_settled = false;
    for (uint32_t seat = 1; seat < DSDN_WORK_SEATS && !is_settled; seat++) {
        const uint8_t *node = dsdn_work_seat_node(&w, seat);
        struct dsdn_error why = DSDN_ERROR_INIT;
        struct work_result other = {.is_image = true};
        bool is_majority = false;
        if (dsdn_zero32(node) || dsdn_equal32(node, agreeing[agreeing_cnt - 1])) continue;
        dsdn_hex_encode(node, NAME_CAP / 2, names[1]);
        int rc = download_sealed(a, &w, seat, &other, &is_majority, &why);
        if (!rc && r->bytes) compare(a, names, &r->answer, &other.answer);
        is_settled = !rc && is_majority;
        if (is_settled) {
            take_result(r, &other);
            agent_warn(a, TR(a, "two nodes agree against node %s, so you get their result"), names[0]);
        }
        client_result_clear(&other);
        if (rc == DSDN_E_INTERRUPTED) return client_fail(error, &why);
        if (rc) agent_warn(a, TR(a, "the result of node %s cannot be shown: %s"), names[1], why.message);
    }
    return DSDN_OK;
}
