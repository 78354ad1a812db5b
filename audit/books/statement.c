/* statement.c: `statement`: the movements of an account, the treasury or a ledger's row, between two
 * balances.
 *
 * The running balance comes from the movements alone, and is compared with the state's after every batch.
 * Nothing is written before the account is known to exist. */
#include "audit/audit.h"
#include "audit/books/statement_sheet.h"
#include "audit/session.h"
#include "roles/chain/books.h"
#include "roles/chain/queries.h"
#include "roles/registry/queries.h"
#include "statemachine/engine/books.h"
#include "statemachine/engine/reducer_check.h"
#include "views/address.h"
#include "views/tokens.h"

#include <inttypes.h>
#include <stdlib.h>

struct account_statement {
    struct input input;
    struct session session;
    struct progress progress;
    struct sheet sheet;
    struct dsdn_balance_column column; /* of a ledger; otherwise zero */
    bool sheet_is_open;
    struct sheet_balance opening;
    uint64_t first; /* batch of the period */
    uint64_t running, events;
};

static struct sheet_balance balance_now(const struct account_statement *st)
{
    const struct dsdn_state *s = dsdn_engine_state(st->session.engine);
    struct sheet_balance now = {.next = dsdn_head(s)->sequence,
                                .time_ms = dsdn_head(s)->time_ms,
                                .denomination = denomination_of(st->session.engine)};
    if (st->column.kind)
        now.units = dsdn_balance_units(s, &st->column, &st->sheet.holder);
    else if (st->sheet.holder.kind == &dsdn_books_account)
        now.units = dsdn_chain_balance(s, st->sheet.holder.owner);
    else
        now.units = dsdn_supply_at(s, dsdn_supply_find(s, "\0"))->treasury;
    return now;
}

/* Called for each state up to the start of the period. */
static void take_opening(struct account_statement *st)
{
    st->opening = balance_now(st);
    st->running = st->opening.units;
    if (st->opening.next >= st->first) dsdn_engine_record_movements(st->session.engine);
}

static int open_sheet(struct account_statement *st, struct dsdn_error *error)
{
    int rc = st->sheet_is_open ? DSDN_OK : sheet_open(&st->sheet, &st->input, &st->opening, error);
    st->sheet_is_open = !rc;
    return rc;
}

/* `batch` is NULL for the genesis. */
static int post(struct account_statement *st, const struct dsdn_prepared *batch,
                const struct dsdn_movement *m, struct dsdn_error *error)
{
    const bool paid = sheet_is_about(&st->sheet, &m->from);
    if (!paid && !sheet_is_about(&st->sheet, &m->to)) return DSDN_OK;
    const struct movement_place place =
        batch ? movement_place(st->session.engine, batch, m) : movement_start(st->session.engine);
    st->running = paid ? st->running - m->amount : st->running + m->amount;
    int rc = open_sheet(st, error);
    return rc ? rc : sheet_movement(&st->sheet, &place, m, st->running, error);
}

static int post_genesis(void *self, const struct dsdn_movement *m, struct dsdn_error *error)
{
    return post(self, NULL, m, error);
}

static int applied(void *self, const struct dsdn_engine *e, const struct dsdn_prepared *batch,
                   const struct dsdn_record *record, struct dsdn_error *error)
{
    struct account_statement *st = self;
    const struct dsdn_movement *list;
    size_t cnt;
    char sum[CLI_TOKENS_LEN], balance[CLI_TOKENS_LEN];
    st->events += batch->op_cnt;
    progress_at(&st->progress, record->sequence + 1, st->events);
    if (record->sequence < st->first) {
        take_opening(st);
        return DSDN_OK;
    }
    int rc = dsdn_engine_movements(e, &list, &cnt, error);
    for (size_t i = 0; !rc && i < cnt; i++) rc = post(st, batch, &list[i], error);
    if (rc || st->running == balance_now(st).units) return rc;
    rc = dsdn_fail(error, DSDN_E_INVARIANT, "the movements add up to %s tokens, but the balance is %s",
                   movement_amount(denomination_of(e), st->running, sum),
                   movement_amount(denomination_of(e), balance_now(st).units, balance));
    dsdn_error_in(error, record->sequence);
    return rc;
}

static int begin(struct account_statement *st, const struct place *from, uint64_t end,
                 struct dsdn_error *error)
{
    const struct conditions conditions = conditions_make(st->input.options);
    st->first = from->kind == PLACE_SEQUENCE ? from->number : 0;
    int rc = session_begin(&st->session, &st->input, &conditions, from, st->first, error);
    if (rc) return rc;
    if (!st->column.kind && dsdn_supply_find(dsdn_engine_state(st->session.engine), "\0") == DSDN_NO_ROW)
        return dsdn_fail(error, DSDN_E_USAGE, "this network has no tokens: its genesis has feature level 0");
    take_opening(st);
    return session_reaches(&st->session, end, error);
}

/* A ledger's row may have been erased since its last movement. */
static int check_row_known(const struct account_statement *st, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(st->session.engine);
    if (st->sheet_is_open ||
        dsdn_state_row_of(s, st->column.table, dsdn_holder_key(&st->sheet.holder)) != DSDN_NO_ROW)
        return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_NOT_FOUND,
        "%s has no such row, and no movements of one in this period; `query --table %s` lists the rows",
        st->column.kind->name, st->column.desc->name);
}

static int check_known(const struct account_statement *st, struct dsdn_error *error)
{
    const struct dsdn_state *s = dsdn_engine_state(st->session.engine);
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

/* A statement that covers less than was asked for is still written; *shortfall then says why. */
static int write_period(struct account_statement *st, struct place from, struct place to,
                        struct dsdn_error *shortfall, struct dsdn_error *error)
{
    const struct audit_options *o = st->input.options;
    const struct dsdn_source *source = st->input.source;
    const uint64_t since_ms = from.kind == PLACE_TIME ? from.number : 0;
    int rc = input_period(&st->input, &from, &to, error);
    if (rc) return rc;
    const struct dsdn_replay_options replay = {.jobs = options_jobs(o),
                                               .checks = DSDN_CHECK_BODY,
                                               .end = to.kind == PLACE_SEQUENCE ? to.number + 1 : UINT64_MAX,
                                               .interrupted = o->stop,
                                               .applied = applied,
                                               .self = st};
    progress_start(&st->progress, o, "replaying",
                   source->count == UINT64_MAX ? 0 : source->first + source->count);
    if (output_is_standard(o->output) && !o->force_progress)
        st->progress.options = NULL; /* lines would mix */
    rc = begin(st, &from, replay.end, error);
    if (rc) return rc;
    if (!st->first && !st->opening.next && since_ms <= st->opening.time_ms) {
        st->running = st->opening.units = 0;
        rc = st->column.kind
                 ? dsdn_ledger_books_open(st->session.engine, post_genesis, st, error)
                 : dsdn_books_open(dsdn_engine_state(st->session.engine), post_genesis, st, error);
    }
    if (!rc) rc = session_replay(&st->session, &replay, o, NULL, error);
    if (!rc && st->first && replay.end != st->first && session_next(&st->session) <= st->first)
        rc = dsdn_fail(error, DSDN_E_INCOMPLETE,
                       "the range contains no batches: the source ends before --from");
    if (!rc) rc = st->column.kind ? check_row_known(st, error) : check_known(st, error);
    if (!rc) rc = open_sheet(st, error);
    if (rc) return rc;
    const struct sheet_balance closing = balance_now(st);
    const bool covered = !input_covers(&st->input, st->opening.next, closing.next, shortfall);
    return sheet_finish(&st->sheet, &closing, covered ? NULL : shortfall->message, error);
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
    int rc = dsdn_ledger_books_init(&books, st->input.catalogue, error);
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
    st->sheet.catalogue = st->input.catalogue;
    if (st->input.catalogue->bookkeeping) return read_row(st, text, error);
    if (!catalogue_has(st->input.catalogue, CATALOGUE_MONEY))
        return dsdn_fail(
            error, DSDN_E_USAGE,
            "catalogue %s has no accounts with DSDN tokens, and declares no bookkeeping; `why` shows the history of a row",
            st->input.catalogue->name);
    holder->kind = strcmp(text, "treasury") == 0 ? &dsdn_books_treasury : &dsdn_books_account;
    return holder->kind == &dsdn_books_account ? address_parse("--account", text, holder->owner, error)
                                               : DSDN_OK;
}

int audit_statement(const struct audit_options *o, struct dsdn_error *error)
{
    struct dsdn_error shortfall = DSDN_ERROR_INIT;
    struct place from, to;
    if (!o->key)
        return dsdn_fail(error, DSDN_E_USAGE, "statement requires --account KEY or --account treasury");
    struct account_statement *st = calloc(1, sizeof *st);
    if (!st) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory");
    int rc = sheet_choose(&st->sheet, o, error);
    if (!rc) rc = options_place("from", o->from, PLACES_FROM, &from, error);
    if (!rc) rc = options_place("to", o->to, PLACES_TO, &to, error);
    if (!rc) rc = input_open(&st->input, o->arguments.items[0], o, error);
    if (!rc) rc = read_account(st, o->key, error);
    if (!rc) rc = write_period(st, from, to, &shortfall, error);
    progress_hide(&st->progress);
    if (st->sheet_is_open) rc = sheet_close(&st->sheet, rc, error);
    session_end(&st->session);
    input_close(&st->input);
    free(st);
    if (rc || !shortfall.code) return rc;
    *error = shortfall;
    return shortfall.code;
}
