/* link: dsdn_images */
/* The layers of a project, made by the real mkfs.erofs and npm. */
#include "tests/support/builder_rig.h"
#include "tests/support/skip.h"

static int published_base(void *self, const char *name, struct local_image *base, struct dsdn_error *error)
{
    (void)self, (void)name, (void)error;
    *base = (struct local_image){.platform = "glibc=2.41 node=20.19.2", .layer_cnt = 1};
    return DSDN_OK;
}

/* The first layer above the base. */
static struct local_layer layer_of(const struct local_project *project, size_t layer_cnt)
{
    struct local_image image;
    builder.find_base = published_base;
    if (local_image_of_project(&builder, project, &image, &why)) fail_msg("%s", why.message);
    assert_int_equal(image.layer_cnt, layer_cnt);
    local_image_free(&image);
    return image.layers[1];
}

static void equal_files_give_equal_layers(void **state)
{
    static const struct local_file files[] = {FILE_AT("a"), FILE_AT("d/b"), FILE_AT("z")},
                                   reversed[] = {FILE_AT("z"), FILE_AT("d/b"), FILE_AT("a")};
    (void)state;
    if (build_needs(WORDS("mkfs.erofs"), NULL)) skip_without("mkfs.erofs");
    SHELL("mkdir -p p/d; echo 1 >p/a; seq 9000 >p/d/b; touch p/z");
    const struct local_layer first = layer_of(PROJECT("node", files), 2);
    SHELL("touch -d @5 p/a; chmod 600 p/z");
    (void)umask(077);
    assert_string_equal(layer_of(PROJECT("node", reversed), 2).path, first.path);
    SHELL("echo 2 >p/a");
    assert_string_not_equal(layer_of(PROJECT("node", files), 2).path, first.path);
}

static void node_gets_its_production_dependencies(void **state)
{
    static const struct local_file files[] = {FILE_AT("package.json"), FILE_AT("used.tgz"),
                                              FILE_AT("tool.tgz"), FILE_AT("main.js"), FILE_AT(".npmrc")};
    (void)state;
    if (build_needs(WORDS("mkfs.erofs", "npm"), NULL)) skip_without("mkfs.erofs and npm");
    SHELL(
        "mkdir p package; for name in used tool; do echo $name-code >package/index.js;"
        "echo '{\"name\":\"'$name'\",\"version\":\"1.0.0\"}' >package/package.json; tar -czf p/$name.tgz package; done; touch p/main.js;"
        "printf 'offline=true\\n//registry.invalid/:_authToken=hidden\\n' >p/.npmrc");
    append(
        "p/package.json",
        "\xef\xbb\xbf{\"scripts\":{\"prepare\":\"false\"},\"dependencies\":{\"used\":\"file:used.tgz\"},\"devDependencies\":{\"tool\":\"file:tool.tgz\"}}");
    const struct local_layer first = layer_of(PROJECT("node", files), 3);
    append("p/main.js", "edit");
    assert_string_equal(layer_of(PROJECT("node", files), 3).path, first.path);
    SHELL(
        "cd dsdn/images; [ $(ls recipes | wc -l) = 1 ]; grep -q used-code files/*; ! grep -qE 'tool-code|hidden' files/*");
}

static char warnings[8192];

static void note_warning(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self;
    const size_t len = strlen(warnings);
    if (level == DSDN_NOTICE_WARNING) (void)snprintf(warnings + len, sizeof warnings - len, "%s\n", text);
}

static bool has_run_script(void)
{
    static const struct local_file files[] = {FILE_AT("package.json"), FILE_AT("addon.tgz"), FILE_AT(".npmrc")};
    static const struct dsdn_options listening = {.notice = note_warning};
    char command[2 * PATH_MAX];
    builder.options = &listening;
    *warnings = 0;
    (void)snprintf(command, sizeof command, "grep -q built-42 '%s'", layer_of(PROJECT("node", files), 3).path);
    return system(command) == 0; /* NOLINT(cert-env33-c) */
}

/* npm runs it up to version 11, and later only if the project allows it. */
static void an_install_script_runs_or_is_named_each_time(void **state)
{
    (void)state;
    if (build_needs(WORDS("mkfs.erofs", "npm"), NULL)) skip_without("mkfs.erofs and npm");
    SHELL("mkdir p package tools; echo offline=true >p/.npmrc");
    append("package/package.json", "{\"name\":\"addon\",\"version\":\"1.0.0\",\"engines\":{\"node\":\"1\"},"
                                   "\"scripts\":{\"install\":\"echo built-$((6 * 7)) >binding\"}}");
    append("p/package.json", "{\"id\":12297829382473034410,\"dependencies\":{\"addon\":\"file:addon.tgz\"}}");
    SHELL("tar -czf p/addon.tgz package");
    const bool runs = has_run_script();
    assert_non_null(strstr(warnings, "EBADENGINE"));
    assert_true(runs || strstr(warnings, "addon"));
    assert_int_equal(has_run_script(), runs);
    assert_true(runs || (strstr(warnings, "addon") && strstr(warnings, "needs its install script")));

    if (!runs) {
        SHELL("sed -i 's/\"id\"/\"allowScripts\":{\"file:addon.tgz\":true},&/' p/package.json");
        assert_true(has_run_script());
        assert_null(strstr(warnings, "install script"));
    }

    /* Neither another setting nor another npm gets that layer. */
    assert_false(setenv("npm_config_ignore_scripts", "true", 1));
    assert_false(has_run_script());
    assert_non_null(strstr(warnings, "ignore-scripts"));
    assert_false(unsetenv("npm_config_ignore_scripts"));
    append("tools/npm", "#!/bin/sh\n[ \"$1\" != --version ] || exec echo 99.0.0\nPATH=${PATH#*:} exec npm \"$@\"\n");
    SHELL("chmod +x tools/npm; ls dsdn/images/recipes >before");
    char *path = strdup(getenv("PATH")), *longer;
    assert_true(asprintf(&longer, "%s/tools:%s", folder, path) > 0 && !setenv("PATH", longer, 1));
    assert_true(has_run_script());
    assert_false(setenv("PATH", path, 1));
    free(path);
    free(longer);
    SHELL("ls dsdn/images/recipes | grep -qvFf before");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(equal_files_give_equal_layers),
        TEST(node_gets_its_production_dependencies),
        TEST(an_install_script_runs_or_is_named_each_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
