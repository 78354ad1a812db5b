/* dialer.c: which entries of the book get the outbound places, and which links are left. */
#include "adapters/p2p/discovery_private.h"

enum {
    NOTHING_MS = 3000,         /* between two searches of a book that had nothing */
    BOOTSTRAP_LINK_MS = 15000, /* time for a newcomer to fetch the genesis */
    IDLE_MS = 10 * MINUTE_MS,
    SEED_MS = 30 * MINUTE_MS,
    VISIT_MS = 60 * MINUTE_MS,
    MIX_MS = 30000, /* over which the peers of a healed split spread their dials */
    BRIDGE_MS = 5000, /* a younger link may be the one that healed it */
    UPKEEP_MS = 10 * MINUTE_MS,
    RECHECK_S = 12 * HOUR_S,
};

/* Entries that are searched in vain.  Any peer can give a reason to search, many times a second. */
static const struct rate_limit search_rate = {BOOK_MAX, 1000, UINT64_C(2) * BOOK_MAX};

/* ---- places ---- */

static bool has_place(const struct discovery *d, const struct swarm_peer *p)
{
    return p->outbound && contact_of(p)->purpose >= PURPOSE_SEED && p->role != ROLE_BOOTSTRAP && !sources_is_static(d, p->key);
}

/* Links and fresh dials; with PURPOSE_NONE, those of any purpose. */
static uint32_t places_taken(const struct discovery *d, enum purpose purpose)
{
    uint32_t cnt = 0;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        cnt += has_place(d, p) && (!purpose || contact_of(p)->purpose == purpose);
    for (const struct dial *dial = d->dials; dial; dial = dial->next)
        cnt += dial->purpose >= PURPOSE_SEED && dial_is_fresh(d, dial) && (!purpose || dial->purpose == purpose);
    return cnt;
}

static uint32_t half_of_places(const struct discovery *d)
{
    return (d->options.outbound_max + 1) / 2;
}

bool dialer_group_is_taken(const struct discovery *d, const struct ip_port *address)
{
    if (ip_scope(address) != IP_PUBLIC) return false;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if (p->outbound && ip_group(&p->address) == ip_group(address) && has_place(d, p)) return true;
    for (const struct dial *dial = d->dials; dial; dial = dial->next)
        if (dial->purpose >= PURPOSE_SEED && ip_group(&dial->address) == ip_group(address)) return true;
    return false;
}

/* ---- choosing an entry ---- */

struct wish {
    enum { BY_LOT, BY_SCORE, BY_LAST_SUCCESS } order;
    uint32_t needs;      /* a bit for each enum peer_need that will do */
    enum peer_role role; /* other than NONE: only this one, from any group */
    bool tried;          /* only from the tried buckets */
    bool unchecked;      /* only those that have not answered lately */
};

enum { WANTED = 1 << NEED_REQUIRED | 1 << NEED_OPTIONAL };

static uint64_t mix(uint64_t x)
{
    x = (x ^ x >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    x = (x ^ x >> 27) * UINT64_C(0x94d049bb133111eb);
    return x ^ x >> 31;
}

static uint64_t score_bits(int64_t score)
{
    return (uint64_t)((score < INT16_MIN ? INT16_MIN : score > INT16_MAX ? INT16_MAX : score) - INT16_MIN);
}

/* The lot falls on a group first and on an entry within it second, so many addresses in few groups gain nothing. */
static uint64_t rank(const struct discovery *d, const struct wish *w, const struct book_entry *e, enum peer_need need, uint64_t salt)
{
    uint64_t trusted = (uint64_t)(e->failures_in_row < BOOK_SUSPICIOUS) << 63 | 1, own_lot = mix(salt ^ dsdn_load64(e->key));
    uint64_t group_lot = ip_scope(&e->address) == IP_PUBLIC ? mix(salt + ip_group(&e->address)) : own_lot;
    if (w->order == BY_LOT) return trusted | group_lot >> 25 << 24 | own_lot >> 40;
    uint64_t score = score_bits(peer_score(e, need, d->role == ROLE_COORDINATOR, discovery_seconds(d)));
    if (w->order == BY_SCORE) return trusted | score << 47 | group_lot >> 41 << 24 | own_lot >> 40;
    return trusted | (uint64_t)e->connected_s << 31 | score << 15 | own_lot >> 49;
}

static struct book_entry *choose(struct discovery *d, const struct wish *w)
{
    struct book_entry *best = NULL;
    struct ip_port address;
    uint64_t best_rank = 0, salt = swarm_random(d->swarm, UINT64_MAX), now_ms = swarm_now(d->swarm);
    for (uint32_t i = 0, roles; i < d->book->cnt; i++) {
        struct book_entry *e = d->book->entries[i];
        if (now_ms < e->retry_ms || (w->tried && !e->tried) || (w->role && e->role != w->role)) continue;
        if (w->unchecked && !e->failures_in_row && book_age(e->connected_s, discovery_seconds(d)) < RECHECK_S) continue;
        if (rank(d, w, e, NEED_REQUIRED, salt) <= best_rank) continue; /* before the log is consulted */
        enum peer_need need = discovery_need(d, discovery_role_of(d, e, &roles));
        if (w->role ? !(roles >> w->role & 1) : !(w->needs >> need & 1)) continue;
        uint64_t ranked = rank(d, w, e, need, salt);
        if (ranked <= best_rank || !dials_address(d, e, &address) || (!w->role && dialer_group_is_taken(d, &address))) continue;
        best = e;
        best_rank = ranked;
    }
    return best;
}

static bool dial_one(struct discovery *d, struct wish w)
{
    struct book_entry *e = dials_allowed(d) ? choose(d, &w) : NULL;
    return e && dials_entry(d, e, w.order == BY_LOT ? PURPOSE_DRAW : PURPOSE_SCORE);
}

/* Every other draw is among the entries that have answered, so that dead addresses cannot crowd them out. */
static bool draw(struct discovery *d, uint32_t needs)
{
    return (swarm_random(d->swarm, 2) && dial_one(d, (struct wish){.needs = needs, .tried = true})) ||
           dial_one(d, (struct wish){.needs = needs});
}

void dialer_visit(struct discovery *d)
{
    if (d->role != ROLE_BOOTSTRAP && !dial_one(d, (struct wish){.role = ROLE_BOOTSTRAP})) (void)draw(d, WANTED | 1 << NEED_SKIP);
}

/* ---- filling the places ---- */

static void dial_anchors(struct discovery *d)
{
    d->anchored = true;
    for (uint32_t i = 0; i < BOOK_ANCHORS && i < d->options.outbound_max; i++) {
        struct book_entry *e = book_find(d->book, d->book->anchors[i]);
        if (e && !dialer_group_is_taken(d, &e->address)) (void)dials_entry(d, e, PURPOSE_DRAW);
    }
}

static void dial_missing_roles(struct discovery *d)
{
    uint32_t missing = discovery_missing(d);
    for (const struct dial *dial = d->dials; dial; dial = dial->next)
        if (dial_is_fresh(d, dial)) missing &= ~(1u << dial->role);
    for (enum peer_role role = ROLE_COORDINATOR; role > ROLE_NONE; role--)
        if (missing >> role & 1) (void)dial_one(d, (struct wish){.order = BY_LAST_SUCCESS, .role = role});
}

static bool fill_one(struct discovery *d, uint32_t taken)
{
    if (d->role == ROLE_BOOTSTRAP) return dial_one(d, (struct wish){.needs = 1 << NEED_ACCEPT, .unchecked = true});
    if (places_taken(d, PURPOSE_SCORE) < d->options.outbound_max / 4 && dial_one(d, (struct wish){.order = BY_SCORE, .needs = WANTED}))
        return true;
    return draw(d, WANTED) || (taken < half_of_places(d) && draw(d, 1 << NEED_SKIP));
}

static void fill(struct discovery *d)
{
    if (!d->anchored) dial_anchors(d);
    if (swarm_now(d->swarm) < d->draw_ms || rate_wait_ms(&d->search_budget, search_rate, d->book->cnt, swarm_now(d->swarm))) return;
    uint32_t dial_cnt = d->dial_cnt;
    dial_missing_roles(d);
    for (uint32_t taken; (taken = places_taken(d, PURPOSE_NONE)) < d->options.outbound_max && dials_allowed(d);) {
        if (fill_one(d, taken)) continue;
        d->draw_ms = swarm_now(d->swarm) + NOTHING_MS;
        break;
    }
    if (d->dial_cnt == dial_cnt) rate_charge(&d->search_budget, search_rate, d->book->cnt, swarm_now(d->swarm));
}

/* ---- leaving links ---- */

static void leave_bootstrap_link(struct discovery *d, struct swarm_peer *p)
{
    const struct contact *c = contact_of(p);
    bool has_log = !d->options.has_log || d->options.has_log(d->options.self);
    bool done = c->purpose && !c->asking && (d->role == ROLE_BOOTSTRAP ? !sources_is_static(d, p->key) : has_log);
    if (done || swarm_now(d->swarm) - p->since_ms >= (d->role == ROLE_BOOTSTRAP ? 1u : 2u) * BOOTSTRAP_LINK_MS)
        swarm_disconnect(p, BYE_PEX_COMPLETED, "a bootstrap node keeps no links");
}

static bool is_only_link_of_a_role(const struct discovery *d, const struct swarm_peer *peer)
{
    uint32_t roles = discovery_roles_of_link(peer) & (d->required | discovery_insisted(d));
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p && roles; p = swarm_next(d->swarm, p))
        if (p != peer) roles &= ~discovery_roles_of_link(p);
    return roles != 0;
}

/* How readily a link is given up; 0: not at all.  `older` links have places. */
static uint32_t spareness(const struct discovery *d, const struct swarm_peer *p, uint32_t older, uint32_t taken)
{
    enum peer_need need = discovery_need(d, p->role);
    uint64_t active_ms = p->useful_ms ? p->useful_ms : p->since_ms;
    if (need == NEED_SKIP) return taken > half_of_places(d) ? 4 : 0;
    if (taken <= d->options.outbound_max || is_only_link_of_a_role(d, p)) return 0;
    if (older < BOOK_ANCHORS) return 1;
    return swarm_now(d->swarm) - active_ms >= IDLE_MS || active_ms < d->stale_ms ? 3 : 2;
}

/* Of equally spare links the youngest goes, once it has named its peers. */
static bool leave_one(struct discovery *d)
{
    struct swarm_peer *victim = NULL;
    uint32_t taken = 0, older = 0, most = 1;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p)) taken += has_place(d, p);
    for (struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p)) {
        uint32_t spare = has_place(d, p) ? spareness(d, p, older++, taken) : 0;
        if (spare >= most) victim = p, most = spare;
    }
    if (!victim || contact_of(victim)->asking) return false;
    swarm_disconnect(victim, BYE_ROLE_NOT_NEEDED, "its outbound places are needed for others");
    return true;
}

/* ---- from time to time ---- */

static bool is_due(const struct discovery *d, uint64_t *last_ms, uint64_t period_ms)
{
    if (swarm_now(d->swarm) - *last_ms < period_ms) return false;
    *last_ms = swarm_now(d->swarm);
    return true;
}

void dialer_mix(struct discovery *d)
{
    uint64_t now_ms = swarm_now(d->swarm);
    d->stale_ms = now_ms - BRIDGE_MS;
    d->visit_ms = now_ms + swarm_random(d->swarm, MIX_MS) - VISIT_MS;
}

void discovery_look_further(struct discovery *d)
{
    struct swarm_peer *youngest = NULL;
    uint32_t older = 0;
    if (!is_due(d, &d->further_ms, NOTHING_MS)) return;
    bool full = places_taken(d, PURPOSE_NONE) >= d->options.outbound_max;
    enum peer_role role = swarm_random(d->swarm, 2) ? ROLE_COORDINATOR : ROLE_VALIDATOR;
    if ((!dial_one(d, (struct wish){.role = role}) && !draw(d, WANTED | 1 << NEED_SKIP)) || !full) return;
    for (struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if (has_place(d, p) && older++ >= BOOK_ANCHORS && !is_only_link_of_a_role(d, p)) youngest = p;
    if (youngest) swarm_disconnect(youngest, BYE_ROLE_NOT_NEEDED, "a peer with older history is needed");
}

static void rotate(struct discovery *d)
{
    uint32_t seed_cnt;
    if (is_due(d, &d->seed_ms, SEED_MS)) {
        struct source *seed = sources_seed(d, (uint32_t)swarm_random(d->swarm, UINT32_MAX), &seed_cnt);
        if (seed) source_open_seed(d, seed, 1);
    }
    if (is_due(d, &d->exchange_ms, EXCHANGE_MS + RETRY_MAX_MS)) exchange_ask_any(d, false);
    if (is_due(d, &d->visit_ms, VISIT_MS))
        for (int i = 0; i < 2; i++)
            if (!dial_one(d, (struct wish){.needs = 1 << NEED_REQUIRED})) (void)draw(d, WANTED | 1 << NEED_SKIP);
}

/* Entries are collected only while dials succeed, or a peer that was off for a month would forget everybody. */
static void keep_book(struct discovery *d)
{
    uint32_t now_s = discovery_seconds(d);
    bool online = false;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p)) {
        struct book_entry *e = book_find(d->book, p->key);
        if (!e) continue;
        e->seen_s = now_s;
        if (p->outbound && ip_equal(&e->address, &p->address)) e->connected_s = now_s;
        d->book->changes++;
    }
    for (uint32_t i = 0; i < d->book->cnt && !online; i++) online = book_age(d->book->entries[i]->connected_s, now_s) < HOUR_S;
    if (online) book_collect(d->book, now_s);
}

/* They change only while there are enough links, so that an outage does not erase them. */
static void choose_anchors(struct discovery *d)
{
    uint8_t anchors[BOOK_ANCHORS][32] = {{0}};
    uint32_t cnt = 0;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p && cnt < BOOK_ANCHORS; p = swarm_next(d->swarm, p))
        if (has_place(d, p)) memcpy(anchors[cnt++], p->key, 32);
    if ((cnt < BOOK_ANCHORS && !dsdn_zero32(d->book->anchors[0])) || memcmp(anchors, d->book->anchors, sizeof anchors) == 0) return;
    memcpy(d->book->anchors, anchors, sizeof anchors);
    d->book->changes++;
}

static void test_challenged(struct discovery *d)
{
    struct book_entry *e = book_find(d->book, d->book->challenged);
    if (e && !swarm_find(d->swarm, e->key))
        (void)dials_entry(d, e, PURPOSE_PROBE);
    else
        memset(d->book->challenged, 0, 32);
}

void dialer_step(struct discovery *d)
{
    for (struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if (d->role == ROLE_BOOTSTRAP || p->role == ROLE_BOOTSTRAP) leave_bootstrap_link(d, p);
    if (d->role != ROLE_BOOTSTRAP) {
        while (leave_one(d)) continue;
        choose_anchors(d);
    }
    fill(d);
    rotate(d);
    if (!dsdn_zero32(d->book->challenged)) test_challenged(d);
    if (is_due(d, &d->upkeep_ms, UPKEEP_MS)) keep_book(d);
}
