/* seen.h: what occurred, over all runs: a long campaign fails unless everything that is counted here did. */
#ifndef DSDN_TESTS_SIMULATE_SEEN_H
#define DSDN_TESTS_SIMULATE_SEEN_H

#include <stdbool.h>
#include <stdint.h>

/* What is worth a number by itself.  name, text */
#define SEEN_LIST(X)                                                                                         \
    X(applied, "batches applied")                                                                            \
    X(certified, "batches certified")                                                                        \
    X(brought, "certified batches brought to the primary")                                                   \
    X(read, "batches read from a layer")                                                                     \
    X(rolled_back, "rollbacks")                                                                              \
    X(killed, "processes killed")                                                                            \
    X(lost_power, "machines without power")                                                                  \
    X(waits, "answers WAITS")                                                                                \
    X(refused, "answers REFUSED")                                                                            \
    X(lied, "false answers")                                                                                 \
    X(accepted, "bundles accepted")                                                                          \
    X(evidence, "pieces of evidence")

enum {
#define X(name, text) SEEN_##name,
    SEEN_LIST(X)
#undef X
        SEEN_CNT
};

/* Section 15 of the protocol: what the simulator must contain. */
#define CASE_LIST(X)                                                                                         \
    X(two_operators, "two operators restarting with different histories")                                    \
    X(key_destroyed, "coordinator key destroyed")                                                            \
    X(far_rival, "rival for n+5000 at recovery")                                                             \
    X(frozen_origin, "frozen da_origin")                                                                     \
    X(future_origin, "future da_origin")                                                                     \
    X(stepping_origin, "stepping da_origin")                                                                 \
    X(flood, "32 MiB of direct bundles at one height")                                                       \
    X(foreign_direct, "re-posted foreign direct blobs")                                                      \
    X(late_certificate, "late second certificate after settlement")                                          \
    X(two_binaries, "two binaries across an activation")                                                     \
    X(empty_hand_off, "hand-off in which the new group never appears")                                       \
    X(silent_authority, "silent coordinator across a challenge window")                                      \
    X(sign_and_post, "kill between sign and post")                                                           \
    X(overflow, "window overflow with a later gap")                                                          \
    X(altered_checkpoint, "checkpoint with altered cursor")                                                  \
    X(attested_loser, "attested loser")                                                                      \
    X(bad_bundle, "bad bundle signature with and without --verify")                                          \
    X(signed_twice, "one header signed twice")                                                               \
    X(long_fallback, "fallback span longer than the fork window")

enum {
#define X(name, text) CASE_##name,
    CASE_LIST(X)
#undef X
        CASE_CNT
};

/* What decided between rivals (docs/explanation/fork-choice.md). */
#define RULE_LIST(X)                                                                                         \
    X(certificate, "the lowest certificate, against a lower inclusion")                                      \
    X(inclusion, "the lowest inclusion")                                                                     \
    X(quorum, "none on the primary: the quorum-certified one")                                               \
    X(emergency, "none on the primary: the emergency-attested one")                                          \
    X(held, "two certificates: an alarm")                                                                    \
    X(late, "a certificate too late to count")

enum {
#define X(name, text) RULE_##name,
    RULE_LIST(X)
#undef X
        RULE_CNT
};

struct seen {
    uint64_t things[SEEN_CNT], cases[CASE_CNT], rules[RULE_CNT];
    uint64_t faults[48];
    uint64_t status[5], route[3], publisher[8]; /* of the authority, at its turns */
};

extern struct seen *seen;

#define SAW(name) (seen->things[SEEN_##name]++)

/* seen_tell prints all numbers; returns how many of them are 0. */
uint32_t seen_tell(void);

#endif
