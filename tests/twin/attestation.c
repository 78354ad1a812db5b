/* attestation.c: docs/rules/attestation.md: attestation, benchmarks and miners. */
#include "tests/twin/rules_v6.h"

enum { IDLE, ISSUED, DRAWING, DRAWN }; /* attestation.stage */
enum { ENTRIES = 32 };

static struct fact *attestation_of(struct twin *t, const uint8_t *node)
{
    return facts_by_id(&t->facts, "device", node);
}

static struct key device_key(uint64_t pci)
{
    struct key k = {.len = 0};
    key_number(&k, pci, 4);
    return k;
}

static struct fact *listed_device(struct twin *t, uint64_t pci)
{
    struct key k = device_key(pci);
    return facts_find(&t->facts, "listed_device", &k);
}

uint64_t round_time(const struct fact *device)
{
    uint64_t rounds = larger(get(device, "passed_rounds"), 1);
    return get(device, "duration_ms") / rounds + (get(device, "duration_ms") % rounds != 0);
}

static bool claim_is_supported(struct twin *t, const struct fact *a, uint64_t mflops)
{
    const struct fact *model = listed_device(t, get(a, "pci_device"));
    if (!model || !get(a, "passed_rounds") || mflops < setting(t, "gpu_mflops_min")) return false;
    return !get(model, "bench_ms") || get(a, "duration_ms") <= 10 * get(model, "bench_ms");
}

static bool is_eligible(struct twin *t, const uint8_t *node)
{
    const struct fact *a = row_of(t, "device", node);
    uint64_t side = get(a, "passed_side"), points = 40, vram_mb = get(a, "vram_mb");
    uint64_t mflops = larger(get(a, "passed_rounds"), 1) * 2 * side * side * side / 1000 / larger(get(a, "duration_ms"), 1);
    if (get_len(a, "device") && get(a, "vram_mb")) points += 10;
    if (facts_by_id(&t->facts, "listed_driver", get_bytes(a, "driver"))) points += 20;
    if (listed_device(t, get(a, "pci_device")) && get(a, "pci_device") == get(a, "pci_bus")) points += 30;
    if (v6(t) && !claim_is_supported(t, a, mflops)) points = 40, vram_mb = 0;
    if (!setting(t, "worker_score_min") && !setting(t, "worker_vram_mb_min") && !setting(t, "worker_mflops_min")) return true;
    return get(a, "passed_until_ms") > t->now && points >= setting(t, "worker_score_min") &&
           vram_mb >= setting(t, "worker_vram_mb_min") && mflops >= setting(t, "worker_mflops_min");
}

bool is_attested_for(struct twin *t, const uint8_t *node, const struct fact *workload)
{
    return !v5(t) || get(workload, "kind") < KIND_GPU || get(workload, "kind") == KIND_IMAGE || is_eligible(t, node);
}

/* ---- miners ---- */

static wide index_of(const struct fact *row)
{
    return (wide)get(row, "index_high") << 64 | get(row, "index_low");
}

static void set_index(struct fact *row, wide index)
{
    set(row, "index_high", (uint64_t)(index >> 64));
    set(row, "index_low", (uint64_t)index);
}

void miners_earn(struct twin *t, uint64_t units)
{
    const struct fact *mining = only_row(t, "mining");
    if (get(mining, "weight")) set_index(only_row_made(t, "mining"), index_of(mining) + ((wide)units << 64) / get(mining, "weight"));
}

static uint64_t owed_to(struct twin *t, const struct fact *miner)
{
    uint64_t earned = (uint64_t)(get(miner, "weight") * (index_of(only_row(t, "mining")) - index_of(miner)) >> 64);
    return smaller(earned, minus(setting(t, "reward_pool"), get(economy(t), "rewards_minted")));
}

static void set_weight(struct twin *t, struct fact *miner, uint64_t weight)
{
    struct fact *mining = only_row_made(t, "mining");
    uint64_t owed = owed_to(t, miner);
    if (owed) {
        mint(t, "rewards_minted", owed);
        more(account_of(t, get_bytes(miner, "payee")), "balance", owed);
        more(miner, "minted", owed);
        saw(t, MINER_PAID);
    }
    more(mining, "weight", weight - get(miner, "weight"));
    set(miner, "weight", weight);
    set_index(miner, index_of(mining));
}

static void stops_mining(struct twin *t, const uint8_t *node)
{
    struct fact *miner = facts_by_id(&t->facts, "miner", node);
    if (!miner || get(miner, "weight") == 0) return;
    set_weight(t, miner, 0);
    set(miner, "until_ms", 0);
}

void settle_miners(struct twin *t)
{
    const struct fact_table *miners = facts_table(&t->facts, "miner");
    for (uint32_t i = 0; i < miners->cnt; i++)
        if (!get(row_of(t, "worker", miners->rows[i]->key.bytes), "on_ring")) stops_mining(t, miners->rows[i]->key.bytes);
}

void miner_lapse(struct twin *t, const uint8_t *subject)
{
    if (get(row_of(t, "miner", subject), "until_ms") <= t->now) stops_mining(t, subject);
}

uint64_t twin_weight(struct twin *t, uint64_t now, const uint8_t node[32])
{
    const struct fact *a = row_of(t, "device", node);
    uint64_t side = get(a, "passed_side"), tier = 1;
    t->now = now;
    if (get(a, "passed_until_ms") <= now || !get(row_of(t, "worker", node), "on_ring") || !is_eligible(t, node)) return 0;
    while (tier < 4 && round_time(a) <= setting(t, "bench_ms") >> tier) tier++;
    uint64_t passes = (uint64_t)__builtin_popcountll(get(a, "history")), uptime = 1250 * (8 - (uint64_t)__builtin_popcountll(get(a, "missed")));
    return scaled(passes * tier * uptime * reputation_of(t, node), side * side * side, 1 << 30);
}

verdict miner_weight_submitted(struct twin *t)
{
    uint64_t weight = twin_weight(t, t->now, t->author), until = get(row_of(t, "device", t->author), "passed_until_ms");
    const struct fact *old = row_of(t, "miner", t->author);
    if (weight == 0) return unmet("NOT_ATTESTED");
    if (number(t, "weight") != weight) return CONFLICT;
    if (get(old, "weight") == weight && get(old, "until_ms") == until && owed_to(t, old) == 0) return NO_EFFECT;
    struct fact *miner = row_made(t, "miner", t->author);
    set_weight(t, miner, weight);
    put_bytes(miner, "payee", account_of(t, get_bytes(node_of(t, t->author), "operator"))->key.bytes, 32);
    set(miner, "submitted_ms", t->now);
    deadline_drop(t, CLOCK_TIME, get(miner, "until_ms"), MINER_LAPSE, t->author, 32);
    set(miner, "until_ms", until);
    deadline_set(t, CLOCK_TIME, until, MINER_LAPSE, t->author, 32);
    return OK;
}

/* ---- attestation ---- */

void spot_check(struct twin *t, const uint8_t *node)
{
    struct fact *a = attestation_of(t, node);
    if (a) set(a, "next_ms", smaller(get(a, "next_ms"), later(get(a, "issued_ms"), setting(t, "bench_retry_ms"))));
}

verdict attestation_submitted(struct twin *t)
{
    static const char *const numbers[] = {"vram_mb", "capability", "pci_device", "pci_bus", NULL};
    struct fact *a = attestation_of(t, t->author);
    bool known = a && text_is(t, "device", a) && same(get_bytes(a, "driver"), bytes(t, "driver"));
    if (!facts_by_id(&t->facts, "worker", t->author)) return NOT_AUTHORISED;
    for (const char *const *name = numbers; *name && known; name++) known = get(a, *name) == number(t, *name);
    if (known) return NO_EFFECT;
    if (a && get(a, "pci_device") != number(t, "pci_device")) {
        if (get(a, "stage") != IDLE) return unmet("BENCH_STAGE");
        set(a, "passed_until_ms", 0);
        spot_check(t, t->author);
        stops_mining(t, t->author);
    }
    a = row_made(t, "device", t->author);
    put_text(t, "device", a);
    put_bytes(a, "driver", bytes(t, "driver"), 32);
    for (const char *const *name = numbers; *name; name++) set(a, *name, number(t, *name));
    return OK;
}

verdict whitelist_updated(struct twin *t)
{
    bool adds = number(t, "listed"), changed = false;
    verdict v = authorised(t);
    if (v) return v;
    for (uint32_t i = 0; i < count(t, "drivers"); i++) {
        const uint8_t *driver = bytes(t, "drivers") + 32 * i;
        struct fact *row = facts_by_id(&t->facts, "listed_driver", driver);
        if (is_zero(driver) || adds == (row != NULL)) continue;
        if (row) facts_drop(&t->facts, "listed_driver", row);
        if (adds) set(row_made(t, "listed_driver", driver), "listed_ms", t->now);
        changed = true;
    }
    for (uint32_t i = 0; i < count(t, "devices"); i++) {
        struct said item;
        said_item(&t->said, "devices", i, &item);
        uint64_t pci = said_number(&item, "pci"), usual_ms = said_number(&item, "bench_ms");
        struct fact *row = listed_device(t, pci);
        struct key k = device_key(pci);
        if (pci == 0 || (adds ? row && get(row, "bench_ms") == usual_ms : !row)) continue;
        if (row) facts_drop(&t->facts, "listed_device", row);
        if (adds) set(facts_make(&t->facts, "listed_device", &k), "bench_ms", usual_ms);
        changed = true;
    }
    return changed ? OK : NO_EFFECT;
}

/* ---- benchmarks ---- */

/* `parameter` is the length of the stage, and NULL for IDLE. */
static void enter(struct twin *t, struct fact *a, uint64_t stage, const char *parameter)
{
    deadline_drop(t, CLOCK_OBJECTION, get(a, "step_ms"), BENCH_STEP, a->key.bytes, 32);
    set(a, "stage", stage);
    set(a, "step_ms", parameter ? clock_after(t, parameter) : 0);
    if (parameter) deadline_set(t, CLOCK_OBJECTION, get(a, "step_ms"), BENCH_STEP, a->key.bytes, 32);
}

static void bench_ends(struct twin *t, struct fact *a, enum sight ending)
{
    uint64_t elapsed = get(a, "elapsed_ms"), before = get(a, "duration_ms");
    saw(t, ending);
    enter(t, a, IDLE, NULL);
    set(a, "history", (2 * get(a, "history") + (ending == BENCH_PASSED)) % 256);
    set(a, "missed", (2 * get(a, "missed") + (ending == BENCH_MISSED)) % 256);
    if (ending != BENCH_PASSED) {
        set(a, "passed_until_ms", 0);
        stops_mining(t, a->key.bytes);
        return;
    }
    bool alike = get(a, "passed_side") == get(a, "side") && get(a, "passed_rounds") == get(a, "rounds");
    set(a, "flagged", alike && larger(elapsed, before) - smaller(elapsed, before) > before / 10);
    set(a, "passed_side", get(a, "side"));
    set(a, "passed_rounds", get(a, "rounds"));
    set(a, "duration_ms", elapsed);
    set(a, "next_ms", larger(get(a, "next_ms"), later(get(a, "issued_ms"), setting(t, "bench_every_ms"))));
    set(a, "passed_until_ms", later(get(a, "next_ms"), setting(t, "bench_retry_ms")));
    if (get(a, "rounds"))
        saw(t, GPU_BENCH_PASSED);
    else if (v6(t) && get(a, "pci_device"))
        set(a, "next_ms", get(a, "gpu_rounds") ? later(get(a, "issued_ms"), setting(t, "bench_retry_ms")) : 0);
}

void claims_become_due(struct twin *t)
{
    const struct fact_table *devices = facts_table(&t->facts, "device");
    for (uint32_t i = 0; i < devices->cnt; i++)
        if (get(devices->rows[i], "pci_device")) set(devices->rows[i], "next_ms", 0);
}

static void gpu_offered(struct twin *t, struct fact *a)
{
    uint64_t work = 1000 * setting(t, "gpu_mflops_min") * setting(t, "bench_ms"), side = get(a, "side");
    while (side < 4096 && work > 2048 * side * side * side) side = smaller(2 * side, 4096);
    set(a, "gpu_side", get(a, "pci_device") ? side : 0);
    set(a, "gpu_rounds", get(a, "pci_device") ? smaller((work - 1) / (2 * side * side * side) + 1, 4096) : 0);
    set(a, "rounds", 0);
}

verdict bench_challenge_issued(struct twin *t)
{
    struct fact *a = attestation_of(t, bytes(t, "node"));
    uint8_t text[72], seed[32];
    if (!a || get(a, "stage") != IDLE || get(a, "next_ms") > t->now || !get(row_of(t, "worker", a->key.bytes), "on_ring"))
        return unmet("BENCH_STAGE");
    memcpy(text, key_pair(t->origin.hash, a->key.bytes).bytes, 64);
    dsdn_store64(text + 64, t->now);
    dsdn_tagged("dsdn/bench/5", text, sizeof text, seed);
    put_bytes(a, "seed", seed, 32);
    set(a, "side", setting(t, "bench_side"));
    if (v6(t)) gpu_offered(t, a);
    set(a, "issued_ms", t->now);
    set(a, "next_ms", later(t->now, setting(t, "bench_retry_ms")));
    put_zero(a, "root");
    put_zero(a, "draw");
    set(a, "elapsed_ms", 0);
    enter(t, a, ISSUED, "bench_ms");
    return OK;
}

static struct fact *bench_in(struct twin *t, uint64_t stage)
{
    struct fact *a = attestation_of(t, t->author);
    return a && get(a, "stage") == stage && same(get_bytes(a, "seed"), bytes(t, "seed")) ? a : NULL;
}

static struct fact *gpu_chosen(struct twin *t)
{
    struct fact *a = attestation_of(t, t->author);
    uint8_t seed[32];
    if (!a || get(a, "stage") != ISSUED || !get(a, "gpu_rounds")) return NULL;
    dsdn_tagged("dsdn/bench-gpu/6", get_bytes(a, "seed"), 32, seed);
    if (!same(seed, bytes(t, "seed"))) return NULL;
    put_bytes(a, "seed", seed, 32);
    set(a, "side", get(a, "gpu_side"));
    set(a, "rounds", get(a, "gpu_rounds"));
    return a;
}

verdict bench_result_submitted(struct twin *t)
{
    struct fact *a = bench_in(t, ISSUED);
    if (!a) a = gpu_chosen(t);
    if (!a) return unmet("BENCH_STAGE");
    uint64_t elapsed = t->now - get(a, "issued_ms"), usual = get(or_zeros(listed_device(t, get(a, "pci_device"))), "bench_ms");
    put_bytes(a, "root", bytes(t, "root"), 32);
    set(a, "elapsed_ms", elapsed);
    if (elapsed > setting(t, "bench_ms") || (usual && elapsed > 10 * usual))
        bench_ends(t, a, BENCH_SLOW);
    else
        enter(t, a, DRAWING, "draw_wait_ms");
    return OK;
}

void bench_step(struct twin *t, const uint8_t *subject)
{
    struct fact *a = attestation_of(t, subject);
    uint8_t draw[32];
    if (get(a, "stage") != DRAWING) {
        bench_ends(t, a, BENCH_MISSED);
        return;
    }
    dsdn_tagged("dsdn/bench-draw/5", key_pair(t->origin.hash, get_bytes(a, "seed")).bytes, 64, draw);
    put_bytes(a, "draw", draw, 32);
    enter(t, a, DRAWN, "answer_ms");
}

/* Hash number `counter` of the stream of a message. */
static struct key streamed(struct key message, uint64_t counter)
{
    struct key hash = {.len = 32};
    dsdn_store32(message.bytes + message.len, (uint32_t)counter);
    dsdn_sha256(message.bytes, message.len + 4, hash.bytes);
    return hash;
}

static void bench_row(const struct fact *a, uint8_t matrix, uint64_t row, uint8_t out[4096])
{
    struct key message = key_of(get_bytes(a, "seed"), 32);
    key_number(&message, matrix, 1);
    key_number(&message, __builtin_bswap32((uint32_t)row), 4);
    for (uint64_t at = 0; at < get(a, "side"); at += 32) memcpy(out + at, streamed(message, at / 32).bytes, 32);
}

static uint32_t bench_entry(const struct fact *a, uint64_t index)
{
    uint64_t side = get(a, "side"), rounds = get(a, "rounds");
    uint8_t row[4096] = {0}, column[4096] = {0}, mask[4096] = {0};
    uint32_t value = 0;
    bench_row(a, 0, index / side, row);
    bench_row(a, 1, index % side, column);
    for (uint64_t round = 0; round < larger(rounds, 1); round++) {
        if (rounds) bench_row(a, 2, round, mask);
        for (uint64_t at = 0; at < side; at++) value += (uint32_t)((int8_t)((row[at] % 127 - 63) ^ mask[at]) * (column[at] % 127 - 63));
        if (!rounds) break;
        value *= 2654435761u;
        value ^= value / 32768;
    }
    return value;
}

verdict bench_opened(struct twin *t)
{
    struct fact *a = bench_in(t, DRAWN);
    if (!a) return unmet("BENCH_STAGE");
    uint64_t side = get(a, "side"), drawn[ENTRIES];
    struct opening c = {.len = 4 * side * side};
    struct dsdn_view proof = {bytes(t, "proof"), length(t, "proof")};
    bool correct = true;
    for (uint64_t i = 0; i < ENTRIES; i++) {
        drawn[i] = dsdn_load64(streamed(key_of(get_bytes(a, "draw"), 32), i).bytes) % (side * side);
        opening_wants(&c, 4 * drawn[i], 4);
    }
    if (!opened(&c, &proof, get_bytes(a, "root")) || proof.len) return unmet("PROOF_PATH");
    for (uint64_t i = 0; i < ENTRIES && correct; i++) correct = bench_entry(a, drawn[i]) == dsdn_load32(opened_at(&c, 4 * drawn[i]));
    bench_ends(t, a, correct ? BENCH_PASSED : BENCH_WRONG);
    return OK;
}
