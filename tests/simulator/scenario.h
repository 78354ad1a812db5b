/* scenario.h: how a scenario is declared.
 *
 *     SCENARIO(restart, 3)
 *     {
 *         network_create(seed, (struct network_plan){.nodes = 4, .users = 1});
 *         ...
 *         network_end();
 *     }
 *
 * The suite runs it as the test simulator_restart with seeds 1 to 3.  With 0 seeds it runs only when it is named. */
#ifndef DSDN_TESTS_SIMULATOR_SCENARIO_H
#define DSDN_TESTS_SIMULATOR_SCENARIO_H

#include "tests/simulator/platform/network.h"

struct scenario {
    struct scenario *next;
    const char *name;
    uint64_t seeds;
    void (*play)(uint64_t seed);
};

void scenario_register(struct scenario *s);

#define SCENARIO(name, seeds)                                                  \
    static void play_##name(uint64_t seed);                                    \
    __attribute__((constructor)) static void register_##name(void)             \
    {                                                                          \
        static struct scenario scenario = {NULL, #name, (seeds), play_##name}; \
        scenario_register(&scenario);                                          \
    }                                                                          \
    static void play_##name(uint64_t seed)

/* A parameter for scenarios about what follows leave_ms, which is otherwise a day. */
#define EARLY_REPAIR "leave_ms=1200000"

/* Runs an action of a user, which must succeed. */
#define USER_DOES(user, action, argument) SIM_CHECK(!user_run(user, action, argument, NULL), "%s failed", #action)

#endif
