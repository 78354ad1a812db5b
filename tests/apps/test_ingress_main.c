/* link: --wrap=gateway_run */
/* The command line of dsdn-ingress (docs/man/dsdn-ingress.1). */
#include "tests/support/daemon_fields.h"

#include "apps/cli/daemon.h"
#include "products/network/gateway/gateway.h"

#define OPTIONS struct gateway_options

INSTEAD(int, gateway_run, (const OPTIONS *o, ERROR))
{
    (void)o;
    daemon_announce("gateway_run");
    return scripted_result(why);
}

static const struct field fields[] = {
    PLAIN("genesis -g DSDN_GENESIS", host.genesis),
    DA_FIELDS(host),
    PEER_FIELDS(host, "DSDN_INGRESS"),
    PARSED("ca-file DSDN_CA_FILE"),
    PARSED("env-file DSDN_ENV_FILE"),
    PLAIN("fallback DSDN_FALLBACK", host.fallback),
    PLAIN("data -d DSDN_INGRESS_DATA", host.data),
    PLAIN("listen -l DSDN_INGRESS_LISTEN", listen),
    PLAIN("coordinator DSDN_COORDINATOR_URL", host.coordinator),
    PLAIN("zone -z DSDN_INGRESS_ZONE", zone),
    RANGE("rate DSDN_INGRESS_RATE", rate, 0, UINT32_MAX),
    PLAIN("proxy DSDN_INGRESS_PROXY", proxy),
    PARSED("read-budget DSDN_INGRESS_READ_BUDGET"),
    RANGE("memory", memory_mib, 8, 1 << 20),
    PLAIN("denied DSDN_INGRESS_DENIED", denied),
    PLAIN("site-domain DSDN_INGRESS_SITE_DOMAIN", site_domain),
    PLAIN("sites DSDN_INGRESS_SITES", sites),
    PLAIN("apps DSDN_INGRESS_APPS", apps),
    PLAIN("full DSDN_FULL", host.full),
    PLAIN("explorer DSDN_INGRESS_EXPLORER", explorer),
    HTTPS_FIELDS(host),
    RANGE("keep-log", host.keep_log_days, 0, 36500),
    PLAIN("state-dir DSDN_STATE_DIR", host.state_dir),
    LOG_FIELDS(host),
    DERIVED(host.peering.history_days),
    DERIVED(host.peering.relay_mbit),
    DERIVED(host.pin_height),
    DERIVED(host.pin_hash[31]),
};

static const struct command_line lines[] = {
    {"", 0,
     "gateway_run|.listen=127.0.0.1:45850|.rate=100|.memory_mib=512|.host.data=ingress|.host.poll_ms=1000|."
     "host.log_format=text|.host.keep_log_days=18446744073709551615"},
    {"FAILS=CHECKSUM", 4, "dsdn-ingress: error|scripted failure"},
    {"BAD_SIGNER=1", 3, "!gateway_run"},
    {"DSDN_CPU=nonsense", 1, "!gateway_run"},
    {"FULL=1", 0, "!cannot write"},
    {"FULL=1 --version", 2, "cannot write to standard output"},
    {"extra", 1, "unknown command"},
    {"proxy", 1, "did you mean --proxy"},
    {"--history 1 --relay-mbit 1", 0, ".host.peering.history_days=1|.host.peering.relay_mbit=1"},
    {"--history 36500 --relay-mbit 1000000", 0,
     ".host.peering.history_days=36500|.host.peering.relay_mbit=1000000"},
    {"--history all --relay-mbit off", 0,
     ".host.peering.history_days=4294967295|.host.peering.relay_mbit=4294967295"},
    {"--history 5x", 1, "--history"},
    {"--relay-mbit 5x", 1, "--relay-mbit"},
    {"--history 0", 1, "--history"},
    {"--history 36501", 1, "--history"},
    {"--relay-mbit 0", 1, "--relay-mbit"},
    {"--relay-mbit 1000001", 1, "--relay-mbit"},
    {"--trusted-header 7:1{64}", 0, ".host.pin_height=7|.host.pin_hash[31]=17"},
    {"--trusted-header 7", 1, "--trusted-header"},
    {"--ca-file .", 1, "--ca-file"},
    {"--serve-mbit 1000000 --strangers 1", 0,
     ".host.peering.serve_mbit=1000000|.host.peering.strangers_kib=1"},
    {"--strangers 1 --serve-mbit 1000001", 1, "from 1 to 1000000"},
    {"--zone=", 1, "not an empty value"},
    {"-vq -zeast", 0, ".host.verbose=1|.host.quiet=1|.zone=east"},
    {"-vz", 1, "takes no value"},
    {"-5", 1, "a number cannot be negative"},
    {"DSDN_INGRESS_PROXY=YES DSDN_INGRESS_APPS=1 DSDN_INGRESS_EXPLORER=True", 0,
     ".proxy=1|.apps=1|.explorer=1"},
    {"DSDN_INGRESS_PROXY=No DSDN_INGRESS_APPS=0 DSDN_INGRESS_EXPLORER=FALSE", 0,
     ".proxy=0|.apps=0|.explorer=0"},
    {"DSDN_INGRESS_PROXY=2", 1, "expects true or false"},
    {"DSDN_INGRESS_RATE=", 0, ".rate=100"},
    {"-V", 0, "dsdn-ingress|!gateway_run"},
    {"-h", 0, "-V, --version|Exit status|!gateway_run"},
    {"help ingress", 0, "It needs no coordinator|-z, --zone NAME"},
    {"completion zsh", 0, "#compdef dsdn-ingress|-F _dsdn_ingress"},
    {"completion csh", 1, "bash, zsh and fish"},
};

COMMAND_LINES_MAIN(fields, lines)
