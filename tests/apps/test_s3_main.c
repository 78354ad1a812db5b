/* link: --wrap=s3_daemon_run */
/* The command line of dsdn-s3 (docs/man/dsdn-s3.1). */
#include "tests/support/daemon_fields.h"

#include "products/storage/s3/daemon.h"
#include "products/storage/files/format/format.h"

#define OPTIONS struct s3_daemon_options

INSTEAD(int, s3_daemon_run, (const OPTIONS *o, ERROR))
{
    static const char *const acks[] = {[S3_ACK_AUTO] = "auto", [S3_ACK_SPOOL] = "spool", [S3_ACK_NODES] = "nodes",
                                       [S3_ACK_LOG] = "log", [S3_ACK_SEALED] = "sealed"};
    TRACE("code=%u+%u", o->defaults.features.erasure.data, o->defaults.features.erasure.parity);
    TRACE("ack=%s aes=%d xchacha=%d", acks[o->ack],
          o->defaults.enc == DSDN_FILE_AES, o->defaults.enc == DSDN_FILE_XCHACHA);
    TRACE("ca=%s", cli_ca_file() ? strrchr(cli_ca_file(), '/') + 1 : "none");
    return scripted_result(why);
}

static const struct field fields[] = {
    PLAIN("data -d DSDN_S3_DATA", host.data),
    PLAIN("listen -l DSDN_S3_LISTEN", listen),
    HTTPS_FIELDS(host),
    PLAIN("proxy DSDN_S3_PROXY", proxy),
    PLAIN("domain DSDN_S3_DOMAIN", domains),
    PLAIN("tolerate DSDN_S3_TOLERATE", tolerated),
    PLAIN("registry DSDN_S3_REGISTRY", registry),
    PLAIN("registry-bucket DSDN_S3_REGISTRY_BUCKET", registry_bucket),
    PLAIN("admin-from DSDN_ADMIN_FROM", host.admin_from),
    PARSED("ack DSDN_S3_ACK"),
    RANGE("spool DSDN_S3_SPOOL", spool_mib, 64, 1 << 30),
    RANGE("cache DSDN_S3_CACHE", cache_mib, 1, 1 << 30),
    RANGE("commit-every DSDN_S3_COMMIT_EVERY", commit_every_s, 1, 86400),
    RANGE("flush-timeout DSDN_S3_FLUSH_TIMEOUT", flush_timeout_s, 0, 86400),
    RANGE("copies DSDN_S3_COPIES", copies, 1, 16),
    PARSED("cipher DSDN_S3_CIPHER"),
    PARSED("keep DSDN_S3_KEEP"),
    PARSED("read-budget DSDN_S3_READ_BUDGET"),
    PARSED("lifecycle-day DSDN_S3_LIFECYCLE_DAY"),
    RANGE("public-limit DSDN_S3_PUBLIC_LIMIT", public_gib, 0, 1 << 30),
    PLAIN("mirror DSDN_S3_MIRROR", mirror),
    PARSED("tier DSDN_S3_TIER"),
    PARSED("erasure DSDN_S3_ERASURE"),
    PARSED("volume-size DSDN_S3_VOLUME_SIZE"),
    PARSED("lock-max DSDN_S3_LOCK_MAX"),
    PLAIN("take-over", take_over),
    PLAIN("accept-loss", accept_loss),
    PLAIN("oidc DSDN_S3_OIDC", oidc),
    PLAIN("oidc-roles DSDN_S3_OIDC_ROLES", oidc_roles),
    RANGE("gas-price DSDN_S3_GAS_PRICE", gas_price, 1, 1000000000),
    PLAIN("join DSDN_JOIN", host.peering.join),
    PLAIN("da DSDN_DA", host.da),
    PLAIN("public-da DSDN_PUBLIC_DA", public_da),
    PLAIN("token-file DSDN_TOKEN_FILE", host.token_file),
    PLAIN("coordinator DSDN_COORDINATOR_URL", host.coordinator),
    PLAIN("fallback DSDN_FALLBACK", host.fallback),
    RANGE("poll", host.poll_ms, 10, 600000),
    PARSED("trusted-header DSDN_TRUSTED_HEADER"),
    PLAIN("full DSDN_FULL", host.full),
    PLAIN("trusted-state", host.trusted),
    PLAIN("history-from DSDN_HISTORY_FROM", host.history_from),
    PARSED("ca-file DSDN_CA_FILE"),
    PARSED("env-file DSDN_ENV_FILE"),
    RANGE("keep-log", host.keep_log_days, 0, 36500),
    PLAIN("state-dir DSDN_STATE_DIR", host.state_dir),
    LOG_FIELDS(host),
    DERIVED(lifecycle_day_ms),
    DERIVED(defaults.keep_ms),
    DERIVED(defaults.features.volume_size),
    DERIVED(lock_max_ms),
};

static const struct command_line lines[] = {
    {"", 0,
     "ack=auto "
     "aes=1|.listen=127.0.0.1:45875|.copies=3|.spool_mib=0|.cache_mib=1024|.commit_every_s=0|.flush_"
     "timeout_s=60|.defaults.keep_ms=18446744073709551615|.host.data=./.dsdn/s3"},
    {"FAILS=INCOMPLETE DSDN_HOME=h", 6, ".host.data=h/s3"},
    {"DSDN_HOME=", 0, ".host.data=./.dsdn/s3"},
    {"--ack log --cipher xchacha --keep 0", 0, "ack=log|xchacha=1|.defaults.keep_ms=0"},
    {"--ack spool --cipher xchacha20-poly1305 --keep 7s", 0, "ack=spool|xchacha=1|.defaults.keep_ms=7000"},
    {"--ack auto --cipher aes --keep 7m", 0, "ack=auto aes=1|.defaults.keep_ms=420000"},
    {"--cipher aes-256-gcm --keep 2h", 0, "aes=1|.defaults.keep_ms=7200000"},
    {"--lifecycle-day 10s", 0, ".lifecycle_day_ms=10000"},
    {"--lifecycle-day 0", 1, "--lifecycle-day"},
    {"--lifecycle-day 2d", 1, "--lifecycle-day"},
    {"--keep 36500d", 0, ".defaults.keep_ms=3153600000000"},
    {"--keep 1y", 0, ".defaults.keep_ms=31557600000"},
    {"--keep 3153600001s", 1, "--keep"},
    {"--keep 213503982335d", 1, "--keep"},
    {"--keep 7", 1, "--keep"},
    {"--keep d", 1, "--keep"},
    {"--keep 7ms", 1, "--keep"},
    {"HOME=u", 0, ".host.data=u/.dsdn/s3|ca=none"},
    {"NO_HOME=1", 0, ".host.data=./.dsdn/s3"},
    {"PREPARED=1 -d .", 0, "ca=ca.pem|.copies=5"},
    {"PREPARED=1 -d . --ca-file own.pem --copies 4", 0, "ca=own.pem|.copies=4"},
    {"PREPARED=1 -d bad", 1, "bad/ca.pem cannot be read|!ack=auto"},
    {"--ack sealed --lock-max 2y", 0, "ack=sealed|.lock_max_ms=63158400000"},
    {"--ack mirror", 1, "--ack"},
    {"--accept-loss", 1, "needs --take-over"},
    {"--ack nodes --lock-max 90d", 0, "ack=nodes|.lock_max_ms=7776000000"},
    {"--lock-max 0", 1, "--lock-max"},
    {"--lock-max y", 1, "--lock-max"},
    {"--volume-size 8GiB --erasure 8+4", 0, "code=8+4|.defaults.features.volume_size=8589934592"},
    {"--volume-size 8GiB", 1, "volume"},
    {"--tier gold", 0, ".copies=4"},
    {"--tier bronze --ack spool --commit-every 3599", 0, ".copies=2"},
    {"--tier bronze --commit-every 3600", 0, ".copies=2"},
    {"--tier gold --copies 3", 1, "at least 4 copies"},
    {"--tier gold --erasure 8+2", 1, "at least 3 parity pieces"},
    {"--tier gold --ack spool", 1, "leave out --ack spool"},
    {"--tier tin", 1, "--tier"},
    {"--erasure 8", 1, "--erasure"},
    {"--ack never", 1, "--ack"},
    {"--cipher des", 1, "--cipher"},
};

static void prepare_process(void)
{
    if (scripted("NO_HOME")) (void)unsetenv("HOME");
    if (!scripted("PREPARED") || mkdir("bad", 0700) || mkdir("bad/ca.pem", 0700)) return;
    spew_private("network", "DSDN_S3_COPIES=5\n");
    spew_private("ca.pem", "");
    spew_private("own.pem", "");
}

static void command_lines_have_their_effect(void **unused)
{
    (void)unused;
    program.before = prepare_process;
    RUN_LINES(lines, NULL);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(options_have_their_fields_limits_and_variables),
                                       cmocka_unit_test(command_lines_have_their_effect)};
    USE_FIELDS(fields);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
