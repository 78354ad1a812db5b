/* planner.h: what the parts of the authority's planner share.  authority.h is the interface for others.
 * Chunks, objects and nodes are row numbers. */
#ifndef DSDN_ROLES_AUTHORITY_PLANNER_H
#define DSDN_ROLES_AUTHORITY_PLANNER_H

#include "roles/authority/allowance.h"
#include "roles/authority/authority.h"
#include "roles/authority/dispatch.h"
#include "roles/authority/pieces.h"
#include "roles/authority/repair.h"
#include "roles/authority/row_set.h"
#include "statemachine/journal.h"

enum {
    PLANNER_PAYLOAD_MAX = 384,
    PLANNER_SLICE_MAX = 8192,
    ASSIGNMENT_LEAST_MS = 180000, /* a node may be restarted meanwhile */
    ASSIGNMENT_SHORT_MS = 3600000
};

/* The chunks that may need an event.  Whoever takes one from a list checks that again. */
enum work_list {
    LIST_ASSIGNED,   /* it has an assigned replica */
    LIST_UPLOAD,     /* it lacks holders, and was never stored */
    LIST_URGENT,     /* ... and can afford at most one more loss */
    LIST_SHORT,      /* ... and can afford more */
    LIST_MOVE,       /* ... only because replicas are leaving */
    LIST_LOST,       /* ... and has no live source */
    LIST_ENDANGERED, /* its absent holders are to be challenged */
    LIST_SUSPECTS,
    LIST_GONE, /* its replicas or its row are due to be removed */
    WORK_LISTS
};

struct backlog {
    struct dsdn_journal_cursor changes;
    struct dsdn_row_set lists[WORK_LISTS];
    struct dsdn_row_set erasable;     /* objects */
    uint32_t next_chunk, next_object; /* of the background scan */
    struct backoff {
        uint32_t key, place; /* parts of the chunk's, to notice a reused row and the end of an assignment */
        uint32_t since_s;    /* when it was last ready to be assigned, or declined */
        uint8_t declines, live_cnt;
        bool offered;
        bool second_turns, circled; /* chunk.turn is in its second half; it has gone round since */
    } * backoffs; /* by chunk */
    uint32_t backoff_cap;
    uint32_t slice[PLANNER_SLICE_MAX];
};

/* What a chunk lacks.  An upload has not arrived: of a NEW one not yet, of one that LAPSED not while it was
 * assigned, of one that is OVER not within bring_ms.  One that is to MOVE has all its copies. */
enum need { NEW, LAST_COPY, FEW_COPIES, MOVE, LAPSED, OVER, NEEDS, NOTHING = NEEDS };

struct planned_events {
    struct planned_event {
        uint16_t event; /* dsdn_EVENT_* */
        uint16_t len;
        uint8_t payload[PLANNER_PAYLOAD_MAX];
    } * items;
    uint32_t cnt, limit;
};

/* Counted anew in each look, including what it plans. */
struct node_load {
    struct repair_load {
        uint32_t small, large; /* in units of heal_bytes; in long transfers */
    } in, out;
    uint64_t due, given;  /* bytes that it has yet to fetch; to store because of this look */
    uint64_t asked_until; /* as in its row */
    bool away;            /* out of service, and failing for a grace period or found not to store */
};

struct dsdn_authority {
    struct dsdn_authority_options options;
    struct dsdn_rotation rotation; /* stands before all other events */
    struct planned_events planned;
    /* Events that change placement plans.  They stand last in the batch, but have the first claim on its
     * room. */
    struct planned_events closing;
    struct backlog backlog;
    uint32_t *needy[NEEDS], needy_cnt[NEEDS]; /* chunks, at most events_max each */
    struct node_load *loads;
    uint32_t load_cap, away_cnt;
    struct dsdn_allowance allowance;
    struct dsdn_dispatch dispatch;
    struct dsdn_pieces pieces;
    uint32_t spread_cursor;
    bool probing;          /* an assignment of the last look waits for a probe */
    uint8_t looked_at[32]; /* batch hash */
    uint64_t looked_ms;
    bool outdated;
    struct {
        uint64_t sequence, since_ms; /* the batch that was last due, and since when */
    } awaited;
};

/* ---- authority.c ---- */

/* Returns false if the list is at its limit. */
bool planner_add(struct planned_events *list, uint16_t event, const void *fields);

/* ---- backlog.c ---- */

/* Brings the lists and the allowance up to date.  False: no memory. */
bool backlog_update(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms);
void backlog_free(struct backlog *b);

/* Writes the current slice of a list to b->slice and returns its length.  backlog_advance moves all lists on
 * to their next. */
uint32_t backlog_slice(struct backlog *b, const struct dsdn_state *s, enum work_list list);
void backlog_advance(struct backlog *b);

/* Asked before a chunk is assigned: false while it has to wait because nodes have declined it. */
bool backlog_offer(struct backlog *b, const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk);

/* ---- assign.c ---- */

/* Counts the transfers in flight, and fills a->needy. */
void assign_choose(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms);
/* The events that are kept free for repairs. */
uint32_t assign_repair_share(const struct dsdn_authority *a);
void assign_chunks(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms);
void assign_withdraw(struct dsdn_authority *a, const struct dsdn_state *s);

/* ---- absent.c ---- */

void absent_find(struct dsdn_authority *a, const struct dsdn_state *s);
/* Counts the live replicas whose node is not away, and writes the least busy of those nodes, or DSDN_NO_ROW.
 * source may be NULL. */
uint32_t absent_reachable(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk,
                          uint32_t *source);
/* How many more reachable copies or pieces there are than reading takes; negative if there are too few. */
int absent_margin(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk);
/* At most one copy, or k + 1 pieces, are reachable. */
bool absent_urgent(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk);
bool absent_endangers(const struct dsdn_authority *a, const struct dsdn_state *s, uint32_t chunk);
void absent_challenge(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms);

/* ---- cleanup.c ---- */

bool cleanup_chunk_due(const struct dsdn_state *s, uint64_t time_ms, uint32_t chunk);
bool cleanup_object_due(const struct dsdn_state *s, uint64_t time_ms, uint32_t object);
/* These add events until the look has `most`. */
void cleanup_gone(struct dsdn_authority *a, const struct dsdn_state *s, uint64_t time_ms, uint32_t most);
void cleanup_suspects(struct dsdn_authority *a, const struct dsdn_state *s, uint32_t most);

#endif
