/* link: --wrap=clock_ticks --wrap=dsdn_http_start --wrap=dsdn_http_run --wrap=dsdn_http_done
 * --wrap=dsdn_http_silent_ms --wrap=dsdn_http_end_call */
/* Downloads from a server that refuses, which the test plays. */
#include "net/download/download.h"
#include "tests/support/http_script.h"

static void every_refusal_pauses_all_files_of_the_server(void **state)
{
    struct download_server server = {.timeout_ms = 600000};
    struct download *refused, *other;
    (void)state;
    assert_int_equal(download_new(&server, "http://127.0.0.1/a", 1, &refused, NULL), DSDN_OK);
    assert_int_equal(download_new(&server, "http://127.0.0.1/b", 1, &other, NULL), DSDN_OK);
    for (int round = 0; round < 4; round++, now_ms += 2000) {
        assert_null(download_trouble(refused));
        download_turn(refused);
        http_reply(http_calls, 429, "");
        http_calls->answer.retry_after_s = 30;
        download_turn(refused);
        now_ms += 29000;
        download_turn(other);
        assert_null(http_calls);
    }
    assert_string_equal(download_trouble(refused), "HTTP status 429");
    download_turn(other);
    assert_non_null(http_calls);
    download_free(refused);
    download_free(other);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_refusal_pauses_all_files_of_the_server)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
