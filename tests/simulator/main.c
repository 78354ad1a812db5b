/* main.c: dsdn-simulator: plays scenarios (docs/contributing/simulator.md). */
#include "tests/simulator/scenario.h"
#include "tests/support/scale.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static struct scenario *scenarios;

void scenario_register(struct scenario *s)
{
    struct scenario **link = &scenarios;
    while (*link && strcmp((*link)->name, s->name) < 0) link = &(*link)->next;
    s->next = *link;
    *link = s;
}

static int usage(void)
{
    (void)fputs("usage: dsdn-simulator SCENARIO|all [SEED [COUNT]]\n"
                "Plays COUNT seeds from SEED on (1); without SEED, the seeds of the test suite.\n"
                "SIM_VERBOSE=1 prints all log output, SIM_KEEP=1 keeps the disks, DSDN_SCRATCH is where they are created.\n"
                "Scenarios:\n",
                stderr);
    for (const struct scenario *s = scenarios; s; s = s->next) (void)fprintf(stderr, "  %s\n", s->name);
    return 2;
}

static bool read_number(const char *text, uint64_t *number)
{
    char *end;
    *number = strtoull(text, &end, 10);
    return *text >= '0' && *text <= '9' && !*end;
}

static void play(const struct scenario *s, uint64_t first, uint64_t cnt)
{
    clock_t begun = clock();
    for (uint64_t i = 0; i < cnt; i++) s->play(first + i);
    printf("%s: %llu %s passed in %.1f s\n", s->name, (unsigned long long)cnt, cnt == 1 ? "seed" : "seeds",
           (double)(clock() - begun) / CLOCKS_PER_SEC);
}

int main(int argc, char **argv)
{
    uint64_t first = 1, cnt = 1;
    bool found = false;
    if (argc < 2 || argc > 4 || (argc > 2 && !read_number(argv[2], &first)) || (argc > 3 && !read_number(argv[3], &cnt))) return usage();
    for (const struct scenario *s = scenarios; s; s = s->next) {
        if (strcmp(argv[1], s->name) != 0 && (strcmp(argv[1], "all") != 0 || !s->seeds)) continue;
        found = true;
        play(s, first, argc > 2 || !s->seeds ? cnt : (s->seeds - 1) / test_stride() + 1);
    }
    return found ? 0 : usage();
}
