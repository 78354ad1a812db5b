#include "sinks/committee/applicant.h"

#include "log/hash.h"
#include "log/transaction.h"
#include "roles/amount.h"
#include "roles/authority/receipts.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/committee/early.h"
#include "roles/committee/queries.h"
#include "roles/committee/rotation.h"
#include "roles/disputes/queries.h"
#include "roles/dsdn.h"
#include "roles/duties/dealer.h"
#include "roles/protocol.h"
#include "roles/receipts/queries.h"
#include "roles/registry/queries.h"
#include "roles/rent/queries.h"
#include "roles/rules.h"
#include "roles/tables.h"
#include "sinks/publish/direct_blob.h"
#include "sinks/publish/registration.h"
#include "statemachine/clock.h"
#include "statemachine/nonces.h"

#include <stdlib.h>

enum {
    REST = 16,        /* heights, before the same is said again ... */
    REST_APPLIED = 64, /* ... and before the log is asked again for what it refused */
    VOUCHES = 256      /* receipts in one word: it stays within one step of the free room */
};
#define YEAR_MS ((uint64_t)365 * 24 * 3600 * 1000)

struct dsdn_applicant {
    struct dsdn_applicant_options options;
    struct dsdn_batch_builder *builder;
    struct dsdn_buffer blob;
    uint64_t reserved; /* the nonce of its word, if others sign with the key too; 0: none */
    uint8_t said[32];                     /* SHA-256 of the newest blob that was handed on ... */
    uint64_t said_height, applied_height; /* when it was said; of a registration */
    uint64_t lacks;
    uint64_t requested_epoch;
    bool applies; /* the word is a registration */
    uint64_t vouches_ms, vouched_ms; /* time of the log, if the word is about receipts; of the last such that was said */
    /* The newest look: it costs as much as a signature or two, and is the same until the log or the primary
     * goes on. */
    uint8_t looked_at[32];
    uint64_t looked_height;
    bool open; /* there is a word that was not handed on */
};

struct dsdn_applicant *dsdn_applicant_new(const struct dsdn_applicant_options *options)
{
    struct dsdn_applicant *c = calloc(1, sizeof *c);
    if (c) c->builder = dsdn_batch_builder_new();
    if (!c || !c->builder) {
        free(c);
        return NULL;
    }
    c->options = *options;
    return c;
}

void dsdn_applicant_free(struct dsdn_applicant *c)
{
    if (!c) return;
    dsdn_batch_builder_free(c->builder);
    dsdn_buffer_free(&c->blob);
    free(c);
}

/* Does it sit in the ceremony of the state? */
static bool deals(const struct dsdn_applicant *c, const struct dsdn_state *s)
{
    struct dsdn_dealers m;
    if (!dsdn_committee_ceremony(s)) return false;
    dsdn_committee_dealers(s, &m);
    return dsdn_committee_dealer(s, &m, c->options.key->public_key) < m.cnt;
}

/* A share is on the disk before the seat gets it. */
static int take(struct dsdn_applicant *c, const struct dsdn_dealing *now, struct dsdn_error *error)
{
    int rc = dsdn_seats_begin(c->options.seats, error);
    if (!rc) rc = dsdn_keyring_keep(c->options.keyring, now->epoch, &now->share, now->public_share, error);
    return rc ? rc : dsdn_seats_take(c->options.seats, &now->share, error);
}

int dsdn_applicant_applied(struct dsdn_applicant *c, const struct dsdn_state *s, struct dsdn_error *error)
{
    const struct dsdn_row_ceremony *ceremony = dsdn_committee_ceremony(s);
    struct dsdn_dealing now;
    uint8_t random[32];
    if (!ceremony || ceremony->state != DSDN_CEREMONY_DONE || !deals(c, s)) return DSDN_OK;
    for (uint32_t i = 0;; i++) {
        const struct dsdn_frost_secret_share *share = dsdn_keyring_share(c->options.keyring, i);
        if (share && dsdn_equal32(share->group_key, ceremony->group_public)) return DSDN_OK;
        if (!share) break;
    }
    if (dsdn_keyring_random(c->options.keyring, ceremony->epoch, true, random, NULL))
        return DSDN_OK; /* a lost disk */
    int rc = dsdn_dealing_look(s, c->options.key, random, &now) == DSDN_DEALING_SHARE ? take(c, &now, error)
                                                                                      : DSDN_OK;
    dsdn_frost_wipe(&now, sizeof now);
    dsdn_frost_wipe(random, sizeof random);
    return rc;
}

/* ---- words ---- */

/* The bundle in the builder as a blob. */
static int put_blob(struct dsdn_applicant *c, struct dsdn_error *error)
{
    struct dsdn_view bundle;
    const int rc = dsdn_transaction_sign(c->builder, c->options.genesis, c->options.key, &bundle, error);
    return rc ? rc : dsdn_direct_blob(&c->blob, c->options.genesis, bundle, error);
}

/* A word stays the same while others use later nonces, until its own is used or half way out of the window. */
static uint64_t reserved_nonce(struct dsdn_applicant *c, const struct dsdn_state *s)
{
    const struct dsdn_nonces n = dsdn_nonces_of(s, c->options.key->public_key);
    const bool spent = dsdn_nonce_is_spent(n, c->reserved) || dsdn_capped_sub(n.highest, c->reserved) >= DSDN_NONCE_WINDOW / 2;
    if (!c->reserved || spent)
        c->reserved = c->options.nonce ? c->options.nonce(c->options.self) : n.highest + 1 + c->options.nonces_left;
    return c->reserved;
}

static uint64_t next_nonce(struct dsdn_applicant *c, const struct dsdn_state *s)
{
    if (c->options.nonce || c->options.nonces_left) return reserved_nonce(c, s);
    return dsdn_nonces_of(s, c->options.key->public_key).highest + 1;
}

static int begin_word(struct dsdn_applicant *c, const struct dsdn_state *s, struct dsdn_error *error)
{
    dsdn_batch_builder_reset(c->builder);
    return dsdn_batch_builder_begin(c->builder, DSDN_BUNDLE_DIRECT, c->options.key->public_key, next_nonce(c, s), 0,
                                    error);
}

static int put_event(struct dsdn_applicant *c, const struct dsdn_state *s, uint16_t event, uint8_t version,
                     const uint8_t *payload, uint32_t len, struct dsdn_error *error)
{
    int rc = begin_word(c, s, error);
    if (!rc)
        rc = dsdn_batch_builder_event(c->builder, dsdn_event_table.events[event].type, version, payload, len,
                                      error);
    return rc ? rc : put_blob(c, error);
}

/* Receipts that it would sign, and that the committee has left open for a quarter of its time. */
static int vouch(struct dsdn_applicant *c, const struct dsdn_state *s, struct dsdn_error *error)
{
    const struct dsdn_sys_row_head *head = dsdn_head(s);
    uint64_t late_ms = (uint64_t)DSDN_SETTING(s, answer_ms) / 4;
    struct dsdn_ev_receipt_signed owed;
    struct dsdn_walk open;
    uint32_t cnt = 0;
    if (!dsdn_rent_known(s) || !dsdn_committee_seated(s, head->authority_epoch, c->options.key->public_key) ||
        (c->vouched_ms && c->vouched_ms + (uint64_t)DSDN_SETTING(s, direct_free_ms) >= head->time_ms))
        return DSDN_OK;
    int rc = begin_word(c, s, error);
    dsdn_receipts_by_state(&open, s, DSDN_RECEIPT_OPEN);
    for (uint32_t row; !rc && cnt < VOUCHES && (row = dsdn_walk_next(&open)) != DSDN_NO_ROW;) {
        const struct dsdn_row_receipt *r = dsdn_receipt_at(s, row);
        if (r->vouched_ms || dsdn_dispute_waiting_since(s, r) + late_ms > dsdn_clock_latest(s) ||
            dsdn_receipt_look(s, row, head->time_ms, &owed))
            continue;
        rc = dsdn_batch_builder_event(c->builder, dsdn_event_table.events[dsdn_EVENT_optimistic_receipt_published].type,
                                      1, r->receipt, 32, error); /* the key is all of the payload */
        cnt++;
    }
    if (rc || !cnt) return rc;
    c->vouches_ms = head->time_ms;
    return put_blob(c, error);
}

/* What the ceremony asks of it. */
static int deal(struct dsdn_applicant *c, const struct dsdn_state *s, struct dsdn_error *error)
{
    struct dsdn_dealing now;
    uint8_t random[32];
    int rc = dsdn_keyring_random(c->options.keyring, dsdn_committee_ceremony(s)->epoch, false, random, error);
    if (!rc && dsdn_dealing_look(s, c->options.key, random, &now) == DSDN_DEALING_SAYS)
        rc = put_event(c, s, now.event, 1, now.payload, now.len, error);
    dsdn_frost_wipe(&now, sizeof now);
    dsdn_frost_wipe(random, sizeof random);
    return rc;
}

/* Has this validator a coordinator, here or elsewhere? */
static bool registered(const struct dsdn_state *s, const uint8_t key[32])
{
    const struct dsdn_table *nodes = &s->tables[dsdn_TABLE_node];
    for (uint32_t i = 0; i < nodes->row_end; i++) {
        const struct dsdn_row_node *n = dsdn_node_at(s, i);
        if (!dsdn_table_live(nodes, i)) continue;
        if (dsdn_equal32(n->id, key) ||
            (dsdn_equal32(n->operator, key) && n->role == DSDN_NODE_ROLE_COORDINATOR))
            return true;
    }
    return false;
}

/* What a row of a node and one of a zone cost beyond what the account has. */
static uint64_t lacks(const struct dsdn_applicant *c, const struct dsdn_state *s, uint64_t time_ms)
{
    uint64_t price = dsdn_row_price(s, 2),
             has = price ? dsdn_chain_spendable(s, c->options.key->public_key, time_ms) : 0;
    return price > has ? price - has : 0;
}

static int register_itself(struct dsdn_applicant *c, const struct dsdn_state *s, uint64_t time_ms,
                           struct dsdn_error *error)
{
    const struct dsdn_registration r = {
        .node = c->options.key, .zone = "coordinators", .address = c->options.address, .coordinator = true};
    struct dsdn_draft draft = {.catalogue = &dsdn_catalogue, .nonce = next_nonce(c, s)};
    memcpy(draft.genesis, c->options.genesis, 32);
    memcpy(draft.author, c->options.key->public_key, 32);
    int rc = dsdn_registration_write(&r, dsdn_head(s)->version, time_ms / YEAR_MS * YEAR_MS, &draft,
                                     error); /* the same again */
    if (!rc)
        rc = put_event(c, s, (uint16_t)draft.events->event, draft.events->version, draft.events->payload,
                       draft.events->len, error);
    dsdn_draft_free(&draft);
    return rc;
}

static bool may_be_drawn(const struct dsdn_state *s, const uint8_t key[32])
{
    uint32_t row = dsdn_sys_validator_find(s, key);
    bool stands_by = row != DSDN_NO_ROW && dsdn_sys_validator_at(s, row)->status == DSDN_VALIDATOR_CANDIDATE;
    return dsdn_validator_active(s, key) || (stands_by && !dsdn_protocol_is_outdated(dsdn_head(s)->version));
}

bool dsdn_applicant_is_unlisted(const struct dsdn_state *s, const uint8_t key[32])
{
    return dsdn_gate_operator(s, key) && DSDN_SETTING(s, rotation) && may_be_drawn(s, key) && !registered(s, key);
}

/* What it takes to sit in the next committee. */
static int stand(struct dsdn_applicant *c, const struct dsdn_state *s, uint64_t height, uint64_t time_ms,
                 struct dsdn_error *error)
{
    if (deals(c, s) && dsdn_committee_ceremony(s)->state != DSDN_CEREMONY_DONE) return deal(c, s, error);
    const uint8_t *key = c->options.key->public_key;
    if (!c->options.address || !may_be_drawn(s, key) || registered(s, key) || dsdn_gate_operator(s, key)) return DSDN_OK;
    c->lacks = lacks(c, s, time_ms);
    c->applies = !c->lacks && (!c->applied_height || height >= c->applied_height + REST_APPLIED);
    return c->applies ? register_itself(c, s, time_ms, error) : DSDN_OK;
}

static int request(struct dsdn_applicant *c, const struct dsdn_state *s, struct dsdn_error *error)
{
    uint8_t payload[8];
    if (c->requested_epoch != dsdn_head(s)->authority_epoch + 1 || dsdn_early_refusal(s, c->options.key->public_key, dsdn_head(s)->time_ms))
        return DSDN_OK;
    dsdn_store64(payload, c->requested_epoch);
    return put_event(c, s, dsdn_EVENT_ceremony_requested, 1, payload, sizeof payload, error);
}

void dsdn_applicant_request(struct dsdn_applicant *c, uint64_t epoch)
{
    c->requested_epoch = epoch;
}

int dsdn_applicant_word(struct dsdn_applicant *c, const struct dsdn_state *s, uint64_t height,
                        uint64_t time_ms, struct dsdn_view *blob, struct dsdn_error *error)
{
    uint8_t hash[32];
    int rc = DSDN_OK;
    *blob = (struct dsdn_view){c->blob.bytes, c->open ? c->blob.len : 0};
    if (c->looked_height == height && dsdn_equal32(c->looked_at, dsdn_head(s)->batch_hash)) return DSDN_OK;
    *blob = (struct dsdn_view){NULL, 0};
    c->looked_height = height;
    memcpy(c->looked_at, dsdn_head(s)->batch_hash, 32);
    c->open = false;
    c->blob.len = 0;
    c->lacks = 0;
    c->applies = false;
    c->vouches_ms = 0;
    if (DSDN_SETTING(s, rotation)) rc = stand(c, s, height, time_ms, error);
    if (!rc && !c->blob.len) rc = request(c, s, error);
    if (!rc && !c->blob.len) rc = vouch(c, s, error);
    if (!c->blob.len && !c->options.nonce) c->reserved = 0; /* the other program does not know of it, and would catch up */
    if (rc || !c->blob.len) return rc;
    dsdn_sha256(c->blob.bytes, c->blob.len, hash);
    if (dsdn_equal32(hash, c->said) && height < c->said_height + REST) return DSDN_OK;
    c->open = true;
    *blob = (struct dsdn_view){c->blob.bytes, c->blob.len};
    return DSDN_OK;
}

void dsdn_applicant_said(struct dsdn_applicant *c, uint64_t height)
{
    dsdn_sha256(c->blob.bytes, c->blob.len, c->said);
    c->said_height = height;
    c->open = false;
    if (c->applies) c->applied_height = height;
    if (c->vouches_ms) c->vouched_ms = c->vouches_ms;
}

uint64_t dsdn_applicant_lacks(const struct dsdn_applicant *c)
{
    return c->lacks;
}
