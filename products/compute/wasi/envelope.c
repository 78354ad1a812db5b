#include "products/compute/wasi/envelope.h"

#include "log/hash.h"
#include "roles/wasm/machine.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

_Static_assert(sizeof(struct dsdn_wasi_envelope_header) == 80, "the layout of docs/formats/wasi.md");

int dsdn_wasi_call_refresh(struct dsdn_wasi_call *call, uint64_t now_ms, char seed[DSDN_WASI_FRESH_SEED_LEN + 1], struct dsdn_error *error)
{
    uint8_t random[DSDN_WASI_FRESH_SEED_LEN / 2];
    if (!call->start_s) call->start_s = now_ms / 1000;
    if (call->seed) return DSDN_OK;
    if (getrandom(random, sizeof random, 0) != (ssize_t)sizeof random) return dsdn_fail_errno(error, errno, "reading random bytes");
    dsdn_hex_encode(random, sizeof random, seed);
    call->seed = seed;
    return DSDN_OK;
}

static int check_call(const struct dsdn_wasi_call *call, struct dsdn_error *error)
{
    if (call->start_s > DSDN_WASI_START_S_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "the start time must be at most %llu seconds", DSDN_WASI_START_S_MAX);
    for (size_t i = 0; i < call->environment_cnt; i++) {
        const char *variable = call->environment[i];
        if (variable[0] == '=' || !strchr(variable, '='))
            return dsdn_fail(error, DSDN_E_USAGE, "an environment variable must have the form NAME=VALUE: %.100s", variable);
    }
    for (size_t i = 0; call->files && i < call->files->cnt; i++) {
        const struct dsdn_wasi_file *f = &call->files->items[i];
        bool hides_data = call->with_data && (strcmp(f->path, "data") == 0 || strncmp(f->path, "data/", 5) == 0);
        if (hides_data || (strcmp(f->path, "tmp") == 0 && !f->is_directory))
            return dsdn_fail(error, DSDN_E_USAGE, "the file /%.200s conflicts with %s", f->path, hides_data ? "/data" : "the directory /tmp");
    }
    return DSDN_OK;
}

static uint64_t strings_len(const char *const *strings, size_t cnt)
{
    uint64_t len = 0;
    for (size_t i = 0; i < cnt; i++) len += strlen(strings[i]) + 1;
    return len;
}

static uint8_t *put_bytes(uint8_t *to, const void *bytes, size_t len)
{
    if (len) memcpy(to, bytes, len);
    return to + len;
}

static uint8_t *put_strings(uint8_t *to, const char *const *strings, size_t cnt)
{
    for (size_t i = 0; i < cnt; i++) to = put_bytes(to, strings[i], strlen(strings[i]) + 1);
    return to;
}

static int write_envelope(const struct dsdn_wasi_call *call, struct dsdn_view image, uint8_t **bytes, size_t *len, struct dsdn_error *error)
{
    const char *name = call->name ? call->name : "program";
    uint64_t arguments_len = strings_len(&name, 1) + strings_len(call->arguments, call->argument_cnt);
    uint64_t environment_len = strings_len(call->environment, call->environment_cnt);
    struct dsdn_wasi_envelope_header header = {
        .version = DSDN_WASI_ENVELOPE_VERSION,
        .flags = (call->with_data ? DSDN_WASI_WITH_DATA : 0u) | (call->writable_root ? DSDN_WASI_WRITABLE_ROOT : 0u),
        .start_ns = (call->start_s ? call->start_s : DSDN_WASI_START_S) * 1000000000,
        .argument_cnt = (uint32_t)call->argument_cnt + 1,
        .arguments_len = (uint32_t)arguments_len,
        .environment_cnt = (uint32_t)call->environment_cnt,
        .environment_len = (uint32_t)environment_len,
        .image_len = (uint32_t)image.len};
    memcpy(header.magic, DSDN_WASI_ENVELOPE_MAGIC, sizeof header.magic);
    if (call->seed) dsdn_sha256(call->seed, strlen(call->seed), header.seed);

    uint64_t total = sizeof header + arguments_len + environment_len + image.len + call->input.len;
    if (total > DSDN_WASM_INPUT_MAX)
        return dsdn_fail(error, DSDN_E_TOO_LARGE,
                         "the input, folders, arguments and environment take %llu bytes together, and the limit is %u MiB",
                         (unsigned long long)total, (unsigned)(DSDN_WASM_INPUT_MAX >> 20));
    uint8_t *to = *bytes = malloc((size_t)total);
    if (!to) return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the input of a program");
    *len = (size_t)total;
    to = put_bytes(to, &header, sizeof header);
    to = put_strings(to, &name, 1);
    to = put_strings(to, call->arguments, call->argument_cnt);
    to = put_strings(to, call->environment, call->environment_cnt);
    to = put_bytes(to, image.bytes, image.len);
    put_bytes(to, call->input.bytes, call->input.len);
    return DSDN_OK;
}

int dsdn_wasi_envelope(const struct dsdn_wasi_call *call, uint8_t **bytes, size_t *len, struct dsdn_error *error)
{
    uint8_t *image = NULL;
    size_t image_len = 0;
    *bytes = NULL;
    *len = 0;
    int rc = check_call(call, error);
    if (!rc && call->files) rc = dsdn_wasi_image_pack(call->files, 1, &image, &image_len, error);
    if (!rc) rc = write_envelope(call, (struct dsdn_view){image, image_len}, bytes, len, error);
    free(image);
    return rc;
}
