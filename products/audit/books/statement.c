/* statement.c: `statement`: the movements of an account, the treasury or a ledger's row, between two
 * balances.
 *
 * It observes an audit of the period, and ends with that audit's status.  The running balance comes from the
 * movements alone, and is compared with the state's after every batch.  Nothing is written before the account
 * is known to exist. */
#include "products/audit/audit.h"
#include "products/audit/books/statement_sheet.h"
#include "products/audit/check/run.h"
#include "roles/chain/books.h"
#include "roles/chain/queries.h"
#include "roles/registry/queries.h"
#include "statemachine/engine/books.h"
#include "statemachine/engine/reducer_check.h"
#include "views/address.h"
#include "views/tokens.h"

#include <inttypes.h>

struct account_statement {
    struct run *run;
    struct sheet sheet;
    struct dsdn_balance_column column; /* of a ledger; otherwise zero */
    uint64_t since_ms;                 /* the time of --from, or 0 */
    uint64_t running;
    struct dsdn_error failure; /* of a hook that cannot return it */
};

static struct sheet_balance balance_now(const struct account_statement *st)
{
    const struct dsdn_state *s = dsdn_engine_state(st->run->session.engine);
    struct sheet_balance now = {.next = dsdn_head(s)->sequence,
                                .time_ms = dsdn_head(s)->time_ms,
                                .denomination = denomination_of(st->run->session.engine)};
    if (st->column.kind)
        now.units = dsdn_balance_units(s, &st->column, &st->sheet.holder);
    else if (st->sheet.holder.kind == &dsdn_books_account)
        now.units = dsdn_chain_balance(s, st->sheet.holder.owner);
    else
        now.units = dsdn_supply_at(s, dsdn_supply_find(s, "\0"))->treasury;
    return now;
}

/* `batch` is NULL for the genesis. */
static int post(struct account_statement *st, const struct dsdn_prepared *batch,
                const struct dsdn_movement *m, struct dsdn_error *error)
{
    const bool paid = sheet_is_about(&st->sheet, &m->from);
    if (!paid && !sheet_is_about(&st->sheet, &m->to)) return DSDN_OK;
    const struct movement_place place =
        batch ? movement_place(st->run->session.engine, batch, m) : movement_start(st->run->session.engine);
    st->running = paid ? st->running - m->amount : st->running + m->amount;
    return sheet_movement(&st->sheet, &place, m, st->running, error);
}

static int post_genesis(void *self, const struct dsdn_movement *m, struct dsdn_error *error)
{
    return post(self, NULL, m, error);
}

static uint64_t first_asked(const struct run *run)
{
    return run->from.kind == PLACE_SEQUENCE ? run->from.number : 0;
}

static int take_opening(struct account_statement *st, struct dsdn_engine *e, struct dsdn_error *error)
{
    struct run *run = st->run;
    if (!st->column.kind && dsdn_supply_find(dsdn_engine_state(e), "\0") == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_USAGE, "this network has no tokens: its genesis has feature level 0");
    st->sheet.opening = balance_now(st);
    st->running = st->sheet.opening.units;
    dsdn_engine_record_movements(e);
    if (first_asked(run) || st->sheet.opening.next || st->since_ms > st->sheet.opening.time_ms)
        return session_reaches(&run->session, run->end, error);
    st->running = st->sheet.opening.units = 0;
    return st->column.kind ? dsdn_ledger_books_open(e, post_genesis, st, error)
                           : dsdn_books_open(dsdn_engine_state(e), post_genesis, st, error);
}

static void entered(void *self, struct dsdn_engine *e)
{
    struct account_statement *st = self;
    struct run *run = st->run;
    progress_hide(&run->progress);
    if (output_is_standard(run->options->output) && !run->options->force_progress)
        run->progress.options = NULL; /* lines would mix */
    st->failure.code = take_opening(st, e, &st->failure);
}

static int pass_on(const struct dsdn_error *cause, struct dsdn_error *error)
{
    *error = *cause;
    return cause->code;
}

static int post_batch(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                      struct dsdn_error *error)
{
    struct account_statement *st = self;
    const struct dsdn_movement *list;
    size_t cnt;
    char sum[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN];
    if (st->failure.code) return pass_on(&st->failure, error);
    int rc = dsdn_engine_movements(e, &list, &cnt, error);
    for (size_t i = 0; !rc && i < cnt; i++) rc = post(st, batch, &list[i], error);
    if (rc || st->running == balance_now(st).units) return rc;
    rc = dsdn_fail(error, DSDN_E_INVARIANT, "the movements add up to %s, but the balance is %s",
                   movement_amount(denomination_of(e), st->running, sum),
                   movement_amount(denomination_of(e), balance_now(st).units, balance));
    dsdn_error_in(error, batch->batch.header.sequence);
    return rc;
}

/* A ledger's row may have been erased since its last movement. */
static int check_row_known(const struct account_statement *st, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(st->run->session.engine);
    if (st->sheet.is_open ||
        dsdn_state_row_of(s, st->column.table, dsdn_holder_key(&st->sheet.holder)) != DSDN_NO_ROW)
        return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "%s has no such row, and no movements of one in this period; `query --table %s` lists the rows",
        st->column.kind->name, st->column.desc->name);
}

static int check_known(const struct account_statement *st, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(st->run->session.engine);
    const uint8_t *key = st->sheet.holder.owner;
    char hex[65];
    if (st->sheet.holder.kind != &dsdn_books_account || dsdn_account_find(s, key) != DSDN_NO_ROW)
        return DSDN_OK;
    const uint32_t node = dsdn_node_find(s, key);
    const uint8_t *owner = node == DSDN_NO_ROW ? key : dsdn_node_owner(dsdn_node_at(s, node));
    dsdn_hex_encode(owner, 32, hex);
    if (!dsdn_equal32(owner, key))
        return dsdn_fail(error, DSDN_E_NOT_FOUND,
                         "this is the key of a node, and has no account; the node's rewards go to account %s",
                         hex);
    return dsdn_fail(error, DSDN_E_NOT_FOUND,
                     "account %s never held tokens before batch %" PRIu64
                     "; `query --table account` lists the accounts",
                     hex, dsdn_head(s)->sequence);
}

static int finish_sheet(struct account_statement *st, struct dsdn_error *error)
{
    const struct run *run = st->run;
    const uint64_t first = first_asked(run);
    if (st->failure.code) return pass_on(&st->failure, error);
    const bool has_reached_checkpoint = run->input.pins.results[PIN_CHECKPOINT] == PIN_AGREES;
    if (first && run->end != first && !has_reached_checkpoint && session_next(&run->session) <= first)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "the range contains no batches: the source ends before --from");
    int rc = st->column.kind ? check_row_known(st, error) : check_known(st, error);
    const struct sheet_balance closing = balance_now(st);
    return rc ? rc : sheet_finish(&st->sheet, &closing, run, error);
}

/* The sheet of a log without a fault is kept whatever the status, because it states its verdict. */
static int answer(void *self, struct run *run, struct dsdn_error *error)
{
    struct account_statement *st = self;
    const struct dsdn_error *log = &run->verdict.log;
    const bool has_failed = log->code && (!run->whole || dsdn_error_exit(log->code) != 6);
    *error = (struct dsdn_error)DSDN_ERROR_INIT;
    const int rc = sheet_close(&st->sheet, has_failed ? log->code : finish_sheet(st, error), error);
    return rc && !has_failed ? rc : pass_on(&run->verdict.status, error);
}

/* Returns what follows "NAME:", or NULL. */
static const char *after_name(const char *text, const char *name)
{
    const size_t len = strlen(name);
    return strncmp(text, name, len) == 0 && text[len] == ':' ? text + len + 1 : NULL;
}

/* TABLE.COLUMN:KEY, TABLE:KEY, or the KEY of the first balance. */
static int read_row(struct account_statement *st, const char *text, struct dsdn_error *error)
{
    struct dsdn_ledger_books books;
    uint8_t key[DSDN_KEY_MAX];
    const char *rest = NULL;
    int rc = dsdn_ledger_books_init(&books, st->run->input.catalogue, error);
    if (rc) return rc;
    for (uint32_t i = 0; !rest && i < books.cnt; i++) {
        st->column = books.columns[i];
        rest = after_name(text, st->column.kind->name);
        if (!rest) rest = after_name(text, st->column.desc->name);
    }
    if (!rest) st->column = books.columns[0];
    rc = dsdn_key_parse(st->column.desc, rest ? rest : text, key, error);
    if (!rc) st->sheet.holder = dsdn_balance_holder(&st->column, key);
    return rc;
}

static int read_account(struct account_statement *st, const char *text, struct dsdn_error *error)
{
    struct dsdn_holder *holder = &st->sheet.holder;
    if (st->run->input.catalogue->bookkeeping) return read_row(st, text, error);
    if (!catalogue_has(st->run->input.catalogue, CATALOGUE_MONEY))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "catalogue %s has no accounts with DSDN tokens, and declares no bookkeeping; `why` shows the history of a row",
            st->run->input.catalogue->name);
    holder->kind = strcmp(text, "treasury") == 0 ? &dsdn_books_treasury : &dsdn_books_account;
    return holder->kind == &dsdn_books_account ? address_parse("--account", text, holder->owner, error)
                                               : DSDN_OK;
}

static int opened(void *self, struct run *run, struct dsdn_error *error)
{
    struct account_statement *st = self;
    st->run = run;
    st->sheet.input = &run->input;
    st->since_ms = run->from.kind == PLACE_TIME ? run->from.number : 0;
    int rc = input_learn_upgrades(&run->input, error);
    return rc ? rc : read_account(st, run->options->key, error);
}

int audit_statement(const struct audit_options *o, struct dsdn_error *error)
{
    struct audit_options verifying = *o;
    if (!o->key)
        return dsdn_fail(error, DSDN_E_USAGE, "statement requires --account KEY or --account treasury");
    struct account_statement st = {.failure = DSDN_ERROR_INIT};
    const struct run_hooks hooks = {
        .self = &st, .opened = opened, .entered = entered, .batch = post_batch, .answer = answer};
    verifying.verify = true;
    const int rc = sheet_choose(&st.sheet, o, error);
    return rc ? rc : replay_hooked(&verifying, &hooks, error);
}
