/* link: --wrap=follower_state --wrap=clock_ticks --wrap=clock_time --wrap=remote_calls --wrap=statvfs */
/* How a node supervises a service: health checks, release commands, workers, schedules and the log. */
#include "tests/network/node/hosting_rig.h"

/* The program's arguments are those of tests/vm/command.c. */
static void deploy_line(const char *line)
{
    set_manifest(&(struct dsdn_image_manifest){
        .entrypoint = {"/bin/sh", "-c", line}, .layers = {t.layer}, .layer_cnt = 1});
    expect("admitted");
    t.log_position = service()->output.end;
    t.body.creates_data = false;
}

static bool is_up(void)
{
    return status().running == t.header.generation - 1 && status().probe.role == SERVICE_SERVING;
}

#define PRINTS_NOTE  "say note cat /data/note say end "
#define WRITES(note) "open /data/note write " note " "
#define ANSWERS(n)   "listen 0 http " #n

static void serve_with_health(void)
{
    t.body.health = bucket_key_of("/health");
    t.body.start_s = 20;
    deploy_line(PRINTS_NOTE WRITES("old") ANSWERS(200));
    AWAIT(is_up());
}

static void leave_no_room_for_a_rehearsal(void)
{
    assert_true(images_reserve_memory(&node, images_workload_memory_mb(&node)));
}

/* Only the version that has come up may take a visitor.  Each visit costs a second of the rig's clock, so a
 * check gets only one; more would make a slow guest miss it. */
static bool is_refused(uint64_t good)
{
    static uint64_t visited_due_ms;
    const struct instance *i = service()->instance;
    if (i && i->version->generation != good && i->checks.stream && i->checks.due_ms != visited_due_ms) {
        visited_due_ms = i->checks.due_ms;
        assert_int_equal(ask(STRANGER, SERVICE_HTTP), MUX_UNAVAILABLE);
        i = service()->instance;
    }
    assert_true(!instance_admits(i) || i->version->generation == good);
    return status().failed == t.header.generation - 1;
}

static void expect_old_note(const char *failure)
{
    if (!strstr(status().failure, failure)) fail_msg("it has failed with: %s", status().failure);
    AWAIT(status().probe.role == SERVICE_SERVING && instance_admits(service()->instance));
    t.log_position = service()->output.end;
    assert_int_equal(ask(OWNER, SERVICE_RESTART), MUX_OK);
    AWAIT(has_printed("end;") && instance_admits(service()->instance));
    assert_true(has_printed("note;oldend;"));
}

static void a_bad_version_fails_on_a_copy_while_the_old_one_serves(void **unused)
{
    (void)unused;
    serve_with_health();
    const uint64_t listening_ms = service()->instance->listening_ms;
    deploy_line(WRITES("bad") ANSWERS(500));
    AWAIT(status().failed);
    assert_true(instance_admits(service()->instance) && service()->instance->listening_ms == listening_ms);
    assert_int_equal(status().crashes, 0);
    expect_old_note("/health gives status 500");
}

static void a_bad_version_gets_no_visitor_and_takes_its_changes_with_it(void **unused)
{
    (void)unused;
    t.body.save_s = SERVICE_TIME_MIN_S;
    serve_with_health();
    const uint64_t good = status().running;
    leave_no_room_for_a_rehearsal();
    deploy_line(WRITES("bad") ANSWERS(500));
    AWAIT(is_refused(good));
    expect_old_note("/health gives status 500");
    t.body.release = bucket_key_of(WRITES("bad") "exit 3");
    deploy_line(ANSWERS(200));
    AWAIT(is_refused(good));
    expect_old_note("the release command ended with status 3");
}

static void a_failing_worker_is_reported_and_refused_once_workers_have_run(void **unused)
{
    (void)unused;
    t.body.workers = bucket_key_of("exit 4");
    serve_with_health();
    AWAIT(strstr(status().unhealthy, "`exit 4` ended with status 4"));
    t.body.workers = bucket_key_of("sleep 290000");
    deploy_line(PRINTS_NOTE ANSWERS(200));
    AWAIT(is_up());
    assert_string_equal(status().unhealthy, "");
    t.body.workers = bucket_key_of(WRITES("bad") "exit 5");
    deploy_line("sleep 290000");
    AWAIT(status().failed);
    expect_old_note("ended with status 5");
}

static void a_release_command_runs_once_and_is_undone_by_a_crash(void **unused)
{
    (void)unused;
    serve_with_health();
    leave_no_room_for_a_rehearsal();
    t.body.secrets = (struct dsdn_view){(const uint8_t *)"STEP=half", sizeof "STEP=half"};
    t.body.release = bucket_key_of(PRINTS_NOTE WRITES("bad") "env STEP sleep 290000");
    deploy_line(ANSWERS(200));
    AWAIT(has_printed("half;"));
    assert_int_equal(ask(STRANGER, SERVICE_HTTP), MUX_UNAVAILABLE);
    restart_hosting();
    t.log_position = service()->output.end;
    AWAIT(has_printed("half;"));
    assert_true(has_printed("note;oldend;"));
    t.body.release = bucket_key_of("say release " PRINTS_NOTE WRITES("new"));
    deploy_line("say program " PRINTS_NOTE ANSWERS(200));
    AWAIT(is_up());
    assert_true(has_printed("release;note;oldend;") && has_printed("program;note;newend;"));
    restart_hosting();
    t.log_position = service()->output.end;
    AWAIT(is_up());
    assert_true(has_printed("program;note;newend;") && !has_printed("release;"));
}

static void a_hung_server_is_reported_and_restarted_each_time(void **unused)
{
    (void)unused;
    t.time_of_day = 20000 * DSDN_DAY_MS;
    t.body.schedule = bucket_key_of("* * * * * open /tmp/hang");
    serve_with_health();
    for (uint64_t round = 1; round <= 2; round++) {
        t.log_position = service()->output.end;
        t.time_of_day += 60000;
        AWAIT(has_printed("ended with status 0") && has_printed("hanging;"));
        t.is_impatient = true;
        AWAIT(*status().unhealthy);
        assert_string_equal(status().unhealthy, "/health does not answer");
        AWAIT(has_printed("restarting the program"));
        t.is_impatient = false;
        AWAIT(has_printed("note;oldend;") && is_up());
        assert_true(status().crashes == round && !*status().unhealthy);
    }
}

static void workers_and_schedules_need_no_port(void **unused)
{
    (void)unused;
    t.time_of_day = 20000 * DSDN_DAY_MS;
    t.body.has_no_port = 1;
    t.body.workers = bucket_key_of("say first sleep 290000\nsay second sleep 290000");
    t.body.schedule = bucket_key_of("2 0 * * * say two exit 5\n3 0 * * * say three");
    deploy_line("sleep 290000");
    AWAIT(is_up() && has_printed("first;") && has_printed("second;"));
    assert_int_equal(ask(OWNER, SERVICE_HTTP), MUX_UNAVAILABLE);
    t.log_position = service()->output.end;
    assert_int_equal(ask(OWNER, SERVICE_RESTART), MUX_OK);
    t.time_of_day += 2 * 60000; /* while it restarts */
    AWAIT(is_up() && has_printed("first;") && has_printed("two;") && has_printed("ended with status 5"));
    assert_false(has_printed("three"));
}

static void the_log_outlives_the_node_and_is_not_readable_on_its_disk(void **unused)
{
    char path[HOSTED_PATH_CAP], line[1000];
    size_t len;
    (void)unused;
    expect("admitted");
    hosted_path(service(), "log", path);
    for (int round = 0; round < 3; round++) {
        for (int n = 0; n < 900; n++) {
            (void)snprintf(line, sizeof line, "%900s secret %d.%d", "", round, n);
            service_output_add_line(&service()->output, line);
        }
        restart_hosting();
        t.log_position = service()->output.end - strlen(line) - 1;
        assert_true(has_printed(line));
        uint8_t *bytes = slurp(path, &len);
        assert_true(len < 2 * SERVICE_OUTPUT_MAX && !memmem(bytes, len, "secret", strlen("secret")));
        free(bytes);
        assert_int_equal(truncate(path, (off_t)len - 1), 0); /* as after a power cut */
        restart_hosting();
        assert_true(service()->output.end > 800 * 900);
    }
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(a_bad_version_fails_on_a_copy_while_the_old_one_serves),
        TEST(a_bad_version_gets_no_visitor_and_takes_its_changes_with_it),
        TEST(a_failing_worker_is_reported_and_refused_once_workers_have_run),
        TEST(a_release_command_runs_once_and_is_undone_by_a_crash),
        TEST(a_hung_server_is_reported_and_restarted_each_time),
        TEST(workers_and_schedules_need_no_port),
        TEST(the_log_outlives_the_node_and_is_not_readable_on_its_disk),
    };
    if (argc == 3 && strcmp(argv[2], IMAGE_TASK_ARGUMENT) == 0) return perform_task();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
