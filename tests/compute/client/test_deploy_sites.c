/* link: dsdn_deploy --wrap=client_space_open --wrap=client_space_close --wrap=client_space_wait
   --wrap=client_space_turn --wrap=client_space_progress --wrap=client_space_flush --wrap=client_space_fund
   --wrap=remote_calls --wrap=agent_now --wrap=client_quote_placement --wrap=space_requests_ask
   --wrap=clock_ticks */
/* Project folders as site generators and long use leave them, deployed to a network in memory. */
#include "tests/support/client_space_rig.h"
#include "tests/support/skip.h"

#include "products/compute/client/deploy/store.h"

#include <sodium.h>

/* For the scripts below: `f PATH [TEXT]` writes a file, which by default holds its path.  `build SCRIPT` sets
 * what npm runs. */
#define FUNCTIONS                                                                                            \
    "f() { mkdir -p \"$(dirname \"$1\")\"; printf %b \"${2-$1}\" >\"$1\"; }\n"                               \
    "old() { f \"$@\"; touch -t 200101010000 \"$1\"; }\n"                                                    \
    "build() { f package.json '{\"scripts\":{\"build\":\"x\"}}'; f build.sh \"$1\"; }\n"                     \
    "repo() { git init -q \"$1\"; git -C \"$1\" remote add origin \"$2\"; }\n"

static char warnings[4096];

static void note_warning(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self;
    if (level == DSDN_NOTICE_WARNING)
        (void)snprintf(warnings + strlen(warnings), sizeof warnings - strlen(warnings), "%s\n", text);
}

static int shell(const char *script)
{
    char command[2048];
    (void)snprintf(command, sizeof command, "set -e; unset GIT_DIR; %s mkdir -p p; cd p; %s", FUNCTIONS,
                   script);
    return system(command); /* NOLINT(cert-env33-c): the scripts are constants */
}

static void make_project(const char *script)
{
    assert_int_equal(start(NULL), 0);
    w.client.options.notice = note_warning;
    w.options = (struct deploy_options){.name = "site", .is_public = true};
    put("bin/npm", "#!/bin/sh\n" FUNCTIONS ". ./build.sh\n");
    assert_false(chmod("bin/npm", 0755) || shell(script));
}

/* said: a part of the error or the warnings; NULL: there are none.  A refusal must hold twice in a row. */
static void expect(const char *folder, int rc, const char *said, const char *script)
{
    struct deploy_run run;
    char path[64];
    (void)snprintf(path, sizeof path, "p/%s", folder);
    for (int attempt = 1; attempt <= (rc ? 2 : 1); attempt++) {
        *warnings = 0;
        int got = deploy_project(&w.client, path, &w.options, &w.d, &run, &rig.error);
        const char *text = got ? rig.error.message : warnings;
        if (got != rc || (said ? !strstr(text, said) : *text != 0))
            fail_msg("%s, attempt %d: %d, \"%s\"", script, attempt, got, text);
    }
}

static void expect_stored(const char *key, const char *text)
{
    struct store s;
    RIG_OK(store_find(&s, &w.client, &w.options, false, &w.d, &rig.error));
    rig_expect(s.bucket, key, text);
    RIG_OK(store_close(&s, 0));
}

#define MODULE "<script type=module src=/src/a.js></script>"

static void the_output_is_what_the_build_writes(void **state)
{
    static const struct {
        const char *script, *folder, *home /* NULL: refused */, *said;
    } cases[] = {
        {"f dist/index.html; f public/index.html; build 'f out/index.html'", "", "out/index.html", NULL},
        {"f dist/index.html; build 'old build/index.html'", "", "build/index.html", NULL},
        {"f index.html; build 'f www/index.html; f www/a/index.html; f coverage/index.html'", "",
         "www/index.html", NULL},
        {"f dist/index.html; build 'f www/index.html'", "", "www/index.html", "dist/ has an index.html too"},
        {"build 'f docs/.vitepress/dist/index.html'", "", "docs/.vitepress/dist/index.html", NULL},
        {"build 'f build/client/index.html; f build/server/a.css'", "", "build/client/index.html",
         "written a server"},
        {"f dist/index.html; f public/index.html; build 'f public/bundle.js'", "", "public/index.html", NULL},
        {"old dist/index.html; f out/index.html; build :", "", "out/index.html", "has not written to out/"},
        {"build 'f shop/index.html; f admin/index.html'", "", NULL, "both admin/ and shop/"},
        {"build 'f dist/about/index.html; f dist/404.html'", "", NULL, "has left no index.html"},
        {"build 'f .next/server/app/index.html'", "", NULL, "output: 'export'"},
        {"f out/index.html; build 'f .next/BUILD_ID'", "", NULL, "--force"},
        {"f index.html '<script type=module src=/src/main.tsx></script>'", "", NULL, "source of a page"},
        {"f public/index.html '<link href=%PUBLIC_URL%/a.ico>'", "public", NULL, "source of a page"},
        {"f index.html '---\\nlayout: home'", "", NULL, "source of a page"},
        {"f index.html '<div id=app></div>'", "", "<div id=app></div>", "template of an app"},
        {"old dist/index.html; f src/a.js", "dist", "dist/index.html", "older than its source src"},
        {"old dist/index.html; f out/index.html", "dist", "dist/index.html", "out/ beside it is newer"},
        {"f index.html; f public/index.html", "", "public/index.html", "has an index.html too"},
        {"f _site/index.html", "", NULL, "its folder _site has pages"},
        {"f hugo.toml; f go.mod", "", NULL, "run `hugo"},
        {"old hugo.toml; f go.mod; old public/index.html; f content/a.md", "", "public/index.html",
         "older than its source content"},
        {"f site/index.html", "", NULL, "its folder site has pages"},
        {"f index.html; build 'f dist/a.css'", "", NULL, "pages into public/"},
        {"f index.html '" MODULE "'; f src/a.js '// a\\nimport {a} from \"vue\"'", "", NULL,
         "source of a page"},
        {"f index.html '" MODULE "'; f src/a.js 'import \"./a.css\"'", "", NULL, "source of a page"},
        {"f index.html '" MODULE "'; f src/a.js 'import \"./b.js\"\\n/*\\nimport \"vue\"*/'", "", MODULE,
         NULL},
        {"f index.html '<script type=importmap></script>" MODULE "'; f src/a.js 'import \"vue\"'", "",
         "<script type=importmap></script>" MODULE, NULL},
        {"f index.html; f db/a.sql; f .gitignore db/", "", NULL, "db/a.sql: Git ignores it"},
        {"f index.html; f a.sql; f b.txt; f b.css; f .gitignore 'b.*'", "", "index.html",
         "private: a.sql, b.txt (2 in all)"},
        {"f .gitignore dist; build 'f dist/index.html; f dist/a.txt'", "", "dist/index.html", NULL},
        {"f index.html; f wallet.json '{\"kty\":\"RSA\",\"qi\":\"AQ\"}'", "", NULL, "it seems to hold keys"},
        {"f index.html; f secrets.yml 'a: b'", "", NULL, "it seems to hold keys"},
        {"f index.html; f tls.key.old 'PRIVATE KEY-----'", "", NULL, "it seems to hold keys"},
        {"f .dsdnignore pay.csv; f pay.csv; build 'f dist/index.html; sum pay.csv >dist/a'", "", NULL, "needs pay.csv"},
        {"f .dsdnignore pay.csv; f pay.csv; f dsdn.yaml 'build_files: [pay.csv]'; build 'mkdir dist; cp pay.csv dist/index.html'", "", "pay.csv", NULL},
        {"f .dsdnignore '*.psd'; f src/a.psd; f src/index.html; build 'cp -r src dist'", "", "src/index.html", NULL},
        {"f .env 'VITE_KEY=for-pages\\nTOKEN=at-home-1'; build '. ./.env; f dist/index.html $VITE_KEY'", "", "for-pages", NULL},
        {"f .env 'A=${B}\\nTOKEN=at-home-1'; build '. ./.env; f dist/index.html $TOKEN'", "", NULL, "`build_files`"},
        {"f .env DB=pg://a:at-home@db; build '. ./.env; f dist/index.html $DB'", "", NULL, "`build_files`"},
        {"f .env A=at-home-1; build 'f dist/index.html; cp .env dist/a'", "", NULL, "dist/a has the text of .env"},
        {"f .env TOKEN=at-home-1; build '. ./.env; [ -e dist ] || f dist/a.js $TOKEN; f dist/index.html'", "", NULL,
         "dist/a.js has the value of TOKEN from .env"},
        {"f .env TOKEN=at-home-1; f dist/index.html; f dist/a.js at-home-1", "dist", NULL, "a.js has the value"},
        {"f api/.env.local TOKEN=at-home-1; f public/index.html at-home-1", "", NULL, "from api/.env.local"},
        {"f ../kept TOKEN=at-home-1; ln -s ../kept .env; f index.html at-home-1", "", NULL, "index.html has the value"},
        {"f .env \"KEY='at\\nhome-1'\"; f index.html 'at\\\\nhome-1'", "", NULL, "the value of KEY"},
        {"f .env TOKEN=at-home-1; f index.html at-home-1; f dsdn.yaml 'build_files: [index.html]'", "", "at-home-1", NULL},
        {"f .env.example TOKEN=your-token; f index.html your-token", "", "your-token", NULL},
        {"f .env 'KEY=robots.txt\\nPASS=password'; f robots.txt password; f index.html robots.txt", "", "robots.txt", NULL},
        {"f .env 'ABC\\0DEF'; f index.html", "", NULL, "the text as UTF-8; mend it"},
        {"f index.html; f db/a.sql; f db/.gitignore '*.sql'", "", NULL, "db/a.sql: Git ignores it"},
        {"f index.html; f settings.js; f .gitignore settings.js", "", "index.html", "private: settings.js"},
        {"f index.html; f notes/a; f notes/b; f .dockerignore notes", "", "index.html", "out: notes/ (1 in all)"},
        {"f index.html; f .gitignore 'abc\\0def'", "", "index.html", "not compared with .gitignore"},
        {"f index.html; f id_rsa 'PRIVATE KEY-----'; f dsdn.yaml 'build_files: [id_rsa]'", "", NULL, "has a private key"},
        {"build '[ $1 = run ] || f node_modules/a; mkdir -p dist; cp node_modules/a dist/index.html';"
         "f package.json '{\"scripts\":{\"build\":\"x\"},\"devDependencies\":{}}'", "", "node_modules/a", NULL},
        {"f index.html; printf 'version https://git-lfs.github.com/spec/v1\\noid sha256:%064d\\n' 0 >a.png", "", NULL,
         "a.png is a pointer of Git LFS"},
        {"f index.html; f prod.env A=1", "", NULL, "prod.env: it seems to hold keys"},
        {"f index.html; f a.json '{\"private_key\": \"-----BEGIN'", "", NULL, "--force"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        make_project(cases[i].script);
        expect(cases[i].folder, cases[i].home ? 0 : DSDN_E_USAGE, cases[i].said, cases[i].script);
        if (cases[i].home) expect_stored("index.html", cases[i].home);
        w.options.force = !cases[i].home && strstr(rig.error.message, "--force");
        if (w.options.force) expect(cases[i].folder, 0, "warning", cases[i].script);
        assert_int_equal(stop(state), 0);
    }
}

#define EXPRESS_APP(route)                                                                                   \
    "f package.json '{\"scripts\":{\"build\":\"x\"},\"dependencies\":{\"express\":\"*\"}}';"                 \
    "f node_modules/a; f app.js 'app.get(\"" route "\", f); app.listen(80)';"

/* This network has no nodes for a service, so that deployment fails after its type is chosen. */
static void a_server_whose_build_makes_no_pages_is_a_service(void **state)
{
    make_project(EXPRESS_APP("/notes") "f build.sh 'f static/a.js; f dist/server/a.js'");
    *warnings = 0;
    assert_int_not_equal(deploy_project(&w.client, "p", &w.options, &w.d, &(struct deploy_run){0}, &rig.error), 0);
    assert_string_equal(warnings, "warning: the build script makes no pages, so the server is deployed instead\n");
    assert_int_equal(w.d.intent.type, INTENT_SERVICE);

    assert_false(shell(EXPRESS_APP("/") "rm -r dist; f build.sh :"));
    expect("", DSDN_E_USAGE, "has left no index.html", "a server for previews");
    assert_false(shell(EXPRESS_APP("/notes") "f build.sh 'f dist/index.html'"));
    expect("", 0, "only the pages are deployed", "pages");
    assert_false(shell("rm -r dist; f build.sh :"));
    expect("", DSDN_E_USAGE, "has left no index.html", "a deployed site");
    assert_int_equal(stop(state), 0);
}

static void references_that_visitors_would_miss_are_named(void **state)
{
    static const char *const cases[][2] = {
        {"<script src='../js/a%20b.js?v=1'></script><a href=/team><a href=./../team/#x><a href=/blog><a href=..><a href=#top>",
         NULL},
        {"<!-- <img src=x> --><script>'<img src=x>'</script><p title='<img src=x>'><img data-src=x><img src=\"x",
         NULL},
        {"<a href=mailto:a@b><img src=data:,x><a href=https://other.invalid/><script src=//other.invalid/lib.js></script>",
         NULL},
        {"<base href=/js/><script src='a b.js'></script>", NULL},
        {"<base href=/shop/><script src='js/a b.js'></script>", "404"},
        {"<SCRIPT defer SRC = \"/shop/js/a%20b.js\"></SCRIPT>", "built for a base path"},
        {"<link href=a.css rel=stylesheet><img src=/b.png>", "blog/index.html refers to a.css (2 in all)"},
        {"<a href=/contact>", "that page is not deployed"},
        {"<a href=https://other.invalid/team/>", "built for another address"},
        {"<script src='//localhost:1313/js/a b.js'></script>", "built for another address"}};
    make_project("f hugo.toml; f index.html; f team.html; f 'js/a b.js'");
    for (size_t i = 0; i < COUNT(cases); i++) {
        put("p/blog/index.html", cases[i][0]);
        expect("", 0, cases[i][1], cases[i][0]);
    }
    assert_int_equal(stop(state), 0);
}

static void a_broken_home_page_does_not_replace_a_working_one(void **state)
{
#define WORKING "<script src=/analytics.js></script><script src=/app.js></script>"
    static const char *const breaks[] = {"f index.html '" WORKING "<link rel=stylesheet href=/shop/a.css>'",
                                         "f index.html '" WORKING
                                         "<link rel=stylesheet href=https://example.org/a.css>'",
                                         "f index.html '" WORKING "'; rm app.js"};
    make_project("f index.html '" WORKING "'; f app.js; f a.css");
    for (int i = 0; i < 2; i++) expect("", 0, "analytics.js", "one script has always been missing");
    for (size_t i = 0; i < COUNT(breaks); i++) {
        assert_int_equal(shell(breaks[i]), 0);
        expect("", DSDN_E_USAGE, "--force", breaks[i]);
        expect_stored("index.html", WORKING);
        expect_stored("app.js", "app.js");
    }
    w.options.force = true;
    expect("", 0, "(2 in all)", "forced");
    expect_stored("app.js", NULL);
    assert_int_equal(stop(state), 0);
}

#define ANY(list) (list)[randombytes_uniform(COUNT(list))]

/* The random numbers are those of DSDN_ENTROPY. */
static void every_spelling_of_a_reference_is_resolved(void **state)
{
    static const char *const around[] = {
        "", "a < b", "<!-- <img src=x> -->", "<STYLE><img src=x></style>", "<p a='>' b>", "<br/>"};
    static const char *const starts[] = {"/", "../", "./../", "../../../", "x/%2e%2E/../"},
                             *const detours[] = {"", "./", "y/../"};
    static const char *const quotes[] = {"", "'", "\""}, *const spaces[] = {"", " ", "\r\n\t"},
                             *const ends[] = {"", "?a=/..&b", "#/x"};
    char said[32];
    unsigned missing = 0;
    make_project("f index.html; f img/a.png; f blog/index.html");
    FILE *page = fopen("p/blog/index.html", "w");
    for (int i = 0; i < 2000; i++) {
        const char *quote = ANY(quotes);
        bool exists = randombytes_uniform(2);
        missing += !exists;
        (void)fprintf(page, "%s<img src%s=%s%s%s%simg/%s%s.png%s%s%s>", ANY(around), ANY(spaces), ANY(spaces),
                      quote, ANY(starts), ANY(detours), ANY(detours), exists ? "%61" : "%6", ANY(ends), quote,
                      ANY(spaces));
    }
    assert_int_equal(fclose(page), 0);
    (void)snprintf(said, sizeof said, "(%u in all)", missing);
    expect("", 0, said, said);
    assert_int_equal(stop(state), 0);
}

static void only_an_app_gets_a_page_for_its_routes(void **state)
{
#define APP "<div id=root></div><script></script>"
    static const char *const cases[][3] = {
        {"f index.html '" APP "'", APP},
        {"f index.html '" APP "'; cp index.html 404.html", APP},
        {"f index.html '" APP "'; f 404.html", NULL},
        {"f index.html '" APP "'; f 200.html", "200.html"},
        {"f index.html '<h1>Hi</h1><script></script>'", NULL},
        {"f index.html '<meta name=generator><script type=module></script>'", NULL},
        {"f index.html; f a.html; f _redirects '# app\\r\\n/*\\t/a.html 200\\r\\n'", "a.html"},
        {"f index.html; f _redirects '/a /b 301\\n/* / 200'", "index.html", "line 1 of _redirects"}};
    for (size_t i = 0; i < COUNT(cases); i++) {
        make_project(cases[i][0]);
        expect("", 0, cases[i][2], cases[i][0]);
        expect_stored("200.html", cases[i][1]);
        assert_int_equal(stop(state), 0);
    }
}

/* ---- names ---- */

enum outcome { REPLACED, WARNED, REFUSED };

/* After shop/dist has been deployed, `script` makes `folder`. */
struct clash {
    const char *script, *folder;
    enum outcome outcome;
};

static void drop_origin(void)
{
    struct bucket_version version;
    struct store s;
    RIG_OK(store_find(&s, &w.client, &(struct deploy_options){.name = "dist"}, true, &w.d, &rig.error));
    memset(w.d.origin, 0, sizeof w.d.origin);
    RIG_OK(store_version(&s, &version, &rig.error));
    RIG_OK(store_commit(&s, &w.d, version, &rig.error));
    RIG_OK(store_close(&s, store_flush(&s, &rig.error)));
}

static void try_clash(const struct clash *c, const char *preparation, bool has_origin)
{
    static const char *const said[] = {[WARNED] = "may have been another project", [REFUSED] = "--name dist"};
    make_project(preparation);
    put("p/shop/dist/index.html", "<title>Shop</title>");
    put("p/shop/dist/cart.html", "cart");
    w.options.name = NULL;
    expect("shop/dist", 0, NULL, preparation);
    if (!has_origin) drop_origin();
    assert_int_equal(shell(c->script), 0);
    expect(c->folder, c->outcome == REFUSED ? DSDN_E_EXISTS : 0, said[c->outcome], c->script);
    if (c->outcome == REFUSED) {
        w.options.name = "dist";
        expect(c->folder, 0, said[WARNED], c->script);
        assert_int_not_equal(w.d.sent_files, 0);
        w.options.name = NULL;
    }
    expect(c->folder, 0, NULL, c->script);
    assert_int_equal(stop(NULL), 0);
}

static void another_project_does_not_take_the_name(void **state)
{
    static const struct clash cases[] = {
        {"rm shop/dist/*; f shop/dist/index.html '<title>New</title>'", "shop/dist", REPLACED},
        {"mv shop moved", "moved/dist", REPLACED},
        {"mkdir ci; cp -r shop ci; f ci/shop/dist/index.html", "ci/shop/dist", REPLACED},
        {"cp -r shop copy; f copy/dist/index.html", "copy/dist", WARNED},
        {"f ci/shop/dist/index.html; f ci/shop/dist/cart.html", "ci/shop/dist", WARNED},
        {"f zoo/dist/index.html; f zoo/dist/cart.html", "zoo/dist", REFUSED},
        {"f jobs/dist/index.html '<title>Shop</title>Jobs'", "jobs/dist", REFUSED},
        {"cp -r shop zoo; f zoo/dist/index.html '<title>Zoo</title>'", "zoo/dist", REFUSED},
        {"f b/shop/dist/index.html '<title>Zoo</title>'", "b/shop/dist", REFUSED},
        {"f shop/package.json '{\"name\":\"zoo\"}'; f shop/dist/index.html '<title>Zoo</title>'", "shop/dist",
         REFUSED}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++)
        try_clash(&cases[i], "f shop/package.json '{\"name\":\"shop\"}'", true);
}

static void a_record_without_an_origin_is_judged_by_content(void **state)
{
    static const struct clash cases[] = {
        {"f shop/dist/index.html", "shop/dist", REPLACED},
        {"f shop/dist/index.html; f shop/dist/cart.html", "shop/dist", WARNED},
        {"f zoo/dist/index.html", "zoo/dist", REFUSED}};
    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) try_clash(&cases[i], ":", false);
}

static void a_checkout_is_known_by_its_remote(void **state)
{
    static const struct clash cases[] = {
        {"repo ci https://token@Git.invalid/me/shop/; f ci/dist/index.html; f ci/dist/cart.html", "ci/dist",
         REPLACED},
        {"repo b/shop git@git.invalid:you/shop.git; f b/shop/dist/index.html '<title>Shop</title>2'",
         "b/shop/dist", REFUSED},
        {"f shop/docs/dist/index.html '<title>Shop</title>2'", "shop/docs/dist", REFUSED}};
    (void)state;
    if (access("/usr/bin/git", X_OK) != 0) skip_without("git");
    for (size_t i = 0; i < COUNT(cases); i++)
        try_clash(&cases[i], "repo shop git@git.invalid:me/shop.git", true);
}

static void the_loss_of_added_files_is_named(void **state)
{
    make_project("f index.html");
    w.options = (struct deploy_options){.name = "test"};
    expect("", 0, NULL, "first");
    rig_put(published(), "menu.pdf", "added");
    side_flush(&rig.sides[1]);
    expect("", 0, "files had been added", "second");
    RIG_OK(deploy_rollback(&w.client, &w.options, NULL, &w.d, &rig.error));
    expect_stored("menu.pdf", "added");
    assert_int_equal(stop(state), 0);
}

static void a_deployment_only_raises_the_copies(void **state)
{
    static const uint8_t before[] = {5, 2}, after[] = {5, 3};
    make_project("f index.html");
    w.options = (struct deploy_options){.name = "test"};
    expect("", 0, NULL, "first");
    for (size_t i = 0; i < sizeof before; i++) {
        const struct bucket_settings settings = {.copies = before[i]};
        RIG_OK(bucket_configure(published(), BUCKET_SET_COPIES, &settings, NULL, &rig.error));
        side_flush(&rig.sides[1]);
        side_stop(&rig.sides[1]);
        assert_false(shell("echo more >>index.html"));
        expect("", 0, NULL, "next");
        assert_int_equal(bucket_settings(published())->copies, after[i]);
    }
    assert_int_equal(stop(state), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_output_is_what_the_build_writes),
                                       cmocka_unit_test(a_server_whose_build_makes_no_pages_is_a_service),
                                       cmocka_unit_test(references_that_visitors_would_miss_are_named),
                                       cmocka_unit_test(a_broken_home_page_does_not_replace_a_working_one),
                                       cmocka_unit_test(every_spelling_of_a_reference_is_resolved),
                                       cmocka_unit_test(only_an_app_gets_a_page_for_its_routes),
                                       cmocka_unit_test(another_project_does_not_take_the_name),
                                       cmocka_unit_test(a_record_without_an_origin_is_judged_by_content),
                                       cmocka_unit_test(a_checkout_is_known_by_its_remote),
                                       cmocka_unit_test(a_deployment_only_raises_the_copies),
                                       cmocka_unit_test(the_loss_of_added_files_is_named)};
    return setenv("PATH", "../bin:/usr/bin:/bin", 1) || dsdn_sign_self_test(NULL) ||
           cmocka_run_group_tests(tests, NULL, NULL);
}
