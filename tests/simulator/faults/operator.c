/* operator.c: what the operator of a network does during the faults. */
#include "tests/simulator/faults/world.h"

#include "client/wallet/hosts.h"
#include "roles/dsdn.h"
#include "products/network/coordinator/coordinator.h"
#include "tests/simulator/platform/private.h"

#define POWER       (10000000 * TOKEN) /* as in `dsdn-host create` */
#define SPARE_STAKE (55000 * TOKEN)

enum { REPEAT_MS = 5000 };

/* ---- power for the hosts and the spare; the faults may begin before it counts ---- */

static void stake_for_spare(void)
{
    const struct dsdn_sign_key *key = &network.members[SPARE]->key;
    const struct dsdn_ev_stake_deposited e = {.staker = key->public_key,
                                              .beneficiary = key->public_key,
                                              .role = DSDN_NODE_ROLE_VALIDATOR,
                                              .amount.units = SPARE_STAKE};
    dsdn_batch_builder_reset(builder);
    forge_transaction(key, DSDN_BUNDLE_DIRECT, 1, dsdn_EVENT_stake_deposited, &e);
    forge_post_direct();
}

static void delegate(void)
{
    const struct dsdn_sign_key *key = &network.operator->key;
    dsdn_batch_builder_reset(builder);
    MUST(dsdn_batch_builder_begin(builder, DSDN_BUNDLE_DIRECT, key->public_key, 1, 0, &failure));
    for (uint32_t i = 0; i <= SPARE; i++)
        forge_event(dsdn_EVENT_delegated,
                    &(struct dsdn_ev_delegated){.validator = network.members[i]->key.public_key,
                                                .amount.units = i == SPARE ? POWER / 5 * 4 : POWER});
    MUST(dsdn_batch_builder_end(builder, network.genesis, key, &failure));
    forge_post_direct();
}

void operator_give_power(void)
{
    stake_for_spare();
    delegate();
}

bool operator_has_given_power(void)
{
    return hosts_delegated(observer_state(), network.operator->key.public_key,
                           network.members[SPARE]->key.public_key);
}

/* ---- manual fallback ---- */

static int request_switch(void *daemon, struct dsdn_error *error)
{
    char text[8];
    (void)error;
    (void)traffic_exchange(daemon, world->manual ? "/fallback/enter" : "/fallback/leave",
                           (struct dsdn_view){(const uint8_t *)"{}", 2}, text, sizeof text);
    return DSDN_OK;
}

void operator_step(void)
{
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        struct daemon *d = network.daemons[i];
        struct subject *s = subject_of(d->machine);
        if (d->kind != DAEMON_COORDINATOR || !daemon_host(d) || sim.now_ms < s->switch_ms ||
            outage_is_manual(CONTAINER(daemon_host(d), struct sequencer, host)) == world->manual)
            continue;
        s->switch_ms = sim.now_ms + REPEAT_MS;
        process_start(network.operator->machine, request_switch, d);
    }
}
