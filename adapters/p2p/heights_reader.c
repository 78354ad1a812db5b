/* heights_reader.c: the heights that peers and copies have, in order.
 *
 * The reader is current when its newest verified header is recent, or the owner can show that the log is complete.  What peers
 * claim decides whom it asks, and delays that verdict only at the start and for a moment. */
#include "adapters/celestia/verify/chain.h"
#include "adapters/expired.h"
#include "adapters/p2p/heights_private.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    FRESH_MS = 60000,
    CLAIM_MS = 2000, /* for which claims without progress keep a new reader from being current */
    GRACE_MS = 1500, /* without progress, before a failure is reported */
    STALL_MS = 15000,
    ENOUGH_PEERS = 3,
    PRUNED_MS = 1000,     /* for which enough peers must lack a height */
    PRUNED_FEW_MS = 5000, /* fewer peers */
    RUN_BYTES = 128 << 10, /* that are delivered between requests for more */
    FIRST_AVERAGE = 4096,
    VALIDATOR_KEYS = 256,
};

/* ---- start and end ---- */

static int open_chain(struct peer_reader *r, const struct dsdn_primary_options *o, const struct dsdn_origin *trusted,
                      struct dsdn_error *error)
{
    struct dsdn_chain_options options = {.chain_id = o->chain_id, .pin_height = trusted->height, .state_dir = o->state_dir};
    memcpy(options.pin_hash, trusted->hash, 32);
    dsdn_chain_close(r->chain);
    return dsdn_chain_open(&options, &r->chain, error);
}

/* An old pin is still compared with the headers that were verified, but trust does not go back to it. */
static int open_trust(struct peer_reader *r, const struct dsdn_primary_options *o, struct dsdn_error *error)
{
    int rc = o->pin.height ? open_chain(r, o, &o->pin, error) : DSDN_OK;
    if (!rc && (!r->chain || dsdn_chain_anchor(r->chain).height < o->trusted.height)) rc = open_chain(r, o, &o->trusted, error);
    if (rc) return rc;
    struct dsdn_reader_anchor anchor = dsdn_chain_anchor(r->chain);
    if (!anchor.height) return dsdn_fail(error, DSDN_E_USAGE, "reading from peers needs a trusted Celestia header (--trusted-header)");
    r->confirmed = verify_knows(r, anchor.height);
    r->top = r->trusted.height = anchor.height;
    memcpy(r->trusted.hash, anchor.hash, 32);
    return DSDN_OK;
}

/* It begins at the newest header that the node has verified. */
static int share_trust(struct peer_reader *r, struct dsdn_chain *chain, struct dsdn_error *error)
{
    const struct dsdn_reader_anchor anchor = dsdn_chain_anchor(chain);
    r->chain = chain;
    r->shares_chain = true;
    r->light = *dsdn_chain_light(chain);
    if (!anchor.height) return dsdn_fail(error, DSDN_E_USAGE, "there is no trusted Celestia header yet");
    int rc = r->light.height ? dsdn_chain_learn(chain, (uint64_t)r->light.height, r->light.hash, error) : DSDN_OK;
    if (rc) return rc;
    r->confirmed = dsdn_chain_highest(chain) >= anchor.height;
    r->top = r->trusted.height = r->confirmed ? dsdn_chain_highest(chain) : anchor.height;
    if (!dsdn_chain_hash(chain, r->top, r->trusted.hash)) memcpy(r->trusted.hash, anchor.hash, 32);
    return DSDN_OK;
}

static int reader_new(struct heights *h, const struct dsdn_primary_options *options, struct dsdn_chain *chain,
                      struct peer_reader **reader, struct dsdn_error *error)
{
    struct peer_reader *r = calloc(1, sizeof *r);
    *reader = NULL;
    if (!r) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory to read from peers");
    r->heights = h;
    r->next = options->from;
    r->average = FIRST_AVERAGE;
    r->keys = dsdn_key_cache_new(VALIDATOR_KEYS);
    memcpy(r->ns, options->ns, DSDN_NAMESPACE_LEN);
    (void)snprintf(r->chain_id, sizeof r->chain_id, "%s", options->chain_id ? options->chain_id : "");
    int rc = chain ? share_trust(r, chain, error) : open_trust(r, options, error);
    if (rc)
        peer_reader_free(r);
    else
        *reader = r;
    return rc;
}

int peer_reader_new(struct heights *h, const struct dsdn_primary_options *options, struct peer_reader **reader,
                    struct dsdn_error *error)
{
    return reader_new(h, options, NULL, reader, error);
}

int peer_reader_share(struct heights *h, const struct dsdn_primary_options *options, struct dsdn_chain *chain,
                      struct peer_reader **reader, struct dsdn_error *error)
{
    int rc = reader_new(h, options, chain, reader, error);
    if (rc) return rc;
    struct peer_reader *r = *reader;
    uint8_t hash[32];
    r->beside_node = true;
    /* The newest stored step spares it the search for a first validator set.  If it does not verify, there is a search after all. */
    if (!r->light.height && dsdn_chain_hash(r->chain, h->announced.height, hash) &&
        dsdn_step_anchor(step_view(&h->announced), hash, options->chain_id, r->keys, &r->light, NULL) != DSDN_LIGHT_VERIFIED)
        r->light.height = 0;
    return DSDN_OK;
}

void peer_reader_free(struct peer_reader *r)
{
    if (!r) return;
    slots_clear(r);
    free(r->delivered);
    dsdn_height_blobs_free(&r->blobs);
    dsdn_buffer_free(&r->anchor.bytes);
    dsdn_buffer_free(&r->separate.bytes);
    copies_end_scan(r);
    if (!r->shares_chain) dsdn_chain_close(r->chain);
    dsdn_key_cache_free(r->keys);
    free(r);
}

void peer_reader_seek(struct peer_reader *r, uint64_t height)
{
    slots_clear(r);
    copies_end_scan(r);
    r->next = height;
    r->active = false;
}

void peer_reader_progress(struct peer_reader *r)
{
    r->progress_ms = heights_now(r->heights);
    r->pruned_ms = 0;
    r->refusal.code = DSDN_OK;
    r->responses++;
}

/* ---- being current ---- */

/* The highest claim of a peer that has not failed, or may still respond; 0: none. */
static uint64_t highest_claim(const struct peer_reader *r)
{
    uint64_t highest = 0;
    for (const struct swarm_peer *peer = heights_next_peer(r->heights, NULL); peer; peer = heights_next_peer(r->heights, peer)) {
        const struct heights_peer *p = heights_peer_of(peer);
        if ((!p->failures || p->transfer.purpose) && claimed_last(p) > highest) highest = claimed_last(p);
    }
    return highest;
}

/* Peers of three address groups, or of all if there are fewer, are on our chain. */
static bool peers_agree(const struct peer_reader *r)
{
    uint64_t groups[ENOUGH_PEERS];
    uint32_t cnt = 0;
    for (int agreeing = 1; agreeing >= 0; agreeing--)
        for (const struct swarm_peer *peer = heights_next_peer(r->heights, NULL); peer; peer = heights_next_peer(r->heights, peer)) {
            const struct heights_peer *p = heights_peer_of(peer);
            uint32_t i = 0;
            if (!p->span_cnt || peer_agrees(r, p) != agreeing) continue;
            groups[cnt] = ip_group(&peer->address);
            while (groups[i] != groups[cnt]) i++;
            if (i < cnt) continue;
            if (!agreeing) return false;
            if (++cnt == ENOUGH_PEERS) return true;
        }
    return cnt > 0;
}

static bool is_fresh(struct peer_reader *r)
{
    const struct heights *h = r->heights;
    if (h->copy_first) return r->reached_copy;
    if (!r->light.height || verify_is_expired(r)) return false;
    if (had_expired(r) && !r->agreed) r->agreed = peers_agree(r);
    if (had_expired(r) && !r->agreed) return false;
    return dsdn_celestia_time_ms(r->light.time) + FRESH_MS > heights_time(h) ||
           (h->options.is_log_complete && h->options.is_log_complete(h->options.self));
}

static void judge(struct peer_reader *r)
{
    uint64_t now = heights_now(r->heights);
    bool fresh = is_fresh(r);
    if (!fresh || !r->fresh_ms) r->fresh_ms = fresh ? now : 0;
    uint64_t since = r->fresh_ms > r->progress_ms ? r->fresh_ms : r->progress_ms;
    r->current = fresh && (r->current || highest_claim(r) <= r->top || now - since >= CLAIM_MS);
    r->was_current |= r->current;
    if (r->current && r->next > r->top && heights_next_peer(r->heights, NULL)) peer_reader_progress(r);
}

void peer_reader_run(struct peer_reader *r)
{
    if (!r->active || r->stuck.code) return;
    r->freed = 0;
    if (r->shares_chain && dsdn_chain_highest(r->chain) > r->top) r->top = dsdn_chain_highest(r->chain);
    verify_advance(r);
    copies_run(r);
    if (!r->end || !copies_are_busy(r)) fetch_run(r); /* a gap can wait for a copy, which costs the peers nothing */
    judge(r);
}

struct dsdn_da_head peer_reader_head(const struct peer_reader *r)
{
    uint64_t claim = r->current || !r->active ? 0 : highest_claim(r);
    bool verified = (uint64_t)r->light.height == r->top;
    if (claim > r->top && claim >= r->next) return (struct dsdn_da_head){claim, 0};
    if (!r->was_current && (!r->active || r->next > r->top)) return (struct dsdn_da_head){0, 0};
    return (struct dsdn_da_head){r->top, verified || r->current ? dsdn_celestia_time_ms(r->light.time) : 0};
}

struct dsdn_da_head heights_tip(const struct heights *h)
{
    const struct peer_reader *r = h->reader;
    if (r && r->early.height > (uint64_t)r->light.height) return r->early;
    if (!r || !r->light.height || (!r->current && highest_claim(r) > r->top)) return (struct dsdn_da_head){0, 0};
    return (struct dsdn_da_head){(uint64_t)r->light.height, dsdn_celestia_time_ms(r->light.time)};
}

/* ---- why there is no height ---- */

struct census {
    uint32_t holding, above, below; /* peers that claim the height, only later ones, or only earlier ones */
};

/* Anybody can connect, so the peers that we chose decide whether the height has been passed, if there are several. */
static struct census count_peers(const struct peer_reader *r, uint64_t height)
{
    struct census all = {0, 0, 0}, chosen = {0, 0, 0};
    for (const struct swarm_peer *peer = heights_next_peer(r->heights, NULL); peer; peer = heights_next_peer(r->heights, peer)) {
        const struct heights_peer *p = heights_peer_of(peer);
        bool holding = claimed_span(p, height), above = !holding && claimed_last(p) > height, below = !holding && !above && p->span_cnt;
        all = (struct census){all.holding + holding, all.above + above, all.below + below};
        if (peer->outbound) chosen = (struct census){chosen.holding + holding, chosen.above + above, chosen.below + below};
    }
    return chosen.holding + chosen.above + chosen.below > 1 ? (struct census){all.holding, chosen.above, chosen.below} : all;
}

/* More peers have passed the height than have yet to reach it, and nobody delivers it. */
static bool is_pruned(struct peer_reader *r, struct census c)
{
    uint64_t now = heights_now(r->heights);
    if (c.above <= c.below || !r->pruned_ms) r->pruned_ms = c.above <= c.below ? 0 : now;
    return r->pruned_ms && now - r->pruned_ms >= (c.holding ? STALL_MS : c.above >= ENOUGH_PEERS ? PRUNED_MS : PRUNED_FEW_MS);
}

static int explain_stall(struct peer_reader *r, struct census c, uint64_t needed, enum dsdn_da_answer *answer,
                         struct dsdn_error *error)
{
    unsigned long long height = needed, stalled_ms = heights_now(r->heights) - r->progress_ms;
    bool at_head = r->light.height && r->next > r->top;
    if (!c.holding) r->unannounced_ms = heights_now(r->heights);
    unsigned long long announced_ms = r->unannounced_ms > r->progress_ms ? heights_now(r->heights) - r->unannounced_ms : stalled_ms;
    uint64_t time_ms = dsdn_celestia_time_ms(r->light.time), now = heights_time(r->heights);
    *answer = r->refusal.code ? r->refusal_answer : DSDN_DA_UNAVAILABLE;
    if (r->refusal.code) return dsdn_fail(error, r->refusal.code, "%s", r->refusal.message);
    if (!heights_next_peer(r->heights, NULL)) return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: no peers are connected", height);
    /* The peer that ends an outage is not to blame for it.  Its claim alone does not end the failure. */
    if (c.holding && (!at_head || announced_ms >= GRACE_MS)) {
        *answer = stalled_ms >= STALL_MS ? DSDN_DA_TIMEOUT : DSDN_DA_FUTURE;
        return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: the peers that announce it have not delivered it for %llu s", height, announced_ms / 1000);
    }
    if (had_expired(r) && !r->agreed)
        return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: the trusted header had expired, and too few peers confirm this chain", height);
    if (at_head)
        return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: the newest block that the peers have is %llu s old", height,
                         (unsigned long long)(now > time_ms ? (now - time_ms) / 1000 : 0));
    return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: no connected peer has it", height);
}

/* A download has its own timeouts, so one that is still running counts as a response. */
static int explain_copy(struct peer_reader *r, enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    const struct dsdn_error *why = r->refusal.code ? &r->refusal : &r->heights->copies[READER_NEW][COPY_GIVEN].why;
    const unsigned long long height = r->next;
    r->responses += !why->code;
    if (!why->code) return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: the ledger has not delivered it yet", height);
    *answer = r->refusal.code ? r->refusal_answer : DSDN_DA_UNAVAILABLE;
    if (why->code == DSDN_E_WRONG_GENESIS) return dsdn_fail(error, why->code, "the URL serves another ledger than that of the genesis");
    if (why->code == DSDN_E_NOT_FOUND)
        return dsdn_fail(error, DSDN_E_IO, "height %llu: the URL is not that of a ledger's host that is up to date (%.250s)", height, why->message);
    return dsdn_fail(error, dsdn_error_exit(why->code) == 3 ? why->code : DSDN_E_IO, "cannot read the ledger's URL: %.350s", why->message);
}

static int explain(struct peer_reader *r, enum dsdn_da_answer *answer, struct dsdn_error *error)
{
    uint64_t needed = fetch_needed(r);
    if (r->stuck.code) {
        int rc = dsdn_fail(error, r->stuck.code, "%s", r->stuck.message);
        *answer = rc == DSDN_E_CHAIN ? DSDN_DA_DISAGREE : DSDN_DA_UNAVAILABLE;
        if (rc != DSDN_E_CHAIN) r->stuck.code = DSDN_OK;
        return rc;
    }
    if (r->heights->copy_first) return explain_copy(r, answer, error);
    if (r->next > r->top && verify_is_expired(r)) {
        *answer = DSDN_DA_BAD_HEADER;
        return dsdn_fail(error, DSDN_E_UNVERIFIED,
                         "height %llu: the trusted header of height %llu is older than the trusting period of %u s, by this "
                         "machine's clock: " EXPIRED_HEADER_ADVICE,
                         (unsigned long long)r->next, (unsigned long long)r->top, DSDN_LIGHT_PERIOD);
    }
    struct census c = count_peers(r, needed);
    if (!copies_are_busy(r) && is_pruned(r, c)) {
        const char *of_copy = copies_failure(r);
        const struct heights_options *o = &r->heights->options;
        if (o->look_further) o->look_further(o->self);
        *answer = DSDN_DA_PRUNED;
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "height %llu: the peers no longer have it%s%.100s (%u have only later heights)",
                         (unsigned long long)needed, of_copy ? "; --history-from: " : "", of_copy ? of_copy : "", c.above);
    }
    if (heights_now(r->heights) - r->progress_ms >= GRACE_MS) return explain_stall(r, c, needed, answer, error);
    return dsdn_fail(error, DSDN_E_AGAIN, "height %llu: no peer has delivered it yet", (unsigned long long)r->next);
}

/* ---- delivery ---- */

static bool deliver(struct peer_reader *r, struct dsdn_da_height *height, enum dsdn_da_answer *answer)
{
    if (r->stuck.code || !verify_next(r)) return false;
    *height = r->blobs.height;
    *answer = height->blob_cnt ? DSDN_DA_PRESENT : DSDN_DA_ABSENT;
    keep_height(r->heights, height, true);
    r->freed += height->proof.len;
    if (r->freed >= RUN_BYTES || r->next > r->top) peer_reader_run(r);
    return true;
}

int peer_reader_next(struct peer_reader *r, uint32_t wait_ms, struct dsdn_da_height *height, enum dsdn_da_answer *answer,
                     struct dsdn_error *error)
{
    struct swarm *s = r->heights->swarm;
    bool was_current = r->current;
    /* A caller without an event loop of its own keeps the links busy while it works through what has arrived. */
    if (wait_ms && s) swarm_wait(s, 0);
    if (!r->active) peer_reader_progress(r);
    if (!r->active) r->advanced_ms = heights_now(r->heights);
    r->active = true;
    *answer = DSDN_DA_FUTURE;
    for (uint64_t deadline = heights_now(r->heights) + wait_ms;;) {
        if (deliver(r, height, answer)) return DSDN_OK;
        peer_reader_run(r);
        if (deliver(r, height, answer)) return DSDN_OK;
        if (heights_now(r->heights) >= deadline || r->stuck.code || (r->current && !was_current)) return explain(r, answer, error);
        if (s)
            swarm_wait(s, (uint32_t)(deadline - heights_now(r->heights)));
        else
            clock_sleep(1); /* a copy's job wakes nobody */
    }
}
