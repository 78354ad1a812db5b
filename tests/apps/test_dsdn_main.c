/* link: --wrap=dsdn_open --wrap=control_await --wrap=control_watch --wrap=clock_ticks --wrap=clock_time
   --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
   --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=dsdn_follow_sync --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn
   --wrap=client_outage_report --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll
   --wrap=submission_end
   --wrap=isatty --wrap=peers_check --wrap=reply_from_files --wrap=dsdn_agent_link
   --wrap=client_peers_resolve --wrap=client_peers_find_genesis --wrap=peering_save
   --wrap=s3_directory_prepare --wrap=s3_presign --wrap=s3_key_generate --wrap=dsdn_sign_on_failure
   --wrap=ioctl --wrap=client_trail_add_subject */
/* The command line of dsdn: options, output, keys and peers (docs/man/dsdn.1). */
#include "tests/apps/dsdn_rig.h"

#include "services/host/control/client.h"
#include "services/host/control/check.h"
#include "services/host/control/reply.h"
#include "log/ssh_agent.h"
#include "products/storage/remote/s3_directory.h"
#include "products/storage/formats/s3/sigv4.h"
#include "tests/apps/terminal_width.h"

static void (*on_unsigned)(const struct dsdn_error *);

INSTEAD(int, dsdn_open, (const struct dsdn_options *o, struct dsdn **client, ERROR))
{
    if (scripted("UNSIGNED") && scripted_result(why)) on_unsigned(why);
    if (scripted("SIGNAL")) (void)raise((int)scripted("SIGNAL"));
    for (uint64_t i = 0; i < scripted("STEPS"); i++, rig.ticks += 50) {
        char text[] = {'s', (char)('0' + i), 0};
        o->progress(o->self, &(struct dsdn_progress){.done = i,
                                                     .total = 5,
                                                     .text = getenv("TEXT") ? getenv("TEXT") : text,
                                                     .last = i == 6});
    }
    if (scripted("SHOW")) {
        TRACE("coordinator=%s da=%s token=%s public=%s fallback=%s header=%s state=%s",
              or_dash(o->coordinator), or_dash(o->da), or_dash(o->token_file), or_dash(o->public_da),
              or_dash(o->fallback), or_dash(o->trusted_header), or_dash(o->trusted_state));
        TRACE("timeout=%u gas=%d environment=%d cancelled=%d", o->timeout_s, (int)o->gas_price,
              o->use_environment, o->cancelled(o->self));
        TRACE("ca=%s", or_dash(getenv("SSL_CERT_FILE")));
        o->notice(o->self, DSDN_NOTICE_INFO, "remark");
        o->notice(o->self, DSDN_NOTICE_WARNING, "caution");
        o->progress(o->self, &(struct dsdn_progress){.text = "step"});
        o->progress(o->self, &(struct dsdn_progress){.text = "stage", .milestone = true});
    }
    return getenv("FAILS") ? scripted_result(why) : __real_dsdn_open(o, client, why);
}

INSTEAD(int, control_await, (const char *dir, const char *request, struct dsdn_text *reply, ERROR))
{
    TRACE("%s (%s)", dir, request);
    dsdn_text_format(reply, "%s", getenv("REPLY") ? getenv("REPLY") : "{}");
    return scripted_result(why);
}

INSTEAD(int, control_watch, (const char *dir, const struct control_watcher *w, ERROR))
{
    struct dsdn_json_document message;
    const char *text = "{\"number\":4,\"topic\":\"t\",\"run\":1,\"on\":true,\"list\":[1,\"x\"]}";
    if (getenv("MESSAGE")) text = getenv("MESSAGE");
    if (getenv("NOTICE")) w->notice(w->self, getenv("NOTICE"));
    int cnt = 1;
    assert_int_equal(dsdn_json_load(&message, text, strlen(text), why), 0);
    while (w->message(w->self, message.root) && cnt < 9) cnt++;
    TRACE("%s from=%d messages=%d", dir, (int)w->from, cnt);
    return scripted_result(why);
}

static const struct field fields[] = {
    PLAIN("home DSDN_HOME", home),
    PLAIN("genesis", genesis),
    OWN("join DSDN_JOIN", CLI_TEXT, 0, 0),
    OWN("template", CLI_TEXT, 0, 0),
    OWN("genesis-hash", CLI_TEXT, 0, 0),
    PLAIN("public-da DSDN_PUBLIC_DA", public_da),
    PLAIN("trusted-header", trusted_header),
    PLAIN("trusted-header DSDN_TRUSTED_HEADER", trusted_header),
    PLAIN("full DSDN_FULL", full),
    PLAIN("trusted-state", trusted_state),
    PLAIN("da DSDN_DA", da),
    PLAIN("coordinator DSDN_COORDINATOR_URL", coordinator),
    PLAIN("fallback DSDN_FALLBACK", fallback),
    PARSED("catalogue"),
    PARSED("ca-file DSDN_CA_FILE"),
    PLAIN("token-file DSDN_TOKEN_FILE", token_file),
    PLAIN("key", key),
    RANGE("copies", copies, 1, 16),
    PLAIN("cipher", cipher),
    PLAIN("keep", keep),
    PLAIN("volume-size", bucket.volume_size),
    PLAIN("versioning", bucket.versioning),
    PLAIN("object-lock", bucket.object_lock),
    PLAIN("lock-mode", bucket.lock_mode),
    OWN("with", CLI_TEXT, 0, 0),
    OWN("limit", CLI_TEXT, 0, 0),
    OWN("install-key", CLI_TEXT, 0, 0),
    OWN("revoke", CLI_TEXT, 0, 0),
    OWN("monitor", CLI_TEXT, 0, 0),
    OWN("max-age", CLI_TEXT, 0, 0),
    OWN("plan", CLI_FLAG, 0, 0),
    OWN("accept", CLI_FLAG, 0, 0),
    OWN("no-lock", CLI_FLAG, 0, 0),
    OWN("no-exclude", CLI_FLAG, 0, 0),
    OWN("serve", CLI_FLAG, 0, 0),
    OWN("servers", CLI_FLAG, 0, 0),
    OWN("drop", CLI_LIST, 0, 0),
    OWN("nightly", CLI_FLAG, 0, 0),
    OWN("daily", CLI_FLAG, 0, 0),
    OWN("hourly", CLI_FLAG, 0, 0),
    OWN("no-restart", CLI_FLAG, 0, 0),
    OWN("no-timer", CLI_FLAG, 0, 0),
    OWN("with-code", CLI_FLAG, 0, 0),
    OWN("data-only", CLI_FLAG, 0, 0),
    OWN("verbose -v", CLI_FLAG, 0, 0),
    OWN("from", CLI_TEXT, 0, 0),
    RANGE("days", days, 1, 30),
    OWN("stop", CLI_FLAG, 0, 0),
    OWN("before", CLI_TEXT, 0, 0),
    OWN("from-key", CLI_TEXT, 0, 0),
    OWN("versions", CLI_FLAG, 0, 0),
    OWN("list", CLI_FLAG, 0, 0),
    OWN("endpoint", CLI_TEXT, 0, 0),
    OWN("deleted", CLI_FLAG, 0, 0),
    OWN("restart", CLI_FLAG, 0, 0),
    OWN("accept-loss", CLI_FLAG, 0, 0),
    PLAIN("deleted", versions.deleted),
    PLAIN("versions", versions.all),
    PLAIN("version-id", versions.id),
    PLAIN("bypass-governance", versions.bypass),
    PLAIN("each", each.address),
    RANGE("group", each.group, 1, 10000),
    PLAIN("max-cost", each.max_cost),
    PLAIN("read-data", read_data),
    PLAIN("public", is_public),
    PLAIN("force", force),
    RANGE("days", days, 1, 3650),
    OWN("check", CLI_FLAG, 0, 0),
    OWN("large", CLI_FLAG, 0, 0),
    PLAIN("output -o", output),
    PLAIN("erasure", erasure),
    PLAIN("tier", tier),
    PLAIN("lock", lock),
    RANGE("min-days", min_days, 1, 3650),
    OWN("metrics", CLI_TEXT, 0, 0),
    PLAIN("encrypt", encrypt),
    PLAIN("name", name),
    OWN("rollback", CLI_FLAG, 0, 0),
    PLAIN("at", at),
    PLAIN("gateway DSDN_GATEWAY_URL", ingress),
    OWN("port", CLI_SMALL, 1, 65535),
    PLAIN("input", work_input),
    PLAIN("type", type),
    PLAIN("reader", readers),
    PLAIN("owner", owner),
    RANGE("space DSDN_SPACE", space, 0, 65535),
    RANGE("from", offset, 0, UINT64_MAX - 1),
    RANGE("bytes", len, 1, UINT64_MAX - 1),
    RANGE("timeout", timeout_s, 1, 31536000),
    PLAIN("wait", wait),
    PLAIN("allow-empty DSDN_ALLOW_EMPTY", allow_empty),
    PLAIN("allow-secrets", allow_secrets),
    PLAIN("keep-others DSDN_KEEP_OTHERS", keep_others),
    PARSED("read-budget DSDN_READ_BUDGET"),
    RANGE("gas-price", gas_price, 1, 1000000000),
    OWN("zone", CLI_TEXT, 0, 0),
    OWN("addr", CLI_TEXT, 0, 0),
    OWN("capacity-gb", CLI_NUMBER, 1, 1 << 24),
    OWN("datacenter", CLI_FLAG, 0, 0),
    OWN("watch-bond", CLI_FLAG, 0, 0),
    OWN("id", CLI_TEXT, 0, 0),
    OWN("month", CLI_TEXT, 0, 0),
    OWN("server-cost", CLI_TEXT, 0, 0),
    OWN("server", CLI_TEXT, 0, 0),
    OWN("wallet", CLI_TEXT, 0, 0),
    OWN("max-price", CLI_TEXT, 0, 0),
    OWN("tag", CLI_LIST, 0, 0),
    OWN("raw", CLI_FLAG, 0, 0),
    OWN("unverified", CLI_FLAG, 0, 0),
    OWN("keep-tags", CLI_FLAG, 0, 0),
    OWN("allow-private", CLI_FLAG, 0, 0),
    OWN("pay-again", CLI_FLAG, 0, 0),
    OWN("bandwidth-cost", CLI_TEXT, 0, 0),
    OWN("node-key", CLI_TEXT, 0, 0),
    PLAIN("store", store),
    PLAIN("store-after", store_after),
    PLAIN("dir", wasi.folders),
    PLAIN("data", wasi.data),
    PARSED("env"),
    PARSED("node"),
    PLAIN("seed", wasi.seed),
    RANGE("time", wasi.start_s, 1, 9000000000),
    RANGE("reserve", reserve_mb, 1, 63),
    RANGE("steps", steps, 1, 1ull << 35),
    RANGE("seconds", seconds, 1, 1800),
    RANGE("processes", processes, 1, 64),
    RANGE("memory", memory_mb, 8, 1 << 20),
    PLAIN("fee", fee),
    RANGE("nodes", nodes, 1, 3),
    PLAIN("auction", market.auction),
    PLAIN("contract", market.contract),
    OWN("model", CLI_TEXT, 0, 0),
    PLAIN("refute", refute),
    OWN("hours", CLI_NUMBER, 1, 720),
    OWN("price", CLI_TEXT, 0, 0),
    OWN("tier", CLI_TEXT, 0, 0),
    OWN("linux", CLI_FLAG, 0, 0),
    OWN("images", CLI_FLAG, 0, 0),
    OWN("llama", CLI_TEXT, 0, 0),
    OWN("request", CLI_TEXT, 0, 0),
    OWN("approver", CLI_TEXT, 0, 0),
    PARSED("approver"),
    OWN("approvals", CLI_SMALL, 1, 64),
    PARSED("notice"),
    OWN("waive-notice", CLI_FLAG, 0, 0),
    PLAIN("private", is_private),
    PLAIN("on", on),
    OWN("on", CLI_LIST, 0, 0),
    OWN("repeat", CLI_TEXT, 0, 0),
    PLAIN("fast", image.fast),
    PLAIN("exact", image.exact),
    PLAIN("requirements", image.requirements),
    PLAIN("base", image.base),
    PLAIN("refresh", image.refresh),
    PLAIN("image-publisher", image.publisher),
    OWN("node", CLI_TEXT, 0, 0),
    OWN("expires", CLI_NUMBER, 1, 31536000),
    OWN("royalty", CLI_TEXT, 0, 0),
    PLAIN("all", all),
    PLAIN("local", local),
    PLAIN("no-wait", no_wait),
    PLAIN("quiet -q", quiet),
    PLAIN("long -l", long_form),
    PLAIN("recursive -r", recursive),
    PLAIN("delete", deletes),
    PLAIN("checksum", checksum),
    PLAIN("no-ignore", no_ignore),
    PARSED("exclude"),
    PLAIN("exclude-from", exclude_from),
    PLAIN("dry-run -n", dry_run),
    OWN("withdraw", CLI_FLAG, 0, 0),
    OWN("measure", CLI_FLAG, 0, 0),
    PLAIN("follow -f", follow),
    PLAIN("yes -y", yes),
    OWN("reference", CLI_TEXT, 0, 0),
    OWN("memo", CLI_TEXT, 0, 0),
    OWN("website", CLI_TEXT, 0, 0),
    OWN("description", CLI_TEXT, 0, 0),
    OWN("to", CLI_TEXT, 0, 0),
    OWN("csv", CLI_FLAG, 0, 0),
    PLAIN("file", input),
    OWN("egress", CLI_NUMBER, 1, 1 << 30),
    OWN("shares", CLI_NUMBER, 2, 255),
    OWN("needed", CLI_NUMBER, 2, 255),
    PLAIN("author", author),
    OWN("with", CLI_LIST, 0, 0),
    OWN("nonce", CLI_NUMBER, 1, UINT64_MAX),
    PLAIN("unsafe DSDN_UNSAFE", unsafe),
    OWN("atomic", CLI_FLAG, 0, 0),
    OWN("no-atomic", CLI_FLAG, 0, 0),
    OWN("changes", CLI_FLAG, 0, 0),
    OWN("direct", CLI_FLAG, 0, 0),
    OWN("accept-publication", CLI_FLAG, 0, 0),
    OWN("reading-key", CLI_TEXT, 0, 0),
    PLAIN("api-token-file DSDN_API_TOKEN_FILE", api_token_file),
    PLAIN("allow-plain-http", allow_plain_http),
    OWN("valid-until", CLI_NUMBER, 0, UINT64_MAX),
    PARSED("protocol"),
    PARSED("until"),
    PLAIN("data -d", data),
    PLAIN("data -d DSDN_S3_DATA", data),
    OWN("bucket", CLI_LIST, 0, 0),
    OWN("prefix", CLI_TEXT, 0, 0),
    OWN("read-only", CLI_FLAG, 0, 0),
    OWN("admin", CLI_FLAG, 0, 0),
    OWN("no-fund", CLI_FLAG, 0, 0),
    OWN("endpoint DSDN_S3_ENDPOINT", CLI_TEXT, 0, 0),
    OWN("access-key", CLI_TEXT, 0, 0),
    OWN("expires", CLI_SMALL, 1, 604800),
    OWN("put", CLI_FLAG, 0, 0),
    OWN("role", CLI_TEXT, 0, 0),
    OWN("class", CLI_TEXT, 0, 0),
    RANGE("from", offset, 1, INT64_MAX),
    OWN("count", CLI_NUMBER, 1, INT64_MAX),
    PLAIN("json", json),
    RANGE("level", level, 0, 3),
    PARSED("language DSDN_LANGUAGE"),
    PARSED("env-file DSDN_ENV_FILE"),
};

static void the_client_gets_its_settings_and_signals(void **unused)
{
    static const struct command_line lines[] = {
        {"SHOW=1 nonce", 0,
         "coordinator=http://coordinator.invalid da=http://da.invalid|timeout=600 gas=0 environment=1 "
         "cancelled=0|remark|caution|stage|!step"},
        {"SHOW=1 FAILS=IO DSDN_DA=d rent renew --coordinator c --token-file t --public-da p --fallback f "
         "--trusted-header h --trusted-state s --timeout 7 --gas-price 8",
         2, "coordinator=c da=d token=t public=p fallback=f header=h state=s|timeout=7 gas=8"},
        {"DSDN_IDS=0.1.0 link a -o b", 1, "DSDN_IDS is no longer supported"},
        {"SHOW=1 FAILS=IO SIGNAL=1 nonce", 2, "cancelled=1"},
        {"SHOW=1 FAILS=IO SIGNAL=2 nonce", 2, "cancelled=1"},
        {"SHOW=1 FAILS=IO SIGNAL=15 nonce", 2, "cancelled=1"},
        {"SHOW=1 FAILS=IO SIGNAL=13 nonce", 2, "cancelled=0"},
        {"SHOW=1 FAILS=IO SIGNAL=1 NOHUP=1 nonce", 2, "cancelled=0"},
        {"send a --wait later", 1, "soft or applied"},
        {"send a --wait soft", 1, "needs the peer network"},
        {"rent --wait soft", 1, "leave out --wait"},
        {"rent --wait applied", 0, "lasts until"},
        {"nonce --owner x", 1, "--owner"},
        {"nonce --home h{4096}", 1, "too long"},
        {"backup --home a --home b", 1, "only once"},
        {"backup --home a --quiet --plan dsdn://b --home h{4096}", 1, "too long"}, /* an older timer */
        {"backup --patience=x --quiet --plan dsdn://b --home h", 1, "--timeout"},
        {"backup --patience 5 a", 1, "unknown option"},
        {"backup --home=a --quiet --check dsdn://b --home h{4096}", 1, "too long"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void the_level_and_the_language_choose_the_output(void **unused)
{
    static const struct command_line lines[] = {
        {"SHOW=1 nonce -q", 0, "!remark|caution|!stage"},
        {"SHOW=1 nonce --level 0", 0, "!remark|!status"},
        {"nonce --level 1", 0, "status: succeeded, 0.000 s"},
        {"SHOW=1 nonce --json --owner CAROL", 0,
         "\"command\":\"nonce\",\"ok\":true,\"exit_status\":0,\"elapsed_ms\":0,\"error\":null,\"warnings\":["
         "\"caution\"]|\"nonce\":\"1\""},
        {"FAILS=ROOT nonce --level 0", 3, "shows the cause|troubleshooting.md#root|!scripted"},
        {"FAILS=ROOT nonce --level 1", 3, "!shows the cause|scripted failure|status: failed"},
        {"FAILS=ROOT nonce --level 0 --json", 3, "\"ok\":false,\"exit_status\":3,\"error\"|!\"cause\""},
        {"FAILS=ROOT nonce --level 1 --json", 3, "\"cause\":\"scripted failure\"|elapsed_ms"},
        {"FAILS=CHECKSUM LANG=id_ID nonce", 4, "Datanya rusak"},
        {"FAILS=CHECKSUM LANG=id_ID nonce --language en", 4, "!Datanya rusak|!The data is damaged"},
        {"nonce --language fr", 1, "--language"},
        {"nonsense --json", 1, "\"command\":null"},
        {"nonsense -- --json", 1, "!summary"},
        {"FULL=1 address", 2, "cannot write to standard output"},
        {"FULL=1 balance", 2, "cannot write to standard output"},
        {"FULL=1 nonce", 2, "cannot write to standard output"},
        {"TTY=4 STEPS=7 nonce", 0, "40%|s0\r|!s1|s2|!s3|s4\r\033[Ks5\r\033[Ks6\n|!\033[Ks2"},
        {"TTY=4 STEPS=1 TEXT=x{70} SHOW=1 FAILS=IO nonce", 2,
         "\033[Kx{70}coordinator|\033[Kremark\ncaution|\033[Kstep\r\033[Kstage\n"},
        {"FULL=1 nonce --json", 2, "cannot write to standard output"},
        {"FULL=1 FAILS=ROOT nonce --json", 3, "scripted failure"},
        {"balance --owner CAROL", 0, "!spendable"},
        {"balance --owner CAROL -l", 0, "spendable"},
        {"TTY=2 balance --owner CAROL", 0, "spendable"},
        {"sign a --protocol x", 1, "--protocol cannot"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void keys_are_split_and_never_replaced(void **unused)
{
    static const struct command_line lines[] = {
        {"keys share", 1, "needs -o FILE"},
        {"keys share -o s --shares 4 --needed 3 --json", 0, "\"needed\":3|\"s-1\"|\"s-4\"|!\"s-5\""},
        {"keys share -o u --json", 0, "\"needed\":2|\"u-3\"|!\"u-4\""},
        {"--needed 3 keys share -o v --json", 0, "\"needed\":3"},
        {"--needed 3", 1, "a command is missing"},
        {"nonce --needed 3", 1, "is not an option of `dsdn nonce`"},
        {"keys --neded 3", 1, "did you mean --needed"},
        {"keys recover s-1 s-2 s-4 --key back", 0, ""},
        {"nonce --key back --json", 0, "\"nonce\":\"3\""},
        {"keys import @CAROL", 2, "already exists"},
        {"key t-2", 0, ""},
        {"keys share -o t", 2, "t-2"},
        {"keys recover t-1 --key none", 2, "t-1"},
        {"keys --key none", 2, "dsdn keys make"},
        {"keys import", 1, "takes one file"},
        {"keys make a", 1, "takes no file"},
        {"keys link a b c", 1, "takes the socket"},
        {"keys --key back --json", 0, "\"public_key\"|\"key_file\":\"back\""},
        {"key back --json", 0, "\"public_key\"|\"key_file\":\"back\""},
        {"keys burn", 1, "unknown subcommand"},
        {"keys --shares 2", 1, "without `share`"},
        {"draft a --author BOB", 1, "needs --genesis and --author"},
        {"sign a", 1, "--key is missing"},
        {"help sign", 0, "secret key file|!the key in --home"},
        {"help approve", 0, "secret key file|!the key in --home"},
        {"help nonce", 0, "the key in --home"},
        {"link a", 1, "-o FILE"},
        {"init", 2, "already set up"},
        {"init --home new", 1, "needs the URL"},
        {"init --home new host", 1, "starts with http://"},
        {"init --home new --join 127.0.0.1:1 --genesis http://g.invalid", 1, "must be a file"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void s3_keys_have_a_scope(void **unused)
{
    static const struct command_line lines[] = {
        {"s3 key add r --no-fund --read-only --bucket one --bucket two --prefix p/", 0,
         "AWS_ENDPOINT_URL='http://127.0.0.1:45875'|45875/one/p/ init|no_check_bucket=true"},
        {"s3 presign two/p/x", 0, "45875/two/p/x|X-Amz-Expires=3600"},
        {"s3 presign two/p/x --put", 1, "no access key may write"},
        {"s3 presign two/x", 1, "no access key may read"},
        {"s3 key add w --endpoint https://h:443/", 0, "AWS_ENDPOINT_URL='https://h'|!no_check_bucket"},
        {"s3 key list", 0, "read-only  one,two  p/|read-write *"},
        {"s3 presign s3://two/x --put --expires 5 --endpoint http://h:80 --json", 0,
         "http://h/two/x|X-Amz-Expires=5|\"method\":\"PUT\""},
        {"s3 presign dsdn://two/x{1024} --endpoint https://h:80", 0, "https://h:80/two"},
        {"s3 presign two/x{1025}", 1, "takes BUCKET/KEY"},
        {"s3 presign two/", 1, "takes BUCKET/KEY"},
        {"s3 presign two/x --access-key r", 1, "no access key named r"},
        {"s3 key remove w", 0, ""},
        {"s3 key list", 0, "!read-write"},
        {"s3 key add x --prefix p{1025}", 1, "longer than 1024"},
        {"s3 key add a --endpoint http://h/path", 1, "--endpoint must be"},
        {"s3 key list --json", 0,
         "\"name\":\"r\",\"access_key_id\"|\"buckets\":\"one,two\",\"prefix\":\"p/\",\"write\":false,\"admin\":false}"},
        {"s3 key add j --endpoint http://h:443 --json", 0,
         "\"write\":true,\"admin\":false,\"secret_access_key\"|\"endpoint\":\"http://h:443\""},
        {"s3 key add a --admin --read-only", 1, "cannot have the admin right"},
        {"s3 key add a --admin --json", 0, "\"admin\":true"},
        {"s3 key list", 0, "admin      *"},
        {"s3 init --json", 0, "\"space_key\"|\"data\"|!not funded"},
        {"s3 init --data other --no-fund", 0, "dsdn-s3 --data other"},
        {"s3 init -q", 0, "!start the gateway"},
        {"s3 key add x --bucket UPPER", 1, ""},
        {"s3 presign dsdn://b{63}/k{1024}", 0, "45875/b{63}/k{1024}"},
        {"s3 presign two/k{1025}", 1, "takes BUCKET/KEY"},
        {"s3 presign b{64}/k", 1, "takes BUCKET/KEY"},
        {"s3 key add", 1, "s3 takes"},
        {"s3 presign two", 1, "takes BUCKET/KEY"},
        {"s3 key add long --prefix p{1024}", 0, ""},
        {"s3 key add n{300}", 1, "has at most"},
        {"s3 key add a --endpoint h:1", 1, "--endpoint must be"},
        {"s3 key add a --endpoint http://h{505}", 1, "--endpoint must be"},
        {"s3 key add a --endpoint http://h:x", 1, "--endpoint must be"},
        {"s3 init --home d", 1, "has no key yet"},
        {"s3 init --key none", 2, "none"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void replies_of_a_daemon_are_printed(void **unused)
{
    static const struct command_line lines[] = {
        {"peers list -d d", 0, "d (list any any)"},
        {"REPLY={\"peers\":[{\"ip\":\"i\",\"port\":7,\"connected\":true,\"score\":3}]} peers list -d d "
         "--role r --class c",
         0, "(list r c)|yes        3      -"},
        {"REPLY={\"connected\":{\"total\":2},\"dns_age_ms\":119999,\"pex_age_ms\":120000,\"received_bytes\":"
         "5,\"sent_bytes\":6} peers stats -d d",
         0, "Connected: 2|resolve: 119 s ago|PEX: 2 min ago|5 bytes received, 6 sent"},
        {"REPLY={\"known\":{\"by_class\":{\"reguler\":1,\"datacenter\":2},\"by_role\":{\"validator\":3,"
         "\"none\":4}}} peers stats -d d",
         0, "Reguler=1, DataCenter=2|Validator: 3|Other: 4|no daemon is running"},
        {"REPLY={\"added\":\"x\"} peers add x -d d", 0, "(add x)|added x for the next start"},
        {"REPLY={\"removed\":2,\"running\":true} peers reset -d d", 0, "(entries: 2), lifted all bans"},
        {"REPLY={\"attempts\":[{\"time_ms\":1000,\"outbound\":true,\"address\":\"x\"}]} peers why -d d", 0,
         "1970-01-01T00:00:01Z attempt to x (key unknown)|seen here"},
        {"FAILS=IO peers stats -d d", 2, "scripted failure"},
        {"peers stats x -d d", 1, "takes no argument"},
        {"peers other -d d", 1, "not \"other\""},
        {"watch -d d --from 4 --count 2", 0, "4 t on=yes list=1,x|d from=4 messages=2"},
        {"watch -d d --json", 0, "\"run\":1|messages=9|!summary"},
        {"FULL=1 watch -d d", 2, "messages=1"},
        {"REPLY={\"peers\":[{\"ip\":\"i{17}\",\"connected\":false,\"multiaddr\":\"m\"}],\"running\":true} "
         "peers why -d d",
         0, "IP {17}PORT|no {9}- {6}m|ended recently"},
        {"peers why -d d", 0, "only a running daemon|!PORT"},
        {"REPLY={\"attempts\":[{\"was_connected\":true,\"by_peer\":true,\"address\":\"x\",\"node_id\":\"k\","
         "\"reason\":\"r\",\"text\":\"t\"}]} peers why -d d",
         0, "link from x (k): r, the peer says: t|!only a running"},
        {"REPLY={\"connected\":{},\"batches\":3,\"height\":4,\"signs\":[\"a\",\"b\"],\"missing_roles\":["
         "\"c\"]} peers stats -d d",
         0, "PEX: never|block #3|height: 4|partition: a, b\nMissing roles: c\n"},
        {"REPLY={\"role\":\"storage-compute\",\"class\":\"reguler\",\"needs\":{\"storage-compute\":"
         "\"REQUIRED\",\"validator\":\"SKIP\",\"bootstrap\":\"REQUIRED\"},\"missing_roles\":[\"c\"]} peers "
         "roles -d d",
         0,
         "StorageCompute (Reguler)\nRequired peers: StorageCompute, Bootstrap\nSkipped peers: "
         "Validator\nMissing roles: c"},
        {"REPLY={\"class\":\"datacenter\"} peers roles -d d", 0, "role: ? (DataCenter)"},
        {"REPLY={\"role\":\"none\"} peers roles -d d", 0, "role: None\n"},
        {"REPLY={\"added\":\"x\",\"running\":true} peers add-seed x -d d", 0, "added x\n"},
        {"peers reset -d d", 0, "!lifted"},
        {"REPLY={\"book\":{\"x\":1}} peers dump -d d", 0, "\"x\": 1|!book"},
        {"REPLY={\"ticket\":\"t\",\"genesis\":\"g\",\"addresses\":[\"a\"],\"header_height\":5,\"header_time_"
         "ms\":1,\"checkpoint\":6} peers invite -d d",
         0, "t\ngenesis: g\npeers: a\nheader: height 5, 16 min|batch 6"},
        {"REPLY={\"header_height\":5,\"header_time_ms\":9{12}} peers invite -d d", 0, "5, 0 min"},
        {"peers invite -d d", 0, "header: none|!checkpoint"},
        {"REPLY={\"node_id\":\"k\",\"role\":\"validator\",\"addresses\":[\"a\"],\"relays\":[{\"node_id\":"
         "\"r\",\"address\":\"b\"}]} peers find k -d d",
         0, "key: k\nclaimed role: Validator\naddresses: a\nrelay: r@b"},
        {"REPLY={\"providers\":[{\"service\":\"s\",\"node_id\":\"k\",\"registered\":true,\"address\":\"a\"},{"
         "\"address\":\"b\"}]} peers services s -d d",
         0, "s {11}k {65}yes {9}a|no {10}b"},
        {"REPLY={\"holders\":[{\"node_id\":\"k\",\"chunks\":2,\"zone\":\"z\",\"address\":\"a\"}]} peers "
         "holders h -d d",
         0, "k {65}2 {7}z {17}a"},
        {"REPLY={\"results\":[{\"kind\":\"seed\",\"name\":\"n\",\"address\":\"a\",\"failure\":\"f\"},{"
         "\"name\":\"k@b\",\"address\":\"b\",\"ok\":true,\"role\":\"none\",\"node_id\":\"k\",\"offered\":3}],"
         "\"reach\":1,\"reach_summary\":\"s\"} FAILED=1 peers check -d d",
         2,
         "(sources )|seed n at a: FAILED: f|k@b: ok, role None, key k, peers offered: 3|reach: s|failed: "
         "1|!no seed"},
        {"peers check -d d", 0, "no seed|!reach"},
        {"FAILS=NOT_FOUND peers stats -d d", 0, "files of d"},
        {"peers stats --home h", 0, "files of h|!(stats )"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

/* TTY has a bit for each descriptor that is a terminal. */
INSTEAD(int, isatty, (int fd))
{
    return fd >= 0 && fd < 3 && scripted("TTY") >> fd & 1;
}

INSTEAD(int, peers_check, (const json_t *sources, struct dsdn_text *t, uint32_t *failed, ERROR))
{
    (void)sources, (void)why;
    dsdn_text_format(t, "%s", getenv("REPLY") ? getenv("REPLY") : "{}");
    *failed = scripted("FAILED");
    return DSDN_OK;
}

INSTEAD(void, reply_from_files, (const char *dir, struct dsdn_view request, struct dsdn_text *reply))
{
    (void)request;
    TRACE("files of %s", dir);
    dsdn_text_clear(reply);
    dsdn_text_format(reply, "{}");
}

static void settle_a_batch(void)
{
    static uint64_t settled;
    const struct follower_options *o = &rig.follower->options;
    if (o->event)
        o->event(o->self, &(struct dsdn_follow_event){.kind = DSDN_FOLLOW_SETTLED, .sequence = ++settled});
}

static void a_running_daemon_is_preferred_to_files_and_to_the_log(void **unused)
{
    static const struct command_line lines[] = {
        {"DSDN_HOME= peers stats", 0, "using --data mirror|mirror (stats )"},
        {"DSDN_HOME= DSDN_NODE_DATA=d watch", 0, "d from=0"},
        {"watch --count 2", 0, "1 settled|2 settled|!3 settled|!using"},
        {"watch --from 1", 1, "needs a daemon"},
        {"LOG_FAILS=IO watch", 2, "follower has failed"},
    };
    (void)unused;
    assert_int_equal(mkdir(sub(&rig.home, "mirror").text, 0700), 0);
    spew_private(sub(&rig.home, "mirror/control.sock").text, "");
    spew_private(sub(&rig.home, "d/control.sock").text, "");
    spew_private(sub(&rig.home, "peers.dat").text, "");
    rig.on_turn = settle_a_batch;
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, dsdn_agent_link,
        (const char *socket_path, const uint8_t *public_key, struct dsdn_sign_key *key, ERROR))
{
    TRACE("socket=%.1s %s", socket_path, who(public_key));
    *key = chain.keys[DAVE];
    return scripted_result(why);
}

static void keys_are_made_and_linked(void **unused)
{
    static const struct command_line lines[] = {
        {"keys make --home made --json", 0, "made/key"},
        {"keys make --home unmade --key own-key", 0, ""},
        {"keys make --home unmade/below", 2, "creating the directory"},
        {"keys link a DAVE --key linked", 0, "socket=/ DAVE"},
        {"keys link none --key linked", 2, "socket=n -|already exists"},
        {"keys link a x", 1, "!socket"},
        {"keys --key k{4096}", 1, "too long"},
        {"keys share -o s{4094}", 1, "too long"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void a_found_environment_file_chooses_neither_key_nor_network(void **unused)
{
    static const struct command_line lines[] = {
        {"nonce --da d", 1, "sets DSDN_TOKEN_FILE"},
        {"SHOW=1 FAILS=IO nonce --env-file .env", 2, "token=../key"},
        {"nonce --token-file t", 1, "sets DSDN_DA"},
        {"deploy --token-file t", 1, "sets DSDN_DA"},
        {"open n --token-file t", 1, "sets DSDN_DA"},
        {"exec n --token-file t", 1, "sets DSDN_DA"},
        {"FAILS=IO exec n --token-file t --da d", 2, "scripted failure"},
        {"upload -qx", 1, "write the file as ./-qx"},
    };
    (void)unused;
    spew_private(sub(&rig.home, "d/.env").text, "DSDN_TOKEN_FILE=../key\nDSDN_DA=d\nDSDN_LANGUAGE=en\n");
    spew_private(sub(&rig.home, "d/-qx").text, "");
    RUN_LINES(lines, sub(&rig.home, "d").text);
    spew_private(sub(&rig.home, "d/.env").text, "DSDN_SPACE=theirs\n");
    assert_true(line_holds(&(struct command_line){"ls", 1, "sets DSDN_SPACE"}, sub(&rig.home, "d").text));
}

static bool joins;

INSTEAD(int, client_peers_resolve, (struct client_peers * p, struct dsdn_options *o, ERROR))
{
    joins = o->join || scripted("JOINED");
    if (!joins) return __real_client_peers_resolve(p, o, why);
    TRACE("join=%s genesis=%s", or_dash(o->join), or_dash(o->genesis_file));
    memset(p->peering.config.genesis, scripted("TICKET") ? 0x11 : 0, 32);
    return DSDN_OK;
}

INSTEAD(int, client_peers_find_genesis, (struct client_peers * p, const struct dsdn_options *o, ERROR))
{
    if (!joins) return __real_client_peers_find_genesis(p, o, why);
    TRACE("looked in %s", or_dash(o->genesis_file));
    p->peering.is_unverified = dsdn_zero32(p->peering.config.genesis);
    return scripted_result(why);
}

INSTEAD(int, peering_save, (struct peering * g, uint16_t port, ERROR))
{
    if (!joins) return __real_peering_save(g, port, why);
    TRACE("saved first=%d", g->is_first);
    return DSDN_OK;
}

static void joining_pins_the_genesis_and_makes_a_key(void **unused)
{
    static const struct command_line lines[] = {
        {"init --home j --join t --json", 0,
         "join=t genesis=-|saved first=1|is unverified|\"genesis_unverified\":true"},
        {"keys import @CAROL --home j", 0, "the unused key that init made is now j/key."},
        {"init --home j --join t", 2, "already set up"},
        {"init --home j --join t --force --genesis-hash 2{64} --genesis a", 0,
         "genesis=a|looked in a\nlooked in -|hash: 2{64}|!unverified"},
        {"TICKET=1 init --home j --join t --force --genesis-hash 1{64}", 0, "hash: 1{64}"},
        {"TICKET=1 init --home j --join t --force --genesis-hash 2{64}", 3, "not that of the network|!saved"},
        {"FAILS=IO init --home j --join t --force", 2, "!saved"},
        {"init --home j --join t --force --da x", 1, "--da|!join=t"},
        {"init --home j --join t --force --coordinator x://", 1, "!join=t"},
        {"init --home j --join t --force --fallback a\nb", 1, "line break"},
        {"init --home j --join t --force --ca-file none", 1, "--ca-file cannot"},
        {"init --home j --join t --force --ca-file a --token-file /t --da http://d.invalid", 0, ""},
        {"SHOW=1 FAILS=IO nonce --home j", 2, "da=http://d.invalid token=/t|ca=/"},
        {"SHOW=1 FAILS=IO nonce --home j --da ws://d.invalid/", 2, "token=/t"},
        {"SHOW=1 FAILS=IO nonce --home j --da http://other.invalid", 2, "token=-"},
        {"SHOW=1 FAILS=IO DSDN_DA=http://other.invalid nonce --home j", 2, "token=-"},
    };
    (void)unused;
    assert_int_equal(mkdir(sub(&rig.home, "j").text, 0700), 0);
    RUN_LINES(lines, rig.home.text);
}

static void a_home_with_a_log_keeps_its_network(void **unused)
{
    static const struct command_line lines[] = {
        {"init --home own --coordinator http://c.invalid --genesis genesis.json --token-file a", 0,
         "light node|!cannot be read"},
        {"init --home own --coordinator c --da http://d.invalid --genesis genesis.json --force", 0, ""},
        {"init --home own --coordinator c --da http://d.invalid --genesis foreign --force", 2,
         "log of another network"},
    };
    (void)unused;
    static const char *const dirs[] = {"own", "own/follow", "own/follow/log"};
    for (size_t i = 0; i < 3; i++) assert_int_equal(mkdir(sub(&rig.home, dirs[i]).text, 0700), 0);
    assert_int_equal(symlink(DSDN_SOURCE_DIR "/tests/released/genesis.json", sub(&rig.home, "foreign").text),
                     0);
    RUN_LINES(lines, rig.home.text);
}

INSTEAD(int, s3_directory_prepare, (const struct s3_setup *s, ERROR))
{
    struct dsdn_sign_key key;
    uint32_t space = 0;
    do bucket_space_key(&chain.keys[BOB], space, &key);
    while (!dsdn_equal32(key.public_key, s->space->public_key) && ++space < 3);
    TRACE("home=%s dir=%s da=%s public=%s coordinator=%s fallback=%s header=%s token=%s ca=%.1s space=%u",
          s->home, s->dir, or_dash(s->da), or_dash(s->public_da), or_dash(s->coordinator),
          or_dash(s->fallback), or_dash(s->trusted_header), or_dash(s->token_file), or_dash(s->ca_file),
          space);
    return __real_s3_directory_prepare(s, why);
}

INSTEAD(void, s3_key_generate, (struct s3_key * key))
{
    __real_s3_key_generate(key);
    if (!scripted("KEY")) return;
    memset(key->id, 'I', strlen(key->id));
    memset(key->secret, 's', strlen(key->secret));
}

INSTEAD(void, s3_presign,
        (struct dsdn_text * out, const struct s3_key *key, const char *method, const char *host,
         const char *path, uint64_t now_s, uint32_t seconds))
{
    TRACE("%s signs %s %s %s now=%d", key->name, method, host, path, now_s == clock_time() / 1000);
    __real_s3_presign(out, key, method, host, path, now_s, seconds);
}

INSTEAD(void, dsdn_sign_on_failure, (void (*handler)(const struct dsdn_error *)))
{
    on_unsigned = handler;
}

static void settings_and_keys_reach_their_place(void **unused)
{
    static const struct command_line lines[] = {
        {"keys", 0, "<BOB>"},
        {"key @CAROL", 0, "<CAROL>\n"},
        {"address CAROL", 0, "<CAROL>"},
        {"address", 0, "!<BOB>"},
        {"address --json", 0, "\"address\":\"|\"public_key\":\"<BOB>\""},
        {"nonce --owner CAROL --json", 0, "\"owner\":\"<CAROL>\""},
        {"balance --json", 0,
         "\"owner\":\"<BOB>\"|\"spaces\":[{\"space\":1,\"key\"|\"balance\":\"500000000\"}]|\"table\":"
         "\"account\""},
        {"balance --owner CAROL --json", 0, "\"spaces\":[]"},
        {"keys link /none --key absolute", 0, "socket=/ -|<DAVE>"},
        {"UNSIGNED=1 FAILS=SIGNATURE nonce --json", 3, "\"exit_status\":3|scripted failure"},
        {"TTY=4 STEPS=1 COLUMNS=20 nonce", 0, "\033[Ks0"},
        {"TTY=4 STEPS=1 COLUMNS=200 TEXT=x{70} nonce", 0, "0%"},
        {"TTY=4 STEPS=1 COLUMNS=0 nonce", 0, "0%"},
        {"NOTICE=restarted MESSAGE={\"on\":false} watch -d d --count 1", 0, "restarted\n|on=no"},
        {"s3 init -d given --no-fund --da d --public-da p --coordinator c --fallback f --trusted-header h "
         "--token-file a --ca-file a",
         0, "home=. dir=given da=d public=p coordinator=c fallback=f header=h token=a ca=/ space=0"},
        {"s3 key list -d given --json", 0, "\"keys\":[]"},
        {"s3 init -d second --no-fund --space 2", 0, "space=2"},
        {"SHOW=1 FAILS=IO s3 init -d slow --json", 0, "timeout=90|\"warning: the space was not funded"},
        {"SHOW=1 FAILS=IO s3 init -d quick --timeout 7", 0, "timeout=7"},
        {"s3 key add first -d given", 0, ""},
        {"KEY=1 s3 key add known -d given", 0,
         "AWS_ACCESS_KEY_ID=I{20}\nexport AWS_SECRET_ACCESS_KEY=s{40}\n|AWS_REGION=us-east-1|45875/BUCKET "
         "init"},
        {"KEY=1 s3 key add known -d second --json", 0,
         "\"access_key_id\":\"I{20}\"|\"secret_access_key\":\"s{40}\""},
        {"s3 presign abc/k -d given --access-key I{20} --put", 0,
         "known signs PUT 127.0.0.1:45875 /abc/k now=1"},
        {"s3 presign abc/k -d given --json", 0, "first signs GET|\"method\":\"GET\""},
        {"s3 key remove first -d given --json", 0, "\"name\":\"first\""},
        {"init --home all --genesis genesis.json --coordinator c --da http://d.invalid --fallback "
         "http://f.invalid --trusted-header 1:1{64} --json",
         0, "\"public_key\"|\"genesis\":\"<GENESIS>\",\"genesis_unverified\":false,\"home\":\"all\""},
        {"SHOW=1 FAILS=IO nonce --home all", 2,
         "coordinator=c da=http://d.invalid token=- public=- fallback=http://f.invalid header=1:1{64}"},
        {"JOINED=1 init --home toml", 0, "join=-|saved first=0"},
        {"init --home toml --force --genesis genesis.json --coordinator c --da http://d.invalid", 0, ""},
        {"init --home h{4096}", 1, "too long"},
        {"keys --home h{4096}", 1, "too long"},
        {"s3 init --home h{4096}", 1, "too long"},
        {"peers stats --home h{4096}", 1, "too long"},
    };
    (void)unused;
    assert_int_equal(mkdir(sub(&rig.home, "toml").text, 0700), 0);
    spew_private(sub(&rig.home, "toml/dsdn.toml").text, "");
    RUN_WITH_KEYS(lines);
    assert_int_equal(access(sub(&rig.home, "toml/dsdn.toml").text, F_OK), -1);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_have_their_fields_limits_and_variables),
        cmocka_unit_test(the_client_gets_its_settings_and_signals),
        cmocka_unit_test(the_level_and_the_language_choose_the_output),
        cmocka_unit_test(keys_are_split_and_never_replaced),
        cmocka_unit_test(s3_keys_have_a_scope),
        cmocka_unit_test(replies_of_a_daemon_are_printed),
        cmocka_unit_test(a_running_daemon_is_preferred_to_files_and_to_the_log),
        cmocka_unit_test(keys_are_made_and_linked),
        cmocka_unit_test(a_found_environment_file_chooses_neither_key_nor_network),
        cmocka_unit_test(joining_pins_the_genesis_and_makes_a_key),
        cmocka_unit_test(settings_and_keys_reach_their_place),
        cmocka_unit_test(a_home_with_a_log_keeps_its_network),
    };
    USE_FIELDS(fields);
    return cmocka_run_group_tests(tests, open_home, rig_end);
}
