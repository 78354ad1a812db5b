/* reader_head.c: the newest height that the node has.
 *
 * A header has about 46 KB, and most polls find no new block.  So a poll asks header.SyncState, whose response
 * has 400 bytes, and header.NetworkHead follows only when that names another height or fails.  The head that
 * arrives also serves as the header of its height, so a reader that keeps up receives each header once.
 *
 * SyncState describes the node's syncer, which can be stuck while the head moves.  So it is believed only for a while. */
#include "adapters/celestia/reader_private.h"

#define HEADERS_BYTES ((size_t)64 << 20) /* as JSON, under way or held; one has 48 KB with 100 validators */

/* A head that is lower than the one before is nothing new where several nodes answer in turn; one that stays
 * lower is another chain, or a node that lost its own. */
enum { HEAD_BACK = 3, HEAD_BACK_CNT = 4 };

enum { POLL_PATIENCE = 2 }; /* times silence_ms: how long polls may stand in for the head */

/* Hands the head to the slot of its height, when that is about to be delivered and has no header yet. */
static void reuse_head(struct dsdn_reader *r, uint64_t height, struct dsdn_view header)
{
    if (r->descending || height < r->next || height - r->next >= RANGE_LEAST || height - r->next >= r->reach ||
        (r->to && height > r->to) || !reader_fresh(r, height))
        return;
    slot_give_header(r, reader_assign(r, height), header, r->head.endpoint);
}

static void take_head(struct dsdn_reader *r)
{
    const struct dsdn_rpc_end *end = fetch_take(r, &r->head, 0);
    struct dsdn_block_answer answer;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint8_t hash[32];
    if (!end) return;
    int rc = dsdn_json_read_block(end->result, &answer, &why);
    if (!rc) rc = dsdn_celestia_header_shape(&answer.block.header, &why);
    if (!rc) rc = dsdn_chain_check_id(r->chain, &answer.block.header, &why);
    if (rc) {
        dsdn_block_answer_free(&answer);
        struct dsdn_error whole = DSDN_ERROR_INIT;
        dsdn_fail(&whole, why.code, "the head: %s (%s)", why.message, r->endpoints[r->head.endpoint].name);
        fetch_fail(r, &r->head, DSDN_DA_MALFORMED, &whole);
        return;
    }
    uint64_t height = (uint64_t)answer.block.header.height, fit = HEADERS_BYTES / (end->result.len + 1);
    r->reach = fit >= r->ahead ? r->ahead : fit < 64 ? 64 : (uint32_t)fit;
    if (r->reach > r->ahead) r->reach = r->ahead;
    r->head_back = height + HEAD_BACK < r->head_seen.height ? r->head_back + 1 : 0;
    if (r->head_back >= HEAD_BACK_CNT) {
        dsdn_block_answer_free(&answer);
        dsdn_fail(&why, DSDN_E_INCOMPLETE,
                  "the head went back from height %llu to %llu: was the chain reset? (%s)",
                  (unsigned long long)r->head_seen.height, (unsigned long long)height,
                  r->endpoints[r->head.endpoint].name);
        fetch_fail(r, &r->head, DSDN_DA_UNAVAILABLE, &why);
        return;
    }
    if (height > r->head_seen.height)
        r->head_seen = (struct dsdn_reader_head){height, dsdn_celestia_time_ms(answer.block.header.time)};
    dsdn_celestia_header_hash(&answer.block.header, hash);
    dsdn_chain_set_anchor(r->chain, height, hash); /* when nothing better is there */
    dsdn_block_answer_free(&answer);
    reuse_head(r, height, end->result);
    dsdn_rpc_end_call(r->rpc, r->head.call);
    r->head = (struct fetch){.call = NULL};
    r->head_asked_ms = r->head_taken_ms = clock_ticks();
}

static bool failed_as_future(const struct fetch *f)
{
    return f->failed && f->answer == DSDN_DA_FUTURE;
}

bool reader_to_come(struct dsdn_reader *r)
{
    const struct slot *s = reader_slot(r, r->descending ? r->down_height : r->next);
    return s && (failed_as_future(&s->header) || failed_as_future(&s->data));
}

/* Whether the poll has ended without showing that the head is the known one. */
static bool take_poll(struct dsdn_reader *r)
{
    const struct dsdn_rpc_end *end = dsdn_rpc_done(r->poll);
    struct dsdn_sync_state state;
    if (!end) return false;
    bool same = end->meaning.answer == DSDN_DA_PRESENT && dsdn_json_read_sync_state(end->result, &state, NULL) == 0 &&
                (state.to_height > state.height ? state.to_height : state.height) == r->head_seen.height;
    dsdn_rpc_end_call(r->rpc, r->poll);
    r->poll = NULL;
    if (same) r->head_back = 0;
    if (same) r->head_asked_ms = clock_ticks();
    return !same;
}

/* The short timeout also drops a connection that has died silently. */
static int start_poll(struct dsdn_reader *r, struct dsdn_error *error)
{
    int rc = dsdn_rpc_start(r->rpc, &r->endpoints[fetch_choose(r, &r->head)], DSDN_CELESTIA_SYNC_STATE,
                            (struct dsdn_view){(const uint8_t *)"[]", 2}, r->silence_ms, 0, &r->poll, error);
    if (!rc) dsdn_rpc_no_retries(r->poll);
    return rc;
}

int reader_run_head(struct dsdn_reader *r, struct dsdn_error *error)
{
    take_head(r);
    uint64_t now = clock_ticks(), wanted = r->next + r->ahead;
    bool hint = r->socket && head_socket_run(r->socket, now);
    if (r->to && wanted > r->to + 1) wanted = r->to + 1;
    if (hint) { /* the poll's response may be older than the announced block */
        dsdn_rpc_end_call(r->rpc, r->poll);
        r->poll = NULL;
    }
    if (r->poll) return take_poll(r) ? fetch_ask(r, &r->head, DSDN_CELESTIA_HEAD, "[]", 0, error) : DSDN_OK;
    /* a height below the known head that is still to come: perhaps the head went back */
    bool needed =
        r->head_seen.height + 1 < wanted || !dsdn_chain_anchor(r->chain).height || reader_to_come(r) ||
        (r->busy_ms && r->busy_ms >= r->head_asked_ms);
    bool due = !r->head_asked_ms || hint || now - r->head_asked_ms >= r->poll_ms;
    if (r->head.call || !needed || !due) return DSDN_OK;
    bool recent = now - r->head_taken_ms < (uint64_t)POLL_PATIENCE * r->silence_ms;
    if (r->head_asked_ms && recent && !hint && !r->head.tried) return start_poll(r, error);
    return fetch_ask(r, &r->head, DSDN_CELESTIA_HEAD, "[]", 0, error);
}
