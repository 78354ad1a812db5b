/* duties.c: heartbeats, claims and evidence. */
#include "products/phantom/duties/internal.h"

#include "products/phantom/crypto/curve.h"

#include <sodium.h>
#include <stdlib.h>

enum { DEFAULT_RETRY_MS = 2000, SHORT_EVENT_MAX = 2048 };

int phantom_duties_new(const struct phantom_duties_host *host, const struct phantom_duties_options *options,
                       struct phantom_duties **duties, struct dsdn_error *error)
{
    if (options->attest_secret && (!options->key || !host->random))
        return dsdn_fail(error, DSDN_E_USAGE, "an attest key needs a seat key and a source of random bytes");
    struct phantom_duties *d = calloc(1, sizeof *d);
    if (!d) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the duties of a seat");
    d->host = *host;
    d->retry_ms = options->retry_ms ? options->retry_ms : DEFAULT_RETRY_MS;
    d->has_key = options->key != NULL;
    if (options->key) d->key = *options->key;
    d->signer = options->signer;
    if (d->signer) {
        d->host.send = NULL;
        memcpy(d->attest_point + 1, d->signer->attest_key, 32);
        d->attests = host->batch_hash != NULL;
    } else if (options->attest_secret) {
        memcpy(d->attest_secret, options->attest_secret, 32);
        if (!phantom_point_even(d->attest_point, d->attest_secret)) {
            phantom_duties_free(d);
            return dsdn_fail(error, DSDN_E_MALFORMED, "the attest key is not a valid secp256k1 secret");
        }
        d->attests = host->batch_hash != NULL;
    }
    *duties = d;
    return DSDN_OK;
}

void phantom_duties_free(struct phantom_duties *d)
{
    if (!d) return;
    for (uint32_t i = 0; i < PHANTOM_REPORTS_MAX; i++) free(d->reports[i].payload);
    for (uint32_t shard = 0; shard < PHANTOM_SHARDS_MAX; shard++) free(d->watched[shard]);
    phantom_attestation_free(d);
    sodium_memzero(d, sizeof *d);
    free(d);
}

void phantom_duties_submit(struct phantom_duties *d, uint32_t shard, uint16_t type, const void *event)
{
    uint8_t payload[SHORT_EVENT_MAX];
    uint32_t len;
    if (!phantom_event_encode(type, event, payload, sizeof payload, &len, NULL)) d->host.submit(d->host.self, shard, type, payload, len);
}

static bool prove_ticket(struct phantom_duties *d, const uint8_t network[32])
{
    if (d->signer) return phantom_seat_sign(d->signer, phantom_seed_statement(PHANTOM_SIGN_TICKET, network, d->seed), d->proof);
    phantom_ticket_prove(&d->key, network, d->seed, d->proof);
    return true;
}

static void heartbeat(struct phantom_duties *d, const struct dsdn_state *hub, uint64_t now_ms)
{
    const struct phantom_row_seat *seat = phantom_seat_row(hub, d->key.public_key);
    if (!seat || !phantom_seat_eligible(hub, seat) || phantom_ticket(hub, phantom_epoch(hub), seat->key)) return;
    if (!d->heartbeat_due_ms || !dsdn_equal32(d->seed, phantom_seating(hub)->seed)) {
        memcpy(d->seed, phantom_seating(hub)->seed, 32);
        d->has_proof = false;
    } else if (now_ms < d->heartbeat_due_ms) {
        return;
    }
    d->heartbeat_due_ms = now_ms + d->retry_ms;
    if (!d->has_proof) d->has_proof = prove_ticket(d, dsdn_head(hub)->genesis);
    if (!d->has_proof) return;
    phantom_duties_submit(d, PHANTOM_HUB, PHANTOM_TYPE_seat_heartbeat,
                          &(struct phantom_ev_seat_heartbeat){d->key.public_key, d->seed, {d->proof, sizeof d->proof}});
}

struct claim_search {
    struct phantom_duties *duties;
    uint32_t shard;
    bool found;
};

static void submit_claim(void *self, const struct phantom_ev_payout_claimed *claim)
{
    struct claim_search *search = self;
    search->found = true;
    phantom_duties_submit(search->duties, search->shard, PHANTOM_TYPE_payout_claimed, claim);
}

/* Searches when there is a new payout, and again until nothing is left to claim. */
static void claim(struct phantom_duties *d, uint32_t shard, uint64_t now_ms)
{
    const struct dsdn_state *s = d->host.state(d->host.self, shard);
    if (!s || (phantom_seating(s)->payouts == d->claims[shard].payouts && now_ms < d->claims[shard].due_ms)) return;
    struct claim_search search = {d, shard, false};
    d->claims[shard].payouts = phantom_seating(s)->payouts;
    phantom_claims(s, d->key.public_key, NULL, submit_claim, &search);
    d->claims[shard].due_ms = search.found ? now_ms + d->retry_ms : UINT64_MAX;
}

static void submit_reports(struct phantom_duties *d, const struct dsdn_state *hub, uint64_t now_ms)
{
    for (struct phantom_report *r = d->reports; r < d->reports + PHANTOM_REPORTS_MAX; r++) {
        if (!r->payload || now_ms < r->due_ms) continue;
        r->due_ms = now_ms + d->retry_ms;
        if (phantom_preview(hub, r->type, r->payload, r->len) == DSDN_OUTCOME_OK) {
            d->host.submit(d->host.self, PHANTOM_HUB, r->type, r->payload, r->len);
        } else {
            free(r->payload);
            r->payload = NULL;
        }
    }
}

void phantom_duties_tick(struct phantom_duties *d, uint64_t now_ms)
{
    const struct dsdn_state *hub = d->host.state(d->host.self, PHANTOM_HUB);
    if (!hub) return;
    submit_reports(d, hub, now_ms);
    if (!d->has_key) return;
    heartbeat(d, hub, now_ms);
    for (uint32_t shard = 0; shard < phantom_ledger(hub)->shards_open; shard++) claim(d, shard, now_ms);
    if (d->attests) phantom_attestation_tick(d, hub, now_ms);
}

void phantom_duties_report(struct phantom_duties *d, const uint8_t seat[32], uint16_t type, const void *event, size_t extra_len)
{
    const struct dsdn_state *hub = d->host.state(d->host.self, PHANTOM_HUB);
    struct phantom_report *place = NULL;
    if (!hub || (d->has_key && dsdn_equal32(seat, d->key.public_key))) return;
    for (struct phantom_report *r = d->reports; r < d->reports + PHANTOM_REPORTS_MAX; r++) {
        if (!r->payload) place = r;
        else if (r->type == type && dsdn_equal32(r->seat, seat)) return;
    }
    size_t cap = SHORT_EVENT_MAX + extra_len;
    uint32_t len;
    uint8_t *payload = place ? malloc(cap) : NULL;
    if (!payload || phantom_event_encode(type, event, payload, cap, &len, NULL) || phantom_preview(hub, type, payload, len) ||
        phantom_check(dsdn_head(hub)->genesis, type, 1, payload, len, NULL)) {
        free(payload);
        return;
    }
    *place = (struct phantom_report){.payload = payload, .len = len, .type = type};
    memcpy(place->seat, seat, 32);
}

void phantom_duties_equivocated(struct phantom_duties *d, uint32_t shard, const struct phantom_equivocation *evidence)
{
    const struct dsdn_state *s = d->host.state(d->host.self, shard);
    if (!s) return;
    struct phantom_ev_equivocation_evidence e = {evidence->seat,       (uint8_t)shard,       dsdn_head(s)->genesis,
                                                 PHANTOM_TWO_VERTICES, evidence->headers[0], evidence->headers[1]};
    uint8_t statements[2][PHANTOM_STATEMENT_LEN];
    if (evidence->batches) {
        for (int i = 0; i < 2; i++)
            phantom_statement_put(evidence->set_id, evidence->sequence, evidence->hashes[i], evidence->signatures[i], statements[i]);
        e.what = PHANTOM_TWO_BATCHES;
        e.first = (struct dsdn_view){statements[0], PHANTOM_STATEMENT_LEN};
        e.second = (struct dsdn_view){statements[1], PHANTOM_STATEMENT_LEN};
    }
    phantom_duties_report(d, e.seat, PHANTOM_TYPE_equivocation_evidence, &e, 0);
}

void phantom_duties_invalid(struct phantom_duties *d, uint32_t shard, const struct phantom_vertex *vertex,
                            const struct phantom_payload *payload, uint32_t index, const struct phantom_vertex *child)
{
    uint8_t header[PHANTOM_VERTEX_HEADER_MAX], child_header[PHANTOM_VERTEX_HEADER_MAX], path[PHANTOM_VERTEX_PATH_MAX * 32];
    uint32_t path_cnt = phantom_payload_path(payload, index, path);
    const struct phantom_ev_invalid_vote_evidence e = {.shard = (uint8_t)shard,
                                                       .vertex = {header, phantom_vertex_encode(vertex, header)},
                                                       .child = {child_header, child ? phantom_vertex_encode(child, child_header) : 0},
                                                       .index = (uint16_t)index,
                                                       .path = {path, path_cnt, 32 * path_cnt},
                                                       .frame = payload->frames[index]};
    phantom_duties_report(d, (child ? child : vertex)->seat, PHANTOM_TYPE_invalid_vote_evidence, &e, e.frame.len);
}
