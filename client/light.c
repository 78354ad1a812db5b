#include "client/light.h"

#include "products/storage/client/buckets/space.h"
#include "roles/storage/owned.h"
#include "services/host/light_trips.h"

static bool keeps_waiting(void *self, struct dsdn_error *why, uint64_t waited_ms)
{
    struct dsdn *a = self;
    if (a->stopped || (a->options.cancelled && a->options.cancelled(a->options.self)))
        dsdn_fail(why, DSDN_E_INTERRUPTED, "stopped; run the command again to resume");
    if (why->code == DSDN_E_AGAIN && waited_ms < a->timeout_ms) {
        agent_waits(a, &a->da, why->message);
        return true;
    }
    if (why->code == DSDN_E_AGAIN) why->code = DSDN_E_INCOMPLETE; /* callers repeat what fails with AGAIN */
    if (a->row_lost) a->row_lost(a->options.self, why);
    return false;
}

/* Soft confirmations are checked against the log. */
static bool wants_log(const struct dsdn *a)
{
    return a->options.full || a->options.da || a->soft.suffices;
}

bool client_light_is_usual(const struct dsdn *a)
{
    return !wants_log(a) && light_is_remembered(a->options.home);
}

/* Nearly every command reads these, at the latest for its warnings about rent. */
static void foresee_accounts(const struct dsdn *a)
{
    struct dsdn_sign_key key;
    light_foresee(&a->follower, a->key.public_key);
    for (uint32_t number = 0; number < 2 * CLIENT_SPACE_GAP; number++) {
        bucket_space_key(&a->key, number, &key);
        light_foresee(&a->follower, key.public_key);
    }
    dsdn_sign_wipe(&key);
}

int client_light_open(struct dsdn *a, struct follower_options *options, struct dsdn_error *error)
{
    const struct dsdn_options *o = &a->options;
    struct follower_options usual = *options;
    char dir[AGENT_PATH_LEN];
    int rc = client_path(o->home, "follow", dir, error);
    usual.dir = dir;
    if (rc || wants_log(a) || !light_suits(&usual, o->home)) return rc;
    rc = light_open(&a->follower, options, &(struct light_options){o->home, keeps_waiting, &a->depth}, error);
    if (!rc) light_keep(&a->follower, a->key.public_key);
    if (!rc) foresee_accounts(a);
    return rc;
}

void client_light_report(struct dsdn *a)
{
    char text[LIGHT_TEXT_CAP];
    const struct light_trust t = light_trust(a->follower.light);
    if (!a->told_trust)
        agent_info(
            a, TR(a, "trusting %u of %u validators for the state after batch %llu; --full verifies the log"),
            t.vote_cnt, t.signer_cnt, t.batch);
    a->told_trust = true;
    const char *warning = light_warning(a->follower.light, text);
    if (warning && !a->outage.reported) agent_warn(a, "warning: %s", warning);
    a->outage.reported = warning != NULL;
}

int agent_end_light(struct dsdn *a, int rc, struct dsdn_error *error)
{
    (void)light_check(&a->follower, error);
    return agent_end(a, rc);
}

int agent_need_holdings(struct dsdn *a, struct dsdn_error *error)
{
    static const uint32_t tables[] = {dsdn_TABLE_stake,        dsdn_TABLE_unbonding, dsdn_TABLE_delegation,
                                      dsdn_TABLE_undelegation, dsdn_TABLE_workload,  dsdn_TABLE_quote,
                                      dsdn_TABLE_contract};
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        if (light_try_table(&a->follower, tables[i], NULL) == DSDN_E_TOO_LARGE)
            return agent_need_log(a, error);
    return DSDN_OK;
}

int agent_need_owner(struct dsdn *a, const uint8_t owner[32], struct dsdn_error *error)
{
    if (!a->follower.light) return DSDN_OK;
    const struct dsdn_state *s = follower_state(&a->follower);
    const uint32_t lease = dsdn_lease_find(s, owner);
    uint64_t cnt = lease == DSDN_NO_ROW ? 0 : dsdn_lease_at(s, lease)->objects;
    if (cnt > CLIENT_LIGHT_ROWS_MAX) return agent_need_log(a, error);
    const struct dsdn_table *objects = dsdn_objects_with(s, owner);
    for (uint32_t row = 0; row < objects->row_end; row++)
        if (dsdn_table_live(objects, row) && dsdn_equal32(dsdn_object_at(s, row)->owner, owner))
            cnt += dsdn_object_at(s, row)->chunk_rows;
    return cnt > CLIENT_LIGHT_ROWS_MAX ? agent_need_log(a, error) : DSDN_OK;
}
