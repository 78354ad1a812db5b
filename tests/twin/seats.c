/* seats.c: genesis and batches of logs about committees. */
#include "tests/twin/seats.h"

#include "log/genesis.h"
#include "log/hash.h"
#include "log/kind.h"
#include "roles/events.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void must_be(bool fine, const char *what)
{
    if (fine) return;
    fprintf(stderr, "seats: %s\n", what);
    abort();
}

uint64_t seats_head(struct seats *g, const char *column)
{
    return get(facts_table(twin_facts(g->twin), "head")->rows[0], column);
}

struct fact *seats_row(struct seats *g, const char *table)
{
    struct fact_table *t = facts_table(twin_facts(g->twin), table);
    return t->cnt ? t->rows[t->cnt - 1] : NULL;
}

uint32_t seats_person(const uint8_t *key)
{
    const struct dsdn_sign_key *known = person_of(key);
    return known ? (uint32_t)(known - person(0)) : SEATED_STRANGER;
}

void seats_group(struct seated_group *group, const uint8_t session[32], uint16_t threshold)
{
    static struct dsdn_dkg_secret_dealer dealers[SEATED_MOST];
    struct dsdn_dkg_package packages[SEATED_MOST];
    for (uint32_t i = 0; i < group->cnt; i++) {
        uint8_t random[32];
        seats_secret(session, group->who[i], random);
        must_be(dsdn_dkg_begin(&dealers[i], session, group->ids[i], threshold, random), "no dealer");
        packages[i] = dsdn_dkg_published(&dealers[i]);
    }
    must_be(dsdn_dkg_group(packages, group->cnt, group->ids, group->cnt, group->key, group->public_shares[0]),
            "no key");
    for (uint32_t i = 0; i < group->cnt; i++) {
        const struct dsdn_sign_key *key = person(group->who[i]);
        uint8_t sealed[32], opened[SEATED_MOST][32];
        uint32_t n = 0;
        for (uint32_t from = 0; from < group->cnt; from++)
            if (from != i)
                must_be(dsdn_dkg_seal(&dealers[from], group->ids[i], key->public_key, sealed) &&
                            dsdn_dkg_open(&packages[from], group->ids[i], key, sealed, opened[n++]),
                        "a share does not open");
        must_be(dsdn_dkg_finish(&dealers[i], opened[0], n, group->key, group->public_shares[i],
                                &group->shares[i]),
                "no share");
    }
}

/* ---- genesis ---- */

struct bytes {
    uint8_t at[8192];
    uint32_t len, cnt;
};

static void put(struct bytes *b, const void *from, uint32_t len)
{
    memcpy(b->at + b->len, from, len);
    b->len += len;
}

static void put_number(struct bytes *b, uint64_t number)
{
    uint8_t le[8];
    dsdn_store64(le, number);
    put(b, le, 8);
}

static struct dsdn_list list_of(const struct bytes *b)
{
    return (struct dsdn_list){b->at, b->cnt, b->len};
}

static uint16_t last_version(const struct seats *g)
{
    return g->seed >= first_seed_v7 ? 7 : g->seed >= first_seed_v4 ? 4 : 3;
}

/* Short times, so that every end is reached; sorted by name. */
static void put_parameters(struct seats *g, uint16_t major, struct bytes *b)
{
    const struct {
        const char *name;
        int64_t value;
    } all[] = {{"answer_ms", 1000},
               {"authority_timeout_ms", 30000},
               {"ceremony_ms", major == 7 && once_in(g, 6) ? 130000 : once_in(g, major == 7 ? 6 : 2) ? 1000 : 20000},
               {"claim_ms", 60000},
               {"clock_step_ms", 2000},
               {"committee_epoch_ms", major == 7 && g->seed % 4 ? 1100000 : once_in(g, 2) ? 1000 : 10000},
               {"committee_seats", 3 + (int64_t)any(g, 3)},
               {"complaint_ms", once_in(g, 4) ? 20000 : 1000},
               {"delegation_min", 100000000},
               {"direct_fee", 0},
               {"dispute_bond", 300},
               {"handoff_ms", once_in(g, 4) ? 20000 : 1000},
               {"liveness_timeout_ms", 31536000000},
               {"max_validators", major == 7 && g->seed % 2 ? 4 + (int64_t)(g->seed / 2 % 2) : 100},
               {"origin_lag_max", 5},
               {"power_max_bps", 10000},
               {"receipt_min", 0},
               {"rotation", (int64_t)g->rotation},
               {"row_fee", once_in(g, 2) ? 0 : 10},
               {"slash_burn_bps", 5000},
               {"slash_ceremony_bps", 100},
               {"stake_min_reguler", 0},
               {"stake_min_validator", 1000},
               {"storage_price", 0},
               {"unbonding_ms", once_in(g, 2) ? 1000 : 40000},
               {"validator_epoch_ms", 1000},
               {"work_min", 0}};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        uint8_t len = (uint8_t)strlen(all[i].name);
        if (dsdn_parameter_find(all[i].name, len)->since > DSDN_PROTOCOL(major, 0, 0)) continue;
        if (major < 7 && strcmp(all[i].name, "max_validators") == 0) continue;
        b->cnt++;
        put(b, &len, 1);
        put(b, all[i].name, len);
        put_number(b, (uint64_t)all[i].value);
    }
}

/* The committee of the genesis: the first four coordinators, always with the same key. */
static const struct seated_group *first_group(void)
{
    static struct seated_group group;
    static const uint8_t session[32] = {9};
    if (group.cnt) return &group;
    group.cnt = 4;
    for (uint32_t i = 0; i < group.cnt; i++) {
        group.ids[i] = (uint16_t)(i + 1);
        group.who[i] = SEATED_KEYS + i;
    }
    seats_group(&group, session, 3);
    return &group;
}

void seats_begin(struct seats *g, uint64_t seed, struct played_log *log)
{
    static const uint8_t zero[32];
    static struct bytes parameters, allocations, validators, committee;
    struct dsdn_error error = DSDN_ERROR_INIT;
    parameters = allocations = validators = committee = (struct bytes){.len = 0};
    memset(g, 0, sizeof *g);
    memset(log, 0, sizeof *log);
    dsdn_random_seed(&g->random, seed);
    g->seed = log->seed = seed;
    g->level = once_in(g, 8) ? (uint32_t)any(g, 2) : 2;
    g->rotation = !once_in(g, 8);
    g->target = 60 + (uint32_t)any(g, 40);
    g->last_event = -1;
    for (uint32_t i = 0; i < SEATED_VALIDATORS; i++) g->habits[i] = (uint8_t)(once_in(g, 3) ? any(g, 9) : 0);
    if (seed >= first_seed_v3 && seed % 3 == 0) g->upgrade_at = 2 + (uint32_t)any(g, 50);
    uint16_t major = seed >= first_seed_v3 && !g->upgrade_at ? last_version(g) : 2;
    put_parameters(g, major, &parameters);
    const uint32_t rich[] = {SEATED_FOUNDER,  SEATED_NODE, SEATED_PAYER,
                             SEATED_STRANGER, SEATED_KEYS, SEATED_KEYS + 1};
    for (uint32_t i = 0; i < sizeof rich / sizeof *rich; i++, allocations.cnt++) {
        const uint8_t pool[2] = {0, 0};
        put(&allocations, key_of_person(rich[i]), 32);
        put(&allocations, pool, 1);
        put_number(&allocations, rich[i] == SEATED_KEYS ? 305 : seed >= first_seed_v4 ? 100000000000 : 1000000);
        for (int k = 0; k < 3; k++) put_number(&allocations, 0);
        put(&allocations, pool, 1);
    }
    for (uint32_t i = 0; i < SEATED_VALIDATORS; i++, validators.cnt++) {
        static const uint8_t asset, name[2] = {1, 'v'};
        put(&validators, key_of_person(SEATED_FIRST + i), 32);
        put(&validators, &asset, 1);
        put_number(&validators, 20000 * (i + 1));
        put(&validators, name, 2);
    }
    struct dsdn_ev_genesis_declared e = {
        .network_id = {(const uint8_t *)"seats", 5},
        .da_namespace = zero,
        .da_start_hash = zero,
        .version_major = major,
        .chain_profile = DSDN_PROFILE_DEVNET,
        .feature_level = (uint8_t)g->level,
        .genesis_time = 1000000,
        .params = list_of(&parameters),
        .allocations = list_of(&allocations),
        .validators = list_of(&validators),
        .quorum_members = {key_of_person(SEATED_QUORUM), 1, 32},
        .quorum_threshold_pct = 67,
        .founder_keys = {key_of_person(SEATED_FOUNDER), 1, 32},
        .founder_m = 1,
        .coordinator = key_of_person(SEATED_AUTHORITY),
        .tss_transcript = zero,
    };
    if (once_in(g, 2)) {
        const struct seated_group *first = first_group();
        for (uint32_t i = 0; i < first->cnt; i++, committee.cnt++) {
            uint8_t id[2];
            dsdn_store16(id, first->ids[i]);
            put(&committee, key_of_person(first->who[i]), 32);
            put(&committee, key_of_person(SEATED_FIRST + i), 32);
            put(&committee, first->public_shares[i], 32);
            put(&committee, id, 2);
        }
        e.coordinator = NULL;
        e.group_public = first->key;
        e.committee_threshold = 3;
        e.committee = list_of(&committee);
        g->groups[g->group_cnt++] = *first;
    }
    if (!once_in(g, 4)) {
        e.da_chain_id = (struct dsdn_view){(const uint8_t *)"mock", 4};
        e.da_start = 100;
    }
    if (dsdn_genesis_encode(&log->genesis, &e, &error)) must_be(false, error.message);
}

/* ---- saying ---- */

static struct played_bundle *bundle_for(struct seats *g, int author)
{
    static const uint8_t nobody[32];
    const uint8_t *id = author < 0 ? nobody : key_of_person((uint32_t)author);
    struct played_batch *b = g->batch;
    struct played_bundle *bundle =
        played_bundle_add(b, author < 0 ? DSDN_BUNDLE_AUTHORITY : DSDN_BUNDLE_POOL);
    memcpy(bundle->author, id, 32);
    if (author >= 0) bundle->nonce = ++g->nonces[author];
    return bundle;
}

void seats_say(struct seats *g, int author, int event, const void *fields, int signer)
{
    static uint8_t payload[70000];
    static const uint8_t nobody[32];
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[event];
    uint8_t version = dsdn_event_newest(desc, DSDN_PROTOCOL(2, 0, 0));
    struct dsdn_error error = DSDN_ERROR_INIT;
    union dsdn_decoded decoded;
    uint32_t len;
    if (dsdn_event_encode(desc, version, fields, payload, sizeof payload, &len, &error))
        must_be(false, error.message);
    struct played_bundle *bundle = bundle_for(g, author);
    if (dsdn_event_decode(desc, version, payload, len, &decoded, NULL))
        must_be(false, "an event does not decode");
    for (const struct dsdn_field *f = desc->fields(); f->name && signer >= 0; f++) {
        uint8_t digest[32];
        if (f->kind != DSDN_K_sig) continue;
        twin_embedded(twin_genesis(g->twin), author < 0 ? nobody : bundle->author, bundle->nonce, desc->type,
                      version, f->name, payload, len, digest);
        dsdn_sign(person((uint32_t)signer), digest, payload + (dsdn_field_pointer(f, &decoded) - payload));
    }
    played_event_add(bundle, desc->type, version, payload, len);
    if (author < 0) return;
    memcpy(g->last, payload, len);
    g->last_len = len;
    g->last_author = (uint32_t)author;
    g->last_event = event;
}

static void say_again(struct seats *g)
{
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[g->last_event];
    played_event_add(bundle_for(g, (int)g->last_author), desc->type,
                     dsdn_event_newest(desc, DSDN_PROTOCOL(2, 0, 0)), g->last, g->last_len);
}

/* ---- what others say ---- */

static void register_node(struct seats *g, uint32_t number, uint32_t operator, uint8_t role)
{
    static const uint8_t unsigned_[64];
    struct dsdn_ev_node_registered e = {.node_sig = unsigned_,
                                        .node_id = key_of_person(number),
                                        .operator= key_of_person(operator),
                                        .role = role,
                                        .node_class = role == 1 ? 0 : -1,
                                        .zone = {(const uint8_t *)"z", 1},
                                        .address = {(const uint8_t *)"a:1", 3},
                                        .capacity_gb = 3,
                                        .tls_fingerprint = key_of_person(1),
                                        .tls_not_after = 1000000000000,
                                        .binding_expiry = 1000000000000,
                                        .label = {(const uint8_t *)"n", 1}};
    seats_say(g, (int)operator, dsdn_EVENT_node_registered, &e, (int)number);
}

/* Stakes move, coordinators leave and come back, founders change their minds. */
static void others(struct seats *g)
{
    uint32_t i = (uint32_t)any(g, SEATED_VALIDATORS), who = SEATED_FIRST + i;
    const uint8_t *id = key_of_person(who), *node = key_of_person(SEATED_KEYS + i);
    const struct fact *known = facts_by_id(twin_facts(g->twin), "node", node);
    struct dsdn_ev_stake_withdraw_requested back = {
        .beneficiary = id, .amount = {0, once_in(g, 3) ? 20000 * (i + 1) : 1 + any(g, 9000)}};
    struct dsdn_ev_stake_deposited more = {
        .staker = id, .beneficiary = id, .role = 2, .amount = {0, 1 + any(g, 5000)}};
    struct dsdn_ev_node_deregistered gone = {.node_id = node};
    int64_t old = twin_parameter(g->twin, "rotation");
    struct dsdn_ev_param_changed change = {.key = {(const uint8_t *)"rotation", 8},
                                           .old_value = old,
                                           .new_value = !old,
                                           .effective = g->batch->origin.height};
    switch (any(g, 8)) {
    case 0:
    case 1:
    case 2: seats_say(g, (int)who, dsdn_EVENT_stake_withdraw_requested, &back, -1); return;
    case 3: seats_say(g, (int)who, dsdn_EVENT_stake_deposited, &more, -1); return;
    case 4:
        if (!known || get(known, "status") == 4)
            register_node(g, SEATED_KEYS + i, who, 3);
        else if (once_in(g, 3))
            seats_say(g, (int)who, dsdn_EVENT_node_deregistered, &gone, -1);
        return;
    default:
        if (once_in(g, 3) && (!old || once_in(g, 4)))
            seats_say(g, SEATED_FOUNDER, dsdn_EVENT_param_changed, &change, -1);
    }
}

/* Under 4.0.0, delegators share the slashes of a validator. */
static void delegate(struct seats *g)
{
    const uint8_t *validator = key_of_person(SEATED_FIRST + (uint32_t)any(g, SEATED_VALIDATORS));
    struct dsdn_ev_delegated in = {validator, {0, 100000000 + any(g, 100000000)}};
    struct dsdn_ev_undelegated out = {validator, {0, UINT64_MAX}};
    if (once_in(g, 4))
        seats_say(g, SEATED_STRANGER, dsdn_EVENT_undelegated, &out, -1);
    else
        seats_say(g, SEATED_STRANGER, dsdn_EVENT_delegated, &in, -1);
}

static void upgrade(struct seats *g)
{
    uint64_t height = seats_head(g, "has_primary") ? g->batch->origin.height : seats_head(g, "sequence");
    struct dsdn_ev_upgrade_scheduled e = {.major = last_version(g), .height = height + 1, .migration = key_of_person(1)};
    seats_say(g, SEATED_FOUNDER, dsdn_EVENT_upgrade_scheduled, &e, -1);
}

static void dismiss(struct seats *g)
{
    struct dsdn_ev_sequencer_dismissed e = {.epoch = seats_head(g, "authority_epoch") + once_in(g, 8),
                                            .publisher = key_of_person((uint32_t)any(g, 4))};
    seats_say(g, SEATED_QUORUM, dsdn_EVENT_sequencer_dismissed, &e, -1);
}

static void request_ceremony(struct seats *g)
{
    for (uint32_t i = 0; i < SEATED_VALIDATORS; i++) {
        struct dsdn_ev_ceremony_requested e = {seats_head(g, "authority_epoch") + 1 + once_in(g, 30)};
        if (!once_in(g, 5)) seats_say(g, (int)(SEATED_KEYS + i), dsdn_EVENT_ceremony_requested, &e, -1);
    }
}

/* ---- batches ---- */

static uint64_t next_time(struct seats *g)
{
    static const uint64_t steps[] = {0, 1, 100, 500, 999, 1000, 1001, 5000};
    uint64_t now = seats_head(g, "time_ms"), at = 0;
    const struct fact *ceremony = seats_row(g, "ceremony"), *deadline = seats_row(g, "deadline");
    if (ceremony && once_in(g, 4)) at = get(ceremony, "due_ms") + seats_head(g, "outage_ms");
    if (deadline && once_in(g, 12)) at = dsdn_load64_be(deadline->key.bytes + 1);
    if (seats_head(g, "next_epoch") && once_in(g, 4)) at = seats_head(g, "next_from");
    at += any(g, 3) - 1;
    return at >= now && at - now < 70000 ? at : now + steps[any(g, once_in(g, 2) ? 8 : 4)];
}

static void next_origin(struct seats *g, struct played_batch *b)
{
    static const uint64_t steps[] = {0, 1, 1, 2, 12};
    const struct fact *head = facts_table(twin_facts(g->twin), "head")->rows[0];
    uint64_t height = get(head, "origin_height"), next = height + steps[any(g, once_in(g, 6) ? 5 : 4)];
    b->origin.height = next;
    if (next == height) {
        b->origin.time_ms = get(head, "sequence") ? get(head, "origin_time") : b->time_ms;
        memcpy(b->origin.hash, get_bytes(head, "origin_hash"), 32);
    } else {
        b->origin.time_ms = b->time_ms;
        dsdn_tagged("seats/header", &next, 8, b->origin.hash);
    }
    b->cursor = (struct dsdn_cursor){next, DSDN_CURSOR_END};
}

/* A quorum puts one key, or a committee of the first coordinators, in the authority's place. */
static void takeover(struct seats *g)
{
    const struct seated_group *first = first_group();
    struct dsdn_ev_authority_replaced e = {.publisher = key_of_person((uint32_t)any(g, 4))};
    struct bytes members = {.len = 0};
    if (once_in(g, 2)) {
        for (uint32_t i = 0; i < first->cnt; i++, members.cnt++) {
            uint8_t id[2];
            dsdn_store16(id, first->ids[i]);
            put(&members, key_of_person(first->who[i]), 32);
            put(&members, key_of_person(SEATED_FIRST + i), 32);
            put(&members, first->public_shares[i], 32);
            put(&members, id, 2);
        }
        e = (struct dsdn_ev_authority_replaced){
            .committee = list_of(&members), .threshold = 3, .group_public = first->key};
        struct seated_group *group = &g->groups[g->group_cnt++ % SEATED_GROUPS];
        *group = *first;
        group->epoch = seats_head(g, "authority_epoch") + 1;
    }
    g->batch->cursor =
        (struct dsdn_cursor){seats_head(g, "cursor_height"), (uint32_t)seats_head(g, "cursor_index")};
    g->batch->publisher = BY_TAKEOVER;
    seats_say(g, SEATED_NOBODY, dsdn_EVENT_authority_replaced, &e, -1);
}

bool seats_next(struct seats *g, struct played_batch *b)
{
    if (g->batches++ == g->target) return false;
    g->batch = b;
    b->time_ms = g->now = next_time(g);
    if (seats_head(g, "has_primary")) next_origin(g, b);
    b->publisher = BY_AUTHORITY;
    if (seats_head(g, "next_epoch") && b->time_ms >= seats_head(g, "next_from") && !once_in(g, 3))
        b->publisher = BY_NEXT;
    if (g->batches == 1) {
        for (uint32_t i = 0; i < SEATED_VALIDATORS; i++)
            register_node(g, SEATED_KEYS + i, SEATED_FIRST + i, 3);
        register_node(g, SEATED_NODE, SEATED_FOUNDER, 1);
        return true;
    }
    if (g->batches != g->upgrade_at && once_in(g, 90)) {
        takeover(g);
        return true;
    }
    if (g->batches == g->upgrade_at) upgrade(g);
    if (seats_head(g, "version") >= DSDN_PROTOCOL(3, 0, 0) && (g->seed % 2 || g->batches > 50) && once_in(g, 16)) dismiss(g);
    if (seats_head(g, "version") >= DSDN_PROTOCOL(4, 0, 0) && once_in(g, 2)) delegate(g);
    if (seats_head(g, "version") >= DSDN_PROTOCOL(7, 0, 0) && once_in(g, 3)) request_ceremony(g);
    for (uint64_t events = any(g, 5); events--;) {
        uint64_t what = any(g, 12);
        if (what < 6)
            seats_ceremony(g);
        else if (what < 8)
            seats_committee(g);
        else if (what == 8)
            seats_dispute(g);
        else if (what == 9)
            seats_work(g);
        else if (what == 10 && g->last_event >= 0)
            say_again(g);
        else
            others(g);
    }
    return true;
}
