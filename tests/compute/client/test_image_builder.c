/* link: dsdn_images */
/* The image builder: its cache, the folders that become layers, and what container images say. */
#include "products/compute/client/images/oci_format.h"
#include "products/compute/client/images/project.h"
#include "products/compute/guest/streams.h"
#include "log/hash.h"
#include "tests/support/builder_rig.h"

#include <sys/wait.h>

/* ---- the cache ---- */

/* Two such files fit into the cache.  The file `made` lists the builds. */
static int make_file(struct image_builder *b, const void *name, const char *work, struct built *out,
                     struct dsdn_error *error)
{
    char path[PATH_MAX];
    assert_false(client_path(work, "file", path, error));
    append("made", name);
    append(path, name);
    assert_false(truncate(path, 400 << 10) || json_object_set_new(out->facts, "name", json_string(name)));
    return build_cache_add(b, path, &out->layer, error);
}

static struct local_layer build(struct image_builder *b, const char *name)
{
    struct layer_recipe recipe = {.title = name, .again = b->refresh, .make = make_file, .input = name};
    struct built built;
    recipe_depends_on_text(&recipe, name);
    assert_false(build_cache_make(b, &recipe, &built, &why));
    assert_string_equal(json_string_value(json_object_get(built.facts, "name")), name);
    assert_int_equal(built.layer.size, 400 << 10);
    json_decref(built.facts);
    return built.layer;
}

static struct local_layer command_builds(const char *name)
{
    struct image_builder own = {.options = &options};
    const struct local_layer layer = build(&own, name);
    image_builder_close(&own);
    return layer;
}

static void a_result_is_reused_unless_damaged_or_refreshed(void **state)
{
    (void)state;
    command_builds("a");
    command_builds("a");
    SHELL("[ $(cat made) = a ]; cd dsdn/images/files; chmod u+w *; printf x 1<>$(ls)");
    command_builds("a");
    SHELL("[ $(cat made) = aa ]; grep -q a dsdn/images/files/*; truncate -s 9 dsdn/images/recipes/*");
    command_builds("a");
    builder.refresh = true;
    build(&builder, "a");
    SHELL("[ $(cat made) = aaaa ]; [ $(stat -c %a dsdn/images) = 700 ]");
}

static void the_least_recently_used_file_goes_unless_it_is_in_use(void **state)
{
    (void)state;
    const struct local_layer a = command_builds("a"), b = command_builds("b");
    SHELL("touch -a -d '1 hour ago' dsdn/images/files/*");
    build(&builder, "a");
    const struct local_layer c = command_builds("c");
    assert_true(!access(a.path, F_OK) && access(b.path, F_OK) && !access(c.path, F_OK));
    SHELL("for file in dsdn/images/files/*; do mkdir $file.tree; done");
    const struct local_layer d = command_builds("d");
    assert_true(!access(a.path, F_OK) && access(c.path, F_OK) && !access(d.path, F_OK));
    SHELL("[ $(ls dsdn/images/files | grep -c tree) = 1 ]");
}

static void concurrent_commands_build_once_and_dead_ones_are_cleaned_up(void **state)
{
    char scratch[PATH_MAX];
    (void)state;
    for (int i = 0; i < 6; i++) {
        if (fork()) continue;
        build(&builder, "a");
        _exit(0);
    }
    for (int status; wait(&status) > 0;) assert_int_equal(status, 0);
    assert_false(build_cache_scratch(&builder, scratch, &why));
    command_builds("a");
    assert_false(access(scratch, F_OK));
    SHELL("[ $(cat made) = a ]; [ $(ls dsdn/images/work | wc -l) = 1 ]");
}

static int serve(void *text, const struct local_layer *layer, const char *path, struct dsdn_error *error)
{
    (void)layer, (void)error;
    append(path, text);
    return DSDN_OK;
}

static void a_fetched_layer_is_verified_and_kept(void **state)
{
    struct local_layer layer = {0};
    (void)state;
    dsdn_sha256("right", 5, layer.hash);
    builder.fetch_layer = serve;
    builder.self = "wrong";
    assert_int_equal(local_layer_fetch(&builder, &layer, &why), DSDN_E_CHECKSUM);
    builder.self = "right";
    assert_false(local_layer_fetch(&builder, &layer, &why));
    builder.self = "wrong";
    assert_false(local_layer_fetch(&builder, &layer, &why) || access(layer.path, R_OK));
}

/* ---- folders ---- */

static void a_normalized_tree_is_readable_and_plain(void **state)
{
    struct tree_summary summary;
    (void)state;
    SHELL(
        "mkdir -p t/d; echo 1 >t/d/f; echo 22 >t/x; ln t/d/f t/h; mkfifo t/pipe; touch -d @5 outside t/x; ln -s ../outside t/l; chmod 4011 t/x; chmod 0 t/d/f t/d outside");
    assert_false(tree_normalize(
        "t", (struct tree_style){.time = 9, .keep_file_times = true, .keep_modes = true}, &summary, &why));
    SHELL("[ \"$(stat --printf %a:%Y, t/d t/x t/l outside)\" = 700:9,511:5,777:9,0:5, ]; [ ! -e t/pipe ]");
    assert_int_equal(summary.bytes, 5);
    assert_false(tree_normalize("t", (struct tree_style){.time = 7}, &summary, &why));
    SHELL("[ \"$(stat --printf %a:%Y, t/d t/x t/h)\" = 755:7,755:7,644:7, ]");
}

static void only_the_difference_from_a_base_remains(void **state)
{
    char missing[PATH_MAX];
    (void)state;
    SHELL(
        "mkdir -p base/d base/e; cd base; echo 1 | tee d/same e/same edited >mode; ln -s a link; ln -s a moved; cp -a . ../t; cp -a . ../u;"
        "cd ../t; echo 2 | tee edited >d/new; chmod +x mode; ln -sf b moved; cd ../u; rm -r e; ln -s ../base/e e");
    assert_false(tree_subtract("t", "base", missing, &why) || *missing);
    SHELL("[ \"$(find t | LC_ALL=C sort | xargs)\" = 't t/d t/d/new t/edited t/mode t/moved' ]");
    assert_false(tree_subtract("u", "base", missing, &why));
    assert_string_equal(missing, "/e");
    SHELL("[ -e base/e/same ]; rm u/e; mkdir u/e");
    assert_false(tree_subtract("u", "base", missing, &why) || access("u/d/same", F_OK));
    assert_string_equal(missing, "/e/same");
}

static void a_project_is_copied_without_packages_and_credentials(void **state)
{
    static const struct local_file files[] = {FILE_AT("run"),
                                              FILE_AT("a/.npmrc"),
                                              FILE_AT("node_modules/m"),
                                              FILE_AT("env/lib"),
                                              FILE_AT("env/pyvenv.cfg"),
                                              FILE_AT("package-lock.json"),
                                              FILE_AT("requirements.txt"),
                                              {"envoy/link", "run"}},
                                   escaping[] = {{"a/../../b", "run"}}, huge[] = {FILE_AT("huge")};
    (void)state;
    SHELL(
        "mkdir -p p/a p/node_modules p/env; cd p; touch a/.npmrc node_modules/m env/lib env/pyvenv.cfg; truncate -s 5G huge;"
        "echo https://me:p@ss@host/@scope/a me@host | tee run >package-lock.json; chmod +x run; iconv -t UTF-16 run >requirements.txt");
    assert_false(local_project_copy(PROJECT("node", files), "t", &why));
    SHELL(
        "cd t; [ \"$(ls -A | xargs)\" = 'envoy package-lock.json requirements.txt run' ]; [ -x run ]; cmp envoy/link ../p/run;"
        "grep -qx 'https://host/@scope/a me@host' package-lock.json; iconv -f UTF-16 requirements.txt | cmp - package-lock.json");
    assert_int_equal(local_project_copy(PROJECT("node", escaping), "t", &why), DSDN_E_USAGE);
    assert_int_equal(local_project_copy(PROJECT("node", huge), "t", &why), DSDN_E_TOO_LARGE);

    static const struct local_file wide[] = {FILE_AT("a.mjs"), FILE_AT("a.csv")};
    SHELL("cd p; iconv -t UTF-16 run | tee a.mjs >a.csv");
    assert_false(local_project_copy(PROJECT("node", wide), "t", &why));
    SHELL("cmp p/run t/a.mjs; cmp p/a.csv t/a.csv");
}

/* ---- container images ---- */

static int read_config(const char *architecture, const char *settings, struct local_image *image)
{
    json_t *config = json_pack("{ss,ss,s{s[s]},so}", "os", "linux", "architecture", architecture, "rootfs",
                               "diff_ids", "a", "config", json_loads(settings, 0, NULL));
    assert_non_null(config);
    local_image_free(image);
    const int rc = oci_config_read(config, image, &why);
    json_decref(config);
    return rc;
}

static void a_configuration_is_read_or_refused(void **state)
{
    struct local_image image = {0};
    (void)state;
    assert_false(read_config(
        "amd64",
        "{\"Entrypoint\":[\"a\"],\"Cmd\":[\"b\",\"\"],\"Env\":[\"A=1\",\"AB=2\",\"A=3\"],\"WorkingDir\":\"w\","
        "\"ExposedPorts\":{\"53/udp\":{},\"443/tcp\":{},\"80\":{},\"65537\":{}}}",
        &image));
    assert_true(image.command.cnt == 1 && image.default_arguments.cnt == 2 && image.environment.cnt == 2 &&
                image.port == 80);
    assert_string_equal(image.environment.items[1], "A=3");
    assert_string_equal(image.folder, "/w");
    assert_false(read_config("amd64", "{\"Entrypoint\":[\"\"],\"Cmd\":null}", &image) || image.command.cnt);
    assert_int_equal(read_config("amd64", "{\"Cmd\":\"a\"}", &image), DSDN_E_MALFORMED);
    assert_int_equal(read_config("amd64", "{\"Env\":[\"A\"]}", &image), DSDN_E_MALFORMED);
    assert_int_equal(read_config("arm64", "{}", &image), DSDN_E_FORMAT);
    assert_non_null(strstr(why.message, "linux/arm64"));
}

static void what_is_not_obeyed_is_named(void **state)
{
    struct local_image image = {0};
    (void)state;
    assert_false(read_config("amd64",
                             "{\"Labels\":{\"a\":\"b\"},\"Memory\":0,\"Later\":null,\"Tty\":true,"
                             "\"Healthcheck\":{\"Test\":[\"NONE\"]}}",
                             &image));
    assert_int_equal(image.warnings.cnt, 0);
    assert_false(read_config("amd64",
                             "{\"Healthcheck\":{\"Test\":[\"CMD\",\"a\"]},\"StopTimeout\":60,\"La\\u001bter\":1,"
                             "\"StopSignal\":\"SIGNONE\"}",
                             &image));
    assert_int_equal(image.warnings.cnt, 4);
    for (size_t i = 0; i < 4; i++)
        assert_non_null(strstr(image.warnings.items[i], WORDS("Healthcheck", "StopTimeout", "La?ter", "StopSignal")[i]));
    local_image_free(&image);
}

/* Returns the command and the environment of a service. */
static const char *as_service(const char *settings)
{
    static char text[1024];
    struct local_image image = {0};
    int rc = read_config("amd64", settings, &image);
    if (!rc) rc = local_image_for_service(&builder, &image, &why);
    char *end = stpcpy(text, rc ? why.message : "");
    for (size_t i = 0; !rc && i < image.command.cnt; i++) end += sprintf(end, "%s ", image.command.items[i]);
    for (size_t i = 0; !rc && i < image.environment.cnt; i++) end += sprintf(end, "%s ", image.environment.items[i]);
    local_image_free(&image);
    return text;
}

static void a_service_gets_the_volumes_and_the_stop_signal(void **state)
{
    (void)state;
    assert_string_equal(as_service("{\"Entrypoint\":[\"a\"],\"StopSignal\":\"SIGTERM\",\"Volumes\":null}"), "a ");
    assert_string_equal(as_service("{\"Volumes\":{\"/data/\":{},\"/sys/fs/cgroup\":{}}}"), "DSDN_VOLUMES=/data ");
    assert_string_equal(
        as_service("{\"Entrypoint\":[\"a\"],\"Volumes\":{\"/v/w\":{},\"v/\":{},\"/../x/..//./v\":{},\"/database\":{}}}"),
        DSDN_GUEST_VOLUMES_GUARD " a DSDN_VOLUMES=/database:/v:/v/w ");
    assert_non_null(strstr(as_service("{\"Volumes\":{\"/a/..\":{}}}"), "the whole image"));
    assert_non_null(strstr(as_service("{\"Volumes\":{\"/a:/b\":{}}}"), "cannot keep the volume /a:/b"));
    assert_non_null(strstr(as_service("{\"Volumes\":[\"/a\"]}"), "not a set of paths"));
    assert_string_equal(as_service("{\"StopSignal\":\"SIGQUIT\"}"), "DSDN_STOP_SIGNAL=3 ");
    assert_string_equal(as_service("{\"StopSignal\":\"int\"}"), "DSDN_STOP_SIGNAL=2 ");
    assert_string_equal(as_service("{\"StopSignal\":\"28\"}"), "DSDN_STOP_SIGNAL=28 ");
    assert_string_equal(as_service("{\"StopSignal\":\"SIGRTMIN+3\"}"), "DSDN_STOP_SIGNAL=37 ");
}

static int check_two_layers(const char *digest, json_int_t size)
{
    json_t *manifest = json_pack("{s[{ss,sI},{ss,sI}]}", "layers", "digest", digest, "size", size, "digest",
                                 digest, "size", size);
    const int rc = oci_manifest_check(manifest, &why);
    json_decref(manifest);
    return rc;
}

static void a_manifest_is_limited(void **state)
{
    static const char digest[] = "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef";
    (void)state;
    assert_false(check_two_layers(digest, 2LL << 30));
    assert_int_equal(check_two_layers(digest, (2LL << 30) + 1), DSDN_E_TOO_LARGE);
    assert_int_equal(check_two_layers("sha256:../index.json", 1), DSDN_E_MALFORMED);
}

static void only_a_registry_on_this_machine_needs_no_tls(void **state)
{
    (void)state;
    assert_true(oci_reference_is_loopback("docker://127.0.0.1:45876/team/app") &&
                oci_reference_is_loopback("docker://localhost/a"));
    for (const char *const *other = WORDS("docker://127.0.0.1.example/a", "docker://localhost.example/a",
                                          "docker://localhost:5", "docker://192.0.2.1/a");
         *other; other++)
        assert_false(oci_reference_is_loopback(*other));
}

/* ---- tools ---- */

static void a_failure_names_the_package_or_quotes_the_tool(void **state)
{
    const struct build_step step = {
        .failure = "no image",
        .code = DSDN_E_MALFORMED,
        .process = {
            .arguments =
                WORDS("sh", "-c", "echo first; echo 'time=\"1\" level=fatal msg=\"bad \\\"tag\\\"\"'; false"),
            .folder = "."}};
    struct local_image image;
    struct word_list path = {0};
    (void)state;
    assert_int_equal(build_run(&builder, &step, &why), DSDN_E_MALFORMED);
    assert_string_equal(why.message, "no image: bad \"tag\"");
    word_list_extend(&path, WORDS(getenv("PATH")));
    assert_false(setenv("PATH", folder, 1));
    const int rc = local_image_of_reference(&builder, "oci:a", &image, &why);
    assert_false(setenv("PATH", path.items[0], 1));
    word_list_free(&path);
    assert_int_equal(rc, DSDN_E_NOT_FOUND);
    assert_non_null(strstr(why.message, "apt install skopeo umoci erofs-utils"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_result_is_reused_unless_damaged_or_refreshed),
        TEST(the_least_recently_used_file_goes_unless_it_is_in_use),
        TEST(concurrent_commands_build_once_and_dead_ones_are_cleaned_up),
        TEST(a_fetched_layer_is_verified_and_kept),
        TEST(a_normalized_tree_is_readable_and_plain),
        TEST(only_the_difference_from_a_base_remains),
        TEST(a_project_is_copied_without_packages_and_credentials),
        TEST(a_configuration_is_read_or_refused),
        TEST(what_is_not_obeyed_is_named),
        TEST(a_service_gets_the_volumes_and_the_stop_signal),
        TEST(a_manifest_is_limited),
        TEST(only_a_registry_on_this_machine_needs_no_tls),
        TEST(a_failure_names_the_package_or_quotes_the_tool),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
