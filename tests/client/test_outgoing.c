/* link: dsdn_deploy */
/* What services and runs send, and the times of a service's files, in layers of the real mkfs.erofs. */
#include "tests/support/builder_rig.h"
#include "tests/support/skip.h"

#include "products/compute/client/deploy/outgoing.h"
#include "products/compute/client/deploy/project.h"
#include "products/compute/client/deploy/service/version.h"
#include "products/compute/client/images/javascript.h"

#include <sodium.h>

#define KEY "'-----BEGIN PRIVATE KEY-----'"

static char warnings[8192];

static void note_warning(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self;
    if (level == DSDN_NOTICE_WARNING)
        (void)snprintf(warnings + strlen(warnings), sizeof warnings - strlen(warnings), "%s\n", text);
}

static const struct dsdn client = {.options.notice = note_warning};

/* It runs in the project's folder.  `f PATH [TEXT]` writes a file, which by default holds its path. */
static void shell(const char *script)
{
    char command[1024];
    if (build_needs(WORDS("mkfs.erofs"), NULL)) skip_without("mkfs.erofs");
    (void)snprintf(
        command, sizeof command,
        "set -e; f() { mkdir -p \"$(dirname \"$1\")\"; printf %%b \"${2-$1}\" >\"$1\"; }; mkdir -p p; cd p; %s",
        script);
    assert_int_equal(system(command), 0); /* NOLINT(cert-env33-c): the scripts are constants */
}

static int published_base(void *self, const char *name, struct local_image *base, struct dsdn_error *error)
{
    (void)self, (void)name, (void)error;
    *base = (struct local_image){.platform = "glibc=2.41 node=20.19.2", .layer_cnt = 1};
    return DSDN_OK;
}

/* It uses up the folder WORK/root. */
static struct local_layer layer_in(const char *work)
{
    struct local_layer layer;
    char path[PATH_MAX];
    assert_non_null(realpath(work, path));
    if (build_layer(&builder, path, (struct tree_style){.time = TREE_TIME}, &layer, &why))
        fail_msg("%s", why.message);
    assert_int_equal(dsdn_remove_tree(work, NULL), 0);
    return layer;
}

/* ---- services ---- */

static int open_running(void *self, size_t layer, const struct layer_files **files, struct dsdn_error *error)
{
    (void)layer, (void)error;
    *files = ((struct layer_files *)self)->is_open ? self : NULL;
    return DSDN_OK;
}

static void expect_said(const char *script, int rc, bool is_refused, const char *said)
{
    const char *text = rc ? why.message : warnings;
    if (rc != (is_refused ? DSDN_E_USAGE : 0) || (said ? !strstr(text, said) : *text != 0))
        fail_msg("%s: %d, \"%s\"", script, rc, text);
}

/* A script may also fill ../running/root with the deployed version, and ../container/root with what a
 * Dockerfile has built, or ../packages/root with what an installer has. */
static void expect_service(const char *script, bool is_refused, const char *said)
{
    struct layer_files running = {0};
    struct local_image image;
    struct server_needs needs;
    struct project p;
    shell(
        "rm -rf ../p ../lib; mkdir ../p; cd ../p; f package.json {}; f server.js; f dsdn.yaml 'type: service\\ncommand: node server.js\\n'");
    shell(script);
    builder.find_base = published_base;
    if (access("running", F_OK) == 0)
        assert_int_equal(layer_files_open(&running, layer_in("running").path, &why), 0);
    if (project_open(&p, &client, "p", &why) || recipe_image(&p, &builder, &image, &needs, &why))
        fail_msg("%s: %s", script, why.message);
    if (access("container", F_OK) == 0) {
        image.layers[1] = layer_in("container");
        *image.sources = 0;
        p.dockerfile = "Dockerfile";
    } else if (access("packages", F_OK) == 0) {
        image.layers[image.layer_cnt++] = image.layers[1];
        image.layers[1] = layer_in("packages");
        if (access("lib", F_OK) == 0) word_list_add(&image.local_packages, "%s/lib", folder);
    }
    for (int attempt = 0; attempt < 2; attempt++) {
        *warnings = 0;
        expect_said(
            script,
            outgoing_check_service(&p, &image, (struct outgoing_earlier){open_running, &running}, &why),
            is_refused, said);
    }
    layer_files_close(&running);
    local_image_free(&image);
    project_close(&p);
}

static void a_service_stops_before_it_sends_a_credential(void **state)
{
    (void)state;
    expect_service("f id_rsa " KEY, true, "id_rsa has a private key");
    expect_service("f id_rsa " KEY "; f prod.env A=1", true, "id_rsa");
    assert_non_null(strstr(warnings, "prod.env"));
    expect_service("f .ssh/id_rsa " KEY "; f keys/id_rsa " KEY "; f .dsdnignore keys", false, NULL);
    expect_service("f a/id_rsa " KEY "; ln -s a/id_rsa login; echo 'build_files: [a]' >>dsdn.yaml", true,
                   "login has");
    expect_service("f prod.env A=1; echo 'build_files: [prod.env]' >>dsdn.yaml; f .gitignore prod.env", false,
                   NULL);
    expect_service("f .env TOKEN=at-home-1; f dist/a.js at-home-1", true, "dist/a.js has the value of TOKEN");
    expect_service("f .env TOKEN=at-home-1; f a.js at-home-1; echo 'build_files: [.env]' >>dsdn.yaml", false,
                   NULL);
    expect_service("f .env PORT=3000; f README 'Set PORT=3000.'", false, NULL);
    expect_service("f .env PORT=3000; cp .env settings", true, "settings has the text of .env");
}

static void expect_dotenv(const char *dotenv, const char *value, const char *said)
{
    char script[800];
    (void)snprintf(script, sizeof script, "cat >.env <<'END'\n%s\nEND\ncat >a.js <<'END'\nx = %s;\nEND",
                   dotenv, value);
    expect_service(script, said != NULL, said);
}

static void a_dotenv_is_read_as_any_library_would(void **state)
{
    static const char *const dotenvs[] = {"KEY=`at-home-1`", "KEY: at-home-1", "KEY=at-home-1#old",
                                          "app.key = 'at-home-1' ?", "A=${B}\nexport KEY=\"at-home-1\"\r"};
    (void)state;
    for (size_t i = 0; i < sizeof dotenvs / sizeof *dotenvs; i++)
        expect_dotenv(dotenvs[i], "at-home-1", "a.js has the value of");
    expect_dotenv("A=${B}\nKEY=\"at-home-1\nat-home-2\"", "at-home-1\\nat-home-2",
                  "a.js has the value of KEY");
    expect_service("f notes.txt " KEY, true, "notes.txt: it seems");
    expect_service("f notes.txt 'A key begins with -----BEGIN PRIVATE KEY-----'", false, NULL);
}

static void ordinary_settings_are_no_secrets(void **state)
{
    static const char *const settings[] = {"DB=postgres://postgres:postgres@localhost/a",
                                           "KEYCLOAK_CLIENT=shop-front",
                                           "TOKEN_URL=https://h1.example:8443/oauth/token",
                                           "PASSWORD_RESET_URL=/reset-password",
                                           "PAY_PUBLISHABLE_KEY=pk_12345678",
                                           "API_KEY=your-api-key-here",
                                           "KEY=$OTHER_KEY",
                                           "KEY=${OTHER_KEY}"};
    static const char *const secrets[] = {"DB=postgres://postgres:at-home-1@localhost/a",
                                          "KEYCLOAK_SECRET=at-home-1", "TOKEN_URL=https://h.example/T0/x7Yq",
                                          "TOKEN_URL=https://abcdefgh@h.example", "KEY=/abcdefgh"};
    (void)state;
    for (size_t i = 0; i < sizeof settings / sizeof *settings; i++)
        expect_dotenv(settings[i], strchr(settings[i], '=') + 1, NULL);
    for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++)
        expect_dotenv(secrets[i], strchr(secrets[i], '=') + 1, "a.js has the value of");
    expect_service("f example.env PORT=3000; cp example.env .env", false, NULL);
    expect_service("f example.env KEY=at-home-1; cp example.env .env", true, "example.env has the value");
}

static void what_the_running_version_has_only_warns(void **state)
{
    (void)state;
    expect_service("f prod.env A=1; f ../running/root/app/old.env A=1", false, "nodes have it already");
    expect_service("f prod.env A=2; f ../running/root/app/prod.env A=1", true, "prod.env");
    expect_service("f .env KEY=at-home-1; f b.js at-home-1; f ../running/root/app/a.js 'x at-home-1'", false,
                   "nodes have it already");
    expect_service(
        "f .env 'KEY=at-home-1\\nPASS=at-home-2'; f a.js 'at-home-1 at-home-2'; f ../running/root/app/a.js at-home-1",
        true, "the value of PASS");
}

static void ignored_files_are_named(void **state)
{
    (void)state;
    expect_service(
        "f a.sql; f dist/a; f dist/b; f lib/c; f lib/d; f .gitignore '*.sql\\ndist'; f lib/.gitignore c",
        false,
        ".gitignore lists them, since only .dsdnignore leaves files out: a.sql, dist/, lib/c (3 in all)");
    expect_service("f a.toml; f .dockerignore a.toml", false, ".dockerignore lists them");
    expect_service("for i in $(seq 100 299); do : >dump-$i.sql; done; f .gitignore '*.sql'", false,
                   "dump-299.sql (200 in all)");
    expect_service("f a.sql; f ../.gitignore '*.sql'", false, "a.sql (1 in all)");
    expect_service("f a.sql; mkdir .git", false, NULL);
}

#define CONTAINER " ../container/root/"
#define PACKAGES  " ../packages/root/app/node_modules/"

static void a_copy_in_any_layer_is_traced_to_the_project(void **state)
{
    (void)state;
    expect_service("f id_rsa " KEY "; f" CONTAINER "etc/login " KEY, true, "id_rsa has a private key");
    expect_service("f id_rsa " KEY "; f" CONTAINER "etc/ssl/test.key 'other PRIVATE KEY-----'", false, NULL);
    expect_service("f a.sql x; f .gitignore a.sql; f .dockerignore a.sql; f" CONTAINER "srv/db x", false,
                   "a.sql (1 in all)");
    assert_null(strstr(warnings, ".dockerignore"));
    expect_service("f src/a x; f dist/a x; f .gitignore dist; f" CONTAINER "srv/src/a x", false, NULL);
    expect_service("f .env KEY=at-home-1; f" CONTAINER "srv/bundle.js 'x at-home-1'", true,
                   "/srv/bundle.js has");
    expect_service("f .env 'KEY=development\\nPASS=example-1'; f" CONTAINER "etc/a development; f" CONTAINER
                   "app/node_modules/README example-1",
                   false, NULL);
    expect_service("f .env KEY=at-home-1; f own.tgz; f" PACKAGES "own/a.js at-home-1", true, "own/a.js has");
    expect_service("f .env KEY=example-1; f" PACKAGES "other/README example-1", false, NULL);
    expect_service("f ../lib/prod.env A=1; f" PACKAGES "lib/prod.env A=1", true, "/lib/prod.env: it seems");
}

static void empty_folders_are_deployed(void **state)
{
    struct local_image image;
    struct server_needs needs;
    struct project p;
    (void)state;
    if (build_needs(WORDS("fsck.erofs"), NULL)) skip_without("fsck.erofs");
    shell(
        "f package.json {}; f a.js; f dsdn.yaml 'type: batch\\ncommand: node a.js'; f uploads/.gitkeep; f logs/a.log; f .dsdnignore '*.log\\nown';"
        "mkdir -p var/tmp own .hidden/a __pycache__ lib/venv/bin; f lib/venv/pyvenv.cfg");
    builder.find_base = published_base;
    assert_false(project_open(&p, &client, "p", &why) || project_build(&p, &why) ||
                 recipe_image(&p, &builder, &image, &needs, &why));
    assert_non_null(project_file(&p, DEPLOY_SOURCES "/uploads/.keep"));
    assert_int_equal(setenv("LAYER", image.layers[1].path, 1), 0);
    SHELL(
        "fsck.erofs --extract=x $LAYER; cd x/app; [ \"$(find . -type d | LC_ALL=C sort | xargs)\" = '. ./lib ./logs ./uploads ./var ./var/tmp' ]");
    local_image_free(&image);
    project_close(&p);
}

/* ---- runs ---- */

static void expect_run(const char *script, struct dsdn_run_options run, const char *said)
{
    struct local_image image = {0};
    const bool is_script = run.program && javascript_is_script(run.program);
    shell("rm -rf ../p");
    shell(script);
    builder.find_base = published_base;
    if (is_script) assert_int_equal(local_image_of_javascript(&builder, run.program, &image, &why), 0);
    for (int way = 0; way < 4; way++) {
        const struct outgoing_run sent = {&run, is_script ? &image : NULL, .is_private = way == 2,
                                          .force = way == 3};
        *warnings = 0;
        expect_said(script, outgoing_check_run(&client, &sent, &why),
                    way < 2 && said && !strstr(said, "in all"), said);
    }
    local_image_free(&image);
}

static void a_public_run_is_refused_and_a_private_one_warned(void **state)
{
    const struct dsdn_run_options with_folder = {.folders = (const char *[]){"p/in::/x"}, .folder_cnt = 1};
    (void)state;
    expect_run("f .env KEY=at-home-1; f a.js 'require(\"./b\")'; f b.js at-home-1",
               (struct dsdn_run_options){.program = "p/a.js"}, "b.js has");
    expect_run("f .env KEY=at-home-1; f out/a.wasm at-home-1",
               (struct dsdn_run_options){.program = "p/out/a.wasm"}, "a.wasm has");
    expect_run("f a.pem " KEY, (struct dsdn_run_options){.input = "p/a.pem"}, "a.pem has a private key");
    expect_run("f d/prod.env A=1", (struct dsdn_run_options){.data = "p/d"}, "prod.env");
    expect_run("f .env KEY=at-home-1; f in/a/b at-home-1", with_folder, "a/b has the value");
    expect_run("f in/a.csv; f .gitignore '*.csv'", with_folder, "a.csv (1 in all)");
    expect_run("f a.csv; f .gitignore '*.csv'", (struct dsdn_run_options){.input = "p/a.csv"}, NULL);

    const char *const words[] = {"-v", "KEY=at-home-1"};
    expect_run("f ../.env KEY=at-home-1", (struct dsdn_run_options){.arguments = words, .argument_cnt = 2},
               "an argument has");
    expect_run(":", (struct dsdn_run_options){.environment = words, .environment_cnt = 2}, "a variable has");
    expect_run(":", (struct dsdn_run_options){.input_bytes = "at-home-1", .input_len = 9}, "the input has");
}

static void a_base_is_checked_before_it_is_published(void **state)
{
    (void)state;
    shell("f" CONTAINER "srv/a at-home-1; f ../.env KEY=at-home-1");
    const struct local_image image = {.layers = {layer_in("container")}, .layer_cnt = 1};
    *warnings = 0;
    expect_said("base", outgoing_check_base(&client, &image, false, &why), true,
                "/srv/a has the value of KEY");
    expect_said("forced", outgoing_check_base(&client, &image, true, &why), false, "/srv/a has the value");

    shell("f" CONTAINER "srv/.env A=1");
    const struct local_image copied = {.layers = {layer_in("container")}, .layer_cnt = 1};
    expect_said("copied", outgoing_check_base(&client, &copied, false, &why), true, "/srv/.env: it seems");
    expect_said("forced", outgoing_check_base(&client, &copied, true, &why), false, "/srv/.env: it seems");
}

/* ---- layers ---- */

/* Each file has the text across the end of a block or of a piece, or lacks its last byte there.  The large
 * file lets the others keep their tails beside their inodes, or takes whole blocks for all. */
static void a_text_is_found_wherever_it_lies(void **state)
{
    enum { FILES = 60, LEN = 9 };
    static uint8_t bytes[2 * CONTENT_PIECE_BYTES + 2 * DSDN_LAYER_BLOCK];
    static const size_t borders[] = {DSDN_LAYER_BLOCK, 2 * DSDN_LAYER_BLOCK, CONTENT_PIECE_BYTES,
                                     2 * CONTENT_PIECE_BYTES};
    const char *const text = "at-home-1";
    (void)state;
    for (int has_tails = 0; has_tails < 2; has_tails++) {
        struct layer_files list;
        char name[64];
        shell(
            has_tails
                ? "mkdir -p ../w/root/small; cd ../w/root/small; seq 400 | xargs touch; for f in *; do echo >$f; done"
                : "mkdir -p ../w/root");
        for (size_t i = 0; i < FILES; i++) {
            const size_t at = borders[i % 4] - randombytes_uniform(LEN + 1),
                         size = at + LEN + randombytes_uniform(3);
            memset(bytes, 0, sizeof bytes);
            memcpy(bytes + at, text, LEN - (i % 3 == 0));
            (void)snprintf(name, sizeof name, "w/root/%zu", i);
            FILE *file = fopen(name, "w");
            assert_true(file && fwrite(bytes, 1, size, file) == size && !fclose(file));
        }
        assert_int_equal(layer_files_open(&list, layer_in("w").path, &why), 0);
        assert_int_equal(list.cnt, FILES + 400 * (size_t)has_tails);
        size_t split_cnt = 0;
        for (size_t i = 0; i < FILES; i++) {
            bool found = false;
            (void)snprintf(name, sizeof name, "/%zu", i);
            const struct file_content *content = &layer_files_find(&list, name)->content;
            assert_int_equal(file_content_search(content, &text, 1, &found, &why), 0);
            assert_int_equal(found, i % 3 != 0);
            split_cnt += content->tail_len != 0;
        }
        assert_int_equal(split_cnt != 0, has_tails);
        layer_files_close(&list);
    }
}

/* fsck.erofs checks the superblock, and gives the times to the files that it extracts. */
static void a_file_has_the_time_of_the_version_that_changed_it(void **state)
{
    static const struct {
        const char *files;
        uint64_t now_s;
        const char *times; /* of a, b, and a package's file */
    } versions[] = {{"f a 1; f b 1", 2000000000, "2000000000 2000000000 1767225600"},
                    {"f a 1; f b 2", 2000000100, "2000000000 2000000100 1767225600"},
                    {"f a 1; f b 1", 2000000200, "2000000000 2000000200 1767225600"},
                    {"f a 3; f b 3", 2000000150, "2000000150 2000000201 1767225600"}};
    struct layer_files earlier = {0};
    (void)state;
    if (build_needs(WORDS("fsck.erofs"), NULL)) skip_without("fsck.erofs");
    for (size_t i = 0; i < sizeof versions / sizeof *versions; i++) {
        shell(versions[i].files);
        shell("f node_modules/c; mkdir ../w; mv ../p ../w/root");
        struct local_layer layer = layer_in("w");
        assert_int_equal(local_layer_date(&builder, &layer, i ? &earlier : NULL, versions[i].now_s, &why), 0);
        assert_false(setenv("LAYER", layer.path, 1) || setenv("TIMES", versions[i].times, 1));
        SHELL(
            "rm -rf x; fsck.erofs --extract=x $LAYER; cd x; [ \"$(stat -c %Y a b node_modules/c | xargs)\" = \"$TIMES\" ]");
        layer_files_close(&earlier);
        assert_int_equal(layer_files_open(&earlier, layer.path, &why), 0);
    }
    layer_files_close(&earlier);
}

/* Otherwise a snapshot from before a rollback would seem to come from other code. */
static void times_are_not_part_of_the_code(void **state)
{
    static struct service_version plain, dated;
    struct dsdn_image_manifest m = {
        .entrypoint = {"a"}, .layers = {{.hash = {1}, .size = 4096}}, .layer_cnt = 1};
    (void)state;
    assert_int_equal(service_version_set_manifest(&plain, &m, &why), 0);
    const struct service_body body = {.manifest = {plain.manifest, plain.manifest_len}};
    m.layers[0].hash[0] = 2;
    for (int is_same = 0; is_same < 2; is_same++) {
        m.environment[0] = is_same ? VERSION_FILES_ID "=01000000000000000000000000000000"
                                   : VERSION_FILES_ID "=03000000000000000000000000000000";
        assert_int_equal(service_version_set_manifest(&dated, &m, &why), 0);
        assert_int_equal(service_version_has_code(&dated, &body), is_same);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_service_stops_before_it_sends_a_credential),
                                       TEST(a_dotenv_is_read_as_any_library_would),
                                       TEST(ordinary_settings_are_no_secrets),
                                       TEST(a_base_is_checked_before_it_is_published),
                                       TEST(what_the_running_version_has_only_warns),
                                       TEST(ignored_files_are_named),
                                       TEST(a_copy_in_any_layer_is_traced_to_the_project),
                                       TEST(empty_folders_are_deployed),
                                       TEST(a_public_run_is_refused_and_a_private_one_warned),
                                       TEST(a_text_is_found_wherever_it_lies),
                                       TEST(a_file_has_the_time_of_the_version_that_changed_it),
                                       TEST(times_are_not_part_of_the_code)};
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
