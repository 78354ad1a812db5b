/* govern_rig.h: runs the governance commands of dsdn-validator against the reducers.  ALICE and BOB are
 * validators with 60 % and 40 % of the power.  Where there are founders, they are CAROL, DAVE and ERIN. */
#ifndef DSDN_TESTS_APPS_GOVERN_RIG_H
#define DSDN_TESTS_APPS_GOVERN_RIG_H

#include "tests/support/client_rig.h"

#include "apps/validator/govern/govern.h"
#include "apps/validator/govern/private.h"
#include "products/storage/client/files/manifest.h"
#include "roles/governance/queries.h"
#include "services/host/host.h"
#include "views/address.h"
#include "views/reports/proposals.h"
#include "roles/duty/queries.h"

enum { ERIN = 9, BLOCK_MS = 2000, NOTICE = 500, TEXT_CAP = 1 << 15 };
static struct govern_options options;
static char out[TEXT_CAP], told[TEXT_CAP]; /* standard output and standard error of the last command */

static inline void pass_blocks(uint64_t cnt)
{
    chain.height += cnt;
    chain.origin_ms = chain.time_ms + cnt * BLOCK_MS;
    rig_pass(cnt * BLOCK_MS);
}

/* founders_needed 0: there are none.  The log is then at height 200. */
static inline void open_network(uint8_t version, uint8_t founders_needed, enum dsdn_governance_mode mode)
{
    static const int founders[] = {CAROL, DAVE, ERIN};
    struct dsdn_sign_key keys[DAVE + 1];
    struct dsdn_rec_validator_entry validators[2];
    struct chain_options o = {
        .version = version, .primary = true, .validator_cnt = 2, .validators = validators};
    for (int i = ALICE; i <= DAVE; i++) {
        keys[i] = key_of((uint8_t)i);
        o.allocations[i - 1] =
            (struct dsdn_rec_allocation){.account = keys[i].public_key, .amount = {0, 100000 * TOKEN}};
    }
    validators[0] = (struct dsdn_rec_validator_entry){
        keys[ALICE].public_key, {0, 90000 * TOKEN}, {(const uint8_t *)"alice", 5}};
    validators[1] = (struct dsdn_rec_validator_entry){
        keys[BOB].public_key, {0, 60000 * TOKEN}, {(const uint8_t *)"bob", 3}};
    rig_begin();
    chain_open(&chain, &o);
    chain.unchecked = true;
    chain_set(&chain, "clock_step_ms", NEVER_LATE);
    chain_set(&chain, "price_notice", NOTICE);
    chain_set(&chain, "governance_start", mode);
    struct dsdn_state *s = rig_state();
    assert_int_equal(dsdn_table_reserve(&s->tables[dsdn_sys_TABLE_founder], 3, NULL), 0);
    for (int i = 0; founders_needed && i < 3; i++) dsdn_sys_founder_insert(s, rig_key(founders[i]));
    dsdn_sys_head_edit(s, 0)->founder_m = founders_needed;
    dsdn_state_settle(s);
    pass_blocks(100);
    rig_become(ALICE); /* for the genesis file */
    options = (struct govern_options){.yes = true};
}

/* Runs a command line with `options`, whose members other than `yes` apply only to it. */
static inline int run(govern_command *command, int person, const char *line)
{
    const struct host_options network = {.coordinator = rig.options.coordinator, .da = rig.options.da};
    FILE *real_out = stdout, *real_error = stderr;
    const char *words[16];
    char copy[1024], *rest = copy;
    uint32_t cnt = 0;
    (void)snprintf(copy, sizeof copy, "%s", line);
    while (*line && rest) words[cnt++] = strsep(&rest, " ");
    options.network = &network;
    options.home = rig.home.text;
    options.key = key_file_of(person);
    memset(out, 0, sizeof out);
    memset(told, 0, sizeof told);
    stdout = fmemopen(out, sizeof out - 1, "w");
    stderr = fmemopen(told, sizeof told - 1, "w");
    int rc = command(&options, words, cnt, no_error());
    fclose(stdout);
    fclose(stderr);
    stdout = real_out;
    stderr = real_error;
    options = (struct govern_options){.yes = true};
    return rc;
}

static inline int propose(const char *line)
{
    return run(govern_propose, ALICE, line);
}

static inline int preview(const char *line)
{
    options.dry_run = true;
    return propose(line);
}

static inline const struct dsdn_row_proposal *proposal(uint64_t number)
{
    const struct dsdn_row_proposal *p = dsdn_proposal_of(rig_state(), number);
    assert_non_null(p);
    return p;
}

static inline void assert_status(const char *number, const char *status)
{
    succeeds(run(govern_proposals, DAVE, number));
    assert_has(out, status);
}

static inline int decide(int founder, const char *line)
{
    return run(govern_decide, founder, line);
}

static inline void with(int founder)
{
    assert_true(govern_list_add(&options.with, key_file_of(founder)));
}

static unsigned terminals; /* a bit for each descriptor */

INSTEAD(int, isatty, (int fd))
{
    return (terminals >> fd & 1) != 0;
}

#define TEST(name) cmocka_unit_test_teardown(name, rig_end)

#endif
