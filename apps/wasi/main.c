/* main.c: dsdn-wasi, the interpreter in the base `wasi` (products/compute/wasi/in_image.h).
 * A module that does not return ends it with SIGABRT. */
#include "log/io.h"
#include "log/store/system/remove_tree.h"
#include "roles/wasm/machine.h"
#include "products/compute/wasi/folder.h"
#include "products/compute/wasi/in_image.h"
#include "products/compute/wasi/link.h"
#include "products/compute/workload/workload.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { ARGUMENT_MODULE = 1, ARGUMENT_STEPS, ARGUMENT_DATA };

/* It lives until the process ends. */
static struct dsdn_workload workload;

static void on_log(void *self, const char *line, size_t len)
{
    (void)self;
    (void)fprintf(stderr, "%.*s\n", (int)len, line);
}

static int read_file(const char *path, size_t limit, struct dsdn_view *out, struct dsdn_error *error)
{
    uint8_t *bytes = NULL;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, limit, &bytes, &out->len, error);
    out->bytes = bytes;
    return rc;
}

static int read_input(struct dsdn_error *error)
{
    static uint8_t input[DSDN_WASM_INPUT_MAX];
    workload.input = (struct dsdn_view){input, fread(input, 1, sizeof input, stdin)};
    return ferror(stdin) ? dsdn_fail_errno(error, errno, "cannot read standard input") : DSDN_OK;
}

static int read_store(struct dsdn_error *error)
{
    uint8_t *image = NULL;
    if (!dsdn_wasi_is_linked(workload.module))
        return read_file(DSDN_WASI_BARE_STORE, DSDN_WASM_STORE_MAX, &workload.store, error);
    int rc = dsdn_wasi_folder_pack(".", &image, &workload.store.len, error);
    workload.store.bytes = image;
    return rc;
}

static int remove_entry(void *self, const struct dsdn_wasi_file *file, struct dsdn_error *error)
{
    (void)self;
    return dsdn_remove_tree(file->path, error);
}

static int create_entry(void *self, const struct dsdn_wasi_file *file, struct dsdn_error *error)
{
    (void)self;
    FILE *out = file->is_directory ? NULL : fopen(file->path, "we");
    bool made = file->is_directory ? mkdir(file->path, 0755) == 0
                                   : out && (!file->content.len ||
                                             fwrite(file->content.bytes, file->content.len, 1, out) == 1);
    if (out && fclose(out) != 0) made = false;
    return made ? DSDN_OK : dsdn_fail_errno(error, errno, "cannot write %.200s", file->path);
}

static int write_store(struct dsdn_view store, struct dsdn_error *error)
{
    if (!dsdn_wasi_is_linked(workload.module))
        return create_entry(NULL, &(struct dsdn_wasi_file){.path = DSDN_WASI_BARE_STORE, .content = store},
                            error);
    int rc = dsdn_wasi_image_read(workload.store, remove_entry, NULL, error);
    return rc ? rc : dsdn_wasi_image_read(store, create_entry, NULL, error);
}

static int run(const char *module, const char *data, struct dsdn_answer *answer, struct dsdn_error *error)
{
    struct dsdn_workload_ids ids;
    struct dsdn_view store;
    char word[DSDN_ANSWER_WORD];
    int rc = read_file(module, DSDN_WASM_MODULE_MAX, &workload.module, error);
    if (!rc) rc = read_input(error);
    if (!rc && data)
        rc = chdir(data) == 0 ? read_store(error) : dsdn_fail_errno(error, errno, "cannot enter %s", data);
    if (!rc) rc = dsdn_workload_load(&workload, &ids, error);
    if (!rc) rc = dsdn_workload_begin(&workload, false, error);
    if (!rc) rc = dsdn_workload_run(&workload, answer, &store, error);
    if (rc) return rc;
    if (answer->status != DSDN_WASM_RETURNED)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "the module %s",
                         dsdn_answer_word(answer->status, answer->code, word));
    if ((answer->output.len && fwrite(answer->output.bytes, answer->output.len, 1, stdout) != 1) ||
        fflush(stdout) != 0)
        return dsdn_fail_errno(error, errno, "cannot write standard output");
    return data ? write_store(store, error) : DSDN_OK;
}

int main(int argc, char **argv)
{
    struct dsdn_error error = DSDN_ERROR_INIT;
    struct dsdn_answer answer = {.code = 0};
    if (argc <= ARGUMENT_STEPS || argc > ARGUMENT_DATA + 1) {
        (void)fputs("usage: dsdn-wasi MODULE STEPS [DATA]\nIt runs inside images; use `dsdn run` instead.\n",
                    stderr);
        return dsdn_error_exit(DSDN_E_USAGE);
    }
    workload.steps_max = strtoull(argv[ARGUMENT_STEPS], NULL, 10);
    workload.log = on_log;
    if (!run(argv[ARGUMENT_MODULE], argv[ARGUMENT_DATA], &answer, &error))
        return answer.code <= UINT8_MAX ? (int)answer.code : UINT8_MAX;
    (void)fprintf(stderr, "dsdn: %s\n", error.message);
    abort();
}
