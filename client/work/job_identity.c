/* job_identity.c: a hash of what a job computes, which is the same each time that the job is loaded. */
#include "client/work/job.h"

#include "log/hash.h"
#include "sinks/exec/wasi/format.h"

static void add_bytes(struct dsdn_sha256 *all, const void *bytes, size_t len)
{
    uint8_t prefix[8];
    dsdn_store64(prefix, len);
    dsdn_sha256_update(all, prefix, sizeof prefix);
    if (len) dsdn_sha256_update(all, bytes, len);
}

/* A string includes its zero byte, so an empty entry ends the list. */
static void add_strings(struct dsdn_sha256 *all, const char *const *strings)
{
    for (; *strings; strings++) add_bytes(all, *strings, strlen(*strings) + 1);
    add_bytes(all, NULL, 0);
}

static void add_manifest(struct dsdn_sha256 *all, const struct dsdn_image_manifest *m)
{
    add_strings(all, m->entrypoint);
    add_strings(all, m->arguments);
    add_strings(all, m->environment);
    add_strings(all, (const char *const[]){m->folder, NULL});
    for (uint32_t i = 0; i < m->layer_cnt; i++) add_bytes(all, m->layers[i].hash, sizeof m->layers[i].hash);
    add_bytes(all, NULL, 0);
}

/* An envelope that the user gave as the input counts with its seed and time. */
static void add_input(struct dsdn_sha256 *all, const struct job *j)
{
    struct dsdn_view rest = j->parts[JOB_INPUT].bytes;
    struct dsdn_wasi_envelope_header header = {.version = 0};
    if (j->image || j->unlinked.bytes.len) {
        memcpy(&header, rest.bytes, sizeof header);
        rest = (struct dsdn_view){rest.bytes + sizeof header, rest.len - sizeof header};
    }
    if (!j->options.seed) memset(header.seed, 0, sizeof header.seed);
    if (!j->options.start_s) header.start_ns = 0;
    add_bytes(all, &header, sizeof header);
    add_bytes(all, rest.bytes, rest.len);
}

void client_job_identity(const struct job *j, uint8_t hash[32])
{
    struct dsdn_sha256 all;
    dsdn_sha256_init(&all);
    add_strings(&all, (const char *const[]){"dsdn/job", j->image ? "image" : "program", NULL});
    if (j->image)
        add_manifest(&all, &j->image->manifest);
    else
        add_bytes(&all, j->workload.module.bytes, j->workload.module.len);
    add_input(&all, j);
    add_bytes(&all, j->workload.store.bytes, j->workload.store.len);
    dsdn_sha256_final(&all, hash);
}
