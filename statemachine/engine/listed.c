#include "statemachine/listed.h"

#include "statemachine/quorum.h"
#include "statemachine/system.h"

#include <stdlib.h>

enum { APPROVAL_LEN = 32 + 64 };

/* ---- approvers ---- */

/* The place of the first prefix that is not below this one. */
static uint32_t place_of(const struct dsdn_approvers *a, uint64_t prefix)
{
    uint32_t low = 0, high = a->cnt;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (a->prefixes[middle] < prefix)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool is_approver(const struct dsdn_approvers *a, const uint8_t key[32])
{
    uint32_t at = place_of(a, dsdn_load64(key));
    return at < a->cnt && a->prefixes[at] == dsdn_load64(key);
}

static void add_approver(struct dsdn_approvers *a, const uint8_t key[32])
{
    if (a->cnt == sizeof a->prefixes / sizeof *a->prefixes) return;
    uint32_t at = place_of(a, dsdn_load64(key));
    memmove(a->prefixes + at + 1, a->prefixes + at, (a->cnt++ - at) * sizeof *a->prefixes);
    a->prefixes[at] = dsdn_load64(key);
}

void dsdn_approvers_read(struct dsdn_approvers *approvers, const struct dsdn_state *s)
{
    const struct dsdn_table *founders = &s->tables[dsdn_sys_TABLE_founder];
    uint8_t members[DSDN_QUORUM_MEMBER_MAX * 32];
    bool current = approvers->cnt && approvers->quorum_set == dsdn_head(s)->quorum_set;
    for (uint32_t row = 0; current && row < founders->row_end; row++)
        current = !dsdn_table_live(founders, row) || is_approver(approvers, dsdn_sys_founder_at(s, row)->key);
    if (current) return;
    approvers->cnt = 0;
    approvers->quorum_set = dsdn_head(s)->quorum_set;
    for (uint32_t row = 0; row < founders->row_end; row++)
        if (dsdn_table_live(founders, row)) add_approver(approvers, dsdn_sys_founder_at(s, row)->key);
    size_t cnt = dsdn_quorum_members(s, members, DSDN_QUORUM_MEMBER_MAX);
    for (size_t i = 0; i < cnt; i++) add_approver(approvers, members + 32 * i);
}

/* ---- the list ---- */

static void add(struct dsdn_prepared *p, const struct dsdn_listed_signature *signature)
{
    if (p->listed_cnt == p->listed_cap) {
        uint32_t cap = p->listed_cap ? 2 * p->listed_cap : 16;
        struct dsdn_listed_signature *grown = realloc(p->listed, cap * sizeof *grown);
        if (!grown) return;
        p->listed = grown;
        p->listed_cap = cap;
    }
    p->listed[p->listed_cnt] = *signature;
    p->listed[p->listed_cnt++].verdict = DSDN_EMBEDDED_UNCHECKED;
}

static struct dsdn_list approvals_of(const struct dsdn_event_desc *desc, const struct dsdn_op *op)
{
    _Alignas(16) uint8_t event[DSDN_EVENT_STRUCT_MAX];
    struct dsdn_list list = {0};
    for (const struct dsdn_field *f = dsdn_event_fields(desc); f->name; f++)
        if (f->kind == DSDN_K_list && strcmp(f->record->name, "approval") == 0 &&
            dsdn_event_try_decode(desc, op->payload, op->payload + op->len, op->version, event))
            memcpy(&list, event + f->offset, sizeof list);
    /* Another catalogue may have its own record of this name. */
    return list.len == (size_t)list.count * APPROVAL_LEN ? list : (struct dsdn_list){0};
}

/* Like the reducers, this stops at the first approval that is a stranger's or out of order. */
static void list_approvals(struct dsdn_prepared *p, const struct dsdn_bundle *b, const struct dsdn_op *op,
                           const struct dsdn_approvers *approvers)
{
    const struct dsdn_event_desc *desc = &p->catalogue->events->events[op->event];
    const struct dsdn_list approvals = approvals_of(desc, op);
    struct dsdn_listed_signature next = {0};
    if (!approvals.count ||
        dsdn_embedded_message(desc, op->version, "approvals", p->batch.header.genesis, b->author, b->nonce,
                              op->payload, op->len, next.digest, NULL))
        return;
    for (const uint8_t *key = approvals.items; key < approvals.items + approvals.len; key += APPROVAL_LEN) {
        if (!is_approver(approvers, key) || (next.key && memcmp(next.key, key, 32) >= 0)) return;
        next.key = key;
        next.signature = key + 32;
        add(p, &next);
    }
}

static void list_evidence(struct dsdn_prepared *p, const struct dsdn_op *op)
{
    struct dsdn_listed_signature found[DSDN_EVIDENCE_SIGNATURES];
    uint32_t cnt = p->catalogue->evidence(p->batch.header.genesis, op, found);
    for (uint32_t i = 0; i < cnt; i++) add(p, &found[i]);
}

void dsdn_prepare_list(struct dsdn_prepared *p, const struct dsdn_approvers *approvers)
{
    p->listed_cnt = 0;
    for (uint32_t i = 0; !p->unknown_type && i < p->bundle_cnt; i++) {
        const struct dsdn_prepared_bundle *b = &p->bundles[i];
        if (b->bundle.kind == DSDN_BUNDLE_AUTHORITY) continue; /* it pays no gas */
        bool approves = is_approver(approvers, b->bundle.author);
        for (uint32_t k = b->first_op; k < b->first_op + b->op_cnt; k++) {
            if (p->catalogue->evidence) list_evidence(p, &p->ops[k]);
            if (approves) list_approvals(p, &b->bundle, &p->ops[k], approvers);
        }
    }
}

/* A signature is known by its address in the batch, whose bytes do not change. */
enum dsdn_embedded_verdict dsdn_listed_verdict(const struct dsdn_context *c, const uint8_t key[32],
                                               const uint8_t digest[32], const uint8_t signature[64])
{
    for (uint32_t low = 0, high = c->listed_cnt; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        const struct dsdn_listed_signature *known = &c->listed[middle];
        if (known->signature == signature && dsdn_equal32(known->key, key) &&
            dsdn_equal32(known->digest, digest))
            return (enum dsdn_embedded_verdict)known->verdict;
        if ((uintptr_t)known->signature < (uintptr_t)signature)
            low = middle + 1;
        else
            high = middle;
    }
    return DSDN_EMBEDDED_UNCHECKED;
}
