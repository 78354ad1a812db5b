/* crew.c: the nodes of a redundant workload under protocol 3.0.0: their draw, their seals and their seats. */
#include "tests/twin/rules_v5.h"

enum { ASSIGNED_TO_NODE = 1, WEB_ASSEMBLY = 1 };
enum { DEMOTED_BYTES = 192 };

static const char *const awaited_columns[] = {"awaited1", "awaited2"};

bool has_crew(struct twin *t, const struct fact *workload)
{
    return v3(t) && get(workload, "replicas") > 1;
}

static uint64_t needed(const struct fact *workload)
{
    return get(workload, "consensus") ? get(workload, "replicas") : 2;
}

/* ---- the draw ---- */

void demote(struct twin *t, struct fact *workload, const uint8_t *node)
{
    uint8_t ids[DEMOTED_BYTES];
    uint32_t len = get_len(workload, "demoted");
    if (len == DEMOTED_BYTES) {
        saw(t, DEMOTIONS_FULL);
        return;
    }
    memcpy(ids, get_bytes(workload, "demoted"), len);
    memcpy(ids + len, node, 32);
    put_bytes(workload, "demoted", ids, len + 32);
}

static uint64_t demotions(const struct fact *workload, const struct fact *node)
{
    uint64_t n = 0;
    for (uint32_t at = 0; at < get_len(workload, "demoted"); at += 32) n += same(get_bytes(workload, "demoted") + at, node->key.bytes);
    return n;
}

bool have_same_owner(struct twin *t, const uint8_t *a, const uint8_t *b)
{
    return same(a, b) || affinity_of(t, a, b) & 1;
}

static bool is_candidate(struct twin *t, const struct fact *node, const struct fact *workload)
{
    const struct fact *worker = facts_by_id(&t->facts, "worker", node->key.bytes);
    if (larger(get(worker, "joined_ms"), get(node, "status_ms")) > get(workload, "submitted_ms")) return false;
    if (get(node, "unplaced")) return false;
    if (get(workload, "cpu") > get(worker, "cpu") || get(workload, "memory_mb") > get(worker, "memory_mb") ||
        get(workload, "gpu") > get(worker, "gpu") || get(workload, "disk_gb") > get(node, "capacity_gb"))
        return false;
    if (class_needed(get(workload, "kind")) > get(worker, "programs")) return false;
    return get(node, "tls_not_after") > t->now && get(node, "binding_expiry") > t->now &&
           !have_same_owner(t, get_bytes(node, "operator"), get_bytes(workload, "submitter"));
}

/* The workers that the latest walk met. */
static const struct fact *met[RING_NODES];
static uint32_t met_cnt;

static bool meet(struct twin *t, const struct fact *node, const struct fact *workload)
{
    (void)t, (void)workload;
    uint32_t i = 0;
    while (i < met_cnt && met[i] != node) i++;
    if (i == met_cnt) met[met_cnt++] = node;
    return false;
}

/* Rank, ticket and node ID, so that candidates are in the order of these bytes. */
static struct key order_of(const struct fact *node, const struct fact *workload)
{
    struct key text = key_pair(workload->key.bytes, node->key.bytes), order = {.len = 0};
    uint8_t ticket[32];
    key_bytes(&text, get_bytes(node, "salt"), 32);
    dsdn_tagged("dsdn/work-ticket/3", text.bytes, text.len, ticket);
    key_number(&order, demotions(workload, node), 1);
    key_bytes(&order, ticket, 8);
    key_bytes(&order, node->key.bytes, 32);
    return order;
}

uint32_t crew_of(struct twin *t, const struct fact *workload, const struct fact *crew[3])
{
    uint32_t n = 0;
    met_cnt = 0;
    first_worker(t, dsdn_load64_be(workload->key.bytes), meet, workload);
    for (; n < get(workload, "replicas"); n++) {
        struct key first = {.len = 0};
        for (uint32_t i = 0; i < met_cnt; i++) {
            bool eligible = is_candidate(t, met[i], workload);
            for (uint32_t k = 0; k < n; k++)
                eligible &= !have_same_owner(t, get_bytes(met[i], "operator"), get_bytes(crew[k], "operator"));
            if (!eligible) continue;
            struct key order = order_of(met[i], workload);
            if (first.len == 0 || memcmp(order.bytes, first.bytes, order.len) < 0) first = order, crew[n] = met[i];
        }
        if (first.len == 0) break;
    }
    return n < needed(workload) ? 0 : n;
}

/* ---- an attempt ---- */

static uint64_t length_of(const struct fact *workload)
{
    return get(workload, "due_ms") - get(workload, "assigned_ms");
}

uint64_t attempt_due(const struct fact *workload)
{
    return later(get(workload, "begun_ms"), length_of(workload));
}

static uint64_t seals_due_at(const struct fact *workload)
{
    return later(get(workload, "begun_ms"), length_of(workload) - length_of(workload) / 4);
}

void mark_silent(struct twin *t, struct fact *workload)
{
    const uint8_t *node = get_bytes(workload, "node");
    if (has_crew(t, workload))
        demote(t, workload, node);
    else if (length_of(workload) >= setting(t, "answer_ms") / 30)
        set(facts_by_id(&t->facts, "worker", node), "behind_ms", later(t->now, setting(t, "answer_ms")));
}

void crew_assigned(struct twin *t, struct fact *workload)
{
    const struct fact *crew[3];
    uint32_t n = crew_of(t, workload, crew);
    for (uint32_t i = 1; i < n; i++) put_bytes(workload, awaited_columns[i - 1], crew[i]->key.bytes, 32);
    if (n && get_len(workload, "demoted")) saw(t, demotions(workload, crew[n - 1]) ? DEMOTED_DRAWN : DEMOTED_PASSED_OVER);
    deadline_set(t, CLOCK_OBJECTION, seals_due_at(workload), SEALS_DUE, workload->key.bytes, 32);
}

uint32_t awaited(const struct fact *workload, uint8_t nodes[2][32])
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < 2; i++)
        if (!is_zero(get_bytes(workload, awaited_columns[i]))) memcpy(nodes[n++], get_bytes(workload, awaited_columns[i]), 32);
    return n;
}

bool is_awaited(const struct fact *workload, const uint8_t *node)
{
    return same(node, get_bytes(workload, "awaited1")) || same(node, get_bytes(workload, "awaited2"));
}

static void release(struct fact *workload, const uint8_t *node)
{
    put_zero(workload, same(node, get_bytes(workload, "awaited1")) ? "awaited1" : "awaited2");
}

void crew_released(struct twin *t, struct fact *workload)
{
    deadline_drop(t, CLOCK_OBJECTION, seals_due_at(workload), SEALS_DUE, workload->key.bytes, 32);
    put_zero(workload, "awaited1");
    put_zero(workload, "awaited2");
}

void seals_forgotten(struct fact *workload)
{
    static const char *const columns[] = {"second", "second_result", "second_operator", "third", "third_result", "third_operator"};
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) put_zero(workload, columns[i]);
    set(workload, "second_cpu_ns", 0);
    set(workload, "third_cpu_ns", 0);
}

static bool can_agree(const struct fact *workload)
{
    uint8_t nodes[2][32];
    uint64_t sealed_cnt = (uint64_t)!is_zero(get_bytes(workload, "second")) + !is_zero(get_bytes(workload, "third"));
    return 1 + sealed_cnt + awaited(workload, nodes) >= needed(workload);
}

bool crew_member_declines(struct twin *t, struct fact *workload)
{
    bool first = same(t->author, get_bytes(workload, "node"));
    demote(t, workload, t->author);
    if (!first) release(workload, t->author);
    if (!first) saw(t, SEAT_DECLINED);
    return first || !can_agree(workload);
}

void seals_due(struct twin *t, const uint8_t *subject)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", subject);
    uint8_t nodes[2][32];
    if (!workload || get(workload, "state") != ASSIGNED_TO_NODE) return;
    for (uint32_t i = 0, n = awaited(workload, nodes); i < n; i++) {
        demote(t, workload, nodes[i]);
        release(workload, nodes[i]);
        saw(t, SEAL_MISSED);
    }
    if (!can_agree(workload)) try_again(t, workload);
}

verdict redundant_result_posted_v3(struct twin *t)
{
    struct fact *workload = facts_by_id(&t->facts, "workload", bytes(t, "workload"));
    if (!workload) return unmet("WORKLOAD_UNKNOWN");
    bool third = same(t->author, get_bytes(workload, "third"));
    if (third || same(t->author, get_bytes(workload, "second")))
        return same(bytes(t, "result"), get_bytes(workload, third ? "third_result" : "second_result")) ? NO_EFFECT : CONFLICT;
    if (get(workload, "state") != ASSIGNED_TO_NODE) return unmet("WORKLOAD_STATE");
    if (!is_awaited(workload, t->author)) return unmet("NOT_PLANNED");
    const struct fact *node = node_of(t, t->author);
    const uint8_t *operator= get_bytes(node, "operator");
    uint64_t stake = stake_of(t, t->author, owner_of(node), get(node, "role"));
    if (stake < minimum(t, node)) return unmet(stake == 0 ? "STAKE_MISSING" : "STAKE_BELOW_MINIMUM");
    third = !is_zero(get_bytes(workload, "second"));
    put_bytes(workload, third ? "third" : "second", t->author, 32);
    put_bytes(workload, third ? "third_result" : "second_result", bytes(t, "result"), 32);
    put_bytes(workload, third ? "third_operator" : "second_operator", operator, 32);
    set(workload, third ? "third_cpu_ns" : "second_cpu_ns", number(t, "cpu_ns"));
    release(workload, t->author);
    if (get(workload, "kind") == WEB_ASSEMBLY)
        answers_until(t, t->author, operator, later(attempt_due(workload), setting(t, "challenge_max_ms")));
    return OK;
}

/* ---- seats ---- */

uint64_t liable(const struct fact *execution)
{
    return (1 | get(execution, "agreeing")) & ~get(execution, "lost");
}

const uint8_t *seat_node(const struct fact *workload, unsigned seat)
{
    return get_bytes(workload, seat == 0 ? "node" : seat == 1 ? "second" : "third");
}

const uint8_t *seat_operator(const struct fact *workload, const struct fact *execution, unsigned seat)
{
    return seat == 0 ? get_bytes(execution, "operator") : get_bytes(workload, seat == 1 ? "second_operator" : "third_operator");
}

void answers_until(struct twin *t, const uint8_t *node, const uint8_t *operator, uint64_t until)
{
    struct fact *stake = facts_by_pair(&t->facts, "stake", node, operator);
    if (stake) set(stake, "answers_ms", larger(get(stake, "answers_ms"), until));
}

uint64_t pledges_of(struct twin *t, const uint8_t *node)
{
    const struct fact_table *games = facts_table(&t->facts, "game");
    uint64_t n = 0;
    for (uint32_t i = 0; i < games->cnt; i++) {
        uint64_t pending = get(games->rows[i], "pending");
        for (unsigned seat = 1; seat < 3; seat++)
            n += pending >> seat & 1 &&
                 same(seat_node(facts_by_id(&t->facts, "workload", get_bytes(games->rows[i], "workload")), seat), node);
    }
    return n;
}
