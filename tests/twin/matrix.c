/* matrix.c: docs/rules/matrix.md: matrix products, their keepers and their refutation. */
#include "tests/twin/rules_v6.h"

#include <stdlib.h>

enum { NO_RESULT, DRAWING, WAITING, HELD }; /* matrix_task.stage */
enum { BLOCK = 1024, SIDE_MOST = 4096, KEEPERS = 3 };

static struct fact *task_of(struct twin *t, const uint8_t *workload)
{
    return facts_by_id(&t->facts, "matrix_task", workload);
}

/* ---- openings ---- */

/* A wanted block among these, or NULL. */
static uint8_t *wanted_block(struct opening *o, uint64_t first, uint64_t cnt)
{
    for (uint32_t i = 0; i < o->cnt; i++)
        if (o->wanted[i] >= first && o->wanted[i] < first + cnt) return o->blocks[i];
    return NULL;
}

void opening_wants(struct opening *o, uint64_t at, uint64_t len)
{
    for (uint64_t i = at; i < at + len; i++) {
        if (wanted_block(o, i / BLOCK, 1)) continue;
        if (o->cnt == OPENED_BLOCKS_MOST) abort(); /* no rule opens so many */
        o->wanted[o->cnt++] = i / BLOCK;
    }
}

uint8_t *opened_at(struct opening *o, uint64_t at)
{
    uint8_t *block = wanted_block(o, at / BLOCK, 1);
    if (!block) abort();
    return block + at % BLOCK;
}

static bool taken(struct dsdn_view *proof, uint8_t *out, uint64_t len)
{
    if (proof->len < len) return false;
    memcpy(out, proof->bytes, len);
    proof->bytes += len;
    proof->len -= (uint32_t)len;
    return true;
}

static bool subtree(struct opening *o, struct dsdn_view *proof, uint64_t first, uint64_t cnt, uint8_t hash[32])
{
    uint8_t text[1 + BLOCK] = {cnt > 1};
    uint64_t left = 1, len = cnt > 1 ? 64 : smaller(BLOCK, o->len - first * BLOCK);
    if (!wanted_block(o, first, cnt)) return taken(proof, hash, 32);
    while (2 * left < cnt) left *= 2;
    if (cnt > 1 ? !subtree(o, proof, first, left, text + 1) || !subtree(o, proof, first + left, cnt - left, text + 33) : !taken(proof, text + 1, len))
        return false;
    if (cnt == 1) memcpy(opened_at(o, first * BLOCK), text + 1, len);
    dsdn_sha256(text, 1 + len, hash);
    return true;
}

bool opened(struct opening *o, struct dsdn_view *proof, const uint8_t root[32])
{
    uint8_t hash[32];
    return subtree(o, proof, 0, (o->len + BLOCK - 1) / BLOCK, hash) && same(hash, root);
}

/* ---- submission ---- */

/* The chunk of the object in a field, if it can be a factor of this size. */
static const struct fact *factor(struct twin *t, const char *field, uint64_t size)
{
    const struct fact *object = row_of(t, "object", bytes(t, field));
    struct key place = key_of(bytes(t, field), 32);
    key_number(&place, 0, 4);
    const struct fact *chunk = chunk_of(t, get_bytes(or_zeros(facts_find(&t->facts, "chunk_slot", &place)), "chunk"));
    if (get(object, "chunk_count") != 1 || get(object, "enc") || !chunk || is_to_go(t, chunk)) return NULL;
    return get(chunk, "size") == size && !get(chunk, "ec_n") && !is_zero(get_bytes(chunk, "content")) && get(chunk, "live_cnt") ? chunk : NULL;
}

verdict factors_fit(struct twin *t)
{
    uint64_t m = number(t, "rows"), k = number(t, "inner"), n = number(t, "columns");
    if (number(t, "replicas") > 1 || !is_zero(bytes(t, "store"))) return unmet("WORKLOAD_SHAPE");
    if (m * k * n == 0 || larger(m, larger(k, n)) > SIDE_MOST) return unmet("MATRIX_SHAPE");
    return factor(t, "module", m * k) && factor(t, "input", n * k) ? OK : unmet("MATRIX_INPUT");
}

void matrix_submitted(struct twin *t, const struct fact *workload)
{
    uint64_t m = number(t, "rows"), k = number(t, "inner"), n = number(t, "columns");
    const struct fact *a = factor(t, "module", m * k), *b = factor(t, "input", n * k);
    struct fact *task = row_made(t, "matrix_task", workload->key.bytes);
    set(task, "m", m);
    set(task, "k", k);
    set(task, "n", n);
    put_bytes(task, "a_chunk", a->key.bytes, 32);
    put_bytes(task, "a_root", get_bytes(a, "leaf_root"), 32);
    put_bytes(task, "b_chunk", b->key.bytes, 32);
    put_bytes(task, "b_root", get_bytes(b, "leaf_root"), 32);
}

bool factor_is_gone(struct twin *t, const struct fact *workload)
{
    const struct fact *task = task_of(t, workload->key.bytes);
    if (!task) return false;
    const struct fact *a = chunk_of(t, get_bytes(task, "a_chunk")), *b = chunk_of(t, get_bytes(task, "b_chunk"));
    return !a || !b || is_to_go(t, a) || is_to_go(t, b);
}

/* ---- keepers ---- */

bool awaits_keepers(struct twin *t, const uint8_t *workload)
{
    uint64_t stage = get(row_of(t, "matrix_task", workload), "stage");
    return stage == DRAWING || stage == WAITING;
}

static void deadlines_cleared(struct twin *t, const struct fact *task)
{
    deadline_drop(t, CLOCK_OBJECTION, get(task, "draw_ms"), KEEPERS_DRAW, task->key.bytes, 32);
    deadline_drop(t, CLOCK_OBJECTION, get(task, "due_ms"), KEEPERS_DUE, task->key.bytes, 32);
}

void matrix_forgotten(struct twin *t, const uint8_t *workload)
{
    struct fact *task = task_of(t, workload);
    if (!task) return;
    deadlines_cleared(t, task);
    facts_drop(&t->facts, "matrix_task", task);
}

/* The time for challenges begins at this reading. */
static void open_from(struct twin *t, const struct fact *task, struct fact *execution, uint64_t reading)
{
    uint64_t length = setting(t, "challenge_ms") + scaled(4 * get(task, "m") * get(task, "n"), setting(t, "challenge_mb_ms"), 1 << 20);
    uint64_t until = later(reading, smaller(length, setting(t, "challenge_max_ms")));
    set(execution, "until_ms", until);
    answers_until(t, get_bytes(row_of(t, "workload", task->key.bytes), "node"), get_bytes(execution, "operator"), until);
}

void matrix_committed(struct twin *t, const struct fact *workload, struct fact *execution)
{
    struct fact *task = task_of(t, workload->key.bytes);
    set(task, "stage", DRAWING);
    set(task, "draw_ms", clock_after(t, "draw_wait_ms"));
    set(task, "due_ms", later(get(task, "draw_ms"), setting(t, "answer_ms")));
    deadline_set(t, CLOCK_OBJECTION, get(task, "draw_ms"), KEEPERS_DRAW, task->key.bytes, 32);
    deadline_set(t, CLOCK_OBJECTION, get(task, "due_ms"), KEEPERS_DUE, task->key.bytes, 32);
    open_from(t, task, execution, get(task, "due_ms"));
}

static void becomes_held(struct twin *t, struct fact *task)
{
    struct fact *execution = facts_by_id(&t->facts, "execution", task->key.bytes);
    deadlines_cleared(t, task);
    set(task, "stage", HELD);
    open_from(t, task, execution, clock_now(t));
    deadline_set(t, CLOCK_OBJECTION, get(execution, "until_ms"), RESULT_FINAL, task->key.bytes, 32);
}

static void result_dropped(struct twin *t, struct fact *task)
{
    static const char *const zeroed[] = {"stage", "held", "draw_ms", "due_ms"};
    deadlines_cleared(t, task);
    for (size_t i = 0; i < sizeof zeroed / sizeof *zeroed; i++) set(task, zeroed[i], 0);
    put_zero(task, "keepers");
    result_refuted(t, task->key.bytes);
}

static bool may_keep(struct twin *t, const struct fact *node, const struct fact *task)
{
    const uint8_t *operator= get_bytes(node, "operator");
    for (uint32_t at = 0; at < get_len(task, "keepers"); at += 32)
        if (have_same_owner(t, operator, get_bytes(node_of(t, get_bytes(task, "keepers") + at), "operator"))) return false;
    return !same(node->key.bytes, get_bytes(row_of(t, "workload", task->key.bytes), "node")) &&
           !have_same_owner(t, operator, get_bytes(row_of(t, "execution", task->key.bytes), "operator"));
}

void keepers_draw(struct twin *t, const uint8_t *subject)
{
    struct fact *task = task_of(t, subject);
    struct key text = key_pair(t->origin.hash, subject), keepers = {.len = 0};
    uint8_t seed[32];
    dsdn_tagged("dsdn/keepers/5", text.bytes, text.len, seed);
    if (dsdn_load64(seed + 8) % 20 == 0) spot_check(t, get_bytes(row_of(t, "workload", subject), "node"));
    for (const struct fact *node; keepers.len < 32 * KEEPERS && (node = first_worker(t, dsdn_load64(seed), may_keep, task));) {
        key_bytes(&keepers, node->key.bytes, 32);
        put_bytes(task, "keepers", keepers.bytes, keepers.len);
    }
    set(task, "stage", WAITING);
    if (keepers.len == 0) becomes_held(t, task);
}

void keepers_due(struct twin *t, const uint8_t *subject)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", subject);
    submitter_fined(t, workload);
    contract_unserved(t, workload);
    result_dropped(t, task_of(t, subject));
}

static struct fact *open_task(struct twin *t)
{
    return get(row_of(t, "execution", bytes(t, "workload")), "until_ms") ? task_of(t, bytes(t, "workload")) : NULL;
}

verdict result_held(struct twin *t)
{
    struct fact *task = open_task(t);
    if (!task) return unmet("RESULT_FINAL");
    uint64_t bit = 0, keepers = get_len(task, "keepers") / 32;
    for (uint64_t i = 0; i < keepers; i++) bit |= (uint64_t)same(get_bytes(task, "keepers") + 32 * i, t->author) << i;
    bool submitter = same(t->author, get_bytes(row_of(t, "workload", task->key.bytes), "submitter")), held = get(task, "stage") == HELD;
    if (!bit && !submitter) return NOT_AUTHORISED;
    if (!(bit & ~get(task, "held")) && (held || !submitter)) return NO_EFFECT;
    set(task, "held", get(task, "held") | bit);
    if (held || (!submitter && 2 * (uint64_t)__builtin_popcountll(get(task, "held")) < keepers)) return OK;
    saw(t, submitter ? HELD_BY_SUBMITTER : HELD_BY_KEEPERS);
    becomes_held(t, task);
    return OK;
}

/* ---- refutation ---- */

static verdict entry_is_wrong(struct twin *t, const struct fact *task, const uint8_t *root)
{
    uint64_t m = get(task, "m"), k = get(task, "k"), n = get(task, "n"), i = number(t, "row"), j = number(t, "column");
    struct opening a = {.len = m * k}, b = {.len = n * k}, c = {.len = 4 * m * n};
    struct dsdn_view proof = {bytes(t, "proof"), length(t, "proof")};
    int64_t sum = 0;
    if (i >= m || j >= n) return unmet("MATRIX_SHAPE");
    opening_wants(&a, i * k, k);
    opening_wants(&b, j * k, k);
    opening_wants(&c, 4 * (i * n + j), 4);
    if (!opened(&a, &proof, get_bytes(task, "a_root")) || !opened(&b, &proof, get_bytes(task, "b_root")) || !opened(&c, &proof, root) || proof.len)
        return unmet("PROOF_PATH");
    for (uint64_t at = 0; at < k; at++) sum += (int8_t)*opened_at(&a, i * k + at) * (int8_t)*opened_at(&b, j * k + at);
    return sum == (int32_t)dsdn_load32(opened_at(&c, 4 * (i * n + j))) ? unmet("ENTRY_CORRECT") : OK;
}

verdict entry_refuted(struct twin *t)
{
    struct fact *task = open_task(t);
    if (!task) return unmet("RESULT_FINAL");
    const struct fact *execution = row_of(t, "execution", task->key.bytes), *refuter = node_of(t, t->author);
    verdict v = entry_is_wrong(t, task, get_bytes(execution, "output_hash"));
    if (v) return v;
    struct fact *node = node_of(t, get_bytes(row_of(t, "workload", task->key.bytes), "node"));
    uint64_t reward = worker_slashed(t, node->key.bytes, get_bytes(execution, "operator"), setting(t, "slash_matrix_bps")) / 10;
    less(supply(t), "treasury", reward);
    if (reward) more(account_of(t, refuter ? owner_of(refuter) : t->author), "balance", reward);
    if (get(node, "fault3_ms") && t->now - get(node, "fault3_ms") <= setting(t, "fault_window_ms") && get(node, "status") != BANNED) {
        repeated(t, node);
        saw(t, REFUTED_THRICE);
    }
    result_dropped(t, task);
    return OK;
}
