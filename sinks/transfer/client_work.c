#include "sinks/transfer/client_private.h"

#include "log/hash.h"
#include "roles/storage/queries.h"
#include "sinks/transfer/server.h"

#include <stdio.h>

enum {
    ROUNDS = 8,             /* offers of one chunk */
    CHALLENGES_AT_ONCE = 16 /* of one audit */
};

/* ---- who is asked ---- */

static bool asked(const struct dsdn_client *c, const struct transfer *t, uint32_t holder, uint32_t item)
{
    for (uint32_t i = 0; i < c->request_cnt; i++) {
        const struct request *r = &c->requests[i];
        if (r->transfer == t && r->holder == holder && r->item == item && r->state == UNDER_WAY) return true;
    }
    return false;
}

/* Something that this node was asked for takes longer than leaves do. */
static bool slow(const struct dsdn_client *c, uint32_t peer)
{
    for (uint32_t i = 0; i < c->request_cnt; i++) {
        const struct request *r = &c->requests[i];
        if (r->peer == peer && carries_leaf(r) && r->state == UNDER_WAY &&
            c->now_ms >= hedge_time(c, r))
            return true;
    }
    return false;
}

/* A further holder pays when it brings a leaf before the first one would have brought all. */
static bool pays(const struct transfer *t, const struct peer *first, const struct peer *p)
{
    uint32_t left = t->status.leaves - t->status.there;
    return !p->round_ms || !first->round_ms ||
           (uint64_t)p->round_ms * first->window <= (uint64_t)left * first->round_ms;
}

static bool lacks(const struct transfer *t, uint32_t holder, uint32_t item)
{
    return item < ITEM_SECTION &&
           t->sections[section_at(t, item)].lacking[item % DSDN_SECTION_LEAVES] >> holder & 1;
}

static bool all_lack(const struct transfer *t, uint32_t leaf)
{
    for (uint32_t i = 0; i < t->holder_cnt; i++)
        if (!t->holders[i].out && !lacks(t, i, leaf)) return false;
    return true;
}

static bool is_overtaken(const struct dsdn_client *c, uint32_t peer)
{
    return c->now_ms < c->peers[peer].overtaken_ms;
}

/* One that is neither overtaken nor in any trouble can be asked for the item, as soon as its window has room. */
static bool has_fast_holder(const struct dsdn_client *c, const struct transfer *t, uint32_t item)
{
    for (uint32_t i = 0; i < t->holder_cnt; i++) {
        const struct holder *h = &t->holders[i];
        const struct peer *p = &c->peers[h->peer];
        if (h->out || h->fails || p->pause_ms > c->now_ms || p->session.state != DSDN_SESSION_READY) continue;
        if (!is_overtaken(c, h->peer) && !lacks(t, i, item) && !asked(c, t, i, item)) return true;
    }
    return false;
}

/* The holder to ask for an item now, or NO_PEER.  Of those that failed least the first ones in the caller's
 * order serve, as many as `spread`; who does not even greet in time does not count among them. */
static int pick(struct dsdn_client *c, struct transfer *t, uint32_t item, bool hedge)
{
    const struct peer *first = NULL;
    uint32_t serving = 0, spread = hedge || dsdn_size_is_large(t->size) ? DSDN_CLIENT_HOLDERS : c->spread;
    bool is_leaf = item < ITEM_SECTION && t->what != CHALLENGE;
    for (uint32_t fails = 0; fails < c->tries; fails++)
        for (uint32_t i = 0; i < t->holder_cnt && serving < spread; i++) {
            const struct holder *h = &t->holders[i];
            struct peer *p = &c->peers[h->peer];
            if (h->out || h->fails != fails || p->pause_ms > c->now_ms || lacks(t, i, item)) continue;
            if (is_overtaken(c, h->peer) && has_fast_holder(c, t, item)) continue;
            if (p->session.state != DSDN_SESSION_READY) {
                bool late = p->session.state != DSDN_SESSION_NONE &&
                            c->now_ms >= p->session.hello_ms + HEDGE_FIRST_MS;
                p->wanted = true;
                serving += !late;
                continue;
            }
            if (asked(c, t, i, item) || (hedge && slow(c, h->peer))) continue;
            bool full = (is_leaf && p->under_way >= p->window) || p->request_cnt >= REQUESTS_MOST;
            if (first && !hedge && !pays(t, first, p)) return NO_PEER;
            if (!full) return (int)i;
            if (!first) first = p;
            serving++;
        }
    return NO_PEER;
}

uint64_t dsdn_client_patience(const struct dsdn_client *c, const struct request *r)
{
    const struct transfer *t = r->transfer;
    const struct peer *p = &c->peers[r->peer];
    if (!t) return r->deadline_ms;
    uint64_t heard = p->heard_ms > r->sent_ms ? p->heard_ms : r->sent_ms, until = heard + c->answer_ms;
    if (r->kind == DSDN_ASK_COMMIT && dsdn_size_is_large(t->size)) return r->deadline_ms;
    if (r->kind == DSDN_ASK_COMMIT) return t->others && c->commit_ms > 2 * SILENT_MS ? r->sent_ms + 2 * SILENT_MS : r->deadline_ms;
    /* Leaves take long on a slow line of ours, which is no fault of the node's. */
    if (t->others && c->answer_ms > SILENT_MS) until = heard + (p->round_ms / 2 > SILENT_MS ? p->round_ms / 2 : SILENT_MS);
    for (uint32_t i = 0; t->what == FETCH && i < t->holder_cnt; i++) {
        /* That another one delivered since then says that it is not our own line. */
        const struct peer *other = &c->peers[t->holders[i].peer];
        if (t->holders[i].out || other == p || other->heard_ms <= r->sent_ms) continue;
        uint64_t stall = heard + (other->round_ms / 2 > STALL_MS ? other->round_ms / 2 : STALL_MS);
        if (stall < until) until = stall;
    }
    if (t->piece && t->others && dsdn_client_piece_patience(c, r) < until) until = dsdn_client_piece_patience(c, r);
    return until < r->deadline_ms ? until : r->deadline_ms;
}

/* ---- what is asked ---- */

static uint8_t kind_of(const struct transfer *t, uint32_t item)
{
    switch (t->what) {
    case FETCH: return item < ITEM_SECTION ? DSDN_ASK_GET : DSDN_ASK_LEAVES;
    case PUSH:
        return item < ITEM_SECTION ? DSDN_ASK_PUT : item < ITEM_LAST ? DSDN_ASK_OFFER : DSDN_ASK_COMMIT;
    case CHALLENGE: return DSDN_ASK_CHALLENGE;
    case HOLD: return DSDN_ASK_HOLD;
    case CREDIT: return DSDN_ASK_CREDIT;
    case TAIL: return DSDN_ASK_TAIL;
    default: return DSDN_ASK_HAVE;
    }
}

/* Finds the bytes of a PUT. */
static bool load_leaf(struct transfer *t, struct request *r)
{
    r->bytes.len = dsdn_leaf_size(t->size, r->item);
    if (!t->read) {
        r->bytes.bytes = t->bytes + (size_t)r->item * DSDN_LEAF_BYTES;
        return true;
    }
    int rc = t->read(t->user, r->item, &r->bytes.bytes);
    if (rc && rc != DSDN_E_AGAIN) {
        t->ended = true;
        t->code = dsdn_fail(&t->error, rc, "cannot read leaf %u of the chunk to send: %s", r->item,
                            dsdn_error_text(rc));
    }
    return !rc;
}

static bool has_unasked_leaf(struct transfer *t)
{
    for (uint32_t leaf = t->next_leaf; leaf < dsdn_leaves(t->end); leaf++)
        if (*state_of(t, leaf) == ITEM_WANTED) return true;
    return false;
}

/* The ranges that a reader fetches ahead are served in their order.  Taking turns, they would all end together, and
 * leave the line idle until the next ones begin. */
static bool awaits_earlier_range(const struct dsdn_client *c, const struct transfer *t)
{
    for (uint32_t i = 0; i < c->transfer_cnt; i++) {
        struct transfer *other = c->transfers[i];
        if (other->what != FETCH || other->ended || other->ready || other->id > t->id) continue;
        if (other->end != t->offset || !dsdn_equal32(other->chunk, t->chunk)) continue;
        if (other->sections[0].state == ITEM_THERE && has_unasked_leaf(other)) return true;
    }
    return false;
}

static bool awaits_earlier_tail_request(const struct dsdn_client *c, const struct transfer *t)
{
    for (uint32_t i = 0; i < c->transfer_cnt; i++) {
        const struct transfer *other = c->transfers[i];
        if (other->what != TAIL || other->ended || other->last != ITEM_WANTED) continue;
        if (other->id < t->id && other->holders[0].peer == t->holders[0].peer) return true;
    }
    return false;
}

/* An older node would answer without a mac, which ends the session for all transfers.  Only a new
 * session shows that it has been upgraded since. */
static bool may_ask_about_tail(struct dsdn_client *c, struct transfer *t)
{
    enum { GREET_AGAIN_MS = 30000 };
    struct peer *p = &c->peers[t->holders[0].peer];
    if (p->has_tails) return !awaits_earlier_tail_request(c, t);
    if (!p->request_cnt && c->now_ms - p->session.hello_ms >= GREET_AGAIN_MS) {
        dsdn_client_forget(c, t->holders[0].peer);
        p->wanted = true;
        return false;
    }
    t->ended = true;
    t->code = dsdn_fail(&t->error, DSDN_E_UPGRADE_REQUIRED, "its release does not support tails");
    return false;
}

static bool ask(struct dsdn_client *c, struct transfer *t, uint32_t item, bool hedge, struct request *r)
{
    int holder = pick(c, t, item, hedge);
    if (holder == NO_PEER) return false;
    if (kind_of(t, item) == DSDN_ASK_GET && !hedge && awaits_earlier_range(c, t)) return false;
    if (t->what == TAIL && !may_ask_about_tail(c, t)) return false;
    *r = (struct request){.transfer = t,
                          .holder = (uint32_t)holder,
                          .peer = t->holders[holder].peer,
                          .item = item,
                          .kind = kind_of(t, item),
                          .hedged = hedge};
    if (r->kind == DSDN_ASK_PUT && !load_leaf(t, r)) return false;
    *state_of(t, item) = ITEM_ASKED;
    return true;
}

/* A leaf that takes too long is asked of a second holder, as long as that makes no more than 5 % more work.
 * So is all that an overtaken holder owes. */
static bool hedge(struct dsdn_client *c, struct transfer *t, struct request *r)
{
    for (uint32_t i = 0; i < c->request_cnt; i++) {
        struct request *old = &c->requests[i];
        if (old->transfer != t || old->state != UNDER_WAY || old->hedged || *state_of(t, old->item) != ITEM_ASKED) continue;
        const bool is_affordable = !carries_leaf(old) || c->leaves_hedged * 20 <= c->leaves_asked;
        const bool is_abandoned = is_overtaken(c, old->peer) && has_fast_holder(c, t, old->item);
        if (!is_abandoned && (c->now_ms < hedge_time(c, old) || !is_affordable)) continue;
        if (!ask(c, t, old->item, true, r)) continue;
        c->leaves_hedged += carries_leaf(old);
        t->status.hedged += carries_leaf(old);
        old->hedged = true;
        return true;
    }
    return false;
}

/* Sections are asked for one at a time, in order.  Returns how many are done. */
static uint32_t sections_done(const struct transfer *t)
{
    uint32_t done = 0;
    while (done < t->section_cnt && t->sections[done].state == ITEM_THERE) done++;
    return done;
}

static void finish_if_complete(struct dsdn_client *c, struct transfer *t)
{
    if (t->what == PUSH || t->status.there + t->hole_cnt < t->status.leaves ||
        sections_done(t) < t->section_cnt)
        return;
    dsdn_client_finish(c, t, t->hole_cnt ? DSDN_E_NOT_FOUND : 0);
}

/* Moves t->next_leaf to the first leaf below `end` that is to be asked for; false: there is none. */
static bool find_leaf(struct dsdn_client *c, struct transfer *t, uint32_t end)
{
    for (; t->next_leaf < end; t->next_leaf++) {
        uint8_t *state = state_of(t, t->next_leaf);
        if (*state != ITEM_WANTED) continue;
        if (!all_lack(t, t->next_leaf) && !(t->follows && t->hole_cnt)) return true;
        *state = ITEM_HOLE;
        t->hole_cnt++;
        finish_if_complete(c, t);
    }
    return false;
}

static bool wants_more(const struct transfer *t)
{
    if (t->what == CHALLENGE) return t->next_leaf < t->status.there + CHALLENGES_AT_ONCE;
    return !t->ready || t->ready(t->user);
}

bool dsdn_client_work(struct dsdn_client *c, struct transfer *t, struct request *r)
{
    bool holders = false;
    for (uint32_t i = 0; i < t->holder_cnt; i++) holders |= !t->holders[i].out;
    if (!holders) return dsdn_client_finish(c, t, DSDN_E_IO), false;
    uint32_t done = sections_done(t), section = t->first_section + done;
    bool all_done = done == t->section_cnt;
    if (!all_done && t->sections[done].state == ITEM_WANTED)
        return ask(c, t, ITEM_SECTION + section, false, r);
    if (find_leaf(c, t, section * DSDN_SECTION_LEAVES) && wants_more(t) && ask(c, t, t->next_leaf, false, r))
        return true;
    if (all_done && t->status.there == t->status.leaves && t->last == ITEM_WANTED)
        return ask(c, t, ITEM_LAST, false, r);
    return t->what == FETCH && !t->ended && hedge(c, t, r);
}

/* An audit keeps its seed secret, so that the node cannot foresee the later blocks. */
static void challenge_random(const struct request *r, uint8_t random[32])
{
    uint8_t text[36];
    memcpy(text, r->transfer->random, 32);
    dsdn_store32(text + 32, r->item);
    if (r->transfer->status.leaves == 1)
        memcpy(random, text, 32);
    else
        dsdn_tagged("dsdn/transfer/audit/1", text, sizeof text, random);
}

uint32_t dsdn_client_write(struct dsdn_client *c, struct request *r, struct dsdn_view *leaf)
{
    const struct transfer *t = r->transfer;
    struct dsdn_session *session = &c->peers[r->peer].session;
    uint8_t random[32];
    struct dsdn_midstates midstates;
    struct dsdn_ask out = {
        .kind = r->kind, .chunk = t->chunk, .random = random, .leaf = t->held_leaf, .hold_ms = t->hold_ms};
    if (r->kind == DSDN_ASK_CREDIT) {
        memcpy(r->transfer->chunk, c->voucher.account, 32);
        out.signature = c->voucher.signature;
    }
    if (carries_leaf(r)) out.leaf = r->item;
    if (r->kind == DSDN_ASK_PUT) out.bytes = r->bytes;
    if (c->peers[r->peer].has_midstates) {
        out.wants_midstates = t->wants_midstates;
        if (out.bytes.len == DSDN_LEAF_BYTES && midstate_list_get(&t->midstates, r->item, &midstates))
            out.midstates = &midstates;
    }
    if (r->kind == DSDN_ASK_TAIL) {
        out.tail = t->tail;
        out.bytes = (struct dsdn_view){t->bytes, t->size};
    }
    if (r->kind == DSDN_ASK_CHALLENGE) challenge_random(r, random);
    if (r->kind == DSDN_ASK_LEAVES || r->kind == DSDN_ASK_OFFER) out.section = r->item - ITEM_SECTION;
    if (r->kind == DSDN_ASK_OFFER)
        out.offer = (struct dsdn_offer){.object = t->object,
                                        .content = t->content,
                                        .life = t->life,
                                        .index = t->index,
                                        .size = t->size,
                                        .hashes = t->sections[out.section].tree.hashes[0],
                                        .section = out.section,
                                        .path = t->sections[out.section].tree.path[0]};
    *leaf = out.bytes;
    uint32_t len = dsdn_session_write(session, &out, r->deadline_ms, c->frame);
    r->sequence = out.sequence;
    return len;
}

/* ---- what came ---- */

void dsdn_client_witness(struct dsdn_client *c, struct dsdn_witness witness)
{
    c->witness = witness;
}

static void tell_witness(const struct dsdn_client *c, const struct request *r)
{
    if (c->witness.failed && r->transfer->what == FETCH)
        c->witness.failed(c->witness.self, r->transfer->chunk, c->peers[r->peer].node);
}

void dsdn_client_again(struct dsdn_client *c, const struct request *r)
{
    struct transfer *t = r->transfer;
    if (!t || *state_of(t, r->item) != ITEM_ASKED) return;
    for (uint32_t i = 0; i < c->request_cnt; i++) {
        struct request *other = &c->requests[i];
        if (other != r && other->transfer == t && other->item == r->item && other->state == UNDER_WAY) {
            other->hedged = false; /* it may be hedged anew */
            return;
        }
    }
    *state_of(t, r->item) = ITEM_WANTED;
    if (r->item < t->next_leaf) t->next_leaf = r->item;
}

/* The end.  In vain: names every node that was asked and what was wrong with it. */
void dsdn_client_finish(struct dsdn_client *c, struct transfer *t, int code)
{
    static const char *const lost[] = {"no node returned the chunk",
                                       "the chunk could not be sent",
                                       "the node did not prove that it stores the chunk",
                                       "the leaf is not held back",
                                       "the node did not say what it has",
                                       "the node gave no credit"};
    char text[sizeof t->error.message];
    size_t at = 0;
    if (t->ended) return;
    t->ended = true;
    if (t->what == TAIL) {
        t->code = code ? dsdn_fail(&t->error, code, "%s", t->holders[0].why) : DSDN_OK;
        return;
    }
    for (uint32_t i = 0; code && i < t->holder_cnt && at < sizeof text; i++) {
        const struct holder *h = &t->holders[i];
        char node[9];
        dsdn_hex_encode(c->peers[h->peer].node, 4, node);
        int len = snprintf(text + at, sizeof text - at, "%s node %s: %s", i ? ";" : "", node, h->why);
        at += len > 0 ? (size_t)len : 0;
        if (h->code && code != DSDN_E_AGAIN) code = h->code; /* one may only be slow: that says most */
    }
    t->code = code;
    if (code) dsdn_fail(&t->error, code, "%s:%s", lost[t->what], text);
}

static void there(struct dsdn_client *c, struct transfer *t, uint32_t item)
{
    if (*state_of(t, item) == ITEM_THERE) return;
    if (item < ITEM_SECTION) t->status.there++;
    *state_of(t, item) = ITEM_THERE;
    finish_if_complete(c, t);
}

/* What an offer or a broken commit says is missing is what there is to send. */
static void offered(struct dsdn_client *c, const struct request *r, const struct dsdn_have *have)
{
    struct transfer *t = r->transfer;
    if (have->place == DSDN_HAVE_ABSENT || have->size != t->size) {
        dsdn_client_vain(c, r, true, DSDN_E_MALFORMED, "it accepted the offer but has no free space");
        return;
    }
    struct section *s = &t->sections[section_at(t, r->item)];
    for (uint32_t i = 0; i < s->tree.leaf_cnt; i++) {
        t->status.there -= s->leaf[i] == ITEM_THERE;
        s->leaf[i] = dsdn_leaf_bit(have->there, i) ? ITEM_THERE : ITEM_WANTED;
        t->status.there += s->leaf[i] == ITEM_THERE;
    }
    s->state = ITEM_THERE;
    t->next_leaf = 0;
    t->last = ITEM_WANTED;
}

/* The node knows less than we thought: it is asked, and the rest goes on from there. */
static void offer_again(struct dsdn_client *c, const struct request *r, const char *why)
{
    struct transfer *t = r->transfer;
    if (t->sections[0].state != ITEM_THERE) return;
    if (++t->rounds >= ROUNDS) dsdn_client_vain(c, r, true, DSDN_E_INCOMPLETE, why);
    for (uint32_t i = 0; i < t->section_cnt; i++) t->sections[i].state = ITEM_WANTED;
}

/* A signed wrong leaf is worth the node's stake: chunk, leaf, its hash, the signature, and the path of the
 * right one (docs/rules/chain.md, SlashEvidenceSubmitted, kind 2). */
static void accuse(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a)
{
    const struct transfer *t = r->transfer;
    uint8_t digest[32], path[DSDN_LARGE_PATH][32];
    dsdn_served_digest(c->genesis, t->chunk, r->item, a->served, digest);
    if (c->evidence_len || dsdn_equal32(a->served, hash_of(t, r->item)) ||
        !dsdn_verify(NULL, c->peers[r->peer].node, digest, a->signature))
        return;
    uint32_t steps = dsdn_section_leaf_path(&t->sections[section_at(t, r->item)].tree, r->item, path);
    memcpy(c->evidence, t->chunk, 32);
    dsdn_store32(c->evidence + 32, r->item);
    memcpy(c->evidence + 36, a->served, 32);
    memcpy(c->evidence + 68, a->signature, 64);
    memcpy(c->evidence + 132, path, (size_t)steps * 32);
    c->evidence_len = 132 + steps * 32;
    c->evidence_peer = r->peer;
    c->evidence_of = r->transfer;
}

static bool leaf_came(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a)
{
    struct transfer *t = r->transfer;
    uint8_t hash[32];
    if (*state_of(t, r->item) == ITEM_THERE) return false; /* a hedge was faster */
    if (a->bytes.len == dsdn_leaf_size(t->size, r->item)) {
        if (c->hashed.leaf == a->bytes.bytes)
            memcpy(hash, c->hashed.hash, 32);
        else
            dsdn_leaf_hash(a->bytes.bytes, a->bytes.len, hash);
        if (dsdn_equal32(hash, hash_of(t, r->item))) {
            dsdn_client_good(c, r);
            there(c, t, r->item);
            return true;
        }
    }
    char why[WHY];
    snprintf(why, sizeof why, "leaf %u does not match its hash", r->item);
    t->status.wrong++;
    tell_witness(c, r);
    if (!holder_of(r)->out && !t->rootless) accuse(c, r, a); /* once is enough */
    dsdn_client_vain(c, r, true, DSDN_E_PROOF, why);
    dsdn_client_again(c, r);
    return false;
}

static void leaves_came(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a)
{
    struct transfer *t = r->transfer;
    uint32_t number = r->item - ITEM_SECTION, at = section_at(t, r->item);
    struct section *s = &t->sections[at];
    if (s->state == ITEM_THERE) return;
    if (a->hashes.count == dsdn_section_leaves(t->size, number) &&
        a->path.count == dsdn_section_siblings(t->size, number)) {
        dsdn_section_make(&s->tree, t->size, number, a->hashes.items, a->path.items);
        if (t->rootless || dsdn_section_valid(&s->tree, t->size, t->root)) {
            t->untold |= (uint64_t)1 << at;
            dsdn_client_good(c, r);
            there(c, t, r->item);
            return;
        }
    }
    tell_witness(c, r);
    dsdn_client_vain(c, r, true, DSDN_E_PROOF, "its leaf hashes do not match the leaf root");
    dsdn_client_again(c, r);
}

static bool shows_block(const struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a)
{
    const struct transfer *t = r->transfer;
    uint32_t blocks = (t->size + DSDN_TREE_BLOCK - 1) / DSDN_TREE_BLOCK;
    uint8_t random[32];
    challenge_random(r, random);
    uint32_t block = dsdn_challenge_draw(random, t->chunk, c->peers[r->peer].node, t->size);
    uint8_t text[1 + DSDN_TREE_BLOCK] = {0}, hash[32];
    memcpy(text + 1, a->bytes.bytes, a->bytes.len);
    dsdn_sha256(text, 1 + a->bytes.len, hash);
    return a->block == block && dsdn_equal32(hash, a->path.items) &&
           dsdn_leaf_path_valid(&a->path, block, blocks, t->root);
}

static void committed(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a)
{
    struct transfer *t = r->transfer;
    uint8_t digest[32];
    dsdn_stored_digest(c->genesis, t->chunk, digest);
    if (!dsdn_verify(NULL, c->peers[r->peer].node, digest, a->signature)) {
        dsdn_client_vain(c, r, true, DSDN_E_SIGNATURE, "its receipt has an invalid signature");
        dsdn_client_again(c, r);
        return;
    }
    memcpy(t->receipt, a->signature, 64);
    t->receipt_len = 64;
    dsdn_client_finish(c, t, 0);
}

/* A holder with a damaged copy keeps serving its good leaves.  One that lacks many leaves of a small chunk
 * probably has none. */
static bool may_have_other_leaves(const struct request *r)
{
    enum { SMALL_LACKS_MAX = 8 };
    const uint32_t size = r->transfer->size;
    return dsdn_size_is_large(size) || holder_of(r)->lack_cnt + 1 < MIN(dsdn_leaves(size), SMALL_LACKS_MAX + 1U);
}

static void leaf_absent(struct dsdn_client *c, const struct request *r)
{
    struct transfer *t = r->transfer;
    struct holder *h = holder_of(r);
    t->sections[section_at(t, r->item)].lacking[r->item % DSDN_SECTION_LEAVES] |= (uint16_t)(1u << r->holder);
    c->peers[r->peer].heard_ms = c->now_ms;
    h->lack_cnt++;
    if (h->out) return;
    h->code = DSDN_E_NOT_FOUND;
    (void)snprintf(h->why, sizeof h->why, "it lacks leaf %u", r->item);
}

/* An answer that is a refusal. */
static void refused(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a)
{
    char why[WHY];
    bool lost = a->status == DSDN_STATUS_ABSENT && r->kind == DSDN_ASK_PUT;
    if (a->status == DSDN_STATUS_ABSENT || a->status == DSDN_STATUS_FAILED) tell_witness(c, r);
    if (a->status == DSDN_STATUS_BUSY) {
        dsdn_client_busy(c, r, a->wait_ms);
    } else if (a->status == DSDN_STATUS_ABSENT && r->kind == DSDN_ASK_GET && may_have_other_leaves(r)) {
        leaf_absent(c, r);
    } else if (lost || (r->kind == DSDN_ASK_COMMIT &&
                        (a->status == DSDN_STATUS_INCOMPLETE || a->status == DSDN_STATUS_ABSENT))) {
        offer_again(c, r, "it keeps losing the data that it was sent");
    } else {
        bool passing = a->status == DSDN_STATUS_LATE || a->status == DSDN_STATUS_REPLAYED;
        r->transfer->declined |= a->status == DSDN_STATUS_NO_SPACE || a->status == DSDN_STATUS_FAILED;
        snprintf(why, sizeof why, "%s", dsdn_status_text(a->status));
        dsdn_client_vain(c, r, !passing, dsdn_status_error(a->status), why);
    }
    dsdn_client_again(c, r);
}

bool dsdn_client_judge(struct dsdn_client *c, const struct request *r, const struct dsdn_reply *a)
{
    if (a->status != DSDN_STATUS_OK) return refused(c, r, a), false;
    dsdn_client_count(c, r, a);
    switch (r->kind) {
    case DSDN_ASK_GET: return leaf_came(c, r, a);
    case DSDN_ASK_LEAVES: leaves_came(c, r, a); break;
    case DSDN_ASK_OFFER:
        dsdn_client_good(c, r);
        offered(c, r, &a->have);
        break;
    case DSDN_ASK_PUT:
        dsdn_client_good(c, r);
        there(c, r->transfer, r->item);
        break;
    case DSDN_ASK_COMMIT: committed(c, r, a); break;
    case DSDN_ASK_HAVE:
        r->transfer->have = a->have;
        dsdn_client_finish(c, r->transfer, 0);
        break;
    case DSDN_ASK_TAIL:
        dsdn_client_good(c, r);
        memcpy(r->transfer->tail, a->tail, DSDN_TAIL_ANSWER_BYTES);
        r->transfer->answered = a->bytes;
        dsdn_client_finish(c, r->transfer, 0);
        break;
    case DSDN_ASK_CREDIT:
    case DSDN_ASK_HOLD: dsdn_client_finish(c, r->transfer, 0); break;
    default:
        if (!shows_block(c, r, a)) {
            dsdn_client_vain(c, r, true, DSDN_E_PROOF, "the block that it returned is not the sampled one");
            dsdn_client_again(c, r);
        } else {
            dsdn_client_good(c, r);
            there(c, r->transfer, r->item);
        }
    }
    return false;
}
