/* call.h: one call of a module, and the host functions that it can call in turn.
 *
 * What a call sees and costs depends only on keys and values: never on row numbers, on what is cached or
 * recorded, or on the columns, indexes and tables that the state has beyond the module's schema. */
#ifndef DSDN_LEDGER_MODULE_CALL_H
#define DSDN_LEDGER_MODULE_CALL_H

#include "products/ledger/module/program.h"
#include "products/ledger/module/rows.h"
#include "statemachine/undo.h"

enum { LEDGER_OUTPUT_MAX = 256 << 10, LEDGER_STATE_TABLES = DSDN_LEDGER_TABLES + LEDGER_TABLES_MAX };

/* Where the last index_next stopped, which saves the next one a search.  walk.table is NULL after a write. */
struct ledger_cursor {
    struct dsdn_walk walk;
    uint32_t prefix_len;
    uint8_t position[LEDGER_POSITION_MAX];
};

struct ledger_call {
    /* The caller sets these, and zeroes the rest. */
    const struct ledger_program *program;
    const struct ledger_schema *schema;
    enum ledger_entry entry;
    uint32_t number;
    const char *name; /* for messages, if the module names no function */
    struct dsdn_view input;
    const struct dsdn_state *state;     /* NULL: it may not read rows */
    struct dsdn_context *context;       /* NULL: it may not write them */
    uint32_t room[LEDGER_STATE_TABLES]; /* rows that it may still add */
    void *output;                       /* gets the first output_cap bytes */
    size_t output_cap;
    uint64_t fuel_owed; /* what an event lacks of its full fuel; afterwards, with what it has used */

    size_t output_len;
    uint64_t fuel_used; /* up to its end or failure */
    uint32_t result;
    enum dsdn_rule_code failure; /* 0: none */
    bool no_memory;              /* the failure is the host's, and must not become an outcome */
    char function[LEDGER_FUNCTION_NAME], detail[160];

    struct wasm_machine machine;
    uint64_t last_step;
    struct ledger_cursor *cursor;
    struct ledger_scan {
        uint8_t *keys;
        uint32_t cnt;
    } *scans; /* by table, or NULL */
};

/* False: it failed. */
bool ledger_call_run(struct ledger_call *call);

uint64_t ledger_row_total(const struct ledger_schema *schema, const struct dsdn_state *s);

/* ---- for host functions.  The first failure stays, and after it these return false or NULL. ---- */

bool ledger_fail(struct ledger_call *call, enum dsdn_rule_code code, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
bool ledger_fail_host(struct ledger_call *call);
bool ledger_charge(struct ledger_call *call, uint64_t fuel);
/* A piece of the module's memory, which is charged for.  Pieces may overlap. */
const uint8_t *ledger_readable(struct ledger_call *call, uint64_t at, uint64_t len);
uint8_t *ledger_writable(struct ledger_call *call, uint64_t at, uint64_t len);
/* Takes one row of call->room. */
bool ledger_use_room(struct ledger_call *call, uint32_t table);

typedef uint32_t ledger_host_body(struct ledger_call *call, const uint64_t *arguments);

struct ledger_host_function {
    const char *name;
    const char *params; /* a letter for each: i is i32, and I is i64 */
    enum ledger_need {
        LEDGER_NEEDS_NOTHING,
        LEDGER_NEEDS_SCHEMA,
        LEDGER_NEEDS_READING,
        LEDGER_NEEDS_WRITING,
        LEDGER_NEEDS_EVENT
    } needs;
    uint32_t fuel;
    ledger_host_body *run;
};
extern const struct ledger_host_function ledger_host_functions[]; /* ended by a NULL name */

ledger_host_body ledger_row_get, ledger_row_put, ledger_row_erase, ledger_index_next, ledger_scan_begin,
    ledger_scan_row;

#endif
