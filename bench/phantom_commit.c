/* bench-phantom-commit [SEATS]: the time of the commit rule for one step, including voting and ordering.
 * Each vertex has three cross-links to recent vertices of random seats. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "phantom/dag/dag.h"

enum { VERTICES = 200000, RECENT = 3, TARGET_SEATS = 21, TARGET_US = 20 };

static uint32_t below(uint32_t n)
{
    static uint64_t state = 1;
    state = state * UINT64_C(6364136223846793005) + UINT64_C(1442695040888963407);
    return (uint32_t)(state >> 33) % n;
}

static double cpu_seconds(void)
{
    struct timespec now;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &now);
    return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

static struct phantom_step *step_at(uint64_t *steps, uint32_t seats, uint32_t seat, uint32_t number)
{
    return (struct phantom_step *)(steps + (phantom_step_size(seats) / 8 + 1) * ((size_t)seat * RECENT + number % RECENT));
}

/* Returns the number of steps, or 0 if the rule fails. */
static uint64_t run(struct phantom_dag *dag, uint64_t *steps, uint32_t seats, uint64_t *ordered)
{
    uint32_t counts[PHANTOM_DAG_SEATS_MAX] = {0};
    uint64_t step_cnt = 0;
    for (uint32_t i = 0; i < VERTICES; i++) {
        struct phantom_dag_vertex vertex = {.seat = i < seats ? i : below(seats), .coins = (uint8_t)below(8)};
        memcpy(vertex.id, &i, sizeof i);
        if (i >= seats) vertex.self_parent = step_at(steps, seats, vertex.seat, counts[vertex.seat] - 1);
        while (i >= seats && vertex.link_cnt < PHANTOM_DAG_LINKS_MAX) {
            uint32_t other = (vertex.seat + 1 + below(seats - 1)) % seats;
            vertex.links[vertex.link_cnt++] = step_at(steps, seats, other, counts[other] - 1 - below(counts[other] < RECENT ? 1 : RECENT));
        }
        const struct phantom_step *step;
        if (phantom_dag_add(dag, &vertex, &step)) return 0;
        memcpy(step_at(steps, seats, vertex.seat, counts[vertex.seat]++), step, phantom_step_size(seats));
        step_cnt += vertex.link_cnt ? vertex.link_cnt : 1;
        for (struct phantom_anchor anchor; phantom_dag_next(dag, &anchor) == PHANTOM_DAG_OK;) *ordered += anchor.vertex_cnt;
    }
    return step_cnt;
}

int main(int argc, char **argv)
{
    unsigned long seats = argc > 1 ? strtoul(argv[1], NULL, 10) : TARGET_SEATS;
    if (seats < 2 || seats > PHANTOM_DAG_SEATS_MAX) {
        fprintf(stderr, "usage: bench-phantom-commit [SEATS], with 2 to %u seats\n", PHANTOM_DAG_SEATS_MAX);
        return 1;
    }
    struct phantom_dag *dag = phantom_dag_new((uint32_t)seats, 2, 10);
    uint64_t *steps = calloc(seats * RECENT, phantom_step_size((uint32_t)seats) + 8), ordered = 0;
    double start = cpu_seconds();
    uint64_t step_cnt = dag && steps ? run(dag, steps, (uint32_t)seats, &ordered) : 0;
    double seconds = cpu_seconds() - start;
    if (step_cnt)
        printf("%lu seats, %llu steps, %u anchors, %llu of %d vertices ordered\n%.2f us of CPU a step (target at %d seats: under %d us)\n",
               seats, (unsigned long long)step_cnt, phantom_dag_round(dag), (unsigned long long)ordered, VERTICES,
               seconds * 1e6 / (double)step_cnt, TARGET_SEATS, TARGET_US);
    else
        fputs("bench-phantom-commit: out of memory\n", stderr);
    phantom_dag_free(dag);
    free(steps);
    return !step_cnt;
}
