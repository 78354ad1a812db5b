/* client_calls.c: uses libdsdn-client.so against a running network, with two keys and three clients in one process.
 * usage: client_calls HOME OTHER_HOME words.wasm INPUT */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "client/dsdn.h"

#include <jansson.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { SIZE = 300000, TOKEN = 100000000 };

struct user {
    struct dsdn *client;
    bool declines, cancels_on_progress, cancels;
    uint32_t progress_cnt, notice_cnt;
    struct dsdn_price price;
    uint8_t content[SIZE], received[SIZE], object[32];
    size_t received_len;
    int rc;
    struct dsdn_error error;
};

static char **arguments;
static struct user alice, bob;

#define OK(user, call)                                  \
    do {                                                \
        if (call) fail_msg("%s", (user).error.message); \
    } while (0)

static void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)level;
    ((struct user *)self)->notice_cnt += *text != 0;
}

static void on_progress(void *self, const struct dsdn_progress *progress)
{
    struct user *u = self;
    u->progress_cnt += progress->done <= progress->total;
    u->cancels |= u->cancels_on_progress;
}

static bool on_confirm(void *self, const struct dsdn_price *price)
{
    struct user *u = self;
    u->price = *price;
    return !u->declines;
}

static bool is_cancelled(void *self)
{
    return ((struct user *)self)->cancels;
}

static int read_content(void *self, uint64_t offset, void *bytes, size_t len)
{
    memcpy(bytes, ((struct user *)self)->content + offset, len);
    return DSDN_OK;
}

static int receive(void *self, const void *bytes, size_t len)
{
    struct user *u = self;
    if (len > SIZE - u->received_len) return DSDN_E_NO_SPACE;
    memcpy(u->received + u->received_len, bytes, len);
    u->received_len += len;
    return DSDN_OK;
}

static struct dsdn *open_client(struct user *u, const char *home)
{
    const struct dsdn_options options = {.struct_size = sizeof options,
                                         .home = home,
                                         .self = u,
                                         .notice = on_notice,
                                         .progress = on_progress,
                                         .confirm = on_confirm,
                                         .cancelled = is_cancelled};
    struct dsdn *client;
    OK(*u, dsdn_open(&options, &client, &u->error));
    return client;
}

static int put(struct user *u, const char *name, const uint8_t *reader)
{
    const struct dsdn_put_options options = {.struct_size = sizeof options,
                                             .read = read_content,
                                             .self = u,
                                             .size = SIZE,
                                             .name = name,
                                             .type = "text/plain",
                                             .readers = reader,
                                             .reader_cnt = reader != NULL};
    return dsdn_put_file(u->client, &options, u->object, &u->error);
}

static int get(struct user *u, const char *file, const uint8_t *owner, uint64_t offset, uint64_t len)
{
    const struct dsdn_get_options options = {
        .struct_size = sizeof options, .file = file, .owner = owner, .write = receive, .self = u, .offset = offset, .len = len};
    u->received_len = 0;
    return dsdn_get_file(u->client, &options, NULL, &u->error);
}

static uint64_t balance(struct user *u)
{
    uint64_t units = 0;
    OK(*u, dsdn_get_balance(u->client, NULL, &units, &u->error));
    return units;
}

static void options_of_other_versions(void **unused)
{
    struct {
        struct dsdn_options options;
        uint64_t future;
    } newer = {.options = {.struct_size = sizeof newer, .home = arguments[1]}};
    const struct dsdn_options older = {.struct_size = offsetof(struct dsdn_options, key_file), .home = arguments[1], .key_file = "unread"};
    struct dsdn *client;
    (void)unused;
    assert_int_equal(dsdn_open(&older, &client, NULL), 0);
    dsdn_close(client);
    assert_int_equal(dsdn_open(&newer.options, &client, NULL), 0);
    dsdn_close(client);
    newer.future = 1;
    assert_int_equal(dsdn_open(&newer.options, &client, NULL), DSDN_E_USAGE);
    assert_int_equal(dsdn_open(&(struct dsdn_options){.home = arguments[1]}, &client, NULL), DSDN_E_USAGE);
    assert_null(client);
}

static void declined_and_cancelled_calls_leave_the_client_usable(void **unused)
{
    (void)unused;
    alice.client = open_client(&alice, arguments[1]);
    bob.client = open_client(&bob, arguments[2]);
    for (size_t i = 0; i < SIZE; i++) alice.content[i] = (uint8_t)(i * 7 / 5), bob.content[i] = (uint8_t)(i * 11 / 3);
    uint64_t before = balance(&alice);
    alice.declines = true;
    assert_int_equal(put(&alice, "shared", dsdn_public_key(bob.client)), DSDN_E_INTERRUPTED);
    assert_true(alice.price.amount > 0 && alice.price.balance == before);
    assert_int_equal(balance(&alice), before);
    alice.declines = false;
    alice.cancels_on_progress = true;
    assert_int_equal(put(&alice, "shared", dsdn_public_key(bob.client)), DSDN_E_INTERRUPTED);
    alice.cancels_on_progress = alice.cancels = false;
}

static void *put_as_bob(void *unused)
{
    bob.rc = put(&bob, "private", NULL);
    return unused;
}

static void two_clients_work_at_once(void **unused)
{
    pthread_t thread;
    assert_int_equal(pthread_create(&thread, NULL, put_as_bob, unused), 0);
    alice.rc = put(&alice, "shared", dsdn_public_key(bob.client));
    assert_int_equal(pthread_join(thread, NULL), 0);
    OK(alice, alice.rc);
    OK(bob, bob.rc);
    assert_true(bob.progress_cnt > 0 && bob.notice_cnt > 0);
    OK(bob, get(&bob, "private", NULL, 0, 0));
    assert_int_equal(bob.received_len, SIZE);
    assert_memory_equal(bob.received, bob.content, SIZE);
    while (get(&bob, "shared", dsdn_public_key(alice.client), 270000, 1000) == DSDN_E_NOT_FOUND) OK(bob, dsdn_poll(bob.client, 100, &bob.error));
    assert_int_equal(bob.received_len, 1000);
    assert_memory_equal(bob.received, alice.content + 270000, 1000);
    assert_int_equal(get(&alice, "private", dsdn_public_key(bob.client), 0, 0), DSDN_E_NOT_FOUND);
}

static void count_shared(void *self, const struct dsdn_entry *entry)
{
    *(uint32_t *)self += entry->name && strcmp(entry->name, "shared") == 0 && entry->state == DSDN_ENTRY_CURRENT;
}

static void files_are_described_and_deleted(void **unused)
{
    struct dsdn_file_info info = {.struct_size = sizeof info};
    struct dsdn_file_status status = {.struct_size = sizeof status};
    const struct dsdn_status_options check = {.struct_size = sizeof check, .file = "shared", .verify = true};
    const struct dsdn_delete_options removal = {.struct_size = sizeof removal, .file = "shared"};
    uint32_t listed = 0;
    (void)unused;
    OK(alice, dsdn_stat_file(alice.client, "shared", NULL, &info, &alice.error));
    assert_true(info.size == SIZE && !info.is_public);
    assert_string_equal(info.type, "text/plain");
    assert_memory_equal(info.object, alice.object, 32);
    OK(alice, dsdn_get_status(alice.client, &check, &status, &alice.error));
    assert_true(status.wanted == 3 && status.copies == 3 && status.verified == 3);
    OK(alice, dsdn_list_files(alice.client, NULL, count_shared, &listed, &alice.error));
    OK(alice, dsdn_delete_file(alice.client, &removal, &alice.error));
    OK(alice, dsdn_list_files(alice.client, NULL, count_shared, &listed, &alice.error));
    assert_int_equal(listed, 1);
    assert_int_equal(dsdn_stat_file(alice.client, "shared", NULL, &info, NULL), DSDN_E_NOT_FOUND);
}

static struct dsdn_submitted pay_by_event(struct dsdn *client, const char *units, int code)
{
    struct dsdn_submitted submitted = {.struct_size = sizeof submitted};
    char json[256], owner[65];
    for (size_t i = 0; i < 32; i++) (void)snprintf(owner + 2 * i, 3, "%02x", dsdn_public_key(client)[i]);
    int len = snprintf(json, sizeof json, "{\"type\":\"RentPaid\",\"payload\":{\"owner\":\"%s\",\"amount\":{\"asset\":0,\"units\":\"%s\"}}}", owner, units);
    if (dsdn_submit_events(client, json, (size_t)len, &submitted, &alice.error) != code) fail_msg("%s", alice.error.message);
    return submitted;
}

/* Each client must see what the other has just written. */
static void clients_of_one_home_take_turns(void **unused)
{
    struct dsdn *second = open_client(&alice, arguments[1]);
    struct dsdn_rent_info before = {.struct_size = sizeof before}, after = before;
    uint64_t nonce = 0;
    (void)unused;
    OK(alice, dsdn_get_rent(second, NULL, &before, &alice.error));
    for (int i = 0; i < 4; i++) {
        struct dsdn_submitted submitted = pay_by_event(i % 2 ? second : alice.client, "100000000", DSDN_OK);
        assert_int_equal(submitted.outcome, DSDN_SUBMITTED_APPLIED);
        assert_true(!nonce || submitted.nonce == nonce + 1);
        nonce = submitted.nonce;
    }
    OK(alice, dsdn_pay_rent(alice.client, NULL, TOKEN, &alice.error));
    OK(alice, dsdn_get_rent(second, NULL, &after, &alice.error));
    dsdn_close(second);
    assert_in_range(after.unused - before.unused, 5ull * TOKEN - TOKEN / 2, 5ull * TOKEN); /* some was used meanwhile */
    assert_int_equal(pay_by_event(alice.client, "9000000000000000000", DSDN_E_AUTHORITY).outcome, DSDN_SUBMITTED_REJECTED);
}

static bool count_row(void *self, const char *json, size_t len)
{
    json_t *row = json_loadb(json, len, 0, NULL);
    *(uint32_t *)self += json_is_object(row);
    json_decref(row);
    return true;
}

static void workloads_run_and_tables_are_read(void **unused)
{
    const struct dsdn_run_options run = {.struct_size = sizeof run, .program = arguments[3], .input = arguments[4], .is_public = true};
    struct dsdn_result *result;
    uint8_t workload[32];
    char key[65];
    uint32_t nodes = 0, found = 0;
    (void)unused;
    OK(alice, dsdn_run_workload(alice.client, &run, workload, &alice.error));
    OK(alice, dsdn_get_result(alice.client, workload, false, &result, &alice.error));
    assert_int_equal(result->failure.code, 0);
    assert_true(result->output_len > 7);
    assert_memory_equal(result->output, "3 words", 7);
    dsdn_free_result(result);
    for (size_t i = 0; i < 32; i++) (void)snprintf(key + 2 * i, 3, "%02x", workload[i]);
    OK(alice, dsdn_query_table(alice.client, "workload", key, count_row, &found, &alice.error));
    OK(alice, dsdn_query_table(alice.client, "node", NULL, count_row, &nodes, &alice.error));
    assert_true(found == 1 && nodes >= 3);
    assert_int_equal(dsdn_query_table(alice.client, "node", key, count_row, &nodes, NULL), DSDN_E_NOT_FOUND);
    assert_int_equal(dsdn_query_table(alice.client, "nothing", NULL, count_row, &nodes, NULL), DSDN_E_USAGE);
}

static void the_process_is_unchanged(void **unused)
{
    static const int signals[] = {SIGPIPE, SIGINT, SIGTERM, SIGHUP};
    json_malloc_t allocate;
    json_free_t release;
    (void)unused;
    dsdn_close(alice.client);
    dsdn_close(bob.client);
    json_get_alloc_funcs(&allocate, &release);
    assert_true(allocate == malloc && release == free);
    for (size_t i = 0; i < sizeof signals / sizeof *signals; i++) assert_true(signal(signals[i], SIG_DFL) == SIG_DFL);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_of_other_versions),
        cmocka_unit_test(declined_and_cancelled_calls_leave_the_client_usable),
        cmocka_unit_test(two_clients_work_at_once),
        cmocka_unit_test(files_are_described_and_deleted),
        cmocka_unit_test(clients_of_one_home_take_turns),
        cmocka_unit_test(workloads_run_and_tables_are_read),
        cmocka_unit_test(the_process_is_unchanged),
    };
    if (argc != 5) return 2;
    arguments = argv;
    (void)signal(SIGPIPE, SIG_DFL); /* the caller may have ignored these */
    (void)signal(SIGINT, SIG_DFL);
    (void)signal(SIGHUP, SIG_DFL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
