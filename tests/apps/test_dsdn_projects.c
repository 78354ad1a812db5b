/* link: --wrap=dev_locate --wrap=deploy_project --wrap=deploy_find --wrap=deploy_list
   --wrap=client_names_find --wrap=client_names_resolve --wrap=deploy_logs --wrap=deploy_tail_next
   --wrap=deploy_serve --wrap=offer_genesis --wrap=offer_read --wrap=clock_ticks --wrap=clock_time
   --wrap=clock_sleep --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close
   --wrap=follower_catch_up --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status
   --wrap=dsdn_follow_sync --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn
   --wrap=client_outage_report --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll
   --wrap=submission_end --wrap=playground_serve --wrap=dsdn_wasi_link_as --wrap=dsdn_draft_approve
   --wrap=client_rent_outlook --wrap=client_trail_add_subject */
/* The command line of dsdn: the development network, deployments, modules, new homes and drafts. */
#include "tests/apps/dsdn_rig.h"

#include "products/compute/client/deploy/deploy.h"
#include "client/dev/dev.h"
#include "products/storage/client/files/names.h"
#include "services/host/offer.h"
#include "tests/support/empty_program.h"
#include "client/money/rent.h"
#include "products/compute/client/playground/playground.h"
#include "products/compute/client/work/result.h"
#include "products/compute/wasi/link.h"
#include "sinks/publish/draft.h"

#include <sys/socket.h>

/* ---- dsdn dev (docs/reference/devnet.md) ---- */

/* Keeps the library's dev-run.sh from being linked, and reports to the test's output. */
extern const char dev_run_script[];
const char dev_run_script[] =
    "echo \"script $1 operators=$DSDN_OPERATORS ($DSDN_PARAMETERS) ${!DSDN_*} ${!DA_*}\" >&99\n"
    "[ $1 != \"$BREAKS\" ] || { printf 'first\\nmiddle\\nlast\\n' >&2; exit 1; }\n"
    "[ $1 != start ] || printf 'line%s\\n' 1 2 3 4 5 $'6\\e' >\"${DSDN_DEV:?}/devnet.log\"\n"
    "for name in devnet coordinator gateway s3 playground; do\n"
    "    [[ $name = $DOWN ]] && verb=stopped || verb=runs\n"
    "    echo $name $verb http://127.0.0.1:$((++port))\n"
    "done\n";

INSTEAD(int, dev_locate, (struct dev_network * n, ERROR))
{
    int rc = __real_dev_locate(n, why);
    (void)snprintf(n->bin, sizeof n->bin, "%s", scripted("NO_DAEMONS") ? "none" : "d");
    return rc;
}

static void redirect(void)
{
    before_main();
    if (dup2(STDERR_FILENO, 99) < 0 || (getenv("STDOUT") && !freopen(getenv("STDOUT"), "w", stdout))) abort();
    if (scripted("NO_HOME")) (void)unsetenv("DSDN_HOME");
}

static int set_up(void **unused)
{
    static const char *const daemons[] = {"d/dsdn-devnet", "d/dsdn-coordinator", "d/dsdn-node",
                                          "d/dsdn-ingress"};
    open_home(unused);
    for (size_t i = 0; i < sizeof daemons / sizeof *daemons; i++)
        assert_int_equal(symlink("/bin/false", sub(&rig.home, daemons[i]).text), 0);
    program.before = redirect;
    return 0;
}

static void dev_manages_its_processes(void **unused)
{
    static const struct command_line lines[] = {
        {"dev clean --json", 0, "\"removed\":false|!script"},
        {"dev logs", 2, "not running"},
        {"NO_DAEMONS=1 dev start", 2, "needs dsdn-devnet|!script"},
        {"BREAKS=start dev start", 2, "first last|script stop"},
        {"DSDN_JOIN=j DA_RPC_URL=u DSDN_S3_DATA=d dev start", 0,
         "operators=4 (liveness_timeout_ms=86400000 answer_ms=3600000 "
         ")|!DSDN_JOIN|!DA_RPC_URL|!DSDN_S3_DATA|!DSDN_HOME|DSDN_ENV_FILE DSDN_FUND_NODES DSDN_INGRESS_APPS "
         "DSDN_INGRESS_RATE|DSDN_NODE_WATCH|keep their network|!script stop"},
        {"DSDN_OPERATORS=2 DSDN_PARAMETERS=answer_ms=5 DSDN_CAPACITY=1 DSDN_IDLE_MS=1 DSDN_MEMBERS=1 "
         "DSDN_PROTOCOL=1 DSDN_S3=1 DSDN_NODE_COMPUTE_LINUX=1 dev stop",
         0,
         "script stop operators=2 (liveness_timeout_ms=86400000 "
         "answer_ms=5)|DSDN_CAPACITY|DSDN_IDLE_MS|DSDN_MEMBERS|DSDN_PROTOCOL|DSDN_S3|DSDN_NODE_COMPUTE_LINUX|"
         "Its data stays"},
        {"dev clean --json", 0, "script clean|\"removed\":true"},
        {"BREAKS=stop dev stop", 2, "first last"},
        {"DOWN=playground dev status --json", 6,
         "\"playground\":null,\"coordinator\":\"http://127.0.0.1:2\",\"gateway\":\"http://"
         "localhost:3\",\"s3\":\"http://127.0.0.1:4\",\"da\":\"http://"
         "127.0.0.1:1\"|\"playground\",\"running\":false"},
        {"DOWN=* dev status", 2, "not running"},
        {"dev logs", 0, "!line1|devnet {9}line2|line6?"},
        {"dev logs devnet", 0, "line1\nline2"},
        {"dev logs s3 --json", 0, "\"lines\":[]"},
        {"DOWN=devnet dev shell -- true", 2, "not running"},
        {"DOWN=coordinator dev deploy", 2, "not running|!Deployed"},
        {"dev shell --json", 1, "no JSON form"},
        {"dev stop --follow", 1, "has no effect"},
        {"dev clean x", 1, "expected dev start"},
        {"dev logs a b", 1, "expected dev start"},
        {"dev playground d 65536", 1, "not a port"},
        {"DSDN_DEV=x{4096} dev status", 1, "too long"},
        {"DSDN_DEV=x{4096} dev deploy", 1, "too long"},
        {"dev status", 0, ""},
        {"dev logs devnet --json", 0, "\"lines\":[{\"process\":\"devnet\",\"text\":\"line1\"}"},
        {"dev logs devnet -f --json", 1, "no JSON form"},
        {"dev start x", 1, "expected dev start"},
        {"dev status x", 1, "expected dev start"},
        {"dev stop x", 1, "expected dev start"},
        {"dev playground d", 1, "expected dev start"},
        {"dev playground d x", 1, "not a port"},
        {"dev --json deploy", 1, "options must come after"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
    assert_int_equal(access(sub(&rig.home, ".dsdn-dev/devnet.log").text, F_OK), 0);
}

static void make_network(const char *name)
{
    const struct path dir = sub(&rig.home, name);
    assert_int_equal(mkdir(dir.text, 0700), 0);
    spew_private(sub(&dir, "devnet.log").text, "");
    spew_private(sub(&dir, "s3.env").text, "export AWS_REGION=r\nexport AWS_ACCESS_KEY_ID='k'\n");
}

static void a_dev_shell_leads_to_no_other_network(void **unused)
{
    static const struct command_line lines[] = {
        {"DSDN_DEV=net DSDN_JOIN=old DSDN_PUBLIC_DA=old DSDN_FALLBACK=old DSDN_TRUSTED_HEADER=old "
         "DSDN_TOKEN_FILE=old DSDN_S3_DATA=old DA_AUTH_TOKEN=old AWS_PROFILE=old AWS_SESSION_TOKEN=old "
         "AWS_ENDPOINT_URL_S3=old PATH=/usr/bin:/bin:dd SHELL=env dev shell",
         0,
         "!old\n|PATH=d:/usr/bin|DSDN_ENV_FILE=/dev/null|DSDN_DEV=/|net/user|DSDN_DA=http://"
         "127.0.0.1:1|DSDN_COORDINATOR_URL=http://127.0.0.1:2|DSDN_GATEWAY_URL=http://"
         "localhost:3|DSDN_S3_ENDPOINT=http://127.0.0.1:4|AWS_REGION=r\n|AWS_ACCESS_KEY_ID=k\n"},
        {"DSDN_DEV=net DOWN=gateway DSDN_GATEWAY_URL=old PATH=/usr/bin:/bin:d dev shell -- env", 0,
         "!DSDN_GATEWAY_URL|PATH=/usr/bin:/bin:d\n"},
        {"DSDN_DEV=net dev shell -- ./none", 2, "running ./none"},
    };
    (void)unused;
    make_network("net");
    RUN_LINES(lines, rig.home.text);
}

/* A shell passes for the coordinator of "live" until *fd is closed.  "stale" has the same process ID. */
static pid_t start_coordinator(int *fd)
{
    struct path home;
    int ends[2] = {-1, -1};
    char byte;
    make_network("live");
    make_network("stale");
    assert_true(realpath(rig.home.text, home.text) &&
                !socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends));
    pid_t pid = fork();
    if (!pid && !chdir(home.text) && dup2(ends[1], 0) == 0 && dup2(ends[1], 1) == 1)
        execl("/bin/sh", "sh", "-c",
              "for d in live stale; do echo $$ >$d/coordinator.pid; done; echo; read x",
              sub(&home, "live/coordinator").text, (char *)NULL);
    if (!pid) _exit(1);
    close(ends[1]);
    assert_int_equal(read(*fd = ends[0], &byte, 1), 1);
    return pid;
}

static void join_with(const char *user, const char *settings)
{
    const struct path dir = sub(&rig.home, user), home = sub(&dir, ".dsdn");
    assert_false(mkdir(dir.text, 0700) || mkdir(home.text, 0700));
    spew_private(sub(&home, settings).text, "");
}

static void a_running_dev_network_is_the_last_default(void **unused)
{
    static const struct command_line lines[] = {
        {"NO_HOME=1 DSDN_DEV=live address", 2, "using the development network|live/user"},
        {"NO_HOME=1 DSDN_DEV=live DSDN_DA= address", 2, "using the development network"},
        {"NO_HOME=1 DSDN_DEV=stale address", 2, "!development"},
        {"NO_HOME=1 DSDN_DEV=live HOME=toml address", 2, "!development"},
        {"NO_HOME=1 DSDN_DEV=live HOME=json address", 2, "!development"},
        {"NO_HOME=1 DSDN_DEV=live DSDN_COORDINATOR_URL=u address", 2, "!development"},
        {"NO_HOME=1 DSDN_DEV=live address BOB", 0, "!development"},
        {"NO_HOME=1 DSDN_DEV=live nonce --da u", 1, "!using the development"},
        {"NO_HOME=1 DSDN_DEV=live nonce --coordinator u", 1, "!using the development"},
        {"NO_HOME=1 DSDN_DEV=live run none --local", 2, "!development"},
        {"DSDN_DEV=live address", 0, "!development"},
        {"DSDN_DEV=live BREAKS=start dev start", 2, "!script stop|!starting"},
    };
    (void)unused;
    int fd;
    pid_t pid = start_coordinator(&fd);
    join_with("toml", "dsdn.toml");
    join_with("json", "genesis.json");
    RUN_LINES(lines, rig.home.text);
    static const struct command_line with_a_user[] = {
        {"NO_HOME=1 DSDN_DEV=live dev start", 0,
         "now use it|playground  http://127.0.0.1:5\n  dashboard   http://127.0.0.1:2\n  gateway     "
         "http://localhost:3\n  S3 {10}http://127.0.0.1:4"},
        {"NO_HOME=1 DSDN_DEV=live dev start --json", 0, "\"is_default\":true"},
        {"NO_HOME=1 DSDN_DEV=live HOME=toml dev start --json", 0, "\"is_default\":false"},
        {"NO_HOME=1 DSDN_DEV=live deploy site", 0, "gateway=saved"},
        {"NO_HOME=1 DSDN_DEV=live deploy site --gateway typed", 0, "gateway=typed"},
        {"DSDN_HOME=none DSDN_DEV=live dev logs job", 0, "logs of job gateway=http://localhost:3|stored"},
        {"DSDN_HOME=none DSDN_DEV=live dev deploy site", 0, "gateway=http://localhost:3"},
        {"SHELL= STDIN=script DSDN_DEV=live dev shell", 7, ""},
    };
    assert_int_equal(mkdir(sub(&rig.home, "live/user").text, 0700), 0);
    assert_int_equal(symlink("../../key", sub(&rig.home, "live/user/key").text), 0);
    assert_int_equal(symlink("../../genesis.json", sub(&rig.home, "live/user/genesis.json").text), 0);
    spew_private(
        sub(&rig.home, "live/user/network").text,
        "DSDN_DA=http://da.invalid\nDSDN_COORDINATOR_URL=http://c.invalid\nDSDN_GATEWAY_URL=saved\n");
    spew_private(sub(&rig.home, "script").text, "exit 7\n");
    RUN_LINES(with_a_user, rig.home.text);
    close(fd);
    assert_int_equal(waitpid(pid, NULL, 0), pid);
}

/* ---- deployments (docs/reference/deploy.md) ---- */

/* Its name is "site", "private", or else that of a program. */
static struct deployment deployment_of(const char *name)
{
    bool is_public = !strcmp(name, "site"), is_site = is_public || !strcmp(name, "private");
    struct deployment d = {.intent = {is_site ? INTENT_STATIC : INTENT_BATCH, INTENT_NORMAL,
                                      is_public ? INTENT_PUBLIC : INTENT_PRIVATE},
                           .time_ms = 36 * HOUR_MS,
                           .sent_files = 4,
                           .sent_bytes = 5,
                           .id = {0xab},
                           .workload = {is_site ? 0 : 0xcd},
                           .outcome = scripted("OUTCOME"),
                           .ending = "trapped",
                           .url = "http://site.invalid/"};
    d.spec = intent_compile(d.intent);
    if (!is_public) *d.url = 0;
    (void)snprintf(d.name, sizeof d.name, "%s", name);
    return d;
}

INSTEAD(int, deploy_project,
        (struct dsdn * a, const char *dir, const struct deploy_options *o, struct deployment *d,
         struct deploy_run *run, ERROR))
{
    TRACE("gateway=%s", or_dash(o->gateway));
    if (scripted("RENTED")) succeeds(agent_begin(a, AGENT_READS, why));
    *d = deployment_of(dir);
    const int rc = scripted_result(why);
    struct work_result *r = d->spec.site ? NULL : calloc(1, sizeof *r);
    if (!r) return rc;
    r->result = (struct dsdn_result){.output = (const uint8_t *)"answer\n",
                                     .output_len = 7,
                                     .log = (const uint8_t *)"note\n",
                                     .log_len = 5,
                                     .exited = true,
                                     .steps = 6,
                                     .failure = {.code = rc}};
    run->result = &r->result;
    return rc;
}

INSTEAD(int, deploy_find, (struct dsdn * a, const struct deploy_options *o, struct deployment *d, ERROR))
{
    (void)a;
    *d = deployment_of(o->name);
    return scripted_result(why);
}

INSTEAD(int, deploy_list,
        (struct dsdn * a, const struct deploy_options *o, struct deployment **list, size_t *cnt, ERROR))
{
    (void)a, (void)o;
    *list = calloc(*cnt = 3, sizeof **list);
    for (int i = 0; i < 3; i++) (*list)[i] = deployment_of((const char *[]){"job", "private", "site"}[i]);
    return scripted_result(why);
}

INSTEAD(int, client_names_find,
        (struct dsdn * a, const uint8_t *owner, const char *name, uint8_t object[32], uint32_t *row, ERROR))
{
    (void)a, (void)owner, (void)object, (void)row;
    return dsdn_fail(why, DSDN_E_NOT_FOUND, "no file %s", name);
}

INSTEAD(int, client_names_resolve,
        (struct dsdn * a, const uint8_t *owner, const char *name, uint8_t object[32], ERROR))
{
    return __wrap_client_names_find(a, owner, name, object, NULL, why);
}

INSTEAD(int, deploy_logs,
        (struct dsdn * a, const struct deploy_options *o, struct deploy_tail *tail, uint8_t **log,
         size_t *len, ERROR))
{
    (void)a, (void)why;
    TRACE("logs of %s gateway=%s", o->name, or_dash(o->gateway));
    if (tail) tail->open = true;
    *log = (uint8_t *)strdup("stored\n");
    *len = 7;
    return DSDN_OK;
}

/* Each letter of TAIL is a response: away, empty, a line, or a line after missed ones. */
INSTEAD(int, deploy_tail_next, (struct deploy_tail * tail, uint8_t **log, size_t *len, ERROR))
{
    char step = getenv("TAIL")[tail->position++];
    assert_null(rig.follower);
    *log = (uint8_t *)strdup("new\n");
    *len = step == 'e' ? 0 : 4;
    tail->missed = step == 'm';
    return step == 'a' ? DSDN_E_AGAIN : step ? DSDN_OK : dsdn_fail(why, DSDN_E_INTERRUPTED, "stopped");
}

INSTEAD(int, deploy_serve,
        (struct dsdn * a, const struct deploy_options *o, const struct deploy_serving *how,
         void (*ready)(void *, const char *), ERROR))
{
    (void)a;
    ready(o->self, "address");
    TRACE("serving %s port=%u space=%u", o->name, how->port, o->space);
    if (how->seed) TRACE("seed=%s time=%u", how->seed, (unsigned)how->start_s);
    return scripted_result(why);
}

static void deployments_are_reported(void **unused)
{
    static const struct command_line lines[] = {
        {"deploy site", 0, "Deployed!|http://site.invalid/|needs dsdn-ingress|!It is private"},
        {"deploy private", 0, "`dsdn open private`"},
        {"deploy job", 0, "answer|!note|!It is private"},
        {"deploy site --json", 0,
         "\"name\":\"site\",\"id\":\"ab0{62}\",\"url\":\"http|\"sent_files\":4,\"sent_bytes\":5|!exit_code|!"
         "\"outcome\""},
        {"FAILS=INCOMPLETE deploy job", 6, "note\nanswer|!Deployed"},
        {"FAILS=INCOMPLETE deploy job --json", 6,
         "\"sent_bytes\":5,|\"exit_code\":0,\"steps\":6,|\"log\":\"note\\n\",|\"output\":\"answer\\n\""},
        {"status", 0,
         "batch   private 1970-01-02T12:00:00Z|no result, workload cd0{14}\n|dsdn open "
         "private\n|http://site.invalid/\n"},
        {"FAILS=IO status --json", 0, "cannot be listed|\"deployments\":[{\"name\":\"job\""},
        {"FAILS=INTERRUPTED status", 5, ""},
        {"OUTCOME=1 status job", 0, "succeeded"},
        {"OUTCOME=2 status job --min-days 101", 6, "trapped"},
        {"status job --json", 0, "\"type\":\"deployment\",\"name\":\"job\""},
        {"status job --owner CAROL", 2, "no workload and no file"},
        {"FAILS=NOT_FOUND status job", 2, "no workload and no file"},
        {"FAILS=CHECKSUM status job", 4, "scripted failure"},
        {"logs job --json", 0, "\"log\":\"stored\\n\""},
        {"FAILS=NOT_FOUND logs job", 2, "no deployment has that name"},
        {"TAIL=aalam logs site -f", 5,
         "again\nnew\nwarning: the gateway|!again\nwarning: the gateway|has them\nnew|!stored"},
        {"TAIL=lel logs site -f --json", 5, "{\"log\":\"new\\n\"}\n{\"log\":\"new\\n\"}|!may be missing"},
        {"open site --seed s --time 5", 0, "seed=s time=5"},
        {"open site --port 7 --space 2 --json", 0, "\"url\":\"address\"|}\nserving site port=7 space=2"},
        {"why 1{64}", 2, "no object, workload"},
        {"why x", 2, "no file x"},
        {"why BOB --json", 0, "\"lease\""},
        {"why NODE --json", 0, "\"node\"|!\"lease\""},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
}

static void projects_are_created_and_linked(void **unused)
{
    static const struct command_line lines[] = {
        {"init --template web-app x/y --json", 0,
         "\"path\":\"x/y/README.md\"|\"template\":\"web-app\",\"folder\":\"x/y\""},
        {"init --template storage-only x/y", 2, "nothing was written"},
        {"init --template web", 1, "no template web"},
        {"init --template web-app x{4090}", 1, "too long"},
        {"link m.wasm -o linked --json", 0, "\"module_file\":\"linked\",\"program\":null,\"size\"|!larger"},
        {"link linked -o checked --check --json", 0, "\"program\":\""},
        {"STDOUT=piped link m.wasm -o piped --check", 0, ""},
        {"link a -o none", 4, ""},
    };
    (void)unused;
    spew(sub(&rig.home, "m.wasm").text, EMPTY_WASI_PROGRAM, sizeof EMPTY_WASI_PROGRAM - 1);
    RUN_LINES(lines, rig.home.text);
    struct stat linked, piped;
    assert_int_equal(stat(sub(&rig.home, "linked").text, &linked), 0);
    assert_int_equal(stat(sub(&rig.home, "piped").text, &piped), 0);
    assert_int_equal(piped.st_size, linked.st_size);
}

/* ---- dsdn init ---- */

INSTEAD(int, offer_genesis,
        (const char *from, const char *pinned, struct dsdn_buffer *text, struct dsdn_genesis *genesis, ERROR))
{
    TRACE("asked %s pinned=%s", from, or_dash(pinned));
    if (strstr(from, "//bad.")) return scripted_result(why);
    return __real_offer_genesis("genesis.json", NULL, text, genesis, why);
}

INSTEAD(int, offer_read, (const struct offer_source *source, struct offer *offer, ERROR))
{
    (void)why;
    if (strstr(source->url, "//bad.")) return DSDN_E_IO;
    if (!scripted("FOREIGN")) memcpy(offer->genesis, chain.log.genesis.hash, 32);
    (void)snprintf(offer->public_da, sizeof offer->public_da, "%s", or_dash(getenv("OFFER")));
    return DSDN_OK;
}

static void init_takes_only_a_plain_url_from_the_coordinator(void **unused)
{
    static const struct command_line lines[] = {
        {"OFFER=https://o.invalid init --home h1 http://c.invalid --json", 0,
         "read from https://o.invalid|is unverified|\"genesis_unverified\":true|!light node"},
        {"OFFER=https://o.invalid FOREIGN=1 init --home h2 http://c.invalid", 0,
         "light node at http://127.0.0.1:26658"},
        {"OFFER=https://o.invalid/$x init --home h3 http://c.invalid", 0, "light node"},
        {"OFFER=https://o.invalid/\177 init --home h4 http://c.invalid", 0, "light node"},
        {"OFFER=https://u:p@o.invalid init --home h5 http://c.invalid", 0, "light node"},
        {"OFFER=https://o.invalid init --home h6 http://c.invalid --token-file t", 0,
         "light node|the token file /"},
        {"OFFER=https://o.invalid init --home h7 http://c.invalid --da http://d.invalid --genesis-hash x", 0,
         "pinned=x|genesis hash|!unverified|!Celestia is read"},
        {"init --home h8 http://c.invalid --da http://d.invalid --genesis g", 0, "!genesis hash"},
        {"init --home h9 http://c.invalid --genesis http://g.invalid", 0, "is unverified"},
        {"init --home h10 http://c.invalid --da x", 1, "--da"},
        {"init --home h11 http://c.invalid --token-file \"t", 1, "quotation mark"},
        {"FAILS=IO init --home i http://bad.invalid,http://c.invalid", 0, "asked http://c.invalid/genesis"},
        {"FAILS=IO OFFER=https://o.invalid init --home k http://bad.invalid,http://c.invalid", 0,
         "read from https://o.invalid"},
        {"OFFER=https://o.invalid/~x init --home l http://c.invalid --genesis g", 0,
         "read from https://o.invalid/~x|!unverified"},
        {"FAILS=IO init --home m http://bad.invalid", 2, "scripted failure"},
        {"FAILS=CHECKSUM init --home j http://bad.invalid,http://c.invalid", 4, "!c.invalid"},
    };
    (void)unused;
    RUN_LINES(lines, rig.home.text);
    static const char saved[] =
        "DSDN_COORDINATOR_URL=\"http://c.invalid\"\nDSDN_PUBLIC_DA=\"https://o.invalid\"\n";
    size_t len;
    uint8_t *settings = slurp(sub(&rig.home, "h1/network").text, &len);
    assert_int_equal(len, strlen(saved));
    assert_memory_equal(settings, saved, len);
    free(settings);
}

static void drafts_keep_their_options(void **unused)
{
    static const struct command_line lines[] = {
        {"draft event --genesis genesis.json --author ALICE --nonce 7 --valid-until 987", 0, "987"},
        {"draft event --genesis genesis.json --author ALICE --nonce 7 -o draft --json", 0,
         "\"nonce\":\"7\",\"events\":1,\"draft_file\":\"draft\""},
        {"draft event --genesis genesis.json", 1, "needs --genesis and --author"},
        {"approve draft --key @CAROL", 1, "Add --yes"},
        {"approve draft --key @CAROL --yes", 3, "no event needs"},
        {"sign draft --key @ALICE -o bundle --json", 0,
         "\"nonce\":\"7\",\"events\":1,\"bundle_file\":\"bundle\""},
        {"STDIN=draft sign - --key @ALICE --with @CAROL -o piped --json", 0, "\"nonce\":\"7\""},
        {"NEEDED=1 approve draft --key @CAROL --yes --json", 0,
         "approved by CAROL|\"genesis\":\"<GENESIS>\",\"author\":\"<ALICE>\"|\"draft\":"},
        {"sign draft --key @ALICE --with @CAROL --with @DAVE -o signed", 0,
         "approved by CAROL\napproved by DAVE"},
        {"sign event --key @DAVE --genesis genesis.json --json", 0, "\"author\":\"<DAVE>\",\"nonce\":\"1\""},
        {"sign /dev/zero --key @ALICE", 4, "has more than"},
        {"sign absent --key @ALICE", 2, "reading absent"},
        {"sign draft --key @ALICE --with none", 2, "none"},
        {"sign event --key @ALICE --protocol 5.0.0", 1, "--genesis is needed"},
        {"sign d --key @ALICE", 2, "reading d"},
    };
    (void)unused;
    char event[256];
    (void)snprintf(event, sizeof event,
                   "{\"type\":\"NodeRetiring\",\"payload\":{\"node_id\":\"%s\",\"retiring\":1}}",
                   expand("NODE"));
    spew_private(sub(&rig.home, "event").text, event);
    RUN_WITH_KEYS(lines);
}

INSTEAD(int, playground_serve, (const struct playground_options *o, ERROR))
{
    TRACE("home=%s data=%s log=%s bin=%s port=%u", o->home, o->data, o->log, o->bin, o->port);
    o->ready("address");
    return scripted_result(why);
}

INSTEAD(int, dsdn_wasi_link_as,
        (struct dsdn_view module, const struct dsdn_wasi_link_options *how, struct dsdn_wasi_linked *out,
         ERROR))
{
    if (!scripted("SIZE")) return __real_dsdn_wasi_link_as(module, how, out, why);
    TRACE("reserve=%u", how->reserve_bytes);
    out->len = scripted("SIZE");
    out->module = calloc(out->len + 1, 1);
    return DSDN_OK;
}

INSTEAD(uint32_t, dsdn_draft_approve, (struct dsdn_draft * d, const struct dsdn_sign_key *key))
{
    TRACE("approved by %s", who(key->public_key));
    return scripted("NEEDED") ? 1 : __real_dsdn_draft_approve(d, key);
}

/* With RENTED, the space has the rent of its owner. */
INSTEAD(struct dsdn_rent_outlook, client_rent_outlook, (const struct dsdn *a, const uint8_t owner[32]))
{
    return __real_client_rent_outlook(a, scripted("RENTED") ? rig_key(BOB) : owner);
}

static void the_playground_and_the_linker_get_their_options(void **unused)
{
    static const struct command_line lines[] = {
        {"DSDN_DEV=/n dev playground builds 65535", 0,
         "home=/n/user data=builds log=/n/coordinator/log bin=d port=65535\n{\"url\":\"address\"}\n"},
        {"SIZE=4194304 link wasi -o /dev/null --reserve 3 --json", 0,
         "reserve=3145728|\"size\":4194304|!large"},
        {"link bare -o none", 1, "needs no linking|(file bare)"},
        {"RENTED=1 deploy site --space 1", 0, "data is deleted on 1970-04-11"},
        {"RENTED=1 deploy site --space 2", 0, "!in all, but"},
        {"SUBJECTS=1 deploy job", 0, "subject object ab0{62}|!subject workload"},
        {"SUBJECTS=1 status job", 0, "subject object ab0{62}"},
        {"FULL=1 deploy job", 2, "writing standard output"},
        {"open site", 0, "address\nserving site|!summary"},
    };
    (void)unused;
    /* (module (memory 1) (func (export "dsdn_run") (result i32) i32.const 0)) */
    static const uint8_t bare[] =
        "\0asm\1\0\0\0\1\5\1\x60\0\1\x7f\3\2\1\0\5\3\1\0\1\7\14\1\10dsdn_run\0\0\12\6\1\4\0\x41\0\13";
    spew(sub(&rig.home, "bare").text, bare, sizeof bare - 1);
    spew(sub(&rig.home, "wasi").text, EMPTY_WASI_PROGRAM, sizeof EMPTY_WASI_PROGRAM - 1);
    RUN_WITH_KEYS(lines);
}

int __wrap_main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(dev_manages_its_processes),
        cmocka_unit_test(a_dev_shell_leads_to_no_other_network),
        cmocka_unit_test(a_running_dev_network_is_the_last_default),
        cmocka_unit_test(deployments_are_reported),
        cmocka_unit_test(projects_are_created_and_linked),
        cmocka_unit_test(init_takes_only_a_plain_url_from_the_coordinator),
        cmocka_unit_test(the_playground_and_the_linker_get_their_options),
        cmocka_unit_test(drafts_keep_their_options),
    };
    return cmocka_run_group_tests(tests, set_up, rig_end);
}
