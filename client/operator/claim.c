/* claim.c: manual claims, for an operator whose key is kept elsewhere.
 *
 *     dsdn claim RECEIPT -o draft            fetches the sampled block and writes what is to be signed
 *     dsdn sign draft --key KEY -o bundle    on the machine that has the key
 *     dsdn claim bundle                      submits it and reports the outcome */
#include "client/operator/operator.h"

#include "views/words/reasons.h"
#include "views/reports/rewards.h"

#include "log/chunk_tree.h"
#include "roles/dsdn.h"
#include "roles/reducers.h"
#include "roles/storage/queries.h"

#include <stdlib.h>
#include <string.h>

/* ---- what may be claimed ---- */

static int refused(dsdn_outcome outcome, const uint8_t receipt[32], struct dsdn_error *error)
{
    struct reason why = reason_of(outcome);
    char hex[65];
    dsdn_hex_encode(receipt, 32, hex);
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "receipt %.10s cannot be claimed: %s: %s%s%s", hex, why.code,
                     why.meaning, why.advice ? "; " : "", why.advice ? why.advice : "");
}

static int find(const struct dsdn_state *s, const uint8_t receipt[32], uint64_t time_ms, uint32_t *row,
                struct dsdn_error *error)
{
    *row = dsdn_receipt_find(s, receipt);
    dsdn_outcome why =
        *row == DSDN_NO_ROW ? DSDN_UNMET(RECEIPT_UNKNOWN) : dsdn_claim_refusal(s, *row, time_ms);
    return why ? refused(why, receipt, error) : DSDN_OK;
}

/* ---- what has to be shown ---- */

struct shown {
    uint32_t size; /* of the chunk */
    struct dsdn_section section;
    uint8_t leaf[DSDN_LEAF_BYTES];
    uint32_t leaf_len;
    bool done;
    int code;
    struct dsdn_error error;
};

static void on_out(void *self, const struct dsdn_client_out *out)
{
    struct shown *w = self;
    if (out->what == DSDN_CLIENT_LEAVES)
        dsdn_section_make(&w->section, w->size, out->leaf / DSDN_SECTION_LEAVES, out->bytes.bytes,
                          out->path.bytes);
    if (out->what == DSDN_CLIENT_LEAF && out->bytes.len <= sizeof w->leaf) {
        memcpy(w->leaf, out->bytes.bytes, out->bytes.len);
        w->leaf_len = (uint32_t)out->bytes.len;
    }
    if (out->what != DSDN_CLIENT_DONE) return;
    w->done = true;
    w->code = out->code;
    if (out->code) w->error = *out->error;
}

/* The leaf in which the block lies, from the node that has to show it. */
static int fetch(struct dsdn *a, uint32_t row, const struct dsdn_claim_due *due, struct shown *w,
                 struct dsdn_error *error)
{
    const struct dsdn_row_receipt *r = dsdn_receipt_at(follower_state(&a->follower), row);
    uint32_t offset = due->block * DSDN_TREE_BLOCK / DSDN_LEAF_BYTES * DSDN_LEAF_BYTES;
    struct dsdn_fetch fetch = {.chunk = r->chunk,
                               .leaf_root = r->leaf_root,
                               .size = r->size,
                               .offset = offset,
                               .len = r->size - offset < DSDN_LEAF_BYTES ? r->size - offset : DSDN_LEAF_BYTES,
                               .nodes = r->node,
                               .node_cnt = 1};
    dsdn_transfer_id id;
    w->size = r->size;
    a->out = on_out;
    a->self = w;
    int rc = agent_open_transfers(a, error);
    if (!rc) rc = dsdn_client_fetch(a->transfers.client, &fetch, clock_ticks(), &id, error);
    while (!rc && !w->done) rc = agent_turn(a, 1000, error);
    agent_close_transfers(a);
    return rc || !w->code ? rc : client_fail(error, &w->error);
}

/* The event as the log wants it: with a block of the chunk that was drawn, and the way up to its root. */
static int make_event(struct dsdn *a, uint32_t row, struct dsdn_draft *draft, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_claim_submitted];
    struct dsdn_claim_due due = dsdn_claim_due(s, row);
    struct shown *w = calloc(1, sizeof *w);
    uint8_t receipt[32], path[DSDN_LARGE_PATH][32], payload[4096];
    uint32_t len;
    struct dsdn_ev_claim_submitted e = {.receipt = receipt};
    memcpy(receipt, dsdn_receipt_at(s, row)->receipt, 32);
    int rc = w ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a block");
    if (!rc && due.chunk) {
        uint32_t at = due.block * DSDN_TREE_BLOCK % DSDN_LEAF_BYTES;
        rc = fetch(a, row, &due, w, error);
        if (!rc) {
            uint32_t cnt = dsdn_section_block_path(&w->section, w->leaf, w->leaf_len, due.block, path);
            e.proof_path = (struct dsdn_list){path[0], cnt, 32 * cnt};
            e.block = (struct dsdn_view){w->leaf + at, w->leaf_len - at < DSDN_TREE_BLOCK ? w->leaf_len - at
                                                                                          : DSDN_TREE_BLOCK};
        }
    }
    uint8_t version = dsdn_event_newest(desc, dsdn_head(follower_state(&a->follower))->version);
    if (!rc) rc = dsdn_event_encode(desc, version, &e, payload, sizeof payload, &len, error);
    free(w);
    if (rc) return rc;
    draft->events = calloc(1, sizeof *draft->events);
    if (draft->events) draft->events->payload = malloc(len);
    if (!draft->events || !draft->events->payload)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for an event");
    memcpy(draft->events->payload, payload, len);
    draft->events->event = dsdn_EVENT_claim_submitted;
    draft->events->version = version;
    draft->events->len = len;
    draft->event_cnt = 1;
    return DSDN_OK;
}

/* ---- signing and sending ---- */

/* Fails with the reason unless the receipt is claimed. */
static int check_claimed(const struct dsdn *a, const uint8_t receipt[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_receipt_find(s, receipt);
    dsdn_outcome why =
        row == DSDN_NO_ROW ? DSDN_UNMET(RECEIPT_UNKNOWN) : dsdn_claim_refusal(s, row, agent_now(a));
    if (row != DSDN_NO_ROW && dsdn_receipt_at(s, row)->state >= DSDN_RECEIPT_CLAIMED) return DSDN_OK;
    if (!why && a->sent.end == TRACKER_OVERTAKEN)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the receipt is not claimed, and this transaction's nonce has already been used; write a new draft "
                         "with `dsdn claim RECEIPT -o DRAFT`, and submit each draft before you write the next");
    /* The log has the claim and did not take it, although nothing else stands in its way. */
    return refused(why ? why : DSDN_UNMET(PROOF_PATH), receipt, error);
}

static int choose_author(const struct dsdn *a, uint32_t row, const uint8_t *wanted, uint8_t author[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const uint8_t *node = dsdn_receipt_at(s, row)->node, *operator_key = dsdn_node_at(s, dsdn_node_find(s, node))->operator;
    char hex[2][65];
    memcpy(author, wanted ? wanted : operator_key, 32);
    if (dsdn_equal32(author, node) || dsdn_equal32(author, operator_key)) return DSDN_OK;
    dsdn_hex_encode(node, 32, hex[0]);
    dsdn_hex_encode(operator_key, 32, hex[1]);
    return dsdn_fail(error, DSDN_E_AUTHORITY,
                     "only the node %s or its operator %s can claim this; `dsdn claim RECEIPT -o DRAFT` writes a draft for "
                     "them to sign",
                     hex[0], hex[1]);
}

int client_claim_draft(struct dsdn *a, const uint8_t receipt[32], const uint8_t *author, struct dsdn_draft *draft, struct dsdn_error *error)
{
    uint32_t row;
    *draft = (struct dsdn_draft){.catalogue = &dsdn_catalogue};
    memcpy(draft->genesis, a->follower.genesis.hash, 32);
    int rc = find(follower_state(&a->follower), receipt, agent_now(a), &row, error);
    if (!rc) rc = choose_author(a, row, author, draft->author, error);
    if (!rc) rc = make_event(a, row, draft, error);
    draft->nonce = agent_next(a, draft->author);
    return rc;
}

int client_claim(struct dsdn *a, const uint8_t receipt[32], struct dsdn_error *error)
{
    struct dsdn_draft draft;
    int rc = client_claim_draft(a, receipt, a->key.public_key, &draft, error);
    if (!rc) {
        draft.nonce = agent_nonce(a);
        rc = agent_send(a, &draft, error);
        if (!rc || a->sent.rejected_cnt) rc = check_claimed(a, receipt, error);
    }
    dsdn_draft_free(&draft);
    return rc;
}

int client_claim_signed(struct dsdn *a, struct dsdn_view bundle, void (*claimed)(void *self, const uint8_t receipt[32]), void *self,
                        struct dsdn_error *error)
{
    const uint8_t *at = bundle.bytes, *end = at + bundle.len;
    struct dsdn_bundle parsed;
    struct dsdn_frame frame;
    int rc = agent_send_signed(a, bundle, error);
    if (!agent_decided(a)) return rc;
    if ((rc = dsdn_bundle_next(bundle.bytes, &at, end, &parsed, error))) return rc;
    at = parsed.events;
    for (uint32_t i = 0; !rc && i < parsed.event_count; i++) {
        rc = dsdn_frame_next(bundle.bytes, &at, end, &frame, error);
        if (rc || frame.type != dsdn_event_table.events[dsdn_EVENT_claim_submitted].type || frame.len < 32) continue;
        rc = check_claimed(a, frame.payload, error);
        if (!rc) claimed(self, frame.payload);
    }
    return rc;
}
