/* market.c: docs/rules/market.md: auctions, reputation, models and disputes by vote. */
#include "tests/twin/rules_v6.h"

enum { BIDDING, AWARDED }; /* auction.stage */

static const uint64_t month_ms = 30 * 86400000ull;

static struct fact *auction_of(struct twin *t, const struct fact *workload)
{
    return facts_by_id(&t->facts, "auction", workload->key.bytes);
}

static void credit(struct twin *t, const uint8_t *account, uint64_t units)
{
    if (units) more(account_of(t, account), "balance", units);
}

/* ---- reputation ---- */

static uint64_t aged(struct twin *t, const struct fact *row, const char *column)
{
    uint64_t months = (t->now - get(row, "aged_ms")) / month_ms;
    return months < 64 ? get(row, column) >> months : 0;
}

uint64_t reputation_of(struct twin *t, const uint8_t *node)
{
    const struct fact *row = row_of(t, "reputation", node);
    wide good = aged(t, row, "good"), bad = aged(t, row, "bad");
    return (uint64_t)(10000 * (good + 100 * nusa) / (good + 4 * bad + 200 * nusa));
}

void reputation_begins(struct twin *t, const uint8_t *node)
{
    if (!facts_by_id(&t->facts, "reputation", node)) set(row_made(t, "reputation", node), "aged_ms", t->now);
}

void reputation_adds(struct twin *t, const uint8_t *node, const char *column, uint64_t by)
{
    struct fact *row = facts_by_id(&t->facts, "reputation", node);
    set(row, "good", aged(t, row, "good"));
    set(row, "bad", aged(t, row, "bad"));
    if (t->now - get(row, "aged_ms") >= month_ms) saw(t, REPUTATION_AGED);
    set(row, "aged_ms", t->now - (t->now - get(row, "aged_ms")) % month_ms);
    set(row, column, later(get(row, column), by));
}

/* The count itself follows from the auctions. */
static void lead_changes(struct twin *t, const uint8_t *node)
{
    reputation_adds(t, node, "leading", 0);
}

static bool leads(const struct fact *auction, const uint8_t *node)
{
    return get(auction, "stage") == BIDDING && get(auction, "bids") && same(get_bytes(auction, "bidder"), node);
}

void settle_leads(struct twin *t)
{
    const struct fact_table *rows = facts_table(&t->facts, "reputation"), *auctions = facts_table(&t->facts, "auction");
    for (uint32_t i = 0; i < rows->cnt; i++) {
        set(rows->rows[i], "leading", 0);
        for (uint32_t k = 0; k < auctions->cnt; k++) more(rows->rows[i], "leading", leads(auctions->rows[k], rows->rows[i]->key.bytes));
    }
}

/* ---- auctions ---- */

void round_begins(struct twin *t, const struct fact *workload)
{
    struct fact *auction = row_made(t, "auction", workload->key.bytes);
    fact_clear(auction);
    set(auction, "closes_ms", clock_after(t, "bid_ms"));
    deadline_set(t, CLOCK_OBJECTION, get(auction, "closes_ms"), AUCTION_CLOSE, workload->key.bytes, 32);
}

static void bond_returns(struct twin *t, struct fact *auction)
{
    credit(t, get_bytes(auction, "bidder"), get(auction, "bond"));
    set(auction, "bond", 0);
}

void auction_ends(struct twin *t, const struct fact *workload)
{
    struct fact *auction = auction_of(t, workload);
    if (!auction) return;
    if (leads(auction, get_bytes(auction, "bidder"))) lead_changes(t, get_bytes(auction, "bidder"));
    deadline_drop(t, CLOCK_OBJECTION, get(auction, "closes_ms"), AUCTION_CLOSE, workload->key.bytes, 32);
    bond_returns(t, auction);
    facts_drop(&t->facts, "auction", auction);
}

static verdict may_bid(struct twin *t, const struct fact *workload, bool leading)
{
    const struct fact *node = node_of(t, t->author), *worker = row_of(t, "worker", t->author);
    if (!node) return unmet("NODE_UNKNOWN");
    if (get(node, "barred_until")) return unmet("NODE_COOLDOWN");
    const uint8_t *operator= get_bytes(node, "operator"), *submitter = get_bytes(workload, "submitter");
    if (!is_admitted(t, operator)) return unmet("MARKET_UNLISTED");
    if (same(operator, submitter) || affinity_of(t, operator, submitter)) return unmet("SELF_DEALING");
    uint64_t load = open_busy(t, worker) + get(row_of(t, "reputation", t->author), "leading") + !leading;
    if (!get(worker, "on_ring") || load > 4 * open_slots(t, worker) || !can_compute(t, node, workload)) return unmet("BIDDER_UNSUITED");
    return is_attested_for(t, t->author, workload) ? OK : unmet("NOT_ATTESTED");
}

verdict bid_placed(struct twin *t)
{
    const struct fact *workload = facts_by_id(&t->facts, "workload", bytes(t, "workload"));
    uint64_t price = number(t, "price"), needed = number(t, "needed_ms"), factor = 20000 - reputation_of(t, t->author);
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    struct fact *auction = auction_of(t, workload);
    if (!auction || get(auction, "stage") == AWARDED || get(auction, "closes_ms") <= clock_now(t)) return unmet("AUCTION_CLOSED");
    if (asset(t, "price") != 0) return unmet("ASSET_UNKNOWN");
    bool leading = leads(auction, t->author);
    if (leading && price == get(auction, "price") && needed == get(auction, "needed_ms")) return NO_EFFECT;
    verdict v = may_bid(t, workload, leading);
    if (v) return v;
    uint64_t time_left = minus(minus(get(workload, "deadline"), t->now), get(auction, "closes_ms") - clock_now(t));
    if (price < larger(least_reward(t), 1) || price > minus(get(workload, "escrow"), royalty_of(t, workload)) || needed == 0 || needed > time_left)
        return unmet("BID_RANGE");
    uint64_t score = scaled(price, factor, 10000), bond = scaled(get(workload, "escrow"), factor, 200000);
    if (get(auction, "bids") && score > scaled(get(auction, "score"), 99, 100)) return unmet("BID_BEATEN");
    if (bond > twin_spendable(t, t->now, t->author) + (leading ? get(auction, "bond") : 0)) return unmet("BALANCE_TOO_LOW");

    if (get(auction, "bids")) lead_changes(t, get_bytes(auction, "bidder"));
    if (get(auction, "bids")) saw(t, OUTBID);
    bond_returns(t, auction);
    reputation_begins(t, t->author);
    lead_changes(t, t->author);
    if (bond) less(account_of(t, t->author), "balance", bond);
    put_bytes(auction, "bidder", t->author, 32);
    set(auction, "price", price);
    set(auction, "score", score);
    set(auction, "needed_ms", needed);
    set(auction, "bond", bond);
    more(auction, "bids", 1);
    return OK;
}

void auction_close(struct twin *t, const uint8_t *subject)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", subject), *auction = auction_of(t, workload);
    uint64_t needed = get(auction, "needed_ms"), left = minus(get(workload, "deadline"), t->now);
    if (get(auction, "bids") == 0 || left == 0) {
        in_vain(t, workload, WORK_FAILED);
        return;
    }
    lead_changes(t, get_bytes(auction, "bidder"));
    set(auction, "stage", AWARDED);
    set(workload, "price", get(auction, "price"));
    attempt_begins(t, workload, get_bytes(auction, "bidder"), t->now + needed + smaller(needed, minus(left, needed)));
}

void auction_delivered(struct twin *t, const struct fact *workload)
{
    const uint8_t *node = get_bytes(workload, "node");
    bool timely = clock_now(t) - get(workload, "begun_ms") <= get(auction_of(t, workload), "needed_ms");
    reputation_adds(t, node, "results", 1);
    reputation_adds(t, node, timely ? "timely" : "bad", timely ? 1 : get(workload, "price"));
    if (!timely) saw(t, DELIVERED_LATE);
}

/* ---- defaults ---- */

bool input_is_gone(struct twin *t, const struct fact *workload)
{
    static const char *const columns[] = {"module", "input", "store"};
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) {
        const struct fact *object = object_of(t, get_bytes(workload, columns[i]));
        if (!is_zero(get_bytes(workload, columns[i])) && (!object || is_gone(t, object))) return true;
    }
    return factor_is_gone(t, workload);
}

static void bond_forfeited(struct twin *t, const struct fact *workload)
{
    struct fact *auction = auction_of(t, workload);
    reputation_adds(t, get_bytes(workload, "node"), "bad", get(workload, "price"));
    if (!auction) return; /* a game has outlasted the challenge period */
    more(supply(t), "treasury", get(auction, "bond"));
    set(auction, "bond", 0);
}

static bool reopens(struct twin *t, struct fact *workload)
{
    more(workload, "tries", 1);
    if (get(workload, "tries") >= 3 || get(workload, "deadline") <= later(t->now, setting(t, "bid_ms")) || input_is_gone(t, workload))
        return false;
    set(workload, "state", WORK_QUEUED);
    set(workload, "price", 0);
    round_begins(t, workload);
    saw(t, AUCTION_REOPENED);
    return true;
}

static void reward_returns(struct twin *t, struct fact *workload)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", get_bytes(workload, "receipt"));
    if (!receipt || !get(receipt, "reward")) return;
    more(workload, "escrow", get(receipt, "reward"));
    facts_drop(&t->facts, "receipt", receipt);
}

void submitter_fined(struct twin *t, struct fact *workload)
{
    if (!auction_of(t, workload)) return;
    reward_returns(t, workload);
    uint64_t fine = smaller(get(auction_of(t, workload), "bond"), get(workload, "escrow"));
    less(workload, "escrow", fine);
    more(supply(t), "treasury", fine);
}

void winner_defaults(struct twin *t, struct fact *workload)
{
    if (input_is_gone(t, workload)) {
        submitter_fined(t, workload);
        saw(t, WINNER_EXCUSED);
    } else
        bond_forfeited(t, workload);
    if (!reopens(t, workload)) in_vain(t, workload, WORK_FAILED);
}

void auction_voided(struct twin *t, struct fact *workload)
{
    if (get(workload, "state") == WORK_DONE) bond_forfeited(t, workload);
    set(workload, "challenged", 1);
    reward_returns(t, workload);
    put_zero(workload, "receipt");
    if (get(workload, "kind") != KIND_WASM) set(workload, "done_ms", 0);
    if (get(workload, "kind") != KIND_WASM && reopens(t, workload)) return;
    set(workload, "state", WORK_FAILED);
    auction_ends(t, workload);
    escrow_goes_back(t, workload);
}

/* ---- payment and models ---- */

uint64_t royalty_of(struct twin *t, const struct fact *workload)
{
    return get(row_of(t, "model", get_bytes(workload, "model")), "royalty");
}

void surplus_returns(struct twin *t, struct fact *workload)
{
    uint64_t kept = royalty_of(t, workload) + (is_zero(get_bytes(workload, "receipt")) ? get(workload, "price") : 0);
    uint64_t surplus = minus(get(workload, "escrow"), kept);
    less(workload, "escrow", surplus);
    credit(t, get_bytes(workload, "submitter"), surplus);
}

void royalty_paid(struct twin *t, const struct fact *receipt)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", get_bytes(receipt, "workload"));
    struct fact *model = workload ? facts_by_id(&t->facts, "model", get_bytes(workload, "model")) : NULL;
    if (!model || !same(get_bytes(workload, "receipt"), receipt->key.bytes)) return;
    less(workload, "escrow", get(model, "royalty"));
    credit(t, get_bytes(model, "publisher"), get(model, "royalty"));
    more(model, "inferences", 1);
    more(model, "earned", get(model, "royalty"));
    escrow_goes_back(t, workload);
    saw(t, ROYALTY_PAID);
}

verdict model_published(struct twin *t)
{
    struct key name = key_pair(t->author, bytes(t, "id"));
    uint8_t key[32];
    dsdn_tagged("dsdn/model/5", name.bytes, name.len, key);
    struct fact *model = facts_by_id(&t->facts, "model", key);
    const struct fact *object = object_of(t, bytes(t, "module"));
    if (asset(t, "royalty") != 0) return unmet("ASSET_UNKNOWN");
    if (model)
        return same(get_bytes(model, "module"), bytes(t, "module")) && get(model, "royalty") == number(t, "royalty") && text_is(t, "name", model)
                   ? NO_EFFECT
                   : CONFLICT;
    if (!is_admitted(t, t->author)) return unmet("MARKET_UNLISTED");
    if (!object || is_gone(t, object)) return unmet("OBJECT_UNKNOWN");
    if (!same(get_bytes(object, "owner"), t->author)) return NOT_AUTHORISED;
    if (number(t, "royalty") && !facts_by_id(&t->facts, "account", t->author)) return unmet("BALANCE_TOO_LOW");
    verdict v = pay(t, 1);
    if (v) return v;
    model = row_made(t, "model", key);
    put_bytes(model, "publisher", t->author, 32);
    put_bytes(model, "module", bytes(t, "module"), 32);
    set(model, "royalty", number(t, "royalty"));
    put_text(t, "name", model);
    return OK;
}

/* ---- disputes by vote ---- */

static bool may_vote(const struct fact *validator, const struct fact *dispute)
{
    return get(validator, "status") == 1 && get(validator, "since_ms") < get(dispute, "opened_ms");
}

verdict task_challenged(struct twin *t)
{
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    const uint8_t *key = bytes(t, "workload");
    struct fact *workload = facts_by_id(&t->facts, "workload", key), *execution = facts_by_id(&t->facts, "execution", key);
    uint64_t bond = setting(t, "challenge_bond"), closes = clock_after(t, "task_vote_ms");
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    if (!same(t->author, get_bytes(workload, "submitter"))) return NOT_AUTHORISED;
    if (!is_put_to_vote(workload)) return unmet("WORKLOAD_KIND");
    if (facts_by_id(&t->facts, "task_dispute", key)) return NO_EFFECT;
    if (!execution || get(execution, "until_ms") == 0) return unmet("RESULT_FINAL");
    if (bond > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");
    struct fact *dispute = row_made(t, "task_dispute", key);
    less(account_of(t, t->author), "balance", bond);
    set(dispute, "bond", bond);
    set(dispute, "opened_ms", t->now);
    set(dispute, "closes_ms", closes);
    for (uint32_t i = 0; i < validators->cnt; i++)
        if (may_vote(validators->rows[i], dispute)) more(dispute, "power", get(validators->rows[i], "stake"));
    set(workload, "challenged", 1);
    deadline_drop(t, CLOCK_OBJECTION, get(execution, "until_ms"), RESULT_FINAL, key, 32);
    set(execution, "until_ms", closes);
    deadline_set(t, CLOCK_OBJECTION, closes, TASK_VOTE_END, key, 32);
    answers_until(t, get_bytes(workload, "node"), get_bytes(execution, "operator"), later(closes, 1));
    return OK;
}

verdict dispute_vote_cast(struct twin *t)
{
    struct fact *dispute = facts_by_id(&t->facts, "task_dispute", bytes(t, "workload"));
    const struct fact *validator = row_of(t, "validator", t->author);
    struct key k = key_pair(bytes(t, "workload"), t->author);
    const struct fact *vote = facts_find(&t->facts, "task_vote", &k);
    if (!dispute) return unmet("TASK_UNDISPUTED");
    if (!may_vote(validator, dispute)) return NOT_AUTHORISED;
    if (vote) return get(vote, "wrong") == number(t, "wrong") ? NO_EFFECT : CONFLICT;
    set(facts_make(&t->facts, "task_vote", &k), "wrong", number(t, "wrong"));
    more(dispute, number(t, "wrong") ? "wrong" : "right", get(validator, "stake"));
    return OK;
}

void task_vote_end(struct twin *t, const uint8_t *subject)
{
    const struct fact_table *votes = facts_table(&t->facts, "task_vote");
    struct fact *dispute = facts_by_id(&t->facts, "task_dispute", subject);
    const struct fact *workload = facts_by_id(&t->facts, "workload", subject);
    const uint8_t *operator= get_bytes(facts_by_id(&t->facts, "execution", subject), "operator");
    uint64_t wrong = get(dispute, "wrong"), right = get(dispute, "right"), bond = get(dispute, "bond");
    enum sight ending = 3 * (wrong + right) < get(dispute, "power") ? VOTE_UNATTENDED : wrong > right ? VOTED_WRONG : wrong < right ? VOTED_RIGHT : VOTE_TIED;
    uint64_t costs = ending == VOTED_RIGHT ? basis_points(bond, setting(t, "slash_accusation_bps")) : 0;
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    uint64_t fee = 0;
    for (uint32_t i = 0; i < validators->cnt && ending != VOTED_WRONG; i++)
        if (may_vote(validators->rows[i], dispute)) fee = smaller(fee + 2 * least_reward(t), bond - costs);
    more(supply(t), "shared", fee);
    if (fee) epoch_due(t);
    saw(t, ending);
    facts_drop(&t->facts, "task_dispute", dispute);
    for (uint32_t i = votes->cnt; i--;)
        if (same(votes->rows[i]->key.bytes, subject)) facts_drop(&t->facts, "task_vote", votes->rows[i]);
    credit(t, operator, costs);
    credit(t, get_bytes(workload, "submitter"), bond - costs - fee);
    if (ending == VOTED_WRONG && !(v6(t) && get(workload, "kind") == KIND_LINUX))
        worker_slashed(t, get_bytes(workload, "node"), operator, setting(t, "slash_vote_bps"));
    (ending == VOTED_WRONG ? result_refuted : result_final)(t, subject);
}
