/* light.c: a light follower's way from root to root. */
#include "services/host/light/private.h"

#include "services/host/light_paid.h"
#include "adapters/p2p/discovery.h"
#include "roles/dsdn.h"
#include "services/host/p2p/promises.h"
#include "views/catalogues.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    TURN_MS = 50,
    RETRY_MS = 250,
    SECOND_OPINION_MS = 1000, /* at the start, for a second server's offer */
    SIGNING_MS = 3000,        /* for the votes on a batch that the servers have applied */
    SEARCH_MS = 10000,        /* for a server, in a network that had some */
    QUIET_MS = 150000, /* an idle sequencer publishes a batch every minute */
    KEEP_TRIPS = 60,   /* for which an unhurried owner keeps a root, ... */
    KEEP_MS = 8000,    /* ... but no longer than this, ... */
    KEEP_BATCHES = 24, /* ... and not until the servers forget it */
    STREAMING_FACTOR = 3, /* of the two times */
};

/* ---- lookups that fail ---- */

/* Servers keep a root for some batches only, and the owner may not have turned for longer. */
static bool continue_at_later_root(struct light *l)
{
    struct rows_signed root;
    trust_forget_offers(l);
    struct rows_facts *facts =
        trust_find_root(l, l->fetching, &root) ? rows_facts_new(&l->source, &root.roots) : NULL;
    trust_forget_offers(l);
    if (!facts) return false;
    rows_view_continue(&l->view, facts);
    l->fetching = position_of(&root.head);
    return true;
}

static bool on_failure(void *self, struct dsdn_error *why)
{
    struct light *l = self;
    const bool may_pass = why->code == DSDN_E_AGAIN;
    if (!l->waiting_ms) l->waiting_ms = clock_ticks();
    if (!l->options.keeps_waiting(l->follower->options.self, why, clock_ticks() - l->waiting_ms) ||
        !may_pass) {
        __atomic_store_n(&l->is_lost, true, __ATOMIC_RELAXED);
        return false;
    }
    if (continue_at_later_root(l)) return true;
    servers_look_further(l);
    servers_pause(l, RETRY_MS);
    return true;
}

int light_try_table(const struct follower *f, uint32_t table, struct dsdn_error *error)
{
    if (!f || !f->light || !f->light->current) return DSDN_OK;
    int rc = rows_facts_fetch_table(f->light->view.facts, table, error);
    if (!rc) (void)dsdn_table_whole(light_state(f->light), table);
    return rc;
}

bool light_try_paid(const struct follower *f, const uint8_t payer[32])
{
    return !f->light || !f->light->current || rows_view_try_paid(&f->light->view, payer);
}

/* ---- roots ---- */

/* Everything that can fail for want of a peer comes before the switch. */
static int adopt(struct light *l, const struct rows_signed *root, struct dsdn_error *error)
{
    struct rows_out outcomes = {.failed = false};
    struct rows_facts *facts = rows_facts_new(&l->source, &root->roots);
    if (!facts || writing_prepare(l, root, facts, &outcomes, &l->refusal)) {
        rows_facts_free(facts);
        rows_free(&outcomes);
        trust_forget_offers(l);
        l->retry_ms = clock_ticks() + RETRY_MS;
        return DSDN_OK;
    }
    l->root = *root;
    l->adopted_ms = clock_ticks();
    l->fetching = position_of(&root->head);
    l->refusal.code = DSDN_OK;
    l->timeout_ms -= l->timeout_ms / 8; /* back to the usual one, after an outage */
    int rc = rows_view_switch(&l->view, facts, error);
    if (!rc) rc = trust_state(l, &l->view.partial.state, error);
    if (!rc) rc = writing_report(l, rows_written(&outcomes), error);
    rows_free(&outcomes);
    return rc;
}

int light_resume(struct light *l, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(l->follower);
    const struct position at = position_of(dsdn_head(s));
    struct rows_signed root;
    if (clock_ticks() < l->retry_ms || servers_progress(l).signed_cnt < at.sequence) return DSDN_OK;
    int rc = trust_state(l, s, error);
    if (rc || !trust_find_root(l, (struct position){at.time_ms, at.sequence - 1}, &root)) return rc;
    /* The log has shown the outcomes up to here. */
    l->root = (struct rows_signed){.head = *dsdn_head(s), .finality.settled = at.sequence};
    rc = adopt(l, &root, error);
    if (rc || !l->root.vote_cnt) return rc;
    l->current = true;
    l->is_aside = false;
    return writing_report(l, (struct dsdn_view){NULL, 0}, error);
}

struct census {
    uint32_t followers, ready, not_offered;
};

static struct census count_peers(const struct light *l)
{
    struct census c = {0, 0, 0};
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(l->p2p->swarm, peer));) {
        const struct rows_offer *offer = &server_of(peer)->offer;
        c.followers += peer->hello.role != ROLE_BOOTSTRAP;
        c.ready += offer->readiness == ROWS_READY;
        c.not_offered += offer->readiness == ROWS_NOT_OFFERED;
    }
    return c;
}

static void decline(struct light *l, const struct census *c)
{
    l->declined = true;
    if (!l->refusal.code)
        dsdn_fail(&l->refusal, DSDN_E_UNVERIFIED, "%s",
                  c->ready || l->remembered ? "no peer has a signed root" : "");
}

/* One server cannot be told from a stale one, and the newest batch may be waiting for its votes. */
static int start(struct light *l, const struct census *c, struct dsdn_error *error)
{
    if (!c->followers || !l->linked_ms) l->linked_ms = c->followers ? clock_ticks() : 0;
    if (!c->followers) return DSDN_OK;
    const uint64_t waited_ms = clock_ticks() - l->linked_ms;
    const bool has_root = l->root.head.sequence > 0, awaits_votes = l->root.head.sequence < l->goal;
    const bool may_hear_more =
        c->ready < 2 && waited_ms < SECOND_OPINION_MS && discovery_expects_links(l->p2p->discovery);
    if (!has_root && trust_is_doubted(l)) {
        l->linked_ms = clock_ticks(); /* the wait for a root begins when the doubt ends */
        return DSDN_OK;
    }
    if (!has_root &&
        ((c->not_offered && !c->ready) || waited_ms >= (l->remembered && !c->ready ? SEARCH_MS : SIGNING_MS)))
        decline(l, c);
    if (!has_root || may_hear_more || (awaits_votes && waited_ms < SIGNING_MS)) return DSDN_OK;
    l->current = true;
    l->declined = false;
    if (!l->p2p->follower) promises_part.close(l->p2p); /* it would download every batch */
    return writing_report(l, (struct dsdn_view){NULL, 0}, error);
}

static bool keeps_root(const struct light *l)
{
    const uint64_t age_ms = (clock_ticks() - l->adopted_ms) / (l->haste == LIGHT_STREAMING ? STREAMING_FACTOR : 1);
    if (l->haste == LIGHT_HURRIED || l->view.mixed || l->expected.buffer.len) return false;
    if (age_ms >= KEEP_TRIPS * (l->trip_ms - 1) || age_ms >= KEEP_MS || light_unsigned_ms(l) >= KEEP_MS) return false;
    return servers_progress(l).applied < l->root.head.sequence + KEEP_BATCHES;
}

static void watch_servers(struct light *l, const struct census *c)
{
    struct follower *f = l->follower;
    /* While newer roots are left unchecked, the servers' word has to do for their votes. */
    const bool is_kept = l->haste == LIGHT_STREAMING && l->current && keeps_root(l);
    votes_watch(l, !light_is_served(l) ? 0 : is_kept ? servers_progress(l).signed_cnt : l->root.head.sequence);
    f->why.code = DSDN_OK;
    if (!light_is_served(l))
        dsdn_fail(&f->why, DSDN_E_AGAIN, "%s",
                  c->followers ? "no peer has a signed root" : "no peer is connected");
    if (l->doubt.code) {
        dsdn_fail(&f->why, DSDN_E_AGAIN, "%s", l->doubt.message);
        discovery_retry(l->p2p->discovery);
    }
    if (l->current && (f->why.code || clock_time() > l->root.head.time_ms + QUIET_MS))
        servers_look_further(l);
}

void light_foresee(const struct follower *f, const uint8_t key[32])
{
    if (!f->light) return;
    rows_view_foresee(&f->light->view, dsdn_TABLE_account, key);
    rows_view_foresee(&f->light->view, dsdn_TABLE_lease, key);
    rows_view_foresee(&f->light->view, dsdn_sys_TABLE_nonce, key);
}

void light_set_haste(const struct follower *f, enum light_haste haste)
{
    if (f->light) f->light->haste = haste;
}

/* A root below the goal would have to be replaced before its first use. */
static bool awaits_better_offer(const struct light *l)
{
    for (const struct swarm_peer *peer = NULL; (peer = swarm_next(l->p2p->swarm, peer));)
        if (server_of(peer)->offer.sequence >= l->goal) return false;
    return !l->doubt.code && (!l->linked_ms || clock_ticks() - l->linked_ms < SIGNING_MS / 2);
}

int light_turn(struct light *l, uint32_t wait_ms, struct dsdn_error *error)
{
    struct follower *f = l->follower;
    struct rows_signed root;
    int rc = light_check(f, error);
    if (rc) return rc;
    l->waiting_ms = 0;
    (void)p2p_turn(l->p2p, l->current ? 0 : wait_ms);
    const bool waits = clock_ticks() < l->retry_ms || (l->current ? keeps_root(l) : awaits_better_offer(l));
    if (!waits && trust_find_root(l, position_of(&l->root.head), &root))
        rc = adopt(l, &root, error);
    const struct census peers = count_peers(l);
    if (!rc && !l->current) rc = start(l, &peers, error);
    if (!l->declined) watch_servers(l, &peers);
    return rc;
}

int light_catch_up(struct light *l, uint32_t patience_ms, struct dsdn_error *error)
{
    const struct follower *f = l->follower;
    for (const uint64_t begun_ms = clock_ticks(); !l->current && !l->declined;) {
        if (f->options.stopped && *f->options.stopped)
            return dsdn_fail(error, DSDN_E_INTERRUPTED, "stopped while waiting for a signed root");
        int rc = follower_turn(l->follower, TURN_MS, error);
        if (rc && (rc != DSDN_E_AGAIN || (!l->linked_ms && clock_ticks() - begun_ms > patience_ms)))
            return rc;
        if (l->doubt.code && clock_ticks() - begun_ms > (patience_ms < SEARCH_MS ? patience_ms : SEARCH_MS))
            return dsdn_fail(error, l->doubt.code, "%s", l->doubt.message);
        if (f->options.catching_up) (void)f->options.catching_up(f->options.self);
    }
    return light_check(f, error);
}

/* ---- where it stands ---- */

const char *light_declined(const struct follower *f)
{
    return f->light && f->light->declined ? f->light->refusal.message : NULL;
}

bool light_is_used(const struct light *l)
{
    return l->follower->light == l;
}

bool light_behind(const struct light *l)
{
    return !l->current;
}

const struct dsdn_state *light_state(const struct light *l)
{
    return l->current ? &l->view.partial.state : dsdn_engine_state(l->genesis);
}

void light_status(const struct light *l, struct dsdn_follow_status *status)
{
    const struct dsdn_sys_row_head *head = dsdn_head(light_state(l));
    *status =
        (struct dsdn_follow_status){.complete = head->origin_height,
                                    .newest = {.height = head->origin_height, .time_ms = head->origin_time},
                                    .next = head->sequence,
                                    .first = head->sequence,
                                    .included = l->current ? l->root.finality.included : 0,
                                    .settled = l->current ? l->root.finality.settled : 0,
                                    .want = DSDN_HEIGHT_NONE};
}

uint64_t light_settled_ms(const struct light *l)
{
    return l->current ? l->root.finality.settled_ms : 0;
}

const uint8_t *light_root(const struct light *l)
{
    return l->root.roots.state;
}

struct light_trust light_trust(const struct light *l)
{
    return (struct light_trust){l->root.vote_cnt, l->root.signer_cnt, l->root.head.sequence - 1};
}

const char *light_warning(const struct light *l, char text[LIGHT_TEXT_CAP])
{
    const uint64_t now_ms = clock_time(),
                   age_ms = now_ms > l->root.head.time_ms ? now_ms - l->root.head.time_ms : 0;
    if (age_ms >= LIGHT_STALE_MS)
        (void)snprintf(text, LIGHT_TEXT_CAP,
                       "the newest signed root is %llu minutes old, so later changes are missing and nothing "
                       "is written; --full reads the log",
                       (unsigned long long)(age_ms / 60000));
    else if (l->is_overdue)
        (void)snprintf(text, LIGHT_TEXT_CAP,
                       "too few validators have signed the batches after %llu, so their changes are missing; "
                       "--full reads the log",
                       (unsigned long long)(l->root.head.sequence - 1));
    else
        return NULL;
    return text;
}

/* ---- start and end ---- */

int light_open(struct follower *f, const struct follower_options *options, const struct light_options *own,
               struct dsdn_error *error)
{
    *f = (struct follower){.options = *options};
    int rc = dsdn_genesis_load(&f->genesis, &dsdn_io_system, options->genesis, error);
    if (rc) return rc;
    if (catalogue_check(&f->genesis, NULL) || catalogue_of_genesis(&f->genesis) != catalogue_default()) {
        dsdn_genesis_free(&f->genesis);
        return follower_open(f, options, error); /* which refuses it, and says why */
    }
    struct light *l = f->light = options->p2p->light = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for a follower");
    l->options = *own;
    l->follower = f;
    l->p2p = options->p2p;
    l->opened_ms = l->looked_ms = clock_ticks();
    l->source.ask = servers_ask;
    l->source.self = l->view.self = l;
    l->view.holding = own->holding;
    l->view.retry = on_failure;
    l->view.peeking = &l->p2p->turning;
    l->declined = f->genesis.event.feature_level < 2;
    randombytes_buf(&l->source.seed, sizeof l->source.seed);
    writing_open_io(l);
    rc = dsdn_engine_new(&dsdn_catalogue, NULL, &l->genesis, error);
    if (!rc) rc = dsdn_engine_genesis(l->genesis, f->genesis.bytes, f->genesis.len, error);
    if (!rc) rc = trust_open(l, error);
    return rc ? rc : swarm_add(l->p2p->swarm, &light_protocol, l, error);
}

void light_free(struct light *l)
{
    if (!l) return;
    swarm_remove(l->p2p->swarm, &light_protocol);
    rows_view_free(&l->view);
    rows_source_free(&l->source);
    rows_free(&l->expected);
    rows_free(&l->call.body);
    dsdn_signers_free(&l->trust.signers);
    dsdn_engine_free(l->genesis);
    free(l);
}
