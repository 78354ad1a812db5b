/* link: dsdn_compute */
/* Files that a service writes outside /data, with the real dsdn-guest in the sandbox. */
#include "products/compute/service/kept.h"
#include "tests/support/guest_rig.h"

#define AUTO  DSDN_KEEP "=" DSDN_KEEP_AUTO
#define FILES DSDN_KEPT_COMMAND " "

static struct mux_stream *program;
static uint8_t history[8 << 20]; /* the records of all saves, as a standby has them */
static size_t history_len;

#define SHOWS(command, output) assert_string_equal(execute("do " command), output "[exit 0]")
#define DO(command)            SHOWS(command, "")
#define MISSING(path)          SHOWS("mode " path, "!ENOENT;")

/* A running program makes the saves incremental. */
static void replicate(void)
{
    program = run_program("A=1");
    save(RECORD(START), true);
    assert_true(saved_len >= HEAD && saved[saved_len - HEAD] == RECORD(END));
    assert_true(history_len + saved_len <= sizeof history);
    memcpy(history + history_len, saved, saved_len);
    history_len += saved_len - HEAD;
    mux_close(program);
}

static void boot_elsewhere(const char *variable)
{
    if (data_mb) assert_false(remove_disk(NULL) || make_disk(NULL));
    boot_with(variable, "do" FOREVER);
    memcpy(history + history_len, (uint8_t[HEAD]) { RECORD(END) }, HEAD);
    assert_string_equal(restore(history, history_len + HEAD), "");
}

static void move(const char *variable)
{
    replicate();
    boot_elsewhere(variable);
}

static void boot_here(const char *variable)
{
    boot_with(variable, "do" FOREVER);
    assert_string_equal(restore((uint8_t[2][HEAD]){{RECORD(RESUME)}, {RECORD(END)}}, (size_t)2 * HEAD), "");
}

static void deploy_first(const char *variable)
{
    static const char *const folders[] = {"app", "app/seeds", "app/seeds/deep", "app/dist", "app/public"};
    static const char *const files[] = {"app/server.js", "app/notes.json",   "app/app.db",
                                        "app/seeds/a",   "app/seeds/deep/b", "app/dist/main.js"};
    dsdn_run_end(run);
    run = NULL;
    assert_int_equal(dsdn_remove_tree(sub(&lower, "app").text, NULL), 0);
    for (size_t i = 0; i < sizeof folders / sizeof *folders; i++) put(&lower, folders[i], NULL);
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) put(&lower, files[i], "v1;");
    history_len = 0;
    second_variable = NULL;
    boot_elsewhere(variable);
}

/* Each record of the answer is between bars. */
static const char *ask(const char *command, const char *input)
{
    static char answer[8192];
    size_t len = 1;
    struct mux_stream *s = begin(command, false);
    tell(s, RECORD(INPUT), input, strlen(input) + 1);
    mux_finish(s);
    *answer = '|';
    while (next(s) == RECORD(OUTPUT))
        for (size_t i = 0; i < body_len && len < sizeof answer - 1; i++)
            answer[len++] = (char)(body[i] ? body[i] : '|');
    answer[len] = 0;
    if (!strstr(finish(s), "[exit 0]")) fail_msg("%s", text);
    return answer;
}

static void lists(const char *part)
{
    const char *answer = ask(FILES "list", "");
    if (!strstr(answer, part)) fail_msg("no %s in %s", part, answer);
}

static void create(const char *path)
{
    char command[1024] = "do", *end = command + 2;
    for (const char *slash = path; (slash = strchr(slash + 1, '/'));)
        end += sprintf(end, " mkdir %.*s", (int)(slash - path), path);
    (void)sprintf(end, " open %s", path);
    execute(command);
}

static void data_is_kept_and_nothing_else(void **state)
{
    static const char *const cases[][2] = {{"kept", "/app/records.json"},
                                           {"kept", "/app/uploads/x.js"},
                                           {"kept", "/app/uploads/x.lock"},
                                           {"kept", "/app/uploads/build/x"},
                                           {"kept", "/app/public/uploads/x.css"},
                                           {"kept", "/app/dist/notes.json"},
                                           {"kept", "/app/config.php"},
                                           {"kept", "/app/level/000003.log"},
                                           {"kept", "/var/lib/x/state"},
                                           {"kept", "/root/.config/x"},
                                           {"kept", "/tmp/x.sqlite3"},
                                           {"kept", "/tmp/x.sqlite3-wal"},
                                           {"kept", "/app/.next/x.db"},
                                           {"temporary", "/tmp/upload"},
                                           {"code", "/app/made.py"},
                                           {"code", "/app/node_modules/x/x.json"},
                                           {"code", "/usr/lib/x"},
                                           {"cache", "/app/__pycache__/x.pyc"},
                                           {"cache", "/root/.cache/x.db"},
                                           {"cache", "/app/tmp/cache/x"},
                                           {"build", "/app/build/x.png"},
                                           {"build", "/app/dist/x.js"},
                                           {"build", "/app/public/x.css"},
                                           {"lock", "/app/server.pid"},
                                           {"lock", "/app/level/LOCK"},
                                           {"system", "/run/x"}};
    char line[256];
    (void)state;
    deploy_first(AUTO);
    DO("open /tmp/only");
    assert_string_equal(save(RECORD(START), true), "");
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) create(cases[i][1]);
    const char *answer = ask(FILES "list", "");
    DO("mkdir /app/empty open /app/server.js write xx; from /data/x soft-link /app/link");
    move(AUTO);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        (void)snprintf(line, sizeof line, "|%s 0 %s|", cases[i][0], cases[i][1]);
        if (!strstr(answer, line)) fail_msg("no %s in %s", line, answer);
        (void)snprintf(line, sizeof line, "do mode %s", cases[i][1]);
        assert_string_equal(execute(line), strcmp(cases[i][0], "kept") ? "!ENOENT;[exit 0]" : "640;[exit 0]");
    }
    SHOWS("mode /app/empty cat /app/server.js link /app/link list /data/.dsdn", "750;v1;");
    if (data_mb) DO("list /data");
}

/* The times of files are coarse, so those that the test has written get a moment to age. */
static struct mux_stream *serve(void)
{
    DO("sleep 20");
    struct mux_stream *s = run_program("A=1");
    await(s, "[port 8080]");
    return s;
}

static void boot_server(void)
{
    deploy_first(AUTO);
    boot_with(AUTO, "do listen 0" FOREVER);
    assert_string_equal(restore((uint8_t[HEAD]) { RECORD(END) }, HEAD), "");
}

static void what_a_server_writes_for_visitors_is_kept_or_listed_as_late(void **state)
{
    (void)state;
    boot_server();
    create("/app/staticfiles/logo.png");
    DO("open /app/made.py open /tmp/early");
    assert_non_null(strstr(ask(FILES "late", ""), " /tmp/early|")); /* it may be a program without a port */
    struct mux_stream *server = serve();
    create("/app/staticfiles/media/a.png");
    create("/app/cache/a");
    DO("open /app/upload.py open /app/server.js write my; open /app/dist/main.js");
    assert_string_equal(ask(FILES "late", ""), "|cache 0 /app/cache/a|");
    DO("open /app/staticfiles/a.css open /app/last.py");
    stop_program(server, 0);

    stop_program(serve(), 0); /* a restart in the same guest forgets none of it */
    lists("|kept 0 /app/last.py|");
    assert_non_null(strstr(ask(FILES "late", ""), "|build 0 /app/staticfiles/a.css|"));
    move(AUTO);
    SHOWS("cat /app/server.js cat /app/upload.py cat /app/last.py list /app/staticfiles", "my;media;");
    DO("cat /app/staticfiles/media/a.png");
    MISSING("/app/made.py");
    MISSING("/app/cache");
}

static void a_stop_names_what_it_discards_after_the_check(void **state)
{
    (void)state;
    boot_server();
    struct mux_stream *server = serve();
    DO("open /tmp/seen sleep 20");
    lists("/tmp/seen");
    DO("open /tmp/a\nb sleep 20");
    (void)ask(FILES "checked word", "");
    create("/app/__pycache__/a.pyc");
    DO("open /app/kept.json open /app/a.pid");
    assert_non_null(strstr(stop_program(server, 0), "word" DSDN_KEPT_MISSED "/tmp/a?b\n"));
    assert_null(strstr(stop_program(serve(), 0), DSDN_KEPT_MISSED));
}

static void late_files_survive_a_crash_before_their_save(void **state)
{
    (void)state;
    boot_server();
    DO("open /app/made.py");
    struct mux_stream *server = serve();
    DO("open /app/upload.py write my; sync 0");
    boot_here(AUTO);
    mux_close(server);
    SHOWS("cat /app/upload.py", "my;");
    MISSING("/app/made.py");
    DO("open /app/made.py open /tmp/log fill 3");
    lists("|code 0 /app/made.py|");
    char *end;
    assert_in_range(strtoull(ask(FILES "room", "") + 1, &end, 10), 3 << 20, 4 << 20);
    assert_string_equal(end, " 16777216\n");
}

static void a_database_is_kept_from_when_it_shows(void **state)
{
    (void)state;
    deploy_first(AUTO);
    DO("open /tmp/store mkdir /tmp/pg mkdir /tmp/pg/empty open /tmp/pg/rows write rows;");
    replicate();
    DO("open /tmp/store sqlite - open /tmp/store-shm open /tmp/pg/PG_VERSION");
    move(AUTO);
    SHOWS("list /tmp list /tmp/pg", "pg;store;PG_VERSION;empty;rows;");
}

static void mappings_are_in_the_same_save_as_data(void **state)
{
    (void)state;
    deploy_first(AUTO);
    struct mux_stream *s =
        begin("do open /app/map fill 1 map 1 say up read 1 poke 70000 say done" FOREVER, false);
    await(s, "up;");
    replicate();
    tell(s, RECORD(INPUT), "x", 1);
    await(s, "done;");
    assert_string_equal(changes_of("do open /data/f"), " .dsdn/files/app/map:1048576#1 f:0");
    mux_close(s);
}

static void shipped_files_stay_replaced_and_deleted(void **state)
{
    (void)state;
    deploy_first(AUTO);
    DO("open /app/new write mine; from /app/new rename /app/notes.json from /app/app.db rename /app/old.db");
    DO("remove /app/seeds/a remove /app/seeds/deep/b remove /app/seeds/deep remove /app/seeds mkdir /app/seeds");
    DO("remove /app/server.js remove /app/public");
    for (int moves = 0; moves < 2; moves++) {
        move(AUTO);
        SHOWS("list /app list /app/seeds cat /app/notes.json",
              "dist;notes.json;old.db;seeds;server.js;mine;");
    }
    lists("|deleted 0 /app/seeds/a|");
    lists("|changed 5 /app/notes.json|");
    DO("mkdir /app/public remove /app/old.db");
    replicate();
    put(&lower, "app/seeds/c", "");
    boot_elsewhere(AUTO);
    SHOWS("list /app/seeds list /app/public", "c;");
    MISSING("/app/old.db");
}

static void a_file_that_both_change_stops_the_version(void **state)
{
    (void)state;
    deploy_first(AUTO);
    DO("open /app/notes.json write my; open /app/seeds/a open /app/app.db open /app/app.db-wal write x");
    DO("open /app/made write my; open /app/seeds/deep/b write v2;");
    replicate();
    put(&lower, "app/seeds/a", "v2;");
    put(&lower, "app/seeds/deep/b", "v2;");
    boot_elsewhere(AUTO);
    SHOWS("cat /app/seeds/a cat /app/notes.json", "v2;my;");

    static const char *const paths[] = {"/app/notes.json", "/app/app.db", "/app/made"};
    for (size_t i = 0; i < 3; i++) put(&lower, paths[i] + 1, "v2;");
    boot_elsewhere(AUTO);
    assert_non_null(strstr(execute("do say up"), DSDN_KEPT_CONFLICT));
    for (size_t i = 0; i < 3; i++) assert_non_null(strstr(text, paths[i]));
    assert_non_null(strstr(text, "[exit 126]"));

    assert_string_equal(ask(FILES "discard /app/made", ""), "|changed 3 /app/made|");
    second_variable = DSDN_KEEP_OURS "=/app/notes.json:/app/app.db";
    for (int moves = 0; moves < 2; moves++) {
        move(AUTO);
        SHOWS("cat /app/made cat /app/notes.json cat /app/app.db", "v2;my;v1;");
        second_variable = NULL;
    }
}

static void a_list_keeps_what_it_names(void **state)
{
    static const char list[] = DSDN_KEEP "=/app/store:/app/one:/tmp/x";
    (void)state;
    deploy_first(list);
    assert_int_equal(symlink("../srv", sub(&lower, "app/store").text), 0);
    boot_elsewhere(list);
    DO("mkdir /srv open /app/store/x.pid open /app/one open /app/one-wal open /app/ones open /tmp/x");
    create("/srv/__pycache__/x.pyc");
    lists("|cache 0 /srv/__pycache__/x.pyc|");
    lists("|lost 0 /app/ones|");
    move(DSDN_KEEP "=none");
    DO("open /app/one-journal open /app/later");
    move(DSDN_KEEP "=none");
    DO("cat /srv/x.pid cat /app/one cat /app/one-wal cat /app/one-journal cat /tmp/x");
    MISSING("/app/ones");
    MISSING("/app/later");
}

static void kept_files_are_searched_and_discarded(void **state)
{
    (void)state;
    deploy_first(AUTO);
    DO("open /app/big seek 1048573 write secret open /tmp/t write secret open /app/notes.json write my;");
    DO("remove /app/app.db");
    assert_string_equal(ask(FILES "holding", "secret"), "|kept 1048579 /app/big|");
    assert_non_null(strstr(execute(FILES "discard /app/big /tmp/t"), "[exit 1]"));
    lists("|kept 1048579 /app/big|");
    ask(FILES "discard /", "");
    DO("open /app/notes.json write again;");
    lists("|discarded 6 /app/notes.json|");
    move(AUTO);
    SHOWS("cat /app/notes.json cat /app/app.db open /app/later", "v1;v1;");
    MISSING("/app/big");
    move(AUTO);
    DO("cat /app/later");
}

static void an_older_service_keeps_nothing_until_it_is_told(void **state)
{
    (void)state;
    deploy_first(NULL);
    assert_string_equal(changes_of("do mkdir /app/d open /app/d/f write f; open /app/notes.json write my;"),
                        "");
    lists("|lost 2 /app/d/f|");
    ask(FILES "keep " DSDN_KEEP_AUTO, "");
    DO("open /app/last write last; remove /app/app.db");
    save(RECORD(START), false);
    move(NULL); /* as after a deployment that has failed */
    SHOWS("cat /app/d/f cat /app/notes.json cat /app/last", "f;my;last;");
    MISSING("/app/app.db");
}

static void unsaved_files_survive_a_crash_with_a_full_disk(void **state)
{
    (void)state;
    deploy_first(AUTO);
    DO("open /app/notes.json write my; sync 0 remove /app/app.db open /app/x.pid");
    for (int crashes = 0; crashes < 2; crashes++) {
        boot_here(AUTO);
        SHOWS("cat /app/notes.json", "my;");
        MISSING("/app/app.db");
        MISSING("/app/x.pid");
        assert_non_null(strstr(execute("do open /app/big fill 17"), "ENOSPC"));
        char command[64];
        for (int i = 0; sprintf(command, "do open /app/%d", i) && !strstr(execute(command), "ENOSPC"); i++)
            assert_true(i < 100);
    }
    ask(FILES "discard /app/big", "");
    boot_here(AUTO);
    DO("open /data/f fill 15");
}

static void a_disk_without_room_for_records_causes_no_conflict(void **state)
{
    char line[1024] = "do", name[32], *end = line + 2;
    (void)state;
    deploy_first(AUTO);
    for (int i = 0; i < 40; i++) {
        (void)snprintf(name, sizeof name, "app/%d", i);
        put(&lower, name, "");
        end += sprintf(end, " open /%s", name);
    }
    data_mb = 1;
    boot_here(AUTO);
    assert_string_equal(execute(line), "[exit 0]");
    DO("open /app/39 write my;");
    (void)snprintf(line, sizeof line, "do open /data/f cut %ld",
                   (strtol(execute("do room /data"), NULL, 10) - 4) * 1024);
    assert_string_equal(execute(line), "[exit 0]");
    assert_non_null(strstr(save(RECORD(START), true), DSDN_KEPT_ADOPT));
    boot_here(AUTO);
    SHOWS("cat /app/39", "my;");
}

static void the_root_behaves_like_any_folder(void **state)
{
    char command[64], before[sizeof text];
    (void)state;
    deploy_first(AUTO);
    for (unsigned seed = 0; seed < 10; seed++) {
        (void)snprintf(command, sizeof command, "do within /app/public scramble %u", seed);
        assert_string_equal(execute(command), "[exit 0]");
        replicate();
    }
    memcpy(before, save(RECORD(FULL), false), sizeof text);
    boot_elsewhere(AUTO);
    assert_string_equal(save(RECORD(FULL), false), before);
}

#define BOTH(test) ON_DISK(test), cmocka_unit_test(test)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(data_is_kept_and_nothing_else),
        BOTH(what_a_server_writes_for_visitors_is_kept_or_listed_as_late),
        BOTH(a_stop_names_what_it_discards_after_the_check),
        ON_DISK(late_files_survive_a_crash_before_their_save),
        BOTH(a_database_is_kept_from_when_it_shows),
        BOTH(mappings_are_in_the_same_save_as_data),
        BOTH(shipped_files_stay_replaced_and_deleted),
        BOTH(a_file_that_both_change_stops_the_version),
        BOTH(a_list_keeps_what_it_names),
        BOTH(kept_files_are_searched_and_discarded),
        BOTH(an_older_service_keeps_nothing_until_it_is_told),
        ON_DISK(unsaved_files_survive_a_crash_with_a_full_disk),
        ON_DISK(a_disk_without_room_for_records_causes_no_conflict),
        ON_DISK(the_root_behaves_like_any_folder),
    };
    return cmocka_run_group_tests(tests, make_layers, remove_layers);
}
