/* link.c: the command `link`. */
#include "apps/dsdn/answer.h"
#include "apps/dsdn/language.h"
#include "apps/dsdn/options.h"

#include "log/io.h"
#include "products/compute/wasi/initialize.h"
#include "products/compute/wasi/link.h"
#include "sinks/wasm/wasm.h"
#include "sinks/output/output.h"

#include <stdlib.h>

/* Options that only this file reads. */
static struct {
    bool check, large;
} own;

static int link_file(const char *path, uint32_t reserve_bytes, struct dsdn_wasi_linked *linked, struct dsdn_error *error)
{
    uint8_t *bytes;
    size_t len;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, DSDN_WASI_PROGRAM_MAX, &bytes, &len, error);
    if (rc) return rc;
    struct dsdn_view program = {bytes, len};
    struct dsdn_wasm_program *bare;
    if (own.large && (!dsdn_wasi_wanted(program) || dsdn_wasi_is_linked(program))) {
        rc = dsdn_fail(error, DSDN_E_USAGE, "--large is for a WASI program that is not linked yet; a bare module calls dsdn_large_memory");
    } else if (dsdn_wasi_wanted(program)) {
        const struct dsdn_wasi_link_options how = {.reserve_bytes = reserve_bytes, .large = own.large};
        rc = dsdn_wasi_link_as(program, &how, linked, error);
    } else if (dsdn_wasm_uncalled_initializer(program)) {
        rc = reserve_bytes ? dsdn_fail(error, DSDN_E_USAGE, "--reserve is for WASI programs, and this is not one")
                           : dsdn_wasm_initialize(program, &linked->module, &linked->len, error);
    } else if (!(rc = dsdn_wasm_load(bytes, len, &bare, error))) { /* otherwise the loader says what is wrong with it */
        dsdn_wasm_unload(bare);
        rc = dsdn_fail(error, DSDN_E_USAGE, "the module does not use WASI and needs no linking; run it with `dsdn run`");
    }
    free(bytes);
    return rc;
}

/* `program` is NULL without --check. */
static void report(const struct options *o, const struct dsdn_wasi_linked *linked, const struct dsdn_wasm_program *program)
{
    const uint8_t *hash = program ? dsdn_wasm_program_id(program) : NULL;
    client_describe_id(answer_details(), "program", hash);
    dsdn_text_member_u64(answer_details(), "size", linked->len);
    if (hash) {
        char hex[65];
        dsdn_hex_encode(hash, 32, hex);
        fprintf(dsdn_output_is_stdout(o->output) ? stderr : stdout, "%s\n", hex);
    }
    if (linked->len > DSDN_WASM_MODULE_SMALL || own.large || (program && dsdn_wasm_is_large(program)))
        fprintf(stderr, "%s\n", spoken("warning: the module is large, so it needs nodes that offer 1 GiB"));
}

static int command_link(void *options, const struct cli_arguments *arguments, struct dsdn_error *error)
{
    const struct options *o = options;
    const char *path = arguments->items[0];
    struct dsdn_wasi_linked linked = {0};
    struct dsdn_wasm_program *program = NULL;
    if (!o->output) return dsdn_fail(error, DSDN_E_USAGE, "name the file to write with -o FILE");
    int rc = link_file(path, (uint32_t)o->reserve_mb << 20, &linked, error);
    if (!rc && own.check) rc = dsdn_wasm_load(linked.module, linked.len, &program, error);
    if (rc) dsdn_error_at(error, path, DSDN_NO_OFFSET);
    if (!rc) rc = answer_output("module", o->output, linked.module, linked.len, error);
    if (!rc) report(o, &linked, program);
    dsdn_wasm_unload(program);
    dsdn_wasi_linked_free(&linked);
    return rc;
}

/* ---- the command line ---- */

static const struct cli_option link_options[] = {
    {"check", 0, CLI_FLAG, NULL, CLI_OWN(own, check),
     .doc = "also load the result as a node would, and print its program hash"},
    {"large", 0, CLI_FLAG, NULL, CLI_OWN(own, large), .doc = "allow 256 MiB of memory instead of 64, as `run --memory 256` does"},
    {"output", 'o', CLI_TEXT, "FILE", AT(output), .words = "FILE",
     .doc = "file for the linked module; - is standard output"},
    {.name = NULL}};

const struct cli_command link_command = {
    .name = "link",
    .least = 1,
    .most = 1,
    .usage = "link PROGRAM -o FILE [--reserve MIB] [--large] [--check]",
    .doc = "Links a WASI preview 1 program into the module that nodes run.  `run` does this itself; use `link` to check a program, or\n"
           "to keep the exact module.  It needs no network.",
    .options = {link_options, reserve_option},
    .own = &own,
    .run = command_link,
};
