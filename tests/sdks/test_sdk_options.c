/* The options of the SDK's operations. */
#include "sdks/c/options.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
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
    refused("run", "{\"env\":{\"\":\"b\"}}", false, "not empty");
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

static void test_more_options_without_effect(void **state)
{
    (void)state;
    refused("upload", "{\"name\":\"a\",\"erasure\":\"8+4\",\"copies\":2}", true, "\"erasure\" cannot be used with \"copies\"");
    refused("get", "{\"bucket\":\"b\",\"key\":\"k\",\"replace\":true}", false, "\"replace\" needs \"path\"");
    refused("list", "{\"prefix\":\"a\"}", false, "\"prefix\" needs \"bucket\"");
    refused("list", "{\"recursive\":true}", false, "\"recursive\" needs \"bucket\"");
    refused("remove", "{\"name\":\"a\",\"recursive\":true}", false, "\"recursive\" needs \"bucket\"");
    refused("remove", "{\"name\":\"a\",\"key\":\"k\"}", false, "\"key\" needs \"bucket\"");
    refused("remove", "{\"name\":\"a\",\"flush\":false}", false, "\"flush\" needs \"bucket\"");
    refused("remove", "{\"name\":\"a\",\"bucket\":\"b\",\"key\":\"k\"}", false, "\"name\" cannot be used with \"bucket\"");
    refused("remove", "{\"all\":true,\"bucket\":\"b\",\"key\":\"k\"}", false, "\"all\" needs \"name\"");
    refused("status", "{\"workload\":\"a\",\"deployment\":\"b\"}", false, "cannot be used with");
    refused("status", "{\"file\":\"a\",\"deployment\":\"b\"}", false, "cannot be used with");
    refused("run", "{\"program\":\"a\",\"input_path\":\"b\"}", true, "bytes or a path, not both");
}

static void test_required_options(void **state)
{
    (void)state;
    refused("send", NULL, false, "send needs the events");
    refused("download", "{\"name\":null}", false, "needs the option \"name\"");
    refused("get", "{\"key\":\"k\"}", false, "needs the option \"bucket\"");
    refused("get", "{\"bucket\":\"b\"}", false, "needs the option \"key\"");
    refused("sync", "{\"source\":\"a\"}", false, "needs the option \"destination\"");
    refused("sync", "{\"destination\":\"a\"}", false, "needs the option \"source\"");
    refused("run", NULL, true, "needs the option \"program\"");
    refused("wait", NULL, false, "needs the option \"workload\"");
    refused("cancel", NULL, false, "needs the option \"workload\"");
    refused("deploy", NULL, false, "needs the option \"path\"");
}

static void test_each_number_reaches_its_own_member(void **state)
{
    struct sdk_options o;
    (void)state;
    assert_int_equal(sdk_options_read(&o, "run",
                                      "{\"program\":\"a\",\"nodes\":3,\"steps\":4,\"seconds\":5,\"processes\":6,\"memory\":7,\"max_fee\":8,"
                                      "\"time\":9,\"days\":10,\"copies\":16}",
                                      false, NULL),
                     DSDN_OK);
    assert_true(o.nodes == 3 && o.steps == 4 && o.seconds == 5 && o.processes == 6 && o.memory == 7 && o.max_fee == 8);
    assert_true(o.time == 9 && o.days == 10 && o.copies == 16);
    sdk_options_free(&o);
    assert_int_equal(sdk_options_read(&o, "connect", "{\"space\":65535,\"timeout\":1,\"gas_price\":2}", false, NULL), DSDN_OK);
    assert_true(o.space == 65535 && o.timeout == 1 && o.gas_price == 2);
    sdk_options_free(&o);
    refused("connect", "{\"space\":65536}", false, "\"space\" must be");
    refused("run", "{\"nodes\":4}", false, "\"nodes\" must be");
    refused("run", "{\"seconds\":4294967296}", false, "\"seconds\" must be");
    refused("run", "{\"memory\":4294967296}", false, "\"memory\" must be");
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

static void test_options_that_belong_together(void **state)
{
    static const char *const cases[][2] = {{"send", NULL},
                                           {"upload", "{\"name\":\"a\",\"public\":true,\"readers\":[]}"}};
    struct sdk_options o;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(sdk_options_read(&o, cases[i][0], cases[i][1], true, NULL), DSDN_OK);
        sdk_options_free(&o);
    }
}

static bool is_refused_with(const char *operation, const char *name, const char *value, const char *text)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct sdk_options o;
    char json[80];
    (void)snprintf(json, sizeof json, "{\"%s\":\"%s\"}", name, value);
    int rc = sdk_options_read(&o, operation, json, false, &error);
    sdk_options_free(&o);
    return rc && strstr(error.message, text);
}

static void test_each_operation_takes_the_options_of_the_manual(void **state)
{
    static const char *const rows[SDK_OPERATION_CNT][2] = {
        {"connect", " home join key_file space timeout gateway gas_price "},
        {"balance", " owner "},
        {"send", " soft "},
        {"upload", " name path public readers type cipher copies days erasure lock tier allow_secrets "},
        {"lock", " name duration max_fee dry_run "},
        {"download", " name owner path replace offset length "},
        {"put", " bucket key path public type cipher copies days flush force allow_secrets "},
        {"get", " bucket key path replace offset length version_id "},
        {"list", " bucket prefix recursive "},
        {"remove", " bucket key recursive flush name all version_id bypass_governance "},
        {"versioning", " bucket state "},
        {"versions", " bucket prefix deleted "},
        {"undelete", " bucket key version_id dry_run "},
        {"restore", " bucket at prefix delete dry_run "},
        {"sync", " source destination delete checksum dry_run no_ignore exclude_from exclude public cipher "
                 "copies days force allow_secrets "},
        {"flush", " force "},
        {"run", " program audience on input_path args env dirs seed time nodes steps seconds processes memory copies "
                "days max_fee mode requirements base image_publisher allow_secrets "},
        {"wait", " workload check "},
        {"cancel", " workload "},
        {"deploy", " path name public days force on "},
        {"status", " workload file deployment "}};
    char name[20], word[24];
    int used;
    (void)state;
    for (size_t i = 0; i < SDK_OPERATION_CNT; i++)
        for (const char *at = rows[i][1]; sscanf(at, "%19s%n", name, &used) == 1; at += used) {
            (void)snprintf(word, sizeof word, " %s ", name);
            for (size_t k = 0; k < SDK_OPERATION_CNT; k++)
                if (is_refused_with(rows[k][0], name, "1", "has no option") != !strstr(rows[k][1], word))
                    fail_msg("%s: %s", rows[k][0], name);
        }
}

static void test_each_number_has_its_range(void **state)
{
    static const char *const rows[][3] = {{"connect", "timeout", "from 1 to 86400"},
                                          {"connect", "gas_price", "from 1 to 18446744073709551615"},
                                          {"get", "offset", "from 0 to 9223372036854775807"},
                                          {"get", "length", "from 1 to 9223372036854775807"},
                                          {"run", "days", "from 1 to 36500"},
                                          {"run", "time", "from 1 to 9223372036854775807"},
                                          {"run", "nodes", "from 1 to 3"},
                                          {"run", "steps", "from 1 to 9223372036854775807"},
                                          {"run", "seconds", "from 1 to 4294967295"},
                                          {"run", "processes", "from 1 to 65535"},
                                          {"run", "memory", "from 1 to 4294967295"},
                                          {"run", "max_fee", "from 1 to 18446744073709551615"}};
    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        if (!is_refused_with(rows[i][0], rows[i][1], "x", rows[i][2])) fail_msg("%s", rows[i][1]);
    refused("run", "{\"env\":[]}", false, "must be an object of strings");
    refused("put", "{\"key\":\"k\"}", true, "needs the option \"bucket\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_values_of_each_kind),
        cmocka_unit_test(test_defaults),
        cmocka_unit_test(test_unknown_names),
        cmocka_unit_test(test_wrong_values),
        cmocka_unit_test(test_options_without_effect),
        cmocka_unit_test(test_more_options_without_effect),
        cmocka_unit_test(test_required_options),
        cmocka_unit_test(test_each_number_reaches_its_own_member),
        cmocka_unit_test(test_text_that_is_not_an_object),
        cmocka_unit_test(test_options_that_belong_together),
        cmocka_unit_test(test_each_operation_takes_the_options_of_the_manual),
        cmocka_unit_test(test_each_number_has_its_range),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
