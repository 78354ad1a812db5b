/* waiting_private.h: what the files behind ledger_waiting.h share. */
#ifndef DSDN_LEDGER_SERVICE_WAITING_PRIVATE_H
#define DSDN_LEDGER_SERVICE_WAITING_PRIVATE_H

#include "log/reference.h"
#include "products/ledger/service/ledger.h"

enum { HEARTBEAT_MS = 5000, TOKEN_LEN = 16, LINES_MAX = 64 << 20, STEP_MS = 2, CLOCK_EVERY = 64 };

enum goal { GOAL_PRECONFIRMED, GOAL_INCLUDED, GOAL_FINAL };

struct waiter {
    struct transaction_terms terms;
    uint64_t end_ms;       /* of its timeout */
    uint64_t early_end_ms; /* it is in the short list until then */
    enum goal goal;
    bool wants_preconfirmation; /* and has not got it */
    bool has_reference;
    uint8_t reference[DSDN_REFERENCE_LEN],
        digest[DSDN_REFERENCE_DIGEST_LEN]; /* the latter is of its events */
};

/* What the log says of a waiter. */
struct finding {
    enum fate fate;
    struct outcome_row row; /* if the fate has an outcome */
    bool is_repeated;       /* that outcome is of an earlier transaction with its reference */
    bool has_other_events;  /* than that one, which is final */
};

struct waiting_place {
    struct waiting_list *list; /* nullptr: it is in none */
    struct waiting_request *owner;
    struct waiting_place *next, *previous;
};

/* A request, and then its response. */
struct waiting_request {
    struct ledger *ledger;
    struct dsdn_request *request;
    struct waiting_place open;   /* among the open responses */
    struct waiting_place parked; /* held for its predecessor, lingering, or in line for a step */
    char token[2 * TOKEN_LEN + 1];
    bool has_priority; /* the pool has a transaction of it, and that is a priority key's */

    /* While the request is judged: */
    struct intake_job *job;
    size_t judged_len; /* of the body, on a server that takes no transactions */
    uint64_t judged_cnt, timeout_ms;
    struct dsdn_buffer shared_keys; /* for its head */
    uint64_t number, after;         /* 0: not given */
    enum goal goal;
    bool wants_preconfirmation, has_accepted;

    /* Of the requests that join this response: */
    uint64_t last_number;     /* the highest that has been judged or skipped */
    bool may_follow;          /* nothing of that one was left behind */
    struct waiting_list held; /* those that wait for their predecessors */

    struct dsdn_buffer early; /* the short list of waiters */

    /* A pass has looked at the waiters below `at`, and has moved those that stay below `kept`. */
    struct dsdn_buffer waiters;
    size_t at, kept;
    bool pass_is_due;
    bool may_step;      /* its turn has come */
    bool has_late;      /* one that stays still wants a preconfirmation */
    uint64_t wake_ms;   /* for the next timeout or heartbeat */
    uint64_t passed_ms; /* when the last pass began */

    struct dsdn_text lines; /* of which `sent` bytes are */
    size_t sent;
    uint64_t told_next, told_final; /* in the last stamp */
    bool has_ended;
};

static inline struct ledger_waiting *waiting_of(const struct waiting_request *s)
{
    return &s->ledger->waiting;
}

static inline size_t waiter_cnt(const struct waiting_request *s)
{
    return s->waiters.len / sizeof(struct waiter);
}

static inline size_t early_cnt(const struct waiting_request *s)
{
    return s->early.len / sizeof(struct waiter);
}

static inline bool waiting_has_room_for_changes(const struct waiting_request *s)
{
    return s->lines.len < LINES_MAX / 8;
}

/* ---- waiting_fate.c ---- */

/* Sets the members that describe the transaction. */
void waiting_read_terms(const struct ledger *l, const struct dsdn_bundle *bundle, const uint8_t id[32],
                        struct waiter *w);
struct finding waiting_find_fate(const struct ledger *l, const struct outcomes_view *v,
                                 const struct waiter *w);
/* Whether it has a preconfirmation or is about to get one, be it its own or its original's. */
bool waiting_is_promised(const struct ledger *l, const struct waiter *w);
/* False: there is none yet.  `out` may be nullptr.  *original is empty if it is the waiter's own. */
bool waiting_preconfirmation(const struct ledger *l, const struct waiter *w, struct dsdn_preconfirmation *out,
                             struct dsdn_view *original);
/* For a waiter whose fate is open: whether nothing is on its way that would decide it. */
bool waiting_is_abandoned(const struct ledger *l, const struct waiter *w);

/* ---- waiting_lines.c ---- */

struct refusal {
    const char *code, *message;
    bool waits;
};

struct refusal waiting_refusal_of_server(const struct ledger *l);

/* Opens a line of this type in s->lines, with the members of the state. */
void waiting_begin_stamp(struct waiting_request *s, const char *type, const struct outcomes_view *v);
void waiting_write_flag(struct dsdn_text *t, const char *name, bool value);
void waiting_end_line(struct dsdn_text *t);
void waiting_write_end(struct dsdn_text *t);

/* These two return whether they have written the waiter's last line. */
bool waiting_write_answer(struct waiting_request *s, const struct waiter *w, const struct finding *found);
bool waiting_write_preconfirmation(struct waiting_request *s, struct waiter *w);

void waiting_write_no_answer(struct waiting_request *s, const struct waiter *w, enum fate fate);
void waiting_write_no_room(struct waiting_request *s, const struct waiter *w);
/* The index may be nullptr. */
void waiting_write_refusal(struct dsdn_text *t, const uint8_t id[32], const uint64_t *index,
                           struct refusal refusal);

/* ---- ledger_waiting.c ---- */

void waiting_enter(struct waiting_list *list, struct waiting_place *place, struct waiting_request *s);
/* It does nothing if the place is in no list. */
void waiting_leave(struct waiting_place *place);

/* The open response with this token, which may be nullptr. */
struct waiting_request *waiting_find(struct ledger_waiting *all, const char *token);
/* Whether one more response like this may be open. */
bool waiting_has_room(const struct waiting_request *s);
/* Answers the request with s->lines, and goes on until nothing waits in it. */
void waiting_open(struct waiting_request *s);
void waiting_close(struct waiting_request *s);
/* Moves the request's waiters to that response.  False: out of memory. */
bool waiting_hand_over(struct waiting_request *s, struct waiting_request *open);
/* Reads the short list.  With a view, it also asks whether the log has answered. */
void waiting_pass_early(struct waiting_request *s, const struct outcomes_view *v);

/* ---- waiting_request.c ---- */

/* Answers the lingering requests that have all their preconfirmations. */
void waiting_end_lingering(struct ledger_waiting *all);

#endif
