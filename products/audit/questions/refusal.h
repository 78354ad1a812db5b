/* refusal.h: why an event was refused: between refusal.c, which finds out, and refusal_tell.c, which says it.
 */
#ifndef DSDN_AUDIT_REFUSAL_H
#define DSDN_AUDIT_REFUSAL_H

#include "products/audit/copies/sides.h"
#include "products/audit/questions/question.h"

#include "statemachine/blame.h"
#include "statemachine/undo.h"

#define FACTS_MAX  24u
#define IDS_MAX    24u
#define TRIES_MAX  12u
#define TEXT_BYTES ((size_t)8 << 20)

#define WHY_NEEDS_FILE "why --event reads the log several times, so it cannot use a pipe; save the log to a file"

/* What made a column what it is: an event, or whatever else the engine does between events. */
struct maker {
    struct event_place place;
    uint32_t op;
    bool event;
    bool changed_others; /* it also changed another of the facts */
};

/* A row that the refused event is about. */
struct fact {
    struct row row;
    struct dsdn_text json;               /* its value */
    struct maker makers[DSDN_CELLS_MAX]; /* by column */
    struct maker events[DSDN_CELLS_MAX]; /* the last event among them, which a fee or a deadline may have followed */
};

/* A row that it is about and that is not there. */
struct missing {
    uint32_t table;
    uint8_t key[DSDN_KEY_MAX];
};

struct refusal {
    struct question *q;
    struct event_place place;
    struct scan scan; /* has the batch that is being applied */
    uint32_t op;      /* the event's number in its batch */
    dsdn_outcome outcome;
    uint8_t ids[IDS_MAX][32]; /* that the event names, its author first */
    uint32_t id_cnt;
    struct fact facts[FACTS_MAX];
    uint32_t fact_cnt;
    struct missing missing[DSDN_EVENT_KEYS_MAX];
    uint32_t missing_cnt;
    struct dsdn_text event_line, event_object, maker_line, maker_object;
    const char *meaning, *may; /* of the outcome; who may say such an event */
    struct dsdn_blame_record latest;    /* of the step that runs now */
    struct dsdn_blame_record blame;     /* of the rule that refused the event; its outcome is OK if there is none */
    const struct fact *blamed;   /* the row of that blame, or NULL */
    uint64_t nonce, valid_until; /* of the event's bundle */
    uint8_t author[32];
    struct event_place same_nonce; /* a bundle before it with the same one */
    bool repeated;
    uint64_t highest; /* the author's highest accepted nonce */
    bool too_far;     /* LIMIT, and the bundle's nonce was not accepted */
    bool reached;     /* the rows are as the event met them; later steps are ignored */
    struct dsdn_rule_fault fault; /* its code is 0 unless the reducer failed */
    char cause[DSDN_RULE_FAULT_TEXT]; /* that failure, the event that undid this one, or the reference's first use; otherwise empty */
    int failed; /* inside the observer */
};

void refusal_add_fact(struct refusal *r, const struct dsdn_state *s, uint32_t table, uint32_t row);
/* Adds the rows of the catalogue's own tables whose keys consist of the event's fields and its author (named_rows.c). */
void refusal_add_named(struct refusal *r, const struct dsdn_state *s, const struct dsdn_op *op);

/* Places in their order, the newest first: for qsort. */
int newest_first(const void *a, const void *b);

/* refusal_tell writes the answer, for people or as JSON; found: the event without which this one is applied,
 * or NULL. */
void refusal_tell(const struct refusal *r, struct dsdn_text *t, const struct event_place *found, bool people);

/* why_format reads --format for `why`: a story or JSON.  Without it a terminal gets the story, everything
 * else NDJSON.  USAGE, EXISTS. */
int why_format(const struct audit_options *options, enum format *format, bool *people, struct dsdn_error *error);

/* why_refused writes the answer of `why --event` about one event, without a final newline (refusal.c). */
int why_refused(struct question *q, struct event_place place, bool people, struct dsdn_text *text, struct dsdn_error *error);

#endif
