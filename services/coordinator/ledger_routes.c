/* ledger_routes.c: what a client that submits asks a ledger's sequencer, and what all of its routes share. */
#include "services/coordinator/ledger.h"

#include "views/event.h"

#include <stdlib.h>

enum { ANSWER_MAX = 16 << 20 };

extern const char ledger_client_js[]; /* embedded by the build */

/* ---- requests and responses ---- */

bool ledger_has_its_rules(const struct coordinator *c, struct dsdn_request *r)
{
    if (!ledger_upgrades(c)) return true; /* else a client would encode its events for the old rules */
    dsdn_answer_error(r, 503, "UNAVAILABLE", "the sequencer is adopting new rules");
    return false;
}

void ledger_answer_failure(const struct coordinator *c, struct dsdn_request *r, const struct dsdn_error *why)
{
    if (why->code == DSDN_E_USAGE)
        dsdn_answer_error(r, 400, "PARAMETER", why->message);
    else if (why->code != DSDN_E_NOT_FOUND)
        dsdn_answer_error(r, 503, "UNAVAILABLE", why->message);
    else if (ledger_has_its_rules(c, r)) /* the new ones may have it */
        dsdn_answer_error(r, 404, "NOT_FOUND", why->message);
}

bool ledger_read_flag(struct dsdn_request *r, uint32_t parameter, bool *flag)
{
    const char *text = r->values[parameter].given ? r->values[parameter].text : "false";
    char message[64];
    *flag = strcmp(text, "true") == 0;
    if (*flag || strcmp(text, "false") == 0) return true;
    (void)snprintf(message, sizeof message, "%s must be true or false", r->route->params[parameter].name);
    dsdn_answer_error(r, 400, "PARAMETER", message);
    return false;
}

void *ledger_request_state(struct dsdn_request *r, size_t size, void (*gone)(struct dsdn_request *r))
{
    void *state = r->state = calloc(1, size);
    if (state)
        r->gone = gone;
    else
        dsdn_answer_error(r, 503, "UNAVAILABLE", "out of memory");
    return state;
}

void ledger_begin_answer(struct dsdn_text *t)
{
    dsdn_text_init(t, ANSWER_MAX, 0);
    dsdn_text_open(t, '{');
}

void ledger_end_answer(struct dsdn_request *r, struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_answer_text(r, 200, "application/json", t);
}

/* ---- transactions ---- */

static struct ledger_result *result_at(struct ledger *l, uint64_t number)
{
    return &l->results[number % LEDGER_RESULTS];
}

static void keep_result(struct ledger *l, const struct dsdn_prepared *batch, uint32_t bundle)
{
    const struct dsdn_prepared_bundle *b = &batch->bundles[bundle];
    struct ledger_result *r = result_at(l, l->result_end++);
    if (l->result_end - l->result_first > LEDGER_RESULTS) l->result_first++;
    *r = (struct ledger_result){.sequence = batch->batch.header.sequence, .bundle = bundle};
    dsdn_bundle_message(batch->batch.header.genesis, &b->bundle, r->id);
    const dsdn_outcome *outcomes = batch->outcomes + b->first_op;
    r->rejected_cnt = dsdn_ledger_rejections(outcomes, b->op_cnt, &r->event);
    if (r->rejected_cnt) r->outcome = outcomes[r->event];
}

void ledger_keep_results(struct ledger *l, const struct dsdn_prepared *batch)
{
    while (l->result_end > l->result_first &&
           result_at(l, l->result_end - 1)->sequence >= batch->batch.header.sequence)
        l->result_end--; /* rolled back */
    for (uint32_t i = 0; i < batch->bundle_cnt; i++) {
        const struct dsdn_prepared_bundle *b = &batch->bundles[i];
        /* Anybody can post a transaction to Celestia again; that must not hide its first result. */
        dsdn_outcome first = batch->outcomes[b->first_op];
        bool repeated =
            b->bundle.kind == DSDN_BUNDLE_DIRECT &&
            (first == DSDN_OUTCOME_DUPLICATE || first == DSDN_OUTCOME_STALE || first == DSDN_OUTCOME_EXPIRED);
        if (b->bundle.kind != DSDN_BUNDLE_AUTHORITY && !repeated) keep_result(l, batch, i);
    }
}

static const struct ledger_result *find_result(struct ledger *l, const uint8_t id[32])
{
    for (uint64_t number = l->result_end; number-- > l->result_first;)
        if (dsdn_equal32(result_at(l, number)->id, id)) return result_at(l, number);
    return NULL;
}

void ledger_serve_transaction(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    const struct ledger_result *found = find_result(c->ledger, r->values[0].id);
    struct dsdn_follow_status log;
    struct dsdn_text t;
    dsdn_follow_status(c->follow, &log);
    if (!found || found->sequence >= log.included || found->sequence >= log.durable) {
        dsdn_answer_error(r, 404, "NOT_FOUND", "the transaction is not among the newest on Celestia");
        return;
    }
    ledger_begin_answer(&t);
    ledger_write_stamp(c, &t);
    dsdn_text_member_string(&t, "state", found->sequence < log.settled ? "final" : "included");
    dsdn_text_member_u64(&t, "sequence", found->sequence);
    dsdn_text_member_u64(&t, "bundle", found->bundle);
    dsdn_text_member_u64(&t, "rejected_events", found->rejected_cnt);
    if (found->rejected_cnt) {
        const struct dsdn_catalogue *catalogue = dsdn_engine_catalogue(dsdn_follow_engine(c->follow));
        uint16_t code = DSDN_OUTCOME_CODE(found->outcome);
        dsdn_text_member_u64(&t, "event", found->event);
        dsdn_text_member_string(&t, "code",
                                code ? dsdn_code_name(catalogue, code)
                                     : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(found->outcome)));
        dsdn_text_member_string(&t, "message", event_meaning(catalogue, found->outcome));
    }
    ledger_end_answer(r, &t);
}

/* ---- the ledger ---- */

static void write_keys(struct dsdn_text *t, const struct dsdn_sys_row_head *head)
{
    dsdn_text_member_u64(t, "epoch", head->authority_epoch);
    dsdn_text_member_hex(t, "sequencer", head->authority, 32);
    dsdn_text_key(t, "standby");
    if (dsdn_zero32(head->next_authority))
        dsdn_text_null(t);
    else
        dsdn_text_hex(t, head->next_authority, 32);
}

void ledger_serve(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    uint64_t version = dsdn_head(host_state(&c->host))->version;
    char protocol[32];
    struct dsdn_text t;
    if (!ledger_has_its_rules(c, r)) return;
    (void)snprintf(protocol, sizeof protocol, "%u.%u.%u", (uint16_t)(version >> 32),
                   (uint16_t)(version >> 16), (uint16_t)version);
    ledger_begin_answer(&t);
    ledger_write_stamp(c, &t);
    dsdn_text_member_string(&t, "catalogue", c->catalogue->name);
    dsdn_text_member_hex(&t, "module", ledger_module_hash(dsdn_engine_catalogue(dsdn_follow_engine(c->follow))), 32);
    dsdn_text_member_string(&t, "protocol", protocol);
    write_keys(&t, dsdn_head(host_state(&c->host)));
    ledger_end_answer(r, &t);
}

void ledger_serve_script(void *self, struct dsdn_request *r)
{
    (void)self;
    dsdn_answer(r, 200, "text/javascript; charset=utf-8", ledger_client_js, strlen(ledger_client_js));
}
