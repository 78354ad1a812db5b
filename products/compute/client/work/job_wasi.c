/* job_wasi.c: makes an ordinary workload of a WASI program and the files that the user named. */
#include "products/compute/client/work/job.h"

#include "products/storage/client/folders/address.h"
#include "products/compute/wasi/folder.h"
#include "products/compute/wasi/initialize.h"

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

int client_job_refuse_bucket(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE,
                     "WebAssembly and Linux binaries cannot read a bucket, because their input has at most 16 MiB; " JOB_WAY_WITHOUT_LIMIT);
}

/* An image gets its buckets as layers (products/compute/client/catalog/input.h). */
static int mount_folders(const struct job *j, struct dsdn_wasi_call *call, const char *key_file, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    const bool is_image = dsdn_is_image_manifest(j->parts[JOB_PROGRAM].bytes);
    int rc = DSDN_OK;
    for (size_t i = 0; i < o->folder_cnt && !rc; i++)
        if (strncmp(o->folders[i], FOLDER_SCHEME, strlen(FOLDER_SCHEME)) != 0)
            rc = dsdn_wasi_folder_mount(call, o->folders[i], key_file, error);
        else if (!is_image)
            rc = client_job_refuse_bucket(error);
    if (rc != DSDN_E_TOO_LARGE || is_image || !error) return rc;
    const struct dsdn_error why = *error;
    return dsdn_fail(error, rc, "%.250s.  WebAssembly takes no more; " JOB_WAY_WITHOUT_LIMIT, why.message);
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
    char seed[DSDN_WASI_FRESH_SEED_LEN + 1];
    int rc = dsdn_wasi_call_refresh(&call, clock_time(), seed, error);
    if (!rc) rc = mount_folders(j, &call, key_file, error);
    if (!rc) rc = dsdn_wasi_envelope(&call, &envelope, &len, error);
    if (!rc) replace_part(&j->parts[JOB_INPUT], envelope, len);
    dsdn_wasi_files_free(&files);
    return rc;
}

void client_job_hash_given_input(const struct job *j, uint8_t hash[32])
{
    const struct dsdn_view input = j->parts[JOB_INPUT].bytes;
    struct dsdn_wasi_envelope_header header = {.version = 0};
    const size_t header_len = j->image || j->unlinked.bytes.len ? sizeof header : 0;
    struct dsdn_sha256 all;
    if (header_len) memcpy(&header, input.bytes, header_len);
    if (!j->options.seed) memset(header.seed, 0, sizeof header.seed);
    if (!j->options.start_s) header.start_ns = 0;
    dsdn_sha256_init(&all);
    dsdn_sha256_update(&all, &header, sizeof header);
    if (input.len) dsdn_sha256_update(&all, input.bytes + header_len, input.len - header_len);
    dsdn_sha256_final(&all, hash);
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
