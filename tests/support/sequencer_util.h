/* sequencer_util.h: a sequencer with real signatures, a model of the state behind it, a shell around it, and
 * batches to give it.  Static functions only. */
#ifndef DSDN_TESTS_SEQUENCER_UTIL_H
#define DSDN_TESTS_SEQUENCER_UTIL_H

#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include <stdlib.h>

#include "log/index.h" /* a node has both */
#include "log/sequencer.h"

enum { LAG = 8, WINDOW = 6, CHAIN = 800, MEMBERS = 4, BLOCK_MS = 60000 };

static struct dsdn_sign_key authority, group, stranger, member[MEMBERS], store;
static uint8_t member_keys[MEMBERS * 32];
static const uint8_t genesis[32] = {'g'};

static inline void keys_make(void)
{
    uint8_t seed[32] = {0};
    struct dsdn_sign_key *keys[] = {&authority, &group,     &stranger,  &store,
                                    &member[0], &member[1], &member[2], &member[3]};
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        seed[0] = (uint8_t)(i + 1);
        dsdn_sign_key_from_seed(keys[i], seed);
    }
    for (size_t i = 0; i < MEMBERS; i++) memcpy(member_keys + 32 * i, member[i].public_key, 32);
}

/* ---- a model of the state, and a shell ---- */

struct shell {
    struct dsdn_sequencer *s;
    struct dsdn_state_view view;
    uint8_t chain[CHAIN + 1][32];
    uint64_t len, complete;
    bool group_announced, halt;
    uint64_t declares; /* 1: batch 0 declares set 3 */
    uint32_t batch_max;
    bool retires; /* batch 0 ends set 1 */
    bool rights_untold;
    enum dsdn_judgement confirms; /* what it says of a provisional batch; WAIT: for `needs` */
    uint64_t needs;
    /* what was asked of it */
    uint64_t judged, confirmed;
    uint64_t applied, rollbacks, waits, alarms, rescans, rescan_from[3], evidence[4];
    int alarm;
    uint8_t evidence_hash[32];
    size_t evidence_len;
};

static inline void view_head(void *self, struct dsdn_head *head)
{
    const struct shell *x = self;
    *head = (struct dsdn_head){.next = x->len, .rights = 1 + x->group_announced + (x->len ? x->declares : 0)};
    if (x->rights_untold) head->rights = 0;
    memcpy(head->hash, x->chain[x->len], 32);
}

static inline enum dsdn_right view_may(void *self, const uint8_t publisher[32], uint64_t epoch)
{
    const struct shell *x = self;
    if (epoch == 0 && !memcmp(publisher, authority.public_key, 32)) return DSDN_RIGHT_CURRENT;
    return x->group_announced && epoch == 1 && !memcmp(publisher, group.public_key, 32) ? DSDN_RIGHT_ANNOUNCED
                                                                                        : DSDN_RIGHT_UNKNOWN;
}

static inline bool view_set(void *self, uint64_t next, uint32_t id, struct dsdn_signer_set *set)
{
    const struct shell *x = self;
    assert_true(next <= x->len);
    set->kind = id != 2 ? DSDN_SET_QUORUM : DSDN_SET_EMERGENCY;
    set->members = id == 1 ? member_keys : store.public_key;
    set->count = id == 1 ? MEMBERS : 1;
    set->percent = 67;
    return (id == 1 && !(x->retires && next)) || id == 2 || (id == 3 && x->declares && next);
}

static inline void view_limits(void *self, struct dsdn_fork_limits *limits, uint32_t *batch_max)
{
    *limits = (struct dsdn_fork_limits){LAG, WINDOW};
    *batch_max = ((struct shell *)self)->batch_max;
}

static inline enum dsdn_judgement view_judge(void *self, const struct dsdn_batch *batch, uint64_t *wait,
                                             struct dsdn_error *error)
{
    struct shell *x = self;
    assert_int_equal(batch->header.sequence, x->len);
    assert_memory_equal(batch->header.prev, x->chain[x->len], 32);
    x->judged++;
    if (x->halt) {
        dsdn_fail(error, DSDN_E_UPGRADE_REQUIRED, "version 2");
        return DSDN_JUDGED_HALT;
    }
    if (batch->header.origin.height > x->complete) {
        *wait = batch->header.origin.height;
        return DSDN_JUDGED_WAIT;
    }
    if (batch->len > DSDN_BATCH_FIXED_LEN && batch->body[0] == 'X') {
        dsdn_fail(error, DSDN_E_TYPE_DISABLED, "no such event");
        return DSDN_JUDGED_INVALID;
    }
    return DSDN_JUDGED_VALID;
}

static inline enum dsdn_judgement view_confirm(void *self, uint64_t sequence, uint64_t *wait,
                                               struct dsdn_error *error)
{
    struct shell *x = self;
    assert_true(sequence < x->len);
    x->confirmed++;
    *wait = x->needs;
    if (x->confirms == DSDN_JUDGED_INVALID) dsdn_fail(error, DSDN_E_CURSOR, "another selection was due");
    if (x->confirms == DSDN_JUDGED_HALT) dsdn_fail(error, DSDN_E_IO, "the log cannot be read");
    return x->confirms;
}

static uint32_t room; /* of the tree; 0: what is usual */

static inline struct shell *shell_new(bool primary)
{
    struct shell *x = calloc(1, sizeof *x);
    assert_non_null(x);
    struct dsdn_sequencer_config config = {
        .primary = primary, .sources = 3, .max_unsettled = room, .root.limits = {LAG, WINDOW}};
    memcpy(config.genesis, genesis, 32);
    memcpy(config.root.hash, genesis, 32);
    memcpy(x->chain[0], genesis, 32);
    x->batch_max = DSDN_BATCH_MAX;
    x->confirms = DSDN_JUDGED_INVALID;
    x->view =
        (struct dsdn_state_view){x, view_head, view_may, view_set, view_limits, view_judge, view_confirm};
    x->s = dsdn_sequencer_new(&config, &x->view, NULL);
    assert_non_null(x->s);
    return x;
}

static inline void shell_free(struct shell *x)
{
    dsdn_sequencer_free(x->s);
    free(x);
}

/* Carry out everything; RESCANs are only noted. */
static inline void act(struct shell *x)
{
    struct dsdn_action a;
    while (dsdn_sequencer_next(x->s, &a)) {
        switch (a.kind) {
        case DSDN_ACTION_APPLY:
            assert_int_equal(a.sequence, x->len);
            memcpy(x->chain[++x->len], a.hash, 32);
            x->applied++;
            break;
        case DSDN_ACTION_ROLLBACK:
            x->len = a.sequence;
            x->rollbacks++;
            break;
        case DSDN_ACTION_EVIDENCE:
            x->evidence[a.evidence]++;
            memcpy(x->evidence_hash, a.hash, 32);
            x->evidence_len = a.bytes.len;
            assert_true((a.second.len != 0) == (a.evidence != DSDN_EVIDENCE_INVALID));
            break;
        case DSDN_ACTION_RESCAN:
            x->rescans++;
            x->rescan_from[a.source] = a.height;
            break;
        case DSDN_ACTION_ALARM:
            x->alarms++;
            x->alarm = a.code;
            break;
        case DSDN_ACTION_WAIT: x->waits = a.height; break;
        }
    }
}

static inline void complete(struct shell *x, uint64_t height)
{
    x->complete = height;
    dsdn_sequencer_complete(x->s, DSDN_SOURCE_PRIMARY, height);
    act(x);
}

/* ---- batches ---- */

struct made {
    uint8_t bytes[700], hash[32];
    size_t len;
    struct dsdn_header header;
};

static inline void seal(struct made *m, const struct dsdn_sign_key *key, const char *body)
{
    uint8_t digest[32];
    size_t body_len = *body ? 128 : 0;
    memcpy(m->header.genesis, genesis, 32);
    if (key) memcpy(m->header.publisher, key->public_key, 32);
    m->header.body_len = (uint32_t)body_len;
    m->header.bundle_count = body_len ? 1 : 0;
    memset(m->bytes, 0, sizeof m->bytes);
    memcpy(m->bytes + DSDN_BATCH_FIXED_LEN, body, strlen(body));
    dsdn_body_hash(m->bytes + DSDN_BATCH_FIXED_LEN, body_len, m->header.body_hash);
    dsdn_header_encode(&m->header, m->bytes);
    dsdn_batch_hash(m->bytes, m->hash);
    dsdn_batch_message(m->bytes, digest);
    if (key) dsdn_sign(key, digest, m->bytes + DSDN_HEADER_LEN);
    m->len = DSDN_BATCH_FIXED_LEN + body_len;
}

static inline struct made child_of(const struct made *parent, uint64_t origin, uint64_t time_ms,
                                   const char *body)
{
    struct made m = {.header = {.time_ms = time_ms, .origin.height = origin}};
    m.header.sequence = parent ? parent->header.sequence + 1 : 0;
    memcpy(m.header.prev, parent ? parent->hash : genesis, 32);
    seal(&m, &authority, body);
    return m;
}

static inline struct made certified(const struct made *batch, uint32_t set, int signers)
{
    struct made m = *batch;
    uint8_t digest[32], signature[MEMBERS][64];
    const uint8_t *signatures[MEMBERS] = {NULL};
    dsdn_certificate_message(genesis, set, batch->header.sequence, batch->hash, digest);
    for (int i = 0; i < signers; i++) {
        dsdn_sign(set == 1 ? &member[i] : &store, digest, signature[i]);
        signatures[i] = signature[i];
    }
    memcpy(m.bytes, "DSDC", 4);
    m.len =
        4 + dsdn_certificate_encode(set, signatures, set == 1 ? MEMBERS : 1, m.bytes + 4, sizeof m.bytes - 4);
    memcpy(m.bytes + m.len, batch->bytes, batch->len);
    m.len += batch->len;
    return m;
}

static inline enum dsdn_verdict give(struct shell *x, uint32_t source, uint64_t height, uint32_t index,
                                     const struct made *m)
{
    struct dsdn_place place = {source, height, index, height * BLOCK_MS};
    return dsdn_sequencer_blob(x->s, &place, m->bytes, m->len, NULL);
}

#define GIVES(verdict, x, source, height, index, m)                                                          \
    assert_string_equal(dsdn_verdict_name(give(x, source, height, index, m)), #verdict)

#endif
