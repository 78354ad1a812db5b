/* chain.c: docs/rules/chain.md, "Accounts and stake". */
#include "tests/twin/rules_v6.h"

#include <stdlib.h>

static const uint8_t nobody[32];
enum { UNBONDING_ENTRIES = 16, VALIDATORS = 4096 };

static uint64_t product(uint64_t a, uint64_t b, uint64_t divisor)
{
    return (uint64_t)((wide)a * b / divisor);
}

static uint64_t product_sum(uint64_t start, uint64_t seconds) /* start + seconds in ms */
{
    wide sum = (wide)start + (wide)seconds * 1000;
    return sum > UINT64_MAX ? UINT64_MAX : (uint64_t)sum;
}

struct fact *account_of(struct twin *t, const uint8_t *address)
{
    struct key k = key_of(address, 32);
    return facts_make(&t->facts, "account", &k);
}

struct fact *supply(struct twin *t)
{
    static const struct key zero = {{0}, 1};
    return facts_make(&t->facts, "supply", &zero);
}

static struct fact *stake_row(struct twin *t, const uint8_t *beneficiary, const uint8_t *staker)
{
    return facts_by_pair(&t->facts, "stake", beneficiary, staker);
}

/* Keys of stakes and of their entries begin with beneficiary and staker. */
static bool is_entry_of(const struct fact *entry, const struct fact *stake)
{
    return memcmp(entry->key.bytes, stake->key.bytes, 64) == 0;
}

static uint64_t unbonding_of(struct twin *t, const struct fact *stake, uint32_t *entries)
{
    const struct fact_table *table = facts_table(&t->facts, "unbonding");
    uint64_t sum = 0;
    *entries = 0;
    for (uint32_t i = 0; i < table->cnt; i++)
        if (is_entry_of(table->rows[i], stake)) {
            sum += get(table->rows[i], "amount");
            ++*entries;
        }
    return sum;
}

static uint64_t column_sum(struct twin *t, const char *table, const char *column)
{
    const struct fact_table *rows = facts_table(&t->facts, table);
    uint64_t sum = 0;
    for (uint32_t i = 0; i < rows->cnt; i++) sum += get(rows->rows[i], column);
    return sum;
}

void settle_chain(struct twin *t)
{
    if (!judged(t)) return;
    const struct fact_table *stakes = facts_table(&t->facts, "stake");
    for (uint32_t i = 0; i < stakes->cnt; i++) {
        uint32_t entries;
        set(stakes->rows[i], "unbonding", unbonding_of(t, stakes->rows[i], &entries));
        set(stakes->rows[i], "unbonding_cnt", entries);
    }
    if (v4(t)) settle_pools(t);
    set(supply(t), "balances", column_sum(t, "account", "balance"));
    set(supply(t), "staked", column_sum(t, "stake", "amount"));
    set(supply(t), "unbonding", column_sum(t, "unbonding", "amount"));
    set(supply(t), "held",
        column_sum(t, "lease", "funds") + column_sum(t, "lease", "deposits") + column_sum(t, "workload", "escrow") +
            column_sum(t, "receipt", "reward") + column_sum(t, "game", "bond") + column_sum(t, "pot", "funds") +
            column_sum(t, "proposal", "deposit") + column_sum(t, "quote", "escrow") + column_sum(t, "contract", "escrow") +
            column_sum(t, "auction", "bond") + column_sum(t, "task_dispute", "bond") + get(supply(t), "shared"));
}

void genesis_chain(struct twin *t)
{
    if (!judged(t)) return;
    uint64_t issued = 0;
    for (uint32_t i = 0; i < count(t, "allocations"); i++) {
        struct said item;
        said_item(&t->said, "allocations", i, &item);
        if (said_field(&item, "amount")->at[0] != 0) continue;
        struct fact *account = account_of(t, said_bytes(&item, "account"));
        uint64_t units = said_number(&item, "amount");
        issued += units;
        set(account, "balance", units);
        set(account, "pool", said_number(&item, "pool"));
        if (said_number(&item, "vest_start") == 0) continue;
        set(account, "vest_total", units);
        set(account, "vest_start", said_number(&item, "vest_start"));
        set(account, "vest_cliff_s", said_number(&item, "vest_cliff_s"));
        set(account, "vest_len_s", said_number(&item, "vest_len_s"));
    }
    for (uint32_t i = 0; i < count(t, "validators"); i++) {
        struct said item;
        said_item(&t->said, "validators", i, &item);
        uint64_t units = said_number(&item, "stake");
        if (said_field(&item, "stake")->at[0] != 0 || units == 0) continue;
        const uint8_t *id = said_bytes(&item, "id");
        struct key k = key_pair(id, id);
        struct fact *stake = facts_make(&t->facts, "stake", &k);
        set(stake, "amount", units);
        set(stake, "role", 2);
        account_of(t, id);
        issued += units;
    }
    set(supply(t), "issued", issued);
}

/* ---- accounts ---- */

uint64_t locked(const struct fact *account, uint64_t now)
{
    uint64_t total = get(account, "vest_total"), start = get(account, "vest_start");
    if (total == 0 || now >= product_sum(start, get(account, "vest_len_s"))) return 0;
    if (now < product_sum(start, get(account, "vest_cliff_s")) || now < start) return total;
    wide length = (wide)get(account, "vest_len_s") * 1000;
    return total - (uint64_t)((wide)total * (now - start) / length);
}

uint64_t twin_spendable(struct twin *t, uint64_t now, const uint8_t account[32])
{
    const struct fact *row = facts_by_id(&t->facts, "account", account);
    if (!row) return 0;
    uint64_t balance = get(row, "balance"), kept = locked(row, now);
    return balance > kept ? balance - kept : 0;
}

void pay_fee(struct twin *t, const uint8_t account[32], uint64_t fee)
{
    uint64_t most = twin_spendable(t, t->now, account);
    if (fee > most) fee = most;
    if (fee == 0) return;
    set(account_of(t, account), "balance", get(account_of(t, account), "balance") - fee);
    set(supply(t), "treasury", get(supply(t), "treasury") + fee);
    settle_chain(t);
}

bool rows_have_price(struct twin *t)
{
    return v2(t) && judged(t) && setting(t, "row_fee") != 0;
}

uint64_t price_of(struct twin *t, uint64_t rows)
{
    return rows_have_price(t) && !t->from_authority ? rows * setting(t, "row_fee") : 0;
}

verdict pay(struct twin *t, uint64_t rows)
{
    uint64_t price = price_of(t, rows);
    if (price > twin_spendable(t, t->now, t->author)) {
        saw(t, PRICE_TOO_HIGH);
        return unmet("BALANCE_TOO_LOW");
    }
    if (price) saw(t, PRICE_PAID);
    pay_fee(t, t->author, price);
    return OK;
}

verdict transfer(struct twin *t)
{
    uint64_t units = number(t, "amount"), fee = setting(t, "transfer_fee");
    const uint8_t *to = bytes(t, "to");
    bool links = units >= setting(t, "affinity_transfer_min");
    fee += price_of(t, (uint64_t)!facts_by_id(&t->facts, "account", to) +
                           (links && !facts_by_pair(&t->facts, "transfer_link", t->author, to)));
    if (asset(t, "amount") != 0 || asset(t, "max_fee") != 0) return unmet("ASSET_UNKNOWN");
    if (units == 0) return unmet("AMOUNT_ZERO");
    if (same(to, t->author)) return unmet("TRANSFER_SELF");
    if (fee > number(t, "max_fee")) return unmet("FEE_ABOVE_MAX");
    if (!facts_by_id(&t->facts, "account", t->author) || units + fee < units ||
        units + fee > twin_spendable(t, t->now, t->author))
        return unmet("BALANCE_TOO_LOW");
    struct fact *payer = account_of(t, t->author), *receiver = account_of(t, to);
    set(payer, "balance", get(payer, "balance") - units - fee);
    set(receiver, "balance", get(receiver, "balance") + units);
    set(supply(t), "treasury", get(supply(t), "treasury") + fee);
    if (!links) return OK;
    struct key link = key_pair(t->author, to);
    uint64_t window = setting(t, "affinity_window_ms");
    struct fact *old = facts_find(&t->facts, "transfer_link", &link);
    if (old)
        deadline_drop(t, CLOCK_TIME, later(get(old, "last_ms"), window), TRANSFER_LINK_END, link.bytes, 64);
    set(facts_make(&t->facts, "transfer_link", &link), "last_ms", t->now);
    deadline_set(t, CLOCK_TIME, later(t->now, window), TRANSFER_LINK_END, link.bytes, 64);
    return OK;
}

void transfer_link_end(struct twin *t, const uint8_t *subject)
{
    struct fact *link = facts_by_pair(&t->facts, "transfer_link", subject, subject + 32);
    if (link && later(get(link, "last_ms"), setting(t, "affinity_window_ms")) <= t->now)
        facts_drop(&t->facts, "transfer_link", link);
}

static struct key affinity_key(const uint8_t *a, const uint8_t *b)
{
    return memcmp(a, b, 32) < 0 ? key_pair(a, b) : key_pair(b, a);
}

uint64_t affinity_of(struct twin *t, const uint8_t *a, const uint8_t *b)
{
    struct key k = affinity_key(a, b);
    const struct fact *row = facts_find(&t->facts, "affinity", &k);
    return row ? get(row, "kinds") : 0;
}

verdict wallet_affinity_declared(struct twin *t)
{
    const uint8_t *a = bytes(t, "a"), *b = bytes(t, "b");
    uint64_t kind = number(t, "kind");
    if (t->from_authority ? kind == 0 : !same(t->author, a)) return NOT_AUTHORISED;
    if (same(a, b)) return unmet("AFFINITY_SELF");
    if (kind == 0 && (!given(t, "b_sig") || !embedded_verifies(t, "b_sig", b, bytes(t, "b_sig"))))
        return BAD_SIGNATURE;
    if (kind != 0 && given(t, "b_sig")) return unmet("SIGNATURE_UNEXPECTED");
    struct key k = affinity_key(a, b);
    struct fact *row = facts_find(&t->facts, "affinity", &k);
    if (row && get(row, "kinds") >> kind & 1) return NO_EFFECT;
    if (kind == 1) {
        const struct fact *node_a = node_of(t, a), *node_b = node_of(t, b);
        if (!node_a || !node_b) return unmet("NODE_UNKNOWN");
        if (!same(get_bytes(node_a, "operator"), get_bytes(node_b, "operator")))
            return unmet("AFFINITY_UNPROVEN");
    }
    if (kind == 2 && !facts_by_pair(&t->facts, "transfer_link", a, b) &&
        !facts_by_pair(&t->facts, "transfer_link", b, a))
        return unmet("AFFINITY_UNPROVEN");
    verdict v = pay(t, !row);
    if (v) return v;
    row = facts_make(&t->facts, "affinity", &k);
    set(row, "kinds", get(row, "kinds") | 1ull << kind);
    set(row, "since_ms", t->now);
    return OK;
}

/* ---- stake ---- */

const uint8_t *owner_of(const struct fact *node)
{
    return get(node, "role") == 1 ? get_bytes(node, "operator") : node->key.bytes;
}

uint64_t stake_of(struct twin *t, const uint8_t id[32], const uint8_t owner[32], uint64_t role)
{
    const struct fact *row = stake_row(t, id, owner);
    return row && get(row, "role") == role ? get(row, "amount") : 0;
}

uint64_t own_stake(struct twin *t, const uint8_t *validator)
{
    return stake_of(t, validator, validator, 2);
}

static bool anything_in(const struct fact *stake)
{
    return stake && (get(stake, "amount") > 0 || get(stake, "unbonding") > 0);
}

void epoch_due(struct twin *t)
{
    uint64_t length = setting(t, "validator_epoch_ms");
    deadline_set(t, CLOCK_TIME, (t->now / length + 1) * length, VALIDATOR_EPOCH, "", 0);
}

static void epoch_due_if_validator(struct twin *t, const struct fact *stake)
{
    if (stake && get(stake, "role") == 2 && facts_by_id(&t->facts, "validator", stake->key.bytes))
        epoch_due(t);
}

verdict stake_deposited(struct twin *t)
{
    const uint8_t *staker = bytes(t, "staker"), *beneficiary = bytes(t, "beneficiary");
    uint64_t role = number(t, "role"), units = number(t, "amount");
    if (!same(t->author, staker)) return NOT_AUTHORISED;
    if (asset(t, "amount") != 0) return unmet("ASSET_UNKNOWN");
    if (role != 1 && role != 2) return unmet("STAKE_ROLE");
    if (units == 0) return unmet("AMOUNT_ZERO");
    struct fact *stake = stake_row(t, beneficiary, staker);
    if (role == 2 && !same(staker, beneficiary)) return unmet("STAKE_OWNER");
    if (anything_in(stake) && get(stake, "role") != role) return unmet("STAKE_ROLE");
    uint64_t price = price_of(t, !stake);
    if (later(units, price) > twin_spendable(t, t->now, t->author)) return unmet("BALANCE_TOO_LOW");
    struct fact *validator = facts_by_id(&t->facts, "validator", beneficiary);
    bool comes = role == 2 && !validator &&
                 (stake ? get(stake, "amount") : 0) + units >= setting(t, "stake_min_validator");
    if (comes && facts_table(&t->facts, "validator")->cnt >= VALIDATORS) return LIMIT;
    if (v4(t) && role == 2 && is_closed(t, beneficiary)) return unmet("VALIDATOR_CLOSED");
    if (v4(t) && role == 2 && own_stake(t, beneficiary) + units > setting(t, "stake_min_validator") &&
        !within_power_limit(t, beneficiary, units))
        return unmet("POWER_TOO_HIGH");
    struct fact *account = account_of(t, t->author);
    set(account, "balance", get(account, "balance") - units);
    pay_fee(t, t->author, price);
    struct key k = key_pair(beneficiary, staker), id = key_of(beneficiary, 32);
    stake = facts_make(&t->facts, "stake", &k);
    set(stake, "role", role);
    stake_will_change(t, stake);
    set(stake, "amount", get(stake, "amount") + units);
    if (comes) set(facts_make(&t->facts, "validator", &id), "since_ms", t->now);
    if (comes && is_jailed(t, beneficiary)) set(facts_make(&t->facts, "validator", &id), "status", 2);
    if (role == 2) epoch_due(t);
    judge(t, node_of(t, beneficiary));
    return OK;
}

static struct key entry_key(const struct fact *stake, uint64_t due)
{
    struct key k = key_of(stake->key.bytes, 64);
    key_number(&k, due, 8);
    return k;
}

/* When a withdrawal is paid: after all results that the stake answers for. */
static uint64_t due_of(struct twin *t, const struct fact *stake)
{
    uint64_t due = clock_after(t, "unbonding_ms");
    return due < get(stake, "answers_ms") ? get(stake, "answers_ms") : due;
}

static void unbond(struct twin *t, struct fact *stake, uint64_t units)
{
    uint64_t due = due_of(t, stake);
    struct key k = entry_key(stake, due);
    stake_will_change(t, stake);
    set(stake, "amount", get(stake, "amount") - units);
    struct fact *entry = facts_make(&t->facts, "unbonding", &k);
    set(entry, "amount", get(entry, "amount") + units);
    deadline_set(t, CLOCK_OBJECTION, due, UNBONDING_END, k.bytes, k.len);
}

verdict stake_withdraw_requested(struct twin *t)
{
    const uint8_t *beneficiary = bytes(t, "beneficiary");
    uint64_t units = number(t, "amount");
    struct fact *stake = stake_row(t, beneficiary, t->author), *node = node_of(t, beneficiary);
    if (!stake || get(stake, "amount") == 0) return unmet("STAKE_UNKNOWN");
    if (asset(t, "amount") != 0) return unmet("ASSET_UNKNOWN");
    if (units == 0) return unmet("AMOUNT_ZERO");
    if (units > get(stake, "amount")) return unmet("STAKE_TOO_LOW");
    if (node && same(t->author, owner_of(node)) && (get(node, "cooldown_until") > t->now || get(node, "barred_until")))
        return unmet("NODE_COOLDOWN");
    struct key k = entry_key(stake, due_of(t, stake));
    if (!facts_find(&t->facts, "unbonding", &k) && get(stake, "unbonding_cnt") >= UNBONDING_ENTRIES)
        return LIMIT;
    if (v3(t) && node && same(t->author, get_bytes(node, "operator")) && get(node, "status") == ACTIVE && holds_replicas(t, node) &&
        later(get(node, "status_ms"), setting(t, "unbonding_ms")) > t->now && get(stake, "unbonding_cnt") != 0 &&
        get(stake, "amount") - units < minimum(t, node))
        return LIMIT;
    uint64_t penalty = get(stake, "role") == 2 && is_jailed(t, beneficiary) ? basis_points(units, setting(t, "slash_jailed_bps")) : 0;
    less(stake, "amount", penalty);
    more(supply(t), "treasury", penalty);
    burn_part(t, penalty);
    if (penalty) saw(t, JAIL_PENALTY);
    if (units > penalty) unbond(t, stake, units - penalty);
    epoch_due_if_validator(t, stake);
    judge(t, node);
    return OK;
}

void unbonding_end(struct twin *t, const uint8_t *subject)
{
    struct key k = key_of(subject, 72); /* beneficiary, staker, due */
    struct fact *entry = facts_find(&t->facts, "unbonding", &k);
    if (!entry) return;
    const struct fact *node = node_of(t, subject);
    const char *delay = NULL;
    if (!v3(t) && same(subject, subject + 32) && validator_answers(t, subject)) {
        delay = "validator_epoch_ms";
    } else if (game_against(t, subject, subject + 32) || pledges_of(t, subject)) {
        saw(t, game_against(t, subject, subject + 32) ? STAKE_HELD : HELD_FOR_PLEDGE);
        delay = "turn_ms";
    }
    uint64_t paid = delay ? 0 : get(entry, "amount");
    if (!delay && node && get(node, "liable_cnt") && same(get_bytes(node, "operator"), subject + 32)) {
        paid = smaller(paid, minus(slashable(t, node), reserve_of(t, node)));
        if (paid < get(entry, "amount")) delay = "leave_ms";
        if (delay) saw(t, paid ? PAID_BUT_RESERVE : HELD_FOR_REPLICAS);
    }
    if (paid || !delay) more(account_of(t, subject + 32), "balance", paid);
    less(entry, "amount", paid);
    if (delay)
        deadline_set(t, CLOCK_OBJECTION, clock_after(t, delay), UNBONDING_END, subject, 72);
    else
        facts_drop(&t->facts, "unbonding", entry);
}

/* ---- validators ---- */

struct rank {
    uint64_t power;
    struct fact *validator;
};

static int rank_order(const void *a, const void *b)
{
    const struct rank *x = a, *y = b;
    if (x->power != y->power) return x->power > y->power ? -1 : 1;
    return memcmp(x->validator->key.bytes, y->validator->key.bytes, 32);
}

void validator_epoch(struct twin *t, const uint8_t *subject)
{
    static struct rank ranks[VALIDATORS];
    struct fact_table *validators = facts_table(&t->facts, "validator");
    uint32_t n = 0;
    (void)subject;
    if (setting(t, "duty_ms") == 0) validators_share(t);
    for (uint32_t i = validators->cnt; i--;) {
        struct fact *validator = validators->rows[i];
        uint64_t own = own_stake(t, validator->key.bytes);
        set(validator, "stake", own + get(row_of(t, "delegation_pool", validator->key.bytes), "bonded"));
        if (own < setting(t, "stake_min_validator") || is_closed(t, validator->key.bytes))
            facts_drop(&t->facts, "validator", validator);
        else if (get(validator, "status") != 2)
            ranks[n++] = (struct rank){get(validator, "stake"), validator};
    }
    qsort(ranks, n, sizeof *ranks, rank_order);
    for (uint32_t i = 0; i < n; i++) {
        struct fact *validator = ranks[i].validator;
        uint64_t status = i < setting(t, "max_validators");
        if (get(validator, "status") != status) set(validator, "since_ms", t->now);
        set(validator, "status", status);
    }
}

/* ---- faults ---- */

/* Evidence of a kind is looked at in two steps: its shape and the rows that it names; then what it proves. */
struct accusation {
    uint8_t named[44]; /* what is named: makes the fault one of its kind */
    uint32_t named_len;
    const char *bps; /* parameter; NULL: nothing is slashed */
};

static void name(struct accusation *a, const void *bytes, uint32_t len)
{
    memcpy(a->named + a->named_len, bytes, len);
    a->named_len += len;
}

static void name_time(struct accusation *a, uint64_t time)
{
    uint8_t le[8];
    dsdn_store64(le, time);
    name(a, le, 8);
}

uint64_t heard_of(struct twin *t, const struct fact *node)
{
    uint64_t seen = get(node, "last_seen_ms"), since = get(node, "status_ms");
    uint64_t heard = seen > since ? seen : since, resumed = get(head(t), "resumed_ms");
    return minus(larger(heard, resumed), get(node, "heard_outage_ms"));
}

static verdict liveness(struct twin *t, struct accusation *a)
{
    if (length(t, "evidence")) return unmet("EVIDENCE_SHAPE");
    const struct fact *node = node_of(t, bytes(t, "target"));
    if (!node) return unmet("NODE_UNKNOWN");
    if (get(node, "status") != ACTIVE) return unmet("NODE_STATUS");
    name_time(a, heard_of(t, node));
    a->bps = "slash_liveness_bps";
    return OK;
}

static verdict liveness_proven(struct twin *t)
{
    uint64_t heard = heard_of(t, node_of(t, bytes(t, "target")));
    return minus(clock_now(t), heard) < setting(t, "liveness_timeout_ms") ? unmet("EVIDENCE_NOT_PROVEN") : OK;
}

enum { SERVED = 32 + 4 + 32 + 64 }; /* chunk, leaf, served, signature; the path is behind them */

static verdict corruption(struct twin *t, struct accusation *a)
{
    const uint8_t *e = bytes(t, "evidence");
    uint32_t len = length(t, "evidence");
    if (len < SERVED + 32 || (len - SERVED) % 32 != 0 || (len - SERVED) / 32 > 64)
        return unmet("EVIDENCE_SHAPE");
    if (!node_of(t, bytes(t, "target"))) return unmet("NODE_UNKNOWN");
    if (!chunk_of(t, e)) return unmet("CHUNK_UNKNOWN");
    const struct fact *replica = facts_by_pair(&t->facts, "replica", e, bytes(t, "target"));
    if (v3(t) && !replica) return unmet("REPLICA_UNKNOWN");
    if (v3(t) && get(replica, "state") == ASSIGNED) return unmet("REPLICA_STATE");
    name(a, e, 36);
    a->bps = "slash_corruption_bps";
    return OK;
}

static verdict corruption_proven(struct twin *t)
{
    const uint8_t *e = bytes(t, "evidence");
    const struct fact *chunk = chunk_of(t, e);
    uint8_t text[32 + 68], digest[32];
    memcpy(text, t->genesis, 32);
    memcpy(text + 32, e, 68);
    dsdn_tagged("dsdn/served/1", text, sizeof text, digest);
    if (!dsdn_verify(t->keys, bytes(t, "target"), digest, e + 68)) return BAD_SIGNATURE;
    enum { LEAF = 262144 }; /* under 3.0.0 */
    if (v3(t) && is_zero(get_bytes(chunk, "content")) && get(chunk, "leaf_size") != LEAF) return unmet("EVIDENCE_NOT_PROVEN");
    return path_leads(e + SERVED, (length(t, "evidence") - SERVED) / 32, dsdn_load32(e + 32),
                      v3(t) ? (get(chunk, "size") + LEAF - 1) / LEAF : leaves_of(chunk), get_bytes(chunk, "leaf_root")) &&
                   !same(e + SERVED, e + 36)
               ? OK
               : unmet("EVIDENCE_NOT_PROVEN");
}

static verdict repetition(struct twin *t, struct accusation *a)
{
    if (length(t, "evidence")) return unmet("EVIDENCE_SHAPE");
    const struct fact *node = node_of(t, bytes(t, "target"));
    if (!node) return unmet("NODE_UNKNOWN");
    if (get(node, "status") == BANNED) return NO_EFFECT;
    name_time(a, get(node, "fault1_ms"));
    return OK;
}

static verdict repetition_proven(struct twin *t)
{
    uint64_t third = get(node_of(t, bytes(t, "target")), "fault3_ms");
    return third == 0 || t->now - third > setting(t, "fault_window_ms") ? unmet("EVIDENCE_NOT_PROVEN") : OK;
}

/* A double sign of version 1: set_id, sequence, and twice a batch hash and its signature.  Of version 2:
 * set_id, and twice a header and its signature. */
enum {
    HEADER = 225,
    HEADER_SEQUENCE = 4 + 1 + 32, /* behind magic, format and genesis */
    HEADER_PUBLISHER = HEADER_SEQUENCE + 8 + 32 + 8 + 8 + 48 + 12,
    SIGNED = HEADER + 64
};

struct votes {
    const uint8_t *sequence, *signatures[2];
    uint8_t hashes[2][32];
};

/* False when the evidence does not have its shape. */
static bool votes(struct twin *t, struct votes *v)
{
    const uint8_t *e = bytes(t, "evidence");
    if (length(t, "evidence") != (v2(t) ? 4 + 2 * SIGNED : 12 + 2 * 96)) return false;
    v->sequence = e + 4 + (v2(t) ? HEADER_SEQUENCE : 0);
    for (unsigned i = 0; i < 2; i++) {
        if (!v2(t)) {
            memcpy(v->hashes[i], e + 12 + 96 * i, 32);
            v->signatures[i] = e + 12 + 96 * i + 32;
            continue;
        }
        const uint8_t *header = e + 4 + SIGNED * i;
        if (memcmp(header, "DSDB", 4) != 0 || header[4] != 1 || !same(header + 5, t->genesis)) return false;
        if (memcmp(header + HEADER_SEQUENCE, v->sequence, 8) != 0) return false;
        dsdn_tagged("dsdn/batchid/1", header, HEADER, v->hashes[i]);
        v->signatures[i] = header + HEADER;
    }
    return memcmp(v->hashes[0], v->hashes[1], 32) < 0;
}

static verdict double_sign(struct twin *t, struct accusation *a)
{
    const uint8_t *target = bytes(t, "target");
    struct votes v;
    if (!votes(t, &v)) return unmet("EVIDENCE_SHAPE");
    const struct fact *stake = stake_row(t, target, target);
    if (!facts_by_id(&t->facts, "validator", target) && !(stake && get(stake, "role") == 2))
        return unmet("VALIDATOR_UNKNOWN");
    name(a, bytes(t, "evidence"), 4);
    name(a, v.sequence, 8);
    a->bps = "slash_double_sign_bps";
    return OK;
}

static verdict double_sign_proven(struct twin *t)
{
    const uint8_t *first = bytes(t, "evidence") + 4 + HEADER_PUBLISHER;
    bool takeover = v2(t) && same(first, nobody);
    struct votes v;
    votes(t, &v);
    if (v2(t) && takeover != same(first + SIGNED, nobody)) return unmet("EVIDENCE_NOT_PROVEN");
    for (unsigned i = 0; i < 2; i++) {
        uint8_t text[32 + 4 + 8 + 32], digest[32]; /* genesis, set_id, sequence, batch hash */
        memcpy(text, t->genesis, 32);
        memcpy(text + 32, bytes(t, "evidence"), 4);
        memcpy(text + 36, v.sequence, 8);
        memcpy(text + 44, v.hashes[i], 32);
        dsdn_tagged("dsdn/qcert/1", text, sizeof text, digest);
        if (!dsdn_verify(t->keys, bytes(t, "target"), digest, v.signatures[i])) return BAD_SIGNATURE;
    }
    saw(t, takeover ? SIGNED_TAKEOVERS : v2(t) ? SIGNED_HEADERS : SIGNED_HASHES);
    return OK;
}

/* What a fault takes of a stake and of each of its entries: it goes to the treasury, or is only told. */
static uint64_t slash(struct twin *t, struct fact *stake, uint64_t bps, bool only_tell)
{
    const struct fact_table *entries = facts_table(&t->facts, "unbonding");
    uint64_t sum = 0;
    if (!only_tell) stake_will_change(t, stake);
    for (uint32_t i = 0; i <= entries->cnt; i++) {
        struct fact *row = i < entries->cnt ? entries->rows[i] : stake;
        if (row != stake && !is_entry_of(row, stake)) continue;
        uint64_t share = product(get(row, "amount"), bps, 10000);
        sum += share;
        if (!only_tell) set(row, "amount", get(row, "amount") - share);
    }
    if (!only_tell) set(supply(t), "treasury", get(supply(t), "treasury") + sum);
    return sum;
}

uint64_t validator_slashed(struct twin *t, const uint8_t *validator, uint64_t own_bps, uint64_t delegated_bps)
{
    struct fact *stake = stake_row(t, validator, validator);
    uint64_t sum = stake ? slash(t, stake, own_bps, false) : 0;
    if (sum >= basis_points(setting(t, "stake_min_validator"), own_bps) / 2) sum += pots_slashed(t, validator, delegated_bps);
    epoch_due_if_validator(t, stake);
    burn_part(t, sum);
    return sum;
}

uint64_t slash_validator(struct twin *t, const uint8_t *validator, const char *bps)
{
    uint64_t sum = validator_slashed(t, validator, setting(t, bps), strcmp(bps, "slash_double_sign_bps") ? 0 : setting(t, bps));
    if (stake_row(t, validator, validator)) judge(t, node_of(t, validator));
    return sum;
}

uint64_t stake_slashed(struct twin *t, const uint8_t *id, const uint8_t *operator, uint64_t bps)
{
    struct fact *stake = stake_row(t, id, operator);
    epoch_due_if_validator(t, stake);
    return stake ? slash(t, stake, bps, false) : 0;
}

uint64_t operator_slashed(struct twin *t, const uint8_t *id, const uint8_t *operator, uint64_t bps)
{
    struct fact *node = node_of(t, id);
    uint64_t taken = stake_slashed(t, id, operator, bps);
    if (node && same(get_bytes(node, "operator"), operator)) fault(t, node);
    return taken;
}

verdict slash_evidence_submitted(struct twin *t)
{
    static const struct {
        verdict (*names)(struct twin *, struct accusation *);
        verdict (*proven)(struct twin *);
    } kinds[6] = {[1] = {liveness, liveness_proven},
                  [2] = {corruption, corruption_proven},
                  [3] = {repetition, repetition_proven},
                  [5] = {double_sign, double_sign_proven}};
    uint64_t kind = number(t, "kind");
    const uint8_t *target = bytes(t, "target");
    struct accusation a = {.named_len = 0};
    if (!kinds[kind].names) return unmet("EVIDENCE_KIND");
    verdict v = kinds[kind].names(t, &a);
    if (!v && !v2(t)) v = kinds[kind].proven(t);
    if (v) return v;
    uint8_t text[33 + sizeof a.named], id[32];
    memcpy(text, target, 32);
    text[32] = (uint8_t)kind;
    memcpy(text + 33, a.named, a.named_len);
    dsdn_tagged("dsdn/evidence/1", text, 33 + a.named_len, id);
    if (facts_by_id(&t->facts, "evidence", id)) return unmet("EVIDENCE_USED");
    struct fact *node = node_of(t, target);
    struct fact *stake = stake_row(t, target, node && kind != 5 ? owner_of(node) : target); /* accountable */
    if (a.bps && !anything_in(stake)) return unmet("STAKE_UNKNOWN");
    uint64_t slashed = a.bps ? slash(t, stake, setting(t, a.bps), true) : 0;
    if (v2(t)) {
        v = kinds[kind].proven(t);
        if (!v) v = pay(t, slashed < setting(t, "row_fee"));
        if (v) return v;
        if (kind == 1) saw(t, get(head(t), "outage_ms") ? SILENT_AFTER_OUTAGE : NODE_SILENT);
        if (kind == 2 && v3(t)) saw(t, CORRUPTION_SLASHED);
    }
    if (a.bps) {
        uint64_t bps = setting(t, a.bps);
        slashed = get(stake, "role") == 2 ? validator_slashed(t, target, bps, kind == 5 ? bps : 0) : slash(t, stake, bps, false);
        if (node) fault(t, node);
        if (kind == 5) close_key(t, target);
        if (kind == 5 && v4(t)) saw(t, DOUBLE_SIGN_CLOSED);
    } else {
        repeated(t, node);
        if (stake && get(stake, "amount") > 0) unbond(t, stake, get(stake, "amount"));
    }
    epoch_due_if_validator(t, stake);
    struct key k = key_of(id, 32);
    struct fact *row = facts_make(&t->facts, "evidence", &k);
    put_bytes(row, "target", target, 32);
    set(row, "kind", kind);
    set(row, "slashed", slashed);
    set(row, "time_ms", t->now);
    set(row, "ordinal", t->ordinal);
    return OK;
}
