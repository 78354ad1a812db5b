/* literal_rule.h: the commit rule as docs/formats/phantom-dag.md states it, on explicit sets of steps, with seven deliberate
 * mistakes that a test can switch on.  It shares no code with products/phantom/dag. */
#ifndef TESTS_PHANTOM_LITERAL_RULE_H
#define TESTS_PHANTOM_LITERAL_RULE_H

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

enum { GRAPH_MAX = 1024, STEPS_MAX = 3 * GRAPH_MAX, ANCHORS_MAX = 128, FIRST_VOTES = 2 };

struct graph_vertex {
    int seat, self_parent, links[3], link_cnt, coins; /* parents are places in the list; -1: none */
    uint8_t id[32];
};

struct graph {
    int k, coin_round, cnt;
    struct graph_vertex vertices[GRAPH_MAX];
};

struct verdict {
    int anchor_cnt, order_cnt;
    uint64_t vote_masks[ANCHORS_MAX];
    int ends[ANCHORS_MAX]; /* of each anchor in order[] */
    int order[GRAPH_MAX], medians[GRAPH_MAX];
};

enum mistake { EARLY_VOTES, TIE_VOTES_NO, NO_COINS, LOWER_MEDIAN, NO_GENERATION, FORKS_IGNORED, TWO_THIRDS, NO_MISTAKE };

static const char *const mistake_names[] = {
    "first votes one round early",      "a tie votes no", "no coin rounds", "lower median", "generation left out of the order",
    "forks ignored", "two thirds taken for a supermajority"};

struct set {
    uint64_t words[STEPS_MAX / 64];
};

struct literal_step {
    int seat, vertex, self_parent, link, generation, round;
    bool coin, witness;
    int fame; /* 0 undecided, 1 famous, -1 not */
    struct set ancestors, self_ancestors, forks, sees, seen_by, strongly_sees;
};

struct literal {
    const struct graph *graph;
    enum mistake mistake;
    int cnt, witness_cnt, last_step[GRAPH_MAX], witnesses[STEPS_MAX];
    struct set of_seat[64], forked;
    struct literal_step steps[STEPS_MAX];
};

#define HAS(set, x) ((set).words[(x) / 64] >> (x) % 64 & 1)
#define PUT(set, x) ((set).words[(x) / 64] |= (uint64_t)1 << (x) % 64)

static void unite(struct set *a, const struct set *b)
{
    for (int i = 0; i < STEPS_MAX / 64; i++) a->words[i] |= b->words[i];
}

static bool meet(const struct set *a, const struct set *b, const struct set *c, int from, int to)
{
    for (int i = from / 64; i <= to / 64; i++)
        if (a->words[i] & b->words[i] & c->words[i]) return true;
    return false;
}

static bool supermajority(const struct literal *l, int n)
{
    return l->mistake == TWO_THIRDS ? 3 * n >= 2 * l->graph->k : 3 * n > 2 * l->graph->k;
}

static void find_seen(struct literal *l, int y)
{
    struct literal_step *s = &l->steps[y];
    for (int x = 0; x < y; x++) {
        if (l->steps[x].seat != s->seat || HAS(s->self_ancestors, x)) continue;
        PUT(s->forks, x);
        PUT(l->forked, y);
    }
    bool forker[64] = {false};
    for (int x = 0; x <= y && l->mistake != FORKS_IGNORED; x++)
        if (HAS(l->forked, x) && HAS(s->ancestors, x) && meet(&l->steps[x].forks, &s->ancestors, &s->ancestors, 0, x))
            forker[l->steps[x].seat] = true;
    for (int x = 0; x <= y; x++) {
        if (!HAS(s->ancestors, x) || forker[l->steps[x].seat]) continue;
        PUT(s->sees, x);
        PUT(l->steps[x].seen_by, y);
    }
}

static void find_round(struct literal *l, int y)
{
    struct literal_step *s = &l->steps[y];
    uint64_t makers = 0;
    for (int i = 0; i < l->witness_cnt; i++) {
        int x = l->witnesses[i], seats = 0;
        if (HAS(s->ancestors, x) && !HAS(s->strongly_sees, x)) {
            for (int seat = 0; seat < l->graph->k; seat++) seats += meet(&s->sees, &l->steps[x].seen_by, &l->of_seat[seat], x, y);
            if (supermajority(l, seats)) PUT(s->strongly_sees, x);
        }
        if (HAS(s->strongly_sees, x) && l->steps[x].round == s->round) makers |= (uint64_t)1 << l->steps[x].seat;
    }
    if (supermajority(l, __builtin_popcountll(makers))) s->round++;
    s->witness = s->self_parent < 0 || l->steps[s->self_parent].round < s->round;
    if (s->witness) l->witnesses[l->witness_cnt++] = y;
}

static int add_step(struct literal *l, int vertex, int j, int self_parent, int link)
{
    int y = l->cnt++;
    struct literal_step *s = &l->steps[y];
    s->seat = l->graph->vertices[vertex].seat;
    s->coin = l->graph->vertices[vertex].coins >> j & 1;
    s->vertex = vertex;
    s->self_parent = self_parent;
    int parents[2] = {self_parent, link};
    for (int i = 0; i < 2 && parents[i] >= 0; i++) {
        const struct literal_step *parent = &l->steps[parents[i]];
        unite(&s->ancestors, &parent->ancestors);
        unite(&s->strongly_sees, &parent->strongly_sees); /* "some w <= y" */
        if (parent->generation + 1 > s->generation) s->generation = parent->generation + 1;
        if (parent->round > s->round) s->round = parent->round;
    }
    if (self_parent >= 0) s->self_ancestors = l->steps[self_parent].self_ancestors;
    PUT(s->ancestors, y);
    PUT(s->self_ancestors, y);
    PUT(l->of_seat[s->seat], y);
    find_seen(l, y);
    find_round(l, y);
    return y;
}

static void elect(struct literal *l, int x)
{
    bool votes[STEPS_MAX] = {false};
    int d = l->mistake == EARLY_VOTES ? FIRST_VOTES - 1 : FIRST_VOTES;
    for (int i = 0; i < l->witness_cnt && !l->steps[x].fame; i++) {
        int y = l->witnesses[i], n = l->steps[y].round - l->steps[x].round, t = 0, f = 0;
        if (n <= d) {
            votes[y] = HAS(l->steps[y].ancestors, x);
            continue;
        }
        for (int j = 0; j < i; j++) {
            int z = l->witnesses[j];
            if (l->steps[z].round == l->steps[y].round - 1 && HAS(l->steps[y].strongly_sees, z)) votes[z] ? t++ : f++;
        }
        if (n % l->graph->coin_round || l->mistake == NO_COINS) {
            votes[y] = l->mistake == TIE_VOTES_NO ? t > f : t >= f;
            l->steps[x].fame = supermajority(l, t) ? 1 : supermajority(l, f) ? -1 : 0;
        } else {
            votes[y] = supermajority(l, t) || (!supermajority(l, f) && l->steps[y].coin);
        }
    }
}

static int compare_steps(const struct literal *l, int a, int b, bool by_generation)
{
    int difference = by_generation ? l->steps[a].generation - l->steps[b].generation : 0;
    return difference ? difference : memcmp(l->graph->vertices[l->steps[a].vertex].id, l->graph->vertices[l->steps[b].vertex].id, 32);
}

static int compare_ints(const void *a, const void *b)
{
    return *(const int *)a - *(const int *)b;
}

/* The median of a step, or -1 if it is not an ancestor of all judges. */
static int median_of(const struct literal *l, const int judges[64], int x)
{
    int generations[64], m = 0;
    for (int seat = 0; seat < l->graph->k; seat++) {
        int z = judges[seat];
        if (z < 0) continue;
        if (!HAS(l->steps[z].ancestors, x)) return -1;
        while (l->steps[z].self_parent >= 0 && HAS(l->steps[l->steps[z].self_parent].ancestors, x)) z = l->steps[z].self_parent;
        generations[m++] = l->steps[z].generation;
    }
    qsort(generations, (size_t)m, sizeof(int), compare_ints);
    return !m ? -1 : generations[l->mistake == LOWER_MEDIAN ? (m - 1) / 2 : m / 2];
}

static bool make_anchor(const struct literal *l, int round, bool *received, struct verdict *out)
{
    int judges[64], known = 0, first = out->order_cnt;
    uint64_t mask = 0;
    memset(judges, -1, sizeof judges);
    for (int i = 0; i < l->witness_cnt; i++) {
        int x = l->witnesses[i], seat = l->steps[x].seat;
        if (l->steps[x].round != round) continue;
        if (!l->steps[x].fame) return false;
        known++;
        if (l->steps[x].fame < 0) continue;
        mask |= (uint64_t)1 << seat;
        if (judges[seat] < 0 || compare_steps(l, x, judges[seat], true) < 0) judges[seat] = x;
    }
    if (!known) return false;
    for (int v = 0; v < l->graph->cnt; v++) {
        int median = received[v] ? -1 : median_of(l, judges, l->last_step[v]);
        if (median < 0) continue;
        received[v] = true;
        int at = out->order_cnt++;
        for (; at > first; at--) {
            int later = out->medians[at - 1] - median;
            if (!later) later = compare_steps(l, l->last_step[out->order[at - 1]], l->last_step[v], l->mistake != NO_GENERATION);
            if (later < 0) break;
            out->order[at] = out->order[at - 1];
            out->medians[at] = out->medians[at - 1];
        }
        out->order[at] = v;
        out->medians[at] = median;
    }
    out->vote_masks[out->anchor_cnt] = mask;
    out->ends[out->anchor_cnt++] = out->order_cnt;
    return true;
}

static void literal_rule(const struct graph *graph, enum mistake mistake, struct verdict *out)
{
    struct literal *l = calloc(1, sizeof *l);
    if (!l) abort();
    l->graph = graph;
    l->mistake = mistake;
    for (int v = 0; v < graph->cnt; v++) {
        const struct graph_vertex *vertex = &graph->vertices[v];
        int step = vertex->self_parent < 0 ? add_step(l, v, 0, -1, -1) : l->last_step[vertex->self_parent];
        for (int j = 0; j < vertex->link_cnt; j++) step = add_step(l, v, j, step, l->last_step[vertex->links[j]]);
        l->last_step[v] = step;
    }
    for (int i = 0; i < l->witness_cnt; i++) elect(l, l->witnesses[i]);
    memset(out, 0, sizeof *out);
    bool received[GRAPH_MAX] = {false};
    while (out->anchor_cnt < ANCHORS_MAX && make_anchor(l, out->anchor_cnt, received, out)) continue;
    free(l);
}

#endif
