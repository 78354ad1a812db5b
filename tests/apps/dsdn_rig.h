/* dsdn_rig.h: runs command lines of `dsdn` as BOB, on the log of client_rig.h.  He has one file, whose rent
 * lasts for 100 days and 12 hours, and space 1 with 5 tokens.  The working directory has the files "a" and
 * "d/a". */
#ifndef DSDN_TESTS_DSDN_RIG_H
#define DSDN_TESTS_DSDN_RIG_H

#include "sinks/files/format.h" /* its parameters would shadow `file` */
#include "tests/support/client_rig.h"
#include "tests/support/command_lines.h"

#include "apps/dsdn/places.h"

#define OPTIONS struct options

static const char *const names[] = {
    [ALICE] = "ALICE", [BOB] = "BOB", [CAROL] = "CAROL", [DAVE] = "DAVE", [NODE_0] = "NODE"};
static struct file file;

static inline const char *who(const uint8_t *key)
{
    for (int i = ALICE; key && i <= NODE_0; i++)
        if (dsdn_equal32(key, rig_key(i))) return names[i];
    return key ? "other" : "-";
}

/* A name stands for its public key, and with @ for its key file. */
static inline const char *expand(const char *word)
{
    for (int i = ALICE; i <= NODE_0; i++)
        if (!strcmp(word + (*word == '@'), names[i]))
            return *word == '@' ? key_file_of(i) : hex_of(rig_key(i), 64);
    return word;
}

static inline void before_main(void)
{
    (void)setenv("DSDN_HOME", ".", 0);
    chain.time_ms += scripted("DAYS_LATER") * DAY_MS;
    if (getenv("STDIN") && !freopen(getenv("STDIN"), "r", stdin)) abort();
    if (scripted("NOHUP")) (void)signal(SIGHUP, SIG_IGN);
    if (getenv("LOG_FAILS")) rig.follower_code = dsdn_error_find(getenv("LOG_FAILS"));
}

static inline int open_home(void **unused)
{
    struct dsdn_sign_key space;
    (void)unused;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = 5});
    chain_set(&chain, "clock_step_ms", NEVER_LATE);
    chain_set(&chain, "liveness_timeout_ms", NEVER_LATE);
    chain_set(&chain, "storage_price", PRICE);
    gives(OK, rent_pay(&chain, ALICE, BOB, 3 * (100 * 86400 + 43200)));
    file_store(&chain, &file, BOB, 1, 3);
    bucket_space_key(&chain.keys[BOB], 1, &space);
    rig_transfer(ALICE, space.public_key, 5 * TOKEN);
    rig_become(BOB);
    succeeds(dsdn_key_file_write(sub(&rig.home, "key").text, &chain.keys[BOB], no_error()));
    spew_private(sub(&rig.home, "network").text,
                 "DSDN_DA=http://da.invalid\nDSDN_COORDINATOR_URL=http://coordinator.invalid\n");
    assert_int_equal(mkdir(sub(&rig.home, "d").text, 0700), 0);
    spew_private(sub(&rig.home, "a").text, "seven b");
    spew_private(sub(&rig.home, "d/a").text, "");
    program.before = before_main;
    program.expand = expand;
    return 0;
}

#endif
