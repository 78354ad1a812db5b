/* retention.c: who deletes old history, and who does not. */
#include "tests/simulator/scenario.h"
#include "tests/support/scale.h"

#include <stdio.h>
#include <unistd.h>

static const char *marker_in(const char *dir)
{
    static char path[128];
    (void)snprintf(path, sizeof path, "%s/prune-log", dir);
    return path;
}

static void restart_with(struct daemon *d, uint64_t days)
{
    daemon_stop(d);
    d->options.host.keep_log_days = days;
    daemon_start(d);
    SIM_AWAIT(daemon_live(d), HOUR);
}

static uint64_t first_of_home(const struct user *u)
{
    struct dsdn_store *store;
    struct dsdn_store_info log;
    char dir[128];
    (void)snprintf(dir, sizeof dir, "%s/follow/log", u->options.home);
    SIM_CHECK(!dsdn_store_open(dir, &(struct dsdn_store_options){.no_index = true}, &store, NULL, NULL), "cannot open %s", dir);
    dsdn_store_info(store, &log);
    dsdn_store_close(store);
    return log.first_sequence;
}

/* A directory of an earlier version is one without the marker.  A run with a stride has the same days and about as many
 * checkpoints, with fewer empty batches between them. */
SCENARIO(retention, 1)
{
    struct test_file file = {.name = "file", .seed = seed, .size = 5000, .days = 100}, old_file = file;
    uint64_t idle_ms = 10 * MINUTE * test_stride();
    char parameters[32];
    (void)snprintf(parameters, sizeof parameters, "attest_every=%lu", 99 / test_stride() + 1);
    network_create(seed, (struct network_plan){.validators = 1, .nodes = 4, .users = 2, .gateway = true, .parameters = parameters});
    network_start();
    struct daemon *fresh = network.nodes[0], *upgraded = network.nodes[1], *archive = network.nodes[2], *brief = network.nodes[3];
    struct user *user = network.users[0], *old_user = network.users[1];
    USER_DOES(user, action_put, &file);
    USER_DOES(old_user, action_put, &old_file);
    SIM_CHECK(!unlink(marker_in(upgraded->data)) && !unlink(marker_in(old_user->options.home)), "a new directory has no marker");
    restart_with(upgraded, KEEP_LOG_UNSET);
    restart_with(archive, 0);
    restart_with(archive, KEEP_LOG_UNSET); /* the option was forgotten */
    restart_with(brief, 1);
    sim_set_idle(idle_ms);
    uint64_t early_bytes = 0;
    for (uint32_t day = 1; day <= 32; day++) {
        sim_run(DAY);
        uint64_t bytes = machine_disk_bytes(brief->machine, "/log/");
        if (day <= 12 && bytes > early_bytes) early_bytes = bytes;
        sim_note("day %u: batch %llu, %llu bytes", day, (unsigned long long)daemon_log(brief).next, (unsigned long long)bytes);
        SIM_CHECK(bytes <= early_bytes * 3 / 2, "the log grew from %llu to %llu bytes", (unsigned long long)early_bytes, (unsigned long long)bytes);
        SIM_CHECK(day > 30 || !daemon_log(fresh).first, "history was deleted on day %u", day);
        if (day % 4 == 0) { /* often enough that neither has to continue from a checkpoint */
            sim_set_idle(SECOND);
            USER_DOES(user, action_get, &file);
            USER_DOES(old_user, action_get, &old_file);
            sim_set_idle(idle_ms);
        }
        struct daemon *victim = sim_chance(50) ? brief : fresh;
        machine_lose_power(victim->machine);
        daemon_start(victim);
    }
    sim_set_idle(1000);
    sim_run(HOUR);
    USER_DOES(user, action_get, &file);
    SIM_CHECK(first_of_home(user) && !first_of_home(old_user), "the wrong home deleted history");
    SIM_CHECK(!machine_logged(user->machine, "continuing from the checkpoint"), "the client did not read the whole log");
    for (uint32_t i = 0; i < network.daemon_cnt; i++) {
        const struct daemon *d = network.daemons[i];
        bool prunes = d == fresh || d == brief || d == network.gateway;
        SIM_CHECK((daemon_log(d).first > 0) == prunes, "the log of %s starts at batch %llu", d->machine->name,
                  (unsigned long long)daemon_log(d).first);
    }
    SIM_CHECK(machine_logged(network.gateway->machine, "deleted the history before batch") == 1, "the gateway did not log the deletion");
    network_end();
}
