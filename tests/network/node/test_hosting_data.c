/* link: --wrap=follower_state --wrap=clock_ticks --wrap=clock_time --wrap=remote_calls --wrap=statvfs */
/* What becomes of a service's /data through new versions, stops and crashes. */
#include "tests/network/node/hosting_rig.h"
#include "tests/support/skip.h"

#include <glob.h>

/* The program prints the note in /data and a secret, and replaces the note. */
static void deploy(const char *note, bool works)
{
    const struct dsdn_image_manifest manifest = {
        .entrypoint = {"/do", "cat", "/data/note", "env", "TOKEN", "open", "/data/note", "write", note,
                       works ? "listen" : "exit", works ? "0" : "7", "sleep", "290000"},
        .layers = {t.layer},
        .layer_cnt = 1};
    set_manifest(&manifest);
    t.body.secrets = (struct dsdn_view){(const uint8_t *)"TOKEN=+secret", sizeof "TOKEN=+secret"};
    expect("admitted");
    t.log_position = service()->output.end;
    t.body.creates_data = false;
}

static void serve(const char *note, const char *printed)
{
    deploy(note, true);
    AWAIT(status().running == t.header.generation - 1 && has_printed("+secret;"));
    if (!has_printed(printed)) fail_msg("the program did not print %s", printed);
    AWAIT(status().probe.role == SERVICE_SERVING);
}

/* Only what the network has survives. */
static void lose_spool(void)
{
    char spool[HOSTED_PATH_CAP];
    hosted_path(service(), "space", spool);
    restart_hosting();
    assert_int_equal(dsdn_remove_tree(spool, NULL), 0);
    hosted_path(service(), "disk", spool);
    assert_int_equal(dsdn_remove_tree(spool, NULL), 0);
    hosted_path(service(), "changes", spool);
    assert_int_equal(dsdn_remove_tree(spool, NULL), 0);
}

static void a_version_that_fails_leaves_the_previous_one_and_its_data(void **unused)
{
    (void)unused;
    serve("one", "");
    serve("two", "one+");
    deploy("bad", false);
    AWAIT(status().failed);
    t.log_position = service()->output.end;
    assert_int_equal(status().probe.role, SERVICE_SERVING);
    assert_int_equal(ask(OWNER, SERVICE_RESTART), MUX_OK);
    AWAIT(status().probe.role == SERVICE_SERVING && has_printed("+secret;"));
    assert_non_null(strstr(status().failure, "status 7"));
    assert_int_equal(status().running, status().failed - 1);
    assert_true(has_printed("two+"));
}

static void data_is_saved_at_a_stop_a_shutdown_and_the_end_of_the_contract(void **unused)
{
    const uint64_t all_mb = images_workload_memory_mb(&node);
    (void)unused;
    serve("one", "");
    stop();
    AWAIT(status().probe.role == SERVICE_ENDED);
    assert_int_equal(images_workload_memory_mb(&node), all_mb);
    lose_spool();
    serve("two", "one+");
    node.host.loop.stopped = true;
    AWAIT(!hosting_draining(&node));
    node.host.loop.stopped = false;
    lose_spool();
    serve("end", "two+");
    end_contracts();
    AWAIT(status().probe.role == SERVICE_ENDED);
    lose_spool();
    buy(OWNER, ME, true);
    serve("new", "end+");
}

static void a_periodic_save_waits_for_tokens_and_survives_a_crash(void **unused)
{
    (void)unused;
    t.body.save_s = SERVICE_TIME_MIN_S;
    serve("one", "");
    AWAIT(strstr(status().save_failure, "needs more tokens"));
    const struct dsdn_ev_transfer funds = {
        .to = service()->data.key.public_key, .amount = {0, 100 * TOKEN}, .max_fee = {0, TOKEN}};
    gives(OK, chain_event(&chain, OWNER, dsdn_EVENT_transfer, &funds));
    AWAIT(status().saved_ms);
    assert_int_equal(status().loss.term, 0);
    lose_spool();
    serve("two", "one+");
    assert_true(status().loss.term && status().loss.from_ms &&
                status().loss.from_ms <= status().loss.until_ms);
}

static void a_service_whose_data_is_gone_does_not_start_empty(void **unused)
{
    (void)unused;
    serve("one", "");
    fake_end_lease(t.net, service()->data.key.public_key);
    lose_spool();
    AWAIT(service()->instance || strstr(status().waiting, "does not have the bucket"));
    assert_null(service()->instance);
}

/* A visitor may have written to it. */
static void the_data_of_a_version_is_kept_once_it_takes_visitors(void **unused)
{
    (void)unused;
    serve("one", "");
    deploy("two", true);
    AWAIT(instance_admits(service()->instance) && service()->instance->version == service()->next);
    stop();
    AWAIT(status().probe.role == SERVICE_ENDED);
    serve("new", "two+");
}

/* ---- the disk ---- */

static struct path on_disk(const char *name)
{
    char disk[HOSTED_PATH_CAP];
    struct path path;
    hosted_path(service(), "disk", disk);
    assert_true(snprintf(path.text, sizeof path.text, "%s/%s", disk, name) < (int)sizeof path.text);
    return path;
}

/* The node dies with a note that only its disk has. */
static void crash_with(const char *note)
{
    const struct path file = on_disk("files/data/note"), seal = on_disk("files/unchanged");
    if (!service()->instance->has_disk) skip_without("/dev/fuse");
    restart_hosting();
    (void)unlink(seal.text);
    spew(file.text, (const uint8_t *)note, strlen(note));
}

static void comes_back_with(const char *printed)
{
    t.log_position = service()->output.end;
    AWAIT(status().probe.role == SERVICE_SERVING && has_printed("+secret;"));
    if (!has_printed(printed)) fail_msg("the program did not print %s\n%s", printed, logged_text);
}

static bool has_trash(void)
{
    glob_t found;
    bool any = glob(sub(&t.dir, "services/trash-*").text, 0, NULL, &found) == 0;
    if (any) globfree(&found);
    return any;
}

static void what_only_the_disk_has_survives_crashes_a_bad_version_and_a_stop(void **unused)
{
    (void)unused;
    serve("one", "");
    crash_with("1st");
    comes_back_with("1st+");
    crash_with("2nd");
    deploy("bad", false);
    AWAIT(status().failed);
    comes_back_with("2nd+");
    crash_with("dam");
    char description[HOSTED_PATH_CAP];
    hosted_path(service(), "program", description);
    assert_int_equal(truncate(description, 100), 0);
    restart_hosting();
    serve("one", "dam+");
    crash_with("3rd");
    stop();
    AWAIT(status().probe.role == SERVICE_ENDED && !hosted_disk_term(service()) && !has_trash());
    assert_int_equal(access(on_disk("").text, F_OK), -1);
    lose_spool();
    serve("new", "3rd+");
}

static void a_disk_without_a_stamp_or_of_another_term_is_not_used(void **unused)
{
    (void)unused;
    serve("one", "");
    t.body.restarts++;
    serve("one", "one+");
    assert_int_equal(status().probe.term, 1);
    for (uint64_t term = 0; term < 3; term += 2) {
        const struct disk_stamp stamp = {.term = term};
        crash_with("old");
        spew(on_disk("stamp").text, (const uint8_t *)&stamp, sizeof stamp);
        restart_hosting();
        comes_back_with("one+");
    }
}

static void a_node_that_has_lost_synced_writes_starts_only_at_the_owners_command(void **unused)
{
    (void)unused;
    set_manifest(&(struct dsdn_image_manifest){.entrypoint = {"/do", "open", "/data/note", "sync", "0", "say",
                                                              "synced", "listen", "0", "sleep", "290000"},
                                               .layers = {t.layer},
                                               .layer_cnt = 1});
    expect("admitted");
    AWAIT(status().running && has_printed("synced;"));
    if (!service()->instance->has_disk) skip_without("/dev/fuse");
    AWAIT(status().synced == SYNCED_ON_HOLDER);
    assert_int_equal(ask(OWNER, SERVICE_TAKE_OVER), MUX_OK); /* too early, so it does not count */
    lose_spool();
    AWAIT(status().awaits_owner || service()->instance);
    assert_null(service()->instance);
    assert_non_null(strstr(status().waiting, "dsdn service take-over"));
    assert_int_equal(ask(OWNER, SERVICE_TAKE_OVER), MUX_OK);
    AWAIT(status().probe.role == SERVICE_SERVING);
    assert_true(status().loss.term);
}

/* The disk may have a sync that the standby lacks, and the program may confirm that without another. */
static void output_after_a_crash_waits_although_the_program_does_not_sync_again(void **unused)
{
    (void)unused;
    memcpy(t.header.places[t.header.place_cnt++].node, key_bytes(&chain, OTHER), 32); /* it never answers */
    serve("one", "");
    struct service_lease_change change = hosted_lease_change(service());
    change.lease.synced = (struct service_synced){SYNCED_ON_STANDBY, 1};
    assert_int_equal(hosted_lease_write(service(), &change, NULL), 0);
    AWAIT(service()->data.lease.published.synced.place == SYNCED_ON_STANDBY);
    crash_with("1st");
    t.log_position = service()->output.end;
    AWAIT(has_printed("1st"));
    assert_int_equal(service()->data.lease.published.synced.place, SYNCED_ON_HOLDER);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        TEST(a_version_that_fails_leaves_the_previous_one_and_its_data),
        TEST(data_is_saved_at_a_stop_a_shutdown_and_the_end_of_the_contract),
        TEST(a_periodic_save_waits_for_tokens_and_survives_a_crash),
        TEST(a_service_whose_data_is_gone_does_not_start_empty),
        TEST(what_only_the_disk_has_survives_crashes_a_bad_version_and_a_stop),
        TEST(a_disk_without_a_stamp_or_of_another_term_is_not_used),
        TEST(a_node_that_has_lost_synced_writes_starts_only_at_the_owners_command),
        TEST(output_after_a_crash_waits_although_the_program_does_not_sync_again),
        TEST(the_data_of_a_version_is_kept_once_it_takes_visitors),
    };
    if (argc == 3 && strcmp(argv[2], IMAGE_TASK_ARGUMENT) == 0) return perform_task();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
