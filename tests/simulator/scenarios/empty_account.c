/* empty_account.c: a member whose blobs Celestia refuses does not hold up the others. */
#include "tests/simulator/platform/harsh.h"

#include "services/host/host.h"
#include "tests/simulator/scenarios/desk.h"

static struct {
    uint32_t cnt;                  /* the first members have an empty account */
    uint32_t batches;              /* different ones that they have tried to post */
    uint8_t last[DSDN_HEADER_LEN]; /* the header of the latest */
} poor;

static void refuse(struct machine *from, const struct dsdn_view *blobs, uint32_t cnt,
                   struct celestia_fate *fate)
{
    for (uint32_t i = 0; i < poor.cnt; i++) fate->refused |= from == network.members[i]->machine;
    bool is_batch = cnt && blobs->len >= DSDN_HEADER_LEN && memcmp(blobs->bytes, "DSDB", 4) == 0;
    if (!fate->refused || !is_batch) return;
    poor.batches += memcmp(poor.last, blobs->bytes, DSDN_HEADER_LEN) != 0;
    memcpy(poor.last, blobs->bytes, DSDN_HEADER_LEN);
}

static bool is_ready(uint32_t member)
{
    return !daemon_host(network.members[member])->health.code;
}

static void await_batches(uint32_t cnt, uint64_t each_ms)
{
    while (cnt--) {
        uint64_t next = daemon_log(network.members[3]).next;
        SIM_AWAIT(daemon_log(network.members[3]).next > next, each_ms);
    }
}

SCENARIO(empty_account, 2)
{
    memset(&poor, 0, sizeof poor);
    harsh_create(seed, (struct network_plan){.users = 1});
    harsh_start();
    celestia.on_post = refuse;

    poor.cnt = 1;
    SIM_AWAIT(poor.batches, 10 * MINUTE);
    await_batches(1, 29 * SECOND); /* less than six turns */
    await_batches(16, MINUTE);
    SIM_CHECK(poor.batches == 1 && !is_ready(0), "it has led %u batches that it could not post",
              poor.batches);
    desk_open(network.members[3]);
    GET(200, "/metrics");
    METRIC("margin{function=\"ordering\"}", 1);

    poor.cnt = 3;
    await_batches(16, 2 * MINUTE);
    GET(200, "/metrics");
    METRIC("margin{function=\"ordering\"}", 0);

    sim_run(6 * MINUTE);
    for (uint32_t i = 0; i < HARSH_HOSTS; i++)
        SIM_CHECK(!machine_logged(network.members[i]->machine, "batches go to the quorum"),
                  "fallback began although a member can post");

    poor.cnt = HARSH_HOSTS; /* nobody can post, so all lead again, for the fallback quorum */
    await_batches(3, 10 * MINUTE);
    SIM_CHECK(machine_logged(network.members[3]->machine, "refuses to post; batches go to the quorum"),
              "the warning does not name the cause");

    poor.cnt = 3; /* the one that can post brings the backlog, whoever's turn it is */
    SIM_AWAIT(daemon_log(network.members[3]).included == daemon_log(network.members[3]).next, MINUTE);

    poor.cnt = 0;
    SIM_AWAIT(is_ready(0) && is_ready(1) && is_ready(2) && is_ready(3), 20 * SECOND);
    SIM_AWAIT(daemon_log(network.members[3]).included == daemon_log(network.members[3]).next, 5 * MINUTE);
    network_end();
}
