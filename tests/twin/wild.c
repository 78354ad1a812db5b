/* wild.c: batches and bundles of wild logs. */
#include "tests/twin/wild_v6.h"
#include "tests/twin/wild_v8.h"

#include <stdio.h>
#include <stdlib.h>

uint64_t below(struct wild *w, uint64_t n)
{
    return dsdn_random_below(&w->random, n);
}

const uint8_t *id_of(uint32_t person_number)
{
    return person(person_number)->public_key;
}

uint64_t head_number(struct wild *w, const char *column)
{
    return get(facts_table(twin_facts(w->twin), "head")->rows[0], column);
}

bool at_2(struct wild *w)
{
    return head_number(w, "version") >= DSDN_PROTOCOL(2, 0, 0);
}

void *room(struct wild *w, size_t len)
{
    w->room_used = (w->room_used + 15u) & ~15u;
    if (len > WILD_ROOM - w->room_used) abort();
    void *p = w->room + w->room_used;
    w->room_used += (uint32_t)len;
    return p;
}

const uint8_t *thing(struct wild *w, const char *what, uint64_t number)
{
    uint8_t *id = room(w, 32), le[8];
    dsdn_store64(le, number);
    dsdn_tagged(what, le, 8, id);
    if (number == 11) memset(id, 0, 32); /* nothing is special about zero */
    return id;
}

static int id_order(const void *a, const void *b)
{
    return memcmp(a, b, 32);
}

void sort_ids(void *ids, uint32_t cnt)
{
    qsort(ids, cnt, 32, id_order);
}

struct fact *some(struct wild *w, const char *table)
{
    const struct fact_table *t = facts_table(twin_facts(w->twin), table);
    return t->cnt ? t->rows[below(w, t->cnt)] : NULL;
}

/* ---- embedded signatures ---- */

static void sign_at(struct wild *w, const uint8_t digest[32], const uint8_t *signer, uint8_t *signature)
{
    const struct dsdn_sign_key *key = person_of(signer);
    memset(signature, 7, 64);
    if (key) dsdn_sign(key, digest, signature);
    if (one_in(w, 24)) signature[below(w, 64)] ^= (uint8_t)(1u << below(w, 8));
}

/* Fills in every signature of a payload. */
static void sign_payload(struct wild *w, const struct draft *d, uint64_t nonce, uint8_t *payload,
                         uint32_t len)
{
    static const uint8_t zero[32];
    const struct dsdn_event_desc *desc = &dsdn_event_table.events[d->event];
    const uint8_t *author = d->author == NOBODY ? zero : id_of((uint32_t)d->author), *signer = NULL;
    union dsdn_decoded decoded;
    uint8_t digest[32];
    if (dsdn_event_decode(desc, d->version, payload, len, &decoded, NULL)) abort();
    for (const struct dsdn_field *f = desc->fields(); f->name; f++) {
        const uint8_t *at = NULL;
        if (f->kind == DSDN_K_id && strcmp(f->name, "node_id") == 0) signer = dsdn_field_pointer(f, &decoded);
        if (f->kind == DSDN_K_id && strcmp(f->name, "group") == 0) signer = dsdn_field_pointer(f, &decoded);
        if (f->kind == DSDN_K_id && strcmp(f->name, "new_key") == 0) signer = dsdn_field_pointer(f, &decoded);
        if (f->kind == DSDN_K_addr && strcmp(f->name, "b") == 0) signer = dsdn_field_pointer(f, &decoded);
        if (f->kind == DSDN_K_addr && strcmp(f->name, "owner") == 0) signer = dsdn_field_pointer(f, &decoded);
        if (f->kind == DSDN_K_sig || f->kind == DSDN_K_opt_sig) at = dsdn_field_pointer(f, &decoded);
        bool approvals = f->kind == DSDN_K_list && strcmp(f->name, "approvals") == 0;
        if (!at && !approvals) continue;
        twin_embedded(twin_genesis(w->twin), author, nonce, desc->type, d->version, f->name, payload, len,
                      digest);
        if (at && signer) sign_at(w, digest, signer, payload + (at - payload));
        if (!approvals) continue;
        struct dsdn_list list;
        memcpy(&list, decoded.bytes + f->offset, sizeof list);
        for (uint32_t i = 0; i < list.count; i++)
            sign_at(w, digest, list.items + 96 * i, payload + (list.items - payload) + 96 * i + 32);
    }
}

/* ---- bundles ---- */

static uint64_t nonce_for(struct wild *w, int author)
{
    uint64_t *highest = &w->nonces[author], last = *highest;
    if (one_in(w, 40)) switch (below(w, 7)) {
        case 0: return last;                      /* DUPLICATE */
        case 1: return last > 64 ? last - 64 : 0; /* just STALE, or accepted long ago */
        case 2: return last > 63 ? last - 63 : 1; /* just not */
        case 3: return last + 65537;              /* LIMIT */
        case 4: return *highest = last + 65536;   /* just not */
        case 5: return *highest = last + 63 + below(w, 3);
        default: return last - (last > 5 ? 5 : 0);
        }
    return *highest = last + 1 + (one_in(w, 10) ? below(w, 3) : 0);
}

static struct played_bundle *bundle_for(struct wild *w, int author)
{
    struct played_batch *b = w->batch;
    static const uint8_t zero[32];
    const uint8_t *id = author == NOBODY ? zero : id_of((uint32_t)author);
    if (b->bundle_cnt && same(b->bundles[b->bundle_cnt - 1].author, id) && !one_in(w, 4))
        return &b->bundles[b->bundle_cnt - 1];
    uint8_t kind = author == NOBODY ? DSDN_BUNDLE_AUTHORITY : DSDN_BUNDLE_POOL;
    if (kind == DSDN_BUNDLE_POOL && head_number(w, "has_primary") && one_in(w, 8)) kind = DSDN_BUNDLE_DIRECT;
    struct played_bundle *bundle = played_bundle_add(b, kind);
    memcpy(bundle->author, id, 32);
    if (author == NOBODY) return bundle;
    bundle->nonce = nonce_for(w, author);
    if (one_in(w, 16)) bundle->valid_until = w->now - 1 + below(w, 3);
    return bundle;
}

static void remember(struct wild *w, const struct draft *d, const uint8_t *payload, uint32_t len)
{
    struct said_before *m = &w->memory[w->memory_cnt++ % WILD_MEMORY];
    if (len > sizeof m->payload) {
        w->memory_cnt--;
        return;
    }
    *m = (struct said_before){.event = d->event, .author = d->author, .version = d->version, .len = len};
    memcpy(m->payload, payload, len);
}

static bool payload_of(const struct draft *d, uint8_t *payload, uint32_t *len)
{
    return dsdn_event_encode(&dsdn_event_table.events[d->event], d->version, &d->d, payload, WILD_PAYLOAD,
                             len, NULL) == 0;
}

void wild_say(struct wild *w, const struct draft *d)
{
    static uint8_t payload[WILD_PAYLOAD];
    uint32_t len;
    if (!payload_of(d, payload, &len)) return; /* bent out of shape */
    struct played_bundle *bundle = d->stranger ? played_bundle_add(w->batch, DSDN_BUNDLE_POOL) : bundle_for(w, d->author);
    if (d->stranger) {
        memcpy(bundle->author, d->stranger, 32);
        bundle->nonce = w->event_cnt;
    }
    sign_payload(w, d, bundle->nonce, payload, len);
    played_event_add(bundle, dsdn_event_table.events[d->event].type, d->version, payload, len);
    remember(w, d, payload, len);
    w->event_cnt++;
}

/* Says something again, to the letter or nearly. */
static void say_again(struct wild *w)
{
    uint32_t known = w->memory_cnt < WILD_MEMORY ? w->memory_cnt : WILD_MEMORY;
    if (!known) return;
    const struct said_before *m = &w->memory[below(w, known)];
    uint8_t payload[sizeof m->payload];
    memcpy(payload, m->payload, m->len);
    struct draft d = {.event = m->event, .author = m->author, .version = m->version};
    uint32_t len = m->len;
    if (one_in(w, 3) && len) { /* one byte is another, where it still decodes */
        payload[below(w, len)] ^= (uint8_t)(1u << below(w, 8));
        if (dsdn_event_decode(&dsdn_event_table.events[d.event], d.version, payload, len, &d.d, NULL)) return;
    }
    struct played_bundle *bundle = bundle_for(w, d.author);
    sign_payload(w, &d, bundle->nonce, payload, len);
    played_event_add(bundle, dsdn_event_table.events[d.event].type, d.version, payload, len);
    w->event_cnt++;
}

/* ---- batches ---- */

/* When a deadline is due, unless there is another outage. */
static uint64_t time_of(struct wild *w, const struct fact *deadline)
{
    return dsdn_load64_be(deadline->key.bytes + 1) + (deadline->key.bytes[0] == 0 ? head_number(w, "outage_ms") : 0);
}

/* In logs of paid work: exactly when something ends, days later, or once so late that a lease does not count
 * all seconds; 0: at any time. */
static uint64_t time_of_an_end(struct wild *w, uint64_t now)
{
    static const uint64_t days = 400000000, decades = (1ull << 30) * 1000;
    const struct fact *deadline = some(w, "deadline"), *committee = some(w, "committee");
    uint64_t at = 0;
    if (one_in(w, 60)) return now + days;
    if (now < decades && one_in(w, 300)) return now + decades + below(w, 3000) - 1000;
    if (!one_in(w, 5)) return 0;
    if (deadline && deadline->key.bytes[0] != 1) at = time_of(w, deadline);
    if (committee && one_in(w, 4)) at = get(committee, "handoff_end");
    return at > now && at - now < 200000 ? at : 0;
}

/* A time near which something happens, or a little later than the last one. */
static uint64_t next_time(struct wild *w, bool prompt)
{
    static const uint64_t steps[] = {0, 0, 1, 1, 500, 999, 1000, 1001, 5000, 60000};
    uint64_t now = head_number(w, "time_ms"), at = 0;
    const struct fact *row;
    if (w->sleep_ms) return now + w->sleep_ms;
    if (prompt) return now + 1000 + below(w, 1000);
    if (w->paid && (at = time_of_an_end(w, now))) return at;
    switch (below(w, 8)) {
    case 0:
    case 1:
    case 2:
        if ((row = some(w, "deadline")) && row->key.bytes[0] != 1) at = time_of(w, row);
        break;
    case 3:
        if ((row = some(w, "node")) && below(w, 2))
            at = get(row, below(w, 2) ? "tls_not_after" : "binding_expiry");
        else if (row)
            at = (get(row, "last_seen_ms") > get(row, "status_ms") ? get(row, "last_seen_ms")
                                                                   : get(row, "status_ms")) +
                 (uint64_t)twin_parameter(w->twin, "liveness_timeout_ms");
        break;
    case 4:
        if ((row = some(w, "node")))
            at = get(row, "last_seen_ms") + (uint64_t)twin_parameter(w->twin, "heartbeat_min_interval_ms");
        break;
    case 5:
        at = head_number(w, "next_from");
        if (at_2(w) && (row = some(w, "replica"))) /* it may be asked again */
            at = get(row, "since_ms") + (uint64_t)twin_parameter(w->twin, "proof_rest_ms");
        if (one_in(w, 2) && (row = some(w, "chunk")) && get(row, "open_ms")) /* it may expire */
            at = get(row, "open_ms") + (uint64_t)twin_parameter(w->twin, "bring_ms");
        break;
    default: break;
    }
    at += below(w, 3) - 1;
    /* Where founders set nothing the parameters of version 2 are hours and days. */
    uint64_t most = w->course == WILD_MOVES && one_in(w, 4) ? 400000000 : 1000000;
    if (w->paid && !one_in(w, 8)) most = 20000; /* receipts and workloads do not last long */
    if (at < now || at - now >= most) at = now + steps[below(w, w->theme == WILD_UNBONDING ? 4 : 10)];
    if (!w->steady || !at_2(w) || at_3(w)) return at;
    most = (uint64_t)twin_parameter(w->twin, "liveness_timeout_ms") / 4 - 1;
    return one_in(w, 2) || at - now > most ? now + most + one_in(w, 12) : at;
}

static void next_origin(struct wild *w, struct played_batch *b, bool prompt)
{
    static const uint64_t steps[] = {0, 0, 0, 1, 1, 2, 5};
    const struct fact *row;
    const struct fact *head = facts_table(twin_facts(w->twin), "head")->rows[0];
    uint64_t height = get(head, "origin_height"), next = height + steps[below(w, 7)];
    if (one_in(w, 6) && (row = some(w, one_in(w, 2) ? "pending_param" : "upgrade"))) {
        uint64_t there = dsdn_load64_be(row->key.bytes) - below(w, 2);
        if (there > height && there - height < (at_3(w) ? 500000 : 1000)) next = there;
    }
    if (prompt && next == height) next++;
    b->origin.height = next;
    if (next == height) {
        b->origin.time_ms = get(head, "sequence") ? get(head, "origin_time") : b->time_ms - below(w, 2);
        memcpy(b->origin.hash, get_bytes(head, "origin_hash"), 32);
    } else {
        uint64_t age = !prompt && one_in(w, 3) ? below(w, 1500) : 0;
        b->origin.time_ms = b->time_ms - age;
        memcpy(b->origin.hash, thing(w, "header", next), 32);
    }
    b->cursor = (struct dsdn_cursor){next, DSDN_CURSOR_END};
    if (prompt && !w->quiet) return;
    if (w->quiet || (one_in(w, 4) && get(head, "cursor_height")))
        b->cursor = (struct dsdn_cursor){get(head, "cursor_height"), (uint32_t)get(head, "cursor_index")};
    else if (one_in(w, 8) && next > get(head, "cursor_height"))
        b->cursor.blob_index = (uint32_t)below(w, 3);
}

/* Something that makes a batch invalid. */
static void spoil(struct wild *w, struct played_batch *b)
{
    switch (below(w, 7)) {
    case 0: b->time_ms = head_number(w, "time_ms") - 1; break;
    case 1: b->origin.height--; break;
    case 2: b->origin.hash[3] ^= 1; break;
    case 3: b->cursor.height = b->origin.height + 1; break;
    case 4: b->publisher = BY_STRANGER; break;
    case 5: b->publisher = BY_NEXT; break;
    default: b->origin.time_ms = b->time_ms + 1;
    }
}

static bool takeover(struct wild *w, struct played_batch *b)
{
    uint64_t odds = w->theme == WILD_COMMITTEE ? 12 : 120;
    if (!one_in(w, odds)) return false;
    struct draft d;
    wild_takeover(w, &d);
    if (!one_in(w, 12)) /* it takes no direct bundles */
        b->cursor =
            (struct dsdn_cursor){head_number(w, "cursor_height"), (uint32_t)head_number(w, "cursor_index")};
    b->publisher = (enum publisher)(one_in(w, 4) ? BY_TAKEOVER + below(w, 3) : BY_TAKEOVER);
    wild_say(w, &d);
    return true;
}

static int direct_first(const void *a, const void *b)
{
    const struct played_bundle *x = a, *y = b;
    return (x->kind != DSDN_BUNDLE_DIRECT) - (y->kind != DSDN_BUNDLE_DIRECT);
}

/* Direct bundles go to the front; all others keep their order. */
static void order_bundles(struct played_batch *b)
{
    for (uint32_t i = 1; i < b->bundle_cnt; i++) {
        struct played_bundle moved = b->bundles[i];
        uint32_t at = i;
        for (; at && direct_first(&b->bundles[at - 1], &moved) > 0; at--) b->bundles[at] = b->bundles[at - 1];
        b->bundles[at] = moved;
    }
}

/* The network moves to version 2 in the middle of the log, and founders set what is new there. */
static void move(struct wild *w)
{
    const struct fact_table *upgrades = facts_table(twin_facts(w->twin), "upgrade");
    struct draft d;
    if (w->reaches_3) wild_govern(w);
    if (w->reaches_3 || w->course != WILD_MOVES || w->event_cnt < w->move_at) return;
    w->room_used = 0;
    if (!at_2(w)) {
        for (uint32_t i = 0; i < upgrades->cnt; i++)
            if (dsdn_load64_be(upgrades->rows[i]->key.bytes + 8) == DSDN_PROTOCOL(2, 0, 0)) return;
        wild_move(w, &d);
        wild_say(w, &d);
        return;
    }
    if (wild_new_parameter(w, &d)) wild_say(w, &d);
}

/* Founders change what paid work costs, and how long it lasts. */
static void change_terms(struct wild *w)
{
    struct draft d;
    if (!w->paid || !at_2(w) || !(head_number(w, "has_primary") || at_3(w)) || !one_in(w, w->reaches_3 ? 8 : 4)) return;
    w->room_used = 0;
    wild_terms(w, &d);
    wild_say(w, &d);
}

/* Two direct bundles of one author: 21 units of 16 KiB, and 11 or 12, for who answers has room for 32. */
static void say_much(struct wild *w)
{
    const uint32_t lengths[2][5] = {{65536, 65536, 65536, 65536, 65536},
                                    {65536, 65536, one_in(w, 2) ? 40000 : 57000}};
    static uint8_t payload[WILD_PAYLOAD];
    int author = one_in(w, 4) ? (int)a_wallet(w) : who(some_node(w));
    if (!at_2(w) || !head_number(w, "has_primary")) return;
    uint8_t kind = parameter(w, "gas_price_min") ? DSDN_BUNDLE_POOL : DSDN_BUNDLE_DIRECT; /* more than an allowance */
    for (uint32_t i = 0; i < 2; i++) {
        struct played_bundle *bundle = played_bundle_add(w->batch, kind);
        memcpy(bundle->author, id_of((uint32_t)author), 32);
        bundle->nonce = nonce_for(w, author);
        for (uint32_t k = 0; k < 5 && lengths[i][k]; k++) {
            struct draft d;
            uint32_t len;
            w->room_used = 0;
            wild_long(w, &d, lengths[i][k]);
            if (!payload_of(&d, payload, &len)) abort();
            played_event_add(bundle, dsdn_event_table.events[d.event].type, d.version, payload, len);
            w->event_cnt++;
        }
    }
}

bool wild_next(struct wild *w, struct played_batch *b)
{
    struct draft d;
    bool apart = false, scripted = true;
    if (w->event_cnt >= w->event_target) return false;
    if (w->refused > 8) return false; /* a version that no program knows is in force: the end */
    w->batch = b;
    w->room_used = 0;
    /* The scripts of 3.0.0 need a fair clock that runs: small steps of time, and an origin that keeps up. */
    bool habitual = w->reaches_5 || w->theme == WILD_LOCKS; /* most of its events come from habits */
    bool prompt = w->reaches_3 && (w->event_target == UINT32_MAX || ((has_theme_v4(w) || habitual) && !one_in(w, 6))) &&
                  (w->theme == WILD_TENANTS || !one_in(w, 12));
    b->time_ms = w->now = next_time(w, prompt);
    if (head_number(w, "has_primary")) next_origin(w, b, prompt);
    w->slept_ms = w->sleep_ms;
    w->sleep_ms = 0;
    b->publisher = BY_AUTHORITY;
    if (head_number(w, "next_epoch") && one_in(w, w->paid ? 4 : 2) &&
        b->time_ms >= head_number(w, "next_from"))
        b->publisher = BY_NEXT;
    if (w->quiet) {
        w->quiet = false;
        if (at_3(w) && w->refused < 3) { /* founders may act during a backlog */
            wild_tune(w, &d, "attest_every", 1 + (int64_t)below(w, 3));
            if (at_4(w) && !one_in(w, 3)) { /* and so may validators */
                wild_empty(w, &d, dsdn_EVENT_proposal_submitted);
                make_proposal_submitted(w, &d);
            }
            wild_say(w, &d);
        }
        return true;
    }
    if (takeover(w, b)) return true;
    uint64_t events = one_in(w, 12) ? 0 : habitual ? below(w, 4) : 2 + below(w, 9);
    if (w->reaches_5 && is_careless(w) && at_5(w) && events > 1 && !one_in(w, 16)) events = 0; /* they soon destroy the factors */
    move(w);
    change_terms(w);
    if (at_4(w)) wild_act(w);
    if (w->reaches_5 && at_5(w) && w->event_target != UINT32_MAX) wild_trade(w);
    if (w->reaches_8) wild_differ(w);
    if (w->reaches_7) wild_replace(w);
    if (w->reaches_6) wild_keep(w);
    if (one_in(w, parameter(w, "gas_price_min") ? 150 : 300)) say_much(w);
    for (uint32_t i = 0; i < (scripted ? 24 : events); i++) {
        w->room_used = 0;
        scripted = scripted && wild_script(w, &d, i == 0, &apart);
        if (!scripted && w->event_target == UINT32_MAX)
            w->event_target = w->event_cnt + 40 + (uint32_t)below(w, 70) + (w->paid && !w->reaches_3 ? 60 : 0) +
                              (habitual || (has_theme_v4(w) && w->theme != WILD_SUBSIDY) ? 400 : 0) +
                              (w->theme == WILD_LOCKS ? 400 : 0);
        if (scripted && apart && i) break; /* the next batch begins with it */
        if (!scripted && one_in(w, 8)) {
            say_again(w);
            continue;
        }
        if (!scripted) wild_draft(w, &d);
        wild_say(w, &d);
        if (scripted) w->phase_at++;
    }
    if (w->reaches_8) wild_refer(w);
    if (at_3(w)) wild_offer_fees(w);
    order_bundles(b);
    if (!scripted && one_in(w, 30)) spoil(w, b);
    return true;
}

void wild_judged(struct wild *w, enum played played)
{
    /* Too many deadlines were due, perhaps: then only an empty batch may come. */
    w->quiet = played == INVALID;
    if (w->quiet && w->slept_ms) w->sleep_ms = w->slept_ms;
    w->refused = played == INVALID ? w->refused + 1 : 0;
}
