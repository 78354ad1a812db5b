/* link: dsdn_sdk_objects --wrap=dsdn_put_file --wrap=client_get_file --wrap=dsdn_delete_file
 --wrap=dsdn_get_status --wrap=dsdn_submit_events --wrap=client_run_on_terms --wrap=dsdn_get_result
 --wrap=dsdn_free_result --wrap=deploy_find --wrap=deploy_project --wrap=deploy_list --wrap=deploy_describe
 --wrap=dsdn_open --wrap=dev_default_home --wrap=clock_ticks --wrap=clock_time --wrap=clock_sleep
 --wrap=dsdn_engine_apply --wrap=follower_open --wrap=follower_close --wrap=follower_catch_up
 --wrap=follower_turn --wrap=follower_state --wrap=dsdn_follow_status --wrap=dsdn_follow_sync
 --wrap=dsdn_follow_store --wrap=client_outage_open --wrap=client_outage_turn --wrap=client_outage_report
 --wrap=coordinators_discover --wrap=submission_start --wrap=submission_poll --wrap=submission_end
 --wrap=sdk_load_isal */
/* What the SDK passes on to the client, and what it makes of the results (docs/reference/sdk.md). */
#include "tests/support/client_rig.h"

#include "products/compute/client/deploy/deploy.h"
#include "products/storage/client/files/get.h"
#include "products/compute/client/work/job.h"
#include "products/compute/client/work/privacy.h"
#include "client/dev/dev.h"
#include "roles/work/queries.h"
#include "tests/support/sdk_call.h"

static struct {
    int rc; /* of each function */
    struct dsdn_result result;
    uint32_t copies_wanted;
    uint8_t workload[32];

    struct dsdn_put_options put;
    struct dsdn_get_options get;
    struct dsdn_run_options run;
    struct deploy_options deploy;
    char folder; /* the first letter of the run's first one */
    char on[16]; /* the last one */
    uint8_t key[32]; /* the last reader, or the owner */
    char bytes[8];
    bool soft;
} mock;

INSTEAD(int, dsdn_put_file, (struct dsdn * a, const struct dsdn_put_options *o, uint8_t object[32], ERROR))
{
    (void)a, (void)why;
    mock.put = *o;
    if (o->reader_cnt) memcpy(mock.key, o->readers + (size_t)32 * (o->reader_cnt - 1), 32);
    memset(object, 0xab, 32);
    return o->read ? o->read(o->self, 1, mock.bytes, 3) : mock.rc;
}

INSTEAD(int, client_get_file,
        (struct dsdn * a, const struct dsdn_get_options *o, struct kept_sessions **,
         struct dsdn_file_info *info, ERROR))
{
    (void)a, (void)why;
    mock.get = *o;
    memcpy(mock.key, o->owner, 32);
    *info = (struct dsdn_file_info){.type = "text/plain", .is_public = true};
    for (int i = 0; o->write && i < 2; i++) assert_int_equal(o->write(o->self, "ab", 2), 0);
    return mock.rc;
}

INSTEAD(int, dsdn_delete_file, (struct dsdn * a, const struct dsdn_delete_options *o, ERROR))
{
    (void)a, (void)why;
    assert_string_equal(o->file, "a");
    for (int i = 0; i <= o->all_versions; i++) o->deleted(o->self, mock.key);
    return mock.rc;
}

INSTEAD(int, dsdn_get_status,
        (struct dsdn * a, const struct dsdn_status_options *o, struct dsdn_file_status *status, ERROR))
{
    (void)a, (void)why;
    assert_string_equal(o->file, "a");
    status->wanted = mock.copies_wanted;
    return mock.rc;
}

INSTEAD(int, dsdn_submit_events,
        (struct dsdn * a, const char *json, size_t len, struct dsdn_submitted *sent, ERROR))
{
    (void)json, (void)why;
    mock.soft = a->soft.promise.held = a->soft.suffices;
    sent->nonce = len;
    return mock.rc;
}

INSTEAD(int, client_run_on_terms,
        (struct dsdn * a, const struct dsdn_run_options *o, const struct work_terms *terms, uint8_t workload[32], ERROR))
{
    (void)a, (void)why;
    assert_true(o->is_public && !terms->privacy);
    mock.run = *o;
    if (o->folder_cnt) mock.folder = **o->folders;
    memcpy(workload, mock.workload, 32);
    return mock.rc;
}

INSTEAD(int, dsdn_get_result,
        (struct dsdn * a, const uint8_t workload[32], bool store, struct dsdn_result **result, ERROR))
{
    (void)a, (void)why;
    assert_true(workload[0] == 0xab && !store);
    *result = &mock.result;
    return mock.rc;
}

INSTEAD(void, dsdn_free_result, (struct dsdn_result * result))
{
    (void)result;
}

INSTEAD(int, deploy_find, (struct dsdn * a, const struct deploy_options *o, struct deployment *d, ERROR))
{
    (void)a, (void)why;
    mock.deploy = *o;
    (void)snprintf(d->name, sizeof d->name, "%s", o->name);
    return mock.rc;
}

INSTEAD(int, deploy_project,
        (struct dsdn * a, const char *dir, const struct deploy_options *o, struct deployment *d,
         struct deploy_run *run, ERROR))
{
    static const char *const stages[] = {"'building','percent':0", "'uploading','percent':20",
                                         "'submitting','percent':70", "'running','percent':80"};
    (void)snprintf(mock.on, sizeof mock.on, "%s", o->privacy ? o->privacy->on[o->privacy->on_cnt - 1] : "");
    for (enum deploy_stage s = DEPLOY_BUILDING; s <= DEPLOY_WAITING; s++) {
        o->stage(o->self, s, "");
        assert_true(progress_has(stages[s]));
    }
    static struct dsdn_result result;
    result = (struct dsdn_result){.output = (const uint8_t *)dir, .output_len = strlen(dir), .log = (const uint8_t *)"log", .log_len = 3};
    *run = (struct deploy_run){.result = &result};
    return __wrap_deploy_find(a, o, d, why);
}

INSTEAD(int, deploy_list,
        (struct dsdn * a, const struct deploy_options *o, struct deployment **list, size_t *cnt, ERROR))
{
    (void)a, (void)o, (void)why;
    *cnt = 2;
    *list = mock.rc ? NULL : calloc(2, sizeof **list);
    if (*list) (*list)[1].name[0] = 'b';
    return mock.rc;
}

INSTEAD(void, deploy_describe, (const struct deployment *d, struct dsdn_text *t))
{
    dsdn_text_member_string(t, "name", d->name);
}

/* The client is on the rig's network, whatever it is asked to join. */
/* This program may export gf_mul, which leads to RTLD_DEEPBIND, and AddressSanitizer forbids that. */
INSTEAD(int, sdk_load_isal, (ERROR))
{
    (void)why;
    return DSDN_OK;
}

INSTEAD(int, dsdn_open, (const struct dsdn_options *options, struct dsdn **client, ERROR))
{
    const struct path genesis = sub(&rig.home, "genesis.json");
    struct dsdn_options o = *options;
    (void)snprintf(mock.bytes, sizeof mock.bytes, "%s", o.join ? o.join : "");
    o.join = NULL;
    o.genesis_file = genesis.text;
    o.coordinator = rig.options.coordinator;
    o.da = rig.options.da;
    return __real_dsdn_open(&o, client, why);
}

INSTEAD(bool, dev_default_home, (char *home, size_t cap))
{
    return snprintf(home, cap, "new") > 0;
}

static int set_up(void **unused)
{
    (void)unused;
    rig_begin();
    rent_open(&chain, (struct chain_options){.version = NEWEST_MAJOR});
    sdk_callbacks(&sdk, &rig.options);
    rig_become(BOB);
    sdk.client = rig.client;
    memset(&mock, 0, sizeof mock);
    return chdir(rig.home.text);
}

static int tear_down(void **unused)
{
    forget_call();
    free(sdk.gateway);
    sdk.gateway = NULL;
    return rig_end(unused);
}

/* Replaces each @ with CAROL's key. */
static const char *with_key(const char *text)
{
    static char out[1024];
    for (char *at = out; *text; text++)
        at += *text == '@' ? sprintf(at, "'%s'", hex_of(rig_key(CAROL), 64)) : sprintf(at, "%c", *text);
    return out;
}

static int connect_to(const char *options)
{
    dsdn_close(rig.client);
    free(sdk.gateway);
    sdk.client = NULL;
    sdk.gateway = NULL;
    int rc = call("connect", options);
    rig.client = sdk.client;
    return rc;
}

static void options_come_before_the_environment_and_the_home(void **unused)
{
    (void)unused;
    assert_false(setenv("HOME", rig.home.text, 1) || setenv("DSDN_HOME", "", 1) ||
                 setenv("DSDN_SPACE", "65535", 1) || unsetenv("DSDN_GATEWAY_URL"));
    reports(NOT_FOUND, "there is no home new", connect_to("{'home':'new'}"));
    reports(IO, "opening", connect_to("{'home':'key-2/new'}"));
    reports(NOT_FOUND, "creating", connect_to("{'home':'a/b','join':'net'}"));
    returns(hex_of(rig_key(BOB), 64),
            connect_to("{'home':'new','join':'net','key_file':'key-2','timeout':7,'gas_price':8}"));
    assert_true(sdk.space == 65535 && sdk.client->timeout_ms == 7000 && sdk.client->options.gas_price == 8 &&
                sdk.client->options.use_environment);
    assert_true(result_has(hex_of(chain.log.genesis.hash, 64)) && !sdk.gateway &&
                strcmp(mock.bytes, "net") == 0);
    reports(NOT_FOUND, "dsdn init", connect_to("{'home':'new'}"));
    returns("/new'", connect_to("{'home':'new','join':'net'}"));
    returns("/.dsdn'", connect_to("{'join':'net'}"));
    spew_private("new/network", "DSDN_GATEWAY_URL=saved\n");
    returns("using the development network", connect_to("{}"));
    assert_string_equal(sdk.gateway, "saved");
    assert_false(setenv("DSDN_HOME", ".dsdn", 1) || setenv("DSDN_GATEWAY_URL", "variable", 1));
    returns("/.dsdn'", connect_to("{}"));
    assert_true(strcmp(sdk.gateway, "variable") == 0 && !result_has("warnings"));
    returns("/new'", connect_to("{'home':'new','gateway':'option','space':3}"));
    assert_true(strcmp(sdk.gateway, "option") == 0 && sdk.space == 3);
    rig.follower_code = DSDN_E_PROOF;
    reports(PROOF, "follower", connect_to("{}"));
    for (int i = 0; i < 2; i++) {
        assert_false(setenv("DSDN_SPACE", i ? "65536" : "1x", 1));
        reports(USAGE, "DSDN_SPACE", connect_to("{}"));
    }
}

static void balances_are_read_and_only_send_is_soft(void **unused)
{
    (void)unused;
    rig_transfer(ALICE, rig_key(CAROL), 7);
    returns("'balance':'100000000000'", call("balance", "{}"));
    returns("'balance':'100000000007','tokens':'1000.00000007'", call("balance", with_key("{'owner':@}")));
    assert_true(result_has(with_key("'owner':@")));
    reports(USAGE, "owner", call("balance", "{'owner':'me'}"));
    reports(USAGE, "needs the peer network", call_with("send", "{'soft':true}", "[]"));
    returns("'nonce':'2'", call_with("send", "{}", "[]"));
    rig.client->peers.peering.joined = true;
    returns("soft", call_with("send", "{'soft':true}", "[]"));
    assert_true(mock.soft && !rig.client->soft.suffices);
}

static void file_options_are_passed_on(void **unused)
{
    (void)unused;
    returns("abab','name':'a','size':5,'public':false",
            call_with(
                "upload",
                with_key(
                    "{'name':'a','type':'t','cipher':'aes','copies':2,'days':9,'readers':[@,@,@,@,@,@,@,@]}"),
                "hello"));
    assert_true(*mock.put.type == 't' && *mock.put.cipher == 'a' && mock.put.copies == 2 &&
                mock.put.days == 9 && mock.put.reader_cnt == 8);
    assert_true(strcmp(mock.bytes, "ell") == 0 && dsdn_equal32(mock.key, rig_key(CAROL)));
    reports(USAGE, "at most 8 readers",
            call("upload", with_key("{'name':'a','readers':[@,@,@,@,@,@,@,@,@]}")));
    reports(USAGE, "a reader", call("upload", with_key("{'name':'a','readers':['me',@]}")));
    spew_private("file", "abc");
    returns("'name':'file','size':3,'public':true",
            call("upload", "{'path':'./file','public':true,'erasure':'3+2'}"));
    assert_true(mock.put.is_public && mock.put.erasure_data == 3 && mock.put.erasure_parity == 2);

    returns("'media_type':'text/plain','public':true",
            call("download", "{'name':'a','offset':2,'length':4}"));
    assert_true(bytes_are("data", "abab") && *mock.get.file == 'a' && mock.get.offset == 2 &&
                mock.get.len == 4 && !mock.get.replace && dsdn_equal32(mock.key, rig_key(BOB)));
    returns("", call("download", with_key("{'name':'a','path':'p','replace':true,'owner':@}")));
    assert_true(bytes_are("data", "") && *mock.get.path == 'p' && mock.get.replace &&
                dsdn_equal32(mock.key, rig_key(CAROL)));
    returns("{'deleted':1}", call("remove", "{'name':'a'}"));
    returns("{'deleted':2}", call("remove", "{'name':'a','all':true}"));

    mock.rc = DSDN_E_INCOMPLETE;
    reports(INCOMPLETE, "", call("upload", "{'path':'file'}"));
    reports(INCOMPLETE, "", call("download", "{'name':'a'}"));
    assert_true(bytes_are("data", ""));
    reports(INCOMPLETE, "", call("status", "{'file':'a'}"));
    mock.copies_wanted = 3;
    returns("'erasure':null}", call("status", "{'file':'a'}"));
    mock.rc = DSDN_E_IO;
    reports(IO, "", call("status", "{'file':'a'}"));
}

static void run_options_are_passed_on(void **unused)
{
    const struct dsdn_run_options *o = &mock.run;
    (void)unused;
    assert_true(mkdir("d", 0700) == 0 && mkdir("e", 0700) == 0);
    returns(
        "'id':",
        call_with(
            "run",
            "{'audience':'public','program':'p','nodes':2,'steps':3,'seconds':4,'processes':5,'memory':6,'max_fee':7,'copies':8,"
            "'days':9,'time':10,'seed':'s','args':['a','b','c'],'env':{'E':''},'dirs':['d','e']}",
            "in"));
    assert_true(o->nodes == 2 && o->steps == 3 && o->seconds == 4 && o->processes == 5 && o->memory_mb == 6 &&
                o->max_fee == 7 && o->copies == 8 && o->days == 9 && o->start_s == 10);
    assert_true(*o->program == 'p' && *o->seed == 's' && **o->arguments == 'a' && **o->environment == 'E' &&
                mock.folder == 'd');
    assert_true(o->argument_cnt == 3 && o->environment_cnt == 1 && o->folder_cnt == 2 && o->input_bytes &&
                o->input_len == 2);
    for (int i = 0; i < 4; i++) {
        mock.rc = i & 1 ? DSDN_E_IO : DSDN_OK;
        mock.workload[0] = i & 2;
        assert_int_equal(call("run", "{'audience':'public','program':'p','input_path':'i'}"), mock.rc);
        assert_true(*o->input == 'i' && !o->input_bytes && result_has("may still run") == (i == 3));
    }
}

static void a_run_with_a_secret_is_refused_unless_it_is_allowed(void **unused)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    static struct dsdn unopened;
    static const char key[] = "-----BEGIN PRIVATE KEY-----";
    const struct dsdn_run_options run = {
        .struct_size = sizeof run, .program = "p", .input_bytes = key, .input_len = strlen(key), .is_public = true};
    uint8_t workload[32];
    (void)unused;
    assert_int_equal(dsdn_run_workload(&unopened, &run, workload, &why), DSDN_E_USAGE);
    assert_true(strstr(why.message, "the input: it seems to hold keys") && strstr(why.message, "allow_secrets"));
    mock.run.program = NULL;
    reports(USAGE, "allow_secrets", call_with("run", "{'audience':'public','program':'p'}", key));
    assert_null(mock.run.program);
    returns("", call_with("run", "{'audience':'public','program':'p','allow_secrets':true}", key));
    assert_true(mock.run.allow_secrets);
}

static void options_must_suit_the_audience_and_the_program(void **unused)
{
    (void)unused;
    mock.run.program = NULL;
    reports(USAGE, "must say who may read the run", call("run", "{'program':'p'}"));
    reports(USAGE, "is for private runs", call("run", "{'audience':'public','program':'p','on':['any']}"));
    reports(USAGE, "is for runs on nodes", call("run", "{'audience':'local','program':'p','nodes':2}"));
    assert_null(mock.run.program);
    reports(USAGE, "is for scripts and images", call("run", "{'audience':'public','program':'p.wasm','mode':'fast'}"));
    reports(USAGE, "is for Python scripts", call("run", "{'audience':'public','program':'oci:p','requirements':'r'}"));
    reports(USAGE, "must be exact or fast", call("run", "{'audience':'public','program':'oci:p','mode':'slow'}"));
}

static struct dsdn_row_workload *add_workload(void)
{
    succeeds(dsdn_table_reserve(&rig_state()->tables[dsdn_TABLE_workload], 1, no_error()));
    struct dsdn_row_workload *w =
        dsdn_workload_edit(rig_state(), dsdn_workload_insert(rig_state(), (const uint8_t[32]){0xab}));
    memcpy(w->submitter, rig_key(BOB), 32);
    w->kind = DSDN_WORK_WASM;
    dsdn_state_settle(rig_state());
    return w;
}

static void waiting_times_out_in_each_state_and_checks_the_result(void **unused)
{
    struct dsdn_row_workload *w = add_workload();
    (void)unused;
    assert_int_equal(call("wait", "{'workload':'ab'}"), SDK_LATER);
    rig.ticks += 10000;
    assert_true(resume_call() == SDK_LATER && progress_has("'queued','percent':10"));
    w->state = DSDN_WORK_ASSIGNED;
    rig.ticks++;
    assert_true(resume_call() == SDK_LATER && progress_has("'running','percent':40"));
    w->state = DSDN_WORK_QUEUED;
    assert_true(resume_call() == SDK_LATER && progress_has("'queued','percent':40"));
    rig.ticks += 10001;
    reports(INCOMPLETE, "still queued", resume_call());

    w->state = DSDN_WORK_DONE;
    mock.result = (struct dsdn_result){(const uint8_t *)"output", (const uint8_t *)"log", .output_len = 6,
                                       .log_len = 3};
    returns("00','succeeded':true", call("wait", "{'workload':'ab'}"));
    dsdn_fail(&mock.result.failure, DSDN_E_INCOMPLETE, "status 7");
    reports(INCOMPLETE, "status 7", call("wait", "{'workload':'ab'}"));
    assert_true(bytes_are("output", "output") && bytes_are("log", "log"));
    returns("'succeeded':false", call("wait", "{'workload':'ab','check':false}"));
    mock.result.failure.code = DSDN_E_PROOF;
    reports(PROOF, "", call("wait", "{'workload':'ab','check':false}"));
    reports(INCOMPLETE, "has ended", call("cancel", "{'workload':'ab'}"));
    w->state = DSDN_WORK_CANCELLED;
    returns("'state':'cancelled'", call("cancel", "{'workload':'ab'}"));
    mock.rc = DSDN_E_IO;
    reports(IO, "", call("wait", "{'workload':'ab'}"));
}

static void deployments_and_workloads_have_a_status(void **unused)
{
    (void)unused;
    add_workload();
    sdk.space = 4;
    sdk.gateway = strdup("gateway");
    returns("{'name':'n'}", call("deploy", "{'path':'folder','name':'n','days':9,'public':true}"));
    assert_true(mock.deploy.space == 4 && mock.deploy.days == 9 && mock.deploy.is_public &&
                mock.deploy.gateway == sdk.gateway);
    assert_true(!mock.deploy.privacy && !mock.deploy.ask);
    returns("{'name':'n'}", call("deploy", "{'path':'folder','name':'n','on':['recommended','12345678']}"));
    assert_string_equal(mock.on, "12345678");
    assert_true(bytes_are("output", "folder") && bytes_are("log", "log"));
    returns("{'name':'d'}", call("status", "{'deployment':'d'}"));
    returns("{'deployments':[{'name':''},{'name':'b'}],'workloads':[{'id':'ab00", call("status", "{}"));
    mock.rc = DSDN_E_IO;
    reports(IO, "", call("status", "{}"));
    returns("'state':'queued'", call("status", "{'workload':'ab'}"));
    reports(NOT_FOUND, "", call("status", "{'workload':'cd'}"));
}

static void progress_stays_within_its_stage_and_a_hundred_warnings_are_kept(void **unused)
{
    (void)unused;
    agent_warn(rig.client, "between calls");
    agent_progress(rig.client, &(struct dsdn_progress){.done = 0});
    assert_false(rig.options.cancelled(&sdk));
    add_workload();
    assert_int_equal(call("wait", "{'workload':'ab'}"), SDK_LATER);
    sdk_stage(sdk.current, "queued", 10, 50);
    agent_progress(rig.client, &(struct dsdn_progress){.done = 5});
    assert_true(progress_has("'percent':10,'done':5,'total':0,'text':''"));
    agent_progress(rig.client, &(struct dsdn_progress){.done = 5, .total = 2});
    agent_info(rig.client, "news");
    assert_true(progress_has("'percent':50,'done':5,'total':2,'text':'news'"));
    sdk_give(sdk.current, "data", "x", 1, NULL);
    assert_true(bytes_are("data", ""));
    for (int i = 1; i <= 101; i++) agent_warn(rig.client, "%d", i);
    rig.ticks += MINUTE_MS;
    reports(INCOMPLETE, "'99','100']", resume_call());
}

static void failures_of_the_client_are_passed_on_with_their_stage(void **state)
{
    static const char *const cases[][4] = {
        {"send", "{}", "[]", "'submitting','percent':0"},
        {"upload", "{'path':'key-2'}", "", "'uploading','percent':95"},
        {"download", "{'name':'a'}", "", "'downloading','percent':99"},
        {"remove", "{'name':'a'}", "", "'starting'"},
        {"run", "{'audience':'public','program':'p'}", "", "'submitting','percent':50"},
        {"wait", "{'workload':'ab'}", "", "'downloading','percent':99"},
        {"deploy", "{'path':'p','name':'n'}", "", "'running','percent':80"},
        {"status", "{'deployment':'d'}", "", "'starting'"}};
    (void)state;
    add_workload()->state = DSDN_WORK_DONE;
    reports(NOT_FOUND, "", call("upload", "{'path':'none'}"));
    mock.rc = DSDN_E_IO;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        reports(IO, "'code':'IO'", call_with(cases[i][0], cases[i][1], cases[i][2]));
        agent_progress(rig.client, &(struct dsdn_progress){.done = 1, .total = 1});
        if (!progress_has(cases[i][3])) fail_msg("%s: %s", cases[i][0], dsdn_sdk_progress(sdk.current));
    }
    mock.rc = DSDN_OK;
    rig.follower_code = DSDN_E_PROOF;
    reports(PROOF, "", call("balance", "{}"));
    reports(PROOF, "", call("status", "{}"));
    reports(PROOF, "", call("wait", "{'workload':'ab'}"));
    reports(PROOF, "", call("cancel", "{'workload':'ab'}"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(options_come_before_the_environment_and_the_home),
        TEST(balances_are_read_and_only_send_is_soft),
        TEST(file_options_are_passed_on),
        TEST(run_options_are_passed_on),
        TEST(a_run_with_a_secret_is_refused_unless_it_is_allowed),
        TEST(options_must_suit_the_audience_and_the_program),
        TEST(waiting_times_out_in_each_state_and_checks_the_result),
        TEST(deployments_and_workloads_have_a_status),
        TEST(progress_stays_within_its_stage_and_a_hundred_warnings_are_kept),
        TEST(failures_of_the_client_are_passed_on_with_their_stage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
