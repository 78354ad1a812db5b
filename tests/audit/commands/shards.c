/* `dsdn-replay shard`: the files of docs/formats/shard.md, how a log is divided, and what the merge believes. */
#include "tests/audit/commands/rig.h"

#include "products/audit/shard/shard.h"
#include "log/key_file.h"

#define PLAN_TAG   "dsdn/shard-plan/1"
#define RESULT_TAG "dsdn/shard-result/1"

#define PLANNING(source, ...) OPTIONS(.arguments = {{"plan", source}, 2}, .output = "p", .require = "authorised", __VA_ARGS__)
#define TASK(number, ...)     OPTIONS(.arguments = {{"run", "p", #number}, 3}, __VA_ARGS__)
#define MERGING(...)          OPTIONS(.arguments = {{"merge", "p"}, 2}, .json = true, .require = "authorised", __VA_ARGS__)

static char plan_id[65];

/* Makes `last.json` the first line of a file. */
static void look_at(const char *path)
{
    forget_last();
    last.json = json_loads(file_text(path), JSON_DISABLE_EOF_CHECK, NULL);
    assert_non_null(last.json);
}

static void make_plan(struct audit_options o)
{
    const struct path old = {"p"};
    scratch_remove(&old);
    succeeds(audit_shard, o);
    assert_int_equal(sscanf(strstr(last.out, "plan:"), "plan: %64s", plan_id), 1);
}

static void run_tasks(unsigned cnt)
{
    for (unsigned task = 0; task < cnt; task++) (void)run(audit_shard, OPTIONS(.arguments = {{"run", "p", formatted("%u", task)}, 3}));
}

/* Three tasks: batch 0 to 4, 5 to 8, and 9 to 11. */
static void plan_by_checkpoints(const char *source)
{
    make_plan(PLANNING(source, .shards = 3, .checkpoints = "two"));
}

static int set_up(void **state)
{
    if (rig_open(state) || mkdir("two", 0777)) return -1;
    copy_file(AFTER_4, "two/a");
    copy_file(AFTER_8, "two/b");
    make_log("foreign", (struct flaws){.other_network = true});
    make_log("young", (struct flaws){.missing = 2});
    make_trimmed("trimmed");
    return 0;
}

/* Replaces members of a file's first line, and gives it a new checksum.  A null removes the member. */
static void edit(const char *path, const char *tag, const char *members)
{
    char text[4096], checksum[65];
    uint8_t hash[32];
    const char *key;
    json_t *value;
    snprintf(text, sizeof text, "%s", members);
    for (char *quote = text; (quote = strchr(quote, '\''));) *quote = '"';
    json_t *object = json_loads(file_text(path), JSON_DISABLE_EOF_CHECK, NULL), *changes = json_loads(text, 0, NULL);
    assert_true(object && changes);
    json_object_foreach(changes, key, value)
    {
        assert_int_equal(json_is_null(value) ? json_object_del(object, key) : json_object_set(object, key, value), 0);
    }
    char *line = json_dumps(object, JSON_COMPACT);
    struct evp h = evp_tagged(tag);
    evp_put(&h, line, strlen(line));
    evp_put(&h, "\n", 1);
    evp_end(&h, hash);
    dsdn_hex_encode(hash, 32, checksum);
    FILE *file = fopen(path, "w");
    fprintf(file, "%s\n{\"checksum\":\"%s\"}\n", line, checksum);
    fclose(file);
    free(line);
    json_decref(object);
    json_decref(changes);
}

/* ---- plans ---- */

static void tasks_get_equal_shares_of_the_bytes(void **state)
{
    static const struct {
        uint64_t shards;
        const char *tasks;
    } rows[] = {
        {1, "[{'first':'0','end':'12'}]"},
        {2, "[{'first':'0','end':'6'},{'first':'6','end':'12'}]"},
        {3, "[{'first':'0','end':'4'},{'first':'4','end':'8'},{'first':'8','end':'12'}]"},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        make_plan(PLANNING("log", .shards = rows[i].shards));
        says(formatted("mode:         signatures\ntasks:        %zu\nbatches:      0..11\n", i + 1));
        assert_string_equal(last.err, "");
        look_at("p/plan");
        has("tasks", "%s", rows[i].tasks);
    }
    make_plan(PLANNING("log", .shards = 1000));
    notes("the log can be divided into only 12 tasks");
    make_log("heavy", (struct flaws){.extra = 0x1f});
    make_plan(PLANNING("heavy", .shards = 4));
    look_at("p/plan");
    has_string("tasks.3.first", "9");
    make_plan(PLANNING("trimmed", .shards = 1));
    says("batches:      5..11\n");
}

static void only_checkpoints_inside_the_log_are_borders(void **state)
{
    (void)state;
    assert_int_equal(mkdir("mixed", 0777), 0);
    copy_file("foreign.d/000000000008.checkpoint", "mixed/foreign");
    spew_private("mixed/notes", "not a checkpoint");
    succeeds(audit_checkpoint, OPTIONS(.arguments = {{"create", "log"}, 2}, .output = "mixed/end", .require = "authorised"));
    fails(audit_shard, PLANNING("log", .shards = 2, .checkpoints = "mixed", .force = true), DSDN_E_NOT_FOUND, "has no checkpoint of this network");
    make_plan(PLANNING("log", .shards = 1, .checkpoints = "mixed"));
    copy_file(AFTER_4, "mixed/b");
    copy_file(AFTER_4, "mixed/a");
    make_plan(PLANNING("log", .shards = 9, .checkpoints = "mixed"));
    look_at("p/plan");
    has("tasks", "[{'first':'0','end':'5'},{'first':'5','end':'12','checkpoint':'%s/mixed/a'}]", work.text);
}

static void wrong_arguments_are_refused(void **state)
{
    (void)state;
    make_plan(PLANNING("log", .shards = 2));
    const struct refused rows[] = {
        {PLANNING("log", .shards = 2), DSDN_E_EXISTS, ""},
        {PLANNING("log", .shards = 0), DSDN_E_USAGE, "--shards N (1 to 1000)"},
        {PLANNING("log", .shards = 1001), DSDN_E_USAGE, "--shards N (1 to 1000)"},
        {PLANNING("log", .shards = 2, .expect_plan = ZEROS), DSDN_E_USAGE, "--expect-plan belongs to"},
        {PLANNING("log", .shards = 2, .force = true, .to = "seq:3"), DSDN_E_USAGE, "are for a Celestia node"},
        {PLANNING("log", .shards = 2, .force = true, .trusted_header = "node"), DSDN_E_USAGE, "are for a Celestia node"},
        {PLANNING("log", .shards = 2, .force = true, .trusted_state = "x"), DSDN_E_USAGE, "are for a Celestia node"},
        {PLANNING("celestia:", .shards = 2, .force = true, .checkpoints = "two"), DSDN_E_USAGE, "--checkpoints is for an archive"},
        {PLANNING("/dev/null", .shards = 2, .force = true), DSDN_E_USAGE, "requires an archive file"},
        {TASK(2, .quiet = true), DSDN_E_USAGE, "the plan has tasks 0 to 1"},
        {TASK(x, .quiet = true), DSDN_E_USAGE, "the plan has tasks 0 to 1"},
        {TASK(0, .to = "seq:3"), DSDN_E_USAGE, "belong to `shard plan`"},
        {TASK(0, .trusted_header = "node"), DSDN_E_USAGE, "belong to `shard plan`"},
        {MERGING(.trusted_state = "x"), DSDN_E_USAGE, "belong to `shard plan`"},
        {MERGING(.witness = {{"x"}, 1}), DSDN_E_USAGE, "belong to `shard plan`"},
        {TASK(0, .source = "celestia:"), DSDN_E_USAGE, "must be an existing archive"},
        {TASK(0, .source = "nothing"), DSDN_E_USAGE, "must be an existing archive"},
        {TASK(0, .source = "foreign"), DSDN_E_WRONG_GENESIS, "the plan was made for another network"},
        {TASK(0, .expect_plan = ZEROS), DSDN_E_UNVERIFIED, "not the one that --expect-plan names"},
        {OPTIONS(.arguments = {{"run", "p"}, 2}), DSDN_E_USAGE, "takes DIR and TASK"},
        {OPTIONS(.arguments = {{"join", "p"}, 2}), DSDN_E_USAGE, "expects plan, run or merge"},
    };
    all_fail(audit_shard, rows);
    run_tasks(2);
    fails(audit_shard, MERGING(.source = "foreign"), DSDN_E_WRONG_GENESIS, "the plan was made for another network");
}

static void a_plan_is_read_strictly(void **state)
{
    static const struct {
        const char *members;
        int code;
    } rows[] = {
        {"{}", DSDN_OK},
        {"{'format':'2'}", DSDN_E_FORMAT},
        {"{'mode':'guesses'}", DSDN_E_MALFORMED},
        {"{'mode':null}", DSDN_E_MALFORMED},
        {"{'genesis':'00'}", DSDN_E_MALFORMED},
        {"{'tasks':[]}", DSDN_E_MALFORMED},
        {"{'tasks':[{'first':'3','end':'3'}]}", DSDN_E_MALFORMED},
        {"{'tasks':[{'first':'0','end':'9223372036854775808'}]}", DSDN_E_MALFORMED},
        {"{'tasks':[{'first':'0','end':'3'},{'first':'4','end':'12'}]}", DSDN_E_MALFORMED},
        {"{'tasks':[{'first':'0','end':'3'},{'first':'2','end':'12'}]}", DSDN_E_MALFORMED},
        {"{'tasks':[{'first':'0','end':'3'},{'first':'3','end':'12','checkpoint':'x'}]}", DSDN_E_MALFORMED},
        {"{'mode':'checkpoints'}", DSDN_E_MALFORMED},
        {"{'mode':'checkpoints','tasks':[{'first':'0','end':'3','checkpoint':'x'}]}", DSDN_E_MALFORMED},
        {"{'mode':'heights','anchor_height':'1','anchor_hash':'" ZEROS "','top':'" ZEROS "'}",
         DSDN_E_MALFORMED}, /* there is no height 0 */
        {"{'mode':'heights','anchor_height':'1','anchor_hash':'" ZEROS "','tasks':[{'first':'1','end':'2'}]}",
         DSDN_E_MALFORMED},
        {"{'tasks':[{'first':'0'}]}", DSDN_E_MALFORMED},
        {"{'tasks':[{'end':'3'}]}", DSDN_E_MALFORMED},
        {"{'mode':'heights','anchor_hash':'" ZEROS "','top':'" ZEROS "','tasks':[{'first':'1','end':'2'}]}",
         DSDN_E_MALFORMED},
        {"{'mode':'heights','anchor_height':'1','top':'" ZEROS "','tasks':[{'first':'1','end':'2'}]}",
         DSDN_E_MALFORMED},
        {"{'source':'gone'}", DSDN_E_NOT_FOUND},
        {"{'source':null}", DSDN_E_USAGE},
    };
    (void)state;
    make_plan(PLANNING("log", .shards = 2));
    copy_file("p/plan", "plan");
    for (size_t i = 0; i < COUNT(rows); i++) {
        copy_file("plan", "p/plan");
        edit("p/plan", PLAN_TAG, rows[i].members);
        fails(audit_shard, TASK(0, .quiet = true), rows[i].code, "");
    }
    edit("p/plan", RESULT_TAG, "{}");
    fails(audit_shard, TASK(0, .quiet = true), DSDN_E_CHECKSUM, "does not match");
}

static void the_job_descriptions_mount_each_directory_once(void **state)
{
    (void)state;
    make_plan(PLANNING("log", .shards = 3, .checkpoints = "two", .genesis = "log.json"));
    assert_true(same_files("p/genesis.json", "log.json"));
    check_text(file_text("p/slurm.sh"), "#SBATCH --array=0-2\n", true, __FILE__, __LINE__);
    look_at("p/kubernetes.json");
    has_number("spec.completions", 3);
    has_string("spec.completionMode", "Indexed");
    has_string("spec.template.spec.restartPolicy", "Never");
    has_number("spec.backoffLimitPerIndex", 3);
    has("spec.template.spec.securityContext", "{'runAsUser':%u,'runAsGroup':%u}", geteuid(), getegid());
    has("spec.template.spec.containers.0.command", "['dsdn-replay','shard','run','%s/p','$(JOB_COMPLETION_INDEX)']", work.text);
    has("spec.template.spec.containers.0.volumeMounts",
        "[{'name':'plan','mountPath':'%s/p'},{'name':'input-0','mountPath':'%s','readOnly':true},{'name':'input-1','mountPath':'%s/two','readOnly':true}]",
        work.text, work.text, work.text);
    assert_null(member("spec.template.spec.containers.0.env"));
    copy_file("log", "two/log");
    make_plan(PLANNING("two/log", .shards = 3, .checkpoints = "two"));
    look_at("p/kubernetes.json");
    assert_int_equal(json_array_size(member("spec.template.spec.volumes")), 2);
}

static void a_job_for_celestia_takes_its_secrets_from_kubernetes(void **state)
{
    static struct plan plan = {.dir = "it's $(X)", .mode = SHARD_HEIGHTS, .task_cnt = 2};
    static const char token[] = "{'name':'DA_AUTH_TOKEN','valueFrom':{'secretKeyRef':{'name':'dsdn-shard','"
                                "key':'token','optional':true}}}";
    const char *const shared[] = {plan.dir, NULL};
    (void)state;
    assert_int_equal(mkdir(plan.dir, 0777), 0);
    assert_int_equal(scripts_write(&plan, shared, NULL), DSDN_OK);
    assert_non_null(strstr(file_text("it's $(X)/slurm.sh"), "shard run 'it'\\''s $(X)' "));
    look_at("it's $(X)/kubernetes.json");
    has_number("spec.parallelism", 2);
    assert_int_equal(json_array_size(member("spec.template.spec.volumes")), 1);
    assert_string_equal(json_string_value(member("spec.template.spec.containers.0.command.3")), "it's $$(X)");
    has_string("spec.template.spec.containers.0.command.6", "$(SOURCE)");
    has("spec.template.spec.containers.0.env",
        "[%s,{'name':'SOURCE','valueFrom':{'secretKeyRef':{'name':'dsdn-shard','key':'source'}}}]", token);
    plan.source = "celestia:";
    assert_int_equal(scripts_write(&plan, shared, NULL), DSDN_OK);
    look_at("it's $(X)/kubernetes.json");
    has("spec.template.spec.containers.0.env", "[%s]", token);
}

static void plans_and_keys_have_further_conditions(void **state)
{
    const struct refused rows[] = {
        {PLANNING("log", .shards = 2, .output = "-"), DSDN_E_USAGE, "cannot go to standard output"},
        {PLANNING("log", .shards = 2, .output = NULL), DSDN_E_USAGE, "and -o DIR"},
        {PLANNING("log", .shards = 2, .output = "\xff"), DSDN_E_USAGE, "must be UTF-8"},
        {PLANNING("absent", .shards = 2, .force = true), DSDN_E_NOT_FOUND, "cannot find absent"},
        {PLANNING("log", .shards = 2, .force = true, .checkpoints = "absent"), DSDN_E_NOT_FOUND,
         "cannot find absent"},
        {PLANNING("log", .shards = 2, .output = "no/such"), DSDN_E_NOT_FOUND, "cannot create no/such"},
        {PLANNING("x://y", .shards = 2, .force = true), DSDN_E_USAGE, "not a source by itself"},
        {PLANNING("log", .shards = 2, .force = true, .witness = {{"x"}, 1}), DSDN_E_USAGE,
         "for a Celestia node"},
        {TASK(0, .worker_key = "key"), DSDN_E_USAGE, "require --expect-plan"},
        {MERGING(.workers = ZEROS), DSDN_E_USAGE, "require --expect-plan"},
        {TASK(0, .quiet = true), DSDN_E_WRONG_GENESIS, "another network"},
        {TASK(0, .genesis = "log.json"), DSDN_OK, ""},
    };
    (void)state;
    make_plan(PLANNING("trimmed", .shards = 3, .checkpoints = "log.d", .genesis = "log.json", .quiet = true));
    says("tasks:        2\nbatches:      5..11\n");
    assert_string_equal(last.err, "");
    look_at("p/kubernetes.json");
    has("spec.template.spec.volumes.1.hostPath.path", "'%s/trimmed'", work.text);
    copy_file("foreign.json", "p/genesis.json");
    all_fail(audit_shard, rows);
    stopped = 1;
    fails(audit_shard, PLANNING("log", .shards = 2, .force = true), DSDN_E_INTERRUPTED, "");
}

static void a_task_checks_its_checkpoint_again(void **state)
{
    (void)state;
    make_log("moving", (struct flaws){.missing = 5});
    make_plan(PLANNING("moving", .shards = 3, .checkpoints = "moving.d"));
    run_tasks(3);
    copy_file("moving.d/000000000000.checkpoint", "moving.d/000000000004.checkpoint");
    fails(audit_shard, TASK(2, .quiet = true), DSDN_E_UNVERIFIED, "before batch 1, not before batch 5");
    assert_int_equal(unlink("moving.d/000000000000.checkpoint"), 0);
    fails(audit_shard, TASK(1, .quiet = false), DSDN_E_NOT_FOUND, "");
    notes("stopped at a problem");
}

static void a_task_waits_for_the_worker_that_has_its_lock(void **state)
{
    (void)state;
    make_plan(PLANNING("log", .shards = 1));
    int fd = open("p/0.lock", O_RDWR | O_CREAT, 0600);
    assert_int_equal(dsdn_io_lock(&dsdn_io_system, fd, "p/0.lock", NULL), DSDN_OK);
    stopped = 1;
    fails(audit_shard, TASK(0, .quiet = false), DSDN_E_INTERRUPTED, "");
    close(fd);
    notes("waiting for another worker");
    assert_false(exists("p/0.result"));
}

/* ---- tasks ---- */

static void a_result_has_its_share_of_the_report(void **state)
{
    (void)state;
    plan_by_checkpoints("log");
    succeeds(audit_shard, TASK(1, .quiet = false));
    assert_string_equal(last.err, "task 1: wrote the result for batches 5 to 8\n");
    look_at("p/1.result");
    has_string("plan", plan_id);
    has_string("next", "9");
    has_string("first_root", honest.roots[4]);
    has_string("last_root", honest.roots[8]);
    has_string("events", "6");
    has_string("signatures", "9");
    has("bytes", "'%llu'", (unsigned long long)(honest.bytes[5] + honest.bytes[6] + honest.bytes[7] + honest.bytes[8]));
    has("roots", "[{'seq':'8','root':'%s'}]", honest.roots[8]);
    has("earlier", "[{'seq':'4','signer':'" ZEROS "','root':'%s','batch':'6','reported':false,'minor':false,'prevailing':'" ZEROS "'}]",
        honest.roots[4]);
    has("faulty", "false");
    assert_false(exists("p/1.state"));
}

static void the_digest_is_that_of_the_format(void **state)
{
    uint8_t digest[32] = {5}, expected[32];
    struct evp h = evp_tagged("dsdn/range/1");
    (void)state;
    evp_put(&h, digest, 32);
    evp_put(&h, "\0\0\0\0\0\0\0\5batchcertificate", 8 + 5 + 11);
    evp_end(&h, expected);
    range_digest(digest, &(struct dsdn_record){.batch = (const uint8_t *)"batch", .len = 5, .certificate = {(const uint8_t *)"certificate", 11}});
    assert_memory_equal(digest, expected, 32);
}

/* The merge adds the member `shards`, and a caveat to the verdict and the summary. */
static void merge_equals_verify(const char *source, int code)
{
    fails(audit_replay, SIGNED(formatted("%s/%s", work.text, source), .verify = true, .json = true), code, "");
    json_t *plain = steady_report();
    json_object_del(plain, "verdict");
    json_object_del(plain, "summary");
    fails(audit_shard, MERGING(.quiet = true), code, "");
    has("shards.repeat", "[]");
    json_object_del(last.json, "shards");
    if (!code) says("The result has reservations");
    json_object_del(last.json, "verdict");
    json_object_del(last.json, "summary");
    reports_the_same(plain);
    json_decref(plain);
}

static void an_interrupted_task_continues_where_it_was(void **state)
{
    (void)state;
    for (int mode = 0; mode < 2; mode++) {
        make_plan(PLANNING("log", .shards = 1, .checkpoints = mode ? "two" : NULL));
        stop_after = 3;
        fails(audit_shard, TASK(0, .quiet = false), DSDN_E_INTERRUPTED, "task 0 was interrupted");
        fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "1 of 1 task has no usable result; repeat task 0");
        notes("it has not finished");
        stop_after = 5;
        fails(audit_shard, TASK(0, .quiet = false), DSDN_E_INTERRUPTED, "");
        notes(formatted("task 0: resuming with batches %d to 11\n", mode ? 3 : 4));
        succeeds(audit_shard, TASK(0, .quiet = false));
        merge_equals_verify("log", DSDN_OK);
        succeeds(audit_shard, TASK(0, .quiet = false));
        notes("already has a result");
        succeeds(audit_shard, TASK(0, .force = true));
        notes("wrote the result for batches 0 to 11");
    }
}

static void unusable_progress_is_done_again(void **state)
{
    (void)state;
    plan_by_checkpoints("log");
    stop_after = 2;
    fails(audit_shard, TASK(1, .quiet = false), DSDN_E_INTERRUPTED, "");
    flip("p/1.state", -33);
    run_tasks(3);
    merge_equals_verify("log", DSDN_OK);
    flip("p/2.state", -33);
    succeeds(audit_shard, TASK(2, .quiet = false));
    notes("wrote the result");
}

static const char *saved_next;

static void look_at_saved_progress(void *self, const struct audit_step *step)
{
    (void)self;
    if (step && step->done == 6 && exists("p/0.result")) saved_next = strstr(file_text("p/0.result"), "\"next\"");
}

static void progress_is_saved_every_half_minute(void **state)
{
    (void)state;
    for (int slow = 0; slow < 2; slow++) {
        make_plan(PLANNING("log", .shards = 1));
        tick_ms = slow ? 30000 : DEFAULT_TICK_MS;
        succeeds(audit_shard, TASK(0, .progress = look_at_saved_progress));
        assert_int_equal(saved_next != NULL, slow);
    }
    tick_ms = DEFAULT_TICK_MS;
    assert_memory_equal(saved_next, "\"next\":\"6\"", 10);
}

static void a_worker_builds_only_on_what_it_signed(void **state)
{
    struct dsdn_sign_key key = key_of(1);
    (void)state;
    assert_int_equal(dsdn_key_file_write("key", &key, NULL), DSDN_OK);
    make_plan(PLANNING("log", .shards = 1));
    run_tasks(1);
    fails(audit_shard, MERGING(.expect_plan = plan_id, .workers = ZEROS), DSDN_E_INCOMPLETE, "repeat task 0");
    notes("not signed by a key of --workers");
    succeeds(audit_shard, TASK(0, .expect_plan = plan_id, .worker_key = "key"));
    notes("wrote the result");
    succeeds(audit_shard, TASK(0, .expect_plan = plan_id, .worker_key = "key"));
    notes("already has a result");
    succeeds(audit_shard, MERGING(.expect_plan = plan_id, .workers = formatted("%s," ZEROS, hex(key.public_key))));
    has("shards", "{'plan':'%s','mode':'signatures','tasks':1,'signed':true,'repeat':[]}", plan_id);
}

/* ---- the merge ---- */

static void the_merge_reports_what_verify_does(void **state)
{
    static const struct {
        const char *name;
        struct flaws flaws;
        int code;
    } rows[] = {
        {"good", {0}, DSDN_OK},
        {"first", {.signature = 1 << 0}, DSDN_E_SIGNATURE},
        {"border", {.signature = 1 << 8}, DSDN_E_SIGNATURE},
        {"two-faults", {.signature = 1 << 11, .body = 1 << 5}, DSDN_E_BODY_HASH},
        {"own-root", {.root = 1 << 2}, DSDN_E_ROOT},
        {"earlier-root", {.root = 1 << 10}, DSDN_E_ROOT},
    };
    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        make_log(rows[i].name, rows[i].flaws);
        for (int mode = 0; mode < 2; mode++) {
            make_plan(PLANNING(rows[i].name, .shards = 3, .checkpoints = mode ? formatted("%s.d", rows[i].name) : NULL));
            run_tasks(3);
            merge_equals_verify(rows[i].name, rows[i].code);
        }
    }
}

/* The root after batch 2 is known to the first task, and is reported in the third. */
static void a_root_that_is_reported_in_a_later_task_is_compared(void **state)
{
    static const char story[] =
        "title A late report\nwhy It is in another task.\n"
        "protocol 4.0.0\nlevel 1\nkeys vera ada\nprimary mock-1 start=100\nvalidators vera\n"
        "parameter duty_ms 60000\nparameter attest_every 2\n"
        "batch time=0s origin=100 cursor=100.end\nbatch\nbatch\nbatch\nbatch\n";
    static const struct {
        const char *name, *author, *gives;
        bool true_root;
        int code;
    } rows[] = {
        {"true-report", "vera", "", true, DSDN_OK},
        {"false-report", "vera", "", false, DSDN_E_ROOT},
        {"rejected-report", "ada", "gives=VALIDATOR_INACTIVE", false, DSDN_OK},
    };
    struct dsdn_checkpoint_info info;
    (void)state;
    make_story("unreported", story, "");
    succeeds(audit_replay, SIGNED("unreported", .verify = true, .keep_checkpoints = "unreported.d"));
    assert_int_equal(unlink("unreported.d/000000000000.checkpoint"), 0);
    assert_int_equal(
        dsdn_checkpoint_info(&dsdn_io_system, "unreported.d/000000000002.checkpoint", &info, NULL), DSDN_OK);
    for (size_t i = 0; i < COUNT(rows); i++) {
        make_story(rows[i].name, story,
                   formatted("batch\n  bundle author=%s nonce=1\n"
                             "    event ValidatorReported %s {\"window_end\": \"1767225660000\", "
                             "\"sequence\": 2, \"root\": \"%s\"}\n",
                             rows[i].author, rows[i].gives,
                             rows[i].true_root ? hex(info.roots.state) : honest.genesis));
        make_plan(PLANNING(rows[i].name, .shards = 3, .checkpoints = "unreported.d"));
        run_tasks(3);
        merge_equals_verify(rows[i].name, rows[i].code);
        edit("p/2.result", RESULT_TAG, "{'revision':null,'earlier':[]}"); /* an earlier release has overlooked it */
        merge_equals_verify(rows[i].name, rows[i].code);
    }
}

static void the_sequencer_is_not_blamed_for_a_batch_that_no_task_checked(void **state)
{
    (void)state;
    make_log("forged", (struct flaws){.root = 1 << 6, .signature = 1 << 6});
    make_plan(PLANNING("log", .shards = 3));
    run_tasks(3);
    fails(audit_shard, MERGING(.source = "forged"), DSDN_E_INCOMPLETE,
          "repeat task 1 with --force: it read other batches");
    has("findings", "[]");
}

static void a_log_that_has_grown_is_verified_as_planned(void **state)
{
    (void)state;
    for (int mode = 0; mode < 2; mode++) {
        make_plan(PLANNING("young", .shards = 3, .checkpoints = mode ? "two" : NULL));
        run_tasks(3);
        succeeds(audit_shard, MERGING(.source = "log"));
        has_string("root", honest.roots[9]);
        fails(audit_shard, MERGING(.source = "trimmed"), DSDN_E_INCOMPLETE, "the log now starts at batch 5; make a new plan");
    }
}

static void a_log_that_has_shrunk_is_not_valid(void **state)
{
    (void)state;
    for (int mode = 0; mode < 2; mode++) {
        make_plan(PLANNING("log", .shards = 3, .checkpoints = mode ? "two" : NULL));
        run_tasks(3);
        fails(audit_shard, MERGING(.source = "young"), DSDN_E_INCOMPLETE, "");
        fails(audit_shard, TASK(2, .source = "young", .force = true), DSDN_E_INCOMPLETE, "the source ends");
        notes("stopped at a problem");
    }
}

static void a_result_of_any_release_with_this_format_counts(void **state)
{
    (void)state;
    plan_by_checkpoints("log");
    run_tasks(3);
    edit("p/0.result", RESULT_TAG, "{'program':'dsdn-replay 0.4.0'}");
    edit("p/1.result", RESULT_TAG, "{'program':'dsdn-replay 0.1.0'}");
    edit("p/2.result", RESULT_TAG, "{'program':'dsdn-replay 99.0.0'}");
    succeeds(audit_shard, MERGING(.quiet = true));
}

#define WEIGHED "'batch':'6','reported':false,'minor':false,'prevailing':'" ZEROS "',"

static void a_result_that_does_not_fit_is_repeated(void **state)
{
    static const char *const rows[][2] = {
        {"{'task':'2'}", "of another task"},
        {"{'first':'6'}", "of another task"},
        {"{'end':'10'}", "of another task"},
        {"{'plan':'" ZEROS "'}", "of another plan"},
        {"{'format':'2'}", "the format version is not 1"},
        {"{'next':'8','roots':[]}", "it has not finished"},
        {"{'next':'10'}", "not a valid result"},
        {"{'next':'4','roots':[]}", "not a valid result"},
        {"{'faulty':'no'}", "not a valid result"},
        {"{'digest':null}", "not a valid result"},
        {"{'events':null}", "not a valid result"},
        {"{'roots':null}", "not a valid result"},
        {"{'earlier':null}", "not a valid result"},
        {"{'unverified':null}", "not a valid result"},
        {"{'roots':[{'seq':'4','root':'" ZEROS "'}]}", "not a valid result"},
        {"{'roots':[{'seq':'9','root':'" ZEROS "'}]}", "not a valid result"},
        {"{'roots':[{'seq':'8','root':'" ZEROS "'},{'seq':'8','root':'" ZEROS "'}]}", "not a valid result"},
        {"{'unverified':[{'from':'5','to':'5','why':'\\u001b[2J'}]}", "not a valid result"},
        {"{'unverified':[{'from':'5','to':'5','why':'\\u007f'}]}", "not a valid result"},
        {"{'task':'0'}", "of another task"},
        {"{'first':'4'}", "of another task"},
        {"{'end':'8','next':'8','roots':[]}", "of another task"},
        {"{'program':null}", "not a valid result"},
        {"{'plan':null}", "not a valid result"},
        {"{'end':null}", "not a valid result"},
        {"{'faulty':null}", "not a valid result"},
        {"{'task':null}", "not a valid result"},
        {"{'state':null}", "not a valid result"},
        {"{'roots':{}}", "not a valid result"},
        {"{'earlier':{}}", "not a valid result"},
        {"{'unverified':{}}", "not a valid result"},
        {"{'roots':[{'seq':'8'}]}", "not a valid result"},
        {"{'earlier':[{" WEIGHED "'signer':'" ZEROS "','root':'" ZEROS "'}]}", "not a valid result"},
        {"{'earlier':[{" WEIGHED "'seq':'4','root':'" ZEROS "'}]}", "not a valid result"},
        {"{'earlier':[{" WEIGHED "'seq':'4','signer':'" ZEROS "'}]}", "not a valid result"},
        {"{'unverified':[{'to':'5','why':''}]}", "not a valid result"},
        {"{'unverified':[{'from':'5','why':''}]}", "not a valid result"},
        {"{'unverified':[{'from':'5','to':'5'}]}", "not a valid result"},
        {"{'format':null}", "the format version is not 1"},
        {"{'format':'2'}", "the format version is not 1"},
        {"{'faulty':true}", "the merge found no problem in its range"},
        {"{'first_root':'" ZEROS "'}", "the merge found no problem in its range"},
        {"{'digest':'" ZEROS "'}", "the merge found no problem in its range"},
        {"{'earlier':[{" WEIGHED "'seq':'4','signer':'" ZEROS "','root':'" ZEROS "'}]}",
         "the merge found no problem in its range"},
    };
    (void)state;
    plan_by_checkpoints("log");
    run_tasks(3);
    copy_file("p/1.result", "result");
    for (size_t i = 0; i < COUNT(rows); i++) {
        copy_file("result", "p/1.result");
        edit("p/1.result", RESULT_TAG, rows[i][0]);
        fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "repeat task 1");
        has("shards.repeat", "[1]");
        has("findings", "[]");
        check_text(formatted("%s%s", last.err, last.error.message), rows[i][1], true, __FILE__, __LINE__);
    }
    copy_file("result", "p/1.result");
    edit("p/1.result", RESULT_TAG, "{'unverified':[{'from':'6','to':'7','why':'a reason'}]}");
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "batches 6 to 7 are unverified: a reason");
}

static void the_last_task_is_doubted_like_the_others(void **state)
{
    (void)state;
    for (int mode = 0; mode < 2; mode++) {
        make_plan(PLANNING("log", .shards = 3, .checkpoints = mode ? "two" : NULL));
        run_tasks(3);
        edit("p/2.result", RESULT_TAG, "{'faulty':true}");
        fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "repeat task 2 with --force");
        succeeds(audit_shard, TASK(2, .quiet = true)); /* a faulty result is never built on */
        succeeds(audit_shard, MERGING(.quiet = true));
    }
    edit("p/2.result", RESULT_TAG, "{'last_root':'" ZEROS "'}");
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "repeat task 2 with --force: it is not the state that the log leads to");
}

static void a_long_list_of_tasks_is_cut_short(void **state)
{
    char tasks[4000] = "{'tasks':[";
    (void)state;
    make_plan(PLANNING("log", .shards = 1));
    for (int i = 0; i < 100; i++) sprintf(tasks + strlen(tasks), "{'first':'%d','end':'%d'}%s", i, i + 1, i < 99 ? "," : "]}");
    edit("p/plan", PLAN_TAG, tasks);
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "100 of 100 tasks have no usable result; repeat tasks 0, 1, 2, ");
    assert_string_equal(last.error.message + strlen(last.error.message) - 5, ", ...");
    assert_int_equal(json_array_size(member("shards.repeat")), 100);
}

/* ---- heights ---- */

static void the_record_of_a_height_is_read_strictly(void **state)
{
    const struct dsdn_da_blob blob = {.index = 7, .bytes = (const uint8_t *)"abc", .len = 3, .commitment = {9}};
    static const struct {
        size_t at;
        uint32_t value;
    } changes[] = {{0, 55}, {0, 98}, {0, 100}, {0, 101}, {4, 0}, {4, 2}, {4, UINT32_MAX}, {60, 2}, {60, 4}, {60, UINT32_MAX}};
    const uint8_t expected[100] = {99, [4] = 1, [8] = 5, [16] = 6, [24] = 8, [56] = 7, [60] = 3, [64] = 9, [96] = 'a', 'b', 'c'};
    struct dsdn_buffer file = {0}, blobs = {0};
    struct dsdn_da_height height = {.height = 5, .time_ms = 6, .hash = {8}, .blobs = &blob, .blob_cnt = 1};
    (void)state;
    assert_int_equal(height_encode(&height, &file, NULL), DSDN_OK);
    assert_int_equal(file.len, 99);
    assert_memory_equal(file.bytes, expected, 99);
    for (size_t i = 0; i < COUNT(changes); i++) {
        uint8_t record[sizeof expected];
        memcpy(record, expected, sizeof record);
        dsdn_store32(record + changes[i].at, changes[i].value);
        assert_int_equal(height_decode(&(struct dsdn_view){record, sizeof record}, &blobs, &height, NULL), DSDN_E_MALFORMED);
    }
    dsdn_buffer_free(&file);
    dsdn_buffer_free(&blobs);
}

static void a_damaged_seal_or_a_false_signature_is_refused(void **state)
{
    struct dsdn_sign_key key = key_of(1);
    char result[2048], text[4096];
    (void)state;
    make_plan(PLANNING("log", .shards = 1));
    run_tasks(1);
    (void)snprintf(result, sizeof result, "%.2000s", file_text("p/0.result"));
    int body = (int)strcspn(result, "\n"), unclosed = (int)strlen(result) - 2;
    const struct {
        int kept;
        const char *rest, *why;
    } rows[] = {
        {0, "", "missing or damaged"},
        {body, "", "missing or damaged"},
        {unclosed, "", "missing or damaged"},
        {unclosed, formatted("%512s", "}"), "missing or damaged"},
        {body, "\n{}\n", "does not match"},
        {unclosed, ",\"x\":1}", "does not verify"},
        {unclosed, formatted(",\"worker\":\"%s\"}", hex(key.public_key)), "does not verify"},
        {unclosed, formatted(",\"worker\":\"%s\",\"signature\":\"" ZEROS ZEROS "\"}", hex(key.public_key)),
         "does not verify"},
    };
    for (size_t i = 0; i < COUNT(rows); i++) {
        (void)snprintf(text, sizeof text, "%.*s%s", rows[i].kept, result, rows[i].rest);
        spew_private("p/0.result", text);
        fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "repeat task 0");
        notes(rows[i].why);
    }
}

static void the_merge_notices_what_changed_after_the_tasks(void **state)
{
    (void)state;
    make_log("unsigned", (struct flaws){.signature = 1 << 7});
    make_plan(PLANNING("log", .shards = 2));
    run_tasks(2);
    fails(audit_shard, MERGING(.source = "unsigned"), DSDN_E_INCOMPLETE,
          "task 1 with --force: it read other batches");
    stop_after = 2;
    fails(audit_shard, MERGING(.quiet = false), DSDN_E_INTERRUPTED, "interrupted; run the command again");
    make_plan(PLANNING("trimmed", .shards = 1));
    run_tasks(1);
    succeeds(audit_shard, MERGING(.quiet = true));
    fails(audit_shard, MERGING(.source = "log"), DSDN_E_INCOMPLETE, "now starts at batch 0");

    plan_by_checkpoints("log");
    run_tasks(3);
    stop_after = 2;
    fails(audit_shard, MERGING(.quiet = false), DSDN_E_INTERRUPTED, "");
    edit("p/1.result", RESULT_TAG, "{'earlier':[{" WEIGHED "'seq':'3','signer':'" ZEROS "','root':'" ZEROS "'}]}");
    succeeds(audit_shard, MERGING(.expect_root = honest.roots[11])); /* by a replay from that task on */
    copy_file(AFTER_8, "two/a");
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_UNVERIFIED,
          "checkpoint after batch 4 is wrong, not the log");
    has("shards.repeat", "[1]");
    fails(audit_shard, TASK(1, .force = true), DSDN_E_UNVERIFIED, "before batch 9, not before batch 5");
    copy_file(AFTER_4, "two/a");
    assert_int_equal(unlink("p/2.state"), 0);
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE, "repeat task 2");
    stop_after = 3;
    succeeds(audit_shard, TASK(2, .force = true)); /* the signal comes after its last batch */
}

static void a_result_has_a_limited_number_of_gaps(void **state)
{
    char gaps[4000] = "{'unverified':[", *end = gaps + strlen(gaps);
    (void)state;
    plan_by_checkpoints("log");
    run_tasks(3);
    for (unsigned cnt = 1; cnt <= GAPS_MAX + 1; cnt++) {
        end += sprintf(end, "%s{'from':'5','to':'6','why':'~'}]}", cnt > 1 ? "," : "") - 2;
        if (cnt < GAPS_MAX) continue;
        edit("p/1.result", RESULT_TAG, gaps);
        edit("p/2.result", RESULT_TAG, gaps);
        fails(audit_shard, MERGING(.quiet = true), DSDN_E_INCOMPLETE,
              cnt > GAPS_MAX ? "repeat tasks 1, 2" : "unverified: ~");
        assert_int_equal(json_array_size(member("unverified")), cnt > GAPS_MAX ? 0 : GAPS_MAX);
    }
}

static void a_task_that_cannot_write_has_no_result(void **state)
{
    (void)state;
    plan_by_checkpoints("log");
    assert_false(mkdir("p/0.result", 0777) || mkdir("p/2.state", 0777));
    assert_int_equal(dsdn_error_exit(run(audit_shard, TASK(0, .quiet = true))), 2);
    assert_int_equal(dsdn_error_exit(run(audit_shard, TASK(2, .quiet = true))), 2);
    look_at("p/2.result");
    has_string("next", "9");
    has("faulty", "false");
    stopped = 1;
    fails(audit_shard, MERGING(.quiet = true), DSDN_E_INTERRUPTED, "");
}

static void damage_is_left_to_the_tasks_and_confirmed_by_the_merge(void **state)
{
    struct stat st;
    (void)state;
    copy_file("log", "damaged");
    assert_int_equal(stat("damaged", &st), 0);
    flip("damaged", st.st_size / 2);
    make_plan(PLANNING("damaged", .shards = 2));
    look_at("p/plan");
    has_string("tasks.1.first", "6");
    run_tasks(2);
    notes("stopped at a problem");
    merge_equals_verify("damaged", DSDN_E_CHECKSUM);

    make_plan(PLANNING("log", .shards = 1));
    stop_after = BATCHES - 1; /* noticed after the last batch */
    succeeds(audit_shard, TASK(0, .quiet = false));
    look_at("p/0.result");
    has_string("events", "16");
}

int test_shards(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(tasks_get_equal_shares_of_the_bytes),
        cmocka_unit_test(only_checkpoints_inside_the_log_are_borders),
        cmocka_unit_test(wrong_arguments_are_refused),
        cmocka_unit_test(a_plan_is_read_strictly),
        cmocka_unit_test(the_job_descriptions_mount_each_directory_once),
        cmocka_unit_test(a_result_has_its_share_of_the_report),
        cmocka_unit_test(the_digest_is_that_of_the_format),
        cmocka_unit_test(an_interrupted_task_continues_where_it_was),
        cmocka_unit_test(unusable_progress_is_done_again),
        cmocka_unit_test(progress_is_saved_every_half_minute),
        cmocka_unit_test(a_worker_builds_only_on_what_it_signed),
        cmocka_unit_test(the_merge_reports_what_verify_does),
        cmocka_unit_test(a_root_that_is_reported_in_a_later_task_is_compared),
        cmocka_unit_test(the_sequencer_is_not_blamed_for_a_batch_that_no_task_checked),
        cmocka_unit_test(a_log_that_has_grown_is_verified_as_planned),
        cmocka_unit_test(a_log_that_has_shrunk_is_not_valid),
        cmocka_unit_test(a_result_of_any_release_with_this_format_counts),
        cmocka_unit_test(a_result_that_does_not_fit_is_repeated),
        cmocka_unit_test(the_last_task_is_doubted_like_the_others),
        cmocka_unit_test(a_long_list_of_tasks_is_cut_short),
        cmocka_unit_test(the_record_of_a_height_is_read_strictly),
        cmocka_unit_test(a_job_for_celestia_takes_its_secrets_from_kubernetes),
        cmocka_unit_test(plans_and_keys_have_further_conditions),
        cmocka_unit_test(a_task_checks_its_checkpoint_again),
        cmocka_unit_test(a_task_waits_for_the_worker_that_has_its_lock),
        cmocka_unit_test(a_damaged_seal_or_a_false_signature_is_refused),
        cmocka_unit_test(the_merge_notices_what_changed_after_the_tasks),
        cmocka_unit_test(a_result_has_a_limited_number_of_gaps),
        cmocka_unit_test(a_task_that_cannot_write_has_no_result),
        cmocka_unit_test(damage_is_left_to_the_tasks_and_confirmed_by_the_merge),
        cmocka_unit_test(no_temporary_file_is_left),
    };
    return cmocka_run_group_tests_name("shards", tests, set_up, rig_close);
}
