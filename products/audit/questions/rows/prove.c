/* prove.c: `prove`: a proof of one row, or of its absence, and its check. */
#include "products/audit/audit.h"
#include "products/audit/plan/ignored.h"
#include "products/audit/questions/question.h"
#include "products/audit/tell/members.h"

#include "statemachine/ledger.h"
#include "statemachine/proof.h"

#include <stdlib.h>

#define DOCUMENT_MAX ((size_t)1 << 20)

/* ---- what a proof says ----------------------------------------------------------------------- */

/* The table that a proof is about and its number in `tables`, which is filled; NULL if the catalogue lacks it. */
static const struct dsdn_table_desc *table_of(const struct dsdn_catalogue *catalogue, const struct dsdn_proof *p,
                                              const struct dsdn_table_desc **tables, uint32_t *number)
{
    uint32_t cnt = dsdn_catalogue_tables(catalogue, tables);
    for (*number = 0; *number < cnt; ++*number) {
        const struct dsdn_table_desc *t = tables[*number];
        if (t->id == p->table && t->role == p->role && t->key_len == p->key_len) return t;
    }
    return NULL;
}

/* One JSON object on stdout. */
static int show(const struct audit_options *o, const struct dsdn_catalogue *catalogue, const struct dsdn_proof *p,
                struct dsdn_error *error)
{
    const struct dsdn_table_desc *tables[DSDN_STATE_TABLES_MAX];
    struct dsdn_text text, *t = &text;
    uint32_t number;
    const struct dsdn_table_desc *table = table_of(catalogue, p, tables, &number);
    dsdn_text_init(t, DOCUMENT_MAX, 0);
    dsdn_text_open(t, '{');
    dsdn_text_member_hex(t, "root", p->root, 32);
    dsdn_text_member_hex(t, "genesis", p->head.genesis, 32);
    member_u64(t, "seq", p->head.sequence - 1, p->head.sequence);
    dsdn_text_member_u64(t, "time_ms", p->head.time_ms);
    dsdn_text_key(t, "table");
    if (table)
        dsdn_text_string(t, table->name);
    else
        dsdn_text_u64(t, p->table);
    member_bool(t, "present", p->present);
    dsdn_text_member_hex(t, "key", p->key, p->key_len);
    dsdn_text_key(t, "row");
    const int rc = row_json(t, tables, number, p->key, (struct dsdn_view){p->present && table ? p->value : NULL, p->value_len}, error);
    dsdn_text_member_string(t, "verdict", p->present ? "proven: the state with this root contains this row"
                                   : "proven: the state with this root has no row with this key");
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    if (rc) dsdn_text_free(t);
    return rc ? rc : print_text(o->out, t, error);
}

/* ---- check ----------------------------------------------------------------------------------- */

static int check(const struct audit_options *o, struct dsdn_error *error)
{
    uint8_t root[32], *bytes;
    size_t len;
    struct dsdn_proof proof;
    if (!o->root || o->arguments.cnt || o->output || o->table || o->key || o->at)
        return dsdn_fail(error, DSDN_E_USAGE, "prove --check FILE requires --root HEX and takes no other arguments");
    int rc = refuse_source_options(o, PIN_SET(PIN_GENESIS), error);
    if (!rc && o->reading_key) rc = refuse_ignored("--reading-key", "a proof", error);
    if (!rc) rc = options_hex32("root", o->root, root, error);
    if (!rc) rc = dsdn_io_read_file(&dsdn_io_system, o->check, DSDN_PROOF_MAX, &bytes, &len, error);
    if (rc) return rc;
    const struct dsdn_catalogue *catalogue = catalogue_of_proof(bytes, len);
    rc = dsdn_proof_check_of(catalogue, bytes, len, root, &proof, error);
    if (rc == DSDN_E_UPGRADE_REQUIRED && !catalogue->loaded && proof.head.version == DSDN_RULES(DSDN_RULES_NUMBER(proof.head.version)))
        rc = dsdn_fail(error, DSDN_E_CATALOGUE,
                       "the proof is from a ledger with its own catalogue; pass its module with --catalogue FILE. To get WebAssembly "
                       "rules: curl -s LEDGER_URL/module | jq -r .webassembly | xxd -r -p > rules.wasm");
    if (rc) dsdn_error_at(error, o->check, DSDN_NO_OFFSET);
    if (!rc) rc = require_genesis(o, proof.head.genesis, o->check, error);
    if (!rc) rc = show(o, catalogue, &proof, error);
    free(bytes);
    return rc;
}

/* ---- make ------------------------------------------------------------------------------------ */

static int make(const struct audit_options *o, struct dsdn_error *error)
{
    struct question q = {0};
    struct dsdn_buffer bytes = {0};
    struct dsdn_proof proof;
    struct output out;
    uint8_t root[32];
    if (!o->arguments.cnt || !o->table || !o->key || !o->output)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "prove requires SOURCE, --table, --key and -o FILE (or --check FILE --root HEX)");
    int rc = output_taken(o->output, o->force, error);
    if (!rc && o->root) rc = options_hex32("root", o->root, root, error);
    if (!rc) rc = question_open(&q, o, o->arguments.items[0], PLACE_CHECKPOINT, error);
    if (!rc) rc = question_state(&q, error);
    if (!rc) rc = dsdn_proof_make(q.session.engine, q.row.table, q.row.key, options_jobs(o), &bytes, error);
    if (!rc) rc = dsdn_proof_check_of(q.input.catalogue, bytes.bytes, bytes.len, NULL, &proof, error);
    if (!rc && o->root) rc = require_root(root, proof.root, error);
    if (!rc) rc = output_open(&out, o->out, o->output, o->force, error);
    if (!rc) rc = output_close(&out, output_write(&out, bytes.bytes, bytes.len, error), error);
    if (!rc && !output_is_standard(o->output)) rc = show(o, q.input.catalogue, &proof, error);
    dsdn_buffer_free(&bytes);
    question_close(&q);
    return rc;
}

int audit_prove(const struct audit_options *options, struct dsdn_error *error)
{
    return options->check ? check(options, error) : make(options, error);
}
