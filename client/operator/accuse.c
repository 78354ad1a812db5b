/* accuse.c: members of a committee who broke its rules are shown to the log (docs/rules/disputes.md). */
#include "client/operator/operator.h"

#include "roles/committee/queries.h"
#include "roles/dsdn.h"
#include "roles/tables.h"

#include <stdlib.h>

enum { ACCUSED = 64 };

/* What the journals prove; kept, because the state moves while it is said. */
struct charges {
    struct dsdn_accusation list[ACCUSED];
    uint32_t cnt;
};

static int keep(void *self, const struct dsdn_accusation *found, struct dsdn_error *error)
{
    struct charges *c = self;
    if (c->cnt == ACCUSED) return DSDN_OK; /* the next call finds the others */
    uint8_t *bytes = malloc(found->bytes.len);
    if (!bytes)
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for evidence of %zu bytes", found->bytes.len);
    memcpy(bytes, found->bytes.bytes, found->bytes.len);
    c->list[c->cnt] = *found;
    c->list[c->cnt++].bytes.bytes = bytes;
    return DSDN_OK;
}

int client_accuse(struct dsdn *a, const char *const *journals, uint32_t cnt,
                  void (*convicted)(void *self, const struct dsdn_accusation *accusation, uint64_t slashed), void *self,
                  struct dsdn_error *error)
{
    struct charges c = {.cnt = 0};
    if (!dsdn_committee_judged(follower_state(&a->follower)))
        return dsdn_fail(error, DSDN_E_USAGE, "this network does not slash committee members: its feature level is below 2");
    const struct dsdn_accuse_search search = {follower_state(&a->follower), a->follower.genesis.hash, keep, &c};
    int rc = dsdn_accuse_find(&search, journals, cnt, error);
    for (const struct dsdn_accusation *found = c.list; !rc && found < c.list + c.cnt; found++) {
        const struct dsdn_ev_dispute_opened e = {.kind = (uint8_t)found->kind, .evidence = found->bytes};
        rc = agent_do(a, dsdn_EVENT_dispute_opened, &e, error);
        const struct dsdn_state *s = follower_state(&a->follower);
        uint32_t row = dsdn_dispute_find(s, found->of.dispute); /* someone else may have been faster */
        if (row == DSDN_NO_ROW) continue;
        convicted(self, found, dsdn_dispute_at(s, row)->slashed);
        if (agent_decided(a)) rc = DSDN_OK;
    }
    for (uint32_t i = 0; i < c.cnt; i++) free((void *)(uintptr_t)c.list[i].bytes.bytes);
    return rc;
}
