#include "products/compute/client/work/terms.h"

#include "roles/amount.h"
#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/storage/queries.h"
#include "roles/work/queries.h"
#include "products/compute/wasi/initialize.h"
#include "products/compute/wasi/link.h"
#include "roles/protocol.h"
#include "views/market/market.h"
#include "views/tokens.h"
#include "views/words/operators.h"

enum { DEADLINE_MS = 3 * 3600000 }; /* room for three tries of the longest workload */

int client_market_needed(const struct dsdn_state *s, struct dsdn_error *error)
{
    if (market_exists(s)) return DSDN_OK;
    if (dsdn_head(s)->feature_level >= 2) return dsdn_protocol_require_full(dsdn_head(s)->version, error);
    return dsdn_fail(error, DSDN_E_USAGE, "this network has no market: its feature level is %u", dsdn_head(s)->feature_level);
}

int client_market_admitted(const struct dsdn *a, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    int rc = client_market_needed(s, error);
    if (rc || dsdn_market_admits(s, a->key.public_key)) return rc;
    char remedy[OPERATOR_REMEDY_LEN];
    return dsdn_fail(error, DSDN_E_USAGE, "MARKET_UNLISTED: only listed accounts trade on this network, and this key is not listed; %s",
                     operator_remedy(s, a->key.public_key, remedy));
}

static int resolve_contract(const struct dsdn *a, struct work_terms *t, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row;
    int rc = market_find(s, dsdn_TABLE_contract, "contract", t->contract, &row, error);
    if (rc) return rc;
    const struct dsdn_row_contract *k = dsdn_contract_at(s, row);
    if (!dsdn_equal32(k->buyer, a->key.public_key)) return dsdn_fail(error, DSDN_E_USAGE, "only its buyer can submit to a contract");
    if (k->state != DSDN_CONTRACT_RUNNING) return dsdn_fail(error, DSDN_E_INCOMPLETE, "that contract has ended; `dsdn market order` makes a new one");
    memcpy(t->contract_key, k->contract, 32);
    return DSDN_OK;
}

static int resolve_model(const struct dsdn_state *s, struct work_terms *t, struct dsdn_error *error)
{
    uint32_t row;
    int rc = market_find(s, dsdn_TABLE_model, "model", t->model, &row, error);
    if (rc) return rc;
    const struct dsdn_row_model *m = dsdn_model_at(s, row);
    memcpy(t->model_key, m->model, 32);
    memcpy(t->module, m->module, 32);
    t->royalty = m->royalty;
    return DSDN_OK;
}

int client_terms_resolve(const struct dsdn *a, struct work_terms *t, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    if (t->contract && (t->auction || t->model)) return dsdn_fail(error, DSDN_E_USAGE, "--contract cannot be combined with --auction or --model");
    int rc = t->auction ? client_market_admitted(a, error) : t->contract || t->model ? client_market_needed(s, error) : DSDN_OK;
    if (!rc && t->contract) rc = resolve_contract(a, t, error);
    return rc || !t->model ? rc : resolve_model(s, t, error);
}

int client_terms_check_node(const struct dsdn *a, const struct work_terms *t, const struct dsdn_row_workload *asks, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_row_contract *k = dsdn_contract_running(s, t->contract_key);
    uint32_t row = k ? dsdn_worker_find(s, k->node) : DSDN_NO_ROW;
    if (row == DSDN_NO_ROW) return dsdn_fail(error, DSDN_E_INCOMPLETE, "that contract has ended");
    if (asks->kind == DSDN_WORK_VM && !k->programs)
        return dsdn_fail(error, DSDN_E_USAGE, "that contract does not cover Linux programs; order one with --linux");
    if (k->programs < dsdn_programs_needed(asks->kind))
        return dsdn_fail(error, DSDN_E_USAGE, "that contract does not cover scripts and images; order one with --images");
    if (asks->kind == DSDN_WORK_MATRIX && dsdn_attestation_refusal(s, k->node, agent_now(a)))
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the contract's node is below the network's minimum for attestation; `dsdn market workers --owner NODE` shows why");
    const struct dsdn_row_worker *w = dsdn_worker_at(s, row);
    if (dsdn_worker_fits(w, asks)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the contract's node cannot take this workload now: it asks for %u MiB and %u CPUs, and the node offers %u and %u",
                     asks->memory_mb, asks->cpu, w->memory_mb, w->cpu);
}

int client_terms_escrow(const struct dsdn *a, const struct work_terms *t, uint64_t least, uint64_t most, uint64_t *fee, struct dsdn_error *error)
{
    char tokens[CLI_TOKENS_LEN];
    if (t->contract) return *fee ? dsdn_fail(error, DSDN_E_USAGE, "a workload in a contract has no fee; leave out --fee") : DSDN_OK;
    least = dsdn_capped_add(t->auction ? dsdn_work_least(follower_state(&a->follower)) : least, t->royalty);
    if (!*fee) *fee = dsdn_capped_add(most, t->royalty);
    if (*fee >= least) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE, "--fee must be at least %s for a workload with these limits%s", cli_tokens_text(least, tokens),
                     t->royalty ? " and the model's royalty" : "");
}

void client_terms_apply(const struct dsdn *a, const struct work_terms *t, struct dsdn_ev_workload_submitted *e)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t most = (uint64_t)DSDN_SETTING(s, claim_ms) / 2, wanted = DEADLINE_MS + (t->auction ? DSDN_WORK_TRIES * (uint64_t)DSDN_SETTING(s, bid_ms) : 0);
    e->deadline = agent_now(a) + (most < wanted ? most : wanted);
    e->pricing = t->auction ? DSDN_PRICING_AUCTION : t->contract ? DSDN_PRICING_CONTRACT : DSDN_PRICING_TARIFF;
    e->contract = t->contract ? t->contract_key : NULL;
    e->model = t->model ? t->model_key : NULL;
    if (t->model) e->module = t->module;
}

static int append(void *program, const void *bytes, size_t len)
{
    struct dsdn_buffer *b = program;
    return len > DSDN_WASI_PROGRAM_MAX - b->len ? DSDN_E_TOO_LARGE : dsdn_buffer_add(b, bytes, len, NULL);
}

static int download(struct dsdn *a, const uint8_t module[32], struct dsdn_buffer *program, struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_object_find(s, module);
    if (row == DSDN_NO_ROW || dsdn_object_gone(s, dsdn_object_at(s, row))) return dsdn_fail(error, DSDN_E_NOT_FOUND, "the model's program is no longer stored");
    const struct dsdn_row_object o = *dsdn_object_at(s, row);
    char id[65];
    if (o.enc) return dsdn_fail(error, DSDN_E_USAGE, "the model's program is encrypted, so nodes cannot run it; it must be uploaded with --public");
    dsdn_hex_encode(dsdn_zero32(o.root) ? o.object : o.root, 32, id);
    const struct dsdn_get_options get = {.struct_size = sizeof get, .file = id, .owner = o.owner, .write = append, .self = program};
    return dsdn_get_file(a, &get, NULL, error);
}

int client_terms_load_model(struct dsdn *a, const uint8_t module[32], struct dsdn_buffer *program, struct dsdn_run_options *o, struct dsdn_error *error)
{
    int rc = download(a, module, program, error);
    if (rc) return rc;
    const struct dsdn_view bytes = {program->len ? program->bytes : (const uint8_t *)"", program->len};
    o->program = "model";
    o->program_bytes = bytes.bytes;
    o->program_len = bytes.len;
    const char *uncalled = dsdn_wasm_uncalled_initializer(bytes);
    if (uncalled)
        return dsdn_fail(error, DSDN_E_FORMAT, "nodes run a model's file as it is, so a module that exports %s must go through `dsdn link` before it is uploaded", uncalled);
    if (!dsdn_wasi_wanted(bytes) || dsdn_wasi_is_linked(bytes)) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_FORMAT, "nodes run a model's file as it is, so a WASI program must go through `dsdn link` before it is uploaded");
}
