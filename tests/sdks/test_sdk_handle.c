/* link: --wrap=sdk_connect --wrap=agent_idle --wrap=dsdn_close --wrap=dlopen */
/* The queue and the lifetimes of the SDK's handles and calls.  `connect` is replaced, so that no network is
 * needed. */
#include "sdks/c/private.h"

#include <dlfcn.h>
#include <isa-l/erasure_code.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#include "tests/support/fail_call.h"

static atomic_int entered, followed;
static struct dsdn connected;
static bool closed;
static sigset_t blocked; /* on the handle's thread */

INSTEAD(void, agent_idle, (struct dsdn * client))
{
    followed += client == &connected;
    pthread_sigmask(SIG_BLOCK, NULL, &blocked);
}

INSTEAD(void, dsdn_close, (struct dsdn * client))
{
    closed = client == &connected;
}

/* AddressSanitizer forbids RTLD_DEEPBIND. */
INSTEAD(void *, dlopen, (const char *name, int flags))
{
    return __real_dlopen(name, flags & ~RTLD_DEEPBIND);
}

/* The home "block" runs until it is cancelled, and "later" is parked forever.  Any other fails with the home as its message. */
int __wrap_sdk_connect(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error);
int __wrap_sdk_connect(struct dsdn_sdk_call *call, struct dsdn *client, struct dsdn_error *error)
{
    struct dsdn_options host = {.struct_size = sizeof host};
    const char *home = call->options.home;
    (void)client;
    if (strcmp(home, "later") == 0) return SDK_LATER;
    if (strcmp(home, "good") == 0) { /* succeeds after it was parked once */
        if (!call->since_ms++) return SDK_LATER;
        call->sdk->client = &connected;
        return DSDN_OK;
    }
    if (strcmp(home, "waits") == 0) { /* is interrupted just before it is parked */
        call->since_ms = 1;
        dsdn_sdk_interrupt(call);
        return SDK_LATER;
    }
    sdk_callbacks(call->sdk, &host);
    sdk_stage(call, "uploading", 10, 90);
    host.progress(host.self, &(struct dsdn_progress){.done = 50, .total = 100, .text = "half"});
    host.progress(host.self, &(struct dsdn_progress){.done = 0, .total = 7, .text = "the next file"});
    host.notice(host.self, DSDN_NOTICE_WARNING, "a \"warning\"");
    entered++;
    if (strcmp(home, "block") != 0) return dsdn_fail(error, DSDN_E_NOT_FOUND, "%s", home);
    while (!host.cancelled(host.self)) clock_sleep(1);
    return dsdn_fail(error, DSDN_E_INTERRUPTED, "cancelled");
}

static dsdn_sdk_call *start_blocking(dsdn_sdk *sdk)
{
    entered = 0;
    dsdn_sdk_call *call = dsdn_sdk_start(sdk, "connect", "{\"home\":\"block\"}", NULL, 0);
    while (!entered) clock_sleep(1);
    return call;
}

static void ends(dsdn_sdk_call *call, int code, const char *text)
{
    assert_int_equal(dsdn_sdk_poll(call, -1), code);
    if (!strstr(dsdn_sdk_json(call), text)) fail_msg("no %s in %s", text, dsdn_sdk_json(call));
    dsdn_sdk_free(call);
}

static void test_null_is_a_lack_of_memory(void **state)
{
    size_t len = 1;
    (void)state;
    dsdn_sdk_call *call = dsdn_sdk_balance(NULL, NULL);
    dsdn_sdk_interrupt(call);
    assert_null(dsdn_sdk_bytes(call, "data", &len));
    assert_int_equal(len, 0);
    assert_non_null(dsdn_sdk_progress(call));
    ends(call, DSDN_E_NO_MEMORY, "\"code\":\"NO_MEMORY\"");
    dsdn_sdk_close(NULL);
}

static void test_misuse(void **state)
{
    dsdn_sdk *sdk = dsdn_sdk_new();
    (void)state;
    ends(dsdn_sdk_balance(sdk, NULL), DSDN_E_USAGE, "the handle is not connected");
    ends(dsdn_sdk_upload(sdk, "{\"name\":\"a\"}", NULL, 1), DSDN_E_USAGE, "the bytes are NULL");
    ends(dsdn_sdk_upload(sdk, "{\"name\":\"a\"}", "a", 1), DSDN_E_USAGE, "not connected");
    ends(dsdn_sdk_connect(sdk, "{\"hoem\":1}"), DSDN_E_USAGE, "\"suggestion_id\":");
    dsdn_sdk_close(sdk);
}

static void test_progress_and_interruption(void **state)
{
    dsdn_sdk *sdk = dsdn_sdk_new();
    dsdn_sdk_call *running = start_blocking(sdk);
    dsdn_sdk_call *second = dsdn_sdk_start(sdk, "connect", "{\"home\":\"second\"}", NULL, 0);
    dsdn_sdk_call *third = dsdn_sdk_start(sdk, "connect", "{\"home\":\"third\"}", NULL, 0);
    (void)state;
    assert_int_equal(dsdn_sdk_poll(running, 5), DSDN_SDK_RUNNING);
    assert_int_equal(dsdn_sdk_poll(running, 0), DSDN_SDK_RUNNING);
    assert_null(dsdn_sdk_json(running));
    assert_non_null(strstr(dsdn_sdk_progress(running), "{\"stage\":\"uploading\",\"percent\":50,\"done\":0,\"total\":7,"));
    dsdn_sdk_interrupt(second);
    ends(second, DSDN_E_INTERRUPTED, "before anything was done");
    assert_int_equal(dsdn_sdk_code(third), DSDN_SDK_RUNNING);
    dsdn_sdk_interrupt(running);
    ends(running, DSDN_E_INTERRUPTED, "\"warnings\":[\"a \\\"warning\\\"\"]");
    ends(third, DSDN_E_NOT_FOUND, "third");
    ends(dsdn_sdk_connect(sdk, "{\"home\":\"waits\"}"), DSDN_E_INTERRUPTED, "the workload continues");
    dsdn_sdk_free(start_blocking(sdk));
    dsdn_sdk_close(sdk);
}

static void test_calls_outlive_their_handle(void **state)
{
    dsdn_sdk *sdk = dsdn_sdk_new();
    dsdn_sdk_call *parked = dsdn_sdk_start(sdk, "connect", "{\"home\":\"later\"}", NULL, 0);
    dsdn_sdk_call *running = start_blocking(sdk), *queued = dsdn_sdk_start(sdk, "flush", NULL, NULL, 0);
    (void)state;
    assert_int_equal(dsdn_sdk_code(parked), DSDN_SDK_RUNNING);
    dsdn_sdk_close(sdk);
    ends(parked, DSDN_E_INTERRUPTED, "stopped");
    ends(running, DSDN_E_INTERRUPTED, "cancelled");
    ends(queued, DSDN_E_INTERRUPTED, "stopped");
}

static void *call_often(void *sdk)
{
    for (int i = 0; i < 200; i++) {
        dsdn_sdk_call *call = dsdn_sdk_start(sdk, "connect", "{\"home\":\"none\"}", NULL, 0);
        if (i % 2) dsdn_sdk_interrupt(call);
        (void)dsdn_sdk_progress(call);
        int code = dsdn_sdk_poll(call, -1);
        dsdn_sdk_free(call);
        if (code != DSDN_E_NOT_FOUND && (code != DSDN_E_INTERRUPTED || i % 2 == 0)) return sdk;
    }
    return NULL;
}

static void test_threads_share_a_handle(void **state)
{
    dsdn_sdk *sdk = dsdn_sdk_new();
    pthread_t threads[4];
    (void)state;
    for (int i = 0; i < 4; i++) assert_int_equal(pthread_create(&threads[i], NULL, call_often, sdk), 0);
    for (int i = 0; i < 4; i++) {
        void *failed;
        pthread_join(threads[i], &failed);
        assert_null(failed);
    }
    dsdn_sdk_close(sdk);
}

static void test_a_forked_child_gets_an_error(void **state)
{
    dsdn_sdk *sdk = dsdn_sdk_new();
    int status;
    (void)state;
    ends(dsdn_sdk_flush(sdk, NULL), DSDN_E_USAGE, "not connected"); /* the thread has started, and holds no lock of the allocator */
    pid_t child = fork();
    if (!child) {
        bool told = strstr(dsdn_sdk_json(dsdn_sdk_flush(sdk, NULL)), "connect again after a fork");
        dsdn_sdk_close(sdk);
        _exit(!told);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    dsdn_sdk_close(sdk);
}

static void test_a_connected_handle_follows_the_log_until_it_is_closed(void **state)
{
    dsdn_sdk *sdk = dsdn_sdk_new();
    (void)state;
    dsdn_sdk_call *call = dsdn_sdk_connect(sdk, "{\"home\":\"good\"}");
    assert_int_equal(dsdn_sdk_code(call), DSDN_SDK_OK);
    dsdn_sdk_free(call);
    ends(dsdn_sdk_connect(sdk, "{\"home\":\"good\"}"), DSDN_E_USAGE, "already connected");
    while (!followed) clock_sleep(1);
    dsdn_sdk_close(sdk);
    assert_true(closed && sigismember(&blocked, SIGPIPE) && sigismember(&blocked, SIGINT));
}

/* A child has no thread that could end the call or release the lock. */
static void test_a_forked_child_leaves_running_calls_alone(void **state)
{
    dsdn_sdk *sdk = dsdn_sdk_new();
    dsdn_sdk_call *call = start_blocking(sdk);
    (void)state;
    sdk->process++;
    assert_int_equal(dsdn_sdk_code(call), DSDN_E_USAGE);
    assert_int_equal(dsdn_sdk_poll(call, -1), DSDN_E_USAGE);
    assert_non_null(strstr(dsdn_sdk_json(call), "continues in the parent process"));
    dsdn_sdk_interrupt(call);
    assert_false(call->interrupted);
    assert_non_null(strstr(dsdn_sdk_progress(call), "\"starting\""));
    dsdn_sdk_free(call);
    assert_int_equal(sdk->users, 2);
    sdk->process--;
    dsdn_sdk_free(call);
    dsdn_sdk_close(sdk);
}

/* The field's polynomial is 0x11d. */
static void test_the_erasure_coder_is_forwarded(void **state)
{
    unsigned char matrix[] = {1, 2, 0, 1, 3, 4}, tables[6 * 32], inverse[4], data[64] = {[63] = 5},
                  parity[2][64] = {{0}};
    (void)state;
    assert_int_equal(sdk_load_isal(NULL), DSDN_OK);
    assert_true(gf_mul(2, 0x80) == 0x1d && gf_inv(2) == 0x8e);
    ec_init_tables(3, 2, matrix, tables);
    ec_encode_data_update(sizeof data, 3, 2, 1, tables, data, (unsigned char *[]){parity[0], parity[1]});
    assert_true(parity[0][63] == 10 && parity[1][63] == 15);
    assert_int_equal(gf_invert_matrix(matrix, inverse, 2), 0);
    assert_memory_equal(inverse, "\1\2\0\1", 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_null_is_a_lack_of_memory),
        cmocka_unit_test(test_misuse),
        cmocka_unit_test(test_progress_and_interruption),
        cmocka_unit_test(test_calls_outlive_their_handle),
        cmocka_unit_test(test_threads_share_a_handle),
        cmocka_unit_test(test_a_forked_child_gets_an_error),
        cmocka_unit_test(test_a_connected_handle_follows_the_log_until_it_is_closed),
        cmocka_unit_test(test_a_forked_child_leaves_running_calls_alone),
        cmocka_unit_test(test_the_erasure_coder_is_forwarded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
