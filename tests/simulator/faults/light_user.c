/* light_user.c: somebody who has only the ticket pays and reads their balance, each time with a new process.
 *
 * Nobody pays this user.  So the balance never rises, and it falls with each payment that succeeds. */
#include "tests/simulator/faults/world.h"

enum { PATIENCE_S = 90, PAUSE_MAX_MS = 30000 };

static int pay(struct dsdn *client, void *transfer, struct dsdn_error *error)
{
    struct transfer *t = transfer;
    int rc = dsdn_transfer_tokens(client, t->recipient, TRANSFER_UNITS, NULL, error);
    t->acknowledged = !rc;
    if (!rc) world->light.most -= TRANSFER_UNITS;
    world->light.has_paid |= !rc;
    return rc;
}

static int read_balance(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    struct light_user *u = &world->light;
    uint64_t balance;
    (void)unused;
    int rc = dsdn_get_balance(client, NULL, &balance, error);
    if (rc) return rc;
    SIM_CHECK(balance <= u->most,
              "a light client reads an older balance than it has seen: %llu after at most %llu",
              (unsigned long long)balance, (unsigned long long)u->most);
    u->most = balance;
    u->has_paid_and_read = u->has_paid;
    return DSDN_OK;
}

void light_user_begin(void)
{
    hosts_make_light(network.users[USER_LIGHT]);
    network.users[USER_LIGHT]->options.timeout_s = PATIENCE_S;
    world->light.most = UINT64_MAX;
}

void light_user_step(void)
{
    struct light_user *u = &world->light;
    if (sim.now_ms < u->next_ms || light_user_is_busy()) return;
    u->pays = !u->pays;
    u->next_ms = sim.now_ms + sim_random(PAUSE_MAX_MS);
    u->process = user_start(network.users[USER_LIGHT], u->pays ? pay : read_balance,
                            u->pays ? traffic_new_transfer() : NULL);
}

bool light_user_is_busy(void)
{
    return world->light.process && process_status(world->light.process)->running;
}

void light_user_restart(void)
{
    if (light_user_is_busy()) process_kill(world->light.process);
    world->light = (struct light_user){.most = world->light.most};
}
