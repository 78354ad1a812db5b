/* answer.h: what the answers of a dashboard are made of. */
#ifndef DSDN_VIEWS_DASHBOARD_ANSWER_H
#define DSDN_VIEWS_DASHBOARD_ANSWER_H

#include "views/dashboard/reader.h"

enum { LIST_MAX = 12, BILLS_MAX = 64 };

/* The first few of many, in order. */
struct first_few {
    const void *items[LIST_MAX];
    uint32_t cnt;
    int (*order)(const void *a, const void *b);
};
void offer(struct first_few *f, const void *item);

static inline int descending(uint64_t a, uint64_t b)
{
    return a > b ? -1 : a < b;
}

/* node_json writes a node of the state for people, id, label and zone; null of DSDN_NO_ROW.  member_time
 * writes null of 0. */
void node_json(struct dsdn_text *t, const struct dsdn_state *s, uint32_t node);
/* node_members writes the same three members into an open object. */
void node_members(struct dsdn_text *t, const struct dsdn_state *s, const struct dsdn_row_node *n);
void member_time(struct dsdn_text *t, const char *key, uint64_t ms);

/* Whom somebody looks for.  A node whose id or operator begins with it, or whose label has it, whatever the
 * case; a key that begins with it. */
bool wanted_node(const struct dsdn_row_node *n, const char *find);
bool wanted_key(const uint8_t key[32], const char *find);

/* time_of_batch: the Unix time, in ms, of a batch that is counted as in money.h. */
uint64_t time_of_batch(const struct history *h, uint32_t batch);

/* put_code writes what stands in the way, with its meaning: members "code" and "meaning", null of 0.
 * back_json writes before them the member "cause" of a reward that went back (enum money_back), null of 0. */
void put_code(struct dsdn_text *t, uint16_t code);
void back_json(struct dsdn_text *t, uint8_t back, uint16_t code);

/* answer_place writes which batch an answer is about, and what log it is of, into an open object. */
void answer_place(struct dsdn_text *t, const struct reader *r, const struct point *p);

/* ---- the receipts behind an id (payments.c) ---- */

/* The newest receipts that an id is about: its own, or those of a node, or of who pays. */
struct bills {
    const struct history *history;
    const struct dsdn_state *state;
    uint32_t receipts[BILLS_MAX], cnt, lease; /* the newest first; row of the lease, or DSDN_NO_ROW */
};
/* bills_find looks for them up to a batch (money.h). */
void bills_find(struct bills *bills, const struct reader *r, const uint8_t id[32], uint32_t batch);
/* bills_name: is an event about one of them? */
bool bills_name(const struct bills *bills, const struct shown *e);

/* ---- the events behind workloads (works.c) ---- */

enum { WORKS_MAX = 16 };

/* The workloads that changed last of those that an id is about: its own, or those of a node, or of who
 * ordered them. */
struct works {
    const struct history *history;
    uint32_t numbers[WORKS_MAX], games[WORKS_MAX], receipts[WORKS_MAX * WORK_NODES];
    uint32_t cnt, game_cnt, receipt_cnt;
};
/* works_find looks for them up to a point (history.h). */
void works_find(struct works *works, const struct reader *r, const uint8_t id[32], uint32_t point);
/* works_name: is an event about one of them? */
bool works_name(const struct works *works, const struct shown *e);

#endif
