/* ledger.h: the ledger's object, shared by the files of this folder.  service.h is the interface for others. */
#ifndef DSDN_LEDGER_SERVICE_LEDGER_H
#define DSDN_LEDGER_SERVICE_LEDGER_H

#include "products/ledger/service/ledger_alerts.h"
#include "products/ledger/service/ledger_approvers.h"
#include "products/ledger/service/ledger_changes.h"
#include "products/ledger/service/ledger_crashes.h"
#include "products/ledger/service/ledger_discreet.h"
#include "products/ledger/service/ledger_doors.h"
#include "products/ledger/service/ledger_history.h"
#include "products/ledger/service/ledger_keys.h"
#include "products/ledger/service/ledger_meanwhile.h"
#include "products/ledger/service/ledger_nonces.h"
#include "products/ledger/service/ledger_pool.h"
#include "products/ledger/service/ledger_preconfirm.h"
#include "products/ledger/service/ledger_proofs.h"
#include "products/ledger/service/ledger_reading_key.h"
#include "products/ledger/service/ledger_recall.h"
#include "products/ledger/service/ledger_rescue.h"
#include "products/ledger/service/ledger_stamp.h"
#include "products/ledger/service/ledger_standby.h"
#include "products/ledger/service/ledger_takeover.h"
#include "products/ledger/service/ledger_upgrade.h"
#include "products/ledger/service/ledger_vouching.h"
#include "products/ledger/service/ledger_waiting.h"
#include "products/ledger/service/outcomes.h"
#include "views/lists/row_answer.h"
#include "services/sequencer/sequencer.h"
#include "sinks/publish/ledger_hooks.h"

struct ledger {
    struct sequencer seq;
    struct ledger_history history;
    struct dsdn_error failure; /* found while a batch was applied; it ends the next turn */
    struct outcomes *outcomes;
    struct ledger_waiting waiting;
    struct nonce_counters *nonces; /* NULL: nobody has asked for any */
    struct ledger_alerts alerts;
    struct ledger_doors doors;
    struct ledger_keys keys;
    struct ledger_reading_key reading_key;
    struct ledger_approvers approvers;
    struct ledger_upgrade upgrade;
    struct ledger_standby standby;
    struct ledger_recall recall;
    struct ledger_takeover takeover;
    struct ledger_rescue rescue;
    struct ledger_pool pool;
    struct ledger_preconfirm preconfirm;
    struct ledger_meanwhile meanwhile;
    struct ledger_changes changes;
    struct ledger_vouching vouching;
    struct row_orders orders;                /* those that were asked for ... */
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

/* It needs the genesis and the paths, and the log must not be open yet. */
int ledger_open(struct ledger *l, struct dsdn_error *error);
/* These two follow the opening of the log, and precede its closing. */
int ledger_attach(struct ledger *l, struct dsdn_error *error);
void ledger_detach(struct ledger *l);
void ledger_close(struct ledger *l);
/* The SHA-256 of the file, whether it was given or found in the log. */
const uint8_t *ledger_module_hash(const struct dsdn_catalogue *catalogue);
/* Whether --upgrade is about to take effect. */
bool ledger_upgrades(const struct ledger *l);
/* Whether the options ask for a change that is not in the log yet. */
bool ledger_is_unfinished(const struct ledger *l);

/* A member of its struct service, and the hooks of the tick. */
void ledger_applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch);
int ledger_begin_tick(void *self, struct dsdn_error *error);
int ledger_prepare_batches(void *self, struct dsdn_error *error);
int ledger_posted(void *self, struct dsdn_error *error);

/* ---- outcome_routes.c ---- */

/* Writes the members from `sequence` on, of a transaction's outcome. */
void ledger_write_outcome(const struct ledger *l, struct dsdn_text *t, const struct outcome_row *row);
/* The same for one in the log, with `included_height`. */
void ledger_write_included(struct ledger *l, struct dsdn_text *t, const struct outcome_row *row);
/* Writes `changes` and perhaps `changes_truncated` (statemachine/engine/changed_rows.h). */
void ledger_write_changes(const struct ledger *l, struct dsdn_text *t, struct dsdn_view changes);
/* Whether the transaction is preconfirmed, or has an outcome in a batch that is not settled. */
bool ledger_has_recent_outcome(const struct ledger *l, const uint8_t id[32]);
void ledger_serve_transaction(void *self, struct dsdn_request *r);
void ledger_serve_reference(void *self, struct dsdn_request *r);

/* ---- ledger_routes.c ---- */

void ledger_serve(void *self, struct dsdn_request *r);
void ledger_serve_script(void *self, struct dsdn_request *r);

/* These answer the request if they return false or NULL. */
bool ledger_has_its_rules(const struct ledger *l, struct dsdn_request *r);
/* The query may have only `_`, and the names that the page lists, each once.  A file is the same whatever its query is. */
bool ledger_check_names(const struct page *page, struct dsdn_request *r);
bool ledger_read_flag(struct dsdn_request *r, uint32_t parameter, bool *flag);
/* Gives the request a zeroed state, which `gone` frees. */
void *ledger_request_state(struct dsdn_request *r, size_t size, void (*gone)(struct dsdn_request *r));

/* Answers 400 for USAGE, 404 for NOT_FOUND, and 503 for the rest. */
void ledger_answer_failure(const struct ledger *l, struct dsdn_request *r, const struct dsdn_error *why);

/* The members of a response's object go between these two. */
void ledger_begin_answer(struct dsdn_text *t);
void ledger_end_answer(struct dsdn_request *r, struct dsdn_text *t);

/* ---- ledger_schema.c ---- */

/* An event that only ledgers with recorded rules may use; NULL: this state may not. */
const struct dsdn_event_desc *ledger_builtin(const struct ledger *l, const struct dsdn_state *s, uint16_t type);
bool ledger_is_own_table(const struct dsdn_state *s, uint32_t table);
void ledger_write_rules(struct dsdn_text *t, const struct dsdn_state *s);
void ledger_serve_schema(void *self, struct dsdn_request *r);

/* ---- ledger_rows.c ---- */

struct selection_query ledger_selection_query(const struct dsdn_request *r);
int ledger_read_selection(const struct ledger *l, const char *table, const struct selection_query *query, struct selection *s,
                          struct dsdn_error *error);
/* Whether the request is one for rows that can be answered from the preconfirmed state, and asks for that. */
bool ledger_reads_preconfirmed(const struct ledger *l, const struct dsdn_request *r);
/* GET /row and /rows */
void ledger_serve_rows(void *self, struct dsdn_request *r);

/* ---- routes.c ---- */

const struct dsdn_route *ledger_routes(struct ledger *l);

#endif
