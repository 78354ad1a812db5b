/* dsdn_rig.h: runs command lines of `dsdn` as BOB, on the log of client_rig.h.  He has one file, whose rent
 * lasts for 100 days and 12 hours, and space 1 with 5 tokens.  The working directory has the files "a" and
 * "d/a". */
#ifndef DSDN_TESTS_DSDN_RIG_H
#define DSDN_TESTS_DSDN_RIG_H

#include "products/storage/files/format/format.h" /* its parameters would shadow `file` */
#include "tests/support/client_rig.h"
#include "tests/support/command_lines.h"

#include "apps/dsdn/places.h"
#include "client/trail.h"
#include "services/host/seen.h"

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

/* SUBJECTS shows the rows that a command offers to prove. */
INSTEAD(void, client_trail_add_subject, (struct trail * trail, const char *table, const uint8_t key[32]))
{
    if (scripted("SUBJECTS")) TRACE("subject %s %s", table, hex_of(key, 64));
    __real_client_trail_add_subject(trail, table, key);
}

static inline const char *digits_of(const char *name)
{
    if (!strcmp(name, "GENESIS")) return hex_of(chain.log.genesis.hash, 64);
    return expand(name);
}

/* Like RUN_LINES in the home, with the hex digits of a key or of the genesis in place of <NAME> in phrases.
 */
#define RUN_WITH_KEYS(lines) run_with_keys((lines), sizeof(lines) / sizeof *(lines))
static inline void run_with_keys(const struct command_line *lines, size_t cnt)
{
    size_t failures = 0;
    for (const struct command_line *l = lines; l < lines + cnt; l++) {
        char phrases[2048] = "", name[16], *to = phrases;
        for (const char *from = l->phrases; *from; from++) {
            if (sscanf(from, "<%15[A-Z]>", name) == 1) {
                to = stpcpy(to, digits_of(name));
                from += strlen(name) + 1;
            } else {
                *to++ = *from;
            }
        }
        failures += !line_holds(&(struct command_line){l->words, l->status, phrases}, rig.home.text);
    }
    assert_int_equal(failures, 0);
}

static inline void before_main(void)
{
    (void)setenv("DSDN_HOME", ".", 0);
    (void)unlink(SEEN_FILE); /* each line begins with the same log, whatever the one before has added */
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
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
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
