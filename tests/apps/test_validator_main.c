/* link: --wrap=validator_run --wrap=validator_agree --wrap=validator_declare --wrap=validator_take_over
   --wrap=validator_dismiss --wrap=name --wrap=govern_propose --wrap=govern_vote --wrap=govern_proposals
   --wrap=govern_decide --wrap=govern_execute --wrap=govern_veto --wrap=validator_price
   --wrap=validator_rerun */
/* The command line of dsdn-validator (docs/man/dsdn-validator.1). */
#include "tests/support/daemon_fields.h"

#include "apps/validator/govern/govern.h"
#include "products/network/validator/validator.h"

#define OPTIONS struct options

struct options {
    struct validator_options v;
    struct govern_options govern;
};

REPLACED(validator_run, const struct validator_options)
REPLACED(validator_agree, struct validator_options)
REPLACED(validator_declare, struct validator_options)

INSTEAD(int, validator_take_over,
        (const struct validator_options *o, uint64_t *sequence, uint64_t *height, ERROR))
{
    (void)o;
    *sequence = 3, *height = 4;
    return scripted_result(why);
}

INSTEAD(int, validator_dismiss, (const struct validator_options *o, uint64_t *epoch, uint64_t *height, ERROR))
{
    (void)o;
    *epoch = 5, *height = 6;
    return scripted_result(why);
}

INSTEAD(int, validator_price, (const struct validator_options *o, FILE *out, ERROR))
{
    TRACE("price of %s stdout=%d", or_dash(o->price_sources[0]), out == stdout);
    return scripted_result(why);
}

INSTEAD(int, validator_rerun, (const char *dir, ERROR))
{
    TRACE("rerun %s", dir);
    return scripted_result(why);
}

#define GOVERN(name)                                                                                         \
    INSTEAD(int, name, (const struct govern_options *o, const char *const *words, uint32_t cnt, ERROR))      \
    {                                                                                                        \
        TRACE(#name " %u %s key=%s output=%s da=%s", cnt, cnt ? words[0] : "-", or_dash(o->key),             \
              or_dash(o->output), or_dash(o->network->da));                                                  \
        return scripted_result(why);                                                                         \
    }
GOVERN(govern_propose)
GOVERN(govern_vote)
GOVERN(govern_proposals)
GOVERN(govern_decide)
GOVERN(govern_execute)
GOVERN(govern_veto)

static const struct field fields[] = {
    PLAIN("genesis -g DSDN_GENESIS", v.host.genesis),
    DA_FIELDS(v.host),
    PEER_FIELDS(v.host, "DSDN_VALIDATOR"),
    PARSED("ca-file DSDN_CA_FILE"),
    PARSED("env-file DSDN_ENV_FILE"),
    PLAIN("key -k DSDN_VALIDATOR_KEY", v.key),
    PLAIN("data -d DSDN_VALIDATOR_DATA", v.host.data),
    PLAIN("moved", v.moved),
    PLAIN("others DSDN_FALLBACK", v.host.fallback),
    PLAIN("listen -l DSDN_VALIDATOR_LISTEN", v.listen),
    PLAIN("http DSDN_VALIDATOR_HTTP", v.http),
    HTTPS_FIELDS(v.host),
    PLAIN("proxy DSDN_VALIDATOR_PROXY", v.proxy),
    PLAIN("coordinator DSDN_COORDINATOR_URL", v.host.coordinator),
    RANGE("relay-budget DSDN_VALIDATOR_RELAY_BUDGET", v.relay_budget, 0, 100000),
    RANGE("rerun-memory DSDN_VALIDATOR_RERUN_MEMORY", v.rerun_mb, 0, 1 << 20),
    PARSED("price-source DSDN_VALIDATOR_PRICE_SOURCES"),
    RANGE("cost-electricity DSDN_VALIDATOR_COST_ELECTRICITY", v.electricity, 0, 20000),
    RANGE("cost-storage DSDN_VALIDATOR_COST_STORAGE", v.storage, 0, 20000),
    RANGE("cost-bandwidth DSDN_VALIDATOR_COST_BANDWIDTH", v.bandwidth, 0, 20000),
    PARSED("audit DSDN_VALIDATOR_AUDIT"),
    PARSED("quorum-set DSDN_VALIDATOR_QUORUM_SET"),
    PLAIN("authority", v.authority),
    PARSED("member"),
    PLAIN("output -o", v.output),
    PLAIN("home DSDN_HOME", govern.home),
    PLAIN("json", govern.json),
    PLAIN("yes -y", govern.yes),
    PLAIN("dry-run", govern.dry_run),
    PLAIN("unsafe DSDN_UNSAFE", govern.unsafe),
    PLAIN("direct", govern.direct),
    PLAIN("title", govern.title),
    PLAIN("description", govern.description),
    PLAIN("description-file", govern.description_file),
    RANGE("height", govern.height, 1, UINT64_MAX),
    RANGE("epoch", govern.epoch, 1, UINT64_MAX),
    PARSED("delay"),
    PLAIN("migration", govern.migration),
    PARSED("vest"),
    PARSED("cliff"),
    PLAIN("request", govern.request),
    RANGE("threshold", govern.threshold, 1, 64),
    PLAIN("community", govern.community),
    PARSED("with"),
    PARSED("approver"),
    RANGE("keep-log", v.host.keep_log_days, 0, 36500),
    PLAIN("state-dir DSDN_STATE_DIR", v.host.state_dir),
    LOG_FIELDS(v.host),
    DERIVED(v.member_cnt),
    DERIVED(v.members[1][0]),
    DERIVED(v.price_source_cnt),
    DERIVED(govern.delay_ms),
    DERIVED(govern.vest_ms),
    DERIVED(govern.cliff_ms),
    DERIVED(govern.with.items[0]),
    DERIVED(govern.approvers.items[0]),
};

#define TIMES_4(text)  text text text text
#define TIMES_64(text) TIMES_4(TIMES_4(TIMES_4(text)))

static const struct command_line lines[] = {
    {"", 0, "validator_run|.v.host.data=validator|.v.relay_budget=4000|.v.rerun_mb=512"},
    {"FAILS=IO --fallback f --price-source a --price-source b", 2,
     ".v.host.fallback=f|.v.price_source_cnt=2"},
    {"--audit always", 1, "--audit"},
    {"--quorum-set fixed", 0, "validator_run"},
    {"--quorum-set all", 1, "--quorum-set"},
    {"takeover", 0, "{\"sequence\":3,\"height\":4}"},
    {"dismiss", 0, "{\"epoch\":5,\"height\":6}"},
    {"FAILS=IO takeover", 2, "!height"},
    {"FAILS=IO dismiss", 2, "!height"},
    {"agree --member 1{64} --member 2{64}", 0, "validator_agree|.v.member_cnt=2|.v.members[1][0]=34"},
    {"agree --member 1{63}", 1, "--member"},
    {"declare", 0, "validator_declare"},
    {"propose block 1 2 3 4 5 6 7 --delay 1s --vest 2s --cliff 3s", 0,
     "govern_propose 8 block|.govern.delay_ms=1000|.govern.vest_ms=2000|.govern.cliff_ms=3000"},
    {"propose text --delay 1", 1, "--delay"},
    {"decide block 1 2 3 4 5 6 7 -k k -o o --da d --with w --approver a", 0,
     "govern_decide 8 block key=k output=o da=d|.govern.with.items[0]=w|.govern.approvers.items[0]=a"},
    {"FAILS=AUTHORITY vote 1 yes", 3, "govern_vote 2 1"},
    {"proposals", 0, "govern_proposals 0"},
    {"proposals 4", 0, "govern_proposals 1 4"},
    {"execute 4", 0, "govern_execute 1 4"},
    {"veto 4", 0, "govern_veto 1 4"},
    {"veto 4 why", 0, "govern_veto 2 4"},
    {"FAILS=IO price --price-source a", 2, "price of a stdout=1"},
    {"price" TIMES_4(TIMES_4(" --price-source a")), 0, ".v.price_source_cnt=9"},
    {"FAILS=IO rerun d", 2, "rerun d"},
    {"rerun", 1, "too few"},
    {"propose text --vest 1", 1, "--vest"},
    {"propose text --cliff 1", 1, "--cliff"},
    {"veto 4" TIMES_64(" --with=w --approver=a"), 0, "govern_veto"},
    {"veto 4 --with=w" TIMES_64(" --with=w"), 1, "--with"},
    {"veto 4 --approver=a" TIMES_64(" --approver=a"), 1, "--approver"},
    {"vote 1", 1, "too few"},
    {"propose", 1, "too few"},
    {"decide", 1, "too few"},
    {"execute 1 2", 1, "too many"},
};

COMMAND_LINES_MAIN(fields, lines)
