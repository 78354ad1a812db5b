/* schedule.h: recommends a node for a workload from the state and from the statistics that nodes report.
 * The result is advice for the caller of POST /schedule.  It is no protocol rule and changes no assignment in
 * the log, because nobody can verify what a node reports about itself. */
#ifndef DSDN_SINKS_SCHEDULE_SCHEDULE_H
#define DSDN_SINKS_SCHEDULE_SCHEDULE_H

#include "roles/work/queries.h"

enum dsdn_stat {
    DSDN_STAT_CPU,     /* free cores */
    DSDN_STAT_RAM,     /* free memory, MiB */
    DSDN_STAT_GPU,     /* free GPUs */
    DSDN_STAT_LATENCY, /* ms */
    DSDN_STAT_IO,      /* I/O pressure */
    DSDN_STAT_CNT
};

#define DSDN_STAT_UNKNOWN (-1.0)

struct dsdn_schedule {
    const struct dsdn_state *state;
    uint64_t time_ms;
    uint8_t workload[32];
    uint64_t cpu, memory_gb, disk_gb;
    double weights[DSDN_STAT_CNT];
    /* What a node is taken to have if neither the log nor a report says; 0: unknown. */
    uint64_t assumed_cpu, assumed_memory_gb;
    /* Overwrites the values that the node has reported; all are DSDN_STAT_UNKNOWN before. */
    void (*stats)(void *self, const uint8_t node[32], double values[DSDN_STAT_CNT]);
    void *self;
};

struct dsdn_scheduled {
    uint32_t node;    /* row; DSDN_NO_ROW: no node is eligible */
    uint32_t planned; /* where computing is paid for: the node that the protocol would assign, or DSDN_NO_ROW */
    bool checked;     /* cores and memory were compared; false only if no node's are known */
    bool reported;    /* the node has reported statistics, and `score` is theirs */
    double score;
};

/* Chooses among the active nodes with enough cores, memory and disk.  Nodes that have reported come first, by
 * score.  Ties go to the protocol's choice, and otherwise to the workload's position on the placement ring. */
struct dsdn_scheduled dsdn_schedule_choose(const struct dsdn_schedule *request);

#endif
