/* members.c: `declare`, which gathers the signatures of the present quorum under the next one (agreed.c), and submits it. */
#include "products/network/validator/private.h"

#include "services/host/agreement.h"
#include "services/host/direct.h"
#include "roles/dsdn.h"
#include "roles/events.h"
#include "sinks/output/output.h"

enum { PATIENCE_MS = 60000, WAIT_MS = 50, DECLARE_MS = 300000, RETRY_MS = 2000 };

/* Who refuses may be asked again with others. */
int validator_gather(struct validator *p, struct agreement *a, uint32_t event, void *fields, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks(), again = 0;
    struct dsdn_error why = DSDN_ERROR_INIT;
    for (;;) {
        int rc = follower_turn(&p->host->follower, WAIT_MS, error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
        uint64_t now = clock_ticks();
        if (!a->asking && now >= again) {
            again = now + 1000;
            rc = agreement_ask(a, &p->host->follower.fallback, event, fields, &why);
            if (rc && rc != DSDN_E_AUTHORITY) return *error = why, rc;
        }
        enum agreement_state state = a->asking ? agreement_look(a, &why) : AGREEMENT_OPEN;
        if (state == AGREEMENT_SIGNED) return DSDN_OK;
        if (state == AGREEMENT_FAILED) agreement_end(a, &p->host->follower.fallback);
        if (now - begun > PATIENCE_MS)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the quorum does not agree: %.400s", why.message);
    }
}

static struct dsdn_list members_of(const struct validator_options *o)
{
    return (struct dsdn_list){.items = o->members[0], .count = o->member_cnt, .len = 32 * o->member_cnt};
}

static int gather(struct validator *p, struct agreement *a, struct dsdn_error *error)
{
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = dsdn_head(host_state(p->host))->quorum_set + 1, .members = members_of(p->options), .threshold_pct = 67};
    return validator_gather(p, a, dsdn_EVENT_quorum_validator_set_declared, &e, error);
}

static bool is_declared(const struct validator *p)
{
    const struct dsdn_list members = members_of(p->options);
    return dsdn_is_present_set(host_state(p->host), &members);
}

/* Submits the transaction, and follows the log until its nonce is used or it is time to try again.  *why: if it has no effect. */
static int submit(struct validator *p, struct dsdn_view bundle, struct dsdn_error *why, struct dsdn_error *error)
{
    const char *coordinator = p->options->host.coordinator;
    uint64_t height, nonce = dsdn_load64(bundle.bytes + DSDN_BUNDLE_AT_NONCE);
    int refused = coordinator ? post_bundle(coordinator, bundle, why) : direct_post_bundle(&p->host->follower, bundle, &height, why);
    if (!refused) dsdn_fail(why, DSDN_E_INCOMPLETE, "the transaction was accepted, but has had no effect");
    uint64_t until = clock_ticks() + (refused ? RETRY_MS : PATIENCE_MS);
    while (clock_ticks() < until && agreement_nonce(host_state(p->host), bundle.bytes + DSDN_BUNDLE_AT_AUTHOR) <= nonce) {
        int rc = follower_turn(&p->host->follower, WAIT_MS, error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
    }
    return DSDN_OK;
}

/* The transaction needs the next nonce of a running validator, which may use it first. */
static int declare(struct validator *p, struct agreement *a, struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    int rc = DSDN_OK;
    for (uint64_t begun = clock_ticks(); !rc && !is_declared(p);) {
        if (clock_ticks() - begun > DECLARE_MS)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the log does not have the new quorum set after five minutes: %.300s", why.message);
        rc = gather(p, a, error);
        if (!rc) rc = submit(p, (struct dsdn_view){a->petition.bundle.bytes, a->petition.bundle.len}, &why, error);
        agreement_end(a, &p->host->follower.fallback);
    }
    if (!is_declared(p)) return rc;
    dsdn_line(&p->host->lines, DSDN_INFO, "quorum", "these members are quorum set %u", dsdn_head(host_state(p->host))->quorum_set);
    return DSDN_OK;
}

int validator_declare(struct validator_options *o, struct dsdn_error *error)
{
    struct validator p = {.options = o};
    struct agreement a = {.asking = false};
    if (!can_find_quorum(o) || !o->member_cnt)
        return dsdn_fail(error, DSDN_E_USAGE, "%s is missing", can_find_quorum(o) ? "--member" : "--coordinator or --others");
    int rc = members_sort(o, error);
    if (!rc) rc = validator_begin(&p, o, error);
    if (!rc) rc = o->output ? gather(&p, &a, error) : declare(&p, &a, error);
    if (!rc && o->output) rc = dsdn_output_write_file(o->output, a.petition.bundle.bytes, a.petition.bundle.len, error);
    agreement_end(&a, &p.own.follower.fallback);
    host_end(&p.own);
    return rc;
}
