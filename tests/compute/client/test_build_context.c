/* link: dsdn_deploy */
/* A marker in each kind of private file reaches no build, with the real tools. */
#include "tests/support/builder_rig.h"
#include "tests/support/skip.h"

#include "products/compute/client/deploy/project.h"
#include "products/compute/client/images/context.h"
#include "products/compute/client/images/javascript.h"

#define PROJECT_FILES                                                                                                                   \
    "mkdir p; cd p; echo {} >package.json; printf 'pay.*\\nnotes/\\n' >.dsdnignore;"                                                    \
    "for f in .env lib/.env.local .envrc .git/config .ssh/id .next/.aws/a .npmrc pip.conf .secret .kube/config pay.csv notes/a notes/b" \
    "  node_modules/a lib/venv/pyvenv.cfg lib/own; do mkdir -p $(dirname $f); echo marker >$f; done; echo own >lib/.dsdnignore;"

static void a_copy_has_all_but_the_private_files(void **state)
{
    struct word_list allowed = {0}, left_out = {0};
    (void)state;
    SHELL(PROJECT_FILES "mkdir -m 777 empty; touch .babelrc; install -m 750 /dev/null run; ln -s .env link");
    assert_int_equal(context_copy((struct build_context){"p", NULL}, "a", &left_out, &why), 0);
    SHELL(
        "cd a; [ -z \"$(grep -Rls marker .)\" ]; [ -e .babelrc -a -L link -a $(stat -c %a empty)$(stat -c %a run) = 777750 ]");
    word_list_extend(&allowed, WORDS("notes/a", "node_modules", "/.env"));
    assert_int_equal(context_copy((struct build_context){"p/", &allowed}, "b", &left_out, &why), 0);
    SHELL("cd b; [ \"$(grep -rl marker | LC_ALL=C sort | xargs)\" = '.env node_modules/a notes/a' ]");
    word_list_free(&allowed);
    word_list_free(&left_out);
}

static int published_base(void *self, const char *name, struct local_image *base, struct dsdn_error *error)
{
    (void)self, (void)name, (void)error;
    *base = (struct local_image){.platform = "glibc=2.41 node=20.19.2 python=3.13.5", .layer_cnt = 1};
    return DSDN_OK;
}

static int no_layer(void *self, const struct local_layer *layer, const char *path, struct dsdn_error *error)
{
    (void)self, (void)layer, (void)path;
    return dsdn_fail(error, DSDN_E_NOT_FOUND, "the base has no content");
}

static int send_script(const char *path)
{
    struct local_image image;
    builder.find_base = published_base;
    builder.fetch_layer = no_layer;
    if (javascript_is_script(path) ? local_image_of_javascript(&builder, path, &image, &why)
                                   : local_image_of_script(&builder, path, NULL, &image, &why))
        fail_msg("%s", why.message);
    const int rc = local_image_may_leave(&image, &why);
    local_image_free(&image);
    return rc;
}

static void a_script_with_a_private_import_stays_here(void **state)
{
    (void)state;
    if (build_needs(WORDS("mkfs.erofs", "pip3"), NULL)) skip_without("mkfs.erofs and pip");
    SHELL(
        PROJECT_FILES
        "touch pay.py pay.json b.py; ln -s pay.py c.py; echo 'import b, c' >a.py; echo 'require(\"./pay\")' >a.js");
    for (const char *const *script = WORDS("p/a.py", "p/a.js"); *script; script++)
        assert_int_equal(send_script(*script), DSDN_E_USAGE);
    append("p/.dsdnignore", "!pay.*\n");
    for (const char *const *script = WORDS("p/a.py", "p/a.js"); *script; script++)
        assert_int_equal(send_script(*script), 0);
}

static void a_local_package_is_built_without_private_files(void **state)
{
    (void)state;
    if (build_needs(WORDS("mkfs.erofs", "pip3"), NULL)) skip_without("mkfs.erofs and pip");
    SHELL(PROJECT_FILES "touch a.py; echo ./lib >requirements.txt; echo shipped >lib/table");
    append("p/lib/pyproject.toml",
           "[build-system]\nrequires = []\nbuild-backend = 'backend'\nbackend-path = ['.']\n");
    append(
        "p/lib/backend.py",
        "import os, zipfile\n"
        "def build_wheel(folder, *_):\n"
        "    with zipfile.ZipFile(folder + '/lib-1-py3-none-any.whl', 'w') as wheel:\n"
        "        for name in filter(os.path.isfile, os.listdir()): wheel.write(name, 'lib/' + name)\n"
        "        wheel.writestr('lib-1.dist-info/METADATA', 'Metadata-Version: 2.1\\nName: lib\\nVersion: 1')\n"
        "        wheel.writestr('lib-1.dist-info/WHEEL', 'Wheel-Version: 1.0\\nTag: py3-none-any')\n"
        "        wheel.writestr('lib-1.dist-info/RECORD', '')\n"
        "    return 'lib-1-py3-none-any.whl'\n");
    assert_int_equal(send_script("p/a.py"), 0);
    SHELL("cd dsdn/images; grep -q shipped files/*; ! grep -q marker files/*");
}

/* The second build finds the first one's output in the compiler's cache. */
static void expect_build_needs_file(void)
{
    static const struct dsdn client;
    for (int round = 0; round < 3; round++) {
        struct project p;
        if (round == 2) append("p/dsdn.yaml", "build_files: pay.csv");
        assert_int_equal(project_open(&p, &client, "p", &why), 0);
        const int rc = project_compile(&p, &why);
        project_close(&p);
        if (rc == DSDN_E_NOT_FOUND) skip_without("a compiler for WASI");
        if (round == 2 ? rc : !rc || !strstr(why.message, "needs pay.csv"))
            fail_msg("round %d: %d, %s", round, rc, why.message);
    }
}

static void c_includes_no_private_file(void **state)
{
    (void)state;
    SHELL(PROJECT_FILES);
    append("p/a.c", "int\n#include \"pay.csv\"\n;\nint main(void) {}");
    expect_build_needs_file();
}

static void rust_includes_no_private_file(void **state)
{
    (void)state;
    SHELL(PROJECT_FILES "mkdir src");
    append("p/Cargo.toml", "[package]\nname = 'a'\nversion = '1.0.0'");
    append("p/src/main.rs", "fn main() { print!(include_str!(\"../pay.csv\")) }");
    expect_build_needs_file();
}

static void go_embeds_no_private_file(void **state)
{
    (void)state;
    SHELL(PROJECT_FILES);
    append("p/go.mod", "module a\ngo 1.21");
    append("p/a.go",
           "package main\nimport _ \"embed\"\n//go:embed *.csv\nvar a string\nfunc main() { print(a) }");
    expect_build_needs_file();
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(a_copy_has_all_but_the_private_files),
                                       TEST(a_script_with_a_private_import_stays_here),
                                       TEST(a_local_package_is_built_without_private_files),
                                       TEST(c_includes_no_private_file),
                                       TEST(rust_includes_no_private_file),
                                       TEST(go_embeds_no_private_file)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
