/* The Avail adapter: the conformance cases and the ways in which it fails closed, against tests/support/avail_light.py; and its
 * parsers and parts by themselves. */
#include "tests/support/da_conformance.h"

#include "adapters/avail.h"
#include "adapters/avail/parts.h"
#include "adapters/avail/responses.h"
#include "net/clock.h"
#include "net/http.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>

#define TEXT(text) ((struct dsdn_view){(const uint8_t *)(text), strlen(text)})
#define ZEROS      "\"0x0000000000000000000000000000000000000000000000000000000000000000\""

enum { TIMEOUT_MS = 120000 };

static const uint8_t ns[DSDN_NAMESPACE_LEN] = {[19] = 't', 'e', 's', 't'};
static char url[64];
static int server_input;
static uint64_t deadline_ms;
static struct dsdn_error error;
static uint8_t big[2 * AVAIL_PAYLOAD_MAX];

static int start_server(void **state)
{
    int input[2], output[2];
    char line[100] = "";
    (void)state;
    for (size_t i = 0; i < sizeof big; i++) big[i] = (uint8_t)(i % 251);
    if (pipe(input) || pipe(output)) return -1;
    if (!fork()) {
        dup2(input[0], 0), dup2(output[1], 1), close(input[1]);
        execlp("python3", "python3", "-u", DSDN_SOURCE_DIR "/tests/support/avail_light.py", "42", "0", (char *)NULL);
        _exit(127);
    }
    server_input = input[1];
    close(output[1]);
    for (size_t i = 0; i + 1 < sizeof line && read(output[0], line + i, 1) == 1 && line[i] != '\n';) i++;
    return sscanf(line, "{\"url\":\"%63[^\"]", url) == 1 ? 0 : -1;
}

static int stop_server(void **state)
{
    (void)state;
    close(server_input);
    return wait(NULL) < 0;
}

static void set(const char *name, uint64_t value)
{
    char path[128];
    struct dsdn_http *http;
    struct dsdn_http_call *call;
    struct dsdn_http_answer answer;
    snprintf(path, sizeof path, "%s/test/%s/%llu", url, name, (unsigned long long)value);
    assert_int_equal(dsdn_http_new(1, &http, NULL), 0);
    assert_int_equal(dsdn_http_start(http, &(struct dsdn_http_request){.url = path, .body = TEXT("{}"), .timeout_ms = TIMEOUT_MS}, &call, NULL), 0);
    while (!dsdn_http_done(call, &answer)) assert_int_equal(dsdn_http_run(http, 100, NULL), 0);
    assert_int_equal(answer.status, 200);
    dsdn_http_end_call(http, call);
    dsdn_http_free(http);
}

static int reset(void **state)
{
    (void)state;
    set("reset", 0);
    unsetenv("DA_AVAIL_RPC_URL");
    deadline_ms = clock_ticks() + TIMEOUT_MS;
    return 0;
}

static struct dsdn_da *open_with(struct dsdn_primary_options options)
{
    struct dsdn_da *da;
    options.url = url, options.chain_id = "avail-42", options.poll_ms = 10;
    memcpy(options.ns, ns, sizeof ns);
    assert_int_equal(dsdn_primary_open(&options, &da, NULL), 0);
    return da;
}

static struct dsdn_da *open_layer(void *self)
{
    (void)self;
    return open_with((struct dsdn_primary_options){.from = 1});
}

static struct dsdn_view make_blob(void *self)
{
    static size_t cnt;
    (void)self;
    return (struct dsdn_view){big, 1000 + cnt++};
}

static bool step(void *self)
{
    (void)self;
    return clock_ticks() < deadline_ms;
}

static void set_down(void *self, bool down)
{
    (void)self;
    set("down", down);
}

static void conforms(void **state)
{
    for (size_t i = 0; i < DA_CASE_CNT; i++) {
        reset(state);
        const char *failure = da_case_run(
            &da_cases[i], &(struct da_fixture){.first = 1, .open = open_layer, .make_blob = make_blob, .step = step, .set_down = set_down});
        if (failure) fail_msg("%s: %s", da_cases[i].name, failure);
    }
}

static struct dsdn_da_result post(struct dsdn_da *da, const struct dsdn_view *blobs, uint32_t cnt)
{
    struct dsdn_da_post *p;
    struct dsdn_da_result result;
    uint8_t ids[2][32];
    assert_int_equal(da->ops->post_open(da, &(struct dsdn_da_post_options){.ns = NULL}, &p, NULL), 0);
    assert_int_equal(p->ops->prepare(p, blobs, cnt, ids, NULL), 0);
    assert_int_equal(p->ops->send(p, NULL), 0);
    while (!p->ops->result(p, &result)) assert_int_equal(p->ops->run(p, 100, NULL), 0);
    p->ops->close(p);
    return result;
}

/* Reads a height anew, until there is an answer other than "not yet". */
static enum dsdn_da_answer read_height(struct dsdn_da *da, uint64_t number, struct dsdn_da_height *height)
{
    enum dsdn_da_answer answer = DSDN_DA_FUTURE;
    assert_int_equal(dsdn_da_seek(da, number, NULL, NULL), 0);
    while (answer == DSDN_DA_FUTURE && step(NULL)) {
        int rc = dsdn_da_next(da, 10, height, &answer, &error);
        assert_int_equal(dsdn_da_wanted(da), number + !rc);
    }
    return answer;
}

static void large_submission_arrives_with_its_last_part(void **state)
{
    struct dsdn_da *da = open_layer(state);
    struct dsdn_da_height h = {.height = 0};
    assert_int_equal(post(da, (struct dsdn_view[]){{big, sizeof big}, TEXT("small")}, 2).height, 6);
    assert_int_equal(read_height(da, 4, &h), DSDN_DA_ABSENT);
    assert_int_equal(read_height(da, 6, &h), DSDN_DA_PRESENT);
    assert_true(h.blob_cnt == 2 && h.blobs[0].len == sizeof big && h.blobs[1].len == 5 && h.blobs[1].index == 1);
    assert_memory_equal(h.blobs[0].bytes, big, sizeof big);
    set("skipped", 5);
    assert_int_equal(read_height(da, 6, &h), DSDN_DA_UNAVAILABLE);
    set("skipped", 0), set("first", 5);
    assert_int_equal(read_height(da, 6, &h), DSDN_DA_PRUNED);
    dsdn_da_close(da);
}

static void no_doubtful_block_is_delivered(void **state)
{
    struct dsdn_da *da = open_layer(state), *pinned = open_with((struct dsdn_primary_options){.from = 1, .pin = {.height = 2}});
    struct dsdn_da_height h = {.height = 0};
    for (int i = 0; i < 4; i++) post(da, &TEXT("blob"), 1);
    assert_int_equal(read_height(pinned, 6, &h), DSDN_DA_BAD_HEADER);
    set("app_id", 43);
    assert_int_equal(read_height(da, 4, &h), DSDN_DA_UNAUTHORISED);
    assert_non_null(strstr(error.message, "--app-id 42"));
    set("app_id", 42), set("skipped", 4);
    assert_int_equal(read_height(da, 4, &h), DSDN_DA_UNAVAILABLE);
    assert_true(dsdn_da_health(da).cannot_read);
    set("skipped", 0), set("verifying", 4);
    assert_int_equal(read_height(da, 4, &h), DSDN_DA_UNAVAILABLE);
    set("verifying", 0), set("forked", 5);
    assert_int_equal(read_height(da, 4, &h), DSDN_DA_PRESENT);
    assert_int_equal(read_height(da, 5, &h), DSDN_DA_BAD_HEADER);
    set("first", 3);
    assert_int_equal(read_height(da, 2, &h), DSDN_DA_PRUNED);
    assert_true(dsdn_da_health(da).too_old);
    dsdn_da_close(da);
    dsdn_da_close(pinned);
}

static void failed_posts_say_whether_they_may_land(void **state)
{
    struct dsdn_da *da = open_layer(state);
    set("broke", 1);
    assert_int_equal(post(da, &TEXT("blob"), 1).meaning.outcome, DSDN_OUTCOME_UNKNOWN);
    assert_int_equal(post(da, &(struct dsdn_view){big, sizeof big}, 1).meaning.outcome, DSDN_OUTCOME_LATER);
    set("app_id", 0);
    assert_int_equal(post(da, &TEXT("blob"), 1).meaning.outcome, DSDN_OUTCOME_REFUSED);
    dsdn_da_close(da);
}

static void only_a_restart_helps_after_a_failed_post(void **state)
{
    struct dsdn_da *da = open_layer(state);
    set("broke", 1);
    post(da, &TEXT("blob"), 1);
    set("broke", 0);
    assert_non_null(strstr(post(da, &TEXT("blob"), 1).meaning.advice, "restart"));
    set("down", 1), set("down", 0);
    assert_int_equal(post(da, &TEXT("blob"), 1).meaning.outcome, DSDN_OUTCOME_INCLUDED);
    dsdn_da_close(da);
}

static void parts_survive_replaced_blocks(void **state)
{
    struct dsdn_da *da = open_layer(state);
    struct dsdn_da_height h = {.height = 0};
    set("replaced", 2);
    assert_int_equal(post(da, &(struct dsdn_view){big, sizeof big}, 1).height, 8);
    set("live_from", 8);
    assert_int_equal(read_height(da, 8, &h), DSDN_DA_PRESENT);
    assert_memory_equal(h.blobs[0].bytes, big, sizeof big);
    dsdn_da_close(da);
}

static void synced_blocks_read_like_live_ones(void **state)
{
    struct dsdn_da *da = open_with((struct dsdn_primary_options){.from = 1, .token_file = "/no/such/token"});
    struct dsdn_da_height live = {.height = 0}, synced = live;
    struct dsdn_da_counter counter;
    (void)state;
    for (int i = 0; i < 2; i++) post(da, &TEXT("blob"), 1);
    for (uint64_t block = 1; block <= 5; block++) {
        enum dsdn_da_answer expected = block < 4 ? DSDN_DA_ABSENT : DSDN_DA_PRESENT;
        assert_int_equal(read_height(da, block, &live), expected);
        set("live_from", block + 1);
        assert_int_equal(read_height(da, block, &synced), expected);
        assert_int_equal(synced.time_ms, live.time_ms);
        assert_memory_equal(synced.hash, live.hash, 32);
    }
    assert_true(dsdn_da_counter(da, 5, &counter) && counter.calls == 2 + 2 * 5);
    dsdn_da_close(da);
}

static void no_doubtful_synced_block_is_delivered(void **state)
{
    static const struct {
        const char *fault;
        uint64_t value;
        enum dsdn_da_answer answer;
        const char *message;
    } rows[] = {{"node_down", 1, DSDN_DA_UNAVAILABLE, "set DA_AVAIL_RPC_URL"},
                {"node_behind", 1, DSDN_DA_UNAVAILABLE, "newest finalized block is 3"},
                {"node_hides", 4, DSDN_DA_MALFORMED, "does not match its hash"},
                {"skipped", 4, DSDN_DA_UNAVAILABLE, "the light client has none"}};
    struct dsdn_da *da = open_layer(state);
    struct dsdn_da_height h;
    post(da, &TEXT("blob"), 1);
    set("live_from", 5);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        set(rows[i].fault, rows[i].value);
        assert_int_equal(read_height(da, 4, &h), rows[i].answer);
        assert_non_null(strstr(error.message, rows[i].message));
        set(rows[i].fault, 0);
    }
    assert_int_equal(read_height(da, 4, &h), DSDN_DA_PRESENT);
    assert_int_equal(dsdn_da_seek(da, 4, &(struct dsdn_origin){.height = 3}, NULL), 0);
    assert_int_equal(read_height(da, 4, &h), DSDN_DA_BAD_HEADER);
    dsdn_da_close(da);
}

static void the_environment_can_name_another_full_node(void **state)
{
    char other[100];
    struct dsdn_da_height h;
    snprintf(other, sizeof other, "%s/secret", url);
    setenv("DA_AVAIL_RPC_URL", other, 1);
    set("live_from", 3);
    struct dsdn_da *da = open_layer(state), *untuned = open_with((struct dsdn_primary_options){.from = 1, .without_tuning = true});
    assert_int_equal(read_height(da, 1, &h), DSDN_DA_UNAVAILABLE);
    assert_true(strstr(error.message, "HTTP status 404") && !strstr(error.message, "secret"));
    assert_int_equal(read_height(untuned, 1, &h), DSDN_DA_ABSENT);
    dsdn_da_close(da);
    dsdn_da_close(untuned);
    setenv("DA_AVAIL_RPC_URL", "no URL", 1);
    assert_int_equal(dsdn_primary_open(&(struct dsdn_primary_options){.url = url, .chain_id = "avail-42", .from = 1}, &da, NULL),
                     DSDN_E_USAGE);
    unsetenv("DA_AVAIL_RPC_URL");
}

static void options_are_checked(void **state)
{
    const struct dsdn_primary_options wrong[] = {{.url = url, .chain_id = "avail-"},    {.url = url, .chain_id = "avail-042"},
                                                 {.url = url, .chain_id = "avail-4x"},  {.url = url, .chain_id = "avail-4294967296"},
                                                 {.url = NULL, .chain_id = "avail-42"}};
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        struct dsdn_primary_options options = wrong[i];
        struct dsdn_da *da;
        options.from = 1;
        assert_int_equal(dsdn_primary_open(&options, &da, NULL), DSDN_E_USAGE);
    }
}

/* Forms of the API reference that the stand-in does not produce. */
static void reference_forms_are_read(void **state)
{
#define HEADER(logs)                                                                                                                       \
    TEXT("{\"hash\":" ZEROS ",\"parent_hash\":" ZEROS ",\"number\":9,\"extension\":{\"app_lookup\":{\"size\":3,\"index\":"                   \
         "[{\"app_id\":1,\"start\":1},{\"app_id\":42,\"start\":2}]}},\"digest\":{\"logs\":[" logs "]},\"received_at\":5}")
#define BABE "\"RuntimeEnvironmentUpdated\",{\"PreRuntime\":[[66,65,66,69],[3,1,0,0,0,0,0,0,5,0,0,0,0,9,9]]}"
    struct avail_header h;
    struct dsdn_buffer list = {NULL, 0, 0};
    (void)state;
    assert_int_equal(avail_read_header(HEADER(BABE), 42, &h, NULL), 0);
    assert_true(h.has_data && h.number == 9 && h.time_ms == UINT64_C(0x05000000) * 20000);
    assert_true(!avail_read_header(HEADER(BABE), 2, &h, NULL) && !h.has_data);
    assert_int_equal(avail_read_header(HEADER(""), 42, &h, NULL), DSDN_E_MALFORMED);
    assert_int_equal(avail_read_data(TEXT("{\"data_transactions\":[{},{\"data\":\"YQ==\",\"extrinsic\":\"YmM=\"}]}"), &list, NULL), 0);
    assert_int_equal(list.len, 9);
    assert_memory_equal(list.bytes, "\0\0\0\0\1\0\0\0a", 9);
    assert_int_equal(avail_read_data(TEXT("{\"block_number\":1}"), &list, NULL), DSDN_E_MALFORMED);
    dsdn_buffer_free(&list);
}

/* The number of blobs in block `last` when the first of two parts is in block 10, after a change to byte `at` of the second. */
static uint32_t assemble(uint64_t last, size_t at, size_t cut)
{
    struct dsdn_buffer list = {NULL, 0, 0}, part = list, blocks[2] = {list, list};
    struct avail_assembly a = {.block = 0};
    size_t offset = 0;
    memcpy(a.ns, ns, sizeof ns);
    assert_int_equal(avail_list_add(&list, (struct dsdn_view){big, AVAIL_PAYLOAD_MAX}, NULL), 0);
    for (int i = 0; i < 2; i++) {
        assert_int_equal(avail_part_next(ns, &list, &offset, 10, &part, NULL), 0);
        if (i && at) part.bytes[at] ^= 1;
        if (i && cut) dsdn_store32(part.bytes + 33, (uint32_t)(list.len - cut));
        assert_int_equal(avail_list_add(&blocks[i], (struct dsdn_view){part.bytes, part.len - (i ? cut : 0)}, NULL), 0);
    }
    assert_int_equal(avail_assembly_begin(&a, last, (struct dsdn_view){blocks[1].bytes, blocks[1].len}, NULL), 0);
    assert_false(cut && a.needs); /* a short part makes nobody fetch anything */
    if (a.needs) assert_int_equal(avail_assembly_give(&a, (struct dsdn_view){blocks[0].bytes, blocks[0].len}, NULL), 0);
    uint32_t cnt = a.blob_cnt;
    avail_assembly_free(&a);
    dsdn_buffer_free(&list), dsdn_buffer_free(&part), dsdn_buffer_free(&blocks[0]), dsdn_buffer_free(&blocks[1]);
    return cnt;
}

static void invalid_parts_are_ignored(void **state)
{
    static const size_t fields[] = {1, 32, 33, 37, 45};
    (void)state;
    assert_int_equal(assemble(11, 0, 0), 1);
    assert_int_equal(assemble(10 + AVAIL_SPAN, 0, 0), 1);
    assert_int_equal(assemble(11 + AVAIL_SPAN, 0, 0), 0);
    assert_int_equal(assemble(10, 0, 0), 0);
    assert_int_equal(assemble(11, 0, 1), 0);
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) assert_int_equal(assemble(11, fields[i], 0), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(conforms),
                                       cmocka_unit_test_setup(large_submission_arrives_with_its_last_part, reset),
                                       cmocka_unit_test_setup(no_doubtful_block_is_delivered, reset),
                                       cmocka_unit_test_setup(failed_posts_say_whether_they_may_land, reset),
                                       cmocka_unit_test_setup(only_a_restart_helps_after_a_failed_post, reset),
                                       cmocka_unit_test_setup(parts_survive_replaced_blocks, reset),
                                       cmocka_unit_test_setup(synced_blocks_read_like_live_ones, reset),
                                       cmocka_unit_test_setup(no_doubtful_synced_block_is_delivered, reset),
                                       cmocka_unit_test_setup(the_environment_can_name_another_full_node, reset),
                                       cmocka_unit_test(options_are_checked),
                                       cmocka_unit_test(reference_forms_are_read),
                                       cmocka_unit_test(invalid_parts_are_ignored)};
    return cmocka_run_group_tests(tests, start_server, stop_server);
}
