/* link: dsdn_compute */
/* The streams of a service, with the real dsdn-guest in the sandbox. */
#include "log/hash.h"
#include "tests/support/guest_rig.h"

#include <ftw.h>
#include <signal.h>
#include <sys/socket.h>

static void a_server_runs_until_it_is_stopped(void **state)
{
    struct dsdn_run_result result;
    (void)state;
    boot("do env SECRET log up listen 9000 listen 0 echo 9");
    assert_int_equal(visit(), MUX_UNAVAILABLE);
    struct mux_stream *program = run_program("SECRET=1");
    await(program, "[port 8080]");
    await(program, "up;");
    assert_int_equal(visit(), MUX_OK);
    assert_string_equal(finish(run_program("SECRET=2")), "the program is already running");
    assert_string_equal(execute("do env SECRET env PYTHONHASHSEED proxy HTTPS_PROXY proxy http_proxy"),
                        "1;unset;proxy;proxy;[exit 0]");
    assert_string_equal(stop_program(program, PATIENCE_MS),
                        "[port 0]dsdn: the program was killed by signal 15\n[exit 143]");
    assert_int_equal(visit(), MUX_UNAVAILABLE);

    program = run_program("PORT=80");
    await(program, "unset;");
    await(program, "[port 80]");
    mux_close(program);
    assert_int_equal(shutdown(dsdn_run_channel(run), SHUT_RDWR), 0);
    assert_int_equal(dsdn_run_wait(run, &result, &error), DSDN_OK);
}

static void a_fixed_port_is_found_again_after_a_crash(void **state)
{
    (void)state;
    boot("do ignore 15 listen6 3000 fork 1 echo 1 exit 7"); /* the child keeps the port */
    struct mux_stream *program = run_program("A=1");
    await(program, "[port 3000]");
    assert_int_equal(visit(), MUX_OK);
    *text = 0;
    await(program, "[port 3000]");
    await(program,
          "exited with status 7\n[port 0][exit 7]dsdn: restarting in 0.25 s\n[started]dsdn: using port 3000");
    assert_non_null(strstr(stop_program(program, 1), "[exit 137]"));
}

static void the_log_says_what_is_wrong(void **state)
{
    static const char *const cases[][2] = {
        {"missing", "cannot start missing: command not found\n[exit 127]dsdn: restarting in 0.5 s"},
        {"do fork 100" FOREVER, "too many processes"},
        {"do open /tmp/a fill 9" FOREVER, "the disk is full"},
        {"do open /data/a write x allocate 128" FOREVER, "out of memory"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        boot(cases[i][0]);
        struct mux_stream *program = run_program("A=1");
        await(program, cases[i][1]);
        stop_program(program, 0);
    }
    assert_string_equal(save(RECORD(START), true), " a:1#0");
}

/* Both ports are open before the search begins, which could otherwise settle on the first. */
static void no_port_is_guessed_among_several(void **state)
{
    (void)state;
    boot("do" FOREVER);
    struct mux_stream *listener = begin("do listen 3000 listen 3001 say up" FOREVER, false);
    await(listener, "up;");
    struct mux_stream *program = run_program("A=1");
    await(program, "several ports");
    stop_program(program, 0);
    mux_close(listener);
}

static void exec_passes_input_signals_and_status(void **state)
{
    static const char zeros[DSDN_GUEST_CHUNK];
    (void)state;
    boot("do");
    assert_string_equal(execute("do log oops exit 4"), "!oops;[exit 4]");
    assert_string_equal(execute("bash"), "!dsdn: bash: command not found\n[exit 127]");
    struct mux_stream *s = begin("do cat /dev/stdin", false);
    for (int i = 0; i < 12; i++) tell(s, RECORD(INPUT), zeros, sizeof zeros);
    mux_finish(s);
    size_t len = 0;
    while (next(s) == RECORD(OUTPUT)) len += body_len;
    assert_int_equal(len, 12 * sizeof zeros);
    assert_string_equal(finish(s), "[exit 0]");

    s = begin("do" FOREVER, false);
    tell(s, RECORD(SIGNAL), &(uint32_t){SIGUSR1}, 4);
    assert_string_equal(finish(s), "[exit 138]");

    s = begin("do listen 81 fork 1 say up" FOREVER, false);
    await(s, "up;");
    mux_close(s);
    for (int tries = 0; strstr(execute("do listen 81"), "EADDRINUSE"); tries++) assert_true(tries < 10000);

    tell(s = OPEN(EXEC), RECORD(START), "", 0);
    assert_non_null(strstr(finish(s), "the command is missing"));
    write_bytes(s = OPEN(RUN), "\2\377\377\377\377", HEAD);
    assert_non_null(strstr(finish(s), "unexpected record"));
}

static void exec_has_a_terminal(void **state)
{
    (void)state;
    boot("do");
    struct mux_stream *s = begin("do env TERM window 0 read 9 window 0" FOREVER, true);
    await(s, "xterm;24x80;");
    tell(s, RECORD(WINDOW), (uint16_t[]){50, 132}, 4);
    tell(s, RECORD(INPUT), "hi\r", 3);
    await(s, "hi\r\n50x132;");
    tell(s, RECORD(INPUT), "\3", 1);
    assert_non_null(strstr(finish(s), "[exit 130]"));
    assert_string_equal(finish(begin("do log last", true)), "last;[exit 0]");
}

static void only_changes_are_saved(void **state)
{
    (void)state;
    boot("do");
    assert_string_equal(changes_of("do open /tmp/a"), "");
    assert_string_equal(changes_of("do mkdir /data/d open /data/d/f cut 140000 link /data/l"),
                        " d:0 d/f:140000#0#1#2 l:4#0");
    assert_string_equal(changes_of("do open /data/d/journal remove /data/d/journal"), "");
    execute("do open /data/d/f seek 70000 write x");
    assert_string_equal(save(RECORD(START), false), " d/f:140000#1");
    assert_string_equal(save(RECORD(START), true), " d/f:140000#1");
    assert_string_equal(changes_of("do open /data/d/f cut 65536"), " d/f:65536");
    assert_string_equal(save(RECORD(FULL), true), " d:0 d/f:65536#0 l:4#0");
    assert_string_equal(changes_of("do remove /data/d/f remove /data/d open /data/d"), " -d/f -d d:0");
    assert_non_null(strstr(changes_of("do open /data/d cut 100000000"), "exceeds the disk"));
    assert_string_equal(changes_of("do remove /data/d remove /data/l"), " -l -d");
}

static void writes_through_a_mapping_are_saved(void **state)
{
    (void)state;
    boot("do");
    execute("do open /data/closed fill 1 open /data/idle fill 1");
    struct mux_stream *s =
        begin("do open /data/held fill 1 map 1 say up read 1 poke 70000 say done" FOREVER, false);
    await(s, "up;");
    usleep(150000); /* long enough for the guest to rely on the files' times */
    save(RECORD(START), true);
    tell(s, RECORD(INPUT), "x", 1);
    await(s, "done;");
    assert_string_equal(changes_of("do open /data/closed map 1 poke 140000"),
                        " closed:1048576#2 held:1048576#1");
    assert_string_equal(changes_of("do open /data/idle map 1"), "");
    mux_close(s);
}

static void a_save_shows_one_moment(void **state)
{
    enum {
        FIRST = HEAD + sizeof(struct dsdn_guest_entry) + 1 + HEAD + 4,
        STRIDE = HEAD + DSDN_GUEST_RECORD_MAX
    };
    (void)state;
    boot("do");
    struct mux_stream *shell = begin("do fork 1 say up watch 0", false);
    await(shell, "up;");
    struct mux_stream *s = begin("do open /data/f fill 2 map 2 say up count 2031616", false);
    await(s, "up;");
    for (uint64_t before = 0, advances = 0, tries = 0; advances < 5; tries++) {
        save(RECORD(FULL), true);
        uint64_t first = dsdn_load64(saved + FIRST), last = dsdn_load64(saved + FIRST + (size_t)31 * STRIDE);
        assert_true(first - last <= 1 && tries < 10000);
        advances += first > before;
        before = first;
    }
    *text = 0;
    tell(shell, RECORD(SIGNAL), &(uint32_t){SIGKILL}, 4);
    assert_null(strstr(finish(shell), "stopped"));
    mux_close(s);
}

static void a_restore_brings_back_what_was_saved(void **state)
{
    static uint8_t first[1 << 17];
    (void)state;
    boot("do");
    changes_of("do mkdir /data/d open /data/f write a seek 70000 write b link /data/l open /data/z");
    size_t len = saved_len;
    memcpy(first, saved, len);
    changes_of("do remove /data/d open /data/f cut 1 remove /data/z mkdir /data/z open /data/z/n write c");
    size_t more = saved_len;
    memcpy(first + len, saved, more);

    boot("do");
    assert_string_equal(restore(first, len - HEAD), "the RESTORE stream ended early");
    assert_string_equal(save(RECORD(START), true), "/data was not restored completely");
    assert_string_equal(restore(first, len), "");
    assert_string_equal(save(RECORD(START), true), "");
    save(RECORD(FULL), true);
    assert_memory_equal(saved, first, len);
    assert_string_equal(restore(first + len, more), "");
    assert_string_equal(save(RECORD(FULL), true), " f:1#0 l:4#0 z:0 z/n:1#0");
    assert_string_equal(execute("do cat /data/f cat /data/z/n"), "ac[exit 0]");
}

static void a_restore_stays_in_data(void **state)
{
    static const char *const paths[] = {"../tmp/x", "/tmp/x", "l/x", "l", "..", ""};
    (void)state;
    boot("do");
    execute("do link /data/l");
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        const struct dsdn_guest_entry entry = {.mode = S_IFDIR | 0755};
        char bytes[64] = { RECORD(ENTRY), (char)(sizeof entry + strlen(paths[i])) };
        char *end = stpcpy(mempcpy(bytes + HEAD, &entry, sizeof entry), paths[i]);
        assert_non_null(strstr(restore(bytes, (size_t)(end - bytes)), "restoring /data/"));
    }
    assert_string_equal(execute("do cat /tmp/x"), "!ENOENT;[exit 0]");
}

static void the_mode_of_data_is_saved(void **state)
{
    (void)state;
    boot("do");
    assert_string_equal(changes_of("do private /data"), " .dsdn-mode:0");
    boot("do");
    assert_string_equal(restore(saved, saved_len), "");
    assert_string_equal(execute("do mode /data list /data"), "700;[exit 0]");
    assert_string_equal(save(RECORD(START), true), "");
}

static void detached_segments_count_as_memory(void **state)
{
    (void)state;
    if (getenv("DSDN_CGROUP")) return; /* the kernel counts them */
    boot("do segment 12 segment 12 segment 12" FOREVER);
    struct mux_stream *program = run_program("A=1");
    await(program, "out of memory");
    stop_program(program, 0);
    for (int tries = 0; strcmp(execute("do segment 12 sleep 120"), "[exit 0]") != 0; tries++)
        assert_true(tries < 2); /* the program may have started again */
}

static void calls_to_other_hosts_become_tunnels(void **state)
{
    (void)state;
    boot("do listen 80 echo 9");
    tunnels = true;
    struct mux_stream *program = run_program("PORT=80");
    await(program, "[port 80]");
    assert_string_equal(execute("do call API.test:80 call-nonblocking db.test:5432 call-peer - call api.test:443"),
                        "api.test:80;db.test:5432;db.test:5432;api.test:443;[exit 0]");
    assert_string_equal(execute("do call 192.0.2.7:1 cat /etc/resolv.conf"),
                        "192.0.2.7:1;nameserver 127.0.0.11\n[exit 0]");
    assert_string_equal(execute("do call api.test:9"), "!ECONNRESET;[exit 0]");
    assert_string_equal(execute("do call a.localhost:81"), "!ECONNREFUSED;[exit 0]");
    assert_string_equal(execute("do call a/b.test:80"), "!ENOENT;[exit 0]");
    assert_int_equal(visit(), MUX_OK);
    mux_close(program);
}

/* The guest remembers 8,192 names. */
static void a_forgotten_address_leads_to_no_other_host(void **state)
{
    (void)state;
    boot("do");
    tunnels = true;
    assert_string_equal(execute("do call api.test:80 resolve 8200 call-again -"), "api.test:80;!ENETUNREACH;[exit 0]");
    assert_string_equal(execute("do call api.test:80"), "api.test:80;[exit 0]");
}

static void a_volume_is_filled_once_and_kept(void **state)
{
    static uint8_t first[1 << 12];
    static const char volumes[] = DSDN_GUEST_VOLUMES "=/db:/db/new:/missing";
    (void)state;
    put(&lower, "db", NULL);
    put(&lower, "db/d", NULL);
    put(&lower, "db/d/seed", "seed;");
    put(&lower, "db/gone", "gone;");
    boot_with(volumes, DSDN_GUEST_VOLUMES_GUARD " do cat /db/d/seed say up" FOREVER);
    struct mux_stream *program = run_program("A=1");
    await(program, "seed;up;");
    stop_program(program, 0);
    assert_string_equal(changes_of("do remove /db/gone open /db/new/row write row; open /missing/m"),
                        " volumes:0 volumes/db:0 volumes/db/d:0 volumes/db/d/seed:5#0 volumes/db/new:0"
                        " volumes/db/new/row:4#0 volumes/missing:0 volumes/missing/m:0");
    size_t len = saved_len;
    memcpy(first, saved, len);

    boot_with(volumes, "do");
    assert_string_equal(restore(first, len), "");
    assert_string_equal(execute("do cat /db/new/row cat /db/gone"), "row;!ENOENT;[exit 0]");
    execute("do remove /missing/m remove /data/volumes/missing");
    assert_string_equal(execute("do open /missing/n write n; cat /data/volumes/missing/n"), "n;[exit 0]");
}

static void a_volume_in_data_is_filled_too(void **state)
{
    (void)state;
    put(&lower, "data", NULL);
    put(&lower, "data/d", NULL);
    put(&lower, "data/d/seed", "seed;");
    put(&lower, "data/top", "top;");
    boot_with(DSDN_GUEST_VOLUMES "=/data", "do");
    assert_string_equal(execute("do cat /data/top remove /data/top"), "top;[exit 0]");
    assert_string_equal(execute("do cat /data/d/seed cat /data/top"), "seed;!ENOENT;[exit 0]");
    boot_with(DSDN_GUEST_VOLUMES "=/data/d", "do");
    assert_string_equal(execute("do cat /data/d/seed cat /data/top"), "seed;!ENOENT;[exit 0]");
}

static void nothing_runs_without_its_volumes(void **state)
{
    static const char *const lists[] = {DSDN_GUEST_VOLUMES "=/both", DSDN_GUEST_VOLUMES "=/proc/1",
                                        DSDN_GUEST_VOLUMES "=/", DSDN_GUEST_VOLUMES "=/../../tmp"};
    (void)state;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        boot_with(lists[i], "do say up");
        struct mux_stream *program = run_program("A=1");
        await(program, "[exit 126]");
        assert_non_null(strstr(text, "cannot keep the volume"));
        mux_close(program);
    }
    boot_with(DSDN_GUEST_VOLUMES "=/v", "do");
    execute("do remove /data/volumes/v link /data/volumes/v");
    assert_non_null(strstr(execute("do say up"), "cannot keep the volume /v in /data"));
}

static void the_image_names_the_stop_signal(void **state)
{
    (void)state;
    boot_with(DSDN_GUEST_STOP_SIGNAL "=2", "do say up" FOREVER);
    struct mux_stream *program = run_program("A=1");
    await(program, "up;");
    assert_non_null(strstr(stop_program(program, PATIENCE_MS), "[exit 130]"));
}

/* ---- /data on a disk ---- */

/* Kills the guest, and returns the ID that the next one's saves are relative to. */
static uint64_t begin_on_disk(bool resumes, uint64_t id)
{
    boot("do" FOREVER);
    struct mux_stream *s = OPEN(RESTORE);
    *text = 0;
    if (resumes) tell(s, RECORD(RESUME), "", 0);
    tell(s, RECORD(END), &id, sizeof id);
    if (next(s) != RECORD(END)) return finish(s), UINT64_MAX;
    if (body_len != sizeof id) fail_msg("there is no disk: %s", body + sizeof id);
    id = dsdn_load64(body);
    finish(s);
    return id;
}

static const char *acknowledge(struct mux_stream *s, uint64_t id, bool keeps)
{
    uint8_t end[] = {[sizeof id] = keeps};
    dsdn_store64(end, id);
    tell(s, RECORD(END), end, sizeof end);
    return finish(s);
}

static const char *save_as(uint64_t id, bool keeps)
{
    struct mux_stream *s = OPEN(SAVE);
    *text = 0;
    tell(s, RECORD(START), "", 0);
    for (int type; (type = next(s)) && type != RECORD(END);) continue;
    return acknowledge(s, id, keeps);
}

/* The number of bytes that the guest, with its threads, has read so far. */
static uint64_t bytes_read(void)
{
    char path[64], line[64];
    pid_t guest = 0;
    (void)snprintf(path, sizeof path, "/proc/self/task/%d/children", (int)getpid());
    FILE *file = fopen(path, "re");
    if (!file) skip_without("/proc/PID/task/TID/children");
    if (fgets(line, sizeof line, file)) guest = (pid_t)strtol(line, NULL, 10);
    (void)fclose(file);
    (void)snprintf(path, sizeof path, "/proc/%d/io", (int)guest);
    file = fopen(path, "re");
    bool good = file && fgets(line, sizeof line, file);
    if (file) (void)fclose(file);
    if (!good) skip_without("/proc/PID/io");
    return strtoull(line + strlen("rchar:"), NULL, 10);
}

static void a_disk_outlives_its_guest_and_remembers_the_last_kept_save(void **state)
{
    (void)state;
    assert_int_equal(begin_on_disk(false, 1), 1);
    execute("do open /data/f fill 1 open /data/gone");
    save_as(2, true);
    execute("do open /data/f seek 70000 write x");
    assert_string_equal(save_as(3, false), " f:1048576#1");
    execute("do open /data/f seek 140000 write y remove /data/gone open /data/new write z sync 0");
    for (int crashes = 0; crashes < 2; crashes++) {
        assert_int_equal(begin_on_disk(true, 0), 2);
        assert_string_equal(execute("do cat /data/new"), "z[exit 0]");
        assert_string_equal(save_as(4, false), " -gone f:1048576#1#2 new:1#0");
    }
    /* The content changes, but neither the size nor the time. */
    execute("do open /data/f map 1 poke 200000");
    assert_int_equal(begin_on_disk(true, 0), 2);
    assert_string_equal(save_as(5, true), " -gone f:1048576#1#2#3 new:1#0");
    assert_int_equal(truncate(sub(&disk, "files/baseline").text, 100), 0);
    assert_true(begin_on_disk(true, 0) > 5);
    assert_string_equal(execute("do cat /data/new"), "z[exit 0]");
}

static void a_volume_on_a_disk_outlives_its_guest(void **state)
{
    (void)state;
    put(&lower, "var", NULL);
    put(&lower, "var/db", NULL);
    put(&lower, "var/db/seed", "seed;");
    boot_with(DSDN_GUEST_VOLUMES "=/var/db", "do");
    assert_string_equal(execute("do open /var/db/row write row; sync 0"), "[exit 0]");
    boot_with(DSDN_GUEST_VOLUMES "=/var/db", "do");
    assert_string_equal(execute("do cat /var/db/seed cat /var/db/row"), "seed;row;[exit 0]");
}

static void a_disk_has_its_own_limit(void **state)
{
    (void)state;
    data_mb = 48; /* more than the memory */
    begin_on_disk(false, 1);
    assert_string_equal(execute("do limit 0"), "[exit 0]");
    assert_string_equal(execute("do limit 2"), "!EPERM;[exit 0]"); /* the threads of the guest */
    assert_string_equal(execute("do limit 6"), "!EPERM;[exit 0]");
    struct mux_stream *program = run_program("A=1");
    assert_string_equal(execute("do open /tmp/a fill 9"), "!ENOSPC;[exit 0]");
    assert_string_equal(execute("do room /data"), "49152 KiB;[exit 0]");
    await(program, "outside /data may take 8 MiB");
    stop_program(program, 0);
    assert_string_equal(execute("do remove /tmp/a open /data/a fill 47 room /data"), "1020 KiB;[exit 0]");
    program = run_program("A=1");
    assert_string_equal(execute("do open /data/b cut 2000000"), "!ENOSPC;[exit 0]");
    await(program, "/data is full: a write would have exceeded 48 MiB");
    stop_program(program, 0);
    assert_string_equal(execute("do open /data/a remove /data/a open /data/b fill 2"), "!ENOSPC;[exit 0]");
    for (int tries = 0; strstr(execute("do open /data/b fill 40"), "ENOSPC"); tries++)
        assert_true(tries < 10000); /* the kernel reports the closing of a file later */
    data_mb = 32;
    assert_int_equal(begin_on_disk(true, 0), UINT64_MAX);
    assert_string_equal(text, "it takes 41 MiB, but `disk` is 32 MiB");
}

static void a_save_reads_only_what_was_written(void **state)
{
    (void)state;
    begin_on_disk(false, 1);
    execute("do open /data/f fill 15");
    struct mux_stream *s = begin("do open /data/f say up read 1 seek 9000000 write x say done" FOREVER, false);
    await(s, "up;");
    save_as(2, true);
    tell(s, RECORD(INPUT), "x", 1);
    await(s, "done;");
    uint64_t before = bytes_read();
    assert_string_equal(save_as(3, true), " f:15728640#137");
    assert_in_range(bytes_read() - before, 0, 1 << 20);
    mux_close(s);
    assert_int_equal(begin_on_disk(true, 0), 3);
    assert_string_equal(save_as(4, true), "");
    assert_in_range(bytes_read(), 0, 1 << 20);
}

/* A file that appears behind the guest's back shows whether it lists a folder. */
static void a_save_looks_only_at_changed_paths(void **state)
{
    (void)state;
    begin_on_disk(false, 1);
    execute("do mkdir /data/d open /data/d/f write a from /data/d/f hard-link /data/same");
    save_as(2, true);
    begin_on_disk(true, 0);
    struct mux_stream *program = run_program("A=1");
    const struct path unseen = put(&disk, "files/data/d/unseen", "");
    assert_string_equal(changes_of("do open /data/d/journal open /data/d/f write b remove /data/d/journal"),
                        " d/f:1#0 same:1#0");
    assert_int_equal(unlink(unseen.text), 0);
    assert_string_equal(changes_of("do open /data/d/f write c from /data/d rename /data/e from e soft-link /data/d"),
                        " -d/f -d d:1#0 e:0 e/f:1#0 same:1#0");
    mux_close(program);
}

static size_t digest_skip;
static uint64_t digest_sum, digest_kib;

static int add_to_digest(const char *path, const struct stat *st, int kind, struct FTW *at)
{
    uint8_t hashes[3][32] = {{0}};
    size_t len = 0;
    uint8_t *bytes = kind == FTW_F ? slurp(path, &len) : NULL;
    if (!at->level) return 0;
    dsdn_sha256(path + digest_skip, strlen(path + digest_skip), hashes[0]);
    if (len) dsdn_sha256(bytes, len, hashes[1]);
    dsdn_store32(hashes[2], st->st_mode);
    dsdn_sha256(hashes, sizeof hashes, hashes[2]);
    digest_sum += dsdn_load64(hashes[2]);
    digest_kib += 4 + (len + 4095) / 4096 * 4;
    free(bytes);
    return 0;
}

static uint64_t digest(struct path folder)
{
    digest_skip = strlen(folder.text);
    digest_sum = digest_kib = 0;
    assert_int_equal(nftw(folder.text, add_to_digest, 8, FTW_PHYS), 0);
    return digest_sum;
}

static void apply(int folder, int type)
{
    static char path[64];
    static struct dsdn_guest_entry entry;
    if (type == RECORD(DELETED))
        assert_true(unlinkat(folder, (char *)body, 0) == 0 || unlinkat(folder, (char *)body, AT_REMOVEDIR) == 0);
    if (type == RECORD(ENTRY)) {
        memcpy(&entry, body, sizeof entry);
        (void)snprintf(path, sizeof path, "%.60s", (char *)body + sizeof entry);
        if (S_ISDIR(entry.mode)) (void)mkdirat(folder, path, 0755);
        if (S_ISLNK(entry.mode)) (void)!symlinkat("nowhere", folder, path);
    }
    if ((type != RECORD(ENTRY) && type != RECORD(BLOCK)) || !S_ISREG(entry.mode)) return;
    int fd = openat(folder, path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    assert_false(ftruncate(fd, (off_t)entry.size) || fchmod(fd, entry.mode & ACCESSPERMS));
    if (type == RECORD(BLOCK))
        assert_true(pwrite(fd, body + 4, body_len - 4, (off_t)dsdn_load32(body) * DSDN_GUEST_BLOCK) > 0);
    close(fd);
}

static void scramble(unsigned seed)
{
    char command[64];
    (void)snprintf(command, sizeof command, "do scramble %u", seed);
    assert_string_equal(execute(command), "[exit 0]");
}

/* A large first file keeps the guest from sending the others before they are changed again. */
static void saves_mirror_random_changes_as_they_were_when_each_began(void **state)
{
    const struct path mirror = put(&scratch, "mirror", NULL), data = sub(&disk, "files/data");
    const unsigned first = getenv("DSDN_SEED") ? (unsigned)strtoul(getenv("DSDN_SEED"), NULL, 10) : 1;
    int folder = open(mirror.text, O_RDONLY | O_CLOEXEC);
    char command[64];
    (void)state;
    print_message("seed %u\n", first);
    umask(022);
    begin_on_disk(false, 0);
    struct mux_stream *program = run_program("A=1");
    for (unsigned seed = first; seed < first + 30; seed++) {
        scramble(2 * seed);
        execute("do open /data/0 fill 1");
        for (unsigned block = 0; block < 16; block++) {
            (void)snprintf(command, sizeof command, "do open /data/0 seek %u write %u", block << 16, seed);
            execute(command);
        }
        uint64_t expected = digest(data);
        struct mux_stream *s = OPEN(SAVE);
        tell(s, RECORD(START), "", 0);
        int type = next(s);
        apply(folder, type);
        scramble(2 * seed + 1);
        while ((type = next(s)) && type != RECORD(END)) apply(folder, type);
        *text = 0;
        assert_string_equal(acknowledge(s, seed, false), "");
        assert_int_equal(digest(mirror), expected);
    }
    (void)digest(data);
    (void)snprintf(command, sizeof command, "%u KiB;[exit 0]", (unsigned)((data_mb << 10) - digest_kib));
    for (int tries = 0; strcmp(execute("do room /data"), command) != 0; tries++) assert_true(tries < 1000);
    mux_close(program);
    close(folder);
}

/* ---- output after a sync ---- */

static struct mux_stream *open_gate(const char *program)
{
    boot(program);
    struct mux_stream *gate = OPEN(GATE);
    assert_int_equal(next(gate), RECORD(STARTED));
    return gate;
}

/* A save follows the output on the channel, so that would have come by its end. */
static void expect_held(struct mux_stream *gate, struct mux_stream *s)
{
    assert_int_equal(next(gate), RECORD(WAITING));
    save(RECORD(WAITING), true);
    assert_false(mux_peek(s, NULL) || mux_is_finished(s));
}

static const char *finish_through(struct mux_stream *gate, struct mux_stream *s)
{
    *text = 0;
    tell(gate, RECORD(END), "", 0);
    return finish(s);
}

static void output_after_any_kind_of_sync_waits_for_the_host(void **state)
{
    static const char *const cases[][2] = {
        {"do open /data/a write x sync 0 say ok", " a:1#0"},
        {"do open /data/b write x sync-data 0 say ok", " b:1#0"},
        {"do open-syncing /data/c write x say ok", " c:1#0"},
        {"do open /data/d cut 1048576 map 1 poke 0 sync-map 0 say ok", " d:1048576#0#1#2"},
        {"do mkdir /data/e sync-folder /data say ok", " e:0"},
        {"do open /data/g write x sync-disk 0 say ok", " g:1#0"},
        {"do remove /data/a say ok", " -a"}, /* as SQLite commits */
        {"do from /data/b rename /data/f say ok", " f:1#0"}};
    (void)state;
    struct mux_stream *gate = open_gate("do" FOREVER);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct mux_stream *s = begin(cases[i][0], false);
        expect_held(gate, s);
        if (!strstr(text, cases[i][1])) fail_msg("%s: %s", cases[i][0], text);
        assert_string_equal(finish_through(gate, s), "ok;[exit 0]");
        assert_string_equal(execute("do open /data/t write x remove /data/t say free"), "free;[exit 0]");
        assert_false(mux_peek(gate, NULL));
    }
    mux_close(gate);
}

static void responses_and_calls_wait_too(void **state)
{
    uint8_t answer[4];
    (void)state;
    struct mux_stream *gate = open_gate("do listen 0 echo 9"), *program = run_program("A=1");
    await(program, "[port 8080]");
    assert_int_equal(visit(), MUX_OK);
    const unsigned calls = outbound_cnt;
    struct mux_stream *caller = begin("do open /data/a sync 0 proxy http_proxy", false);
    expect_held(gate, caller);
    struct mux_stream *visitor = OPEN(CONNECT);
    write_bytes(visitor, "ping", 4);
    for (int i = 0; i < 20; i++) save(RECORD(WAITING), true);
    assert_false(outbound_cnt != calls || mux_peek(visitor, NULL));

    /* PASS lets the call out, but its result waits again. */
    for (tell(gate, RECORD(PASS), "", 0); outbound_cnt == calls;) turn();
    expect_held(gate, caller);
    assert_string_equal(finish_through(gate, caller), "proxy;[exit 0]");
    assert_true(read_bytes(visitor, answer, 4));
    mux_close(program);
    mux_close(visitor);
    mux_close(gate);
}

/* The host's answer is about a patch that may lack the second sync. */
static void an_answer_releases_nothing_that_follows_a_later_sync(void **state)
{
    (void)state;
    struct mux_stream *gate = open_gate("do" FOREVER);
    struct mux_stream *first = begin("do open /data/a sync 0 say one" FOREVER, false);
    expect_held(gate, first);
    struct mux_stream *second = begin("do open /data/b sync 0 say two open /data/said", false);
    for (int tries = 0; !strstr(save(RECORD(WAITING), true), " said:"); tries++) assert_true(tries < 10000);
    tell(gate, RECORD(END), "", 0);
    await(first, "one;");
    save(RECORD(WAITING), true);
    assert_false(mux_peek(second, NULL));
    expect_held(gate, second);
    assert_string_equal(finish_through(gate, second), "two;[exit 0]");
    mux_close(first);
    mux_close(gate);
}

static void a_guest_without_a_disk_has_no_gate(void **state)
{
    (void)state;
    boot("do" FOREVER);
    *text = 0;
    assert_string_equal(finish(OPEN(GATE)), "/data is in memory");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_server_runs_until_it_is_stopped),
        cmocka_unit_test(a_fixed_port_is_found_again_after_a_crash),
        cmocka_unit_test(the_log_says_what_is_wrong),
        cmocka_unit_test(no_port_is_guessed_among_several),
        cmocka_unit_test(exec_passes_input_signals_and_status),
        cmocka_unit_test(exec_has_a_terminal),
        cmocka_unit_test(only_changes_are_saved),
        cmocka_unit_test(writes_through_a_mapping_are_saved),
        cmocka_unit_test(a_save_shows_one_moment),
        cmocka_unit_test(a_restore_brings_back_what_was_saved),
        cmocka_unit_test(a_restore_stays_in_data),
        cmocka_unit_test(the_mode_of_data_is_saved),
        cmocka_unit_test(detached_segments_count_as_memory),
        cmocka_unit_test(calls_to_other_hosts_become_tunnels),
        cmocka_unit_test(a_forgotten_address_leads_to_no_other_host),
        cmocka_unit_test(a_volume_is_filled_once_and_kept),
        cmocka_unit_test(a_volume_in_data_is_filled_too),
        cmocka_unit_test(nothing_runs_without_its_volumes),
        cmocka_unit_test(the_image_names_the_stop_signal),
        cmocka_unit_test(a_guest_without_a_disk_has_no_gate),
        ON_DISK(output_after_any_kind_of_sync_waits_for_the_host),
        ON_DISK(responses_and_calls_wait_too),
        ON_DISK(an_answer_releases_nothing_that_follows_a_later_sync),
        ON_DISK(writes_through_a_mapping_are_saved),
        ON_DISK(a_save_shows_one_moment),
        ON_DISK(a_restore_stays_in_data),
        ON_DISK(a_volume_on_a_disk_outlives_its_guest),
        ON_DISK(a_disk_outlives_its_guest_and_remembers_the_last_kept_save),
        ON_DISK(a_disk_has_its_own_limit),
        ON_DISK(a_save_reads_only_what_was_written),
        ON_DISK(a_save_looks_only_at_changed_paths),
        ON_DISK(saves_mirror_random_changes_as_they_were_when_each_began),
    };
    return cmocka_run_group_tests(tests, make_layers, remove_layers);
}
