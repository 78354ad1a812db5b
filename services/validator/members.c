/* members.c: `declare`, which gathers the signatures of the present quorum under the next one (agreed.c). */
#include "services/validator/private.h"

#include "services/host/agreement.h"
#include "roles/dsdn.h"
#include "roles/events.h"
#include "sinks/files/output.h"

enum { PATIENCE_MS = 60000, WAIT_MS = 50 };

/* Who refuses may be asked again with others. */
int validator_gather(struct validator *p, struct agreement *a, uint32_t event, void *fields, struct dsdn_error *error)
{
    uint64_t begun = clock_ticks(), again = 0;
    struct dsdn_error why = DSDN_ERROR_INIT;
    for (;;) {
        int rc = follower_turn(&p->host.follower, WAIT_MS, error);
        if (rc && rc != DSDN_E_AGAIN) return rc;
        uint64_t now = clock_ticks();
        if (!a->asking && now >= again) {
            again = now + 1000;
            rc = agreement_ask(a, &p->host.follower.fallback, event, fields, &why);
            if (rc && rc != DSDN_E_AUTHORITY) return *error = why, rc;
        }
        enum agreement_state state = a->asking ? agreement_look(a, &why) : AGREEMENT_OPEN;
        if (state == AGREEMENT_SIGNED) return DSDN_OK;
        if (state == AGREEMENT_FAILED) agreement_end(a, &p->host.follower.fallback);
        if (now - begun > PATIENCE_MS)
            return dsdn_fail(error, DSDN_E_INCOMPLETE, "the quorum does not agree: %.400s", why.message);
    }
}

static int gather(struct validator *p, struct agreement *a, struct dsdn_error *error)
{
    const struct validator_options *o = p->options;
    struct dsdn_ev_quorum_validator_set_declared e = {
        .set_id = dsdn_head(host_state(&p->host))->quorum_set + 1,
        .members = {.items = o->members[0], .count = o->member_cnt, .len = 32 * o->member_cnt},
        .threshold_pct = 67};
    return validator_gather(p, a, dsdn_EVENT_quorum_validator_set_declared, &e, error);
}

int validator_declare(struct validator_options *o, struct dsdn_error *error)
{
    struct validator p = {.options = o};
    struct agreement a = {.asking = false};
    if (!o->host.fallback || !o->member_cnt || !o->output)
        return dsdn_fail(error, DSDN_E_USAGE, "%s is missing",
                         !o->host.fallback  ? "--others"
                         : o->output ? "--member"
                                     : "-o");
    int rc = members_sort(o, error);
    if (!rc) rc = validator_begin(&p, o, error);
    if (!rc) rc = gather(&p, &a, error);
    if (!rc) rc = dsdn_output_write_file(o->output, a.petition.bundle.bytes, a.petition.bundle.len, error);
    agreement_end(&a, &p.host.follower.fallback);
    host_end(&p.host);
    return rc;
}
