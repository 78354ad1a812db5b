/* The explorer's row of reported and missed windows, against an irregular history that the test records itself. */
#include "tests/support/random.h"
#include "tests/support/validators_util.h"

#include "views/explorer/explorer.h"

#include <jansson.h>

enum { SHOWN = 64, WINDOWS = 100 };

static struct chain chain;
static char history[WINDOWS + 1]; /* of V1, the oldest first */
static size_t history_len;

static void expect_history(void)
{
    struct explorer_query query;
    struct dsdn_text t;
    char id[65];
    dsdn_hex_encode(key_bytes(&chain, V1), 32, id);
    dsdn_text_init(&t, 1 << 20, 0);
    assert_int_equal(explorer_parse(&query, "validator", id, NULL, NULL), 0);
    assert_int_equal(explorer_cost(&query), EXPLORER_STATE);
    assert_int_equal(explorer_answer_state(chain_state(&chain), &query, &t, NULL), 0);
    json_t *answer = json_loads(t.bytes, 0, NULL);
    const char *windows = json_string_value(json_object_get(answer, "windows"));
    assert_non_null(windows);
    history[history_len] = 0;
    assert_string_equal(windows, history + (history_len > SHOWN ? history_len - SHOWN : 0));
    json_decref(answer);
    dsdn_text_free(&t);
}

/* V0 has the majority and always reports. */
static void pass_window(bool reports)
{
    uint64_t end = dsdn_window_end(chain_state(&chain), reading(&chain));
    gives(OK, report(&chain, V0, end));
    if (reports) gives(OK, report(&chain, V1, end));
    wait_ms(&chain, end - reading(&chain));
    history[history_len++] = reports ? '1' : '0';
}

static void pass_random_windows(int cnt)
{
    uint64_t random = 3;
    while (cnt--) {
        pass_window(test_random(&random) % 3 != 0);
        expect_history();
    }
}

static int set_up(void **unused)
{
    (void)unused;
    validators_open(&chain, STAKES(200000, 100000), true, 1);
    chain.unchecked = true;
    chain_set(&chain, "duty_ms", WINDOW);
    history_len = 0;
    return 0;
}

static int tear_down(void **unused)
{
    (void)unused;
    chain_close(&chain);
    return 0;
}

static void the_last_windows_are_shown_oldest_first(void **unused)
{
    (void)unused;
    expect_history();
    pass_random_windows(WINDOWS);
}

static void jail_starts_the_history_afresh(void **unused)
{
    (void)unused;
    chain_set(&chain, "uptime_min_bps", 7500);
    chain_set(&chain, "unjail_fee", 0);
    for (int i = 0; i < 17; i++) pass_window(false);
    history_len = 0;
    expect_history();
    gives(OK, unjail(&chain, V1, 0));
    wait_ms(&chain, EPOCH - chain.time_ms % EPOCH);
    pass_random_windows(20);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(the_last_windows_are_shown_oldest_first, set_up, tear_down),
                                       cmocka_unit_test_setup_teardown(jail_starts_the_history_afresh, set_up, tear_down)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
