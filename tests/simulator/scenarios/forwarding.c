/* forwarding.c: every transfer that a member of a committee has acknowledged reaches the log, although its
 * author goes on sending through partitions and power cuts, far beyond the window of 64 nonces. */
#include "tests/simulator/scenarios/desk.h"

#include "roles/chain/queries.h"

enum { MEMBERS = 4, PER_REQUEST = 20 };

static uint64_t nonces[MEMBERS], acknowledged;

static uint64_t received(void)
{
    return dsdn_chain_balance(daemon_state(network.coordinator), network.operator->key.public_key) -
           1000000 * TOKEN;
}

static void begin(uint64_t seed)
{
    memset(nonces, 0, sizeof nonces);
    acknowledged = 0;
    network_create(seed, (struct network_plan){.users = MEMBERS, .committee = MEMBERS});
    network_start();
}

static void end(void)
{
    sim_run(3 * MINUTE);
    SIM_CHECK(acknowledged && received() == acknowledged, "%llu of %llu transfers arrived", ULL(received()),
              ULL(acknowledged));
    network_end();
}

/* A member that is down or catching up takes none. */
static void pay(uint32_t user, uint32_t member)
{
    struct dsdn_buffer body = {0};
    if (!daemon_running(network.members[member])) return;
    for (uint64_t i = 1; i <= PER_REQUEST; i++) {
        const struct desk_bundle b = desk_transfer(network.users[user], nonces[user] + i, 1);
        SIM_CHECK(!dsdn_buffer_add(&body, b.bytes, b.len, NULL), "out of memory");
    }
    desk_open(network.members[member]);
    POST_BYTES(0, "/bundles", ((struct dsdn_view){body.bytes, body.len}));
    dsdn_buffer_free(&body);
    if (desk.response.status != 202) return;
    HAS("{'refused':[]}");
    nonces[user] += PER_REQUEST;
    acknowledged += PER_REQUEST;
}

static void all_pay(uint32_t seconds)
{
    for (; seconds; seconds--) {
        for (uint32_t i = 0; i < MEMBERS; i++) pay(i, i);
        sim_run(SECOND);
    }
}

static void cut_off(uint32_t member, bool cut)
{
    for (uint32_t i = 0; i < MEMBERS; i++)
        if (i != member) machine_cut(network.members[member]->machine, network.members[i]->machine, cut);
    network.members[member]->machine->celestia_cut = cut;
}

SCENARIO(forwarding_through_partitions, 2)
{
    const uint32_t member = (uint32_t)(seed % MEMBERS);
    begin(seed);
    all_pay(5);
    SIM_CHECK(!strstr(desk.response.body, "warning"), "a ready member warns");
    SIM_CHECK(!strstr(desk.response.body, "cut_off"), "a connected member calls itself cut off");
    cut_off(member, true);
    all_pay(40);
    pay(member, member);
    HAS("{'warning':'~is not ready','cut_off':true}");
    machine_cut(network.members[member]->machine, network.members[(member + 1) % MEMBERS]->machine, false);
    sim_run(30 * SECOND);
    pay(member, member);
    SIM_CHECK(!strstr(desk.response.body, "cut_off"), "one member is enough to pass transactions on");
    cut_off(member, false);
    all_pay(25);
    cut_off((member + 1) % MEMBERS, true); /* too briefly for anybody to notice */
    all_pay(6);
    cut_off((member + 1) % MEMBERS, false);
    all_pay(20);
    end();
}

/* First the sender of a backlog loses power, and then each of its recipients. */
SCENARIO(forwarding_through_power_cuts, 2)
{
    const uint32_t member = (uint32_t)(seed % MEMBERS);
    begin(seed);
    all_pay(5);
    cut_off(member, true);
    all_pay(20);
    for (uint32_t i = 0; i < MEMBERS; i++) {
        struct daemon *d = network.members[(member + i) % MEMBERS];
        machine_lose_power(d->machine);
        cut_off(member, false);
        all_pay(4 * i);
        daemon_start(d);
        all_pay(10);
    }
    end();
}

/* The first member reaches only the second before it dies, and the author changes to that one. */
SCENARIO(forwarding_after_a_change_of_member, 4)
{
    begin(seed);
    all_pay(3);
    sim_run(MINUTE + seed * 5 * SECOND);
    machine_cut(network.members[3]->machine, network.members[0]->machine, true);
    machine_cut(network.members[3]->machine, network.members[1]->machine, true);
    pay(0, 3);
    sim_run(SECOND / 4);
    machine_lose_power(network.members[3]->machine);
    for (int i = 0; i < 5; i++) pay(0, 2);
    end();
}
