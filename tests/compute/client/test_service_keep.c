/* link: dsdn_deploy */
/* The setting `keep`, and the lists of files that a service has written. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "products/compute/client/deploy/service/keep.h"
#include "products/compute/client/deploy/settings.h"
#include "products/compute/service/kept.h"

#include <stdlib.h>

static struct dsdn_error error;

/* ---- the setting ---- */

static void make_version(struct service_version *v)
{
    const struct dsdn_image_manifest m = {.entrypoint = {"server"},
                                          .folder = "/app",
                                          .layers = {{.object = {1}, .hash = {1}, .size = 4096}},
                                          .layer_cnt = 1};
    if (service_version_set_manifest(v, &m, &error)) fail_msg("%s", error.message);
}

static const char *deploy(struct service_version *v, const char *yaml, const struct service_version *deployed)
{
    struct settings s = {0};
    make_version(v);
    int rc = intent_parse_settings((const uint8_t *)yaml, strlen(yaml), &(struct intent){0}, &s, &error);
    if (!rc) rc = keep_configure(v, &s.words[SETTING_KEEP], deployed, true, &error);
    settings_free(&s);
    if (rc) return "refused";
    return keep_of(v) ? keep_of(v) : "unset";
}

static void settings_become_absolute_paths(void **state)
{
    static const char *const cases[][2] = {
        {"", "auto"},
        {"keep: uploads/", "/app/uploads"},
        {"keep: [auto, ./auto, ../x//y, ~/.a, /tmp]", "auto:/app/auto:/x/y:/root/.a:/tmp"},
        {"keep: []", "none"},
        {"keep: [a, none]", "refused"},
        {"keep: false", "refused"},
        {"keep: a, b", "refused"},
        {"keep: ['*.db']", "refused"},
        {"keep: ['a:b']", "refused"},
        {"keep: ..", "refused"},
        {"keep: Auto", "refused"},
        {"keep: [uploads, NONE]", "refused"},
        {"keep: default", "refused"},
        {"keep: [auto, '!cache']", "refused"},
        {"keep: uploads app.db", "refused"},
        {"keep: [auto, a;b]", "refused"},
        {"keep: /srv/a /srv/b", "refused"},
        {"keep: ./uploads/ app.db", "refused"},
        {"keep: [./Auto, ./My Files]", "/app/Auto:/app/My Files"},
        {"keep: /dev/shm", "refused"}};
    static struct service_version v;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(deploy(&v, cases[i][0], NULL), cases[i][1]);
}

static void a_deployed_path_with_a_space_stays_valid(void **state)
{
    static struct service_version old, next;
    (void)state;
    assert_string_equal(deploy(&old, "keep: ./My Files", NULL), "/app/My Files");
    assert_string_equal(deploy(&next, "keep: My Files", &old), "/app/My Files");
    assert_string_equal(deploy(&next, "keep: My File", &old), "refused");
}

static bool links_databases(const struct service_version *v)
{
    static const char name[] = "DSDN_LINK_DATABASES";
    return memmem(v->manifest, v->manifest_len, name, strlen(name)) != NULL;
}

static void an_old_service_waits_for_its_owner(void **state)
{
    static struct service_version old, next, later;
    (void)state;
    make_version(&old);
    assert_string_equal(deploy(&next, "", &old), "unset");
    assert_true(links_databases(&next));
    assert_string_equal(deploy(&next, "keep: none", &old), "none");
    assert_false(keep_is_on(&next));
    assert_string_equal(deploy(&next, "keep: auto", &old), "auto");
    assert_string_equal(deploy(&later, "", &next), "auto");
    assert_true(links_databases(&later));

    assert_string_equal(deploy(&next, "", NULL), "auto");
    assert_false(links_databases(&next));
}

/* Its program goes on looking for databases where it has put them. */
static void an_old_version_that_begins_to_keep_files_still_links(void **state)
{
    static struct service_version v;
    (void)state;
    make_version(&v);
    assert_int_equal(keep_turn_on(&v, "auto", &error), 0);
    assert_true(keep_is_on(&v) && links_databases(&v));
}

/* ---- the rule, where it needs no guest ---- */

static bool ships_index(void *self, enum kept_question question, const char *path)
{
    (void)self;
    return question == KEPT_IS_SHIPPED && strcmp(path, "/app/index.php") == 0;
}

static void size_place_and_origin_decide_too(void **state)
{
    static const struct {
        const char *kind, *path, *directory;
        uint64_t size;
    } cases[] = {{"lock", "/app/notes.lock", "/app", 1024},
                 {"data", "/app/notes.lock", "/app", 1025},
                 {"cache", "/tmp/.cache/index.db", "/app", 1},
                 {"code", "/usr/local/lib/wiki/pages/home", "/app", 1},
                 {"data", "/usr/local/lib/wiki/pages/home", "/usr/local/lib/wiki", 1},
                 {"code", "/app/index.php", "/app", 1},
                 {"data", "/app/settings.php", "/app", 1}};
    int wrong = 0;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *kind = kept_kind_name(kept_kind_of(&(struct kept_file){.path = cases[i].path,
                                                                           .directory = cases[i].directory,
                                                                           .size = cases[i].size,
                                                                           .ask = ships_index}));
        if (strcmp(kind, cases[i].kind) == 0) continue;
        print_error("%s is %s, not %s\n", cases[i].path, kind, cases[i].kind);
        wrong++;
    }
    assert_int_equal(wrong, 0);
}

/* ---- lists ---- */

static void add_record(struct written *w, const char *record)
{
    assert_int_equal(dsdn_buffer_add(&w->text, (const uint8_t *)record, strlen(record) + 1, &error), 0);
}

static void expect_names(struct written *w, enum written_fate fate, const char *names)
{
    written_select(w, fate);
    const struct written_summary sum = written_summarize(w);
    assert_string_equal(sum.names, names);
}

static void a_folder_stands_for_many_files(void **state)
{
    struct written w = {0};
    char record[64];
    (void)state;
    for (int i = 0; i < 100; i++) {
        (void)snprintf(record, sizeof record, "kept 2 /app/public/uploads/%d.jpg", i);
        add_record(&w, record);
        (void)snprintf(record, sizeof record, "lost 1 /app/%050d", i);
        add_record(&w, record);
    }
    add_record(&w, "changed 7 /app/a\033b");
    add_record(&w, "deleted 0 /app/gone");
    add_record(&w, "system 5 /etc/hosts");
    add_record(&w, "cache 1 /app/cache/x");
    assert_int_equal(written_parse(&w, &error), 0);
    expect_names(&w, WRITTEN_KEPT, "/app/a?b, /app/public/uploads/");
    assert_int_equal(written_summarize(&w).bytes, 207);
    expect_names(&w, WRITTEN_DELETED, "/app/gone");
    expect_names(&w, WRITTEN_DISPENSABLE, "/app/cache/x");
    written_select(&w, WRITTEN_LOST);
    const struct written_summary lost = written_summarize(&w);
    assert_non_null(strstr(lost.names, "01 (+98)"));
    written_free(&w);
}

static const char *outline_of(struct written *w)
{
    static char text[4096];
    struct written_line lines[WRITTEN_LINES_MAX];
    char *at = text;
    *at = 0;
    for (size_t i = 0; i < w->cnt; i++) w->files[i].is_selected = written_may_matter(&w->files[i]);
    for (size_t i = 0, cnt = written_outline(w, lines); i < cnt; i++)
        at += sprintf(at, "%.*s:%zu ", (int)lines[i].len, lines[i].path, lines[i].cnt);
    return text;
}

static void a_large_cache_hides_no_file_that_may_be_data(void **state)
{
    static const char *const records[] = {"lock 12 /app/share/Cargo.lock",
                                          "build 0 /app/static/a.css",
                                          "temporary 1 /tmp/up/a",
                                          "temporary 1 /tmp/up/b",
                                          "lock 8 /app/a.pid",
                                          "lock 32768 /app/a.db-shm",
                                          "system 99 /var/log/a",
                                          "cache 99 /app/__pycache__/a.pyc",
                                          "kept 1 /app/cache/deep/5x",
                                          "lost 1 /app/b"};
    struct written w = {0};
    char record[64];
    (void)state;
    assert_string_equal(outline_of(&w), "");
    for (size_t i = 0; i < sizeof records / sizeof *records; i++) add_record(&w, records[i]);
    for (int i = 0; i < 500; i++) {
        (void)snprintf(record, sizeof record, "cache 1 /app/cache/deep/%d/x", i);
        add_record(&w, record);
    }
    assert_int_equal(written_parse(&w, &error), 0);
    assert_string_equal(
        outline_of(&w),
        "/app/cache/deep/:500 /app/share/Cargo.lock:1 /app/static/a.css:1 /tmp/up/a:1 /tmp/up/b:1 ");
    written_free(&w);
}

static void an_outline_covers_each_file_once(void **state)
{
    (void)state;
    for (unsigned seed = 0; seed < 200; seed++) {
        struct written w = {0};
        struct written_line lines[WRITTEN_LINES_MAX];
        unsigned random = seed;
        for (unsigned i = 0; i < seed; i++) {
            char record[128] = "cache 1 ", *end = record + strlen(record);
            for (int depth = rand_r(&random) % 20; depth--;)
                end += sprintf(end, "/%d", rand_r(&random) % (int)(1 + seed % 50));
            (void)sprintf(end, "/f%u", i);
            add_record(&w, record);
        }
        assert_int_equal(written_parse(&w, &error), 0);
        written_select(&w, WRITTEN_DISPENSABLE);
        const struct written_file *f = w.files;
        const size_t cnt = written_outline(&w, lines);
        for (size_t i = 0; i < cnt; i++)
            for (size_t j = 0; j < lines[i].cnt; j++, f++)
                assert_int_equal(strncmp(f->path, lines[i].path, lines[i].len), 0);
        assert_ptr_equal(f, w.files + w.cnt);
        written_free(&w);
    }
}

static void malformed_lists_are_refused(void **state)
{
    static const char *const records[] = {"", "kept", "kept /a", "kept 1", "kept 1 a", "1 /a//\n"};
    (void)state;
    for (size_t i = 0; i < sizeof records / sizeof *records; i++) {
        struct written w = {0};
        add_record(&w, records[i]);
        assert_int_equal(written_parse(&w, &error), DSDN_E_MALFORMED);
        written_free(&w);
    }
}

static void a_setting_includes_data_and_the_folders_that_it_names(void **state)
{
    struct written w = {0};
    (void)state;
    add_record(&w, "lost 9 /tmp/store");
    add_record(&w, "temporary 9 /tmp/scratch");
    add_record(&w, "lost 3 /app/two\nlines");
    add_record(&w, "lock 2 /app/a.pid");
    assert_int_equal(written_parse(&w, &error), 0);
    expect_names(&w, WRITTEN_LOST, "/app/two?lines, /tmp/store");
    expect_names(&w, WRITTEN_DISPENSABLE, "/app/a.pid, /tmp/scratch");
    const struct written_file *scratch = &w.files[2], *store = &w.files[3];
    assert_true(keep_includes("auto", store) && keep_includes("auto:/tmp", scratch));
    assert_false(keep_includes("auto", scratch) || keep_includes("/tmp/s", store));
    written_free(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(settings_become_absolute_paths),
        cmocka_unit_test(an_old_service_waits_for_its_owner),
        cmocka_unit_test(an_old_version_that_begins_to_keep_files_still_links),
        cmocka_unit_test(size_place_and_origin_decide_too),
        cmocka_unit_test(a_folder_stands_for_many_files),
        cmocka_unit_test(a_deployed_path_with_a_space_stays_valid),
        cmocka_unit_test(a_large_cache_hides_no_file_that_may_be_data),
        cmocka_unit_test(an_outline_covers_each_file_once),
        cmocka_unit_test(malformed_lists_are_refused),
        cmocka_unit_test(a_setting_includes_data_and_the_folders_that_it_names)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
