/* heights_verify.c: which of the headers and proofs that arrived are Celestia's.
 *
 * A hash becomes known in two ways: a step verifies from the last verified one, or the header above it is known.  The first step,
 * the anchor, lies at or below the trusted header, so that its validator set follows from hash links.  A proof is delivered when
 * it matches the known hash of its height. */
#include "adapters/celestia/verify/chain.h"
#include "adapters/days/keep/copy.h"
#include "adapters/p2p/heights_private.h"

#include <stdio.h>
#include <stdlib.h>

enum {
    ANCHOR_MS = 3000, /* for which an anchor waits for the next headers above it */
    STEP_STRIDE = 64, /* heights that a step which was asked for should advance */
};

static struct dsdn_view slot_step(const struct arrival *s)
{
    return (struct dsdn_view){s->bytes + s->len, s->step_len};
}

void slot_drop(struct peer_reader *r, uint64_t height)
{
    struct arrival **at = &r->slots[height % WINDOW];
    if (*at) r->held -= (*at)->size;
    free(*at);
    *at = NULL;
}

void slots_clear(struct peer_reader *r)
{
    for (uint64_t i = 0; i < WINDOW && r->held; i++) slot_drop(r, i);
    r->unknown_ms = 0;
}

/* ---- known hashes ---- */

static bool known_hash(const struct peer_reader *r, uint64_t height, uint8_t hash[32])
{
    if (dsdn_chain_hash(r->chain, height, hash)) return true;
    memcpy(hash, r->trusted.hash, 32);
    return height == r->trusted.height;
}

bool verify_knows(const struct peer_reader *r, uint64_t height)
{
    uint8_t hash[32];
    return known_hash(r, height, hash);
}

uint64_t verify_known_above(const struct peer_reader *r, uint64_t height)
{
    uint64_t above = dsdn_chain_above(r->chain, height);
    return above || r->trusted.height <= height ? above : r->trusted.height;
}

static bool learn(struct peer_reader *r, uint64_t height, const uint8_t hash[32])
{
    const bool is_new = !verify_knows(r, height);
    if (is_new) r->advanced_ms = heights_now(r->heights);
    r->learned += is_new;
    if (dsdn_chain_learn(r->chain, height, hash, &r->stuck)) return false;
    if (height > r->top) r->top = height;
    peer_reader_progress(r);
    return true;
}

/* ---- false responses ---- */

static void note_refusal(struct peer_reader *r, uint64_t peer, enum dsdn_da_answer answer, const char *text, bool ban)
{
    struct swarm_peer *found = heights_find_peer(r->heights, peer);
    char address[IP_TEXT_CAP] = "an earlier link";
    if (found) (void)ip_format(&found->address, address);
    dsdn_fail(&r->refusal, DSDN_E_PROOF, "%.300s (from the peer at %s)", text, address);
    if (peer >= FIRST_COPY_ID) {
        dsdn_fail(&r->refusal, DSDN_E_PROOF, "%s", text);
        (void)copies_distrust(r, peer, &r->refusal);
    }
    r->refusal_answer = answer;
    r->heights->status.false_responses++;
    for (uint64_t i = 0; i < WINDOW; i++)
        if (r->slots[i] && r->slots[i]->peer == peer) slot_drop(r, i);
    if (found && ban) swarm_ban(found, text);
    if (found && !ban) fetch_distrust(r, peer);
}

void verify_refuse(struct peer_reader *r, uint64_t peer, uint64_t height, const char *what)
{
    char text[400];
    bool has_height = strncmp(what, "height ", 7) == 0;
    (void)snprintf(text, sizeof text, "height %llu: %.300s", (unsigned long long)height, what);
    note_refusal(r, peer, DSDN_DA_BAD_PROOF, has_height ? what : text, true);
}

/* We may be the ones who are wrong, if no peer has shown the trusted header yet or it had expired.  Then nobody is banned. */
static void refuse_header(struct peer_reader *r, uint64_t peer, uint64_t height)
{
    char text[160];
    (void)snprintf(text, sizeof text, "height %llu: %s", (unsigned long long)height,
                   r->confirmed ? "the header is not on the trusted chain" : "the header is not the trusted one; check the trusted header");
    note_refusal(r, peer, DSDN_DA_BAD_HEADER, text, r->confirmed && !had_expired(r));
}

/* Compares a header with the hash that is known for its height. */
static bool matches(struct peer_reader *r, uint64_t peer, uint64_t height, const uint8_t hash[32])
{
    uint8_t known[32];
    if (!known_hash(r, height, known)) return false;
    if (!dsdn_equal32(known, hash)) {
        refuse_header(r, peer, height);
        return false;
    }
    if (!r->confirmed) r->confirmed = learn(r, r->trusted.height, r->trusted.hash);
    return r->confirmed;
}

/* Learns the hash that a known header names. */
static bool link_down(struct peer_reader *r, uint64_t peer, const struct dsdn_header_link *link)
{
    return matches(r, peer, link->height, link->hash) && (link->height == 1 || learn(r, link->height - 1, link->previous));
}

/* ---- steps ---- */

static bool is_too_old(const struct peer_reader *r)
{
    return dsdn_celestia_time_ms(r->light.time) + 1000 * (uint64_t)DSDN_LIGHT_PERIOD <= heights_time(r->heights);
}

bool verify_is_expired(const struct peer_reader *r)
{
    return r->light.height && !r->heights->accepts_expired && is_too_old(r);
}

/* Verifies a step whose hash is known. */
static bool check_step(struct peer_reader *r, uint64_t peer, struct dsdn_view step, uint64_t height, const uint8_t hash[32])
{
    struct dsdn_light_trusted light;
    struct dsdn_error why = DSDN_ERROR_INIT;
    r->heights->status.steps_verified++;
    if (dsdn_step_anchor(step, hash, *r->chain_id ? r->chain_id : NULL, r->keys, &light, &why) == DSDN_LIGHT_VERIFIED) {
        if (light.height > r->light.height) r->light = light;
        return true;
    }
    if (why.code == DSDN_E_WRONG_GENESIS) /* the trusted header itself is of another chain */
        note_refusal(r, peer, DSDN_DA_BAD_HEADER, why.message, false);
    else
        verify_refuse(r, peer, height, why.message);
    return false;
}

/* The signatures are checked at the block's own time, or any peer could make our clock look slow. */
static void note_if_early(struct peer_reader *r, struct dsdn_view step, const struct dsdn_header_link *link)
{
    struct dsdn_light_trusted light = r->light;
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (link->height <= r->early.height || link->time_ms <= heights_time(r->heights)) return;
    if (dsdn_step_upward(step, link->time_ms + 1, r->keys, &light, &why) == DSDN_LIGHT_VERIFIED)
        r->early = (struct dsdn_da_head){link->height, link->time_ms};
}

/* Verifies a step from the last one. */
static bool climb(struct peer_reader *r, uint64_t peer, struct dsdn_view step, const struct dsdn_header_link *link)
{
    struct dsdn_light_trusted light = r->light;
    struct dsdn_error why = DSDN_ERROR_INIT;
    uint64_t now = heights_time(r->heights);
    bool too_old = is_too_old(r);
    if (verify_knows(r, link->height)) return matches(r, peer, link->height, link->hash) && check_step(r, peer, step, link->height, link->hash);
    if (verify_is_expired(r)) return false;
    r->heights->status.steps_verified++;
    enum dsdn_light_verdict verdict = dsdn_step_upward(step, too_old && link->time_ms < now ? link->time_ms + 1 : now, r->keys, &light, &why);
    if (verdict == DSDN_LIGHT_VERIFIED) {
        if (!learn(r, link->height, link->hash)) return false;
        r->light = light;
        if (too_old) r->heights->status.expired_to = link->height;
        if (too_old) r->agreed = false;
        if (!is_too_old(r) && !r->heights->copy_first) r->heights->accepts_expired = false;
        return true;
    }
    if (verdict == DSDN_LIGHT_FORGED && why.code != DSDN_E_INCOMPLETE) {
        note_refusal(r, peer, DSDN_DA_BAD_HEADER, why.message, !had_expired(r));
    } else { /* too few known validators, or a time that is ahead of our clock: neither proves that it is false */
        dsdn_fail(&r->refusal, why.code == DSDN_E_INCOMPLETE ? why.code : DSDN_E_PROOF, "%.400s", why.message);
        r->refusal_answer = DSDN_DA_BAD_HEADER;
        note_if_early(r, step, link);
    }
    return false;
}

/* A new span of the store begins with a step, so that others can verify all of it. */
static void begin_span_at(struct peer_reader *r, uint64_t height)
{
    const struct heights *h = r->heights;
    if (!h->options.store || r->beside_node || height >= r->next || (h->end && r->next <= h->end + 1)) return;
    slots_clear(r);
    r->next = height;
}

static void settle_anchor(struct peer_reader *r)
{
    struct step *a = &r->anchor;
    if (!verify_knows(r, a->height)) {
        if (heights_now(r->heights) - (r->anchor_ms > r->progress_ms ? r->anchor_ms : r->progress_ms) < ANCHOR_MS) return;
        fetch_distrust(r, r->anchor_peer);
    } else if (matches(r, r->anchor_peer, a->height, a->hash) && check_step(r, r->anchor_peer, step_view(a), a->height, a->hash)) {
        peer_reader_progress(r);
        (void)step_set(&r->separate, step_view(a));
        begin_span_at(r, a->height);
    }
    dsdn_buffer_free(&a->bytes);
    a->height = 0;
}

/* ---- what peers send ---- */

static bool take_next_step(struct peer_reader *r, uint64_t peer, struct dsdn_view step, const struct dsdn_header_link *link)
{
    uint64_t light = (uint64_t)r->light.height;
    if (!light || link->height <= light) return true;
    if (!climb(r, peer, step, link)) return false;
    (void)step_set(&r->separate, step);
    /* Each such request follows a wait, so a peer that hands out steps one by one must not be asked first again. */
    return link->height - light >= STEP_STRIDE || !slot_at(r, link->height + 1);
}

bool verify_take_step(struct peer_reader *r, struct swarm_peer *peer, const struct pull *t, struct dsdn_view step)
{
    struct dsdn_header_link link;
    uint64_t low = t->from < t->to ? t->from : t->to, high = t->from < t->to ? t->to : t->from;
    if (!dsdn_step_link_read(step, &link) || link.height < low || link.height > high) {
        verify_refuse(r, peer->id, t->from, "its response is not the step that was asked for");
        return false;
    }
    if (t->purpose == FOR_AGREEMENT) {
        if (matches(r, peer->id, link.height, link.hash)) heights_peer_of(peer)->agrees_to = link.height;
        return peer_agrees(r, heights_peer_of(peer));
    }
    if (t->purpose == FOR_NEXT_STEP) return take_next_step(r, peer->id, step, &link);
    if (r->light.height || r->anchor.height || link.height > r->top || !step_set(&r->anchor, step)) return true;
    r->anchor_peer = peer->id;
    r->anchor_ms = heights_now(r->heights);
    settle_anchor(r);
    return r->light.height || r->anchor.height;
}

bool verify_take_any_step(struct peer_reader *r, uint64_t peer, struct dsdn_view step)
{
    struct dsdn_header_link link;
    return dsdn_step_link_read(step, &link) && (r->light.height || verify_knows(r, link.height)) && climb(r, peer, step, &link);
}

bool verify_take_link(struct peer_reader *r, uint64_t peer, const struct dsdn_header_link *link)
{
    return link_down(r, peer, link);
}

bool verify_take_headers(struct peer_reader *r, uint64_t peer, const struct pull *t, struct dsdn_view body)
{
    uint64_t height = t->from;
    for (; body.len; height--) {
        struct dsdn_header_link link;
        size_t len = body.len < 2 ? SIZE_MAX : 2 + (size_t)dsdn_load16(body.bytes);
        if (height < t->to || len > body.len || !dsdn_header_link_read((struct dsdn_view){body.bytes + 2, len - 2}, &link) ||
            link.height != height) {
            verify_refuse(r, peer, height, "its response is not the header that was asked for");
            return false;
        }
        if (!link_down(r, peer, &link)) return false;
        body = (struct dsdn_view){body.bytes + len, body.len - len};
    }
    return height < t->to;
}

bool verify_take_proof(struct peer_reader *r, uint64_t peer, uint64_t height, struct dsdn_view proof, struct dsdn_view step)
{
    return verify_take_checked(r, peer, height, proof, step, NULL);
}

bool verify_take_checked(struct peer_reader *r, uint64_t peer, uint64_t height, struct dsdn_view proof, struct dsdn_view step,
                         const struct dsdn_proof_check *check)
{
    struct dsdn_header_link link, of_step;
    struct dsdn_view header;
    const struct arrival *old = slot_at(r, height);
    if (height < r->next || height - r->next >= WINDOW || (old && (old->step_len || !step.len))) return true;
    bool checked = check && dsdn_checked_link(check, &link);
    if (!dsdn_proof_header_of(proof, &header) || (!checked && !dsdn_header_link_read(header, &link)) || link.height != height) {
        verify_refuse(r, peer, height, "its response is not the proof that was asked for");
        return false;
    }
    if (step.len && (!dsdn_step_link_read(step, &of_step) || !dsdn_equal32(of_step.hash, link.hash))) {
        verify_refuse(r, peer, height, "the step is not that of the proof's header");
        return false;
    }
    /* Late responses are not counted when requests are planned. */
    struct arrival *s = height == r->next || r->held < HELD_LIMIT ? malloc(sizeof *s + proof.len + step.len) : NULL;
    if (!s) return true;
    *s = (struct arrival){.peer = peer, .link = link, .len = (uint32_t)proof.len, .step_len = (uint32_t)step.len};
    s->empty = checked && check->proved;
    memcpy(s->bytes, proof.bytes, proof.len);
    if (step.len) memcpy(s->bytes + proof.len, step.bytes, step.len);
    slot_drop(r, height);
    r->slots[height % WINDOW] = s;
    s->size = s->len + s->step_len;
    r->held += s->size;
    return true;
}

/* ---- the window ---- */

/* Verifies the first step among the slots that follow `next` without a gap. */
static bool climb_in_window(struct peer_reader *r)
{
    struct arrival *s;
    uint64_t height = r->next;
    while ((s = slot_at(r, height)) && !s->step_len) height++;
    if (!s || verify_is_expired(r)) return false;
    uint64_t peer = s->peer;
    if (climb(r, peer, slot_step(s), &s->link)) return s->step_verified = true;
    s = slot_at(r, height);
    if (!s) return false;
    s->step_len = 0;
    fetch_distrust(r, peer);
    return false;
}

static void link_window(struct peer_reader *r)
{
    for (uint64_t height = verify_known_above(r, r->next); height > r->next; height--) {
        const struct arrival *s = slot_at(r, height);
        if (!s || !link_down(r, s->peer, &s->link)) return;
    }
    /* The lowest header must name the known one below it, or the signed chain is not the trusted one. */
    const struct arrival *lowest = slot_at(r, r->next);
    if (lowest && verify_knows(r, r->next - 1)) (void)link_down(r, lowest->peer, &lowest->link);
}

void verify_advance(struct peer_reader *r)
{
    if (r->anchor.height) settle_anchor(r);
    /* Whoever sent the proofs below the trusted header has left the steps out. */
    const uint64_t reach = r->copies ? 2 * COPY_STEP_REACH : STEP_REACH;
    if (r->next > r->top && r->top - (uint64_t)r->light.height >= reach) r->light.height = 0;
    if (!needs_anchor(r) && slot_at(r, r->next) && !verify_knows(r, r->next)) {
        if (r->next < r->top || (r->next - r->top <= STEP_REACH && climb_in_window(r))) link_window(r);
    }
    if (!slot_at(r, r->next) || verify_knows(r, r->next))
        r->unknown_ms = 0;
    else if (!r->unknown_ms)
        r->unknown_ms = heights_now(r->heights);
}

void heights_skip_commitments(struct heights *h)
{
    h->skips_commitments = true;
}

bool verify_next(struct peer_reader *r)
{
    struct arrival *s = slot_at(r, r->next);
    struct dsdn_error why = DSDN_ERROR_INIT;
    if (!s || needs_anchor(r) || !matches(r, s->peer, r->next, s->link.hash)) return false;
    if (s->step_len && !s->step_verified && !check_step(r, s->peer, slot_step(s), r->next, s->link.hash)) return false;
    dsdn_height_blobs_free(&r->blobs);
    r->blobs.height = (struct dsdn_da_height){.height = r->next, .time_ms = s->link.time_ms, .proof = {s->bytes, s->len}};
    memcpy(r->blobs.height.hash, s->link.hash, 32);
    typeof(dsdn_celestia_proof_verify) *verify = r->heights->skips_commitments ? dsdn_celestia_proof_verify_bytes : dsdn_celestia_proof_verify;
    int rc = s->empty ? DSDN_OK : verify(r->blobs.height.proof, r->ns, s->link.hash, &r->blobs, &why);
    if (rc == DSDN_E_NO_MEMORY)
        r->stuck = why;
    else if (rc)
        verify_refuse(r, s->peer, r->next, why.message);
    if (rc) return false;
    /* As in link_window, which does not see a height whose hash came from STEP or HEADERS. */
    if (r->next > r->trusted.height && verify_knows(r, r->next - 1) && !link_down(r, s->peer, &s->link))
        return false;
    r->blobs.height.step = r->separate.height == r->next ? step_view(&r->separate) : slot_step(s);
    struct swarm_peer *peer = s->step_len ? heights_find_peer(r->heights, s->peer) : NULL;
    if (peer) {
        heights_peer_of(peer)->has_delivered = true;
        swarm_useful(peer);
    }
    free(r->delivered);
    r->delivered = s;
    r->held -= s->size;
    r->slots[r->next++ % WINDOW] = NULL;
    r->heights->status.received += s->peer < FIRST_COPY_ID;
    r->advanced_ms = heights_now(r->heights);
    peer_reader_progress(r);
    return true;
}
