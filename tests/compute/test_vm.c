/* link: --wrap=mount --wrap=umount2 --wrap=chdir --wrap=unshare --wrap=sethostname --wrap=setdomainname
 * --wrap=setsid
 * --wrap=sched_setaffinity */
/* Programs that are not WebAssembly, in their own small world: what they get, and what they do not get. */
#include "roles/wasm/machine.h"
#include "products/compute/runtimes/program.h"
#include "tests/support/fail_call.h"
#include "tests/support/scratch.h"
#include "tests/support/skip.h"

#include <elf.h>
#include <errno.h>
#include <glob.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>

static struct dsdn_view guest; /* tests/vm/guest.c */

static struct dsdn_view view_of(const char *text)
{
    return (struct dsdn_view){(const uint8_t *)text, strlen(text)};
}

static struct dsdn_vm_options options_of(const char *input)
{
    return (struct dsdn_vm_options){.image = guest,
                                    .input = view_of(input),
                                    .memory_bytes = 64 << 20,
                                    .disk_bytes = 1 << 20,
                                    .output_bytes_max = 1 << 16,
                                    .processes = 1,
                                    .processors = 1,
                                    .deadline_ms = 120000};
}

/* In some containers there are no namespaces.  Then nothing may run, and the reason is said; that is what such a place can test. */
static struct dsdn_vm *start(const struct dsdn_vm_options *options)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_vm *vm;
    int rc = dsdn_vm_start(options, &vm, &error);
    if (rc) {
        assert_null(vm);
        print_message("%s\n", error.message);
        assert_int_equal(rc, DSDN_E_IO);
        assert_non_null(strstr(error.message, "this machine lacks "));
        assert_null(getenv("DSDN_CGROUP")); /* who names one wants to see it work */
        skip_without(THE_SANDBOX);
    }
    return vm;
}

/* Skips a test before it has made anything, where nothing can run. */
static void or_skip(void)
{
    struct dsdn_vm_options options = options_of("sleep");
    dsdn_vm_end(start(&options));
}

/* Runs it to its end.  The output is a text that lives until the next call. */
static struct dsdn_vm_result run(const struct dsdn_vm_options *options, const char **text)
{
    static char output[1 << 17];
    struct dsdn_vm_result result;
    struct dsdn_vm *vm = start(options);
    assert_int_equal(dsdn_vm_wait(vm, &result, NULL), 0);
    assert_true(result.output.len < sizeof output);
    memcpy(output, result.output.bytes, result.output.len);
    output[result.output.len] = 0;
    *text = output;
    dsdn_vm_end(vm);
    return result;
}

static void says(const char *input, const char *expected)
{
    struct dsdn_vm_options options = options_of(input);
    const char *text;
    struct dsdn_vm_result result = run(&options, &text);
    assert_string_equal(text, expected);
    assert_int_equal(result.status, DSDN_VM_RETURNED);
    assert_int_equal(result.code, 0);
}

/* ---- results ---- */

static void results(void **state)
{
    (void)state;
    struct dsdn_vm_options options = options_of("echo hello\n");
    struct dsdn_vm_result result;
    struct dsdn_vm *vm = start(&options);
    assert_int_equal(dsdn_vm_wait(vm, &result, NULL), 0);
    assert_int_equal(result.status, DSDN_VM_RETURNED);
    assert_int_equal(result.output.len, 6);
    assert_memory_equal(result.output.bytes, "hello\n", 6);
    assert_int_equal(result.log.len, 11);
    assert_memory_equal(result.log.bytes, "to the log\n", 11);
    assert_int_equal(dsdn_vm_wait(vm, &result, NULL), DSDN_E_USAGE);
    dsdn_vm_end(vm);

    const char *text;
    options.input = view_of("code 7");
    result = run(&options, &text);
    assert_int_equal(result.status, DSDN_VM_RETURNED);
    assert_int_equal(result.code, 7);
    options.input = view_of("crash");
    result = run(&options, &text);
    assert_int_equal(result.status, DSDN_VM_KILLED);
    assert_int_equal(result.code, SIGABRT);
}

/* Each part of what a node commits to moves its own hash, and an answer of the usual form fits it. */
static void commitments(void **state)
{
    (void)state;
    static uint8_t bytes[DSDN_ANSWER_HEAD + 3];
    struct dsdn_vm_result result = {.status = DSDN_VM_RETURNED, .output = view_of("out")};
    struct dsdn_vm_commitment first, other;
    struct dsdn_answer answer, read;
    uint8_t zero[32] = {0};
    assert_int_equal(dsdn_vm_commit(view_of("image"), view_of("in"), &result, &first, &answer, NULL), 0);
    assert_false(first.disputable);
    assert_memory_equal(first.trace_root, zero, 32);
    assert_memory_equal(first.state_root_before, first.state_root_after, 32);
    assert_int_equal(first.output_bytes, 3);
    dsdn_answer_head(&answer, bytes);
    memcpy(bytes + DSDN_ANSWER_HEAD, "out", 3);
    assert_int_equal(dsdn_answer_read(bytes, sizeof bytes, first.output_hash, &read, NULL), 0);

    assert_int_equal(dsdn_vm_commit(view_of("imagf"), view_of("im"), &result, &other, &answer, NULL), 0);
    assert_memory_not_equal(first.state_root_before, other.state_root_before, 32);
    assert_memory_not_equal(first.input_hash, other.input_hash, 32);
    assert_memory_equal(first.output_hash, other.output_hash, 32);
    result.code = 1;
    assert_int_equal(dsdn_vm_commit(view_of("image"), view_of("in"), &result, &other, &answer, NULL), 0);
    assert_memory_not_equal(first.output_hash, other.output_hash, 32);
    assert_memory_equal(first.input_hash, other.input_hash, 32);
}

/* What was written before a bad end does not count; who was ended from outside has no result. */
static void bad_ends(void **state)
{
    (void)state;
    static const struct {
        struct dsdn_vm_result result;
        const char *word; /* NULL: no result */
    } cases[] = {{{.status = DSDN_VM_KILLED, .code = SIGSEGV}, "was killed by signal 11 (Segmentation fault)"},
                 {{.status = DSDN_VM_FULL}, "was killed by signal 25 (File size limit exceeded)"},
                 {{.status = DSDN_VM_LATE}, "used up its time"},
                 {{.status = DSDN_VM_KILLED, .code = SIGKILL}, NULL},
                 {{.status = DSDN_VM_STOPPED}, NULL}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct dsdn_vm_result result = cases[i].result;
        struct dsdn_vm_commitment said;
        struct dsdn_answer answer;
        char word[DSDN_ANSWER_WORD];
        result.output = view_of("out");
        int rc = dsdn_vm_commit(view_of("image"), view_of("in"), &result, &said, &answer, NULL);
        assert_int_equal(rc, cases[i].word ? DSDN_OK : DSDN_E_INCOMPLETE);
        if (rc) continue;
        assert_int_equal(said.output_bytes, 0);
        assert_int_equal(answer.output.len, 0);
        assert_string_equal(dsdn_answer_word(answer.status, answer.code, word), cases[i].word);
    }
}

/* Within the limits of the log, and with what it took. */
static void programs(void **state)
{
    (void)state;
    or_skip();
    struct dsdn_program p = {.image = guest, .input = view_of("burn"), .processes = 2, .processors = 4, .memory_mb = 64};
    struct dsdn_vm_commitment said;
    struct dsdn_answer answer;
    struct dsdn_program_use use;
    assert_int_equal(dsdn_vm_able(NULL, NULL), 0);
    assert_int_equal(dsdn_program_run(&p, &said, &answer, &use, NULL), 0);
    assert_int_equal(answer.status, DSDN_WASM_RETURNED);
    assert_true(use.cycles >= 50000000 && use.cycles < 10000000000); /* it counted 50 ms itself, and does not wait for who did */
    assert_true(use.memory_byte_s >= 50 * 1000);
    dsdn_program_end(&p);
    p.input = view_of("sleep");
    p.run_ns = 20000000;
    assert_int_equal(dsdn_program_run(&p, &said, &answer, &use, NULL), 0);
    assert_int_equal(answer.status, DSDN_WASM_USED_UP);
    dsdn_program_end(&p);
}

/* ---- limits ---- */

static void ends(void **state)
{
    (void)state;
    struct dsdn_vm_options options = options_of("sleep");
    struct dsdn_vm_result result;
    const char *text;
    options.deadline_ms = 20;
    assert_int_equal(run(&options, &text).status, DSDN_VM_LATE);
    options.input = view_of("bomb");
    options.processes = 8;
    assert_int_equal(run(&options, &text).status, DSDN_VM_LATE);

    options = options_of("sleep");
    struct dsdn_vm *vm = start(&options);
    dsdn_vm_stop(vm);
    assert_int_equal(dsdn_vm_wait(vm, &result, NULL), 0);
    assert_int_equal(result.status, DSDN_VM_STOPPED);
    dsdn_vm_end(vm);
    dsdn_vm_end(start(&options)); /* nobody waited */

    options.input = view_of("flood");
    result = run(&options, &text);
    assert_int_equal(result.status, DSDN_VM_FULL);
    assert_int_equal(result.output.len, options.output_bytes_max);

    /* Output that is cut off is no result, even if the program has returned before anybody reads it. */
    for (options.output_bytes_max = 4; options.output_bytes_max <= 5; options.output_bytes_max++) {
        siginfo_t ended;
        options.input = view_of("echo 12345");
        vm = start(&options);
        assert_int_equal(waitid(P_ALL, 0, &ended, WEXITED | WNOWAIT), 0);
        assert_int_equal(dsdn_vm_wait(vm, &result, NULL), 0);
        assert_int_equal(result.status, options.output_bytes_max == 4 ? DSDN_VM_FULL : DSDN_VM_RETURNED);
        dsdn_vm_end(vm);
    }
}

static void limits(void **state)
{
    (void)state;
    struct dsdn_vm_options options = options_of("memory");
    const char *text;
    assert_int_equal(run(&options, &text).status, DSDN_VM_RETURNED);
    assert_in_range(atoi(text), 32, 63);
    options.processes = 4;
    assert_int_equal(run(&options, &text).status, DSDN_VM_RETURNED);
    assert_in_range(atoi(text), 8, 15);

    options.input = view_of("children");
    assert_int_equal(run(&options, &text).status, DSDN_VM_RETURNED); /* and returns only when they are gone */
    assert_string_equal(text, "3");
    options.processes = 0;
    struct dsdn_vm *vm;
    assert_int_equal(dsdn_vm_start(&options, &vm, NULL), DSDN_E_USAGE);
}

static void settings(void **state)
{
    (void)state;
    assert_true(signal(SIGUSR1, SIG_IGN) != SIG_ERR);
    says("settings", "1048576 256 256 0 0 0 mounts 7 6, /tmp 1048576 272, processors 1, session 1, "
                     "blocked 0, ignored 0");
}

static void prints(struct dsdn_vm_options options, const char *input, const char *expected)
{
    const char *text;
    options.input = view_of(input);
    assert_int_equal(run(&options, &text).status, DSDN_VM_RETURNED);
    assert_string_equal(text, expected);
}

/* A single process has what language runtimes need; several do not, because it would multiply. */
static void runtimes(void **state)
{
    (void)state;
    struct dsdn_vm_options options = options_of("");
    prints(options, "threads", "32");
    prints(options, "children", "0");
    prints(options, "pairs", "100");
    prints(options, "reserve 100", "0");
    options.processes = 4;
    prints(options, "threads", "3");
    prints(options, "pairs", "000");
}

/* The guest, marked as the Go linker marks its output.  test_programs.sh runs a real Go program. */
static void go_runtime(void **state)
{
    (void)state;
    or_skip();
    size_t marker = (guest.len + 15) / 16 * 16;
    uint8_t *image = calloc(1, marker + 16);
    assert_non_null(image);
    memcpy(image, guest.bytes, guest.len);
    memcpy(image + marker, "\xff Go buildinf:\x08", 16);
    struct dsdn_vm_options options = options_of("memory");
    const char *text;
    options.image = (struct dsdn_view){image, marker + 16};
    options.processes = 4;
    assert_int_equal(run(&options, &text).status, DSDN_VM_RETURNED);
    assert_in_range(atoi(text), 32, 63);
    prints(options, "reserve 1200", "1");
    prints(options, "reserve 1400", "0");
    prints(options, "threads", "35");
    prints(options, "children", "0");
    free(image);
}

/* ---- isolation ---- */

static void no_files(void **state)
{
    (void)state;
    or_skip();
    struct path dir = scratch_make(), secret = sub(&dir, "secret");
    char input[3 * PATH_MAX];
    spew(secret.text, (const uint8_t *)"secret", 6);
    assert_int_equal(chmod(dir.text, 0755), 0);
    snprintf(input, sizeof input, "look %s\n/..%s\n/etc/passwd\n/proc/self/environ\n/proc/1/root\n/sys/kernel\n/dev/mem\n/dev/null",
             secret.text, secret.text);
    says(input, "read /dev/null\n4 in the root");
    scratch_remove(&dir);
    says("files", "/tmp/new 1024\n");
}

static void no_network(void **state)
{
    (void)state;
    or_skip();
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof at;
    char input[32];
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(listen(fd, 1), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&at, &len), 0);
    snprintf(input, sizeof input, "connect %u", ntohs(at.sin_port));
    says(input, "no");
    assert_int_equal(accept(fd, NULL, NULL), -1);
    assert_int_equal(errno, EAGAIN);
    close(fd);
}

static void no_descriptors(void **state)
{
    (void)state;
    or_skip();
    int root = open("/", O_RDONLY | O_DIRECTORY), high = fcntl(root, F_DUPFD, 200); /* both stay open across exec */
    assert_true(high >= 200);
    says("descriptors", "0 1 2 closed");
    close(root);
    close(high);
}

static void no_powers(void **state)
{
    (void)state;
    says("powers", "0 powers, user 1000, process 2, host dsdn, new privileges 0 "
                   "PATH=/bin:/usr/bin HOME=/tmp TMPDIR=/tmp LANG=C TZ=UTC PYTHONHASHSEED=0");
}

/* A node that has started a program, and waits. */
static pid_t node_with(const struct dsdn_vm_options *options)
{
    int ready[2];
    char byte;
    assert_int_equal(prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0), 0);
    assert_int_equal(pipe(ready), 0);
    pid_t node = fork();
    if (node == 0) {
        struct dsdn_vm *vm;
        if (dsdn_vm_start(options, &vm, NULL) || write(ready[1], "", 1) != 1) _exit(1);
        for (;;) pause();
    }
    close(ready[1]);
    assert_int_equal(read(ready[0], &byte, 1), 1);
    close(ready[0]);
    return node;
}

/* When the node is killed, its orphans come to us; the program comes dead. */
static void kill_node(pid_t node)
{
    int status;
    assert_int_equal(kill(node, SIGKILL), 0);
    assert_int_equal(waitpid(node, &status, 0), node);
    assert_true(waitpid(-1, &status, 0) > 0);
    assert_true(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
    assert_int_equal(waitpid(-1, &status, 0), -1);
}

static void dies_with_node(void **state)
{
    (void)state;
    or_skip();
    struct dsdn_vm_options options = options_of("sleep");
    kill_node(node_with(&options));
}

/* What a container does that forbids a namespace: `call` with a flag of `kind` in its first argument is refused. */
static void forbid(unsigned call, unsigned kind)
{
    struct sock_filter code[] = {BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
                                 BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, call, 0, 3),
                                 BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, args[0])),
                                 BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, kind, 0, 1),
                                 BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
                                 BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)};
    struct sock_fprog program = {.len = sizeof code / sizeof *code, .filter = code};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program, 0, 0)) _exit(90);
}

/* Tries it where a namespace is forbidden, in a process of its own: 0 it ran, 1 it was refused with these words. */
static int where_forbidden(unsigned call, unsigned kind, unsigned without, const char *words)
{
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        struct dsdn_vm_options options = options_of("echo x");
        struct dsdn_error error = DSDN_ERROR_INIT;
        struct dsdn_vm *vm;
        options.without = without;
        forbid(call, kind);
        int rc = dsdn_vm_start(&options, &vm, &error);
        dsdn_vm_end(vm);
        _exit(rc == 0 ? 0 : rc == DSDN_E_IO && strstr(error.message, words) ? 1 : 2);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    assert_true(WIFEXITED(status));
    return WEXITSTATUS(status);
}

static void refusals(void **state)
{
    (void)state;
    assert_int_equal(where_forbidden(SYS_clone, CLONE_NEWUSER, 0, "lacks user and process namespaces: "), 1);
    or_skip();
    assert_int_equal(where_forbidden(SYS_unshare, CLONE_NEWNET, 0, "lacks a network namespace (DSDN_VM_NETWORK): "), 1);
    assert_int_equal(where_forbidden(SYS_unshare, CLONE_NEWNET, DSDN_VM_IPC | DSDN_VM_HOST, "lacks a network namespace"), 1);
    assert_int_equal(where_forbidden(SYS_unshare, CLONE_NEWNET, DSDN_VM_NETWORK, ""), 0);
    assert_int_equal(where_forbidden(SYS_unshare, CLONE_NEWNS, DSDN_VM_NETWORK, "lacks a mount namespace"), 1);
}

/* Where AppArmor restricts user namespaces, the message names the setting.  A private mount stands in for it. */
static void apparmor(void **state)
{
    (void)state;
    or_skip();
    int status;
    pid_t pid = fork();
    if (pid == 0) {
        const char *setting = "/proc/sys/kernel/apparmor_restrict_unprivileged_userns";
        if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
            mount("tmpfs", "/proc/sys/kernel", "tmpfs", 0, NULL))
            _exit(77);
        spew(setting, (const uint8_t *)"0\n", 2);
        bool silent = where_forbidden(SYS_unshare, CLONE_NEWNS, 0, "AppArmor") == 2;
        spew(setting, (const uint8_t *)"1\n", 2);
        _exit(!silent || where_forbidden(SYS_unshare, CLONE_NEWNS, 0, "apparmor_restrict_unprivileged_userns=1") != 1 ||
              where_forbidden(SYS_unshare, CLONE_NEWNS, 0, "/test_vm\" flags=(unconfined) { userns, }") != 1);
    }
    assert_int_equal(waitpid(pid, &status, 0), pid);
    if (WIFEXITED(status) && WEXITSTATUS(status) == 77) skip_without("the right to mount");
    assert_int_equal(status, 0);
}

/* ---- cgroups ---- */

/* DSDN_CGROUP names a cgroup (version 2) without processes, in which this test may make others; tests/vm/cgroups has one. */
static struct path given;

static struct dsdn_vm_options in_group(const char *input)
{
    struct dsdn_vm_options options = options_of(input);
    if (!*given.text) skip_without("a cgroup of version 2 in DSDN_CGROUP");
    options.cgroup = given.text;
    options.processes = 5;
    return options;
}

/* How many groups of programs there are; *one is the last of them. */
static size_t groups(struct path *one)
{
    glob_t found;
    if (glob(sub(&given, "dsdn-vm-*").text, 0, NULL, &found)) return 0;
    size_t cnt = found.gl_pathc;
    snprintf(one->text, sizeof one->text, "%s", found.gl_pathv[cnt - 1]);
    globfree(&found);
    return cnt;
}

static int group_number(const struct path *group, const char *name)
{
    char text[32] = "";
    int fd = open(sub(group, name).text, O_RDONLY);
    assert_true(read(fd, text, sizeof text - 1) > 0);
    close(fd);
    return atoi(text);
}

static void group_write(const struct path *group, const char *name, const char *text)
{
    int fd = open(sub(group, name).text, O_WRONLY);
    assert_int_equal(write(fd, text, strlen(text)), strlen(text));
    close(fd);
}

/* The group of the one program that runs, once that has all five processes, beside the first one of its world. */
static struct path full_group(void)
{
    struct path group;
    assert_int_equal(groups(&group), 1);
    assert_int_equal(group_number(&group, "pids.max"), 6);
    while (group_number(&group, "pids.current") < 6) usleep(1000);
    return group;
}

/* One limit for all, wherever it is kept; and the most that it had at one time is told. */
static void group_memory(void **state)
{
    (void)state;
    static const char *const within[] = {"hoard 20", "pipes 20", "tmp 20"}, *const beyond[] = {"hoard 40", "pipes 40", "tmp 40"};
    struct dsdn_vm_options options = in_group("");
    struct path group;
    const char *text;
    options.memory_bytes = 32 << 20;
    options.disk_bytes = 64 << 20;
    for (size_t i = 0; i < sizeof within / sizeof *within; i++) {
        options.input = view_of(within[i]);
        struct dsdn_vm_result result = run(&options, &text);
        assert_int_equal(result.status, DSDN_VM_RETURNED);
        assert_int_equal(result.code, 0);
        assert_in_range(result.memory_bytes, 20 << 20, 28 << 20);
        options.input = view_of(beyond[i]);
        result = run(&options, &text);
        assert_int_equal(result.status, DSDN_VM_KILLED);
        assert_int_equal(result.code, SIGKILL);
        assert_int_equal(groups(&group), 0);
    }
    options.input = view_of("memory"); /* one process may have nearly all, and is told when there is no more */
    assert_int_equal(run(&options, &text).status, DSDN_VM_RETURNED);
    assert_in_range(atoi(text), 24, 31);
}

static void group_processes(void **state)
{
    (void)state;
    struct dsdn_vm_options options = in_group("children");
    const char *text;
    assert_int_equal(run(&options, &text).status, DSDN_VM_RETURNED);
    assert_string_equal(text, "4");
    prints(options, "pairs", "100");
    prints(options, "reserve 4000", "1");
    options.input = view_of("unseen");
    struct dsdn_vm_result result = run(&options, &text);
    assert_int_equal(result.status, DSDN_VM_RETURNED);
    assert_int_equal(result.code, 0);
    assert_in_range(result.processor_ns, 1000000000, (result.run_ms + 100) * 1000000); /* it has one processor */
}

static void group_deadline(void **state)
{
    (void)state;
    struct dsdn_vm_options options = in_group("bomb");
    struct dsdn_vm_result result;
    options.deadline_ms = 1; /* which is looked at by who waits */
    struct dsdn_vm *vm = start(&options);
    struct path group = full_group();
    assert_int_equal(dsdn_vm_wait(vm, &result, NULL), 0);
    assert_int_equal(result.status, DSDN_VM_LATE);
    assert_int_equal(group_number(&group, "pids.current"), 0);
    dsdn_vm_end(vm);
    assert_int_equal(groups(&group), 0);
}

/* Who is killed cannot remove his group: the next start does. */
static void group_of_the_dead(void **state)
{
    (void)state;
    struct dsdn_vm_options options = in_group("bomb");
    pid_t node = node_with(&options);
    struct path group = full_group();
    kill_node(node);
    assert_int_equal(group_number(&group, "pids.current"), 0);
    assert_int_equal(dsdn_vm_able(given.text, NULL), 0);
    assert_int_equal(groups(&group), 0);
}

/* But not that of a program which has ended, and whose figures are not read yet. */
static void group_of_another(void **state)
{
    (void)state;
    struct dsdn_vm_options options = in_group("tmp 20");
    struct dsdn_vm_result result;
    options.disk_bytes = 32 << 20;
    struct dsdn_vm *vm = start(&options);
    assert_int_equal(waitid(P_ALL, 0, &(siginfo_t){0}, WEXITED | WNOWAIT), 0);
    assert_int_equal(dsdn_vm_able(given.text, NULL), 0);
    assert_int_equal(dsdn_vm_wait(vm, &result, NULL), 0);
    assert_true(result.memory_bytes >= 20 << 20);
    dsdn_vm_end(vm);
}

static void unfit(const struct path *folder, const char *words)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    assert_int_equal(dsdn_vm_able(folder->text, &error), DSDN_E_IO);
    if (!strstr(error.message, words) || !strstr(error.message, folder->text)) fail_msg("%s", error.message);
}

/* What a folder lacks is said when the node starts, and nothing stays in it. */
static void unfit_groups(void **state)
{
    (void)state;
    or_skip();
    struct path plain = scratch_make();
    unfit(&plain, "lacks memory.max in the cgroup");
    assert_int_equal(rmdir(plain.text), 0);
    if (!*given.text) return;

    struct path above = sub(&given, "above"), folder = sub(&above, "folder");
    char number[16];
    assert_int_equal(dsdn_vm_able(given.text, NULL), 0);
    assert_int_equal(mkdir(above.text, 0755) || mkdir(folder.text, 0755), 0);
    unfit(&folder, "lacks memory.max in the cgroup");
    group_write(&above, "cgroup.subtree_control", "+memory");
    unfit(&folder, "lacks pids.max in the cgroup");
    group_write(&above, "cgroup.subtree_control", "+pids");
    assert_int_equal(rmdir(folder.text) || mkdir(folder.text, 0755), 0);

    pid_t dweller = fork();
    if (dweller == 0) _exit(pause());
    snprintf(number, sizeof number, "%d", (int)dweller);
    group_write(&folder, "cgroup.procs", number);
    unfit(&folder, "has processes of its own");
    assert_int_equal(kill(dweller, SIGKILL), 0);
    assert_int_equal(waitpid(dweller, NULL, 0), dweller);
    assert_int_equal(dsdn_vm_able(folder.text, NULL), 0);
    assert_int_equal(rmdir(folder.text) || rmdir(above.text), 0);
}

/* ---- archives ---- */

struct archive {
    uint8_t *bytes;
    size_t len;
};

static void add(struct archive *a, const char *path, char type, const char *target, struct dsdn_view bytes)
{
    size_t padded = (bytes.len + 511) / 512 * 512;
    unsigned sum = 0;
    a->bytes = realloc(a->bytes, a->len + 512 + padded + 1024); /* the end is there after each entry */
    assert_non_null(a->bytes);
    char *head = (char *)a->bytes + a->len;
    memset(head, 0, 512 + padded + 1024);
    memcpy(head, path, strlen(path));
    memcpy(head + 100, "0000755", 8);
    snprintf(head + 124, 12, "%011zo", bytes.len);
    memset(head + 148, ' ', 8);
    head[156] = type;
    memcpy(head + 157, target, strlen(target));
    memcpy(head + 257, "ustar\00000", 8);
    for (int i = 0; i < 512; i++) sum += (uint8_t)head[i];
    snprintf(head + 148, 8, "%06o", sum);
    if (bytes.len) memcpy(head + 512, bytes.bytes, bytes.len);
    a->len += 512 + padded;
}

static void archives(void **state)
{
    (void)state;
    or_skip();
    const struct dsdn_view none = {NULL, 0};
    struct archive a = {NULL, 0};
    struct dsdn_vm_options options = options_of("show /a/b/text");
    const char *text;
    add(&a, "./", '5', "", none);
    add(&a, "./bin/", '5', "", none);
    add(&a, "./bin/guest", '0', "", guest);
    add(&a, "main", '2', "bin/guest", none);
    add(&a, "a/b/text", '0', "", view_of("from the archive"));
    add(&a, "out", '2', "/../../..", none); /* leads to the root of the image, and no further */
    add(&a, "out/here", '0', "", view_of("inside"));
    options.image = (struct dsdn_view){a.bytes, a.len + 1024};
    assert_int_equal(run(&options, &text).code, 0);
    assert_string_equal(text, "from the archive");
    options.input = view_of("show /here");
    assert_int_equal(run(&options, &text).code, 0);
    assert_string_equal(text, "inside");
    free(a.bytes);
}

/* Nodes run x86-64 programs only. */
static void processors(void **state)
{
    (void)state;
    static const struct {
        uint8_t class, machine;
        int code;
    } cases[] = {{ELFCLASS64, EM_X86_64, 0}, {ELFCLASS64, EM_AARCH64, DSDN_E_FORMAT}, {ELFCLASS32, EM_386, DSDN_E_FORMAT}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        uint8_t bytes[512] = {0x7F, 'E', 'L', 'F', cases[i].class, [18] = cases[i].machine};
        struct dsdn_view binary = {bytes, sizeof bytes};
        struct archive a = {NULL, 0};
        assert_int_equal(dsdn_program_check_processor(binary, false, NULL), cases[i].code);
        add(&a, "main", '0', "", view_of("#!/bin/sh\n"));
        add(&a, "bin/sh", '0', "", binary);
        assert_int_equal(dsdn_program_check_processor((struct dsdn_view){a.bytes, a.len + 1024}, false, NULL), cases[i].code);
        free(a.bytes);
    }
    assert_int_equal(dsdn_program_check_processor(guest, true, NULL), 0);
}

/* Bad images are known before there is a process. */
static void bad_images(void **state)
{
    (void)state;
    static const struct {
        const char *path;
        char type;
        int code;
    } cases[] = {{"../main", '0', DSDN_E_MALFORMED},  {"/main", '0', DSDN_E_MALFORMED}, {"a/../main", '0', DSDN_E_MALFORMED},
                 {"a//main", '0', DSDN_E_MALFORMED},  {"a/.", '5', DSDN_E_MALFORMED},   {"main", '1', DSDN_E_FORMAT},
                 {"main", '3', DSDN_E_FORMAT},        {"main", '4', DSDN_E_FORMAT},     {"main", '6', DSDN_E_FORMAT},
                 {"main", 'x', DSDN_E_FORMAT},        {"other", '0', DSDN_E_FORMAT},    {"main", '5', DSDN_E_FORMAT}};
    struct dsdn_vm_options options = options_of("");
    struct dsdn_vm *vm;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct archive a = {NULL, 0};
        add(&a, cases[i].path, cases[i].type, "", (struct dsdn_view){NULL, 0});
        options.image = (struct dsdn_view){a.bytes, a.len + 1024};
        assert_int_equal(dsdn_vm_start(&options, &vm, NULL), cases[i].code);
        free(a.bytes);
    }
    struct archive a = {NULL, 0};
    add(&a, "main", '0', "", view_of("#!/nowhere\n"));
    options.image = (struct dsdn_view){a.bytes, 700}; /* cut */
    assert_int_equal(dsdn_vm_start(&options, &vm, NULL), DSDN_E_MALFORMED);
    options.image.len = a.len + 1024;
    a.bytes[3] ^= 1; /* damaged */
    assert_int_equal(dsdn_vm_start(&options, &vm, NULL), DSDN_E_MALFORMED);
    free(a.bytes);
    uint8_t binary[512] = "\177ELF\2"; /* with one header, which names a loader */
    binary[32] = 64, binary[54] = 56, binary[56] = 1, binary[64] = 3;
    options.image = (struct dsdn_view){binary, sizeof binary};
    assert_int_equal(dsdn_vm_start(&options, &vm, NULL), DSDN_E_FORMAT);
    options.image = view_of("neither");
    assert_int_equal(dsdn_vm_start(&options, &vm, NULL), DSDN_E_FORMAT);
    options.image = (struct dsdn_view){guest.bytes, DSDN_VM_IMAGE_MAX + 1u};
    assert_int_equal(dsdn_vm_start(&options, &vm, NULL), DSDN_E_TOO_LARGE);
}

static void on_alarm(int number)
{
    (void)number;
}

static void signals_during_the_start(void **state)
{
    const struct dsdn_vm_options options = options_of("sleep");
    struct dsdn_vm *vm;
    (void)state;
    or_skip();
    assert_int_equal(sigaction(SIGALRM, &(struct sigaction){.sa_handler = on_alarm}, NULL), 0);
    assert_int_equal(setitimer(ITIMER_REAL, &(struct itimerval){{0, 500}, {0, 500}}, NULL), 0);
    int rc = DSDN_OK;
    for (int i = 0; i < 3 && !rc; i++)
        if (!(rc = dsdn_vm_start(&options, &vm, NULL))) dsdn_vm_end(vm);
    assert_int_equal(setitimer(ITIMER_REAL, &(struct itimerval){{0, 0}, {0, 0}}, NULL), 0);
    assert_int_equal(rc, DSDN_OK);
}

#define SYSTEM_CALL(name, parameters, arguments)                                                             \
    INSTEAD(int, name, parameters)                                                                           \
    {                                                                                                        \
        return call_fails(#name, NULL) ? (errno = EIO, -1) : __real_##name arguments;                        \
    }

SYSTEM_CALL(mount, (const char *a, const char *b, const char *c, unsigned long d, const void *e),
            (a, b, c, d, e))
SYSTEM_CALL(umount2, (const char *path, int flags), (path, flags))
SYSTEM_CALL(chdir, (const char *path), (path))
SYSTEM_CALL(unshare, (int flags), (flags))
SYSTEM_CALL(sethostname, (const char *name, size_t len), (name, len))
SYSTEM_CALL(setdomainname, (const char *name, size_t len), (name, len))
SYSTEM_CALL(setsid, (void), ())
SYSTEM_CALL(sched_setaffinity, (pid_t pid, size_t len, const cpu_set_t *set), (pid, len, set))

static void nothing_runs_in_an_unfinished_sandbox(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        unsigned cnt;
    } calls[] = {{"mount", 5},       {"umount2", 1},       {"chdir", 2},  {"unshare", 4},
                 {"sethostname", 1}, {"setdomainname", 1}, {"setsid", 1}, {"sched_setaffinity", 1}};
    const struct dsdn_vm_options options = options_of("code 0");
    or_skip();
    for (size_t i = 0; i < sizeof calls / sizeof *calls; i++)
        for (unsigned n = 1; n <= calls[i].cnt; n++) {
            struct dsdn_vm *vm;
            fail_named(calls[i].name, DSDN_E_IO);
            failing.left = n; /* the child counts */
            int rc = dsdn_vm_start(&options, &vm, NULL);
            failing.left = 0;
            if (rc != DSDN_E_IO)
                fail_msg("call %u of %s failed, and the start gave %d", n, calls[i].name, rc);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(results),
        cmocka_unit_test(commitments),
        cmocka_unit_test(bad_ends),
        cmocka_unit_test(programs),
        cmocka_unit_test(limits),
        cmocka_unit_test(settings),
        cmocka_unit_test(runtimes),
        cmocka_unit_test(go_runtime),
        cmocka_unit_test(apparmor),
        cmocka_unit_test(processors),
        cmocka_unit_test(ends),
        cmocka_unit_test(no_files),
        cmocka_unit_test(no_network),
        cmocka_unit_test(no_descriptors),
        cmocka_unit_test(no_powers),
        cmocka_unit_test(refusals),
        cmocka_unit_test(dies_with_node),
        cmocka_unit_test(archives),
        cmocka_unit_test(bad_images),
        cmocka_unit_test(group_memory),
        cmocka_unit_test(group_processes),
        cmocka_unit_test(group_deadline),
        cmocka_unit_test(group_of_another),
        cmocka_unit_test(group_of_the_dead),
        cmocka_unit_test(unfit_groups),
        cmocka_unit_test(signals_during_the_start),
        cmocka_unit_test(nothing_runs_in_an_unfinished_sandbox),
    };
    const char *cgroup = getenv("DSDN_CGROUP");
    snprintf(given.text, sizeof given.text, "%s", cgroup ? cgroup : "");
    size_t len;
    uint8_t *bytes = slurp(DSDN_VM_GUEST, &len);
    guest = (struct dsdn_view){bytes, len};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    free(bytes);
    return failed;
}
