/* claim.c: claims by hand, for who keeps the operator's key elsewhere (docs/how-to/claim-rewards.md).
 *
 *     dsdn claim RECEIPT -o draft        here: fetches the block that was drawn, and writes down what is to
 * be signed dsdn sign draft --key KEY -o bundle    there dsdn claim bundle                  here: hands it
 * in, and says what became of it */
#include "client/rent.h"

#include "views/tokens.h"
#include "apps/dsdn/language.h"
#include "views/reasons.h"
#include "views/rewards.h"

#include "log/chunk_tree.h"
#include "log/typed.h"
#include "roles/dsdn.h"
#include "roles/reducers.h"
#include "roles/storage/queries.h"
#include "sinks/files/output.h"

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

/* Receipts of nodes of ours that wait for a claim, and why one would be refused. */
static void list(const struct agent *a)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_walk w;
    char id[65], tokens[CLI_TOKENS_LEN], date[RENT_DATE_LEN];
    uint32_t cnt = 0;
    dsdn_receipts_by_state(&w, s, DSDN_RECEIPT_READY);
    for (uint32_t row; (row = dsdn_walk_next(&w)) != DSDN_NO_ROW;) {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        uint32_t node = dsdn_node_find(s, r->node);
        if (node == DSDN_NO_ROW || !dsdn_equal32(dsdn_node_at(s, node)->operator, a->key.public_key))
            continue;
        dsdn_outcome why = dsdn_claim_refusal(s, row, rent_now(a));
        dsdn_hex_encode(r->receipt, 32, id);
        say_line("%s  %s  %s", id, cli_tokens_text(r->reward, tokens), rent_date(r->end_ms, date));
        if (why)
            say_line("  %s: %s", reason_of(why).code,
                     either(reason_of(why).meaning, reason_of(why).meaning_id));
        cnt++;
    }
    if (!cnt) say_line("%s", spoken("no receipt of our nodes waits for a claim"));
}

/* ---- what has to be shown ---- */

struct shown {
    uint8_t hashes[DSDN_LEAVES_MAX][32], leaf[DSDN_LEAF_BYTES];
    uint32_t leaf_len;
    bool done;
    int code;
    struct dsdn_error error;
};

static void on_out(void *self, const struct dsdn_client_out *out)
{
    struct shown *w = self;
    if (out->what == DSDN_CLIENT_LEAVES && out->bytes.len <= sizeof w->hashes)
        memcpy(w->hashes, out->bytes.bytes, out->bytes.len);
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
static int fetch(struct agent *a, uint32_t row, const struct dsdn_claim_due *due, struct shown *w,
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
    a->out = on_out;
    a->self = w;
    int rc = dsdn_client_fetch(a->client, &fetch, clock_ticks(), &id, error);
    while (!rc && !w->done) rc = agent_turn(a, 1000, error);
    if (!rc && w->code) *error = w->error;
    return rc ? rc : w->code;
}

/* The event as the log wants it: with a block of the chunk that was drawn, and the way up to its root. */
static int make_event(struct agent *a, uint32_t row, struct dsdn_draft *draft, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_claim_submitted];
    struct dsdn_claim_due due = dsdn_claim_due(s, row);
    struct shown *w = calloc(1, sizeof *w);
    uint8_t receipt[32], path[DSDN_TREE_PATH][32], payload[4096];
    uint32_t size = dsdn_receipt_at(s, row)->size, len;
    struct dsdn_ev_claim_submitted e = {.receipt = receipt};
    memcpy(receipt, dsdn_receipt_at(s, row)->receipt, 32);
    int rc = w ? DSDN_OK : dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a block");
    if (!rc && due.chunk) {
        uint32_t at = due.block * DSDN_TREE_BLOCK % DSDN_LEAF_BYTES;
        rc = fetch(a, row, &due, w, error);
        if (!rc) {
            uint32_t leaves = (size + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES;
            uint32_t cnt = dsdn_block_path(w->leaf, w->leaf_len, due.block, w->hashes[0], leaves, path);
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
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for an event");
    memcpy(draft->events->payload, payload, len);
    draft->events->event = dsdn_EVENT_claim_submitted;
    draft->events->version = version;
    draft->events->len = len;
    draft->event_cnt = 1;
    return DSDN_OK;
}

/* ---- signing and sending ---- */

/* Its story, when it was paid or can still be challenged; otherwise why not.  late: the bundle's nonce was not the next one. */
static int tell(const struct agent *a, const uint8_t receipt[32], bool late, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_receipt_find(s, receipt);
    dsdn_outcome why =
        row == DSDN_NO_ROW ? DSDN_UNMET(RECEIPT_UNKNOWN) : dsdn_claim_refusal(s, row, rent_now(a));
    if (row != DSDN_NO_ROW && dsdn_receipt_at(s, row)->state >= DSDN_RECEIPT_CLAIMED) {
        (void)why_money(a, receipt);
        return DSDN_OK;
    }
    if (!why && late)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the receipt is not claimed, and the key that signed this bundle has moved past its nonce; "
                         "`dsdn claim RECEIPT -o DRAFT` writes a new draft: hand in each before you write the next");
    /* The log has the claim and did not take it, although nothing else stands in its way. */
    return refused(why ? why : DSDN_UNMET(PROOF_PATH), receipt, error);
}

/* Whom the draft is for: whoever --author names, or the node's operator; without a file to write, we. */
static int choose_author(const struct agent *a, uint32_t row, uint8_t author[32], struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct options *o = a->options;
    const uint8_t *node = dsdn_receipt_at(s, row)->node,
                  *operator= dsdn_node_at(s, dsdn_node_find(s, node))->operator;
    char hex[2][65];
    int rc = DSDN_OK;
    memcpy(author, o->output ? operator : a->key.public_key, 32);
    if (o->author)
        rc = dsdn_typed_hex("--author, a public key,", o->author, strlen(o->author), author, 32, error);
    if (rc || dsdn_equal32(author, node) || dsdn_equal32(author, operator)) return rc;
    dsdn_hex_encode(node, 32, hex[0]);
    dsdn_hex_encode(operator, 32, hex[1]);
    return dsdn_fail(error, DSDN_E_AUTHORITY,
                     "only the node %s or its operator %s claims this; `dsdn claim RECEIPT -o DRAFT` writes "
                     "down what is to be signed",
                     hex[0], hex[1]);
}

static int write_draft(const char *path, const struct dsdn_draft *draft, struct dsdn_error *error)
{
    struct dsdn_text t;
    dsdn_text_init(&t, DSDN_DRAFT_TEXT_MAX, 2);
    dsdn_draft_write(draft, &t);
    int rc = dsdn_text_status(&t, error);
    if (!rc) rc = dsdn_output_write_file(path, t.bytes, t.len, error);
    dsdn_text_free(&t);
    return rc;
}

static int claim(struct agent *a, const uint8_t receipt[32], struct dsdn_error *error)
{
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue};
    const char *file = a->options->output;
    uint32_t row;
    int rc = find(follower_state(&a->follower), receipt, rent_now(a), &row, error);
    if (!rc) rc = choose_author(a, row, draft.author, error);
    if (!rc) rc = make_event(a, row, &draft, error);
    memcpy(draft.genesis, a->follower.genesis.hash, 32);
    if (!rc && file) {
        draft.nonce = agent_next(a, draft.author);
        rc = write_draft(file, &draft, error);
    } else if (!rc) {
        draft.nonce = agent_nonce(a);
        rc = agent_send(a, &draft, error);
        if (!rc) rc = tell(a, receipt, false, error);
    }
    dsdn_draft_free(&draft);
    return rc;
}

/* A bundle that somebody signed: all its claims, one by one. */
static int hand_in(struct agent *a, const char *path, struct dsdn_error *error)
{
    enum { BUNDLE_MAX = 1 << 20 };
    uint8_t *bytes;
    size_t len;
    struct dsdn_bundle bundle;
    struct dsdn_frame frame;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, BUNDLE_MAX, &bytes, &len, error);
    if (rc) return rc;
    const uint8_t *at = bytes, *end = bytes + len;
    rc = dsdn_bundle_next(bytes, &at, end, &bundle, error);
    if (!rc && at != end) rc = dsdn_fail(error, DSDN_E_MALFORMED, "there are bytes behind the bundle");
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    bool late = !rc && bundle.nonce < agent_next(a, bundle.author);
    if (!rc) rc = agent_submit(a, bytes, len, error);
    if (!rc) rc = agent_settle_of(a, bundle.author, bundle.nonce, error);
    at = bundle.events;
    for (uint32_t i = 0; !rc && i < bundle.event_count; i++) {
        rc = dsdn_frame_next(bytes, &at, end, &frame, error);
        if (!rc && frame.type == dsdn_event_table.events[dsdn_EVENT_claim_submitted].type && frame.len >= 32)
            rc = tell(a, frame.payload, late || a->sent.overtaken, error);
    }
    free(bytes);
    return rc;
}

int command_claim(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    const struct options *o = options;
    const char *what = arguments->cnt ? arguments->items[0] : NULL;
    uint8_t receipt[32];
    bool hex = what && strlen(what) == 64 && dsdn_hex_decode(what, 32, receipt);
    int rc = agent_open(&a, o, hex && !o->output ? AGENT_WRITES : AGENT_READS, error);
    if (!rc && !what)
        list(&a);
    else if (!rc)
        rc = hex ? claim(&a, receipt, error) : hand_in(&a, what, error);
    agent_close(&a);
    return rc;
}
