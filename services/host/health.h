/* health.h: whether a program that follows a log does its work; if not, why, and what to do.
 *
 *     health_begin(h, v);                         looks at the node of the primary and at the clock
 *     if (health_reads(h, v) && ...)              true: reading is fine, and the program judges the rest
 *         health_because(h, "DISK", advice, ...);
 *     health_end(h, v);                           prints what changed
 *
 * What is told is over only when the program is ready again, not when it reads in between. */
#ifndef DSDN_SERVICES_HOST_HEALTH_H
#define DSDN_SERVICES_HOST_HEALTH_H

#include "adapters/da.h"
#include "log/json.h"
#include "net/lines.h"

struct health {
    uint64_t begun_ms;    /* monotonic, as all times here */
    uint64_t answers;     /* of the primary's node so far ... */
    uint64_t answered_ms; /* ... and when the last one came */
    uint64_t head;        /* the newest block ... */
    uint64_t head_ms;     /* ... and when it was first heard of */
    uint64_t interval_ms; /* between new blocks, about; 0: not known yet */
    const char *code;     /* NULL: ready ... */
    const char *before;   /* at the look before */
    uint64_t since_ms;    /* ... since then */
    char message[512];
    const char *advice;
    bool told, was_ready;
    uint64_t progress_ms; /* when the progress was last logged, or a time left was first known; 0: none is */
    struct dsdn_trouble trouble;
    struct dsdn_trouble clock; /* differs from that of the blocks */
    uint64_t clock_head;       /* whose time was compared ... */
    bool clock_off;            /* ... and was another than ours */
    int64_t clock_ahead_s;     /* by so much */
    uint64_t clock_seen_ms;    /* when that was */
    struct {
        uint64_t now_ms, block_ms; /* an earlier block with such a time; 0: none */
        bool live;                 /* the blocks' times advance like real time, so they are neither old nor simulated */
    } pace;
    uint64_t early_ms; /* when a block was last refused as being from the future; 0: the clock is not slow */
    bool clock_unfit;  /* the reason is CLOCK */
};

/* What the program knows, at the moment of the call. */
struct health_view {
    const struct dsdn_lines *lines;
    const char *component; /* who is ready or not: "coordinator" */
    const struct dsdn_da *da;           /* NULL: the log comes from elsewhere, and nobody calls health_reads */
    const struct dsdn_trouble *reading; /* trouble with it */
    uint32_t poll_ms;
    uint64_t read;          /* height up to which the log is read */
    uint64_t seconds_left;  /* until the head is reached, if it is far behind; 0: not known */
    bool caught_up;         /* it has been at the head once, and is not reading up to it now */
    uint64_t now_ms, time_ms; /* monotonic; of the world */
    struct dsdn_da_head peers_tip; /* heights_tip, if blocks come from peers */
};

/* Warns when the node's token travels unencrypted.  The first health_begin does this for a daemon. */
void health_warn_of_clear_text(const struct dsdn_lines *lines, const struct dsdn_da *da);

void health_begin(struct health *h, const struct health_view *v);
bool health_reads(struct health *h, const struct health_view *v);
void health_because(struct health *h, const char *code, const char *advice, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
/* Comes last, because a wrong clock is the cause of other reasons.  connected: blocks are read, and peers are heard. */
void health_judge_clock(struct health *h, const struct health_view *v, bool connected);
void health_end(struct health *h, const struct health_view *v);

/* health_figures writes the same for Prometheus: dsdn_ready, whose help text is `ready`, and why not. */
void health_figures(const struct health *h, const char *ready, struct dsdn_text *t);

/* health_write writes the members "ready" and "reason" into an open object. */
void health_write(const struct health *h, uint64_t now_ms, struct dsdn_text *t);

#endif
