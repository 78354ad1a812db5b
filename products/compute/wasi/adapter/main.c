/* main.c: opens the envelope, runs the program, and saves /data. */
#include "products/compute/wasi/adapter/system.h"

#define NAME(text) ((struct name){text, sizeof(text) - 1})
#define DEFAULT_ARGUMENT "program"

static struct dsdn_wasi_envelope_header envelope;
static bool has_envelope;
static uint32_t exit_status;

_Noreturn void fail(enum dsdn_wasi_abort reason)
{
    stderr_flush();
    abort_run(reason);
}

void *guest_memory(uint32_t address, uint64_t len)
{
    uint64_t start = (uint64_t)reserve_size() + address;
    if (start + len > (uint64_t)__builtin_wasm_memory_size(0) << 16) fail(DSDN_WASI_ABORT_ADDRESS);
    return (void *)(uintptr_t)start;
}

/* Returns the offset of standard input.  An INPUT that is not an envelope is standard input as a whole. */
static uint32_t open_envelope(void)
{
    struct dsdn_wasi_envelope_header *e = &envelope;
    input_read(e, 0, sizeof *e);
    has_envelope = input_size() >= sizeof e->magic &&
                   !name_compare((struct name){e->magic, sizeof e->magic}, NAME(DSDN_WASI_ENVELOPE_MAGIC));
    if (!has_envelope) {
        *e = (struct dsdn_wasi_envelope_header){
            .start_ns = DSDN_WASI_START_S * 1000000000, .argument_cnt = 1, .arguments_len = sizeof DEFAULT_ARGUMENT};
        return 0;
    }
    uint64_t end = (uint64_t)sizeof *e + e->arguments_len + e->environment_len + e->image_len;
    bool known = e->version == DSDN_WASI_ENVELOPE_VERSION && !(e->flags & ~(DSDN_WASI_WITH_DATA | DSDN_WASI_WRITABLE_ROOT));
    if (!known || end > input_size()) fail(DSDN_WASI_ABORT_ENVELOPE);
    return (uint32_t)end;
}

static struct node *mount(struct node *root, struct name name, uint8_t volume)
{
    struct node *top;
    if (directory_create(root, name, TYPE_DIRECTORY, &top)) fail(DSDN_WASI_ABORT_RESERVE);
    top->volume = volume;
    return top;
}

EXPORT(dsdn_run) uint32_t run(void)
{
    uint32_t stdin_offset = open_envelope();
    stdin_init(stdin_offset);
    clock_init(envelope.start_ns);
    random_init(envelope.seed);
    heap_init();

    struct node *root = node_new(TYPE_DIRECTORY, envelope.flags & DSDN_WASI_WRITABLE_ROOT ? VOLUME_TEMPORARY : VOLUME_READ_ONLY);
    struct node *data = NULL;
    if (!root) fail(DSDN_WASI_ABORT_RESERVE);
    root->links = 1;
    image_load(root, stdin_offset - envelope.image_len, envelope.image_len);
    if (!directory_find(root, NAME("tmp"))) mount(root, NAME("tmp"), VOLUME_TEMPORARY);
    if (envelope.flags & DSDN_WASI_WITH_DATA) {
        if (directory_find(root, NAME("data"))) fail(DSDN_WASI_ABORT_ENVELOPE);
        data = mount(root, NAME("data"), VOLUME_DATA);
        image_load(data, 0, store_size());
    }
    descriptors_init(root, envelope.image_len || envelope.flags);

    guest_start();

    stderr_flush();
    if (data) data_save(data);
    return exit_status;
}

/* The code that the linker adds to the program then unwinds it, and guest_start returns. */
EXPORT(proc_exit) void wasi_proc_exit(uint32_t status)
{
    exit_status = status;
}

SYSCALL(proc_raise)(uint32_t signal)
{
    return ENOTSUP;
}

SYSCALL(sched_yield)(void)
{
    return OK;
}

/* ---- arguments and environment ---- */

static enum wasi_errno get_sizes(uint32_t cnt_address, uint32_t len_address, uint32_t cnt, uint32_t len)
{
    GUEST(uint32_t, cnt_address) = cnt;
    GUEST(uint32_t, len_address) = len;
    return OK;
}

static enum wasi_errno get_strings(uint32_t pointers_address, uint32_t address, uint32_t offset, uint32_t cnt, uint32_t len)
{
    if (!cnt) return OK;
    uint32_t *pointers = guest_memory(pointers_address, 4ull * cnt);
    char *text = guest_memory(address, len);
    if (has_envelope)
        input_read(text, offset, len);
    else
        memmove(text, DEFAULT_ARGUMENT, len);
    for (uint32_t i = 0, at = 0; i < cnt; i++) {
        pointers[i] = address + at;
        while (at < len && text[at]) at++;
        if (at++ == len) fail(DSDN_WASI_ABORT_ENVELOPE);
    }
    return OK;
}

SYSCALL(args_sizes_get)(uint32_t cnt, uint32_t len)
{
    return get_sizes(cnt, len, envelope.argument_cnt, envelope.arguments_len);
}

SYSCALL(args_get)(uint32_t pointers, uint32_t text)
{
    return get_strings(pointers, text, sizeof envelope, envelope.argument_cnt, envelope.arguments_len);
}

SYSCALL(environ_sizes_get)(uint32_t cnt, uint32_t len)
{
    return get_sizes(cnt, len, envelope.environment_cnt, envelope.environment_len);
}

SYSCALL(environ_get)(uint32_t pointers, uint32_t text)
{
    return get_strings(pointers, text, sizeof envelope + envelope.arguments_len, envelope.environment_cnt, envelope.environment_len);
}
