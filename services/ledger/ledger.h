/* ledger.h: the coordinator as the single sequencer of a user's catalogue (docs/reference/catalogues.md).  It
 * has the intake, the pool and the publisher, and nothing that reads a table of the storage network. */
#ifndef DSDN_SERVICES_LEDGER_LEDGER_H
#define DSDN_SERVICES_LEDGER_LEDGER_H

#include "services/coordinator/coordinator.h"
#include "services/ledger/ledger_alerts.h"
#include "services/ledger/ledger_changes.h"
#include "services/ledger/ledger_crashes.h"
#include "services/ledger/ledger_history.h"
#include "services/ledger/ledger_keys.h"
#include "services/ledger/ledger_meanwhile.h"
#include "services/ledger/ledger_pool.h"
#include "services/ledger/ledger_preconfirm.h"
#include "services/ledger/ledger_proofs.h"
#include "services/ledger/ledger_stamp.h"
#include "services/ledger/ledger_standby.h"
#include "services/ledger/ledger_takeover.h"
#include "services/ledger/ledger_waiting.h"
#include "services/ledger/outcomes.h"
#include "services/ledger/selection.h"
#include "sinks/publish/ledger_hooks.h"

struct ledger {
    struct ledger_history history;
    struct dsdn_error failure; /* found while a batch was applied; it ends the next turn */
    struct outcomes *outcomes;
    struct ledger_waiting waiting;
    struct ledger_alerts alerts;
    struct ledger_keys keys;
    struct ledger_standby standby;
    struct ledger_takeover takeover;
    struct ledger_pool pool;
    struct ledger_preconfirm preconfirm;
    struct ledger_meanwhile meanwhile;
    struct ledger_changes changes;
    uint32_t *orders[DSDN_STATE_TABLES_MAX]; /* the rows of each table by key; NULL: not asked for ... */
    uint64_t orders_next, orders_rollbacks;  /* ... since the log got here */
    struct ledger_inclusion {
        uint64_t next, rollbacks, height; /* of the batch that was last asked for; next is 1 + its sequence */
    } inclusion;
    struct dsdn_engine *reads_from; /* for the running handler: the preconfirmed state that its header names, or NULL */
    struct page pages[OPENAPI_ROUTES_MAX];
    const struct dsdn_route *routes; /* one for each page */
    const char *unread;              /* why the log is not being read, as a code of /ready; NULL: it is */
    uint64_t told_version; /* in the log output */
};

/* ---- ledger.c ---- */

extern const struct dsdn_ledger_hooks ledger_hooks;

/* Refuses options that only the storage network has. */
int ledger_check_options(const struct coordinator_options *o, struct dsdn_error *error);
/* Sets c->ledger.  It needs the genesis and the paths, and the log must not be open yet. */
int ledger_open(struct coordinator *c, struct dsdn_error *error);
/* These two follow the opening of the log, and precede its closing. */
int ledger_attach(struct coordinator *c, struct dsdn_error *error);
void ledger_detach(struct coordinator *c);
void ledger_close(struct coordinator *c);
/* The SHA-256 of the file, whether it was given or found in the log. */
const uint8_t *ledger_module_hash(const struct dsdn_catalogue *catalogue);
/* Whether --upgrade has not taken effect yet. */
bool ledger_upgrades(const struct coordinator *c);

/* Members of its struct service. */
void ledger_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch);
int ledger_tick(void *self, struct dsdn_error *error);

/* ---- ledger_routes.c ---- */

/* Writes the members from `sequence` on, of a transaction's outcome. */
void ledger_write_outcome(const struct coordinator *c, struct dsdn_text *t, const struct outcome_row *row);
/* The same for one in the log, with `included_height`. */
void ledger_write_included(const struct coordinator *c, struct dsdn_text *t, const struct outcome_row *row);
/* Whether the transaction is preconfirmed, or has an outcome in a batch that is not settled. */
bool ledger_has_recent_outcome(const struct coordinator *c, const uint8_t id[32]);
void ledger_serve(void *self, struct dsdn_request *r);
void ledger_serve_transaction(void *self, struct dsdn_request *r);
void ledger_serve_script(void *self, struct dsdn_request *r);

/* These answer the request if they return false or NULL. */
bool ledger_has_its_rules(const struct coordinator *c, struct dsdn_request *r);
/* The query may have only `_`, and the names that the page lists, each once.  A file is the same whatever its query is. */
bool ledger_check_names(const struct page *page, struct dsdn_request *r);
bool ledger_read_flag(struct dsdn_request *r, uint32_t parameter, bool *flag);
/* Gives the request a zeroed state, which `gone` frees. */
void *ledger_request_state(struct dsdn_request *r, size_t size, void (*gone)(struct dsdn_request *r));

/* Answers 400 for USAGE, 404 for NOT_FOUND, and 503 for the rest. */
void ledger_answer_failure(const struct coordinator *c, struct dsdn_request *r, const struct dsdn_error *why);

/* The members of a response's object go between these two. */
void ledger_begin_answer(struct dsdn_text *t);
void ledger_end_answer(struct dsdn_request *r, struct dsdn_text *t);

/* ---- ledger_schema.c ---- */

/* An event that only ledgers with recorded rules may use; NULL: this state may not. */
const struct dsdn_event_desc *ledger_builtin(const struct coordinator *c, const struct dsdn_state *s, uint16_t type);
bool ledger_is_own_table(const struct dsdn_state *s, uint32_t table);
void ledger_write_rules(struct dsdn_text *t, const struct dsdn_state *s);
void ledger_serve_schema(void *self, struct dsdn_request *r);

/* ---- ledger_rows.c ---- */

uint32_t ledger_find_row(const struct dsdn_state *s, uint32_t table, const uint8_t *key);
/* Writes the members `table`, `key` and `row`, which is null for an absent key. */
void ledger_write_row(struct dsdn_text *t, const struct dsdn_state *s, uint32_t table, const uint8_t *key);
struct selection_query ledger_selection_query(const struct dsdn_request *r);
int ledger_read_selection(const struct coordinator *c, const char *table, const struct selection_query *query, struct selection *s,
                          struct dsdn_error *error);
/* Whether the request is one for rows that can be answered from the preconfirmed state, and asks for that. */
bool ledger_reads_preconfirmed(const struct coordinator *c, const struct dsdn_request *r);
void ledger_forget_orders(struct ledger *l);
void ledger_serve_row(void *self, struct dsdn_request *r);
void ledger_serve_rows(void *self, struct dsdn_request *r);

/* ---- intake.c ---- */

#define INTAKE_SKIPPED DSDN_POOL_ANSWER_CNT /* it was not offered to the pool */

/* Call it right after intake_submit.  Once the pool has refused a transaction that has no outcome, the job skips that
 * key's later ones, which would otherwise run before it.  `has_outcome` gets the listener's `self`. */
void intake_keep_order(struct intake_job *job, bool (*has_outcome)(void *self, const uint8_t id[32]));
const char *intake_answer_name(enum dsdn_pool_answer answer);

/* ---- service.c ---- */

/* Replaces the duties of the storage network.  The log must not be open yet. */
void coordinator_serve_ledger(struct coordinator *c);

/* ---- routes.c ---- */

const struct dsdn_route *ledger_routes(struct coordinator *c);

#endif
