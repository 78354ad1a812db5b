/* plan.h: a fault plan, which determines a run.  It is generated from a seed or read from a file:
 *
 *     seed 17                      for everything that is left to chance
 *     hosts 1                      four hosts of dsdn-host, a spare, peers and a light client (platform/hosts.h);
 *                                  0: separate coordinators, three validators, and an emergency store unless a fault stays
 *     committee 3                  without hosts: coordinators that share the sequencer's key; 0: a single one
 *     nodes 3                      storage nodes; a gateway always runs
 *     version 2                    major protocol version of the genesis, by default the newest; 1 has no nodes
 *     mainnet 1                    0: short periods, so that batches become final during the faults
 *     fault outage 34000 98000 3   from 34 s to 98 s; the last number selects the victim or the severity
 *     fault gone 50000 - 2         a tolerated fault that stays until the others have made progress; one at most
 *     expect rollback              the run fails unless this occurs (OCCURRENCE_LIST)
 *
 * Lines that start with # are comments. */
#ifndef DSDN_TESTS_SIMULATOR_FAULTS_PLAN_H
#define DSDN_TESTS_SIMULATOR_FAULTS_PLAN_H

#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>

enum { PLAN_FAULTS = 16, PLAN_NODES = 6, PLAN_COMMITTEE = 4 };
#define PLAN_STAYS UINT64_MAX

#define OCCURRENCE_LIST(X)                                                                                   \
    X(rollback)       /* a daemon rolled back */                                                             \
    X(evidence)       /* a daemon found proof of misbehaviour */                                             \
    X(alarm)          /* a daemon saw two certificates for one sequence number */                            \
    X(quorum)         /* a batch was applied on the quorum's certificate */                                  \
    X(emergency)      /* a batch was applied on the emergency store's */                                     \
    X(recorded)       /* the log has the record of an outage */                                              \
    X(takeover)       /* a new sequencer took over */                                                        \
    X(forged_applied) /* a daemon applied a forged batch */                                                  \
    X(torn_step)      /* a process died between two writes */                                                \
    X(lie)            /* a validator sent a false response */                                                \
    X(upgrade)        /* a daemon stopped for a newer release */                                             \
    X(upgraded)       /* the log moved to the newest protocol */                                             \
    X(reports)        /* a window of validators' reports counted */                                          \
    X(bucket)         /* a key of a bucket was written and read back */                                      \
    X(timed_upload)   /* an upload was timed while a node was sick */                                        \
    X(all_faults)     /* every fault of the plan found its opportunity */

enum occurrence {
#define X(name) OCCURS_##name,
    OCCURRENCE_LIST(X)
#undef X
        OCCURRENCES
};
const char *occurrence_name(enum occurrence o);

struct planned {
    uint32_t kind; /* index into the table of faults.c */
    uint64_t from_ms, to_ms; /* to_ms may be PLAN_STAYS */
    uint32_t who;
};

struct plan {
    uint64_t seed;
    uint32_t hosts, nodes, committee, mainnet;
    uint32_t version;  /* 0: the newest */
    uint32_t expected; /* one bit for each occurrence */
    uint32_t fault_cnt;
    struct planned faults[PLAN_FAULTS];
};

void plan_make(struct plan *p, uint64_t seed);
/* The fault that stays; NULL: none. */
const struct planned *plan_lasting(const struct plan *p);
void plan_write(const struct plan *p, FILE *to);
/* Fails the run if the file is not a plan. */
void plan_read(struct plan *p, const char *path);
/* Removes and shortens faults for as long as the plan still fails. */
void plan_shrink(struct plan *p, bool (*fails)(const struct plan *p));

#endif
