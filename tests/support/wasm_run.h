/* wasm_run.h: programs of tests/wasm/ for tests, and runs of them beside the reference machine
 * (roles/wasm/step.h). */
#ifndef DSDN_TESTS_WASM_RUN_H
#define DSDN_TESTS_WASM_RUN_H

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>

#include <cmocka.h>

#include "roles/wasm/step.h"
#include "sinks/wasm/wasm.h"

/* The bytes of a file, which are the caller's to free. */
static inline uint8_t *file_bytes(const char *path, size_t *len)
{
    FILE *file = fopen(path, "rb");
    if (!file) fail_msg("%s is not there", path);
    uint8_t *bytes = malloc(16 << 20);
    assert_non_null(bytes);
    *len = fread(bytes, 1, 16 << 20, file);
    (void)fclose(file);
    return bytes;
}

/* A module that the build made of tests/wasm/NAME.wat. */
static inline struct dsdn_wasm_program *program_of(const char *name)
{
    char path[512];
    size_t len;
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_wasm_program *program;
    (void)snprintf(path, sizeof path, DSDN_WASM_FILES "/%s.wasm", name);
    uint8_t *bytes = file_bytes(path, &len);
    if (dsdn_wasm_load(bytes, len, &program, &error)) fail_msg("%s: %s", name, error.message);
    free(bytes);
    return program;
}

static inline struct dsdn_wasm_run *begin(const struct dsdn_wasm_program *program,
                                          struct dsdn_wasm_options options)
{
    struct dsdn_wasm_run *run;
    if (!options.steps_max) options.steps_max = DSDN_WASM_STEPS_MAX;
    assert_int_equal(dsdn_wasm_begin(program, &options, &run, NULL), 0);
    return run;
}

/* The machine after so many steps. */
static inline struct dsdn_wasm_image at_step(struct dsdn_wasm_run *run, uint64_t step)
{
    struct dsdn_wasm_image image;
    assert_int_equal(dsdn_wasm_go(run, step, NULL), 0);
    dsdn_wasm_look(run, &image);
    return image;
}

/* ---- the reference ---- */

/* A machine of its own with the same areas, and all the room that they may need. */
static inline struct dsdn_wasm_image reference_of(const struct dsdn_wasm_image *image)
{
    struct dsdn_wasm_image copy = *image;
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) {
        copy.room[i] = (image->room[i] > image->len[i] ? image->room[i] : image->len[i]) + DSDN_WASM_PAGE;
        copy.bytes[i] = mmap(NULL, copy.room[i], PROT_READ | PROT_WRITE,
                             MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
        assert_true(copy.bytes[i] != MAP_FAILED);
        if (image->len[i]) memcpy(copy.bytes[i], image->bytes[i], image->len[i]);
    }
    return copy;
}

static inline void reference_free(struct dsdn_wasm_image *image)
{
    for (uint32_t i = 0; i < DSDN_WASM_AREAS; i++) (void)munmap(image->bytes[i], image->room[i]);
}

/* NULL when both are the same state, else what is not; stack: also that after the end. */
static inline const char *difference(const struct dsdn_wasm_image *a, const struct dsdn_wasm_image *b,
                                     bool stack)
{
    static char text[100];
    const uint64_t pairs[][2] = {
        {a->step, b->step}, {a->status, b->status}, {a->code, b->code}, {a->pc, b->pc}, {a->fp, b->fp}};
    const char *names[] = {"step", "status", "code", "pc", "fp"};
    for (uint32_t i = 0; i < (a->status ? 3 : 5); i++) {
        if (pairs[i][0] == pairs[i][1]) continue;
        (void)snprintf(text, sizeof text, "%s after step %llu: %llu, %llu", names[i],
                       (unsigned long long)a->step, (unsigned long long)pairs[i][0],
                       (unsigned long long)pairs[i][1]);
        return text;
    }
    for (uint32_t i = stack ? DSDN_WASM_STACK : DSDN_WASM_VARS; i < DSDN_WASM_AREAS; i++) {
        if (a->len[i] == b->len[i] && (!a->len[i] || memcmp(a->bytes[i], b->bytes[i], a->len[i]) == 0))
            continue;
        (void)snprintf(text, sizeof text, "area %u after step %llu, pc %u", i, (unsigned long long)a->step,
                       a->pc);
        return text;
    }
    return NULL;
}

#endif
