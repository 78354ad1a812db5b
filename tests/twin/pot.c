/* pot.c: pay for storage under protocol 3.0.0: gathering, one receipt per period, draws and fines. */
#include "tests/twin/rules_v4.h"

enum { IDLE, UNSIGNED, DRAWING, PROVING }; /* pot.stage */
enum { DRAWS = 7, AT_ONCE = 256, PAGE = 4096 };

static const uint8_t nobody[32];

static uint64_t part(uint64_t total, uint64_t a, uint64_t b)
{
    return a >= b ? total : (uint64_t)((wide)total * a / b);
}

static void add(struct fact *pot, const char *column, uint64_t amount)
{
    set(pot, column, later(get(pot, column), amount));
}

/* For missed and voided, which never exceed draws. */
static void count_draws(struct fact *pot, const char *column, uint64_t n)
{
    set(pot, column, smaller(get(pot, column) + n, get(pot, "draws")));
}

/* ---- rows ---- */

static struct fact *pot_of(struct twin *t, const uint8_t *node)
{
    return facts_by_id(&t->facts, "pot", node);
}

struct fact *pot_made(struct twin *t, const uint8_t *node, uint64_t collected_ms)
{
    struct key k = key_of(node, 32);
    struct fact *pot = pot_of(t, node);
    if (pot) return pot;
    pot = facts_make(&t->facts, "pot", &k);
    set(pot, "collected_ms", collected_ms);
    set(pot, "due_ms", later(collected_ms, setting(t, "collect_ms")));
    return pot;
}

static struct key draw_key(const struct fact *pot, uint64_t i)
{
    struct key k = pot->key;
    key_number(&k, i, 1);
    return k;
}

static struct fact *draw_of(struct twin *t, const struct fact *pot, uint64_t i)
{
    struct key k = draw_key(pot, i);
    return facts_find(&t->facts, "draw", &k);
}

static uint32_t open_draws(struct twin *t, const struct fact *pot)
{
    const struct fact_table *draws = facts_table(&t->facts, "draw");
    uint32_t n = 0;
    for (uint32_t i = 0; i < draws->cnt; i++) n += same(draws->rows[i]->key.bytes, pot->key.bytes);
    return n;
}

/* Erases the draws that have asked for a chunk, or all if that is NULL, and returns their number. */
static uint32_t erase_draws(struct twin *t, const struct fact *pot, const uint8_t *chunk)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < DRAWS; i++) {
        struct fact *draw = draw_of(t, pot, i);
        if (!draw || (chunk && !(get(draw, "asked") && same(get_bytes(draw, "chunk"), chunk)))) continue;
        facts_drop(&t->facts, "draw", draw);
        n++;
    }
    return n;
}

void settle_pots(struct twin *t)
{
    const struct fact_table *pots = facts_table(&t->facts, "pot"), *holdings = facts_table(&t->facts, "holding");
    for (uint32_t i = 0; i < pots->cnt; i++) {
        set(pots->rows[i], "bytes", 0);
        set(pots->rows[i], "open", open_draws(t, pots->rows[i]));
    }
    for (uint32_t i = 0; i < holdings->cnt; i++)
        more(pot_of(t, holdings->rows[i]->key.bytes + 32), "bytes", get(holdings->rows[i], "bytes"));
}

static void credit(struct twin *t, const uint8_t *node, uint64_t units)
{
    struct fact *pot = pot_of(t, node);
    if (pot && get(node_of(t, node), "status") != CLOSED)
        more(pot, "funds", units);
    else
        more(supply(t), "treasury", units);
}

static void become_idle(struct fact *pot)
{
    static const char *const numbers[] = {"stage", "before_ms", "kept", "dropped", "draws", "missed", "voided"};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) set(pot, numbers[i], 0);
    put_zero(pot, "receipt");
    put_zero(pot, "seed");
}

static void close_pot(struct twin *t, struct fact *pot)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", get_bytes(pot, "receipt"));
    uint64_t reward = get(receipt, "reward"), dropped = get(pot, "dropped");
    uint64_t draws = get(pot, "draws"), missed = get(pot, "missed");
    struct fact *proven = !missed && get(pot, "kept") && get(pot, "voided") < draws ? service_of(t, pot->key.bytes) : NULL;
    if (proven) set(proven, "proven_month", get(economy(t), "month"));
    if (missed) service_counts(t, pot->key.bytes, "faults", 1);
    uint64_t lost = dropped ? part(reward, dropped, later(dropped, get(pot, "kept"))) : 0;
    reward -= lost;
    bool late = get(receipt, "signed_ms") > later(get(pot, "collected_ms"), setting(t, "answer_ms"));
    if (late && missed) saw(t, FINE_HALVED);
    add(pot, "fine", capped((wide)(late ? 1 : 2) * part(reward, missed, draws)));
    uint64_t deferred = part(reward, smaller(get(pot, "voided"), draws - missed), draws);
    reward -= deferred;
    credit(t, pot->key.bytes, deferred);
    uint64_t fined = smaller(get(pot, "fine"), reward);
    reward -= fined;
    less(pot, "fine", fined);
    add(pot, "forfeited", lost + fined);
    more(supply(t), "treasury", lost + fined);
    if (lost) saw(t, LOSS_DEDUCTED);
    if (deferred) saw(t, DRAW_VOIDED);
    if (fined) saw(t, FINED);
    set(receipt, "reward", reward);
    set(receipt, "state", 2);
    if (reward == 0) facts_drop(&t->facts, "receipt", receipt);
    become_idle(pot);
}

/* ---- earning ---- */

static uint64_t pages_of(struct twin *t, const struct fact *replica)
{
    return (paid_bytes(get(chunk_of(t, replica->key.bytes), "size"), 1) + PAGE - 1) / PAGE;
}

static uint64_t seconds(const struct fact *replica, uint64_t from, uint64_t to)
{
    from = larger(from, get(replica, "earns_ms"));
    return to > from ? to / 1000 - from / 1000 : 0;
}

static uint64_t seconds_in_receipt(const struct fact *replica, const struct fact *pot)
{
    return seconds(replica, get(pot, "before_ms"), get(pot, "collected_ms"));
}

void pot_loses(struct twin *t, struct fact *replica, bool lost)
{
    struct fact *pot = pot_of(t, replica->key.bytes + 32);
    const struct fact *chunk = chunk_of(t, replica->key.bytes);
    bool deleted = is_to_go(t, chunk) || t->displacing;
    uint64_t pages = pages_of(t, replica), stage = get(pot, "stage");
    if (!deleted) add(pot, "lost", pages * seconds(replica, get(pot, "collected_ms"), t->now));
    uint32_t asked = erase_draws(t, pot, chunk->key.bytes);
    if (asked) {
        count_draws(pot, deleted ? "voided" : "missed", asked);
        if (open_draws(t, pot) == 0) close_pot(t, pot);
    } else if (!deleted && (stage == UNSIGNED || stage == DRAWING)) {
        add(pot, "dropped", pages * seconds_in_receipt(replica, pot));
        if (stage == DRAWING && lost && live_of(t, chunk) <= rf_of(t, chunk)) count_draws(pot, "missed", 1);
    }
    set(replica, "earns_ms", 0);
}

void weight_restored(struct twin *t, struct fact *replica, uint64_t earned_ms, uint64_t suspect_ms)
{
    struct fact *pot = pot_of(t, replica->key.bytes + 32);
    set(replica, "earns_ms", 0);
    if (!get(replica, "earns")) return;
    uint64_t n = minus(suspect_ms / 1000, larger(earned_ms, get(pot, "collected_ms")) / 1000);
    set(pot, "lost", minus(get(pot, "lost"), pages_of(t, replica) * n));
    set(replica, "earns_ms", t->now - 1000 * n);
    if (n) saw(t, WEIGHT_RESTORED);
}

void draws_answered(struct twin *t, const struct fact *replica)
{
    struct fact *pot = pot_of(t, replica->key.bytes + 32);
    if (!pot || erase_draws(t, pot, replica->key.bytes) == 0) return;
    saw(t, DRAW_ANSWERED);
    if (open_draws(t, pot) == 0) close_pot(t, pot);
}

/* ---- gathering ---- */

static bool is_insolvent(struct twin *t, const struct fact *lease)
{
    return (wide)get(lease, "funds") * parts < lease_now(t, lease).used && (get(lease, "over") || get(lease, "bytes") == 0);
}

static uint64_t amount_of(struct twin *t, const struct fact *holding)
{
    const struct fact *lease = lease_of(t, holding->key.bytes);
    struct lease_now now = lease_now(t, lease);
    uint64_t earned = capped(earned_until(holding, now.index) / parts), owed = capped((now.used + parts - 1) / parts);
    uint64_t funds = get(lease, "funds");
    if (is_insolvent(t, lease)) return part(funds, earned, owed);
    if (owed > funds) earned = minus(earned, part(owed - funds, get(holding, "bytes"), get(lease, "bytes")));
    return smaller(funds, earned);
}

static uint64_t gather(struct twin *t, struct fact *holding, bool expiring)
{
    struct fact *lease = lease_of(t, holding->key.bytes);
    lease_settled(t, lease);
    holding_settled(holding, lease);
    uint64_t amount = amount_of(t, holding);
    bool insolvent = is_insolvent(t, lease);
    bool ends = get(holding, "bytes") == 0 && (insolvent || expiring || used_of(holding) < ((wide)amount + 1) * parts);
    wide taken = ends || insolvent ? used_of(holding) : (wide)amount * parts;
    if (amount < used_of(holding) / parts) saw(t, insolvent ? INSOLVENT_GATHERED : UNFUNDED_GATHERED);
    set_used(lease, used_of(lease) - taken);
    set_used(holding, used_of(holding) - taken);
    less(lease, "funds", amount);
    set(holding, "paid_ms", t->now);
    if (ends) facts_drop(&t->facts, "holding", holding);
    return amount;
}

void holding_expires(struct twin *t, struct fact *holding)
{
    struct key k = holding->key;
    credit(t, k.bytes + 32, gather(t, holding, true));
    saw(t, HOLDING_EXPIRED);
}

/* ---- collecting ---- */

static void issue_receipt(struct twin *t, struct fact *pot, struct debt *debt)
{
    uint64_t per_draw = 16 * price_in_force(t, "storage_price");
    debt->reward = get(pot, "funds");
    uint64_t draws = per_draw ? smaller(DRAWS, (debt->reward + per_draw - 1) / per_draw) : DRAWS;
    for (uint64_t i = 0; i < draws; i++) {
        struct key k = draw_key(pot, i);
        facts_make(&t->facts, "draw", &k);
    }
    if (draws > 1) saw(t, SEVERAL_DRAWS);
    put_bytes(pot, "receipt", receipt_new(t, debt)->key.bytes, 32);
    set(pot, "funds", 0);
    set(pot, "draws", draws);
    set(pot, "stage", UNSIGNED);
    set(pot, "before_ms", get(pot, "collected_ms"));
    set(pot, "dropped", get(pot, "lost"));
    set(pot, "collected_ms", t->now);
    set(pot, "due_ms", later(larger(get(pot, "due_ms"), t->now), setting(t, "collect_ms")));
    set(pot, "lost", 0);
    set(pot, "gather_ms", 0);
    put_zero(pot, "cursor");
}

verdict reward_collected(struct twin *t)
{
    const struct fact_table *holdings = facts_table(&t->facts, "holding");
    const struct fact *node = node_of(t, t->author);
    struct fact *pot = pot_of(t, t->author), *piece[AT_ONCE];
    if (!same(t->author, bytes(t, "node"))) return NOT_AUTHORISED;
    if (!node) return unmet("NODE_UNKNOWN");
    if (get(node, "status") == CLOSED) return unmet("NODE_CLOSED");
    if (get(node, "status") == BANNED) return unmet("NODE_BANNED");
    if (!pot) return unmet("HOLDING_UNKNOWN");
    if (get(pot, "stage") != IDLE) return unmet("RECEIPT_PENDING");
    if (later(t->now, setting(t, "collect_ms")) < get(pot, "due_ms")) return unmet("RECEIPT_EARLY");

    bool resumes = get(pot, "gather_ms") && t->now < later(get(pot, "gather_ms"), setting(t, "answer_ms"));
    bool last = true, earned = get(pot, "funds") != 0;
    uint32_t n = 0;
    for (uint32_t i = 0; i < holdings->cnt && last; i++) {
        const uint8_t *key = holdings->rows[i]->key.bytes;
        if (!same(key + 32, t->author) || (resumes && memcmp(key, get_bytes(pot, "cursor"), 32) <= 0)) continue;
        last = n < AT_ONCE;
        if (last) piece[n++] = holdings->rows[i];
    }
    for (uint32_t i = 0; i < n; i++) earned |= amount_of(t, piece[i]) != 0;
    struct debt debt = {.kind = 1, .since_ms = get(pot, "collected_ms"), .workload = nobody, .node = t->author, .payer = nobody};
    if (last && !earned) return unmet("REWARD_TOO_SMALL");
    if (last && receipt_known(t, &debt)) return LIMIT;

    if (resumes) saw(t, GATHER_CONTINUED);
    if (!last) put_bytes(pot, "cursor", piece[n - 1]->key.bytes, 32);
    if (!last && !resumes) set(pot, "gather_ms", t->now);
    for (uint32_t i = 0; i < n; i++) more(pot, "funds", gather(t, piece[i], false));
    if (last) issue_receipt(t, pot, &debt);
    return OK;
}

bool is_pooled(const struct fact *receipt)
{
    return get(receipt, "kind") == 1 && is_zero(get_bytes(receipt, "payer"));
}

void pooled_receipt_expires(struct twin *t, struct fact *receipt)
{
    struct fact *pot = pot_of(t, get_bytes(receipt, "node"));
    credit(t, pot->key.bytes, get(receipt, "reward"));
    saw(t, get(receipt, "state") == 0 ? POT_UNSIGNED : POT_UNCLAIMED);
    if (get(receipt, "state") == 0) {
        set(pot, "collected_ms", get(pot, "before_ms"));
        add(pot, "lost", get(pot, "dropped"));
        erase_draws(t, pot, NULL);
        become_idle(pot);
    }
    facts_drop(&t->facts, "receipt", receipt);
}

/* ---- drawing ---- */

void pot_signed(struct twin *t, const struct fact *receipt)
{
    set(pot_of(t, get_bytes(receipt, "node")), "stage", DRAWING);
    deadline_set(t, CLOCK_OBJECTION, later(clock_now(t), 1), POT_DRAW, get_bytes(receipt, "node"), 32);
}

static void take_part(struct twin *t, struct fact *pot, const struct fact *replica)
{
    uint64_t weight = pages_of(t, replica) * (seconds_in_receipt(replica, pot) + 1);
    add(pot, "kept", weight);
    for (uint64_t i = 0; i < get(pot, "draws"); i++) {
        struct key text = key_pair(get_bytes(pot, "seed"), replica->key.bytes);
        uint8_t hash[32];
        key_number(&text, i / 4, 1);
        dsdn_tagged("dsdn/draw/3", text.bytes, text.len, hash);
        if ((wide)dsdn_load64(hash + 8 * (i % 4)) * get(pot, "kept") >> 64 < weight)
            put_bytes(draw_of(t, pot, i), "chunk", replica->key.bytes, 32);
    }
}

static void challenge_next(struct twin *t, const struct fact *pot, uint64_t i)
{
    struct key k = draw_key(pot, i);
    deadline_set(t, CLOCK_TIME, t->now, POT_CHALLENGE, k.bytes, k.len);
}

void pot_draw(struct twin *t, const uint8_t *subject)
{
    struct fact *pot = pot_of(t, subject), *replica;
    const uint8_t *after = subject + 32;
    if (get(pot, "stage") != DRAWING) return;
    if (is_zero(after)) {
        after = NULL;
        struct key text = key_pair(t->origin.hash, get_bytes(pot, "receipt"));
        uint8_t seed[32];
        dsdn_tagged("dsdn/draw-seed/3", text.bytes, text.len, seed);
        put_bytes(pot, "seed", seed, 32);
    }
    for (uint32_t visited = 0; (replica = next_replica(t, subject, after)); visited++) {
        if (visited == AT_ONCE) {
            struct key k = key_pair(subject, after);
            deadline_set(t, CLOCK_TIME, t->now, POT_DRAW, k.bytes, k.len);
            saw(t, DRAW_CONTINUED);
            return;
        }
        after = replica->key.bytes;
        if (get(replica, "earns") && !is_to_go(t, chunk_of(t, after))) take_part(t, pot, replica);
    }
    if (get(pot, "kept")) {
        challenge_next(t, pot, 0);
        return;
    }
    erase_draws(t, pot, NULL);
    close_pot(t, pot);
}

void pot_challenge(struct twin *t, const uint8_t *subject)
{
    struct fact *pot = pot_of(t, subject), *draw = draw_of(t, pot, subject[32]);
    if (get(pot, "stage") != DRAWING) return;
    struct fact *replica = draw ? facts_by_pair(&t->facts, "replica", get_bytes(draw, "chunk"), subject) : NULL;
    if (replica && get(replica, "state") == LIVE && get(replica, "earns")) {
        set(draw, "asked", 1);
        challenge(t, replica, get_bytes(pot, "seed"));
    } else if (draw) {
        count_draws(pot, "voided", 1);
        facts_drop(&t->facts, "draw", draw);
    }
    if (subject[32] + 1u < get(pot, "draws"))
        challenge_next(t, pot, subject[32] + 1u);
    else if (open_draws(t, pot))
        set(pot, "stage", PROVING);
    else
        close_pot(t, pot);
}
