/* The options of the SDK's operations. */
#include "sdks/c/options.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static void refused(const char *operation, const char *json, bool with_bytes, const char *text)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct sdk_options o;
    assert_int_equal(sdk_options_read(&o, operation, json, with_bytes, &error), DSDN_E_USAGE);
    sdk_options_free(&o);
    if (!strstr(error.message, text)) fail_msg("no \"%s\" in: %s", text, error.message);
}

static void test_values_of_each_kind(void **state)
{
    struct sdk_options o;
    (void)state;
    assert_int_equal(sdk_options_read(&o, "run",
                                      "{\"program\":\"a.wasm\",\"args\":[\"x\",\"\"],\"env\":{\"B\":\"1=2\",\"A\":\"\"},\"nodes\":2,"
                                      "\"max_fee\":\"18446744073709551615\",\"steps\":null}",
                                      true, NULL),
                     DSDN_OK);
    assert_int_equal(o.operation, SDK_RUN);
    assert_string_equal(o.program, "a.wasm");
    assert_true(o.args.cnt == 2 && o.env.cnt == 2 && o.nodes == 2 && o.max_fee == UINT64_MAX && o.steps == 0);
    assert_string_equal(o.args.items[1], "");
    assert_string_equal(o.env.items[0], "B=1=2");
    assert_string_equal(o.env.items[1], "A=");
    sdk_options_free(&o);
}

static void test_defaults(void **state)
{
    struct sdk_options o;
    (void)state;
    assert_int_equal(sdk_options_read(&o, "connect", NULL, false, NULL), DSDN_OK);
    assert_true(!o.home && o.flush && o.check && o.length == UINT64_MAX && !sdk_options_has(&o, "space"));
    sdk_options_free(&o);
    assert_int_equal(sdk_options_read(&o, "connect", "{\"space\":0}", false, NULL), DSDN_OK);
    assert_true(sdk_options_has(&o, "space"));
    sdk_options_free(&o);
    assert_int_equal(sdk_options_read(&o, "remove", "{\"bucket\":\"b\",\"key\":\"k\",\"flush\":false,\"all\":false,\"name\":null}", false, NULL), DSDN_OK);
    assert_false(o.flush);
    sdk_options_free(&o);
}

static void test_unknown_names(void **state)
{
    (void)state;
    refused("uplaod", NULL, false, "no operation \"uplaod\"; did you mean \"upload\"?");
    refused(NULL, NULL, false, "no operation \"\"");
    refused("upload", "{\"name\":\"a\",\"pubilc\":true}", false, "upload has no option \"pubilc\"; did you mean \"public\"?");
    refused("download", "{\"name\":\"a\",\"copies\":null}", false, "download has no option \"copies\"");
}

static void test_wrong_values(void **state)
{
    static const char *const numbers[] = {"{\"copies\":0}", "{\"copies\":17}", "{\"copies\":-1}", "{\"copies\":2.5}", "{\"copies\":\"2x\"}", "{\"copies\":true}"};
    (void)state;
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) refused("upload", numbers[i], false, "\"copies\" must be a whole number from 1 to 16");
    refused("upload", "{\"public\":\"false\"}", false, "\"public\" must be true or false");
    refused("upload", "{\"name\":1}", false, "\"name\" must be a string");
    refused("run", "{\"args\":\"a b\"}", false, "\"args\" must be an array of strings");
    refused("run", "{\"args\":[\"a\",1]}", false, "\"args\" must be an array of strings");
    refused("run", "{\"env\":{\"A\":\"b\",\"C\":1}}", false, "\"env\" must be an object of strings");
    refused("run", "{\"env\":{\"A=\":\"b\"}}", false, "have no =");
}

static void test_options_without_effect(void **state)
{
    (void)state;
    refused("put", "{\"bucket\":\"b\"}", true, "put needs the option \"key\"");
    refused("upload", NULL, true, "needs the option \"name\"");
    refused("upload", "{\"path\":\"a\"}", true, "bytes or a path, not both");
    refused("flush", NULL, true, "flush takes no bytes");
    refused("upload", "{\"name\":\"a\",\"public\":true,\"readers\":[\"00\"]}", false, "\"readers\" cannot be used with \"public\"");
    refused("download", "{\"name\":\"a\",\"replace\":true}", false, "\"replace\" needs \"path\"");
    refused("remove", "{\"bucket\":\"b\",\"recursive\":true}", false, "\"bucket\" needs \"key\"");
    refused("remove", NULL, false, "remove needs");
    refused("status", "{\"file\":\"a\",\"workload\":\"b\"}", false, "cannot be used with");
}

static void test_text_that_is_not_an_object(void **state)
{
    static const char *const texts[] = {"", "[]", "{", "{\"home\":\"a\",\"home\":\"b\"}", "{\"home\":\"a\\u0000b\"}", "{\"home\":\"\xff\"}"};
    char *large = calloc(1, SDK_OPTIONS_MAX + 2);
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) refused("connect", texts[i], false, "not a JSON object");
    refused("connect", memset(large, '[', SDK_OPTIONS_MAX), false, "not a JSON object");
    refused("connect", memset(large, ' ', SDK_OPTIONS_MAX + 1), false, "longer than 1 MiB");
    free(large);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_values_of_each_kind),    cmocka_unit_test(test_defaults),
                                       cmocka_unit_test(test_unknown_names),          cmocka_unit_test(test_wrong_values),
                                       cmocka_unit_test(test_options_without_effect), cmocka_unit_test(test_text_that_is_not_an_object)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
