/* validator_commands.c: what the operator of a validator sees and does: readiness, the audit log, `price`, `declare` and `takeover`. */
#include "tests/simulator/scenarios/desk.h"

#include "roles/dsdn.h"

#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct dsdn_sys_row_head *head(void)
{
    return dsdn_head(daemon_state(network.validators[0]));
}

static int run_validator(void *options, struct dsdn_error *error)
{
    return validator_run(options, error);
}

/* ---- the data directory ---- */

SCENARIO(validator_guards_what_it_signed, 1)
{
    network_create(seed, (struct network_plan){.validators = 1});
    struct daemon *v = network.validators[0], *stranger = daemon_new(DAEMON_VALIDATOR, "stranger");
    struct validator_options o = v->options.validator;
    network_start();
    desk_open(stranger);
    GET(503, "/ready");
    HAS("{'reason':{'code':'NO_MEMBER'}}");
    GET(200, "/status");
    HAS("{'validator':'%s','set':null,'refusal':null}", stranger->id);
    desk_open(v);
    GET(200, "/status");
    HAS("{'validator':'%s','set':0,'ready':true}", v->id);
    GET(200, "/health");
    SIM_CHECK(!strcmp(desk.response.body, "{\"alive\":true}\n"), "%s", desk.response.body);
    POST(200, "/witness", "junk");
    GET(200, "/status");
    HAS("{'witness':{'signed':0,'refused':1},'refusal':'~'}");

    daemon_stop(v);
    sim_copy(v->data, "validator-0/copy");
    o.host.data = "validator-0/copy";
    REFUSED(v->machine, run_validator, &o, DSDN_E_INCOMPLETE, "is a copy");
    machine_remove(v->machine, "data/signed");
    REFUSED(v->machine, run_validator, &v->options.validator, DSDN_E_INCOMPLETE, "unknown what this key has signed");
    o.key = NULL;
    REFUSED(v->machine, run_validator, &o, DSDN_E_USAGE, "--key is missing");
    network_end();
}

/* ---- the audit log ---- */

static uint64_t audit_figure(struct daemon *v, const char *name)
{
    desk_open(v);
    GET(200, "/status");
    return desk_number(desk_format("audit.%s", name));
}

static bool has_audit_file(const struct daemon *v)
{
    return access(desk_format("%s/audit.jsonl", v->data), F_OK) == 0;
}

SCENARIO(validator_keeps_an_audit_log, 1)
{
    static const char *const modes[] = {"auto", "off", "file"};
    network_create(
        seed, (struct network_plan){.profile = "mainnet", .reporters = 3, .parameters = "fork_window=2"});
    struct daemon **v = network.reporters;
    for (int i = 0; i < 3; i++) SIM_CHECK(validator_read_audit(&v[i]->options.validator, modes[i]), "%s is no mode", modes[i]);
    SIM_CHECK(!validator_read_audit(&v[0]->options.validator, "on"), "any word is a mode");
    SIM_CHECK(!mkdir(v[2]->data, 0700) && !mkdir(desk_format("%s/audit.jsonl", v[2]->data), 0700), "cannot block the file");
    network_start();
    sim_run(3 * MINUTE);
    SIM_CHECK(audit_figure(v[2], "failing") == 1, "the failure is not reported");
    HAS("{'ready':true,'warnings':['~the audit log cannot be written']}");
    SIM_CHECK(!rmdir(desk_format("%s/audit.jsonl", v[2]->data)), "cannot unblock the file");
    SIM_AWAIT(!audit_figure(v[2], "failing"), 70 * SECOND);
    sim_run(30 * SECOND);
    SIM_CHECK(audit_figure(v[2], "next") == daemon_log(v[2]).settled && daemon_log(v[2]).settled, "the audit log has not caught up");
    SIM_CHECK(has_audit_file(v[0]) && !has_audit_file(v[1]) && !audit_figure(v[1], "next"), "the modes are confused");
    network_end();

    network_create(seed, (struct network_plan){.validators = 1}); /* nobody reports here */
    network_start();
    sim_run(2 * MINUTE);
    SIM_CHECK(!has_audit_file(network.validators[0]), "the audit log is on");
    network_end();
}

/* ---- prices ---- */

static struct validator_options priced;
static char printed[4096];

static int print_price(void *unused, struct dsdn_error *error)
{
    FILE *out = tmpfile();
    (void)unused;
    SIM_CHECK(out, "no temporary file");
    int rc = validator_price(&priced, out, error);
    rewind(out);
    printed[fread(printed, 1, sizeof printed - 1, out)] = 0;
    desk.response.body = printed;
    return fclose(out) ? DSDN_E_IO : rc;
}

static void refuse_price(const char *sources, int code, const char *reason)
{
    priced.price_sources[0] = sources;
    REFUSED(network.operator->machine, print_price, NULL, code, reason);
}

/* The coordinator's /status stands in for a source: the minimum gas price is 8. */
SCENARIO(validator_checks_price_sources, 1)
{
    char good[100], sources[1000] = "";
    network_create(seed, (struct network_plan){.validators = 1});
    struct daemon *v = network.validators[0];
    const char *url = network.coordinator->url;
    (void)snprintf(good, sizeof good, "%s/status?key=secret#price=fees.gas_price_min", url);
    network_start();
    priced = (struct validator_options){.price_source_cnt = 1};
    refuse_price(" \t", DSDN_E_USAGE, "--price-source is missing");
    refuse_price(desk_format("%s\n%s", good, good), DSDN_E_USAGE, "--price-source 2 repeats source 1");
    refuse_price("http://user:word@a.test/#price=usd", DSDN_E_USAGE, "without a user or password");
    for (int i = 0; i < 9; i++) (void)sprintf(sources + strlen(sources), "%s/status#price=%d ", url, i);
    refuse_price(sources, DSDN_E_USAGE, "at most 8 sources");
    priced.electricity = 4999;
    refuse_price(good, DSDN_E_USAGE, "--cost-electricity must be");
    priced.electricity = 5000;
    priced.storage = 20001;
    refuse_price(good, DSDN_E_USAGE, "--cost-storage must be");
    priced.storage = 20000;
    priced.bandwidth = 1;
    refuse_price(good, DSDN_E_USAGE, "--cost-bandwidth must be");
    priced.bandwidth = 0;
    SIM_CHECK(!process_run(network.operator->machine, print_price, NULL, NULL), "there is no price");
    HAS("{'usd':'8.00','electricity':5000,'storage':20000,'bandwidth':0,'sources':[{'usd':'8.00'}]}");

    (void)snprintf(sources, sizeof sources, "%s %s/secret#price=usd", good, url);
    refuse_price(sources, DSDN_E_IO, "HTTP status 404");
    HAS("{'usd':'8.00','sources':[{'usd':'8.00'},{'usd':null,'error':'~source 2'}]}");
    SIM_CHECK(!strstr(printed, "secret"), "a path or query is shown: %s", printed);
    daemon_stop(v);
    v->options.validator.price_sources[0] = sources;
    v->options.validator.price_source_cnt = 1;
    network_start();
    sim_run(5 * SECOND);
    desk_open(v);
    GET(200, "/health");
    HAS("{'warnings':['~source 2']}");
    GET(200, "/metrics");
    METRIC("price_source_failing{source='1'}", 0);
    METRIC("price_source_failing{source='2'}", 1);
    LOGGED(v, "does not use https", 2);
    LOGGED(v, "secret", 0);
    network_end();
}

/* ---- commands that ask the quorum ---- */

static struct validator_options wish;
static struct {
    uint64_t sequence, height;
} taken;

static int agree(void *daemon, struct dsdn_error *error)
{
    struct validator_options o = wish;
    o.host.data = ((struct daemon *)daemon)->data;
    return validator_agree(&o, error);
}

static int declare(void *options, struct dsdn_error *error)
{
    return validator_declare(options, error);
}

static int take_over(void *options, struct dsdn_error *error)
{
    return validator_take_over(options, &taken.sequence, &taken.height, error);
}

static int dismiss(void *options, struct dsdn_error *error)
{
    return validator_dismiss(options, &taken.sequence, &taken.height, error);
}

static struct machine *begin_wish(void)
{
    wish = (struct validator_options){.host = network.validators[0]->options.host};
    wish.host.data = "operator";
    return network.operator->machine;
}

static void agrees(uint32_t i)
{
    SIM_CHECK(!process_run(network.validators[i]->machine, agree, network.validators[i], NULL), "agree failed");
}

SCENARIO(validator_declares_a_quorum, 1)
{
    struct dsdn_view bundle;
    uint8_t *bytes;
    network_create(seed, (struct network_plan){.validators = 3, .parameters = "fork_window=2"});
    struct daemon *fourth = daemon_new(DAEMON_VALIDATOR, "fourth");
    struct machine *m = begin_wish();
    network_start();
    wish.output = "bundle";
    REFUSED(m, declare, &wish, DSDN_E_USAGE, "--member is missing");
    memcpy(wish.members[wish.member_cnt++], fourth->key.public_key, 32);
    for (uint32_t i = 0; i < 2; i++) memcpy(wish.members[wish.member_cnt++], network.validators[i]->key.public_key, 32);
    agrees(1);
    REFUSED(m, declare, &wish, DSDN_E_INCOMPLETE, "the quorum does not agree");
    SIM_CHECK(access(wish.output, F_OK) != 0, "a transaction was written");
    agrees(2);
    SIM_CHECK(!process_run(m, declare, &wish, NULL) && !dsdn_io_read_file(&dsdn_io_system, wish.output, 4096, &bytes, &bundle.len, NULL), "declare failed");
    bundle.bytes = bytes;
    desk_open(network.coordinator);
    POST_BYTES(202, "/bundles", bundle);
    free(bytes);
    SIM_AWAIT(head()->quorum_set == 1, MINUTE);
    SIM_CHECK(head()->quorum_pct == 67, "the threshold is %u", head()->quorum_pct);
    desk_open(fourth);
    SIM_AWAIT(desk_shows("/status", "{'ready':true,'set':1}"), MINUTE);
    network_end();
}

/* The members report so often that the nonce is usually taken. */
SCENARIO(validator_submits_a_quorum, 3)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    network_create(seed, (struct network_plan){.profile = "mainnet", .validators = 4, .staked_quorum = true, .parameters = "duty_ms=20000"});
    begin_wish();
    wish.host.data = network.validators[0]->data;
    network_start();
    for (uint32_t cnt = 3; cnt <= 4; cnt++) {
        sim_run(sim_between(MINUTE, 2 * MINUTE));
        for (wish.member_cnt = 0; wish.member_cnt < cnt; wish.member_cnt++)
            memcpy(wish.members[wish.member_cnt], network.validators[wish.member_cnt]->key.public_key, 32);
        for (uint32_t i = 0; i < 3; i++) agrees(i);
        for (int run = 0; run < 2; run++) SIM_CHECK(!process_run(network.validators[0]->machine, declare, &wish, &error), "%s", error.message);
        SIM_AWAIT(head()->quorum_set == cnt - 2, 3 * SECOND);
        wish.host.coordinator = NULL; /* the second change goes through Celestia */
    }
    network_end();
}

/* The command needs no list of the members, also if one of them has moved since its last run. */
SCENARIO(validator_asks_a_coordinator_for_the_quorum, 1)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    network_create(seed, (struct network_plan){.validators = 4});
    struct machine *m = begin_wish();
    wish.host.fallback = NULL;
    for (wish.member_cnt = 0; wish.member_cnt < 3; wish.member_cnt++)
        memcpy(wish.members[wish.member_cnt], network.validators[wish.member_cnt]->key.public_key, 32);
    REFUSED(m, declare, &wish, DSDN_E_INCOMPLETE, "give their addresses with --others");
    network_start();
    for (uint32_t i = 0; i < 3; i++) agrees(i);
    SIM_CHECK(!process_run(m, declare, &wish, &error), "%s", error.message);
    SIM_AWAIT(head()->quorum_set == 1, 3 * SECOND);

    daemon_stop(network.coordinator);
    daemon_stop(network.validators[0]);
    daemon_renumber(network.validators[0]);
    (void)sprintf(network.fallback, "quorum:%s,%s,%s", network.validators[0]->address, network.validators[1]->address, network.validators[2]->address);
    daemon_start(network.validators[0]);
    daemon_start(network.coordinator);
    sim_run(MINUTE);
    memcpy(wish.members[wish.member_cnt++], network.validators[3]->key.public_key, 32);
    for (uint32_t i = 0; i < 3; i++) agrees(i);
    SIM_CHECK(!process_run(m, declare, &wish, &error), "%s", error.message);
    SIM_AWAIT(head()->quorum_set == 2, 3 * SECOND);
    network_end();
}

SCENARIO(validator_takes_over, 1)
{
    network_create(seed, (struct network_plan){.validators = 3, .parameters = "authority_timeout_ms=300000 fork_window=2 origin_lag_max=20"});
    struct daemon *heir = daemon_new(DAEMON_COORDINATOR, "heir");
    struct machine *m = begin_wish();
    network_start();
    sim_run(2 * MINUTE);
    REFUSED(m, take_over, &wish, DSDN_E_USAGE, "--authority is missing");
    REFUSED(m, dismiss, &wish, DSDN_E_USAGE, "--authority is missing");
    wish.authority = heir->id;
    REFUSED(m, dismiss, &wish, DSDN_E_AUTHORITY, "cannot be dismissed");

    daemon_kill(network.coordinator);
    sim_run(6 * MINUTE);
    agrees(0);
    REFUSED(m, take_over, &wish, DSDN_E_AUTHORITY, "the quorum does not sign");
    LOGGED(network.operator, "retrying for up to a minute", 1);
    agrees(1);
    const uint64_t next = head()->sequence;
    struct dsdn_error error = DSDN_ERROR_INIT;
    SIM_CHECK(!process_run(m, take_over, &wish, &error), "%s", error.message);
    SIM_CHECK(taken.sequence == next && taken.height == celestia.height, "batch %llu is at height %llu", ULL(taken.sequence), ULL(taken.height));
    SIM_AWAIT(head()->sequence > next + 1, 10 * MINUTE);
    SIM_CHECK(dsdn_equal32(head()->authority, heir->key.public_key), "the heir does not publish");
    network_end();
}
