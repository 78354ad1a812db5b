/* private.h: what the files of the explorer share. */
#ifndef DSDN_VIEWS_EXPLORER_PRIVATE_H
#define DSDN_VIEWS_EXPLORER_PRIVATE_H

#include "roles/events.h"
#include "roles/tables.h"
#include "statemachine/blame.h"
#include "statemachine/clock.h"
#include "views/explorer/explorer.h"
#include "views/explorer/index.h"
#include "views/market/market.h"

enum { PAGE_ITEMS = 25 };

/* The record of SERIES_BATCH, at the batch's sequence.  The figures from `stored` on describe the state after it. */
struct batch_record {
    uint8_t hash[32];
    uint64_t time_ms, height, first_event;
    uint64_t first_transaction, first_rejected; /* counted from the first indexed batch */
    uint32_t transactions, events, rejected, bytes;
    uint64_t gas_fees;
    uint64_t stored, issued, bonded, treasury, price; /* bytes; base units; nano-USD */
    uint32_t nodes_active, nodes_quarantined;
};

/* The record of SERIES_COST, at the ordinal of a transaction's first event.  It is omitted if both members are 0. */
struct cost_record {
    uint64_t gas_fee;
    int64_t balance_change; /* of the author, by the events */
};

/* The record of SERIES_MOVEMENT, at an event's ordinal.  It is omitted if all members are 0. */
struct movement {
    int64_t author, payee; /* changes of their balances.  An event with a payee is in no third key's history. */
    uint64_t reward;       /* of a claimed receipt */
};

struct explorer {
    struct explorer_options options;
    struct dsdn_engine *engine;
    const struct dsdn_state *state;
    bool log_only; /* a user's catalogue has batches, transactions and histories, and none of the network's tables */
    struct index *index;
    uint64_t first;           /* sequence of the first indexed batch */
    struct batch_record last; /* of the newest batch */
    uint32_t accounts;        /* rows that are indexed */
    uint64_t file_cnt;        /* with those that were erased */
    struct dsdn_buffer files; /* a struct file_seen for each row of table object */
    struct dsdn_buffer chunks; /* the first eight bytes of the key in each row of table chunk */
    struct dsdn_buffer nodes; /* a struct node_seen for each row of table node */
    uint64_t epoch_ms;        /* start of the current validator epoch */
    struct market_figures figures;
    uint64_t counted; /* the head's sequence at those figures, plus 1; 0: there are none */
    struct tier_meter *tiers; /* NULL before the first batch */
    uint64_t month_end_ms;       /* of its period */

    /* while a batch is applied */
    const struct dsdn_prepared *batch;
    uint32_t bundle;
    uint64_t fees, balance; /* all gas fees at the previous step; the author's balance before the bundle's events */
    uint64_t gas_fee;       /* of the bundle */
    uint32_t chunk_object;  /* row of the object whose chunk the next event names, or DSDN_NO_ROW */
    struct dsdn_blame_record blame, bundle_blame; /* of this step; of the check of the bundle's fee */
    struct leaver {         /* the delegation that the next event may remove */
        bool exists;
        uint8_t key[64];
        int64_t gain;
    } leaver;
    struct watched { /* before the next event */
        uint8_t payee[32];
        uint64_t author_balance, payee_balance, reward;
    } watched;
};

/* ---- record.c ---- */

/* Each of these finds a batch, and returns false if it is not indexed. */
bool batch_at(struct explorer *e, uint64_t sequence, struct batch_record *record);
bool batch_of_event(struct explorer *e, uint64_t ordinal, uint64_t *sequence, struct batch_record *record);
/* The last batch that is not later than time_ms. */
bool batch_at_time(struct explorer *e, uint64_t time_ms, struct batch_record *record);

/* proposal_subject is the ID under which the events of a proposal are indexed. */
void proposal_subject(uint64_t number, uint8_t id[32]);

/* ---- rewards.c ---- */

/* rewards_begin precedes the first batch; rewards_before and rewards_after enclose one event; rewards_batch follows a batch. */
void rewards_begin(struct explorer *e);
void rewards_before(struct explorer *e, const struct dsdn_op *op);
void rewards_after(struct explorer *e);
void rewards_batch(struct explorer *e);

/* ---- tiers.c ---- */

/* tiers_before and tiers_after enclose a batch. */
int tiers_before(struct explorer *e, uint64_t time_ms, struct dsdn_error *error);
int tiers_after(struct explorer *e, struct dsdn_error *error);
struct reply;
void put_tier_levels(const struct reply *r);

/* ---- movements.c ---- */

/* movement_before and movement_after enclose one event. */
void movement_before(struct explorer *e, const struct dsdn_op *op, const uint8_t author[32]);
void movement_after(struct explorer *e, const uint8_t author[32], uint64_t ordinal);
struct movement movement_of(struct explorer *e, uint64_t ordinal);

/* ---- causes.c ---- */

/* cause_note follows each step of a transaction.  put_cause writes the members "cause" and "advice" of a rejected event, if it has them. */
void cause_note(struct explorer *e, const struct dsdn_step *step);
void put_cause(const struct reply *r, uint64_t ordinal, dsdn_outcome outcome);

/* ---- answers ---- */

/* A request that is being answered.  A route writes members into the open object of `t`. */
struct reply {
    struct explorer *e; /* NULL for a route of cost EXPLORER_STATE */
    const struct dsdn_state *s;
    const struct explorer_query *query;
    const uint8_t *id; /* of the query */
    struct dsdn_text *t;
    struct dsdn_error *error;
};

typedef int route_handler(struct reply *r);
route_handler route_search;                                                                 /* search.c */
route_handler route_batches, route_batch, route_transactions, route_transaction, route_history; /* log.c */
route_handler route_accounts, route_account, route_delegations, route_rewards, route_unbonding; /* accounts.c */
route_handler route_nodes, route_node, route_subsidy, route_files, route_file, route_workload; /* storage.c */
route_handler route_validators, route_validator;                                            /* validators.c */
route_handler route_delegator_rewards, route_validator_rewards;                             /* rewards.c */
route_handler route_overview, route_economy, route_charts;                                  /* economy.c */
route_handler route_proposals, route_proposal;                                              /* governance.c */
route_handler route_committee, route_fallback;                                              /* sequencer.c */
route_handler route_market, route_market_list;                                              /* market.c */

/* ---- log.c ---- */

/* put_event writes the event with this ordinal as an object, with its payload. */
int put_event(struct reply *r, uint64_t ordinal);
/* put_history writes the member "history": one page of the events that name an ID, from the query's cursor on. */
int put_history(struct reply *r, const uint8_t id[32]);

/* ---- validators.c ---- */

/* put_validator_totals writes the member "validators": counts by status, and the active power. */
void put_validator_totals(const struct reply *r);

/* ---- governance.c ---- */

/* Proposals are shown from Transition mode on. */
bool governance_shown(const struct dsdn_state *s);

/* ---- answer.c ---- */

const char *explorer_route_name(const struct explorer_query *query);

void open_member(struct dsdn_text *t, const char *key, char bracket);
void put_flag(struct dsdn_text *t, const char *key, bool value);
void put_text(struct dsdn_text *t, const char *key, const uint8_t *bytes, size_t len);
void put_signed(struct dsdn_text *t, const char *key, int64_t units);
/* put_optional writes a number, or null if it is absent. */
void put_optional(struct dsdn_text *t, const char *key, bool present, uint64_t number);
/* put_row writes a row as `dsdn-replay query` does, or null for DSDN_NO_ROW. */
void put_row(const struct reply *r, const char *key, uint32_t table, uint32_t row);
/* put_named writes the object {id, name} of a validator or a node; the name may be empty. */
void put_named(const struct reply *r, const char *key, const uint8_t id[32]);
/* close_page closes the array of a list and writes the member "next". */
void close_page(struct dsdn_text *t, bool more, uint64_t next);

/* parse_decimal returns false unless the text is a decimal number of 64 bits. */
bool parse_decimal(const char *text, uint64_t *number);

/* One page of a table's rows by descending score, and by key among equal scores.  The cursor is the rank of the first. */
struct ranking {
    uint32_t rows[PAGE_ITEMS], cnt;
    uint64_t first;
    bool more;
};
int rank_rows(struct reply *r, uint32_t table, uint64_t (*score)(const struct dsdn_state *s, uint32_t row), struct ranking *page);

/* put_newest_rows writes "count", "list" and "next" for a table whose rows are never removed, the newest row first. */
void put_newest_rows(struct reply *r, uint32_t table, void (*put)(const struct reply *r, uint32_t row));

static inline uint64_t cursor_or(const struct reply *r, uint64_t otherwise)
{
    return r->query->has_cursor ? r->query->cursor : otherwise;
}

/* The ID of a file as the commands print it. */
static inline const uint8_t *file_id(const struct dsdn_row_object *o)
{
    return dsdn_zero32(o->root) ? o->object : o->root;
}

#endif
