/* seats_dispute.c: what members signed, or did not, is brought before the log; and receipts that nobody
 * signs. */
#include "tests/twin/seats.h"

#include "log/batch.h"
#include "roles/events.h"
#include "tests/support/member_words.h"

#include <stdlib.h>

static void accuse(struct seats *g, uint8_t kind, const uint8_t *evidence, uint32_t len)
{
    static const uint32_t whos[] = {SEATED_PAYER, SEATED_STRANGER, SEATED_KEYS, SEATED_KEYS + 1, SEATED_NODE};
    struct dsdn_ev_dispute_opened e = {.kind = kind, .evidence = {evidence, len}};
    seats_say(g, (int)whos[any(g, 5)], dsdn_EVENT_dispute_opened, &e, -1);
}

/* A word of member `i`, and the list that it signed for. */
static uint32_t word_of(struct seats *g, const struct seated_group *group, uint32_t i, uint8_t subject,
                        uint64_t sequence, uint8_t *out, struct word_share *share)
{
    static const uint8_t nobody[32], unsigned_[64];
    uint8_t content[1024], digest[32], wrong[32] = {1};
    uint32_t len = DSDN_HEADER_LEN;
    if (subject == 1) {
        struct dsdn_header h = {
            .sequence = sequence, .committee_epoch = group->epoch, .origin = {.height = 100 + any(g, 9)}};
        memcpy(h.genesis, twin_genesis(g->twin), 32);
        memcpy(h.publisher, group->key, 32);
        h.body_hash[0] = (uint8_t)any(g, 256);
        dsdn_header_encode(&h, content);
        dsdn_batch_message(content, digest);
    } else {
        const struct dsdn_event_desc *desc = &dsdn_event_table.events[dsdn_EVENT_receipt_signed];
        const uint8_t bits[2] = {(uint8_t)(once_in(g, 2) ? any(g, 256) : (1u << group->cnt) - 1), 1};
        struct dsdn_ev_receipt_signed e = {.receipt = key_of_person((uint32_t)any(g, 3)),
                                           .kind = 1,
                                           .workload = nobody,
                                           .node = nobody,
                                           .payer = nobody,
                                           .epoch = group->epoch,
                                           .group = group->key,
                                           .signers = {bits, once_in(g, 12) ? 2 : 1},
                                           .signature = unsigned_};
        if (dsdn_event_encode(desc, 1, &e, content, sizeof content, &len, NULL)) abort();
        twin_embedded(twin_genesis(g->twin), nobody, 0, desc->type, 1, "signature", content, len, digest);
    }
    word_sign(share, group->shares, group->cnt, i, group->key, once_in(g, 2) ? digest : wrong, any(g, 1000));
    return word_put(&(struct word_said){.genesis = twin_genesis(g->twin),
                                        .key = person(group->who[i]),
                                        .from = group->ids[i],
                                        .subject = subject,
                                        .epoch = group->epoch,
                                        .sequence = sequence,
                                        .digest = digest,
                                        .content = {content, len},
                                        .share = share},
                    out);
}

static void show_words(struct seats *g)
{
    static uint8_t evidence[2 * WORD_MOST + 21 * WORD_SIGNER], one[WORD_MOST], two[WORD_MOST];
    const struct seated_group *group =
        &g->groups[any(g, g->group_cnt < SEATED_GROUPS ? g->group_cnt : SEATED_GROUPS)];
    uint32_t i = (uint32_t)any(g, group->cnt), len;
    uint8_t kind = (uint8_t)any(g, 5);
    struct word_share share;
    if (kind <= 1) {
        uint64_t sequence = any(g, 4);
        len = word_of(g, group, i, 1, sequence, one, &share);
        word_of(g, group, once_in(g, 12) ? 0 : i, 1, sequence + once_in(g, 12), two, &share);
        bool ordered = memcmp(one + 68, two + 68, 32) < 0;
        memcpy(evidence, ordered ? one : two, len);
        memcpy(evidence + len, ordered ? two : one, len);
        len *= 2;
    } else {
        len = word_of(g, group, i, (uint8_t)(kind == 2 ? 1 + any(g, 2) : 2), any(g, 4), evidence, &share);
        if (kind == 2) {
            memcpy(evidence + len, share.list, share.list_len);
            len += share.list_len;
        }
    }
    if (once_in(g, 6)) evidence[any(g, len)] ^= (uint8_t)(1u << any(g, 8));
    if (once_in(g, 12)) evidence[140] ^= 1; /* its signature */
    if (once_in(g, 20)) len--;
    accuse(g, kind, evidence, len);
}

void seats_dispute(struct seats *g)
{
    const struct fact *receipt = seats_row(g, "receipt");
    const struct fact_table *disputes = facts_table(twin_facts(g->twin), "dispute");
    if (disputes->cnt && once_in(g, 3)) {
        uint32_t at = 0;
        while (at + 1 < disputes->cnt && (get(disputes->rows[at], "result") != 3 || once_in(g, 6))) at++;
        uint8_t key[32];
        memcpy(key, disputes->rows[at]->key.bytes, 32);
        if (once_in(g, 12)) key[3] ^= 1;
        struct dsdn_ev_dispute_resolved e = {.dispute = key, .upheld = (uint8_t)any(g, 2)};
        seats_say(g, once_in(g, 12) ? SEATED_PAYER : SEATED_FOUNDER, dsdn_EVENT_dispute_resolved, &e, -1);
    } else if (receipt && once_in(g, 2)) {
        accuse(g, 3, once_in(g, 12) ? key_of_person(1) : receipt->key.bytes, once_in(g, 20) ? 31 : 32);
    } else if (g->group_cnt) {
        show_words(g);
    }
}

/* ---- receipts, by the shortest way: something is computed ---- */

void seats_work(struct seats *g)
{
    static const uint8_t zero[32];
    const uint8_t *payer = key_of_person(SEATED_PAYER);
    struct fact *object = seats_row(g, "object"), *work = seats_row(g, "workload"), *worker = seats_row(g, "node");
    if (g->level < 2) return;
    if (worker && !seats_row(g, "worker")) {
        struct dsdn_ev_worker_declared e = {
            .node_id = key_of_person(SEATED_NODE), .slots = 8, .programs = 1, .cpu = 1, .memory_mb = 1};
        seats_say(g, SEATED_NODE, dsdn_EVENT_worker_declared, &e, -1);
    }
    if (!object) {
        struct dsdn_ev_object_declared e = {.object = payer, .owner = payer, .rf = 1};
        seats_say(g, SEATED_PAYER, dsdn_EVENT_object_declared, &e, -1);
        return;
    }
    if (!work || get(work, "state") > 2 || get_len(work, "receipt")) {
        uint8_t name[32] = {(uint8_t)g->batches};
        struct dsdn_ev_workload_submitted e = {.workload = name,
                                               .kind = 2,
                                               .module = object->key.bytes,
                                               .input = zero,
                                               .store = zero,
                                               .program = zero,
                                               .input_hash = zero,
                                               .state_root_before = zero,
                                               .cpu = 1,
                                               .memory_mb = 1,
                                               .deadline = g->now + 50000,
                                               .max_fee = {0, 5000}};
        seats_say(g, SEATED_PAYER, dsdn_EVENT_workload_submitted, &e, -1);
        if (!work) return;
    }
    const struct fact_table *all = facts_table(twin_facts(g->twin), "workload");
    for (uint32_t i = 0; i < all->cnt; i++) { /* each goes a step on */
        work = all->rows[i];
        const uint8_t *key = work->key.bytes;
        if (get(work, "state") == 0) {
            uint8_t node[32];
            struct dsdn_ev_workload_assigned e = {
                .workload = key, .node = node, .deadline = get(work, "deadline")};
            if (twin_worker(g->twin, g->now, work, node))
                seats_say(g, SEATED_NOBODY, dsdn_EVENT_workload_assigned, &e, -1);
        } else if (get(work, "state") == 1) {
            struct dsdn_ev_execution_committed e = {.workload = key,
                                                    .input_hash = zero,
                                                    .output_hash = key_of_person(1),
                                                    .state_root_before = zero,
                                                    .state_root_after = zero,
                                                    .trace_root = zero};
            seats_say(g, SEATED_NODE, dsdn_EVENT_execution_committed, &e, -1);
        } else if (get(work, "state") == 2 && !get_len(work, "receipt") &&
                   get(work, "done_ms") > get(work, "assigned_ms")) {
            struct dsdn_ev_usage_proof_submitted e = {
                .workload = key,
                .period_start = get(work, "assigned_ms"),
                .period_end = get(work, "done_ms"),
                .cycles = 10000000 * (get(work, "done_ms") - get(work, "assigned_ms"))};
            seats_say(g, SEATED_NODE, dsdn_EVENT_usage_proof_submitted, &e, -1);
        }
    }
}
