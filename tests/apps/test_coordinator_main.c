/* link: --wrap=coordinator_run --wrap=serving_open --wrap=serving_close --wrap=genesis_create
   --wrap=ceremony_run --wrap=entries_sign --wrap=clock_sleep --wrap=request_json
   --wrap=request_file --wrap=dsdn_key_file_load --wrap=clock_time --wrap=words_sign
   --wrap=entries_assemble --wrap=entries_verify
   --wrap=sample_write --wrap=dsdn_genesis_load --wrap=dsdn_members_read --wrap=dsdn_accuse_find
   --wrap=dsdn_sign_on_failure */
/* The command line of dsdn-coordinator (docs/man/dsdn-coordinator.1). */
#include "tests/support/daemon_fields.h"

#include "apps/coordinator/commands.h"
#include "net/clock.h"
#include "products/network/coordinator/ceremony.h"
#include "apps/cli/request.h"
#include "products/network/coordinator/serving.h"
#include "log/key_file.h"
#include "products/network/coordinator/words.h"
#include "sinks/committee/accuse.h"
#include "log/external_key.h"
#include "statemachine/system.h"

#define OPTIONS struct settings

#define NAMESPACE "0{38}1{20}"
#define DA        " --da celestia:http://d?namespace=" NAMESPACE
#define RUN       "--genesis g --key k --data d" DA
#define INIT      "init --network n{16} --key k --chain-id c -o o" DA
#define SERVE     "serve --da-rpc-url u --da-namespace " NAMESPACE
#define FALLBACK  "serve --mock-da --enable-fallback --fallback-da-type "
#define CEREMONY  "ceremony --key k --member 586{62}@127.0.0.1:1"

INSTEAD(int, coordinator_run, (const struct coordinator_options *o, ERROR))
{
    TRACE("%s", "coordinator_run");
    if (o->once) dsdn_text_format(o->once, "final status");
    return scripted_result(why);
}

INSTEAD(int, dsdn_genesis_load,
        (struct dsdn_genesis * genesis, const struct dsdn_io *io, const char *path, ERROR))
{
    if (strcmp(path, "released") == 0) path = DSDN_SOURCE_DIR "/tests/released/genesis.json";
    int rc = __real_dsdn_genesis_load(genesis, io, path, why);
    if (getenv("MEMBERS")) genesis->event.group_public = genesis->hash;
    return rc;
}

INSTEAD(bool, dsdn_members_read,
        (const struct dsdn_state *s, const uint8_t group_key[32], struct dsdn_members *m))
{
    (void)s, (void)group_key;
    m->cnt = scripted("MEMBERS");
    m->list[1].id = 7;
    m->list[1].key[0] = 0xab;
    return m->cnt;
}

INSTEAD(int, dsdn_accuse_find,
        (const struct dsdn_accuse_search *s, const char *const *paths, uint32_t cnt, ERROR))
{
    struct dsdn_accusation found = {.kind = DSDN_DISPUTE_BATCHES, .of = {.member = {0xab}, .sequence = 5}};
    assert_memory_equal(s->genesis, dsdn_head(s->state)->genesis, 32);
    TRACE("up to %s", paths[cnt - 1]);
    if (cnt > 1) found.kind++;
    return s->found(s->self, &found, why);
}

INSTEAD(void, dsdn_sign_on_failure, (void (*handler)(const struct dsdn_error *)))
{
    struct dsdn_error failure = DSDN_ERROR_INIT;
    if (scripted("UNSIGNED") && scripted_result(&failure)) handler(&failure);
}

INSTEAD(int, sample_write,
        (const struct sample_options *o, const struct dsdn_genesis *genesis, FILE *out, ERROR))
{
    (void)genesis;
    (void)fprintf(out, "sampled %d\n", (int)o->per_bundle);
    return scripted_result(why);
}

INSTEAD(int, serving_open,
        (struct serving * s, const struct coordinator_options *o, const struct genesis_options *g, ERROR))
{
    (void)why;
    TRACE("token=%s namespace=%d", or_dash(getenv("DA_AUTH_TOKEN")), g->ns ? g->ns[28] : 0);
    s->options = *o;
    return DSDN_OK;
}

INSTEAD(void, serving_close, (struct serving * s))
{
    (void)s;
    TRACE("%s", "closed");
}

INSTEAD(int, genesis_create, (const struct genesis_options *g, struct genesis_created *created, ERROR))
{
    TRACE("output=%s da=%s token=%s key=%s committee=%s quorum=%d", g->output, g->da, or_dash(g->token_file),
          or_dash(g->key), or_dash(g->committee), (int)g->quorum_threshold);
    g->notice(g->self, false, "remark");
    g->notice(g->self, true, "caution");
    *created = (struct genesis_created){.da_start = 7};
    return scripted_result(why);
}

INSTEAD(int, ceremony_run, (const struct ceremony_options *o, struct roster *roster, uint32_t *index, ERROR))
{
    (void)roster;
    TRACE("key=%s passphrase=%s share=%s output=%s seat=%s threshold=%d quiet=%d", o->key,
          or_dash(o->passphrase), o->share, o->output, or_dash(o->seat), o->threshold, o->quiet);
    *index = 9;
    return scripted_result(why);
}

INSTEAD(int, entries_sign, (const struct entry_options *o, struct dsdn_text *out, ERROR))
{
    dsdn_text_format(out, "sign %s %s %s %s %s %" PRIu64, o->draft, o->key, o->output, or_dash(o->name),
                     or_dash(o->balance), o->stake);
    return scripted_result(why);
}

static uint32_t slept_ms;

INSTEAD(void, clock_sleep, (uint32_t ms))
{
    slept_ms += ms;
}

/* One body serves for all routes.  The coordinator catches up for BUSY_MS, and a transaction is pending for
 * PENDING_MS.  With ROUTE, STATUS and BODY apply only to that path. */
INSTEAD(int, request_json,
        (const char *url, const char *path, const struct dsdn_text *body, struct response *r, ERROR))
{
    char text[512];
    bool busy = slept_ms < scripted("BUSY_MS");
    const char *state = slept_ms < scripted("PENDING_MS") ? "pending"
                        : scripted("REJECTS")             ? "rejected"
                                                          : "applied";
    if (!slept_ms) TRACE("%s %s%s %s", body ? "POST" : "GET", url, path, body ? body->bytes : "-");
    int len = snprintf(text, sizeof text,
                       "{\"code\":\"%s\",\"summary\":{\"mock_da\":%s,\"event_id\":\"e\",\"state\":\"%s\"},"
                       "\"details\":{\"genesis\":\"%064d\",\"protocol\":\"7.0.0\"}}",
                       busy ? "CATCHING_UP" : "OTHER", scripted("REAL") ? "false" : "true", state, 1);
    *r = (struct response){.status = busy ? 503 : scripted("STATUS") ? scripted("STATUS") : 200};
    if (getenv("ROUTE") && !strstr(path, getenv("ROUTE")))
        r->status = 200;
    else if (getenv("BODY"))
        return dsdn_json_load(&r->json, getenv("BODY"), strlen(getenv("BODY")), why);
    return getenv("FAILS") ? scripted_result(why) : dsdn_json_load(&r->json, text, (size_t)len, why);
}

INSTEAD(int, request_file, (const char *url, const char *path, const char *file, struct response *r, ERROR))
{
    TRACE("into %s", file);
    return __wrap_request_json(url, path, NULL, r, why);
}

INSTEAD(int, dsdn_key_file_load, (const char *path, struct dsdn_sign_key *key, ERROR))
{
    (void)path, (void)why;
    memset(key->public_key, 0xaa, 32);
    return DSDN_OK;
}

INSTEAD(uint64_t, clock_time, (void))
{
    return 19000;
}

INSTEAD(int, words_sign,
        (const struct words_author *author, const struct dsdn_text *events,
         struct dsdn_batch_builder *builder, struct dsdn_view *bundle, ERROR))
{
    (void)builder, (void)why;
    TRACE("nonce=%d genesis=%d protocol=%d %s", (int)author->nonce, author->genesis[31],
          (int)(author->protocol >> 32), events->bytes);
    *bundle = (struct dsdn_view){author->key->public_key, 2};
    return DSDN_OK;
}

INSTEAD(int, entries_assemble,
        (const char *draft, const char *const *entries, uint32_t cnt, const char *output,
         const struct genesis_options *o, struct dsdn_text *out, ERROR))
{
    dsdn_text_format(out, "assemble %s %s %u %s%s", draft, *entries, cnt, output, o->no_recovery ? " alone" : "");
    return scripted_result(why);
}

INSTEAD(int, entries_verify,
        (const char *draft, const char *const *entries, uint32_t cnt, const char *genesis,
         const struct genesis_options *o, struct dsdn_text *out, ERROR))
{
    assert_non_null(o->notice);
    dsdn_text_format(out, "verify %s %s %u %s", draft, *entries, cnt, genesis);
    return scripted_result(why);
}

static const struct field fields[] = {
    PLAIN("genesis DSDN_GENESIS", run.host.genesis),
    PLAIN("reading-key", run.host.reading_key),
    PLAIN("key COORDINATOR_KEY", run.key),
    PLAIN("data COORDINATOR_DATA", run.host.data),
    PARSED("da"),
    PARSED("catalogue"),
    PARSED("ca-file DSDN_CA_FILE"),
    PLAIN("token-file DA_TOKEN_FILE", run.host.token_file),
    PLAIN("chain-id DA_CHAIN_ID", network.chain_id),
    PARSED("listen"),
    PLAIN("proxy COORDINATOR_PROXY", run.proxy),
    PLAIN("api-token-file", run.api_token_file),
    HTTPS_FIELDS(run.host),
    PLAIN("admin-from DSDN_ADMIN_FROM", run.host.admin_from),
    PLAIN("bundles", run.bundles),
    PLAIN("once", once),
    RANGE("batch-events", run.batch_events, 1, 1000000),
    RANGE("batch-bytes", run.batch_bytes, 1024, 4194304),
    RANGE("author-rate DSDN_AUTHOR_RATE", run.author_rate_kib, 1, 1048576),
    PLAIN("upgrade", run.upgrade),
    PLAIN("adopt-references", run.adopt_references),
    PLAIN("adopt-approvers", run.adopt_approvers),
    PARSED("approver"),
    RANGE("approvals", network.approvers.named.threshold, 1, 64),
    PARSED("notice"),
    PARSED("standby"),
    PLAIN("preconfirm-alone", run.preconfirm_alone),
    PLAIN("read-only", run.read_only),
    PLAIN("rules", run.rules),
    PLAIN("trust-approver", trusted_approvers),
    PARSED("priority-key DSDN_PRIORITY_KEY"),
    PARSED("daily-cost DSDN_DAILY_COST"),
    RANGE("batch-fuel", run.batch_fuel, 4000000, 1000000000000),
    RANGE("take-over", run.take_over, 1, UINT32_MAX),
    RANGE("take-over-after", run.take_over_after_s, 1, 86400),
    PLAIN("standby-listen", run.standby_listen),
    PLAIN("standby-address", run.standby_address),
    RANGE("delay", run.delay_ms, 1, 3600000),
    RANGE("idle", run.idle_ms, 1, 86400000),
    RANGE("poll", run.host.poll_ms, 10, 600000),
    PLAIN("subscribe", run.subscribe),
    PLAIN("history-from DSDN_HISTORY_FROM", run.host.history_from),
    PLAIN("no-days", run.no_days),
    PLAIN("fallback DSDN_FALLBACK", run.host.fallback),
    RANGE("warning-latency-ms WARNING_LATENCY_MS", run.warning_ms, 1, 86400000),
    RANGE("fallback-trigger-secs FALLBACK_TRIGGER_SECS", run.fallback_s, 1, 86400),
    RANGE("emergency-trigger-secs EMERGENCY_TRIGGER_SECS", run.emergency_s, 1, 864000),
    RANGE("health-check-interval-ms HEALTH_CHECK_INTERVAL_MS", run.look_ms, 10, 600000),
    RANGE("drill FALLBACK_DRILL_SECS", run.drill_s, 1, 31536000),
    PARSED("trusted-header"),
    PARSED("trusted-state"),
    PLAIN("coordinator COORDINATOR_OTHERS", run.host.coordinator),
    PLAIN("public-da COORDINATOR_PUBLIC_DA", run.public_da),
    PARSED("gas-price"),
    PARSED("max-gas-price DA_MAX_GAS_PRICE"),
    RANGE("repost-fee DA_REPOST_FEE", run.repost_fee, 0, 1000000000),
    PLAIN("faucet-key", run.faucet_key),
    PARSED("faucet-limit"),
    RANGE("faucet-cooldown", run.faucet_cooldown_s, 1, 31536000),
    PLAIN("state-dir DSDN_STATE_DIR", run.host.state_dir),
    PLAIN("feed", run.host.feed),
    PLAIN("verbose -v", run.host.verbose),
    PLAIN("quiet -q", run.host.quiet),
    PARSED("log-format"),
    PEER_FIELDS(run.host, "COORDINATOR"),
    PLAIN("committee COORDINATOR_COMMITTEE", run.committee),
    PLAIN("share COORDINATOR_SHARE", run.share),
    PLAIN("passphrase-file COORDINATOR_PASSPHRASE_FILE", run.passphrase),
    PLAIN("public-url COORDINATOR_PUBLIC_URL", run.public_url),
    PLAIN("seat COORDINATOR_SEAT", run.seat),
    PARSED("member"),
    RANGE("threshold", threshold, 1, 255),
    PARSED("network"),
    PLAIN("private", network.is_private),
    PLAIN("public", network.is_public),
    PLAIN("config", description),
    PARSED("protocol"),
    RANGE("feature-level", network.level, 0, 2),
    PLAIN("profile", network.profile),
    PLAIN("draft", network.draft),
    PLAIN("no-recovery", network.no_recovery),
    PARSED("account"),
    PARSED("faucet"),
    PARSED("staked"),
    PARSED("token-usd"),
    PLAIN("name", name),
    PARSED("stake"),
    PLAIN("balance", balance),
    PLAIN("key", key),
    PLAIN("unsafe DSDN_UNSAFE", network.unsafe),
    PARSED("parameter"),
    PARSED("founder"),
    PARSED("validator"),
    PARSED("operator"),
    PARSED("emergency"),
    RANGE("seed", sample.seed, 0, INT64_MAX),
    RANGE("events", sample.events, 1, 100000000),
    PLAIN("shape", sample.shape),
    RANGE("per-bundle", sample.per_bundle, 1, 2000),
    PLAIN("output -o", output),
    PLAIN("coordinator-url DSDN_COORDINATOR_URL", url),
    PLAIN("da-rpc-url DA_RPC_URL", run.host.da),
    PLAIN("da-namespace DA_NAMESPACE", da_namespace),
    PLAIN("da-auth-token DA_AUTH_TOKEN", da_token),
    PLAIN("da-network DA_NETWORK", da_network),
    RANGE("da-timeout-ms DA_TIMEOUT_MS", da_timeout_ms, 1, 3600000),
    PLAIN("mock-da USE_MOCK_DA", api.mock),
    PLAIN("host COORDINATOR_HOST", host),
    RANGE("port COORDINATOR_PORT", port, 0, 65535),
    PLAIN("enable-fallback ENABLE_FALLBACK", api.fallback),
    PLAIN("fallback-da-type FALLBACK_DA_TYPE", api.fallback_type),
    PLAIN("quorum-validators QUORUM_VALIDATORS", api.quorum_validators),
    RANGE("quorum-threshold QUORUM_THRESHOLD", run.quorum_threshold, 67, 100),
    PLAIN("emergency-da-url EMERGENCY_DA_URL", api.emergency_url),
    RANGE("reconcile-batch-size RECONCILE_BATCH_SIZE", api.reconcile_batch, 1, 100),
    RANGE("reconcile-max-retries RECONCILE_MAX_RETRIES", api.reconcile_retries, 0, 1000),
    RANGE("reconcile-retry-delay-ms RECONCILE_RETRY_DELAY_MS", api.reconcile_delay_ms, 1, 3600000),
    PLAIN("reconcile-parallel RECONCILE_PARALLEL", api.reconcile_parallel),
    PLAIN("log-json LOG_JSON", log_json),
    PLAIN("id", id),
    PLAIN("zone", zone),
    PLAIN("addr", address),
    RANGE("capacity-gb", capacity_gb, 1, UINT32_MAX),
    PLAIN("hash", hash),
    RANGE("size", size, 0, INT64_MAX),
    RANGE("rf", copies, 1, 16),
    PLAIN("node-id", node_id),
    RANGE("cpu", cpu, 1, 65536),
    RANGE("mem", memory_gb, 1, 1 << 24),
    RANGE("disk", disk_gb, 1, UINT32_MAX),
    PLAIN("key DSDN_KEY", key),
    PARSED("env-file DSDN_ENV_FILE"),
    DERIVED(run.listen),
    DERIVED(run.gas_price_nano),
    DERIVED(run.max_gas_price_nano),
    DERIVED(run.faucet_limit),
    DERIVED(run.host.log_format),
    DERIVED(run.host.trusted),
    DERIVED(api.has_port),
    DERIVED(network.timeout_ms),
    DERIVED(network.protocol),
    DERIVED(network.stake),
    DERIVED(network.founders.cnt),
    DERIVED(network.validators.cnt),
    DERIVED(network.emergency.cnt),
    DERIVED(network.faucet),
};

static const struct command_line lines[] = {
    {RUN, 0,
     "coordinator_run|.run.host.da=http://"
     "d|.run.repost_fee=100000|.run.quorum_threshold=67|.sample.per_bundle=50"},
    {"FAILS=IO " RUN " --log-format json", 2,
     "\"level\":\"error\"|scripted failure|!dsdn-coordinator: error"},
    {RUN " --log-format xml", 1, "--log-format"},
    {RUN " --env-file /dev/null --port 7", 0, ".port=7"},
    {RUN " --once", 1, "--bundles, with --once, is needed"},
    {RUN " --listen h{63}:65535 --gas-price 999.000000001 --faucet-key f --faucet-limit 2", 0,
     ".run.listen=h{63}:65535|.run.gas_price_nano=999000000001|.run.faucet_limit=200000000"},
    {RUN " --faucet-limit 2", 1, "without `--faucet-key`"},
    {RUN " --drill 1", 1, "without `--fallback`"},
    {"--genesis g --key k --data d --gas-price 0.004 --trusted-state 1{64}:f --da avail:a{511}", 0,
     ".run.gas_price_nano=4000000|.run.host.trusted=1{64}:f"},
    {"--da avail:a{512}", 1, "--da cannot be"},
    {"--da host", 1, "--da cannot be"},
    {"--da celestia:", 1, "--da cannot be"},
    {"--da http://d?namespace=1", 1, "--da cannot be"},
    {"--trusted-state f", 1, "--trusted-state"},
    {"--listen h{64}:1", 1, "--listen"},
    {"--listen h:65536", 1, "--listen"},
    {"--listen :1", 1, "--listen"},
    {"--gas-price 1000", 1, "--gas-price"},
    {"--gas-price 0", 1, "--gas-price"},
    {"--gas-price .5", 1, "--gas-price"},
    {"--gas-price 1.0000000001", 1, "--gas-price"},
    {"--data d", 1, "--genesis is needed"},
    {"--join j", 1, "--key is needed"},
    {"--join j --key k", 1, "--data is needed"},
    {"--join j --key k --data d", 1, "--da is needed"},
    {"serve", 1, "--da-rpc-url is needed"},
    {"serve --da-rpc-url u", 1, "--da-namespace is needed"},
    {SERVE, 1, "--da-auth-token is needed"},
    {SERVE " --da-auth-token abc", 0,
     "token=abc "
     "namespace=17|closed|.da_token=xxx|.network.chain_id=celestia|.run.listen=127.0.0.1:45831|.api.has_port="
     "1|.network.timeout_ms=30000|.api.reconcile_batch=10|.api.reconcile_retries=3|.api.reconcile_delay_ms="
     "1000"},
    {SERVE " --token-file t --chain-id c --host h{63} --port 65535 --log-json", 0,
     ".network.chain_id=c|.run.listen=h{63}:65535|.run.host.log_format=json"},
    {SERVE " --da-network mocha --listen l:1", 0, ".network.chain_id=-|.run.listen=l:1|.api.has_port=0"},
    {SERVE " --listen l:1 --port 2", 1, "--port has no"},
    {"serve --da-namespace " NAMESPACE " --da-network local --da-rpc-url u{511}", 0, ".network.chain_id=devnet-1"},
    {"serve --da-namespace " NAMESPACE " --da-network local --da-rpc-url u{512}", 1, "too long"},
    {SERVE " --da-network other", 1, "mainnet, mocha or local"},
    {"DA_RPC_URL=u DA_NAMESPACE=0{38}2{20} serve" DA, 0, "namespace=17|.run.host.da=http://d"},
    {"serve --mock-da --host h{64}", 1, "--host is too long"},
    {FALLBACK "none", 1, "needs --fallback-da-type"},
    {FALLBACK "other", 1, "none, quorum or emergency"},
    {FALLBACK "quorum", 1, "needs --quorum-validators"},
    {FALLBACK "emergency", 1, "needs --emergency-da-url"},
    {FALLBACK "emergency --emergency-da-url e", 0, ".api.fallback=1|!no effect"},
    {"DSDN_FALLBACK=f serve --mock-da", 0, ".run.host.fallback=f"},
    {"DSDN_FALLBACK=f " FALLBACK "quorum --quorum-validators q", 0, ".api.fallback=1|!.run.host.fallback=f"},
    {"DSDN_FALLBACK=f ENABLE_FALLBACK=0 serve --mock-da", 0, "!.run.host.fallback=f"},
    {"ENABLE_FALLBACK=1 FALLBACK_DA_TYPE=quorum QUORUM_VALIDATORS=a,b EMERGENCY_DA_URL=e " RUN, 0, ".run.host.fallback=quorum:a,b emergency:e"},
    {"ENABLE_FALLBACK=yes FALLBACK_DA_TYPE=emergency QUORUM_VALIDATORS=a EMERGENCY_DA_URL=e " RUN, 0, ".run.host.fallback=emergency:e"},
    {"ENABLE_FALLBACK=0 FALLBACK_DA_TYPE=quorum QUORUM_VALIDATORS=a " RUN, 0, "!.run.host.fallback=quorum"},
    {"DSDN_FALLBACK=f ENABLE_FALLBACK=1 FALLBACK_DA_TYPE=quorum QUORUM_VALIDATORS=a " RUN, 0, ".run.host.fallback=f"},
    {RUN " --max-gas-price 0.02", 0, ".run.max_gas_price_nano=20000000"},
    {FALLBACK "quorum --fallback f", 1, "--enable-fallback has no"},
    {"ENABLE_FALLBACK=1 FALLBACK_DA_TYPE=quorum serve --mock-da --fallback f", 0, ".api.fallback=0"},
    {INIT " --token-file t", 0,
     "output=o da=http://d token=t key=k committee=- "
     "quorum=67|{\"genesis\":\"0{64}\",\"da_start\":7}|remark|.network.protocol=34359738368"},
    {INIT " --committee m", 1, "--key has no"},
    {"init --network n --chain-id c -o o" DA " -q --draft --committee m --stake 2 --protocol 1.0.0", 0,
     "committee=m|{\"draft\"|!remark|caution|.network.stake=200000000|.network.protocol=4294967296"},
    {INIT " --founder 1{64} --founder 2{64} --validator 3{64} --faucet 586{62}", 0,
     ".network.founders.cnt=2|.network.validators.cnt=1|.network.emergency.cnt=0|.network.faucet=1"},
    {INIT " --emergency 1{64} --emergency 2{64}", 1, "--emergency can be given only once"},
    {INIT " --network n{17}", 1, "--network"},
    {"init --network n --key k --chain-id c -o o --da http://d", 1, "a namespace in --da"},
    {"FAILS=IO " INIT, 2, "!da_start"},
    {"init", 1, "--network is needed"},
    {"init --network n", 1, "--key is needed"},
    {"init --network n --committee m --da avail:http://a", 1, "--chain-id is needed"},
    {"sample --shape busy --events 1 -o g", 1, "--da is needed"},
    {"init --network n --key k --chain-id c" DA, 1, "-o is needed"},
    {"sample --genesis g", 1, "--events is needed"},
    {"sample --genesis g --events 1", 1, "-o is needed"},
    {"faults j", 1, "--genesis is needed"},
    {"ceremony --key k", 1, "--member is needed"},
    {CEREMONY, 1, "--share is needed"},
    {CEREMONY " --share s -o s", 1, "the same file"},
    {CEREMONY " --share . -o o", 2, "already exists"},
    {CEREMONY " --share s -o .", 2, "already exists"},
    {CEREMONY " --share s -o o --seat a --passphrase-file p --threshold 3", 0,
     "key=k passphrase=p share=s output=o seat=a threshold=3 quiet=0|\"members\":1,\"share_index\":9"},
    {"genesis sign d --key k -o o --name n --balance b --stake 2", 0, "sign d k o n b 200000000"},
    {"genesis sign d --key k", 1, "usage"},
    {"genesis sign d -o o", 1, "usage"},
    {"genesis sign d e --key k -o o", 1, "usage"},
    {"genesis assemble d e", 1, "usage"},
    {"genesis verify g", 1, "usage"},
    {"estimate --gas-price 0.5", 0, "at 0.5 utia per gas|!at 0.004"},
    {"health", 0, "GET http://127.0.0.1:45831/health -|\"summary\""},
    {"BUSY_MS=120000 health", 0, "\"OTHER\""},
    {"BUSY_MS=121000 health", 2, "CATCHING_UP"},
    {"STATUS=300 node list", 2, "45831/nodes -"},
    {"STATUS=503 ready", 1, "45831/ready -|\"summary\"|!error"},
    {"FAILS=IO ready", 1, "scripted failure"},
    {"node register --id i --zone z --addr h:1", 0,
     "45831/register {\"id\":\"i\",\"zone\":\"z\",\"addr\":\"h:1\",\"capacity_gb\":100}|45831/event/e"},
    {"node register --id i --zone z --addr h", 1, "HOST:PORT"},
    {"node register --id i --zone z", 1, "needs --addr"},
    {"node register --id i", 1, "needs --zone"},
    {"node register", 1, "needs --id"},
    {"node remove", 1, "there is no `node remove`"},
    {"PENDING_MS=120000 object register --hash h --size 0", 0,
     "object/register {\"hash\":\"h\",\"size\":0}|\"applied\""},
    {"PENDING_MS=121000 object register --hash h --size 1", 2, "not in the log yet"},
    {"REJECTS=1 object register --hash h --size 1", 3, "the network rejected it"},
    {"REAL=1 object register --hash h --size 1", 1, "--key FILE|!POST"},
    {"object register --hash h", 1, "needs --size"},
    {"object get a/b~", 0, "object/a%2Fb~ -"},
    {"object get x{1016}", 1, "too long"},
    {"object get", 1, "needs the object's hash"},
    {"object placement --hash h", 0, "placement/h?rf=3"},
    {"replica mark-missing --hash h --node-id n", 0,
     "replica/mark_missing {\"hash\":\"h\",\"node_id\":\"n\"}"},
    {"replica mark-healed --hash h --node-id n", 0, "replica/mark_healed"},
    {"replica mark-healed --hash h", 1, "needs --node-id"},
    {"schedule --id i --cpu 1 --mem 2 --disk 3", 0, "schedule {\"id\":\"i\",\"cpu\":1,\"mem\":2,\"disk\":3}"},
    {"schedule --id i --cpu 1 --mem 2", 1, "needs --disk"},
    {"schedule --id i --cpu 1 --disk 2", 1, "needs --mem"},
    {"schedule --id i --mem 1 --disk 2", 1, "needs --cpu"},
    {"fallback pending", 0, "fallback/pending -"},
    {"fallback consistency", 0, "fallback/consistency -"},
    {"fallback reconcile", 0, "fallback/reconcile {}"},
    {"fallback leave", 0, "fallback/leave {}"},
    {"fallback proof", 1, "needs -o FILE"},
    {"fallback other", 1, "there is no"},
    {"fallback status", 0, "fallback/status -"},
    {"fallback enter", 0, "fallback/enter {}"},
    {"fallback proof -o f", 0, "into f|45831/fallback/proof"},
    {"STATUS=500 fallback proof -o f", 2, "!no proof"},
    {"STATUS=404 BODY={\"code\":\"OUTAGE_UNKNOWN\"} fallback proof -o f", 2, "no proof of an outage"},
    {"ready", 0, ""},
    {"STATUS=503 BODY={} health", 2, ""},
    {"object other h", 1, "there is no"},
    {"object register", 1, "needs --hash"},
    {"replica other", 1, "there is no"},
    {"replica mark-missing", 1, "needs --hash"},
    {"schedule", 1, "needs --id"},
    {"ROUTE=info STATUS=300 object register --hash h --size 1", 2, "!POST"},
    {"ROUTE=register STATUS=300 object register --hash h --size 1", 2, "!event/e"},
    {"ROUTE=event STATUS=300 object register --hash h --size 1", 2, "event/e"},
    {"ROUTE=event BODY={\"summary\":{\"state\":\"rejected\",\"reason\":\"r\"}} object register --hash h "
     "--size 1",
     3, "rejected it: r"},
    {"BODY={} object register --hash h --size 1", 4, "not a coordinator"},
    {"BODY={\"details\":{\"genesis\":\"1{65}\",\"protocol\":\"4.0.0\"}} object register --hash h --size 1", 4,
     ""},
    {"BODY={\"details\":{\"genesis\":\"x{64}\",\"protocol\":\"4.0.0\"}} object register --hash h --size 1", 4,
     ""},
    {"BODY={\"details\":{\"genesis\":\"1{64}\",\"protocol\":\"x\"}} object register --hash h --size 1", 4,
     ""},
    {"BODY={\"details\":{\"genesis\":\"1{64}\"}} object register --hash h --size 1", 4, ""},
    {"ROUTE=info BODY={\"details\":{\"genesis\":\"1{64}\",\"protocol\":\"4.0.0\",\"nonce\":100}} object "
     "register --hash 2{64} --size 7 --key k",
     0,
     "info?author=a{64}|nonce=105 genesis=17 "
     "protocol=4|\"object\":\"2{64}\",\"owner\":\"a{64}\",\"size\":\"7\"|\"bundle\":\"aaaa\"}"},
    {"REAL=1 object register --hash h --size 7 --key k", 1, "--hash|!POST"},
    {"REAL=1 node register --id i --zone z --addr h:1 --key k", 0,
     "\"operator\":\"a{64}\"|\"zone\":\"z\",\"address\":\"h:1\",\"capacity_gb\":100|\"label\":\"i\""},
    {"REAL=1 replica mark-healed --hash h --node-id n --key k", 1, "automatically"},
    {"REAL=1 replica mark-missing --hash h --node-id n --key k", 2, "no live replica|!POST"},
    {"REAL=1 ROUTE=object/h "
     "BODY={\"details\":{\"chunks\":[{\"chunk\":\"1{64}\",\"replicas\":[{\"node\":\"b\",\"state\":\"live\"},{"
     "\"node\":\"a{64}\",\"state\":\"missing\"}]},{\"chunk\":\"2{64}\",\"replicas\":[{},{\"node\":\"a{64}\","
     "\"state\":\"live\"}]}]}} replica mark-missing --hash h --node-id n --key k",
     0, "\"chunk\":\"2{64}\",\"node\":\"a{64}\",\"observed\":\"19000\"|!1{64}"},
    {"genesis assemble d e f -o o", 0, "assemble d e 2 o"},
    {"FULL=1 genesis assemble d e -o -", 0, "assemble d e 1 -"},
    {"FULL=1 genesis assemble d e -o o", 2, "cannot write"},
    {"genesis verify g d e", 0, "verify d e 1 g"},
    {RUN " --once --bundles b", 0, "final status\n"},
    {"FAILS=IO " RUN " --once --bundles b", 2, "!final status"},
    {"FULL=1 " RUN " --once --bundles b", 2, "cannot write"},
    {"sample --genesis released --events 1 -o -", 0, "sampled 50"},
    {"FAILS=IO sample --genesis released --events 1 -o -", 2, "scripted failure"},
    {"sample --genesis missing --events 1 -o -", 2, "!sampled"},
    {"faults j --genesis released", 1, "not a committee"},
    {"MEMBERS=0 faults j --genesis released", 1, "not a committee"},
    {"MEMBERS=2 faults j --genesis released", 0,
     "{\"member\":7,\"key\":\"ab0{62}\",\"sequence\":5,\"fault\":\""},
    {"MEMBERS=2 faults j k --genesis released", 0, "up to k|\"key\":\"ab0{62}\",\"fault\":\""},
    {"UNSIGNED=1 FAILS=SIGNATURE --version", 3, "scripted failure"},
    {"faults j --genesis missing", 2, "missing"},
    {CEREMONY " --share s -o o -q", 0, "threshold=0 quiet=1"},
    {"estimate", 0, "at 0.004 utia per gas|\nat"},
    {"FULL=1 estimate", 2, "cannot write"},
    {"--gas-price 18446744073709551617", 1, "--gas-price cannot"},
    {RUN " --gas-price 0.9", 0, ".run.gas_price_nano=900000000"},
    {INIT " --account 586{62}=1 --staked 586{62} --parameter attest_every=4", 0, "da_start"},
    {"STATUS=503 health", 2, "OTHER"},
    {"STATUS=404 BODY={} fallback proof -o f", 2, "!no proof"},
    {"REAL=1 ROUTE=object/h STATUS=300 replica mark-missing --hash h --node-id n --key k", 2,
     "!no live replica"},
    {"profile", 0, "devnet"},
    {"profile none", 1, "no such profile"},
    {"profile devnet", 0, "{"},
    {"--listen h", 1, "--listen"},
    {"--listen h:x", 1, "--listen"},
    {"--gas-price 1:", 1, "--gas-price"},
    {"--gas-price 1.:", 1, "--gas-price"},
    {"--faucet-limit x", 1, "--faucet-limit"},
    {"init --protocol x", 1, "--protocol"},
    {"init --faucet x", 1, "--faucet"},
    {"init --account x", 1, "--account"},
    {"init --token-usd 0", 1, "--token-usd"},
    {"init --staked x", 1, "--staked"},
    {"init --parameter x", 1, "--parameter"},
    {"init --stake x", 1, "--stake"},
    {"init --founder x", 1, "--founder"},
    {"init --validator x", 1, "--validator"},
    {"ceremony --member x", 1, "--member cannot"},
    {"serve --mock-da --log-format text --enable-fallback --fallback-da-type quorum --quorum-validators v", 0,
     ".api.fallback=1"},
    {"FULL=1 init --network n --key k --chain-id c -o - --da http://d?namespace=0{38}1{20}", 0, "da_start"},
};

COMMAND_LINES_MAIN(fields, lines)
