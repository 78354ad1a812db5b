/* job_wasi.c: makes an ordinary workload of a WASI program and the files that the user named. */
#include "client/work/job.h"

#include "sinks/exec/wasi/folder.h"
#include "sinks/exec/wasi/initialize.h"

#include <stdlib.h>

static void replace_part(struct job_part *part, uint8_t *bytes, size_t len)
{
    free(part->owned);
    *part = (struct job_part){.bytes = {bytes, len}, .owned = bytes};
}

int client_job_initialize(struct job *j, struct dsdn_error *error)
{
    uint8_t *module;
    size_t len;
    int rc = dsdn_wasm_initialize(j->parts[JOB_PROGRAM].bytes, &module, &len, error);
    if (rc) dsdn_error_at(error, j->options.program, DSDN_NO_OFFSET);
    if (module) replace_part(&j->parts[JOB_PROGRAM], module, len);
    return rc;
}

static int link_program(struct job *j, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    if (o->reserve_mb >= DSDN_WASM_SMALL_MAX >> 20) return dsdn_fail(error, DSDN_E_USAGE, "the reserve must be less than 64 MiB");
    const struct dsdn_view program = j->parts[JOB_PROGRAM].bytes;
    const struct dsdn_wasi_link_options options = {
        .reserve_bytes = (uint32_t)o->reserve_mb << 20,
        .large = o->memory_mb > DSDN_WASM_SMALL_MAX >> 20 && !dsdn_wasi_is_linked(program)};
    int rc = dsdn_wasi_link_as(program, &options, &j->linked, error);
    if (rc) return dsdn_error_at(error, o->program, DSDN_NO_OFFSET), rc;
    j->unlinked = j->parts[JOB_PROGRAM];
    j->parts[JOB_PROGRAM].owned = NULL;
    replace_part(&j->parts[JOB_PROGRAM], j->linked.module, j->linked.len);
    j->linked.module = NULL;
    return DSDN_OK;
}

static void tell_left_out(void *self, const char *path)
{
    const struct job *j = self;
    client_notice(j->client, DSDN_NOTICE_INFO, TR(j, "leaving out the Python virtual environment %s"), path);
}

static int pack_input(struct job *j, const char *key_file, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    const char *slash = o->program ? strrchr(o->program, '/') : NULL;
    struct dsdn_wasi_files files = {.bytes_max = DSDN_WASM_INPUT_MAX};
    struct dsdn_wasi_call call = {.name = slash ? slash + 1 : o->program,
                                  .arguments = o->arguments,
                                  .argument_cnt = o->argument_cnt,
                                  .environment = o->environment,
                                  .environment_cnt = o->environment_cnt,
                                  .input = j->parts[JOB_INPUT].bytes,
                                  .files = &files,
                                  .with_data = o->data || o->store || o->store_bytes || o->store_wanted,
                                  .seed = o->seed,
                                  .start_s = o->start_s,
                                  .left_out = tell_left_out,
                                  .self = j};
    uint8_t *envelope;
    size_t len;
    int rc = DSDN_OK;
    for (size_t i = 0; i < o->folder_cnt && !rc; i++) rc = dsdn_wasi_folder_mount(&call, o->folders[i], key_file, error);
    if (!rc) rc = dsdn_wasi_envelope(&call, &envelope, &len, error);
    if (!rc) replace_part(&j->parts[JOB_INPUT], envelope, len);
    dsdn_wasi_files_free(&files);
    return rc;
}

static int pack_store(struct job *j, const char *key_file, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    uint8_t *image;
    size_t len;
    if (!o->data) {
        int rc = dsdn_wasi_image_read(j->parts[JOB_STORE].bytes, NULL, NULL, error);
        if (rc) dsdn_error_at(error, o->store, DSDN_NO_OFFSET);
        return rc;
    }
    if (o->store || o->store_bytes) return dsdn_fail(error, DSDN_E_USAGE, "--data and --store both give the content of /data; use one of them");
    int rc = dsdn_wasi_folder_may_publish(o->data, key_file, error);
    if (!rc) rc = dsdn_wasi_folder_pack(o->data, &image, &len, error);
    if (!rc) replace_part(&j->parts[JOB_STORE], image, len);
    return rc;
}

int client_job_pack(struct job *j, struct dsdn_error *error)
{
    char default_key[AGENT_PATH_LEN];
    const char *key_file = j->local ? NULL : j->client->key_file;
    if (!j->local && !key_file && !client_path(j->client->home, "key", default_key, NULL)) key_file = default_key;
    int rc = pack_input(j, key_file, error);
    return rc ? rc : pack_store(j, key_file, error);
}

int client_job_link(struct job *j, struct dsdn_error *error)
{
    int rc = link_program(j, error);
    return rc ? rc : client_job_pack(j, error);
}
