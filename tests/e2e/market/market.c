/* A ledger that uses much of what rules can do.  market.rs has the same rules. */
#ifndef RULES
#define RULES 2
#endif
#define DSDN_CATALOGUE market
#include "statemachine/declare_catalogue.h"

#include "log/hash.h"
#include "statemachine/bookkeeping.h"

enum { TOO_POOR = 1, NO_OFFER = 700 };
enum { PURSE, DEPOSIT };
enum { ONCE, RENEWED_ONCE };
enum { BY_MOOD = 0, BY_PRICE = 0, BY_SELLER = 1 };
enum {
    EXPIRY = 0x1E01,
    GOOD_LEN = 8,
    OFFER_KEY_LEN = 12,
    BADGE_KEY_LEN = 34,
    DEPOSIT_POINTS = 5,
    BANNED = 13
};

static const uint8_t one[1] = {1};

static struct market_row_grand_total *total(struct dsdn_state *s)
{
    return market_grand_total_edit(s, market_grand_total_find(s, one));
}

static uint32_t purse_of(struct dsdn_state *s, const uint8_t owner[32])
{
    uint32_t row = market_purse_find(s, owner);
    return row == DSDN_NO_ROW ? market_purse_insert(s, owner) : row;
}

static bool debit(struct dsdn_context *c, uint64_t amount)
{
    uint32_t row = market_purse_find(c->state, c->author);
    if (row == DSDN_NO_ROW || market_purse_at(c->state, row)->points < amount) return false;
    market_purse_edit(c->state, row)->points -= amount;
    return true;
}

static dsdn_outcome market_reduce_minted(struct dsdn_context *c, const struct market_ev_minted *e)
{
    if (e->amount > 1000) return DSDN_OUTCOME_LIMIT;
    struct market_row_purse *purse = market_purse_edit(c->state, purse_of(c->state, c->author));
    purse->points += e->amount;
    purse->name_len = (uint8_t)e->name.len;
    memcpy(purse->name, e->name.bytes, e->name.len);
    total(c->state)->points += e->amount;
    dsdn_moved(c, DSDN_OUTSIDE, NULL, PURSE, c->author, e->amount);
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome market_reduce_paid(struct dsdn_context *c, const struct market_ev_paid *e)
{
    struct market_row_purse *to = market_purse_edit_indexed(c->state, purse_of(c->state, e->to));
    if (to->points > UINT64_MAX - e->amount) return DSDN_OUTCOME_LIMIT;
    to->points += e->amount;
    to->mood = (to->mood + e->mood) % 50;
#if RULES >= 2
    if (c->event_version >= 2) dsdn_sha256(e->memo.bytes, e->memo.len, total(c->state)->last_memo);
#endif
    dsdn_moved(c, PURSE, c->author, PURSE, e->to, e->amount);
    return debit(c, e->amount) ? DSDN_OUTCOME_OK : DSDN_PRECONDITION(TOO_POOR);
}

static dsdn_outcome market_reduce_offered(struct dsdn_context *c, const struct market_ev_offered *e)
{
    uint8_t key[OFFER_KEY_LEN] = {0};
    memcpy(key, e->good.bytes, e->good.len);
    dsdn_store32_be(key + GOOD_LEN, e->lot);
    if (market_offer_find(c->state, key) != DSDN_NO_ROW) return DSDN_OUTCOME_CONFLICT;

    struct market_row_offer *offer = market_offer_edit_indexed(c->state, market_offer_insert(c->state, key));
    memcpy(offer->seller, c->author, 32);
    offer->price = e->price;
    offer->deposit = DEPOSIT_POINTS;
    offer->due = c->time_ms + 1000 * (uint64_t)e->valid_s;
    offer->term = e->renew ? RENEWED_ONCE : ONCE;
    offer->note_len = (uint8_t)e->note.len;
    memcpy(offer->note, e->note.bytes, e->note.len);
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, offer->due, EXPIRY, key, sizeof key);
    dsdn_moved(c, PURSE, c->author, DEPOSIT, key, DEPOSIT_POINTS);
    return debit(c, DEPOSIT_POINTS) ? DSDN_OUTCOME_OK : DSDN_PRECONDITION(TOO_POOR);
}

/* The seller gets what was paid, and the deposit unless the offer has expired.  A row begins with its key. */
static void close_offer(struct dsdn_context *c, uint32_t row, uint64_t paid)
{
    const struct market_row_offer *offer = market_offer_at(c->state, row);
    bool cancelled = dsdn_deadline_clear(c, DSDN_CLOCK_TIME, offer->due, EXPIRY, offer, OFFER_KEY_LEN);
    market_purse_edit(c->state, purse_of(c->state, offer->seller))->points +=
        paid + (cancelled ? offer->deposit : 0);
    if (!cancelled) total(c->state)->points -= offer->deposit;
    dsdn_moved(c, DEPOSIT, offer, cancelled ? PURSE : DSDN_OUTSIDE, offer->seller, offer->deposit);
    market_offer_erase(c->state, row);
}

static dsdn_outcome market_reduce_bought(struct dsdn_context *c, const struct market_ev_bought *e)
{
    struct dsdn_walk walk;
    uint8_t from[GOOD_LEN + 8] = {0};
    memcpy(from, e->good.bytes, e->good.len);
    dsdn_store64_be(from + GOOD_LEN, e->least);
    dsdn_walk_seek(&walk, &c->state->tables[market_TABLE_offer], BY_PRICE, from, GOOD_LEN, from, sizeof from);
    uint32_t row = dsdn_walk_next(&walk);
    if (row == DSDN_NO_ROW) return DSDN_PRECONDITION(NO_OFFER);

    struct market_row_offer offer = *market_offer_at(c->state, row);
    if (dsdn_equal32(offer.seller, c->author)) return DSDN_OUTCOME_NOT_AUTHORISED;
    close_offer(c, row, offer.price);
    dsdn_moved(c, PURSE, c->author, PURSE, offer.seller, offer.price);
    return debit(c, offer.price) ? DSDN_OUTCOME_OK : DSDN_PRECONDITION(TOO_POOR);
}

static dsdn_outcome market_reduce_withdrawn(struct dsdn_context *c, const struct market_ev_withdrawn *e)
{
    for (dsdn_outcome outcome = DSDN_OUTCOME_NO_EFFECT;; outcome = DSDN_OUTCOME_OK) {
        struct dsdn_walk walk;
        dsdn_walk_begin(&walk, &c->state->tables[market_TABLE_offer], BY_SELLER, c->author, 32);
        uint32_t row = dsdn_walk_next(&walk);
        if (row == DSDN_NO_ROW || market_offer_at(c->state, row)->price > e->most) return outcome;
        close_offer(c, row, 0);
    }
}

static dsdn_outcome market_reduce_cheered(struct dsdn_context *c, const struct market_ev_cheered *e)
{
    struct dsdn_walk walk;
    uint8_t from[8];
    dsdn_store64_be(from, (uint64_t)e->mood ^ 1ull << 63);
    dsdn_walk_seek(&walk, &c->state->tables[market_TABLE_purse], BY_MOOD, from, 0, from, sizeof from);
    uint32_t row = dsdn_walk_next(&walk);
    if (row != DSDN_NO_ROW) row = dsdn_walk_next(&walk);
    if (row == DSDN_NO_ROW) return DSDN_OUTCOME_NO_EFFECT;
    market_purse_edit_indexed(c->state, row)->mood += DSDN_RULES_NUMBER(c->version);
    return DSDN_OUTCOME_OK;
}

static void expire(struct dsdn_context *c, const uint8_t key[72])
{
    uint32_t row = market_offer_find(c->state, key);
    if (market_offer_at(c->state, row)->term == ONCE) {
        close_offer(c, row, 0);
        return;
    }
    struct market_row_offer *offer = market_offer_edit_indexed(c->state, row);
    offer->term = ONCE;
    offer->price /= 2;
    offer->due = c->time_ms + 9000;
    dsdn_deadline_set(c, DSDN_CLOCK_TIME, offer->due, EXPIRY, key, OFFER_KEY_LEN);
}

static void genesis_rows(const struct dsdn_ev_genesis_declared *genesis, uint32_t *rows)
{
    (void)genesis;
    rows[market_TABLE_grand_total]++;
}

static int begin(struct dsdn_context *c, const struct dsdn_ev_genesis_declared *genesis,
                 struct dsdn_error *error)
{
    (void)genesis, (void)error;
    market_grand_total_insert(c->state, one);
    return DSDN_OK;
}

static bool supply(const struct dsdn_state *s, const struct dsdn_ev_genesis_declared *genesis, char *detail,
                   size_t cap)
{
    (void)genesis, (void)detail, (void)cap;
    struct dsdn_walk walk;
    uint64_t points = DEPOSIT_POINTS * (uint64_t)s->tables[market_TABLE_offer].live_cnt;
    dsdn_walk_begin(&walk, &s->tables[market_TABLE_purse], BY_MOOD, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        points += market_purse_at(s, row)->points;
    return points == market_grand_total_at(s, market_grand_total_find(s, one))->points;
}

#if RULES >= 2
static const uint8_t *badge_key(uint8_t key[BADGE_KEY_LEN], const uint8_t owner[32], uint16_t level)
{
    memcpy(key, owner, 32);
    key[32] = (uint8_t)(level >> 8);
    key[33] = (uint8_t)level;
    return key;
}

static dsdn_outcome market_reduce_vouched(struct dsdn_context *c, const struct market_ev_vouched *e)
{
    uint8_t key[BADGE_KEY_LEN];
    if (!dsdn_signature_valid(c, e->owner, e->digest, e->signature)) return DSDN_OUTCOME_BAD_SIGNATURE;
    uint32_t row = market_badge_find(c->state, badge_key(key, e->owner, e->level));
    if (row != DSDN_NO_ROW) {
        market_badge_erase(c->state, row);
        return DSDN_OUTCOME_OK;
    }
    struct market_row_badge *badge = market_badge_edit(c->state, market_badge_insert(c->state, key));
    badge->ordinal = c->ordinal;
    badge->nonce = c->nonce;
    return DSDN_OUTCOME_OK;
}

static dsdn_outcome admits(const struct dsdn_state *s, const uint8_t author[32])
{
    uint8_t key[BADGE_KEY_LEN];
    return market_badge_find(s, badge_key(key, author, BANNED)) == DSDN_NO_ROW ? DSDN_OUTCOME_OK
                                                                               : DSDN_OUTCOME_DISABLED;
}

static void migration_rows(const struct dsdn_state *s, uint32_t *rows)
{
    rows[market_TABLE_badge] += s->tables[market_TABLE_purse].live_cnt;
}

static void migrate(struct dsdn_context *c)
{
    struct dsdn_walk walk;
    uint8_t key[BADGE_KEY_LEN];
    uint16_t rank = 0;
    dsdn_walk_begin(&walk, &c->state->tables[market_TABLE_offer], BY_SELLER, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        market_offer_edit(c->state, row)->rank = ++rank;
    dsdn_walk_begin(&walk, &c->state->tables[market_TABLE_purse], BY_MOOD, NULL, 0);
    for (uint32_t row; (row = dsdn_walk_next(&walk)) != DSDN_NO_ROW;)
        market_badge_insert(c->state, badge_key(key, market_purse_at(c->state, row)->owner, 1));
}

static const struct dsdn_migration migrations[] = {{DSDN_RULES(2), migration_rows, migrate}, {0}};
#define NEWER_MEMBERS .admits = admits, .migrations = migrations
#else
#define NEWER_MEMBERS
#endif

static const struct dsdn_deadline_kind deadlines[] = {
    {EXPIRY, "expiry", "an offer ends", expire, {{market_TABLE_deadline, 1}}}, {0}};
static const struct dsdn_code_name codes[] = {
    {TOO_POOR, "TOO_POOR", "too few points"}, {NO_OFFER, "NO_OFFER", "nothing to buy"}, {0}};
static const struct dsdn_invariant invariants[] = {
    {"supply", "all points are in purses and deposits", supply}, {0}};
static const struct dsdn_balance balances[] = {
    DSDN_BALANCE(purse, points), DSDN_BALANCE(offer, deposit), {0}};
static const struct dsdn_bookkeeping books = {.unit = "points", .decimals = 1, .balances = balances};

DSDN_DEFINE_CATALOGUE(.version = DSDN_RULES(RULES), .deadlines = deadlines, .codes = codes,
                      .invariants = invariants, .bookkeeping = &books, .genesis = begin,
                      .genesis_rows = genesis_rows, NEWER_MEMBERS);
