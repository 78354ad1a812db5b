/* ledger_routes.c: what `dsdn send` asks a ledger's sequencer. */
#include "services/coordinator/ledger.h"

#include "views/catalogues.h"
#include "views/event.h"

enum { ANSWER_MAX = 1 << 16 };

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
    for (uint32_t i = 0; i < b->op_cnt; i++) {
        dsdn_outcome outcome = batch->outcomes[b->first_op + i];
        uint8_t number = DSDN_OUTCOME_NUMBER(outcome);
        if (number == DSDN_OUTCOME_OK || number == DSDN_OUTCOME_NO_EFFECT || r->rejected_cnt++) continue;
        r->event = i;
        r->outcome = outcome;
    }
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

static void answer_object(struct dsdn_request *r, struct dsdn_text *t)
{
    dsdn_text_close(t, '}');
    dsdn_text_line(t);
    dsdn_answer_text(r, 200, "application/json", t);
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
    dsdn_text_init(&t, ANSWER_MAX, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_string(&t, "state", found->sequence < log.settled ? "final" : "included");
    dsdn_text_member_u64(&t, "sequence", found->sequence);
    dsdn_text_member_u64(&t, "bundle", found->bundle);
    dsdn_text_member_u64(&t, "rejected_events", found->rejected_cnt);
    if (found->rejected_cnt) {
        uint16_t code = DSDN_OUTCOME_CODE(found->outcome);
        dsdn_text_member_u64(&t, "event", found->event);
        dsdn_text_member_string(&t, "code",
                                code ? dsdn_code_name(c->catalogue, code)
                                     : dsdn_outcome_name(DSDN_OUTCOME_NUMBER(found->outcome)));
        dsdn_text_member_string(&t, "message", event_meaning(c->catalogue, found->outcome));
    }
    answer_object(r, &t);
}

void ledger_serve(void *self, struct dsdn_request *r)
{
    const struct coordinator *c = self;
    uint64_t version = dsdn_head(host_state(&c->host))->version;
    char protocol[32];
    struct dsdn_text t;
    if (ledger_upgrades(c)) { /* a client would encode its events for the old rules */
        dsdn_answer_error(r, 503, "UNAVAILABLE", "the sequencer is adopting new rules");
        return;
    }
    (void)snprintf(protocol, sizeof protocol, "%u.%u.%u", (uint16_t)(version >> 32),
                   (uint16_t)(version >> 16), (uint16_t)version);
    dsdn_text_init(&t, ANSWER_MAX, 0);
    dsdn_text_open(&t, '{');
    dsdn_text_member_hex(&t, "genesis", c->genesis.hash, 32);
    dsdn_text_member_string(&t, "catalogue", c->catalogue->name);
    dsdn_text_member_hex(&t, "module", catalogue_module(c->catalogue)->hash, 32);
    dsdn_text_member_string(&t, "protocol", protocol);
    answer_object(r, &t);
}
