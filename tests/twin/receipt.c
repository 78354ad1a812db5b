/* receipt.c: docs/rules/receipts.md, "Receipts" and "The validators' part": from what is owed to what is paid. */
#include "tests/twin/rules_v5.h"

static const uint8_t nobody[32];
enum { OPEN, SIGNED, CLAIMABLE, CLAIMED, PAID };
enum { STORAGE = 1, COMPUTING };
enum { STEPS = 256, BLOCK = 1024 };

static struct key receipt_key(struct twin *t, const struct debt *debt)
{
    uint8_t text[32 + 32 + 8], hash[32];
    memcpy(text, debt->workload, 32);
    memcpy(text + 32, debt->node, 32);
    dsdn_store64(text + 64, t->now);
    dsdn_tagged("dsdn/receipt/2", text, sizeof text, hash);
    return key_of(hash, 32);
}

bool receipt_known(struct twin *t, const struct debt *debt)
{
    struct key k = receipt_key(t, debt);
    return facts_find(&t->facts, "receipt", &k) != NULL;
}

static void lasts_anew(struct twin *t, struct fact *receipt)
{
    set(receipt, "end_ms", later(t->now, setting(t, "claim_ms")));
    deadline_set(t, CLOCK_TIME, get(receipt, "end_ms"), RECEIPT_END, receipt->key.bytes, 32);
}

struct fact *receipt_new(struct twin *t, const struct debt *debt)
{
    struct key k = receipt_key(t, debt);
    struct fact *receipt = facts_make(&t->facts, "receipt", &k);
    set(receipt, "kind", debt->kind);
    put_bytes(receipt, "workload", debt->workload, 32);
    put_bytes(receipt, "node", debt->node, 32);
    put_bytes(receipt, "payer", debt->payer, 32);
    set(receipt, "reward", debt->reward);
    set(receipt, "since_ms", debt->since_ms);
    set(receipt, "made_ms", t->now);
    set(receipt, "made_outage_ms", get(head(t), "outage_ms"));
    lasts_anew(t, receipt);
    return receipt;
}

static void give_back(struct twin *t, struct fact *receipt)
{
    const uint8_t *payer = get_bytes(receipt, "payer");
    if (get(receipt, "kind") == STORAGE) {
        more(lease_of(t, payer), "funds", get(receipt, "reward"));
        wake(t, lease_of(t, payer));
    } else
        more(account_of(t, payer), "balance", get(receipt, "reward"));
    facts_drop(&t->facts, "receipt", receipt);
}

/* ---- the committee ---- */

/* Seats of an epoch; with `member` only his. */
static uint32_t seats(struct twin *t, uint64_t epoch, const uint8_t *member)
{
    const struct fact_table *rows = facts_table(&t->facts, "committee_member");
    uint32_t n = 0;
    for (uint32_t i = 0; i < rows->cnt; i++)
        n += dsdn_load64_be(rows->rows[i]->key.bytes) == epoch &&
             (!member || same(get_bytes(rows->rows[i], "coordinator_id"), member));
    return n;
}

verdict optimistic_receipt_published(struct twin *t)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", bytes(t, "receipt"));
    if (!receipt) return unmet("RECEIPT_UNKNOWN");
    if (!same(t->author, get_bytes(head(t), "authority")) &&
        !seats(t, get(head(t), "authority_epoch"), t->author))
        return NOT_AUTHORISED;
    if (get(receipt, "state") != OPEN) return unmet("RECEIPT_STATE");
    if (get(receipt, "vouched_ms") != 0) return NO_EFFECT;
    set(receipt, "vouched_ms", t->now);
    put_bytes(receipt, "voucher", t->author, 32);
    return OK;
}

/* What is said about a receipt is what the row says. */
static verdict said_as_it_is(struct twin *t, const struct fact *receipt)
{
    bool computing = get(receipt, "kind") == COMPUTING;
    if (number(t, "kind") != get(receipt, "kind")) return unmet("RECEIPT_KIND");
    if (!same(bytes(t, "workload"), get_bytes(receipt, "workload"))) return unmet("RECEIPT_WORKLOAD");
    if (!same(bytes(t, "node"), get_bytes(receipt, "node"))) return unmet("RECEIPT_NODE");
    if (!same(bytes(t, "payer"), get_bytes(receipt, "payer"))) return unmet("RECEIPT_PAYER");
    if (asset(t, "reward") != 0 || number(t, "reward") != get(receipt, "reward"))
        return unmet("RECEIPT_REWARD");
    if (number(t, "made_ms") != get(receipt, "made_ms")) return unmet("RECEIPT_TIME");
    if (given(t, "commitment") != computing ||
        (computing && !same(bytes(t, "commitment"), get_bytes(receipt, "commitment"))))
        return unmet("RECEIPT_COMMITMENT");
    return OK;
}

static bool may_sign(struct twin *t, uint64_t epoch)
{
    const struct fact *committee = committee_of(t, epoch), *next;
    if (!committee) return epoch == get(head(t), "authority_epoch");
    switch (get(committee, "state")) {
    case 1: return true;
    case 2: return get(committee, "handoff_start") <= t->now;
    case 3: next = committee_of(t, epoch + 1); return next && get(next, "handoff_end") > t->now;
    default: return false;
    }
}

static bool enough_signers(struct twin *t, uint64_t epoch)
{
    const struct fact *committee = committee_of(t, epoch);
    const uint8_t *bits = bytes(t, "signers");
    uint32_t len = length(t, "signers"), n = seats(t, epoch, NULL), signers = 0;
    if (!committee) return len == 0;
    if (len != (n + 7) / 8) return false;
    for (uint32_t i = 0; i < 8 * len; i++) {
        bool signs = bits[i / 8] >> i % 8 & 1;
        if (signs && i >= n) return false;
        signers += signs;
    }
    return signers >= get(committee, "threshold");
}

void receipt_is_signed(struct twin *t, struct fact *receipt, uint64_t epoch)
{
    set(receipt, "epoch", epoch);
    set(receipt, "signed_ms", t->now);
    set(receipt, "state", get(receipt, "kind") == STORAGE ? SIGNED : CLAIMABLE);
    if (is_pooled(receipt))
        pot_signed(t, receipt);
    else if (get(receipt, "kind") == STORAGE)
        deadline_set(t, CLOCK_TIME, later(t->now, 1), RECEIPT_DRAW, receipt->key.bytes, 32);
}

verdict receipt_signed(struct twin *t)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", bytes(t, "receipt"));
    uint64_t epoch = number(t, "epoch");
    if (!receipt) return unmet("RECEIPT_UNKNOWN");
    if (get(receipt, "state") != OPEN)
        return get(receipt, "epoch") == epoch ? NO_EFFECT : unmet("RECEIPT_STATE");
    verdict v = said_as_it_is(t, receipt);
    if (v) return v;
    if (!may_sign(t, epoch)) return unmet("RECEIPT_EPOCH");
    const struct fact *committee = committee_of(t, epoch);
    const uint8_t *group = committee ? get_bytes(committee, "group_public") : get_bytes(head(t), "authority");
    if (!same(bytes(t, "group"), group)) return unmet("RECEIPT_GROUP");
    if (!enough_signers(t, epoch)) return unmet("RECEIPT_SIGNERS");
    if (!embedded_verifies(t, "signature", group, bytes(t, "signature"))) return BAD_SIGNATURE;
    if (committee && get(committee, "state") == 2) saw(t, SIGNED_BY_NEXT);
    if (committee && get(committee, "state") == 3) saw(t, SIGNED_BY_LAST);
    receipt_is_signed(t, receipt, epoch);
    put_bytes(receipt, "signers", bytes(t, "signers"), length(t, "signers"));
    return OK;
}

/* ---- what the node has to show ---- */

/* The replica of a node that `place` draws; NULL: it has none that it could show. */
static const struct fact *drawn(struct twin *t, const uint8_t *node, const uint8_t place[32])
{
    const struct fact_table *replicas = facts_table(&t->facts, "replica");
    const struct fact *last = NULL;
    uint32_t first = 0, steps = 0, met = 0, wanted_one = 1 + place[31] % 16;
    while (first < replicas->cnt && memcmp(replicas->rows[first]->key.bytes, place, 32) < 0) first++;
    for (uint32_t i = 0; steps < STEPS && (steps || i < replicas->cnt); i++) {
        const struct fact *replica = replicas->rows[(first + i) % replicas->cnt];
        if (!same(replica->key.bytes + 32, node)) continue;
        steps++;
        if (get(replica, "state") != LIVE) continue;
        struct fact *chunk = chunk_of(t, replica->key.bytes);
        if (same(get_bytes(chunk, "content"), nobody) || is_to_go(t, chunk)) continue;
        last = replica;
        if (++met == wanted_one) break;
    }
    return last;
}

void receipt_draw(struct twin *t, const uint8_t *subject)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", subject);
    if (!receipt || get(receipt, "state") != SIGNED) return;
    const uint8_t *node = get_bytes(receipt, "node");
    const struct fact *holding = facts_by_pair(&t->facts, "holding", get_bytes(receipt, "payer"), node);
    if (holding && get(holding, "lost_ms") >= get(receipt, "made_ms")) {
        saw(t, LOST_BEFORE_DRAW);
        give_back(t, receipt);
        return;
    }
    uint8_t text[64], place[32];
    memcpy(text, t->origin.hash, 32);
    memcpy(text + 32, subject, 32);
    dsdn_tagged("dsdn/draw/2", text, sizeof text, place);
    set(receipt, "state", CLAIMABLE);
    put_bytes(receipt, "origin_hash", t->origin.hash, 32);
    const struct fact *replica = drawn(t, node, place);
    if (!replica) return;
    const struct fact *chunk = chunk_of(t, replica->key.bytes);
    put_bytes(receipt, "chunk", chunk->key.bytes, 32);
    put_bytes(receipt, "leaf_root", get_bytes(chunk, "leaf_root"), 32);
    set(receipt, "size", get(chunk, "size"));
}

static uint64_t blocks_of(const struct fact *receipt)
{
    return (get(receipt, "size") + BLOCK - 1) / BLOCK;
}

uint64_t twin_drawn_block(const struct fact *receipt)
{
    uint8_t text[96], hash[32];
    memcpy(text, get_bytes(receipt, "origin_hash"), 32);
    memcpy(text + 32, get_bytes(receipt, "chunk"), 32);
    memcpy(text + 64, get_bytes(receipt, "node"), 32);
    dsdn_tagged("dsdn/leaf/1", text, sizeof text, hash);
    return dsdn_load64(hash) % blocks_of(receipt);
}

static bool shown(struct twin *t, const struct fact *receipt)
{
    const uint8_t *path = bytes(t, "proof_path");
    uint32_t hashes = count(t, "proof_path"), len = length(t, "block");
    uint8_t text[1 + BLOCK] = {0}, hash[32];
    if (same(get_bytes(receipt, "chunk"), nobody)) return hashes == 0 && len == 0;
    if (len) memcpy(text + 1, bytes(t, "block"), len);
    dsdn_sha256(text, 1 + len, hash);
    return hashes && same(path, hash) &&
           path_leads(path, hashes, twin_drawn_block(receipt), blocks_of(receipt),
                      get_bytes(receipt, "leaf_root"));
}

/* ---- claims ---- */

static void pay_receipt(struct twin *t, struct fact *receipt)
{
    uint64_t reward = get(receipt, "reward");
    bool market = get(receipt, "market");
    uint64_t own = scaled(reward, market ? 85 : 70, 100), shared = scaled(reward, market ? 10 : 20, 100);
    struct fact *earning = facts_by_id(&t->facts, "earning", get_bytes(receipt, "node"));
    more(account_of(t, get_bytes(receipt, "payee")), "balance", own);
    more(supply(t), "shared", shared);
    more(supply(t), "treasury", reward - own - shared - (market ? 0 : sequencer_rewarded(t, reward)));
    if (market) {
        burn(t, reward - own - shared);
        reputation_adds(t, get_bytes(receipt, "node"), "good", reward);
        saw(t, MARKET_PAID);
    }
    royalty_paid(t, receipt);
    if (is_pooled(receipt)) saw(t, POT_PAID);
    set(receipt, "state", PAID);
    set(receipt, "paid", reward);
    set(receipt, "reward", 0);
    set(receipt, "paid_ms", t->now);
    reward_counted(t, reward);
    service_counts(t, get_bytes(receipt, "node"), "earned", own);
    more(earning, "units", own);
    more(earning, "receipts", 1);
    set(earning, "last_ms", t->now);
    epoch_due(t);
}

static void claim_waits(struct twin *t, struct fact *receipt, uint64_t due)
{
    set(receipt, "due_ms", due);
    deadline_set(t, CLOCK_OBJECTION, due, CLAIM_END, receipt->key.bytes, 32);
}

verdict claim_submitted(struct twin *t)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", bytes(t, "receipt"));
    if (!receipt) return unmet("RECEIPT_UNKNOWN");
    const struct fact *node = node_of(t, get_bytes(receipt, "node"));
    const uint8_t *operator= get_bytes(node, "operator"), *payer = get_bytes(receipt, "payer");
    if (!same(t->author, node->key.bytes) && !same(t->author, operator)) return NOT_AUTHORISED;
    if (get(receipt, "state") == OPEN) return unmet("RECEIPT_UNSIGNED");
    if (get(receipt, "state") == SIGNED) return unmet(is_pooled(receipt) ? "RECEIPT_UNPROVEN" : "RECEIPT_UNDRAWN");
    if (get(receipt, "state") != CLAIMABLE) return unmet("RECEIPT_CLAIMED");
    if (get(node, "status") == CLOSED) return unmet("NODE_CLOSED");
    if (get(node, "status") == BANNED) return unmet("NODE_BANNED");
    if (get(node, "cooldown_until") > t->now) return unmet("NODE_COOLDOWN");
    uint64_t stake = stake_of(t, node->key.bytes, owner_of(node), get(node, "role"));
    if (stake < minimum(t, node)) return unmet(stake == 0 ? "STAKE_MISSING" : "STAKE_BELOW_MINIMUM");
    if (same(operator, payer) || affinity_of(t, operator, payer) & 1) return unmet("SELF_DEALING");
    if (!shown(t, receipt)) return unmet("PROOF_PATH");
    struct key k = key_of(node->key.bytes, 32);
    facts_make(&t->facts, "earning", &k);
    account_of(t, owner_of(node));
    put_bytes(receipt, "payee", owner_of(node), 32);
    if (get(receipt, "kind") == STORAGE) saw(t, same(get_bytes(receipt, "chunk"), nobody) ? NOTHING_DRAWN : BLOCK_SHOWN);
    const struct fact *execution = facts_by_id(&t->facts, "execution", get_bytes(receipt, "workload"));
    uint64_t due = clock_after(t, "challenge_ms"), until = execution ? get(execution, "until_ms") : 0;
    if (awaits_keepers(t, get_bytes(receipt, "workload"))) until = 0;
    bool disputable = v3(t) && (until || game_about(t, get_bytes(receipt, "workload")));
    if (get(receipt, "kind") == STORAGE || (get(receipt, "agreed") && !disputable)) {
        pay_receipt(t, receipt);
        return OK;
    }
    set(receipt, "state", CLAIMED);
    claim_waits(t, receipt, due > until ? due : until);
    return OK;
}

void claim_end(struct twin *t, const uint8_t *subject)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", subject);
    if (!receipt || get(receipt, "state") != CLAIMED) return;
    const struct fact *vote = facts_by_id(&t->facts, "task_dispute", get_bytes(receipt, "workload"));
    if (vote) {
        claim_waits(t, receipt, larger(get(vote, "closes_ms"), clock_now(t) + 1));
        return;
    }
    const uint8_t *workload = get_bytes(receipt, "workload");
    uint64_t until = get(row_of(t, "execution", workload), "until_ms");
    if (awaits_keepers(t, workload) || (facts_by_id(&t->facts, "matrix_task", workload) && until > clock_now(t))) {
        claim_waits(t, receipt, awaits_keepers(t, workload) ? clock_after(t, "challenge_ms") : until);
        return;
    }
    if (game_about(t, workload)) {
        saw(t, CLAIM_HELD);
        claim_waits(t, receipt, clock_after(t, "turn_ms"));
        return;
    }
    pay_receipt(t, receipt);
}

void receipt_refuted(struct twin *t, struct fact *receipt)
{
    if (get(receipt, "state") == PAID) return;
    saw(t, CLAIM_REFUTED);
    give_back(t, receipt);
}

void receipt_end(struct twin *t, const uint8_t *subject)
{
    struct fact *receipt = facts_by_id(&t->facts, "receipt", subject);
    if (!receipt) return;
    const uint8_t *node = get_bytes(receipt, "node"), *payer = get_bytes(receipt, "payer");
    const uint8_t *operator= get_bytes(node_of(t, node), "operator");
    if (get(receipt, "state") == CLAIMABLE && !is_zero(payer) && (same(operator, payer) || affinity_of(t, operator, payer) & 1))
        service_counts(t, node, "faults", 1);
    if (get(receipt, "state") == PAID)
        facts_drop(&t->facts, "receipt", receipt);
    else if (get(receipt, "state") == CLAIMED || (is_pooled(receipt) && get(receipt, "state") == SIGNED)) {
        saw(t, CLAIM_OUTLASTS);
        lasts_anew(t, receipt);
    } else if (is_pooled(receipt))
        pooled_receipt_expires(t, receipt);
    else
        give_back(t, receipt);
}

/* ---- the validators' part ---- */

static bool takes_part(struct twin *t, const struct fact *validator)
{
    return get(validator, "status") == 1 && facts_by_id(&t->facts, "account", validator->key.bytes);
}

void validators_share(struct twin *t)
{
    const struct fact_table *validators = facts_table(&t->facts, "validator");
    uint64_t shared = get(supply(t), "shared");
    wide stakes = 0;
    for (uint32_t i = 0; i < validators->cnt; i++)
        if (takes_part(t, validators->rows[i])) stakes += get(validators->rows[i], "stake");
    if (shared == 0 || stakes == 0) return;
    for (uint32_t i = 0; i < validators->cnt; i++) {
        if (!takes_part(t, validators->rows[i])) continue;
        uint64_t part = (uint64_t)((wide)shared * get(validators->rows[i], "stake") / stakes);
        pay_reward(t, validators->rows[i]->key.bytes, part);
        less(supply(t), "shared", part);
        if (part) saw(t, PART_SHARED);
    }
}
