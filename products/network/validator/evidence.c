#include "products/network/validator/private.h"

#include "roles/amount.h"
#include "roles/chain/ledger.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/committee/queries.h"
#include "roles/duty/queries.h"
#include "statemachine/clock.h"
#include "sinks/fallback/past.h"
#include "sinks/publish/genuine.h"

enum { REPEATED = 3, DOUBLE_SIGN = 5 }; /* kinds of SlashEvidenceSubmitted */
enum { SCAN_MS = 60000, TURN_MS = 20000, WAIT_MAX_MS = 600000 };
enum { TRIES_MAX = 16 }; /* with the outbox's pauses, over two hours */

struct signed_header {
    struct dsdn_certificate certificate;
    struct dsdn_header header;
    const uint8_t *bytes; /* of the header */
    uint8_t hash[32];
};

/* NULL: the target is accused already, or there is no room. */
static struct accusation *accuse(struct evidence *e, const uint8_t target[32], uint8_t kind)
{
    for (uint32_t i = 0; i < e->cnt; i++)
        if (e->pending[i].kind == kind && dsdn_equal32(e->pending[i].target, target)) return NULL;
    if (e->cnt >= (kind == REPEATED ? EVIDENCE_PENDING_MAX / 4 : EVIDENCE_PENDING_MAX)) return NULL;
    struct accusation *a = &e->pending[e->cnt++];
    *a = (struct accusation){.kind = kind, .seen_ms = clock_ticks()};
    memcpy(a->target, target, 32);
    return a;
}

/* ---- two certificates ---- */

/* A member may sign a takeover beside another batch. */
static bool conflict(const struct signed_header *a, const struct signed_header *b)
{
    return a->header.sequence == b->header.sequence && !dsdn_equal32(a->hash, b->hash) &&
           a->certificate.set_id == b->certificate.set_id &&
           dsdn_zero32(a->header.publisher) == dsdn_zero32(b->header.publisher);
}

/* Both certificates are genuine. */
static void compare(struct validator *p, const struct signed_header *a, const struct signed_header *b)
{
    struct dsdn_signer_set set;
    uint32_t id;
    if (!conflict(a, b) ||
        !dsdn_follow_signers_of(p->host->follower.follow, a->header.sequence, DSDN_SET_QUORUM, &id, &set) ||
        id != a->certificate.set_id)
        return;
    bool ascending = memcmp(a->hash, b->hash, 32) < 0;
    const struct signed_header *both[2] = {ascending ? a : b, ascending ? b : a};
    for (uint32_t i = 0; i < set.count; i++) {
        const uint8_t *key = set.members + 32 * (size_t)i;
        if (!dsdn_signature_of(&a->certificate, i) || !dsdn_signature_of(&b->certificate, i) ||
            dsdn_equal32(key, p->key.public_key))
            continue;
        struct accusation *accusation = accuse(&p->evidence, key, DOUBLE_SIGN);
        if (!accusation) continue;
        dsdn_store32(accusation->pair, id);
        for (size_t k = 0; k < 2; k++) {
            uint8_t *at = accusation->pair + 4 + k * (DSDN_HEADER_LEN + 64);
            memcpy(at, both[k]->bytes, DSDN_HEADER_LEN);
            memcpy(at + DSDN_HEADER_LEN, dsdn_signature_of(&both[k]->certificate, i), 64);
        }
    }
}

static bool decode(const uint8_t *header, struct dsdn_view certificate, struct signed_header *c)
{
    c->bytes = header;
    dsdn_batch_hash(header, c->hash);
    return certificate.len && !dsdn_header_decode(header, DSDN_HEADER_LEN, &c->header, NULL) &&
           !dsdn_certificate_decode(certificate.bytes, certificate.len, &c->certificate, NULL);
}

/* Compares a genuine certificate with the recent ones, and adds it to them. */
static void note(struct validator *p, const uint8_t *header, struct dsdn_view certificate)
{
    struct evidence *e = &p->evidence;
    struct signed_header seen, earlier;
    if (!decode(header, certificate, &seen)) return;
    for (const struct dsdn_buffer *b = e->recent; b < e->recent + EVIDENCE_RECENT; b++)
        if (b->len &&
            decode(b->bytes, (struct dsdn_view){b->bytes + DSDN_HEADER_LEN, b->len - DSDN_HEADER_LEN},
                   &earlier))
            compare(p, &earlier, &seen);
    struct dsdn_buffer *b = &e->recent[e->recent_cnt++ % EVIDENCE_RECENT];
    b->len = 0;
    if (dsdn_buffer_add(b, header, DSDN_HEADER_LEN, NULL) ||
        dsdn_buffer_add(b, certificate.bytes, certificate.len, NULL))
        b->len = 0;
}

static void note_shelved(struct validator *p, uint64_t sequence, const uint8_t *header)
{
    uint8_t hash[32];
    dsdn_batch_hash(header, hash);
    note(p, header, dsdn_shelf_find(p->shelf, sequence, hash));
}

static void note_rival_in_log(struct validator *p, const struct dsdn_batch *seen)
{
    struct dsdn_buffer buffer = {NULL, 0, 0};
    struct dsdn_record own;
    if (!dsdn_store_read(dsdn_follow_store(p->host->follower.follow), seen->header.sequence, &buffer, &own,
                         NULL) &&
        memcmp(own.batch, seen->bytes, DSDN_HEADER_LEN) != 0) {
        note(p, own.batch, own.certificate);
        note_shelved(p, seen->header.sequence, own.batch);
    }
    dsdn_buffer_free(&buffer);
}

void evidence_saw(struct validator *p, const struct dsdn_da_height *height)
{
    struct dsdn_certificate certificate;
    struct dsdn_batch batch;
    for (uint32_t i = 0; i < height->blob_cnt; i++) {
        const struct dsdn_da_blob *blob = &height->blobs[i];
        if (!blob->bytes || dsdn_certified_decode(blob->bytes, blob->len, &certificate, &batch, NULL) ||
            !dsdn_equal32(batch.header.genesis, p->genesis) ||
            !dsdn_genuine_certificate(p->host->follower.follow, &certificate, &batch))
            continue;
        note_rival_in_log(p, &batch);
        note(p, batch.bytes, (struct dsdn_view){batch.bytes - certificate.len, certificate.len});
    }
}

/* A batch that was displaced before it reached the DA layer is known only from this event. */
void evidence_on_event(struct validator *p, const struct dsdn_follow_event *e)
{
    if (e->kind != DSDN_FOLLOW_EVIDENCE || e->evidence != DSDN_EVIDENCE_CERTIFICATES || !p->shelf) return;
    if (e->bytes.len >= DSDN_HEADER_LEN) note_shelved(p, e->sequence, e->bytes.bytes);
    if (e->second.len >= DSDN_HEADER_LEN) note_shelved(p, e->sequence, e->second.bytes);
}

void evidence_free(struct evidence *e)
{
    for (uint32_t i = 0; i < EVIDENCE_RECENT; i++) dsdn_buffer_free(&e->recent[i]);
}

/* ---- submitting ---- */

static bool has_three_faults(const struct dsdn_state *s, uint32_t row)
{
    const struct dsdn_row_node *n = row == DSDN_NO_ROW ? NULL : dsdn_node_at(s, row);
    return n && n->fault3_ms && n->status != DSDN_NODE_BANNED &&
           dsdn_capped_sub(dsdn_head(s)->time_ms, n->fault3_ms) <=
               dsdn_whole(DSDN_SETTING(s, fault_window_ms));
}

static bool is_due(const struct dsdn_state *s, const struct accusation *a)
{
    if (a->kind == REPEATED) return has_three_faults(s, dsdn_node_find(s, a->target));
    return a->tries < TRIES_MAX && !dsdn_validator_closed(s, a->target) &&
           dsdn_stake_held(s, dsdn_stake_row(s, a->target, a->target));
}

/* A third fault takes no stake, so its reporter pays for the row. */
static bool can_pay(const struct validator *p, const struct dsdn_state *s, const struct accusation *a)
{
    return a->kind != REPEATED ||
           dsdn_chain_spendable(s, p->key.public_key, dsdn_head(s)->time_ms) >= dsdn_row_price(s, 1);
}

/* Each accusation has another validator first in line. */
static bool has_waited(const struct accusation *a, uint32_t rank, uint32_t cnt)
{
    uint64_t wait_ms = (dsdn_load32(a->target) % cnt + rank) % cnt * (uint64_t)TURN_MS;
    return clock_ticks() - a->seen_ms >= (wait_ms < WAIT_MAX_MS ? wait_ms : WAIT_MAX_MS);
}

/* All validators look in the same batch, so that their turns do not overlap. */
static void update(struct evidence *e, const struct dsdn_state *s)
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    if (dsdn_head(s)->time_ms / SCAN_MS != e->scanned) {
        e->scanned = dsdn_head(s)->time_ms / SCAN_MS;
        for (uint32_t row = 0; row < nodes->row_end; row++)
            if (dsdn_table_live(nodes, row) && has_three_faults(s, row))
                accuse(e, dsdn_node_at(s, row)->id, REPEATED);
    }
    for (uint32_t i = e->cnt; i--;)
        if (!is_due(s, &e->pending[i])) e->pending[i] = e->pending[--e->cnt];
}

/* Before protocol 4 a punished key is not closed, so the state would not show that the duty is done. */
void evidence_submit(struct validator *p, const struct dsdn_state *s)
{
    char target[65];
    uint32_t rank, cnt;
    if (!dsdn_state_v4(s) || !dsdn_validator_active(s, p->key.public_key)) return;
    update(&p->evidence, s);
    if (!p->evidence.cnt || !validator_rank(p, s, &rank, &cnt)) return;
    for (uint32_t i = 0; i < p->evidence.cnt; i++) {
        struct accusation *a = &p->evidence.pending[i];
        if (!has_waited(a, rank, cnt) || !can_pay(p, s, a)) continue;
        const struct dsdn_duty duty = {.event = dsdn_EVENT_slash_evidence_submitted,
                                       .subject = dsdn_load64(a->target) ^ a->kind,
                                       .force_after_ms = DSDN_DUTY_FORCE_MS};
        const struct dsdn_ev_slash_evidence_submitted e = {
            .target = a->target,
            .kind = a->kind,
            .evidence = {a->pair, a->kind == REPEATED ? 0 : sizeof a->pair}};
        if (!dsdn_outbox_put(p->outbox, &duty, &e)) continue;
        a->tries++;
        dsdn_hex_encode(a->target, 32, target);
        dsdn_line(&p->host->lines, DSDN_WARN, "evidence", "reporting %s, which %s", target,
                  a->kind == REPEATED ? "has three faults" : "certified two batches for one sequence number");
    }
}
