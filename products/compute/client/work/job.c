#include "products/compute/client/work/job.h"

#include "products/compute/client/work/layer_reads.h"
#include "client/money/fee.h"
#include "client/local.h"
#include "products/storage/client/files/upload.h"

#include "roles/attestation/queries.h"
#include "roles/book/queries.h"
#include "roles/chain/price.h"
#include "roles/chain/queries.h"
#include "roles/dsdn.h"
#include "roles/economy/queries.h"
#include "roles/registry/queries.h"
#include "roles/wasm/machine.h"
#include "roles/storage/deposit.h"
#include "roles/work/queries.h"
#include "products/compute/wasi/format.h"
#include "products/storage/files/secrets.h"

#include <stdlib.h>
#include <sys/stat.h>

#define STEPS 10000000000ull /* without --steps */
enum {
    SECONDS = 60,        /* without --seconds */
    PROGRAM_MB = 256,    /* without --memory */
    WASM_MB = 256        /* all that its machine can have */
};

/* ---- what it asks for ---- */

bool client_job_is_runnable(struct dsdn_view head)
{
    return (head.len >= 4 && memcmp(head.bytes, "\0asm", 4) == 0) || dsdn_is_program(head);
}

int client_job_refuse_unused(const char *option, const char *whom, struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_USAGE, "%s has no effect: it applies only to %s", option, whom);
}

/* A module has one of two limits, which its bytes decide. */
static int request_memory(struct job *j, struct dsdn_error *error)
{
    bool large = dsdn_wasm_is_large(j->workload.program);
    uint32_t asked_mb = j->options.memory_mb, limit_mb = (uint32_t)((large ? DSDN_WASM_MEMORY_MAX : DSDN_WASM_SMALL_MAX) >> 20);
    if (large) j->asks.memory_mb = DSDN_WASM_LARGE_MB;
    if (!large && asked_mb > limit_mb)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--memory has no effect: run the WASI program as it was before linking, or call dsdn_large_memory in a bare module");
    if (asked_mb && asked_mb != limit_mb)
        client_notice(j->client, DSDN_NOTICE_WARNING, TR(j, "--memory is either 64 or 256 for WebAssembly; this module gets %u MiB"), limit_mb);
    return DSDN_OK;
}

static int load_module(struct job *j, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    if (o->seconds || o->processes) return client_job_refuse_unused(o->seconds ? "--seconds" : "--processes", "Linux programs", error);
    j->asks = (struct dsdn_row_workload){.kind = DSDN_WORK_WASM,
                                         .replicas = (uint8_t)(o->nodes ? o->nodes : 1),
                                         .steps_max = o->steps ? o->steps : STEPS,
                                         .cpu = 1,
                                         .memory_mb = WASM_MB};
    j->workload.steps_max = j->asks.steps_max;
    int rc = dsdn_workload_load(&j->workload, &j->ids, error);
    if (!rc) rc = request_memory(j, error);
    if (rc || !(j->linked.stack_above_data || dsdn_wasm_stack_above_data(j->workload.program))) return rc;
    client_notice(j->client, DSDN_NOTICE_WARNING, "%s",
                  TR(j, "warning: the stack of this module is above its static data; an overflow would go unnoticed"));
    client_notice(j->client, DSDN_NOTICE_WARNING, "%s -Wl,--stack-first,-z,stack-size=1048576", TR(j, "To make it trap, link with"));
    return rc;
}

static int load_program(struct job *j, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    if (o->store || o->store_bytes || o->store_wanted)
        return dsdn_fail(error, DSDN_E_USAGE,
                         "--store and --store-after are for WebAssembly; this is a Linux program, which has no /data for a bucket either");
    if (o->steps) return client_job_refuse_unused("--steps", "WebAssembly", error);
    /* Two nodes: nobody can judge one alone. */
    j->asks = (struct dsdn_row_workload){.kind = DSDN_WORK_VM,
                                         .replicas = (uint8_t)(o->nodes ? o->nodes : 2),
                                         .steps_max = (o->seconds ? o->seconds : SECONDS) * 1000000000ull,
                                         .cpu = (uint16_t)(o->processes ? o->processes : 1),
                                         .memory_mb = o->memory_mb ? o->memory_mb : PROGRAM_MB};
    int rc = dsdn_program_load(j->workload.module, j->workload.input, &j->ids, error);
    return rc ? rc : dsdn_program_check_processor(j->workload.module, j->local, error);
}

static int read_part(const struct job *j, struct job_part *part, const char *path, struct dsdn_view given, size_t most,
                     struct dsdn_error *error)
{
    part->bytes = given;
    if (given.bytes && given.len > most)
        return dsdn_fail(error, DSDN_E_TOO_LARGE, "a part of the workload has %zu bytes, and its limit is %zu", given.len, most);
    if (!given.bytes && given.len) return dsdn_fail(error, DSDN_E_USAGE, "a part of the workload has a length but no bytes");
    if (given.bytes || !path) return DSDN_OK;
    path = client_input_path(path);
    int rc = client_read_input(j->client, path, most, &part->owned, &part->bytes.len, error);
    part->bytes.bytes = part->owned;
    part->path = client_is_stream(path) ? NULL : path; /* the name of a pipe says nothing */
    return rc;
}

static bool is_folder(const char *path)
{
    struct stat st;
    return path && stat(path, &st) == 0 && S_ISDIR(st.st_mode);
}

static bool is_reference(const char *program)
{
    struct stat st;
    return (strncmp(program, "docker", 6) == 0 || strncmp(program, "oci", 3) == 0) && strchr(program, ':') && stat(program, &st) != 0;
}

/* Source code is a mistake in the command, not damaged data. */
static int refuse_program(const char *name, struct dsdn_error *error)
{
#define CLANG_FLAGS "--target=wasm32-wasi --sysroot=/usr -O2 -Wl,--stack-first,-z,stack-size=1048576 -o program.wasm FILE"
    static const char *const compilers[][2] = {{".c", "clang " CLANG_FLAGS},
                                               {".cc", "clang++ -fno-exceptions " CLANG_FLAGS},
                                               {".cpp", "clang++ -fno-exceptions " CLANG_FLAGS},
                                               {".go", "GOOS=wasip1 GOARCH=wasm go build -o program.wasm"},
                                               {".rs", "cargo build --release --target wasm32-wasip1"}};
#undef CLANG_FLAGS
    const char *suffix = strrchr(name, '.');
    if (suffix && (strcmp(suffix, ".py") == 0 || strcmp(suffix, ".js") == 0)) return dsdn_fail(error, DSDN_E_FORMAT, "%.100s: " JOB_NEEDS_COMMAND, name);
    for (size_t i = 0; suffix && i < sizeof compilers / sizeof *compilers; i++)
        if (strcmp(suffix, compilers[i][0]) == 0)
            return dsdn_fail(error, DSDN_E_USAGE, "%.100s is source code; compile it with `%s`, and run the .wasm file", name, compilers[i][1]);
    return dsdn_fail(error, DSDN_E_FORMAT,
                     "%.100s is not a WebAssembly module, a static Linux binary, or an uncompressed tar archive with a program /main.  "
                     "Compile source code first; put a script other than Python or JavaScript into an archive or container image with its interpreter",
                     name);
}

static int read_parts(struct job *j, struct dsdn_error *error)
{
    const struct dsdn_run_options *o = &j->options;
    if (!o->program && !o->program_bytes) return dsdn_fail(error, DSDN_E_USAGE, "a workload needs a program");
    if ((o->input && o->input_bytes) || (o->store && o->store_bytes))
        return dsdn_fail(error, DSDN_E_USAGE, "the input and the store are each either a path or bytes");
    if (!o->program_bytes && is_folder(o->program))
        return dsdn_fail(error, DSDN_E_IO, "%.200s is a folder, not a program; `dsdn run` builds and runs a project", o->program);
    if (!o->program_bytes && is_reference(o->program)) return dsdn_fail(error, DSDN_E_FORMAT, "%.100s: " JOB_NEEDS_COMMAND, o->program);
    if (is_folder(o->input)) return dsdn_fail(error, DSDN_E_IO, "the input %.200s is a folder; --dir gives a folder to a WASI program", o->input);
    struct job_part *parts = j->parts;
    int rc = read_part(j, &parts[JOB_PROGRAM], o->program, (struct dsdn_view){o->program_bytes, o->program_len}, DSDN_WASI_PROGRAM_MAX, error);
    if (!rc) rc = read_part(j, &parts[JOB_INPUT], o->input, (struct dsdn_view){o->input_bytes, o->input_len}, DSDN_WASM_INPUT_MAX, error);
    if (!rc) rc = read_part(j, &parts[JOB_STORE], o->store, (struct dsdn_view){o->store_bytes, o->store_len}, DSDN_WASM_STORE_MAX, error);
    if (!rc && !j->local && dsdn_secret_in_text(parts[JOB_INPUT].bytes)) rc = dsdn_secret_refuse("the input", error);
    if (rc || client_job_is_runnable(parts[JOB_PROGRAM].bytes) || dsdn_is_image_manifest(parts[JOB_PROGRAM].bytes)) return rc;
    return refuse_program(o->program ? o->program : "the program", error);
}

/* A part that is not a file is named after its content, so the same bytes are stored once. */
static void name_part(struct job_part *part, const char *kind)
{
    char hex[17];
    uint8_t hash[32];
    dsdn_sha256(part->bytes.bytes, part->bytes.len, hash);
    dsdn_hex_encode(hash, 8, hex);
    snprintf(part->name, sizeof part->name, "%s-%s", kind, hex);
}

static int refuse_wasi_options(const struct dsdn_run_options *o, struct dsdn_error *error)
{
    if (!o->argument_cnt && !o->environment_cnt && !o->folder_cnt && !o->data && !o->seed && !o->start_s && !o->reserve_mb) return DSDN_OK;
    return dsdn_fail(error, DSDN_E_USAGE,
                     "arguments, --env, --dir, --data, --seed, --time and --reserve are for WASI programs, and this is not one");
}

/* A linked module and its envelope, as a node or a gateway ran them.  They run again as they are. */
static bool is_repetition(const struct job *j)
{
    const struct dsdn_view input = j->parts[JOB_INPUT].bytes;
    const size_t len = sizeof DSDN_WASI_ENVELOPE_MAGIC - 1;
    return input.len >= len && memcmp(input.bytes, DSDN_WASI_ENVELOPE_MAGIC, len) == 0 && dsdn_wasi_is_linked(j->parts[JOB_PROGRAM].bytes) &&
           !refuse_wasi_options(&j->options, NULL);
}

int client_job_load(struct job *j, const struct dsdn_options *client, const struct dsdn_run_options *options, bool local, struct dsdn_error *error)
{
    static const char *const kinds[JOB_PARTS] = {"program", "input", "store"};
    *j = (struct job){.client = client, .words = client->translate, .local = local};
    int rc = client_copy_in(&j->options, sizeof j->options, options, error);
    if (rc) return rc;
    if (j->options.nodes > JOB_NODES_MAX || j->options.processes > UINT16_MAX)
        return dsdn_fail(error, DSDN_E_USAGE, "a workload has at most %d nodes and %d processes", JOB_NODES_MAX, UINT16_MAX);
    rc = read_parts(j, error);
    bool is_image = !rc && dsdn_is_image_manifest(j->parts[JOB_PROGRAM].bytes);
    if (is_image)
        rc = client_job_pack(j, error);
    else if (!rc && !is_repetition(j))
        rc = dsdn_wasi_wanted(j->parts[JOB_PROGRAM].bytes) ? client_job_link(j, error) : refuse_wasi_options(&j->options, error);
    if (!rc && !is_image) rc = client_job_initialize(j, error);
    if (rc) return rc;
    j->workload.module = j->parts[JOB_PROGRAM].bytes;
    j->workload.input = j->parts[JOB_INPUT].bytes;
    j->workload.store = j->parts[JOB_STORE].bytes;
    rc = is_image ? client_job_load_image(j, error) : dsdn_is_program(j->workload.module) ? load_program(j, error) : load_module(j, error);
    if (rc) dsdn_error_at(error, j->options.program, DSDN_NO_OFFSET);
    for (int i = 0; i < JOB_PARTS && !rc && !local; i++)
        if (j->parts[i].bytes.len && !j->parts[i].path) name_part(&j->parts[i], kinds[i]);
    return rc;
}

static int read_memory(void *part, uint64_t offset, void *bytes, size_t len)
{
    memcpy(bytes, ((const struct job_part *)part)->bytes.bytes + offset, len);
    return DSDN_OK;
}

struct dsdn_put_options client_job_upload_options(const struct job *j, int part)
{
    const struct job_part *p = &j->parts[part];
    const char *slash = p->path ? strrchr(p->path, '/') : NULL;
    /* From memory, because the file may have changed since its hash was taken. */
    return (struct dsdn_put_options){.struct_size = sizeof(struct dsdn_put_options),
                                     .read = read_memory,
                                     .self = (void *)p,
                                     .size = p->bytes.len,
                                     .name = slash     ? slash + 1
                                             : p->path ? p->path
                                                       : p->name,
                                     .is_public = !j->reader_cnt,
                                     .readers = j->readers,
                                     .reader_cnt = j->reader_cnt,
                                     .copies = j->options.copies,
                                     .days = j->options.days};
}

void client_job_close(struct job *j)
{
    dsdn_workload_end(&j->workload);
    dsdn_wasi_linked_free(&j->linked);
    client_job_free_image(j->image);
    free(j->unlinked.owned);
    for (int i = 0; i < JOB_PARTS; i++) free(j->parts[i].owned);
}

/* ---- who would take it ---- */

struct takers {
    bool compute, kind, fit; /* there are nodes that compute; such programs; this one */
    bool attested;           /* one that fits also meets the minimum for attestation, if that applies */
    bool current, unsold;    /* one of those has a valid certificate and binding; also a slot outside contracts */
    uint32_t memory_mb, cpu; /* the most that one of the second takes */
    uint8_t operators;       /* of the last, without us, as many as it needs at most */
};

static struct takers find_takers(const struct dsdn *a, const struct dsdn_row_workload *asks)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    const struct dsdn_table *table = &s->tables[dsdn_TABLE_worker];
    const uint8_t *seen[3];
    uint8_t related = asks->replicas > 1 ? DSDN_AFFINE_SAME_OWNER : UINT8_MAX;
    struct takers t = {.operators = 0};
    for (uint32_t row = 0; row < table->row_end && t.operators < asks->replicas; row++) {
        const struct dsdn_row_worker *w = dsdn_worker_at(s, row);
        if (!dsdn_table_live(table, row) || !w->on_ring) continue;
        t.compute = true;
        if (w->programs < dsdn_programs_needed(asks->kind)) continue;
        t.kind = true;
        if (w->memory_mb > t.memory_mb) t.memory_mb = w->memory_mb;
        if (w->cpu > t.cpu) t.cpu = w->cpu;
        if (!dsdn_worker_fits(w, asks)) continue;
        t.fit = true;
        if (dsdn_work_needs_attestation(asks->kind) && dsdn_attestation_refusal(s, w->node, agent_now(a))) continue;
        t.attested = true;
        const struct dsdn_row_node *node = dsdn_node_at(s, dsdn_node_find(s, w->node));
        const uint8_t *who = node->operator;
        if (dsdn_gate_papers(node->tls_not_after, node->binding_expiry, agent_now(a))) continue;
        t.current = true;
        if (asks->replicas <= 1 && !dsdn_book_open_slots(s, w).slots) continue; /* a draw takes such a node too */
        t.unsold = true;
        if (asks->replicas > 1 && node->unplaced) continue;
        bool counts = !(dsdn_chain_affinity(s, who, a->key.public_key) & related);
        for (uint8_t i = 0; i < t.operators && counts; i++) counts = !(dsdn_chain_affinity(s, who, seen[i]) & related);
        if (counts) seen[t.operators++] = who;
    }
    return t;
}

int client_workload_taken(const struct dsdn_row_workload *asks, const struct dsdn *a, struct dsdn_error *error)
{
    struct takers t = find_takers(a, asks);
    if (t.operators >= asks->replicas) return DSDN_OK;
    if (!t.compute)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "no node of this network runs workloads.  Operators enable that with `dsdn-node run --compute N`; `dsdn run "
            "--local` needs no node");
    if (!t.kind && asks->kind == DSDN_WORK_IMAGE)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "no node of this network runs scripts and images.  Operators enable that with `dsdn-node run "
                         "--compute-images`; `dsdn run --local` needs no node");
    if (!t.kind)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "no node of this network runs Linux programs.  Operators enable that with `dsdn-node run --compute-linux`; `dsdn "
            "run --local` needs no node");
    if (!t.fit && asks->kind == DSDN_WORK_WASM)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "WebAssembly needs %u MiB, and no node offers more than %u.  Operators raise that with `dsdn-node run "
            "--compute-memory`",
            asks->memory_mb, t.memory_mb);
    if (!t.fit && asks->kind == DSDN_WORK_MATRIX)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "this product needs %u MiB, and no node offers more than %u", asks->memory_mb, t.memory_mb);
    if (!t.fit)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "no node accepts --memory %u with --processes %u.  The highest limits on offer are --memory %u and --processes %u",
            asks->memory_mb, asks->cpu, t.memory_mb, t.cpu);
    if (!t.attested)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "no node that could run it meets the network's minimum for attestation; `dsdn market workers --owner NODE` shows why");
    if (!t.current)
        return dsdn_fail(error, DSDN_E_INCOMPLETE, "every node that could run it has an expired certificate or binding, which its operator must renew");
    if (!t.unsold)
        return dsdn_fail(error, DSDN_E_INCOMPLETE,
                         "every node that could run it has sold all its slots, for example to services.  Try again later; `dsdn market workers` "
                         "lists the slots, and `dsdn run --local` needs no node");
    if (!t.operators)
        return dsdn_fail(
            error, DSDN_E_INCOMPLETE,
            "only nodes affiliated with this key could run it, which is not allowed.  Use another key, or `dsdn run --local`");
    return dsdn_fail(
        error, DSDN_E_INCOMPLETE,
        "it needs nodes of %u operators that are not affiliated with each other or with you, and there %s only %u.  Use "
        "--nodes %u",
        asks->replicas, t.operators == 1 ? "is" : "are", t.operators, t.operators);
}

int client_job_taken(const struct job *j, const struct dsdn *a, struct dsdn_error *error)
{
    return client_workload_taken(&j->asks, a, error);
}

/* ---- what it comes to ---- */

static uint64_t most_of_one(const struct dsdn_state *s, const struct dsdn_row_workload *w)
{
    uint64_t giga = w->steps_max / 1000000000 + 1; /* steps, or seconds */
    uint64_t most = w->steps_max / 1000000 * w->cpu * dsdn_cycle_price(s) / 1000 +
                    giga * (uint64_t)DSDN_SETTING(s, memory_price) * w->memory_mb / (1024ull * 3600) + 1;
    if (w->kind == DSDN_WORK_WASM) return most;
    return most + dsdn_network_price(s) / (1024 / (DSDN_PROGRAM_OUTPUT_MAX >> 20)) + 1;
}

static uint64_t gas_fees(const struct dsdn *a, uint64_t transactions)
{
    enum { PAYLOAD_LEN = 512 }; /* no event of a run is as long */
    return client_fee_bound(a, dsdn_EVENT_workload_submitted, PAYLOAD_LEN, transactions);
}

static int bill_layers(const struct job *j, const struct dsdn *a, struct layer_bill *sum, struct dsdn_error *error)
{
    if (!client_job_has_layers(j)) return DSDN_OK;
    const struct layer_terms terms = client_job_layer_terms(j, a);
    struct quote_placement room;
    int rc = client_quote_placement(a, &(struct dsdn_put_options){.copies = terms.copies}, &room, error);
    for (uint32_t i = 0; !rc && i < DSDN_IMAGE_LAYERS_MAX; i++)
        if (j->image->files[i]) rc = client_layer_bill(a, &j->image->manifest.layers[i], j->image->files[i], &terms, sum, error);
    if (rc || sum->all.paid * terms.copies <= room.free_bytes) return rc;
    return dsdn_fail(error, DSDN_E_INCOMPLETE, "the nodes have too little free space for the layers; fewer --copies may fit.  Nothing was paid");
}

static int bill_files(const struct job *j, const struct dsdn *a, struct job_bill *bill,
                      struct dsdn_error *error)
{
    const struct dsdn_state *s = follower_state(&a->follower);
    struct dsdn_put_options put = {.path = NULL};
    struct layer_bill sum = bill->uploads;
    int rc = bill_layers(j, a, &sum, error);
    if (rc) return rc;
    for (int i = 0; i < JOB_PARTS; i++) {
        struct quote q = {0};
        enum upload_extent extent;
        if (!j->parts[i].bytes.len) continue;
        put = client_job_upload_options(j, i);
        put.copies = client_work_copies(a, put.copies);
        rc = client_quote_prepare(&put, error);
        if (!rc) rc = client_upload_quote(a, &put, j->parts[i].bytes, &q, &extent, error);
        if (rc) return rc;
        client_layer_bill_add(&sum, &q, extent);
    }
    if (!put.copies) return DSDN_OK; /* there are no files */
    bill->uploads = sum;
    struct quote all = sum.all;
    uint64_t files = sum.files, objects = sum.objects;
    if (!put.days && client_job_has_layers(j)) put.days = WORK_LAYER_DAYS;
    client_quote_money(a, &put, NULL, &all);
    /* That has the fees of one object and of one payment of rent.  Files that are stored already may still
     * need rent. */
    if (files)
        all.fee = all.fee - dsdn_storage_row_price(s, 1) + dsdn_storage_row_price(s, objects) +
                  gas_fees(a, files - 1 + (objects ? objects - 1 : 0));
    else
        all.fee = gas_fees(a, all.pay && !a->as_work_account);
    bill->funding = client_work_quote(a, &all, put.copies, objects);
    bill->days = all.days;
    bill->bytes = all.size;
    return DSDN_OK;
}

int client_job_bill(const struct job *j, struct dsdn *a, struct job_bill *bill, struct dsdn_error *error)
{
    *bill = (struct job_bill){.files = 0};
    return client_job_bill_more(j, a, bill, error);
}

int client_job_bill_more(const struct job *j, struct dsdn *a, struct job_bill *bill, struct dsdn_error *error)
{
    const uint64_t besides_uploads = bill->files - bill->funding.total;
    const struct dsdn_state *s = follower_state(&a->follower);
    uint64_t least = dsdn_work_worth(s, &j->asks), most = most_of_one(s, &j->asks) * j->asks.replicas;
    const struct layer_reads reads = client_job_layer_reads(j);
    struct work_visit visit;
    *bill = (struct job_bill){.least = least,
                              .most = most > least ? most : least,
                              .spendable = dsdn_chain_spendable(s, a->key.public_key, agent_now(a)),
                              .uploads = bill->uploads};
    int rc = client_work_enter(a, j->options.days, &visit, error);
    if (!rc) rc = bill_files(j, a, bill, error);
    bill->files = bill->funding.total + dsdn_row_price(s, 1) +
                  gas_fees(a, 1); /* with the workload's own row and event */
    bill->files += besides_uploads + client_layer_reads_price(a, &reads);
    return client_work_leave(a, &visit, rc);
}
