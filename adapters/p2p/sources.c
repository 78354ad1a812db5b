/* sources.c: static peers, DNS seeds, and the name of our own address. */
#include "adapters/p2p/discovery_private.h"
#include "log/array.h"
#include "net/backoff.h"

#include <stdio.h>
#include <stdlib.h>

enum { ADDRESSES_MAX = 32, FIRST_RETRY_MS = 250, RENEW_MS = 30 * MINUTE_MS, FULL_MS = 30 * MINUTE_MS };

/* ---- names ---- */

static bool is_host_name(const char *host, size_t len)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.";
    return len && len < DISCOVERY_HOST_CAP && strspn(host, letters) == len && strspn(host, "0123456789.") < len;
}

int peer_name_parse(const char *text, struct peer_name *out, struct dsdn_error *error)
{
    char with_port[16];
    const char *at = strchr(text, '@'), *host = at ? at + 1 : text;
    size_t len = strcspn(host, ":");
    *out = (struct peer_name){.numeric = false};
    if (at && (at - text != 64 || !dsdn_hex_decode(text, 32, out->key)))
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s: the key before the @ is not 64 hexadecimal digits", text);
    out->numeric = ip_parse(host, P2P_PORT, &out->address);
    if (out->numeric && peer_address_usable(&out->address, IP_LOOPBACK)) return DSDN_OK;
    if (out->numeric) return dsdn_fail(error, DSDN_E_USAGE, "%.200s: this address cannot be dialled", text);
    if (!is_host_name(host, len) || snprintf(with_port, sizeof with_port, "0.0.0.0%s", host + len) >= (int)sizeof with_port ||
        !ip_parse(with_port, P2P_PORT, &out->address) || !out->address.port)
        return dsdn_fail(error, DSDN_E_USAGE, "%.200s: expected HOST or HOST:PORT, with an IPv6 address in brackets", text);
    memcpy(out->host, host, len);
    return DSDN_OK;
}

int source_new(const char *text, struct source **source, struct dsdn_error *error)
{
    struct peer_name name;
    int rc = peer_name_parse(text, &name, error);
    if (rc) return rc;
    struct source *s = calloc(1, sizeof *s + strlen(text) + 1);
    if (!s) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the peer %.200s", text);
    s->shown.text = memcpy(s->text, text, strlen(text) + 1);
    s->name = name;
    memcpy(s->key, name.key, 32);
    if (name.numeric) {
        s->addresses = &s->name.address;
        s->address_cnt = s->next = 1;
    }
    *source = s;
    return DSDN_OK;
}

void source_free(struct source *s)
{
    if (s && !s->name.numeric) free(s->addresses);
    free(s);
}

static int add(struct discovery *d, const char *text, bool is_seed, struct dsdn_error *error)
{
    for (uint32_t i = 0; i < d->source_cnt; i++)
        if (d->sources[i]->shown.is_seed == is_seed && strcmp(d->sources[i]->text, text) == 0) return DSDN_OK;
    if (is_seed && strchr(text, '@')) return dsdn_fail(error, DSDN_E_USAGE, "%.200s: a DNS seed has no key", text);
    if (!ARRAY_ROOM(d->sources, d->source_cnt, d->source_cap))
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the peer %.200s", text);
    int rc = source_new(text, &d->sources[d->source_cnt], error);
    if (rc) return rc;
    struct source *s = d->sources[d->source_cnt];
    s->lookup = d->source_cnt++;
    s->shown.is_seed = is_seed;
    for (uint32_t i = 0; i < d->book->cnt; i++)
        s->is_bootstrap |= d->book->entries[i]->tried && d->book->entries[i]->role == ROLE_BOOTSTRAP &&
                           ip_equal(&d->book->entries[i]->address, &s->name.address);
    if (s->is_bootstrap && !d->anchored) s->due_ms = UINT64_MAX;
    if (is_seed && d->anchored) source_open_seed(d, s, 1);
    discovery_wake(d);
    return DSDN_OK;
}

int discovery_add_static(struct discovery *d, const char *text, struct dsdn_error *error)
{
    return add(d, text, false, error);
}

int discovery_add_seed(struct discovery *d, const char *text, struct dsdn_error *error)
{
    return add(d, text, true, error);
}

const struct discovery_source *discovery_source(const struct discovery *d, uint32_t index)
{
    return index < d->source_cnt ? &d->sources[index]->shown : NULL;
}

static bool is_repeated(const struct discovery *d, const struct source *s)
{
    for (struct source **earlier = d->sources; *earlier != s; earlier++) {
        const struct peer_name *name = &(*earlier)->name;
        if (!dsdn_zero32(s->key) && dsdn_equal32((*earlier)->key, s->key)) return true;
        if (strcmp(name->host, s->name.host) == 0 && ip_equal(&name->address, &s->name.address)) return true;
    }
    return false;
}

/* A name may have moved to a host with another key. */
static bool leads_to(const struct source *s, const struct swarm_peer *peer)
{
    for (uint32_t i = 0; (!s->name.numeric || dsdn_zero32(s->name.key)) && i < s->address_cnt; i++)
        if (ip_equal(&s->addresses[i], &peer->address)) return true;
    return dsdn_equal32(s->key, peer->key);
}

uint32_t discovery_source_links(const struct discovery *d, uint64_t *ids, uint32_t cap)
{
    uint32_t cnt = 0;
    for (uint32_t i = 0; i < d->source_cnt && cnt < cap; i++) {
        if (d->sources[i]->is_bootstrap || is_repeated(d, d->sources[i])) continue;
        const struct swarm_peer *peer = swarm_next(d->swarm, NULL);
        while (peer && !(peer->outbound && leads_to(d->sources[i], peer))) peer = swarm_next(d->swarm, peer);
        ids[cnt++] = peer ? peer->id : 0;
    }
    return cnt;
}

struct source *sources_seed(const struct discovery *d, uint32_t nth, uint32_t *seed_cnt)
{
    *seed_cnt = 0;
    for (uint32_t i = 0; i < d->source_cnt; i++) *seed_cnt += d->sources[i]->shown.is_seed;
    for (uint32_t i = 0, seen = 0; *seed_cnt; i++)
        if (d->sources[i]->shown.is_seed && seen++ == nth % *seed_cnt) return d->sources[i];
    return NULL;
}

bool sources_is_static(const struct discovery *d, const uint8_t key[32])
{
    for (uint32_t i = 0; i < d->source_cnt; i++)
        if (dsdn_equal32(d->sources[i]->key, key)) return true;
    return false;
}

/* ---- lookups ---- */

static void set_failure(struct source *s, const char *text)
{
    (void)snprintf(s->shown.failure, sizeof s->shown.failure, "%s", text);
}

/* Links with a bootstrap node do not last, so only a search dials again. */
static void back_off(const struct discovery *d, struct source *s)
{
    s->backoff_ms = backoff_next(s->backoff_ms, FIRST_RETRY_MS, RETRY_MAX_MS);
    s->due_ms = s != d->own_name && (s->is_bootstrap || d->role == ROLE_BOOTSTRAP) ? UINT64_MAX : swarm_now(d->swarm) + s->backoff_ms;
}

static void look_up(struct discovery *d, struct source *s)
{
    if (s->name.numeric) s->next = 0;
    if (s->name.numeric || s->resolving) return;
    s->resolving = true;
    s->resolving_ms = swarm_now(d->swarm);
    d->counters.dns_resolves++;
    if (d->options.resolve)
        d->options.resolve(d->options.self, s->name.host, s->lookup);
    else
        discovery_resolved(d, s->lookup, NULL, 0, "this program resolves no names");
}

/* Keeps a random choice in random order.  False: none can be dialled, and the old ones stay. */
static bool take_addresses(struct discovery *d, struct source *s, const struct ip_port *addresses, uint32_t cnt)
{
    struct ip_port chosen[ADDRESSES_MAX], *copy;
    uint32_t seen = 0;
    for (uint32_t i = 0; i < cnt; i++) {
        struct ip_port a = addresses[i];
        a.port = s->name.address.port;
        if (!peer_address_usable(&a, IP_LOOPBACK)) continue;
        uint64_t place = swarm_random(d->swarm, seen + 1);
        if (seen < ADDRESSES_MAX && place < seen) chosen[seen] = chosen[place];
        if (place < ADDRESSES_MAX) chosen[place] = a;
        seen++;
    }
    if (seen > ADDRESSES_MAX) seen = ADDRESSES_MAX;
    if (!seen || !(copy = realloc(s->addresses, seen * sizeof *copy))) return false;
    s->addresses = memcpy(copy, chosen, seen * sizeof *copy);
    s->address_cnt = seen;
    return true;
}

void discovery_resolved(struct discovery *d, uint32_t lookup, const struct ip_port *addresses, uint32_t cnt, const char *failure)
{
    struct source *s = lookup < d->source_cnt ? d->sources[lookup] : d->own_name;
    bool found = take_addresses(d, s, addresses, cnt);
    s->resolving = false;
    s->next = found || !s->shown.is_seed ? 0 : s->address_cnt;
    d->counters.dns_successes += found;
    d->counters.dns_latency_ms = swarm_now(d->swarm) - s->resolving_ms;
    if (!found) set_failure(s, failure ? failure : "the name has no usable address");
    if (s == d->own_name && found) {
        s->backoff_ms = 0;
        s->due_ms = swarm_now(d->swarm) + RENEW_MS;
        own_record_update(d);
    } else if (s == d->own_name || !s->address_cnt) {
        back_off(d, s);
    }
    d->step_ms = 0;
    discovery_step(d);
}

/* ---- dialling ---- */

static uint32_t dials_of(const struct discovery *d, const struct source *s, bool fresh)
{
    uint32_t cnt = 0;
    for (const struct dial *dial = d->dials; dial; dial = dial->next) cnt += dial->source == s && (!fresh || dial_is_fresh(d, dial));
    return cnt;
}

/* The book may have dialled the address before the source knew its key, and a second link would replace the first. */
static bool takes_over_link(struct discovery *d, struct source *s)
{
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p)) {
        if (!p->outbound || !ip_equal(&p->address, &s->addresses[s->next])) continue;
        if (!dsdn_zero32(s->name.key) && !dsdn_equal32(s->name.key, p->key)) continue;
        contact_of(p)->purpose = PURPOSE_STATIC;
        source_up(d, s, p);
        return true;
    }
    return false;
}

/* A ticket names one key in both address families.  They take turns, because a second link would replace the first. */
static bool other_family_is_dialled(const struct discovery *d, const struct source *s)
{
    if (!s->name.numeric || dsdn_zero32(s->name.key)) return false;
    for (const struct dial *dial = d->dials; dial; dial = dial->next)
        if (dsdn_equal32(dial->key, s->name.key) && ip_is_v4(&dial->address) != ip_is_v4(&s->name.address) && dial_is_fresh(d, dial)) return true;
    return false;
}

static void dial_static(struct discovery *d, struct source *s)
{
    if (swarm_now(d->swarm) < s->due_ms || s->resolving || swarm_find(d->swarm, s->key) || dials_of(d, s, true)) return;
    if (other_family_is_dialled(d, s)) return;
    if (s->next == s->address_cnt && !dials_of(d, s, false)) look_up(d, s);
    if (s->resolving || s->next == s->address_cnt || takes_over_link(d, s)) return;
    struct dial *dial = dials_start(d, &s->addresses[s->next], dsdn_zero32(s->name.key) ? NULL : s->name.key, PURPOSE_STATIC);
    if (!dial) return;
    dial->source = s;
    s->next++;
}

/* A second link would replace the first. */
static bool is_linked(const struct discovery *d, const struct ip_port *address)
{
    for (const struct swarm_peer *p = swarm_next(d->swarm, NULL); p; p = swarm_next(d->swarm, p)) {
        const struct book_entry *e = book_find(d->book, p->key);
        if (e && ip_equal(&e->address, address)) return true;
    }
    return peer_record_names(&d->own, address);
}

static void dial_seed(struct discovery *d, struct source *s)
{
    while (!s->resolving && s->next < s->address_cnt && dials_of(d, s, true) < s->wanted) {
        const struct ip_port *a = &s->addresses[s->next++];
        if (is_linked(d, a) || dialer_group_is_taken(d, a) || swarm_is_banned(d->swarm, NULL, a)) continue;
        struct dial *dial = dials_start(d, a, NULL, PURPOSE_SEED);
        if (dial) dial->source = s;
    }
}

void source_open_seed(struct discovery *d, struct source *s, uint32_t wanted)
{
    s->wanted = wanted;
    look_up(d, s);
    dial_seed(d, s);
}

bool source_is_busy(const struct source *s)
{
    return s->resolving || (s->wanted && s->next < s->address_cnt);
}

void sources_step(struct discovery *d)
{
    if (d->own_name && swarm_now(d->swarm) >= d->own_name->due_ms) look_up(d, d->own_name);
    for (uint32_t i = 0; i < d->source_cnt; i++) (d->sources[i]->shown.is_seed ? dial_seed : dial_static)(d, d->sources[i]);
}

void sources_retry_static(struct discovery *d)
{
    for (uint32_t i = 0; i < d->source_cnt; i++) {
        struct source *s = d->sources[i];
        if (s->shown.is_seed || dsdn_equal32(s->key, d->own.key)) continue;
        s->due_ms = 0;
        dial_static(d, s);
    }
}

/* ---- results ---- */

void source_up(struct discovery *d, struct source *s, const struct swarm_peer *peer)
{
    s->shown.failure[0] = 0;
    s->is_bootstrap = peer->role == ROLE_BOOTSTRAP;
    if (s->shown.is_seed) {
        s->wanted -= s->wanted != 0;
        return;
    }
    memcpy(s->key, peer->key, 32);
    s->next = s->address_cnt;
    if (s->is_bootstrap || d->role == ROLE_BOOTSTRAP) s->due_ms = UINT64_MAX;
}

/* A duplicate is a peer that has dialled us, or we ourselves: one list of static peers often serves a whole network. */
void source_failed(struct discovery *d, struct source *s, const struct swarm_end *end)
{
    set_failure(s, end->text[0] ? end->text : bye_reason_name(end->reason));
    if (s->shown.is_seed) return;
    if (end->reason == BYE_DUPLICATE || end->reason == BYE_TOO_MANY_PEERS) memcpy(s->key, end->key, 32);
    if (s->next < s->address_cnt) return;
    back_off(d, s);
    if (dsdn_equal32(s->key, d->own.key) && s->name.numeric) s->due_ms = UINT64_MAX;
}

void sources_down(struct discovery *d, const struct swarm_peer *peer)
{
    for (uint32_t i = 0; i < d->source_cnt; i++) {
        struct source *s = d->sources[i];
        if (!dsdn_equal32(s->key, peer->key)) continue;
        if (swarm_now(d->swarm) - peer->since_ms >= RETRY_MAX_MS) s->backoff_ms = 0;
        back_off(d, s);
    }
}

/* A whole network may have joined through one peer, and would push each other out of its places for ever.  A search, which runs
 * while links are lacking, does not wait for this. */
void sources_full(struct discovery *d, const struct swarm_end *end)
{
    for (uint32_t i = 0; i < d->source_cnt; i++) {
        struct source *s = d->sources[i];
        if (dsdn_equal32(s->key, end->key) && s->due_ms != UINT64_MAX) s->due_ms = swarm_now(d->swarm) + FULL_MS;
    }
}
