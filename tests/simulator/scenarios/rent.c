/* rent.c: an owner falls into arrears, pays, and then stops paying for good. */
#include "tests/simulator/scenario.h"

enum { COPIES = 3, GRACE_MS = 10 * MINUTE };

static uint64_t bytes_in(const char *folder)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < network.node_cnt; i++) bytes += machine_disk_bytes(network.nodes[i]->machine, folder);
    return bytes;
}

static int read_rent(struct dsdn *client, void *info, struct dsdn_error *error)
{
    return dsdn_get_rent(client, NULL, info, error);
}

static struct dsdn_rent_info rent_of(struct user *user)
{
    struct dsdn_rent_info info = {.struct_size = sizeof info};
    USER_DOES(user, read_rent, &info);
    return info;
}

/* Leaves the deposit and the rent of about a minute. */
static int withdraw_all(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    (void)unused;
    int rc = dsdn_set_renewal(client, false, error); /* USAGE: the network has none */
    return rc && rc != DSDN_E_USAGE ? rc : dsdn_withdraw_rent(client, 0, error);
}

static int renew(struct dsdn *client, void *unused, struct dsdn_error *error)
{
    (void)unused;
    return dsdn_renew_rent(client, NULL, 1, 0, NULL, error);
}

static struct dsdn_rent_info fall_into_arrears(struct user *user)
{
    USER_DOES(user, withdraw_all, NULL);
    sim_run(3 * MINUTE);
    struct dsdn_rent_info rent = rent_of(user);
    SIM_CHECK(rent.debt && rent.renew_soon && !rent.used_up, "the lease is not in arrears");
    return rent;
}

SCENARIO(rent_arrears, 1)
{
    struct test_file file = {.name = "letter", .seed = seed, .size = 70000, .days = 1};
    network_create(
        seed,
        (struct network_plan){
            .nodes = COPIES,
            .users = 1,
            .parameters = "fork_window=20 rent_grace_ms=600000 ring_wait_ms=0 storage_price=10000000000"});
    network_start();
    struct user *user = network.users[0];
    USER_DOES(user, action_put, &file);
    struct dsdn_rent_info rent = rent_of(user);
    SIM_CHECK(!rent.debt && rent.deletion_ms == rent.arrears_ms + GRACE_MS, "the upload paid no deposit");

    fall_into_arrears(user);
    USER_DOES(user, action_get, &file);
    USER_DOES(user, renew, NULL);
    sim_run(GRACE_MS);
    SIM_CHECK(!rent_of(user).debt, "a renewal left a debt");
    USER_DOES(user, action_get, &file);

    fall_into_arrears(user);
    sim_run(GRACE_MS + 5 * MINUTE);
    SIM_CHECK(rent_of(user).expired_cnt == 1 && !bytes_in("chunks/objects"), "an unpaid file is still stored");
    SIM_CHECK(bytes_in("chunks/trash") >= COPIES * file.size, "an unpaid file is not in the trash");
    USER_DOES(user, action_put, &file);
    USER_DOES(user, action_get, &file);
    network_end();
}
