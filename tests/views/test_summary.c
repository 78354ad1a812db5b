/* Every event has a sentence, whatever its payload and its outcome. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "log/random_event.h"
#include "roles/dsdn.h"
#include "roles/events.h"
#include "roles/neutral/neutral.h"
#include "statemachine/engine.h"
#include "views/words/summary.h"

#include <jansson.h>

enum { SAMPLES = 40, SENTENCE_MAX = 4096 };

/* Returns the sentence without users' text. */
static const char *sentence(const struct shown *e, const struct dsdn_state *state)
{
    static char out[SENTENCE_MAX];
    struct dsdn_text t;
    size_t i, len = 0;
    dsdn_text_init(&t, 1 << 20, 0);
    dsdn_text_open(&t, '{');
    summary_write(&t, e, &(struct summary_context){.state = state});
    dsdn_text_close(&t, '}');
    json_t *json = json_loads(t.bytes, JSON_ALLOW_NUL, NULL), *part;
    assert_non_null(json);
    json_array_foreach(json_object_get(json, "summary"), i, part)
        len += (size_t)snprintf(out + len, sizeof out - len, "%s", json_object_get(part, "kind") ? "_" : json_string_value(json_object_get(part, "text")));
    assert_true(len > 0);
    json_decref(json);
    dsdn_text_free(&t);
    return out;
}

static void check_catalogue(const struct dsdn_catalogue *catalogue)
{
    static const uint8_t author[32] = {1};
    static uint8_t payload[1 << 14];
    struct dsdn_engine *engine;
    struct dsdn_random random;
    dsdn_random_seed(&random, 1);
    assert_int_equal(dsdn_engine_new(catalogue, NULL, &engine, NULL), 0);
    for (uint32_t i = 0; i < catalogue->events->event_cnt * SAMPLES; i++) {
        struct shown e = {.catalogue = catalogue, .desc = &catalogue->events->events[i / SAMPLES]};
        uint8_t version = (uint8_t)(1 + dsdn_random_below(&random, e.desc->version));
        bool rejected = i % 2, own = catalogue == &dsdn_catalogue;
        e.seen = (struct dsdn_filter_event){.event = (uint16_t)(i / SAMPLES), .version = version, .payload = payload, .author = author,
                                            .outcome = rejected ? DSDN_OUTCOME_STALE : DSDN_OUTCOME_OK};
        assert_int_equal(dsdn_random_payload(&random, e.desc, version, payload, sizeof payload, &e.seen.len, NULL), 0);
        const char *text = sentence(&e, dsdn_engine_state(engine));
        bool from_doc = strncmp(text, e.desc->doc, strlen(text)) == 0, tried = strncmp(text, "Tried to ", 9) == 0;
        bool unfilled = strchr(text, '{') && e.seen.event != dsdn_EVENT_param_changed; /* its key can be any text */
        if (own ? from_doc || unfilled || tried != rejected : !from_doc) fail_msg("%s: \"%s\"; see views/words/summaries.def", e.desc->name, text);
    }
    dsdn_engine_free(engine);
}

static void every_event_of_the_network_has_its_own_sentence(void **unused)
{
    (void)unused;
    check_catalogue(&dsdn_catalogue);
}

static void other_catalogues_use_their_descriptions(void **unused)
{
    (void)unused;
    check_catalogue(&neutral_catalogue);
}

static void amounts_have_groups_of_three_digits(void **unused)
{
    static const uint8_t key[32] = {1};
    const struct dsdn_ev_transfer transfer = {.to = key, .amount = {.units = 123456750000000}};
    struct shown e = {.catalogue = &dsdn_catalogue, .desc = &dsdn_event_table.events[dsdn_EVENT_transfer]};
    struct dsdn_engine *engine;
    uint8_t payload[256];
    (void)unused;
    e.seen = (struct dsdn_filter_event){.event = dsdn_EVENT_transfer, .version = 1, .payload = payload, .author = key};
    assert_int_equal(dsdn_event_encode(e.desc, 1, &transfer, payload, sizeof payload, &e.seen.len, NULL), 0);
    assert_int_equal(dsdn_engine_new(&dsdn_catalogue, NULL, &engine, NULL), 0);
    assert_string_equal(sentence(&e, dsdn_engine_state(engine)), "Sent 1,234,567.5 NUSA to _");
    dsdn_engine_free(engine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(every_event_of_the_network_has_its_own_sentence),
                                       cmocka_unit_test(amounts_have_groups_of_three_digits),
                                       cmocka_unit_test(other_catalogues_use_their_descriptions)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
