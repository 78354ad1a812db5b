/* Intents, records, and what of a project is deployed.  tests/e2e/test_deploy.sh has the network. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "products/compute/client/deploy/project.h"
#include "products/compute/client/deploy/store.h"
#include "products/compute/client/deploy/template.h"
#include "client/tool.h"
#include "roles/work/queries.h"
#include "products/compute/handler/handlers.h"

#include <stdlib.h>
#include <unistd.h>

#define HEX "9d61b19deffd5a60ba844af492ec2cc44449c5697b326919703bac031cae7f60"

static struct dsdn_error error;

static void assert_says(const char *text, const char *part)
{
    if (!strstr(text, part)) fail_msg("no \"%s\" in \"%s\"", part, text);
}

/* ---- intents ---- */

static void all_combinations(void **state)
{
    struct dsdn_text table;
    uint8_t *golden;
    size_t len;
    (void)state;
    dsdn_text_init(&table, 1 << 16, 0);
    dsdn_text_format(&table, "type     priority visibility encrypted site runs    copies nodes steps       heavy patient\n");
    for (unsigned i = 0; i < 24; i++) {
        const char *type = intent_value_name(INTENT_TYPE, 1 + i / 6), *priority = intent_value_name(INTENT_PRIORITY, 1 + i / 2 % 3),
                   *visibility = intent_value_name(INTENT_VISIBILITY, 1 + i % 2);
        char text[128];
        struct intent intent;
        len = (size_t)snprintf(text, sizeof text, "type: %s\npriority: %s\nvisibility: %s\n", type, priority, visibility);
        assert_int_equal(intent_parse((uint8_t *)text, len, &intent, &error), 0);
        const struct intent_spec s = intent_compile(intent);
        dsdn_text_format(&table, "%-8s %-8s %-10s %-9d %-4d %-7s %-6u %-5u %-11llu %-5d %d\n", type, priority, visibility, s.encrypted, s.site,
                         intent_runs_name(s.runs), s.copies, s.nodes, (unsigned long long)s.steps, s.heavy, s.patient);
    }
    assert_int_equal(dsdn_io_read_file(&dsdn_io_system, DSDN_SOURCE_DIR "/tests/compute/client/intents.txt", 1 << 16, &golden, &len, &error), 0);
    if (len != table.len || memcmp(golden, table.bytes, len) != 0) fail_msg("intents.txt differs from:\n%s", table.bytes);
    free(golden);
    dsdn_text_free(&table);
}

static void defaults_are_private(void **state)
{
    const struct intent_spec batch = intent_compile((struct intent){.type = INTENT_BATCH});
    (void)state;
    assert_true(batch.encrypted && batch.runs == INTENT_RUNS_HERE && batch.copies == 3);
    assert_true(intent_compile((struct intent){.type = INTENT_AI}).steps > DSDN_WORK_LIGHT_STEPS);
    assert_int_equal(intent_compile((struct intent){.type = INTENT_WEB_APP}).steps, HANDLER_STEPS);
}

static void ordinary_spellings(void **state)
{
    static const char *const empty[] = {"", "\n", "# nothing\n", "---\n", "{}", "\xef\xbb\xbf"};
    static const char *const same[] = {"\xef\xbb\xbftype: ai\r\nvisibility: public\r\n", "# mine\n---\ntype: \"ai\" # why\n\n'visibility': 'public'",
                                       "intent:\n  type: ai\n  visibility: public\n", "intent: {type: ai}\nvisibility: public\n",
                                       "{type: ai, visibility: public}", "  type:   ai\n  visibility:\n    public\n...\n"};
    struct intent intent;
    (void)state;
    for (size_t i = 0; i < sizeof empty / sizeof *empty; i++) {
        assert_int_equal(intent_parse((const uint8_t *)empty[i], strlen(empty[i]), &intent, &error), 0);
        assert_true(!intent.type && !intent.priority && !intent.visibility);
    }
    for (size_t i = 0; i < sizeof same / sizeof *same; i++) {
        assert_int_equal(intent_parse((const uint8_t *)same[i], strlen(same[i]), &intent, &error), 0);
        assert_true(intent.type == INTENT_AI && !intent.priority && intent.visibility == INTENT_PUBLIC);
    }
}

static void mistakes_are_named(void **state)
{
    static const char *const cases[][2] = {
        {"type: ai\n\nvisibilty: public\n", "line 3: unknown key \"visibilty\"; did you mean visibility?"},
        {"replicas: 5\n", "line 1: unknown key \"replicas\"; the keys are"},
        {"intent: static\n", "line 1: `intent:` must be followed"},
        {"tier: none\n", "line 1: tier must be bronze, silver or gold"},
        {"max_cost: 0\n", "line 1: max_cost must be a number of tokens"},
        {"intent:\n  intent:\n", "line 2: unknown key"},
        {"type: ai\nintent:\n  type: ai\n", "line 3: type is set twice"},
        {"type: webapp\n", "did you mean web_app?"},
        {"visibility: Public\n", "did you mean public?"},
        {"visibility: yes\n", "visibility must be private or public"},
        {"visibility: \"public\\0\"\n", "did you mean public?"},
        {"priority:\n", "line 1: priority must be low, normal or high"},
        {"type: [static]\n", "type must be"},
        {"type: ai\n\n- low\n", "line 3: did not find"},
        {"type: ai\n...\n%", "line 3: "},
        {HEX "x: 1", "unknown key \"" HEX "\""},
        {"visibility: private\nvisibility: public\n", "line 2: visibility is set twice"},
        {"type:static\n", "a colon, a space and a value"},
        {"type: ai\n---\ntype: batch\n", "line 2: a second document"},
        {"type: ai\npriority: \"low\n", "line 2: "},
        {"\"\\e[2J\": 1\n", "unknown key \"?[2J\""},
        {"type: caf\xe9\n", "UTF-8"}};
    struct intent intent;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(intent_parse((const uint8_t *)cases[i][0], strlen(cases[i][0]), &intent, &error), DSDN_E_USAGE);
        assert_says(error.message, cases[i][1]);
    }
}

/* ---- records and URLs ---- */

static void records(void **state)
{
    struct deployment d = {.intent = {INTENT_AI, INTENT_HIGH, INTENT_PUBLIC}, .time_ms = 5, .program = {1}, .workload = {2}, .ending = "it \033[2J", .outcome = DEPLOY_FAILED}, back;
    struct dsdn_text t;
    (void)state;
    d.spec = intent_compile(d.intent);
    d.spec.copies = 2;
    d.tier = 3;
    d.max_cost = UINT64_MAX;
    d.size = (struct deploy_size){70, 1024};
    dsdn_text_init(&t, DEPLOY_RECORD_MAX, 0);
    record_write(&d, &t);
    assert_int_equal(record_read((uint8_t *)t.bytes, t.len, &back, &error), 0);
    assert_true(back.spec.copies == 2 && back.spec.nodes == 2 && back.spec.heavy && back.time_ms == 5 && back.outcome == DEPLOY_FAILED);
    assert_true(back.tier == 3 && back.max_cost == UINT64_MAX && back.size.seconds == 70 && back.size.memory_mb == 1024);
    assert_memory_equal(back.workload, d.workload, 32);
    assert_string_equal(back.ending, "it ?[2J");
    *strchr(t.bytes, '1') = '2';
    assert_int_equal(record_read((uint8_t *)t.bytes, t.len, &back, &error), DSDN_E_FORMAT);
    assert_int_equal(record_read((const uint8_t *)"{\"format\":1}", 12, &back, &error), DSDN_E_MALFORMED);
    dsdn_text_free(&t);
}

static void site_urls(void **state)
{
    static const char *const good[][2] = {{NULL, "a.localhost:45850/"}, {"http://127.0.0.1:81/", "a.localhost:81/"}, {"http://[::1]", "a.localhost/"}, {"https://Example.net", "a.example.net/"}};
    static const char *const bad[] = {"example.net", "http://", "http://10.1.2.3:80", "http://example.net/sites", "http://a@example.net", "http://example.net:x"};
    const uint8_t site[32] = {0};
    char url[DEPLOY_URL_CAP];
    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof *good; i++) {
        assert_int_equal(store_site_url(good[i][0], site, url, &error), 0);
        assert_string_equal(strchr(url, '.') - 1, good[i][1]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_int_equal(store_site_url(bad[i], site, url, &error), DSDN_E_USAGE);
}

/* ---- projects ---- */

static struct dsdn client;
static char scratch[AGENT_PATH_LEN], notices[4096], keys[4096];
static enum intent_type detected;

static void on_notice(void *self, enum dsdn_notice_level level, const char *text)
{
    (void)self, (void)level;
    (void)snprintf(notices + strlen(notices), sizeof notices - strlen(notices), "%s\n", text);
}

static int enter(void **state)
{
    (void)state;
    client.options.notice = on_notice;
    *notices = 0;
    umask(022);
    return scratch_make(scratch, &error) || chdir(scratch) || mkdir("p", 0755) || chdir("p");
}

static int leave(void **state)
{
    (void)state;
    scratch_remove(scratch);
    return chdir("/");
}

static void put(const char *name, const char *text)
{
    char folder[256];
    for (const char *slash = name; (slash = strchr(slash + 1, '/'));) {
        (void)snprintf(folder, sizeof folder, "%.*s", (int)(slash - name), name);
        (void)mkdir(folder, 0755);
    }
    FILE *file = fopen(name, "w");
    assert_true(file && fputs(text, file) >= 0 && fclose(file) == 0);
}

static int look_once(bool build)
{
    struct project p;
    int rc = project_open(&p, &client, ".", &error);
    if (!rc && build) rc = project_build(&p, &error);
    *keys = 0;
    for (size_t i = 0; i < p.file_cnt; i++) (void)snprintf(keys + strlen(keys), sizeof keys - strlen(keys), "%s%s", i ? " " : "", p.files[i].key);
    detected = p.intent.type;
    project_close(&p);
    return rc;
}

/* A refusal must hold twice in a row. */
static int look(bool build)
{
    const int rc = look_once(build);
    if (rc) assert_int_equal(look_once(build), rc);
    return rc;
}

static void detection(void **state)
{
    static const struct {
        const char *files[2];
        enum intent_type type;
    } cases[] = {{{"index.html"}, INTENT_STATIC},
                 {{"public/index.html"}, INTENT_STATIC},
                 {{"index.html", "game.wasm"}, INTENT_STATIC},
                 {{"index.html", "handler.wasm"}, INTENT_WEB_APP},
                 {{"public/index.html", "go.mod"}, INTENT_WEB_APP},
                 {{"Cargo.toml"}, INTENT_BATCH},
                 {{"main.c", "index.html"}, INTENT_BATCH},
                 {{"job.wasm"}, INTENT_BATCH},
                 {{"main.c", "handler.wasm"}, INTENT_BATCH},
                 {{"main.cc", "c"}, 0},
                 {{"src/main.c"}, 0}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (size_t j = 0; j < 2 && cases[i].files[j]; j++) put(cases[i].files[j], "");
        assert_int_equal(look(false), cases[i].type ? 0 : DSDN_E_USAGE);
        assert_int_equal(detected, cases[i].type);
        for (size_t j = 0; j < 2 && cases[i].files[j]; j++) assert_int_equal(unlink(cases[i].files[j]), 0);
    }
    put("index.html", "");
    put("main.c", "");
    put(INTENT_FILE, "type: web_app\n");
    assert_int_equal(look(true), DSDN_E_USAGE);
    assert_says(error.message, "move the pages into public/");
}

static void what_is_left_out(void **state)
{
    static const char *const files[] = {"index.html", "a b/$(c).js", ".git/config", "lib/.git", ".env",      "lib/.env.local", "x.tmp",
                                        "lib/y.tmp",  "drafts/a/b",  "lib/deep/me", "notes",    "lib/notes", INTENT_FILE,      ".well-known/x"};
    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) put(files[i], "");
    put(".dsdnignore", "\xef\xbb\xbf*.tmp \r\n# index.html\r\n\r\ndrafts/**\r\n**/me\r\n/notes");
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, ".well-known/x a b/$(c).js index.html lib/notes");
    put(".dsdnignore", "*.tmp\n!x.tmp\n**/deep/me\n{notes,drafts,a b}\n");
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, ".well-known/x index.html x.tmp");
}

static void links_stay_inside(void **state)
{
    (void)state;
    put("../secret", "");
    put("../p2/index.html", "");
    put("site/index.html", "");
    put("assets/logo", "");
    put(".env", "");
    assert_true(!symlink("site", "public") && !symlink("../assets/logo", "site/logo"));
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "index.html");
    assert_true(!unlink("public") && !rename("site", "public"));
    assert_true(!symlink("../assets", "public/all") && !symlink("../../secret", "public/out") && !symlink("../../p2", "public/beside") &&
                !symlink("../.env", "public/env") && !symlink("loop", "public/loop") && !symlink("..", "public/up"));
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "all/logo index.html logo");
    assert_says(notices, "public/out is left out");
    assert_true(!rename("public", "old") && !symlink("../p2", "public"));
    assert_int_equal(look(true), DSDN_E_USAGE);
}

static void keys_are_refused(void **state)
{
    uint8_t seed[32];
    (void)state;
    put("index.html", "");
    put("app.sha256", HEX "\n");
    assert_int_equal(look(true), 0);
    put("home/key", HEX "\n");
    assert_int_equal(look(true), DSDN_E_USAGE);
    assert_says(error.message, "home/key is a secret key");
    put(".dsdnignore", "home/\n");
    assert_int_equal(look(true), 0);
    assert_true(dsdn_hex_decode(HEX, 32, seed));
    dsdn_sign_key_from_seed(&client.key, seed);
    assert_int_equal(look(true), DSDN_E_USAGE);
    dsdn_sign_wipe(&client.key);
}

static void secrets_of_other_tools(void **state)
{
    static const char *const files[] = {"index.html", ".npmrc", ".ssh/config", "lib/.svn/entries", ".dsdn/deploy.json", ".well-known/.htpasswd", "a.b/c",
                                        ".kube/config", "lib/.pgpass", ".bash_history", ".secret"};
    (void)state;
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) put(files[i], "");
    put("certificate.pem", "-----BEGIN CERTIFICATE-----\n");
    put(INTENT_FILE, "visibility: public\n");
    assert_int_equal(symlink(".npmrc", "settings") || symlink(".secret", "secret"), 0);
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "a.b/c certificate.pem index.html");
    assert_says(notices, "(6 in all)");
    put("tls/server.key", "-----BEGIN EC PRIVATE KEY-----\n");
    assert_int_equal(look(true), DSDN_E_USAGE);
    assert_says(error.message, "tls/server.key has a private key");
    put(INTENT_FILE, "visibility: private\n");
    assert_int_equal(look(true), 0);
}

static void private_keys_of_any_listed_name_and_size(void **state)
{
    static const char *const names[] = {"id_rsa", "id_rsa.old", "old/id_ed25519.txt", "server.pem"};
    static const char key[] = "-----BEGIN OPENSSH PRIVATE KEY-----\n";
    static char bundle[300000];
    (void)state;
    put("index.html", key);
    put("id_rsa.pub", "ssh-rsa AAAA\n");
    put(INTENT_FILE, "visibility: public\n");
    assert_int_equal(look(true), 0);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        put(names[i], key);
        assert_int_equal(look(true), DSDN_E_USAGE);
        assert_says(error.message, names[i]);
        assert_int_equal(unlink(names[i]), 0);
    }
    memset(bundle, '\n', sizeof bundle);
    memcpy(bundle + sizeof bundle - sizeof key, key, sizeof key);
    put("bundle.pem", bundle);
    assert_int_equal(look(true), DSDN_E_USAGE);
}

static void links_show_nothing_of_hidden_folders(void **state)
{
    (void)state;
    put("index.html", "");
    put(".aws/credentials", "");
    put(".well-known/security.txt", "");
    assert_true(!symlink(".aws", "cloud") && !symlink(".aws/credentials", "login") && !symlink(".well-known/security.txt", "security.txt"));
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, ".well-known/security.txt index.html security.txt");
}

/* Nuxt links its pages like this. */
static void pages_may_lie_in_a_hidden_folder(void **state)
{
    (void)state;
    put(".output/public/index.html", "");
    put(".output/public/a/b.js", "");
    put(".output/public/.cache/c", "");
    assert_int_equal(symlink(".output/public", "public"), 0);
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "a/b.js index.html");
}

static void input_is_limited_to_what_is_deployed(void **state)
{
    (void)state;
    put("job.wasm", "not a module"); /* which is found after the input has been accepted */
    put("input/data", "");
    put("input/.cache", "x");
    put("inputs", "x");
    assert_int_equal(truncate("input/data", 16 << 20), 0);
    assert_int_equal(look(true), DSDN_E_MALFORMED);
    assert_string_equal(keys, DEPLOY_INPUT "/data");
    put("input/more", "x");
    assert_int_equal(look(true), DSDN_E_TOO_LARGE);
}

static void tools(void **state)
{
    char *path = strdup(getenv("PATH")), bin[AGENT_PATH_LEN];
    (void)state;
    assert_int_equal(client_path(scratch, "bin", bin, &error), 0);
    setenv("PATH", bin, 1);
    put("-o $(touch x) *.c", "");
    assert_int_equal(look(true), DSDN_E_NOT_FOUND);
    assert_says(error.message, "clang, which is not installed; install the packages clang, lld, wasi-libc");
    put("../bin/clang", "#!/bin/sh\nfor a; do echo \"<$a>\" >&2; done; exit 3\n");
    assert_int_equal(chmod("../bin/clang", 0755), 0);
    assert_int_not_equal(look(true), 0);
    assert_says(notices, "<./-o $(touch x) *.c>\n");

    assert_int_equal(unlink("-o $(touch x) *.c"), 0);
    put("package.json", "{\"scripts\":{\"build\":\"vite\"}}");
    put("index.html", "");
    put("dist/old.js", "");
    put("../bin/npm", "#!/bin/sh\n[ \"$*\" = 'run build' ] && : >dist/index.html\n");
    assert_int_equal(chmod("../bin/npm", 0755), 0);
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "index.html old.js");
    setenv("PATH", path, 1);
    free(path);
}

static void pages_come_from_the_first_folder_that_has_an_index(void **state)
{
    static const char *const folders[] = {"public", "out", "build", "dist"};
    char *path = strdup(getenv("PATH")), bin[AGENT_PATH_LEN], name[64];
    (void)state;
    assert_int_equal(client_path(scratch, "bin", bin, &error), 0);
    setenv("PATH", bin, 1);
    put("../bin/npm", "#!/bin/sh\n");
    assert_int_equal(chmod("../bin/npm", 0755), 0);
    put("package.json", "{\"scripts\":{\"build\":\"vite\"}}");
    put("index.html", "");
    assert_int_equal(look(true), DSDN_E_USAGE);
    assert_says(error.message, "has left no index.html");
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) {
        (void)snprintf(name, sizeof name, "%s/index.html", folders[i]);
        put(name, "");
        (void)snprintf(name, sizeof name, "%s/%s.js", folders[i], folders[i]);
        put(name, "");
        assert_int_equal(look(true), 0);
        assert_says(keys, strchr(name, '/') + 1);
    }
    put("package.json", "{\"scripts\":{\"test\":\"vite\"}}");
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "index.html public.js");
    setenv("PATH", path, 1);
    free(path);
}

static void packages_are_left_out_only_beside_their_manifest(void **state)
{
    (void)state;
    put(INTENT_FILE, "type: static\n");
    put("index.html", "");
    put("node_modules/a", "");
    put("target/b", "");
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "index.html node_modules/a target/b");
    put("package.json", "{}");
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "index.html package.json target/b");
    put("Cargo.toml", "");
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "Cargo.toml index.html package.json");
}

static void an_intent_that_cannot_be_followed_is_refused(void **state)
{
    (void)state;
    put("index.html", "");
    put("dsdn.yml", "visibility: private\n");
    assert_int_equal(look(false), DSDN_E_USAGE);
    assert_says(error.message, "rename it to dsdn.yaml");
    put(INTENT_FILE, "type: batch\n");
    assert_int_equal(look(false), DSDN_E_USAGE);
    assert_says(error.message, "type batch needs a program");
    put(INTENT_FILE, "type: static\n");
    assert_int_equal(unlink("index.html"), 0);
    assert_int_equal(look(true), DSDN_E_USAGE);
    assert_says(error.message, "a site needs index.html");
}

static void damaged_modules(void **state)
{
    (void)state;
    put("job.wasm", "not a module");
    assert_int_equal(look(true), DSDN_E_MALFORMED);
    put("other.wasm", "");
    assert_int_equal(look(true), DSDN_E_USAGE);
    assert_says(error.message, "2 .wasm files");
}

static void a_private_key_is_found_by_the_name_of_its_link_or_its_own(void **state)
{
    (void)state;
    put("public/index.html", "");
    put(INTENT_FILE, "visibility: public\n");
    put("tls", "-----BEGIN PRIVATE KEY-----\n");
    assert_int_equal(symlink("../tls", "public/server.key"), 0);
    assert_int_equal(look(true), DSDN_E_USAGE);
    assert_true(!rename("tls", "tls.pem") && !symlink("../tls.pem", "public/notes"));
    assert_int_equal(look(true), DSDN_E_USAGE);
}

static void a_key_is_known_by_name_mode_or_value(void **state)
{
    static const struct {
        const char *name;
        mode_t mode;
        uint32_t space;
        bool is_key;
    } cases[] = {{"key", 0644, 20, true}, {"a.key", 0644, 20, true}, {"monkey", 0644, 20, false},
                 {"a", 0600, 20, true},   {"a", 0640, 20, false},    {"a", 0604, 20, false},
                 {"a", 0644, 0, true},    {"a", 0644, 19, true}};
    (void)state;
    put("index.html", "");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_sign_key key;
        char hex[65];
        bucket_space_key(&client.key, cases[i].space, &key);
        dsdn_hex_encode(key.secret, 32, hex);
        put(cases[i].name, hex);
        assert_int_equal(chmod(cases[i].name, cases[i].mode), 0);
        assert_int_equal(look(false), cases[i].is_key ? DSDN_E_USAGE : 0);
        assert_int_equal(unlink(cases[i].name), 0);
    }
}

static void unusable_settings_and_names_stop_the_deployment(void **state)
{
    static const struct {
        const char *name, *line; /* line NULL: a pipe */
        int repeats, rc;
    } cases[] = {{INTENT_FILE, NULL, 0, DSDN_E_USAGE},
                 {INTENT_FILE, "x: y", 1, DSDN_E_USAGE},
                 {INTENT_FILE, "#", 65536, 0},
                 {INTENT_FILE, "#", 65537, DSDN_E_TOO_LARGE},
                 {".dsdnignore", NULL, 0, DSDN_E_USAGE},
                 {".dsdnignore", "\t#**", 1, 0},
                 {".dsdnignore", "**/a/", 1, 0},
                 {".dsdnignore", "**/a/b", 1, 0},
                 {".dsdnignore", "a\n", 1024, 0},
                 {".dsdnignore", "a\n", 1025, DSDN_E_TOO_LARGE},
                 {"package.json", "{", 1, DSDN_E_MALFORMED},
                 {"caf\xe9", "", 0, DSDN_E_USAGE}};
    static char text[65538];
    (void)state;
    put("index.html", "");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char *end = stpcpy(text, "");
        for (int j = 0; j < cases[i].repeats; j++) end = stpcpy(end, cases[i].line);
        if (cases[i].line)
            put(cases[i].name, text);
        else
            assert_int_equal(mkfifo(cases[i].name, 0600), 0);
        if (look(false) != cases[i].rc) fail_msg("case %zu: %s", i, error.message);
        assert_int_equal(unlink(cases[i].name), 0);
    }
}

static void a_source_is_read_only_at_the_size_that_was_scanned(void **state)
{
    struct sources s;
    uint8_t *bytes;
    (void)state;
    put("a", "12");
    assert_int_equal(sources_scan(&s, &client, ".", &error), 0);
    assert_int_equal(sources_read(&s, s.files, 1, &bytes, &error), DSDN_E_TOO_LARGE);
    put("a", "123");
    assert_int_equal(sources_read(&s, s.files, 2, &bytes, &error), DSDN_E_IO);
    put("a", "1");
    assert_int_equal(sources_read(&s, s.files, 2, &bytes, &error), DSDN_E_IO);
    assert_says(error.message, "has changed");
    sources_free(&s);
}

static void put_tool(const char *path, const char *commands)
{
    char script[512];
    (void)snprintf(script, sizeof script, "#!/bin/sh\necho \"$GOOS/$GOARCH $*.\" >&2\n%s\n", commands);
    put(path, script);
    assert_int_equal(chmod(path, 0755), 0);
}

/* Each row adds a file to the project, and replaces a tool. */
static void each_language_is_built_by_its_tool(void **state)
{
#define EXECUTABLE "echo '{\"executable\":\"b.c\"}';"
    static const struct {
        const char *file, *tool, *commands;
        int rc;
        const char *said; /* in the error, or else in the tool's arguments */
    } steps[] = {
        {"a.c", "../sdk/bin/clang", "exit 1", DSDN_E_USAGE, "status 1"},
        {".c.c", "../sdk/bin/clang", "printf built >$5", 0,
         "--target=wasm32-wasi -O2 -Wl,--stack-first,-z,stack-size=1048576 -o"},
        {"b.c", "../bin/cargo", "echo text; echo '{\"executable\":null}';" EXECUTABLE, 0,
         ".wasm ./a.c ./b.c -lm."},
        {"Cargo.toml", "../bin/rustc", "echo /", DSDN_E_NOT_FOUND, "chosen, which is not installed"},
        {"a.c", "../bin/chosen", "echo missing", DSDN_E_NOT_FOUND, "rustup target add"},
        {"a.c", "../bin/chosen", "echo /; [ $4 = wasm32-wasi ]", 0, "--release --target wasm32-wasi "},
        {"a.c", "../bin/chosen", "echo /", 0, "--release --target wasm32-wasip1 "},
        {"a.c", "../bin/cargo", "", DSDN_E_USAGE, "0 programs"},
        {"a.c", "../bin/cargo", EXECUTABLE EXECUTABLE, DSDN_E_USAGE, "2 programs"},
        {"a.c", "../bin/cargo", EXECUTABLE "exit 2", DSDN_E_USAGE, "status 2"},
        {"go.mod", "../bin/go", "printf built >$5", 0, "wasip1/wasm build -trimpath -buildvcs=false -o"},
        {"a.c", "../bin/go", "printf '!<arch>' >$5", DSDN_E_USAGE, "not package main"}};
    char *path = strdup(getenv("PATH"));
    (void)state;
    assert_false(setenv("PATH", "../bin", 1) || setenv("WASI_SDK_PATH", "../sdk", 1) ||
                 setenv("RUSTC", "chosen", 1));
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        struct project p;
        put(steps[i].file, "built");
        put_tool(steps[i].tool, steps[i].commands);
        *notices = 0;
        assert_int_equal(project_open(&p, &client, ".", &error), 0);
        assert_int_equal(project_compile(&p, &error), steps[i].rc);
        assert_says(steps[i].rc ? error.message : notices, steps[i].said);
        assert_true(steps[i].rc || (p.program_len == 5 && !memcmp(p.program, "built", 5)));
        assert_null(strstr(notices, "target-libdir"));
        project_close(&p);
    }
    assert_false(unlink("go.mod") || setenv("RUSTC", "", 1) || setenv("WASI_SDK_PATH", "", 1));
    put_tool("../bin/rustc", "");
    for (int i = 0; i < 2; i++, unsetenv("RUSTC")) {
        assert_int_equal(look(true), DSDN_E_NOT_FOUND);
        assert_says(error.message, "rustup target add");
    }
    assert_int_equal(unlink("Cargo.toml"), 0);
    put_tool("../bin/clang", "printf built >$5");
    assert_int_not_equal(look(true), 0);
    assert_says(notices, "-lm --sysroot=/usr.");
    put("package.json", "{\"scripts\":{\"build\":\"vite\"}}");
    put_tool("../bin/npm", "exit 4");
    for (int installed = 0; installed < 2; installed++) {
        assert_int_equal(look(true), DSDN_E_USAGE);
        assert_says(error.message, installed ? "status 4" : "npm install");
        put("node_modules/a", "");
    }
    assert_false(setenv("PATH", path, 1) || unsetenv("WASI_SDK_PATH") || unsetenv("RUSTC"));
    free(path);
}

static void a_record_has_a_fixed_form_and_limits(void **state)
{
    static const char record[] =
        "{\"format\":1,\"intent\":{\"type\":\"batch\",\"priority\":\"low\",\"visibility\":\"public\"},"
        "\"spec\":{\"encrypted\":false,\"site\":false,\"runs\":\"nodes\",\"copies\":16,\"nodes\":3,"
        "\"steps\":10000000000,\"heavy\":false,\"patient\":true},\"time_ms\":55,\"files\":66,\"bytes\":77,"
        "\"program\":\"" HEX "\",\"outcome\":\"succeeded\"}\n";
    static const char *const damage[][2] = {{"format", "x"}, {"public", "x"}, {"16", "17"},
                                            {"3,", "4"},     {"55", "-1"},    {"66", "-1"},
                                            {"77", "-1"},    {HEX, "x"},      {"outcome", "workload\":\""}};
    struct deployment d;
    struct dsdn_text t;
    (void)state;
    assert_int_equal(record_read((const uint8_t *)record, strlen(record), &d, &error), 0);
    assert_true(d.files == 66 && d.bytes == 77 && d.outcome == DEPLOY_SUCCEEDED);
    dsdn_text_init(&t, DEPLOY_RECORD_MAX, 0);
    record_write(&d, &t);
    assert_string_equal(t.bytes, record);
    for (size_t i = 0; i < sizeof damage / sizeof *damage; i++) {
        memcpy(t.bytes, record, t.len);
        memcpy(strstr(t.bytes, damage[i][0]), damage[i][1], strlen(damage[i][1]));
        assert_int_equal(record_read((uint8_t *)t.bytes, t.len, &d, &error), DSDN_E_MALFORMED);
    }
    dsdn_text_free(&t);
}

static bool is_cancelled(void *self)
{
    (void)self;
    return true;
}

static void a_project_must_be_a_readable_folder(void **state)
{
    static uint8_t text[INTENT_TEXT_MAX + 1];
    struct project p;
    struct intent intent;
    (void)state;
    memset(text, '\n', sizeof text);
    assert_int_equal(intent_parse(text, sizeof text - 1, &intent, &error), 0);
    assert_int_equal(intent_parse(text, sizeof text, &intent, &error), DSDN_E_TOO_LARGE);
    assert_int_equal(look(false), DSDN_E_USAGE);
    assert_int_equal(symlink("../outside", "index.html"), 0);
    assert_int_equal(look(false), DSDN_E_USAGE);
    put("public/index.html", "");
    put(EXCLUSIONS_FILE, "");
    assert_int_equal(look(false), 0);
    for (int i = 0; i < 2; i++, project_close(&p))
        assert_int_equal(project_open(&p, &client, i ? "none" : "public/index.html", &error),
                         i ? DSDN_E_NOT_FOUND : DSDN_E_USAGE);
    for (int i = 0; i < 1024; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "%d", i);
        assert_int_equal(link(EXCLUSIONS_FILE, name), 0);
    }
    assert_int_equal(look(false), 0);
    client.options.cancelled = is_cancelled;
    assert_int_equal(look(false), DSDN_E_INTERRUPTED);
    client.options.cancelled = NULL;
    assert_int_equal(truncate(EXCLUSIONS_FILE, (64 << 10) + 1), 0);
    assert_int_equal(look(false), DSDN_E_TOO_LARGE);
}

static void a_link_among_the_pages_does_not_reveal_a_hidden_file(void **unused)
{
    (void)unused;
    put("package.json", "{\"scripts\":{\"build\":1}}");
    put("public/index.html", "");
    put(".hidden/password", "");
    assert_int_equal(symlink("../.hidden/password", "public/a"), 0);
    assert_int_equal(look(true), 0);
    assert_string_equal(keys, "index.html");
}

static int note_file(char *path, const char *text, struct dsdn_error *why)
{
    (void)text, (void)why;
    on_notice(NULL, DSDN_NOTICE_INFO, path);
    return DSDN_OK;
}

static void a_template_needs_its_exact_name_and_a_usable_folder(void **unused)
{
    static const char *const refused[][3] = {{"web-app", "", "is empty"},
                                             {"web-app/dsdn.yaml", "a", "no template"},
                                             {"web", "a", "no template"},
                                             {"web-app", "file/a", "file/a"},
                                             {"web-app", "file", "Not a directory"}};
    (void)unused;
    put("file", "");
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        assert_int_not_equal(template_write(refused[i][0], refused[i][1], note_file, &error), 0);
        assert_says(error.message, refused[i][2]);
    }
    assert_string_equal(notices, "");
    assert_int_equal(template_write("web-app", ".", note_file, &error), 0);
    assert_true(*notices && !look(false) && detected == INTENT_WEB_APP);
}

static void a_private_key_is_found_anywhere_in_a_large_file(void **unused)
{
    (void)unused;
    static const char mark[] = "PRIVATE KEY-----";
    static const long offsets[] = {0, 65536 - 16, 65536 - 15, 65536 - 1, 16 << 20};
    put("index.html", "");
    put(INTENT_FILE, "visibility: public\n");
    for (size_t i = 0; i < sizeof offsets / sizeof *offsets; i++) {
        FILE *file = fopen("slides.key", "w");
        assert_true(file && !fseek(file, offsets[i], SEEK_SET) && fputs(mark, file) >= 0 && !fclose(file));
        assert_int_equal(look(true), DSDN_E_USAGE);
        assert_int_equal(truncate("slides.key", offsets[i] + 15), 0);
        assert_int_equal(look(true), 0);
    }
    struct project p;
    assert_int_equal(project_open(&p, &client, ".", &error), 0);
    put("slides.key", mark);
    assert_int_equal(project_build(&p, &error), DSDN_E_IO);
    project_close(&p);
}

static void a_description_has_the_name_id_and_url(void **unused)
{
    (void)unused;
    struct deployment d = {
        .intent = {INTENT_STATIC, INTENT_LOW, INTENT_PUBLIC}, .name = "n", .url = "u", .spec.site = true};
    struct dsdn_text t;
    assert_true(dsdn_hex_decode(HEX, 32, d.id));
    for (int i = 0; i < 2; i++, *d.url = 0) {
        dsdn_text_init(&t, DEPLOY_RECORD_MAX, 0);
        dsdn_text_open(&t, '{');
        deploy_describe(&d, &t);
        assert_says(t.bytes, "{\"name\":\"n\",\"id\":\"" HEX);
        assert_says(t.bytes, i ? HEX "\",\"intent\"" : "\"url\":\"u\",\"intent\"");
        assert_says(t.bytes, "\"encrypted\":false,\"site\":true");
        assert_string_equal(strrchr(t.bytes, ','), ",\"bytes\":0");
        dsdn_text_free(&t);
    }
}

int main(void)
{
#define IN_FOLDER(test) cmocka_unit_test_setup_teardown(test, enter, leave)
    const struct CMUnitTest tests[] = {cmocka_unit_test(all_combinations),
                                       cmocka_unit_test(defaults_are_private),
                                       cmocka_unit_test(ordinary_spellings),
                                       cmocka_unit_test(mistakes_are_named),
                                       cmocka_unit_test(records),
                                       cmocka_unit_test(site_urls),
                                       IN_FOLDER(a_link_among_the_pages_does_not_reveal_a_hidden_file),
                                       IN_FOLDER(a_template_needs_its_exact_name_and_a_usable_folder),
                                       IN_FOLDER(a_project_must_be_a_readable_folder),
                                       IN_FOLDER(detection),
                                       IN_FOLDER(what_is_left_out),
                                       IN_FOLDER(links_stay_inside),
                                       IN_FOLDER(keys_are_refused),
                                       IN_FOLDER(secrets_of_other_tools),
                                       IN_FOLDER(tools),
                                       IN_FOLDER(damaged_modules),
                                       IN_FOLDER(private_keys_of_any_listed_name_and_size),
                                       IN_FOLDER(links_show_nothing_of_hidden_folders),
                                       IN_FOLDER(pages_may_lie_in_a_hidden_folder),
                                       IN_FOLDER(input_is_limited_to_what_is_deployed),
                                       IN_FOLDER(pages_come_from_the_first_folder_that_has_an_index),
                                       IN_FOLDER(packages_are_left_out_only_beside_their_manifest),
                                       IN_FOLDER(an_intent_that_cannot_be_followed_is_refused),
                                       IN_FOLDER(a_private_key_is_found_by_the_name_of_its_link_or_its_own),
                                       IN_FOLDER(a_key_is_known_by_name_mode_or_value),
                                       IN_FOLDER(unusable_settings_and_names_stop_the_deployment),
                                       IN_FOLDER(a_source_is_read_only_at_the_size_that_was_scanned),
                                       IN_FOLDER(each_language_is_built_by_its_tool),
                                       IN_FOLDER(a_record_has_a_fixed_form_and_limits),
                                       IN_FOLDER(a_private_key_is_found_anywhere_in_a_large_file),
                                       IN_FOLDER(a_description_has_the_name_id_and_url)};
    return dsdn_sign_self_test(NULL) || cmocka_run_group_tests(tests, NULL, NULL);
}
