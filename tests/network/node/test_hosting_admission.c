/* link: --wrap=follower_state --wrap=clock_ticks --wrap=clock_time --wrap=remote_calls --wrap=statvfs */
/* Which services and workloads a node admits, whom it answers, and whom a service may call. */
#include "tests/network/node/hosting_rig.h"

#include "products/compute/node/image_workload.h"

static void only_the_owner_manages_a_service_or_visits_a_private_one(void **unused)
{
    (void)unused;
    for (int is_public = 0; is_public < 2; is_public++) {
        t.body.is_public = is_public;
        expect("admitted");
        assert_int_equal(ask(STRANGER, SERVICE_PROBE), MUX_OK);
        assert_int_equal(ask(STRANGER, SERVICE_HTTP), is_public ? MUX_ELSEWHERE : MUX_REFUSED);
        assert_int_equal(ask(OWNER, SERVICE_HTTP), MUX_ELSEWHERE); /* this node is not active */
        for (int kind = SERVICE_STATUS; kind <= SERVICE_RESTART; kind++) {
            assert_int_equal(ask(STRANGER, (uint8_t)kind), MUX_REFUSED);
            assert_int_equal(ask(OWNER, (uint8_t)kind), kind < SERVICE_EXEC ? MUX_OK : MUX_ELSEWHERE);
        }
    }
    assert_int_equal(ask(STRANGER, SERVICE_TAKE_OVER), MUX_REFUSED);
    assert_int_equal(ask(OWNER, SERVICE_TAKE_OVER), MUX_OK);
    assert_int_equal(ask(OWNER, UINT8_MAX), MUX_REFUSED);
    assert_int_equal(ask(OWNER, SERVICE_CHANGES), MUX_ELSEWHERE); /* it does not hold the lease */
    t.header.place_cnt = 0;
    assert_non_null(strstr(describe(STRANGER), "does not match"));
}

static void a_service_needs_a_running_contract_for_images_between_its_owner_and_the_node(void **unused)
{
    (void)unused;
    buy(STRANGER, ME, true);
    expect("not between");
    buy(OWNER, OTHER, true);
    expect("not between");
    buy(OWNER, ME, false);
    expect("do not run images");
    buy(OWNER, ME, true);
    end_contracts();
    expect("has ended");
    assert_int_equal(ask(OWNER, SERVICE_PROBE), MUX_ELSEWHERE);
}

static void a_slot_holds_one_service_until_that_stops(void **unused)
{
    (void)unused;
    expect("admitted");
    t.header.name[0]++;
    expect("used by other services");
    t.header.name[0]--;
    stop();
    t.header.name[0]++;
    expect("admitted");
    t.header.name[0]--;
    expect("used by other services");
    buy(OWNER, ME, true);
    expect("admitted");
}

static void a_version_must_fit_and_keep_its_data_key(void **unused)
{
    (void)unused;
    expect("admitted");
    t.body.data_seed[31]++;
    expect("cannot change");
    t.body.manifest.len--;
    expect("manifest");
    t.body.disk_mb = 4097;
    expect("a `disk` of 4097 MiB, but this node allows 4096");
    t.body.disk_mb = 0;
    t.options.compute_disk_mb = 1000;
    expect("a `disk` of 1024 MiB, but this node allows 1000");
    t.body.memory_mb++;
    expect("MiB of memory");
}

static void an_old_description_stays_refused_while_the_owner_has_a_contract(void **unused)
{
    char folder[HOSTED_PATH_CAP];
    (void)unused;
    expect("admitted");
    stop();
    restart_hosting();
    struct hosted *service = TAILQ_FIRST(&node.hosting->services);
    assert_non_null(service);
    hosted_path(service, "", folder);
    hosted_rest(service);
    hosting_step(&node);
    t.header.generation = 5;
    expect("generation 6 of the service already");
    expect("generation 6 of the service already");
    end_contracts();
    hosting_step(&node);
    assert_int_equal(ask(OWNER, SERVICE_PROBE), MUX_ELSEWHERE);
    assert_int_equal(access(folder, F_OK), -1);
}

static void a_damaged_description_does_not_stop_the_node(void **unused)
{
    char path[HOSTED_PATH_CAP];
    (void)unused;
    expect("admitted");
    hosted_path(TAILQ_FIRST(&node.hosting->services), "program", path);
    assert_int_equal(truncate(path, 100), 0);
    restart_hosting();
    assert_int_equal(ask(OWNER, SERVICE_PROBE), MUX_ELSEWHERE);
    expect("admitted");
}

static void declines(struct compute_order order, int code)
{
    static const uint8_t workload[32], objects[COMPUTE_PARTS][32];
    struct image_failure failure = {0};
    struct image_workload *w = image_workload_new(&node, workload, t.dir.text, &order, objects);
    assert_int_equal(image_workload_step(w, &failure), code);
    assert_true(failure.is_final && failure.why == DSDN_NODE_NOT_TAKEN);
    image_workload_free(w);
}

static void a_workload_needs_a_published_machine_and_memory_that_no_service_has(void **unused)
{
    const uint64_t all_mb = images_workload_memory_mb(&node);
    (void)unused;
    await_self_test();
    declines((struct compute_order){.program = {1}, .memory_mb = SLOT_MB}, DSDN_E_NOT_FOUND);
    assert_true(images_reserve_memory(&node, all_mb - 1));
    assert_false(images_reserve_memory(&node, 2));
    declines((struct compute_order){.memory_mb = SLOT_MB}, DSDN_E_NO_MEMORY);
    images_release_memory(&node, all_mb - 1);
    assert_true(images_reserve_memory(&node, all_mb));
}

static void a_node_that_fails_its_self_test_takes_nothing(void **unused)
{
    (void)unused;
    images_close(&node);
    t.options.isolation = "kvm";
    assert_int_equal(images_open(&node, NULL), 0);
    expect("needs a machine");
    declines((struct compute_order){.memory_mb = SLOT_MB}, DSDN_E_IO);
}

static void outbound_calls_need_the_consent_of_the_operator(void **unused)
{
    const struct ip_port address = listener_address(t.listener);
    static char own[IP_TEXT_CAP];
    (void)unused;
    t.body.outbound = ip_format(&address, own);
    set_manifest(&(struct dsdn_image_manifest){
        .entrypoint = {"/do", "tunnel", own, "say", "done"}, .layers = {t.layer}, .layer_cnt = 1});
    expect("admitted");
    AWAIT(has_printed("done;"));
    assert_true(has_printed("operator allows no outbound calls"));
}

static void anybody_may_ask_whether_hosts_are_allowed(void **unused)
{
    (void)unused;
    t.after_id = "a.test,db.test:5432";
    assert_int_equal(ask(STRANGER, SERVICE_CALLS), MUX_OK);
    assert_true(t.response.len == 7 && memcmp(t.response.bytes, "\0a.test", 7) == 0);
    t.options.service_outbound = "*.test";
    assert_int_equal(ask(STRANGER, SERVICE_CALLS), MUX_OK);
    assert_true(t.response.len == 13 && memcmp(t.response.bytes, "\0db.test:5432", 13) == 0);
    t.options.service_outbound = "*.test:*";
    assert_int_equal(ask(STRANGER, SERVICE_CALLS), MUX_OK);
    assert_true(t.response.len == 1 && *t.response.bytes == 1);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(only_the_owner_manages_a_service_or_visits_a_private_one),
        TEST(a_service_needs_a_running_contract_for_images_between_its_owner_and_the_node),
        TEST(a_slot_holds_one_service_until_that_stops),
        TEST(a_version_must_fit_and_keep_its_data_key),
        TEST(an_old_description_stays_refused_while_the_owner_has_a_contract),
        TEST(a_damaged_description_does_not_stop_the_node),
        TEST(a_workload_needs_a_published_machine_and_memory_that_no_service_has),
        TEST(a_node_that_fails_its_self_test_takes_nothing),
        TEST(outbound_calls_need_the_consent_of_the_operator),
        TEST(anybody_may_ask_whether_hosts_are_allowed),
    };
    if (argc == 3 && strcmp(argv[2], IMAGE_TASK_ARGUMENT) == 0) return perform_task();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
