/* links.c: signing and relaying links, announcements and imports. */
#include "products/phantom/duties/links.h"

#include "products/phantom/rules/shards/link.h"
#include "products/phantom/rules/shards/route.h"
#include "products/phantom/rules/shards/shard.h"
#include "statemachine/proof.h"

#include <stdlib.h>

enum { PROOF_MAX = 8192, EVENT_MAX = PHANTOM_NOTICE_MAX + 8 + 32 + DSDN_VARINT_MAX + PROOF_MAX + PHANTOM_SIGNERS_MAX };
_Static_assert(EVENT_MAX >= PHANTOM_IMPORT_MAX && EVENT_MAX <= 65000, "every event fits into the buffer and into a vertex");

/* The latest submission of one duty. */
struct attempt {
    bool made;
    uint64_t subject, at_ms;
};

/* An event for one destination, without the fields that name the signers. */
struct part {
    struct part *next;
    uint32_t destination, len;
    uint8_t bytes[];
};

struct link {
    struct link *older;
    struct phantom_link_name name;
    uint8_t hash[32];
    struct attempt signing;
    struct part *parts;
};

struct shard {
    struct link *newest;
    struct attempt to_hub, from_hub, announcement;
    struct attempt imports[PHANTOM_SHARDS_MAX]; /* by source */
};

struct phantom_links {
    struct phantom_links_host host;
    bool has_key;
    struct dsdn_sign_key key;
    uint64_t retry_ms, now_ms;
    struct attempt announcing;
    struct shard shards[PHANTOM_SHARDS_MAX];
    uint8_t event[EVENT_MAX];
};

int phantom_links_new(const struct phantom_links_host *host, const struct dsdn_sign_key *key, uint32_t retry_ms,
                      struct phantom_links **links, struct dsdn_error *error)
{
    struct phantom_links *l = *links = calloc(1, sizeof *l);
    if (!l) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for the links");
    l->host = *host;
    l->has_key = key != NULL;
    if (key) l->key = *key;
    l->retry_ms = retry_ms ? retry_ms : 2000;
    return DSDN_OK;
}

/* Frees *from and all older links. */
static void drop(struct link **from)
{
    for (struct link *link; (link = *from); free(link)) {
        *from = link->older;
        for (struct part *part; (part = link->parts); free(part)) link->parts = part->next;
    }
}

void phantom_links_free(struct phantom_links *links)
{
    if (!links) return;
    for (uint32_t n = 0; n < PHANTOM_SHARDS_MAX; n++) drop(&links->shards[n].newest);
    dsdn_sign_wipe(&links->key);
    free(links);
}

static const struct dsdn_state *state_of(const struct phantom_links *l, uint32_t shard)
{
    return l->host.state(l->host.self, shard);
}

/* ---- keeping links ---- */

static int add_part(struct link *link, uint32_t destination, const uint8_t *bytes, size_t len, struct dsdn_error *error)
{
    struct part *part = malloc(sizeof *part + len);
    if (!part) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a link");
    *part = (struct part){link->parts, destination, (uint32_t)len};
    memcpy(part->bytes, bytes, len);
    link->parts = part;
    return DSDN_OK;
}

static int keep_shard_link(struct phantom_links *l, struct link *link, const struct dsdn_state *s, const uint8_t root[32],
                           struct dsdn_error *error)
{
    uint32_t len = phantom_link_body_put(s, root, l->event);
    phantom_link_hash(l->event, len, link->hash);
    l->event[len] = (uint8_t)phantom_profile(s)->shard;
    return add_part(link, PHANTOM_HUB, l->event, len + 1, error);
}

static int keep_hub_link(struct phantom_links *l, struct link *link, struct dsdn_engine *engine, const uint8_t root[32],
                         struct dsdn_error *error)
{
    const struct dsdn_state *hub = dsdn_engine_state(engine);
    struct dsdn_buffer proof = {0};
    int rc = DSDN_OK;
    memcpy(link->hash, root, 32);
    for (uint8_t shard = 1; !rc && shard < phantom_ledger(hub)->shards_open; shard++) {
        if (!state_of(l, shard)) continue;
        rc = dsdn_proof_make(engine, phantom_TABLE_notice, &shard, 1, &proof, error);
        if (rc || proof.len > PROOF_MAX) continue;
        uint8_t *p = l->event + phantom_notice_put(hub, shard, l->event);
        dsdn_store64(p, phantom_ledger(hub)->index);
        memcpy(p + 8, root, 32);
        p = dsdn_varint_put(p + 40, (uint32_t)proof.len);
        memcpy(p, proof.bytes, proof.len);
        rc = add_part(link, shard, l->event, (size_t)(p - l->event) + proof.len, error);
    }
    dsdn_buffer_free(&proof);
    return rc;
}

int phantom_links_applied(struct phantom_links *l, struct dsdn_engine *engine, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(engine);
    if (!phantom_link_made(s)) return DSDN_OK;
    struct dsdn_roots roots;
    int rc = dsdn_engine_root(engine, 1, &roots, error);
    if (rc) return rc;
    struct link *link = calloc(1, sizeof *link), **newest = &l->shards[phantom_profile(s)->shard].newest;
    if (!link) return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for a link");
    *link = (struct link){.older = *newest, .name = {dsdn_head(s)->sequence, dsdn_head(s)->quorum_set}};
    *newest = link;
    /* The state forgets the signatures of old links, and so these are of no more use. */
    struct link **kept = &link->older;
    while (*kept && phantom_signature_row(s, (*kept)->name, NULL)) kept = &(*kept)->older;
    drop(kept);
    return phantom_is_hub(s) ? keep_hub_link(l, link, engine, roots.state, error) : keep_shard_link(l, link, s, roots.state, error);
}

/* ---- submitting ---- */

/* True, and noted, if the subject is new or the last submission counts as lost. */
static bool due(const struct phantom_links *l, struct attempt *attempt, uint64_t subject)
{
    if (attempt->made && attempt->subject == subject && l->now_ms - attempt->at_ms < l->retry_ms) return false;
    *attempt = (struct attempt){true, subject, l->now_ms};
    return true;
}

/* Submits l->event if the destination would accept it now. */
static void offer(struct phantom_links *l, const struct dsdn_state *destination, uint16_t type, uint32_t len, struct attempt *attempt,
                  uint64_t subject)
{
    if (phantom_preview(destination, type, l->event, len) == DSDN_OUTCOME_OK && due(l, attempt, subject))
        l->host.submit(l->host.self, (uint32_t)phantom_profile(destination)->shard, type, l->event, len);
}

static bool make_signature(const struct phantom_links *l, const uint8_t genesis[32], struct phantom_link_name name,
                           const uint8_t hash[32], uint8_t signature[64])
{
    uint8_t digest[32];
    if (l->host.signer)
        return phantom_seat_sign(l->host.signer, phantom_vote_statement(PHANTOM_SIGN_LINK, genesis, name.epoch, name.sequence, hash), signature);
    phantom_signers_message(genesis, name, hash, digest);
    dsdn_sign(&l->key, digest, signature);
    return true;
}

static void sign(struct phantom_links *l, const struct dsdn_state *s, struct phantom_link_name name, const uint8_t hash[32],
                 struct attempt *attempt)
{
    uint8_t signature[64];
    uint32_t len;
    struct phantom_ev_link_signed e = {name.sequence, name.epoch, l->key.public_key, hash, signature};
    if (!l->has_key || phantom_link_signed_judge(s, &e) || !due(l, attempt, name.epoch)) return;
    if (!make_signature(l, dsdn_head(s)->genesis, name, hash, signature)) return;
    if (phantom_event_encode(PHANTOM_TYPE_link_signed, &e, l->event, sizeof l->event, &len, NULL)) return;
    l->host.submit(l->host.self, (uint32_t)phantom_profile(s)->shard, PHANTOM_TYPE_link_signed, l->event, len);
}

static void relay(struct phantom_links *l, const struct dsdn_state *s, const struct link *link, const struct part *part)
{
    const struct dsdn_state *destination = state_of(l, part->destination);
    if (!destination) return;
    bool from_hub = phantom_is_hub(s);
    uint32_t shard = from_hub ? part->destination : (uint32_t)phantom_profile(s)->shard;
    if (from_hub ? phantom_linking(destination)->hub_sequence >= link->name.sequence
                 : !phantom_shard(destination, shard) || phantom_shard(destination, shard)->sequence >= link->name.sequence)
        return;
    memcpy(l->event, part->bytes, part->len);
    uint32_t len = (uint32_t)(phantom_signers_put(s, link->name, link->hash, l->event + part->len) - l->event);
    offer(l, destination, from_hub ? PHANTOM_TYPE_hub_linked : PHANTOM_TYPE_shard_linked, len,
          from_hub ? &l->shards[shard].from_hub : &l->shards[shard].to_hub, link->name.sequence);
}

/* Signs the links that are newer than the newest complete one, and relays that. */
static void serve_links(struct phantom_links *l, const struct dsdn_state *s)
{
    struct link *link = l->shards[phantom_profile(s)->shard].newest;
    for (; link && !phantom_signatures_complete(s, link->name, link->hash); link = link->older) sign(l, s, link->name, link->hash, &link->signing);
    if (!link) return;
    drop(&link->older);
    for (const struct part *part = link->parts; part; part = part->next) relay(l, s, link, part);
}

/* Signs the oldest announcement that still lacks this seat's signature. */
static void sign_announcements(struct phantom_links *l, const struct dsdn_state *hub)
{
    static const uint8_t sequence_0[8];
    struct dsdn_walk walk;
    if (!l->has_key) return;
    dsdn_walk_begin(&walk, &hub->tables[phantom_TABLE_link_signature], 0, sequence_0, sizeof sequence_0);
    for (uint32_t at; (at = dsdn_walk_next(&walk)) != DSDN_NO_ROW;) {
        const struct phantom_row_link_signature *row = phantom_link_signature_at(hub, at);
        struct phantom_link_name name = {0, __builtin_bswap32(dsdn_load32(row->epoch))};
        if (row->signature_len || !dsdn_equal32(row->seat, l->key.public_key) || phantom_signatures_complete(hub, name, row->hash)) continue;
        sign(l, hub, name, row->hash, &l->announcing);
        return;
    }
}

static void relay_announcement(struct phantom_links *l, const struct dsdn_state *hub, const struct dsdn_state *s)
{
    const struct phantom_row_linking *linking = phantom_linking(s);
    struct phantom_link_name name = {0, (uint32_t)linking->hub_epoch + !dsdn_zero32(linking->next_committee)};
    const struct phantom_row_link_signature *row = phantom_signature_row(hub, name, NULL);
    if (!row || !phantom_signatures_complete(hub, name, row->hash)) return;
    memcpy(l->event, row->hash, 32);
    uint32_t len = (uint32_t)(phantom_signers_put(hub, name, row->hash, l->event + 32) - l->event);
    offer(l, s, PHANTOM_TYPE_hub_committee_announced, len, &l->shards[phantom_profile(s)->shard].announcement, name.epoch);
}

static void relay_imports(struct phantom_links *l, const struct dsdn_state *s)
{
    uint32_t shard = (uint32_t)phantom_profile(s)->shard;
    for (uint32_t peer = 0; peer < phantom_ledger(s)->shards_open; peer++) {
        const struct phantom_row_import *import = phantom_import(s, peer);
        const struct dsdn_state *source = import->cursor > import->count ? state_of(l, peer) : NULL;
        if (!source || phantom_route(source, peer, shard)->count < import->cursor || !due(l, &l->shards[shard].imports[peer], import->cursor))
            continue;
        uint32_t len = phantom_import_put(source, s, l->event);
        if (len) l->host.submit(l->host.self, shard, PHANTOM_TYPE_outputs_imported, l->event, len);
    }
}

void phantom_links_tick(struct phantom_links *l, uint64_t now_ms)
{
    const struct dsdn_state *hub = state_of(l, PHANTOM_HUB);
    if (!hub) return;
    l->now_ms = now_ms;
    sign_announcements(l, hub);
    for (uint32_t shard = 0; shard < phantom_ledger(hub)->shards_open; shard++) {
        const struct dsdn_state *s = state_of(l, shard);
        if (!s) continue;
        if (shard != PHANTOM_HUB) relay_announcement(l, hub, s);
        serve_links(l, s);
        relay_imports(l, s);
    }
}
