/* search.c: while links are lacking, the sources are tried in turn: the book, the static peers, and each DNS seed. */
#include "adapters/p2p/discovery_private.h"
#include "net/backoff.h"

#include <stdio.h>

enum { STAGE_MS = 2000, HINTS = 16, SEED_LINKS = 2, RETRY_MS = 5000, SPLIT_MS = 10000 };
enum { CONTENT, THIN, LACKING_ROLE, ALONE };

/* Inbound links do not count: anybody can open them. */
static uint32_t urgency(const struct discovery *d)
{
    uint32_t outbound = 0;
    if (d->role == ROLE_BOOTSTRAP) return d->book->cnt ? THIN : ALONE;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        outbound += p->role != ROLE_BOOTSTRAP && (p->outbound || sources_is_static(d, p->key));
    if (!outbound) return ALONE;
    if (discovery_missing(d)) return LACKING_ROLE;
    return 2 * outbound < d->options.outbound_max ? THIN : CONTENT;
}

/* ---- the book ---- */

static enum ip_scope nearest_scope(const struct discovery *d)
{
    enum ip_scope nearest = IP_PUBLIC;
    for (uint32_t i = 0; i < d->book->cnt; i++) {
        const struct book_entry *e = d->book->entries[i];
        if (e->connected_s && ip_scope(&e->address) < nearest) nearest = ip_scope(&e->address);
    }
    return nearest;
}

/* The log does not verify these addresses, so a private one counts only where such addresses have answered before. */
static void take_hints(struct discovery *d)
{
    enum ip_scope scope = nearest_scope(d);
    for (uint32_t i = 0; i < HINTS; i++) {
        struct book_entry e = {.role = ROLE_STORAGE, .source = SOURCE_LOG, .scope = (uint8_t)scope};
        if (!d->options.hint(d->options.self, swarm_random(d->swarm, UINT64_MAX), e.key, &e.address)) continue;
        if (peer_address_usable(&e.address, scope) && !dsdn_equal32(e.key, d->own.key) && !book_find(d->book, e.key) &&
            book_add(d->book, &e, discovery_seconds(d)))
            discovery_wake(d);
    }
}

static void forget_backoff(struct discovery *d)
{
    for (uint32_t i = 0; i < d->book->cnt; i++)
        if (d->book->entries[i]->connected_s) d->book->entries[i]->retry_ms = 0;
    discovery_wake(d);
}

static bool is_waiting(const struct discovery *d, bool for_static)
{
    for (const struct dial *dial = d->dials; dial; dial = dial->next)
        if (dial->purpose >= (for_static ? PURPOSE_STATIC : PURPOSE_SEED)) return true;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if (contact_of(p)->asking) return true;
    for (uint32_t i = 0; i < d->source_cnt && for_static; i++)
        if (!d->sources[i]->shown.is_seed && d->sources[i]->resolving) return true;
    return false;
}

static void try_book(struct discovery *d)
{
    if (d->options.hint) take_hints(d);
    if (d->urgency == ALONE && d->search_backoff_ms) forget_backoff(d);
    exchange_ask_any(d, true);
    dialer_step(d);
    if (!is_waiting(d, false)) dialer_visit(d);
}

/* ---- the stages ---- */

static void report_isolation(struct discovery *d)
{
    char why[360];
    int len = snprintf(why, sizeof why, "no peer can be reached: the address book has %u entries", d->book->cnt);
    for (uint32_t i = 0; i < d->source_cnt && len < (int)sizeof why; i++) {
        const struct discovery_source *s = &d->sources[i]->shown;
        const char *result = s->failure[0] ? s->failure : d->sources[i]->is_bootstrap ? "it named no peer that answers" : "no link yet";
        len += snprintf(why + len, sizeof why - (size_t)len, "; %s %s: %s", s->is_seed ? "DNS seed" : "static peer", s->text, result);
    }
    d->isolated = true;
    d->options.isolated(d->options.self, why);
}

static void enter(struct discovery *d, unsigned stage)
{
    d->stage = stage;
    d->stage_ms = swarm_now(d->swarm);
}

static void give_up(struct discovery *d)
{
    enter(d, STAGE_IDLE);
    d->search_backoff_ms = backoff_next(d->search_backoff_ms, 1000, d->urgency == THIN ? EXCHANGE_MS : RETRY_MAX_MS);
    if (d->options.isolated && d->role != ROLE_BOOTSTRAP && !swarm_count(d->swarm) && (d->source_cnt || d->book->cnt)) report_isolation(d);
}

static void try_next_seed(struct discovery *d)
{
    uint32_t seed_cnt;
    d->seed = sources_seed(d, d->first_seed + d->seeds_tried, &seed_cnt);
    if (d->seeds_tried++ < seed_cnt) {
        enter(d, STAGE_DNS);
        source_open_seed(d, d->seed, SEED_LINKS);
        return;
    }
    d->counters.fallbacks[FROM_DNS_SEED] += seed_cnt != 0;
    give_up(d);
}

/* False: the stage needs more time. */
static bool advance(struct discovery *d)
{
    uint64_t spent_ms = swarm_now(d->swarm) - d->stage_ms;
    if (d->stage == STAGE_IDLE) {
        if (spent_ms < d->search_backoff_ms) return false;
        enter(d, STAGE_BOOK);
        try_book(d);
    } else if (d->stage == STAGE_DNS && source_is_busy(d->seed)) {
        d->stage_ms = swarm_now(d->swarm);
        return false;
    } else if (spent_ms < STAGE_MS && is_waiting(d, d->stage == STAGE_STATIC)) {
        return false;
    } else if (d->stage == STAGE_BOOK) {
        d->counters.fallbacks[FROM_PEERS_DAT]++;
        enter(d, STAGE_STATIC);
        sources_retry_static(d);
    } else if (d->stage == STAGE_STATIC) {
        d->counters.fallbacks[FROM_STATIC_IP]++;
        d->first_seed = (uint32_t)swarm_random(d->swarm, UINT16_MAX);
        d->seeds_tried = 0;
        try_next_seed(d);
    } else {
        try_next_seed(d);
    }
    return true;
}

/* A role that returns after a while may mean that a split has healed.  The first link across ends everybody's search, so without
 * new dials the two sides would hang together by that link. */
static void change_urgency(struct discovery *d, uint32_t before)
{
    if (before == LACKING_ROLE && d->urgency < before && swarm_now(d->swarm) - d->urgency_ms >= SPLIT_MS) {
        forget_backoff(d);
        dialer_mix(d);
    }
    if (d->urgency > before && d->search_backoff_ms > RETRY_MS) d->search_backoff_ms = RETRY_MS;
    d->urgency_ms = swarm_now(d->swarm);
}

void search_step(struct discovery *d)
{
    uint32_t before = d->urgency;
    d->urgency = urgency(d);
    if (d->urgency != before) change_urgency(d, before);
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p && d->isolated; p = swarm_next(d->swarm, p)) {
        d->isolated = p->role == ROLE_BOOTSTRAP;
        if (!d->isolated) d->options.isolated(d->options.self, NULL);
    }
    if (d->urgency == CONTENT) {
        enter(d, STAGE_IDLE);
        d->search_backoff_ms = 1000;
        return;
    }
    while (advance(d)) continue;
}

bool discovery_expects_links(const struct discovery *d)
{
    for (const struct dial *dial = d->dials; dial; dial = dial->next)
        if (dial->purpose >= PURPOSE_STATIC && dial_is_fresh(d, dial)) return true;
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p))
        if (contact_of(p)->asking) return true;
    for (uint32_t i = 0; i < d->source_cnt; i++)
        if (d->sources[i]->resolving) return true;
    return !d->step_ms; /* the next step dials what has just been learned */
}

void discovery_retry(struct discovery *d)
{
    if (d->retried_ms && swarm_now(d->swarm) - d->retried_ms < RETRY_MS) return;
    d->retried_ms = swarm_now(d->swarm);
    d->search_backoff_ms = 1000;
    enter(d, STAGE_IDLE);
    forget_backoff(d);
    if (d->options.hint) take_hints(d);
    exchange_ask_any(d, true);
    sources_retry_static(d);
    for (uint32_t i = 0; i < d->source_cnt; i++)
        if (d->sources[i]->shown.is_seed) source_open_seed(d, d->sources[i], SEED_LINKS);
    dialer_visit(d);
}
