/* disks.c: the chunk files on the nodes' disks follow the log without an operator's help. */
#include "tests/simulator/scenario.h"

enum { COPIES = 3, PURGE_MS = 5 * MINUTE /* a deletion is final after two */ };

static uint64_t stored_bytes(void)
{
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < network.node_cnt; i++) {
        const struct machine *m = network.nodes[i]->machine;
        bytes += machine_disk_bytes(m, "chunks/objects") + machine_disk_bytes(m, "chunks/trash");
    }
    return bytes;
}

/* One node is down during the deletion, and catches up later. */
SCENARIO(deleted_files_leave_disks, 2)
{
    struct test_file kept = {.name = "kept", .seed = seed, .size = 70000};
    struct test_file files[] = {{.name = "film", .seed = seed + 1, .size = 3000000}, {.name = "letter", .size = 14}, {.name = "empty"}};
    network_create(seed, (struct network_plan){.nodes = 4, .users = 1, .parameters = "fork_window=20"});
    network_start();
    struct user *user = network.users[0];
    USER_DOES(user, action_put, &kept);
    uint64_t kept_bytes = stored_bytes();
    SIM_CHECK(kept_bytes >= COPIES * kept.size, "the nodes store only %llu bytes", (unsigned long long)kept_bytes);
    for (size_t i = 0; i < 3; i++) USER_DOES(user, action_put, &files[i]);
    SIM_CHECK(stored_bytes() >= kept_bytes + COPIES * files[0].size, "the nodes store too little");

    struct daemon *absent = network.nodes[seed % 4];
    daemon_kill(absent);
    for (size_t i = 0; i < 3; i++) USER_DOES(user, action_delete, &files[i]);
    SIM_CHECK(user_run(user, action_get, &files[0], NULL), "a deleted file was returned while its chunks still existed");
    daemon_start(absent);
    sim_run(PURGE_MS);
    SIM_CHECK(stored_bytes() == kept_bytes, "the nodes store %llu bytes, not %llu", (unsigned long long)stored_bytes(),
              (unsigned long long)kept_bytes);
    SIM_CHECK(user_run(user, action_get, &files[0], NULL), "a purged file was returned");
    USER_DOES(user, action_get, &kept);
    USER_DOES(user, action_delete, &kept);
    sim_run(PURGE_MS);
    SIM_CHECK(!stored_bytes(), "chunks are left after the last file was deleted");
    network_end();
}
