/* payout.c: payout roots, claims and expiry.
 *
 * The leaves of a payout are not stored.  They follow from the members or tickets of its epoch, so that any node can derive
 * the path of a claim from its current state. */
#include "products/phantom/rules/seats/internal.h"

#include "log/hash.h"
#include "products/phantom/crypto/blake3.h"
#include "products/phantom/rules/ledger/spend.h"

/* Iterates over the leaves of a payout.  A payee whose part is below the smallest output has no leaf. */
struct leaves {
    const struct dsdn_state *state;
    const struct phantom_row_payout *payout;
    struct dsdn_walk tickets;
    uint32_t position;
    uint32_t cnt; /* leaves so far; the current one has index cnt - 1 */
    const uint8_t *seat, *lock;
    uint64_t value;
};

static void leaves_begin(struct leaves *l, const struct dsdn_state *s, const struct phantom_row_payout *payout)
{
    *l = (struct leaves){.state = s, .payout = payout};
    if (payout->kind != PHANTOM_PAYOUT_FEES) phantom_tickets_begin(&l->tickets, s, payout->epoch);
}

static bool next_payee(struct leaves *l)
{
    const struct phantom_row_payout *payout = l->payout;
    if (payout->kind == PHANTOM_PAYOUT_FEES) {
        const struct phantom_row_shard_member *member =
            phantom_member(l->state, (uint32_t)phantom_profile(l->state)->shard, payout->epoch, l->position++);
        if (!member) return false;
        l->seat = member->seat;
        l->lock = member->payout_key;
        l->value = member->pay;
        return true;
    }
    const struct phantom_row_ticket *ticket = phantom_tickets_next(&l->tickets);
    if (!ticket) return false;
    l->seat = ticket->seat;
    l->lock = ticket->payout_key;
    if (payout->kind == PHANTOM_PAYOUT_POT) l->value = payout->share * ticket->weight;
    else l->value = !ticket->slashed_from || dsdn_load64_be(payout->number) < ticket->slashed_from ? payout->share : 0;
    return true;
}

static bool leaves_next(struct leaves *l)
{
    while (next_payee(l))
        if (l->value >= phantom_profile(l->state)->output_least && !dsdn_zero32(l->lock)) return l->cnt++, true;
    return false;
}

static void hash_leaf(uint32_t index, const uint8_t lock[32], uint64_t value, uint8_t out[32])
{
    uint8_t text[45] = {0};
    dsdn_store32(text + 1, index);
    memcpy(text + 5, lock, 32);
    dsdn_store64(text + 37, value);
    dsdn_sha256(text, sizeof text, out);
}

static void hash_node(const uint8_t left[32], const uint8_t right[32], uint8_t out[32])
{
    uint8_t text[65] = {1};
    memcpy(text + 1, left, 32);
    memcpy(text + 33, right, 32);
    dsdn_sha256(text, sizeof text, out);
}

/* An RFC 6962 tree, built in one pass from a stack of complete subtrees, with the audit path of one leaf. */
struct tree {
    uint8_t stack[PHANTOM_PATH_MAX + 1][32], path[PHANTOM_PATH_MAX][32];
    uint32_t depth, path_cnt, leaves;
    int holder; /* the subtree on the stack that has the wanted leaf, or -1 */
    uint64_t sum;
};

static void merge_top(struct tree *t)
{
    int right = (int)--t->depth, left = right - 1;
    if (t->holder >= left) {
        memcpy(t->path[t->path_cnt++], t->stack[t->holder == left ? right : left], 32);
        t->holder = left;
    }
    hash_node(t->stack[left], t->stack[right], t->stack[left]);
}

/* Afterwards the root is t->stack[0], unless there are no leaves. */
static void build_tree(struct tree *t, const struct dsdn_state *s, const struct phantom_row_payout *payout, uint32_t wanted)
{
    struct leaves l;
    *t = (struct tree){.holder = -1};
    for (leaves_begin(&l, s, payout); leaves_next(&l);) {
        if (l.cnt - 1 == wanted) t->holder = (int)t->depth;
        hash_leaf(l.cnt - 1, l.lock, l.value, t->stack[t->depth++]);
        for (uint32_t n = l.cnt; n % 2 == 0; n /= 2) merge_top(t);
        t->sum += l.value;
    }
    while (t->depth > 1) merge_top(t);
    t->leaves = l.cnt;
}

/* RFC 9162, section 2.1.3.2. */
static bool path_holds(const struct phantom_row_payout *payout, const struct phantom_ev_payout_claimed *e)
{
    if (e->index >= payout->leaves) return false;
    uint8_t hash[32];
    uint32_t used = 0;
    hash_leaf(e->index, e->lock, e->value, hash);
    for (uint32_t at = e->index, last = payout->leaves - 1; last; at /= 2, last /= 2) {
        if (at % 2 == 0 && at == last) continue;
        if (used == e->path.count) return false;
        const uint8_t *sibling = e->path.items + 32 * (size_t)used++;
        hash_node(at % 2 ? sibling : hash, at % 2 ? hash : sibling, hash);
    }
    return used == e->path.count && dsdn_equal32(hash, payout->root);
}

void phantom_payout_make(struct dsdn_context *c, enum phantom_payout_kind kind, uint64_t epoch, uint64_t share, uint64_t amount,
                         uint64_t mature_at)
{
    if (!amount) return;
    struct dsdn_state *s = c->state;
    uint8_t key[8];
    dsdn_store64_be(key, ++phantom_seating_edit(s, 0)->payouts);
    struct phantom_row_payout *payout = phantom_payout_edit(s, phantom_payout_insert(s, key));
    payout->kind = (uint8_t)kind;
    payout->epoch = epoch;
    payout->share = share;
    payout->mature_at = mature_at;
    payout->expires = c->time_ms + phantom_profile(s)->claim_anchors;

    struct tree tree;
    build_tree(&tree, s, payout, UINT32_MAX);
    memcpy(payout->root, tree.stack[0], 32);
    payout->leaves = tree.leaves;
    /* The pot is paid out mature, so the remainder of an immature amount stays here until the payout is erased. */
    payout->unclaimed = mature_at > c->time_ms ? amount : tree.sum;
    phantom_pot_add(s, amount - payout->unclaimed);
}

static void claimed_key(uint64_t payout, uint32_t index, uint8_t key[12])
{
    dsdn_store64_be(key, payout);
    dsdn_store32_be(key + 8, index / 64);
}

static bool is_claimed(const struct dsdn_state *s, uint64_t payout, uint32_t index)
{
    uint8_t key[12];
    claimed_key(payout, index, key);
    uint32_t row = phantom_claimed_find(s, key);
    return row != DSDN_NO_ROW && phantom_claimed_at(s, row)->bits >> index % 64 & 1;
}

int phantom_check_payout_claimed(const struct phantom_seats_input *in, const struct phantom_ev_payout_claimed *e,
                                 struct dsdn_error *error)
{
    (void)in;
    return e->value ? DSDN_OK : dsdn_fail(error, DSDN_E_MALFORMED, "the value of a claim must not be zero");
}

dsdn_outcome phantom_judge_payout_claimed(const struct phantom_seats_input *in, const struct phantom_ev_payout_claimed *e)
{
    const struct phantom_row_payout *payout = phantom_payout(in->state, e->payout);
    if (!payout || in->now >= payout->expires) return PHANTOM_REFUSE(NO_PAYOUT);
    if (is_claimed(in->state, e->payout, e->index)) return PHANTOM_REFUSE(CLAIMED);
    return path_holds(payout, e) ? DSDN_OUTCOME_OK : PHANTOM_REFUSE(BAD_PATH);
}

dsdn_outcome phantom_reduce_payout_claimed(struct dsdn_context *c, const struct phantom_ev_payout_claimed *e)
{
    const struct phantom_seats_input in = phantom_input_of(c);
    struct dsdn_state *s = c->state;
    dsdn_outcome outcome = phantom_judge_payout_claimed(&in, e);
    if (outcome) return outcome;

    uint8_t key[12], text[40], id[32];
    claimed_key(e->payout, e->index, key);
    uint32_t row = phantom_claimed_find(s, key);
    phantom_claimed_edit(s, row == DSDN_NO_ROW ? phantom_claimed_insert(s, key) : row)->bits |= UINT64_C(1) << e->index % 64;
    struct phantom_row_payout *payout = phantom_payout_edit(s, phantom_payout_find(s, key));
    payout->unclaimed -= e->value;

    const struct phantom_rec_output output = {.value = e->value, .kind = PHANTOM_LOCK_KEY, .lock = e->lock, .datum = {e->lock, 0}};
    memcpy(text, c->genesis, 32);
    dsdn_store64(text + 32, e->payout);
    phantom_blake3_tagged("phantom/payout/1", text, sizeof text, id);
    phantom_output_make(s, id, e->index, &output, payout->mature_at);
    return DSDN_OUTCOME_OK;
}

void phantom_payouts_expire(struct dsdn_state *s, uint64_t now)
{
    PHANTOM_EACH_ROW(s, payout, row) {
        const struct phantom_row_payout *payout = phantom_payout_at(s, row);
        if (now < phantom_max(payout->expires, payout->mature_at)) continue;
        for (uint32_t index = 0; index < payout->leaves; index += 64) {
            uint8_t key[12];
            claimed_key(dsdn_load64_be(payout->number), index, key);
            uint32_t claimed = phantom_claimed_find(s, key);
            if (claimed != DSDN_NO_ROW) phantom_claimed_erase(s, claimed);
        }
        phantom_pot_add(s, payout->unclaimed);
        phantom_payout_erase(s, row);
    }
}

void phantom_claims(const struct dsdn_state *s, const uint8_t *seat, const uint8_t *lock,
                    void (*found)(void *self, const struct phantom_ev_payout_claimed *claim), void *self)
{
    struct dsdn_walk payouts;
    struct leaves l;
    struct tree tree;
    dsdn_walk_begin(&payouts, &s->tables[phantom_TABLE_payout], 0, (const uint8_t *)"", 0);
    for (uint32_t row; (row = dsdn_walk_next(&payouts)) != DSDN_NO_ROW;) {
        const struct phantom_row_payout *payout = phantom_payout_at(s, row);
        uint64_t number = dsdn_load64_be(payout->number);
        if (!payout->unclaimed || phantom_ledger(s)->index >= payout->expires) continue;
        for (leaves_begin(&l, s, payout); leaves_next(&l);) {
            if ((seat && !dsdn_equal32(l.seat, seat)) || (lock && !dsdn_equal32(l.lock, lock))) continue;
            if (is_claimed(s, number, l.cnt - 1)) continue;
            build_tree(&tree, s, payout, l.cnt - 1);
            found(self, &(struct phantom_ev_payout_claimed){number, l.cnt - 1, l.lock, l.value,
                                                            {tree.path[0], tree.path_cnt, 32 * tree.path_cnt}});
        }
    }
}
