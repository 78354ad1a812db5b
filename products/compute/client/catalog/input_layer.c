/* input_layer.c: the listing of an input as a layer of a job. */
#include "products/compute/client/catalog/input.h"

#include "products/storage/client/buckets/space.h"
#include "products/compute/client/images/cache.h"
#include "log/array.h"
#include "log/hash.h"
#include "products/storage/buckets/listing_fetch.h"
#include "products/compute/runtimes/vm/identity.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>

size_t client_input_count(const struct dsdn_run_options *options)
{
    size_t cnt = 0;
    for (size_t i = 0; options->folders && i < options->folder_cnt; i++)
        cnt += folder_is_address(options->folders[i]);
    return cnt;
}

static int fail_memory(struct dsdn_error *error)
{
    return dsdn_fail(error, DSDN_E_NO_MEMORY, "out of memory for the listing of an input");
}

/* ---- the listing ---- */

/* A run mounts something else at these three, which would hide the files. */
static bool is_mounted_over(const char *path)
{
    const size_t len = strcspn(path, "/");
    static const char *const mounts[] = {"data", "dev", "proc"};
    for (size_t i = 0; i < sizeof mounts / sizeof *mounts; i++)
        if (len == strlen(mounts[i]) && !strncmp(path, mounts[i], len)) return true;
    return false;
}

int client_input_target(const char *target, char path[INPUT_TARGET_CAP], struct dsdn_error *error)
{
    const char *given = target ? target : "/in";
    size_t len = strlen(given);
    while (len > 1 && given[len - 1] == '/') len--;
    if (*given == '/' && len <= INPUT_TARGET_CAP) {
        memcpy(path, given + 1, len - 1);
        path[len - 1] = 0;
        if (!listing_path_fault(path) && !is_mounted_over(path)) return DSDN_OK;
    }
    return dsdn_fail(
        error, DSDN_E_USAGE,
        "a bucket cannot appear at %.200s; name a folder outside /data, /dev and /proc, such as /in", given);
}

static int write_listing(const struct input_choice *c, struct dsdn_buffer *bytes, struct dsdn_error *error)
{
    char target[INPUT_TARGET_CAP];
    int rc = client_input_target(c->target, target, error);
    if (rc) return rc;
    const struct listing_file **files = (const struct listing_file **)calloc(c->cnt, sizeof *files);
    if (!files) return fail_memory(error);
    for (size_t i = 0; i < c->cnt; i++) {
        const size_t index = c->files ? c->files[i] : c->first + i;
        assert(index < c->input->file_cnt);
        files[i] = &c->input->files[index];
    }
    rc = listing_write(&c->input->bucket, target, files, c->cnt, bytes, error);
    free((void *)files);
    return rc;
}

/* What a node will ask the holders for, which is whole leaves. */
static int add_reads(const struct listing *l, struct job_inputs *in, struct dsdn_error *error)
{
    const size_t first = in->read_cnt;
    if (!ARRAY_RESERVE(in->reads, in->read_cap, first + l->source_cnt)) return fail_memory(error);
    for (uint32_t i = 0; i < l->source_cnt; i++) {
        const struct listing_source source = listing_source_at(l, i);
        struct input_read *read = &in->reads[in->read_cnt++];
        *read = (struct input_read){.chunk = source.is_volume ? INPUT_READ_VOLUME
                                                              : (uint32_t)(source.id % BUCKET_SLOTS)};
        listing_source_object(&l->bucket, &source, read->object);
    }
    struct listing_walk walk = listing_walk_begin(l);
    for (struct listing_range range; listing_walk_range(&walk, &range);)
        in->reads[first + range.source].bytes +=
            (range.len + DSDN_LEAF_BYTES - 1) / DSDN_LEAF_BYTES * DSDN_LEAF_BYTES;
    return DSDN_OK;
}

/* The log does not show the size of a node's cache, so this goes by the default. */
int client_input_check_size(const struct job *j, uint64_t bytes, struct dsdn_error *error)
{
    enum { USUAL_SHARE_GIB = 10 }; /* half of that cache */
    uint64_t all = j->image->inputs.disk_bytes + bytes;
    if (j->image->exact && bytes > DSDN_LAYER_BYTES_MAX)
        return dsdn_fail(
            error, DSDN_E_TOO_LARGE,
            "an exact run takes at most 4 GiB from a bucket; use --fast, or divide the files among "
            "jobs with --each dsdn://BUCKET/FOLDER and a small enough --group");
    for (uint32_t i = 0; i < j->image->manifest.layer_cnt; i++)
        all += 2 * j->image->manifest.layers[i].size; /* a node may extract it */
    if (j->local || j->options.max_fee || all <= (uint64_t)USUAL_SHARE_GIB << 30) return DSDN_OK;
    return dsdn_fail(
        error, DSDN_E_TOO_LARGE,
        "the input and its image exceed the %d GiB that a node keeps for one run; divide the files "
        "among jobs with --each dsdn://BUCKET/FOLDER and a small enough --group.  If its nodes have "
        "a larger --layer-cache, give --fee to try anyway",
        USUAL_SHARE_GIB);
}

/* The job outlives the input. */
static int hold_pin(const struct bucket_input *input, struct job_inputs *in, struct dsdn_error *error)
{
    if (input->pin < 0) return DSDN_OK;
    const int fd = fcntl(input->pin, F_DUPFD_CLOEXEC, 0);
    if (fd < 0) return dsdn_fail_errno(error, errno, "holding the pin of bucket %s", input->name);
    in->pins[in->pin_cnt++] = fd;
    return DSDN_OK;
}

static int add_layer(struct image_builder *builder, struct dsdn_view bytes, struct job *j,
                     struct dsdn_error *error)
{
    struct dsdn_image_manifest *m = &j->image->manifest;
    char folder[PATH_MAX], path[PATH_MAX];
    int rc = build_cache_scratch(builder, folder, error);
    if (!rc) rc = client_path(folder, "listing", path, error);
    if (!rc) rc = dsdn_io_write_file(&dsdn_io_system, path, bytes.bytes, bytes.len, error);
    if (rc) return rc;
    j->image->files[m->layer_cnt] = j->image->inputs.listings[m->layer_cnt] = strdup(path);
    if (!j->image->files[m->layer_cnt]) return fail_memory(error);
    struct dsdn_layer *layer = &m->layers[m->layer_cnt++];
    *layer = (struct dsdn_layer){.size = bytes.len};
    dsdn_sha256(bytes.bytes, bytes.len, layer->hash);
    return DSDN_OK;
}

int client_input_add(struct image_builder *builder, const struct input_choice *choice, struct job *j,
                     struct dsdn_error *error)
{
    struct dsdn_buffer bytes = {.bytes = NULL};
    struct listing listing = {.nodes = NULL};
    assert(choice->cnt && j->image->manifest.layer_cnt < DSDN_IMAGE_LAYERS_MAX);
    int rc = write_listing(choice, &bytes, error);
    if (!rc) rc = listing_read((struct dsdn_view){bytes.bytes, bytes.len}, &listing, error);
    if (!rc) rc = client_input_check_size(j, listing_disk_bytes(&listing), error);
    if (!rc) j->image->inputs.disk_bytes += listing_disk_bytes(&listing);
    if (!rc) rc = hold_pin(choice->input, &j->image->inputs, error);
    if (!rc) rc = add_reads(&listing, &j->image->inputs, error);
    if (!rc) rc = add_layer(builder, listing.bytes, j, error);
    listing_close(&listing);
    if (bytes.len) sodium_memzero(bytes.bytes, bytes.len);
    dsdn_buffer_free(&bytes);
    return rc;
}

/* ---- on this machine ---- */

static int step(struct listing_fetch *fetch, struct dsdn_error *error)
{
    int rc = listing_fetch_step(fetch, error);
    return rc == DSDN_E_AGAIN ? dsdn_fail(error, rc, "downloading the input") : rc;
}

static int fetch_files(struct client_space *s, const char *listing_path, bool is_tree, const char *path,
                       struct dsdn_error *error)
{
    const struct listing_fetch_options options = {remote_calls(s->remote), s->jobs, path, is_tree,
                                                  dsdn_vm_host_user()};
    struct listing_fetch *fetch = NULL;
    struct listing listing;
    int rc = listing_map(listing_path, &listing, error);
    if (!rc) rc = listing_fetch_open(&listing, &options, &fetch, error);
    if (!rc) CLIENT_SPACE_AWAIT(rc, s, error, step(fetch, error));
    listing_fetch_free(fetch);
    listing_close(&listing);
    return rc;
}

int client_input_fetch(struct dsdn *a, const char *listing, bool is_tree, const char *path,
                       struct dsdn_error *error)
{
    struct dsdn_error why = DSDN_ERROR_INIT;
    struct client_space *s;
    int rc = client_space_open(a, &(struct client_space_options){.number = 0}, &s, &why);
    if (!rc) rc = fetch_files(s, listing, is_tree, path, &why);
    client_space_close(s);
    why.code = rc;
    return rc ? client_fail(error, &why) : DSDN_OK;
}
