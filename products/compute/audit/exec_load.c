#include "products/compute/audit/exec_load.h"

#include "log/io.h"
#include "products/compute/wasi/folder.h"
#include "products/compute/wasi/format.h"
#include "products/compute/wasi/initialize.h"

#include <stdlib.h>
#include <string.h>

enum { PART_MAX = 64 << 20 };

static int read_part(const char *path, size_t max, uint8_t **owned, struct dsdn_view *out, struct dsdn_error *error)
{
    if (!path) return DSDN_OK;
    int rc = dsdn_io_read_file(&dsdn_io_system, path, max, owned, &out->len, error);
    out->bytes = *owned;
    return rc;
}

static bool has_wasi_options(const struct audit_options *o, const struct exec_files *files)
{
    const struct audit_wasi *w = &o->wasi;
    return w->argument_cnt > files->first_argument || w->variable_cnt || w->folders.cnt || w->data || w->seed ||
           w->start_s || w->reserve_mb;
}

static bool is_envelope(struct dsdn_view input)
{
    const size_t len = sizeof DSDN_WASI_ENVELOPE_MAGIC - 1;
    return input.len >= len && memcmp(input.bytes, DSDN_WASI_ENVELOPE_MAGIC, len) == 0;
}

static int pack_input(struct running *r, const struct audit_options *o, const struct exec_files *files, struct dsdn_error *error)
{
    const struct audit_wasi *w = &o->wasi;
    const char *slash = strrchr(files->name, '/');
    struct dsdn_wasi_files folders = {.bytes_max = DSDN_WASM_INPUT_MAX};
    struct dsdn_wasi_call call = {.name = slash ? slash + 1 : files->name,
                                  .environment = w->variables,
                                  .environment_cnt = w->variable_cnt,
                                  .input = r->w.input,
                                  .files = &folders,
                                  .with_data = w->data || o->store,
                                  .seed = w->seed,
                                  .start_s = w->start_s};
    if (w->argument_cnt > files->first_argument) {
        call.arguments = w->arguments + files->first_argument;
        call.argument_cnt = w->argument_cnt - files->first_argument;
    }
    uint8_t *envelope;
    size_t len;
    int rc = DSDN_OK;
    for (uint32_t i = 0; i < w->folders.cnt && !rc; i++) rc = dsdn_wasi_folder_mount(&call, w->folders.items[i], NULL, error);
    if (!rc) rc = dsdn_wasi_envelope(&call, &envelope, &len, error);
    dsdn_wasi_files_free(&folders);
    if (rc) return rc;
    free(r->input);
    r->input = envelope;
    r->w.input = (struct dsdn_view){envelope, len};
    return DSDN_OK;
}

static int prepare_wasi(struct running *r, const struct audit_options *o, const struct exec_files *files, struct dsdn_error *error)
{
    int rc = dsdn_wasi_link(r->w.module, (uint32_t)o->wasi.reserve_mb << 20, &r->linked, error);
    if (rc) return dsdn_error_at(error, files->module, DSDN_NO_OFFSET), rc;
    r->w.module = (struct dsdn_view){r->linked.module, r->linked.len};
    rc = pack_input(r, o, files, error);
    if (rc || !o->wasi.data) return rc;
    rc = dsdn_wasi_folder_pack(o->wasi.data, &r->store, &r->w.store.len, error);
    r->w.store.bytes = r->store;
    return rc;
}

/* A bare module runs as it is, so that the result of any workload in a log can be repeated. */
static void warn_of_initializer(const struct audit_options *o, struct dsdn_view module)
{
    const char *name = dsdn_wasm_uncalled_initializer(module);
    if (name) fprintf(o->err, "dsdn-replay: warning: the module runs as it is, without a call of its %s; `dsdn link` adds one, as `dsdn run` does\n", name);
}

int exec_load(struct running *r, const struct audit_options *o, const struct exec_files *files, struct dsdn_error *error)
{
    *r = (struct running){.w = {.steps_max = o->steps}};
    if (o->store && o->wasi.data)
        return dsdn_fail(error, DSDN_E_USAGE, "--data and --store both give the content of /data; use one of them");
    int rc = read_part(files->module, DSDN_WASI_PROGRAM_MAX, &r->module, &r->w.module, error);
    if (!rc) rc = read_part(files->input, PART_MAX, &r->input, &r->w.input, error);
    if (!rc) rc = read_part(o->store, PART_MAX, &r->store, &r->w.store, error);
    if (rc) return rc;
    bool wasi = dsdn_wasi_wanted(r->w.module), with_options = has_wasi_options(o, files);
    bool from_a_node = dsdn_wasi_is_linked(r->w.module) && is_envelope(r->w.input) && !with_options;
    if (wasi && !from_a_node && (rc = prepare_wasi(r, o, files, error))) return rc;
    rc = dsdn_workload_load(&r->w, &r->ids, error);
    if (!rc) warn_of_initializer(o, r->w.module);
    if (!rc && !wasi && with_options)
        rc = dsdn_fail(error, DSDN_E_USAGE,
                       "the module does not use WASI, so it takes no arguments, --env, --dir, --data, --seed, --time or --reserve");
    if (rc) dsdn_error_at(error, files->module, DSDN_NO_OFFSET);
    return rc;
}

void exec_unload(struct running *r)
{
    dsdn_workload_end(&r->w);
    dsdn_wasi_linked_free(&r->linked);
    free(r->module);
    free(r->input);
    free(r->store);
}
