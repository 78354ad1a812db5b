/* accuse.c: members of a committee who broke its rules are shown to the log (docs/formats/disputes.md). */
#include "views/tokens.h"
#include "client/agent.h"

#include "roles/committee/queries.h"
#include "roles/dsdn.h"
#include "roles/tables.h"
#include "sinks/committee/accuse.h"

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
        return dsdn_fail(error, DSDN_E_NO_MEMORY, "no memory for evidence of %zu bytes", found->bytes.len);
    memcpy(bytes, found->bytes.bytes, found->bytes.len);
    c->list[c->cnt] = *found;
    c->list[c->cnt++].bytes.bytes = bytes;
    return DSDN_OK;
}

static int say(struct agent *a, const struct dsdn_accusation *found, struct dsdn_error *error)
{
    const struct dsdn_ev_dispute_opened e = {.kind = (uint8_t)found->kind, .evidence = found->bytes};
    char member[65], tokens[CLI_TOKENS_LEN];
    int rc = agent_say(a, dsdn_EVENT_dispute_opened, &e, error);
    if (!rc) rc = agent_settle(a, a->nonce, error);
    if (rc) return rc;
    const struct dsdn_state *s = follower_state(&a->follower);
    uint32_t row = dsdn_dispute_find(s, found->of.dispute);
    if (row == DSDN_NO_ROW) return agent_in_vain(a, error);
    dsdn_hex_encode(found->of.member, 32, member);
    printf("%s %s, and lost %s tokens\n", member, dsdn_accuse_fault(found->kind),
           cli_tokens_text(dsdn_dispute_at(s, row)->slashed, tokens));
    return DSDN_OK;
}

int command_accuse(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    static struct agent a;
    static struct charges c;
    int rc = agent_open(&a, options, AGENT_WRITES, error);
    if (!rc && !dsdn_committee_judged(follower_state(&a.follower)))
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "this network judges no members of committees: its feature level is below 2");
    const struct dsdn_accuse_search search = {follower_state(&a.follower), a.follower.genesis.hash, keep, &c};
    if (!rc) rc = dsdn_accuse_find(&search, arguments->items, (uint32_t)arguments->cnt, error);
    if (!rc && !c.cnt) fputs("this convicts nobody of anything new\n", stderr);
    for (uint32_t i = 0; !rc && i < c.cnt; i++) rc = say(&a, &c.list[i], error);
    for (uint32_t i = 0; i < c.cnt; i++) free((void *)(uintptr_t)c.list[i].bytes.bytes);
    agent_close(&a);
    return rc;
}
