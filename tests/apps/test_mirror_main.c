/* link: --wrap=mirror_run */
/* The command line of dsdn-mirror (docs/man/dsdn-mirror.1). */
#include "tests/support/daemon_fields.h"

#include "services/mirror/mirror.h"

#define OPTIONS struct mirror_options

REPLACED(mirror_run, const OPTIONS)

static const struct field fields[] = {
    PLAIN("to -t DSDN_MIRROR_TO", to),
    PLAIN("schema -s DSDN_MIRROR_SCHEMA", schema),
    PLAIN("events -e DSDN_MIRROR_EVENTS", events),
    PLAIN("no-history DSDN_MIRROR_NO_HISTORY", no_history),
    PLAIN("nats DSDN_MIRROR_NATS", nats.urls),
    PLAIN("stream DSDN_MIRROR_STREAM", nats.name),
    PLAIN("nats-credentials DSDN_MIRROR_NATS_CREDENTIALS", nats.credentials),
    PLAIN("unsettled DSDN_MIRROR_UNSETTLED", unsettled),
    PLAIN("log DSDN_MIRROR_LOG", log),
    PLAIN("ledger DSDN_MIRROR_LEDGER", ledger),
    PLAIN("once", once),
    PLAIN("genesis -g DSDN_GENESIS", host.genesis),
    PLAIN("reading-key DSDN_MIRROR_READING_KEY", host.reading_key),
    DA_FIELDS(host),
    PEER_FIELDS(host, "DSDN_MIRROR"),
    PARSED("catalogue"),
    PARSED("ca-file DSDN_CA_FILE"),
    PARSED("env-file DSDN_ENV_FILE"),
    PLAIN("fallback DSDN_FALLBACK", host.fallback),
    PLAIN("data -d DSDN_MIRROR_DATA", host.data),
    PLAIN("listen -l DSDN_MIRROR_LISTEN", listen),
    PLAIN("coordinator DSDN_COORDINATOR_URL", host.coordinator),
    HTTPS_FIELDS(host),
    RANGE("keep-log", host.keep_log_days, 0, 36500),
    PLAIN("state-dir DSDN_STATE_DIR", host.state_dir),
    LOG_FIELDS(host),
};

static const struct command_line lines[] = {
    {"", 0, "mirror_run|.listen=127.0.0.1:45855|.schema=dsdn|.nats.name=dsdn|.host.data=mirror"},
    {"FAILS=WRONG_GENESIS", 3, "scripted failure"},
    {"--to nats://a", 1, "--nats URL|!mirror_run"},
    {"--to tls://a", 1, "--nats URL"},
    {"--nats a --nats b", 1, "only once"},
    {"--to a --to b -e", 1, "only once"},
    {"--nats a --stream s --unsettled", 0, "!warning"},
    {"--nats a -e", 1, "have no effect without `--to`"},
    {"--nats a -s other", 1, "have no effect without `--to`"},
    {"--nats a --to b -e -s other", 0, "!warning"},
    {"-e --stream s", 1, "--stream has no effect without `--nats`|!`--to`"},
    {"--unsettled", 1, "--unsettled has no"},
    {"--log a --join b", 1, "--join has no effect with `--log`"},
    {"--log a --data c", 1, "--data has no"},
    {"--log a --ledger b", 1, "--ledger has no effect with `--log`"},
    {"--ledger a --da b", 1, "--da has no effect with `--ledger`"},
    {"--nats a --no-history", 1, "--no-history has no effect without `--to`"},
    {"DSDN_JOIN=b --log a", 0, "!warning"},
    {"DSDN_MIRROR_NATS=a --stream s", 0, "!warning"},
};

COMMAND_LINES_MAIN(fields, lines)
