/* Builds and runs virtual machines without a network, for the tests of products/compute/runtimes/qemu and for bench/images.
 *
 *     machine build FILE PACKAGE MIB
 *     machine check FILE
 *     machine choose FILE ISOLATION [MEMO]   prints the mode of fast runs
 *     machine slowdown FILE MODE         in percent
 *     machine boot|restore FILE          does only that, and prints the CPU time in milliseconds
 *     machine run|serve FILE MODE [-l LAYER]... [-m MIB] [-c CPUS] [-i INSTRUCTIONS] [-t MS]
 *                                 [-e NAME=VALUE] [-d DISK -s MIB] COMMAND...
 *
 * `run` prints the ending, the instruction count and the output.  `serve` prints a service's log up to the
 * first exit of its command, and answers each call to another host with that host's name.  DSDN_CGROUP names
 * a cgroup.  The exit status is 0 for any result, and 1 for an error. */
#include "products/compute/guest/streams.h"
#include "net/mux/mux.h"
#include "products/compute/runtimes/qemu/file.h"
#include "products/compute/runtimes/qemu/probe.h"
#include "products/compute/runtimes/qemu/snapshot.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <unistd.h>

static const char *const modes[] = {[DSDN_RUN_SANDBOX] = "sandbox",
                                    [DSDN_RUN_KVM] = "kvm",
                                    [DSDN_RUN_EXACT] = "exact",
                                    [DSDN_RUN_EMULATED] = "emulation"};
static struct dsdn_error error = DSDN_ERROR_INIT;
static bool has_disk;

static void must(int rc)
{
    if (!rc) return;
    fprintf(stderr, "%s: %s\n", dsdn_error_name(rc), error.message);
    exit(1);
}

static void require(bool holds, const char *otherwise)
{
    if (holds) return;
    fprintf(stderr, "%s\n", otherwise);
    exit(1);
}

static enum dsdn_run_mode mode_of(const char *name)
{
    enum dsdn_run_mode mode = DSDN_RUN_SANDBOX;
    while (!name || strcmp(name, modes[mode]) != 0) require(++mode <= DSDN_RUN_EMULATED, "unknown mode");
    return mode;
}

static struct dsdn_run *start(const struct dsdn_machine *machine, bool service, int argc, char **argv)
{
    const char *variable = NULL;
    char folders[DSDN_GUEST_LAYERS_MAX][PATH_MAX];
    struct dsdn_run_spec spec = {.mode = mode_of(argv[0]),
                                 .machine = machine,
                                 .service = service,
                                 .memory_bytes = 256 << 20,
                                 .instructions_max = UINT64_MAX,
                                 .cgroup = getenv("DSDN_CGROUP")};
    for (int option; (option = getopt(argc, argv, "+l:m:c:i:t:e:d:s:")) != -1;) {
        require(option != '?', "unknown option");
        uint64_t number = strtoull(optarg, NULL, 10);
        if (option == 'm') spec.memory_bytes = number << 20;
        if (option == 'c') spec.processors = (uint32_t)number;
        if (option == 'i') spec.instructions_max = number;
        if (option == 't') spec.deadline_ms = (uint32_t)number;
        if (option == 'e') variable = optarg;
        if (option == 'd') spec.disk = optarg;
        if (option == 's') spec.data_mb = (uint32_t)number;
        if (option != 'l') continue;
        require(spec.layer_cnt < DSDN_GUEST_LAYERS_MAX, "too many layers");
        char *folder = folders[spec.layer_cnt];
        snprintf(folder, PATH_MAX, "%s.extracted", optarg);
        spec.layers[spec.layer_cnt++] = (struct dsdn_run_layer){.file = optarg, .folder = folder};
    }
    spec.environment = &variable;
    spec.environment_cnt = variable != NULL;
    spec.command = (const char *const *)argv + optind;
    spec.command_cnt = (size_t)(argc - optind);
    has_disk = spec.disk;
    struct dsdn_run *run;
    must(dsdn_run_start(&spec, &run, &error));
    return run;
}

static void print_result(struct dsdn_run *run)
{
    struct dsdn_run_result result;
    const struct dsdn_answer *answer = &result.answer;
    char word[DSDN_ANSWER_WORD];
    must(dsdn_run_wait(run, &result, &error));
    printf("%s\n%" PRIu64 "\n", dsdn_answer_word(answer->status, answer->code, word), result.instructions);
    if (answer->output.len) fwrite(answer->output.bytes, 1, answer->output.len, stdout);
    if (answer->log.len) fwrite(answer->log.bytes, 1, answer->log.len, stderr);
    dsdn_run_end(run);
}

static void report_end(struct dsdn_run *run)
{
    struct dsdn_run_result result;
    must(dsdn_run_wait(run, &result, &error));
    require(false, "the guest closed the channel");
}

static void read_stream(struct mux *mux, struct dsdn_run *run, struct mux_stream *stream, uint8_t *out,
                        size_t len)
{
    int channel = dsdn_run_channel(run);
    while (mux_peek(stream, NULL) < len) {
        uint8_t received[4096];
        const uint8_t *waiting;
        size_t waiting_len = mux_output(mux, &waiting);
        require(!mux_is_finished(stream), mux_reason(stream));
        require(!waiting_len || write(channel, waiting, waiting_len) == (ssize_t)waiting_len,
                "cannot write to the channel");
        mux_sent(mux, waiting_len);
        ssize_t got = read(channel, received, sizeof received);
        if (got <= 0) report_end(run);
        require(mux_input(mux, received, (size_t)got), "the guest sent a bad frame");
    }
    mux_read(stream, out, len);
}

static void answer_call(void *self, struct mux_stream *stream)
{
    char request[1024] = "", host[300], response[400];
    const uint8_t *bytes;
    size_t len = mux_peek(stream, &bytes);
    (void)self;
    if (!len || len >= sizeof request || !strstr(memcpy(request, bytes, len), "\r\n\r\n")) return;
    require(sscanf(request, "CONNECT %299s", host) == 1, "a call does not begin with CONNECT");
    mux_consume(stream, len);
    mux_write(stream, response, (size_t)sprintf(response, "HTTP/1.1 200 OK\r\n\r\n%s;", host));
    mux_close(stream);
}

static void accept_call(void *self, struct mux_stream *stream, uint8_t kind, const uint8_t *head,
                        size_t head_len)
{
    (void)kind, (void)head, (void)head_len;
    mux_watch(stream, answer_call, self);
    answer_call(self, stream);
}

static void resume_disk(struct mux *mux, struct dsdn_run *run)
{
    uint8_t records[2][DSDN_GUEST_RECORD_HEAD] = {{DSDN_GUEST_RECORD_RESUME}, {DSDN_GUEST_RECORD_END}};
    struct mux_stream *stream = mux_open(mux, DSDN_GUEST_STREAM_RESTORE, "", 0);
    mux_write(stream, records, sizeof records);
    read_stream(mux, run, stream, records[0], sizeof records[0]);
    mux_close(stream);
}

static void print_service_log(struct dsdn_run *run)
{
    struct mux *mux = mux_new(&(struct mux_options){.initiator = true, .accept = accept_call});
    uint8_t head[DSDN_GUEST_RECORD_HEAD] = {DSDN_GUEST_RECORD_START}, body[DSDN_GUEST_CHUNK];
    require(fcntl(dsdn_run_channel(run), F_SETFL, 0) == 0, "cannot make the channel block");
    if (has_disk) resume_disk(mux, run);
    struct mux_stream *stream = mux_open(mux, DSDN_GUEST_STREAM_RUN, "", 0);
    mux_write(stream, head, sizeof head);
    while (head[0] != DSDN_GUEST_RECORD_EXITED) {
        read_stream(mux, run, stream, head, sizeof head);
        size_t len = dsdn_load32(head + 1);
        require(len <= sizeof body, "a record is too long");
        read_stream(mux, run, stream, body, len);
        if (head[0] == DSDN_GUEST_RECORD_OUTPUT) fwrite(body, 1, len, stdout);
    }
    mux_close(stream);
    mux_free(mux, MUX_LOST, "");
    dsdn_run_end(run);
}

static void boot(const struct dsdn_machine *machine)
{
    uint8_t *snapshot;
    size_t len;
    must(dsdn_qemu_take_snapshot(machine, &snapshot, &len, &error));
    free(snapshot);
}

static void restore(const struct dsdn_machine *machine)
{
    const struct dsdn_run_spec spec = {.mode = DSDN_RUN_EXACT, .machine = machine};
    struct dsdn_run_launch launch = {.options = &spec, .window_fd = memfd_create("window", MFD_CLOEXEC)};
    struct dsdn_qemu qemu;
    require(ftruncate(launch.window_fd, DSDN_GUEST_WINDOW_BYTES) == 0, "cannot make a window");
    launch.window = mmap(NULL, DSDN_GUEST_WINDOW_BYTES, PROT_READ, MAP_SHARED, launch.window_fd, 0);
    must(dsdn_qemu_start(&qemu, &launch, &error));
    must(dsdn_qemu_restore(&qemu, machine->parts[DSDN_MACHINE_SNAPSHOT], &error));
    dsdn_qemu_end(&qemu);
}

static long processor_ms(int who)
{
    struct rusage used;
    getrusage(who, &used);
    return (used.ru_utime.tv_sec + used.ru_stime.tv_sec) * 1000 +
           (used.ru_utime.tv_usec + used.ru_stime.tv_usec) / 1000;
}

static void print_time(void (*step)(const struct dsdn_machine *), const struct dsdn_machine *machine)
{
    long before = processor_ms(RUSAGE_SELF) + processor_ms(RUSAGE_CHILDREN);
    step(machine);
    printf("%ld\n", processor_ms(RUSAGE_SELF) + processor_ms(RUSAGE_CHILDREN) - before);
}

static void print_choice(const struct dsdn_machine *machine, const char *text, const char *memo)
{
    enum dsdn_isolation setting;
    enum dsdn_run_mode mode;
    must(dsdn_isolation_parse(text, &setting, &error));
    must(dsdn_isolation_choose(setting, machine, getenv("DSDN_CGROUP"), memo, &mode, &error));
    printf("%s\n%s\n", modes[mode], error.message);
}

static void print_slowdown(const struct dsdn_machine *machine, const char *mode)
{
    uint64_t percent;
    must(dsdn_machine_slowdown(machine, mode_of(mode), NULL, &percent, &error));
    printf("%" PRIu64 "\n", percent);
}

int main(int argc, char **argv)
{
    require(argc >= 3, "usage: see tests/tools/machine.c");
    const char *action = argv[1], *file = argv[2];
    if (argc == 5 && !strcmp(action, "build")) {
        struct dsdn_machine_info info;
        must(dsdn_machine_build(argv[3], (uint32_t)strtoul(argv[4], NULL, 10), file, &info, &error));
        return 0;
    }
    static struct dsdn_machine *machine;
    must(dsdn_machine_open(file, NULL, &machine, &error));
    if (!strcmp(action, "check"))
        must(dsdn_machine_check(machine, NULL, &error));
    else if (!strcmp(action, "choose"))
        print_choice(machine, argv[3], argc > 4 ? argv[4] : NULL);
    else if (!strcmp(action, "slowdown"))
        print_slowdown(machine, argv[3]);
    else if (!strcmp(action, "boot"))
        print_time(boot, machine);
    else if (!strcmp(action, "restore"))
        print_time(restore, machine);
    else if (!strcmp(action, "run"))
        print_result(start(machine, false, argc - 3, argv + 3));
    else if (!strcmp(action, "serve"))
        print_service_log(start(machine, true, argc - 3, argv + 3));
    else
        require(false, "unknown action");
    dsdn_machine_close(machine);
    return 0;
}
